//! The faults and elections of a run so far.

use otterkeeper_sim::base::id::{NodeId, Term};
use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::sim::{EventDetail, SimAction, SimEvent};

use crate::state::{Model, new_role};

/// Something that was done to the cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ObservedAction {
    Killed(NodeId),
    Froze(NodeId),
    Cut,
    Healed,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Election {
    pub term: Term,
    pub winner: NodeId,
    /// The preceding action against the leader or the network, and its time in ms.
    pub after: Option<(ObservedAction, u64)>,
    /// The time of the election in ms.
    pub at: u64,
}

/// The actions and elections of a run, or of real nodes since the page was opened.
#[derive(Clone, Default, Debug)]
pub struct Chronicle {
    pub elections: Vec<Election>,
    pub(crate) last: Option<ObservedAction>,
    /// The last action that caused a fault, and its time in ms.
    pub fault: Option<(ObservedAction, u64)>,
    /// What may cause the next election.
    pub(crate) cause: Option<(ObservedAction, u64)>,
    /// Whether the network has been cut at all.
    pub(crate) was_cut: bool,
}

impl Chronicle {
    pub fn done(&mut self, action: ObservedAction, at: u64) {
        let leader = self.elections.last().map(|election| election.winner);
        match action {
            ObservedAction::Killed(id) | ObservedAction::Froze(id) if Some(id) != leader => {}
            ObservedAction::Healed => self.cause = None,
            _ => self.cause = Some((action, at)),
        }
        self.was_cut |= action == ObservedAction::Cut;
        self.last = Some(action);
        if action != ObservedAction::Healed {
            self.fault = Some((action, at));
        }
    }

    pub(crate) fn elected(&mut self, term: Term, winner: NodeId, at: u64) {
        let after = self.cause.take();
        self.elections.push(Election {
            term,
            winner,
            after,
            at,
        });
    }

    fn read(&mut self, event: &SimEvent, at: u64) {
        if let Some((node, Role::Leader, term)) = new_role(&event.what) {
            self.elected(term, node, at);
        } else if let EventDetail::Intervened(intervention) = &event.what {
            match intervention {
                SimAction::Kill(id) | SimAction::Unplug(id) => {
                    self.done(ObservedAction::Killed(*id), at)
                }
                SimAction::Pause(id) => self.done(ObservedAction::Froze(*id), at),
                SimAction::Cut { .. } | SimAction::Isolate(_) => self.done(ObservedAction::Cut, at),
                SimAction::HealAll
                | SimAction::Heal { .. }
                | SimAction::Rejoin(_)
                | SimAction::Resume(_)
                | SimAction::Restart(_) => self.done(ObservedAction::Healed, at),
                _ => {}
            }
        }
    }
}

/// A cached chronicle of a branch up to an event. The journal is long, and several components need
/// the chronicle on every redraw.
#[derive(Clone, Default)]
pub(crate) struct Chronicled {
    branch: usize,
    event: u64,
    chronicle: Chronicle,
}

impl Model {
    pub fn chronicle(&self) -> Chronicle {
        if let Some(dev) = self.shown_dev() {
            return dev.chronicle.clone();
        }
        let mut known = self.chronicled.borrow_mut();
        if known.branch != self.run.branch || self.events() < known.event {
            *known = Chronicled::default();
        }
        for event in self.run.journal_after(known.event) {
            let at = self.run.since_start(event.time).as_ms();
            known.chronicle.read(event, at);
            known.event = event.number;
        }
        known.branch = self.run.branch;
        known.chronicle.clone()
    }
}
