//! The leader's side of log replication (paper, sections 5.3 and 5.4.2): what it sends, what it
//! learns from the replies, and when it commits. The follower's side is in `follower`.

mod follower;
mod heartbeat;
pub(super) mod progress;
mod reserve;
mod snapshot;
mod sync_time;
pub(super) mod timing;

use alloc::vec::Vec;

use self::progress::{Progress, Stream};
use super::message::{Entry, Message, Payload};
use super::note::{Note, PeerState, StreamReason};
use super::{Effect, Raft, State};
use crate::base::batch::Load;
use crate::base::id::{Index, LogId, NodeId};
use crate::config::Flaw;

/// The most bytes of entries that a repeated probe carries again. On a slow link, copies of a
/// longer one would queue up behind the first, and delay the entries after it.
const REPEATED_PROBE_BYTES: u64 = 16 << 10;

/// What a leader sends.
impl Raft {
    /// Releases the new entries to the disk and the peers, unless they wait for their batch to
    /// fill.
    pub(super) fn release_batch(&mut self) {
        let State::Leader(leadership) = &mut self.state else {
            return;
        };
        let (last, released) = (self.log.last().index, leadership.released);
        let load = Load {
            waiting: last.0.saturating_sub(released.0),
            under_way: released.0.saturating_sub(self.commit.0),
        };
        if leadership
            .batch
            .leaves(load, self.config.batch_wait, self.now)
        {
            leadership.released = last;
        }
    }

    /// The last entry that does not wait for its batch.
    pub(super) fn released(&self) -> Index {
        let last = self.log.last().index;
        match &self.state {
            State::Leader(leadership) => last.min(leadership.released),
            _ => last,
        }
    }

    /// Sends each peer what is due to it. Appends leave before the leader's own disk has the
    /// entries, because they state nothing about that disk (dissertation, section 10.2.1).
    pub(super) fn replicate(&mut self, out: &mut Vec<Effect>) {
        let State::Leader(leadership) = &mut self.state else {
            return;
        };
        if core::mem::take(&mut leadership.round_requested) {
            self.round += 1;
            leadership.begin_round(self.round, &self.config, self.now);
            self.for_each_peer(|raft, peer| raft.send_heartbeat(peer, out));
        }
        self.for_each_peer(|raft, peer| {
            if peer.next <= raft.log.base().index {
                return raft.offer_snapshot(peer, out);
            }
            while let Some(message) = raft.next_append(peer) {
                let to = peer.id;
                out.push(Effect::Send { to, message });
            }
        });
    }

    /// Calls `act` for each peer of a leader. The peers are taken out of the state for that time,
    /// so that `act` can read the rest of the node.
    fn for_each_peer(&mut self, mut act: impl FnMut(&Self, &mut Progress)) {
        let State::Leader(leadership) = &mut self.state else {
            return;
        };
        let mut peers = core::mem::take(&mut leadership.peers);
        for peer in &mut peers {
            act(self, peer);
        }
        if let State::Leader(leadership) = &mut self.state {
            leadership.peers = peers;
        }
    }

    fn send_heartbeat(&self, peer: &mut Progress, out: &mut Vec<Effect>) {
        // A heartbeat has no consistency check, and beyond `matched` the peer's log may differ.
        let mut commit = self.commit.min(peer.matched);
        if self.config.has_planted_bug(Flaw::CommitBeyondMatch) {
            commit = self.commit;
        }
        peer.sent_commit = peer.sent_commit.max(commit);
        // A slow disk does not keep a peer from answering heartbeats.
        if self.silent_at(peer.heard) <= self.now {
            peer.sync_time.interrupt();
        }
        let message = Message::Heartbeat {
            term: self.vote.term,
            commit,
            round: self.round,
        };
        let to = peer.id;
        out.push(Effect::Send { to, message });
    }

    /// Offers the snapshot to a peer whose next entry has been compacted away (paper, section 7).
    fn offer_snapshot(&self, peer: &mut Progress, out: &mut Vec<Effect>) {
        if matches!(peer.stream, Stream::Snapshot { .. }) {
            return;
        }
        let Some(meta) = self.snapshot.clone() else {
            return;
        };
        peer.sync_time.interrupt();
        peer.long_probe = None;
        peer.stream = Stream::Snapshot {
            last: meta.last,
            since: self.now,
        };
        // A server keeps no log for a silent peer until that peer pulls the snapshot.
        let answers = self.now < peer.heard + self.config.election_max;
        peer.resumes_after = (answers || !self.config.server_mode).then_some(meta.last.index);
        let (to, term) = (peer.id, self.vote.term);
        let message = Message::SnapshotOffer { term, meta };
        out.push(Effect::Send { to, message });
        self.note_stream(to, PeerState::Snapshot, StreamReason::Compacted, out);
    }

    /// The next append for this peer, which counts as sent. `None` if nothing is due, or if the
    /// peer must answer first.
    fn next_append(&self, peer: &mut Progress) -> Option<Message> {
        let (mut commit, prev) = (self.commit, peer.next.prev());
        let is_commit_due = peer.commit_due(commit, &self.config) <= self.now;
        let last = match peer.stream {
            Stream::Replicate(_) if peer.is_in_reserve && is_commit_due => commit,
            Stream::Replicate(_) if peer.is_in_reserve => return None,
            _ => self.released(),
        };
        let known = commit.min(prev);
        let limit_bytes = self.config.append_bytes;
        let room = peer.room(&self.config).filter(|_| prev < last);
        let (prev, upto, limit_bytes) = match (&peer.stream, room) {
            // Until the logs are known to match, one append is in flight at a time.
            (Stream::Probe { sent: None }, _) if peer.matched < last => (prev, last, limit_bytes),
            // After that, appends are pipelined (dissertation, section 10.2.2).
            (Stream::Replicate(_), Some(room)) => (prev, last, limit_bytes.min(room)),
            // Without entries to send, a new commit index travels alone.
            (Stream::Replicate(_), None) if is_commit_due => (known, known, limit_bytes),
            _ => return None,
        };
        let mut entries = self.log.entries(prev.next(), upto, limit_bytes);
        if !peer.is_streaming() {
            let last = entries.last().map_or(prev, |entry| entry.id.index);
            if peer.long_probe.is_some() {
                // A follower would not answer an append that brings only a new commit index.
                (entries, commit) = (Vec::new(), Index(0));
            } else if entries.iter().map(Entry::encoded_bytes).sum::<u64>() > REPEATED_PROBE_BYTES {
                peer.long_probe = Some((prev, last));
            }
        }
        if self.config.has_planted_bug(Flaw::HoleInAppend) && entries.len() > 2 {
            entries.remove(1);
        }
        // The paper's `prevLogIndex` and `prevLogTerm`, for the follower's consistency check.
        let prev = self.log.id_at(prev)?;
        let end = Index(prev.index.0 + entries.len() as u64);
        peer.sent_commit = peer.sent_commit.max(commit.min(end));
        match &mut peer.stream {
            Stream::Probe { sent } => {
                let bytes = entries.iter().map(Entry::encoded_bytes).sum();
                *sent = Some(self.now + self.config.transfer_time(bytes));
                if prev.index < end {
                    peer.sync_time.probed(end, self.now);
                }
            }
            Stream::Replicate(window) if prev.index < end => {
                let bytes = self.log.bytes_after(prev.index) - self.log.bytes_after(end);
                window.sent(end, bytes, self.now);
                peer.next = end.next();
                peer.sends_entries(end, self.now);
            }
            Stream::Replicate(_) | Stream::Snapshot { .. } => {}
        }
        Some(Message::Append {
            term: self.vote.term,
            prev,
            entries,
            commit,
        })
    }

    /// Notes that clients of this peer wait for the commit of an entry.
    pub(crate) fn await_commit(&mut self, peer: NodeId, index: Index) {
        if let State::Leader(leadership) = &mut self.state
            && let Some(peer) = leadership.peer_mut(peer)
        {
            peer.awaits(index);
        }
    }

    /// Repeats what this peer has not answered for `NodeConfig::retry`. The peer has just answered
    /// a heartbeat, so the link works and the message or its answer was lost.
    fn repeat_lost(&mut self, from: NodeId, out: &mut Vec<Effect>) {
        let State::Leader(leadership) = &mut self.state else {
            return;
        };
        let Some(peer) = leadership.peer_mut(from) else {
            return;
        };
        // Every state needs a retry, because the message that would end it may be lost.
        let never_retries = self.config.has_planted_bug(match peer.stream {
            Stream::Probe { .. } => Flaw::ProbeSentOnce,
            Stream::Replicate(_) => Flaw::WindowNotAsked,
            Stream::Snapshot { .. } => Flaw::SnapshotOfferedOnce,
        });
        if never_retries || !peer.is_stuck(self.config.retry, self.now) {
            return;
        }
        let term = self.vote.term;
        let message = match &mut peer.stream {
            Stream::Snapshot { last, .. } => {
                let Some(meta) = self.snapshot.clone() else {
                    return;
                };
                *last = meta.last;
                Message::SnapshotOffer { term, meta }
            }
            // An append without entries, after all that are in flight: its answer says whether they
            // arrived. It names no new commit index, because a follower leaves such a message
            // without an answer.
            Stream::Replicate(_) => {
                let Some(prev) = self.log.id_at(peer.next.prev()) else {
                    if peer.probe_again() {
                        self.note_stream(from, PeerState::Probe, StreamReason::Lost, out);
                    }
                    return;
                };
                let (entries, commit) = (Vec::new(), peer.sent_commit);
                Message::Append {
                    term,
                    prev,
                    entries,
                    commit,
                }
            }
            Stream::Probe { .. } => return,
        };
        out.push(Effect::Send { to: from, message });
    }

    /// The transport lost or refused a message to this peer.
    pub fn peer_lost(&mut self, peer: NodeId, out: &mut Vec<Effect>) {
        match &mut self.state {
            State::Leader(leadership) => {
                let ended = leadership.peer_mut(peer).is_some_and(Progress::probe_again);
                if ended {
                    self.note_stream(peer, PeerState::Probe, StreamReason::Lost, out);
                }
            }
            State::Follower { leader, .. } if *leader == Some(peer) => self.leader_lost(),
            _ => {}
        }
    }

    fn note_stream(
        &self,
        peer: NodeId,
        state: PeerState,
        why: StreamReason,
        out: &mut Vec<Effect>,
    ) {
        self.note(|| Note::Stream { peer, state, why }, out);
    }
}

/// What a leader learns from the answers to appends.
impl Raft {
    /// A peer has stored an append: advances its `matchIndex` and `nextIndex` (paper, section 5.3).
    pub(super) fn on_appended(&mut self, from: NodeId, matched: Index, out: &mut Vec<Effect>) {
        let reachable = self.log.base().index <= matched;
        let last = self.log.last().index;
        let State::Leader(leadership) = &mut self.state else {
            return;
        };
        let Some(peer) = leadership.peer_mut(from) else {
            return;
        };
        if matched > last {
            return; // No answer to this leader.
        }
        let begins = peer.acknowledged(matched, reachable, self.now);
        // On a slow disk, the link may still break long after the entries were sent.
        if peer.matched >= self.commit {
            peer.resumes_after = None;
        }
        peer.advance_catch_up(last, self.config.election_min, self.now);
        if begins {
            self.note_stream(from, PeerState::Replicate, StreamReason::Agreed, out);
        }
        if matched > self.commit {
            self.advance_commit(out);
        }
    }

    /// A peer does not have the entry before an append, so the leader probes further back (paper,
    /// section 5.3).
    ///
    /// Probing one entry at a time would take a message for each entry that differs. Both sides
    /// therefore skip what cannot match, by terms. An example, in which the leader probes after
    /// entry 9 of term 5:
    ///
    /// ```text
    /// index      1  2  3  4  5  6  7  8  9
    /// leader     1  3  3  3  5  5  5  5  5
    /// follower   1  1  1  2  2  2
    /// ```
    ///
    /// The follower rejects the append with a hint: its last entry at or below index 9 whose term
    /// is at most 5, here entry 6 of term 2. The leader continues after its own last entry at or
    /// below the hint whose term is at most 2: entry 1. That matches, after one rejection instead
    /// of eight.
    ///
    /// No matching entry is skipped. Terms never fall along a log. An entry that both logs share,
    /// at or below the probe, has at most the probe's term, so it is at or below the hint; and it
    /// has at most the hint's term, so it is at or below the leader's choice.
    pub(super) fn on_rejected(
        &mut self,
        from: NodeId,
        prev: Index,
        hint: LogId,
        out: &mut Vec<Effect>,
    ) {
        let State::Leader(leadership) = &self.state else {
            return;
        };
        let is_current = |peer: &Progress| peer.id == from && peer.is_current_rejection(prev);
        if !leadership.peers.iter().any(is_current) {
            return;
        }
        // Each probe is earlier than the last, so the search ends.
        let mut limit = hint.index.min(prev.prev());
        if self.config.has_planted_bug(Flaw::HintBeyondProbe) {
            limit = hint.index;
        }
        let last_match = if limit < self.log.base().index {
            limit // The peer needs the snapshot, whatever its terms are.
        } else if self.config.has_planted_bug(Flaw::BackOffByOne) {
            prev.prev()
        } else {
            self.log.last_common(limit, hint.term).index
        };
        let State::Leader(leadership) = &mut self.state else {
            return;
        };
        if let Some(peer) = leadership.peer_mut(from) {
            peer.probe_behind(last_match);
            let (peer, next) = (peer.id, peer.next);
            self.note(|| Note::Rewound { peer, next }, out);
        }
    }
}

/// The leader's own log, and the commit index.
impl Raft {
    /// Adds an entry of Raft itself to the leader's log. It waits for no batch.
    pub(super) fn append_own(&mut self, payload: Payload) -> LogId {
        let entry = self.next_own(payload);
        let id = entry.id;
        self.log.push(entry);
        if let State::Leader(leadership) = &mut self.state {
            leadership.released = id.index;
        }
        id
    }

    /// The entry that the leader would add with this payload.
    pub(super) fn next_own(&self, payload: Payload) -> Entry {
        let id = LogId {
            term: self.vote.term,
            index: self.log.last().index.next(),
        };
        let stamp = self.date().max(self.log.last_stamp());
        Entry { id, stamp, payload }
    }

    /// Notes, once, that the timestamps of the log are far ahead of this leader's clock. An earlier
    /// leader had a wrong clock, and clients see its time until the clocks catch up.
    pub(super) fn compare_clocks(&mut self, out: &mut Vec<Effect>) {
        let ahead = self.log.last_stamp().since(self.now);
        let alarm = self.is_leader() && self.config.stamp_ahead_limit < ahead;
        if alarm && !self.alarmed {
            // An alarm is given even if `NodeConfig::notes` is off.
            out.push(Effect::Note(Note::ClockBehind { by: ahead }));
        }
        self.alarmed = alarm;
    }

    /// The commit rule: commits the last entry that a quorum has on disk, and all before it, if
    /// that entry is of the leader's own term.
    ///
    /// Copies of an entry of an older term do not commit it, because another member may still win
    /// an election and replace it. An example with five members, whose entries are shown by their
    /// terms:
    ///
    /// ```text
    /// index   1  2  3
    /// S1      1  2  4    leads term 4, and has just copied entry 2 to S3
    /// S2      1  2
    /// S3      1  2
    /// S4      1
    /// S5      1  3       led term 3
    /// ```
    ///
    /// A majority holds entry 2 of term 2. Yet S5 can win term 5 with the votes of S2, S3 and S4,
    /// because its last entry is of a higher term, and then replaces entry 2. Once a majority holds
    /// entry 3 of term 4, S5 cannot win any longer: entry 3 is committed, and entry 2 with it (Raft
    /// paper, section 5.4.2). So that this comes soon, each leader begins its term with a no-op
    /// entry.
    pub(super) fn advance_commit(&mut self, out: &mut Vec<Effect>) {
        let State::Leader(leadership) = &self.state else {
            return;
        };
        let own = (self.config.id, self.own_match());
        let matched = leadership.reached(own, |peer| peer.matched);
        let mut index = self.quorum().reached(matched);
        if self.config.has_planted_bug(Flaw::CommitsAlone) && self.has_lost_quorum() {
            index = self.own_match();
        }
        if let Some(entry) = self.log.id_at(index)
            && (entry.term == self.vote.term || self.config.has_planted_bug(Flaw::CommitOldTerm))
        {
            self.commit_to(index, out);
        }
    }

    /// This node's own `matchIndex`. A leader writes in parallel with its followers, so it counts
    /// only what is on its disk (dissertation, section 10.2.1).
    pub(super) fn own_match(&self) -> Index {
        if self.config.has_planted_bug(Flaw::LeaderCountsBeforeSync) && self.is_leader() {
            return self.log.last().index;
        }
        self.disk.durable()
    }

    /// The last entry that is both committed and durable here. A snapshot on disk reaches no
    /// further, nor does the state machine without `NodeConfig::reserve_wait`.
    #[must_use]
    pub fn ready(&self) -> Index {
        if self.config.has_planted_bug(Flaw::AppliesUnsynced) {
            return self.commit;
        }
        if self.config.has_planted_bug(Flaw::AppliesUncommitted) {
            return self.own_match();
        }
        self.commit.min(self.own_match())
    }

    /// Raises the commit index to `index`. It never falls.
    pub(super) fn commit_to(&mut self, index: Index, out: &mut Vec<Effect>) {
        if index > self.commit {
            self.commit = index;
            let covered = self
                .snapshot
                .as_ref()
                .map_or(Index(0), |meta| meta.last.index);
            self.membership.committed(index, covered);
            self.usual_note(|| Note::Committed { index }, out);
        }
    }
}
