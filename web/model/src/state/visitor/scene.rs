//! Checks that a scene's headline agrees with what its clients are doing right now.

use otterkeeper_sim::recipe::{RecipeKind, RecipeStatus};

use super::truth::{Truth, numbers};
use crate::wording::client_name;

impl Truth<'_> {
    pub(super) fn check_scene_headline(&mut self, text: &str) {
        let sim = self.sim;
        let words = Vec::from_iter(
            text.split([' ', ',', '.', ':'])
                .filter(|word| !word.is_empty()),
        );
        let named = |name: &str| sim.callers().find(|id| client_name(*id) == name);
        let id = named(words[0]);
        let view = sim.clients().find(|view| Some(view.id) == id);
        let held = |kind| {
            let mut recipes = sim.statuses(view?.id);
            recipes.find_map(|recipe| match recipe.2 {
                RecipeStatus::Holding { token } if recipe.0 == kind => Some(token),
                _ => None,
            })
        };
        let input = id.and_then(|id| sim.application_input(id));
        let says = |words| text.contains(words);
        let is_true = if id.is_some() && says(" took ") {
            held(RecipeKind::Consumer).is_some() && input.is_some_and(|job| words.contains(&job))
        } else if says("is done with") {
            held(RecipeKind::Consumer).is_none()
        } else if says("got the lock") {
            held(RecipeKind::Lock).flatten().map(|token| token.0) == numbers(text).pop()
        } else if says("releases the lock") {
            held(RecipeKind::Lock).is_none()
        } else if says("became the master") {
            held(RecipeKind::Election).is_some()
        } else if says("still believes") {
            held(RecipeKind::Lock).is_some() && view.is_some_and(|view| view.paused)
        } else if says("Now using") {
            let mut users = words[3..].iter().map(|name| named(name));
            users.all(|id| id.and_then(|id| sim.application_input(id)) == Some(words[2]))
        } else if id.is_some() && says("was killed") {
            view.is_none()
        } else if id.is_some() && says("was frozen") {
            view.is_none_or(|view| view.paused)
        } else if says("cut off from the cluster") {
            id.is_some_and(|id| sim.is_client_cut(id))
        } else {
            // The other sentences tell of an event, and claim nothing about the present.
            return;
        };
        self.check(is_true, "a scene contradicts its headline", text);
    }
}
