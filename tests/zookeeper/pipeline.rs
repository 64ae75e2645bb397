//! Promises of ZooKeeper's protocol whose test takes a real server and handmade bytes: order in a
//! pipeline, odd numbers, what must survive a restart.
//!
//! Other ZooKeeper-compatible servers have broken each of the rules below. Test names such as
//! `trap_6_...` and `traps_2_and_24_...`, here and in the core, refer to this list.
//!
//! 1. The handshake reply has the read-only byte only if the request had it.
//! 2. A session is either resumed or truthfully reported as expired.
//! 3. The reply to `addWatch` has a body, and `setWatches` is implemented.
//! 4. Requests to a follower keep a session alive.
//! 5. Creating and deleting children updates the parent's `pzxid` and `cversion`, and sequence
//!    numbers come from the parent.
//! 6. A recursive watch reports the path that changed.
//! 7. Watch events and replies keep their order.
//! 8. A failed `multi` changes nothing, and every `multi` in the log can be applied.
//! 9. Requests that follow the close of their session fail the same way on every member.
//! 10. A request carries the identities that its client had when it was sent, and `auth` entries in
//!     an ACL expand to them.
//! 11. Containers and TTL znodes show no ephemeral owner on the wire.
//! 12. Xids may wrap around.
//! 13. An unknown operation gets an error and ends only the connection.
//! 14. Watches end with their connection, and are counted correctly.
//! 15. A handshake with invalid values is still answered.
//! 16. A snapshot carries the whole state, and installing one loses no watch.
//! 17. A server checks at startup that its log has no gap.
//! 18. A session with very many ephemeral znodes can be closed.
//! 19. ZooKeeper's own znodes cannot be deleted.
//! 20. Null data stays null and does not become empty.
//! 21. Replicas compare digests of their state.
//! 22. A server without a quorum closes its connections, unless read-only mode is on.
//! 23. Timestamps come from the log, so they are the same on every member.
//! 24. The latest connection of a session wins.
//! 25. No request of a session runs after the session was reported as expired.

mod budget;
mod overload;

use core::time::Duration;
use std::thread::sleep;

use otterkeeper_rig::wire::{Jute, Wire};
use otterkeeper_tests::process::{Cluster, skip_unless_linux, wait_until};
use tokio::net::TcpSocket;
use tokio::runtime::Builder;

use super::answer::{Answer, Part, Value, op};

const OPEN: &[(i32, &str, &str)] = &[(31, "world", "anyone")];

/// A connection with a session.
struct Client {
    wire: Wire,
}

impl Client {
    fn new(address: &str) -> Self {
        Self::with_timeout(address, 30_000)
    }

    fn with_timeout(address: &str, timeout_ms: i32) -> Self {
        let wire = Wire::open(address).expect("the server listens");
        Self::over(wire, timeout_ms)
    }

    fn over(wire: Wire, timeout_ms: i32) -> Self {
        let wire = wire.connect(&hello(timeout_ms, 0, &[0; 16]));
        Self { wire }
    }

    fn send(&mut self, xid: i32, op: i32, body: &Jute) {
        self.wire.request(xid, op, &body.0);
    }

    /// The next reply.
    fn answer(&mut self, op: i32) -> Answer {
        let frame = self.wire.frame().expect("an answer");
        Answer::read(op, &frame)
    }

    fn ask(&mut self, op: i32, body: &Jute) -> Answer {
        self.send(1, op, body);
        self.answer(op)
    }

    /// Sends a request that must succeed.
    fn done(&mut self, op: i32, body: &Jute) -> Answer {
        let answer = self.ask(op, body);
        assert_eq!(answer.error, 0, "op {op}: {answer}");
        answer
    }
}

fn hello(timeout_ms: i32, session: i64, password: &[u8]) -> Jute {
    Jute::resume(0, timeout_ms, session, password).bool(false)
}

fn create(path: &str, data: Option<&[u8]>, acl: &[(i32, &str, &str)], flags: i32) -> Jute {
    let mut jute = Jute::default().text(path.as_bytes()).buffer(data);
    jute = jute.int(i32::try_from(acl.len()).expect("a short list"));
    for (perms, scheme, id) in acl {
        jute = jute.int(*perms).text(scheme.as_bytes()).text(id.as_bytes());
    }
    jute.int(flags)
}

/// A path and no watch, the body of most reads.
fn quietly(path: &str) -> Jute {
    Jute::default().text(path.as_bytes()).bool(false)
}

fn multi(ops: &[(i32, Jute)]) -> Jute {
    let mut jute = Jute::default();
    for (op, body) in ops {
        jute = jute.int(*op).bool(false).int(-1);
        jute.0.extend(&body.0);
    }
    jute.int(-1).bool(true).int(-1)
}

fn value(answer: &Answer, name: &str) -> Value {
    let mut parts = answer.parts.iter();
    let found = parts.find(|part: &&Part| part.name == name);
    found.expect("the answer has it").value.clone()
}

/// All values with this name.
fn ints(answer: &Answer, name: &str) -> Vec<i64> {
    let of = |part: &Part| match part.value {
        Value::Int(value) if part.name == name => Some(value),
        _ => None,
    };
    answer.parts.iter().filter_map(of).collect()
}

#[test]
fn pings_wait_for_their_turn_and_no_longer() {
    const WRITES: i32 = 300;
    let cluster = Cluster::start(1);
    let zk = &cluster.member(0).zk;
    let (mut writer, mut other) = (Client::new(zk), Client::new(zk));
    for number in 0..WRITES {
        let body = create(&format!("/{number}"), None, OPEN, 0);
        writer.send(number, op::CREATE, &body);
    }
    writer.send(-2, op::PING, &Jute::default());
    // Another session's requests do not wait for this one's.
    assert_eq!(other.done(op::PING, &Jute::default()).error, 0);
    for number in 0..WRITES {
        assert_eq!(writer.answer(op::CREATE).xid, number);
    }
    let pong = writer.answer(op::PING);
    assert_eq!((pong.xid, pong.error, pong.parts.len()), (-2, 0, 3));
}

/// The sizes lie below, within and above those for which connections share an out-buffer.
#[test]
fn long_replies_reach_their_own_clients() {
    const READS: i32 = 8;
    let cluster = Cluster::start(1);
    let sizes = [(1, 10), (2, 3_000), (3, 20_000), (4, 300_000)];
    let mut readers = sizes.map(|(byte, size)| {
        let mut client = Client::new(&cluster.member(0).zk);
        let (path, data) = (format!("/{size}"), vec![byte; size]);
        client.done(op::CREATE, &create(&path, Some(&data), OPEN, 0));
        (client, quietly(&path), Value::Bytes(Some(data)))
    });
    for _ in 0..2 * sizes.len() {
        for (client, read, _) in &mut readers {
            (0..READS).for_each(|xid| client.send(xid, op::GET_DATA, read));
        }
        for (client, _, data) in readers.iter_mut().rev() {
            for xid in 0..READS {
                let answer = client.answer(op::GET_DATA);
                assert!(answer.xid == xid && value(&answer, "data") == *data);
            }
        }
        readers.rotate_left(1);
    }
}

#[test]
fn section_10_multis_of_every_kind() {
    const NO_CHILDREN_FOR_EPHEMERALS: i64 = -108;
    const RUNTIME_INCONSISTENCY: i64 = -2;
    let cluster = Cluster::start(1);
    let mut client = Client::new(&cluster.member(0).zk);
    // An empty multi has the end marker alone.
    let answer = client.done(op::MULTI, &multi(&[]));
    assert_eq!(ints(&answer, "type"), [-1]);
    // The parent is ephemeral by an earlier operation of the same multi.
    let parent_and_child = [
        (op::CREATE, create("/e", None, OPEN, 1)),
        (op::CREATE, create("/e/x", None, OPEN, 0)),
        (op::DELETE, Jute::default().text(b"/none").int(-1)),
    ];
    let answer = client.done(op::MULTI, &multi(&parent_and_child));
    assert_eq!(ints(&answer, "type"), [-1; 4]);
    let codes = ints(&answer, "err");
    assert!(codes.contains(&NO_CHILDREN_FOR_EPHEMERALS), "{codes:?}");
    assert!(codes.contains(&RUNTIME_INCONSISTENCY), "{codes:?}");
    assert_eq!(client.ask(op::EXISTS, &quietly("/e")).error, -101);
    // Every kind of operation that can succeed, each of which sees the results of those before.
    let all = [
        (op::CREATE, create("/m", None, OPEN, 0)),
        (op::CREATE2, create("/m/n-", None, OPEN, 2)),
        (op::CREATE_CONTAINER, create("/m/c", None, OPEN, 4)),
        (op::CREATE_TTL, create("/m/t", None, OPEN, 5).long(60_000)),
        (op::SET_DATA, Jute::default().text(b"/m").text(b"x").int(0)),
        (op::CHECK, Jute::default().text(b"/m").int(1)),
        (op::DELETE, Jute::default().text(b"/m/c").int(0)),
    ];
    let answer = client.done(op::MULTI, &multi(&all));
    assert_eq!(ints(&answer, "type"), [1, 15, 15, 15, 5, 13, 2, -1]);
}

#[test]
fn trap_1_the_read_only_byte_comes_back_only_if_it_was_sent() {
    let cluster = Cluster::start(1);
    let long = hello(30_000, 0, &[0; 16]);
    let short = Jute(long.0[..long.0.len() - 1].to_vec());
    for (hello, length) in [(short, 36), (long, 37)] {
        let mut wire = Wire::open(&cluster.member(0).zk).expect("the server listens");
        wire.send(&hello.framed());
        assert_eq!(wire.frame().expect("a session").len(), length);
    }
}

#[test]
fn trap_4_reads_at_a_follower_keep_the_session_alive() {
    let cluster = Cluster::start_with(3, &["--session-min-ms", "2000"]);
    let leader = cluster.wait_for_leader();
    let follower = &cluster.member((leader + 1) % 3).zk;
    let mut reader = Client::with_timeout(follower, 2_000);
    reader.done(op::CREATE, &create("/alive", None, OPEN, 1));
    let mut watcher = Client::new(&cluster.member(leader).zk);
    // Reads alone must carry the session through several timeouts of real time.
    for _ in 0..35 {
        reader.done(op::EXISTS, &quietly("/alive"));
        sleep(Duration::from_millis(200));
    }
    let stat = watcher.done(op::EXISTS, &quietly("/alive"));
    assert_eq!(
        value(&stat, "ephemeralOwner"),
        Value::Session(reader.wire.session.0)
    );
    // Without pings the session ends.
    drop(reader);
    let error = || watcher.ask(op::EXISTS, &quietly("/alive")).error;
    wait_until("the ephemeral znode is gone", error, |error| *error != 0);
}

#[test]
fn trap_5_what_children_do_to_their_parents_stat() {
    let cluster = Cluster::start(1);
    let mut client = Client::new(&cluster.member(0).zk);
    client.done(op::CREATE, &create("/p", None, OPEN, 0));
    client.done(op::CREATE, &create("/p/a", None, OPEN, 0));
    let parent = |client: &mut Client| {
        let stat = client.done(op::EXISTS, &quietly("/p"));
        (value(&stat, "cversion"), value(&stat, "pzxid"))
    };
    let before = parent(&mut client);
    let set = Jute::default().text(b"/p/a").buffer(Some(b"x")).int(-1);
    client.done(op::SET_DATA, &set);
    assert_eq!(parent(&mut client), before, "a child's data is its own");
    let deleted = client.done(op::DELETE, &Jute::default().text(b"/p/a").int(-1));
    let after = (Value::Int(2), Value::Zxid(deleted.applied()));
    assert_eq!(parent(&mut client), after, "a delete moves both");
    // Sequence numbers follow from how many children there ever were.
    let next = client.done(op::CREATE, &create("/p/n-", None, OPEN, 2));
    let path = b"/p/n-0000000001".to_vec();
    assert_eq!(value(&next, "path"), Value::Bytes(Some(path)));
}

#[test]
fn traps_9_and_25_nothing_runs_behind_the_end_of_a_session() {
    const NO_NODE: i32 = -101;
    let cluster = Cluster::start(1);
    let zk = &cluster.member(0).zk;
    let (mut client, mut other) = (Client::new(zk), Client::new(zk));
    client.send(1, op::CREATE, &create("/mine", None, OPEN, 1));
    client.send(2, op::CLOSE, &Jute::default());
    client.send(3, op::CREATE, &create("/behind", None, OPEN, 0));
    client.send(4, op::CREATE, &create("/ghost", None, OPEN, 1));
    assert_eq!(client.answer(op::CREATE).error, 0);
    assert_eq!(client.answer(op::CLOSE).error, 0);
    assert!(client.wire.frame().is_none(), "nothing more is answered");
    other.done(op::SYNC, &Jute::default().text(b"/"));
    for path in ["/mine", "/behind", "/ghost"] {
        assert_eq!(
            other.ask(op::EXISTS, &quietly(path)).error,
            NO_NODE,
            "{path}"
        );
    }
}

#[test]
fn trap_10_auth_counts_for_what_comes_behind_it() {
    const NO_AUTH: i32 = -102;
    let cluster = Cluster::start(1);
    let mut client = Client::new(&cluster.member(0).zk);
    let otters = [(31, "digest", "otter:6+nLZUxJQMd1J/h66uXmTocs6oo=")];
    let auth = Jute::default().int(0).text(b"digest").text(b"otter:raft");
    client.send(1, op::CREATE, &create("/mine", None, &otters, 0));
    client.send(
        2,
        op::SET_DATA,
        &Jute::default().text(b"/mine").text(b"").int(-1),
    );
    client.send(3, op::GET_DATA, &quietly("/mine"));
    client.send(-4, op::AUTH, &auth);
    client.send(4, op::GET_DATA, &quietly("/mine"));
    client.send(
        5,
        op::SET_DATA,
        &Jute::default().text(b"/mine").text(b"").int(0),
    );
    let mut output = |op| {
        let answer = client.answer(op);
        (answer.xid, answer.error)
    };
    assert_eq!(output(op::CREATE), (1, 0));
    assert_eq!(output(op::SET_DATA), (2, NO_AUTH));
    assert_eq!(output(op::GET_DATA), (3, NO_AUTH));
    assert_eq!(output(op::AUTH), (-4, 0));
    assert_eq!(output(op::GET_DATA), (4, 0));
    assert_eq!(output(op::SET_DATA), (5, 0));
}

#[test]
fn trap_11_expirable_znodes_show_no_owner() {
    let cluster = Cluster::start(1);
    let mut client = Client::new(&cluster.member(0).zk);
    let container = client.done(op::CREATE_CONTAINER, &create("/c", None, OPEN, 4));
    let ttl = client.done(op::CREATE_TTL, &create("/t", None, OPEN, 5).long(60_000));
    let exists = client.done(op::EXISTS, &quietly("/t"));
    for answer in [container, ttl, exists] {
        assert_eq!(value(&answer, "ephemeralOwner"), Value::Int(0), "{answer}");
    }
}

#[test]
fn trap_12_xids_wrap_around() {
    const XIDS: &[i32] = &[
        i32::MAX - 1,
        i32::MAX,
        i32::MIN,
        i32::MIN + 1,
        -3,
        0,
        0,
        1,
        1,
    ];
    let cluster = Cluster::start(1);
    let mut client = Client::new(&cluster.member(0).zk);
    for (at, &xid) in XIDS.iter().enumerate() {
        let path = format!("/{at}");
        client.send(xid, op::CREATE, &create(&path, None, OPEN, 0));
        client.send(xid, op::EXISTS, &quietly(&path));
    }
    for &xid in XIDS {
        let (created, exists) = (client.answer(op::CREATE), client.answer(op::EXISTS));
        assert_eq!((created.xid, created.error), (xid, 0));
        assert_eq!((exists.xid, exists.error), (xid, 0));
    }
}

#[test]
fn trap_13_an_unknown_operation_ends_the_connection_only() {
    const UNIMPLEMENTED: i32 = -6;
    let cluster = Cluster::start(1);
    let zk = &cluster.member(0).zk;
    let mut other = Client::new(zk);
    for unknown in [0, 13, 20, 108, 500, -10, i32::MAX] {
        let mut client = Client::new(zk);
        let answer = client.ask(unknown, &Jute::default().text(b"/"));
        assert_eq!((answer.xid, answer.error), (1, UNIMPLEMENTED));
        assert!(client.wire.frame().is_none(), "op {unknown}");
    }
    other.done(op::EXISTS, &quietly("/"));
}

#[test]
fn trap_15_any_session_id_can_be_asked_for() {
    let cluster = Cluster::start(1);
    let zk = &cluster.member(0).zk;
    for session in [-1, 1, i64::MIN, i64::MAX, 0x00ff_ffff_ffff_ffff] {
        for password in [&[0xff; 16][..], &[0; 16], &[7; 3], &[]] {
            let mut wire = Wire::open(zk).expect("the server listens");
            wire.send(&hello(30_000, session, password).framed());
            let frame = wire.frame().expect("an answer");
            assert_eq!(frame[4..16], [0; 12], "{session} is expired");
            assert!(wire.frame().is_none(), "and the connection is closed");
        }
    }
    Client::new(zk).done(op::EXISTS, &quietly("/"));
}

#[test]
fn trap_18_a_session_with_many_ephemerals_can_end() {
    // The paths together are three times as long as the longest packet.
    const ROUNDS: usize = 60;
    const EACH: usize = 500;
    let cluster = Cluster::start(1);
    let zk = &cluster.member(0).zk;
    let (mut owner, mut other) = (Client::new(zk), Client::new(zk));
    owner.done(op::CREATE, &create("/many", None, OPEN, 0));
    let long = "x".repeat(100);
    for round in 0..ROUNDS {
        let one = |at: usize| {
            let path = format!("/many/{long}-{round}-{at}");
            (op::CREATE, create(&path, None, OPEN, 1))
        };
        let ops: Vec<(i32, Jute)> = (0..EACH).map(one).collect();
        owner.done(op::MULTI, &multi(&ops));
    }
    let children = |client: &mut Client| {
        let stat = client.done(op::EXISTS, &quietly("/many"));
        ints(&stat, "numChildren")[0]
    };
    assert_eq!(children(&mut other), (ROUNDS * EACH) as i64);
    owner.done(op::CLOSE, &Jute::default());
    assert_eq!(children(&mut other), 0);
}

#[test]
fn trap_19_zookeepers_own_znodes_stay() {
    const BAD_ARGUMENTS: i32 = -8;
    const NODE_EXISTS: i32 = -110;
    let cluster = Cluster::start(1);
    let mut client = Client::new(&cluster.member(0).zk);
    for path in ["/zookeeper/config", "/zookeeper/quota", "/zookeeper", "/"] {
        let delete = Jute::default().text(path.as_bytes()).int(-1);
        assert_eq!(
            client.ask(op::DELETE, &delete).error,
            BAD_ARGUMENTS,
            "{path}"
        );
        client.done(op::EXISTS, &quietly(path));
    }
    let root = create("/", None, OPEN, 0);
    assert_eq!(client.ask(op::CREATE, &root).error, NODE_EXISTS);
}

#[test]
fn trap_20_null_data_stays_null() {
    let mut cluster = Cluster::start(1);
    let mut client = Client::new(&cluster.member(0).zk);
    client.done(op::CREATE, &create("/null", None, OPEN, 0));
    client.done(op::CREATE, &create("/empty", Some(b""), OPEN, 0));
    let check = |client: &mut Client| {
        let null = client.done(op::GET_DATA, &quietly("/null"));
        let empty = client.done(op::GET_DATA, &quietly("/empty"));
        assert_eq!(value(&null, "data"), Value::Bytes(None));
        assert_eq!(value(&empty, "data"), Value::Bytes(Some(Vec::new())));
    };
    check(&mut client);
    cluster.kill(0);
    cluster.run(0);
    cluster.wait(0);
    check(&mut Client::new(&cluster.member(0).zk));
}

#[test]
fn trap_23_times_are_the_same_on_every_member() {
    /// The position of ctime and mtime: after the header of a reply and two zxids.
    const TIMES: core::ops::Range<usize> = 32..48;
    let cluster = Cluster::start(3);
    let mut clients = [0, 1, 2].map(|at| Client::new(&cluster.member(at).zk));
    clients[0].done(op::CREATE, &create("/t", None, OPEN, 0));
    // The clock must move on, because times are in milliseconds.
    sleep(Duration::from_millis(5));
    clients[1].done(op::SYNC, &Jute::default().text(b"/t"));
    let set = Jute::default().text(b"/t").buffer(None).int(-1);
    clients[1].done(op::SET_DATA, &set);
    let times = clients.map(|mut client| {
        client.done(op::SYNC, &Jute::default().text(b"/t"));
        client.send(1, op::EXISTS, &quietly("/t"));
        client.wire.frame().expect("an answer")[TIMES].to_vec()
    });
    assert!(times.iter().all(|each| *each == times[0]), "{times:?}");
    assert_ne!(times[0][..8], times[0][8..], "it was set later");
}

#[test]
fn a_server_that_stops_answers_what_it_has_taken() {
    const WRITES: i32 = 20_000;
    let mut cluster = Cluster::start(3);
    let leader = cluster.wait_for_leader();
    let mut client = Client::new(&cluster.member(leader).zk);
    client.done(op::CREATE, &create("/taken", None, OPEN, 0));
    for number in 0..WRITES {
        let body = create(&format!("/taken/{number}"), None, OPEN, 0);
        client.send(number, op::CREATE, &body);
    }
    assert_eq!(client.answer(op::CREATE).xid, 0);
    cluster.stop(leader);
    // It has handed over the leadership before it ended.
    let next = cluster.leader().expect("another leads");

    let mut answered = 1;
    while let Some(frame) = client.wire.frame() {
        let answer = Answer::read(op::CREATE, &frame);
        assert_eq!((answer.xid, answer.error), (answered, 0));
        answered += 1;
    }
    println!("* {answered} of {WRITES} writes were taken before the stop");
    let mut other = Client::new(&cluster.member(next).zk);
    other.done(op::SYNC, &Jute::default().text(b"/taken"));
    let children = other.done(op::GET_CHILDREN, &quietly("/taken"));
    assert_eq!(ints(&children, "count"), [i64::from(answered)]);
}

#[test]
fn a_limit_stops_the_client_that_passes_it() {
    const EVENTS: i32 = 20_000;
    let flags = [
        "--connections-per-address=4",
        "--login-ms=1000",
        "--unsent-bytes=100000",
    ];
    let cluster = Cluster::start_with(1, &flags);
    let zk = &cluster.member(0).zk;
    let mut writer = Client::new(zk);
    writer.done(op::CREATE, &create("/events", None, OPEN, 0));

    // A client that says nothing.
    let mut silent = Wire::open(zk).expect("the server listens");
    assert_eq!(silent.frame(), None);

    // One that reads nothing, while it is told of long paths.
    let mut deaf = Client::new(zk);
    deaf.done(op::ADD_WATCH, &Jute::default().text(b"/events").int(1));
    let name = "x".repeat(1_000);
    for number in 0..EVENTS {
        let body = create(&format!("/events/{number}{name}"), None, OPEN, 0);
        writer.send(number, op::CREATE, &body);
        if number % 100 == 99 {
            (0..100).for_each(|_| assert_eq!(writer.answer(op::CREATE).error, 0));
        }
    }
    let received = core::iter::from_fn(|| deaf.wire.frame()).count();
    assert!(received < EVENTS as usize, "{received} events");

    // One that opens too many connections: this address has one.
    let mut others: Vec<Client> = (0..3).map(|_| Client::new(zk)).collect();
    let mut refused = Wire::open(zk).expect("the server listens");
    refused.send(&hello(30_000, 0, &[0; 16]).framed());
    assert_eq!(refused.frame(), None);
    drop(others.pop());
    let connect = || {
        let mut wire = Wire::open(zk).expect("the server listens");
        wire.send(&hello(30_000, 0, &[0; 16]).framed());
        wire.frame()
    };
    wait_until("another connection is accepted", connect, Option::is_some);
    writer.done(op::PING, &Jute::default());
}

#[test]
fn an_address_that_sends_too_much_is_refused_and_others_are_not() {
    if skip_unless_linux("more than one loopback address") {
        return;
    }
    const LIMIT: i32 = 50;
    let cluster = Cluster::start_with(1, &["--requests-per-second=50"]);
    let zk = &cluster.member(0).zk;
    let mut hasty = Client::new(zk);
    let read = quietly("/");
    (0..3 * LIMIT).for_each(|number| hasty.send(number, op::GET_DATA, &read));
    let errors = (0..3 * LIMIT).map(|_| hasty.answer(op::GET_DATA).error);
    let refused = errors.filter(|error| *error == -127).count();
    assert!(
        (LIMIT as usize..3 * LIMIT as usize).contains(&refused),
        "{refused}"
    );

    // Another address of this machine has its own limit.
    let runtime = Builder::new_current_thread().enable_io().build();
    let stream = runtime.expect("it starts").block_on(async {
        let socket = TcpSocket::new_v4()?;
        socket.bind(([127, 0, 0, 2], 0).into())?;
        let server = zk.parse().expect("it is an address");
        socket.connect(server).await?.into_std()
    });
    let stream = stream.expect("the server listens");
    stream.set_nonblocking(false).expect("it can wait");
    let wire = Wire::over(stream, zk).expect("it is open");
    Client::over(wire, 30_000).done(op::GET_DATA, &read);
}
