//! Where the visitor is in *Learn*, and what they have finished.

use std::collections::BTreeMap;

use otterkeeper_sim::base::time::Span;

use super::{LessonProgress, Phase};
use crate::boards;
use crate::state::Attempt;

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
    /// Whether lessons play by themselves, because no text waits for a reader.
    pub plays_on: bool,
}

impl Course {
    pub(super) fn show_list(&mut self, rules_first: bool) {
        (self.lesson, self.attempt) = (None, None);
        (self.learning, self.rules_first) = (true, rules_first);
    }

    /// Whether the page lists the lessons instead of showing a cluster.
    pub const fn shows_list(&self) -> bool {
        self.learning && self.lesson.is_none() && self.attempt.is_none()
    }

    /// Adds an entry of [`finished`](Self::finished), which may come from another tab.
    pub fn record(&mut self, key: String, value: u64) {
        let is_score = boards::challenges().any(|board| board.score_key() == key);
        let known = self.finished.entry(key).or_insert(value);
        *known = if is_score {
            value.min(*known)
        } else {
            value | *known
        };
    }

    /// Whether the visitor has ever done a step of the present lesson.
    pub fn has_finished(&self, step: usize) -> bool {
        let steps = self
            .lesson
            .as_ref()
            .and_then(|progress| self.finished.get(&progress.key()));
        steps.is_some_and(|bits| bits >> step & 1 == 1)
    }

    /// The time that the task or the move in progress waits for.
    pub(crate) fn deadline(&self) -> Option<Span> {
        let running = self
            .lesson
            .as_ref()
            .filter(|progress| progress.phase() == Phase::Running);
        let of_task = running.and_then(|progress| progress.script.awaited_time());
        of_task.or_else(|| self.attempt.as_ref()?.deadline())
    }
}
