//! Methods of [`Snapshots`] for the copies of the state that a leader holds for its peers. A copy
//! keeps the old version of each znode that changes, so a server holds one only while it is pulled.

use bytes::Bytes;

use super::{CopyProgress, Frozen, Snapshots};
use crate::base::id::{Index, LogId, NodeId};
use crate::base::time::Span;
use crate::node::replica::Replica;
use crate::raft::message::{Message as RaftMessage, SnapshotMeta};
use crate::wire::message::PeerMessage;

/// A server drops a copy that nobody has pulled for this long.
const UNPULLED_LIMIT: Span = Span::from_ms(10_000);

impl Snapshots {
    /// The snapshot for peers to pull. A server freezes a new one if the log no longer continues
    /// from any that it holds.
    fn offer(&mut self, replica: &Replica) -> Option<SnapshotMeta> {
        let is_outdated =
            |frozen: &Frozen| frozen.meta.last.index.next() < replica.raft.first_index();
        if self.newest.as_ref().is_none_or(is_outdated) && replica.config.server_mode {
            let mut shared = None;
            if !self.has_room_for_two_copies(replica) {
                self.retire_offered();
                shared = self.taking.as_ref().map(|taking| taking.frozen.clone());
            }
            self.keep(shared.unwrap_or_else(|| Frozen::of(replica)));
            self.wanted_at = replica.now;
        }
        Some(self.newest.as_ref()?.meta.clone())
    }

    /// Changes Raft's offer of the snapshot on disk into one that this node can serve. Returns
    /// whether to send the message.
    pub(in crate::node) fn amend(
        &mut self,
        to: NodeId,
        message: &mut RaftMessage,
        replica: &Replica,
    ) -> bool {
        if let RaftMessage::SnapshotOffer { meta, .. } = message
            && replica.config.server_mode
        {
            // Raft repeats the offer when the peer answers a heartbeat.
            if !replica.raft.has_heard(to, replica.config.election_max()) {
                return false;
            }
            if let Some(held) = self.delivered(to, replica).or_else(|| self.offer(replica)) {
                *meta = held;
            }
        }
        true
    }

    /// The snapshot whose last part a peer was sent, if the log continues from it. The peer may
    /// take long to install it, and answers another offer of it with an acknowledgement.
    fn delivered(&self, to: NodeId, replica: &Replica) -> Option<SnapshotMeta> {
        let meta = self.sending.get(&to)?.completed.as_ref()?;
        let is_enough = replica.raft.first_index() <= meta.last.index.next();
        is_enough.then(|| meta.clone())
    }

    /// The state for this node's next snapshot. If only one copy fits, it is the one that a peer is
    /// pulling, unless that peer has fallen so far behind that it needs a newer one anyway.
    pub(super) fn freeze_within_budget(&mut self, covered: Index, replica: &Replica) -> Frozen {
        if replica.config.server_mode && !self.has_room_for_two_copies(replica) {
            let needed = self.needed_after(replica).filter(|index| *index > covered);
            if let Some(pulled) = &self.newest
                && needed == Some(pulled.meta.last.index)
            {
                return pulled.clone();
            }
            self.retire_offered();
        }
        Frozen::of(replica)
    }

    pub(super) fn retire_unwanted(&mut self, replica: &Replica) {
        if !self.sending.is_empty() && !replica.raft.offers_snapshot() {
            self.sending.clear();
        }
        let is_wanted =
            || replica.raft.offers_snapshot() && replica.now < self.wanted_at + UNPULLED_LIMIT;
        if self.newest.is_some() && replica.config.server_mode && !is_wanted() {
            self.retire_offered();
        }
    }

    fn retire_offered(&mut self) {
        let held = [self.newest.take(), self.previous.take()];
        self.retired.extend(
            held.into_iter()
                .flatten()
                .map(|frozen| frozen.machine.retire()),
        );
    }

    /// A peer asks for a part of a snapshot that it was offered.
    pub(in crate::node) fn pulled(
        &mut self,
        from: NodeId,
        last: LogId,
        cursor: Bytes,
        replica: &mut Replica,
    ) {
        // A peer that can send but not receive would keep a copy alive forever.
        if replica.config.server_mode && !replica.raft.has_heard(from, UNPULLED_LIMIT) {
            return;
        }
        self.wanted_at = replica.now;
        let term = replica.raft.term();
        let kept = [&self.newest, &self.previous]
            .into_iter()
            .flatten()
            .find(|frozen| frozen.meta.last == last);
        if let Some(frozen) = kept {
            let sending = self.sending.entry(from).or_default();
            sending.pulled(last, cursor, replica);
            while let Some(part) = sending.next_part(frozen, replica) {
                replica.send(from, PeerMessage::Raft(part));
            }
        } else if let Some(meta) = self.offer(replica) {
            // That snapshot is gone. Without a new offer, the peer would ask for it for ever.
            if let Some(sending) = self.sending.get_mut(&from) {
                sending.completed = None;
            }
            replica.send(
                from,
                PeerMessage::Raft(RaftMessage::SnapshotOffer { term, meta }),
            );
        }
    }

    /// The parts on their way to a peer may be lost.
    pub(in crate::node) fn peer_lost(&mut self, peer: NodeId) {
        if let Some(sending) = self.sending.get_mut(&peer) {
            sending.interrupt();
        }
    }

    /// How much of this leader's data a peer has.
    pub(in crate::node) fn progress_of(
        &self,
        id: NodeId,
        replica: &Replica,
    ) -> Option<CopyProgress> {
        let raft = &replica.raft;
        let peer = raft.peers().into_iter().find(|peer| peer.id == id)?;
        let covered = raft.snapshot().map_or(Index(0), |meta| meta.last.index);
        let base = raft.first_index().prev();
        let total = self.bytes + raft.log_bytes_after(covered.max(base));
        let copied = if peer.matched < base {
            self.sending
                .get(&id)
                .map_or(0, |transfer| transfer.copied.min(total))
        } else {
            total.saturating_sub(raft.log_bytes_after(peer.matched))
        };
        Some(CopyProgress {
            copied,
            total,
            matched: peer.matched,
        })
    }
}
