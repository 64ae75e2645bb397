//! Notices that ZooKeeper has run again beside a member, so that two histories exist.

use std::fs;
use std::io::{ErrorKind, Write};

use anyhow::{Context, bail};

use crate::migration::local_files::Directories;
use crate::os::atomic_file::AtomicFile;
use crate::os::unreadable;
use crate::settings::{Predecessor, Setup};
use crate::storage::identity::Identity;
use crate::storage::import_rules::{AFTER_A_RERUN, Fingerprint};

/// Holds ZooKeeper's files as they were at the first start of a member that took part in no swap.
const FILE: &str = "zookeeper-files";

pub(super) struct Guard<'a> {
    server: &'a Setup,
    directories: Option<Directories<'a>>,
    /// A mirror, and a server that joins one, may run beside ZooKeeper.
    tolerates_zookeeper: bool,
}

impl<'a> Guard<'a> {
    pub(super) fn new(server: &'a Setup, predecessor: &'a Predecessor, is_mirror: bool) -> Self {
        Self {
            server,
            directories: directories(predecessor),
            tolerates_zookeeper: is_mirror || server.joins,
        }
    }

    /// # Errors
    /// If ZooKeeper's files have changed since this server became a member.
    pub(super) fn check(&self) -> anyhow::Result<()> {
        let Some(directories) = self.directories else {
            return Ok(());
        };
        let Some(earlier) = self.earlier()? else {
            return Ok(());
        };
        match directories.fingerprint()?.change_since(&earlier) {
            None => Ok(()),
            Some(change) => bail!(
                "ZooKeeper's files changed after {} was set up ({change}), so ZooKeeper has run again. {AFTER_A_RERUN}",
                self.server.data.display()
            ),
        }
    }

    /// Records ZooKeeper's files, unless they are known. Call it once the server is a member.
    pub(super) fn remember(&self) -> anyhow::Result<()> {
        if let Some(directories) = self.directories
            && !self.tolerates_zookeeper
            && self.earlier()?.is_none()
        {
            let path = self.server.data.join(FILE);
            let text = serde_json::to_vec(&directories.fingerprint()?)?;
            let write = || {
                let mut new = AtomicFile::create(&path)?;
                new.file.write_all(&text)?;
                new.keep()
            };
            write().with_context(|| format!("{} cannot be written", path.display()))?;
        }
        Ok(())
    }

    fn earlier(&self) -> anyhow::Result<Option<Fingerprint>> {
        // An unusable directory is reported when it is opened.
        let identity = Identity::for_start(&self.server.data, self.server.node.id);
        if let Some(record) = identity.ok().flatten().and_then(|identity| identity.swap) {
            return Ok(Some(record.files));
        }
        let path = self.server.data.join(FILE);
        match fs::read(&path) {
            _ if self.tolerates_zookeeper => Ok(None),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            read => {
                let bytes = read.with_context(|| unreadable(&path))?;
                serde_json::from_slice(&bytes).with_context(|| unreadable(&path))
            }
        }
    }
}

pub(super) fn directories(predecessor: &Predecessor) -> Option<Directories<'_>> {
    Some(Directories {
        data: predecessor.data_dir.as_deref()?,
        logs: predecessor.log_dir.as_deref(),
    })
}
