//! A session without a lease gets nothing.

use super::*;
use crate::request::WatchMode;

/// The lease has ended, and no confirmation arrives.
fn lapse(net: &mut Lossy) {
    net.pass(LEASE_MS + 1_000);
    net.loses = CONFIRMATIONS;
    net.take_outputs();
}

#[test]
fn a_read_between_steps_needs_a_lease() {
    let net = Lossy::new(|_| {});
    let is_served = |time| net.node(FOLLOWER).data_at(time, CONN, "/").is_some();
    assert!(is_served(net.lease() - Span(1)));
    assert!(!is_served(net.lease()));
}

#[test]
fn no_read_between_steps_passes_a_limit_a_login_or_a_halt() {
    let is_served = |net: &Lossy| {
        let node = net.node(FOLLOWER);
        node.data_at(node.view().now(), CONN, "/").is_some()
    };
    assert!(!is_served(&Lossy::new(|config| config
        .requests_per_second =
        9)));
    assert!(!is_served(&Lossy::new(
        |config| config.enforce_auth = vec!["sasl".into()]
    )));
    let mut net = Lossy::new(|_| {});
    net.cluster.nodes[FOLLOWER].replica.halted = true;
    assert!(!is_served(&net));
}

#[test]
fn all_events_of_a_step_wait_in_order_and_are_counted() {
    let mut net = Lossy::new(|_| {});
    net.send(Request::AddWatch {
        path: "/".into(),
        mode: WatchMode::Recursive,
        since: None,
    });
    lapse(&mut net);
    net.cluster.connect(LEADER, ConnId(2), "");
    let multi = Request::Multi(vec![op("create /a"), op("create /bc")]);
    net.cluster.ask(LEADER, ConnId(2), multi).unwrap();
    net.pass(100);
    net.send(Request::Ping);
    assert!(net.take_outputs().is_empty());
    let view = net.node(FOLLOWER).view();
    assert_eq!(view.held_outputs(), 3);
    assert_eq!(view.held_events()[&CONN], 2 * 128 + "/a/bc".len());
    net.loses = NOTHING;
    net.pass(300);
    assert_eq!(net.take_outputs(), ["event /a", "event /bc", "pong"]);
    assert!(net.node(FOLLOWER).view().held_events().is_empty());
}

#[test]
fn a_confirmation_that_takes_the_whole_lease_only_causes_a_new_report() {
    let mut net = Lossy::new(|config| config.leaderless_limit = Span::from_ms(9_000));
    lapse(&mut net);
    let start = net.send(Request::Ping);
    net.pass(LEASE_MS - 1);
    net.loses = NOTHING;
    net.pass(20);
    assert_eq!(net.lease(), start + LEASE + LEASE);
    assert_eq!(net.take_outputs(), ["pong"]);
}

#[test]
fn a_close_by_the_member_drops_even_the_replies_of_the_same_step() {
    let mut net = Lossy::new(|_| {});
    lapse(&mut net);
    net.send(Request::Ping);
    let ping = NodeInput::client(CONN, 0, Request::Ping);
    net.cluster.tell(FOLLOWER, ping);
    net.tell(FOLLOWER, NodeInput::Yield);
    assert_eq!(net.take_outputs(), ["hangup"]);
}

#[test]
fn a_client_that_causes_the_close_gets_its_replies() {
    let mut net = Lossy::new(|_| {});
    lapse(&mut net);
    net.send(Request::Ping);
    let (scheme, proof) = ("unknown".into(), Bytes::new());
    net.send(Request::Auth { scheme, proof });
    assert_eq!(net.take_outputs(), ["pong", "AuthFailed", "hangup"]);
}

#[test]
fn too_many_held_outputs_are_dropped_with_their_connection() {
    let mut net = Lossy::new(|_| {});
    lapse(&mut net);
    let Node {
        clients, replica, ..
    } = &mut net.cluster.nodes[FOLLOWER];
    clients.begin_step(replica);
    let reply = |tag| NodeOutput::DeferredReply { conn: CONN, tag };
    replica.out.extend((0..100_000).map(reply));
    clients.hold_unleased(replica);
    assert!(matches!(replica.out[..], [NodeOutput::Hangup { .. }]));
}
