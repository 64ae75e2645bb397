//! The story of a scene: what has just happened to its application.

mod happening;
mod suggestion;

use std::rc::Rc;

use otterkeeper_sim::base::time::{Span, Time};
use otterkeeper_sim::recipe::{RecipeCommand, RecipeKind, RecipeStatus};
use otterkeeper_sim::sim::{ClientId, Sim, SimAction, SimEvent};

use self::happening::Happening;
use super::narration::Narration;
use crate::state::Model;
use crate::wording::client_name;

/// For how long the events after a move count as its consequences.
const AFTERMATH: Span = Span::from_ms(12_000);
/// The events that must not push those consequences out of the headline.
const ROUTINE: [&str; 4] = ["app-added", "app-took", "app-locked", "app-connected"];
/// The moves that are news only until the application does something.
const ASIDES: [&str; 4] = ["app-woken", "app-restarted", "app-relinked", "app-node"];
/// The key moments that the scenes lead up to. Time stops at the first one after a move.
const POINTS: [&str; 4] = ["app-retook", "app-caught-up", "app-master", "app-rejected"];

impl Model {
    /// The headline of a scene and the line below it.
    pub(super) fn application_news(&self) -> Option<Narration> {
        let next = self.next_in_scene()?;
        let stale = self.stale_holder().map(|id| Happening {
            key: "app-believes",
            client: Some(id),
            who: client_name(id),
            what: String::new(),
        });
        let mut journal = self.run.journal().iter().rev();
        let latest = stale
            .or_else(|| self.consequence())
            .or_else(|| journal.find_map(|event| self.happening(event)))?;
        let key = self.outdated(&latest).unwrap_or(latest.key);
        let detail = match key {
            "app-killed" | "app-frozen" | "app-cut" | "app-expired" => "app-silent-why".into(),
            "app-master" if self.has_frozen_master() => "app-two-masters".into(),
            "app-elected" | "app-believes" => format!("{key}-what"),
            _ if POINTS.contains(&key) && self.is_touched() => format!("{key}-what"),
            _ if next == "heal" => "app-try-heal".into(),
            _ => format!("move-{next}-what"),
        };
        let names = args![who = latest.who, what = latest.what];
        Some(Narration {
            until: self.aftermath_of_move().1,
            ..Narration::new(self.words.with(key, &names), self.words.get(&detail))
        })
    }

    /// Whether the last move has led to one of the scenes' key moments.
    pub(crate) fn has_made_point(&self) -> bool {
        let events = self.aftermath_of_move().0.iter();
        let mut happenings = events.filter_map(|event| self.happening(event));
        happenings.any(|happening| POINTS.contains(&happening.key))
    }

    /// The journal from the visitor's last move to the end of its consequences, and that end if it
    /// is still to come. Adding a job does not count: the application does that all the time.
    fn aftermath_of_move(&self) -> (&[Rc<SimEvent>], Option<Time>) {
        let setup = self.scene().map_or(0, |scene| scene.setup_len());
        let mut moves = self.run.interventions().iter().skip(setup);
        let Some(last) = moves.rfind(|one| !is_put(&one.intervention)) else {
            return (&[], None);
        };
        let (journal, end) = (self.run.journal_after(last.event), last.time + AFTERMATH);
        let count = journal.partition_point(|event| event.time < end);
        (&journal[..count], (self.sim().now() < end).then_some(end))
    }

    /// The latest effect of the last move, until its key moment is reached.
    fn consequence(&self) -> Option<Happening> {
        let (events, end) = self.aftermath_of_move();
        if end.is_none() || self.has_made_point() || self.has_added_job() {
            return None;
        }
        let mut happenings = events.iter().filter_map(|event| self.happening(event));
        happenings
            .rfind(|happening| !ROUTINE.contains(&happening.key))
            .filter(|happening| !ASIDES.contains(&happening.key))
    }

    pub(crate) fn has_added_job(&self) -> bool {
        let last = self.run.interventions().last();
        last.is_some_and(|one| is_put(&one.intervention))
    }

    /// The key of the sentence that replaces this one, if the stage no longer shows what it says.
    fn outdated(&self, happening: &Happening) -> Option<&'static str> {
        let (kind, key) = match happening.key {
            "app-took" | "app-retook" => (RecipeKind::Consumer, "app-done"),
            "app-locked" => (RecipeKind::Lock, "app-unlocked"),
            _ => return None,
        };
        (!holds(self.sim(), happening.client?, kind)).then_some(key)
    }

    /// A frozen client that believes it holds the lock, although a later holder has written.
    pub(crate) fn stale_holder(&self) -> Option<ClientId> {
        let highest = self.cluster().stores().next()?.1.greatest();
        let is_stale =
            |status| matches!(status, RecipeStatus::Holding { token: Some(own) } if own < highest);
        let mut frozen = self
            .sim()
            .clients()
            .filter(|client| client.paused)
            .map(|client| client.id);
        frozen.find(|id| self.sim().statuses(*id).any(|recipe| is_stale(recipe.2)))
    }

    fn has_frozen_master(&self) -> bool {
        let frozen = self.sim().clients().filter(|client| client.paused);
        let mut recipes = frozen.flat_map(|client| self.sim().statuses(client.id));
        recipes.any(|recipe| {
            matches!(
                recipe,
                (RecipeKind::Election, _, RecipeStatus::Holding { .. })
            )
        })
    }
}

fn holds(sim: &Sim, id: ClientId, kind: RecipeKind) -> bool {
    let mut recipes = sim.statuses(id);
    recipes.any(|recipe| recipe.0 == kind && matches!(recipe.2, RecipeStatus::Holding { .. }))
}

const fn is_put(action: &SimAction) -> bool {
    matches!(
        action,
        SimAction::Recipe {
            command: RecipeCommand::Put { .. },
            ..
        }
    )
}
