//! The leader's side of session leases: what it confirms, and when it proposes an expiry.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::vec::Vec;

use otterkeeper_node::internal::LOCK_WAIT_SESSION;

use super::marks::Marks;
use super::{Checked, timeout_of};
use crate::base::id::{Index, NodeId, SessionId, Term};
use crate::base::time::{Span, Time};
use crate::node::{NodeOutput, View};
use crate::raft::message::{Message, Payload};
use crate::service::command::{IdleSession, LogCommand};
use crate::wire::decode_log_command;
use crate::wire::message::PeerMessage;

/// The record of one term of a leader. All times are by its clock.
#[derive(Clone)]
pub(super) struct Reign {
    pub(super) term: Term,
    pub(super) since: Time,
    /// The last entry of an earlier term.
    inherited: Index,
    /// The last entry that was checked.
    checked: Index,
    /// The heartbeat rounds that no quorum has answered yet, oldest first.
    open_rounds: VecDeque<Round>,
    /// The last round that a quorum has answered.
    confirmed: Round,
    /// The last round that each peer has answered.
    answered: BTreeMap<NodeId, u64>,
    /// The reports that wait for an answer, by sender and number.
    reports: BTreeMap<(NodeId, u64), Arrival>,
    /// The proposed entries that open or attach a session, until they are applied.
    attachments: VecDeque<(Index, SessionId, Time)>,
    /// The latest arrival of a confirmed report or an attachment of each session.
    renewed: BTreeMap<SessionId, Time>,
    /// The sessions whose expiry is proposed, each with the epoch in which it applies.
    ending: BTreeMap<SessionId, Index>,
    /// The unapplied entries that mark a session as silent, with its epoch then.
    marking: BTreeMap<SessionId, (Index, Index)>,
}

#[derive(Clone, Copy, Default)]
struct Round {
    number: u64,
    sent_at: Time,
}

/// A report as it first arrived.
#[derive(Clone)]
struct Arrival {
    at: Time,
    /// The last round that was sent before.
    after_round: u64,
    sessions: Vec<SessionId>,
}

impl Reign {
    pub(super) fn new(now: Time, view: View<'_>) -> Self {
        let (term, mut inherited) = (view.term(), view.last().index);
        while view
            .entry(inherited)
            .is_some_and(|entry| entry.id.term == term)
        {
            inherited = inherited.prev();
        }
        Self {
            term,
            since: now,
            inherited,
            checked: inherited,
            open_rounds: VecDeque::new(),
            confirmed: Round::default(),
            answered: BTreeMap::new(),
            reports: BTreeMap::new(),
            attachments: VecDeque::new(),
            renewed: BTreeMap::new(),
            ending: BTreeMap::new(),
            marking: BTreeMap::new(),
        }
    }

    pub(super) fn receive(&mut self, now: Time, from: NodeId, message: &PeerMessage) {
        match message {
            PeerMessage::Raft(Message::HeartbeatReply { term, round, .. })
                if *term == self.term =>
            {
                let answered = self.answered.entry(from).or_default();
                *answered = (*answered).max(*round);
            }
            PeerMessage::Renew { number, sessions } => {
                let after_round = self.last_round();
                self.reports
                    .entry((from, *number))
                    // A member that has disconnected its clients repeats its report without them.
                    .and_modify(|first| first.sessions.retain(|session| sessions.contains(session)))
                    .or_insert_with(|| Arrival {
                        at: now,
                        after_round,
                        sessions: sessions.clone(),
                    });
            }
            _ => {}
        }
    }

    fn last_round(&self) -> u64 {
        self.open_rounds.back().unwrap_or(&self.confirmed).number
    }

    pub(super) fn check_step(
        &mut self,
        now: Time,
        view: View<'_>,
        marks: &Marks,
        out: &[NodeOutput],
    ) -> Checked {
        let sent = out.iter().filter_map(|output| match output {
            NodeOutput::Send { to, message } => Some((*to, message)),
            _ => None,
        });
        for (_, message) in sent.clone() {
            if let PeerMessage::Raft(Message::Heartbeat { round, .. }) = *message
                && round > self.last_round()
            {
                let (number, sent_at) = (round, now);
                self.open_rounds.push_back(Round { number, sent_at });
            }
        }
        while let Some(&round) = self.open_rounds.front()
            && is_quorum(view, |id| self.answered.get(&id) >= Some(&round.number))
        {
            self.confirmed = round;
            self.open_rounds.pop_front();
        }
        self.marking.retain(|_, (index, _)| *index > view.applied());
        self.check_proposals(now, view, marks)?;
        for (to, message) in sent {
            if let PeerMessage::Renewed {
                number, refused, ..
            } = message
            {
                self.check_answer(view, (to, *number), refused)?;
            }
        }
        if self.renewed.len() as u64 > 2 * view.machine().session_count() {
            let lives = |id: &SessionId| view.machine().session(*id).is_some();
            self.renewed.retain(|id, _| lives(id));
            self.ending.retain(|id, _| lives(id));
        }
        Ok(())
    }

    /// A report is confirmed only once a quorum has answered a heartbeat sent after it arrived.
    fn check_answer(
        &mut self,
        view: View<'_>,
        (to, number): (NodeId, u64),
        refused: &[SessionId],
    ) -> Checked {
        let Some(report) = self.reports.remove(&(to, number)) else {
            return Err(format!(
                "confirmed a report that it has not received from member {to} in this term"
            ));
        };
        if self.confirmed.number <= report.after_round && !is_quorum(view, |_| false) {
            return Err(format!(
                "confirmed a report of member {to} before a quorum answered a later heartbeat"
            ));
        }
        let mut renewed = report
            .sessions
            .iter()
            .filter(|session| !refused.contains(session));
        renewed.try_for_each(|session| self.check_renewal(view, *session, report.at))
    }

    /// The same for a lease that the leader has given itself, counted from `since`.
    pub(super) fn check_own_report(
        &mut self,
        view: View<'_>,
        session: SessionId,
        since: Time,
    ) -> Checked {
        if self.confirmed.sent_at < since && !is_quorum(view, |_| false) {
            return Err(format!(
                "counts the lease of session {session} from after the last heartbeat that a \
                 quorum has answered"
            ));
        }
        self.check_renewal(view, session, since)
    }

    /// A confirmed session cannot expire within four thirds of its timeout after `since`.
    fn check_renewal(&mut self, view: View<'_>, session: SessionId, since: Time) -> Checked {
        if view.applied() < self.inherited {
            return Err(format!(
                "renewed session {session} before it applied the entries of earlier leaders"
            ));
        }
        let epoch = view.machine().session(session).map(|session| session.epoch);
        if epoch.is_none() || self.ending.get(&session) == epoch.as_ref() {
            return Err(format!(
                "renewed session {session}, which has ended or whose expiry it has proposed"
            ));
        }
        let is_being_marked = self
            .marking
            .get(&session)
            .is_some_and(|(_, then)| Some(*then) == epoch);
        if is_being_marked
            || view
                .machine()
                .silent_sessions()
                .any(|(id, _)| id == session)
        {
            return Err(format!(
                "renewed session {session}, which a later leader may find silent"
            ));
        }
        let deadline = view.session_deadline(session).unwrap_or(since);
        if deadline < since + lifetime(view, session) {
            return Err(format!(
                "renewed session {session} for only {} ms instead of {} ms",
                deadline.since(since).as_ms(),
                lifetime(view, session).as_ms()
            ));
        }
        self.renew(session, since);
        Ok(())
    }

    fn renew(&mut self, session: SessionId, at: Time) {
        let renewed = self.renewed.entry(session).or_default();
        *renewed = (*renewed).max(at);
    }

    fn check_proposals(&mut self, now: Time, view: View<'_>, marks: &Marks) -> Checked {
        let is_applied = |(index, ..): &mut (Index, _, _)| *index <= view.applied();
        while let Some((index, session, at)) = self.attachments.pop_front_if(is_applied) {
            // A repeated attachment, or one with a wrong password, starts no epoch.
            if view.machine().session(session).map(|session| session.epoch) == Some(index) {
                self.renew(session, at);
            }
        }
        while self.checked < view.last().index {
            let index = self.checked.next();
            self.checked = index;
            let Some(Payload::Command(bytes)) = view.entry(index).map(|entry| &entry.payload)
            else {
                continue;
            };
            match decode_log_command(bytes) {
                Ok(LogCommand::Open { .. }) => {
                    self.attachments.push_back((index, SessionId(index.0), now));
                }
                Ok(LogCommand::Attach { session, .. }) => {
                    self.attachments.push_back((index, session, now));
                }
                Ok(LogCommand::Expire { sessions, .. }) => {
                    for idle in &sessions {
                        self.check_expiry(self.silence(now, idle.session, marks), view, idle)?;
                    }
                }
                Ok(LogCommand::MarkSilent { sessions, .. }) => {
                    for idle in &sessions {
                        self.marking.insert(idle.session, (index, idle.epoch));
                        let silence = self.silence(now, idle.session, marks).as_ms();
                        let epoch = view
                            .machine()
                            .session(idle.session)
                            .map(|known| known.epoch);
                        if epoch == Some(idle.epoch) && idle.ms > silence {
                            return Err(format!(
                                "marked session {} as silent for {} ms instead of {silence} ms",
                                idle.session, idle.ms
                            ));
                        }
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// How long a session has certainly had no renewal: since the last one and the election, or
    /// since the time that its mark proves.
    fn silence(&self, now: Time, session: SessionId, marks: &Marks) -> Span {
        let renewed = self.renewed.get(&session).copied().unwrap_or_default();
        now.since(renewed.max(self.since).min(marks.silent_since(session)))
    }

    /// An expiry waits until the session has been silent for four thirds of its timeout.
    fn check_expiry(&mut self, silence: Span, view: View<'_>, idle: &IdleSession) -> Checked {
        let session = idle.session;
        self.ending.insert(session, idle.epoch);
        let is_current =
            view.machine().session(session).map(|session| session.epoch) == Some(idle.epoch);
        // The lock-wait session has no client. The lifecycle simulation checks how long it lasts.
        if is_current && session != LOCK_WAIT_SESSION && silence < lifetime(view, session) {
            return Err(format!(
                "proposed the expiry of session {session} only {} ms after its renewal or the \
                 election, instead of {} ms",
                silence.as_ms(),
                lifetime(view, session).as_ms()
            ));
        }
        Ok(())
    }
}

/// A session's timeout plus the grace period.
fn lifetime(view: View<'_>, session: SessionId) -> Span {
    timeout_of(view, session).map_or(Span(0), |timeout| Span(timeout.0 * 4 / 3))
}

/// Whether the leader and the peers that `agree` are a majority of each set of voters.
fn is_quorum(view: View<'_>, agree: impl Fn(NodeId) -> bool) -> bool {
    let vote = |id| if id == view.id() || agree(id) { 1 } else { -1 };
    let members = view.configuration();
    members.voters().map(vote).sum::<i32>() > 0
        && (!members.is_joint() || members.old_voters().map(vote).sum::<i32>() > 0)
}
