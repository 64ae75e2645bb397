//! Limits of what a leader and a follower hold, and that the room is given back.

use super::super::Refusal;
use super::*;
use crate::raft::replication::progress::COMMIT_DELAY;

/// A cluster of three in which node 1 has these settings.
fn with(set: impl Fn(&mut NodeConfig)) -> Net {
    let mut net = Net::new(3);
    set(net.configs.get_mut(&1).expect("a member"));
    net.restart(1);
    net.elect(1);
    net.wire.clear();
    net
}

impl Net {
    /// Proposes until the leader is busy, and returns the number of accepted proposals.
    fn fill(&mut self, leader: u64) -> usize {
        let mut taken = 0;
        self.step(leader, |raft, now, _| {
            let refusal = loop {
                match raft.propose(now, command()) {
                    Ok(_) => taken += 1,
                    Err(refusal) => break refusal,
                }
            };
            assert_eq!(refusal, Refusal::Busy);
        });
        taken
    }
}

#[test]
fn a_leader_whose_own_disk_is_behind_takes_no_more_than_the_limit() {
    let mut net = with(|config| config.unapplied_bytes = 500);
    net.disk(1).frozen = true;
    let mut taken = 0;
    // The others commit all entries, and this node can apply none.
    while taken < 100 {
        let mut refused = false;
        net.step(1, |raft, now, _| {
            refused = raft.propose(now, command()).is_err()
        });
        net.settle();
        if refused {
            break;
        }
        taken += 1;
    }
    assert!((4..=6).contains(&taken), "{taken} were taken");
    assert!(500 < net.raft(1).unapplied_bytes());
    assert_eq!(net.raft(1).uncommitted_bytes(), 0);
    net.disk(1).frozen = false;
    net.settle();
    assert_eq!(net.raft(1).unapplied_bytes(), 0);
    net.propose(1);
}

/// While entries follow each other closely, they bring the news of earlier commits along. Nothing
/// answers such news.
#[test]
fn news_of_a_commit_is_spared_while_entries_flow() {
    let mut configs: Vec<NodeConfig> = (1..=3).map(|node| config(node, 3)).collect();
    for config in &mut configs {
        config.spares_messages = true;
    }
    let mut net = Net::of(configs);
    net.elect(1);
    let known_commit = |net: &Net| net.raft(2).commit().0;
    let write = |net: &mut Net, after_us: u64, entries: u32| {
        net.pass(Span(after_us));
        net.step(1, |raft, now, _| {
            for _ in 0..entries {
                raft.propose(now, Payload::Noop).unwrap();
            }
        });
        net.settle();
        net.raft(1).last().index.0
    };
    let after_a_pause = write(&mut net, 10_000, 2);
    assert_eq!(
        known_commit(&net),
        after_a_pause,
        "no entry is expected soon"
    );
    let alone = write(&mut net, 300, 1);
    assert_eq!(known_commit(&net), alone, "a single write is told at once");
    let first = write(&mut net, 300, 2);
    assert_eq!(known_commit(&net), alone, "the next entry may come soon");
    let second = write(&mut net, 300, 2);
    assert_eq!(known_commit(&net), first, "and it has come");
    assert!(net.raft(1).deadline() <= net.now + COMMIT_DELAY);
    net.pass(COMMIT_DELAY);
    net.step(1, |raft, now, out| raft.tick(now, out));
    net.wire.retain(|(from, ..)| *from == 1);
    net.deliver();
    assert_eq!(known_commit(&net), second, "no more came");
    assert!(net.wire.is_empty(), "{:?}", net.wire);
    let third = write(&mut net, 300, 2);
    // A client of node 2 waits for the next.
    net.pass(Span(300));
    let awaited = net.raft(1).last().index.next().next();
    net.step(1, |raft, now, _| {
        raft.propose(now, Payload::Noop).unwrap();
        raft.propose(now, Payload::Noop).unwrap();
        raft.await_commit(NodeId(2), awaited);
    });
    net.settle();
    assert_eq!(
        (known_commit(&net), net.raft(3).commit().0),
        (awaited.0, third)
    );
}

/// In etcd-io/raft, before commit a370b6f, sizes that were never subtracted made proposals fail for
/// good.
#[test]
fn what_is_committed_or_dropped_makes_room_again() {
    let mut net = with(|config| config.uncommitted_bytes = 1_000);
    let first = net.fill(1);
    net.settle();
    for _ in 0..20 {
        assert_eq!(net.fill(1), first);
        net.settle();
    }
    // Another leader replaces these entries, and then this node leads again.
    net.isolate(1);
    assert_eq!(net.fill(1), first);
    net.elect(2);
    net.heal();
    for _ in 0..6 {
        net.heartbeat(2);
    }
    net.elect(1);
    assert_eq!(net.fill(1), first);
}

#[test]
fn no_more_bytes_are_in_flight_to_a_peer_than_the_limit() {
    let mut net = with(|config| {
        config.inflight_bytes = 1_000;
        config.append_bytes = 600;
    });
    net.propose_many(1, 100);
    net.settle();
    // Only heartbeats are answered.
    net.cut.push((2, 1));
    net.propose_many(1, 100);
    net.deliver();
    let peer = |net: &Net| net.raft(1).peers()[0];
    // The entry that reaches the limit is the last.
    let bytes = peer(&net).inflight_bytes;
    assert!((1_000..1_120).contains(&bytes), "{bytes}");
    net.heal();
    for _ in 0..6 {
        net.heartbeat(1);
    }
    assert_eq!((peer(&net).inflight, peer(&net).inflight_bytes), (0, 0));
    assert_eq!(peer(&net).matched, net.raft(1).last().index);
}

#[test]
fn no_more_bytes_are_withheld_than_the_limit() {
    let mut net = with(|config| config.withheld_bytes = 30);
    net.elect(2);
    net.disk(1).frozen = true;
    for _ in 0..50 {
        net.propose(2);
        net.settle();
        assert!(net.raft(1).withheld_bytes() <= 30);
    }
    assert!(!net.raft(1).withheld().is_empty());
    // The leader repeats what was not answered.
    net.disk(1).frozen = false;
    for _ in 0..6 {
        net.heartbeat(2);
    }
    assert_eq!(net.raft(1).withheld_bytes(), 0);
    assert_eq!(net.commits(), [net.raft(2).last().index.0; 3]);
}
