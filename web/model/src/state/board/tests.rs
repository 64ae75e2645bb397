//! The challenges, played by their buttons.

use super::attempt::{Attempt, SOLUTION};
use super::*;
use crate::i18n::Lang;
use crate::state::{Intervene, Travel, Ui};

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
fn every_solution_works_at_any_pace_and_only_bugs_break_guarantees() {
    let files = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../www/challenges"));
    assert_eq!(
        boards::challenges()
            .filter(|board| !board.is_rule())
            .count(),
        files.unwrap().count()
    );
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
                model.course.finished[&board.score_key()],
                board.par() - 1,
                "{name}"
            );
            assert_eq!(model.planted().is_some(), board.is_rule(), "{name}");
            // Two of the bugs violate only liveness.
            let breaks = board.is_rule() && !["equal-timeouts", "no-pre-vote"].contains(&name);
            assert_eq!(model.broken_guarantee().is_some(), breaks, "{name}");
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
        ("forget-vote", "ask-3.reboot-2.ask-1", true),
        ("forget-vote", "ask-1.ask-3", false),
        ("no-log-check", "write.isolate-1.campaign-3", false),
        ("own-fsync", "isolate-3.write.crash-1", false),
        ("own-fsync", "slow-1.write.crash-1", false),
        ("equal-timeouts", "kill-2.wait.wait", false),
        ("no-pre-vote", "isolate-1.rejoin-1", false),
        ("no-pre-vote", "isolate-2.isolate-3.rejoin-2", false),
        ("deposed-reads", "write.isolate-1.read", false),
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
        ("no-log-check", "write", "dead end"),
        ("own-fsync", "isolate-3.write", "dead end"),
        ("forget-vote", "ask-1.ask-3", "dead end"),
        ("overwrite", "campaign-1.wait", "dead end"),
        ("two-holders", "freeze-a.store-b.wake-a", "dead end"),
    ] {
        let text = opened(name, moves).setback().unwrap_or_default();
        assert!(text.contains(words), "{moves}: {text}");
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
    model.type_in("transfer 1 to 4");
    model.update(Travel::TogglePlay);
    model.update(Game::Press("isolate-4".into()));
    watch(&mut model, 10);
    assert_eq!(model.digest(), before);
    model.update(Ui::Menu(Some(NodeId(4))));
    model.update(Intervene::IsolateOrRejoin);
    assert_eq!(attempt(&model).moves, ["rejoin-4"]);
    model.update(Travel::Undo);
    assert_eq!(model.digest(), before);
    assert!(!model.open_challenge("own-fsync", "write.write"));
    assert!(!model.open_challenge("crown", "rejoin-9"));
    let offered = opened("two-holders", "freeze-a").choices();
    assert!(offered.iter().all(|choice| choice.button.name != "wake"));
    assert!(!model.open_challenge("two-holders", "isolate-1.store-b.store-a"));
}

#[test]
fn every_planted_bug_ends_on_a_picture_of_its_damage() {
    // Each node's role, term and value, and then the clients' cards.
    let pictures = [
        "Leader 2 kelp, Follower 2 kelp, Leader 2 kelp",
        "Leader 1 crab, Follower 2 crab, Leader 2 kelp, Accepted (stored on 2 of 3)",
        "Leader 3 crab, Follower 4 kelp, Follower 4 kelp, Follower 4 kelp, Leader 4 kelp, No answer (committed anyway)",
        "Follower 1 , Follower 1 crab, Follower 1 kelp, Accepted ()",
        "Candidate 4 kelp, Candidate 4 kelp",
        "Follower 4 kelp, Follower 1 kelp, Candidate 4 kelp",
        "Leader 1 kelp, Leader 2 crab, Follower 2 crab, Accepted (stored on 2 of 3), Read kelp ()",
    ];
    let picture = |board: &Board| {
        let model = opened(board.name(), &board.solution.join("."));
        let mut facts = Vec::new();
        for node in model.sim().nodes().filter_map(|id| model.sim().node(id)) {
            let value = model.held_by(node.id()).unwrap_or_default();
            facts.push(format!("{:?} {} {value}", node.role(), node.term()));
        }
        let reports = model
            .guests()
            .into_iter()
            .filter_map(|guest| model.call_report(guest));
        facts.extend(reports.map(|report| format!("{} ({})", report.verdict, report.detail)));
        facts.join(", ")
    };
    let rules = boards::challenges().filter(|board| board.is_rule());
    assert_eq!(Vec::from_iter(rules.map(picture)), pictures);
}
