//! The promises to clients that need real sockets, processes or clocks. The swarm checks them under many more faults.

use std::io::{Read, Write};
use std::net::TcpStream;

use otterkeeper_tests::process::{Cluster, PATIENCE, hello, http, wait_for_success};

/// A session over ZooKeeper's protocol, without a library's pings and retries.
struct Session {
    socket: TcpStream,
    /// The id and the password, as the server sent them.
    credentials: Vec<u8>,
    /// The last zxid in a reply. As in the Java client, events do not count.
    zxid: [u8; 8],
    events: usize,
}

impl Session {
    fn open(address: &str, earlier: Option<&Self>) -> Self {
        let mut hello = hello(0, 30_000);
        if let Some(earlier) = earlier {
            hello[20..48].copy_from_slice(&earlier.credentials);
        }
        let mut socket = TcpStream::connect(address).expect("it listens");
        socket.set_read_timeout(Some(PATIENCE)).expect("it is open");
        socket.write_all(&hello).expect("it is open");
        let credentials = frame(&mut socket).expect("a session")[8..36].to_vec();
        Self {
            socket,
            credentials,
            zxid: [0; 8],
            events: 0,
        }
    }

    /// Sends a request, and counts the events that come before its reply.
    fn ask(&mut self, op: u32, body: &[u8]) {
        let length = 8 + u32::try_from(body.len()).expect("it is short");
        let head = [length, 1, op].map(u32::to_be_bytes).concat();
        self.socket
            .write_all(&[&head, body].concat())
            .expect("it is open");
        loop {
            let reply = frame(&mut self.socket).expect("a reply");
            if reply[..4] != [0xff; 4] {
                assert_eq!(reply[12..16], [0; 4], "operation {op} failed");
                return self.zxid.copy_from_slice(&reply[4..12]);
            }
            self.events += 1;
        }
    }
}

/// The next frame; `None` once the server has closed the connection.
fn frame(socket: &mut TcpStream) -> Option<Vec<u8>> {
    let mut length = [0; 4];
    if socket
        .read(&mut length[..1])
        .expect("it is open or closed in time")
        == 0
    {
        return None;
    }
    socket.read_exact(&mut length[1..]).expect("a whole frame");
    let mut body = vec![0; u32::from_be_bytes(length) as usize];
    socket.read_exact(&mut body).expect("a whole frame");
    Some(body)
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
    assert_eq!(frame(&mut session.socket), None);
    let (code, why) = readiness(&cluster, removed);
    assert!(code == 503 && why.contains("was removed"), "{why}");
    let moved = Session::open(&cluster.member(leader).zk, Some(&session));
    assert_eq!(moved.credentials, session.credentials);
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
    assert_eq!(frame(&mut session.socket), None);
    assert_eq!(readiness(&cluster, learner).0, 503);
}

#[test]
fn a_persistent_watch_of_zookeepers_protocol_hears_nothing_twice() {
    const ADD_WATCH: u32 = 106;
    const SET_WATCHES: u32 = 105;
    const PING: u32 = 11;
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
    second.ask(SET_WATCHES, &watches.concat());
    assert_eq!(second.events, 0);
    change();
    second.ask(PING, &[]);
    assert_eq!(second.events, 1);
}
