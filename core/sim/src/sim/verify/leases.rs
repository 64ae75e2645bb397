//! Checks each step of session leases when it is taken. A broken step gives a lock to two clients
//! only once the whole safety margin is used up, which random runs hardly ever achieve.
//!
//! The checks keep their own record of each process: what it received and sent, and what its clock
//! showed then. They compare times of one clock only, so they need no allowance for drift.
// See docs/design-rules.md#session-leases.

mod marks;
mod reign;
#[cfg(test)]
mod tests;

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::mem;

use self::marks::Marks;
use self::reign::Reign;
use crate::base::id::{ConnId, NodeId, SessionId};
use crate::base::time::{Span, Time};
use crate::node::{CloseCause, NodeInput, NodeOutput, View};
use crate::raft::note::Role;
use crate::request::{NodeRequest, Request};
use crate::sim::{Property, Sim};
use crate::wire::message::PeerMessage;

/// The error describes the broken rule, as a sentence whose subject is the member.
type Checked = Result<(), String>;

/// The record of one process of a member.
#[derive(Clone, Default)]
pub(crate) struct Leases {
    /// The connections that have asked for a session.
    conns: BTreeMap<ConnId, Conn>,
    /// The last report that the member sent to another.
    report: Option<Report>,
    /// The sessions of that report which a leader has confirmed in this step.
    confirmed: Vec<SessionId>,
    marks: Marks,
    reign: Option<Reign>,
}

#[derive(Clone, Copy)]
struct Conn {
    /// When it asked for its session. The request counts as its first report.
    asked_at: Time,
    /// The end of the last lease that was checked.
    until: Time,
}

#[derive(Clone)]
struct Report {
    number: u64,
    sessions: Vec<SessionId>,
    /// When it was first sent.
    sent_at: Time,
}

impl Leases {
    /// Records an input of the step that starts when the member's clock shows `now`.
    pub(crate) fn receive(&mut self, now: Time, input: &NodeInput) {
        match input {
            NodeInput::Client {
                conn,
                request: NodeRequest::Standard(Request::Connect(_)),
                ..
            } => {
                let (asked_at, until) = (now, Time::NEVER);
                self.conns.entry(*conn).or_insert(Conn { asked_at, until });
            }
            NodeInput::Peer {
                message:
                    PeerMessage::Renewed {
                        number, refused, ..
                    },
                ..
            } => {
                if let Some(report) = self
                    .report
                    .as_ref()
                    .filter(|report| report.number == *number)
                {
                    let renewed = report
                        .sessions
                        .iter()
                        .filter(|session| !refused.contains(session));
                    self.confirmed.extend(renewed);
                }
            }
            NodeInput::Peer { from, message } => {
                if let Some(reign) = &mut self.reign {
                    reign.receive(now, *from, message);
                }
            }
            _ => {}
        }
    }

    /// Checks the step that has just ended.
    pub(crate) fn check_step(&mut self, now: Time, view: View<'_>, out: &[NodeOutput]) -> Checked {
        if view.is_halted() {
            return Ok(());
        }
        let leads = view.role() == Role::Leader;
        self.reign
            .take_if(|reign| !leads || reign.term != view.term());
        self.marks.add(now, view);
        if leads {
            let reign = self.reign.get_or_insert_with(|| Reign::new(now, view));
            reign.check_step(now, view, &self.marks, out)?;
        }
        self.marks.prune(view);
        let confirmed = mem::take(&mut self.confirmed);
        self.check_grants(view, &confirmed)?;
        for (position, output) in out.iter().enumerate() {
            match output {
                NodeOutput::Send {
                    message: PeerMessage::Renew { number, sessions },
                    ..
                } if self
                    .report
                    .as_ref()
                    .is_none_or(|report| report.number != *number) =>
                {
                    self.report = Some(Report {
                        number: *number,
                        sessions: sessions.clone(),
                        sent_at: now,
                    });
                }
                NodeOutput::Reply { conn, .. }
                | NodeOutput::Notify { conn, .. }
                | NodeOutput::ReadyReply { conn, .. }
                | NodeOutput::DeferredReply { conn, .. } => {
                    // A connection that is gone may have had a new lease for part of this step.
                    let is_open = view.session_lease(*conn).is_some();
                    if is_open || confirmed.is_empty() && is_disconnected(*conn, &out[position..]) {
                        self.check_output(now, view, *conn)?;
                    }
                }
                _ => {}
            }
        }
        self.conns.retain(|id, _| view.session_lease(*id).is_some());
        Ok(())
    }

    /// A lease ends at most half a timeout after the member sent a report that was confirmed.
    fn check_grants(&mut self, view: View<'_>, confirmed: &[SessionId]) -> Checked {
        for (id, conn) in &mut self.conns {
            let Some(until) = view.session_lease(*id).filter(|until| *until != conn.until) else {
                continue;
            };
            conn.until = until;
            let Some((session, timeout)) = session_on(view, *id) else {
                continue;
            };
            let reported_at = match &self.report {
                Some(report) if confirmed.contains(&session) => report.sent_at.max(conn.asked_at),
                _ => conn.asked_at,
            };
            let half = Span(timeout.0 / 2);
            if until <= reported_at + half {
                continue;
            }
            // A leader's reports to itself are not messages, so their time follows from the lease.
            let Some(reign) = &mut self.reign else {
                return Err(format!(
                    "gave session {session} a lease that ends {} ms after its last confirmed \
                     report was sent, with a timeout of {} ms",
                    until.since(reported_at).as_ms(),
                    timeout.as_ms()
                ));
            };
            reign.check_own_report(view, session, until - half)?;
        }
        Ok(())
    }

    /// A session gets a reply or an event only under a lease.
    pub(crate) fn check_output(&self, now: Time, view: View<'_>, conn: ConnId) -> Checked {
        let is_allowed = match self.conns.get(&conn).map(|conn| conn.until) {
            Some(Time::NEVER) => session_on(view, conn).is_none(),
            Some(until) => now < until,
            None => true,
        };
        if is_allowed {
            return Ok(());
        }
        Err(format!("wrote to connection {} without a lease", conn.0))
    }
}

impl Sim {
    /// A planted bug may break the assumptions of leases, and should be caught by its own property.
    pub(crate) const fn checks_leases(&self) -> bool {
        super::CHECKS_RULES && self.config.checks && self.flaw.is_none()
    }

    pub(crate) fn judge_leases(&mut self, id: NodeId, checked: Checked) {
        if let Err(text) = checked {
            self.breach(Property::OneHolder, format!("member {id} {text}"));
        }
    }
}

/// Whether the member closes a connection for a reason of its own. A client that has caused the
/// close gets its last replies without a lease, because they include the reason.
fn is_disconnected(conn: ConnId, out: &[NodeOutput]) -> bool {
    use CloseCause::{AuthFailed, Closed, Refused};
    out.iter().any(|output| {
        matches!(output, NodeOutput::Hangup { conn: closed, reason }
            if *closed == conn && !matches!(reason, Closed | AuthFailed | Refused))
    })
}

/// The session of a connection, and its timeout.
fn session_on(view: View<'_>, conn: ConnId) -> Option<(SessionId, Span)> {
    let (session, _) = view.client(conn)?;
    Some((session, timeout_of(view, session)?))
}

fn timeout_of(view: View<'_>, session: SessionId) -> Option<Span> {
    let session = view.machine().session(session)?;
    Some(Span::from_ms(session.timeout_ms.into()))
}
