//! Reads the files of the ZooKeeper server that this one replaces. It never writes to them.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::time::SystemTime;

use indicatif::ProgressBar;
use otterkeeper_node::lifecycle::{Fingerprint, Report};
use otterkeeper_node::node::Inheritance;
use otterkeeper_node::request::Acl;
use otterkeeper_node::service::path;

use super::directory::Server;
use super::plan::{needs_consent, plan};
use super::probe::Served;
use super::tree::Tree;
use crate::driver::budget;
use crate::settings::{Predecessor, Setup};
use crate::storage::{identity, new_cluster};

/// A server's `dataDir`, and its `dataLogDir` if it has one.
#[derive(Clone, Copy)]
pub(crate) struct Directories<'a>(pub(crate) &'a Predecessor);

pub(crate) struct Survey {
    pub(crate) report: Report,
    pub(crate) files: Fingerprint,
    /// The newest state, if it may be imported.
    pub(crate) data: Option<Inheritance>,
    /// What could be read, in the form that `srvr` reports.
    pub(crate) state: Served,
    /// What a start will do.
    pub(crate) summary: String,
    pub(crate) notes: Vec<String>,
    /// The ACL of `/zookeeper/config`, if the data could be read.
    pub(crate) config_acl: Option<Vec<Acl>>,
    pub(crate) has_hard_quotas: bool,
    /// What to do if the data exceeds the memory budget.
    pub(crate) excess: Option<String>,
}

impl<'a> Directories<'a> {
    /// Reads everything, so that the server which is chosen can import at once.
    ///
    /// # Errors
    /// If a directory cannot be listed. Damage goes into the report.
    pub(crate) fn survey(self, server: &Setup) -> anyhow::Result<Survey> {
        let servers = [Server::of(self.0)?];
        let mut survey = Survey {
            report: Report::Empty,
            files: Fingerprint {
                files: servers[0].sizes()?,
                position: None,
            },
            data: None,
            state: Served { zxid: 0, znodes: 0 },
            summary: format!(
                "will start empty: there are no ZooKeeper files in {}",
                self.names()
            ),
            notes: Vec::new(),
            config_acl: None,
            has_hard_quotas: false,
            excess: None,
        };
        let mut doubts = Vec::new();
        match (!servers[0].is_empty()).then(|| plan(&servers, &ProgressBar::hidden())) {
            None => doubts = self.signs_of_data(),
            Some(Err(error)) => survey.report = Report::Unknown(format!("{error:#}")),
            Some(Ok(plan)) => {
                (doubts, survey.notes, survey.files.position) =
                    (plan.doubts, plan.notes, Some(plan.position));
                let prepared = plan.source.and_then(|(_, found)| {
                    survey
                        .notes
                        .extend(found.tree.oversized(server.node.request_bytes));
                    self.prepare(found.tree, server, &mut survey)
                });
                let damage = prepared.err().map(|error| format!("{error:#}"));
                survey.report = Report::Data {
                    position: plan.position,
                    lacks_log: false,
                    damage,
                };
            }
        }
        let is_read = survey.data.is_some() || servers[0].is_empty();
        if is_read && survey.state.zxid < self.0.least_zxid {
            doubts.push(format!(
                "the check saw zxid {:#x}, which the files in {} do not reach (are its volumes \
                 mounted?)",
                self.0.least_zxid,
                self.names()
            ));
        }
        if server.allows_incomplete {
            survey.notes.extend(doubts);
        } else if !doubts.is_empty() {
            (survey.report, survey.data) = (Report::doubtful(needs_consent(&doubts)), None);
        }
        if let Report::Unknown(why)
        | Report::Data {
            damage: Some(why), ..
        } = &survey.report
        {
            let why = why.split(". Pass --").next().unwrap_or(why);
            survey.summary =
                format!("will rely on a majority of other voters for the data, because {why}");
        }
        Ok(survey)
    }

    fn prepare(self, mut tree: Tree, server: &Setup, survey: &mut Survey) -> anyhow::Result<()> {
        let (znodes, zxid) = (tree.count() as u64, tree.zxid());
        let sessions = tree.keep_sessions();
        let kept = tree.sessions();
        let (machine, last, stamp) = tree.into_machine(identity::random()?)?;
        survey.excess = budget::excess(server.memory_bytes, machine.tree().counted_bytes());
        let config = machine.stored_at(path::CONFIG).and_then(|znode| znode.acl);
        survey.config_acl = Some(config.unwrap_or_default().to_vec());
        survey.has_hard_quotas = machine
            .tree()
            .quotas()
            .any(|(_, limits, _)| limits.hard != (None, None));
        survey.data = Some(new_cluster::of_zookeeper(machine, last, stamp).with_sessions(kept));
        survey.state = Served { zxid, znodes };
        survey.summary = format!(
            "will import {znodes} znodes as of zxid {zxid:#x} from {}. {sessions}",
            self.names()
        );
        Ok(())
    }

    /// Why a server without files should not start empty.
    fn signs_of_data(self) -> Vec<String> {
        let mut others = Vec::from_iter(self.0.elsewhere.iter());
        others.retain(|other| Server::find(other).is_ok_and(|found| !found.is_empty()));
        let mut signs = Vec::from_iter(others.iter().map(|other| {
            format!(
                "{:?} has no data, but {} holds ZooKeeper's files (check dataDir)",
                self.names(),
                other.display()
            )
        }));
        // With this file, an operator tells ZooKeeper that the server is new.
        if !self
            .paths()
            .any(|folder| folder.join("initialize").exists())
        {
            signs.extend(
                self.0
                    .needs_data
                    .iter()
                    .map(|cause| format!("dataDir is empty, and {cause}")),
            );
        }
        signs
    }

    fn paths(self) -> impl Iterator<Item = &'a PathBuf> {
        self.0.data_dir.iter().chain(&self.0.log_dir)
    }

    fn names(self) -> String {
        Vec::from_iter(self.paths().map(|folder| folder.display().to_string())).join(" and ")
    }

    /// # Errors
    /// If a directory cannot be listed.
    pub(crate) fn fingerprint(self) -> anyhow::Result<Fingerprint> {
        let server = Server::of(self.0)?;
        Ok(Fingerprint {
            files: server.sizes()?,
            position: server
                .position(&ProgressBar::hidden(), &mut Vec::new())
                .ok(),
        })
    }

    /// When each file was last written. Unlike a fingerprint, this reads none of them.
    pub(crate) fn dates(self) -> BTreeMap<PathBuf, SystemTime> {
        let listings = self
            .paths()
            .flat_map(|folder| fs::read_dir(folder.join("version-2")));
        let date = |file: fs::DirEntry| Some((file.path(), file.metadata().ok()?.modified().ok()?));
        listings.flatten().flatten().filter_map(date).collect()
    }
}
