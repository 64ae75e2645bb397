//! Which of a scene's buttons to highlight, and when.

use otterkeeper_sim::recipe::{RecipeCommand, RecipeKind};
use otterkeeper_sim::sim::{ClientId, ClientView, SimAction};

use super::{POINTS, holds};
use crate::state::{Model, together};

/// The znode that the servers of the configuration scene follow.
const SETTING: &str = "/config/rules";
/// The recipes whose handover to another client is a scene's key moment.
const INHERITED: [RecipeKind; 2] = [RecipeKind::Consumer, RecipeKind::Election];

impl Model {
    /// The button to highlight: one of the scene's own, or `heal`. There is none while the last
    /// move is still taking effect.
    pub fn suggestion(&self) -> Option<&'static str> {
        let next = self.next_in_scene()?;
        (self.has_waited_in_vain() || !self.is_taking_effect()).then_some(next)
    }

    /// Whether a worker or a master has been lost, and another client is there to take over.
    pub(crate) fn awaits_successor(&self) -> bool {
        let sim = self.sim();
        let is_heir = |view: ClientView| {
            let mut recipes = sim.statuses(view.id);
            view.attached
                && !view.paused
                && !sim.is_client_cut(view.id)
                && recipes.any(|recipe| INHERITED.contains(&recipe.0))
        };
        self.aftermath_of_move().1.is_some()
            && self.working_leader().is_some()
            && sim.clients().any(is_heir)
    }

    /// The button that leads towards the scene's key moment.
    pub(super) fn next_in_scene(&self) -> Option<&'static str> {
        let scene = self.scene().filter(|_| self.shows_tree())?;
        let last = &self.run.interventions().last()?.intervention;
        let is_broken = !self.repairs().is_empty();
        let has_added = matches!(last, SimAction::Recipe { .. }) && self.is_touched();
        Some(match scene.name() {
            _ if is_broken && self.leader().is_none() => "heal",
            "configuration" if matches!(last, SimAction::CutClient(_)) => "publish",
            "lock" if !self.meant("asleep /lock resume").is_empty() => "store-late",
            _ if is_broken => "heal",
            "queue" if has_added => "kill-worker",
            "queue" => "put",
            "configuration" if has_added => "cut-server",
            "configuration" => "publish",
            "membership" => "kill-master",
            _ => "freeze-holder",
        })
    }

    /// Whether the next move would cancel or hide what the last one is about to show.
    fn is_taking_effect(&self) -> bool {
        let Some(last) = self.last_move() else {
            return false;
        };
        let sim = self.sim();
        if self.working_leader().is_none() {
            return 2 * together(sim).len() > self.voters().len();
        }
        let has_happened = |keys: &[&str]| {
            let events = self.run.journal_after(last.event).iter();
            let mut happenings = events.filter_map(|event| self.happening(event));
            happenings.any(|happening| keys.contains(&happening.key))
        };
        let held =
            |id, kinds: &[RecipeKind]| kinds.iter().any(|kind| holds(&last.before, id, *kind));
        let is_reachable = |view: &ClientView| !view.paused && !sim.is_client_cut(view.id);
        let mut reachable = sim.clients().filter(is_reachable);
        match last.last {
            SimAction::PauseClient(id) if held(id, &[RecipeKind::Lock]) => {
                self.stale_holder().is_none()
            }
            SimAction::ResumeClient(id) if held(id, &[RecipeKind::Lock]) => {
                !has_happened(&["app-rejected", "app-locked"])
            }
            SimAction::KillClient(id) | SimAction::PauseClient(id) | SimAction::CutClient(id) => {
                if held(id, &INHERITED) {
                    !has_happened(&POINTS) || self.has_outdated_list()
                } else {
                    held(id, &[RecipeKind::Lock]) && !has_happened(&["app-locked"])
                }
            }
            SimAction::Recipe {
                command: RecipeCommand::Put { .. },
                ..
            } => !has_happened(&["app-added"]),
            SimAction::Recipe { .. } if !has_happened(&["app-uses"]) => true,
            _ => reachable.any(|view| !view.attached || self.has_old_settings(view.id)),
        }
    }

    fn has_old_settings(&self, id: ClientId) -> bool {
        let stored = self
            .newest_tree()
            .and_then(|tree| tree.get(SETTING)?.data());
        let used = self.sim().application_input(id).map(str::as_bytes);
        used.zip(stored)
            .is_some_and(|(used, stored)| used != stored)
    }
}
