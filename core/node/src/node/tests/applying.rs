//! When a follower applies committed entries.

use super::*;
use crate::base::id::{Term, WriteId};
use crate::config::RESERVE_WAIT;
use crate::raft::message::{Entry, Message as RaftMessage, Payload};

const NOW: Time = Time(1_000_000);
const TERM: Term = Term(1);

fn follower(change: impl FnOnce(&mut NodeConfig)) -> Node {
    let mut config = NodeConfig::new(NodeId(2), (1..=3).map(NodeId).collect());
    config.reserve_wait = RESERVE_WAIT;
    change(&mut config);
    Node::new(config, Boot::default(), [7; 32], NOW).unwrap()
}

fn step(node: &mut Node, input: NodeInput) -> Vec<NodeOutput> {
    let mut out = Vec::new();
    node.handle(NOW, [input], &mut out);
    out
}

/// Sends the node committed entries up to `last`, and returns its applied index.
fn append(node: &mut Node, last: u64) -> u64 {
    let prev = node.replica.raft.last();
    let entry = |index| Entry {
        id: LogId {
            term: TERM,
            index: Index(index),
        },
        stamp: NOW,
        payload: Payload::Noop,
    };
    let message = PeerMessage::Raft(RaftMessage::Append {
        term: TERM,
        prev,
        entries: (prev.index.0 + 1..=last).map(entry).collect(),
        commit: Index(last),
    });
    let from = NodeId(1);
    step(node, NodeInput::Peer { from, message });
    node.view().applied().0
}

#[test]
fn only_a_node_without_a_reserve_waits_for_its_own_disk() {
    assert_eq!(append(&mut follower(|_| {}), 5), 5);
    let mut node = follower(|config| config.reserve_wait = Span(0));
    assert_eq!(append(&mut node, 5), 0);
}

#[test]
fn a_snapshot_is_not_saved_before_its_entries() {
    let saves = |out: Vec<NodeOutput>| {
        out.iter()
            .any(|output| matches!(output, NodeOutput::Save { .. }))
    };
    let mut node = follower(|_| {});
    append(&mut node, 5);
    let request = Admin::TakeSnapshot;
    assert!(!saves(step(&mut node, NodeInput::admin(1, request))));
    assert!(NOW < node.deadline());
    assert!(saves(step(&mut node, NodeInput::Written(WriteId(1)))));
}

#[test]
fn many_entries_wait_for_one_step_unless_they_begin_a_term() {
    let mut node = follower(|config| config.apply_later_from = 4);
    assert_eq!(
        [10, 13, 17].map(|last| append(&mut node, last)),
        [10, 13, 13]
    );
    assert_eq!(node.deadline(), NOW);
    assert_eq!(append(&mut node, 30), 30);
    assert!(NOW < node.deadline());
}
