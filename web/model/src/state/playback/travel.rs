//! Navigation in time: playing, seeking, running until something happens, and undoing.

use otterkeeper_sim::base::id::{Index, NodeId, Term};
use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::sim::{ClientEvent, Packet, Sim, SimEvent, TimedAction};

use crate::message::kind::kind_key;
use crate::state::observed::last_move::press_start;
use crate::state::{Model, Notice, Run, Travel, Until, client_event, weight};
use crate::view_state::Selection;

/// How far one command may run ahead, in events and in virtual time.
const ORDER_EVENTS: u64 = 400_000;
const ORDER_SPAN: Span = Span::from_ms(120_000);
/// The limit of events until the first election.
const FIRST_EVENTS: u64 = 10_000;
/// How many of the newest events are searched for watches that fired.
const WATCH_EVENTS: usize = 2_000;

/// What undo and redo need to know of earlier actions.
#[derive(Default)]
pub struct UndoHistory {
    /// The interventions of each action that had several. They are undone together.
    pub(crate) presses: Vec<Vec<TimedAction>>,
    /// The interventions of each action that was undone, the last one last.
    pub(crate) undone: Vec<Vec<TimedAction>>,
}

impl UndoHistory {
    /// Whether something was undone that can be done again.
    pub fn can_redo(&self) -> bool {
        !self.undone.is_empty()
    }
}

impl Model {
    pub(crate) fn update_travel(&mut self, action: Travel) {
        // Pausing, stepping or jumping to an event gives the visitor control of playback.
        self.playback.is_held &= matches!(
            action,
            Travel::Scrub(_)
                | Travel::Undo
                | Travel::Redo
                | Travel::Speed(_)
                | Travel::Pace(_)
                | Travel::Start
                | Travel::Newest
        );
        match action {
            Travel::Play(on) => self.playback.playing = on,
            Travel::TogglePlay => self.playback.playing = !self.playback.playing,
            Travel::Speed(speed) => self.playback.fix_speed(speed),
            Travel::Pace(pace) => self.playback.pace = pace.clamp(-1, 1),
            Travel::StepForward => {
                self.playback.playing = false;
                self.playback.leave_moment();
                self.run.step();
            }
            Travel::StepBack => {
                self.playback.playing = false;
                let event = self.events().saturating_sub(1);
                self.travel(|run| run.go_to_event(event));
            }
            Travel::Turn { forward } => self.turn(forward),
            Travel::Start => self.travel(|run| {
                run.go_to(Span(0), 0);
            }),
            Travel::Newest => {
                let end = self.run.current().end;
                self.travel(|run| {
                    run.go_to(end, u64::MAX);
                });
            }
            Travel::To(at) => {
                self.playback.playing = false;
                self.go_to(at);
            }
            Travel::Scrub(at) => {
                self.playback.hold();
                self.go_to(at);
            }
            Travel::ToEvent(event) => {
                self.playback.playing = false;
                self.travel(|run| run.go_to_event(event));
            }
            Travel::ToFlight(id, at) => {
                self.playback.playing = false;
                self.go_to(at);
                if self.cluster().packet(id).is_some() {
                    self.select(Some(Selection::Message(id)));
                }
            }
            Travel::ToBookmark(place) => self.go_to_bookmark(place),
            Travel::ToggleBookmark => self.toggle_bookmark(),
            Travel::Until(until) => self.playback.until = until,
            Travel::RunUntil => {
                if !self.wait_for(self.playback.until) {
                    self.ui.notice = Some(Notice::NotReached);
                }
            }
            Travel::Undo => self.undo(),
            Travel::Redo => self.redo(),
        }
    }

    /// Moves to another moment, and clears the state that belongs to the old one.
    pub(crate) fn travel(&mut self, go: impl FnOnce(&mut Run)) {
        go(&mut self.run);
        self.ui.close_passing_notice();
        self.skip_setup();
        self.await_point();
        self.playback.leave_moment();
        self.diagram.left_edge = None;
        self.focus.message = None;
        if let Some(Selection::Message(id)) = self.focus.selection
            && self.cluster().packet(id).is_none()
            && self.trace_of(id).is_none()
        {
            self.focus.selection = None;
        }
    }

    /// Seeks to a time. Beyond the branch's end, the run is executed up to a limit; returns false
    /// if the limit is reached first.
    pub(crate) fn go_to(&mut self, at: Span) -> bool {
        let far = self.run.current().end + ORDER_SPAN;
        let mut arrived = false;
        self.travel(|run| arrived = run.go_to(at.min(far), ORDER_EVENTS));
        arrived
    }

    /// For tests: goes to a time as `Travel::To` does. False if it is too far ahead.
    pub fn seek(&mut self, at: Span) -> bool {
        let arrived = self.go_to(at);
        self.after_change();
        arrived
    }

    /// Runs until something happens. False if it does not within the limits.
    pub fn run_until(&mut self, until: Until) -> bool {
        let reached = self.wait_for(until);
        self.after_change();
        reached
    }

    fn wait_for(&mut self, until: Until) -> bool {
        self.playback.playing = false;
        self.playback.leave_moment();
        let end = self.run.now() + ORDER_SPAN;
        let mut budget = ORDER_EVENTS;
        // The states before and after are compared, so that the answer does not depend on how this
        // moment was reached.
        let before = (
            leaders(self.sim()),
            commit(self.sim()),
            self.watches_fired(),
            self.sim().counterexamples().len(),
        );
        let last = self.sim().packets().map(|flight| flight.id).max();
        let mut sent = None;
        let mut reached = false;
        while !reached && budget > 0 && self.run.now() < end && self.run.step() {
            budget -= 1;
            let sim = &self.run.sim;
            reached = match until {
                Until::Leader => leaders(sim).iter().any(|leader| !before.0.contains(leader)),
                Until::Commit => commit(sim) > before.1,
                Until::StepDown => {
                    let now = leaders(sim);
                    before.0.iter().any(|leader| !now.contains(leader))
                }
                Until::Watch => self.watches_fired() > before.2,
                Until::Violation => sim.counterexamples().len() > before.3,
                Until::Sent(kind) => {
                    let fits =
                        |flight: &&Packet| last < Some(flight.id) && kind_key(&flight.body) == kind;
                    sent = sim.packets().find(fits).map(|flight| flight.id);
                    sent.is_some()
                }
            };
        }
        if sent.is_some() {
            self.select(sent.map(Selection::Message));
        }
        reached
    }

    /// Runs to the moment in which the first node asks for votes, so that the page opens with
    /// something to see.
    pub(crate) fn run_to_first_election(&mut self) {
        self.run_to_first(|sim| {
            let mut views = sim.nodes().filter_map(|id| sim.node(id));
            views.any(|view| view.role() == Role::PreCandidate)
        });
    }

    /// Runs to the first moment that is wanted.
    pub(crate) fn run_to_first(&mut self, is_wanted: impl Fn(&Sim) -> bool) {
        for _ in 0..FIRST_EVENTS {
            if is_wanted(self.sim()) || !self.run.step() {
                break;
            }
        }
    }

    /// Goes to the next or the previous important event. If none is known ahead, runs until one
    /// happens.
    fn turn(&mut self, forward: bool) {
        self.playback.playing = false;
        self.playback.leave_moment();
        let now = self.events();
        let mut turns = self.run.current().journal.iter();
        let found = if forward {
            turns.find(|event| event.number > now && is_turn(event))
        } else {
            turns.rfind(|event| event.number < now && is_turn(event))
        };
        if let Some(event) = found.map(|event| event.number) {
            self.travel(|run| run.go_to_event(event));
            return;
        }
        let until = self.run.now() + ORDER_SPAN;
        let budget = if forward { ORDER_EVENTS } else { 0 };
        for _ in 0..budget {
            let before = self.run.journal().len();
            if self.run.now() > until || !self.run.step() {
                break;
            }
            let mut new = self.run.journal_from(before).iter();
            if new.any(|event| is_turn(event)) {
                break;
            }
        }
    }

    /// Takes back all that the visitor's last action did.
    fn undo(&mut self) {
        let done = self.run.interventions();
        let press = self
            .undo
            .presses
            .iter()
            .rfind(|press| done.ends_with(press));
        // A link does not record which of its interventions belong to one button press.
        let is_of_link = Some(done.len()) <= self.origin.opened_with;
        let unrecorded = if is_of_link {
            done.len()
                .saturating_sub(press_start(done).max(self.setup_len()))
        } else {
            1
        };
        let count = press.map_or(unrecorded, Vec::len);
        if let Some(first) = done.len().checked_sub(count).filter(|_| self.is_touched()) {
            self.undo.undone.push(done[first..].to_vec());
            self.playback.hold();
            self.travel(|run| run.undo(first));
        }
    }

    /// Repeats what was undone, with the same time between its parts.
    fn redo(&mut self) {
        let press = self.undo.undone.pop().unwrap_or_default();
        let (first, now) = (self.run.interventions().len(), self.run.now());
        for one in &press {
            let later = one.time.since(press[0].time);
            if later != Span(0) && self.run.now() < now + later {
                self.run.advance(now + later, ORDER_EVENTS);
            }
            self.run.act(one.intervention.clone());
        }
        self.await_point();
        self.playback.leave_moment();
        if 1 < press.len() {
            self.undo
                .presses
                .push(self.run.interventions()[first..].to_vec());
        }
    }

    fn watches_fired(&self) -> usize {
        let newest = self.run.journal().iter().rev().take(WATCH_EVENTS);
        let events = newest.filter_map(|event| client_event(&event.what));
        events
            .filter(|event| matches!(event.1, ClientEvent::Watch(_)))
            .count()
    }
}

fn is_turn(event: &SimEvent) -> bool {
    weight(&event.what) > 1
}

fn leaders(sim: &Sim) -> Vec<(NodeId, Term)> {
    let views = sim.nodes().filter_map(|id| sim.node(id));
    let leaders = views.filter(|view| view.role() == Role::Leader);
    leaders.map(|view| (view.id(), view.term())).collect()
}

fn commit(sim: &Sim) -> Option<Index> {
    let views = sim.nodes().filter_map(|id| sim.node(id));
    views.map(|view| view.commit()).max()
}
