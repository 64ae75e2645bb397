//! The client has no more writes in flight than its session keeps replies.

use super::*;
use crate::request::ReplyCache;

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
        events
            .filter(|event| matches!(event, Event::Done { .. }))
            .count(),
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

/// A client whose server has announced the large cache.
fn with_large_cache() -> Bench {
    let mut bench = Bench::attached();
    let (link, cache) = (bench.client.link, ReplyCache::LARGE);
    bench.input(Input::ReplyCache { link, cache });
    bench
}

#[test]
fn an_announced_cache_lasts_for_the_session_and_its_replies_are_released() {
    let mut bench = with_large_cache();
    (0..500).for_each(|id| bench.call(id, delete()));
    assert_eq!(bench.sent().len(), 500);

    bench.reconnect();
    bench.attach(SessionId(5));
    let repeated = bench.sent();
    assert_eq!(repeated.len(), 500);
    for (tag, _) in repeated {
        bench.answer(tag, 11, Ok(Response::Deleted));
    }
    let last = Vec::from_iter(bench.sent().into_iter().map(|(_, request)| request));
    assert_eq!(last, [once(501, 500, Request::Multi(Vec::new()))]);

    bench.reconnect();
    bench.attach(SessionId(6));
    (500..600).for_each(|id| bench.call(id, delete()));
    assert_eq!(bench.sent().len(), 32);
}

#[test]
fn large_values_do_not_use_the_announced_cache() {
    let mut bench = with_large_cache();
    let set = Request::Write(Op::set_data("/a", Some(vec![0; 10_000].into()), -1));
    (0..100).for_each(|id| bench.call(id, set.clone()));
    assert_eq!(bench.sent().len(), 32);
}
