//! An embedded lesson without its text, which presses its own button.

use super::Phase;
use crate::screens::Screen;
use crate::state::{Learn, Model};

/// For how long the outcome of a task is shown, in ms.
const PAUSE_MS: f64 = 2_000.0;

impl Model {
    /// Whether the figure is between two tasks. After the last one, its cluster simply runs on.
    pub(crate) fn is_between_tasks(&self) -> bool {
        let progress = self.course.lesson.as_ref().filter(|_| self.course.plays_on);
        progress.is_some_and(|progress| {
            let ahead = progress.screens[progress.step..].iter().flatten();
            match progress.phase() {
                Phase::Ready => true,
                Phase::Done => ahead.skip(progress.screen + 1).any(Screen::has_task),
                Phase::Running | Phase::Left => false,
            }
        })
    }

    /// Lets `ms` of wall time pass between two tasks.
    pub(crate) fn play_figure(&mut self, ms: f64) {
        while self.is_between_tasks()
            && let Some(progress) = &mut self.course.lesson
        {
            progress.shown_ms += ms;
            match progress.phase() {
                Phase::Ready => self.update_lesson(Learn::Show),
                _ if progress.screen().has_task() && progress.shown_ms < PAUSE_MS => return,
                _ => self.update_lesson(Learn::Next),
            }
        }
    }
}
