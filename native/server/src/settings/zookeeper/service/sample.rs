//! The package's sample settings, which describe an empty cluster of one on ZooKeeper's port.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::bail;
use otterkeeper_node::lifecycle::State;
use sha2::{Digest, Sha256};

use super::unit::DATA;
use crate::os::systemd::unit_file::UnitFile;
use crate::settings::{Settings, Setup};
use crate::storage::record;

const SAMPLE: &str = "usr/share/otterkeeper/otterkeeper.toml";
/// The SHA-256 of the samples of earlier releases, which an upgrade leaves in place.
const EARLIER_SAMPLES: [&str; 5] = [
    "9dde6028bd51276d531d5913805626633260635ced6251bb9d567f02e8484d70",
    "b3a19247913da52c857e983b3a514c07b473d8bf08431b53274d834ff71bdaa4",
    "7cb2d7e5e30d7b6cf43480ae7cf2ca24df9d6d0d975243f1ac7d675b4fada7b0",
    "1456c89dfa1bc5f003b765fab32fc36e2d08edd817ed280f77bb859a0a342542",
    "213bb72a0e3b7c38a4c468ff84ea4eba939bed809cb2f96c45d1ff06ad65a215",
];
/// The files that reveal ZooKeeper on a machine where it has no unit.
const ZOOKEEPERS_FILES: [&str; 4] = [
    "etc/zookeeper/conf/zoo.cfg",
    "etc/zookeeper/zoo.cfg",
    "opt/zookeeper/conf/zoo.cfg",
    "var/lib/zookeeper/version-2",
];

/// Whether this text is the sample of some release, so that replacing it loses nothing.
pub(super) fn is_untouched(root: &Path, text: &[u8]) -> bool {
    fs::read(root.join(SAMPLE)).is_ok_and(|sample| sample == text)
        || EARLIER_SAMPLES.contains(&&*hex::encode(Sha256::digest(text)))
}

/// Refuses to found a cluster from the sample on a machine with ZooKeeper, whose clients would get
/// an empty tree. The samples of all releases have the same settings, and comments do not count.
pub(crate) fn check_sample(settings: &Settings, server: &Setup) -> anyhow::Result<()> {
    let root = server.data.ancestors().nth(Path::new(DATA).iter().count());
    let Some(root) = root.filter(|_| server.data.ends_with(DATA)) else {
        return Ok(());
    };
    let sample = Settings::default().over_file(Some(&root.join(SAMPLE)));
    if !sample.is_ok_and(|sample| sample.0 == settings.0) {
        return Ok(());
    }
    // The start reports a directory that cannot be read.
    let is_empty = record::read(&server.data, server.node.id)
        .is_ok_and(|stored| stored.is_none_or(|record| record.state == State::Empty));
    match sign_of_zookeeper(root).filter(|_| is_empty) {
        None => Ok(()),
        Some(sign) => bail!(
            "these are the package's sample settings, which would serve an empty tree, but this \
             machine has ZooKeeper ({}). To replace it, start it again, and run the check with \
             --save, as docs/from-zookeeper.md#swap-the-binary describes. For a new cluster, edit \
             the settings: set `peer`, even for a single member",
            sign.display()
        ),
    }
}

fn sign_of_zookeeper(root: &Path) -> Option<PathBuf> {
    let unit = UnitFile::of_zookeeper(root).pop();
    let mut files = ZOOKEEPERS_FILES.into_iter().map(|file| root.join(file));
    // The service may not be allowed into ZooKeeper's folders.
    let file = files.find(|file| file.try_exists().unwrap_or(true));
    unit.map(|unit| unit.name.into()).or(file)
}
