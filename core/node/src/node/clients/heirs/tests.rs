mod in_the_log;
mod rules;
mod sessionless;

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use crate::base::id::ConnId;
use crate::internal::test_cluster::TestCluster;
use crate::node::NodeInput;
use crate::node::tests::{Alone, Heard};
use crate::request::{Acl, CONDITIONS_LEVEL, CreateMode, Error, Identity, Op, Request, Response};
use crate::service::acl::{parse, text};

const OPEN: &str = "world:anyone:cdrwa";
const OPEN_TWICE: &str = "world:anyone:cdrwa,world:anyone:cdrwa";
const SHARED: &str = "world:anyone:cdr";

/// The member chooses at the first level, and the state machine at the second.
const LEVELS: [u32; 2] = [CONDITIONS_LEVEL - 1, CONDITIONS_LEVEL];

fn at_level(level: u32) -> Alone {
    Alone::of(TestCluster::on_old_data(level, 1, |_| {}).with_leader())
}

/// An empty `acl` stands for none.
fn create(path: &str, acl: &str) -> Op {
    Op::Create {
        path: path.into(),
        data: None,
        acl: parse(acl).unwrap_or_else(Acl::inherited),
        mode: CreateMode::Persistent,
        stat: false,
    }
}

fn set_acl(path: &str, acl: &str) -> Op {
    let (path, acl, version) = (path.into(), parse(acl).unwrap(), -1);
    Op::SetAcl { path, acl, version }
}

fn identity(text: &str) -> Identity {
    let (scheme, id) = text.split_once(':').unwrap();
    let (scheme, id) = (scheme.into(), id.into());
    Identity { scheme, id }
}

fn acl_of(cluster: &TestCluster, path: &str) -> Option<String> {
    let tree = cluster.nodes[0].view().machine().tree();
    Some(text(&tree.acl_of(tree.get(path)?)))
}

/// Sends all operations in one step, and returns their errors.
fn pipeline(alone: &mut Alone, conn: ConnId, ops: Vec<Op>) -> Vec<Option<Error>> {
    let input = |op| NodeInput::client(conn, 100, Request::Write(op));
    alone.step(ops.into_iter().map(input).collect());
    alone.pass(100);
    assert_eq!(alone.node().view().pending_bytes(), 0);
    let error = |heard| match heard {
        Heard::Answer(_, _, reply) => reply.result.err(),
        other => panic!("{other:?}"),
    };
    alone.heard.drain(..).map(error).collect()
}

#[test]
fn a_pipelined_create_inherits_from_the_writes_before_it() {
    for mut alone in LEVELS.map(at_level) {
        let (conn, ..) = alone.open();
        let ops = vec![
            create("/a", SHARED),
            create("/a/b", ""),
            create("/a/b/c", ""),
        ];
        assert_eq!(pipeline(&mut alone, conn, ops), [None; 3]);
        assert_eq!(acl_of(&alone, "/a/b/c").unwrap(), SHARED);

        let ops = vec![create("/set", ""), create("/again", "")];
        assert_eq!(pipeline(&mut alone, conn, ops), [None; 2]);
        let (path, acl, version) = ("/set".into(), parse(SHARED).unwrap(), -1);
        let ops = vec![
            create("/set/early", ""),
            Op::SetAcl { path, acl, version },
            create("/set/late", ""),
            Op::delete("/again", -1),
            create("/again", SHARED),
            create("/again/child", ""),
            create("/again/open", OPEN),
        ];
        assert_eq!(pipeline(&mut alone, conn, ops), [None; 7]);
        let paths = ["/set/early", "/set/late", "/again/child", "/again/open"];
        let acls = paths.map(|path| acl_of(&alone, path).unwrap());
        assert_eq!(acls, [OPEN, SHARED, SHARED, OPEN]);
    }
}

#[test]
fn a_transaction_inherits_from_its_own_parents() {
    for mut alone in LEVELS.map(at_level) {
        let (conn, ..) = alone.open();
        let ops = vec![create("/a", SHARED), create("/a/b", ""), create("/c", "")];
        alone.ask(conn, Request::Multi(ops)).unwrap();
        let acls = ["/a/b", "/c"].map(|path| acl_of(&alone, path).unwrap());
        assert_eq!(acls, [SHARED, OPEN]);

        let sibling = Op::create("/a", None, CreateMode::PersistentSequential);
        let ops = vec![sibling, create("/a/late", "")];
        alone.ask(conn, Request::Multi(ops)).unwrap();
        assert_eq!(acl_of(&alone, "/a/late").unwrap(), SHARED);

        let parent = Op::create("/a/b/", None, CreateMode::PersistentSequential).inheriting();
        let ops = vec![parent, create("/a/b/0000000000/c", "")];
        alone.step(vec![NodeInput::client(conn, 100, Request::Multi(ops))]);
        alone.pass(100);
        assert_eq!(acl_of(&alone, "/a/b/0000000000/c").unwrap(), SHARED);
    }
}

#[test]
fn failures_are_those_of_any_create_unless_the_creator_is_locked_out() {
    for mut alone in LEVELS.map(at_level) {
        let (conn, ..) = alone.open();
        let ops = vec![
            create("/missing/child", ""),
            create("no path", ""),
            create("/closed", "world:anyone:w"),
            create("/closed/child", ""),
            create("/drop", "world:anyone:c"),
            create("/drop/open", OPEN),
        ];
        let mut errors = pipeline(&mut alone, conn, ops);
        let ops = vec![create("/drop/open", ""), create("/drop/child", "")];
        errors.extend(pipeline(&mut alone, conn, ops));
        let errors = Vec::from_iter(errors.into_iter().flatten());
        use Error::{BadArguments, InvalidAcl, NoAuth, NoNode, NodeExists};
        assert_eq!(
            errors,
            [NoNode, BadArguments, NoAuth, NodeExists, InvalidAcl]
        );
    }
}

#[test]
fn a_member_does_not_multiply_a_long_acl_beyond_the_limit_of_a_request() {
    let mut alone = at_level(LEVELS[0]);
    let (conn, ..) = alone.open();
    let long = alloc::format!("{SHARED},sasl:{}:r", "x".repeat(100_000));
    alone
        .ask(conn, Request::Write(create("/a", &long)))
        .unwrap();
    let ops = (0..100).map(|number| create(&alloc::format!("/a/{number}"), ""));
    let Ok(Response::Multi(results)) = alone.ask(conn, Request::Multi(ops.collect())) else {
        panic!("a transaction has results");
    };
    assert!(results.contains(&Err(Error::InvalidAcl)));
    assert!(alone.node().view().log_bytes() < 2_000_000);
}

#[test]
fn zookeepers_protocol_inherits_nothing() {
    for mut alone in LEVELS.map(at_level) {
        let (conn, ..) = alone.open();
        alone.step(vec![NodeInput::ZooKeeperClient(conn)]);
        let ops = vec![
            create("/a", SHARED),
            create("/a/b", OPEN_TWICE),
            create("/a/c", ""),
        ];
        let errors = pipeline(&mut alone, conn, ops);
        assert_eq!(errors, [None, None, Some(Error::InvalidAcl)]);
        assert_eq!(acl_of(&alone, "/a/b").unwrap(), OPEN);
    }
}

#[test]
fn a_client_of_0_2_0_inherits_too() {
    for mut alone in LEVELS.map(at_level) {
        let (conn, ..) = alone.open();
        let ops = vec![create("/a", SHARED), create("/a/b", OPEN_TWICE)];
        assert_eq!(pipeline(&mut alone, conn, ops), [None; 2]);
        assert_eq!(acl_of(&alone, "/a/b").unwrap(), SHARED);
    }
}
