//! A wait that is turned into a try, and back.

use super::*;
use crate::request::Reply;

fn blocked(waits: bool) -> (Lock, Outcome) {
    let place = OwnZnode {
        name: "own".into(),
        token: Index(2),
    };
    let mut lock = Lock::new("/l", Kind::Exclusive, 1, Bytes::new());
    (lock.wanted, lock.state) = (true, State::Listing(place, waits));
    let (zxid, result) = (Index(3), Ok(Response::Watching { complete: true }));
    (lock, Outcome::Answered(Reply { zxid, result }))
}

#[test]
fn a_wait_can_be_turned_into_a_try() {
    for is_answered in [false, true] {
        let ((mut lock, reply), mut out) = (blocked(true), Out::default());
        if is_answered {
            lock.answered(&reply, &mut out);
        }
        lock.try_acquire(&mut out);
        if !is_answered {
            lock.answered(&reply, &mut out);
        }
        let (zxid, result) = (Index(3), Err(Error::NoNode));
        lock.answered(&Outcome::Answered(Reply { zxid, result }), &mut out);
        assert_eq!(out.requests, [delete("/l/own".into())]);
        assert_eq!(out.events, [LockEvent::Released]);
    }
}

#[test]
fn a_try_can_be_turned_into_a_wait() {
    let ((mut lock, reply), mut out) = (blocked(false), Out::default());
    lock.acquire(&mut out);
    lock.answered(&reply, &mut out);
    assert_eq!(lock.contender(), Some(("/l/own".into(), true)));
}
