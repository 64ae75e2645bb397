//! Trees that are larger than `compact_bytes`, and commands that take long to apply.

use super::*;
use crate::request::CreateMode;

const TREE_BYTES: u64 = 300_000;

fn large() -> Trio {
    let mut trio = Trio::new(|config| {
        config.lean = true;
        (config.compact_bytes, config.compact_entries) = (1_000, 10);
        (config.keep_bytes, config.keep_entries) = (0, 0);
        config.snapshot_part_bytes = 10_000;
    });
    for number in 0..TREE_BYTES / 1_000 {
        trio.ask(write(&format!("create /{number}")));
        trio.ask(write(&format!("set /{number} {}", "x".repeat(1_000))));
        trio.pass(1);
    }
    trio.pass(100);
    trio
}

#[test]
fn snapshots_are_in_proportion_to_the_log_and_differ_between_members() {
    let (mut trio, mut taken) = (large(), [const { Vec::new() }; 3]);
    for _ in 0..1_500 {
        trio.set(1_000);
        trio.pass(1);
        for (node, taken) in trio.nodes.iter().zip(&mut taken) {
            assert!(node.replica.raft.log_bytes() < TREE_BYTES * 2 / 3);
            taken.push(node.view().snapshot().unwrap().last);
            taken.dedup();
        }
    }
    let [first, second, third] = taken.map(|it| it.len() as u64 - 1);
    assert!(first * TREE_BYTES <= 3 * 1_500 * 1_100, "{first}");
    assert!(first > second && second > third, "{first} {second} {third}");
}

#[test]
fn an_absent_member_needs_a_snapshot_only_if_that_is_smaller_than_the_log() {
    for (bytes, snapshots) in [(1_000, 0), (10_000, 1)] {
        let mut trio = large();
        trio.ask(write("create /b"));
        for (tag, member) in [(1, LEADER), (2, FAR)] {
            trio.tell(
                member,
                NodeInput::Admin {
                    tag,
                    wish: Admin::TakeSnapshot,
                },
            );
        }
        trio.pass(100);
        trio.delay_ms[FAR] = None;
        trio.tell(LEADER, NodeInput::PeerLost { peer: NodeId(3) });
        trio.ask(write("delete /b"));
        for _ in 0..200 {
            trio.set(bytes);
            trio.pass(300);
        }
        trio.delay_ms[FAR] = Some(0);
        trio.pass(3_000);
        assert_eq!(trio.snapshots_sent.len(), snapshots);
        let [leader, far] = [LEADER, FAR].map(|it| &trio.nodes[it].replica.machine);
        assert!(leader.parts(1 << 20).eq(far.parts(1 << 20)));
    }
}

#[test]
fn a_leader_warns_its_followers_before_it_ends_a_large_session() {
    let mut trio = Trio::new(|_| {});
    for batch in 0..60 {
        let create = |it| Op::create(format!("/{batch}-{it}"), None, CreateMode::Ephemeral);
        trio.ask(Request::Multi((0..1_000).map(create).collect()));
        trio.pass(5);
    }
    trio.pass(20);
    let close = Index(trio.last(LEADER) + 1);
    trio.ask(Request::Close);
    for _ in 0..20 {
        if trio.nodes[LEADER].view().commit() < close {
            trio.pass(1);
        }
    }
    let left = |trio: &Trio| trio.nodes[LEADER].replica.machine.tree.ephemeral_count();
    assert_eq!(left(&trio), 60_000);
    assert!(trio.leader_survives_stall(1_000));
    trio.pass(5);
    assert_eq!(left(&trio), 0);
}

#[test]
fn all_members_apply_a_lone_write_without_a_timer() {
    let mut trio = Trio::new(|config| *config = config.clone().for_server());
    // Enough writes to put a follower in reserve. No time passes meanwhile.
    for _ in 0..50 {
        trio.set(1);
        (0..30).for_each(|turn| trio.step(turn % 3));
        assert!(
            trio.nodes
                .iter()
                .all(|it| it.view().applied().0 == trio.last(LEADER))
        );
    }
    assert_eq!(trio.replies, 50);
}
