//! Entering the sandbox, and keeping its runs while the visitor is elsewhere.

use core::mem::{replace, take};

use otterkeeper_sim::config::Flaw;
use otterkeeper_sim::sim::Property;
use otterkeeper_sim::sim::judge::Judgement;

use super::clients::console::Console;
use super::origin::Origin;
use super::playback::travel::UndoHistory;
use super::{Bookmark, Model, Run};
use crate::boards;
use crate::layout::Moved;
use crate::screens::BREAK;
use crate::view_state::Tab;
use crate::wording::markup;

/// A saved run of the visitor's, with its branches and interventions.
pub(super) struct KeptRun {
    run: Run,
    origin: Origin,
    undo: UndoHistory,
    console: Console,
    bookmarks: Vec<Bookmark>,
    sliders: (u32, u32, u32),
    moved: Moved,
    was_playing: bool,
}

impl Model {
    /// Goes back to the sandbox that every visit begins with.
    pub fn return_to_first_run(&mut self) {
        self.leave_course();
        if !self.origin.is_first_run || self.is_touched() {
            self.begin();
            self.origin.has_returned = true;
        }
    }

    /// Shows a scene or the raft, as the visitor has left it.
    pub(super) fn enter_sandbox(&mut self, tree: bool) {
        self.leave_course();
        let is_there = !self.origin.is_borrowed && self.scene().is_some() == tree;
        if !is_there && self.is_simulated() {
            self.set_run_aside();
            match (self.kept[usize::from(tree)].take(), boards::scenes().next()) {
                (Some(kept), _) => self.take_up(kept),
                (None, Some(first)) if tree => self.start_scene(first),
                (None, _) => {
                    self.begin();
                    self.origin.has_returned = true;
                }
            }
        }
        self.stage.is_tree = tree;
    }

    /// Keeps the visitor's own run for their return. The caller has to replace the run.
    pub(super) fn set_run_aside(&mut self) {
        if self.origin.is_borrowed || self.recorded.is_some() || self.replay.is_some() {
            return;
        }
        let is_scene = self.scene().is_some();
        let is_standard = is_scene || self.origin.is_first_run;
        let has_work = self.is_touched() || self.run.branches.len() > 1 || !is_standard;
        self.kept[usize::from(is_scene)] = has_work.then(|| KeptRun {
            run: replace(&mut self.run, Run::new(3, 1)),
            origin: self.origin.clone(),
            undo: take(&mut self.undo),
            console: take(&mut self.console),
            bookmarks: take(&mut self.bookmarks),
            sliders: self.sliders,
            moved: take(&mut self.stage.moved),
            was_playing: self.playback.playing,
        });
    }

    fn take_up(&mut self, kept: KeptRun) {
        self.reset(kept.run);
        (self.origin, self.undo, self.console) = (kept.origin, kept.undo, kept.console);
        (self.bookmarks, self.sliders, self.stage.moved) =
            (kept.bookmarks, kept.sliders, kept.moved);
        (self.playback.playing, self.playback.is_held) = (kept.was_playing, !kept.was_playing);
        self.await_point();
    }

    /// Ends the lesson, and keeps its exercise in sight. A lesson about a recipe continues in the
    /// scene of its name, whose clients are at work. Any other keeps its run and its stage.
    pub(super) fn take_to_sandbox(&mut self) {
        let (lesson, question) = (self.course.lesson.as_ref(), self.origin.note.clone());
        let text = lesson.map(|progress| self.words.get(&format!("{}-{BREAK}", progress.key())));
        let exercise = text.map(|text| markup::plain(&self.words, &text));
        let has_more = exercise.is_some() && !self.ui.more && !self.ui.embedded;
        let more = has_more.then(|| self.words.get("lesson-more-tools"));
        let name = lesson.map(|progress| progress.lesson.name.as_str());
        match boards::scenes().find(|scene| Some(scene.name()) == name) {
            Some(scene) => self.start_scene(scene),
            None => {
                (self.stage.is_tree, self.origin.is_borrowed) = (self.shows_tree(), false);
                self.leave_course();
                self.playback.start();
            }
        }
        let parts = [question, exercise, more].into_iter().flatten();
        self.origin.note = parts.reduce(|all, part| format!("{all} {part}"));
    }

    pub(super) fn leave_course(&mut self) {
        (
            self.course.lesson,
            self.course.attempt,
            self.course.learning,
        ) = (None, None, false);
        if self.ui.tab == Tab::Lesson {
            self.ui.tab = Tab::Story;
        }
    }

    /// The first guarantee that has broken in this run.
    pub fn broken_guarantee(&self) -> Option<Property> {
        let sim = Some(self.sim()).filter(|_| self.is_simulated())?;
        // The judgement lags behind, so it may be about a moment that has since been rewound.
        let has_no_order =
            matches!(self.judged.order, Judgement::Broken { at, .. } if at <= sim.now());
        let first = sim.counterexamples().first().map(|found| found.property);
        first.or(has_no_order.then_some(Property::Linearizable))
    }

    /// The bug that the nodes have, which the stage warns of.
    pub fn planted(&self) -> Option<Flaw> {
        let bug = self
            .sim()
            .settings()
            .planted
            .filter(|_| self.is_simulated())?;
        // The first screen and the first lesson show Raft as its paper has it, without PreVote.
        let is_meant = self.run.is_classic || self.course.lesson.is_some();
        (bug != Flaw::NoPreVote || !is_meant).then_some(bug)
    }
}
