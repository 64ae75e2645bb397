//! Leadership transfer: the leader brings another voter up to date, then asks it to campaign at
//! once. Meanwhile the leader refuses proposals, so that the target can catch up (Raft
//! dissertation, section 3.10). `limits` decides when that starts, and how long each stage may
//! take.

pub(in crate::raft) mod limits;
pub(in crate::raft) mod successor;

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::cmp::Reverse;

use self::limits::Retry;
use crate::base::id::{Index, LogId, NodeId};
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::raft::message::Message;
use crate::raft::note::{Note, TransferEnd, TransferStage};
use crate::raft::replication::progress::Progress;
use crate::raft::{Effect, Raft, State};

/// Round trips are compared in steps of this length, because shorter differences are noise.
const SAME_DISTANCE: Span = Span::from_ms(5);
/// After this many heartbeat intervals of silence, a voter is chosen only if no other answers.
const MISSED_HEARTBEATS: u64 = 3;

/// A leadership transfer. It outlives the leadership, because only the next leader shows how it
/// ended.
#[derive(Clone, Copy)]
pub(in crate::raft) struct LeadershipTransfer {
    /// The member that is to lead.
    to: NodeId,
    begun: Time,
    /// Since when the leader refuses proposals; `None` while the target is catching up.
    refuses_since: Option<Time>,
    /// When the transfer is given up, unless it makes progress.
    until: Time,
    /// When the target was last asked to campaign.
    asked: Option<Time>,
}

/// How far a transfer got before it ended.
#[derive(Clone, Copy, Default)]
pub(crate) struct Attempt {
    pub(crate) took: Span,
    /// Why the target was never asked to campaign, if so.
    pub(crate) obstacle: Option<&'static str>,
    /// Whether the target was asked to campaign, and this leader had not seen its election yet.
    pub(crate) may_succeed: bool,
}

impl Raft {
    /// Begins to transfer the leadership to this voter, or to the one with the longest log.
    /// `Effect::Transferred` says how the transfer ended.
    ///
    /// # Errors
    /// Why the transfer cannot begin, as a sentence.
    pub fn transfer(
        &mut self,
        now: Time,
        to: Option<NodeId>,
        out: &mut Vec<Effect>,
    ) -> Result<NodeId, String> {
        self.now = self.now.max(now);
        if self.halted || !self.is_leader() {
            return Err(match self.leader() {
                Some(leader) => format!("member {leader} is the leader: send the request there"),
                None => "there is no leader".into(),
            });
        }
        if let Some(LeadershipTransfer { to, .. }) = self.transfer {
            return Err(format!(
                "leadership is already being transferred to member {to}"
            ));
        }
        let to = match to {
            Some(id) if id == self.config.id => {
                return Err(format!("member {id} is already the leader"));
            }
            Some(id) if !self.membership.voters().contains(&id) => {
                return Err(format!("{id} is not a voting member"));
            }
            Some(id) if self.has_wrong_clock(id) => {
                return Err(format!(
                    "the clock of member {id} is wrong: correct it first"
                ));
            }
            Some(id) => id,
            None => self
                .successor()
                .ok_or("no other voting member is following the leader")?,
        };
        self.begin_transfer(to, self.now + self.config.election_max, out);
        Ok(to)
    }

    /// Starts an automatic transfer, unless one has failed lately. Returns whether it did.
    pub(crate) fn hand_over(
        &mut self,
        now: Time,
        to: Option<NodeId>,
        out: &mut Vec<Effect>,
    ) -> bool {
        self.transfer_retry.not_before <= self.now.max(now) && self.transfer(now, to, out).is_ok()
    }

    /// Whether this leader refuses proposals because of a transfer.
    pub(crate) fn refuses_for_transfer(&self) -> bool {
        let refuses = |transfer: LeadershipTransfer| transfer.refuses_since.is_some();
        self.transfer.is_some_and(refuses) && self.is_leader()
    }

    /// Gives up a leadership transfer. False if none was in progress. A target that was already
    /// asked to campaign may still win.
    pub fn cancel_transfer(&mut self, out: &mut Vec<Effect>) -> bool {
        let under_way = self.transfer.is_some();
        self.end_transfer(TransferEnd::Cancelled, out);
        under_way
    }

    /// The target of the leadership transfer in progress, and when the transfer is given up.
    #[must_use]
    pub fn transferring(&self) -> Option<(NodeId, Time)> {
        self.transfer.map(|transfer| (transfer.to, transfer.until))
    }

    /// Begins to transfer the leadership of a leader whose disk hangs. False if no other voter
    /// could lead.
    pub(in crate::raft) fn transfer_before_stepping_down(&mut self, out: &mut Vec<Effect>) -> bool {
        // Counted from the write that hangs, because this process may have been suspended too.
        let until = self.stall_due() + self.config.election_max;
        let successor = self.successor().filter(|_| self.now < until);
        if let Some(to) = successor {
            self.begin_transfer(to, until, out);
        }
        successor.is_some()
    }

    pub(in crate::raft) fn transfer_due(&self) -> Time {
        self.transfer.map_or(Time::NEVER, |transfer| transfer.until)
    }

    pub(in crate::raft) fn end_transfer(&mut self, end: TransferEnd, out: &mut Vec<Effect>) {
        let Some(transfer) = self.transfer.take() else {
            return;
        };
        self.last_attempt = Attempt {
            took: self.now.since(transfer.begun),
            obstacle: self.obstacle(&transfer),
            may_succeed: transfer.asked.is_some() && self.is_leader(),
        };
        self.back_off_after(&transfer);
        let (to, stage) = (transfer.to, TransferStage::Ended(end));
        self.note(|| Note::Transfer { to, stage }, out);
        out.push(Effect::Transferred { to, end });
    }

    fn obstacle(&self, transfer: &LeadershipTransfer) -> Option<&'static str> {
        if transfer.asked.is_some() {
            None
        } else if !self.is_leader() {
            Some("no leader was elected")
        } else if !self.has_heard(transfer.to, self.config.election_max) {
            Some("it is not responding")
        } else if transfer.refuses_since.is_none() {
            Some("it did not catch up with the log")
        } else {
            Some("it did not store the last entries in time")
        }
    }

    /// Ends a transfer of an earlier term, because `leader` leads the current one.
    pub(in crate::raft) fn settle_transfer(&mut self, leader: NodeId, out: &mut Vec<Effect>) {
        let end = match self.transfer {
            Some(transfer) if transfer.to == leader => TransferEnd::Done,
            _ => TransferEnd::Overtaken(leader),
        };
        self.end_transfer(end, out);
        if leader != self.config.id {
            self.transfer_retry = Retry::default();
        }
    }

    /// Asks the target to campaign once its log is complete, and repeats that with each heartbeat
    /// interval.
    pub(in crate::raft) fn transfer_leadership(&mut self, out: &mut Vec<Effect>) {
        self.review_transfer();
        let (term, last, now) = (self.vote.term, self.log.last(), self.now);
        let (State::Leader(leadership), Some(transfer)) = (&mut self.state, &mut self.transfer)
        else {
            return;
        };
        let Some(peer) = leadership.peer_mut(transfer.to) else {
            return;
        };
        let again = transfer.asked.map(|asked| asked + self.config.heartbeat);
        // With a shorter log, the target could lose the election.
        let is_complete = transfer.refuses_since.is_some() && peer.matched >= last.index;
        let ready = is_complete || self.config.has_planted_bug(Flaw::TransferUnready);
        if !ready || again.is_some_and(|again| now < again) {
            return;
        }
        transfer.asked = Some(now);
        leadership.sent_timeout_now = true;
        let to = transfer.to;
        let message = Message::TimeoutNow { term, last };
        out.push(Effect::Send { to, message });
        let stage = TransferStage::Requested;
        self.note(|| Note::Transfer { to, stage }, out);
    }

    /// Campaigns because the leader transfers its leadership to this node.
    pub(in crate::raft) fn on_timeout_now(&mut self, last: LogId, out: &mut Vec<Effect>) {
        let ready = self.log.last() >= last || self.config.has_planted_bug(Flaw::TransferUnready);
        if ready && self.may_campaign() {
            self.become_candidate(true, out);
            self.wait_for_slow_voters();
        }
    }

    fn begin_transfer(&mut self, to: NodeId, until: Time, out: &mut Vec<Effect>) {
        self.transfer = Some(LeadershipTransfer {
            to,
            begun: self.now,
            refuses_since: None,
            until,
            asked: None,
        });
        self.review_transfer();
        let stage = TransferStage::Begun;
        self.note(|| Note::Transfer { to, stage }, out);
    }

    /// The successor, unless it is unfit.
    pub(crate) fn fit_successor(&self) -> Option<NodeId> {
        self.successor().filter(|id| self.is_fit(*id))
    }

    fn is_fit(&self, id: NodeId) -> bool {
        !self.unfit.contains(&id) || self.config.has_planted_bug(Flaw::UnfitSuccessorChosen)
    }

    /// Whether this voter could take over, and has stored the log up to `index`.
    pub(crate) fn is_successor_at(&self, id: NodeId, index: Index) -> bool {
        let mut able = self.possible_successors();
        self.is_fit(id) && able.any(|peer| peer.id == id && peer.matched >= index)
    }

    /// The possible successor with the longest log. Fit ones take precedence, and then those that
    /// answer: in an idle cluster, a member that has just failed still has a complete log.
    fn successor(&self) -> Option<NodeId> {
        let distance = |peer: &Progress| match peer.round_trip {
            Some(round_trip) => round_trip.0 / SAME_DISTANCE.0,
            None => u64::MAX,
        };
        let silence = self.config.heartbeat.times(MISSED_HEARTBEATS);
        let best = self.possible_successors().max_by_key(|peer| {
            let tie_breaker = Reverse((distance(peer), peer.id));
            let answers = !peer.is_lost() && self.now < peer.heard + silence;
            (self.is_fit(peer.id), answers, peer.matched, tie_breaker)
        });
        best.map(|peer| peer.id)
    }

    /// The voters that have answered within the longest election timeout, and whose clocks are not
    /// known to be wrong.
    fn possible_successors(&self) -> impl Iterator<Item = &Progress> {
        let peers = match &self.state {
            State::Leader(leadership) => &leadership.peers[..],
            _ => &[],
        };
        let lately = self.now - self.config.election_max;
        peers.iter().filter(move |peer| {
            // A member that restarted with a complete log stays in the probe state until the next
            // entry.
            let follows = peer.is_streaming() || peer.matched == self.log.last().index;
            follows
                && peer.answered >= lately
                && self.membership.voters().contains(&peer.id)
                && (!self.has_wrong_clock(peer.id)
                    || self.config.has_planted_bug(Flaw::UnfitSuccessorChosen))
        })
    }
}
