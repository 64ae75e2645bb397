//! The moments at which time stops by itself: two leaders, and a scene's key moment.

use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::recipe::RecipeKind;
use otterkeeper_sim::sim::{ClientView, SimAction, TimedAction};

use crate::state::observed::last_move::MoveKind;
use crate::state::observed::majority::reached_by;
use crate::state::{Model, Outcome};

/// How long to wait for a move's key moment before the next move is suggested anyway.
const MAX_WAIT_US: f64 = 15_000_000.0;

impl Model {
    /// Makes time stop at a scene's key moment, or at two leaders if this moment is in a split with
    /// a write on each side, as *Split network* makes it. A link, a rewind or a redo can lead
    /// there.
    pub(crate) fn await_point(&mut self) {
        let done = self.run.interventions();
        let is_cut = |one: &&TimedAction| matches!(one.intervention, SimAction::Cut { .. });
        let is_staged = done.iter().rfind(is_cut).is_some_and(|cut| {
            let mut along = done.iter().filter(|one| one.time == cut.time);
            along.any(|one| matches!(one.intervention, SimAction::Client { .. }))
        });
        let has_point = is_staged || self.scene().is_some() && self.is_touched();
        self.playback.stops_at_point = has_point && !self.course.learning && !self.is_at_point();
    }

    pub(crate) fn stop_at_point(&mut self) {
        if self.playback.stops_at_point && !self.is_announcing() && self.is_at_point() {
            self.playback.stops_at_point = false;
            self.playback.hold();
        }
    }

    /// Whether the next move should be suggested although the last one has not reached its key
    /// moment. If a stop is certain to come, the page waits for it however long it takes.
    pub(crate) fn has_waited_in_vain(&self) -> bool {
        let is_sure = || self.has_stranded_leader() || self.awaits_successor();
        self.playback.waited_us >= MAX_WAIT_US && !(self.playback.stops_at_point && is_sure())
    }

    /// Whether a split has left a leader in the minority. It soon gets a rival, or steps down.
    fn has_stranded_leader(&self) -> bool {
        let (sim, last) = (self.sim(), self.last_move());
        let leads = |id| sim.node(id).is_some_and(|view| view.role() == Role::Leader);
        last.is_some_and(|last| last.kind == MoveKind::Split)
            && sim
                .nodes()
                .any(|id| leads(id) && !self.reaches_majority(id))
    }

    fn is_at_point(&self) -> bool {
        if self.scene().is_some() && self.shows_tree() {
            self.has_made_point() && !self.has_outdated_list()
        } else {
            self.is_climax()
        }
    }

    /// Whether a client that keeps the list of a group is about to learn of a change.
    pub(crate) fn has_outdated_list(&self) -> bool {
        let (cluster, tree) = (self.cluster(), self.newest_tree());
        let hears =
            |view: &ClientView| view.attached && !view.paused && !self.is_client_cut(view.id);
        let mut recipes = cluster
            .clients()
            .filter(hears)
            .flat_map(|view| cluster.recipes(view.id));
        recipes.any(|recipe| {
            let members = tree.map(|tree| tree.children(recipe.path).count());
            recipe.kind == RecipeKind::Group && members != Some(recipe.group.len())
        })
    }

    /// Whether there are two leaders, and the picture will not get better: the new one has
    /// confirmed a write that its whole side holds, or the old one is about to step down.
    pub(crate) fn is_climax(&self) -> bool {
        let cluster = self.cluster();
        // A visitor who has healed the network already does not want time to stop.
        let old = self.old_leader().filter(|_| self.islands().len() > 1);
        let Some(old) = old.and_then(|id| cluster.member(id)) else {
            return false;
        };
        let until_next = self.run.next_event().map(|next| next.since(cluster.now()));
        let is_due = old.election_timer.1 <= cluster.clock(old.id) + until_next.unwrap_or_default();
        // The first quorum check after a split may still count replies from before it.
        let steps_down = is_due && {
            let mut next = self.sim().clone();
            next.step_event();
            next.node(old.id)
                .is_none_or(|view| view.role() != Role::Leader)
        };
        let write = self.newest_write(self.leader().as_slice());
        let is_confirmed = write.is_some_and(|write| {
            let call = Some((format!("set {}", write.value), Outcome::Accepted));
            let mut side = self
                .leader()
                .into_iter()
                .flat_map(|id| reached_by(cluster, id));
            write.id.term > old.term
                && self
                    .guests()
                    .iter()
                    .any(|guest| self.last_call(guest.id) == call)
                && side.all(|id| self.held_by(id).as_ref() == Some(&write.value))
        });
        steps_down || is_confirmed
    }
}
