//! Followers that a busy leader needs for no quorum.

use super::*;
use crate::config::RESERVE_WAIT;
use crate::raft::State;
use crate::raft::leadership::Leadership;
use crate::raft::replication::progress::COMMIT_DELAY;
use crate::raft::replication::timing::{PERIOD, RACE};

const USUAL: Span = Span(400);

/// Node 1 leads, and these followers have lost a race.
fn raced(nodes: u64, slow: &[u64]) -> Net {
    let config = |node| NodeConfig {
        reserve_wait: RESERVE_WAIT,
        spares_messages: true,
        ..config(node, nodes)
    };
    let mut net = Net::of((1..=nodes).map(config).collect());
    net.elect(1);
    net.heartbeat(1);
    for _ in 0..RACE {
        assert_eq!(write(&mut net, USUAL, slow).len() as u64, nodes - 1);
    }
    net
}

/// Commits an entry in this time, with the disks of `slow` last. Returns the followers that got it
/// at once.
fn write(net: &mut Net, takes: Span, slow: &[u64]) -> Vec<u64> {
    let entry = net.propose(1);
    net.deliver();
    let has_it = |node: &u64| net.raft(*node).last() == entry;
    let first = (2..=net.rafts.len() as u64).filter(has_it).collect();
    net.pass(takes);
    for is_frozen in [true, false] {
        slow.iter()
            .for_each(|node| net.disk(*node).frozen = is_frozen);
        net.settle();
    }
    assert_eq!(net.raft(1).commit(), entry.index);
    first
}

/// Lets the time pass until the next timer of a node, and returns how long that was.
fn wake(net: &mut Net, node: u64) -> Span {
    let wait = net.raft(node).deadline().since(net.now);
    net.pass(wait);
    net.tick(node);
    net.settle();
    wait
}

#[test]
fn the_fastest_quorum_gets_new_entries() {
    let cases: [(u64, &[u64], &[u64]); 5] = [
        (2, &[2], &[2]),
        (3, &[2], &[3]),
        (3, &[3], &[2]),
        (4, &[3], &[2, 4]),
        (5, &[2, 5], &[3, 4]),
    ];
    for (nodes, slow, first) in cases {
        assert_eq!(write(&mut raced(nodes, slow), USUAL, slow), first);
    }
}

#[test]
fn a_follower_in_reserve_applies_soon_and_syncs_once() {
    let mut net = raced(3, &[3]);
    let (durable, writes) = (net.raft(3).durable(), net.raft(3).disk.issued());
    for _ in 0..10 {
        write(&mut net, USUAL, &[]);
    }
    assert_eq!(net.raft(3).applicable(), net.raft(1).commit());
    // Several entries at once mean load, so the reserve gets them a little later.
    net.step(1, |raft, now, _| {
        raft.propose(now, Payload::Noop).unwrap();
        raft.propose(now, Payload::Noop).unwrap();
    });
    net.settle();
    assert!(wake(&mut net, 1) <= COMMIT_DELAY);
    let commit = net.raft(1).commit();
    assert_eq!(
        (net.raft(3).applicable(), net.raft(3).durable()),
        (commit, durable)
    );
    assert_eq!(net.peer(1, 3).1, durable.0, "an ack needs a sync");
    assert!(wake(&mut net, 3) < RESERVE_WAIT);
    assert_eq!(
        (net.peer(1, 3).1, net.raft(3).disk.issued()),
        (commit.0, writes.next())
    );
}

#[test]
fn clients_in_reserve_wait_for_no_timer_and_no_window() {
    let mut net = raced(3, &[3]);
    for _ in 0..3 * net.configs[&1].inflight_messages {
        let index = net.propose(1).index;
        net.step(1, |raft, _, _| raft.await_commit(NodeId(3), index));
        net.settle();
        assert_eq!(net.raft(3).applicable(), index);
    }
}

#[test]
fn the_reserve_replaces_a_disk_that_stalls() {
    for stalled in [1, 2] {
        let mut net = raced(3, &[3]);
        net.disk(stalled).frozen = true;
        let (index, since) = (net.propose(1).index, net.now);
        net.settle();
        assert!(net.raft(1).commit() < index);
        wake(&mut net, 1);
        assert_eq!(
            (net.raft(1).applicable(), net.now),
            (index, since + USUAL.times(4))
        );
    }
}

#[test]
fn all_race_again_after_a_period_or_when_commits_are_slower() {
    let lasts = |takes| {
        let mut net = raced(3, &[3]);
        (0..=PERIOD).find(|_| write(&mut net, takes, &[]) == [2, 3])
    };
    assert_eq!(lasts(USUAL), Some(PERIOD));
    assert_eq!(lasts(USUAL.times(2)), Some(5));
}

#[test]
fn races_grow_while_a_reserve_does_not_pay() {
    let mut net = raced(3, &[3]);
    for length in [2 * RACE, 4 * RACE] {
        for _ in 0..5 {
            assert_eq!(write(&mut net, USUAL.times(2), &[3]), [2]);
        }
        for _ in 0..length {
            assert_eq!(write(&mut net, USUAL, &[3]), [2, 3]);
        }
    }
}

#[test]
fn idle_and_slow_clusters_keep_no_reserve() {
    for (pause, takes) in [(RESERVE_WAIT, USUAL), (Span(0), RESERVE_WAIT)] {
        let mut net = raced(3, &[3]);
        write(&mut net, takes, &[3]);
        for _ in 0..2 * RACE {
            net.pass(pause);
            assert_eq!(write(&mut net, takes, &[3]), [2, 3]);
        }
    }
}

#[test]
fn a_silent_follower_in_reserve_sets_no_timer_in_the_past() {
    let mut net = raced(3, &[3]);
    net.isolate(3);
    for _ in 0..4 * net.configs[&1].inflight_messages {
        write(&mut net, USUAL, &[]);
        net.tick(1);
        assert!(net.now < net.raft(1).deadline());
    }
}

#[test]
fn a_follower_in_reserve_takes_the_leadership() {
    let mut net = raced(3, &[3]);
    write(&mut net, USUAL, &[]);
    net.step(1, |raft, now, out| {
        assert!(raft.transfer(now, Some(NodeId(3)), out).is_ok());
    });
    net.settle();
    assert!(wake(&mut net, 3) <= RESERVE_WAIT);
    assert_eq!(net.raft(3).role(), Role::Leader);
}

#[test]
fn applied_entries_outlive_a_power_cut_and_the_leader() {
    let mut net = raced(3, &[3]);
    for _ in 0..10 {
        write(&mut net, USUAL, &[]);
    }
    let applied = net.raft(3).applicable();
    (1..=3).for_each(|node| net.restart(node));
    assert!(net.raft(3).last().index < applied);
    net.isolate(1);
    net.elect(2);
    net.heartbeat(2);
    assert_eq!(net.raft(3).entry(applied), net.raft(1).entry(applied));
    assert!(applied < net.raft(3).ready());
}

#[test]
fn the_fingerprint_covers_the_reserve_batches_and_promises() {
    let fingerprint = |change: fn(&mut Raft)| {
        let (mut raft, mut words) = (raced(3, &[3]).raft(1).clone(), Vec::new());
        change(&mut raft);
        raft.fingerprint(&mut |word| words.push(word));
        words
    };
    fn leading(raft: &mut Raft) -> &mut Leadership {
        let State::Leader(leadership) = &mut raft.state else {
            panic!("node 1 leads");
        };
        leadership
    }
    let changes: [fn(&mut Raft); 4] = [
        |raft| leading(raft).peers[1].is_in_reserve = false,
        |raft| raft.write_due = raft.now,
        |raft| leading(raft).released = Index(1),
        |raft| raft.promise.to = Some(NodeId(2)),
    ];
    for (number, change) in changes.into_iter().enumerate() {
        assert_ne!(fingerprint(change), fingerprint(|_| {}), "change {number}");
    }
}
