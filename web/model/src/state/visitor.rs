//! A seeded random visitor. After every action, and while time passes, all that the page claims is
//! compared with the simulator's own state. A failure prints a link to its moment.
//!
//! `OTTERKEEPER_VISITORS=2000 cargo test -p otterkeeper-web-model visitor` sends more of them.

mod causes;
mod completeness;
mod headline;
mod progress;
mod scene;
mod statements;
mod student;
mod truth;

use std::collections::BTreeMap;

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::base::rng::Rng;
use otterkeeper_sim::base::time::Span;

use self::truth::Truth;
use super::{Action, Client, Game, Intervene, Learn, Model, NODES, SEED, Travel, Ui};
use crate::boards;
use crate::clusters::lessons;
use crate::i18n::Lang;
use crate::shared_run::SharedRun;

const VISITORS: u64 = 60;
const ACTIONS: usize = 25;

/// For each kind of false claim, how often it was made and its first example.
#[derive(Default)]
struct Findings(BTreeMap<String, (usize, String)>);

impl Findings {
    fn add(&mut self, model: &Model, kind: &str, claim: &str) {
        let example = || format!("{claim}\n  {}", model.shared_run().fragment());
        self.0
            .entry(kind.to_owned())
            .or_insert_with(|| (0, example()))
            .0 += 1;
    }

    fn look(&mut self, model: &Model) {
        if !model.course.shows_list() {
            for (kind, claim) in Truth::of(model).false_claims() {
                self.add(model, &kind, &claim);
            }
        }
    }

    /// Lets the visitor act, and checks that the headline above the raft answers.
    fn act(&mut self, model: &mut Model, action: impl FnOnce(&mut Model)) {
        let done = model.run.interventions().len();
        action(model);
        let press = model.run.interventions().iter().skip(done);
        let press = Vec::from_iter(press.map(|one| one.intervention.clone()));
        let is_told = !model.course.learning && !model.shows_tree();
        let is_sound = model.planted().is_none() && model.broken_guarantee().is_none();
        if is_told && is_sound && !press.is_empty() && !causes::is_answered(model, &press) {
            let claim = format!("{} after {press:?}", model.headline().text);
            self.add(
                model,
                "a move leaves an unrelated sentence standing",
                &claim,
            );
        }
    }

    /// Looks now and after each frame, for as long as time runs.
    fn watch(&mut self, model: &mut Model, frames: u64) {
        self.look(model);
        for _ in 0..frames {
            if model.playback.playing {
                model.frame(100.0);
                self.look(model);
            }
        }
    }

    fn assert_none(&self) {
        let lines = self
            .0
            .iter()
            .map(|(kind, (count, example))| format!("{kind} ({count} times): {example}\n"));
        assert!(self.0.is_empty(), "\n{}", lines.collect::<String>());
    }
}

/// One of the four buttons, unless it is disabled.
fn button(model: &Model, number: u64) -> Action {
    match number {
        0 => Intervene::KillLeader.into(),
        1 if model.islands().len() == 1 => Intervene::SplitNetwork.into(),
        2 if !model.repairs().is_empty() => Intervene::Recover.into(),
        3 => Client::Write(None).into(),
        _ => Ui::Refresh.into(),
    }
}

/// Presses all sequences of four buttons, and so all shorter ones, with these pauses between them.
fn press_every_sequence(speed: i32, frames: u64) {
    let mut findings = Findings::default();
    for sequence in 0..256 {
        let mut model = Model::first_screen(NODES, SEED);
        model.update(Travel::Speed(speed));
        for place in 0..4 {
            let action = button(&model, (sequence >> (2 * place)) & 3);
            findings.act(&mut model, |model| model.update(action));
            model.update(Travel::Play(true));
            findings.watch(&mut model, frames);
        }
        model.update(Travel::Speed(1));
        findings.watch(&mut model, 5);
    }
    findings.assert_none();
}

#[test]
fn no_sequence_of_the_four_buttons_misleads_a_patient_visitor() {
    press_every_sequence(-1, 9);
}

#[test]
fn no_sequence_of_the_four_buttons_misleads_a_hasty_visitor() {
    press_every_sequence(-3, 2);
}

#[test]
fn no_random_visitor_is_misled() {
    let mut findings = Findings::default();
    for seed in 0..visitors() {
        let mut rng = Rng::new(seed);
        let mut model = Model::new(pick(&mut rng, [5, 5, 3, 4, 7]), seed, Lang::En);
        if seed % 2 == 0 {
            model.begin();
        }
        for _ in 0..ACTIONS {
            match rng.below(20) {
                0..8 if !model.course.learning => findings.act(&mut model, |model| {
                    model.update(button(model, rng.below(4)))
                }),
                0..8 => go_on(&mut model, &mut rng),
                8..13 => findings.act(&mut model, |model| use_a_menu(model, &mut rng)),
                13..16 => travel(&mut model, &mut rng),
                16..19 => go_elsewhere(&mut model, &mut rng, &mut findings),
                _ => follow_own_link(&mut model, &mut findings),
            }
            model.update(Travel::Speed(pick(&mut rng, [-5, -3, -1, 0, 2])));
            model.update(Travel::Play(true));
            findings.watch(&mut model, rng.below(10));
        }
    }
    findings.assert_none();
}

/// These stay on the first screen, whose own pace shows every step, however short.
#[test]
fn every_move_of_a_random_visitor_gets_a_true_answer() {
    let mut findings = Findings::default();
    for seed in 0..visitors() / 2 {
        let mut rng = Rng::new(seed);
        let mut model = Model::first_screen(pick(&mut rng, [5, 5, 5, 3, 4, 7]), seed);
        model.update(Travel::Pace(1));
        for _ in 0..10 {
            findings.act(&mut model, |model| match rng.below(10) {
                0..4 => model.update(button(model, pick(&mut rng, [0, 1, 2, 2, 2, 3, 3]))),
                4..8 => use_a_menu(model, &mut rng),
                _ => draw_a_stroke(model, &mut rng),
            });
            findings.watch(&mut model, pick(&mut rng, [0, 3, 15, 40, 70]));
        }
    }
    findings.assert_none();
}

/// Cuts up to four links, which mostly share a node, and sometimes only in one direction.
fn draw_a_stroke(model: &mut Model, rng: &mut Rng) {
    let nodes = Vec::from_iter(model.sim().nodes());
    let leader = model.leader().filter(|_| rng.chance(600));
    let center = leader.unwrap_or_else(|| pick(rng, nodes.clone()));
    let (is_one_way, mut links) = (rng.chance(250), Vec::new());
    for _ in 0..=rng.below(4) {
        let from = if rng.chance(800) {
            center
        } else {
            pick(rng, nodes.clone())
        };
        let to = pick(rng, nodes.iter().copied().filter(|id| *id != from));
        let both = [(from, to), (to, from)];
        if is_one_way {
            links.push(pick(rng, both));
        } else {
            links.extend(both);
        }
    }
    links.sort_unstable();
    links.dedup();
    model.update(Intervene::Cut(links));
}

fn visitors() -> u64 {
    std::env::var("OTTERKEEPER_VISITORS").map_or(VISITORS, |count| count.parse().unwrap())
}

fn pick<T>(rng: &mut Rng, items: impl IntoIterator<Item = T>) -> T {
    let mut items = Vec::from_iter(items);
    items.swap_remove(rng.below(items.len() as u64) as usize)
}

/// Presses a button of the lesson, the scene or the challenge.
fn go_on(model: &mut Model, rng: &mut Rng) {
    let choices = model.choices();
    if choices.is_empty() {
        model.update(pick(
            rng,
            [
                Learn::Show,
                Learn::Show,
                Learn::Next,
                Learn::Back,
                Learn::Leave,
            ],
        ));
    } else {
        model.update(Game::Press(pick(rng, choices).id));
    }
}

fn use_a_menu(model: &mut Model, rng: &mut Rng) {
    let guests = model.tree_layout().1;
    if model.shows_tree() && !guests.is_empty() && rng.chance(700) {
        go_on(model, rng);
        let id = pick(rng, guests).id;
        return model.update(pick(
            rng,
            [
                Client::Kill(id),
                Client::PauseOrResume(id),
                Client::Restart(id),
                Client::CutOrHeal(id),
            ],
        ));
    }
    let [node, other] = [(); 2].map(|()| NodeId(1 + rng.below(model.run.nodes.into())));
    model.update(Ui::Menu(Some(node)));
    let actions: [Action; 10] = [
        Intervene::KillOrRestart.into(),
        Intervene::PauseOrResume.into(),
        Intervene::IsolateOrRejoin.into(),
        Intervene::Campaign.into(),
        Intervene::TransferLeadership.into(),
        Intervene::TakeSnapshot.into(),
        Intervene::FreezeOrThawDisk.into(),
        Intervene::HealAll.into(),
        Intervene::Cut(if node == other {
            Vec::new()
        } else {
            vec![(node, other), (other, node)]
        })
        .into(),
        // It fails, and the logs have to say so.
        Client::Command("set -v 99 /otter never".into()).into(),
    ];
    model.update(pick(rng, actions));
}

fn travel(model: &mut Model, rng: &mut Rng) {
    let past = Span(rng.below(model.run.now().0 + 1));
    let ways = [
        Travel::Undo,
        Travel::Redo,
        Travel::StepBack,
        Travel::To(past),
        Travel::Newest,
    ];
    model.update(pick(rng, ways));
}

fn go_elsewhere(model: &mut Model, rng: &mut Rng, findings: &mut Findings) {
    match rng.below(8) {
        0 | 1 => {
            let lesson = pick(rng, lessons());
            model.teach(&lesson.name, rng.below(lesson.steps.len() as u64) as usize);
        }
        2 => model.update(Game::Scene(pick(rng, boards::scenes()).name().into())),
        3 => model.update(Game::Challenge(
            pick(rng, boards::challenges()).name().into(),
        )),
        4 => model.update(Ui::ToggleMore),
        _ => {
            let was_taught = model.course.lesson.is_some();
            model.update(Learn::Sandbox {
                tree: rng.chance(300),
            });
            if was_taught && (model.planted().is_some() || !model.playback.playing) {
                findings.add(model, "a lesson leaks into the sandbox", "");
            }
            if model.shows_tree() && model.tree_layout().0.boxes.is_empty() {
                findings.add(model, "the tree opens empty", "");
            }
        }
    }
}

/// A link has to show its reader what its sender saw.
fn follow_own_link(model: &mut Model, findings: &mut Findings) {
    if model.course.learning {
        return;
    }
    model.update(Travel::Play(false));
    let mut reader = Model::new(NODES, SEED, Lang::En);
    reader.ui.more = model.ui.more;
    reader.open_run(
        SharedRun::read(&model.shared_run().fragment())
            .unwrap()
            .unwrap(),
    );
    while reader.is_at_work() {
        reader.frame(16.0);
    }
    let [sent, read] = [&mut *model, &mut reader].map(|side| {
        side.judge();
        let cells = Vec::from_iter(side.log_table().rows.into_iter().map(|row| row.cells));
        (
            side.digest(),
            side.shows_tree(),
            side.narration().text,
            cells,
        )
    });
    if sent != read {
        findings.add(
            model,
            "a link shows something else",
            &format!("{sent:?}, not {read:?}"),
        );
    }
    *model = reader;
}
