//! Lessons in the page. A lesson has one path, which is its script: every screen is a moment of the
//! run that the script makes. If the student's run is elsewhere, that moment is executed again.

mod by_hand;
mod course;
mod figure;
mod names;
mod path;
mod task;
#[cfg(test)]
mod tests;
mod transcript;

use std::rc::Rc;

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::scenario::{Lesson, Order, Progress, Step};

use self::by_hand::{Choice, FOLLOWER, Way};
pub(super) use self::course::Course;
use self::path::Mark;
use self::task::Script;
pub use self::transcript::transcript;
use super::{Learn, Model, Run};
use crate::clusters::{key_of, lessons, scene_name, screens_of};
use crate::i18n::{Word, Words};
use crate::screens::Screen;
use crate::view_state::Tab;
use crate::wording::markup;

pub struct LessonProgress {
    pub lesson: Rc<Lesson>,
    /// The lesson's index in the list of all lessons.
    pub number: usize,
    screens: Vec<Vec<Screen>>,
    /// The step that is shown, and which of its screens.
    pub step: usize,
    screen: usize,
    script: Script,
    choices: Vec<Choice>,
    /// The first half of a two-node task, if the student has already done it by hand.
    begun: Option<Way>,
    mark: Mark,
    has_left: bool,
    /// How many more *Write* presses to ignore, because a task that was started by hand has already
    /// made those writes.
    spare_writes: usize,
    /// For how long a figure has shown this screen.
    shown_ms: f64,
    /// The first node that the screen names. The stage highlights it.
    pub moment: Option<NodeId>,
    /// The arguments of the screen's texts, as they were when time stopped for it.
    pub(super) names: Vec<(&'static str, String)>,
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
    /// The student has left the lesson's path, so the text may no longer be true.
    Left,
}

impl LessonProgress {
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

    /// The translation key of the screen's current text: the task, or its outcome once it is done.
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
        self.script.done == self.current().actions.len()
    }

    pub fn phase(&self) -> Phase {
        if self.has_left {
            Phase::Left
        } else if self.script.is_running {
            Phase::Running
        } else if self.is_task_done() {
            Phase::Done
        } else {
            Phase::Ready
        }
    }

    fn is_task_done(&self) -> bool {
        self.script.done >= self.screen().actions.end
    }

    /// A line of the script, with the node that the student has chosen for it.
    fn order(&self, step: usize, position: usize) -> Order {
        let choice = self
            .choices
            .iter()
            .find(|choice| choice.line == (step, position));
        match (&self.lesson.steps[step].actions[position], choice) {
            (Order::Do(line), Some(choice)) => {
                Order::Do(line.replace(FOLLOWER, &choice.node.to_string()))
            }
            (order, _) => order.clone(),
        }
    }
}

impl Model {
    pub(super) fn update_lesson(&mut self, action: Learn) {
        match (action, &mut self.course.lesson) {
            (Learn::List { rules }, _) => {
                self.course.show_list(rules);
                self.ui.tab = Tab::Lesson;
            }
            (Learn::Begin(name), _) => {
                self.teach(&name, 0);
                self.ui.tab = Tab::Lesson;
            }
            (Learn::Leave, _) => self.take_to_sandbox(),
            (Learn::Sandbox { tree }, _) => self.enter_sandbox(tree),
            (Learn::StartOver, _) => {
                self.stage.is_tree = false;
                self.return_to_first_run();
            }
            (_, None) => {}
            (Learn::Guess(node), Some(progress)) => progress.guess = Some(node),
            (Learn::Show, Some(progress)) if progress.phase() == Phase::Ready => {
                self.press_button(None);
            }
            (Learn::Show, Some(_)) => self.start_task(),
            (Learn::Step(step), Some(_)) => self.open_screen(step, 0, false),
            (
                Learn::Next,
                Some(LessonProgress {
                    step,
                    screen,
                    screens,
                    ..
                }),
            ) => {
                let is_last = *screen + 1 == screens[*step].len();
                let (step, screen) = if is_last {
                    (*step + 1, 0)
                } else {
                    (*step, *screen + 1)
                };
                self.open_screen(step, screen, false);
            }
            (
                Learn::Back,
                Some(LessonProgress {
                    step,
                    screen,
                    screens,
                    ..
                }),
            ) => {
                let (step, screen) = match (*step, *screen) {
                    (0, 0) => (0, 0),
                    (step, 0) => (step - 1, screens[step - 1].len() - 1),
                    (step, screen) => (step, screen - 1),
                };
                self.open_screen(step, screen, false);
            }
            (
                Learn::Again,
                Some(LessonProgress {
                    step,
                    screen,
                    screens,
                    ..
                }),
            ) => {
                let task = screens[*step][..=*screen]
                    .iter()
                    .rposition(Screen::has_task);
                let step = *step;
                self.open_screen(step, task.unwrap_or(0), false);
            }
            (Learn::Return, Some(progress)) => {
                let (step, screen, is_done) =
                    (progress.step, progress.screen, progress.is_task_done());
                self.open_screen(step, screen, is_done);
            }
        }
    }

    /// Starts a lesson at one of its steps, and carries out the steps before it at once. False if
    /// there is no such lesson.
    pub fn teach(&mut self, name: &str, step: usize) -> bool {
        let mut lessons = lessons().into_iter().enumerate();
        let Some((number, lesson)) = lessons.find(|(_, lesson)| lesson.name == name) else {
            return false;
        };
        self.set_run_aside();
        self.origin.note = None;
        let mut progress = LessonProgress {
            number,
            screens: screens_of(&lesson),
            step: 0,
            screen: 0,
            script: Script::default(),
            choices: Vec::new(),
            begun: None,
            mark: Mark::of(&self.run),
            has_left: false,
            spare_writes: 0,
            shown_ms: 0.0,
            moment: None,
            names: Vec::new(),
            guess: None,
            lesson,
        };
        let step = step.min(progress.screens.len() - 1);
        self.begin_scene(&mut progress, step);
        self.skip_ahead(progress, step, 0, false);
        if self.course.plays_on {
            self.playback.start();
        }
        self.after_change();
        true
    }

    /// Goes to a screen of the present step, and past its task if that `is_done`.
    pub fn skip_to_screen(&mut self, name: &str, is_done: bool) {
        let Some(progress) = &self.course.lesson else {
            return;
        };
        let mut screens = progress.screens[progress.step].iter();
        let screen = screens.position(|screen| screen.name == name);
        self.open_screen(progress.step, screen.unwrap_or(progress.screen), is_done);
        self.after_change();
    }

    /// Runs the screen's task from its very beginning.
    fn press_button(&mut self, choice: Option<Choice>) {
        let Some(progress) = &mut self.course.lesson else {
            return;
        };
        let first = (progress.step, progress.screen().actions.start);
        progress.choices.retain(|earlier| earlier.line < first);
        let earlier = progress.begun.take().and_then(|way| way.choice);
        progress.choices.extend(earlier.into_iter().chain(choice));
        let (screen, guess) = (progress.screen, progress.guess);
        self.open_screen(first.0, screen, false);
        if let Some(progress) = &mut self.course.lesson {
            progress.guess = guess;
        }
        self.start_task();
    }

    /// Shows a screen before its task or after it. The present run continues if it leads there.
    fn open_screen(&mut self, step: usize, screen: usize, is_done: bool) {
        let exists = |progress: &mut LessonProgress| step < progress.screens.len();
        let Some(mut progress) = self.course.lesson.take_if(exists) else {
            return;
        };
        let lines = &progress.screens[step][screen].actions;
        let target = (step, if is_done { lines.end } else { lines.start });
        let leads_there = progress.mark.is_at(&self.run)
            && !progress.script.is_running
            && progress.lesson.steps[step].scene == progress.current().scene
            && (progress.step, progress.script.done) <= target;
        if !leads_there {
            self.begin_scene(&mut progress, step);
        }
        self.skip_ahead(progress, step, screen, is_done);
    }

    /// Starts the run that a step belongs to. The teacher's question stays.
    fn begin_scene(&mut self, progress: &mut LessonProgress, step: usize) {
        let (lesson, tab, note) = (&progress.lesson, self.ui.tab, self.origin.note.take());
        let scene = lesson.steps[step].scene;
        self.reset(Run::of_lesson(&scene_name(lesson, scene)));
        (self.ui.tab, self.origin.note, self.origin.is_borrowed) = (tab, note, true);
        (self.course.learning, self.course.rules_first) = (true, false);
        self.do_at_once(&lesson.scenes[scene].begin, 0);
        progress.step = lesson.steps.partition_point(|step| step.scene < scene);
        progress.script = Script::after(self.events());
    }

    /// Carries out the script at once, up to a screen.
    fn skip_ahead(
        &mut self,
        mut progress: LessonProgress,
        step: usize,
        screen: usize,
        is_done: bool,
    ) {
        let lines = progress.screens[step][screen].actions.clone();
        let target = (step, if is_done { lines.end } else { lines.start });
        while (progress.step, progress.script.done) < target {
            if progress.is_step_done() {
                progress.step += 1;
                progress.script = Script::after(self.events());
            } else {
                let order = progress.order(progress.step, progress.script.done);
                self.do_at_once(&[order], progress.script.since);
                progress.script.done += 1;
            }
        }
        self.run.take_lost();
        (progress.screen, progress.guess, progress.spare_writes) = (screen, None, 0);
        self.stop_for_reader(progress);
    }

    /// Stops time at the moment that the screen's text describes. An action lets it run again.
    fn stop_for_reader(&mut self, mut progress: LessonProgress) {
        (progress.has_left, progress.begun, progress.shown_ms) = (false, None, 0.0);
        progress.names = self.names(progress.current());
        let key = progress.text_key();
        let named = |key: &str| markup::first_node(&self.words, &progress.text(&self.words, key));
        // Before a task, the button's label may be the only text that names a node.
        progress.moment = named(&key).or_else(|| named(&format!("{key}-task")));
        if progress.is_step_done() {
            self.course.record(progress.key(), 1 << progress.step);
        }
        progress.mark = Mark::for_text(self);
        self.course.lesson = Some(progress);
        if !self.course.plays_on {
            (self.playback.playing, self.playback.is_held) = (false, true);
        }
    }

    /// Notices when the run leaves the lesson's path. The closing screens invite that.
    pub(super) fn check_lesson(&mut self) {
        if let Some(progress) = &mut self.course.lesson {
            progress.has_left = !progress.screen().is_closing() && !progress.mark.holds(&self.run);
        }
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
