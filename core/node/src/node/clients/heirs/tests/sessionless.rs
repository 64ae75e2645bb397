//! Requests without a session, and the ACLs that their creates inherit.

use super::*;
use crate::config::{Flaw, NodeConfig, SESSIONLESS_LEVEL};
use crate::request::{NodeRequest, WatchMode};

const CONN: ConnId = ConnId(7);

fn sessionless(request: Request) -> NodeRequest {
    let expected = None;
    NodeRequest::Sessionless { request, expected }
}

fn write(op: Op) -> NodeRequest {
    sessionless(Request::Write(op))
}

fn dial(cluster: &mut TestCluster, member: usize) {
    let (conn, address) = (CONN, String::new());
    cluster.tell(member, NodeInput::ClientOpened { conn, address });
}

/// A cluster with `/open` and `/shared`, whose member 1 has a client with a login and is cut off.
fn with_isolated_follower() -> TestCluster {
    let mut cluster = TestCluster::new(3, |_| {});
    dial(&mut cluster, 0);
    for op in [create("/open", OPEN), create("/shared", SHARED)] {
        cluster.ask(0, CONN, write(op)).unwrap();
    }
    dial(&mut cluster, 1);
    let (conn, identity) = (CONN, identity("sasl:ann"));
    cluster.tell(1, NodeInput::ClientIdentified { conn, identity });
    cluster.pass(200);
    cluster.isolated = Some(1);
    cluster
}

#[test]
fn a_lagging_member_does_not_inherit_from_its_stale_tree() {
    for (change, child) in [
        (set_acl("/open", SHARED), "/open/a"),
        (create("/new", SHARED), "/new/a"),
    ] {
        let mut cluster = with_isolated_follower();
        cluster.ask(0, CONN, write(change)).unwrap();
        cluster.isolated = None;
        cluster.ask(1, CONN, write(create(child, ""))).unwrap();
        let acl = acl_of(&cluster, child).unwrap();
        assert_eq!(acl, "world:anyone:cdr,sasl:ann:cdrwa", "{child}");
    }
}

#[test]
fn a_write_needs_a_confirmation_only_if_it_inherits_from_a_parent_in_doubt() {
    for (op, is_proposed) in [
        (create("/open/a", SHARED), true),
        (create("/shared/a", ""), true),
        (create("/open/a", ""), false),
    ] {
        let mut cluster = with_isolated_follower();
        cluster.tell(1, NodeInput::client(CONN, 1, write(op.clone())));
        cluster.pass(10);
        let pending = cluster.nodes[1].view().pending_bytes();
        assert_eq!(pending > 0, is_proposed, "{op:?}");
    }
}

#[test]
fn a_required_login_applies_without_a_session_too() {
    let watch = sessionless(Request::AddWatch {
        path: "/".into(),
        mode: WatchMode::Persistent,
        since: None,
    });
    for (logs_in, expected) in [
        (false, Err(Error::SessionClosedRequireSaslAuth)),
        (true, Ok(Response::Watching { complete: true })),
    ] {
        let mut cluster = TestCluster::new(1, |config| config.enforce_auth = vec!["digest".into()]);
        dial(&mut cluster, 0);
        if logs_in {
            let (scheme, proof) = ("digest".into(), "ann:secret".into());
            let login = sessionless(Request::Auth { scheme, proof });
            assert_eq!(cluster.ask(0, CONN, login), Ok(Response::Authenticated));
        }
        assert_eq!(cluster.ask(0, CONN, watch.clone()), expected);
    }
}

#[test]
fn a_write_that_not_every_member_could_apply_is_refused() {
    let keep = |config: &mut NodeConfig| config.planted = Some(Flaw::OldLevelKept);
    let old = TestCluster::on_old_data(SESSIONLESS_LEVEL - 1, 1, keep).with_leader();
    let (path, limit) = ("/a".into(), 1);
    let extension = Op::RemoveRecursive { path, limit };
    let new = TestCluster::new(1, |_| {});
    for (mut cluster, op) in [(old, create("/a", OPEN)), (new, extension)] {
        dial(&mut cluster, 0);
        assert_eq!(cluster.ask(0, CONN, write(op)), Err(Error::Unimplemented));
    }
}
