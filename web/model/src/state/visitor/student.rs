//! Random students do the lessons' tasks by hand: as asked, early, twice or on another node, and
//! they press *Play* anywhere. Every text must then hold, and every lesson must come to its end.

use std::collections::BTreeMap;

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::base::rng::Rng;
use otterkeeper_sim::scenario::{Lesson, Order};
use otterkeeper_sim::sim::SimAction;

use super::statements::{is_true, picture, progress, statements};
use super::{Findings, pick, visitors};
use crate::clusters::{lessons, screens_of};
use crate::command::value_of;
use crate::i18n::Lang;
use crate::screens::BREAK;
use crate::state::{Action, Client, Intervene, Learn, Model, Phase, Travel, Ui};

const FRAME_MS: u64 = 100;
/// For how long a task may run without a change in the picture, and in all.
const STILL_MS: u64 = 4_000;
const RUNNING_MS: u64 = 20_000;
/// More moves than a student needs for any lesson.
const MOVES: usize = 400;

/// A click on an otter, if it takes one, and then on a button.
type Gesture = (Option<NodeId>, Action);

struct Student<'a> {
    model: Model,
    rng: Rng,
    findings: &'a mut Findings,
    statements: BTreeMap<&'static str, &'static str>,
    /// For each screen, the event at which its task began, or else the task before it.
    began: BTreeMap<String, u64>,
    moves: Vec<String>,
}

impl Student<'_> {
    fn phase(&self) -> Phase {
        progress(&self.model).phase()
    }

    fn complain(&mut self, kind: &str, claim: &str) {
        let recent = &self.moves[self.moves.len().saturating_sub(6)..];
        let address = progress(&self.model).address();
        self.findings.add(
            &self.model,
            kind,
            &format!("{address}: {claim} after {recent:?}"),
        );
    }

    fn press(&mut self, action: impl Into<Action>) {
        let action = action.into();
        let since = self.began.get(&progress(&self.model).screen_key()).copied();
        let turns_page = matches!(action, Action::Learn(_));
        self.moves.push(format!("{action:?}"));
        self.model.update(action);
        let key = progress(&self.model).screen_key();
        if turns_page && self.phase() == Phase::Ready {
            self.began.insert(key, self.model.events());
        } else {
            self.began.entry(key).or_insert(since.unwrap_or(0));
        }
        self.read();
    }

    fn make(&mut self, (node, action): Gesture) {
        if node.is_some() {
            self.press(Ui::Menu(node));
        }
        self.press(action);
    }

    /// Checks the screen's text, unless a task is running or the student has left the path.
    fn read(&mut self) {
        if matches!(self.phase(), Phase::Running | Phase::Left) {
            return;
        }
        let (here, words) = (progress(&self.model), &self.model.words);
        let key = here.text_key();
        let text = here.text(words, &key) + &here.text(words, &format!("{key}-task"));
        let since = self.began.get(&here.screen_key()).copied().unwrap_or(0);
        if text.contains('\u{2026}') {
            self.complain("a text has a blank", &text);
        }
        let stated = self.statements.get(&key["lesson-".len()..]).copied();
        for statement in stated.into_iter().flat_map(|all| all.split("; ")) {
            // Messages lose their labels while time runs fast.
            let is_hidden = self.model.playback.playing && statement.starts_with("shows message");
            if !is_hidden && !is_true(&self.model, statement, since) {
                self.complain(&format!("{key} is false"), statement);
            }
        }
    }

    fn wait(&mut self, ms: u64) {
        for _ in 0..ms / FRAME_MS {
            self.model.frame(FRAME_MS as f64);
            self.read();
        }
    }

    /// Watches a running task to its end.
    fn watch(&mut self) {
        let look = |model: &Model| (picture(model), model.run.journal().len());
        let (mut seen, mut still_ms) = (look(&self.model), 0);
        for _ in 0..RUNNING_MS / FRAME_MS {
            if self.phase() != Phase::Running {
                return;
            }
            self.wait(FRAME_MS);
            // Rings drain in an election, and heartbeats are what a slow screen is about.
            let is_election = !self.model.shows_tree() && self.model.ballot().is_some();
            let is_watched = is_election || *progress(&self.model).screen().speeds.end() < 0;
            let now = look(&self.model);
            still_ms = if now == seen && !is_watched {
                still_ms + FRAME_MS
            } else {
                0
            };
            seen = now;
            if still_ms == STILL_MS {
                let key = progress(&self.model).screen_key();
                self.complain(&format!("{key} runs without visible progress"), "");
            }
        }
        self.complain("a task runs on and on", "");
        self.press(Learn::Again);
    }

    /// The gestures that perform the task of this screen, or of the next screen that has a task.
    fn gestures(&self, is_early: bool) -> Vec<Gesture> {
        let here = progress(&self.model);
        let screens = screens_of(&here.lesson).into_iter().enumerate();
        let screens = screens.flat_map(|(step, all)| all.into_iter().map(move |one| (step, one)));
        let mut ahead = screens
            .skip_while(|(step, screen)| (*step, screen) != (here.step, here.screen()))
            .skip(usize::from(is_early));
        let task = ahead.find(|(_, screen)| screen.has_task() || !is_early);
        let orders = task.map(|(step, screen)| &here.lesson.steps[step].actions[screen.actions]);
        let meant = orders
            .into_iter()
            .flatten()
            .filter_map(|order| match order {
                Order::Do(line) => self.model.meant(line).into_iter().next(),
                _ => None,
            });
        let mut gestures = Vec::from_iter(meant.filter_map(|action| gesture(&self.model, &action)));
        // Two lines can mean the same node until the first one has run.
        gestures.dedup_by(|a, b| a == b && a.0.is_some());
        gestures
    }

    fn is_for_two(&self) -> bool {
        ["lesson-majority-two", "lesson-split-vote-tie"]
            .contains(&&*progress(&self.model).screen_key())
    }

    fn do_by_hand(&mut self) {
        let gestures = self.gestures(false);
        if gestures.is_empty() {
            return self.press(Learn::Show);
        }
        let first = pick(&mut self.rng, gestures.clone());
        self.make(first.clone());
        if self.is_for_two() && self.phase() == Phase::Ready {
            let second = self
                .gestures(false)
                .into_iter()
                .find(|other| *other != first);
            self.make(second.unwrap());
        }
        if self.phase() != Phase::Running || !self.model.playback.playing {
            self.complain("the named action does not start the task", "");
        }
        if self.rng.chance(300) {
            let again = pick(&mut self.rng, gestures);
            self.make(again);
        }
    }

    fn do_something_else(&mut self, is_early: bool) {
        let gestures = self.gestures(is_early);
        if gestures.is_empty() {
            return;
        }
        let (node, action) = pick(&mut self.rng, gestures);
        let other = pick(&mut self.rng, self.model.sim().nodes());
        let done = self.model.run.interventions().len();
        self.make((node.map(|node| if is_early { node } else { other }), action));
        let has_acted = self.model.run.interventions().len() > done;
        if has_acted && self.is_for_two() && self.phase() == Phase::Ready {
            self.press(Learn::Show);
        }
        if has_acted && !matches!(self.phase(), Phase::Running | Phase::Left) {
            self.complain("the student leaves the lesson unnoticed", "");
        }
    }

    fn make_a_move(&mut self) {
        match (self.phase(), self.rng.below(20)) {
            (Phase::Running, _) if self.model.playback.playing => self.watch(),
            (Phase::Running, _) => self.press(Learn::Show),
            (Phase::Left, _) => {
                self.wait(1_000);
                self.press(Learn::Return);
                if self.phase() == Phase::Left {
                    self.complain("there is no way back", "");
                }
            }
            (_, 0..3) => {
                self.press(Travel::Play(true));
                let ms = pick(&mut self.rng, [300, 2_000, 6_000]);
                self.wait(ms);
            }
            (_, 3..5) => self.do_something_else(true),
            (_, 5) => self.press(Learn::Back),
            (Phase::Ready, 6..11) => self.do_something_else(false),
            (Phase::Ready, _) => self.do_by_hand(),
            (Phase::Done, _) => self.press(Learn::Next),
        }
    }
}

/// How the page's menus, buttons and keys make an intervention, if they can.
fn gesture(model: &Model, action: &SimAction) -> Option<Gesture> {
    let of_node = |node: NodeId, action: Intervene| (Some(node), action.into());
    Some(match *action {
        SimAction::Kill(node) | SimAction::Restart(node) => of_node(node, Intervene::KillOrRestart),
        SimAction::Pause(node) | SimAction::Resume(node) => of_node(node, Intervene::PauseOrResume),
        SimAction::Isolate(node) => of_node(node, Intervene::IsolateOrRejoin),
        SimAction::Campaign(node) => of_node(node, Intervene::Campaign),
        SimAction::TakeSnapshot(node) => of_node(node, Intervene::TakeSnapshot),
        SimAction::Wipe(node) => of_node(node, Intervene::Wipe),
        SimAction::Transfer { to, .. } => of_node(to?, Intervene::TransferLeadership),
        SimAction::Members { .. } => (None, Intervene::AddAgain.into()),
        SimAction::HealAll => match model.sim().nodes().find(|id| model.sim().is_isolated(*id)) {
            Some(node) => of_node(node, Intervene::IsolateOrRejoin),
            None => (None, Intervene::HealAll.into()),
        },
        SimAction::Cut { .. } => (None, Intervene::SplitNetwork.into()),
        SimAction::KillClient(client) => (None, Client::Kill(client).into()),
        SimAction::PauseClient(client) | SimAction::ResumeClient(client) => {
            (None, Client::PauseOrResume(client).into())
        }
        SimAction::Client { ref request, .. } if value_of(request).is_some() => {
            (None, Client::Write(None).into())
        }
        _ => return None,
    })
}

fn study(lesson: &Lesson, seed: u64, findings: &mut Findings) {
    let mut model = Model::new(3, 1, Lang::En);
    model.teach(&lesson.name, 0);
    let question = Some("Why?".to_owned());
    model.origin.note.clone_from(&question);
    let mut student = Student {
        began: BTreeMap::from([(progress(&model).screen_key(), model.events())]),
        model,
        rng: Rng::new(seed),
        findings,
        statements: statements(),
        moves: Vec::new(),
    };
    for _ in 0..MOVES {
        if progress(&student.model).screen().name == BREAK {
            if student.model.origin.note != question {
                student.complain("the teacher's question is lost", "");
            }
            return;
        }
        student.make_a_move();
    }
    student.complain("a lesson cannot be finished", "");
}

#[test]
fn a_random_student_reads_only_true_texts_and_finishes_every_lesson() {
    let mut findings = Findings::default();
    for (seed, lesson) in (0..visitors()).zip(lessons().iter().cycle()) {
        study(lesson, seed, &mut findings);
    }
    findings.assert_none();
}
