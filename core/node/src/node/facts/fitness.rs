//! The one list of reasons why a member is unfit. The choice of a successor and `may-stop` both use
//! it.
// See docs/design-rules.md#facts.

use alloc::vec::Vec;

use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::node::Node;
use crate::raft::Effect;

/// Why a running member is unfit.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unfit {
    /// Its state does not match its digest. A restart loads sound files.
    CorruptMemory,
    /// Its disk is nearly full.
    FullDisk,
    /// Its clock is more than a minute off.
    WrongClock,
    /// It would not start again.
    DamagedFiles,
    /// It loses its data when it stops.
    LostDirectory,
}

/// An unfit leader's attempt to transfer its leadership.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Handover {
    /// When it began.
    pub at: Time,
    /// The successor.
    pub to: NodeId,
    /// What is wrong with the leader.
    pub why: Unfit,
}

impl Unfit {
    /// Whether another member should lead. Damaged files do not matter while the member runs.
    const fn bars_leading(self) -> bool {
        matches!(
            self,
            Self::CorruptMemory | Self::FullDisk | Self::WrongClock | Self::LostDirectory
        )
    }
}

impl Node {
    /// Every known reason why a member is unfit. Peers do not report damaged files.
    pub(in crate::node) fn unfitness(&self, id: NodeId) -> impl Iterator<Item = Unfit> + use<> {
        let facts = &self.facts;
        let is_own = id == self.replica.config.id;
        let (is_corrupt, is_disk_nearly_full) = if is_own {
            let is_corrupt = self.snapshots.health.mismatch.is_some();
            (is_corrupt, facts.verdicts.is_disk_nearly_full)
        } else {
            let peer = facts.peers.iter().find(|peer| peer.id == id);
            peer.map_or((false, false), |peer| (peer.is_corrupt, peer.lacks_room))
        };
        let is_damaged = facts.damage.data || facts.damage.metadata;
        [
            (Unfit::CorruptMemory, is_corrupt),
            (Unfit::FullDisk, is_disk_nearly_full),
            (Unfit::WrongClock, self.replica.raft.has_wrong_clock(id)),
            (Unfit::DamagedFiles, is_own && is_damaged),
            (Unfit::LostDirectory, is_own && facts.damage.directory),
        ]
        .into_iter()
        .filter_map(|(why, applies)| applies.then_some(why))
    }

    /// Tells Raft which peers to avoid as successors, and hands over if this leader is unfit
    /// itself.
    pub(super) fn leave_leadership_to_the_fit(&mut self, effects: &mut Vec<Effect>) {
        let peers = self.facts.peers.iter().map(|peer| peer.id);
        let unfit = peers.filter(|id| self.unfitness(*id).any(Unfit::bars_leading));
        self.replica.raft.unfit = unfit.collect();

        let why = self
            .unfitness(self.replica.config.id)
            .find(|why| match why {
                // No leader could accept more than deletes.
                Unfit::FullDisk => !self.facts.verdicts.only_deletes,
                // Raft hands over by itself, because it must also keep out of the next election.
                Unfit::WrongClock => false,
                why => why.bars_leading(),
            });
        let (at, raft) = (self.replica.now, &mut self.replica.raft);
        if let Some(why) = why
            && let Some(to) = raft.fit_successor()
            && raft.hand_over(at, Some(to), effects)
        {
            self.facts.verdicts.handover = Some(Handover { at, to, why });
        }
    }
}
