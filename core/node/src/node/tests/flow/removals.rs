//! A removal is made at once, or waits until it is safe.

use super::*;
use crate::base::id::ReplicaId;
use crate::members::{Change, Member, MemberRole};
use crate::request::Reconfig;

pub(super) fn request(trio: &mut Trio, joining: Vec<Member>, leaving: &[u64]) {
    let (version, leaving) = (None, leaving.iter().copied().map(NodeId).collect());
    let change = Change::Incremental { joining, leaving };
    let request = Admin::Reconfigure(Reconfigure { version, change });
    trio.tell(LEADER, NodeInput::admin(1, request));
    trio.pass(100);
}

fn voters(trio: &Trio) -> Vec<u64> {
    let view = trio.nodes[LEADER].view();
    view.configuration().voters().map(|id| id.0).collect()
}

pub(super) fn server(id: u64, role: MemberRole) -> Member {
    Member {
        id: NodeId(id),
        replica: ReplicaId(id.into()),
        address: String::new(),
        clients: String::new(),
        role,
    }
}

/// Server 4, which never answers, is to vote in place of `leaving`. Then member 3 goes down.
fn stuck(leaving: &[u64]) -> Trio {
    let mut trio = Trio::new(|_| {});
    let new = server(4, MemberRole::Voter);
    request(&mut trio, vec![new], leaving);
    trio.delay_ms[FAR] = None;
    trio.pass(2_000);
    trio
}

#[test]
fn a_leftover_removal_waits_for_its_majority_under_any_leader() {
    let mut trio = stuck(&[1]);
    request(&mut trio, Vec::new(), &[4]);
    assert_eq!(trio.nodes[LEADER].view().awaited_voters(), [NodeId(3)]);

    let request = Admin::Transfer {
        to: Some(NodeId(2)),
    };
    trio.tell(LEADER, NodeInput::admin(2, request));
    trio.pass(2_000);
    assert_eq!(trio.nodes[FOLLOWER].view().awaited_voters(), [NodeId(3)]);
    trio.set(1);
    trio.pass(50);
    assert_eq!((voters(&trio), trio.replies), (vec![1, 2, 3], 1));

    trio.delay_ms[FAR] = Some(0);
    trio.pass(2_000);
    assert_eq!(voters(&trio), [2, 3]);
}

#[test]
fn an_outage_does_not_trigger_a_leftover_removal_but_a_new_request_does() {
    let mut trio = stuck(&[3]);
    assert_eq!(voters(&trio), [1, 2, 3]);
    request(&mut trio, Vec::new(), &[3]);
    assert_eq!(voters(&trio), [1, 2]);
}

#[test]
fn a_forced_removal_waits_for_neither_a_promotion_nor_a_majority() {
    let mut trio = stuck(&[]);
    request(&mut trio, Vec::new(), &[1]);
    assert_eq!(voters(&trio), [2, 3]);
}

#[test]
fn an_unrelated_request_does_not_undo_a_later_promotion() {
    let mut trio = stuck(&[]);
    let third = trio.nodes[LEADER].view().configuration().members()[2].clone();
    request(&mut trio, vec![third.with_role(MemberRole::Learner)], &[]);
    request(&mut trio, vec![third], &[]);
    request(&mut trio, Vec::new(), &[]);
    assert_eq!(voters(&trio), [1, 2]);

    trio.delay_ms[FAR] = Some(0);
    trio.pass(2_000);
    let last = trio.last(LEADER);
    trio.pass(2_000);
    assert_eq!((voters(&trio), trio.last(LEADER)), (vec![1, 2, 3], last));
}

#[test]
fn a_learner_leaves_while_a_promotion_is_stuck() {
    let mut trio = stuck(&[]);
    let is_member = |trio: &Trio| {
        let view = trio.nodes[LEADER].view();
        view.configuration().member(NodeId(5)).is_some()
    };
    request(&mut trio, vec![server(5, MemberRole::Learner)], &[]);
    assert!(is_member(&trio));
    request(&mut trio, Vec::new(), &[5]);
    assert!(!is_member(&trio));
}

#[test]
fn a_clients_removal_without_a_majority_is_refused_at_once() {
    let mut trio = Trio::new(|config| {
        config.reconfig = true;
        config.super_digest = Some("super:D/InIHSb7yEEbrWz8b9l71RjZJU=".into());
    });
    let (scheme, proof) = ("digest".into(), Bytes::from_static(b"super:test"));
    trio.ask(Request::Auth { scheme, proof });
    trio.delay_ms[FAR] = None;
    trio.pass(2_000);
    trio.ask(Request::Reconfig(Reconfig {
        joining: String::new(),
        leaving: "1".into(),
        members: String::new(),
        version: None,
        met: Vec::new(),
    }));
    trio.pass(100);
    assert_eq!(trio.errors, [Error::NewConfigNoQuorum]);
    assert_eq!(voters(&trio), [1, 2, 3]);
}

#[test]
fn a_request_that_changes_nothing_ends() {
    let mut trio = Trio::new(|_| {});
    request(&mut trio, Vec::new(), &[]);
    let view = trio.nodes[LEADER].view();
    assert!(view.machine().members().pending().is_none());
}

/// Five voters are up when learner 6, which is cut off, is asked to replace three of them. Then
/// some go down.
fn replacing(leaving: [u64; 3], down: &[usize]) -> TestCluster {
    let mut cluster = TestCluster::new(6, |_| {});
    let sixth = cluster.nodes[LEADER].view().configuration().members()[5].clone();
    cluster.isolated = Some(5);
    let demotion = (sixth.with_role(MemberRole::Learner), Vec::new());
    for (member, leaving) in [demotion, (sixth, leaving.map(NodeId).into())] {
        let (version, joining) = (None, vec![member]);
        let change = Change::Incremental { joining, leaving };
        let request = Admin::Reconfigure(Reconfigure { version, change });
        cluster.tell(LEADER, NodeInput::admin(1, request));
        cluster.pass(100);
    }
    for id in down {
        cluster.nodes[id - 1].replica.halted = true;
    }
    cluster.pass(1_000);
    cluster
}

#[test]
fn a_replacement_needs_a_majority_of_the_new_voters_and_no_more() {
    let cluster = replacing([1, 2, 3], &[4]);
    let awaited = [4, 6].map(NodeId);
    assert_eq!(cluster.nodes[LEADER].view().awaited_voters(), awaited);

    let mut cluster = replacing([2, 3, 5], &[]);
    assert_eq!(cluster.nodes[LEADER].view().awaited_voters(), []);
    cluster.nodes[3].replica.halted = true;
    cluster.pass(1_000);
    cluster.isolated = None;
    cluster.pass(500);
    let view = cluster.nodes[LEADER].view();
    assert!(view.configuration().voters().eq([1, 4, 6].map(NodeId)));
}

#[test]
fn a_removal_that_follows_its_promotion_waits_for_a_majority() {
    let mut cluster = replacing([1, 2, 3], &[4, 5]);
    cluster.isolated = None;
    cluster.pass(500);
    let view = cluster.nodes[LEADER].view();
    assert_eq!(view.configuration().voters().count(), 6);
    assert_eq!(view.awaited_voters(), [4, 5].map(NodeId));
}
