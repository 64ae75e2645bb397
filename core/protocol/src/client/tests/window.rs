//! The client has no more writes in flight than its session keeps replies.

use super::*;

#[test]
fn the_thirty_third_write_and_later_calls_wait_for_a_reply() {
    let mut bench = Bench::attached();
    (0..33).for_each(|id| bench.call(id, delete()));
    let get = read(ReadKind::Data, "/a", false);
    bench.call(33, get.clone());
    assert_eq!(bench.sent().len(), 32);

    bench.reconnect();
    bench.attach(SessionId(5));
    let repeated = bench.sent();
    assert_eq!(repeated.len(), 32);
    bench.answer(repeated[0].0, 11, Ok(Response::Deleted));
    let next = bench.sent().into_iter().map(|(_, request)| request);
    assert_eq!(Vec::from_iter(next), [once(33, 1, delete()), get]);
}

#[test]
fn a_write_with_a_large_reply_is_sent_alone() {
    let mut bench = Bench::attached();
    bench.call(0, delete());
    bench.call(1, Request::Multi(vec![Op::set_data("/a", None, -1); 700]));
    bench.call(2, delete());
    for _ in 0..3 {
        let sent = bench.sent();
        assert_eq!(sent.len(), 1);
        bench.answer(sent[0].0, 11, Err(Error::NoNode));
    }
    assert_eq!(bench.client.calls(), 0);
}

#[test]
fn calls_that_wait_behind_a_close_get_an_outcome() {
    let mut bench = Bench::attached();
    bench.call(0, Request::Close);
    (1..40).for_each(|id| bench.call(id, delete()));
    let close = bench.sent()[0].0;
    bench.answer(close, 11, Ok(Response::Closed));
    let events = bench.events().into_iter();
    assert_eq!(
        events.filter(|it| matches!(it, Event::Done { .. })).count(),
        40
    );
}

#[test]
fn a_repeated_write_that_finds_its_session_gone_may_have_been_executed() {
    for error in [Error::SessionExpired, Error::SessionMoved] {
        let mut bench = Bench::attached();
        bench.call(1, delete());
        bench.reconnect();
        bench.attach(SessionId(5));
        let repeated = bench.sent()[0].0;
        bench.answer(repeated, 11, Err(error));
        let outcome = Outcome::Unknown;
        assert_eq!(bench.events().pop(), Some(Event::Done { id: 1, outcome }));
    }
}

#[test]
fn a_burst_waits_its_turn_and_can_be_withdrawn() {
    let mut bench = Bench::attached();
    let request = |id: u64| read(ReadKind::Data, &format!("/{id}"), false);
    for id in 0..1_003 {
        bench.call(id, request(id));
    }
    let sent = bench.sent();
    assert_eq!((sent.len(), bench.events()), (1_000, vec![]));
    assert!(!bench.client.withdraw(999) && bench.client.withdraw(1_001));
    for (tag, _) in &sent[..3] {
        bench.answer(*tag, 11, Err(Error::NoNode));
    }
    let later = bench.sent().into_iter().map(|(_, request)| request);
    assert_eq!(Vec::from_iter(later), [request(1_000), request(1_002)]);
}
