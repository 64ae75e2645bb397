//! When the leader lets sessions expire.

use super::*;

fn last_index(net: &Lossy) -> Index {
    net.node(LEADER).view().last().index
}

#[test]
fn the_leader_wakes_up_at_the_deadline() {
    let mut net = Lossy::new(|_| {});
    let deadline = net.deadline();
    // By now, the session is marked as silent.
    net.pass(LEASE_MS + 1_000);
    let last = last_index(&net);
    net.pass_until(deadline - Span(1));
    assert_eq!(net.node(LEADER).deadline(), deadline);
    assert_eq!(last_index(&net), last);
    net.pass(20);
    assert!(!net.is_alive());
}

#[test]
fn an_expiry_waits_for_a_quorum_and_a_report_can_still_prevent_it() {
    let mut net = Lossy::new(|_| {});
    net.pass_until(net.deadline() - Span(1));
    let last = last_index(&net);
    net.loses = RAFT;
    net.pass(100);
    assert_eq!(last_index(&net), last);
    net.report(FOLLOWER, LEADER, 1);
    net.loses = NOTHING;
    // The removal of the session's mark was lost too, so only a second report is confirmed.
    net.pass(400);
    net.take_confirmations();
    net.report(FOLLOWER, LEADER, 2);
    assert_eq!(net.take_confirmations(), [(2, true)]);
    assert!(net.is_alive());
}

#[test]
fn sessions_that_are_overdue_together_share_an_entry() {
    let mut alone = Alone::new();
    for _ in 0..40 {
        alone.open();
    }
    // By now, they are marked as silent.
    alone.pass(EXPIRY_MS / 2);
    let last = alone.zxid();
    alone.pass(EXPIRY_MS / 2);
    assert_eq!(alone.node().replica.machine.session_count(), 0);
    assert_eq!(alone.zxid(), last.next());
}

#[test]
fn only_the_end_of_being_provisional_restarts_the_deadlines() {
    let mut net = Lossy::new(|_| {});
    let deadline = net.deadline();
    net.tell(LEADER, NodeInput::Provisional(false));
    assert_eq!(net.deadline(), deadline);
    net.tell(LEADER, NodeInput::Provisional(true));
    net.pass(100);
    net.tell(LEADER, NodeInput::Provisional(false));
    assert_eq!(net.deadline(), net.cluster.now + LIFETIME);
}

#[test]
fn a_leader_that_has_yielded_removes_neither_sessions_nor_znodes() {
    let mut alone = Alone::with(|config| config.container_check = Span::from_ms(100));
    let (conn, ..) = alone.open();
    alone.ask(conn, write("create -t 500 /a")).unwrap();
    let last = alone.zxid();
    alone.step(vec![NodeInput::Yield]);
    alone.pass(EXPIRY_MS);
    assert_eq!(alone.zxid(), last);
}
