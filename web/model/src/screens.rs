//! The screens of a lesson. A screen has one short text and at most one task, and a step has one or
//! more screens.
//!
//! The core reads only steps, and links name only steps. So screens are comments in a lesson's
//! file: `#: NAME` begins one, and the `do` lines below it are its task. A step without such lines
//! is one screen with the step's name. After the name, `logs` shows the nodes' logs and `disks`
//! their busy disks. `slow` keeps time from speeding up, and `brisk` keeps it from crawling.

use core::ops::{Range, RangeInclusive};

/// The screens that follow the last step of every lesson.
pub const QUESTION: &str = "question";
pub const ANSWER: &str = "answer";
pub const BREAK: &str = "break";

/// The highest speed of a `slow` screen and the lowest of a `brisk` one, as a power of two of real
/// time.
const STEADY: i32 = -4;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Screen {
    /// The last part of the keys of the screen's texts.
    pub name: &'static str,
    /// The step's actions that make up this screen's task.
    pub actions: Range<usize>,
    pub shows_logs: bool,
    pub(crate) shows_disks: bool,
    /// The limits of the automatic speed.
    pub speeds: RangeInclusive<i32>,
}

impl Screen {
    /// Reads a name and its options. `start` is the number of actions before the screen.
    fn new(line: &'static str, start: usize) -> Self {
        let mut words = line.split(' ');
        let name = words.next().unwrap_or_default();
        let has = |option: &str| words.clone().any(|word| word == option);
        let lowest = if has("brisk") { STEADY } else { i32::MIN };
        let highest = if has("slow") { STEADY } else { i32::MAX };
        Self {
            name,
            actions: start..start,
            shows_logs: has("logs"),
            shows_disks: has("disks"),
            speeds: lowest..=highest,
        }
    }

    /// Whether it follows the last step, and says nothing about the run.
    pub(crate) fn is_closing(&self) -> bool {
        [QUESTION, ANSWER, BREAK].contains(&self.name)
    }

    pub fn has_task(&self) -> bool {
        !self.actions.is_empty()
    }
}

/// The screens of each step in a lesson's file.
pub fn parse(source: &'static str) -> Vec<Vec<Screen>> {
    let mut steps: Vec<Vec<Screen>> = Vec::new();
    let (mut actions, mut is_marked) = (0, false);
    for (word, rest) in source.lines().filter_map(|line| line.split_once(' ')) {
        match (word, steps.last_mut()) {
            ("step", _) => {
                (actions, is_marked) = (0, false);
                steps.push(vec![Screen::new(rest, 0)]);
            }
            ("#:", Some(screens)) => {
                if !is_marked && actions == 0 {
                    screens.clear();
                }
                is_marked = true;
                screens.push(Screen::new(rest, actions));
            }
            ("do", Some(screens)) => {
                actions += 1;
                if let Some(screen) = screens.last_mut() {
                    screen.actions.end = actions;
                }
            }
            _ => {}
        }
    }
    if let Some(last) = steps.last_mut() {
        last.extend([QUESTION, ANSWER, BREAK].map(|name| Screen::new(name, actions)));
    }
    steps
}
