//! When a member reports its sessions, and which lease it gets for that.

use super::*;

#[test]
fn a_lease_counts_from_the_first_of_the_repeated_reports() {
    let mut net = Lossy::new(|_| {});
    net.pass(1_000);
    let old = net.lease();
    net.loses = CONFIRMATIONS;
    let start = net.send(Request::Ping);
    net.pass(450);
    assert_eq!(net.lease(), old);
    net.loses = NOTHING;
    net.pass(500);
    let reports = [(0, 1), (200, 1), (400, 1), (600, 1)];
    assert_eq!(net.take_reports(start), reports);
    assert_eq!(net.lease(), start + LEASE);
}

#[test]
fn reports_are_spaced_unless_a_client_waits() {
    let mut net = Lossy::new(|_| {});
    net.pass(1_000);
    let start = net.send(Request::Ping);
    net.pass(107);
    net.send(Request::Ping);
    net.pass(2_500);
    assert_eq!(net.take_reports(start), [(0, 1), (500, 1)]);

    let start = net.cluster.now;
    assert!(net.lease() < start);
    net.tell(FOLLOWER, NodeInput::ProbeLeader);
    net.pass(100);
    net.send(Request::Ping);
    net.pass(100);
    assert_eq!(net.take_reports(start), [(0, 0), (100, 1)]);
}

#[test]
fn a_new_leader_gets_the_open_report_at_once() {
    let mut net = Lossy::new(|_| {});
    net.pass(1_000);
    net.loses = CONFIRMATIONS;
    let start = net.send(Request::Ping);
    net.pass(20);
    net.loses = NOTHING;
    let to = Some(NodeId(3));
    net.admin(LEADER, Admin::Transfer { to });
    net.pass(100);
    assert_eq!(net.lease(), start + LEASE);
}

#[test]
fn a_member_without_confirmations_disconnects_its_clients_and_stops_reporting_them() {
    let mut net = Lossy::new(|config| config.leaderless_limit = Span::from_ms(1_237));
    net.pass(LEASE_MS);
    net.loses = CONFIRMATIONS;
    let start = net.send(Request::Ping);
    // The longest election timeout comes on top of the limit.
    net.pass(400 + 1_236);
    assert!(net.take_outputs().is_empty());
    net.pass(1);
    assert_eq!(net.take_outputs(), ["hangup"]);
    net.sent.clear();
    net.pass(200);
    assert_eq!(net.take_reports(start), [(1_800, 0)]);
}

#[test]
fn connections_that_outlast_an_outage_set_no_timer_in_the_past() {
    let mut net = Lossy::new(|config| config.read_only_mode = true);
    net.loses = CONFIRMATIONS;
    net.send(Request::Ping);
    net.pass(1_000);
    let (conn, address) = (ConnId(2), String::new());
    net.tell(FOLLOWER, NodeInput::ClientOpened { conn, address });
    net.pass(2_000);
    assert_eq!(net.node(FOLLOWER).clients.views().len(), 1);
    assert!(net.node(FOLLOWER).deadline() > net.cluster.now);
}

#[test]
fn pings_and_reads_between_steps_keep_a_session_and_its_lease() {
    let ping = NodeInput::client(CONN, 0, Request::Ping);
    for heard_from in [ping, NodeInput::Touched { conns: vec![CONN] }] {
        for level in LEASE_LEVEL..=FEATURE_LEVEL {
            for member in [LEADER, FOLLOWER] {
                let cluster = kept_at(level, 3);
                let mut net = Lossy::with_client(cluster, member);
                net.pass(1_000);
                let (now, deadline) = (net.cluster.now, net.deadline());
                net.tell(member, heard_from.clone());
                net.pass(20);
                let case = format!("level {level}, member {member}");
                assert!(net.deadline() >= deadline + Span::from_ms(1_000), "{case}");
                let lease = net.node(member).view().session_lease(CONN);
                assert_eq!(lease, Some(now + LEASE), "{case}");
            }
        }
    }
}

#[test]
fn clients_stay_for_a_while_after_the_last_moment_with_a_leader() {
    let mut net = Lossy::new(|_| {});
    net.pass(3_000);
    net.loses = RAFT;
    net.pass(1_100);
    assert!(net.take_outputs().is_empty());
    net.pass(600);
    assert_eq!(net.take_outputs(), ["hangup"]);
}
