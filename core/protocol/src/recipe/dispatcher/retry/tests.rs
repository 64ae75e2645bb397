//! What a retry does when other clients interfere, or its session ends.

use super::*;
use crate::base::id::Index;
use crate::request::{Reply, Stat};

fn reply(retry: &mut Retry, response: Response) -> Out<RetryEvent> {
    let (mut out, zxid, result) = (Out::default(), Index(0), Ok(response));
    retry.answered(&Outcome::Answered(Reply { zxid, result }), &mut out);
    out
}

fn empty() -> Response {
    let (data, stat) = (None, Stat::default());
    Response::Data { data, stat }
}

fn reads(names: &[&str]) -> [Request; 1] {
    let read = |name: &&str| Read::new(ReadKind::Data, join("/q/failed/entries", name));
    [Request::MultiRead(names.iter().map(read).collect())]
}

/// A retry of two entries, which has sent their move.
fn moving() -> Retry {
    let mut retry = Retry::new("/q", 1);
    retry.start(&mut Out::default());
    let names = vec!["entry-100-0000000001".into(), "entry-007-0000000002".into()];
    let stat = Stat::default();
    reply(&mut retry, Response::Children { names, stat });
    let path = retry.marker.clone();
    reply(&mut retry, Response::Created { path, stat: None });
    let out = reply(&mut retry, Response::Multi(vec![Ok(empty()); 2]));
    let ops = out.requests[0].ops().unwrap();
    assert_eq!(ops[0].path(), retry.marker);
    assert_eq!(ops[1 + CREATE_ENTRY].path(), "/q/entries/entry-007-");
    assert_eq!(
        ops[1 + OPERATIONS + CREATE_ENTRY].path(),
        "/q/entries/entry-100-"
    );
    retry
}

fn refuse(retry: &mut Retry, operation: usize, error: Error) -> Out<RetryEvent> {
    let mut results = vec![Err(Error::Ok); operation];
    results.push(Err(error));
    reply(retry, Response::Multi(results))
}

#[test]
fn a_changed_entry_is_read_again_and_a_deleted_one_is_skipped() {
    for error in [Error::BadVersion, Error::NoNode] {
        let mut retry = moving();
        let out = refuse(&mut retry, 1 + DELETE_ENTRY, error);
        assert_eq!(
            out.requests,
            reads(&["entry-007-0000000002", "entry-100-0000000001"])
        );
        assert_eq!(out.events, []);
        let out = reply(
            &mut retry,
            Response::Multi(vec![Err(Error::NoNode), Ok(empty())]),
        );
        let ops = out.requests[0].ops().unwrap();
        assert_eq!(
            (ops.len(), ops[1 + CREATE_ENTRY].path()),
            (1 + OPERATIONS, "/q/entries/entry-100-")
        );
    }
}

#[test]
fn the_entries_before_a_claimed_or_refused_one_are_still_moved() {
    for (operation, error, events) in [
        (CREATE_CLAIM, Error::NodeExists, vec![RetryEvent::Claimed]),
        (CREATE_ENTRY, Error::QuotaExceeded, vec![]),
    ] {
        let out = refuse(&mut moving(), 1 + OPERATIONS + operation, error);
        assert_eq!(out.requests, reads(&["entry-007-0000000002"]));
        assert_eq!(out.events, events);
    }
}

#[test]
fn nothing_more_is_moved_once_the_failed_queue_was_replaced() {
    let mut retry = moving();
    let out = refuse(&mut retry, 0, Error::NoNode);
    assert_eq!(out.requests, []);
    assert_eq!(
        out.events,
        [RetryEvent::Failed(Error::NoNode, retry.marker)]
    );
}

#[test]
fn a_move_without_a_reply_is_reported_and_not_repeated() {
    let mut out = Out::default();
    moving().answered(&Outcome::Unknown, &mut out);
    assert_eq!(out.requests, []);
    let unknown = RetryEvent::Failed(Error::OutcomeUnknown, "/q/entries".into());
    assert_eq!(out.events, [unknown]);
}
