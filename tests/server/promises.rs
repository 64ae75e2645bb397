//! The promises to clients that need real sockets, processes or clocks. The swarm checks them under
//! many more faults.

use otterkeeper_rig::wire::op::{ADD_WATCH, PING, SET_WATCHES2};
use otterkeeper_rig::wire::{Jute, Wire, error_of, is_event};
use otterkeeper_tests::process::{Cluster, http, wait_for_success};

/// A session over ZooKeeper's protocol, without a library's pings and retries.
struct Session {
    wire: Wire,
    /// The last zxid in a reply. As in the Java client, events do not count.
    zxid: [u8; 8],
    events: usize,
}

impl Session {
    fn open(address: &str, earlier: Option<&Self>) -> Self {
        let wire = Wire::open(address).expect("it listens");
        let (id, password) = &earlier.map_or(&wire, |earlier| &earlier.wire).session;
        let hello = Jute::resume(0, 30_000, *id, password);
        Self {
            wire: wire.connect(&hello),
            zxid: [0; 8],
            events: 0,
        }
    }

    /// Sends a request, and counts the events that come before its reply.
    fn ask(&mut self, op: i32, body: &[u8]) {
        self.wire.request(1, op, body);
        loop {
            let reply = self.wire.frame().expect("a reply");
            if !is_event(&reply) {
                assert_eq!(error_of(&reply), Some(0), "operation {op} failed");
                return self.zxid.copy_from_slice(&reply[4..12]);
            }
            self.events += 1;
        }
    }
}

pub(super) fn readiness(cluster: &Cluster, number: usize) -> (u16, String) {
    http(&cluster.member(number).http, "GET", "/readyz").expect("it answers")
}

#[test]
fn a_removed_member_sends_its_clients_away() {
    let cluster = Cluster::start(3);
    let leader = cluster.wait_for_leader();
    let removed = (leader + 1) % 3;
    let mut session = Session::open(&cluster.member(removed).zk, None);
    let (id, server) = ((removed + 1).to_string(), &cluster.member(leader).http);
    wait_for_success(&["cluster", "remove", &id, "--server", server]);
    assert_eq!(session.wire.frame(), None);
    let (code, why) = readiness(&cluster, removed);
    assert!(code == 503 && why.contains("was removed"), "{why}");
    let moved = Session::open(&cluster.member(leader).zk, Some(&session));
    assert_eq!(moved.wire.session, session.wire.session);
}

#[test]
fn a_learner_without_a_leader_sends_its_clients_away() {
    let mut cluster = Cluster::start_with_default_timers(1);
    let learner = cluster.join();
    cluster.wait_until_up(learner);
    let (url, server) = (
        format!("ws://{}", cluster.member(learner).http),
        cluster.member(0).http.clone(),
    );
    wait_for_success(&[
        "cluster",
        "add",
        "2",
        &url,
        "--learner",
        "--server",
        &server,
    ]);
    cluster.wait(learner);
    let mut session = Session::open(&cluster.member(learner).zk, None);
    cluster.kill(0);
    assert_eq!(session.wire.frame(), None);
    assert_eq!(readiness(&cluster, learner).0, 503);
}

#[test]
fn a_persistent_watch_of_zookeepers_protocol_hears_nothing_twice() {
    let cluster = Cluster::start(1);
    let member = cluster.member(0);
    let change = || wait_for_success(&["set", "/", "new", "--server", &member.http]);
    let root = b"\0\0\0\x01/";
    let mut first = Session::open(&member.zk, None);
    first.ask(ADD_WATCH, &[&root[..], &[0; 4]].concat());
    let zxid = first.zxid;
    change();
    first.ask(PING, &[]);
    assert_eq!(first.events, 1);

    let mut second = Session::open(&member.zk, Some(&first));
    // No one-shot watches, one persistent watch and no recursive one.
    let watches = [&zxid[..], &[0; 12], &[0, 0, 0, 1], root, &[0; 4]];
    second.ask(SET_WATCHES2, &watches.concat());
    assert_eq!(second.events, 0);
    change();
    second.ask(PING, &[]);
    assert_eq!(second.events, 1);
}
