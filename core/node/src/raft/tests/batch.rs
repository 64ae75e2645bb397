//! Entries that wait at a leader for the rest of their batch.

use super::*;
use crate::config::BATCH_WAIT;

/// Node 1 leads, has just committed five entries at once, and lets the returned one wait.
fn waiting() -> (Net, u64) {
    let config = |node| NodeConfig {
        batch_wait: BATCH_WAIT,
        ..config(node, 3)
    };
    let mut net = Net::of((1..=3).map(config).collect());
    net.elect(1);
    net.step(1, |raft, now, _| {
        assert!((0..5).all(|_| raft.propose(now, command()).is_ok()));
    });
    net.pass(Span(400));
    net.settle();
    let entry = net.propose(1).index.0;
    assert_eq!(net.commits(), [entry - 1; 3]);
    assert!(net.wire.is_empty() && net.disk(1).pending.is_empty());
    (net, entry)
}

#[test]
fn a_batch_has_one_write_and_one_message_to_each_peer() {
    let (mut net, entry) = waiting();
    for _ in 0..4 {
        net.propose(1);
    }
    assert_eq!((net.wire.len(), net.disk(1).pending.len()), (2, 1));
    net.settle();
    assert_eq!(net.commits(), [entry + 4; 3]);
}

#[test]
fn an_entry_leaves_alone_at_the_deadline() {
    let (mut net, entry) = waiting();
    assert_eq!(net.raft(1).deadline(), net.now + Span(600));
    net.pass(Span(600));
    net.tick(1);
    net.settle();
    assert_eq!(net.commits(), [entry; 3]);
}

#[test]
fn a_leadership_transfer_takes_a_waiting_entry_along() {
    let (mut net, entry) = waiting();
    net.step(1, |raft, now, out| {
        assert!(raft.transfer(now, Some(NodeId(2)), out).is_ok());
    });
    net.pass(BATCH_WAIT);
    net.tick(1);
    net.settle();
    assert_eq!(net.raft(2).role(), Role::Leader);
    assert_eq!(net.commits(), [entry + 1; 3]);
}

#[test]
fn another_leader_replaces_a_waiting_entry() {
    let (mut net, entry) = waiting();
    net.isolate(1);
    net.elect(2);
    net.heal();
    for _ in 0..6 {
        net.heartbeat(2);
    }
    assert_eq!(net.commits(), [entry; 3]);
    net.restart(1);
    assert_eq!(net.terms(1), net.terms(2));
}
