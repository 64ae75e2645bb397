//! Every operation on `/p/z`, with each single permission on that znode and on its parent.
//!
//! The expected results are those of ZooKeeper 3.9.5's `PrepRequestProcessor`,
//! `FinalRequestProcessor` and `NIOServerCnxn`. Those of the extensions come from the manual.

use super::*;
use crate::request::{
    Batch, Change, Condition, List, NodeRequest, Once, Op, Query, Subject, WatchMode,
};
use crate::service::acl;

/// The permissions that a znode is given in turn.
const SINGLE: [&str; 6] = ["", "c", "d", "r", "w", "a"];

/// The letters of the permissions that suffice on the parent, and on the znode.
type Needs = [&'static str; 2];
/// No permission is needed.
const ANY: &str = "*";

fn set_acl(path: &str, letters: &str) -> Op {
    // Another user has all permissions, which must not count.
    let acl = acl::parse(&format!("sasl:other:cdrwa,world:anyone:{letters}"));
    Op::SetAcl {
        path: path.into(),
        acl: acl.unwrap(),
        version: -1,
    }
}

/// The first error of a result, also inside a multi.
fn error_of(result: Result<Response, Error>) -> Option<Error> {
    match result {
        Ok(Response::Multi(results)) => results.into_iter().find_map(error_of),
        result => result.err(),
    }
}

#[track_caller]
fn check_with(needs: Needs, is_allowed: impl FnMut(&mut Alone, ConnId, ConnId) -> bool) {
    let suffices = |(needs, has): (&str, &str)| {
        needs == ANY || has.chars().any(|letter| needs.contains(letter))
    };
    check_where(
        |granted| needs.into_iter().zip(granted).all(suffices),
        is_allowed,
    );
}

/// Tries all 36 pairs of permissions on a new tree each. `is_allowed` gets a client without any
/// login, and one that is the superuser.
#[track_caller]
fn check_where(
    suffices: impl Fn([&str; 2]) -> bool,
    mut is_allowed: impl FnMut(&mut Alone, ConnId, ConnId) -> bool,
) {
    let mut alone = Alone::with(|config| config.super_digest = Some(digest_id("super:secret")));
    let [client, superuser] = [(); 2].map(|()| alone.open().0);
    let (scheme, proof) = ("digest".into(), "super:secret".into());
    let login = Request::Auth { scheme, proof };
    alone.ask(superuser, login).unwrap();
    for granted in SINGLE
        .iter()
        .flat_map(|parent| SINGLE.map(|own| [*parent, own]))
    {
        let (path, limit) = ("/p".into(), 10);
        let mut reset = vec![Op::RemoveRecursive { path, limit }];
        let acls = [set_acl("/p", granted[0]), set_acl("/p/z", granted[1])];
        let tree = [op("create /p"), op("create /p/z")].into_iter().chain(acls);
        reset.extend(tree);
        let reset = NodeRequest::from(Request::Multi(reset));
        assert!(succeeds(&mut alone, superuser, reset));
        alone.heard.clear();
        let allowed = is_allowed(&mut alone, client, superuser);
        assert_eq!(allowed, suffices(granted), "with {granted:?}");
    }
}

/// Whether a request succeeds. It may only fail for lack of permission.
fn succeeds(alone: &mut Alone, conn: ConnId, request: NodeRequest) -> bool {
    let error = error_of(TestCluster::ask(alone, 0, conn, request));
    // This moves the events to `heard`.
    alone.pass(0);
    assert!(matches!(error, None | Some(Error::NoAuth)), "{error:?}");
    error.is_none()
}

#[track_caller]
fn check(request: impl Into<NodeRequest>, needs: Needs) {
    let request = request.into();
    check_with(needs, |alone, client, _| {
        succeeds(alone, client, request.clone())
    });
}

/// Each form of a write takes another path through the state machine.
#[track_caller]
fn check_write(op: Op, needs: Needs) {
    check(Request::Write(op.clone()), needs);
    check(Request::Multi(vec![op.clone()]), needs);
    let mut number = 0;
    check_with(needs, |alone, client, _| {
        number += 1;
        let once = Once {
            number,
            answered: number - 1,
            change: Change::One(op.clone()),
        };
        succeeds(alone, client, Request::Once(once).into())
    });
}

#[test]
fn of_writes() {
    check_write(op("create /p/z/new"), [ANY, "c"]);
    for flag in ["-e", "-s", "-c", "-t 1000"] {
        check(write(&format!("create {flag} /p/z/new")), [ANY, "c"]);
    }
    check_write(op("delete /p/z"), ["d", ANY]);
    check_write(op("set /p/z x"), [ANY, "w"]);
    check_write(set_acl("/p/z", "r"), [ANY, "a"]);
    check_write(op("check /p/z 0"), [ANY, "r"]);
}

#[test]
fn of_reads() {
    for (kind, needs) in [
        (ReadKind::Exists, "r"),
        (ReadKind::Data, "r"),
        (ReadKind::Children, "r"),
        (ReadKind::Descendants, "r"),
        (ReadKind::Acl, "ra"),
        (ReadKind::Ephemerals, ANY),
    ] {
        check(read(kind, "/p/z", false), [ANY, needs]);
        check(Request::Latest(Read::new(kind, "/p/z")), [ANY, needs]);
    }
    for kind in [ReadKind::Data, ReadKind::Children] {
        check(
            Request::MultiRead(vec![Read::new(kind, "/p/z")]),
            [ANY, "r"],
        );
    }
    let path = "/p/z".into();
    check(Request::Sync { path }, [ANY, ANY]);
}

/// A server answers most reads without a step.
#[test]
fn of_reads_between_steps() {
    check_with([ANY, "r"], |alone, client, _| {
        alone
            .node()
            .data_at(alone.node().view().now(), client, "/p/z")
            .unwrap()
            .result
            .is_ok()
    });
    check_with([ANY, "r"], |alone, client, _| {
        let read = Read::new(ReadKind::Children, "/p/z");
        alone.node().listing_at(alone.now, client, &read).is_some()
    });
    check_with([ANY, "r"], |alone, client, _| {
        let exists = read(ReadKind::Exists, "/p/z", false);
        matches!(alone.node().read_at(alone.node().view().now(), client, &exists), ReadNow::Now(reply) if reply.result.is_ok())
    });
}

/// The ways in which a change becomes an event.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Delivery {
    AtOnce,
    /// After thousands of other changes, so that it is made as the connection drains.
    InBurst,
    Replayed,
}

/// Whether the client hears of a change.
fn hears(
    alone: &mut Alone,
    (client, superuser): (ConnId, ConnId),
    (change, event): (&str, &str),
    delivery: Delivery,
) -> bool {
    let since = Some(alone.zxid());
    let watch = |alone: &mut Alone| {
        for mode in [WatchMode::Persistent, WatchMode::Recursive] {
            let path = "/p".into();
            alone
                .ask(client, Request::AddWatch { path, mode, since })
                .unwrap();
        }
    };
    watch(alone);
    let others = if delivery == Delivery::InBurst {
        1_500
    } else {
        0
    };
    let mut ops = vec![op("set /p x"); others];
    ops.push(op(change));
    assert!(succeeds(alone, superuser, Request::Multi(ops).into()));
    if delivery == Delivery::Replayed {
        alone.heard.clear();
        watch(alone);
    }
    alone.pass(10);
    alone.events().contains(&event.into())
}

/// Anyone may add a persistent watch, but each event needs the permission on its own path.
#[test]
fn of_events() {
    for (change, event, needs) in [
        ("set /p/z x", "1 NodeDataChanged /p/z", [ANY, "r"]),
        ("delete /p/z", "1 NodeChildrenChanged /p", ["r", ANY]),
        ("create /p/z/new", "1 NodeCreated /p/z/new", [ANY, ANY]),
    ] {
        for delivery in [Delivery::AtOnce, Delivery::InBurst, Delivery::Replayed] {
            check_with(needs, |alone, client, superuser| {
                hears(alone, (client, superuser), (change, event), delivery)
            });
        }
    }
}

/// Our own protocols also report it to those who may list the parent.
#[test]
fn of_the_event_of_a_deletion() {
    let deletion = ("delete /p/z", "1 NodeDeleted /p/z");
    for delivery in [Delivery::AtOnce, Delivery::InBurst, Delivery::Replayed] {
        check_where(
            |granted| granted.contains(&"r"),
            |alone, client, superuser| hears(alone, (client, superuser), deletion, delivery),
        );
    }
    for delivery in [Delivery::AtOnce, Delivery::InBurst] {
        check_with([ANY, "r"], |alone, client, superuser| {
            alone.step(vec![NodeInput::ZooKeeperClient(client)]);
            hears(alone, (client, superuser), deletion, delivery)
        });
    }
}

#[test]
fn of_conditions() {
    check_write(
        Op::require("/p/z", Condition::MayDeleteChildren),
        [ANY, "d"],
    );
    // Either shows the Stat.
    check_where(
        |granted| granted.contains(&"r"),
        |alone, client, _| {
            let czxid = Condition::Czxid(alone.zxid());
            succeeds(
                alone,
                client,
                Request::Multi(vec![Op::require("/p/z", czxid)]).into(),
            )
        },
    );
}

#[test]
fn of_clickhouse_keepers_extensions() {
    let one = |operation| NodeRequest::from(Request::Write(operation));
    let create = Op::CreateIfNotExists {
        path: "/p/z".into(),
        data: None,
        acl: vec![Acl::open()],
        mode: CreateMode::Persistent,
        stat: false,
    };
    check(one(create), ["c", ANY]);
    let (path, limit) = ("/p/z".into(), 1);
    check(one(Op::RemoveRecursive { path, limit }), ["d", "d"]);
    let (path, limit) = ("/p".into(), 2);
    check(one(Op::RemoveRecursive { path, limit }), ["d", "d"]);
    // As for `check`. Keeper itself needs the permission on the parent instead.
    let (path, version) = ("/p/z".into(), 7);
    check(one(Op::CheckNotExists { path, version }), [ANY, "r"]);
    for (ephemeral, needs) in [(false, ["r", "r"]), (true, ["r", ANY])] {
        let list = Query::FilteredList {
            path: "/p".into(),
            watch: false,
            ephemeral,
        };
        check(NodeRequest::Read(Batch::One(list)), needs);
    }
}

#[test]
fn of_our_own_extensions() {
    let explain = |path: &str| Request::Explain(Subject::Znode(path.into()));
    check(explain("/p/z"), [ANY, "r"]);
    check(explain("/p/gone/too"), ["r", ANY]);
    let list = Request::List(List {
        path: "/p".into(),
        limit: 1,
        data: true,
        ..List::default()
    });
    check(list.clone(), ["r", ANY]);
    check_with(["r", "r"], |alone, client, _| {
        let page = alone.ask(client, list.clone());
        matches!(page, Ok(Response::Page { znodes, .. }) if znodes[0].data.is_some())
    });
}
