//! Raft: one member's part in electing a leader, replicating its log and agreeing on what is
//! committed. It knows nothing of znodes, sessions or clients.
//!
//! [`Raft`] is a state machine without a clock, network or disk. Comments cite Ongaro and
//! Ousterhout's extended paper, and Ongaro's dissertation. The paper's Figure 2 maps to the code
//! like this:
//!
//! | Figure 2 | Here | File |
//! |---|---|---|
//! | `currentTerm`, `votedFor`, `log`, `commitIndex` | `vote`, `log`, `commit` | this one |
//! | `nextIndex`, `matchIndex` | `next`, `matched` | `replication/progress.rs` |
//! | Persist before responding | `send_when_durable` | this one |
//! | RequestVote, receiver | `on_vote` | `election.rs` |
//! | AppendEntries, receiver, step 1 | `accept_leader` | `election.rs` |
//! | AppendEntries, receiver, steps 2 to 5 | `on_append` | `replication/follower.rs` |
//! | All servers: apply committed entries | [`Raft::ready`] | `replication.rs` |
//! | All servers: adopt a higher term | `check_term`, `become_follower` | `election.rs` |
//! | Followers: time out | [`Raft::tick`] | this one |
//! | Candidates: start an election | `become_candidate` | `election.rs` |
//! | Candidates: win a majority | `on_vote_reply`, `become_leader` | `election.rs` |
//! | Leaders: append a command | [`Raft::propose`] | this one |
//! | Leaders: send heartbeats and entries | `replicate` | `replication.rs` |
//! | Leaders: update or rewind a follower | `on_appended`, `on_rejected` | `replication.rs` |
//! | Leaders: advance `commitIndex` | `advance_commit` | `replication.rs` |
//!
//! Membership changes (paper, section 6) are in `membership.rs`, snapshots (paper, section 7) in
//! `replication/snapshot.rs`, and linearizable reads (paper, section 8) in `read.rs`.
//!
//! `has_planted_bug` guards a deliberate bug, which proves that the simulator catches it. It is
//! constant `false` in the server, so read past it.
// See docs/design-rules.md#planted-bugs.

pub mod halt;
pub mod message;
pub mod note;
pub mod storage;
pub mod view;

mod config;
mod disk;
mod election;
mod invariant;
mod leadership;
mod log;
mod membership;
mod read;
mod replication;
mod sabotage;
#[cfg(test)]
mod tests;

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;

use crate::base::id::{Index, LogId, NodeId, WriteId};
use crate::base::rng::Rng;
use crate::base::time::{Span, Time};
use crate::config::{Flaw, SHORT_REQUEST_BYTES};
use crate::raft::halt::{Halt, REPLACE_MEMBER};

use config::RaftConfig;
use disk::{Cut, Disk, DurableUpTo, Origin};
use election::back_off::BackOff;
use election::transfer::limits::Retry;
use election::transfer::successor::Repeats;
use election::transfer::{Attempt, LeadershipTransfer};
use election::wrong_clocks::WrongClocks;
use leadership::Leadership;
use log::Log;
use membership::Membership;
use message::{Entry, Message, Payload, SnapshotMeta, Vote};
use note::{Note, RoleReason, TransferEnd};
use read::ReadIndexRequests;
use read::lease::{PeerPromise, Promise};
use storage::Records;

/// What a step of Raft asks its caller to do.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Effect {
    /// Make this durable, then call [`Raft::written`].
    Write {
        /// The ID of the write.
        id: WriteId,
        /// The records to write.
        records: Records,
    },
    /// Send a message to a peer. It may be lost.
    Send {
        /// The peer.
        to: NodeId,
        /// The message.
        message: Message,
    },
    /// A transition with its reason, for people and checkers.
    Note(Note),
    /// Stop this replica.
    Halt(Halt),
    /// Pull the parts of a snapshot that the leader offers, because this node needs its state.
    Offered {
        /// The leader.
        from: NodeId,
        /// The snapshot.
        meta: SnapshotMeta,
    },
    /// Send a peer the part of this leader's snapshot that follows `cursor`.
    Pulled {
        /// The peer.
        from: NodeId,
        /// The last entry that the snapshot covers.
        last: LogId,
        /// The end of the previous part; empty for the first part.
        cursor: Bytes,
    },
    /// Save a part of a snapshot that the leader has sent.
    Part {
        /// The leader.
        from: NodeId,
        /// The last entry that the snapshot covers.
        last: LogId,
        /// The end of the previous part, as this node requested it.
        cursor: Bytes,
        /// The end of this part; `None` for the last part.
        next: Option<Bytes>,
        /// The content of the part.
        bytes: Bytes,
    },
    /// Replace the state machine: a received snapshot is durable and in force.
    Installed {
        /// The snapshot.
        meta: SnapshotMeta,
    },
    /// Answer the linearizable reads up to this request once `index` is applied. The state then
    /// holds every write that was acknowledged before the request.
    Confirmed {
        /// The number of the read index request, as `begin_read` returned it.
        number: u64,
        /// A committed index. It never falls from one answer to the next.
        index: Index,
    },
    /// Report the end of a leadership transfer that began on this node.
    Transferred {
        /// The member that was to lead.
        to: NodeId,
        /// How the transfer ended.
        end: TransferEnd,
    },
}

/// Why a proposal was refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Refusal {
    /// This node is not the leader.
    NotLeader,
    /// Too many bytes wait to be committed or applied.
    Busy,
    /// This leader is transferring its leadership. The next leader will accept proposals.
    TransferringLeadership,
}

pub(crate) use log::SharedEntries;
pub use membership::Unready;

/// One member's part in Raft. A step consists of any number of calls such as `receive`, `written`
/// and `propose`, then `tick`, then `flush`.
#[derive(Clone)]
pub struct Raft {
    config: Arc<RaftConfig>,
    /// The latest time that a caller gave. It never goes back.
    now: Time,
    /// The source of the random part of election timeouts.
    rng: Rng,
    /// The current term and the vote in it, durable or not.
    vote: Vote,
    state: State,
    /// The election timer of a node that does not lead.
    timer: Timer,
    back_off: BackOff,
    wrong_clocks: WrongClocks,
    /// Whether this replica has been found to be an old copy, whose vote must not count.
    has_lost_vote: bool,
    membership: Membership,
    log: Log,
    disk: Disk,
    /// When a postponed write is handed to the disk.
    write_due: Time,
    /// The snapshot in force. It is durable, and a leader offers it to peers.
    snapshot: Option<SnapshotMeta>,
    /// A received snapshot whose write is in flight. Until the write is reported, appends are
    /// ignored.
    installing: Option<SnapshotMeta>,
    /// The index of the snapshot that this node's log ended with when it last declined an offer,
    /// and when it first declined one.
    declined_offer: Option<(Index, Time)>,
    commit: Index,
    /// A leadership transfer that began on this node.
    transfer: Option<LeadershipTransfer>,
    /// The last transfer that has ended.
    pub(crate) last_attempt: Attempt,
    transfer_retry: Retry,
    /// The leader that this node has promised not to replace.
    promise: Promise,
    peer_promises: Vec<PeerPromise>,
    /// Whether new entries must wait for the snapshot that is about to shorten the log.
    pub(crate) is_log_full: bool,
    /// The peers that should lead only if no other can.
    pub(crate) unfit: Vec<NodeId>,
    /// The read index requests of this node.
    read_index_requests: ReadIndexRequests,
    /// The last heartbeat round in any leadership of this node.
    round: u64,
    /// The number of this node's last pre-vote since its start.
    ballot: u64,
    /// Whether the alarm about timestamps ahead of this leader's clock was given.
    alarmed: bool,
    mark: invariant::Mark,
    halted: bool,
    /// The index and the bytes of each very long entry that this node has proposed lately.
    long_entries: Vec<(Index, u64)>,
}

/// The role of a node in its term, with the state that only this role needs.
#[derive(Clone)]
enum State {
    Follower {
        leader: Option<NodeId>,
        /// When the leader was last heard; without a leader, when this role began.
        heard: Time,
    },
    PreCandidate(Ballot),
    Candidate(Ballot),
    Leader(Leadership),
}

/// The answers that a candidate has received.
#[derive(Clone, Default)]
struct Ballot {
    granted: Vec<NodeId>,
    refused: Vec<NodeId>,
    /// Set while a leader's chosen successor repeats its requests.
    repeats: Option<Repeats>,
}

/// The election timer. Its timeout is drawn when an election begins or a leader steps down, and
/// starts again whenever the leader is heard.
#[derive(Clone, Copy)]
struct Timer {
    armed: Time,
    timeout: Span,
    due: Time,
}

impl Raft {
    /// Does the work of [`Raft::new`].
    fn start(
        config: &RaftConfig,
        mut vote: Vote,
        commit_hint: Index,
        snapshot: Option<SnapshotMeta>,
        log: Vec<Entry>,
        seed: u64,
        now: Time,
    ) -> Result<Self, String> {
        let damaged = |what| format!("this node's data is inconsistent ({what}): {REPLACE_MEMBER}");
        let (log, dropped) =
            Log::boot(snapshot.as_ref(), log, !config.server_mode).map_err(damaged)?;
        if vote.term < log.last().term {
            let what = format!("entry {} in term {}", log.last(), vote.term);
            return Err(damaged(what));
        }
        if config.has_planted_bug(Flaw::ForgetVote) {
            // This breaks the rule that a vote holds across restarts (paper, section 5.2).
            vote.voted_for = None;
        }
        let covered = snapshot.as_ref().map_or(Index(0), |meta| meta.last.index);
        // The hint may be newer than the end of the log, if an unsynced tail was lost.
        let commit = commit_hint.clamp(covered, log.last().index);
        let cut = snapshot.as_ref().filter(|_| dropped).map(|meta| Cut {
            meta: meta.clone(),
            keep_from: covered.next(),
            origin: Origin::Booted,
        });
        let members = snapshot
            .as_ref()
            .map_or(&config.members, |meta| &meta.configuration);
        let mut membership = Membership::new(covered, members.clone(), config);
        for (index, configuration) in log.configurations() {
            if covered < index {
                membership.appended(index, configuration.clone(), config);
            }
        }
        membership.committed(commit, covered);
        let mut raft = Self {
            now,
            rng: Rng::new(seed),
            vote,
            state: State::Follower {
                leader: None,
                heard: now,
            },
            timer: Timer {
                armed: now,
                timeout: Span(0),
                due: now,
            },
            back_off: BackOff::new(),
            wrong_clocks: WrongClocks::default(),
            has_lost_vote: false,
            membership,
            disk: Disk::new(log.last().index, commit, cut),
            write_due: Time::NEVER,
            log,
            snapshot,
            installing: None,
            declined_offer: None,
            commit,
            transfer: None,
            last_attempt: Attempt::default(),
            transfer_retry: Retry::default(),
            promise: Promise::default(),
            peer_promises: Vec::new(),
            is_log_full: false,
            unfit: Vec::new(),
            read_index_requests: ReadIndexRequests::new(seed),
            round: 0,
            ballot: 0,
            alarmed: false,
            mark: invariant::Mark::default(),
            halted: false,
            long_entries: Vec::new(),
            config: Arc::new(config.clone()),
        };
        raft.promise_at_start();
        raft.randomize_timeout();
        if raft.is_voter() && raft.membership.voters() == [config.id] {
            raft.timer.due = now; // The only voter waits for no leader.
        }
        Ok(raft)
    }

    /// Handles a message from a peer. Messages may be lost, repeated, late and out of order.
    pub fn receive(&mut self, now: Time, from: NodeId, message: Message, out: &mut Vec<Effect>) {
        if self.halted || from == self.config.id || !message.is_sound() {
            return;
        }
        self.now = self.now.max(now);
        let term = message.term();
        let timer = self.timer;
        if self.config.has_planted_bug(Flaw::OldTermIgnored) && term < self.vote.term {
            // This breaks the rule that a stale sender learns the term (paper, section 5.1).
            return;
        }
        match message {
            Message::PreVote { last, round, .. } => self.on_pre_vote(from, term, last, round, out),
            Message::PreVoteReply { granted, round, .. } => {
                self.on_pre_vote_reply(from, term, granted, round, out);
            }
            Message::Vote { last, transfer, .. } => self.on_vote(from, term, last, transfer, out),
            Message::VoteReply { granted, .. } => {
                if self.check_term(term, out) {
                    self.on_vote_reply(from, granted, out);
                }
            }
            Message::Append {
                prev,
                entries,
                commit,
                ..
            } => {
                if self.accept_leader(from, term, out) {
                    if self.config.has_planted_bug(Flaw::RecoveringHearsNobody)
                        && !self.log.contains(prev)
                    {
                        self.timer = timer;
                    }
                    self.on_append(from, prev, entries, commit, out);
                } else {
                    self.refuse_old_term(from, out);
                }
            }
            Message::Heartbeat { commit, round, .. } => {
                let mut promised = false;
                if self.accept_leader(from, term, out) {
                    if self.config.has_planted_bug(Flaw::RecoveringHearsNobody)
                        && commit == Index(0)
                    {
                        self.timer = timer;
                    }
                    promised = self.promise(from);
                    self.on_heartbeat(commit, out);
                }
                self.answer_heartbeat(from, round, promised, out);
            }
            Message::SnapshotOffer { meta, .. } => {
                if self.accept_leader(from, term, out) {
                    self.on_offer(from, meta, out);
                } else {
                    self.refuse_old_term(from, out);
                }
            }
            Message::SnapshotPart {
                last,
                cursor,
                next,
                bytes,
                ..
            } => {
                if self.accept_leader(from, term, out) {
                    out.push(Effect::Part {
                        from,
                        last,
                        cursor,
                        next,
                        bytes,
                    });
                }
            }
            Message::TimeoutNow { last, .. } => {
                if self.accept_leader(from, term, out) {
                    self.on_timeout_now(last, out);
                }
            }
            Message::ReadIndex { number, .. } => {
                if self.check_term(term, out) {
                    self.on_read_index(from, number);
                }
            }
            Message::ReadIndexReply { number, index, .. } => {
                if self.accept_leader(from, term, out) {
                    self.on_read_index_reply(number, index, out);
                }
            }
            Message::Appended { matched, .. } => {
                // An ack from an earlier term may refer to entries that have since been replaced.
                if self.check_term(term, out)
                    || self.config.has_planted_bug(Flaw::AckOfOldTermCounts)
                {
                    self.on_appended(from, matched, out);
                }
            }
            Message::Rejected { prev, hint, .. } => {
                if self.check_term(term, out) {
                    self.on_rejected(from, prev, hint, out);
                }
            }
            Message::HeartbeatReply {
                round, promised, ..
            } => {
                if self.check_term(term, out) {
                    self.on_heartbeat_reply(from, round, promised, out);
                }
            }
            Message::SnapshotPull { last, cursor, .. } => {
                if self.check_term(term, out) {
                    self.on_pull(from, last, cursor, out);
                }
            }
        }
    }

    /// Adds an entry to the log of a leader. The next `flush` sends it, unless it waits for its
    /// batch (`NodeConfig::batch_wait`).
    ///
    /// # Errors
    /// Why the leader does not take the entry, or that this node does not lead.
    pub fn propose(&mut self, now: Time, payload: Payload) -> Result<LogId, Refusal> {
        self.now = self.now.max(now);
        if self.halted || !self.is_leader() {
            return Err(Refusal::NotLeader);
        }
        if self.refuses_for_transfer() {
            return Err(Refusal::TransferringLeadership);
        }
        let entry = self.next_own(payload);
        if self.is_log_full || !self.has_room(&entry) {
            return Err(Refusal::Busy);
        }
        let (id, bytes) = (entry.id, entry.encoded_bytes());
        if is_long(bytes) {
            let ready = self.ready();
            self.long_entries.retain(|(index, _)| ready < *index);
            self.long_entries.push((id.index, bytes));
            self.expect_stalls(bytes);
        }
        self.log.push(entry);
        Ok(id)
    }

    /// Whether the entry fits within the limits on uncommitted and unapplied bytes.
    fn has_room(&self, entry: &Entry) -> bool {
        let (uncommitted, unapplied) = (self.config.uncommitted_bytes, self.config.unapplied_bytes);
        let bytes = entry.encoded_bytes();
        // Fast path: usually the whole log is shorter than either limit.
        if self.log.bytes() + bytes <= uncommitted.min(unapplied) {
            return true;
        }
        // Very long entries do not count, or one would block all others. Each member has at most
        // one in flight.
        let long_after = |last: Index| -> u64 {
            let long = self.long_entries.iter().filter(|(index, _)| last < *index);
            long.map(|(_, bytes)| bytes).sum()
        };
        let before = self
            .uncommitted_bytes()
            .saturating_sub(long_after(self.commit));
        let bytes = if is_long(bytes) { 0 } else { bytes };
        (before == 0 || before + bytes <= uncommitted)
            && self.unapplied_bytes() <= unapplied.saturating_add(long_after(self.ready()))
    }

    /// Handles the disk's report that every write up to `id` is durable.
    pub fn written(&mut self, now: Time, id: WriteId, out: &mut Vec<Effect>) {
        if self.halted {
            return;
        }
        self.now = self.now.max(now);
        let since = self.disk.waits_since().unwrap_or(self.now);
        let had_vote = self.disk.holds(self.disk.vote());
        let cuts = self.disk.reported(id);
        let held_vote = !had_vote && self.disk.holds(self.disk.vote());
        self.time_write(self.now.since(since), held_vote);
        for cut in cuts {
            match cut.origin {
                Origin::Own => self.compacted(cut),
                Origin::Received => self.installed(cut.meta, out),
                Origin::Booted => {}
            }
        }
        for (to, message) in self.disk.release() {
            self.deliver(to, message, out);
        }
        self.advance_commit(out);
    }

    /// Campaigns as if the election timeout had run out, on behalf of an operator.
    pub fn campaign(&mut self, now: Time, out: &mut Vec<Effect>) {
        self.now = self.now.max(now);
        if !self.halted && !self.is_leader() && self.may_campaign() && self.is_promise_over() {
            self.become_pre_candidate(RoleReason::Asked, out);
        }
    }

    /// Permanently stops leading and campaigning. Ignoring the peers would not be enough, because a
    /// replica may believe that it is the only voter.
    pub(crate) fn give_up_vote(&mut self, out: &mut Vec<Effect>) {
        self.has_lost_vote = true;
        if !self.halted && !matches!(self.state, State::Follower { .. }) {
            self.become_follower(self.vote.term, None, RoleReason::NoQuorum, out);
        }
    }

    /// Acts on the timers that are due.
    pub fn tick(&mut self, now: Time, out: &mut Vec<Effect>) {
        if self.halted {
            return;
        }
        self.now = self.now.max(now);
        // The inputs of this step may have moved the deadline.
        self.review_transfer();
        if self.is_leader() && self.stalled_transfer_due() <= self.now {
            self.become_follower(self.vote.term, None, RoleReason::DiskStalled, out);
        }
        let given_up = self.transfer_due() <= self.now;
        if given_up {
            self.end_transfer(TransferEnd::TimedOut, out);
        }
        self.repeat_vote_requests(out);
        if self.is_leader() {
            let stalled = self.stall_due() <= self.now;
            if stalled
                && (given_up || self.transfer.is_none() && !self.transfer_before_stepping_down(out))
            {
                self.become_follower(self.vote.term, None, RoleReason::DiskStalled, out);
            } else if self.quorum_due() <= self.now {
                self.become_follower(self.vote.term, None, RoleReason::NoQuorum, out);
            } else {
                self.hand_over_wrong_clock(out);
                self.request_heartbeat_round();
                if self.config.has_planted_bug(Flaw::CommitsAlone) && self.has_lost_quorum() {
                    self.advance_commit(out);
                }
            }
        } else if self.timer.due <= self.now {
            if self.may_campaign() && self.is_promise_over() && self.is_election_over() {
                self.become_pre_candidate(RoleReason::ElectionTimeout, out);
            } else {
                self.forget_leader();
                self.randomize_timeout();
            }
        } else if self.forget_due() <= self.now {
            self.forget_leader();
        }
    }

    /// Ends a step: forms the messages for each peer, and one write with everything that is new.
    pub fn flush(&mut self, now: Time, out: &mut Vec<Effect>) {
        if self.halted {
            return;
        }
        self.now = self.now.max(now);
        self.finish_joint_phase(out);
        self.send_read_index(out);
        self.release_batch();
        self.review_reserve();
        self.replicate(out);
        self.answer_reads(out);
        self.transfer_leadership(out);
        self.write(out);
        self.notice_outrun();
        self.leave_when_removed(out);
        self.compare_clocks(out);
        self.log.free_some();
        if (cfg!(debug_assertions) || cfg!(feature = "planted"))
            && let Err(message) = self.check()
        {
            self.halt(Halt::Bug(message), out);
        }
    }

    /// When `tick` must be called again at the latest.
    #[must_use]
    pub fn deadline(&self) -> Time {
        let own = match &self.state {
            _ if self.halted => return Time::NEVER,
            State::Leader(leadership) => {
                let stall = match self.transfer {
                    Some(_) => self.stalled_transfer_due(),
                    None => self.stall_due(),
                };
                let due = leadership.heartbeat_due().min(self.quorum_due()).min(stall);
                due.min(leadership.commit_due(self.commit, &self.config))
                    .min(leadership.batch.due())
                    .min(leadership.timing.due(self.config.reserve_wait))
            }
            _ => self.timer.due.min(self.forget_due()).min(self.repeat_due()),
        };
        own.min(self.transfer_due())
            .min(self.read_index_due())
            .min(self.write_due)
    }

    /// Sends a message as soon as the facts in it are durable.
    fn send_when_durable(
        &mut self,
        to: NodeId,
        message: Message,
        facts: DurableUpTo,
        out: &mut Vec<Effect>,
    ) {
        let limit = self.config.withheld_bytes;
        if let Some(message) = self.disk.withhold(to, message, facts, limit) {
            self.deliver(to, message, out);
        }
    }

    fn deliver(&mut self, to: NodeId, message: Message, out: &mut Vec<Effect>) {
        if to != self.config.id {
            out.push(Effect::Send { to, message });
        } else if let Message::VoteReply { granted, .. } = message {
            self.on_vote_reply(to, granted, out); // A candidate's vote for itself.
        }
    }

    /// Changes the vote, and the term if that has risen.
    fn set_vote(&mut self, vote: Vote) {
        let risen = self.vote.term < vote.term;
        debug_assert!(risen || self.vote.term == vote.term && self.vote.voted_for.is_none());
        if risen {
            // Messages that still wait for the disk belong to the old term.
            let keep_acks = self
                .config
                .has_planted_bug(Flaw::WithheldAckSurvivesTruncation);
            self.disk.retain_withheld(|message| {
                keep_acks && matches!(message, Message::Appended { .. })
            });
            self.back_off.terms = self.back_off.terms.saturating_add(1);
        }
        self.vote = vote;
        self.disk.vote_changed(risen);
    }

    /// Hands everything that is new to the disk, in one write.
    fn write(&mut self, out: &mut Vec<Effect>) {
        // A received snapshot on its way to the disk will replace the entries of the log.
        let handed = self.disk.handed();
        let last = match self.installing {
            Some(_) => handed,
            None => self.released(),
        };
        if self.postpones_write(last) || !self.disk.has_work(last) {
            return;
        }
        let entries = self.log.entries(handed.next(), last, u64::MAX);
        let (id, vote, cut) = self.disk.begin(last, self.now);
        let hint = self.commit.min(last);
        let commit_hint = (self.disk.hinted < hint).then_some(hint);
        self.disk.hinted = self.disk.hinted.max(hint);
        // The vote precedes the entries in one write, so no entry is on disk before its term.
        let records = Records {
            vote: vote.then_some(self.vote),
            keep_log_from: cut.as_ref().map(|cut| cut.keep_from),
            drop_log: cut.as_ref().is_some_and(|cut| cut.origin != Origin::Own),
            snapshot: cut.map(|cut| cut.meta),
            // A vote must survive a crash just as an entry must.
            sync: !(self.config.has_planted_bug(Flaw::VoteNotSynced) && entries.is_empty()),
            entries,
            commit_hint,
        };
        if self.config.has_planted_bug(Flaw::EntriesBeforeVote) {
            return self.write_vote_last(id, records, out);
        }
        out.push(Effect::Write { id, records });
    }

    fn note(&self, note: impl FnOnce() -> Note, out: &mut Vec<Effect>) {
        if self.config.notes {
            out.push(Effect::Note(note()));
        }
    }

    /// Emits a per-request note.
    fn usual_note(&self, note: impl FnOnce() -> Note, out: &mut Vec<Effect>) {
        if !self.config.server_mode {
            self.note(note, out);
        }
    }

    fn halt(&mut self, why: Halt, out: &mut Vec<Effect>) {
        self.halted = true;
        out.push(Effect::Halt(why));
    }
}

/// Whether an entry is longer than a member's whole window.
const fn is_long(bytes: u64) -> bool {
    (SHORT_REQUEST_BYTES as u64) < bytes
}
