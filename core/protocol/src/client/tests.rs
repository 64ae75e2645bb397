//! The client with a driver of plain values: the requests that it sends, its reaction to replies,
//! and the one outcome of each call.

mod approximation;
mod data_loss;
mod lasting_watches;
mod one_shot_watches;
mod slow_replies;
mod throttled;
mod window;

use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use super::{Client, ClientConfig, Event, Input, Outcome, Output};
use crate::base::id::{Index, SessionId};
use crate::base::time::{Span, Time};
use crate::request::{
    Change, CloseReason, Error, EventKind, Once, Op, Read, ReadKind, Reply, Request, Response,
    SetWatches, Stat, WatchEvent, WatchMode,
};

const TIMEOUT: Span = Span::from_ms(6_000);

/// A client with its clock and its outputs.
struct Bench {
    client: Client,
    now: Time,
    out: Vec<Output>,
}

impl Bench {
    fn new(config: ClientConfig) -> Self {
        let now = Time(1_000_000);
        Self {
            client: Client::new(config, 7, now),
            now,
            out: Vec::new(),
        }
    }

    /// A client whose session 5 is attached.
    fn attached() -> Self {
        Self::attached_as(ClientConfig::new(3))
    }

    fn attached_as(config: ClientConfig) -> Self {
        let mut bench = Self::new(config);
        bench.wake();
        bench.attach(SessionId(5));
        bench.out.clear();
        bench
    }

    fn input(&mut self, input: Input) {
        self.client.handle(self.now, input, &mut self.out);
    }

    /// Advances the clock to the client's deadline.
    fn wake(&mut self) {
        self.now = self.now.max(self.client.deadline());
        self.input(Input::Wake);
    }

    fn call(&mut self, id: u64, request: Request) {
        self.input(Input::Call { id, request });
    }

    /// Takes the requests that the client has sent since the last call.
    fn sent(&mut self) -> Vec<(u64, Request)> {
        let take = |output: &Output| match output {
            Output::Send { tag, request, .. } => Some((*tag, request.clone())),
            _ => None,
        };
        let sent = self.out.iter().filter_map(take).collect();
        self.out
            .retain(|output| !matches!(output, Output::Send { .. }));
        sent
    }

    fn events(&mut self) -> Vec<Event> {
        let take = |output: &Output| match output {
            Output::Event(event) => Some(event.clone()),
            _ => None,
        };
        let events = self.out.iter().filter_map(take).collect();
        self.out.clear();
        events
    }

    /// Answers a request.
    fn answer(&mut self, tag: u64, zxid: u64, result: Result<Response, Error>) {
        let link = self.client.link;
        let zxid = Index(zxid);
        let reply = Reply { zxid, result };
        self.input(Input::Reply { link, tag, reply });
    }

    fn attach(&mut self, session: SessionId) {
        let (tag, _) = self.sent().pop().expect("it asks to be attached");
        let connected = Response::Connected {
            session,
            password: [9; 16],
            timeout_ms: u32::try_from(TIMEOUT.as_ms()).expect("it is small"),
            read_only: false,
        };
        self.answer(tag, 10, Ok(connected));
    }

    /// Breaks the connection, and lets the client open the next one.
    fn reconnect(&mut self) {
        let link = self.client.link;
        self.input(Input::Ended { link, reason: None });
        while self.client.server().is_none() {
            self.wake();
        }
    }
}

fn read(kind: ReadKind, path: &str, watch: bool) -> Request {
    Request::Read(Read {
        kind,
        path: path.into(),
        watch,
    })
}

fn delete() -> Request {
    Request::Write(Op::Delete {
        path: "/a".into(),
        version: -1,
    })
}

fn once(number: u64, answered: u64, request: Request) -> Request {
    let change = match request {
        Request::Write(op) => Change::One(op),
        Request::Multi(ops) => Change::All(ops),
        other => panic!("{other:?}"),
    };
    Request::Once(Once {
        number,
        answered,
        change,
    })
}

/// A client that repeats no request.
fn forgetful() -> ClientConfig {
    ClientConfig {
        repeat: false,
        ..ClientConfig::new(3)
    }
}

fn done(id: u64, outcome: Outcome) -> Event {
    Event::Done { id, outcome }
}

#[test]
fn a_server_that_is_silent_for_half_the_timeout_is_left() {
    let mut bench = Bench::attached();
    let heard = bench.now;
    bench.wake();
    assert_eq!(bench.now, heard + Span(TIMEOUT.0 / 4));
    let sent = bench.sent();
    assert!(
        matches!(sent[..], [(_, Request::Ping)]),
        "a ping at a quarter: {sent:?}"
    );
    bench.wake();
    assert_eq!(bench.now, heard + Span(TIMEOUT.0 / 2));
    let close = Output::Close { link: 1 };
    assert_eq!(bench.out.first(), Some(&close), "the end at half");
    assert_eq!(bench.events(), vec![Event::Disconnected { reason: None }]);
}

#[test]
fn a_silent_server_is_not_the_next_one_even_if_it_is_preferred() {
    let mut bench = Bench::attached_as(ClientConfig {
        shuffle: false,
        ..ClientConfig::new(3)
    });
    while bench.client.link == 1 {
        bench.wake();
    }
    assert_eq!(bench.client.server(), Some(1));
    assert!(!bench.client.is_unsure());
}

#[test]
fn pings_that_are_answered_keep_the_session_sure() {
    let mut bench = Bench::attached();
    for _ in 0..10 {
        bench.wake();
        let (tag, request) = bench.sent().pop().expect("a ping");
        assert_eq!(request, Request::Ping);
        bench.answer(tag, 11, Ok(Response::Pong));
    }
    assert_eq!(bench.events(), vec![]);
}

#[test]
fn a_session_without_a_reply_for_two_thirds_of_its_timeout_is_unsure_until_it_is_attached_again() {
    let mut bench = Bench::attached();
    let sure_until = bench.now + Span(TIMEOUT.0 / 3 * 2);
    let session = SessionId(5);
    while !bench.events().contains(&Event::Suspended { session }) {
        assert!(bench.now <= sure_until, "it was never unsure");
        bench.wake();
    }
    assert_eq!(bench.now, sure_until);
    while bench.client.server().is_none() {
        bench.wake();
    }
    // `events` has taken the attach request away.
    bench.out.clear();
    let link = bench.client.link;
    bench.input(Input::Ended { link, reason: None });
    while bench.client.server().is_none() {
        bench.wake();
    }
    bench.attach(session);
    let events = bench.events();
    let server = bench.client.server().expect("it is attached");
    let connected = Event::Connected {
        server,
        session,
        resumed: true,
    };
    assert!(
        events.ends_with(&[connected, Event::Resumed { session }]),
        "{events:?}"
    );
}

#[test]
fn every_server_is_tried_before_one_is_tried_again() {
    let mut bench = Bench::new(ClientConfig::new(5));
    let mut seen = Vec::new();
    for _ in 0..10 {
        bench.wake();
        seen.push(bench.client.server().expect("it connects"));
        let (link, reason) = (bench.client.link, None);
        bench.input(Input::Ended { link, reason });
    }
    let (first, second) = seen.split_at(5);
    let mut sorted = first.to_vec();
    sorted.sort_unstable();
    assert_eq!(sorted, [0, 1, 2, 3, 4]);
    assert_eq!(first, second, "the order stays");
    let other = Client::new(ClientConfig::new(5), 8, bench.now);
    assert_ne!(
        other.order, bench.client.order,
        "another seed, another order"
    );
}

#[test]
fn pauses_grow_to_their_limit() {
    let config = ClientConfig::new(1);
    let mut bench = Bench::new(config);
    let mut longest = Span(0);
    for attempt in 0..200_u32 {
        bench.wake();
        let (link, reason) = (bench.client.link, None);
        bench.input(Input::Ended { link, reason });
        let pause = bench.client.deadline().since(bench.now);
        assert!(Span::from_ms(1) <= pause && pause <= config.pause_max);
        if attempt == 0 {
            assert!(pause <= config.pause.times(2));
        }
        longest = longest.max(pause);
    }
    assert!(config.pause.times(2) < longest, "they never grew");
}

#[test]
fn an_extended_operation_is_refused_without_being_sent() {
    let mut bench = Bench::attached();
    let (path, limit) = ("/a".into(), 1);
    bench.call(
        1,
        Request::Multi([Op::RemoveRecursive { path, limit }].into()),
    );
    assert_eq!(bench.sent(), []);
    let reply = Reply {
        zxid: bench.client.last_zxid,
        result: Err(Error::Unimplemented),
    };
    assert_eq!(bench.events(), [done(1, Outcome::Answered(reply))]);
}

#[test]
fn calls_wait_for_the_session_and_are_sent_in_order() {
    let mut bench = Bench::new(ClientConfig::new(1));
    bench.call(1, delete());
    bench.call(2, Request::Ping);
    bench.wake();
    assert_eq!(bench.client.calls(), 2);
    bench.attach(SessionId(5));
    let sent: Vec<Request> = bench
        .sent()
        .into_iter()
        .map(|(_, request)| request)
        .collect();
    assert_eq!(sent, [once(1, 0, delete()), Request::Ping]);
}

#[test]
fn open_requests_of_a_broken_connection_are_repeated_in_order() {
    let mut bench = Bench::attached();
    bench.call(1, delete());
    bench.call(2, delete());
    let tag = bench.sent()[0].0;
    bench.answer(tag, 11, Ok(Response::Deleted));
    bench.call(3, read(ReadKind::Exists, "/a", true));
    bench.call(4, delete());
    bench.reconnect();
    bench.call(5, delete());
    bench.attach(SessionId(5));
    let requests = |bench: &mut Bench| {
        let sent = bench.sent();
        sent.into_iter()
            .map(|(_, request)| request)
            .collect::<Vec<_>>()
    };
    let expected = [
        once(2, 1, delete()),
        read(ReadKind::Exists, "/a", true),
        once(3, 1, delete()),
        once(4, 1, delete()),
    ];
    assert_eq!(requests(&mut bench), expected);
    // The connection breaks again, and the session has expired: all outcomes are unknown but those
    // of unsent calls.
    bench.events();
    bench.reconnect();
    bench.call(6, delete());
    let (tag, _) = bench.sent().pop().expect("it asks to be attached");
    bench.events();
    bench.answer(tag, 12, Ok(Response::Expired));
    // A call that follows an unknown outcome comes before the event that reports the expiry.
    bench.call(7, delete());
    bench.wake();
    let session = SessionId(5);
    let expected = vec![
        done(2, Outcome::Unknown),
        done(3, Outcome::Unknown),
        done(4, Outcome::Unknown),
        done(5, Outcome::Unknown),
        done(6, Outcome::Unsent),
        done(7, Outcome::Unsent),
        Event::Expired { session },
    ];
    assert_eq!(bench.events(), expected);
}

/// Takes the requests that register persistent watches again.
fn rearmed(bench: &mut Bench) -> Vec<(u64, SetWatches)> {
    let had = |(tag, request)| match request {
        Request::SetWatches(had) => Some((tag, had)),
        _ => None,
    };
    bench.sent().into_iter().filter_map(had).collect()
}

fn add_watch(bench: &mut Bench, path: &str) -> u64 {
    bench.call(
        1,
        Request::AddWatch {
            path: path.into(),
            mode: WatchMode::Recursive,
            since: None,
        },
    );
    let (tag, _) = bench.sent().pop().expect("it is asked");
    tag
}

fn watching(bench: &mut Bench, path: &str, zxid: u64) {
    let tag = add_watch(bench, path);
    bench.answer(tag, zxid, Ok(Response::Watching { complete: true }));
    bench.out.clear();
}

fn created(path: &str, zxid: u64) -> WatchEvent {
    WatchEvent {
        kind: EventKind::NodeCreated,
        path: path.into(),
        zxid: Index(zxid),
    }
}

/// Gives the client these watch events, and returns the ones that it reports.
fn heard(bench: &mut Bench, events: &[WatchEvent]) -> Vec<WatchEvent> {
    let link = bench.client.link;
    for event in events.iter().cloned() {
        bench.input(Input::Watch { link, event });
    }
    let reported = bench.events().into_iter().filter_map(|event| match event {
        Event::Watch(event) => Some(event),
        _ => None,
    });
    reported.collect()
}

#[test]
fn a_persistent_watch_continues_where_it_was() {
    let mut bench = Bench::attached();
    // A watch may fire before the reply to its registration.
    let tag = add_watch(&mut bench, "/a");
    let early = [created("/a/0", 19)];
    assert_eq!(heard(&mut bench, &early), early);
    bench.answer(tag, 20, Ok(Response::Watching { complete: true }));
    let events = [created("/a/b", 25), created("/ab", 25)];
    assert_eq!(heard(&mut bench, &events), events[..1]);

    // Transaction 25 may have more events, so the server repeats all of them, and the client leaves
    // out the known ones. A connection that breaks before the watch is registered again changes
    // nothing.
    for _ in 0..2 {
        bench.reconnect();
        bench.attach(SessionId(5));
        let again = rearmed(&mut bench);
        assert_eq!(again.len(), 1);
        assert_eq!(again[0].1.zxid, Index(24));
        bench.out.clear();
        let again = [created("/a/b", 25)];
        assert_eq!(heard(&mut bench, &again), []);
    }
    let tag = bench.client.last_tag;
    let events = [created("/a/c", 25)];
    assert_eq!(heard(&mut bench, &events), events);
    bench.answer(tag, 32, Ok(Response::WatchesSet { complete: true }));
    assert_eq!(bench.events(), []);

    bench.reconnect();
    bench.attach(SessionId(5));
    let (tag, had) = rearmed(&mut bench).remove(0);
    assert_eq!(had.zxid, Index(32));
    assert_eq!(had.recursive, ["/a"]);
    bench.out.clear();
    bench.answer(tag, 99, Ok(Response::WatchesSet { complete: false }));
    let path = "/a".into();
    assert_eq!(bench.events(), [Event::Missed { path }]);
}

#[test]
fn equal_changes_in_one_transaction_are_reported_one_by_one() {
    let mut bench = Bench::attached();
    watching(&mut bench, "/a", 20);
    let events = [created("/a/b", 25), created("/a/b", 25)];
    assert_eq!(heard(&mut bench, &events), events);
}

#[test]
fn persistent_watches_are_registered_again_in_one_request() {
    let mut bench = Bench::attached();
    for path in ["/", "/a", "/b"] {
        watching(&mut bench, path, 20);
    }
    bench.reconnect();
    bench.attach(SessionId(5));
    let again = rearmed(&mut bench);
    assert_eq!(again.len(), 1, "so that each change is told once, in order");
    assert_eq!(again[0].1.recursive, ["/", "/a", "/b"]);
    bench.out.clear();
    // The connection breaks while the server sends the missed events.
    let events = [created("/a/b", 25), created("/b/c", 30)];
    assert_eq!(heard(&mut bench, &events), events);
    bench.reconnect();
    bench.attach(SessionId(5));
    let (tag, had) = rearmed(&mut bench).remove(0);
    assert_eq!(had.zxid, Index(29));
    bench.out.clear();
    let events = [created("/b/c", 30), created("/c", 31)];
    assert_eq!(heard(&mut bench, &events), events[1..]);
    bench.answer(tag, 31, Ok(Response::WatchesSet { complete: true }));
}

fn long_path(number: usize) -> String {
    format!("/{number:03}{}", "x".repeat(1_012))
}

/// A client with `count` watches of 1 KiB, after a reconnect to a server of this level.
fn with_long_watches(count: usize, level: u32) -> Bench {
    let mut bench = Bench::attached();
    for number in 0..count {
        watching(&mut bench, &long_path(number), 20);
    }
    reconnect_at(&mut bench, level);
    bench
}

fn reconnect_at(bench: &mut Bench, level: u32) {
    bench.reconnect();
    let link = bench.client.link;
    bench.input(Input::Level { link, level });
    bench.attach(SessionId(5));
}

#[test]
fn many_watches_are_restored_in_parts_with_one_replay() {
    let mut bench = with_long_watches(7, 6);
    let shape = |parts: &[(u64, SetWatches)]| {
        Vec::from_iter(parts.iter().map(|(_, had)| (had.zxid, had.recursive.len())))
    };
    let more = SetWatches::CONTINUED;
    let expected = [(more, 3), (more, 3), (more, 1), (Index(20), 0)];
    let parts = rearmed(&mut bench);
    assert_eq!(shape(&parts), expected);

    // The replies to parts prove nothing about events.
    let set = |complete| Ok(Response::WatchesSet { complete });
    bench.answer(parts[0].0, 41, set(true));
    reconnect_at(&mut bench, 6);
    let parts = rearmed(&mut bench);
    assert_eq!(shape(&parts), expected);

    bench.out.clear();
    bench.answer(parts[0].0, 41, set(true));
    bench.answer(parts[1].0, 41, Err(Error::QuotaExceeded));
    bench.answer(parts[2].0, 41, set(true));
    bench.answer(parts[3].0, 41, set(false));
    let missed = [3, 4, 5, 0, 1, 2, 6].map(|number| Event::Missed {
        path: long_path(number),
    });
    assert_eq!(bench.events(), missed);
}

#[test]
fn on_a_server_that_joins_no_parts_the_watches_beyond_the_first_report_an_overflow() {
    let mut bench = with_long_watches(129, 0);
    let sent = bench.sent();
    let [(first, Request::SetWatches(had)), (second, last)] = &sent[..] else {
        panic!("{} requests", sent.len());
    };
    assert_eq!((had.zxid, had.recursive.len()), (Index(20), 128));
    assert!(matches!(last, Request::AddWatch { since: None, .. }));
    bench.out.clear();
    bench.answer(*first, 41, Ok(Response::WatchesSet { complete: true }));
    bench.answer(*second, 41, Ok(Response::Watching { complete: true }));
    let path = long_path(128);
    assert_eq!(bench.events(), [Event::Missed { path }]);
}

#[test]
fn a_large_transaction_is_resumed_wherever_the_connection_breaks() {
    let mut bench = Bench::attached();
    watching(&mut bench, "/a", 20);
    let events = Vec::from_iter((0..30_000).map(|n| created(&format!("/a/{}", n % 20_000), 25)));
    let mut all = Vec::new();
    for end in [15_000, 10_000, 29_000, 30_000] {
        all.extend(heard(&mut bench, &events[..end]));
        bench.reconnect();
        bench.attach(SessionId(5));
        bench.out.clear();
    }
    assert!(all == events);
}

#[test]
fn a_resent_read_never_sees_a_later_write() {
    let get = |path| read(ReadKind::Data, path, false);
    for (request, is_changed) in [
        (get("/a"), true),
        (read(ReadKind::Children, "/", true), true),
        (get("/b"), false),
        (get("/a/b"), false),
    ] {
        let mut bench = Bench::attached();
        bench.call(1, request.clone());
        bench.call(2, delete());
        bench.call(3, request.clone());
        bench.reconnect();
        bench.attach(SessionId(5));
        for (tag, _) in bench.sent() {
            bench.answer(tag, 11, Err(Error::NoNode));
        }
        let unknown = Vec::from_iter(
            bench
                .outcomes()
                .iter()
                .map(|outcome| *outcome == Outcome::Unknown),
        );
        assert_eq!(unknown, [is_changed, false, false], "{request:?}");
    }
}

#[test]
fn the_lease_ends_before_a_close_is_sent() {
    let mut bench = Bench::attached();
    bench.call(1, Request::Ping);
    let (ping, _) = bench.sent()[0];
    bench.call(2, Request::Close);
    let session = SessionId(5);
    assert_eq!(bench.out[0], Output::Event(Event::Suspended { session }));
    assert_eq!(bench.sent().len(), 1);
    bench.answer(ping, 11, Ok(Response::Pong));
    assert!(bench.client.certain_until() <= bench.now);
    assert!(!bench.events().contains(&Event::Resumed { session }));
}

#[test]
fn a_persistent_watch_may_be_registered_twice() {
    let mut bench = Bench::attached();
    watching(&mut bench, "/a", 20);
    // The reply to the second registration is lost.
    add_watch(&mut bench, "/a");
    bench.reconnect();
    bench.attach(SessionId(5));
    let again = rearmed(&mut bench);
    assert_eq!(again.len(), 1);
    assert_eq!(again[0].1.zxid, Index(20));
    let events = [created("/a/b", 25)];
    assert_eq!(heard(&mut bench, &events), events);

    // A watch that the server refuses reports nothing.
    let tag = add_watch(&mut bench, "/b");
    let tags = [bench.client.last_tag - 2, bench.client.last_tag - 1];
    bench.answer(tags[0], 25, Ok(Response::WatchesSet { complete: true }));
    bench.answer(tags[1], 25, Ok(Response::Watching { complete: true }));
    bench.answer(tag, 25, Err(Error::BadArguments));
    assert_eq!(heard(&mut bench, &[created("/b/c", 26)]), []);
}

#[test]
fn a_request_that_cannot_be_repeated_is_unknown_at_once() {
    let mut bench = Bench::attached();
    bench.call(1, delete());
    bench.call(2, Request::Close);
    let (link, reason) = (bench.client.link, None);
    bench.input(Input::Ended { link, reason });
    let session = SessionId(5);
    let expected = vec![
        Event::Suspended { session },
        done(2, Outcome::Unknown),
        Event::Disconnected { reason: None },
    ];
    assert_eq!(bench.events(), expected);
}

#[test]
fn a_busy_server_knows_nothing_of_a_change_that_was_sent_before() {
    let mut bench = Bench::attached();
    bench.call(1, delete());
    bench.reconnect();
    bench.attach(SessionId(5));
    bench.call(2, delete());
    bench.out.clear();
    let last = bench.client.last_tag;
    bench.answer(last - 1, 11, Err(Error::ThrottledOp));
    bench.answer(last, 11, Err(Error::ThrottledOp));
    let refused = Outcome::Answered(Reply {
        zxid: Index(11),
        result: Err(Error::ThrottledOp),
    });
    let expected = vec![done(1, Outcome::Unknown), done(2, refused)];
    assert_eq!(bench.events(), expected);
}

#[test]
fn an_answer_that_does_not_come_leaves_the_outcome_unknown() {
    let mut bench = Bench::attached_as(forgetful());
    bench.call(1, delete());
    bench.call(2, read(ReadKind::Exists, "/a", false));
    let link = bench.client.link;
    let reason = Some(CloseReason::Leaderless);
    bench.input(Input::Ended { link, reason });
    let expected = vec![
        done(1, Outcome::Unknown),
        done(2, Outcome::Unknown),
        Event::Disconnected { reason },
    ];
    assert_eq!(bench.events(), expected);
    // Late arrivals on the old link are ignored.
    let (zxid, result) = (Index(11), Ok(Response::Deleted));
    let reply = Reply { zxid, result };
    bench.input(Input::Reply {
        link,
        tag: 2,
        reply,
    });
    assert_eq!(bench.events(), vec![]);
}

#[test]
fn an_answer_out_of_turn_ends_the_connection() {
    let mut bench = Bench::attached_as(forgetful());
    bench.call(1, delete());
    bench.call(2, delete());
    let tags: Vec<u64> = bench.sent().into_iter().map(|(tag, _)| tag).collect();
    bench.answer(tags[1], 11, Ok(Response::Deleted));
    assert_eq!(bench.out.first(), Some(&Output::Close { link: 1 }));
    let expected = vec![
        done(1, Outcome::Unknown),
        done(2, Outcome::Unknown),
        Event::Disconnected { reason: None },
    ];
    assert_eq!(bench.events(), expected);
}

#[test]
fn calls_that_wait_for_an_expired_session_are_never_sent() {
    let mut bench = Bench::attached();
    bench.reconnect();
    bench.call(1, delete());
    let (tag, request) = bench.sent().pop().expect("it asks to be attached");
    let Request::Connect(connect) = request else {
        panic!("{request:?}")
    };
    assert_eq!((connect.session, connect.password), (SessionId(5), [9; 16]));
    bench.out.clear();
    bench.answer(tag, 12, Ok(Response::Expired));
    bench.wake();
    let session = SessionId(5);
    let expected = vec![done(1, Outcome::Unsent), Event::Expired { session }];
    assert_eq!(bench.events(), expected);
    bench.reconnect();
    bench.attach(SessionId(13));
    let events = bench.events();
    let Some(Event::Connected {
        session: SessionId(13),
        resumed: false,
        ..
    }) = events.last()
    else {
        panic!("{events:?}")
    };
}

#[test]
fn a_closed_session_ends_the_client() {
    let mut bench = Bench::attached();
    bench.call(1, Request::Close);
    bench.call(2, Request::Ping);
    let (tag, _) = bench.sent()[0];
    bench.answer(tag, 11, Ok(Response::Closed));
    bench.call(3, Request::Ping);
    let (zxid, result) = (Index(11), Ok(Response::Closed));
    let session = SessionId(5);
    let expected = vec![
        Event::Suspended { session },
        done(1, Outcome::Answered(Reply { zxid, result })),
        done(2, Outcome::Unknown),
        Event::Closed { session },
        done(3, Outcome::Unsent),
    ];
    assert_eq!(bench.events(), expected);
    assert_eq!(bench.client.deadline(), Time::NEVER);
}

#[test]
fn authentications_are_repeated_on_each_connection() {
    let mut bench = Bench::attached();
    let auth = Request::Auth {
        scheme: "digest".into(),
        proof: "otter:raft".into(),
    };
    bench.call(1, auth.clone());
    let (tag, _) = bench.sent().pop().expect("it was sent");
    bench.answer(tag, 11, Ok(Response::Authenticated));
    bench.reconnect();
    bench.call(2, delete());
    bench.attach(SessionId(5));
    let sent: Vec<Request> = bench
        .sent()
        .into_iter()
        .map(|(_, request)| request)
        .collect();
    assert_eq!(
        sent,
        [auth, once(1, 0, delete())],
        "before anything that needs it"
    );
}
