//! A write on its way into the logs.

use otterkeeper_sim::base::id::{Index, LogId, NodeId};
use otterkeeper_sim::sim::{Call, CallEnd, ClientId};

use super::Narration;
use crate::clusters::WORKLOAD;
use crate::command;
use crate::state::clients::writes::value_of;
use crate::state::observed::TAIL;
use crate::state::observed::last_move::{LastMove, write_of};
use crate::state::observed::majority::reached_by;
use crate::state::{Model, Outcome};

impl Model {
    pub(super) fn write_progress(&self, last: &LastMove, leader: NodeId) -> Narration {
        let reached = reached_by(self.sim(), leader);
        let is_stuck = |(client, _): &(ClientId, String)| {
            let view = self
                .sim()
                .clients()
                .find(|view| view.id == *client && view.pending > 0);
            view.and_then(|view| view.node)
                .is_some_and(|node| !reached.contains(&node))
        };
        // In a split, one press writes on each side.
        let writes = last.actions.iter().filter_map(write_of);
        let (stuck, free): (Vec<_>, Vec<_>) = writes.partition(is_stuck);
        let stuck = stuck
            .last()
            .map(|(_, value)| self.words.with("news-write-stuck", &args![value]));
        let Some((client, value)) = free.last() else {
            return Narration::new(stuck.unwrap_or_default(), self.reach_of(leader));
        };
        let all = self.voters().len() as u64;
        let lines = |keys: [&str; 2]| {
            let words = args![value, node = leader, all, need = all / 2 + 1];
            let [text, detail] = keys.map(|key| self.words.with(key, &words));
            Narration::new(text, detail).about(leader)
        };
        let entry = self.entry_after(leader, last.before.committed(), value);
        let commit = self.sim().node(leader).map(|view| view.commit());
        let committed = || lines(["news-committed", "news-committed-why"]);
        let mut narration = match (entry, self.last_call(*client).map(|call| call.1)) {
            (_, Some(Outcome::Refused(_))) => lines(["news-write-refused", "news-unchanged"]),
            (Some(id), _) if Some(id.index) <= commit => committed(),
            (Some(_), _) => lines(["news-appended", "news-appended-what"]).step(),
            (None, Some(Outcome::Accepted)) => committed(),
            (None, Some(Outcome::Waiting)) => lines(["news-sending", "news-sending-what"]).step(),
            (None, _) => lines(["news-write-unknown", "news-write-unknown-why"]),
        };
        let holders = entry
            .map(|id| self.holders(id))
            .filter(|ids| !ids.is_empty());
        let holders = holders.map(|ids| self.line_of_nodes("news-stored-on", &ids));
        narration.extra = Vec::from_iter(holders.into_iter().chain(stuck)).join(" ");
        narration
    }

    pub(super) fn sending(&self, last: &LastMove) -> Option<String> {
        let (_, value) = write_of(&last.last)?;
        Some(self.words.with("news-sending", &args![value]))
    }

    /// The zxids and values of the writes whose clients were told that they succeeded.
    pub(super) fn confirmed_writes(&self) -> impl Iterator<Item = (u64, String)> {
        let callers = self.sim().callers().filter(|id| id.0 < WORKLOAD);
        let calls = callers.flat_map(|id| self.sim().history(id));
        calls.filter_map(|call: &Call| match &call.end {
            Some(CallEnd::Returned { zxid, reply, .. }) if reply.result.is_ok() => {
                Some((zxid.0, command::show(Some(value_of(&call.request)?))))
            }
            _ => None,
        })
    }

    /// The newest entry of a node that writes this value, after the index `old`.
    fn entry_after(&self, node: NodeId, old: Index, value: &str) -> Option<LogId> {
        let view = self.sim().node(node)?;
        let indexes = (old.0 + 1..=view.last().index.0).rev().take(TAIL as usize);
        let mut entries = indexes.filter_map(|index| view.entry(Index(index)));
        let entry = entries.find(|entry| command::written(entry).as_deref() == Some(value))?;
        Some(entry.id)
    }

    /// The nodes that have this entry on disk.
    fn holders(&self, id: LogId) -> Vec<NodeId> {
        let stores = |node: &NodeId| {
            self.log_ends(*node).1 >= id.index
                && self
                    .entry(*node, id.index)
                    .is_some_and(|entry| entry.id == id)
        };
        self.sim().nodes().filter(stores).collect()
    }
}
