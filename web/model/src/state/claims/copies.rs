//! On how many nodes a write to the otters' znode is stored.

use otterkeeper_sim::base::id::{Index, LogId, NodeId};

use crate::command;
use crate::state::Model;
use crate::state::observed::TAIL;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Copies {
    pub id: LogId,
    pub value: String,
    /// The nodes that have the entry on disk, whether they run or not.
    pub count: u64,
    pub is_committed: bool,
}

impl Model {
    /// The newest write in the logs of these nodes. Only simulated logs can be read.
    pub fn newest_write(&self, nodes: &[NodeId]) -> Option<Copies> {
        let cluster = Some(self.cluster()).filter(|_| !self.is_real())?;
        let newest = |node: &NodeId| {
            let last = self.log_ends(*node).0.0;
            (last.saturating_sub(TAIL)..=last).rev().find_map(|index| {
                let entry = self.entry(*node, Index(index))?;
                let value = command::written(entry)?;
                (!self.logs.has_failed(entry.id)).then_some((entry.id, value))
            })
        };
        let (id, value) = nodes.iter().filter_map(newest).max()?;
        let members = cluster.members();
        let holds = |node: NodeId| self.entry(node, id.index).map(|entry| entry.id == id);
        let knows =
            |node: &NodeId| holds(*node) == Some(true) && self.knows_committed(*node, id.index);
        let is_committed = members.iter().any(knows);
        // A log that reaches this far and lacks the index has the committed entry in its snapshot.
        let stores = |node: &&NodeId| {
            self.log_ends(**node).1 >= id.index && holds(**node).unwrap_or(is_committed)
        };
        let count = members.iter().filter(stores).count() as u64;
        Some(Copies {
            id,
            value,
            count,
            is_committed,
        })
    }
}
