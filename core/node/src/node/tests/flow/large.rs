//! Trees that are larger than `compact_bytes`, and commands that take long to apply.

use core::ops::Range;

use super::*;
use crate::request::CreateMode;

const TREE_BYTES: u64 = 300_000;

pub(super) fn large() -> Trio {
    let mut trio = Trio::new(|config| {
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
    let [first, second, third] = taken.map(|part| part.len() as u64 - 1);
    assert!(first * TREE_BYTES <= 3 * 1_500 * 1_100, "{first}");
    assert!(first > second && second > third, "{first} {second} {third}");
}

#[test]
fn an_absent_member_needs_a_snapshot_only_if_that_is_smaller_than_the_log() {
    for (bytes, snapshots) in [(1_000, 0), (10_000, 1)] {
        let mut trio = large();
        trio.ask(write("create /b"));
        for (tag, member) in [(1, LEADER), (2, FAR)] {
            trio.tell(member, NodeInput::admin(tag, Admin::TakeSnapshot));
        }
        trio.pass(100);
        trio.lose_far_member();
        trio.ask(write("delete /b"));
        for _ in 0..200 {
            trio.set(bytes);
            trio.pass(300);
        }
        trio.delay_ms[FAR] = Some(0);
        trio.pass(3_000);
        assert_eq!(trio.snapshots_sent.len(), snapshots);
        let [leader, far] = [LEADER, FAR].map(|index| &trio.nodes[index].replica.machine);
        assert!(leader.parts(1 << 20).eq(far.parts(1 << 20)));
    }
}

fn create_ephemerals(numbers: Range<u64>) -> Request {
    let create = |number| Op::create(format!("/{number}"), None, CreateMode::Ephemeral);
    Request::Multi(numbers.map(create).collect())
}

/// Sends a request, and stops in the step in which the leader commits it.
fn commit(trio: &mut Trio, request: Request) {
    let index = Index(trio.last(LEADER) + 1);
    trio.ask(request);
    for _ in 0..20 {
        if trio.nodes[LEADER].view().commit() < index {
            trio.pass(1);
        }
    }
}

fn ephemerals(trio: &Trio) -> u64 {
    trio.nodes[LEADER].replica.machine.tree.ephemeral_count()
}

#[test]
fn a_leader_warns_its_followers_before_it_ends_a_large_session() {
    // The stalls allow 20 microseconds per deletion.
    for (count, stall_ms) in [(30_000, 600), (100_000, 2_000)] {
        let mut trio = Trio::new(|_| {});
        for first in (0..count).step_by(1_000) {
            trio.ask(create_ephemerals(first..first + 1_000));
            trio.pass(5);
        }
        trio.pass(20);
        commit(&mut trio, Request::Close);
        assert_eq!(ephemerals(&trio), count);
        assert!(trio.leader_survives_stall(stall_ms), "{count}");
        trio.pass(5);
        assert_eq!(ephemerals(&trio), 0);
    }
}

#[test]
fn a_leader_warns_its_followers_before_it_applies_a_large_multi() {
    let mut trio = Trio::new(|config| config.request_bytes = 2 << 20);
    commit(&mut trio, create_ephemerals(0..20_000));
    assert_eq!(ephemerals(&trio), 0);
    assert!(trio.leader_survives_stall(600));
    assert_eq!(ephemerals(&trio), 20_000);
    let stall = |trio: &Trio| trio.nodes[FOLLOWER].view().expected_stall();
    assert!(stall(&trio) >= Span::from_ms(600));
    trio.pass(15_000);
    assert_eq!(stall(&trio), Span(0));
}

#[test]
fn a_backlog_of_small_multis_is_applied_over_several_steps() {
    for (znode, per_step) in [("other", 2_000), ("zookeeper_limits", 500)] {
        let mut trio = Trio::new(|_| {});
        trio.ask(write(&format!("create /zookeeper/quota/{znode}")));
        trio.pass(20);
        (trio.delay_ms[FOLLOWER], trio.delay_ms[FAR]) = (Some(10), Some(10));
        for first in (0..10_000).step_by(100) {
            trio.ask(create_ephemerals(first..first + 100));
        }
        let mut most = 0;
        for turn in 0..300 {
            let before = ephemerals(&trio);
            trio.now += Span(200);
            trio.step(turn % 3);
            most = most.max(ephemerals(&trio) - before);
        }
        assert_eq!((most, ephemerals(&trio)), (per_step, 10_000));
    }
}

#[test]
fn all_members_apply_a_lone_write_without_a_timer() {
    let mut trio = Trio::new(|_| {});
    // Enough writes to put a follower in reserve. No time passes meanwhile.
    for _ in 0..50 {
        trio.set(1);
        (0..30).for_each(|turn| trio.step(turn % 3));
        assert!(
            trio.nodes
                .iter()
                .all(|node| node.view().applied().0 == trio.last(LEADER))
        );
    }
    assert_eq!(trio.replies, 50);
}

fn with_large_root() -> Trio {
    let mut trio = Trio::new(|_| {});
    trio.ask(write(&format!("set / {}", "x".repeat(1_000_000))));
    trio.pass(20);
    trio
}

#[test]
fn children_of_a_large_parent_are_applied_over_several_steps() {
    let mut trio = with_large_root();
    (0..80).for_each(|number| trio.ask(create_ephemerals(number..number + 1)));
    for _ in 0..50 {
        let before = ephemerals(&trio);
        trio.pass(1);
        assert!(ephemerals(&trio) - before <= 20);
    }
    assert_eq!(ephemerals(&trio), 80);
}

#[test]
fn a_leader_warns_its_followers_before_one_command_changes_a_large_parent_often() {
    let mut trio = with_large_root();
    for (request, before, after) in [(create_ephemerals(0..30), 0, 30), (Request::Close, 30, 0)] {
        commit(&mut trio, request);
        assert_eq!(ephemerals(&trio), before);
        assert!(trio.leader_survives_stall(600));
        assert_eq!(ephemerals(&trio), after);
    }
}
