//! Servers that were started in place of ZooKeeper's compare their files, and one imports.
//!
//! Safety does not depend on the reports staying true: only one provisional cluster can win a
//! majority, and a server whose ZooKeeper has advanced after an import refuses to join it.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::Lifecycle;
use super::greeting::{Greeting, NoReply};
use super::import_rules::{AFTER_A_RERUN, Import, Position, Report, choose};
use super::record::{Origin, State};
use crate::base::id::NodeId;
use crate::config::{FEATURE_LEVEL, OLDEST_LEVEL};
use crate::node::View;

const OTHER_VOTERS: &str = "it lists different voters: give all servers the newest server.N lines, \
    which after a reconfig are in the file named by dynamicConfigFile, and restart those that \
    differed";
const NO_REPORT: &str = "it runs without --zoo-cfg, with --join or --cluster-id, or on an older \
    version, or has already contacted a cluster";

fn has_data(report: Option<&Report>) -> bool {
    report.is_some_and(|report| *report != Report::Empty)
}

impl Lifecycle {
    /// The advice to give instead of serving an empty tree beside data that will not be imported.
    pub(super) fn stray_data(&self) -> Option<&String> {
        let is_meant_to_join = self.settings.joins || self.settings.cluster_id.is_some();
        let applies = !is_meant_to_join && !has_data(self.settings.report());
        self.settings.stray_data.as_ref().filter(|_| applies)
    }

    /// This server's report for a swap, until it has met a cluster that does not expect it.
    pub(super) fn contribution(&self) -> Option<&Report> {
        let is_free = self.record.state == State::Empty && self.settings.cluster_id.is_none();
        let has_missed_files = self.settings.is_in_data_dir && self.stray_data().is_some();
        self.settings
            .report()
            .filter(|_| is_free && !has_missed_files)
    }

    /// Whether this server or another voter has ZooKeeper's data.
    pub(super) fn is_swapping(&self) -> bool {
        let own = self.contribution();
        has_data(own)
            || own.is_some()
                && self
                    .replies()
                    .any(|reply| reply.import.is_some() || has_data(reply.report.as_ref()))
    }

    /// Whether dialling a peer is pointless, because it may still be ZooKeeper.
    #[must_use]
    pub fn holds_back_from(&self, peer: NodeId, node: Option<View<'_>>) -> bool {
        let is_member = |id| node.is_some_and(|view| view.configuration().member(id).is_some());
        let is_adding =
            self.is_provisional() && self.import().is_some() && is_member(self.settings.id);
        self.is_swapping() || self.is_old_copy() || is_adding && !is_member(peer)
    }

    pub(super) fn import(&self) -> Option<&Import> {
        self.record.history()?.import.as_ref()
    }

    /// A voter that has replied as a member of an imported cluster.
    pub(super) fn inviter(&self) -> Option<NodeId> {
        self.replies()
            .find(|reply| reply.import.is_some())
            .map(|reply| reply.from)
    }

    pub(super) fn is_observer(&self) -> bool {
        let files = self
            .settings
            .zookeeper
            .as_ref()
            .filter(|_| self.contribution().is_some());
        files.is_some_and(|files| files.observers.contains_key(&self.settings.id))
    }

    /// The voter that is to import, or what prevents the import.
    pub(super) fn importer(&self) -> Result<(NodeId, Position), String> {
        let mut reports =
            BTreeMap::from_iter(self.contribution().map(|own| (self.settings.id, own)));
        let mut missing = Vec::new();
        for (id, address) in self.settings.others() {
            let why = match self.reply_of(*id) {
                None | Some(Err(NoReply::Silent(_))) => String::new(),
                Some(Err(NoReply::Refused(why))) => format!(" ({why})"),
                Some(Ok(peer)) if !peer.listed.iter().eq(self.settings.listed.keys()) => {
                    format!(" ({OTHER_VOTERS})")
                }
                Some(Ok(Greeting {
                    report: Some(report),
                    ..
                })) => {
                    reports.insert(*id, report);
                    continue;
                }
                Some(Ok(_)) => format!(" ({NO_REPORT})"),
            };
            missing.push(format!("member {id} at {address}{why}"));
        }
        if missing.is_empty() {
            return choose(&reports);
        }
        Err(format!(
            "ZooKeeper's data is imported once every voter runs Otterkeeper: waiting for {}",
            missing.join(" and ")
        ))
    }

    pub(super) fn import_if_chosen(&mut self) {
        // These files may have been imported before, by a cluster that has grown since.
        if !self.is_swapping() || self.is_observer() || self.is_listening() {
            return;
        }
        let position = match self.importer() {
            Ok((id, position)) if id == self.settings.id => position,
            Err(why) if self.settings.listed.len() == 1 => return self.stop(why),
            _ => {
                self.chosen = None;
                return;
            }
        };
        if self.chosen.is_none() {
            let observers = self
                .settings
                .zookeeper
                .iter()
                .flat_map(|files| files.observers.clone())
                .collect();
            self.chosen = Some(Import {
                position,
                voters: self.settings.listed.clone(),
                observers,
            });
            // Some reports may be seconds old, and their servers back on ZooKeeper.
            self.contacts.restart();
        }
        if self.contacts.is_round_complete() {
            self.fill(Origin::Swap, self.level_of_swap());
        }
    }

    /// The newest feature level that all voters support.
    pub(super) fn level_of_swap(&self) -> u32 {
        self.replies()
            .map(|reply| reply.supports)
            .fold(FEATURE_LEVEL, u32::min)
            .max(OLDEST_LEVEL)
    }

    /// The import to remember on joining a member's cluster. The server stops if its own ZooKeeper
    /// has advanced after that import.
    pub(super) fn import_of(&mut self, peer: &Greeting) -> Result<Option<Import>, String> {
        let Some((own, import)) = self.settings.report().zip(peer.import.as_ref()) else {
            return Ok(None);
        };
        if !import.is_behind(own) {
            return Ok(Some(import.clone()));
        }
        let (id, zxid) = (self.settings.id, import.position.zxid);
        let message = format!(
            "ZooKeeper has run on member {id} after its data was imported at zxid {zxid:#x}. \
             {AFTER_A_RERUN}"
        );
        self.stop(message.clone());
        Err(message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::time::{Span, Time};
    use crate::lifecycle::{Input, Intent, Settings, ZooKeeperFiles};

    /// The server may have lost its disk after its cluster grew, and then a member will call.
    #[test]
    fn a_lone_server_listens_for_a_cluster_before_it_imports() {
        let report = Report::Data {
            position: Position { epoch: 1, zxid: 7 },
            lacks_log: false,
            damage: None,
        };
        let settings = Settings {
            listed: [(NodeId(1), "one:1".into())].into(),
            discovery: Span::from_ms(1_000),
            zookeeper: Some(ZooKeeperFiles {
                report: Some(report),
                ..ZooKeeperFiles::default()
            }),
            ..Settings::offline(NodeId(1))
        };
        let mut lifetime = Lifecycle::start(settings, Intent::Serve, None, [7; 32], Time(0));
        for (ms, state) in [(999, State::Empty), (1_000, State::Filling(Origin::Swap))] {
            lifetime.handle(Time(0) + Span::from_ms(ms), Input::Tick, None);
            assert_eq!(lifetime.record.state, state, "after {ms} ms");
        }
    }
}
