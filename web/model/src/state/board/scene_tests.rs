//! The scenes, as a visitor watches them at their own pace.

use super::*;
use crate::i18n::Lang;
use crate::layout::Aspect;
use crate::layout::geometry::overlap;
use crate::layout::space::pill;
use crate::state::{Client, Intervene, Learn, News, Tie, Travel, Ui};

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
        while seen.iter().filter(|text| text.contains(words)).count() < 5 {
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

fn follow_suggestion(model: &mut Model) {
    wait(model);
    let done = model.run.interventions().len();
    match model.suggestion().unwrap() {
        "heal" => model.update(Intervene::Recover),
        name => press(model, name),
    }
    assert!(model.run.interventions().len() > done, "a press was lost");
}

/// Plays until time stops or a move is suggested.
fn wait(model: &mut Model) {
    for _ in 0..400 {
        if !model.playback.playing || model.suggestion().is_some() {
            return;
        }
        model.frame(100.0);
    }
    panic!("nothing is suggested: {}", model.headline().text);
}

#[test]
fn the_suggested_moves_stop_time_once_at_each_point_within_four_presses() {
    let points = [" took over ", "B is back", "became the master", "rejected"];
    for (scene, point) in boards::scenes().zip(points) {
        for (seed, pause) in (0..).zip([0, 30, 1_100, 2_900, 7_000]) {
            let model = &mut Model::new(3, 1, Lang::En);
            let settings = Run::of_lesson(scene.key()).sim.settings().clone();
            model.reset(Run::of(settings, seed, Some(scene.key().into())));
            model.do_at_once(&scene.lesson.scenes[0].begin, 0);
            model.stage.is_tree = true;
            model.pass(seed * 1_497);
            for _ in 0..4 {
                if model.playback.playing {
                    model.pass(pause);
                    follow_suggestion(model);
                    wait(model);
                }
            }
            let text = model.headline().text;
            assert!(
                !model.playback.playing && text.contains(point),
                "{point}, {pause}: {text}"
            );
            model.update(Travel::Play(true));
            (0..150).for_each(|_| model.frame(100.0));
            assert!(model.playback.playing, "{point}, {pause}");
        }
    }
}

#[test]
fn nothing_is_suggested_during_an_election() {
    let model = &mut opened("membership");
    model.update(Intervene::KillLeader);
    wait(model);
    assert_eq!(
        (model.leader().is_some(), model.suggestion()),
        (true, Some("heal"))
    );
}

#[test]
fn the_queue_starts_with_three_jobs_and_is_never_empty() {
    let model = &mut opened("queue");
    let jobs = |model: &Model| {
        model
            .newest_tree()
            .unwrap()
            .children("/queue/entries")
            .count()
    };
    assert_eq!(jobs(model), 3);
    for _ in 0..300 {
        model.pass(200);
        assert!((1..=3).contains(&jobs(model)), "{:?}", model.run.now());
    }
}

#[test]
fn a_press_during_a_handover_hits_the_next_holder() {
    for (scene, name, point) in [
        ("lock", "freeze-holder", "still believes"),
        ("queue", "kill-worker", "B was killed"),
    ] {
        for events in [0, 3, 10, 30] {
            let model = &mut opened(scene);
            if scene == "queue" {
                // With both workers, one of them is always busy.
                model.update(Client::Kill(A));
                model.pass(10_000);
            }
            while !model.meant(&format!("awake /{scene} kill")).is_empty() {
                model.run.step();
            }
            (0..events).for_each(|_| _ = model.run.step());
            assert!(
                model
                    .choices()
                    .iter()
                    .any(|choice| choice.id == name && choice.is_possible)
            );
            press(model, name);
            tells(model, &[point]);
        }
    }
}

#[test]
fn only_znodes_in_a_line_move_and_no_message_covers_the_tree() {
    for scene in boards::scenes() {
        for aspect in [Aspect::Wide, Aspect::Tall] {
            let model = &mut opened(scene.name());
            model.stage.aspect = aspect;
            let mut before = model.tree_layout().0;
            for count in 0..120 {
                if count % 30 == 5 {
                    follow_suggestion(model);
                }
                model.frame(100.0);
                let layout = model.tree_layout().0;
                assert_eq!(layout.size, before.size, "{}", scene.name());
                for old in before.boxes.iter().filter(|znode| !znode.path.is_empty()) {
                    let Some(new) = layout.boxes.iter().find(|new| new.path == old.path) else {
                        continue;
                    };
                    let is_in_line = old.path.rfind('/') > Some(0)
                        && !["entries", "taken"].contains(&&*old.name);
                    assert!(is_in_line || new.middle == old.middle, "{}", old.path);
                    assert_eq!(new.parent, old.parent, "{}", old.path);
                }
                for parcel in model
                    .parcels()
                    .iter()
                    .filter(|parcel| !parcel.text.is_empty())
                {
                    let label = (parcel.spot, pill(&parcel.text, 1.0));
                    let mut boxes = layout.boxes.iter();
                    assert!(!boxes.any(|znode| overlap(label, (znode.middle, layout.box_size))));
                }
                before = layout;
            }
        }
    }
}

#[test]
fn every_headline_stays_long_enough_to_be_read() {
    for scene in boards::scenes() {
        let model = &mut opened(scene.name());
        for _ in 0..4 {
            follow_suggestion(model);
            let frames = (0..120).map(|_| {
                let text = model.headline().text;
                model.frame(100.0);
                text
            });
            let frames = Vec::from_iter(frames);
            let lines = Vec::from_iter(frames.chunk_by(String::eq));
            // The first may have been there before the press, and the last stays.
            for shown in lines.iter().take(lines.len() - 1).skip(1) {
                let words = shown[0].split(' ').count();
                assert!(shown.len() >= 3 * words, "{shown:?}");
            }
        }
    }
}

#[test]
fn znodes_opens_a_scene_after_a_write() {
    let mut model = Model::new(3, 1, Lang::En);
    model.update(Client::Write(None));
    model.seek(Span::from_ms(3_000));
    model.update(Learn::Sandbox { tree: true });
    assert_eq!(model.suggestion(), Some("put"));
}

#[test]
fn a_new_job_rings_a_bell_and_a_dead_workers_job_is_taken_over() {
    let model = &mut opened("queue");
    assert_eq!(doings(model)[..2], ["working on job1", "working on job2"]);
    assert_eq!(
        model.znode_name(&model.tree_layout().0.boxes[2].path),
        "job1"
    );
    // Only an idle worker waits for the bell.
    let is_idle = |model: &Model| doings(model).contains(&"waiting for work".into());
    assert!((0..100).any(|_| {
        model.pass(100);
        is_idle(model)
    }));
    press(model, "put");
    let rings = (0..60).filter(|_| {
        model.frame(100.0);
        is_ringing(model)
    });
    assert!(rings.count() >= 5);
    press(model, "kill-worker");
    tells(model, &["was killed", "took over"]);
    model.update(Intervene::Recover);
    tells(model, &["reconnected", " took "]);
}

fn is_ringing(model: &Model) -> bool {
    let (layout, guests) = model.tree_layout();
    let threads = model.threads(&layout, &guests);
    threads.iter().any(|thread| thread.tie == Tie::Rings)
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
    tells(model, &["B is back, and caught up with v4."]);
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
    tells(model, &["A is frozen and still believes"]);
    let value = model.storages().remove(0).value;
    press(model, "store-late");
    tells(model, &["The storage rejected A"]);
    let storage = model.storages().remove(0);
    assert_eq!(
        (storage.value, storage.write.unwrap().0),
        (value, News::Rejected)
    );
    assert!(!model.playback.playing);
}

#[test]
fn every_application_keeps_its_sessions_when_nodes_die() {
    for scene in boards::scenes() {
        let model = &mut opened(scene.name());
        let sessions = |model: &Model| {
            Vec::from_iter(
                model
                    .sim()
                    .clients()
                    .map(|client| (client.session, client.attached)),
            )
        };
        let before = sessions(model);
        model.update(Ui::Menu(Some(NodeId(1))));
        model.update(Intervene::Kill);
        model.update(Intervene::KillLeader);
        tells(model, &["Node 5 is down", "took over the cluster"]);
        model.pass(10_000);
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
    let mut rings = 0;
    for _ in 0..100 {
        model.frame(50.0);
        let says = |text: &str| model.parcels().iter().any(|parcel| parcel.text == text);
        let is_ringing = is_ringing(&model);
        assert_eq!(is_ringing, says("/config changed"));
        rings += usize::from(is_ringing);
    }
    assert!(rings >= 10, "too few frames: {rings}");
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
    model.type_in("ls /");
    model.seek(Span::from_ms(20_000));
    let mut clients = Vec::from_iter(model.console_lines().iter().filter_map(|line| line.client));
    clients.dedup();
    assert_eq!(clients, [ClientId(4)]);
}
