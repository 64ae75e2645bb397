//! Below feature level 7, a recipe's conditions become reads just before its write.

use super::*;
use crate::request::{Acl, CONDITIONS_LEVEL, Condition, CreateMode};

fn at_level(level: u32) -> Bench {
    let mut bench = Bench::attached();
    let link = bench.client.link;
    bench.input(Input::Level { link, level });
    bench
}

fn guarded() -> Request {
    Op::delete("/a", -1).only_if(Condition::Mzxid(Index(7)))
}

/// The error of the call that has ended.
fn error(bench: &mut Bench) -> Error {
    match &bench.outcomes()[..] {
        [Outcome::Answered(reply)] => reply
            .result
            .clone()
            .and_then(Response::into_last)
            .unwrap_err(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn from_level_7_the_server_checks_a_condition() {
    let mut bench = at_level(CONDITIONS_LEVEL);
    bench.call_for_recipe(1, guarded());
    assert_eq!(
        bench.answer_next(Ok(Response::Deleted)),
        once(1, 0, guarded())
    );
}

#[test]
fn a_callers_own_condition_is_never_approximated() {
    let mut bench = Bench::attached();
    bench.call(1, guarded());
    assert_eq!(
        (bench.sent(), error(&mut bench)),
        (vec![], Error::Unimplemented)
    );

    let mut bench = at_level(CONDITIONS_LEVEL - 1);
    bench.call(1, guarded());
    assert_eq!(
        bench.answer_next(Err(Error::Unimplemented)),
        once(1, 0, guarded())
    );
}

#[test]
fn a_fresh_read_turns_an_mzxid_into_a_version_or_ends_the_call() {
    let stat = |mzxid| {
        Ok(Response::Stat(Stat {
            mzxid: Index(mzxid),
            version: 3,
            ..Stat::default()
        }))
    };
    let mut bench = Bench::attached();
    bench.call_for_recipe(1, guarded());
    // A later call keeps its place.
    bench.call(2, delete());
    assert_eq!(
        bench.answer_next(stat(7)),
        Request::Latest(Read::new(ReadKind::Exists, "/a"))
    );
    let check = Op::Check {
        path: "/a".into(),
        version: 3,
    };
    let rewritten = Request::Multi(vec![check, Op::delete("/a", -1)]);
    let sent = Vec::from_iter(bench.sent().into_iter().map(|(_, request)| request));
    assert_eq!(sent, [once(1, 0, rewritten), once(2, 0, delete())]);

    for (found, expected) in [
        (stat(8), Error::BadVersion),
        (Err(Error::NoNode), Error::NoNode),
    ] {
        let mut bench = Bench::attached();
        bench.call_for_recipe(1, guarded());
        bench.answer_next(found);
        assert_eq!((bench.sent(), error(&mut bench)), (vec![], expected));
    }
}

#[test]
fn an_acl_is_copied_unless_its_hashes_are_masked() {
    let create = |acl| {
        let (path, mode) = ("/b".into(), CreateMode::Persistent);
        Request::Multi(vec![Op::Create {
            path,
            data: None,
            acl,
            mode,
            stat: false,
        }])
    };
    for (id, is_copied) in [("ann:hash=", true), ("ann:x", false)] {
        let (perms, scheme, id) = (Acl::READ, "digest".into(), id.into());
        let (acl, stat) = (vec![Acl { perms, scheme, id }], Stat::default());
        let mut bench = Bench::attached();
        bench.call_for_recipe(1, create(Acl::copied_from("/a")));
        bench.answer_next(Ok(Response::Acl {
            acl: acl.clone(),
            stat,
        }));
        if is_copied {
            assert_eq!(
                bench.answer_next(Ok(Response::Checked)),
                once(1, 0, create(acl))
            );
        } else {
            assert_eq!(
                (bench.sent(), error(&mut bench)),
                (vec![], Error::InvalidAcl)
            );
        }
    }
}

#[test]
fn the_permission_to_delete_is_tried_on_a_missing_child() {
    let guarded = Op::delete("/a", -1).only_if(Condition::MayDeleteChildren);
    let mut bench = Bench::attached();
    bench.call_for_recipe(1, guarded.clone());
    bench.answer_next(Err(Error::NoAuth));
    assert_eq!((bench.sent(), error(&mut bench)), (vec![], Error::NoAuth));
    bench.call_for_recipe(2, guarded);
    bench.answer_next(Err(Error::NoNode));
    assert_eq!(bench.sent().len(), 1);
}
