//! Watches as clients see them: which watch reports which change, the order of events and replies,
//! and the events after a reconnect.

mod limits;
mod restoring;

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use crate::base::id::{ConnId, Index};
use crate::internal::test_cluster::TestCluster;
use crate::node::tests::{Alone, Heard, op, read, write};
use crate::request::{
    Error, EventKind, List, ReadKind, Request, Response, SetWatches, WatchKind, WatchMode,
};

fn persistent(path: &str, mode: WatchMode) -> Request {
    let path = path.into();
    Request::AddWatch {
        path,
        mode,
        since: None,
    }
}

/// Registers a watch written as `data /a`, `exists /a`, `child /a`, `persistent /a`,
/// `recursive /a`.
fn watch(alone: &mut Alone, conn: ConnId, line: &str) {
    let (kind, path) = line.split_once(' ').unwrap();
    let request = match kind {
        "data" => read(ReadKind::Data, path, true),
        "exists" => read(ReadKind::Exists, path, true),
        "child" => read(ReadKind::Children, path, true),
        "persistent" => persistent(path, WatchMode::Persistent),
        "recursive" => persistent(path, WatchMode::Recursive),
        _ => panic!("{line}"),
    };
    let answer = alone.ask(conn, request);
    assert!(
        answer.is_ok() || kind == "exists" && answer == Err(Error::NoNode),
        "{line}"
    );
}

/// On a tree with /a and /a/b, one connection registers these watches. It gets the events `first`
/// for a change, and `again` when the change is made once more (after its opposite).
#[track_caller]
fn row(watches: &[&str], change: &str, first: &[&str]) {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    let (other, ..) = alone.open();
    for line in ["create /a", "create /a/b"] {
        alone.ask(other, write(line)).unwrap();
    }
    for line in watches {
        watch(&mut alone, conn, line);
    }
    alone.ask(other, write(change)).unwrap();
    let expected: Vec<String> = first
        .iter()
        .map(|line| alloc::format!("1 {line}"))
        .collect();
    assert_eq!(alone.events(), expected, "{watches:?} on {change}");
}

#[test]
fn events_of_create() {
    let create = "create /a/c";
    row(&["exists /a/c"], create, &["NodeCreated /a/c"]);
    row(&["child /a"], create, &["NodeChildrenChanged /a"]);
    row(&["data /a"], create, &[]);
    row(&["child /a/b"], create, &[]);
    row(
        &["exists /a/c", "child /a"],
        create,
        &["NodeCreated /a/c", "NodeChildrenChanged /a"],
    );
    row(&["persistent /a/c"], create, &["NodeCreated /a/c"]);
    row(&["persistent /a"], create, &["NodeChildrenChanged /a"]);
    for path in ["recursive /", "recursive /a", "recursive /a/c"] {
        row(&[path], create, &["NodeCreated /a/c"]);
    }
    row(&["recursive /a/b", "recursive /x"], create, &[]);
    row(
        &[
            "exists /a/c",
            "persistent /a/c",
            "recursive /a",
            "recursive /",
        ],
        create,
        &["NodeCreated /a/c"],
    );
}

#[test]
fn events_of_delete() {
    let delete = "delete /a/b";
    row(&["data /a/b"], delete, &["NodeDeleted /a/b"]);
    row(&["exists /a/b"], delete, &["NodeDeleted /a/b"]);
    row(&["child /a/b"], delete, &["NodeDeleted /a/b"]);
    row(&["data /a/b", "child /a/b"], delete, &["NodeDeleted /a/b"]);
    row(&["child /a"], delete, &["NodeChildrenChanged /a"]);
    row(&["data /a"], delete, &[]);
    row(&["persistent /a/b"], delete, &["NodeDeleted /a/b"]);
    row(&["recursive /"], delete, &["NodeDeleted /a/b"]);
    row(
        &["persistent /a/b", "child /a/b", "child /a", "recursive /a"],
        delete,
        &["NodeDeleted /a/b", "NodeChildrenChanged /a"],
    );
}

#[test]
fn events_of_set_data() {
    let set = "set /a/b x";
    row(&["data /a/b"], set, &["NodeDataChanged /a/b"]);
    row(&["exists /a/b"], set, &["NodeDataChanged /a/b"]);
    row(
        &["data /a/b", "exists /a/b"],
        set,
        &["NodeDataChanged /a/b"],
    );
    row(&["child /a/b", "child /a", "data /a"], set, &[]);
    row(&["persistent /a/b"], set, &["NodeDataChanged /a/b"]);
    row(&["persistent /a"], set, &[]);
    row(&["recursive /a"], set, &["NodeDataChanged /a/b"]);
    row(
        &["recursive /a/b", "data /a/b"],
        set,
        &["NodeDataChanged /a/b"],
    );
}

#[test]
fn persistent_watches_stay_and_one_shot_ones_go() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    watch(&mut alone, conn, "persistent /a");
    watch(&mut alone, conn, "recursive /a");
    watch(&mut alone, conn, "exists /a");
    for line in [
        "create /a",
        "set /a x",
        "create /a/b",
        "delete /a/b",
        "delete /a",
        "create /a",
    ] {
        alone.ask(conn, write(line)).unwrap();
    }
    assert_eq!(
        alone.events(),
        [
            "1 NodeCreated /a",
            "1 NodeDataChanged /a",
            "1 NodeCreated /a/b",
            "1 NodeChildrenChanged /a",
            "1 NodeDeleted /a/b",
            "1 NodeChildrenChanged /a",
            "1 NodeDeleted /a",
            "1 NodeCreated /a",
        ]
    );
    assert_eq!(alone.node().view().watches().len(), 2);
}

/// The event has the path of the changed znode, not that of the watch (ClickHouse#115475).
#[test]
fn trap_6_recursive_watches_name_what_changed() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    watch(&mut alone, conn, "recursive /");
    for line in ["create /a", "create /a/b", "create /a/b/c", "set /a/b/c 1"] {
        alone.ask(conn, write(line)).unwrap();
    }
    let paths = [
        "Created /a",
        "Created /a/b",
        "Created /a/b/c",
        "DataChanged /a/b/c",
    ];
    assert_eq!(
        alone.events(),
        paths.map(|text| alloc::format!("1 Node{text}"))
    );
}

/// An event goes out before the first reply that shows the change, and never before the reply to
/// the read that registered its watch.
#[test]
fn trap_7_events_and_answers_keep_their_order() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    alone.ask(conn, write("create /a")).unwrap();
    alone.heard.clear();
    let requests = [
        read(ReadKind::Data, "/a", true),
        write("set /a 1"),
        read(ReadKind::Data, "/a", true),
        write("set /a 2"),
    ];
    let inputs = requests
        .into_iter()
        .zip(101..)
        .map(|(request, tag)| crate::node::NodeInput::client(conn, tag, request));
    alone.step(inputs.collect());
    let order: Vec<String> = alone
        .heard
        .iter()
        .map(|heard| match heard {
            Heard::Answer(_, tag, _) => alloc::format!("{tag}"),
            Heard::Event(_, event) => alloc::format!("{:?}", event.kind),
            Heard::Bye(..) => "bye".into(),
            Heard::Ready(..) => "ready".into(),
        })
        .collect();
    assert_eq!(
        order,
        [
            "101",
            "NodeDataChanged",
            "102",
            "103",
            "NodeDataChanged",
            "104"
        ]
    );
}

/// A multi that fails fires no watch. One that succeeds fires for each operation, but each one-shot
/// watch only once.
#[test]
fn trap_8_watches_and_multi() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    alone.ask(conn, write("create /a")).unwrap();
    watch(&mut alone, conn, "data /a");
    watch(&mut alone, conn, "child /a");
    let multi = |lines: &[&str]| Request::Multi(lines.iter().map(|line| op(line)).collect());
    let failing = multi(&["set /a 1", "create /a/b", "delete /none"]);
    alone.ask(conn, failing).unwrap();
    assert_eq!(alone.events(), Vec::<String>::new());
    let working = multi(&["create /a/b", "set /a 1", "set /a 2", "create /a/c"]);
    alone.send(conn, working);
    assert!(matches!(alone.heard.last(), Some(Heard::Answer(..))));
    let zxid = alone.zxid();
    for heard in &alone.heard {
        assert!(!matches!(heard, Heard::Event(_, event) if event.zxid != zxid));
    }
    assert_eq!(
        alone.events(),
        ["1 NodeChildrenChanged /a", "1 NodeDataChanged /a"]
    );
}

#[test]
fn a_session_that_ends_fires_for_each_of_its_ephemerals() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    let (silent, ..) = alone.open();
    alone.ask(silent, write("create -e /e1")).unwrap();
    alone.ask(silent, write("create -e /e2")).unwrap();
    watch(&mut alone, conn, "data /e1");
    watch(&mut alone, conn, "data /e2");
    watch(&mut alone, conn, "child /");
    alone.gone(silent);
    for _ in 0..14 {
        alone.pass(1_000);
        alone.ask(conn, Request::Ping).unwrap();
    }
    assert_eq!(
        alone.events(),
        [
            "1 NodeDeleted /e1",
            "1 NodeChildrenChanged /",
            "1 NodeDeleted /e2"
        ]
    );
}

/// A connection that is gone leaves no watch (RaftKeeper#376).
#[test]
fn trap_14_watches_go_with_their_connection() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    for line in ["exists /a", "child /", "persistent /a", "recursive /a"] {
        watch(&mut alone, conn, line);
    }
    assert_eq!(alone.node().view().watches().len(), 4);
    alone.gone(conn);
    assert!(alone.node().view().watches().is_empty());
}

#[test]
fn a_failing_read_leaves_no_watch_except_exists() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    for kind in [ReadKind::Data, ReadKind::Children] {
        assert_eq!(alone.ask(conn, read(kind, "/no", true)), Err(Error::NoNode));
        assert!(alone.node().view().watches().is_empty());
    }
    watch(&mut alone, conn, "exists /no");
    assert_eq!(alone.node().view().watches().len(), 1);
}

/// Watches are checked and removed by their type (ZOOKEEPER-4471, ZOOKEEPER-4472).
#[test]
fn check_and_remove_watches_by_type() {
    use WatchKind::{Any, Children, Data, Persistent, Recursive};
    let lines = ["exists /a", "child /a", "persistent /a", "recursive /a"];
    for (kind, of) in [(Data, 0), (Children, 1), (Persistent, 2), (Recursive, 3)] {
        for (at, line) in lines.iter().enumerate() {
            let mut alone = Alone::new();
            let (conn, ..) = alone.open();
            let (other, ..) = alone.open();
            alone.ask(conn, write("create /a")).unwrap();
            watch(&mut alone, conn, line);
            watch(&mut alone, other, line);
            let path = || String::from("/a");
            let found = if at == of {
                Ok(Response::WatchesFound)
            } else {
                Err(Error::NoWatcher)
            };
            let check = Request::CheckWatches { path: path(), kind };
            assert_eq!(alone.ask(conn, check), found, "{kind:?} {line}");
            let removed = if at == of {
                Ok(Response::WatchesRemoved)
            } else {
                Err(Error::NoWatcher)
            };
            let remove = Request::RemoveWatches { path: path(), kind };
            assert_eq!(alone.ask(conn, remove), removed, "{kind:?} {line}");
            let left = 2 - usize::from(at == of);
            assert_eq!(alone.node().view().watches().len(), left);
            let any = Request::RemoveWatches {
                path: path(),
                kind: Any,
            };
            assert_eq!(alone.ask(conn, any).is_ok(), at != of);
            // Watches of other connections stay.
            assert_eq!(alone.node().view().watches().len(), 1);
        }
    }
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    let empty = Request::CheckWatches {
        path: String::new(),
        kind: Any,
    };
    assert_eq!(alone.ask(conn, empty), Err(Error::BadArguments));
}

#[test]
fn many_reads_succeed_or_fail_alone_and_leave_no_watch() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    alone.ask(conn, write("create /a")).unwrap();
    let one = |kind, path: &str| crate::request::Read {
        kind,
        path: path.into(),
        watch: true,
    };
    let reads = vec![
        one(ReadKind::Data, "/a"),
        one(ReadKind::Data, "/no"),
        one(ReadKind::Children, "/"),
    ];
    let Ok(Response::Multi(results)) = alone.ask(conn, Request::MultiRead(reads)) else {
        panic!("no results")
    };
    assert!(matches!(results[0], Ok(Response::Data { .. })));
    assert_eq!(results[1], Err(Error::NoNode));
    assert!(matches!(results[2], Ok(Response::Children { .. })));
    assert!(alone.node().view().watches().is_empty());
}

/// `getEphemerals` compares its prefix as a string, and lists ephemeral znodes of the client's own
/// session only.
#[test]
fn ephemerals_by_prefix() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    let (other, ..) = alone.open();
    alone.ask(other, write("create -e /ax")).unwrap();
    for line in [
        "create /d",
        "create -e /ab",
        "create -e /d/e",
        "create -e /abc",
    ] {
        alone.ask(conn, write(line)).unwrap();
    }
    for (prefix, expected) in [
        ("", &["/ab", "/abc", "/d/e"][..]),
        ("/", &["/ab", "/abc", "/d/e"]),
        (" ", &["/ab", "/abc", "/d/e"]),
        ("/a", &["/ab", "/abc"]),
        ("/abc", &["/abc"]),
        ("/d/", &["/d/e"]),
        ("d", &[]),
    ] {
        let paths = expected.iter().map(|path| String::from(*path)).collect();
        let answer = alone.ask(conn, read(ReadKind::Ephemerals, prefix, false));
        assert_eq!(answer, Ok(Response::Paths(paths)), "{prefix:?}");
    }
}

/// `getAllChildrenNumber` counts the descendants at any depth.
#[test]
fn all_children_number() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    for line in [
        "create /a",
        "create /a/b",
        "create /a/b/c",
        "create /a/d",
        "create /aa",
        "create /aa/x",
    ] {
        alone.ask(conn, write(line)).unwrap();
    }
    for (path, expected) in [
        ("/", 9),
        ("/a", 3),
        ("/a/b", 1),
        ("/a/b/c", 0),
        ("/aa", 1),
        ("/zookeeper", 2),
    ] {
        let answer = alone.ask(conn, read(ReadKind::Descendants, path, false));
        assert_eq!(answer, Ok(Response::Count(expected)), "{path}");
    }
    let answer = alone.ask(conn, read(ReadKind::Descendants, "/no", false));
    assert_eq!(answer, Err(Error::NoNode));
}

/// Event kinds are ZooKeeper's numbers.
#[test]
fn numbers_of_events() {
    use EventKind::{NodeChildrenChanged, NodeCreated, NodeDataChanged, NodeDeleted};
    let all = [
        NodeCreated,
        NodeDeleted,
        NodeDataChanged,
        NodeChildrenChanged,
    ];
    assert_eq!(all.map(|kind| kind as i32), [1, 2, 3, 4]);
}

/// The events after a request that resumes watches. `complete` is the expected reply.
fn resumed(alone: &mut Alone, conn: ConnId, request: Request, complete: bool) -> Vec<String> {
    alone.heard.clear();
    alone.send(conn, request);
    let Some(Heard::Answer(_, _, reply)) = alone.heard.last() else {
        panic!("the answer is not the last")
    };
    match &reply.result {
        Ok(Response::Watching { complete: all }) => assert_eq!(*all, complete),
        other => assert_eq!(*other, Ok(Response::WatchesSet { complete: true })),
    }
    alone.events()
}

/// A watch that resumes from a zxid gets each event after it once.
#[test]
fn watches_resume_from_a_zxid() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    alone.ask(conn, write("create /a")).unwrap();
    let since = alone.zxid();
    for line in [
        "set /a 1",
        "create /a/b",
        "set /a/b 2",
        "create /ab",
        "delete /a/b",
    ] {
        alone.ask(conn, write(line)).unwrap();
    }
    let resume = |path: &str, mode, since| Request::AddWatch {
        path: path.into(),
        mode,
        since: Some(since),
    };
    let below = [
        "1 NodeDataChanged /a",
        "1 NodeCreated /a/b",
        "1 NodeDataChanged /a/b",
        "1 NodeDeleted /a/b",
    ];
    let events = resumed(
        &mut alone,
        conn,
        resume("/a", WatchMode::Recursive, since),
        true,
    );
    assert_eq!(events, below);
    let events = resumed(
        &mut alone,
        conn,
        resume("/a", WatchMode::Persistent, since),
        true,
    );
    let own = [
        "1 NodeDataChanged /a",
        "1 NodeChildrenChanged /a",
        "1 NodeChildrenChanged /a",
    ];
    assert_eq!(events, own);
    let now = alone.zxid();
    let events = resumed(
        &mut alone,
        conn,
        resume("/", WatchMode::Recursive, now),
        true,
    );
    assert_eq!(events, Vec::<String>::new());
    let ahead = resume("/a", WatchMode::Persistent, Index(now.0 + 1));
    assert_eq!(alone.ask(conn, ahead), Err(Error::BadArguments));
    // `setWatches` of a ZooKeeper client sends each change once, even if two watches hear it.
    alone.gone(conn);
    let (conn, ..) = alone.open();
    let had = SetWatches {
        zxid: since,
        persistent: vec!["/a/b".into()],
        recursive: vec!["/a".into()],
        ..SetWatches::default()
    };
    let events = resumed(&mut alone, conn, Request::SetWatches(had), true);
    assert_eq!(events, below.map(|text| text.replacen('1', "2", 1)));
}

/// Beyond the history the reply says that events are missing, and the watch is registered anyway.
#[test]
fn a_watch_that_resumes_too_late_learns_that_events_are_missing() {
    let mut alone = Alone::with(|config| config.watch_history_bytes = 2_000);
    let (conn, ..) = alone.open();
    let since = alone.zxid();
    alone.ask(conn, write("create /a")).unwrap();
    for _ in 0..600 {
        alone.ask(conn, write("set /a 1")).unwrap();
    }
    let late = Request::AddWatch {
        path: "/a".into(),
        mode: WatchMode::Persistent,
        since: Some(since),
    };
    assert_eq!(resumed(&mut alone, conn, late, false), Vec::<String>::new());
    alone.ask(conn, write("set /a 2")).unwrap();
    assert_eq!(alone.events(), ["1 NodeDataChanged /a"]);
}

/// One page of a list: the names, and whether more pages follow.
fn page(alone: &mut Alone, conn: ConnId, list: List) -> (Vec<String>, bool) {
    match alone.ask(conn, Request::List(list.clone())) {
        Ok(Response::Page { znodes, stat, more }) => {
            assert_ne!(stat.num_children, 0);
            assert!(znodes.iter().all(|child| child.data.is_some() == list.data));
            (znodes.into_iter().map(|child| child.name).collect(), more)
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn children_in_pages() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    alone.ask(conn, write("create /p")).unwrap();
    for name in ["a1", "a2", "b1", "b2", "b3", "c"] {
        alone
            .ask(conn, write(&alloc::format!("create /p/{name}")))
            .unwrap();
    }
    let list = |after: &str, prefix: &str, limit| List {
        path: "/p".into(),
        after: after.into(),
        prefix: prefix.into(),
        limit,
        data: limit == 2,
        latest: limit == 3,
    };
    let mut check = |after, prefix, limit, names: &[&str], more| {
        let expected = (names.iter().map(|name| String::from(*name)).collect(), more);
        assert_eq!(page(&mut alone, conn, list(after, prefix, limit)), expected);
    };
    check("", "", 100, &["a1", "a2", "b1", "b2", "b3", "c"], false);
    check("", "", 2, &["a1", "a2"], true);
    check("a2", "", 3, &["b1", "b2", "b3"], true);
    check("b3", "", 3, &["c"], false);
    check("a3", "", 1, &["b1"], true);
    check("", "b", 2, &["b1", "b2"], true);
    check("b2", "b", 2, &["b3"], false);
    check("a1", "b", 3, &["b1", "b2", "b3"], false);
    check("c", "b", 3, &[], false);
    check("", "", 0, &[], true);
    let nowhere = List {
        path: "/no".into(),
        ..List::default()
    };
    assert_eq!(alone.ask(conn, Request::List(nowhere)), Err(Error::NoNode));
}

#[test]
fn a_page_ends_where_an_answer_would_be_too_long() {
    let mut alone = Alone::with(|config| config.request_bytes = 1_000);
    let (conn, ..) = alone.open();
    alone.ask(conn, write("create /p")).unwrap();
    for at in 0..30 {
        alone
            .ask(conn, write(&alloc::format!("create /p/{at:02}")))
            .unwrap();
    }
    let (mut all, mut pages, mut after) = (Vec::new(), 0, String::new());
    loop {
        let list = List {
            path: "/p".into(),
            after,
            limit: u32::MAX,
            ..List::default()
        };
        let (names, more) = page(&mut alone, conn, list);
        all.extend(names);
        pages += 1;
        after = all.last().cloned().unwrap_or_default();
        if !more {
            break;
        }
    }
    assert_eq!((all.len(), pages), (30, 3));
}

#[test]
fn the_data_of_children_counts_towards_the_length_of_a_page() {
    let mut alone = Alone::with(|config| config.request_bytes = 1_000);
    let (conn, ..) = alone.open();
    alone.ask(conn, write("create /p")).unwrap();
    for name in ["aa", "bb", "cc", "dd", "ee"] {
        let set = alloc::format!("set /p/{name} {}", "x".repeat(300));
        let create = alloc::format!("create /p/{name}");
        let multi = Request::Multi(vec![op(&create), op(&set)]);
        alone.ask(conn, multi).unwrap();
    }
    let list = List {
        path: "/p".into(),
        limit: u32::MAX,
        data: true,
        ..List::default()
    };
    assert_eq!(page(&mut alone, conn, list).0, ["aa", "bb", "cc"]);
}

#[test]
fn restored_watches_obey_the_limit() {
    let mut alone = Alone::with(|config| config.watches_per_connection = 3);
    let (conn, ..) = alone.open();
    watch(&mut alone, conn, "exists /a");
    let mut restore = |exist: &[&str], recursive: &[&str]| {
        let paths = |paths: &[&str]| paths.iter().map(|&path| path.into()).collect();
        let had = SetWatches {
            exist: paths(exist),
            recursive: paths(recursive),
            ..SetWatches::default()
        };
        let refusal = alone.ask(conn, Request::SetWatches(had)).err();
        (refusal, alone.node().view().watches().len())
    };
    let refused = Some(Error::QuotaExceeded);
    assert_eq!(restore(&["/b", "/c"], &["/d"]), (refused, 1));
    // A watch counts once, however often it is named.
    assert_eq!(restore(&["/a", "/b", "/b"], &["/d"]), (None, 3));
    assert_eq!(restore(&["/c"], &[]), (refused, 3));
}
