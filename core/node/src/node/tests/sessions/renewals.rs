//! When the leader confirms a report, and which sessions it refuses.

use super::*;

#[test]
fn the_latest_report_of_each_member_is_confirmed_once_a_quorum_answers() {
    let mut net = Lossy::new(|_| {});
    net.loses = RAFT;
    net.report(FOLLOWER, LEADER, 1);
    net.report(OTHER, LEADER, 7);
    net.pass(10);
    net.report(FOLLOWER, LEADER, 2);
    let deadline = net.cluster.now + LIFETIME;
    assert_eq!(net.deadline(), deadline);
    // A repeated report does not restart the round, or a slow quorum would never confirm it.
    net.pass(10);
    net.report(FOLLOWER, LEADER, 2);
    assert_eq!(net.deadline(), deadline);
    assert_eq!(net.take_confirmations(), []);
    net.loses = NOTHING;
    net.pass(100);
    assert_eq!(net.take_confirmations(), [(2, true), (7, true)]);
}

#[test]
fn a_report_is_forgotten_with_its_term() {
    let mut net = Lossy::new(|_| {});
    net.loses = RAFT;
    net.report(FOLLOWER, LEADER, 1);
    net.pass(1_000);
    assert!(!net.node(LEADER).replica.raft.is_leader());
    net.loses = NOTHING;
    net.admin(LEADER, Admin::Campaign);
    net.pass(100);
    assert!(net.node(LEADER).replica.raft.serving());
    assert_eq!(net.take_confirmations(), []);
}

/// Those entries may end the session.
#[test]
fn a_new_leader_confirms_nothing_until_it_has_applied_the_earlier_entries() {
    let mut net = Lossy::new(|_| {});
    net.loses = |message| match message {
        PeerMessage::Raft(RaftMessage::Append { entries, .. }) => !entries.is_empty(),
        _ => false,
    };
    let to = Some(NodeId(3));
    net.admin(LEADER, Admin::Transfer { to });
    net.pass(20);
    let round = net.node(OTHER).replica.raft.confirmed_round();
    net.report(FOLLOWER, OTHER, 1);
    net.pass(150);
    assert!(net.node(OTHER).replica.raft.confirmed_round() > round + 1);
    assert_eq!(net.take_confirmations(), []);
    net.loses = NOTHING;
    net.pass(500);
    assert_eq!(net.take_confirmations(), [(1, true)]);
}

#[test]
fn a_closed_session_is_refused() {
    let mut net = Lossy::new(|_| {});
    net.send(Request::Close);
    net.pass(1_000);
    net.sent.clear();
    net.report(FOLLOWER, LEADER, 1);
    net.pass(100);
    assert_eq!(net.take_confirmations(), [(1, false)]);
}

fn revoke() -> Lossy {
    let mut net = Lossy::new(|_| {});
    let end = NodeInput::EndSession {
        tag: 0,
        session: net.session,
        at_once: false,
    };
    net.tell(LEADER, end);
    net.pass(100);
    net
}

#[test]
fn a_revoked_session_is_refused_and_expires_at_its_old_deadline() {
    let mut net = revoke();
    let deadline = net.deadline();
    net.report(FOLLOWER, LEADER, 1);
    net.pass_until(deadline - Span(1));
    assert_eq!(net.take_confirmations(), [(1, false)]);
    assert!(net.is_alive());
    net.pass(20);
    assert!(!net.is_alive());
}
