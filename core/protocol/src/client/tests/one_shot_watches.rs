//! A one-shot watch is restored on the next connection, and reports what it missed.

use super::*;

fn stat(mzxid: u64, pzxid: u64) -> Stat {
    Stat {
        mzxid: Index(mzxid),
        pzxid: Index(pzxid),
        ..Stat::default()
    }
}

/// Registers a one-shot watch with a read that returns `shown`, breaks the connection, and returns
/// `later` when the client registers the watch again. Returns the reported events, and whether the
/// watch reports one more event afterwards.
fn missed(
    kind: ReadKind,
    shown: Result<Response, Error>,
    later: Result<Response, Error>,
) -> (Vec<(EventKind, Index)>, bool) {
    let mut bench = Bench::attached();
    bench.call(1, read(kind, "/a", true));
    let (tag, _) = bench.sent().pop().expect("it was sent");
    bench.answer(tag, 11, shown);
    bench.reconnect();
    bench.attach(SessionId(5));
    bench
        .out
        .retain(|output| matches!(output, Output::Send { .. }));
    let again = bench.sent();
    let [(tag, Request::Read(ref left))] = again[..] else {
        panic!("{again:?}")
    };
    assert!(left.watch && left.path == "/a");
    bench.answer(tag, 30, later);
    let take = |event: Event| match event {
        Event::Watch(WatchEvent { kind, zxid, .. }) => (kind, zxid),
        other => panic!("{other:?}"),
    };
    let events = bench.events().into_iter().map(take).collect();
    let link = bench.client.link;
    let event = WatchEvent {
        kind: EventKind::NodeDeleted,
        path: "/a".into(),
        zxid: Index(31),
    };
    bench.input(Input::Watch { link, event });
    (events, !bench.events().is_empty())
}

#[test]
fn one_shot_watches_are_registered_again_and_report_what_they_missed() {
    let there = |mzxid, pzxid| Ok(Response::Stat(stat(mzxid, pzxid)));
    let listed = |pzxid| {
        Ok(Response::Children {
            names: Vec::<String>::new(),
            stat: stat(3, pzxid),
        })
    };
    let absent = || Err(Error::NoNode);
    let (exists, children) = (ReadKind::Exists, ReadKind::Children);
    let nothing = |missed| assert_eq!(missed, (vec![], true));
    let one = |missed, kind, zxid| assert_eq!(missed, (vec![(kind, Index(zxid))], false));
    nothing(missed(exists, there(3, 3), there(3, 20)));
    nothing(missed(exists, absent(), absent()));
    nothing(missed(children, listed(3), listed(3)));
    let (created, deleted) = (EventKind::NodeCreated, EventKind::NodeDeleted);
    one(missed(exists, absent(), there(20, 20)), created, 20);
    one(missed(exists, there(3, 3), absent()), deleted, 30);
    one(missed(children, listed(3), absent()), deleted, 30);
    let data = EventKind::NodeDataChanged;
    one(missed(exists, there(3, 3), there(20, 3)), data, 20);
    let listing = EventKind::NodeChildrenChanged;
    one(missed(children, listed(3), listed(20)), listing, 20);
}

/// A client that waits for `/a` to appear, and whose new server has refused to restore that watch.
fn with_refused_watch(error: Error) -> Bench {
    let mut bench = Bench::attached();
    bench.call(1, read(ReadKind::Exists, "/a", true));
    bench.answer(bench.client.last_tag, 10, Err(Error::NoNode));
    bench.reconnect();
    bench.attach(SessionId(5));
    bench.answer(bench.client.last_tag, 10, Err(error));
    bench.out.clear();
    bench
}

fn modified_at(zxid: u64) -> Result<Response, Error> {
    Ok(Response::Stat(Stat {
        mzxid: Index(zxid),
        ..Stat::default()
    }))
}

#[test]
fn a_refused_one_shot_watch_is_retried_until_it_is_restored() {
    for error in [Error::ThrottledOp, Error::QuotaExceeded, Error::NoAuth] {
        let mut bench = with_refused_watch(error);
        for result in [Err(error), modified_at(12)] {
            assert_eq!(bench.client.deadline(), bench.now + Span::from_ms(1_000));
            bench.wake();
            let tag = bench.client.last_tag;
            assert_eq!(bench.sent(), [(tag, read(ReadKind::Exists, "/a", true))]);
            bench.answer(tag, 12, result);
        }
        assert_eq!(bench.events(), [Event::Watch(created("/a", 12))]);
        bench.wake();
        assert_eq!(bench.sent()[0].1, Request::Ping);
    }
}

#[test]
fn a_new_watch_does_not_hide_what_a_refused_one_has_missed() {
    let mut bench = with_refused_watch(Error::ThrottledOp);
    bench.call(2, read(ReadKind::Exists, "/a", true));
    bench.answer(bench.client.last_tag, 12, modified_at(12));
    assert_eq!(bench.events()[0], Event::Watch(created("/a", 12)));
    assert_eq!(bench.client.watches().count(), 1);
}
