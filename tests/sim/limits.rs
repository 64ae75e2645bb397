//! Limits on what clients can pile up at a node: a connection that passes one is closed. What peers
//! and disks can pile up is tested beside Raft.

use otterkeeper_core::base::id::ConnId;
use otterkeeper_core::config::NodeConfig;
use otterkeeper_core::node::{CloseReason, NodeInput, NodeOutput, RefusalCause};
use otterkeeper_core::request::{
    Acl, Change, CreateMode, Error, Once, Op, Read, ReadKind, Request, Response,
};
use otterkeeper_node::internal::test_cluster::TestCluster;
use otterkeeper_sim_tests::counting::peak_bytes;

/// The only member of its cluster, with sessions on the connections from 1 to `clients`.
fn alone(clients: u64, change: impl FnMut(&mut NodeConfig)) -> TestCluster {
    let mut alone = TestCluster::new(1, change);
    (1..=clients).for_each(|conn| alone.connect(0, ConnId(conn), ""));
    alone
}

/// What the clients get in response to some inputs.
#[derive(Default)]
struct Outcome {
    results: Vec<Result<Response, Error>>,
    causes: Vec<RefusalCause>,
    hung_up: Vec<(ConnId, CloseReason)>,
}

/// Gives the member these inputs in one step.
fn step(alone: &mut TestCluster, inputs: impl IntoIterator<Item = NodeInput>) -> Outcome {
    inputs.into_iter().for_each(|input| alone.tell(0, input));
    alone.pass(1);
    let mut outcome = Outcome::default();
    for (_, output) in alone.outputs.drain(..) {
        match output {
            NodeOutput::Hangup { conn, reason } => outcome.hung_up.push((conn, reason.into())),
            NodeOutput::Reply { reply, cause, .. } => {
                outcome.causes.extend(cause);
                outcome.results.push(reply.result);
            }
            _ => {}
        }
    }
    outcome
}

#[test]
fn a_node_takes_no_more_connections_than_the_limit() {
    let mut alone = alone(0, |config| config.connections = 3);
    let open = |conn| NodeInput::ClientOpened {
        conn: ConnId(conn),
        address: String::new(),
    };
    assert_eq!(step(&mut alone, (1..=3).map(open)).hung_up, []);
    let refusal = (ConnId(4), CloseReason::Refused);
    assert_eq!(step(&mut alone, [open(4)]).hung_up, [refusal]);
    step(&mut alone, [NodeInput::ClientGone { conn: ConnId(2) }]);
    assert_eq!(step(&mut alone, [open(5)]).hung_up, [], "there is room");
}

#[test]
fn a_connection_has_no_more_requests_than_the_limit() {
    let mut alone = alone(1, |config| config.requests_per_connection = 4);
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
    let within = step(&mut alone, (1..=4).map(latest));
    assert_eq!((within.results.len(), within.hung_up), (4, vec![]));
    let beyond = step(&mut alone, (5..=9).map(latest));
    assert_eq!(beyond.hung_up, [(ConnId(1), CloseReason::Refused)]);
}

#[test]
fn a_client_has_no_more_watches_and_ephemerals_than_the_limits() {
    let mut alone = alone(2, |config| {
        config.watches_per_connection = 2;
        config.ephemerals_per_session = 2;
    });
    let mut ask = |conn, request: Request| alone.ask(0, ConnId(conn), request);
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
    let mut alone = alone(1, |config| config.ephemerals_per_session = 1);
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
        alone.ask(0, ConnId(1), request)
    };
    let first = create(1, "/a");
    assert!(first.is_ok());
    assert_eq!(create(1, "/a"), first);
    assert_eq!(create(2, "/b"), Err(Error::QuotaExceeded));
}

#[test]
fn an_identity_sends_no_more_requests_a_second_than_the_limit() {
    let mut alone = alone(0, |config| config.requests_per_second = 10);
    for (conn, address) in [(1, "10.0.0.1:1"), (2, "10.0.0.1:2"), (3, "10.0.0.3:1")] {
        alone.connect(0, ConnId(conn), address);
    }
    let mut taken = |conn, request: &Request| {
        let (conn, tag) = (ConnId(conn), 1);
        let ask = || NodeInput::client(conn, tag, request.clone());
        let results = step(&mut alone, (0..20).map(|_| ask())).results;
        let is_refused = |result: &&Result<_, _>| **result == Err(Error::ThrottledOp);
        20 - results.iter().filter(is_refused).count()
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
    let mut alone = alone(1, |_| {});
    let create = |path: String, bytes| Op::Create {
        path,
        data: Some(vec![0; bytes].into()),
        acl: vec![Acl::open()],
        mode: CreateMode::Persistent,
        stat: false,
    };
    let mut ask = |request: Request| assert!(alone.ask(0, ConnId(1), request).is_ok());
    ask(Request::Write(create("/table".into(), DATA)));
    let rows = (0..200).map(|row| create(format!("/table/{row}"), 0));
    let multi = Request::Multi(rows.collect());
    let ((), peak) = peak_bytes(|| ask(multi));
    assert!(peak < 3 * DATA, "{peak} bytes");
    assert_eq!(
        alone.nodes[0].view().machine().tree().count_below("/table"),
        200
    );
}

#[test]
fn limits_that_share_an_error_code_have_different_causes() {
    let mut alone = alone(1, |config| {
        config.watches_per_connection = 1;
        config.ephemerals_per_session = 1;
    });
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
    let mut all = Outcome::default();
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
        let outcome = step(&mut alone, [input]);
        all.causes.extend(outcome.causes);
        all.results.extend(outcome.results);
    }
    use RefusalCause::{DiskFull, EphemeralLimit, Quota, WatchLimit};
    assert_eq!(all.causes, [Quota, EphemeralLimit, WatchLimit, DiskFull]);
    let errors: Vec<_> = all.results.into_iter().filter_map(Result::err).collect();
    assert_eq!(errors, [Error::QuotaExceeded; 4]);
}
