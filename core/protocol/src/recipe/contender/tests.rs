//! The order of contenders.

use alloc::format;

use super::*;

fn parse(name: &str) -> Option<Contender> {
    Contender::parse(name, false)
}

#[test]
fn a_name_has_a_mark_and_ten_digits() {
    let number = |name| Some(parse(name)?.number);
    assert_eq!(number("x__lock__2147483647"), Some(i32::MAX));
    assert_eq!(number("x__lock__-2147483648"), Some(i32::MIN));
    for name in ["lock", "x__lock__7", "x__turn__0000000001"] {
        assert_eq!(number(name), None);
    }
    assert_eq!(Contender::parse("x__lock__0000000001", true), None);
}

#[test]
fn the_smallest_limit_up_to_a_contender_counts_and_readers_yield_to_writers_alone() {
    let (two, three) = ("__limit2__lock__", "__limit3__lock__");
    for (predecessors, own, in_the_way) in [
        (&[three, three][..], three, &[][..]),
        (&[three, three, three], three, &[0, 1, 2]),
        (&[three, three, three, three], three, &[0, 1, 2]),
        (&[two, three], three, &[0, 1]),
        (&[three, three], two, &[0, 1]),
        (&[three], WRITER, &[0]),
        (&[WRITER, three], three, &[0, 1]),
        (&[three, READER], three, &[0]),
        (&[FOREIGN], three, &[0]),
        (&[FOREIGN], WRITER, &[0]),
        (&[FOREIGN], READER, &[0]),
        (&[READER], WRITER, &[0]),
        (&[READER], READER, &[]),
        (&[WRITER, READER], READER, &[1]),
    ] {
        let contender = |mark: &str| parse(&format!("a{mark}0000000001")).unwrap();
        let before = Vec::from_iter(predecessors.iter().map(|mark| contender(mark)));
        assert_eq!(blockers(&contender(own), before.iter().rev()), in_the_way);
    }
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
