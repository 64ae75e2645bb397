//! The ways into the sandbox, and what may come along from a lesson.

use otterkeeper_sim::config::Flaw;
use otterkeeper_sim::sim::Property;
use otterkeeper_sim::sim::judge::Judgement;

use super::Model;
use crate::boards;
use crate::view_state::Tab;

impl Model {
    /// Goes back to the sandbox that every visit begins with.
    pub fn return_to_first_run(&mut self) {
        self.leave_course();
        if !self.origin.is_first_run || self.is_touched() {
            self.begin();
            self.origin.has_returned = true;
        }
    }

    /// Shows a scene, or the raft with the visitor's own run if there is one.
    pub(super) fn enter_sandbox(&mut self, tree: bool) {
        let is_borrowed = if self.scene().is_some() {
            !tree
        } else {
            self.course.learning && self.run.lesson.is_some()
        };
        if is_borrowed {
            self.return_to_first_run();
        }
        self.leave_course();
        self.stage.is_tree = tree;
        if self.shows_tree()
            && self.scene().is_none()
            && let Some(first) = boards::scenes().next()
        {
            self.open_scene(first.name());
        }
    }

    /// Ends the lesson, and plays on with its run and its stage.
    pub(super) fn take_to_sandbox(&mut self) {
        self.stage.is_tree = self.shows_tree();
        self.leave_course();
        self.playback.start();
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
        let first = sim.counterexamples().first().map(|it| it.property);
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
