//! Limits on what clients can pile up at a node: a connection that passes one is closed. What peers and disks
//! can pile up is tested beside Raft.

use otterkeeper_core::base::id::{ConnId, NodeId, SessionId};
use otterkeeper_core::base::time::{Span, Time};
use otterkeeper_core::config::NodeConfig;
use otterkeeper_core::node::{Boot, CloseReason, Node, NodeInput, NodeOutput, RefusalCause};
use otterkeeper_core::request::{
    Acl, Change, Connect, CreateMode, Error, Once, Op, Read, ReadKind, Request, Response,
};
use otterkeeper_tests::counting::peak_bytes;

const NOW: Time = Time(1_000_000_000);

/// The only member of its cluster. It leads, and its disk reports at once.
pub(crate) struct Alone {
    node: Node,
    now: Time,
    hung_up: Vec<(ConnId, CloseReason)>,
    answered: usize,
    causes: Vec<RefusalCause>,
    pub(crate) results: Vec<Result<Response, Error>>,
}

impl Alone {
    pub(crate) fn new(adjust: impl Fn(&mut NodeConfig)) -> Self {
        let mut config = NodeConfig::new(NodeId(1), vec![NodeId(1)]);
        adjust(&mut config);
        let node = Node::new(config, Boot::default(), [5; 32], NOW).expect("an empty disk");
        let mut alone = Self {
            node,
            now: NOW,
            hung_up: Vec::new(),
            answered: 0,
            causes: Vec::new(),
            results: Vec::new(),
        };
        (0..20).for_each(|_| alone.step(Vec::new()));
        assert!(alone.node.view().leader().is_some());
        alone
    }

    pub(crate) fn step(&mut self, mut inputs: Vec<NodeInput>) {
        while {
            let mut out = Vec::new();
            self.now += Span::from_ms(1);
            self.node
                .handle(self.now, core::mem::take(&mut inputs), &mut out);
            for output in out {
                match output {
                    NodeOutput::Write { id, .. } => inputs.push(NodeInput::Written(id)),
                    NodeOutput::Hangup { conn, reason } => self.hung_up.push((conn, reason.into())),
                    NodeOutput::Reply { reply, cause, .. } => {
                        self.causes.extend(cause);
                        self.answered += 1;
                        self.results.push(reply.result);
                    }
                    _ => {}
                }
            }
            !inputs.is_empty()
        } {}
    }

    fn open(&mut self, conn: u64) {
        let (conn, address) = (ConnId(conn), String::new());
        self.step(vec![NodeInput::ClientOpened { conn, address }]);
    }

    pub(crate) fn attach(&mut self, conn: u64) {
        self.open(conn);
        self.ask_for_session(ConnId(conn));
    }

    fn ask_for_session(&mut self, conn: ConnId) {
        let request = Request::Connect(Connect {
            read_only: false,
            replaces: None,
            session: SessionId(0),
            password: [0; 16],
            timeout_ms: 10_000,
            last_zxid: Default::default(),
        });
        let tag = 0;
        self.step(vec![NodeInput::client(conn, tag, request)]);
    }
}

#[test]
fn a_node_takes_no_more_connections_than_the_limit() {
    let mut alone = Alone::new(|config| config.connections = 3);
    (1..=3).for_each(|conn| alone.open(conn));
    assert_eq!(alone.hung_up, []);
    alone.open(4);
    assert_eq!(alone.hung_up, [(ConnId(4), CloseReason::Refused)]);
    alone.step(vec![NodeInput::ClientGone { conn: ConnId(2) }]);
    alone.open(5);
    assert_eq!(alone.hung_up.len(), 1, "there is room again");
}

#[test]
fn a_connection_has_no_more_requests_than_the_limit() {
    let mut alone = Alone::new(|config| config.requests_per_connection = 4);
    alone.attach(1);
    assert_eq!(alone.answered, 1);
    // Linearizable reads wait for a confirmation; all reads of one step wait for the same one.
    let latest = |tag| NodeInput::Client {
        conn: ConnId(1),
        tag,
        request: Request::Latest(Read {
            kind: ReadKind::Data,
            path: "/".into(),
            watch: false,
        })
        .into(),
    };
    alone.step((1..=4).map(latest).collect());
    assert_eq!((alone.answered, &*alone.hung_up), (5, &[][..]));
    alone.step((5..=9).map(latest).collect());
    assert_eq!(alone.hung_up, [(ConnId(1), CloseReason::Refused)]);
}

#[test]
fn a_client_has_no_more_watches_and_ephemerals_than_the_limits() {
    let mut alone = Alone::new(|config| {
        config.watches_per_connection = 2;
        config.ephemerals_per_session = 2;
    });
    (1..=2).for_each(|conn| alone.attach(conn));
    let mut ask = |conn, request| {
        let (conn, tag) = (ConnId(conn), 1);
        alone.step(vec![NodeInput::client(conn, tag, request)]);
        alone.results.pop().expect("an answer")
    };
    let create = |path: &str| {
        Request::Write(Op::Create {
            path: path.into(),
            data: None,
            acl: vec![Acl::open()],
            mode: CreateMode::Ephemeral,
            stat: false,
        })
    };
    let watch = |path: &str| {
        Request::Read(Read {
            kind: ReadKind::Exists,
            path: path.into(),
            watch: true,
        })
    };
    for make in [&create as &dyn Fn(&str) -> Request, &watch] {
        let mut refused = |conn, path| ask(conn, make(path)) == Err(Error::QuotaExceeded);
        assert!(!refused(1, "/a") && !refused(1, "/b"));
        assert!(refused(1, "/c"));
        assert!(!refused(2, "/d"), "the other client has its own");
    }
    assert!(ask(1, watch("/a")).is_ok(), "this watch is no new one");
    let delete = Op::Delete {
        path: "/a".into(),
        version: -1,
    };
    // The deletion fires a watch too.
    assert!(ask(1, Request::Write(delete)).is_ok());
    assert_ne!(ask(1, create("/c")), Err(Error::QuotaExceeded));
    assert_ne!(ask(1, watch("/e")), Err(Error::QuotaExceeded));
}

#[test]
fn a_repeated_change_gets_its_first_result_even_at_a_limit() {
    let mut alone = Alone::new(|config| config.ephemerals_per_session = 1);
    alone.attach(1);
    let mut create = |number, path: &str| {
        let request = Request::Once(Once {
            number,
            answered: 0,
            change: Change::One(Op::Create {
                path: path.into(),
                data: None,
                acl: vec![Acl::open()],
                mode: CreateMode::Ephemeral,
                stat: false,
            }),
        });
        let (conn, tag) = (ConnId(1), number);
        alone.step(vec![NodeInput::client(conn, tag, request)]);
        alone.results.pop().expect("an answer")
    };
    let first = create(1, "/a");
    assert!(first.is_ok());
    assert_eq!(create(1, "/a"), first);
    assert_eq!(create(2, "/b"), Err(Error::QuotaExceeded));
}

#[test]
fn an_identity_sends_no_more_requests_a_second_than_the_limit() {
    let mut alone = Alone::new(|config| config.requests_per_second = 10);
    let mut connect = |conn, address: &str| {
        let (conn, address) = (ConnId(conn), address.to_owned());
        alone.step(vec![NodeInput::ClientOpened { conn, address }]);
        alone.ask_for_session(conn);
    };
    for (conn, address) in [(1, "10.0.0.1:1"), (2, "10.0.0.1:2"), (3, "10.0.0.3:1")] {
        connect(conn, address);
    }
    let mut taken = |conn, request: &Request| {
        alone.results.clear();
        let (conn, tag) = (ConnId(conn), 1);
        let ask = || NodeInput::client(conn, tag, request.clone());
        alone.step((0..20).map(|_| ask()).collect());
        let is_refused = |result: &&Result<_, _>| **result == Err(Error::ThrottledOp);
        20 - alone.results.iter().filter(is_refused).count()
    };
    let read = Request::Read(Read {
        kind: ReadKind::Data,
        path: "/".into(),
        watch: false,
    });
    assert_eq!(taken(1, &read), 10);
    assert_eq!(taken(2, &read), 0, "both connections have one identity");
    assert_eq!(taken(2, &Request::Ping), 20, "its session lives on");
    assert_eq!(taken(3, &read), 10, "the other client has its own");
}

#[test]
fn a_multi_copies_a_large_parent_once_however_many_children_it_creates() {
    const DATA: usize = 500_000;
    let mut alone = Alone::new(|_| {});
    alone.attach(1);
    let create = |path: String, bytes| Op::Create {
        path,
        data: Some(vec![0; bytes].into()),
        acl: vec![Acl::open()],
        mode: CreateMode::Persistent,
        stat: false,
    };
    let mut ask = |request| {
        let (conn, tag) = (ConnId(1), 1);
        alone.step(vec![NodeInput::client(conn, tag, request)]);
    };
    ask(Request::Write(create("/table".into(), DATA)));
    let rows = (0..200).map(|row| create(format!("/table/{row}"), 0));
    let multi = Request::Multi(rows.collect());
    let ((), peak) = peak_bytes(|| ask(multi));
    assert!(peak < 3 * DATA, "{peak} bytes");
    assert_eq!(
        alone.node.view().machine().tree().count_below("/table"),
        200
    );
}

#[test]
fn limits_that_share_an_error_code_have_different_causes() {
    let mut alone = Alone::new(|config| {
        config.watches_per_connection = 1;
        config.ephemerals_per_session = 1;
    });
    alone.attach(1);
    let ask = |request: Request| NodeInput::client(ConnId(1), 0, request);
    let create = |path: &str, data: &'static str, mode| {
        ask(Request::Write(Op::create(path, Some(data.into()), mode)))
    };
    let watch = |path| {
        ask(Request::Read(Read {
            watch: true,
            ..Read::new(ReadKind::Exists, path)
        }))
    };
    let (persistent, ephemeral) = (CreateMode::Persistent, CreateMode::Ephemeral);
    let quota = "count=-1,bytes=-1=;countHardLimit=1";
    for input in [
        create("/a", "", persistent),
        create("/zookeeper/quota/a", "", persistent),
        create("/zookeeper/quota/a/zookeeper_limits", quota, persistent),
        create("/zookeeper/quota/a/zookeeper_stats", "", persistent),
        create("/a/1", "", ephemeral),
        create("/1", "", ephemeral),
        create("/2", "", ephemeral),
        watch("/1"),
        watch("/2"),
        NodeInput::Room { is_left: false },
        create("/3", "", persistent),
    ] {
        alone.step(vec![input]);
    }
    use RefusalCause::{DiskFull, EphemeralLimit, Quota, WatchLimit};
    assert_eq!(alone.causes, [Quota, EphemeralLimit, WatchLimit, DiskFull]);
    let errors: Vec<_> = alone.results.into_iter().filter_map(Result::err).collect();
    assert_eq!(errors, [Error::QuotaExceeded; 4]);
}
