//! Carries out the deeds of a step: in view when the visitor presses the button, at once when a link opens a later
//! step, and together with a visitor who does some of them by hand.

use core::mem::discriminant;
use std::rc::Rc;

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::request::Request;
use otterkeeper_sim::scenario::{Order, Progress, WAIT_LIMIT};
use otterkeeper_sim::sim::{SimAction, SimEvent};

use super::names::target;
use super::{LessonProgress, Phase, conditions};
use crate::state::{Model, OTTER, Run};

/// The limit of events that a step may wait for while it is carried out at once.
const ORDER_EVENTS: u64 = 200_000;
/// How long time runs on after the last deed of a step whose checks do not hold yet.
const GRACE: Span = Span::from_ms(5_000);

/// How far the deeds of a step have come.
#[derive(Default)]
pub(super) struct Actions {
    /// For each deed that is done, the event at which it was.
    pub(super) done: Vec<u64>,
    /// How many deeds are to be done before time stops.
    goal: usize,
    /// What the next deed waits for.
    wait: Option<Wait>,
    /// Until when the step's checks may take after the last deed.
    deadline: Option<Span>,
    /// Whether a deed or the checks were waited for in vain.
    pub(super) gave_up: bool,
    /// How many interventions of the run are accounted for.
    known: usize,
    /// What the visitor has done that no line has asked for yet.
    spare: Vec<SimAction>,
    /// What the next `do` line meant at the last check, and who led then.
    expected: Vec<SimAction>,
    leader: Option<NodeId>,
}

enum Wait {
    Time(Span),
    /// A condition, and the time at which waiting ends.
    Condition(Progress, Span),
}

impl Actions {
    /// No deeds, and nothing in this run counts as one.
    pub(super) fn after(run: &Run) -> Self {
        Self {
            known: run.interventions().len(),
            ..Self::default()
        }
    }

    pub(super) fn are_under_way(&self) -> bool {
        self.done.len() < self.goal
    }

    pub(super) const fn awaited_time(&self) -> Option<Span> {
        match self.wait {
            Some(Wait::Time(until)) => Some(until),
            _ => None,
        }
    }

    /// Forgets what was done after an event, and stops.
    pub(super) fn rewind(&mut self, event: u64) {
        self.done.retain(|at| *at <= event);
        (self.goal, self.wait, self.gave_up) = (0, None, false);
        self.deadline = None;
        self.expected.clear();
        self.spare.clear();
    }

    /// Uses up the visitor's interventions that do what the next line asks for, if there are such.
    fn take_expected(&mut self, line: &str) -> bool {
        let mut spare = self.spare.clone();
        for wanted in &self.expected {
            let Some(place) = spare
                .iter()
                .position(|made| self.accepts(line, wanted, made))
            else {
                return false;
            };
            spare.remove(place);
        }
        self.spare = spare;
        !self.expected.is_empty()
    }

    /// Whether an intervention of the visitor does what a line asks for. Any follower and any write will do.
    fn accepts(&self, line: &str, wanted: &SimAction, made: &SimAction) -> bool {
        let is_write = |one: &SimAction| {
            matches!(
                one,
                SimAction::Client {
                    request: Request::Write(_),
                    ..
                }
            )
        };
        let is_of_follower = line.ends_with("follower")
            && discriminant(wanted) == discriminant(made)
            && target(made) != self.leader;
        wanted == made || is_of_follower || is_write(wanted) && is_write(made)
    }
}

impl LessonProgress {
    /// The next line that intervenes, with its place among the deeds.
    fn next_line(&self) -> Option<(usize, String)> {
        let actions = self.current().actions.iter().enumerate();
        let mut left = actions.skip(self.actions.done.len());
        left.find_map(|(place, order)| match order {
            Order::Do(line) => Some((place, line.clone())),
            _ => None,
        })
    }
}

impl Model {
    /// Starts what is left of the present screen's task.
    pub(super) fn start_task(&mut self) {
        if let Some(progress) = &mut self.course.lesson {
            progress.actions.goal = progress.screen().actions.end;
            self.playback.playing |= progress.phase() == Phase::Running;
        }
    }

    /// Lets time run on for a while if the deeds were not enough for the step's checks.
    pub(super) fn await_checks(&mut self) {
        let now = self.run.now();
        let Some(LessonProgress { actions, .. }) = self
            .course
            .lesson
            .as_mut()
            .filter(|one| one.awaits_checks())
        else {
            return;
        };
        match actions.deadline {
            None => (actions.deadline, self.playback.playing) = (Some(now + GRACE), true),
            Some(deadline) => actions.gave_up |= deadline <= now,
        }
    }

    /// Ticks off the lines that the visitor has done by hand, in any order, so that the button does
    /// not do them again. If only waiting is left of the task, time starts to run.
    pub(super) fn follow_visitor(&mut self) {
        let Some(mut progress) = self.course.lesson.take() else {
            return;
        };
        let all = self.run.interventions();
        let new = all.get(progress.actions.known..).unwrap_or_default();
        if all.last().is_none_or(|last| last.time < self.sim().now()) {
            // The order matters once time has passed.
            progress.actions.spare.clear();
        }
        progress
            .actions
            .spare
            .extend(new.iter().map(|one| one.intervention.clone()));
        progress.actions.known = all.len();
        let mut only_waits = false;
        while let Some((place, line)) = progress.next_line() {
            // The deed itself can change what its line means, as with `kill leader`.
            let is_made = progress.actions.take_expected(&line);
            if is_made {
                progress.actions.done.resize(place + 1, self.run.events());
                progress.actions.wait = None;
                progress.turn_to_action(place);
                let end = progress.screen().actions.end;
                only_waits = progress.next_line().is_none_or(|(next, _)| next >= end);
            }
            let expected = progress.next_line().map(|(_, line)| self.meant(&line));
            (progress.actions.expected, progress.actions.leader) =
                (expected.unwrap_or_default(), self.leader());
            if !is_made || only_waits {
                break;
            }
        }
        self.course.lesson = Some(progress);
        if only_waits {
            self.start_task();
        }
    }

    /// The next write to the otters' znode that the screen's task asks for. *Write* makes this very
    /// one, because the texts name its client and its value.
    pub(crate) fn write_of_task(&self) -> Option<SimAction> {
        let progress = self.course.lesson.as_ref()?;
        let left = progress
            .current()
            .actions
            .get(progress.actions.done.len()..progress.screen().actions.end)?;
        let lines = left.iter().filter_map(|order| match order {
            Order::Do(line) => self.meant(line).pop(),
            _ => None,
        });
        lines.filter(|it| !progress.actions.spare.contains(it)).find(|it| {
            matches!(it, SimAction::Client { request: Request::Write(op), .. } if op.path() == OTTER)
        })
    }

    /// Carries out the deeds that are due. False if none is left; otherwise time must pass event by event, with
    /// `is_reached` in between.
    pub(crate) fn direct(&mut self) -> bool {
        loop {
            let now = self.run.now();
            let Some(progress) = self.course.lesson.as_mut().filter(|one| one.is_showing()) else {
                return false;
            };
            if progress.actions.wait.is_some() {
                return true;
            }
            match progress.current().actions[progress.actions.done.len()].clone() {
                Order::Run(time) => progress.actions.wait = Some(Wait::Time(now + time)),
                Order::Until(condition) => {
                    let mut condition = conditions([condition.as_str()]);
                    let new = self.run.journal_after(progress.since).iter();
                    new.for_each(|event| condition.count(event));
                    let limit = now + WAIT_LIMIT;
                    progress.actions.wait = Some(Wait::Condition(condition, limit));
                }
                Order::Do(line) => {
                    self.run_script_line(&line);
                    self.end_action();
                }
            }
        }
    }

    /// Whether the present deed need not wait any longer. If so, it is done.
    pub(crate) fn is_reached(&mut self, new: &[Rc<SimEvent>]) -> bool {
        let now = self.run.now();
        let Some(LessonProgress { actions, .. }) = &mut self.course.lesson else {
            return true;
        };
        let reached = match &mut actions.wait {
            None => return true,
            Some(Wait::Time(until)) => self.run.has_reached(*until),
            Some(Wait::Condition(condition, limit)) => {
                new.iter().for_each(|event| condition.count(event));
                actions.gave_up |= *limit <= now;
                *limit <= now || condition.is_done(&self.run.sim)
            }
        };
        if reached {
            self.end_action();
        }
        reached
    }

    /// Notes that the next deed is done. After the last one of a task, time stops for the reader.
    fn end_action(&mut self) {
        let Some(LessonProgress { actions, .. }) = &mut self.course.lesson else {
            return;
        };
        actions.done.push(self.run.events());
        (actions.wait, actions.known) = (None, self.run.interventions().len());
        if !actions.are_under_way() {
            self.playback.playing = self.course.plays_on;
        }
    }

    /// Carries out the step's deeds at once, until `count` of them are done.
    pub(super) fn skip_actions(&mut self, count: usize) {
        let Some(mut progress) = self.course.lesson.take() else {
            return;
        };
        let skipped = progress
            .current()
            .actions
            .get(progress.actions.done.len()..count);
        self.do_at_once(skipped.unwrap_or_default(), progress.since);
        self.run.take_lost();
        progress.actions = Actions::after(&self.run);
        progress.actions.done.resize(count, self.run.events());
        self.course.lesson = Some(progress);
    }

    /// Carries out orders without showing the moments between them. `seen` counts the events after
    /// the one with the number `since`.
    pub(crate) fn do_at_once(&mut self, orders: &[Order], since: u64) {
        for order in orders {
            match order {
                Order::Do(line) => self.run_script_line(line),
                Order::Run(time) => {
                    let until = self.run.now() + *time;
                    self.run.advance(until, ORDER_EVENTS);
                }
                Order::Until(condition) => {
                    let mut condition = conditions([condition.as_str()]);
                    let limit = self.run.now() + WAIT_LIMIT;
                    let mut read = since;
                    for _ in 0..ORDER_EVENTS {
                        let new = self.run.journal_after(read).iter();
                        new.for_each(|event| condition.count(event));
                        read = self.run.events();
                        let late = limit < self.run.now();
                        if late || condition.is_done(&self.run.sim) || !self.run.step() {
                            break;
                        }
                    }
                }
            }
        }
    }
}
