//! What a member's data directory holds, for the commands that start from it.

use core::time::Duration;
use std::path::Path;
use std::time::Instant;

use anyhow::anyhow;
use bytes::Bytes;
use otterkeeper_node::node::{Boot, BootError, SnapshotImage};

use super::files::untouched::Untouched;
use super::files::{Dir, Files, WaitForSpace, create_folders};
use super::identity::Identity;
use super::snapshots::{self, Snapshots};
use super::wal::{IfAbsent, SEGMENT_BYTES, Wal};

/// The contents of the data directory.
pub struct Store<F: Files = Dir> {
    pub wal: Wal<F>,
    pub snapshots: Snapshots<F>,
    /// Its snapshot has no parts: [`load`] streams them.
    pub boot: Boot,
}

/// Time between two reports of progress.
const REPORT_EVERY: Duration = Duration::from_secs(2);

/// Builds something from the `boot` of this directory and the parts of its snapshot.
pub fn load<T>(
    data: &Path,
    boot: Boot,
    build: impl FnOnce(Boot, &mut dyn Iterator<Item = Bytes>) -> Result<T, BootError>,
) -> anyhow::Result<T> {
    let Some(meta) = boot.snapshot.as_ref().map(|snapshot| snapshot.meta.clone()) else {
        return build(boot, &mut core::iter::empty()).map_err(|error| anyhow!(error.0));
    };
    let (mut bytes, mut reported) = (0, Instant::now());
    let report = |part: &Bytes| {
        bytes += part.len();
        if reported.elapsed() > REPORT_EVERY {
            reported = Instant::now();
            tracing::info!("loading the snapshot: {} MiB so far", bytes >> 20);
        }
    };
    snapshots::open(&data.join("snapshots"), &meta)
        .and_then(|reader| reader.feed(|parts| build(boot, &mut parts.inspect(report))))
        .map_err(|error| anyhow!(snapshots::explain(&meta, &error)))?
        .map_err(|error| anyhow!(error.0))
}

impl Store {
    /// Opens the directory. Once the server runs, `wait_for_space` says whether it waits for room
    /// on the disk.
    pub fn open(
        data: &Path,
        identity: &Identity,
        wait_for_space: &WaitForSpace,
    ) -> anyhow::Result<Self> {
        create_folders(data, &["log", "snapshots"])?;
        let open =
            |name| Dir::new(&data.join(name)).map(|dir| dir.waiting_for_space(wait_for_space));
        Self::of_files(open("log")?, open("snapshots")?, identity)
    }

    /// Reads the directory, and changes nothing in it.
    pub fn read(data: &Path, identity: &Identity) -> anyhow::Result<Boot> {
        let [logs, files] = ["log", "snapshots"].map(|name| Untouched(data.join(name)));
        let boot = Store::of_files(logs, files, identity)?.boot;
        if let Some(SnapshotImage { meta, .. }) = &boot.snapshot {
            let verified =
                snapshots::open(&data.join("snapshots"), meta).and_then(|reader| reader.verify());
            verified.map_err(|error| anyhow!(snapshots::explain(meta, &error)))?;
        }
        Ok(boot)
    }
}

impl<F: Files> Store<F> {
    fn of_files(logs: F, files: F, identity: &Identity) -> anyhow::Result<Self> {
        // A member has a log before it joins a cluster, and may have voted since.
        let if_absent = match identity.cluster {
            Some(_) => IfAbsent::Refuse,
            None => IfAbsent::Create,
        };
        let (wal, found) = Wal::open_or(if_absent, logs, identity.replica.salt(), SEGMENT_BYTES)?;
        let last = found.snapshot.as_ref().map(|meta| meta.last);
        let snapshots = Snapshots::open(files, last)?;
        let snapshot = found.snapshot.map(|meta| SnapshotImage {
            meta,
            parts: Vec::new(),
        });
        let boot = Boot {
            vote: found.vote,
            commit_hint: found.commit_hint,
            snapshot,
            log: found.log,
        };
        Ok(Self {
            wal,
            snapshots,
            boot,
        })
    }
}
