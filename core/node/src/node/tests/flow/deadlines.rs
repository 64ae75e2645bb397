//! When a leader's sessions expire, and when it asks to be called.

use super::*;

/// Whether the leader would let the only session expire this long after its last sign of life.
fn expires_a_timeout_after(trio: &Trio, time: Time) -> bool {
    let replica = &trio.nodes[LEADER].replica;
    let (session, _) = replica.machine.sessions().next().unwrap();
    let with_grace = Span(Span::from_ms(40_000).0 * 4 / 3);
    replica.deadlines.is_overdue(time + with_grace, session)
}

/// The write comes without the follower's report of its live sessions, which may be lost.
fn forward_a_write(trio: &mut Trio) {
    trio.set(1);
    trio.step(FOLLOWER);
    trio.inboxes[LEADER].retain(|(_, input)| {
        matches!(
            input,
            NodeInput::Peer {
                message: PeerMessage::Forward { .. } | PeerMessage::Raft(_),
                ..
            }
        )
    });
    trio.step(LEADER);
}

/// Otherwise its session's end could follow the write in the log.
#[test]
fn a_forwarded_write_renews_its_session_when_it_arrives() {
    let mut trio = Trio::new(|_| {});
    trio.pass(1_000);
    let before = trio.now - Span::from_ms(1);
    assert!(expires_a_timeout_after(&trio, before));
    forward_a_write(&mut trio);
    assert!(!expires_a_timeout_after(&trio, before));
}

/// Its client counts the timeout from the reply.
#[test]
fn a_forwarded_write_renews_its_session_when_it_is_applied() {
    let mut trio = Trio::new(|_| {});
    trio.syncs = false;
    forward_a_write(&mut trio);
    trio.pass(500);
    let before = trio.now;
    assert!(expires_a_timeout_after(&trio, before));
    trio.syncs = true;
    trio.pass(20);
    assert_eq!(trio.replies, 1);
    assert!(!expires_a_timeout_after(&trio, before));
}

#[test]
fn a_lone_leader_does_not_count_its_own_suspension_against_sessions() {
    let mut alone = Alone::new();
    let (_, session, _) = alone.open();
    alone.now += Span::from_ms(60_000);
    alone.step(Vec::new());
    alone.pass(5_000);
    assert!(alone.node().replica.machine.session(session).is_some());
}

#[test]
fn a_leader_that_cannot_propose_yet_sets_no_timer_for_cleaning() {
    let mut trio = Trio::new(|config| config.container_check = Span::from_ms(10));
    trio.ask(write("create -c /container"));
    trio.pass(20);
    let to = Some(NodeId(3));
    let request = Admin::Transfer { to };
    trio.tell(LEADER, NodeInput::admin(1, request));
    for _ in 0..20 {
        trio.syncs = !trio.nodes[FAR].replica.raft.is_leader();
        trio.pass(1);
    }
    trio.pass(50);
    let next = &trio.nodes[FAR];
    assert!(next.replica.raft.is_leader() && !next.replica.raft.serving());
    assert!(next.deadline() > trio.now);
}
