//! A persistent watch outlives sessions and refusals, and ends with its last user.

use super::throttled::add_watch;
use super::*;
use crate::request::WatchKind;

const WATCHING: Result<Response, Error> = Ok(Response::Watching { complete: true });

fn overflow() -> Event {
    Event::Missed { path: "/q".into() }
}

fn removal() -> Request {
    let (path, kind) = ("/q".into(), WatchKind::Recursive);
    Request::RemoveWatches { path, kind }
}

#[test]
fn it_continues_in_the_next_session() {
    let mut bench = Bench::attached();
    watching(&mut bench, "/q", 20);
    bench.reconnect();
    bench.attach(SessionId(6));
    let (_, had) = rearmed(&mut bench).remove(0);
    assert_eq!((had.zxid, had.recursive), (Index(20), vec!["/q".into()]));
}

#[test]
fn a_refused_one_is_retried_and_reports_the_gap() {
    for reconnects in [false, true] {
        let mut bench = Bench::attached();
        watching(&mut bench, "/q", 20);
        bench.reconnect();
        bench.attach(SessionId(5));
        bench
            .out
            .retain(|output| !matches!(output, Output::Event(_)));
        bench.answer_next(Err(Error::ThrottledOp));
        assert_eq!(bench.events(), [overflow()]);
        bench.wake();
        assert_eq!(bench.answer_next(Err(Error::QuotaExceeded)), add_watch());
        if reconnects {
            bench.reconnect();
            bench.attach(SessionId(5));
            bench
                .out
                .retain(|output| !matches!(output, Output::Event(_)));
        } else {
            bench.wake();
        }
        assert_eq!(bench.answer_next(WATCHING), add_watch());
        assert_eq!(bench.events(), [overflow()]);
    }
}

#[test]
fn it_is_removed_only_if_the_application_does_not_use_it() {
    for is_shared in [false, true] {
        let mut bench = Bench::attached();
        bench.call_for_recipe(1, add_watch());
        bench.answer_next(WATCHING);
        bench.reconnect();
        if is_shared {
            bench.call(2, add_watch());
        }
        let request = bench
            .client
            .release_watch("/q".into(), WatchMode::Recursive);
        assert_eq!(request, (!is_shared).then(removal));
        assert_eq!(bench.client.hears(&created("/q/a", 30)), is_shared);
    }
}

#[test]
fn a_recipe_gets_back_what_the_application_removes() {
    let mut bench = Bench::attached();
    bench.call_for_recipe(1, add_watch());
    bench.answer_next(WATCHING);
    bench.call(2, removal());
    bench.answer_next(Ok(Response::WatchesRemoved));
    bench.out.clear();
    bench.wake();
    assert_eq!(bench.answer_next(WATCHING), add_watch());
    assert_eq!(bench.events(), [overflow()]);
}
