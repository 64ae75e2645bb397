//! How a producer batches its values, and what it does after a refusal.

use super::*;
use crate::request::Reply;

fn done(producer: &mut Producer, result: Result<Response, Error>) -> Out<ProducerEvent> {
    let (mut out, zxid) = (Out::default(), Index(0));
    producer.answered(&Outcome::Answered(Reply { zxid, result }), &mut out);
    out
}

fn created(name: &str) -> Result<Response, Error> {
    let path = format!("/q/entries/{name}");
    Ok(Response::Created { path, stat: None })
}

fn batch(count: usize, bytes: usize) -> (Producer, Out<ProducerEvent>) {
    let (mut producer, mut out) = (Producer::new("/q"), Out::default());
    let value = Bytes::from(alloc::vec![0; bytes]);
    producer.put_all((0..count).map(|_| (100, value.clone())), &mut out);
    (producer, out)
}

/// The number of values in each request.
fn sizes(out: &Out<ProducerEvent>) -> Vec<usize> {
    let ops = out.requests.iter().filter_map(Request::ops);
    ops.map(<[Op]>::len).collect()
}

#[test]
fn a_put_with_an_unknown_outcome_is_reported_and_not_repeated() {
    let mut producer = Producer::new("/q");
    producer.put(100, "job".into(), &mut Out::default());
    let out = done(&mut producer, Err(Error::OutcomeUnknown));
    assert_eq!(out.events, [ProducerEvent::Failed(Error::OutcomeUnknown)]);
    assert_eq!(out.requests, []);
}

#[test]
fn all_values_of_a_batch_share_an_unknown_outcome() {
    let (mut producer, out) = batch(3, 1);
    assert_eq!(sizes(&out), [3]);
    let out = done(&mut producer, Err(Error::OutcomeUnknown));
    assert_eq!(
        out.events,
        [const { ProducerEvent::Failed(Error::OutcomeUnknown) }; 3]
    );
    assert_eq!(out.requests, []);
}

#[test]
fn a_refused_batch_fails_only_the_values_that_do_not_fit() {
    let (mut producer, _) = batch(2, 1);
    let results = [Err(Error::Ok), Err(Error::QuotaExceeded)].into();
    let out = done(&mut producer, Ok(Response::Multi(results)));
    assert_eq!((sizes(&out), out.events), ([1].into(), Vec::new()));
    let stored = ProducerEvent::Stored { name: "a".into() };
    assert_eq!(done(&mut producer, created("a")).events, [stored]);
    let out = done(&mut producer, Err(Error::QuotaExceeded));
    assert_eq!(out.events, [ProducerEvent::Failed(Error::QuotaExceeded)]);
}

#[test]
fn batches_grow_only_as_far_as_the_servers_have_accepted_them() {
    let (mut producer, out) = batch(20, 10_000);
    assert_eq!(sizes(&out), [1]);
    assert_eq!(sizes(&done(&mut producer, created("a"))), [3]);
    let results = ["b", "c", "d"].map(created).into();
    let out = done(&mut producer, Ok(Response::Multi(results)));
    assert_eq!((sizes(&out), out.events.len()), ([9].into(), 3));
}
