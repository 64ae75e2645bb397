//! The client repeats the throttled calls of recipes, and no others.

use super::*;
use crate::request::{CreateMode, WatchKind};

impl Bench {
    pub(super) fn call_for_recipe(&mut self, id: u64, request: Request) {
        self.client
            .call_for_recipe(self.now, id, request, &mut self.out);
    }

    /// Answers the only request in flight, and returns it.
    pub(super) fn answer_next(&mut self, result: Result<Response, Error>) -> Request {
        let [(tag, request)] = self.sent().try_into().expect("one request");
        self.answer(tag, 11, result);
        request
    }

    pub(super) fn outcomes(&mut self) -> Vec<Outcome> {
        let outcome = |event| match event {
            Event::Done { outcome, .. } => Some(outcome),
            _ => None,
        };
        self.events().into_iter().filter_map(outcome).collect()
    }
}

fn answered(result: Result<Response, Error>) -> Outcome {
    let zxid = Index(11);
    Outcome::Answered(Reply { zxid, result })
}

pub(super) fn add_watch() -> Request {
    Request::AddWatch {
        path: "/q".into(),
        mode: WatchMode::Recursive,
        since: None,
    }
}

#[test]
fn a_recipes_call_is_repeated_after_growing_pauses() {
    let mut bench = Bench::attached();
    bench.call_for_recipe(1, delete());
    for (number, most) in (1..).zip([50, 100, 200, 400, 800, 1_000, 1_000]) {
        let request = bench.answer_next(Err(Error::ThrottledOp));
        assert_eq!(request, once(number, number - 1, delete()));
        assert_eq!((bench.outcomes(), bench.client.calls()), (vec![], 1));
        let pause = bench.client.deadline().since(bench.now).as_ms();
        assert!((most / 2..=most).contains(&pause), "{pause} ms");
        bench.wake();
    }
    bench.answer_next(Ok(Response::Deleted));
    assert_eq!(bench.outcomes(), [answered(Ok(Response::Deleted))]);
}

#[test]
fn a_plain_call_gets_the_error() {
    let mut bench = Bench::attached();
    bench.call(1, delete());
    bench.answer_next(Err(Error::ThrottledOp));
    assert_eq!(bench.outcomes(), [answered(Err(Error::ThrottledOp))]);
}

#[test]
fn a_resent_request_is_repeated_only_if_that_is_harmless() {
    let create = Request::Write(Op::create("/a", None, CreateMode::PersistentSequential));
    for (request, error, outcomes) in [
        (create, Error::ThrottledOp, vec![Outcome::Unknown]),
        (
            read(ReadKind::Data, "/a", false),
            Error::ThrottledOp,
            vec![],
        ),
        (delete(), Error::ThrottledOp, vec![]),
        (delete(), Error::OutcomeUnknown, vec![]),
    ] {
        let mut bench = Bench::attached();
        bench.call_for_recipe(1, request);
        bench.reconnect();
        bench.attach(SessionId(5));
        bench.answer_next(Err(error));
        assert_eq!(bench.outcomes(), outcomes);
    }
}

#[test]
fn a_postponed_call_ends_with_its_session() {
    let mut bench = Bench::attached();
    bench.call_for_recipe(1, delete());
    bench.answer_next(Err(Error::ThrottledOp));
    bench.input(Input::Stop);
    assert_eq!(bench.outcomes(), [Outcome::Unsent]);
}

#[test]
fn a_repeated_removal_does_not_overtake_the_next_watch() {
    for is_refused_first in [true, false] {
        let mut bench = Bench::attached();
        let (path, kind) = ("/q".into(), WatchKind::Recursive);
        bench.call_for_recipe(1, Request::RemoveWatches { path, kind });
        if is_refused_first {
            bench.answer_next(Err(Error::ThrottledOp));
        }
        bench.call_for_recipe(2, add_watch());
        let [removal, addition] = bench.sent().try_into().expect("two requests");
        assert_eq!(addition.1, add_watch());
        bench.answer(removal.0, 11, Err(Error::ThrottledOp));
        assert_eq!(bench.client.calls(), 1);
    }
}

#[test]
fn a_recipes_persistent_watch_is_not_the_applications() {
    let event = WatchEvent {
        kind: EventKind::NodeCreated,
        path: "/q/a".into(),
        zxid: Index(12),
    };
    let watching = || Ok(Response::Watching { complete: true });
    let mut bench = Bench::attached();
    bench.call_for_recipe(1, add_watch());
    bench.answer_next(watching());
    assert!(!bench.client.is_for_application(&event));

    let mut once = Bench::attached();
    once.client.clone_from(&bench.client);
    once.call(2, read(ReadKind::Exists, "/q/a", true));
    once.answer_next(Err(Error::NoNode));
    assert!(once.client.is_for_application(&event));

    bench.call(2, add_watch());
    bench.answer_next(watching());
    assert!(bench.client.is_for_application(&event));
}

#[test]
fn a_recipes_ping_is_a_pause() {
    let mut bench = Bench::attached();
    bench.call_for_recipe(1, Request::Ping);
    assert_eq!(bench.sent(), []);
    bench.wake();
    assert_eq!(bench.answer_next(Ok(Response::Pong)), Request::Ping);
    assert_eq!(bench.outcomes(), [answered(Ok(Response::Pong))]);
}
