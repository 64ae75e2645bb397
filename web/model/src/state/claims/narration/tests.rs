//! Each kind of move, as a visitor reads it at the normal pace.

use otterkeeper_sim::base::id::NodeId;

use crate::state::claims::headline::Move;
use crate::state::{Action, Client, Intervene, Model, NODES, SEED, Ui};

const FRAME_MS: u64 = 50;

/// The headlines from a move to its key moment. Each must stay long enough to be read.
fn read(model: &mut Model, action: impl Into<Action>) -> Vec<String> {
    model.update(action);
    let (mut all, mut ms) = (Vec::new(), 0);
    loop {
        let (shown, since) = (model.shown_narration(), ms);
        let headline = model.headline();
        all.push(format!("{} {}", headline.text, headline.detail));
        if !shown.is_step {
            return all;
        }
        let is_same = |model: &Model| {
            let now = model.shown_narration();
            (&now.text, &now.detail, now.is_step) == (&shown.text, &shown.detail, true)
        };
        while is_same(model) {
            assert!(model.headline().next.is_none() || ms >= 15_000, "{all:#?}");
            model.frame(FRAME_MS as f64);
            ms += FRAME_MS;
            assert!(ms < 60_000, "{all:#?}");
        }
        if all.last()
            == Some(&format!(
                "{} {}",
                model.shown_narration().text,
                model.shown_narration().detail
            ))
        {
            all.pop();
            continue;
        }
        // The first line may have been there before, and so may be read already.
        let needed = 300
            * shown
                .detail
                .split(' ')
                .count()
                .min(shown.text.split(' ').count());
        assert!(
            ms - since >= needed as u64,
            "{} ms for the last of {all:#?}",
            ms - since
        );
    }
}

#[track_caller]
fn tells(model: &mut Model, action: impl Into<Action>, expected: &[&str]) {
    let all = read(model, action);
    let mut left = all.iter();
    let is_in_order = expected
        .iter()
        .all(|words| left.any(|line| line.contains(words)));
    assert!(is_in_order && left.next().is_none(), "{all:#?}");
}

fn script(lines: &str) -> Intervene {
    Intervene::Script(lines.into())
}

/// The cluster of the first screen, led by node 3.
fn first_screen() -> Model {
    Model::first_screen(NODES, SEED)
}

#[test]
fn a_write_is_sent_stored_and_committed() {
    let model = &mut first_screen();
    let expected = [
        "sends \u{201c}crab",
        "once 3 of 5 confirm",
        "3 of 5 confirmed it",
    ];
    tells(model, Client::Write(None), &expected);
    model.pass(200);
    assert!(
        model
            .headline()
            .detail
            .ends_with("Stored on nodes 1, 2, 3, 4 and 5.")
    );
}

#[test]
fn a_restarted_node_catches_up_on_what_it_missed() {
    let model = &mut first_screen();
    tells(
        model,
        script("kill 1"),
        &["Node 1 was killed. Node 3 leads, and reaches 4 of 5"],
    );
    read(model, Client::Write(None));
    let expected = [
        "Node 1 missed 2 log entries, including \u{201c}crab",
        "has caught up on the 2",
    ];
    tells(model, Intervene::Recover, &expected);
}

#[test]
fn an_old_leader_sees_the_higher_term() {
    let model = &mut first_screen();
    read(model, Intervene::KillLeader);
    model.pass(100);
    let expected = [
        "Node 3 is back",
        "the old leader, saw a higher term",
        "whole again",
    ];
    tells(model, Intervene::Recover, &expected);

    let model = &mut first_screen();
    tells(
        model,
        script("pause 3"),
        &[
            "rings drain",
            "ran out first",
            "3 votes of 5",
            "still thinks",
        ],
    );
    tells(
        model,
        Intervene::Recover,
        &["Node 3 saw a higher term and stepped down", "has caught up"],
    );
}

#[test]
fn an_isolated_node_campaigns_in_vain_and_its_term_deposes_the_leader() {
    let model = &mut first_screen();
    tells(
        model,
        script("isolate 1"),
        &["Node 1 can\u{2019}t hear the leader", "only 1 of 5"],
    );
    let expected = [
        "Node 1 is back, with a higher term",
        "Node 3 saw a higher term and stepped down. Node 1 had started term 2",
        "votes of 5",
    ];
    tells(model, Intervene::Recover, &expected);
}

#[test]
fn single_cuts_are_explained() {
    let both = |a, b| [(NodeId(a), NodeId(b)), (NodeId(b), NodeId(a))];
    let cut = Intervene::Cut([both(3, 4), both(3, 5)].concat());
    let expected = [
        "Nodes 4 and 5 can\u{2019}t hear the leader",
        "still hear a leader",
    ];
    tells(&mut first_screen(), cut, &expected);
    let cut = Intervene::Cut(both(1, 2).into());
    tells(
        &mut first_screen(),
        cut,
        &["Nodes 1 and 2 can\u{2019}t hear each other"],
    );
    tells(
        &mut first_screen(),
        script("cut 1->3"),
        &["The leader can\u{2019}t hear node 1"],
    );
}

#[test]
fn a_lost_majority_comes_with_its_remedy() {
    let model = &mut first_screen();
    tells(
        model,
        script("kill 1;kill 2;kill 4"),
        &["2 of 5 can reach each other. Bring one node"],
    );
    tells(
        model,
        Client::Write(None),
        &["\u{201c}crab\u{201d} can\u{2019}t be committed"],
    );
    let cuts = script("isolate 1;isolate 2;isolate 4");
    tells(&mut first_screen(), cuts, &["Heal the cut links"]);
}

#[test]
fn a_split_vote_is_told() {
    let model = &mut Model::first_screen(4, SEED);
    let leader = model.leader().unwrap();
    let others = Vec::from_iter(model.sim().nodes().filter(|id| *id != leader));
    model.update(script(&format!("kill {leader}")));
    let timeouts = Vec::from_iter(others.iter().map(|id| format!("campaign {id}")));
    tells(
        model,
        script(&timeouts.join(";")),
        &["New random timeouts", "3 votes of 4"],
    );
}

#[test]
fn a_visitor_who_presses_each_filled_button_at_once_sees_every_point() {
    for seed in [SEED].into_iter().chain(0..12) {
        let model = &mut Model::first_screen(NODES, seed);
        let mut seen = String::new();
        for expected in [Move::Kill, Move::Split, Move::Heal] {
            assert_eq!(model.headline().next, Some(expected), "{seed}: {seen}");
            model.update(match expected {
                Move::Kill => Intervene::KillLeader,
                Move::Split => Intervene::SplitNetwork,
                _ => Intervene::Recover,
            });
            for _ in 0..600 {
                let headline = model.headline();
                seen += &format!("{} {}\n", headline.text, headline.detail);
                if headline.next.is_some() {
                    break;
                }
                model.frame(100.0);
            }
        }
        let points = [
            "took over",
            "can\u{2019}t reach a majority. No more heartbeats",
            "can\u{2019}t reach a majority. Node",
            "get anything done. 3 votes of 5",
            "still thinks it\u{2019}s in charge",
            "saw a higher term",
            "\u{201c}fish\u{201d} was discarded",
        ];
        let mut lines = Vec::from_iter(seen.lines());
        lines.dedup();
        let mut left = lines.iter();
        for point in points {
            assert!(
                left.any(|line| line.contains(point)),
                "{seed}: no {point} in {lines:#?}"
            );
        }
        let hints = lines.iter().filter(|line| line.contains("click an otter"));
        assert_eq!(hints.count(), 1, "{seed}");
    }
}

#[test]
fn the_next_move_is_suggested_after_15_seconds_if_no_point_comes() {
    let model = &mut first_screen();
    for id in [1, 2, 4] {
        model.update(Ui::Menu(Some(NodeId(id))));
        model.update(Intervene::FreezeOrThawDisk);
    }
    model.update(Client::Write(None));
    let frames = (0..300).take_while(|_| {
        model.frame(100.0);
        model.headline().next.is_none()
    });
    assert_eq!(frames.count(), 149);
}

#[test]
fn looking_ahead_leaves_no_trace() {
    let model = &mut first_screen();
    model.update(Intervene::KillLeader);
    for _ in 0..120 {
        model.frame(100.0);
        assert_eq!(model.run.current().end_event, model.events());
    }
    let replayed = otterkeeper_sim::scenario::play(&model.record().script()).unwrap();
    assert_eq!(
        (replayed.digest(), model.run.branches.len()),
        (model.digest(), 1)
    );
}
