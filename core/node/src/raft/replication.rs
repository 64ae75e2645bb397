//! The leader's side of replication: heartbeats, appends and snapshot offers to each peer, their answers, and
//! the commit index that follows from them. The follower's side is in `follower`.

mod follower;
pub(super) mod progress;
mod reserve;
mod snapshot;
pub(super) mod timing;

use alloc::vec::Vec;

use self::progress::{Progress, Stream};
use super::leadership::Leadership;
use super::message::{Entry, Message, Payload};
use super::note::{Note, PeerState, StreamReason};
use super::planted::is_repeated;
use super::{Effect, Raft, State};
use crate::base::batch::Load;
use crate::base::id::{Index, LogId, NodeId};
use crate::base::time::Time;

/// Rounds of heartbeats, which confirm that a quorum still follows this leader.
impl Raft {
    /// Asks for a heartbeat round at the end of this step. Once `confirmed_round` reaches the returned
    /// number, a quorum has followed this leader at some moment after this call. On a node that does not
    /// lead, the number is never reached.
    pub fn begin_round(&mut self, now: Time) -> u64 {
        self.now = self.now.max(now);
        match &mut self.state {
            State::Leader(leadership) => {
                leadership.round_requested = true;
                self.round + 1
            }
            _ => u64::MAX,
        }
    }

    /// The highest round that a quorum has answered in this leadership; 0 if there is none.
    #[must_use]
    pub fn confirmed_round(&self) -> u64 {
        let State::Leader(leadership) = &self.state else {
            return 0;
        };
        let own = self.round + u64::from(leadership.round_requested);
        let of = leadership.reached((self.config.id, own), |peer| peer.round);
        self.quorum().reached(of)
    }

    /// When a leader without further answers gives up its leadership. Answers count from the moment when
    /// their rounds were sent.
    pub(super) fn quorum_due(&self) -> Time {
        match &self.state {
            State::Leader(leadership) if self.checks_quorum() => self.silent_from(leadership),
            _ => Time::NEVER,
        }
    }

    /// When the latest round that a quorum has answered will be an election timeout old.
    pub(super) fn silent_from(&self, leadership: &Leadership) -> Time {
        let of = leadership.reached((self.config.id, Time::NEVER), |peer| peer.answered);
        let answered = self.quorum().reached(of);
        answered + self.config.election_max + self.patience(answered)
    }

    /// Requests a round if a heartbeat is due.
    pub(super) fn request_heartbeat_round(&mut self) {
        if let State::Leader(leadership) = &mut self.state
            && leadership.heartbeat_due() <= self.now
        {
            leadership.round_requested = true;
            leadership.drop_removed_peers(self.config.farewell, self.now);
        }
    }

    pub(super) fn on_heartbeat_reply(
        &mut self,
        from: NodeId,
        round: u64,
        promised: bool,
        out: &mut Vec<Effect>,
    ) {
        let State::Leader(leadership) = &self.state else {
            return;
        };
        if self.round < round {
            return;
        }
        let sent = leadership.sent_at(round).unwrap_or_default();
        let (confirmed, promise_began) = (self.confirmed_by(round), self.promise_began(sent));
        let last = self.log.last().index;
        let State::Leader(leadership) = &mut self.state else {
            return;
        };
        let Some(peer) = leadership.peer_mut(from) else {
            return;
        };
        peer.round = peer.round.max(confirmed);
        peer.answered = peer.answered.max(sent);
        if promised {
            peer.promised = peer.promised.max(promise_began);
        }
        peer.advance_catch_up(last, self.config.election_min, self.now);
        self.repeat_lost(from, out);
    }
}

/// What a leader sends.
impl Raft {
    /// Lets the new entries go to the disk and to peers, unless they wait for more.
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

    /// Sends each peer what is due to it. Appends leave before the leader's own disk has the entries, because
    /// they state nothing about that disk.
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

    /// Calls `act` for each peer of a leader. The peers are taken out of the state for that time, so that
    /// `act` can read the rest of the node.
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
        let commit = self.commit_limit(peer);
        peer.sent_commit = peer.sent_commit.max(commit);
        let message = Message::Heartbeat {
            term: self.vote.term,
            commit,
            round: self.round,
        };
        let to = peer.id;
        out.push(Effect::Send { to, message });
    }

    /// Offers the snapshot to a peer whose next entry is in the log no more.
    fn offer_snapshot(&self, peer: &mut Progress, out: &mut Vec<Effect>) {
        if matches!(peer.stream, Stream::Snapshot { .. }) {
            return;
        }
        let Some(meta) = self.snapshot.clone() else {
            return;
        };
        peer.stream = Stream::Snapshot {
            last: meta.last,
            since: self.now,
        };
        peer.resumes_after = Some(meta.last.index);
        let (to, term) = (peer.id, self.vote.term);
        let message = Message::SnapshotOffer { term, meta };
        out.push(Effect::Send { to, message });
        self.note_stream(to, PeerState::Snapshot, StreamReason::Compacted, out);
    }

    /// The next append for this peer, which counts as sent. `None` if nothing is due, or if the peer must
    /// answer first.
    fn next_append(&self, peer: &mut Progress) -> Option<Message> {
        let (commit, prev) = (self.commit, peer.next.prev());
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
            (Stream::Probe { sent: None }, _) if peer.matched < last => (prev, last, limit_bytes),
            (Stream::Replicate(_), Some(room)) => (prev, last, limit_bytes.min(room)),
            // Without entries to send, a new commit index travels alone.
            (Stream::Replicate(_), None) if is_commit_due => (known, known, limit_bytes),
            _ => return None,
        };
        let entries = self.entries_after(prev, upto, limit_bytes);
        let prev = self.log.id_at(prev)?;
        let end = Index(prev.index.0 + entries.len() as u64);
        peer.sent_commit = peer.sent_commit.max(commit.min(end));
        match &mut peer.stream {
            Stream::Probe { sent } => {
                let bytes = entries.iter().map(Entry::encoded_bytes).sum();
                *sent = Some(self.now + self.config.transfer_time(bytes));
            }
            Stream::Replicate(window) if prev.index < end => {
                let bytes = self.log.bytes_after(prev.index) - self.log.bytes_after(end);
                window.sent(end, bytes, self.now);
                peer.next = end.next();
                peer.sends_entries(self.now);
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

    /// Repeats what this peer has not answered for `Config::retry`. The peer has just answered a heartbeat,
    /// so the link works and the message or its answer was lost.
    fn repeat_lost(&mut self, from: NodeId, out: &mut Vec<Effect>) {
        let State::Leader(leadership) = &mut self.state else {
            return;
        };
        let Some(peer) = leadership.peer_mut(from) else {
            return;
        };
        if !is_repeated(&peer.stream, &self.config) || !peer.is_stuck(self.config.retry, self.now) {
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
            // An append without entries, after all that are in flight: its answer says whether they arrived. It names no new
            // commit index, because a follower leaves such a message without an answer.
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
    pub(super) fn on_appended(&mut self, from: NodeId, matched: Index, out: &mut Vec<Effect>) {
        let reachable = self.log.base().index <= matched;
        let last = self.log.last().index;
        let State::Leader(leadership) = &mut self.state else {
            return;
        };
        let Some(peer) = leadership.peer_mut(from) else {
            return;
        };
        if last < matched {
            return; // No answer to this leader.
        }
        let begins = peer.acknowledged(matched, reachable, self.now);
        if self.commit < peer.next {
            peer.resumes_after = None;
        }
        peer.advance_catch_up(last, self.config.election_min, self.now);
        if begins {
            self.note_stream(from, PeerState::Replicate, StreamReason::Agreed, out);
        }
        if self.commit < matched {
            self.advance_commit(out);
        }
    }

    /// A peer does not have the entry before an append, so the leader probes further back.
    ///
    /// Probing one entry at a time would take a message for each entry that differs. Both sides therefore
    /// skip what cannot match, by terms. An example, in which the leader probes after entry 9 of term 5:
    ///
    /// ```text
    /// index      1  2  3  4  5  6  7  8  9
    /// leader     1  3  3  3  5  5  5  5  5
    /// follower   1  1  1  2  2  2
    /// ```
    ///
    /// The follower rejects the append with a hint: its last entry at or below index 9 whose term is at most
    /// 5, here entry 6 of term 2. The leader continues after its own last entry at or below the hint whose
    /// term is at most 2: entry 1. That matches, after one rejection instead of eight.
    ///
    /// No matching entry is skipped. Terms never fall along a log. An entry that both logs share, at or below
    /// the probe, has at most the probe's term, so it is at or below the hint; and it has at most the hint's
    /// term, so it is at or below the leader's choice.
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
        let last_match = self.last_possible_match(prev, hint);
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

    /// Notes, once, that the timestamps of the log are far ahead of this leader's clock. An earlier leader
    /// had a wrong clock, and clients see its time until the clocks catch up.
    pub(super) fn compare_clocks(&mut self, out: &mut Vec<Effect>) {
        let ahead = self.log.last_stamp().since(self.now);
        let alarm = self.is_leader() && self.config.stamp_ahead_limit < ahead;
        if alarm && !self.alarmed {
            // An alarm is given even if `Config::notes` is off.
            out.push(Effect::Note(Note::ClockBehind { by: ahead }));
        }
        self.alarmed = alarm;
    }

    /// Commits the last entry that a quorum has on disk, and all before it, if that entry is of the leader's
    /// own term.
    ///
    /// Copies of an entry of an older term do not commit it, because another member may still win an election
    /// and replace it. An example with five members, whose entries are shown by their terms:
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
    /// A majority holds entry 2 of term 2. Yet S5 can win term 5 with the votes of S2, S3 and S4, because its
    /// last entry is of a higher term, and then replaces entry 2. Once a majority holds entry 3 of term 4, S5
    /// cannot win any longer: entry 3 is committed, and entry 2 with it (Raft paper, section 5.4.2). So that
    /// this comes soon, each leader begins its term with a no-op entry.
    pub(super) fn advance_commit(&mut self, out: &mut Vec<Effect>) {
        let State::Leader(leadership) = &self.state else {
            return;
        };
        let index = self.quorum_match(leadership);
        let commits = |entry| self.commits_by_copies(entry);
        if self.log.id_at(index).is_some_and(commits) {
            self.commit_to(index, out);
        }
    }

    /// Raises the commit index to `index`. It never falls.
    pub(super) fn commit_to(&mut self, index: Index, out: &mut Vec<Effect>) {
        if self.commit < index {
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
