//! Clients of a full tree.

use alloc::vec::Vec;
use alloc::{format, vec};

use super::*;
use crate::base::id::ConnId;
use crate::node::NodeInput;
use crate::node::tests::{Alone, hello, op, write};
use crate::request::{Error, Request};

const SLOTS: usize = 200;
const LIMIT: u64 = SLOTS as u64 * BYTES_PER_SLOT;

fn create(path: &str, len: usize, mode: CreateMode) -> Request {
    Request::Write(Op::create(path, Some(vec![7; len].into()), mode))
}

/// How many of these requests succeed before one is refused.
fn run_away(alone: &mut Alone, conn: ConnId, request: impl Fn(usize) -> Request) -> usize {
    let is_refused = |at: &usize| alone.ask(conn, request(*at)) == Err(Error::QuotaExceeded);
    (0..10_000).find(is_refused).unwrap()
}

fn full() -> (Alone, ConnId) {
    let mut alone = Alone::new();
    alone.step(vec![NodeInput::MemoryBudget {
        tree_bytes: LIMIT,
        log_bytes: LIMIT,
    }]);
    let (conn, ..) = alone.open();
    alone
        .ask(conn, create("/a", 3, CreateMode::Persistent))
        .unwrap();
    let item = |at| create(&format!("/{at}"), 100_000, CreateMode::Persistent);
    assert_eq!(run_away(&mut alone, conn, item), 33);
    (alone, conn)
}

fn lock(_: usize) -> Request {
    create("/lock-", 20, CreateMode::EphemeralSequential)
}

#[test]
fn only_growth_is_refused_and_only_until_there_is_room() {
    let (mut alone, conn) = full();
    let refused = Some(Error::QuotaExceeded);
    for (request, error) in [
        (write("set /a abc"), None),
        (write("set /a abcd"), refused),
        (write("set /a ab"), None),
        (write("create /a"), Some(Error::NodeExists)),
        (write("create /locks"), None),
        (create("/b", 1, CreateMode::Persistent), refused),
        (
            create("/item-", 0, CreateMode::PersistentSequential),
            refused,
        ),
        (create("/b", 2_000, CreateMode::Ephemeral), refused),
        (lock(0), None),
        (
            Request::Multi(vec![op("delete /locks"), op("set /a 123456789")]),
            refused,
        ),
        (
            Request::Multi(vec![op("delete /locks"), op("set /a 12345678")]),
            None,
        ),
        (write("delete /0"), None),
        (create("/b", 2_000, CreateMode::Persistent), None),
    ] {
        assert_eq!(alone.ask(conn, request.clone()).err(), error, "{request:?}");
    }
}

#[test]
fn a_runaway_of_ephemerals_gets_only_its_share_of_a_bounded_reserve() {
    let (mut alone, _) = full();
    let conns = Vec::from_iter((0..5).map(|_| alone.open().0));
    let taken = conns.iter().map(|conn| run_away(&mut alone, *conn, lock));
    assert_eq!(Vec::from_iter(taken), [64, 64, 64, 8, 0]);
    alone.send(conns[0], Request::Close);
    alone.pass(200);
    alone.heard.clear();
    assert_eq!(run_away(&mut alone, conns[4], lock), 64);
}

#[test]
fn a_pipeline_gets_no_larger_share() {
    let (mut alone, conn) = full();
    alone.step(
        (0..500)
            .map(|tag| NodeInput::client(conn, tag, lock(0)))
            .collect(),
    );
    assert_eq!(alone.node.replica.machine.tree.ephemeral_count(), 64);
}

#[test]
fn released_locks_give_their_slots_back() {
    let (mut alone, conn) = full();
    for _ in 0..3 * SLOTS {
        alone
            .ask(conn, create("/lock", 20, CreateMode::Ephemeral))
            .unwrap();
        alone.ask(conn, write("delete /lock")).unwrap();
        alone.pass(1);
    }
}

#[test]
fn new_sessions_are_bounded() {
    let (mut alone, _) = full();
    for _ in 0..2 * SLOTS {
        let conn = alone.dial();
        alone.send(conn, Request::Connect(hello()));
    }
    assert_eq!(alone.node.replica.machine.session_count(), 1 + SLOTS as u64);
}

#[test]
fn a_reconnecting_runaway_of_empty_znodes_leaves_room_for_locks_and_quotas() {
    let (mut alone, _) = full();
    for (session, share) in [64, 64, 64, 8, 0].into_iter().enumerate() {
        let (conn, ..) = alone.open();
        let empty = |at| write(&format!("create /{session}-{at}"));
        assert_eq!(run_away(&mut alone, conn, empty), share);
        alone.ask(conn, lock(0)).unwrap();
        alone
            .ask(conn, write(&format!("create /zookeeper/quota/{session}")))
            .unwrap();
    }
}
