//! Requests without a session, and the ACLs that their creates inherit.

use super::*;
use crate::config::{Flaw, NodeConfig, SESSIONLESS_LEVEL};
use crate::node::{CloseCause, NodeOutput};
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
fn with_isolated_follower(level: u32) -> TestCluster {
    let mut cluster = TestCluster::on_old_data(level, 3, |_| {}).with_leader();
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
    let changes = [
        (set_acl("/open", SHARED), "/open/a"),
        (create("/new", SHARED), "/new/a"),
    ];
    for (level, (change, child)) in LEVELS
        .iter()
        .flat_map(|level| changes.iter().map(|change| (*level, change)))
    {
        let mut cluster = with_isolated_follower(level);
        cluster.ask(0, CONN, write(change.clone())).unwrap();
        cluster.isolated = None;
        cluster.ask(1, CONN, write(create(child, ""))).unwrap();
        let acl = acl_of(&cluster, child).unwrap();
        assert_eq!(acl, "world:anyone:cdr,sasl:ann:cdrwa", "{child}");
    }
}

#[test]
fn a_write_needs_a_confirmation_only_below_level_7() {
    for (level, is_proposed) in LEVELS.into_iter().zip([false, true]) {
        let mut cluster = with_isolated_follower(level);
        cluster.tell(
            1,
            NodeInput::client(CONN, 1, write(create("/open/a", SHARED))),
        );
        cluster.pass(10);
        assert_eq!(cluster.nodes[1].view().pending_bytes() > 0, is_proposed);
    }
}

/// The outputs for clients, as results or as the causes of hang-ups.
fn take_ends(cluster: &mut TestCluster) -> Vec<Result<Option<Error>, CloseCause>> {
    let end = |(_, output)| match output {
        NodeOutput::Reply { reply, .. } => Some(Ok(reply.result.err())),
        NodeOutput::Hangup { reason, .. } => Some(Err(reason)),
        _ => None,
    };
    cluster.outputs.drain(..).filter_map(end).collect()
}

/// Sends a write to member 1, and returns its messages instead of delivering them.
fn hold_forward(cluster: &mut TestCluster, op: Op) -> Vec<(usize, NodeInput)> {
    cluster.isolated = None;
    cluster.tell(1, NodeInput::client(CONN, 1, write(op)));
    let mut out = Vec::new();
    cluster.handle(1, &mut out);
    let held = out
        .into_iter()
        .filter_map(|output| cluster.carry_out(1, output));
    let held = Vec::from_iter(held);
    assert!(!held.is_empty());
    held
}

#[test]
fn a_write_arrives_before_its_client_is_sent_away_or_never() {
    for (stall_ms, has_ended, is_applied) in [(8_000, false, true), (10_000, true, false)] {
        let mut cluster = with_isolated_follower(LEVELS[1]);
        let held = hold_forward(&mut cluster, create("/late", OPEN));
        cluster.isolated = Some(1);
        cluster.pass(stall_ms);
        let expected = Vec::from_iter(has_ended.then_some(Err(CloseCause::WriteTimedOut)));
        assert_eq!(take_ends(&mut cluster), expected);
        held.into_iter()
            .for_each(|(to, input)| cluster.tell(to, input));
        cluster.pass(10);
        assert_eq!(acl_of(&cluster, "/late").is_some(), is_applied);
    }
}

#[test]
fn a_write_from_before_a_restart_answers_no_later_one() {
    let mut cluster = with_isolated_follower(LEVELS[1]);
    // Both have the first ticket of their process.
    let earlier = hold_forward(&mut cluster, create("/earlier", OPEN));
    cluster.restart(1);
    cluster.pass(200);
    dial(&mut cluster, 1);
    let later = hold_forward(&mut cluster, create("/open", OPEN));
    for held in [earlier, later] {
        held.into_iter()
            .for_each(|(to, input)| cluster.tell(to, input));
        cluster.pass(10);
    }
    cluster.pass(1_000);
    assert!(acl_of(&cluster, "/earlier").is_some());
    assert_eq!(take_ends(&mut cluster), [Ok(Some(Error::NodeExists))]);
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
