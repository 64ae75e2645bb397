//! An attempt at a challenge. It is played in turns: after each move, time runs for a fixed span
//! and stops. So the moves alone decide the run, not how fast they are clicked.

use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::scenario::Progress;
use otterkeeper_sim::sim::SimAction;

use super::goal::Goal;
use crate::boards::{self, Board};
use crate::state::lesson::conditions;
use crate::state::{Action, Intervene, Model, Travel};
use crate::wording::describe_event;

/// Replaces the list of moves in the address of a challenge's solution.
pub const SOLUTION: &str = "solution";
/// The maximum number of moves, which bounds the work of opening a link.
const MOVES: usize = 40;

pub struct Attempt {
    pub board: &'static Board,
    pub moves: Vec<String>,
    /// The button whose targets are offered.
    pub picked: Option<&'static str>,
    pub shows_hint: bool,
    /// Whether the page makes the moves.
    pub is_solution: bool,
    /// The goals that are left, the next one last.
    goals: Vec<Goal>,
    /// When the current move ends, and the condition that ends it earlier.
    turn: Option<(Span, Option<Progress>)>,
    /// The last event that the goals have observed.
    observed: u64,
}

impl Attempt {
    pub const fn is_solved(&self) -> bool {
        self.goals.is_empty()
    }

    pub const fn is_out_of_moves(&self) -> bool {
        self.moves.len() >= MOVES
    }

    pub const fn takes_moves(&self) -> bool {
        !self.is_solved() && !self.is_solution && !self.is_out_of_moves()
    }

    /// When the current move ends.
    pub fn deadline(&self) -> Option<Span> {
        self.turn.as_ref().map(|(end, _)| *end)
    }
}

impl Model {
    /// Starts a challenge and makes these moves, which dots separate. False if there is no such
    /// challenge, or if one of the moves is impossible.
    pub fn open_challenge(&mut self, name: &str, moves: &str) -> bool {
        let Some(board) = boards::challenges().find(|board| board.name() == name) else {
            return false;
        };
        self.set_run_aside();
        self.set_up(board);
        self.origin.is_borrowed = true;
        (self.course.learning, self.course.rules_first) = (true, board.is_rule());
        self.playback.playing = false;
        let is_solution = moves == SOLUTION;
        self.course.attempt = Some(Attempt {
            board,
            moves: Vec::new(),
            picked: None,
            shows_hint: false,
            is_solution,
            goals: board.lesson.steps.iter().rev().map(Goal::of).collect(),
            turn: None,
            observed: self.events(),
        });
        let is_valid = if is_solution {
            self.begin_turn(board.solution[0])
        } else {
            // Somebody else's moves set no record.
            let records = self.course.finished.clone();
            let is_valid = moves.split_terminator('.').all(|id| self.make_move(id));
            self.finish_turn();
            self.course.finished = records;
            self.run.take_lost();
            is_valid
        };
        self.after_change();
        is_valid
    }

    pub(super) fn make_move(&mut self, id: &str) -> bool {
        self.finish_turn();
        self.course
            .attempt
            .as_ref()
            .is_some_and(Attempt::takes_moves)
            && self.begin_turn(id)
    }

    fn begin_turn(&mut self, id: &str) -> bool {
        let Some((button, attempt)) = self.press(id).zip(self.course.attempt.as_mut()) else {
            return false;
        };
        attempt.moves.push(id.to_owned());
        let until = button.until.map(|condition| conditions([condition]));
        attempt.turn = Some((self.run.now() + button.span, until));
        self.playback.playing = true;
        self.judge_attempt();
        true
    }

    /// Skips to the end of the current move.
    pub(super) fn finish_turn(&mut self) {
        while let Some(end) = self.course.attempt.as_ref().and_then(Attempt::deadline) {
            self.run.step_until(end);
            self.judge_attempt();
        }
    }

    /// Ends the current move if its time is up, or if it has solved the challenge.
    pub(crate) fn judge_attempt(&mut self) {
        let run = &self.run;
        let Some(attempt) = &mut self.course.attempt else {
            return;
        };
        let (Some((end, until)), Some(goal)) = (&mut attempt.turn, attempt.goals.last_mut()) else {
            return;
        };
        for event in run.journal_after(attempt.observed) {
            goal.observe(event);
            until.iter_mut().for_each(|until| until.count(event));
        }
        attempt.observed = run.events();
        let has_ended =
            run.has_reached(*end) || until.as_ref().is_some_and(|until| until.is_done(&run.sim));
        if goal.is_reached(&run.sim, has_ended) {
            attempt.goals.pop();
        }
        if !has_ended && !attempt.is_solved() {
            return;
        }
        (attempt.turn, self.playback.playing) = (None, false);
        let (board, count) = (attempt.board, attempt.moves.len());
        if attempt.is_solution {
            if let Some(next) = board.solution.get(count) {
                self.begin_turn(next);
            }
        } else if attempt.is_solved() {
            self.course.record(board.score_key(), count as u64);
        }
    }

    /// Why the last move made no progress, if the stage does not make that obvious.
    pub fn setback(&self) -> Option<String> {
        let attempt = self.course.attempt.as_ref()?;
        if attempt.moves.is_empty() || attempt.turn.is_some() || attempt.is_solved() {
            return None;
        }
        let is_reached = |line: &&str| {
            let mut all = conditions(line.split(';'));
            self.run.journal().iter().for_each(|event| all.count(event));
            all.is_done(self.sim())
        };
        if attempt.board.dead_ends.iter().any(is_reached) {
            return Some(self.words.get("challenge-dead-end"));
        }
        let last = self.run.interventions().last()?;
        let has_lost =
            matches!(last.intervention, SimAction::Campaign(id) if self.leader() != Some(id));
        let mut refusal = conditions(["seen * refuses * its"]);
        let event = self.run.journal_after(last.event).iter().find(|event| {
            refusal.count(event);
            has_lost && refusal.is_done(self.sim())
        })?;
        Some(describe_event(&self.words, event))
    }

    /// Handles an action on the run during a challenge, which allows nothing but its own moves.
    pub(crate) fn referee(&mut self, action: Action) {
        let Some(attempt) = &self.course.attempt else {
            return;
        };
        match action {
            Action::Travel(Travel::Undo) => {
                let (board, picked) = (attempt.board, attempt.picked);
                let kept = attempt.moves[..attempt.moves.len().saturating_sub(1)].join(".");
                self.open_challenge(board.name(), &kept);
                self.course
                    .attempt
                    .iter_mut()
                    .for_each(|attempt| attempt.picked = picked);
            }
            Action::Travel(speed @ (Travel::Speed(_) | Travel::Pace(_))) => {
                self.update_travel(speed)
            }
            Action::Travel(Travel::TogglePlay) => {
                self.playback.playing = !self.playback.playing && attempt.turn.is_some();
            }
            // Keys and strokes count as the moves that they amount to.
            Action::Intervene(
                action @ (Intervene::KillOrRestart
                | Intervene::PauseOrResume
                | Intervene::IsolateOrRejoin
                | Intervene::Campaign
                | Intervene::HealAll
                | Intervene::Cut(_)),
            ) => {
                let wanted = self.interventions(action);
                for choice in self.choices() {
                    let meant = self.meant(choice.script.split(';').next().unwrap_or_default());
                    if !meant.is_empty() && meant.iter().all(|line| wanted.contains(line)) {
                        self.make_move(&choice.id);
                    }
                }
            }
            _ => {}
        }
    }
}
