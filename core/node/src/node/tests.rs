//! A cluster of one member with a perfect disk, for tests of what clients see: every reply and
//! event, and the end of each connection, in the order in which they go out.

mod applying;
mod cost;
mod flow;
mod imported;
mod logins;
mod permissions;
mod salvage;
mod sessions;

use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use core::ops::{Deref, DerefMut};

use bytes::Bytes;

use super::*;
use crate::base::id::{Index, NodeId, SessionId};
use crate::base::time::Span;
use crate::internal::test_cluster::{START, TestCluster, new_session, store_with};
use crate::request::{
    Acl, Connect, CreateMode, Error, Op, Password, Read, ReadKind, Reply, Response, WatchEvent,
};
use crate::service::command::Origin;
use crate::store::MemoryStore;

/// A silent session of [`hello`] has expired by then: after four thirds of its timeout.
pub(super) const EXPIRY_MS: u64 = 14_000;

/// An output for a client connection.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Heard {
    Answer(ConnId, u64, Reply),
    Ready(ConnId, u64),
    Event(ConnId, WatchEvent),
    Bye(ConnId, CloseReason),
}

/// The cluster, and the client outputs that no test has examined yet.
pub(super) struct Alone {
    cluster: TestCluster,
    pub(super) heard: Vec<Heard>,
    /// Servers that the node wants identified, by the number of the question.
    pub(super) asked: Vec<(u64, NodeId, String)>,
    tag: u64,
    conns: u64,
}

impl Deref for Alone {
    type Target = TestCluster;

    fn deref(&self) -> &TestCluster {
        &self.cluster
    }
}

impl DerefMut for Alone {
    fn deref_mut(&mut self) -> &mut TestCluster {
        &mut self.cluster
    }
}

/// A cluster that stays at an old feature level, as it does while the previous release leads it.
fn kept_at(level: u32, size: usize) -> TestCluster {
    let keep = |config: &mut NodeConfig| config.planted = Some(Flaw::OldLevelKept);
    TestCluster::on_old_data(level, size, keep).with_leader()
}

impl Alone {
    /// A member that leads.
    pub(super) fn new() -> Self {
        Self::with(|_| {})
    }

    pub(super) fn with(change: impl FnMut(&mut NodeConfig)) -> Self {
        Self::of(TestCluster::new(1, change))
    }

    pub(super) fn of(cluster: TestCluster) -> Self {
        let mut alone = Self {
            cluster,
            heard: Vec::new(),
            asked: Vec::new(),
            tag: 0,
            conns: 0,
        };
        alone.pass(1_000);
        alone
    }

    pub(super) fn node(&self) -> &Node {
        &self.nodes[0]
    }

    pub(super) fn node_mut(&mut self) -> &mut Node {
        &mut self.nodes[0]
    }

    /// Starts again as one of these members, with an empty disk. The clock keeps running.
    pub(super) fn restart_among(
        &mut self,
        members: Vec<NodeId>,
        change: impl FnOnce(&mut NodeConfig),
    ) {
        self.configs[0] = NodeConfig::new(NodeId(1), members).for_server();
        change(&mut self.configs[0]);
        self.stores[0] = MemoryStore::default();
        self.restart(0);
        self.heard.clear();
    }

    /// One step, whose outputs are not carried out.
    pub(super) fn handle(
        &mut self,
        inputs: impl IntoIterator<Item = NodeInput>,
    ) -> Vec<NodeOutput> {
        let mut out = Vec::new();
        inputs.into_iter().for_each(|input| self.tell(0, input));
        self.cluster.handle(0, &mut out);
        out
    }

    /// Steps until the node has nothing more to do at this time.
    pub(super) fn step(&mut self, inputs: Vec<NodeInput>) {
        inputs.into_iter().for_each(|input| self.tell(0, input));
        self.cluster.step(0);
        self.settle();
        self.collect();
    }

    /// Lets milliseconds pass, with a step at each deadline on the way.
    pub(super) fn pass(&mut self, ms: u64) {
        self.cluster.pass(ms);
        self.collect();
    }

    fn collect(&mut self) {
        for (_, output) in self.cluster.outputs.drain(..) {
            self.heard.push(match output {
                NodeOutput::Reply {
                    conn, tag, reply, ..
                } => Heard::Answer(conn, tag, reply),
                NodeOutput::ReadyReply { conn, tag, .. }
                | NodeOutput::DeferredReply { conn, tag } => Heard::Ready(conn, tag),
                NodeOutput::Notify { conn, event, .. } => Heard::Event(conn, event),
                NodeOutput::Hangup { conn, reason } => Heard::Bye(conn, reason.into()),
                NodeOutput::Identify {
                    question,
                    id,
                    address,
                } => {
                    self.asked.push((question, id, address));
                    continue;
                }
                _ => continue,
            });
        }
    }

    /// A connection without a session.
    pub(super) fn dial(&mut self) -> ConnId {
        self.conns += 1;
        let conn = ConnId(self.conns);
        let address = format!("[::1]:{conn}");
        self.step(vec![NodeInput::ClientOpened { conn, address }]);
        conn
    }

    /// A connection with a new session.
    pub(super) fn open(&mut self) -> (ConnId, SessionId, Password) {
        let conn = self.dial();
        match self.ask(conn, Request::Connect(hello())) {
            Ok(Response::Connected {
                session, password, ..
            }) => (conn, session, password),
            other => panic!("{other:?}"),
        }
    }

    /// Sends a request and returns its tag. The reply stays in `heard`.
    pub(super) fn send(&mut self, conn: ConnId, request: Request) -> u64 {
        self.tag += 1;
        let tag = self.tag;
        self.step(vec![NodeInput::client(conn, tag, request)]);
        tag
    }

    /// Sends a request and returns the result. All other outputs stay in `heard`.
    pub(super) fn ask(&mut self, conn: ConnId, request: Request) -> Result<Response, Error> {
        let asked = self.send(conn, request);
        let is_it = |heard: &Heard| matches!(heard, Heard::Answer(_, tag, _) if *tag == asked);
        let at = self.heard.iter().position(is_it).expect("no answer");
        match self.heard.remove(at) {
            Heard::Answer(_, _, reply) => reply.result,
            _ => unreachable!(),
        }
    }

    pub(super) fn gone(&mut self, conn: ConnId) {
        self.step(vec![NodeInput::ClientGone { conn }]);
    }

    /// The events since the last call, such as `1 NodeCreated /a`.
    pub(super) fn events(&mut self) -> Vec<String> {
        let text = |heard| match heard {
            Heard::Event(conn, event) => Some(format!("{conn} {:?} {}", event.kind, event.path)),
            _ => None,
        };
        self.heard.drain(..).filter_map(text).collect()
    }

    /// Encoded bytes of the largest entry in the log.
    pub(super) fn largest_entry(&self) -> u64 {
        let raft = &self.node().replica.raft;
        let entries = (1..=raft.last().index.0).filter_map(|index| raft.entry(Index(index)));
        entries.map(|entry| entry.encoded_bytes()).max().unwrap()
    }

    pub(super) fn zxid(&self) -> Index {
        self.node().replica.applied.index
    }
}

pub(super) const fn hello() -> Connect {
    new_session(10_000)
}

pub(super) fn op(line: &str) -> Op {
    let words: Vec<&str> = line.split(' ').collect();
    let create = |path: &str, mode| Op::Create {
        path: path.into(),
        data: Some(Bytes::new()),
        acl: vec![Acl::open()],
        mode,
        stat: false,
    };
    match *words {
        ["create", path] => create(path, CreateMode::Persistent),
        ["create", "-e", path] => create(path, CreateMode::Ephemeral),
        ["create", "-c", path] => create(path, CreateMode::Container),
        ["create", "-t", ms, path] => {
            let ms = ms.parse().unwrap();
            create(path, CreateMode::Ttl { ms })
        }
        ["create", "-s", path] => create(path, CreateMode::PersistentSequential),
        ["delete", path] => Op::Delete {
            path: path.into(),
            version: -1,
        },
        ["set", path, data] => Op::SetData {
            path: path.into(),
            data: Some(Bytes::copy_from_slice(data.as_bytes())),
            version: -1,
        },
        ["check", path, version] => Op::Check {
            path: path.into(),
            version: version.parse().unwrap(),
        },
        _ => panic!("{line}"),
    }
}

pub(super) fn write(line: &str) -> Request {
    Request::Write(op(line))
}

pub(super) fn read(kind: ReadKind, path: &str, watch: bool) -> Request {
    Request::Read(Read {
        kind,
        path: path.into(),
        watch,
    })
}

#[test]
fn data_without_a_copy_is_what_a_read_returns() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    alone.ask(conn, write("create /a")).unwrap();
    alone.ask(conn, write("set /a x")).unwrap();
    let hidden = Op::SetAcl {
        path: "/hidden".into(),
        acl: vec![Acl {
            perms: Acl::ADMIN,
            ..Acl::open()
        }],
        version: -1,
    };
    alone.ask(conn, write("create /hidden")).unwrap();
    alone.ask(conn, Request::Write(hidden)).unwrap();
    let results = ["/a", "/none", "/hidden"].map(|path| {
        let short = alone
            .node()
            .data_at(alone.node().view().now(), conn, path)
            .expect("nothing waits");
        let short = Reply {
            zxid: short.zxid,
            result: short.result.map(|(data, stat)| Response::Data {
                data: data.map(Bytes::copy_from_slice),
                stat,
            }),
        };
        let long = alone.node().read_at(
            alone.node().view().now(),
            conn,
            &read(ReadKind::Data, path, false),
        );
        assert_eq!(long, ReadNow::Now(short.clone()));
        short.result.map(|_| ())
    });
    assert_eq!(results, [Ok(()), Err(Error::NoNode), Err(Error::NoAuth)]);
    // A connection without a session reads nothing.
    let stranger = alone.dial();
    assert!(
        alone
            .node()
            .data_at(alone.node().view().now(), stranger, "/a")
            .is_none()
    );
}

#[test]
fn a_change_that_is_too_long_is_refused_and_the_connection_stays() {
    let mut alone = Alone::with(|config| config.request_bytes = 10_000);
    let (conn, ..) = alone.open();
    alone.ask(conn, write("create /a")).unwrap();
    let mut set = |bytes: usize| {
        let data = Some(vec![0; bytes].into());
        let (path, version) = ("/a".into(), -1);
        alone.ask(
            conn,
            Request::Write(Op::SetData {
                path,
                data,
                version,
            }),
        )
    };
    assert!(set(9_900).is_ok());
    assert_eq!(set(10_500), Err(Error::MarshallingError));
    assert!(set(9_900).is_ok());
}

/// When a new session names the old one of its client, nothing of the old one is left once the new
/// one is open (CURATOR-604).
#[test]
fn a_session_takes_over_from_its_owners_old_one() {
    let mut alone = Alone::new();
    let (conn, old, password) = alone.open();
    let (other, ..) = alone.open();
    alone.ask(conn, write("create -e /lock")).unwrap();
    alone
        .ask(other, read(ReadKind::Exists, "/lock", true))
        .unwrap();
    alone.heard.clear();

    let thief = alone.dial();
    let stolen = Connect {
        replaces: Some((old, [3; 16])),
        ..hello()
    };
    assert!(alone.ask(thief, Request::Connect(stolen)).is_ok());
    assert!(alone.node().replica.machine.session(old).is_some());

    let new = alone.dial();
    let connect = Connect {
        replaces: Some((old, password)),
        ..hello()
    };
    let tag = alone.send(new, Request::Connect(connect));
    let order: Vec<_> = alone.heard.drain(..).collect();
    assert!(matches!(&order[0], Heard::Event(conn, _) if *conn == other));
    assert_eq!(order[1], Heard::Bye(conn, CloseReason::Expired));
    assert!(matches!(&order[2], Heard::Answer(conn, at, _) if (*conn, *at) == (new, tag)));
    assert!(alone.node().replica.machine.session(old).is_none());
    let gone = alone.ask(new, read(ReadKind::Exists, "/lock", false));
    assert_eq!(gone, Err(Error::NoNode));
}

/// A client attaches to its session by id and password. The last connection has the session, and
/// the one before is closed. With a wrong password or after the end of the session, the client
/// learns that the session has expired.
#[test]
fn traps_2_and_24_a_session_moves_to_the_last_connection() {
    let mut alone = Alone::new();
    let (first, session, password) = alone.open();
    alone.ask(first, write("create -e /e")).unwrap();
    let again = |password| {
        Request::Connect(Connect {
            session,
            password,
            ..hello()
        })
    };
    let second = alone.dial();
    assert_eq!(alone.ask(second, again([1; 16])), Ok(Response::Expired));
    assert_eq!(alone.heard, [Heard::Bye(second, CloseReason::Expired)]);
    alone.heard.clear();

    let third = alone.dial();
    let answer = alone.ask(third, again(password));
    assert!(matches!(answer, Ok(Response::Connected { session: same, .. }) if same == session));
    assert_eq!(alone.heard, [Heard::Bye(first, CloseReason::Moved)]);
    alone.heard.clear();
    assert!(
        alone
            .ask(third, read(ReadKind::Exists, "/e", false))
            .is_ok()
    );

    alone.gone(third);
    alone.pass(EXPIRY_MS);
    let late = alone.dial();
    assert_eq!(alone.ask(late, again(password)), Ok(Response::Expired));
}

#[test]
fn timeouts_are_clamped_and_clients_that_are_ahead_are_sent_away() {
    let mut alone = Alone::new();
    for (asked, agreed) in [(0, 4_000), (5_000, 5_000), (u32::MAX, 40_000)] {
        let conn = alone.dial();
        let connect = Connect {
            timeout_ms: asked,
            ..hello()
        };
        let answer = alone.ask(conn, Request::Connect(connect));
        assert!(
            matches!(answer, Ok(Response::Connected { timeout_ms, .. }) if timeout_ms == agreed)
        );
    }
    let conn = alone.dial();
    let ahead = Connect {
        last_zxid: Index(alone.zxid().0 + 1),
        ..hello()
    };
    alone.send(conn, Request::Connect(ahead));
    assert_eq!(alone.heard, [Heard::Bye(conn, CloseReason::Behind)]);
}

impl Alone {
    /// A member forwards commands of its clients, which begin at `at` in its stream.
    fn forward(&mut self, from: u64, stream: u64, at: u64, commands: Vec<Bytes>) {
        let message = PeerMessage::Forward {
            stream,
            at,
            commands,
        };
        let from = NodeId(from);
        self.step(vec![NodeInput::Peer { from, message }]);
    }

    fn last(&self) -> u64 {
        self.node().view().last().index.0
    }
}

/// A command of a client of member 2.
fn opening(ticket: u64) -> Bytes {
    wire::encode_log_command(&LogCommand::Open {
        origin: Origin {
            node: NodeId(2),
            incarnation: 1,
            ticket,
        },
        timeout_ms: 10_000,
        replaces: None,
    })
}

/// An unreadable entry halts every member that applies it, so one member that forwards garbage
/// could stop all of them. A leader accepts neither an unreadable command nor those after it.
#[test]
fn an_unreadable_forwarded_command_halts_no_member() {
    let cut_short = opening(9).slice(..opening(9).len() - 1);
    let of_another_version = [&[0xFF], &opening(9)[1..]].concat();
    let unreadable = [
        Bytes::new(),
        cut_short,
        of_another_version.into(),
        Bytes::from_static(&[0xFF; 100]),
    ];
    let mut alone = Alone::new();
    for (stream, nonsense) in (1..).zip(unreadable) {
        let before = alone.last();
        let ticket = 2 * stream;
        alone.forward(2, stream, 0, vec![opening(ticket), nonsense, opening(9)]);
        assert_eq!(alone.last(), before + 1, "stream {stream}");
        // The stream continues at the position of the unreadable command.
        alone.forward(2, stream, 1, vec![opening(ticket + 1)]);
        assert_eq!(alone.last(), before + 2, "stream {stream}");
        assert_eq!(alone.zxid().0, alone.last());
    }
    assert_eq!(alone.node().view().machine().sessions().count(), 8);
}

#[test]
fn no_more_streams_are_kept_than_the_limit() {
    let mut alone = Alone::with(|config| config.forward_streams = 2);
    let mut ticket = 0;
    let mut taken = |alone: &mut Alone, from: u64, stream: u64, at: u64| {
        let before = alone.last();
        ticket += 1;
        alone.now += Span::from_ms(1);
        alone.forward(from, stream, at, vec![opening(ticket)]);
        assert!(alone.node().forwarded.len() <= 2);
        before < alone.last()
    };
    for member in 2..100 {
        assert!(taken(&mut alone, member, 7, 0));
    }
    // The members that were heard most recently continue. A forgotten one must start again, which
    // makes the leader forget another.
    assert!(taken(&mut alone, 98, 7, 1));
    assert!(!taken(&mut alone, 50, 7, 1));
    assert!(!taken(&mut alone, 99, 7, 1));
    assert!(taken(&mut alone, 50, 8, 0));
    assert!(taken(&mut alone, 50, 8, 1));
}

#[test]
fn without_room_clients_may_only_delete() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    let create = |path: &str| Op::Create {
        path: path.into(),
        data: None,
        acl: vec![Acl::open()],
        mode: CreateMode::Persistent,
        stat: false,
    };
    let delete = Op::Delete {
        path: "/a".into(),
        version: -1,
    };
    let write = |alone: &mut Alone, op: &Op| alone.ask(conn, Request::Write(op.clone()));
    assert!(write(&mut alone, &create("/a")).is_ok());
    alone.step(vec![NodeInput::Room { is_left: false }]);
    assert_eq!(write(&mut alone, &create("/b")), Err(Error::QuotaExceeded));
    assert_eq!(write(&mut alone, &delete), Ok(Response::Deleted));
    let both = Request::Multi(vec![create("/b"), delete]);
    assert_eq!(alone.ask(conn, both), Err(Error::QuotaExceeded));
    // Sessions come and go as before.
    let (other, ..) = alone.open();
    assert_eq!(alone.ask(other, Request::Close), Ok(Response::Closed));
    alone.step(vec![NodeInput::Room { is_left: true }]);
    assert!(alone.ask(conn, Request::Write(create("/b"))).is_ok());
}

#[test]
fn the_names_of_children_count_towards_the_limit_of_a_multi_read() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    let create = format!("create /{}", "x".repeat(1_000_000));
    alone.ask(conn, write(&create)).unwrap();
    let children = Read {
        kind: ReadKind::Children,
        path: "/".into(),
        watch: false,
    };
    let mut error = |count| {
        let reads = vec![children.clone(); count];
        alone.ask(conn, Request::MultiRead(reads)).err()
    };
    assert_eq!(error(67), None);
    assert_eq!(error(68), Some(Error::QuotaExceeded));
}
