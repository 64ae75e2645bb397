//! The limit on the tree. Every member holds all of it, so the voter with the least memory sets it.
// See docs/design-rules.md#memory-budget.

use super::Facts;
use crate::base::id::NodeId;
use crate::node::View;
use crate::node::replica::Replica;

/// Estimates of the memory for a watch with a short path, and for an idle session.
const WATCH_BYTES: u64 = 180;
const SESSION_BYTES: u64 = 512;

/// The counted size from which writes may not grow the tree.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct TreeLimit {
    /// The limit.
    pub bytes: u64,
    /// The member whose budget sets it. Among equals, this is the one with the lowest ID.
    pub member: NodeId,
    /// Whether another voter has more memory.
    pub is_uneven: bool,
}

impl Facts {
    /// A voter that is down still counts, because it must load the whole tree when it returns.
    pub(super) fn tree_limit(&self, replica: &Replica) -> Option<TreeLimit> {
        let shares = || {
            let peers = self
                .voters(replica)
                .map(|peer| (peer.memory_share, peer.id));
            peers.chain([(self.memory_share, replica.config.id)])
        };
        let (bytes, member) = shares()
            .filter_map(|(share, id)| Some((share?, id)))
            .min()?;
        Some(TreeLimit {
            bytes,
            member,
            is_uneven: shares().any(|(share, _)| share != Some(bytes)),
        })
    }
}

/// About how much memory watches and sessions need. It counts towards the warning only.
pub(in crate::node) fn client_bytes(view: View<'_>) -> u64 {
    let sessions = &view.machine().sessions;
    WATCH_BYTES * view.watches().len() as u64
        + SESSION_BYTES * sessions.count()
        + sessions.reply_bytes()
}
