//! The memory of the log and of frozen copies, and a state that has gone bad in memory.

use super::large::large;
use super::*;

/// The far member has been silent for so long that it needs a snapshot.
fn with_far_member_lost() -> Trio {
    let mut trio = large();
    trio.lose_far_member();
    for _ in 0..100 {
        trio.set(10_000);
        trio.pass(20);
    }
    trio
}

#[test]
fn a_copy_is_frozen_only_for_a_member_that_answers_and_pulls() {
    let mut trio = with_far_member_lost();
    let holds_copy = |trio: &Trio| trio.nodes[LEADER].view().holds_frozen_copy();
    assert!(trio.nodes[LEADER].replica.raft.offers_snapshot());
    assert!(!holds_copy(&trio));
    trio.delay_ms[FAR] = Some(100);
    trio.pass(300);
    trio.delay_ms[FAR] = None;
    assert!(holds_copy(&trio));
    trio.pass(21_000);
    assert!(!holds_copy(&trio));
    trio.delay_ms[FAR] = Some(0);
    trio.pass(3_000);
    assert_eq!(trio.last(FAR), trio.last(LEADER));
}

#[test]
fn slow_snapshots_hold_writes_back_instead_of_growing_the_log() {
    const BUDGET: u64 = 200_000;
    for slow in [LEADER, FAR] {
        let mut trio = Trio::new(|config| {
            (config.keep_bytes, config.inflight_bytes) = (0, 20_000);
        });
        for member in 0..3 {
            trio.tell(
                member,
                NodeInput::MemoryBudget {
                    tree_bytes: BUDGET,
                    log_bytes: BUDGET,
                },
            );
        }
        trio.save_ms[slow] = 300;
        (0..400).for_each(|_| trio.set(5_000));
        for _ in 0..15_000 {
            trio.pass(1);
            for node in &trio.nodes {
                assert!(node.view().log_bytes() < BUDGET + 40_000, "{slow}");
            }
        }
        assert_eq!((trio.replies, &trio.errors[..]), (400, &[][..]));
        assert_eq!(trio.last(FAR), trio.last(LEADER));
    }
}

#[test]
fn a_leader_whose_snapshot_hangs_hands_over_once_its_log_is_full() {
    let mut trio = Trio::new(|config| config.keep_bytes = 0);
    let budget = NodeInput::MemoryBudget {
        tree_bytes: u64::MAX,
        log_bytes: 200_000,
    };
    trio.tell(LEADER, budget);
    trio.save_ms[LEADER] = 3_600_000;
    for _ in 0..100 {
        trio.set(5_000);
        trio.pass(10);
    }
    assert!(trio.replies < 50, "{}", trio.replies);
    trio.pass(8_000);
    assert_eq!((trio.replies, &trio.errors[..]), (100, &[][..]));
    let stalls = |place: usize| trio.nodes[place].view().snapshot_health().stalls;
    assert_eq!((stalls(LEADER), stalls(FAR)), (1, 0));
}

#[test]
fn a_dead_member_does_not_let_the_log_outgrow_the_tree() {
    // It dies at different times between two snapshots.
    for dies_at in [0, 5, 10] {
        let mut trio = large();
        for write in 0..100 {
            if write == dies_at {
                trio.lose_far_member();
            }
            trio.set(10_000);
            trio.pass(100);
            let bytes = trio.nodes[LEADER].view().log_bytes();
            assert!(bytes < 260_000, "{dies_at} {write} {bytes}");
        }
    }
}

#[test]
fn deleting_most_of_the_tree_causes_a_snapshot() {
    let mut trio = Trio::new(|config| {
        (config.compact_bytes, config.keep_bytes) = (50_000, 0);
    });
    for request in [
        format!("set /a {}", "x".repeat(200_000)),
        "delete /a".into(),
    ] {
        trio.ask(write(&request));
        trio.pass(100);
        let view = trio.nodes[LEADER].view();
        assert_eq!(view.snapshot().unwrap().last, view.last());
    }
}

#[test]
fn a_corrupt_state_replaces_no_file_and_serves_nobody() {
    let mut trio = large();
    let files = |node: &Node| (node.view().snapshot().cloned(), node.view().first_index());
    trio.set(10);
    trio.pass(20);
    let before = files(&trio.nodes[FAR]);
    trio.nodes[FAR].corrupt("/7");
    trio.tell(FAR, NodeInput::admin(1, Admin::TakeSnapshot));
    let replies = trio.replies;
    for _ in 0..100 {
        trio.set(10);
        trio.pass(20);
    }
    assert_eq!(files(&trio.nodes[FAR]), before);
    assert_eq!(trio.replies, replies + 100);
    let outages = trio.nodes.iter().map(|node| node.view().outage());
    assert_eq!(
        Vec::from_iter(outages),
        [None, None, Some(Outage::CorruptMemory)]
    );
    assert!(trio.nodes[FAR].view().should_reload());

    let damage = Damage {
        data: true,
        ..Damage::default()
    };
    trio.tell(FAR, NodeInput::Damage(damage));
    trio.pass(20);
    assert!(!trio.nodes[FAR].view().should_reload());
}

#[test]
fn a_corrupt_snapshot_is_rejected_until_a_sound_leader_sends_one() {
    let mut trio = with_far_member_lost();
    trio.nodes[LEADER].replica.machine.tree.corrupt("/7");
    trio.delay_ms[FAR] = Some(0);
    trio.pass(1_000);
    let rejected = |trio: &Trio| trio.nodes[FAR].view().snapshot_health().rejected;
    assert_eq!(rejected(&trio), Some((NodeId(1), Index(trio.last(LEADER)))));
    let request = Admin::Transfer {
        to: Some(NodeId(2)),
    };
    trio.tell(LEADER, NodeInput::admin(1, request));
    trio.pass(3_000);
    assert_eq!(trio.last(FAR), trio.last(LEADER));
    assert!(trio.nodes[FAR].replica.machine.is_digest_right());
}

#[test]
fn a_copy_of_the_data_repeats_passwords_only_below_level_5() {
    for (level, repeats) in [(4, true), (5, false)] {
        let mut original = Alone::of(kept_at(level, 1));
        let (_, earlier, password) = original.open();
        let copy = (original.node().clone(), original.stores[0].clone());
        let (_, session, first) = original.open();
        (original.nodes[0], original.stores[0]) = copy;
        original.pass(10);
        let (_, same, second) = original.open();
        assert_eq!((same, first == second), (session, repeats));

        // Passwords survive a raised level and a snapshot.
        original.step(vec![NodeInput::RaiseLevel { tag: 1, level: 5 }]);
        let parts = original
            .node()
            .replica
            .machine
            .parts(100)
            .map(|(part, _)| part);
        let machine = rebuild(LogId::default(), parts).unwrap();
        assert!(machine.is_password(earlier, &password) && machine.is_password(session, &second));
        assert_eq!(machine.is_password(session, &first), repeats);
    }
}
