//! Lessons in the page: the lesson, step and screen under way, and what of them is done. The core parses lessons and
//! evaluates their checks, which look at the cluster alone.

#[cfg(test)]
mod by_hand;
mod names;
mod task;
#[cfg(test)]
mod tests;
mod transcript;

use std::collections::BTreeMap;
use std::rc::Rc;

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::scenario::{Lesson, Progress, Step};

use self::task::Actions;
pub use self::transcript::transcript;
use super::{Attempt, Learn, Model, Run};
use crate::clusters::{key_of, lessons, scene_name, screens_of};
use crate::i18n::{Word, Words};
use crate::screens::Screen;
use crate::view_state::Tab;
use crate::wording::markup;

pub struct LessonProgress {
    pub lesson: Rc<Lesson>,
    /// The lesson's place in the list of all lessons.
    pub number: usize,
    screens: Vec<Vec<Screen>>,
    /// The step that is shown, and which of its screens.
    pub step: usize,
    screen: usize,
    /// Which steps the visitor has done.
    pub done: Vec<bool>,
    /// The event with which the step began: the one that completed the step before, even if the visitor went
    /// on later.
    since: u64,
    /// The last event that changed a check of the step.
    counted: u64,
    /// The event with which the step was done in this run.
    done_with: Option<u64>,
    /// The branch and the last event that the checks have observed.
    branch: usize,
    observed: u64,
    checks: Progress,
    actions: Actions,
    /// The first node that the screen names. The stage highlights it.
    pub moment: Option<NodeId>,
    /// The arguments of the screen's texts, and the key of the text that they were found for.
    pub(super) names: Vec<(&'static str, String)>,
    named_for: String,
    /// The node that the visitor expects to lead.
    pub guess: Option<NodeId>,
}

/// How far the task of a screen has come.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Phase {
    Ready,
    Running,
    /// Done, or the screen has no task.
    Done,
    /// The task cannot be done in this run any more.
    Lost,
}

impl LessonProgress {
    /// Whether a task is being carried out.
    fn is_showing(&self) -> bool {
        self.actions.are_under_way()
    }

    /// Whether all deeds are done and the step is not. That happens after a visitor has let time pass between steps.
    fn awaits_checks(&self) -> bool {
        !self.is_step_done() && self.actions.done.len() == self.current().actions.len()
    }

    /// The prefix of the keys of the lesson's texts.
    pub fn key(&self) -> String {
        key_of(&self.lesson)
    }

    pub fn current(&self) -> &Step {
        &self.lesson.steps[self.step]
    }

    pub fn screen(&self) -> &Screen {
        &self.screens[self.step][self.screen]
    }

    /// The prefix of the keys of the screen's texts.
    pub fn screen_key(&self) -> String {
        format!("{}-{}", self.key(), self.screen().name)
    }

    /// The key of what the screen says now: a task that is done gives way to its outcome.
    pub fn text_key(&self) -> String {
        if self.screen().has_task() && self.phase() == Phase::Done {
            format!("{}-done", self.screen_key())
        } else {
            self.screen_key()
        }
    }

    /// A text with the nodes and clients that it names.
    pub fn text(&self, words: &Words, key: &str) -> String {
        let names = self.names.iter();
        let names: Vec<(&str, Word)> = names.map(|(name, who)| (*name, (&**who).into())).collect();
        words.with(key, &names)
    }

    /// The address of the screen. A step's first screen has the address of the step.
    pub fn address(&self) -> String {
        let step = format!("#/learn/{}/{}", self.lesson.name, self.step + 1);
        if self.text_key() != self.screen_key() {
            format!("{step}?after={}", self.screen().name)
        } else if self.screen > 0 {
            format!("{step}?screen={}", self.screen().name)
        } else {
            step
        }
    }

    pub fn is_at_start(&self) -> bool {
        (self.step, self.screen) == (0, 0)
    }

    /// Whether the step is done in this run.
    pub fn is_step_done(&self) -> bool {
        self.done_with.is_some() || self.current().is_reading()
    }

    pub fn phase(&self) -> Phase {
        let is_over = self.screen().actions.end <= self.actions.done.len();
        let has_failed = self.checks.is_lost() || self.actions.gave_up;
        if !self.screen().has_task() {
            Phase::Done
        } else if !self.is_step_done() && has_failed {
            Phase::Lost
        } else if self.is_showing() || self.awaits_checks() {
            Phase::Running
        } else if self.is_step_done() || is_over {
            Phase::Done
        } else {
            Phase::Ready
        }
    }

    /// Turns to the screen whose task has this deed.
    fn turn_to_action(&mut self, action: usize) {
        let mut screens = self.screens[self.step].iter();
        let found = screens.position(|screen| screen.actions.contains(&action));
        self.screen = found.unwrap_or(self.screen);
    }

    /// Judges the step from its beginning again.
    fn restart_checks(&mut self, branch: usize) {
        self.checks = conditions(self.current().checks.iter().map(String::as_str));
        (self.observed, self.branch) = (self.since, branch);
    }

    /// Shows the checks the events that they have not observed yet.
    fn observe(&mut self, run: &Run) {
        for event in run.journal_after(self.observed) {
            let before = self.checks.clone();
            self.checks.count(event);
            if self.checks != before {
                self.counted = event.number;
            }
        }
    }
}

#[derive(Default)]
pub struct Course {
    pub learning: bool,
    /// Whether the challenges with planted bugs come first in the list.
    pub rules_first: bool,
    pub lesson: Option<LessonProgress>,
    pub attempt: Option<Attempt>,
    /// What was done in this visit or an earlier one: the steps of each lesson as bits, and the
    /// fewest moves for each challenge.
    pub finished: BTreeMap<String, u64>,
    /// Whether lessons let time run on, because no text waits for a reader.
    pub plays_on: bool,
}

impl Course {
    fn show_list(&mut self, rules_first: bool) {
        (self.lesson, self.attempt) = (None, None);
        (self.learning, self.rules_first) = (true, rules_first);
    }

    /// Whether the page lists the lessons instead of showing a cluster.
    pub const fn shows_list(&self) -> bool {
        self.learning && self.lesson.is_none() && self.attempt.is_none()
    }

    /// The time that the task or the move under way waits for.
    pub(super) fn deadline(&self) -> Option<Span> {
        let of_task = self
            .lesson
            .as_ref()
            .and_then(|progress| progress.actions.awaited_time());
        of_task.or_else(|| self.attempt.as_ref()?.deadline())
    }
}

impl Model {
    pub(super) fn update_lesson(&mut self, action: Learn) {
        match action {
            Learn::List { rules } => {
                self.course.show_list(rules);
                self.ui.tab = Tab::Lesson;
            }
            Learn::Begin(name) => {
                self.teach(&name, 0);
                self.ui.tab = Tab::Lesson;
            }
            Learn::Step(step) => self.go_to_step(step),
            Learn::Next => self.next_screen(),
            Learn::Back => self.previous_screen(),
            Learn::Again => self.replay_task(),
            Learn::Guess(node) => {
                if let Some(progress) = &mut self.course.lesson {
                    progress.guess = Some(node);
                }
            }
            Learn::Show => self.start_task(),
            Learn::Leave => self.take_to_sandbox(),
            Learn::Sandbox { tree } => self.enter_sandbox(tree),
            Learn::StartOver => {
                self.stage.is_tree = false;
                self.return_to_first_run();
            }
        }
    }

    /// Starts a lesson at one of its steps, and carries out the steps before it at once. False if there is no
    /// such lesson.
    pub fn teach(&mut self, name: &str, step: usize) -> bool {
        let lessons = lessons();
        let Some(number) = lessons.iter().position(|lesson| lesson.name == name) else {
            return false;
        };
        let lesson = lessons[number].clone();
        let step = step.min(lesson.steps.len() - 1);
        let scene = lesson.steps[step].scene;
        let tab = self.ui.tab;
        self.reset(Run::of_lesson(&scene_name(&lesson, scene)));
        self.ui.tab = tab;
        self.do_at_once(&lesson.scenes[scene].begin, 0);
        let before = lesson.steps[..step].iter();
        let before = before.filter(|step| step.scene == scene);
        before.for_each(|step| self.do_at_once(&step.actions, self.events()));
        self.run.take_lost();
        let mut done = vec![false; lesson.steps.len()];
        done[..step].fill(true);
        (self.course.learning, self.course.rules_first) = (true, false);
        self.course.lesson = Some(LessonProgress {
            number,
            screens: screens_of(&lesson),
            step,
            screen: 0,
            done,
            since: 0,
            counted: 0,
            done_with: None,
            branch: 0,
            observed: 0,
            checks: Progress::default(),
            actions: Actions::default(),
            moment: None,
            names: Vec::new(),
            named_for: String::new(),
            guess: None,
            lesson,
        });
        self.enter_step(self.sim().events());
        self.after_change();
        true
    }

    /// Goes to a screen of the step that has just begun, and past its task if that `is_done`.
    pub fn skip_to_screen(&mut self, name: &str, is_done: bool) {
        let Some(progress) = &mut self.course.lesson else {
            return;
        };
        let found = progress.screens[progress.step]
            .iter()
            .position(|it| it.name == name);
        progress.screen = found.unwrap_or(progress.screen);
        let actions = progress.screen().actions.clone();
        self.skip_actions(if is_done { actions.end } else { actions.start });
        self.after_change();
    }

    fn next_screen(&mut self) {
        let Some(progress) = &mut self.course.lesson else {
            return;
        };
        let step = progress.step;
        if progress.screen + 1 < progress.screens[step].len() {
            progress.screen += 1;
        } else if step + 1 < progress.screens.len() {
            self.go_to_step(step + 1);
        }
    }

    fn previous_screen(&mut self) {
        let Some(progress) = &self.course.lesson else {
            return;
        };
        match (progress.step, progress.screen) {
            (0, 0) => {}
            (step, 0) => self.begin_screen(step - 1, progress.screens[step - 1].len() - 1),
            (step, screen) => self.begin_screen(step, screen - 1),
        }
    }

    /// Goes back to the beginning of the step's latest task.
    fn replay_task(&mut self) {
        let Some(progress) = &self.course.lesson else {
            return;
        };
        let seen = &progress.screens[progress.step][..=progress.screen];
        let task = seen.iter().rposition(Screen::has_task);
        self.begin_screen(progress.step, task.unwrap_or(0));
    }

    /// Goes to a step. The step after one that is done goes on in this run, any other begins in a new run.
    fn go_to_step(&mut self, step: usize) {
        let Some(progress) = &mut self.course.lesson else {
            return;
        };
        let next = step == progress.step + 1 && step < progress.done.len();
        if next && progress.is_step_done() && !progress.lesson.opens_scene(step) {
            progress.step = step;
            // What happened while a step was read counts for the next one.
            let is_reading = progress.lesson.steps[step - 1].is_reading();
            let now = match is_reading {
                true => progress.since,
                false => self.run.sim.events(),
            };
            let since = progress.done_with.unwrap_or(now);
            self.enter_step(since);
        } else {
            self.begin_screen(step, 0);
        }
    }

    /// Begins a screen in a new run, in which the tasks before it are done.
    fn begin_screen(&mut self, step: usize, screen: usize) {
        let Some(progress) = &self.course.lesson else {
            return;
        };
        let (lesson, done) = (progress.lesson.clone(), progress.done.clone());
        self.teach(&lesson.name, step);
        if let Some(progress) = &mut self.course.lesson {
            (progress.done, progress.screen) = (done, screen);
            let before = progress.screen().actions.start;
            self.skip_actions(before);
        }
    }

    /// Begins the present step with an event. Time stands still until the visitor lets it run.
    fn enter_step(&mut self, since: u64) {
        self.playback.playing = self.course.plays_on;
        if let Some(progress) = &mut self.course.lesson {
            (progress.screen, progress.guess) = (0, None);
            (progress.since, progress.counted) = (since, since);
            progress.restart_checks(self.run.branch);
            (progress.done_with, progress.actions) = (None, Actions::after(&self.run));
        }
        self.check_lesson();
    }

    /// Brings the lesson up to the present moment.
    pub(super) fn check_lesson(&mut self) {
        self.check_step();
        self.follow_visitor();
        self.await_checks();
        self.find_names();
    }

    fn check_step(&mut self) {
        let Some(progress) = &mut self.course.lesson else {
            return;
        };
        let events = self.run.sim.events();
        if events < progress.observed || progress.branch != self.run.branch {
            // Time was turned back, or the branch is another one.
            progress.restart_checks(self.run.branch);
            progress.actions.rewind(events);
            let next = progress.actions.done.len();
            if next < progress.screen().actions.start && !progress.is_step_done() {
                progress.turn_to_action(next);
            }
        }
        progress.observe(&self.run);
        progress.observed = progress.observed.max(events);
        if events < progress.since || !progress.checks.is_done(&self.run.sim) {
            return;
        }
        progress.done[progress.step] = true;
        let finished = self.course.finished.entry(progress.key()).or_default();
        *finished |= 1 << progress.step.min(63);
        if progress.is_step_done() {
            return;
        }
        // A step can be done before it is opened. The next one then begins with the event that counted last.
        let late = progress.since < progress.counted;
        progress.done_with = Some(if late { progress.counted } else { events });
        // A task that is being carried out goes on to its end.
        if !progress.is_showing() {
            self.playback.playing = self.course.plays_on;
        }
    }

    /// Finds who the screen's text is about, whenever another text comes up.
    fn find_names(&mut self) {
        let Some(progress) = &self.course.lesson else {
            return;
        };
        let key = progress.text_key();
        if key == progress.named_for {
            return;
        }
        let names = self.names(progress.current());
        let Some(progress) = &mut self.course.lesson else {
            return;
        };
        progress.names = names;
        let named = |key: &str| markup::first_node(&self.words, &progress.text(&self.words, key));
        // Before a task, its button may be all that names a node.
        progress.moment = named(&key).or_else(|| named(&format!("{key}-task")));
        progress.named_for = key;
    }

    /// The automatic speed, within the limits of the lesson's screen.
    pub(super) fn within_lesson(&self, speed: i32) -> i32 {
        let limits = self.course.lesson.as_ref().map(|one| &one.screen().speeds);
        limits.map_or(speed, |limits| speed.clamp(*limits.start(), *limits.end()))
    }
}

pub(super) fn conditions<'a>(lines: impl IntoIterator<Item = &'a str>) -> Progress {
    // Only empty lines are refused, and lessons have none.
    Progress::new(lines).unwrap_or_default()
}
