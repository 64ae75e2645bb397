//! The scenes, as a visitor watches them at their own pace.

use otterkeeper_sim::base::time::Span;

use super::*;
use crate::i18n::Lang;
use crate::state::{Client, Intervene, News, Tie, Travel, Ui};

const A: ClientId = ClientId(b'a' as u32);

fn opened(name: &str) -> Model {
    let mut model = Model::new(3, 1, Lang::En);
    assert!(model.open_scene(name) && !model.is_touched());
    model
}

fn press(model: &mut Model, id: &str) {
    model.update(Game::Press(id.into()));
}

/// Each of these headlines must come within 20 seconds, and stay for half a second.
#[track_caller]
fn tells(model: &mut Model, headlines: &[&str]) {
    for words in headlines {
        let mut seen: Vec<String> = Vec::new();
        while seen.iter().filter(|it| it.contains(words)).count() < 5 {
            model.frame(100.0);
            seen.push(model.headline().text);
            if seen.len() > 200 {
                seen.dedup();
                panic!("{words:?} is not among {seen:#?}");
            }
        }
    }
}

fn doings(model: &Model) -> Vec<String> {
    let guests = model.tree_layout().1.into_iter();
    guests.map(|guest| model.card(guest).doing).collect()
}

#[test]
fn workers_take_jobs_and_finish_those_of_a_dead_one() {
    let model = &mut opened("queue");
    tells(
        model,
        &["A took job1", "C added", "B took job2", "A finished"],
    );
    press(model, "kill-worker");
    tells(model, &["B was killed", "A took over job2"]);
    assert_eq!(doings(model), ["working on job2", "killed", "adds jobs"]);
    model.update(Intervene::Recover);
    tells(model, &["B took"]);
}

#[test]
fn servers_change_together_and_one_that_was_cut_off_catches_up() {
    let model = &mut opened("configuration");
    press(model, "publish");
    press(model, "publish");
    tells(model, &["Now using v3: B, C, D."]);
    press(model, "cut-server");
    press(model, "publish");
    tells(model, &["Now using v4: C, D.", "session expired"]);
    assert_eq!(doings(model)[1..], ["v3, cut off", "uses v4", "uses v4"]);
    assert_eq!(model.islands().len(), 1);
    model.update(Intervene::Recover);
    tells(model, &["Now using v4: B, C, D."]);
}

#[test]
fn a_woken_master_lines_up_again() {
    let model = &mut opened("membership");
    press(model, "freeze-master");
    tells(model, &["A was frozen", "B became the master"]);
    model.update(Client::PauseOrResume(A));
    tells(model, &["A is no longer the master"]);
    press(model, "kill-master");
    tells(model, &["C became the master"]);
    press(model, "kill-master");
    tells(model, &["A became the master"]);
}

#[test]
fn the_lock_passes_round_and_a_stale_token_is_rejected() {
    let model = &mut opened("lock");
    tells(
        model,
        &["B got the lock", "C got the lock", "A got the lock"],
    );
    press(model, "freeze-holder");
    tells(model, &["session expired", "B got the lock"]);
    let value = model.storages().remove(0).value;
    press(model, "store-late");
    tells(model, &["The storage rejected A"]);
    let storage = model.storages().remove(0);
    assert_eq!(
        (storage.value, storage.write.unwrap().1),
        (value, News::Rejected)
    );
    tells(model, &["A got the lock"]);
}

#[test]
fn every_application_keeps_its_sessions_when_nodes_die() {
    for scene in boards::scenes() {
        let model = &mut opened(scene.name());
        let sessions =
            |it: &Model| Vec::from_iter(it.sim().clients().map(|it| (it.session, it.attached)));
        let before = sessions(model);
        model.update(Ui::Menu(Some(NodeId(1))));
        model.update(Intervene::Kill);
        model.update(Intervene::KillLeader);
        tells(model, &["Node 5 is down", "took over the cluster"]);
        model.seek(model.run.now() + Span::from_ms(10_000));
        assert_eq!(sessions(model), before, "{}", scene.name());
    }
}

#[test]
fn a_scene_still_tells_its_story_after_an_hour() {
    let model = &mut opened("lock");
    model.run.advance(Span::from_ms(3_600_000), u64::MAX);
    model.update(Client::Kill(A));
    tells(model, &["A was killed", "session expired"]);
    assert_eq!(model.broken_guarantee(), None);
}

#[test]
fn an_exported_scene_replays_to_the_same_digest() {
    for scene in boards::scenes() {
        let model = &mut opened(scene.name());
        press(model, scene.buttons[0].name);
        model.seek(Span::from_ms(12_000));
        let script = model.record().script();
        assert!(
            script.contains(" loop ") && !script.contains("\nraw"),
            "{script}"
        );
        assert_eq!(
            otterkeeper_sim::scenario::play(&script).unwrap().digest(),
            model.digest()
        );
    }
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
    let model = &mut opened("lock");
    press(model, "freeze-holder");
    (0..3).for_each(|_| model.update(Travel::Undo));
    assert_eq!(
        doings(model),
        ["holds the lock", "waiting its turn", "waiting its turn"]
    );
}

#[test]
fn an_action_after_a_full_rewind_keeps_the_application() {
    for rewind in [Travel::Start, Travel::Scrub(Span(0)), Travel::ToEvent(1)] {
        let model = &mut opened("lock");
        model.update(rewind);
        model.update(Intervene::Script("kill 2".into()));
        model.update(Travel::Play(true));
        tells(model, &["C got the lock"]);
    }
}

#[test]
fn the_console_shows_the_visitors_commands_and_not_the_applications() {
    let model = &mut opened("queue");
    model.update(Ui::ClientMenu(A));
    model.update(Client::Command("ls /".into()));
    model.seek(Span::from_ms(20_000));
    let mut clients = Vec::from_iter(model.console_lines().iter().filter_map(|it| it.client));
    clients.dedup();
    assert_eq!(clients, [ClientId(4)]);
}
