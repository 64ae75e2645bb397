//! When a parent's ACL is certain, and what a child gets from it.

use super::*;
use crate::node::clients::heirs::Heir;
use crate::service::acl::inheritance::{Parents, parents, resolve};
use crate::service::command::WriteRequest;

/// A member with an open root and `/shared`, and a client that has logged in.
fn with_parents() -> (Alone, ConnId) {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    let identity = identity("sasl:ann");
    alone.step(vec![NodeInput::ClientIdentified { conn, identity }]);
    let shared = Request::Write(create("/shared", SHARED));
    alone.ask(conn, shared).unwrap();
    (alone, conn)
}

fn sequential(path: &str) -> Op {
    Op::create(path, None, CreateMode::PersistentSequential)
}

#[test]
fn only_a_create_without_an_acl_inherits() {
    let inherits = |acl| WriteRequest::Op(create("/a", acl)).inherits();
    assert_eq!(["", OPEN].map(inherits), [true, false]);
}

#[test]
fn a_parent_is_in_doubt_if_it_is_missing_or_open_for_a_client_with_credentials() {
    use Parents::{Known, Missing, Open};
    let (alone, _) = with_parents();
    let tree = alone.node().view().machine().tree();
    let child = |path| create(path, "");
    for (ops, id, expected) in [
        (vec![child("/a")], "ip:10.0.0.1", Known),
        (vec![child("/a")], "sasl:ann", Open),
        (vec![child("/a")], "super:", Open),
        (vec![child("/shared/a")], "sasl:ann", Known),
        (vec![child("/a/b"), child("/c")], "sasl:ann", Missing),
        (vec![create("/a/b", OPEN)], "sasl:ann", Known),
        (vec![create("/a", OPEN), child("/a/b")], "sasl:ann", Known),
        (vec![sequential("/a"), child("/a/b")], "sasl:ann", Missing),
    ] {
        let found = parents(&ops, &[identity(id)], tree);
        assert!(found == expected, "{ops:?} by {id}");
    }
}

#[test]
fn only_the_creator_gains_permissions_among_the_users_of_its_scheme() {
    let (mut alone, conn) = with_parents();
    let ops = vec![create("/a", "sasl:bob:r,sasl:ann:c"), create("/a/b", "")];
    assert_eq!(pipeline(&mut alone, conn, ops), [None; 2]);
    assert_eq!(acl_of(&alone, "/a/b").unwrap(), "sasl:bob:r,sasl:ann:cdrwa");
}

#[test]
fn inherited_lists_count_towards_the_limit_unless_they_are_open() {
    let (alone, _) = with_parents();
    let tree = alone.node().view().machine().tree();
    let is_refused = |room| {
        let mut ops = ["/a", "/shared/a", "/shared/b"].map(|path| create(path, ""));
        resolve(&mut ops, &[], tree, room)
    };
    let bytes = 2 * ("world".len() + "anyone".len());
    assert_eq!([bytes, bytes + 1].map(is_refused), [true, false]);
}

#[test]
fn only_a_write_that_may_replace_an_acl_delays_later_creates() {
    let (alone, _) = with_parents();
    let tree = alone.node().view().machine().tree();
    for (op, expected) in [
        (set_acl("/shared", OPEN), true),
        (create("/shared", OPEN), true),
        (create("/new", OPEN), false),
        (sequential("/shared"), false),
        (Op::delete("/shared", -1), false),
    ] {
        let request = WriteRequest::Op(op.clone());
        assert_eq!(request.may_change_acl(tree), expected, "{op:?}");
    }
}

#[test]
fn a_create_waits_for_exactly_what_may_change_its_parent() {
    let (alone, conn) = with_parents();
    let node = alone.node();
    let mut client = node.clients.conns.get(&conn).unwrap().clone();
    // This is write 5, and write 2 may change an ACL.
    client.acl_changed_by = 2;
    for (path, applied, is_confirmed, needs_no_hold, is_released) in [
        ("/shared/a", 1, true, false, false),
        ("/shared/a", 2, false, true, true),
        ("/shared/a", 3, false, true, true),
        ("/a", 4, false, false, false),
        ("/a", 2, true, false, true),
        ("/missing/a", 4, false, false, false),
        ("/missing/a", 3, true, false, false),
        ("/missing/a", 4, true, false, true),
    ] {
        client.applied = applied;
        let mut heir = Heir {
            request: WriteRequest::Op(create(path, "")),
            ids: client.ids.clone(),
            after: 2,
            confirmation: 1,
        };
        let found = (
            client.can_inherit_now(&heir.request, node.view().machine().tree()),
            heir.command((&mut client, 5), is_confirmed.into(), &node.replica)
                .is_some(),
        );
        let expected = (needs_no_hold, is_released);
        assert_eq!(found, expected, "{path} {applied} {is_confirmed}");
    }
}
