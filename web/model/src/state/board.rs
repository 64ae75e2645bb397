//! Playing a scene or a challenge by its buttons.

pub(super) mod attempt;
mod goal;
#[cfg(test)]
mod scene_tests;
#[cfg(test)]
mod tests;

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::recipe::{RecipeCommand, RecipeKind};
use otterkeeper_sim::request::Request;
use otterkeeper_sim::sim::{ClientId, SimAction};

use super::origin::OPENING;
use super::{Game, Model, Run};
use crate::boards::{self, Board, Button};
use crate::wording::client_name;

/// How far a press in a scene may skip ahead: more than a session takes to expire.
const TIMEOUT: Span = Span::from_ms(8_000);

/// A button, with one of its targets if it has any.
pub struct Choice {
    pub button: &'static Button,
    /// The name in links and solutions, such as `cut-1-2`.
    pub id: String,
    /// The target as the page names it, or empty.
    pub target: String,
    pub nodes: Vec<NodeId>,
    pub client: Option<ClientId>,
    pub is_possible: bool,
    script: String,
}

impl Model {
    pub(super) fn update_game(&mut self, action: Game) {
        self.focus.set(None);
        match (action, &mut self.course.attempt) {
            (Game::Scene(name), _) => {
                self.open_scene(&name);
            }
            (Game::Challenge(name), _) => {
                self.open_challenge(&name, "");
            }
            (Game::Press(id), Some(_)) => {
                self.make_move(&id);
            }
            (Game::Press(id), None) => {
                self.skip_to_cue(&id);
                self.press(&id);
            }
            (Game::Pick(button), Some(attempt)) => attempt.picked = Some(button),
            (Game::ToggleHint, Some(attempt)) => attempt.shows_hint = !attempt.shows_hint,
            (Game::Pick(_) | Game::ToggleHint, None) => {}
        }
    }

    /// The scene that this run belongs to.
    pub fn scene(&self) -> Option<&'static Board> {
        let name = self.run.lesson.as_deref().filter(|_| self.is_simulated())?;
        let board = boards::scenes().find(|board| board.key() == name)?;
        // Links from before 0.1.4 have a scene's cluster, but no application that its buttons fit.
        let mut setup = self
            .run
            .current()
            .interventions
            .iter()
            .take(board.setup_len());
        setup
            .any(|step| matches!(step.intervention, SimAction::Loop { .. }))
            .then_some(board)
    }

    /// Starts a scene. False if there is none of this name.
    pub fn open_scene(&mut self, name: &str) -> bool {
        let Some(board) = boards::scenes().find(|board| board.name() == name) else {
            return false;
        };
        self.set_run_aside();
        self.start_scene(board);
        self.after_change();
        true
    }

    pub(super) fn start_scene(&mut self, board: &Board) {
        self.set_up(board);
        self.stage.is_tree = true;
        self.playback.start();
    }

    fn set_up(&mut self, board: &Board) {
        self.reset(Run::of_lesson(board.key()));
        self.do_at_once(&board.lesson.scenes[0].begin, 0);
        self.run.take_lost();
    }

    /// How many interventions set up the scene or the first screen.
    pub(super) fn setup_len(&self) -> usize {
        let opening = if self.run.is_classic { OPENING } else { 0 };
        self.scene().map_or(opening, Board::setup_len)
    }

    /// Keeps a rewind out of the setup, where an action would lose the application.
    pub(super) fn skip_setup(&mut self) {
        let setup = self.setup_len().min(self.run.current().interventions.len());
        while self.run.interventions().len() < setup && self.run.step() {}
    }

    /// Whether the run has interventions beyond its setup.
    pub fn is_touched(&self) -> bool {
        self.run.interventions().len() > self.setup_len()
    }

    /// All that the buttons of the challenge or the scene offer.
    pub fn choices(&self) -> Vec<Choice> {
        let mut choices = self.all_choices();
        choices.retain(|choice| !choice.button.is_retired);
        choices
    }

    fn all_choices(&self) -> Vec<Choice> {
        let attempt = self.course.attempt.as_ref();
        let board = attempt
            .map(|attempt| attempt.board)
            .or_else(|| self.scene());
        let (sim, mut choices) = (self.sim(), Vec::new());
        for button in board.into_iter().flat_map(|board| &board.buttons) {
            let mut offer = |variable: &str, target: String, nodes, client| {
                if !button.script.contains(variable) {
                    return;
                }
                let word = target.to_ascii_lowercase();
                let script = button.script.replace(variable, &word.replace('-', " "));
                let is_possible = script.split(';').take(1).any(|line| self.is_possible(line));
                let id = format!("{}-{word}", button.name);
                choices.push(Choice {
                    button,
                    id,
                    target,
                    nodes,
                    client,
                    is_possible,
                    script,
                });
            };
            for a in sim.nodes() {
                offer("$node", a.to_string(), vec![a], None);
                for b in sim.nodes().filter(|b| *b > a) {
                    offer("$link", format!("{a}-{b}"), vec![a, b], None);
                }
            }
            for client in sim.callers() {
                offer("$client", client_name(client), Vec::new(), Some(client));
            }
            if choices
                .last()
                .is_none_or(|last| last.button.name != button.name)
            {
                let script = button.script;
                choices.push(Choice {
                    button,
                    id: button.name.to_owned(),
                    target: String::new(),
                    nodes: Vec::new(),
                    client: None,
                    is_possible: script.is_empty()
                        || self.has_candidate(script)
                        || script.split(';').any(|line| self.is_possible(line)),
                    script: script.to_owned(),
                });
            }
        }
        choices
    }

    /// Whether a script targets the holder of a recipe, and a running client could become that
    /// holder.
    fn has_candidate(&self, script: &str) -> bool {
        let running = self
            .sim()
            .clients()
            .filter(|client| client.attached && !client.paused);
        let mut recipes = running.flat_map(|client| self.sim().statuses(client.id));
        recipes.any(|(kind, path, _)| {
            kind != RecipeKind::Producer && script.starts_with(&format!("awake {path} "))
        })
    }

    /// Skips ahead if a press in a scene comes too early: during a handover, or before the lock of
    /// a frozen holder has moved on.
    fn skip_to_cue(&mut self, id: &str) {
        let Some(choice) = self.possible(id) else {
            return;
        };
        let is_early = |model: &Self| match model.meant(&choice.script)[..] {
            [] => true,
            [SimAction::ResumeClient(_)] => model.stale_holder().is_none(),
            _ => false,
        };
        let end = self.run.now() + TIMEOUT;
        while is_early(self) && self.run.now() < end && self.run.step() {}
    }

    fn possible(&self, id: &str) -> Option<Choice> {
        let mut choices = self.all_choices().into_iter();
        choices.find(|choice| choice.id == id && choice.is_possible)
    }

    /// Runs the script of a choice, and returns its button, unless that is impossible now.
    fn press(&mut self, id: &str) -> Option<&'static Button> {
        let choice = self.possible(id)?;
        for line in choice.script.split(';') {
            let done = self.run.interventions().iter();
            let count = done.filter(|one| carries_value(&one.intervention)).count() + 1;
            let line = line.replace("$count", &count.to_string());
            if self.is_possible(&line) {
                self.act(self.meant(&line));
            }
        }
        Some(choice.button)
    }

    /// Whether a script line would change anything.
    fn is_possible(&self, line: &str) -> bool {
        let sim = self.sim();
        let is_frozen = |id: ClientId| {
            sim.clients()
                .find(|client| client.id == id)
                .map(|client| client.paused)
        };
        let is_rule = self
            .course
            .attempt
            .as_ref()
            .is_some_and(|attempt| attempt.board.is_rule());
        self.meant(line)
            .iter()
            .any(|intervention| match *intervention {
                SimAction::Kill(id) => sim.node(id).is_some(),
                SimAction::Restart(id) => sim.node(id).is_none(),
                SimAction::Pause(id) | SimAction::Campaign(id) => {
                    sim.node(id).is_some() && !sim.is_paused(id)
                }
                SimAction::Isolate(id) => !sim.is_isolated(id),
                SimAction::Rejoin(id) => sim.is_isolated(id),
                SimAction::Cut { from, to } => sim.link(from, to).up,
                SimAction::HealAll => self.repairs() == [SimAction::HealAll],
                SimAction::CutClient(client) => !sim.is_client_cut(client),
                SimAction::PauseClient(client) => is_frozen(client) == Some(false),
                SimAction::ResumeClient(client) => is_frozen(client) == Some(true),
                // A client that has lost its connection does not use its lock.
                SimAction::Store { client, .. } => {
                    sim.tokens(client).next().is_some()
                        && sim.clients().any(|view| view.id == client && view.attached)
                }
                // Two writes of one value could not be told apart in the picture of the damage.
                SimAction::Client {
                    request: Request::Write(_),
                    ..
                } if is_rule => sim
                    .actions()
                    .all(|action| action.intervention != *intervention),
                SimAction::KillClient(client)
                | SimAction::Client { client, .. }
                | SimAction::Recipe { client, .. } => is_frozen(client).is_some(),
                _ => true,
            })
    }
}

const fn carries_value(intervention: &SimAction) -> bool {
    matches!(
        intervention,
        SimAction::Store { .. }
            | SimAction::Client {
                request: Request::Write(_),
                ..
            }
            | SimAction::Recipe {
                command: RecipeCommand::Put { .. } | RecipeCommand::Change { .. },
                ..
            }
    )
}
