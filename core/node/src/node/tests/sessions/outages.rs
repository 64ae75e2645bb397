//! For how long an outage keeps each kind of client.
// See docs/design-rules.md#outages.

use super::*;

const ZOOKEEPER: ConnId = ConnId(2);
const EVERYTHING: Filter = |_| true;

impl Lossy {
    /// Opens a session for a ZooKeeper client on the follower.
    fn connect_zookeeper(&mut self, conn: ConnId, timeout_ms: u32) {
        let address = String::new();
        self.tell(FOLLOWER, NodeInput::ClientOpened { conn, address });
        self.tell(FOLLOWER, NodeInput::ZooKeeperClient(conn));
        let connect = Request::Connect(new_session(timeout_ms));
        self.tell(FOLLOWER, NodeInput::client(conn, 0, connect));
        self.pass(20);
        assert_eq!(self.take_outputs(), ["reply"]);
    }

    fn ping_zookeeper(&mut self) {
        self.tell(FOLLOWER, NodeInput::client(ZOOKEEPER, 0, Request::Ping));
    }

    /// Lets time pass. Returns the follower's hangups, each with its millisecond.
    fn hangups(&mut self, ms: u64) -> Vec<(u64, ConnId, CloseCause)> {
        let mut hangups = Vec::new();
        for elapsed in 1..=ms {
            self.pass(1);
            for (_, output) in self.cluster.outputs.drain(..) {
                if let NodeOutput::Hangup { conn, reason } = output {
                    hangups.push((elapsed, conn, reason));
                }
            }
        }
        hangups
    }
}

const fn outage(outage: Outage) -> CloseCause {
    CloseCause::Outage(outage)
}

#[test]
fn a_zookeeper_client_waits_for_a_third_of_its_timeout_within_the_limits() {
    for (timeout_ms, grace_ms, expected) in [
        (4_000, 10_000, 1_600),
        (6_003, 10_000, 2_001),
        (30_000, 10_000, 10_000),
        (40_000, 10_000, 10_000),
        (30_000, 3_007, 3_007),
        (30_000, 0, 1_600),
    ] {
        let mut net = Lossy::new(|config| config.outage_grace = Span::from_ms(grace_ms));
        net.connect_zookeeper(ZOOKEEPER, timeout_ms);
        net.loses = CONFIRMATIONS;
        net.pass(600);
        net.ping_zookeeper();
        let cause = outage(Outage::Unconfirmed);
        let hangups = [(1_600, CONN, cause), (expected, ZOOKEEPER, cause)];
        assert_eq!(net.hangups(11_000), hangups, "{timeout_ms} {grace_ms}");
        assert_eq!(net.node(FOLLOWER).view().disconnected(), [(cause, 2)]);
    }
}

#[test]
fn without_a_leader_the_grace_period_counts_from_the_same_moment_as_the_limit() {
    let mut net = Lossy::new(|_| {});
    net.connect_zookeeper(ZOOKEEPER, 15_021);
    net.connect_zookeeper(ConnId(3), 30_000);
    net.loses = EVERYTHING;
    let hangups = net.hangups(11_000);
    let (first, cause) = (hangups[0].0, outage(Outage::NoLeader));
    let expected = [(1_200, CONN), (5_007, ZOOKEEPER), (10_000, ConnId(3))];
    assert_eq!(
        hangups,
        expected.map(|(ms, conn)| (first + ms - 1_200, conn, cause))
    );
}

#[test]
fn new_clients_are_refused_during_the_grace_period_and_are_not_counted() {
    let mut net = Lossy::new(|_| {});
    net.connect_zookeeper(ZOOKEEPER, 30_000);
    net.loses = EVERYTHING;
    net.pass(2_000);
    assert_eq!(net.take_outputs(), ["hangup"]);
    let (conn, address) = (ConnId(3), String::new());
    net.cluster
        .tell(FOLLOWER, NodeInput::ClientOpened { conn, address });
    net.tell(FOLLOWER, NodeInput::ZooKeeperClient(conn));
    assert_eq!(net.take_outputs(), ["hangup"]);
    let view = net.node(FOLLOWER).view();
    assert_eq!(view.outage(), Some(Outage::NoLeader));
    assert_eq!(view.disconnected(), [(outage(Outage::NoLeader), 1)]);
}

#[test]
fn a_write_that_waited_out_an_outage_is_answered() {
    let mut net = Lossy::new(|_| {});
    net.connect_zookeeper(ZOOKEEPER, 30_000);
    net.loses = EVERYTHING;
    net.tell(
        FOLLOWER,
        NodeInput::client(ZOOKEEPER, 0, write("create /a")),
    );
    net.pass(6_000);
    assert_eq!(net.take_outputs(), ["hangup"]);
    net.loses = NOTHING;
    net.pass(3_000);
    assert_eq!(net.take_outputs(), ["reply"]);
    assert!(net.hangups(11_000).is_empty());
}

#[test]
fn only_the_sessions_that_stay_are_still_reported() {
    let mut net = Lossy::new(|_| {});
    net.connect_zookeeper(ZOOKEEPER, 30_000);
    net.pass(600);
    net.loses = CONFIRMATIONS;
    net.cluster
        .tell(FOLLOWER, NodeInput::client(CONN, 0, Request::Ping));
    let start = net.cluster.now;
    net.ping_zookeeper();
    let last_report = |ms, net: &mut Lossy| {
        net.pass(ms);
        net.take_reports(start).pop()
    };
    assert_eq!(last_report(1_500, &mut net), Some((1_400, 2)));
    assert_eq!(last_report(1_000, &mut net), Some((2_400, 1)));
    net.tell(FOLLOWER, NodeInput::ClientGone { conn: ZOOKEEPER });
    assert_eq!(last_report(1_000, &mut net), Some((3_400, 0)));
}

#[test]
fn a_stalled_disk_and_a_lag_wait_for_the_grace_period() {
    for cause in [Outage::DiskStalled, Outage::Behind] {
        let mut net = Lossy::new(|config| config.reserve_wait = Span(0));
        net.connect_zookeeper(ZOOKEEPER, 24_021);
        net.pass(600);
        if cause == Outage::DiskStalled {
            net.stalled_disk = Some(FOLLOWER);
            net.tell(FOLLOWER, NodeInput::client(CONN, 0, write("create /a")));
        } else {
            let replica = &mut net.cluster.nodes[FOLLOWER].replica;
            replica.lag.committed(Index(1_000), net.cluster.now);
        }
        // The session of `CONN` is not to expire first.
        net.pass(3_000);
        net.send(Request::Ping);
        let cause = outage(cause);
        let expected = [(3_000, CONN, cause), (5_007, ZOOKEEPER, cause)];
        assert_eq!(net.hangups(6_000), expected);
    }
}

#[test]
fn other_outages_close_at_once_even_beside_one_that_waits() {
    for (input, cause) in [
        (NodeInput::Provisional(true), Outage::Provisional),
        (NodeInput::Yield, Outage::Yielded),
        (NodeInput::OldCopy, Outage::OldCopy),
    ] {
        let mut net = Lossy::new(|_| {});
        net.connect_zookeeper(ZOOKEEPER, 30_000);
        net.loses = EVERYTHING;
        assert_eq!(net.hangups(2_000).len(), 1);
        net.tell(FOLLOWER, input);
        assert_eq!(net.hangups(1), [(1, ZOOKEEPER, outage(cause))]);
    }
}

#[test]
fn a_snapshot_closes_at_once_even_on_a_stalled_disk() {
    let mut net = Lossy::new(|_| {});
    net.connect_zookeeper(ZOOKEEPER, 30_000);
    net.stalled_disk = Some(FOLLOWER);
    net.tell(FOLLOWER, NodeInput::client(CONN, 0, write("create /a")));
    net.pass(7_000);
    let replica = &mut net.cluster.nodes[FOLLOWER].replica;
    replica.lag.receives_snapshot = true;
    assert_eq!(replica.own_outage(Span(0)), Some(Outage::DiskStalled));
    let grace = Span::from_ms(10_000);
    assert_eq!(replica.own_outage(grace), Some(Outage::Snapshot));
}

#[test]
fn read_only_mode_keeps_a_zookeeper_client_just_as_long() {
    let mut net = Lossy::new(|config| config.read_only_mode = true);
    net.connect_zookeeper(ZOOKEEPER, 15_021);
    net.loses = EVERYTHING;
    let hangups = net.hangups(6_000);
    assert_eq!(hangups[1].0 - hangups[0].0, 5_007 - 1_200);
}
