//! Reads the files of the ZooKeeper server that this one replaces. It never writes to them.

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::{Context, bail};
use indicatif::ProgressBar;

use super::directory::Server;
use super::tree::Tree;
use crate::os::unreadable;
use otterkeeper_node::lifecycle::{Fingerprint, Position, Report};

/// A server's `dataDir`, and its `dataLogDir` if it has one.
#[derive(Clone, Copy)]
pub(crate) struct Directories<'a> {
    pub(crate) data: &'a Path,
    pub(crate) logs: Option<&'a Path>,
}

pub(crate) struct Survey {
    pub(crate) report: Report,
    pub(crate) files: Fingerprint,
    /// The newest state, unless there is none or it is damaged.
    pub(crate) tree: Option<Tree>,
}

impl Directories<'_> {
    /// Reads everything, so that the server which is chosen can import at once.
    ///
    /// # Errors
    /// If a directory cannot be listed. Damage goes into the report.
    pub(crate) fn survey(self) -> anyhow::Result<Survey> {
        let server = Server::of(self.data, self.logs)?;
        let files = server.sizes()?;
        let (report, tree) = match self.position(&server) {
            _ if files.is_empty() => (Report::Empty, None),
            Err(error) => (Report::Unknown(format!("{error:#}")), None),
            Ok((position, lacks_log)) => {
                let tree = read(&server, position);
                let report = Report::Data {
                    position,
                    lacks_log,
                    damage: tree.as_ref().err().map(|error| format!("{error:#}")),
                };
                (report, tree.ok())
            }
        };
        let position = report.position();
        Ok(Survey {
            report,
            files: Fingerprint { files, position },
            tree,
        })
    }

    /// # Errors
    /// If a directory cannot be listed.
    pub(crate) fn fingerprint(self) -> anyhow::Result<Fingerprint> {
        let server = Server::of(self.data, self.logs)?;
        Ok(Fingerprint {
            files: server.sizes()?,
            position: self.position(&server).ok().map(|(position, _)| position),
        })
    }

    /// When each file was last written. Unlike a fingerprint, this reads none of them.
    pub(crate) fn dates(self) -> BTreeMap<PathBuf, SystemTime> {
        let directories = [Some(self.data), self.logs].into_iter().flatten();
        let listings = directories.flat_map(|it| fs::read_dir(it.join("version-2")));
        let date = |file: fs::DirEntry| Some((file.path(), file.metadata().ok()?.modified().ok()?));
        listings.flatten().flatten().filter_map(date).collect()
    }

    /// How far the files go, and whether the logs end before that.
    fn position(self, server: &Server) -> anyhow::Result<(Position, bool)> {
        // ZooKeeper creates it at every start.
        if let Some(logs) = self.logs.filter(|logs| !logs.join("version-2").is_dir()) {
            bail!("its dataLogDir {} has no version-2", logs.display());
        }
        let reach = server.reach(&ProgressBar::hidden())?;
        let file = self.data.join("version-2/currentEpoch");
        let epoch = match fs::read_to_string(&file) {
            Err(error) if error.kind() == ErrorKind::NotFound => 0,
            text => {
                let text = text.with_context(|| unreadable(&file))?;
                text.trim()
                    .parse::<u64>()
                    .with_context(|| unreadable(&file))?
            }
        };
        let position = Position {
            epoch: epoch.max(reach.zxid >> 32),
            zxid: reach.zxid,
        };
        // No log has the zxid with which an epoch begins.
        Ok((position, !reach.has_current_log && reach.zxid as u32 != 0))
    }
}

fn read(server: &Server, position: Position) -> anyhow::Result<Tree> {
    let found = server.read(&ProgressBar::hidden())?;
    for remark in &found.remarks {
        tracing::warn!("{remark}");
    }
    let (reached, read) = (position.zxid, found.tree.zxid());
    if read < reached {
        bail!("the files reach zxid {reached:#x}, but can be read only up to {read:#x}");
    }
    Ok(found.tree)
}
