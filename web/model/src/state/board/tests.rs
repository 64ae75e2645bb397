//! The scenes and the challenges, played by their buttons.

use super::attempt::{Attempt, SOLUTION};
use super::*;
use crate::i18n::Lang;
use crate::state::{Client, Intervene, News, Tie, Travel, Ui};

fn attempt(model: &Model) -> &Attempt {
    model.course.attempt.as_ref().unwrap()
}

fn opened(name: &str, moves: &str) -> Model {
    let mut model = Model::new(3, 1, Lang::En);
    assert!(model.open_challenge(name, moves), "{name}: {moves}");
    model
}

fn watch(model: &mut Model, frames: usize) {
    (0..frames).for_each(|_| model.frame(100.0));
}

#[test]
fn every_solution_works_at_any_pace_and_breaks_no_guarantee() {
    let files = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../www/challenges"));
    assert_eq!(boards::challenges().count(), files.unwrap().count());
    for board in boards::challenges() {
        let name = board.name();
        let linked = opened(name, &board.solution.join("."));
        assert!(attempt(&linked).is_solved(), "{name}");
        for frames in [0, 3, 200] {
            let mut model = opened(name, "");
            for id in &board.solution {
                model.update(Game::Press((*id).into()));
                watch(&mut model, frames);
            }
            watch(&mut model, 200);
            assert_eq!(model.digest(), linked.digest(), "{name}");
            assert_eq!(
                model.course.finished[board.key()],
                board.par() - 1,
                "{name}"
            );
            assert_eq!(
                (model.sim().settings().planted, model.broken_guarantee()),
                (None, None)
            );
        }
        let mut shown = opened(name, SOLUTION);
        watch(&mut shown, 450);
        assert!(attempt(&shown).is_solved(), "{name}");
        assert!(shown.course.finished.is_empty() && linked.course.finished.is_empty());
    }
}

#[test]
fn other_solutions_count_and_near_misses_do_not() {
    let eight_cuts = "cut-1-3.cut-1-4.cut-1-5.cut-2-3.cut-2-4.cut-2-5.cut-3-5.cut-4-5";
    for (name, moves, is_solved) in [
        (
            "crown",
            "isolate-1.rejoin-4.campaign-2.isolate-2.campaign-4",
            true,
        ),
        ("crown", "isolate-1.rejoin-4.campaign-4", false),
        ("crown", "rejoin-4.campaign-4", false),
        ("three-leaders", "isolate-1.isolate-2", false),
        ("stale-read", "read.write", false),
        ("stale-read", "write.isolate-1.read", false),
        ("two-holders", "freeze-a.store-a.store-b.wake-a", true),
        ("two-holders", "freeze-a.store-b.store-a.wake-a", true),
        ("two-holders", "store-a.kill-a.store-b", false),
        ("standstill", eight_cuts, true),
        ("standstill", "cut-1-2.cut-1-3.cut-1-4", false),
        ("overwrite", "rejoin-5.campaign-5.round.round.round", false),
    ] {
        assert_eq!(
            attempt(&opened(name, moves)).is_solved(),
            is_solved,
            "{name}: {moves}"
        );
    }
}

#[test]
fn a_move_that_leads_nowhere_is_explained() {
    for (name, moves, words) in [
        ("crown", "rejoin-4.campaign-4", "leader"),
        ("crown", "isolate-1.rejoin-4.campaign-4", "log"),
        ("overwrite", "campaign-1.wait", "dead end"),
        ("two-holders", "freeze-a.store-b.wake-a", "dead end"),
    ] {
        let said = opened(name, moves).setback().unwrap_or_default();
        assert!(said.contains(words), "{moves}: {said}");
    }
    for board in boards::challenges() {
        for count in 0..=board.solution.len() {
            assert_eq!(
                opened(board.name(), &board.solution[..count].join(".")).setback(),
                None
            );
        }
    }
}

#[test]
fn a_challenge_allows_only_its_own_moves() {
    let mut model = opened("crown", "");
    let before = model.digest();
    model.update(Ui::Menu(Some(NodeId(4))));
    model.update(Intervene::TransferLeadership);
    model.update(Intervene::KillOrRestart);
    model.update(Client::Command("transfer 1 to 4".into()));
    model.update(Travel::TogglePlay);
    model.update(Game::Press("isolate-4".into()));
    watch(&mut model, 10);
    assert_eq!(model.digest(), before);
    model.update(Ui::Menu(Some(NodeId(4))));
    model.update(Intervene::IsolateOrRejoin);
    assert_eq!(attempt(&model).moves, ["rejoin-4"]);
    model.update(Travel::Undo);
    assert_eq!(model.digest(), before);
    assert!(!model.open_challenge("crown", "rejoin-9"));
    assert!(!model.open_challenge("two-holders", "isolate-1.store-b.store-a"));
}

/// Opens a scene, and lets six seconds pass after each button.
fn played(name: &str, buttons: &[&str]) -> Model {
    let mut model = Model::new(3, 1, Lang::En);
    assert!(model.open_scene(name) && !model.is_touched());
    model.update(Travel::Speed(2));
    for id in buttons {
        assert!(model.press(id).is_some(), "{name}: {id}");
        watch(&mut model, 15);
    }
    model
}

fn doings(model: &Model) -> Vec<String> {
    let guests = model.tree_layout().1.into_iter();
    guests.map(|guest| model.card(guest).doing).collect()
}

#[test]
fn the_buttons_of_each_scene_do_what_they_say() {
    let queue = played("queue", &["finish", "take", "take", "kill-worker", "put"]);
    assert_eq!(doings(&queue), ["killed", "working on a job", "idle"]);
    let settings = played(
        "configuration",
        &["publish", "renew", "publish-twice", "renew"],
    );
    assert_eq!(doings(&settings)[1..], ["Read v4"; 3]);
    let group = played("membership", &["join", "resign", "kill-master"]);
    assert_eq!(
        doings(&group),
        ["idle", "killed", "is the master", "sees C"]
    );
    let lock = played(
        "lock",
        &["lock", "unlock", "freeze-holder", "store", "store-late"],
    );
    let storage = lock.storages().remove(0);
    assert_eq!(
        (storage.value.as_str(), storage.write.unwrap().1),
        ("v1 (by C)", News::Rejected)
    );
}

#[test]
fn a_watch_rings_while_its_notification_travels() {
    let mut model = Model::new(3, 1, Lang::En);
    model.open_scene("configuration");
    model.update(Game::Press("publish".into()));
    let (mut requests, mut rings) = (0, 0);
    for _ in 0..100 {
        model.frame(50.0);
        let says = |text: &str| model.parcels().iter().any(|it| it.text == text);
        let (layout, guests) = model.tree_layout();
        let is_ringing = model
            .threads(&layout, &guests)
            .0
            .iter()
            .any(|it| it.tie == Tie::Rings);
        assert_eq!(is_ringing, says("/config changed"));
        requests += usize::from(says("set v2"));
        rings += usize::from(is_ringing);
    }
    assert!(
        requests >= 5 && rings >= 10,
        "too few frames: {requests} and {rings}"
    );
}

#[test]
fn undo_leaves_the_setup_of_a_scene_alone() {
    let mut model = played("lock", &["unlock"]);
    (0..3).for_each(|_| model.update(Travel::Undo));
    assert_eq!(
        doings(&model),
        ["holds the lock", "waiting its turn", "idle"]
    );
}
