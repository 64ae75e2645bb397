//! Marks of silence, and the leases of marked sessions.
// See docs/design-rules.md#silent-sessions.

use super::*;

fn is_marked(net: &Lossy) -> bool {
    net.node(LEADER).view().machine().silent_sessions().count() > 0
}

fn marked() -> Lossy {
    let mut net = Lossy::new(|_| {});
    net.pass(600);
    net.send(Request::Ping);
    net.pass(LEASE_MS - 100);
    net.take_outputs();
    assert!(!is_marked(&net));
    net.pass(700);
    assert!(is_marked(&net));
    net
}

#[test]
fn a_marked_session_gets_no_lease_before_the_removal_is_committed() {
    let mut net = marked();
    let lease = net.lease();
    net.loses = |message| matches!(message, PeerMessage::Raft(RaftMessage::Append { .. }));
    net.take_confirmations();
    net.send(Request::Ping);
    net.pass(400);
    assert!(matches!(net.take_confirmations()[..], [(_, false)]));
    assert_eq!((net.lease(), net.take_outputs().len()), (lease, 0));
    net.loses = NOTHING;
    net.pass(800);
    assert!(!is_marked(&net));
    assert_eq!(net.take_outputs(), ["pong"]);
}

#[test]
fn a_mark_is_part_of_a_snapshot_of_version_5() {
    let net = marked();
    let machine = net.node(LEADER).view().machine();
    let parts = Vec::from_iter(machine.parts(u64::MAX).map(|(part, _)| part));
    assert_eq!(parts[0][0], 5);
    let copy = rebuild(LogId::default(), parts.into_iter()).unwrap();
    assert!(copy.silent_sessions().eq(machine.silent_sessions()));
    assert_eq!(copy.digest(), machine.digest());
}
