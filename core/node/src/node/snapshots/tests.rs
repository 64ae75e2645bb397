//! Log compaction after a snapshot.

use alloc::collections::BTreeSet;
use alloc::{format, vec};

use bytes::Bytes;

use super::DROP_EVERY;
use crate::base::id::{Index, SaveId};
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
        let raft = &alone.node().replica.raft;
        assert!(raft.log_bytes() <= 42_000, "{}", raft.log_bytes());
        taken.extend(raft.snapshot().map(|meta| meta.last.index));
    }
    assert!((4..=8).contains(&taken.len()), "{taken:?}");
    assert!(taken.first() > Some(&Index(30)), "{taken:?}");
    // Each of these snapshots has one part.
    assert_eq!(alone.node().snapshots.issued.0, taken.len() as u64);
}

#[test]
fn a_server_frees_old_entries_and_snapshots_without_further_requests() {
    let mut alone = Alone::with(|config| config.keep_entries = 0);
    let (conn, ..) = alone.open();
    for tag in 0..2 {
        for at in 0..5_000 {
            alone
                .ask(conn, write(&format!("create /{at}-{tag}")))
                .unwrap();
        }
        let request = Admin::TakeSnapshot;
        alone.step(vec![NodeInput::admin(tag, request)]);
    }
    assert!(alone.node().snapshots.previous.is_none());
    let is_freeing =
        |node: &Node| node.replica.raft.is_freeing() || !node.snapshots.retired.is_empty();
    assert!(is_freeing(alone.node()));
    for _ in 0..20 {
        let is_soon = alone.node().deadline() <= alone.now + DROP_EVERY;
        assert_eq!(is_soon, is_freeing(alone.node()));
        alone.pass(1);
    }
    assert!(!is_freeing(alone.node()));
}

/// Steps once, and returns the first part that the node hands to the disk.
fn next_save(alone: &mut Alone, input: NodeInput) -> Option<SaveId> {
    let mut outputs = alone.handle([input]).into_iter();
    outputs.find_map(|output| match alone.carry_out(0, output) {
        Some((_, NodeInput::Saved(id))) => Some(id),
        _ => None,
    })
}

#[test]
fn a_snapshot_that_the_disk_has_lost_replaces_nothing_and_is_retried_on_request() {
    let mut alone = Alone::with(|config| (config.compact_entries, config.keep_entries) = (20, 0));
    let (conn, ..) = alone.open();
    let lost = next_save(&mut alone, NodeInput::RewriteSnapshot).unwrap();
    assert_eq!(next_save(&mut alone, NodeInput::SaveFailed(lost)), None);
    // Writes continue, and the snapshot that they make due does not hammer the disk.
    for at in 0..30 {
        alone.ask(conn, write(&format!("create /{at}"))).unwrap();
    }
    let view = alone.node().view();
    assert_eq!((view.snapshot(), view.first_index()), (None, Index(1)));

    let next = next_save(&mut alone, NodeInput::RewriteSnapshot).unwrap();
    // A late report about the lost snapshot does not affect this one.
    alone.step(vec![NodeInput::SaveFailed(lost), NodeInput::Saved(next)]);
    let view = alone.node().view();
    assert_eq!(view.snapshot().unwrap().last, view.last());
    assert_eq!(view.snapshot_health().failures, 1);
}
