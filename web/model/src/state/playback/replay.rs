//! Executing a shared run up to its moment, in slices between frames.

use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::sim::SimAction;

use crate::shared_run::{OpenError, SharedRun};
use crate::state::{FRAME_EVENTS, Model, Notice, Run};

impl Model {
    /// The run up to the present moment, as a link has it.
    pub fn shared_run(&self) -> SharedRun {
        let mut shared = self.shared_run_without_hash();
        shared.hash = Some(self.digest());
        shared
    }

    /// Like `shared_run`, but without the hash, which requires reading the cluster's whole state.
    pub fn shared_run_without_hash(&self) -> SharedRun {
        let run = &self.run;
        SharedRun::new(
            (run.nodes, run.seed, run.name()),
            (run.start(), run.interventions()),
            (run.sim.now(), run.sim.events()),
            None,
            self.view_state(),
        )
    }

    pub fn open_run(&mut self, shared: SharedRun) {
        let mut run = match &shared.lesson {
            Some(name) => Run::of_lesson(name),
            None => Run::new(shared.nodes, shared.seed),
        };
        run.schedule(shared.interventions(run.start()));
        self.reset(run);
        self.leave_real_nodes();
        self.playback.start();
        self.playback.hold();
        // A file does not name its stage.
        self.stage.is_tree = shared.view_state.is_tree || self.scene().is_some();
        self.replay = Some(shared);
        self.changed();
    }

    /// Shows why a link or file was refused.
    pub fn refuse(&mut self, why: OpenError) {
        self.ui.notice = Some(Notice::BadLink(why));
        self.changed();
    }

    /// Executes a slice of the shared run.
    pub(crate) fn replay_on(&mut self) {
        let Some(replay) = &self.replay else {
            return;
        };
        let (target, event) = (Span(replay.at_us), replay.event);
        let arrived = self.run.advance_to(event, target, FRAME_EVENTS * 4);
        let part = self.run.now().0 * 1_000 / target.0.max(1);
        self.ui.notice = Some(Notice::Replaying(part as u32));
        if arrived {
            self.finish_replay()
        } else {
            self.changed()
        }
    }

    fn finish_replay(&mut self) {
        let Some(replay) = self.replay.take() else {
            return;
        };
        let ours = self.sim().digest();
        self.origin.opened_with = Some(self.run.interventions().len());
        self.ui.notice = match replay.hash {
            Some(theirs) if theirs != ours => Some(Notice::Differs {
                theirs,
                ours,
                core: replay.is_of_this_core(),
            }),
            _ => None,
        };
        for one in self.run.interventions() {
            match one.intervention {
                SimAction::Loss {
                    link: None,
                    per_mille,
                } => self.sliders.0 = per_mille,
                SimAction::Delay {
                    link: None, max, ..
                } => self.sliders.1 = max.as_ms() as u32,
                SimAction::Workload { ops_per_second } => self.sliders.2 = ops_per_second,
                _ => {}
            }
        }
        self.show_as(&replay.view_state);
        self.playback.leave_moment();
        self.await_point();
        self.after_change();
    }
}
