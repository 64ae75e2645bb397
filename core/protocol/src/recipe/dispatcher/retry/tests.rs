//! What a retry does when other clients interfere, or its session ends.

use super::*;
use crate::base::id::Index;
use crate::request::{Reply, Stat};

fn reply(retry: &mut Retry, response: Response) -> Out<RetryEvent> {
    let (mut out, zxid, result) = (Out::default(), Index(0), Ok(response));
    retry.answered(&Outcome::Answered(Reply { zxid, result }), &mut out);
    out
}

/// A retry of two entries, which has sent the move of the first.
fn moving() -> Retry {
    let mut retry = Retry::new("/q", 1);
    retry.start(&mut Out::default());
    let names = vec!["entry-100-0000000001".into(), "entry-007-0000000002".into()];
    let stat = Stat::default();
    reply(&mut retry, Response::Children { names, stat });
    let path = retry.marker.clone();
    reply(&mut retry, Response::Created { path, stat: None });
    let out = reply(&mut retry, Response::Data { data: None, stat });
    let ops = out.requests[0].ops().unwrap();
    assert_eq!(ops[CHECK_MARKER].path(), retry.marker);
    assert_eq!(ops[CREATE_ENTRY].path(), "/q/entries/entry-007-");
    retry
}

fn refuse(retry: &mut Retry, operation: usize, error: Error) -> Out<RetryEvent> {
    let mut results = vec![Err(Error::Ok); operation];
    results.push(Err(error));
    reply(retry, Response::Multi(results))
}

#[test]
fn a_changed_entry_is_read_again_and_a_deleted_one_is_skipped() {
    for (error, next) in [
        (Error::BadVersion, "entry-007-0000000002"),
        (Error::NoNode, "entry-100-0000000001"),
    ] {
        let out = refuse(&mut moving(), DELETE_ENTRY, error);
        let path = join("/q/failed/entries", next);
        assert_eq!(out.requests, [read(ReadKind::Data, path, false)]);
        assert_eq!(out.events, []);
    }
}

#[test]
fn nothing_more_is_moved_once_the_failed_queue_was_replaced() {
    let mut retry = moving();
    let out = refuse(&mut retry, CHECK_MARKER, Error::NoNode);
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
