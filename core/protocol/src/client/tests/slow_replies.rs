//! A client waits for a slow reply, but trusts its session only as far as whole replies prove it.

use super::*;
use crate::client::internal::{Assembler, EARLY_PING, EMPTY_PART, PART_BYTES, part_arrived, split};
use crate::wire::client::{ServerFrame, encode_server};

const PING_INTERVAL: Span = Span(TIMEOUT.0 / 4);
const TRUSTED: Span = Span(TIMEOUT.0 / 3 * 2);
const SESSION: SessionId = SessionId(5);

/// A client that has sent a read, and the read's tag.
fn reading() -> (Bench, u64) {
    let mut bench = Bench::attached();
    bench.call(1, read(ReadKind::Data, "/a", false));
    let tag = bench.sent()[0].0;
    (bench, tag)
}

impl Bench {
    fn part_after(&mut self, delay: Span, link: u64) {
        self.now += delay;
        part_arrived(&mut self.client, self.now, link, &mut self.out);
    }
}

#[test]
fn early_pongs_keep_the_session_certain_while_a_read_waits() {
    let (mut bench, tag) = reading();
    for _ in 0..10 {
        bench.wake();
        assert_eq!(bench.sent(), [(EARLY_PING, Request::Ping)]);
        let sent = bench.now;
        bench.now += Span::from_ms(300);
        bench.answer(EARLY_PING, 11, Ok(Response::Pong));
        assert_eq!(bench.client.certain_until(), sent + TRUSTED);
    }
    bench.answer(tag, 12, Err(Error::NoNode));
    assert!(matches!(bench.events()[..], [Event::Done { id: 1, .. }]));
}

#[test]
fn a_pong_counts_from_the_oldest_unanswered_ping() {
    let (mut bench, _) = reading();
    bench.wake();
    let first = bench.now;
    bench.part_after(PING_INTERVAL, 1);
    assert_eq!(bench.sent().len(), 2);
    bench.answer(EARLY_PING, 11, Ok(Response::Pong));
    assert_eq!(bench.client.certain_until(), first + TRUSTED);
}

#[test]
fn only_answered_calls_replace_pings() {
    let (mut bench, tag) = reading();
    let due = bench.now + PING_INTERVAL;
    bench.now += Span::from_ms(1_000);
    bench.call(2, delete());
    assert_eq!(bench.client.deadline(), due);

    let second = bench.sent()[0].0;
    bench.answer(tag, 11, Err(Error::NoNode));
    bench.answer(second, 11, Err(Error::NoNode));
    assert_eq!(bench.client.deadline(), bench.now + PING_INTERVAL);
}

#[test]
fn no_other_reply_may_come_early() {
    for case in ["a pong for a call", "a refused ping", "an unasked pong"] {
        let (mut bench, _) = reading();
        let until = bench.client.certain_until();
        let mut result = Ok(Response::Pong);
        match case {
            "a pong for a call" => bench.call(2, Request::Ping),
            "a refused ping" => {
                bench.wake();
                result = Err(Error::SessionMoved);
            }
            _ => {}
        }
        let tag = bench.sent().pop().map_or(EARLY_PING, |(tag, _)| tag);
        bench.answer(tag, 11, result);
        assert!(!bench.client.is_attached(), "{case}");
        assert_eq!(bench.client.certain_until(), until, "{case}");
    }
}

#[test]
fn parts_keep_the_connection_but_prove_nothing() {
    let (mut bench, tag) = reading();
    let until = bench.client.certain_until();
    (0..8).for_each(|_| bench.part_after(PING_INTERVAL, 1));
    assert_eq!(bench.sent(), vec![(EARLY_PING, Request::Ping); 8]);
    assert_eq!(bench.events(), [Event::Suspended { session: SESSION }]);
    assert_eq!(bench.client.certain_until(), until);

    // The read and five of the pings were sent too long ago.
    bench.answer(tag, 11, Err(Error::NoNode));
    (0..5).for_each(|_| bench.answer(EARLY_PING, 11, Ok(Response::Pong)));
    assert!(matches!(bench.events()[..], [Event::Done { id: 1, .. }]));
    bench.answer(EARLY_PING, 11, Ok(Response::Pong));
    assert_eq!(bench.events(), [Event::Resumed { session: SESSION }]);
}

#[test]
fn a_client_leaves_half_a_timeout_after_the_last_part_of_its_connection() {
    let (mut bench, _) = reading();
    bench.part_after(Span::from_ms(1_000), 1);
    let last = bench.now;
    bench.part_after(Span::from_ms(400), 0);
    while bench.client.is_attached() {
        bench.wake();
    }
    assert_eq!(bench.now, last + Span(TIMEOUT.0 / 2));
}

#[test]
fn parts_add_up_to_their_reply() {
    let frame = ServerFrame::Reply {
        id: 1,
        reply: Reply {
            zxid: Index(1),
            result: Ok(Response::Synced {
                path: "abc".repeat(PART_BYTES),
            }),
        },
    };
    let (bytes, mut assembler) = (encode_server(&frame), Assembler::default());
    for _ in 0..2 {
        assert_eq!(assembler.push(&EMPTY_PART), Ok(None));
        let push = |(mark, range)| assembler.push(&[&[mark][..], &bytes[range]].concat());
        let frames: Result<Vec<_>, _> = split(bytes.len()).map(push).collect();
        assert!(frames == Ok(vec![None, None, None, Some(frame.clone())]));
    }
    assert!(assembler.push(&bytes) == Ok(Some(frame)));
    assert!(assembler.push(&[]).is_err());
}
