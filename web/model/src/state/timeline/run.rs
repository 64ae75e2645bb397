//! Runs, branches and moments. A run is a seed, a number of nodes and a list of interventions; a
//! moment is a branch and an event. The page stores no state of a run beside a few checkpoints:
//! every other moment is executed again from the closest checkpoint before it. An intervention in
//! the past starts a new branch and leaves the old one as it is.

use std::rc::Rc;

use otterkeeper_sim::base::time::{Span, Time};
use otterkeeper_sim::cluster_view::ClusterView;
use otterkeeper_sim::playback::recording::Recording;
use otterkeeper_sim::sim::{
    ClientEvent, EventDetail, Sim, SimAction, SimEvent, SimSettings, TimedAction,
};

use super::message_trace::{INHERITED, MessageTrace, TRACES};
use super::writes::{Write, WriteLog};
use crate::clusters;
use crate::state::{client_event, is_in_journal};

/// Events between two checkpoints at the end of a branch.
const GAP_EVENTS: u64 = 340;
/// The greatest gap within the last `RECENT`. A seek executes at most so many events, which takes
/// some tens of milliseconds in a browser. The factor is a power of two, so that merged gaps come
/// to exactly this.
const GAP_RECENT: u64 = 16 * GAP_EVENTS;
/// The greatest gap before `RECENT`, which takes a fraction of a second to replay. It applies until
/// a branch has `OLD` such gaps.
const GAP_OLD: u64 = 16 * GAP_RECENT;
const OLD: u64 = 128;
/// How far back a seek is quick.
const RECENT: Span = Span::from_ms(600_000);
/// The maximum number of events in a branch's journal.
const JOURNAL: usize = 20_000;
/// How many session attachments are kept when the journal is trimmed.
const ATTACHMENTS: usize = 64;
/// The maximum number of lost messages that wait to be drawn.
pub(crate) const LOST: usize = 64;

/// A clone of the cluster at a moment.
#[derive(Clone)]
pub(crate) struct Checkpoint {
    pub(crate) event: u64,
    pub(crate) at: Span,
    /// How many interventions were made before it.
    pub(crate) done: usize,
    pub(crate) sim: Rc<Sim>,
}

/// Where a branch leaves its parent. Earlier forks are less than later ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Fork {
    pub event: u64,
    pub at: Span,
    /// How many interventions the branch shares with its parent.
    pub done: usize,
    /// The number of the parent.
    pub branch: usize,
}

#[derive(Clone)]
pub struct Branch {
    /// Where it leaves its parent; `None` for the first branch.
    pub fork: Option<Fork>,
    pub interventions: Vec<TimedAction>,
    /// The last event that has ever been executed.
    pub end_event: u64,
    pub end: Span,
    /// The events that the story panel can show, oldest first.
    pub journal: Vec<Rc<SimEvent>>,
    /// The messages that have ended, in the order of their ends.
    pub(crate) traces: Vec<MessageTrace>,
    writes: WriteLog,
    pub(crate) checkpoints: Vec<Checkpoint>,
    /// The visitor's name for it.
    pub name: Option<String>,
    /// A deleted branch stays in the list, so that the others keep their numbers.
    pub deleted: bool,
}

/// A run with all its branches, positioned at one moment.
pub struct Run {
    pub nodes: u8,
    pub seed: u64,
    /// The lesson whose cluster this is; `None` for an ordinary cluster.
    pub lesson: Option<String>,
    /// Whether this is the ordinary cluster of the first screen, which has no PreVote.
    pub is_classic: bool,
    pub(crate) sim: Sim,
    /// The recording of real servers that is shown instead of the simulator.
    pub(crate) recording: Option<Recording>,
    pub branches: Vec<Branch>,
    pub branch: usize,
    /// How many interventions of the branch precede the present moment.
    done: usize,
    /// Messages that were lost since the stage last took them.
    pub(crate) lost: Vec<SimEvent>,
}

/// The parts of a run that playback changes.
pub(crate) struct Saved {
    sim: Sim,
    branch: Branch,
    done: usize,
    lost: Vec<SimEvent>,
}

impl Run {
    /// An ordinary cluster at its start.
    pub fn new(nodes: u8, seed: u64) -> Self {
        Self::of(clusters::plain(nodes), seed, None)
    }

    /// The cluster of the first screen at its start.
    pub(crate) fn classic(nodes: u8, seed: u64) -> Self {
        Self::of(clusters::classic(nodes), seed, None)
    }

    /// What links call the cluster. An ordinary one with PreVote needs no name.
    pub(crate) fn name(&self) -> Option<String> {
        let settings = || clusters::spelled_out(&clusters::classic(self.nodes), self.seed);
        self.lesson.clone().or(self.is_classic.then(settings))
    }

    /// The cluster of a lesson at its start. An unknown name gives an ordinary cluster.
    pub(crate) fn of_lesson(name: &str) -> Self {
        match clusters::named(name) {
            Some((mut config, seed)) => {
                config.workload = config.workload.or(clusters::plain(config.nodes).workload);
                Self::of(config, seed, Some(name.to_owned()))
            }
            None => Self::new(3, 1),
        }
    }

    pub(crate) fn of(config: SimSettings, seed: u64, lesson: Option<String>) -> Self {
        let nodes = config.nodes;
        let is_classic = config == clusters::classic(nodes);
        let sim = Sim::launch(config, seed);
        let first = Checkpoint {
            event: sim.events(),
            at: Span(0),
            done: 0,
            sim: Rc::new(sim.clone()),
        };
        let branch = Branch {
            fork: None,
            interventions: Vec::new(),
            end_event: sim.events(),
            end: Span(0),
            journal: Vec::new(),
            traces: Vec::new(),
            writes: WriteLog::default(),
            checkpoints: vec![first],
            name: None,
            deleted: false,
        };
        Self {
            nodes,
            seed,
            lesson: lesson.filter(|_| !is_classic),
            is_classic,
            sim,
            recording: None,
            branches: vec![branch],
            branch: 0,
            done: 0,
            lost: Vec::new(),
        }
    }

    /// Gives a run that is at its start the interventions that lie ahead.
    pub(crate) fn schedule(&mut self, interventions: Vec<TimedAction>) {
        self.branches[0].interventions = interventions;
    }

    pub fn cluster(&self) -> &dyn ClusterView {
        match &self.recording {
            Some(recording) => recording,
            None => &self.sim,
        }
    }

    /// How many events have happened up to the present moment.
    pub fn events(&self) -> u64 {
        match &self.recording {
            Some(recording) => recording.events(),
            None => self.sim.events(),
        }
    }

    /// When the next event happens; `None` if nothing will ever happen.
    pub(crate) fn next_event(&self) -> Option<Time> {
        match &self.recording {
            Some(recording) => recording.next_event(),
            None => self.sim.next_event(),
        }
    }

    /// Whether an event is due up to this time.
    pub(crate) fn has_event_by(&self, at: Span) -> bool {
        self.next_event()
            .is_some_and(|next| next <= self.start() + at)
    }

    /// Whether this time has come, and all of its events have happened.
    pub(crate) fn has_reached(&self, at: Span) -> bool {
        self.now() >= at && !self.has_event_by(at)
    }

    /// The present moment, as virtual time since the start of the run.
    pub fn now(&self) -> Span {
        self.since_start(self.cluster().now())
    }

    /// The cluster's time at the start of the run.
    pub fn start(&self) -> Time {
        self.cluster().start()
    }

    pub fn since_start(&self, time: Time) -> Span {
        time.since(self.start())
    }

    pub fn current(&self) -> &Branch {
        &self.branches[self.branch]
    }

    /// The journal up to the present moment.
    pub fn journal(&self) -> &[Rc<SimEvent>] {
        let all = &self.current().journal;
        let events = self.events();
        &all[..all.partition_point(|event| event.number <= events)]
    }

    /// What the journal has gained since it had this length.
    pub(crate) fn journal_from(&self, known: usize) -> &[Rc<SimEvent>] {
        self.journal().get(known..).unwrap_or_default()
    }

    /// The journal after the event with this number.
    pub(crate) fn journal_after(&self, number: u64) -> &[Rc<SimEvent>] {
        let journal = self.journal();
        &journal[journal.partition_point(|event| event.number <= number)..]
    }

    /// The messages that ended up to the present moment.
    pub fn traces(&self) -> &[MessageTrace] {
        let all = &self.current().traces;
        let events = self.events();
        &all[..all.partition_point(|trace| trace.event <= events)]
    }

    /// The writes to the otters' znode as they are at the present moment, the oldest first.
    pub(crate) fn writes(&self) -> impl DoubleEndedIterator<Item = &Write> + Clone {
        self.current().writes.at(self.sim.events())
    }

    /// Messages that were lost since the last call.
    pub fn take_lost(&mut self) -> Vec<SimEvent> {
        core::mem::take(&mut self.lost)
    }

    pub fn interventions(&self) -> &[TimedAction] {
        &self.current().interventions[..self.done]
    }

    /// Runs until `until`, for at most `budget` events. Returns false if the budget ran out first.
    pub fn advance(&mut self, until: Span, budget: u64) -> bool {
        if self.recording.is_some() {
            return self.play_recording(until, budget);
        }
        let until = self.start() + until;
        let mut left = budget;
        loop {
            let next = self.current().interventions.get(self.done);
            if let Some(next) = next.filter(|next| next.time <= until) {
                let (event, time) = (next.event, next.time);
                let missing = event.saturating_sub(self.sim.events());
                let ran = self.execute(time, missing.min(left));
                left -= ran;
                if ran < missing && left == 0 {
                    return false;
                }
                self.repeat();
                continue;
            }
            let before = self.sim.events();
            self.execute(until, left.min(GAP_EVENTS));
            left -= (self.sim.events() - before).min(left);
            let next = self.sim.next_event();
            if self.sim.now() >= until && next.is_none_or(|next| next > until) {
                return true;
            }
            if left == 0 {
                return false;
            }
        }
    }

    /// Runs on to the moment after an event, and from there to a time. False if the budget ended
    /// first.
    pub(crate) fn advance_to(&mut self, event: u64, at: Span, mut budget: u64) -> bool {
        if event == u64::MAX {
            return self.advance(at, budget);
        }
        while self.sim.events() < event {
            if budget == 0 {
                return false;
            }
            budget -= 1;
            if !self.step() || self.now() > at {
                return true;
            }
        }
        // More events can be due at this very time, so the number of the event decides.
        self.sim.run_to(event, self.start() + at);
        self.collect();
        true
    }

    /// Runs one event, or carries out the intervention that comes next. False if nothing will ever
    /// happen.
    pub fn step(&mut self) -> bool {
        if self.recording.is_some() {
            return self.step_recording();
        }
        let interventions = &self.branches[self.branch].interventions;
        let ran = step(&mut self.sim, interventions, &mut self.done);
        self.collect();
        ran
    }

    /// Runs one event, or else on to `end` if that comes first.
    pub(crate) fn step_until(&mut self, end: Span) {
        if self.has_event_by(end) {
            self.step();
        } else {
            self.advance(end, 1);
        }
    }

    /// Saves the run's state, so that the caller can play ahead and then call `restore_saved`.
    pub(crate) fn save(&self) -> Saved {
        Saved {
            sim: self.sim.clone(),
            branch: self.current().clone(),
            done: self.done,
            lost: self.lost.clone(),
        }
    }

    pub(crate) fn restore_saved(&mut self, saved: Saved) {
        self.branches[self.branch] = saved.branch;
        (self.sim, self.done, self.lost) = (saved.sim, saved.done, saved.lost);
    }

    /// Intervenes at the present moment. In the past of a branch this starts a new one.
    pub fn act(&mut self, intervention: SimAction) {
        let current = self.current();
        if self.sim.events() < current.end_event || self.done < current.interventions.len() {
            self.fork();
        }
        self.sim.intervene(&intervention);
        self.done += 1;
        // The simulator has recorded the intervention with its moment. The branch takes the record
        // over, because the simulator forgets it when time is turned back.
        let recorded = self.sim.actions().last().cloned();
        self.branches[self.branch].interventions.extend(recorded);
        self.collect();
    }

    /// Goes back to the moment before the intervention with this index, on a branch without it.
    pub fn undo(&mut self, index: usize) {
        if let Some(first) = self.interventions().get(index).cloned() {
            self.go_to_event(first.event);
            self.sim.run_to(first.event, first.time);
            self.fork();
        }
    }

    /// Goes to a time, back or forth, within `budget` events. False if the budget ended first.
    pub(crate) fn go_to(&mut self, at: Span, budget: u64) -> bool {
        let start = self.start();
        if let Some(recording) = &mut self.recording {
            recording.go_to(start + at);
            return true;
        }
        let checkpoint = self.checkpoint_at(at);
        let ahead = |one: &Checkpoint| self.sim.events() < one.event && one.at <= at;
        if at < self.now() || checkpoint.as_ref().is_some_and(ahead) {
            self.restore(checkpoint);
        }
        let arrived = self.advance(at, budget);
        self.lost.clear();
        arrived
    }

    /// Goes to the moment right after an event of this branch.
    pub(crate) fn go_to_event(&mut self, event: u64) {
        if let Some(recording) = &mut self.recording {
            return recording.go_to_event(event);
        }
        let event = event.min(self.current().end_event);
        let checkpoints = &self.current().checkpoints;
        let before = checkpoints.iter().rfind(|one| one.event <= event);
        let checkpoint = before.or_else(|| checkpoints.first()).cloned();
        self.restore(checkpoint);
        while self.sim.events() < event && self.step() {}
        self.lost.clear();
    }

    /// Switches to another branch, at the time closest to the present one.
    pub fn switch(&mut self, branch: usize) {
        let exists = |branch: &Branch| !branch.deleted;
        if self.branches.get(branch).is_some_and(exists) {
            let at = self.now();
            self.branch = branch;
            let first = self.current().checkpoints.first().cloned();
            self.restore(first);
            let at = at.min(self.current().end);
            self.go_to(at, u64::MAX);
        }
    }

    /// The last checkpoint of the present branch at a time, or else the first.
    fn checkpoint_at(&self, at: Span) -> Option<Checkpoint> {
        let checkpoints = &self.current().checkpoints;
        let count = checkpoints.partition_point(|one| one.at <= at);
        checkpoints.get(count.saturating_sub(1)).cloned()
    }

    /// Starts a branch at the present moment.
    fn fork(&mut self) {
        let events = self.sim.events();
        let parent = self.current();
        let traces = self.traces();
        let shared = |one: &&Checkpoint| one.event <= events && one.done <= self.done;
        let branch = Branch {
            fork: Some(Fork {
                event: events,
                at: self.now(),
                done: self.done,
                branch: self.branch,
            }),
            interventions: self.interventions().to_vec(),
            end_event: events,
            end: self.now(),
            journal: self.journal().to_vec(),
            traces: traces[traces.len().saturating_sub(INHERITED)..].to_vec(),
            writes: parent.writes.until(events),
            checkpoints: parent.checkpoints.iter().filter(shared).cloned().collect(),
            name: None,
            deleted: false,
        };
        self.branches.push(branch);
        self.branch = self.branches.len() - 1;
    }

    fn restore(&mut self, checkpoint: Option<Checkpoint>) {
        if let Some(checkpoint) = checkpoint {
            self.sim = (*checkpoint.sim).clone();
            self.done = checkpoint.done;
        }
    }

    /// Replays the next intervention of this branch, in exactly the state in which it was first
    /// made.
    fn repeat(&mut self) {
        let interventions = &self.branches[self.branch].interventions;
        if let Some(next) = interventions.get(self.done) {
            repeat(&mut self.sim, next);
            self.done += 1;
            self.collect();
        }
    }

    /// Runs the simulator, at most `max` events, and collects what it reports.
    fn execute(&mut self, until: Time, max: u64) -> u64 {
        let before = self.sim.events();
        let mut left = max;
        while left > 0 {
            // Checkpoints are at multiples of the gap, because gaps of one length merge best.
            let mut slice = left.min(GAP_EVENTS - self.sim.events() % GAP_EVENTS);
            if self.current().writes.has_open() {
                slice = 1;
            }
            let ran = self.sim.run_until(until, slice);
            left -= ran.min(left);
            self.collect();
            if ran < slice {
                break;
            }
        }
        self.sim.events() - before
    }

    /// Takes the simulator's events, and remembers those that are new to the branch.
    fn collect(&mut self) {
        self.sim.judge_along();
        let events = self.sim.events();
        let now = self.now();
        let branch = &mut self.branches[self.branch];
        let taken = self.sim.take_events();
        if events > branch.end_event {
            let known = taken.partition_point(|event| event.number <= branch.end_event);
            branch.writes.observe(&self.sim, &taken[known..]);
        }
        for event in taken {
            if matches!(event.what, EventDetail::Lost { .. }) && self.lost.len() < LOST {
                self.lost.push(event.clone());
            }
            if event.number > branch.end_event {
                branch.traces.extend(MessageTrace::of(&event));
                if is_in_journal(&event.what) {
                    branch.journal.push(Rc::new(event));
                }
            }
        }
        if branch.traces.len() > TRACES {
            branch.traces.drain(..TRACES / 4);
        }
        if branch.journal.len() > JOURNAL {
            // Only the journal knows whose session is whose once a client has been killed.
            let oldest = branch.journal[..JOURNAL / 4].iter().rev();
            let attached = oldest.filter(|event| {
                matches!(
                    client_event(&event.what),
                    Some((_, ClientEvent::Attached { .. }))
                )
            });
            let mut kept = Vec::from_iter(attached.take(ATTACHMENTS).cloned());
            kept.reverse();
            kept.extend(branch.journal.drain(JOURNAL / 4..));
            branch.journal = kept;
        }
        branch.end_event = branch.end_event.max(events);
        branch.end = branch.end.max(now);
        let last = branch.checkpoints.last().map_or(0, |one| one.event);
        if events >= last + GAP_EVENTS {
            branch.checkpoints.push(Checkpoint {
                event: events,
                at: now,
                done: self.done,
                sim: Rc::new(self.sim.clone()),
            });
            thin(&mut branch.checkpoints);
        }
    }
}

/// Runs one event of a simulator, or carries out the intervention that comes next, of which `done`
/// have been. False if nothing will ever happen.
pub(crate) fn step(sim: &mut Sim, interventions: &[TimedAction], done: &mut usize) -> bool {
    let next = interventions.get(*done);
    match next.filter(|next| next.event <= sim.events()) {
        Some(next) => {
            repeat(sim, next);
            *done += 1;
            true
        }
        None => sim.step_event(),
    }
}

/// Replays an intervention, in exactly the state in which it was first made.
pub(crate) fn repeat(sim: &mut Sim, intervention: &TimedAction) {
    sim.run_to(intervention.event, intervention.time);
    sim.intervene(&intervention.intervention);
}

/// Removes checkpoints that are not needed. Gaps grow with age, but none holds more events than can
/// be executed while a visitor waits.
fn thin(checkpoints: &mut Vec<Checkpoint>) {
    let Some((end, now)) = checkpoints.last().map(|last| (last.event, last.at)) else {
        return;
    };
    for place in (1..checkpoints.len().saturating_sub(1)).rev() {
        let (before, next) = (&checkpoints[place - 1], &checkpoints[place + 1]);
        let wanted = if now.0.saturating_sub(next.at.0) <= RECENT.0 {
            ((end - checkpoints[place].event) / 16).clamp(GAP_EVENTS, GAP_RECENT)
        } else {
            GAP_OLD.max(end / OLD)
        };
        if next.event - before.event <= wanted {
            checkpoints.remove(place);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An hour of a cluster under load. The state in the checkpoints does not matter here.
    #[test]
    fn gaps_between_kept_clones_are_bounded_and_so_is_their_number() {
        const PER_SECOND: u64 = 1_250;
        let sim = Rc::new(Run::new(3, 1).sim);
        let mut checkpoints = Vec::new();
        let mut longest = 0;
        for number in 0..3_600 * PER_SECOND / GAP_EVENTS {
            let event = number * GAP_EVENTS;
            checkpoints.push(Checkpoint {
                event,
                at: Span(event * 1_000_000 / PER_SECOND),
                done: 0,
                sim: sim.clone(),
            });
            thin(&mut checkpoints);
            longest = longest.max(checkpoints.len());
        }
        let last = &checkpoints[checkpoints.len() - 1];
        assert_eq!(checkpoints[0].event, 0);
        for pair in checkpoints.windows(2) {
            let gap = pair[1].event - pair[0].event;
            let most = if last.at.0 - pair[1].at.0 <= RECENT.0 {
                GAP_RECENT
            } else {
                GAP_OLD.max(last.event / OLD)
            };
            assert!(gap <= most);
        }
        let near = last.event - checkpoints[checkpoints.len() - 10].event;
        assert!(
            near <= 16 * GAP_EVENTS,
            "steps back from the end are cheap: {near}"
        );
        assert!(longest < 500, "{longest} checkpoints");
    }
}
