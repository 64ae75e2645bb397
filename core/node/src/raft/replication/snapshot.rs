//! Snapshots in place of entries (paper, section 7, Figure 13): offers, pulls, and what becomes of
//! the log. Raft knows neither the content of a snapshot nor how its parts are saved.

use alloc::vec::Vec;

use bytes::Bytes;

use super::progress::{Progress, Stream};
use crate::base::id::{Index, LogId, NodeId};
use crate::base::time::Span;
use crate::config::Flaw;
use crate::raft::disk::{Cut, Origin};
use crate::raft::halt::Halt;
use crate::raft::membership::Membership;
use crate::raft::message::{Message, SnapshotMeta};
use crate::raft::{Effect, Raft, State};

impl Raft {
    /// Puts a saved snapshot of this node's own in force with the next write. Once that is durable,
    /// the log begins at `keep_from`.
    pub fn compact(&mut self, meta: SnapshotMeta, keep_from: Index) {
        let covered = self
            .snapshot
            .as_ref()
            .map_or(Index(0), |meta| meta.last.index);
        if self.halted || self.installing.is_some() || meta.last.index <= covered {
            return;
        }
        debug_assert!(meta.last.index <= self.ready());
        let keep_from = keep_from.clamp(self.first_index(), meta.last.index.next());
        self.disk.cut(Cut {
            meta,
            keep_from,
            origin: Origin::Own,
        });
    }

    /// Whether the log is about to be compacted up to a snapshot, so that its length says nothing
    /// about the next one.
    pub fn is_cutting(&self) -> bool {
        self.disk.is_cutting()
    }

    /// Whether compacted entries are still in memory. Each step frees some.
    pub(crate) fn is_freeing(&self) -> bool {
        self.log.is_freeing()
    }

    /// Whether this node leads, and has offered a snapshot to a peer that still lacks it.
    pub(crate) fn offers_snapshot(&self) -> bool {
        let pulls = |peer: &Progress| matches!(peer.stream, Stream::Snapshot { .. });
        matches!(&self.state, State::Leader(leadership) if leadership.peers.iter().any(pulls))
    }

    /// The entry after which responsive peers need the log to catch up from a snapshot. A peer that
    /// needs more than `limit_bytes` does not count.
    pub(crate) fn catching_up_after(&self, limit_bytes: u64) -> Option<Index> {
        let State::Leader(leadership) = &self.state else {
            return None;
        };
        let needs = |peer: &Progress| {
            // A server also keeps the log for a peer that is merely slow, because installing a
            // snapshot would disconnect that peer's clients.
            let is_streaming =
                self.config.server_mode && matches!(peer.stream, Stream::Replicate(_));
            let after = peer
                .resumes_after
                .or(is_streaming.then_some(peer.matched))?;
            let after = after.max(peer.matched);
            let is_there = self.now < peer.heard + self.config.stall_limit_max;
            let is_in_log = (self.log.base().index..=self.log.last().index).contains(&after);
            (is_there && is_in_log && self.log.bytes_after(after) <= limit_bytes).then_some(after)
        };
        leadership.peers.iter().filter_map(needs).min()
    }

    /// The peers of a leader that have answered within this time.
    fn heard_within(&self, silence: Span) -> impl Iterator<Item = &Progress> {
        let peers = match &self.state {
            State::Leader(leadership) => &leadership.peers[..],
            _ => &[],
        };
        peers
            .iter()
            .filter(move |peer| self.now < peer.heard + silence)
    }

    /// Whether this leader has heard from a peer within this time.
    pub(crate) fn has_heard(&self, id: NodeId, silence: Span) -> bool {
        self.heard_within(silence).any(|peer| peer.id == id)
    }

    /// The entry after which peers will need the log if they come back.
    pub(crate) fn awaited_after(&self, silence: Span, limit_bytes: u64) -> Option<Index> {
        // A new leader knows nothing about its predecessor's log, and keeps what it has.
        let base = self.log.base().index;
        let needs = |peer: &Progress| {
            if peer.matched == Index(0) && peer.next > base {
                base
            } else {
                peer.matched
            }
        };
        let all = self.heard_within(silence).map(needs);
        all.filter(|after| *after >= base && self.log.bytes_after(*after) <= limit_bytes)
            .min()
    }

    /// Replaces the log by a received snapshot whose parts are saved. `Effect::Installed` follows
    /// once that is durable. It does not follow if the log has reached the snapshot in the
    /// meantime.
    pub fn install(&mut self, meta: SnapshotMeta, out: &mut Vec<Effect>) {
        if self.halted {
            return;
        }
        if meta.last.index <= self.commit || self.log_reaches(meta.last) {
            return self.commit_to(meta.last.index, out);
        }
        if self.is_leader() {
            return self.halt(Halt::SnapshotDiffers { last: meta.last }, out);
        }
        let keep_from = meta.last.index.next();
        self.installing = Some(meta.clone());
        self.disk.cut(Cut {
            meta,
            keep_from,
            origin: Origin::Received,
        });
    }

    /// Whether the log has a received snapshot's last entry. If so, the entries after it must stay,
    /// because the leader may have counted them towards a majority (Figure 13, step 6).
    fn log_reaches(&self, snapshot: LogId) -> bool {
        self.log.contains(snapshot) && !self.config.has_planted_bug(Flaw::DropTailOnMatch)
    }

    /// Compacts the log up to a snapshot of this node's own that is in force.
    pub(in crate::raft) fn compacted(&mut self, cut: Cut) {
        self.log.cut(cut.keep_from);
        self.snapshot = Some(cut.meta);
    }

    /// Adopts a received snapshot that is in force, and tells the leader.
    pub(in crate::raft) fn installed(&mut self, meta: SnapshotMeta, out: &mut Vec<Effect>) {
        let index = meta.last.index;
        self.installing = None;
        if self.config.has_planted_bug(Flaw::KeepTailOnConflict) && index <= self.log.last().index {
            self.log.cut(index.next());
        } else {
            // The log ends before the snapshot or conflicts with it (Figure 13, step 7).
            self.log.replace(&meta);
        }
        self.disk.replaced(index);
        self.commit_to(index, out);
        self.membership = Membership::new(index, meta.configuration.clone(), &self.config);
        self.snapshot = Some(meta.clone());
        out.push(Effect::Installed { meta });
        self.reconfigured(out);
        if let State::Follower {
            leader: Some(leader),
            ..
        } = self.state
        {
            self.reset_election_timer();
            self.acknowledge(leader, index, out);
        }
    }

    /// Answers the offer of a snapshot, which replaces entries that have left the leader's log.
    pub(in crate::raft) fn on_offer(
        &mut self,
        from: NodeId,
        meta: SnapshotMeta,
        out: &mut Vec<Effect>,
    ) {
        if self.installing.is_some() {
            return;
        }
        if self.commit < meta.last.index && !self.log_reaches(meta.last) {
            if !self.prefers_log(from, out) {
                out.push(Effect::Offered { from, meta });
            }
            return;
        }
        self.commit_to(meta.last.index, out);
        // The committed entries here equal the leader's.
        self.acknowledge(from, self.commit, out);
    }

    /// Whether to decline an offer for now. If the log ends with a snapshot, the leader may have
    /// missed its acknowledgement, so this repeats it. A leader that still offers another snapshot
    /// after that cannot continue from its log.
    fn prefers_log(&mut self, leader: NodeId, out: &mut Vec<Effect>) -> bool {
        let last = self.log.last();
        let ends_with_snapshot = self.snapshot.as_ref().is_some_and(|meta| meta.last == last);
        if !ends_with_snapshot {
            return false;
        }
        self.acknowledge(leader, last.index, out);
        self.declined_offer
            .take_if(|(after, _)| *after != last.index);
        let (_, since) = *self.declined_offer.get_or_insert((last.index, self.now));
        self.now < since + self.config.retry.times(2)
    }

    /// Passes on a peer's request for a part. As long as requests come, the offer is not repeated.
    pub(in crate::raft) fn on_pull(
        &mut self,
        from: NodeId,
        last: LogId,
        cursor: Bytes,
        out: &mut Vec<Effect>,
    ) {
        let now = self.now;
        let State::Leader(leadership) = &mut self.state else {
            return;
        };
        let Some(peer) = leadership.peer_mut(from) else {
            return;
        };
        match &mut peer.stream {
            Stream::Snapshot {
                last: offered,
                since,
            } => {
                peer.resumes_after = Some(last.index);
                if *offered == last {
                    *since = now;
                }
            }
            // The peer took a stale offer, and will drop it once it has applied that far. Replying
            // with ever newer offers would keep a slow peer out of service forever.
            Stream::Replicate(_) => return,
            Stream::Probe { .. } => {}
        }
        out.push(Effect::Pulled { from, last, cursor });
    }

    fn acknowledge(&mut self, leader: NodeId, matched: Index, out: &mut Vec<Effect>) {
        let term = self.vote.term;
        let message = Message::Appended { term, matched };
        self.send_when_durable(leader, message, self.disk.log(matched), out);
    }
}
