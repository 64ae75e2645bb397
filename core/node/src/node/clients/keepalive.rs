//! Tells the leader which sessions are alive, and tracks how long this node has been out of touch
//! with one.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::mem;

use crate::base::id::{SessionId, Term};
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::node::outage::Outage;
use crate::node::replica::Replica;
use crate::wire::message::PeerMessage;

#[derive(Clone)]
pub(super) struct Keepalive {
    /// Sessions whose clients were heard since the last report to the leader.
    touched: BTreeSet<SessionId>,
    /// Whether the next report goes out even if it is empty.
    pub(super) probes: bool,
    /// When the leader got the last report.
    reported_at: Time,
    /// The report that waits for its confirmation.
    open: Option<Report>,
    /// The number of the last report. It starts at random, so that no answer from before a restart
    /// matches.
    number: u64,
    /// The last moment at which there was a leader.
    led_at: Time,
}

#[derive(Clone)]
struct Report {
    sessions: Vec<SessionId>,
    /// When the report was first sent. The leader's timeouts start later than this.
    since: Time,
    /// The term of the leader that it was last sent to, and when.
    sent: (Term, Time),
}

impl Keepalive {
    pub(super) const fn new(incarnation: u64, now: Time) -> Self {
        Self {
            touched: BTreeSet::new(),
            probes: false,
            reported_at: now,
            open: None,
            number: incarnation,
            led_at: now,
        }
    }

    /// Records that the client of this session is alive.
    pub(super) fn touch(&mut self, session: SessionId) {
        self.touched.insert(session);
    }

    /// Makes the next report due at once, because a client waits for its lease.
    pub(super) fn hurry(&mut self) {
        self.reported_at = Time(0);
    }

    /// The request for leases that is due: a new one, or the open one again.
    pub(super) fn next_renewal(&mut self, replica: &Replica) -> Option<PeerMessage> {
        let sent = (replica.raft.term(), replica.now);
        if self.open.is_none() {
            self.open = Some(Report {
                sessions: self.take_due(replica)?,
                since: replica.now,
                sent,
            });
            self.number = self.number.wrapping_add(1);
        } else if replica.now < self.report_due(replica) {
            return None;
        }
        let report = self.open.as_mut()?;
        report.sent = sent;
        Some(PeerMessage::Renew {
            number: self.number,
            sessions: report.sessions.clone(),
        })
    }

    /// Handles the leader's confirmation. Returns the sessions of the report, and the start of
    /// their leases.
    pub(super) fn confirmed(&mut self, number: u64) -> Option<(Vec<SessionId>, Time)> {
        let report = self.open.take_if(|_| number == self.number)?;
        Some((report.sessions, report.since))
    }

    /// Drops the keepalives of all other sessions. An open report stays even if it is empty,
    /// because its confirmation ends an outage.
    pub(super) fn retain_sessions(&mut self, stays: impl Fn(&SessionId) -> bool) {
        self.touched.retain(&stays);
        if let Some(report) = &mut self.open {
            report.sessions.retain(&stays);
        }
    }

    fn take_due(&mut self, replica: &Replica) -> Option<Vec<SessionId>> {
        if replica.now < self.report_due(replica) {
            return None;
        }
        (self.reported_at, self.probes) = (replica.now, false);
        Some(mem::take(&mut self.touched).into_iter().collect())
    }

    /// Reports go out several times within the shortest session timeout.
    fn report_due(&self, replica: &Replica) -> Time {
        match self.open.as_ref().map(|report| report.sent) {
            Some((term, at)) if term == replica.raft.term() => at + replica.config.retry,
            Some(_) => Time(0),
            None if self.touched.is_empty() && !self.probes => Time::NEVER,
            None => self.reported_at + replica.config.report_interval(),
        }
    }

    /// Records that there is a leader now.
    pub(super) fn is_led(&mut self, now: Time) {
        self.led_at = now;
    }

    /// The outage of a node that has been out of touch with a leader for too long, and for at
    /// least `grace`.
    pub(super) fn outage(&self, grace: Span, replica: &Replica) -> Option<Outage> {
        if self.leaderless_at(grace, replica) <= replica.now {
            return Some(Outage::NoLeader);
        }
        (self.unconfirmed_at(grace, replica) <= replica.now).then_some(Outage::Unconfirmed)
    }

    /// When that outage begins, unless a leader is heard.
    pub(super) fn outage_due(&self, grace: Span, replica: &Replica) -> Time {
        let leaderless = self.leaderless_at(grace, replica);
        let due = leaderless.min(self.unconfirmed_at(grace, replica));
        if replica.now < due { due } else { Time::NEVER }
    }

    fn leaderless_at(&self, grace: Span, replica: &Replica) -> Time {
        match replica.raft.leader() {
            None => self.led_at + replica.config.leaderless_limit.max(grace),
            Some(_) => Time::NEVER,
        }
    }

    /// A report may have to wait until a dead leader is noticed, and then for the election.
    fn unconfirmed_at(&self, grace: Span, replica: &Replica) -> Time {
        if replica.config.has_planted_bug(Flaw::ServesWithoutLease) {
            return Time::NEVER;
        }
        let since = self.open.as_ref().map_or(Time::NEVER, |open| open.since);
        since + (replica.config.election_max() + replica.config.leaderless_limit).max(grace)
    }

    /// When the next report is due.
    pub(super) fn deadline(&self, replica: &Replica) -> Time {
        match replica.raft.leader() {
            Some(_) => self.report_due(replica).max(replica.now),
            None => Time::NEVER,
        }
    }
}
