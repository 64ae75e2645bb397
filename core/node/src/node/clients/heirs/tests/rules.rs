//! When a parent's ACL is certain, and what a child gets from it.

use super::*;
use crate::node::clients::heirs::{Heir, lacks_parent, resolve};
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
fn a_parent_is_missing_unless_the_tree_or_the_transaction_has_it() {
    let (alone, _) = with_parents();
    let tree = alone.node().view().machine().tree();
    let child = |path| create(path, "");
    for (ops, expected) in [
        (vec![child("/a"), child("/shared/a")], false),
        (vec![child("/a/b"), child("/c")], true),
        (vec![create("/a/b", OPEN)], false),
        (vec![create("/a", OPEN), child("/a/b")], false),
        (vec![sequential("/a"), child("/a/b")], true),
    ] {
        assert_eq!(lacks_parent(&ops, tree), expected, "{ops:?}");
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
        resolve(&mut ops, &[], tree, room);
        WriteRequest::Multi(ops.into()).inherits()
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
    for (path, applied, is_confirmed, is_released) in [
        ("/shared/a", 1, true, false),
        ("/shared/a", 2, true, true),
        ("/shared/a", 4, false, false),
        ("/a", 4, false, false),
        ("/a", 2, true, true),
        ("/missing/a", 4, false, false),
        ("/missing/a", 3, true, false),
        ("/missing/a", 4, true, true),
    ] {
        client.applied = applied;
        let mut heir = Heir {
            request: WriteRequest::Op(create(path, "")),
            ids: client.ids.clone(),
            after: 2,
            confirmation: 1,
        };
        let command = heir.command((&client, 5), (is_confirmed.into(), 0), &node.replica);
        assert_eq!(
            command.is_some(),
            is_released,
            "{path} {applied} {is_confirmed}"
        );
    }
}
