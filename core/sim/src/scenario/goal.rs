//! The goal of a run, and the judge that sees when the run has reached it.

use alloc::string::String;
use alloc::vec::Vec;

use super::lesson::Progress;
use crate::base::id::{NodeId, Term};
use crate::base::time::{Span, Time};
use crate::node::Note;
use crate::raft::note::{Note as RaftNote, Role};
use crate::sim::swarm::{Failure, first_violation, recover};
use crate::sim::{EventDetail, Sim, SimEvent};

/// The goal of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Goal {
    /// All of these conditions hold at once. `seen` and `never` count from the start of the run.
    Conditions(Vec<String>),
    /// This number of terms in a row has several candidates and no winner.
    SplitVotes(u32),
    /// The cluster has elected a new leader after the first crash left it without one.
    Outage,
    /// The first invariant to break has this name. `liveness` means that none breaks, and that the
    /// healed cluster does not recover.
    Failure(&'static str),
}

/// Watches a run and sees when it has reached its goal.
#[derive(Clone)]
pub(super) enum Judge {
    Conditions(Progress),
    SplitVotes {
        wanted: u32,
        /// The split votes in a row before `term`.
        row: u32,
        term: Term,
        candidates: Vec<NodeId>,
        won: bool,
    },
    Outage {
        began: Option<Time>,
        ended: Option<Time>,
    },
    Failure {
        /// The name of the failure. `None` accepts any failure.
        wanted: Option<&'static str>,
        found: Option<Failure>,
    },
}

impl Judge {
    pub(super) fn new(goal: &Goal) -> Result<Self, String> {
        Ok(match goal {
            Goal::Conditions(lines) => {
                Self::Conditions(Progress::new(lines.iter().map(String::as_str))?)
            }
            Goal::SplitVotes(wanted) => Self::SplitVotes {
                wanted: *wanted,
                row: 0,
                term: Term(0),
                candidates: Vec::new(),
                won: false,
            },
            Goal::Outage => Self::Outage {
                began: None,
                ended: None,
            },
            Goal::Failure(name) => Self::Failure {
                wanted: Some(name),
                found: None,
            },
        })
    }

    /// The judge of a run that may fail in any way.
    pub(super) const fn any_failure() -> Self {
        Self::Failure {
            wanted: None,
            found: None,
        }
    }

    pub(super) fn observe(&mut self, event: &SimEvent) {
        let role = match &event.what {
            EventDetail::Note {
                node,
                note: Note::Raft(RaftNote::Role { role, term, .. }),
            } => Some((*node, *role, *term)),
            _ => None,
        };
        match self {
            Self::Conditions(progress) => progress.count(event),
            Self::SplitVotes {
                row,
                term,
                candidates,
                won,
                ..
            } => {
                let Some((node, role, at)) = role else { return };
                if !matches!(role, Role::Candidate | Role::Leader) || at < *term {
                    return;
                }
                if *term < at {
                    let split = 1 < candidates.len() && !*won;
                    *row = if split { *row + 1 } else { 0 };
                    (*term, *won) = (at, false);
                    candidates.clear();
                }
                if !candidates.contains(&node) {
                    candidates.push(node);
                }
                *won |= role == Role::Leader;
            }
            Self::Outage { began, ended } => match (&event.what, role) {
                (EventDetail::Died { .. }, _) if began.is_none() => *began = Some(event.time),
                (_, Some((_, Role::Leader, _))) if began.is_some() && ended.is_none() => {
                    *ended = Some(event.time);
                }
                _ => {}
            },
            Self::Failure { .. } => {}
        }
    }

    /// Whether the run has reached its goal, once that is known.
    pub(super) fn verdict(&mut self, sim: &Sim) -> Option<bool> {
        let is_reached = match self {
            Self::Conditions(progress) => progress.is_done(sim),
            Self::SplitVotes { wanted, row, .. } => wanted <= row,
            Self::Outage { ended, .. } => ended.is_some(),
            Self::Failure { .. } => {
                let failure = first_violation(sim)?;
                return Some(self.fail(failure));
            }
        };
        is_reached.then_some(true)
    }

    /// The verdict on a run that has timed out. May heal the cluster to see whether it recovers.
    pub(super) fn last_verdict(&mut self, sim: &mut Sim) -> bool {
        let failure = match self {
            Self::Failure { .. } => recover(sim),
            _ => None,
        };
        failure.is_some_and(|failure| self.fail(failure))
    }

    fn fail(&mut self, failure: Failure) -> bool {
        let Self::Failure { wanted, found } = self else {
            return false;
        };
        let is_wanted = wanted.is_none_or(|wanted| wanted == failure.name);
        *found = Some(failure);
        is_wanted
    }

    /// How the run failed.
    pub(super) fn failure(&self) -> Option<&Failure> {
        match self {
            Self::Failure { found, .. } => found.as_ref(),
            _ => None,
        }
    }

    /// How long the cluster was without a leader.
    pub(super) fn outage(&self) -> Span {
        match self {
            Self::Outage {
                began: Some(began),
                ended: Some(ended),
            } => ended.since(*began),
            _ => Span(0),
        }
    }
}
