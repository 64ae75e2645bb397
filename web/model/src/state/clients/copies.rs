//! On how many nodes a write to the otters' znode is stored.

use otterkeeper_sim::base::id::NodeId;

use crate::command;
use crate::state::Model;

/// How far back in a log a write is looked for.
const SEARCHED: u64 = 16;

pub struct Copies {
    pub value: String,
    /// The nodes that have the entry on disk.
    pub count: u64,
    /// Whether any node knows it to be committed.
    pub is_committed: bool,
}

impl Model {
    /// The newest write in the logs of these nodes. Only simulated logs can be read.
    pub fn newest_write(&self, nodes: &[NodeId]) -> Option<Copies> {
        let cluster = Some(self.cluster()).filter(|_| !self.is_real())?;
        let newest = |id: &NodeId| {
            let last = cluster.member(*id)?.last.index.0;
            let mut indexes = (last.saturating_sub(SEARCHED)..=last).rev();
            indexes.find_map(|index| {
                let (term, label) = self.mirror.remembered(*id, index)?;
                Some((term, index, command::otter_value(label)?))
            })
        };
        let (term, index, value) = nodes.iter().filter_map(newest).max()?;
        let mut holders = cluster.members();
        holders.retain(|id| {
            self.mirror
                .remembered(*id, index)
                .is_some_and(|it| it.0 == term)
        });
        let is_stored = |id: &&NodeId| match cluster.member(**id) {
            Some(member) => index <= member.durable.0,
            None => cluster.disk(**id).is_some_and(|disk| index <= disk.last.0),
        };
        let mut members = holders.iter().filter_map(|id| cluster.member(*id));
        Some(Copies {
            value: value.to_owned(),
            count: holders.iter().filter(is_stored).count() as u64,
            is_committed: members.any(|member| index <= member.commit.0),
        })
    }
}
