//! Marks silent sessions in the log, so that elections do not keep them alive, and removes the
//! marks of those that are heard again.
// See docs/design-rules.md#silent-sessions.

use alloc::vec::Vec;

use super::expiry::SESSION_BYTES;
use crate::base::id::SessionId;
use crate::base::time::{Span, Time};
use crate::config::SILENCE_LEVEL;
use crate::node::replica::Replica;
use crate::node::replica::lock_wait::LOCK_WAIT_SESSION;
use crate::service::command::{IdleSession, LogCommand};
use crate::service::session::Session;

/// Sessions looked at in one step, and so the most that one entry names.
const SLICE: usize = 1_000;

/// A leader's passes over all sessions. They need no timer, because its heartbeats cause steps.
#[derive(Clone, Default)]
pub(in crate::node) struct Marking {
    due: Time,
    from: SessionId,
    /// When the term started; only set during the term's first pass.
    begun: Option<Time>,
}

impl Marking {
    pub(in crate::node) fn step(&mut self, replica: &mut Replica) {
        if replica.applied.term != replica.raft.term() || replica.barred.is_some() {
            return;
        }
        if !replica.silences.is_current {
            replica.continue_timeouts();
            *self = Self::after_pause(Some(replica.now), replica);
        }
        mark_heard(replica);
        // The playground shows only the entries that its visitors cause.
        if replica.config.server_mode
            && replica.machine.features() >= SILENCE_LEVEL
            && replica.now >= self.due
        {
            self.mark_silent(replica);
        }
    }

    fn after_pause(begun: Option<Time>, replica: &Replica) -> Self {
        Self {
            due: replica.now + replica.config.report_interval(),
            from: SessionId(0),
            begun,
        }
    }

    fn mark_silent(&mut self, replica: &mut Replica) {
        let mut all = replica.machine.sessions.from(self.from);
        let slice = all.by_ref().take(slice_length(replica));
        let sessions = Vec::from_iter(slice.filter_map(|(id, session, _)| {
            let (epoch, ms) = (
                session.epoch,
                self.silence_to_mark(id, session, replica)?.as_ms(),
            );
            Some(IdleSession {
                session: id,
                epoch,
                ms,
            })
        }));
        let next = all.next().map(|(id, ..)| id);
        drop(all);
        let calm_ms = replica.silences.calm().as_ms();
        let ids = Vec::from_iter(sessions.iter().map(|idle| idle.session));
        if ids.is_empty() || propose(&LogCommand::MarkSilent { sessions, calm_ms }, &ids, replica) {
            match next {
                Some(next) => self.from = next,
                None => *self = Self::after_pause(None, replica),
            }
        }
    }

    /// A connected client is heard within half its timeout. The next election may come before that,
    /// so the first pass marks all that have not been heard yet. It also brings earlier marks up to
    /// date, for members that restart.
    fn silence_to_mark(&self, id: SessionId, session: &Session, replica: &Replica) -> Option<Span> {
        let silences = &replica.silences;
        if id == LOCK_WAIT_SESSION || silences.heard.contains(&id) {
            return None;
        }
        let silent = replica.deadlines.silent(replica.now, id)?;
        if silences.is_marked(id) {
            return silences.of(id).filter(|_| self.begun.is_some());
        }
        let half = Span::from_ms(u64::from(session.timeout_ms) / 2);
        let least = self.begun.map_or(half, |begun| replica.now.since(begun));
        (silent >= least).then_some(silent)
    }
}

fn mark_heard(replica: &mut Replica) {
    while !replica.silences.heard.is_empty() {
        let ids = Vec::from_iter(
            replica
                .silences
                .heard
                .iter()
                .copied()
                .take(slice_length(replica)),
        );
        let sessions = ids.clone();
        if !propose(&LogCommand::MarkHeard { sessions }, &ids, replica) {
            return;
        }
    }
}

fn slice_length(replica: &Replica) -> usize {
    (replica.own_bytes() / SESSION_BYTES).clamp(1, SLICE)
}

/// Proposes a command about these sessions. Returns false if the leader is too busy.
fn propose(command: &LogCommand, sessions: &[SessionId], replica: &mut Replica) -> bool {
    if !replica.propose(command) {
        return false;
    }
    let entry = (
        replica.raft.last().index,
        matches!(command, LogCommand::MarkSilent { .. }),
    );
    for session in sessions {
        replica.silences.heard.remove(session);
        replica.silences.proposed.insert(*session, entry);
    }
    true
}
