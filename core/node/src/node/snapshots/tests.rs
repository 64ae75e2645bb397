//! Log compaction after a snapshot.

use alloc::collections::BTreeSet;
use alloc::{format, vec};

use bytes::Bytes;

use super::DROP_EVERY;
use crate::base::id::Index;
use crate::node::tests::{Alone, write};
use crate::node::{Admin, Node, NodeInput};
use crate::request::{Acl, CreateMode, Op, Request};

/// Ten thousand entries of a megabyte would be ten gigabytes, and the next snapshot due at once.
#[test]
fn the_log_behind_a_snapshot_is_bounded_in_bytes() {
    let mut alone = Alone::with(|config| {
        config.compact_bytes = 40_000;
        config.keep_bytes = 10_000;
    });
    let (conn, ..) = alone.open();
    let create = Op::Create {
        path: "/x".into(),
        data: None,
        acl: vec![Acl::open()],
        mode: CreateMode::Persistent,
        stat: false,
    };
    alone.ask(conn, Request::Write(create)).unwrap();
    let mut taken = BTreeSet::new();
    for _ in 0..200 {
        let set = Op::SetData {
            path: "/x".into(),
            data: Some(Bytes::from_static(&[7; 1_000])),
            version: -1,
        };
        alone.ask(conn, Request::Write(set)).unwrap();
        let raft = &alone.node.replica.raft;
        assert!(raft.log_bytes() <= 42_000, "{}", raft.log_bytes());
        taken.extend(raft.snapshot().map(|meta| meta.last.index));
    }
    assert!((4..=8).contains(&taken.len()), "{taken:?}");
    assert!(taken.first() > Some(&Index(30)), "{taken:?}");
    // Each of these snapshots has one part.
    assert_eq!(alone.node.snapshots.issued.0, taken.len() as u64);
}

#[test]
fn a_server_frees_old_entries_and_snapshots_without_further_requests() {
    let mut alone = Alone::with(|config| (config.lean, config.keep_entries) = (true, 0));
    let (conn, ..) = alone.open();
    for tag in 0..2 {
        for at in 0..5_000 {
            alone
                .ask(conn, write(&format!("create /{at}-{tag}")))
                .unwrap();
        }
        let wish = Admin::TakeSnapshot;
        alone.step(vec![NodeInput::Admin { tag, wish }]);
    }
    assert!(alone.node.snapshots.previous.is_none());
    let is_freeing =
        |node: &Node| node.replica.raft.is_freeing() || !node.snapshots.retired.is_empty();
    assert!(is_freeing(&alone.node));
    for _ in 0..20 {
        let is_soon = alone.node.deadline() <= alone.now + DROP_EVERY;
        assert_eq!(is_soon, is_freeing(&alone.node));
        alone.pass(1);
    }
    assert!(!is_freeing(&alone.node));
}
