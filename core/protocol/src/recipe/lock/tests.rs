//! The order of contenders, and a wait that is turned into a try.

use super::*;

#[test]
fn a_wait_can_be_turned_into_a_try() {
    let place = OwnZnode {
        name: "own".into(),
        token: Index(2),
    };
    let looking = State::Looking(place.clone(), ["/l/first".into()].into());
    for state in [looking, State::Waiting(place)] {
        let mut lock = Lock::new("/l", Kind::Exclusive, 1, Bytes::new());
        (lock.wanted, lock.state) = (true, state);
        let mut out = Out::default();
        lock.try_acquire(&mut out);
        let (zxid, result) = (Index(3), Err(Error::NoNode));
        let gone = Outcome::Answered(crate::request::Reply { zxid, result });
        if matches!(lock.state, State::Looking(..)) {
            lock.answered(&gone, &mut out);
        }
        lock.answered(&gone, &mut out);
        assert_eq!(out.requests, [delete("/l/own".into())]);
        assert_eq!(out.events, [LockEvent::Released]);
    }
}

#[test]
fn numbers_are_read_and_compared_beyond_the_overflow_of_the_counter() {
    let name = "0123456789abcdef0123456789abcdef__lock__2147483647";
    let last = number(name, &["__lock__"]).expect("it has a number");
    let next = number("x__lock__-2147483648", &["__lock__"]).expect("it has a number");
    assert_eq!((last, next), (i32::MAX, i32::MIN));
    assert!(precedes(last, next) && !precedes(next, last));
    assert!(precedes(7, 8) && !precedes(8, 7) && !precedes(8, 8));
    assert_eq!(number("x__rlock__0000000001", &["__lock__"]), None);
    assert_eq!(number("lock", &["__lock__"]), None);
    assert_eq!(number("x__lock__7", &["__lock__"]), None);
}

#[test]
fn locks_of_other_libraries_exclude_all_kinds() {
    let go = "_c_5a0c4a7a2d9b4a0f8b1d3b0b3e5d7c11-lock-0000000003";
    for kind in [Kind::Exclusive, Kind::Write, Kind::Read] {
        assert_eq!(number(go, kind.yields_to()), Some(3), "{kind:?}");
    }
}

#[test]
fn the_smallest_limit_up_to_a_contender_counts() {
    let (two, three) = ("__limit2__lock__", "__limit3__lock__");
    for (predecessors, limit, in_the_way) in [
        (&[three, three][..], 3, 0),
        (&[three, three, three], 3, 3),
        (&[three, three, three, three], 3, 3),
        (&[two, three], 3, 2),
        (&[three, three], 2, 2),
        (&[three], 1, 1),
        (&["__lock__", three], 3, 2),
        (&[three, "__rlock__"], 3, 1),
        (&["-lock-"], 3, 1),
    ] {
        let numbered = predecessors.iter().zip(0..);
        let names = Vec::from_iter(numbered.map(|(mark, at)| format!("a{mark}{at:010}")));
        let nearest = Vec::from_iter(names.iter().rev().take(in_the_way));
        assert_eq!(
            blockers(&names, 9, Kind::Exclusive.yields_to(), limit),
            nearest
        );
    }
}

#[test]
fn readers_yield_to_writers_alone() {
    let (reader, writer) = ("a__rlock__0000000001", "b__lock__0000000002");
    assert_eq!(number(reader, Kind::Read.yields_to()), None);
    assert_eq!(number(writer, Kind::Read.yields_to()), Some(2));
    assert_eq!(number(reader, Kind::Write.yields_to()), Some(1));
    assert_eq!(number(reader, Kind::Exclusive.yields_to()), Some(1));
}

#[test]
fn contenders_are_listed_in_order_with_their_holders() {
    let listed = |names: &[&str]| {
        let names = Vec::from_iter(names.iter().map(|name| String::from(*name)));
        let marked = contenders(&names).into_iter().map(|name| {
            format!(
                "{}{}",
                &name[..1],
                if holds(&names, name) { "*" } else { "" }
            )
        });
        Vec::from_iter(marked).join(" ")
    };
    let wrapped = ["a__lock__-2147483648", "b__lock__2147483647", "config"];
    assert_eq!(listed(&wrapped), "b* a");
    let shared = [
        "a__rlock__0000000004",
        "b-lock-0000000003",
        "c__rlock__0000000002",
        "d__rlock__0000000001",
    ];
    assert_eq!(listed(&shared), "d* c* b a");
    let limited = ["a", "b", "c"].iter().zip(1..);
    let limited = Vec::from_iter(limited.map(|(id, n)| format!("{id}__limit2__lock__{n:010}")));
    assert_eq!(
        listed(&Vec::from_iter(limited.iter().map(String::as_str))),
        "a* b* c"
    );
}
