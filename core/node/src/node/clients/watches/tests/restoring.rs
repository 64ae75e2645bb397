//! `setWatches`: every kind of watch on `/a` against every change that its client has missed.
//!
//! The expected events are those of ZooKeeper 3.9.5's `DataTree.setWatches` and `triggerWatch`.

use alloc::format;

use super::*;
use crate::node::NodeInput;
use crate::request::{Acl, NodeRequest, Op};

/// What the client has seen of an existing znode. The last write sets `czxid`, `mzxid`, `pzxid` or
/// none of them to the client's zxid, so each field is tried at its boundary.
const EXISTING: [&str; 4] = [
    "create /x; create /a + create /a/c",
    "create /a; create /a/c; set /a 1",
    "create /a; set /a 1; create /a/c",
    "create /a; set /a 1; create /a/c; create /x",
];
const MISSING: [&str; 2] = ["create /x", "create /a; delete /a"];

/// The missed writes, and then the events for five watches, as [`letter`] writes them.
///
/// A data, an exists and a child watch either fire or are registered again. A persistent and a
/// recursive watch get what they would have got while connected.
type Row = (&'static str, [&'static str; 3], [&'static str; 2]);

#[rustfmt::skip]
const CHANGES_OF_EXISTING: [Row; 13] = [
    ("",                                  ["",  "+", ""],  ["",        ""]),
    ("create /ab",                        ["",  "+", ""],  ["",        ""]),
    ("setacl /a",                         ["",  "+", ""],  ["",        ""]),
    ("set /a 2",                          ["!", "+", ""],  ["!",       "!"]),
    ("set /a/c 2",                        ["",  "+", ""],  ["",        "!/c"]),
    ("create /a/c/g",                     ["",  "+", ""],  ["",        "+/c/g"]),
    ("create /a/d",                       ["",  "+", "~"], ["~",       "+/d"]),
    ("delete /a/c",                       ["",  "+", "~"], ["~",       "-/c"]),
    ("create /a/d; delete /a/d",          ["",  "+", "~"], ["~ ~",     "+/d -/d"]),
    ("set /a 2; create /a/d",             ["!", "+", "~"], ["! ~",     "! +/d"]),
    ("create /a/d; set /a 2",             ["!", "+", "~"], ["~ !",     "+/d !"]),
    ("delete /a/c; delete /a",            ["-", "",  "-"], ["~ -",     "-/c -"]),
    ("delete /a/c; delete /a; create /a", ["!", "+", "~"], ["~ - +",   "-/c - +"]),
];

#[rustfmt::skip]
const CHANGES_OF_MISSING: [Row; 5] = [
    ("",                                  ["-", "",  "-"], ["",        ""]),
    ("create /a",                         ["!", "+", "~"], ["+",       "+"]),
    ("create /a; set /a 2",               ["!", "+", "~"], ["+ !",     "+ !"]),
    ("create /a; create /a/d",            ["!", "+", "~"], ["+ ~",     "+ +/d"]),
    ("create /a; delete /a",              ["-", "",  "-"], ["+ -",     "+ -"]),
];

type Paths = fn(&mut SetWatches) -> &mut Vec<String>;

const ONE_SHOT: [(Paths, WatchKind); 3] = [
    (|had| &mut had.data, WatchKind::Data),
    (|had| &mut had.exist, WatchKind::Data),
    (|had| &mut had.child, WatchKind::Children),
];
const PERSISTENT: [(Paths, WatchKind); 2] = [
    (|had| &mut had.persistent, WatchKind::Persistent),
    (|had| &mut had.recursive, WatchKind::Recursive),
];

const fn letter(kind: EventKind) -> char {
    match kind {
        EventKind::NodeCreated => '+',
        EventKind::NodeDeleted => '-',
        EventKind::NodeDataChanged => '!',
        EventKind::NodeChildrenChanged => '~',
    }
}

/// A node that has applied the writes that a client has seen, and those that it has missed.
struct Reconnect {
    alone: Alone,
    seen: Index,
    case: String,
}

impl Reconnect {
    fn new(seen: &str, missed: &str, history_bytes: u64) -> Self {
        let mut alone = Alone::with(|config| config.watch_history_bytes = history_bytes);
        let (conn, ..) = alone.open();
        let mut run = |lines: &str| {
            for line in lines.split_terminator("; ") {
                let request = match line.strip_prefix("setacl ") {
                    Some(path) => Request::Write(Op::SetAcl {
                        path: path.into(),
                        acl: vec![Acl::open()],
                        version: -1,
                    }),
                    None => Request::Multi(line.split(" + ").map(op).collect()),
                };
                if let Response::Multi(results) = alone.ask(conn, request).unwrap() {
                    assert!(results.iter().all(Result::is_ok), "{line}");
                }
            }
            alone.zxid()
        };
        let case = format!("seen `{seen}`, missed `{missed}`");
        let seen = run(seen);
        run(missed);
        Self { alone, seen, case }
    }

    /// Restores one watch on a new connection. Returns its events, whether it is registered, and
    /// whether the reply promises that no event is missing.
    fn restore(&mut self, watch: (Paths, WatchKind), is_zookeeper: bool) -> (String, bool, bool) {
        let (alone, (paths, kind)) = (&mut self.alone, watch);
        let (conn, ..) = alone.open();
        if is_zookeeper {
            alone.step(vec![NodeInput::ZooKeeperClient(conn)]);
        }
        let mut had = SetWatches {
            zxid: self.seen,
            ..SetWatches::default()
        };
        paths(&mut had).push("/a".into());
        alone.send(conn, Request::SetWatches(had));
        let Some(Heard::Answer(_, _, reply)) = alone.heard.pop() else {
            panic!("the reply must follow the events")
        };
        let Ok(Response::WatchesSet { complete }) = reply.result else {
            panic!("{reply:?}")
        };
        let text = |heard| match heard {
            Heard::Event(to, event) if to == conn => {
                // Only an event from the history has a zxid.
                let is_replayed = complete && !ONE_SHOT.iter().any(|(_, own)| *own == kind);
                assert_eq!(event.zxid != Index(0), is_replayed);
                let below = event.path.strip_prefix("/a").unwrap();
                format!("{}{below}", letter(event.kind))
            }
            other => panic!("{other:?}"),
        };
        let events = Vec::from_iter(alone.heard.drain(..).map(text)).join(" ");
        let view = alone.node().view();
        let watches = Vec::from_iter(view.watches().of(conn));
        assert!(watches.is_empty() || watches == [("/a", kind)]);
        (events, !watches.is_empty(), complete)
    }
}

fn for_each_case(mut check: impl FnMut(&mut Reconnect, &Row)) {
    for (pasts, rows) in [
        (&EXISTING[..], &CHANGES_OF_EXISTING[..]),
        (&MISSING, &CHANGES_OF_MISSING),
    ] {
        for seen in pasts {
            for row in rows {
                check(&mut Reconnect::new(seen, row.0, 1 << 20), row);
            }
        }
    }
}

#[test]
fn a_one_shot_watch_fires_or_is_registered_again() {
    for_each_case(|reconnect, (_, expected, _)| {
        for (column, (watch, event)) in ONE_SHOT.into_iter().zip(expected).enumerate() {
            for is_zookeeper in [true, false] {
                let restored = reconnect.restore(watch, is_zookeeper);
                let expected = (String::from(*event), event.is_empty(), true);
                assert_eq!(restored, expected, "{}, column {column}", reconnect.case);
            }
        }
    });
}

/// ZooKeeper only registers these watches again. The replay is for our own clients.
#[test]
fn a_persistent_watch_is_registered_again_and_replayed_except_to_zookeepers_clients() {
    for_each_case(|reconnect, (_, _, expected)| {
        for (watch, events) in PERSISTENT.into_iter().zip(expected) {
            let restored = [true, false].map(|is_zookeeper| reconnect.restore(watch, is_zookeeper));
            let expected = [(String::new(), true, false), ((*events).into(), true, true)];
            assert_eq!(restored, expected, "{}, {:?}", reconnect.case, watch.1);
        }
    });
}

#[test]
fn without_a_history_a_persistent_watch_gets_what_the_stat_proves() {
    let check = |pasts: &[&str], missed, expected: [&str; 2]| {
        for seen in pasts {
            let mut reconnect = Reconnect::new(seen, missed, 0);
            for (watch, events) in PERSISTENT.into_iter().zip(expected) {
                let restored = reconnect.restore(watch, false);
                let expected = (events.into(), true, false);
                assert_eq!(restored, expected, "{}, {:?}", reconnect.case, watch.1);
            }
        }
    };
    check(&EXISTING, "set /a/c 2", ["", ""]);
    check(&EXISTING, "set /a 2", ["!", "!"]);
    check(&EXISTING, "create /a/d", ["~", ""]);
    check(&EXISTING, "create /a/d; set /a 2", ["! ~", "!"]);
    check(&EXISTING, "delete /a/c; delete /a", ["", ""]);
    check(&EXISTING, "delete /a/c; delete /a; create /a", ["+", "+"]);
    check(&MISSING, "create /a; set /a 2", ["+", "+"]);
    check(&MISSING, "create /a; create /a/d", ["+ ~", "+"]);
}

#[test]
fn a_watch_resumes_after_the_last_event_seen_of_a_transaction() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    let multi = Request::Multi(["create /a", "set /a 1", "delete /a"].map(op).into());
    alone.ask(conn, multi).unwrap();
    let zxid = alone.zxid();
    let mut resume = |zxid, seen| {
        let request = Request::SetWatches(SetWatches {
            zxid,
            recursive: vec!["/a".into()],
            ..SetWatches::default()
        });
        let result = TestCluster::ask(&mut alone, 0, conn, NodeRequest::Resume { request, seen });
        alone.pass(0);
        result.map(|_| alone.events().join(", "))
    };
    // The second change of the transaction is that of the parent's children.
    let rest = "1 NodeDataChanged /a, 1 NodeDeleted /a";
    assert_eq!(resume(zxid, 1), Ok(rest.into()));
    assert_eq!(resume(zxid, 3), Ok("1 NodeDeleted /a".into()));
    assert_eq!(resume(zxid.next(), 1), Err(Error::BadArguments));
    // ZooKeeper accepts any zxid.
    let ahead = SetWatches {
        zxid: zxid.next(),
        ..SetWatches::default()
    };
    assert!(alone.ask(conn, Request::SetWatches(ahead)).is_ok());
}

#[test]
fn the_last_part_replays_the_events_of_all_parts_once_and_in_order() {
    let mut alone = Alone::new();
    let ((writer, ..), (conn, ..)) = (alone.open(), alone.open());
    let seen = alone.zxid();
    let write = |alone: &mut Alone, line: &str| {
        let request = Request::Multi(line.split(" + ").map(op).collect());
        alone.ask(writer, request).unwrap();
    };
    let restore = |alone: &mut Alone, zxid, paths: &[&str]| {
        let had = SetWatches {
            zxid,
            recursive: Vec::from_iter(paths.iter().map(|path| String::from(*path))),
            ..SetWatches::default()
        };
        let result = alone.ask(conn, Request::SetWatches(had));
        assert_eq!(result, Ok(Response::WatchesSet { complete: true }));
    };
    let paths = |alone: &mut Alone| {
        let events = alone.events();
        let paths = events.iter().filter_map(|event| event.rsplit(' ').next());
        Vec::from_iter(paths.map(String::from))
    };
    let long = format!("/a/{}", "x".repeat(300));

    write(&mut alone, "create /b + create /a + create /a/c");
    restore(&mut alone, SetWatches::CONTINUED, &["/a"]);
    // A long path takes the slow way to its watchers.
    write(&mut alone, &format!("set /a 1 + create {long}"));
    restore(&mut alone, SetWatches::CONTINUED, &["/a/c", "/b"]);
    write(&mut alone, "set /b 1");
    assert_eq!(paths(&mut alone), [""; 0]);

    restore(&mut alone, seen, &[]);
    write(&mut alone, "set /a/c 1");
    let expected = ["/b", "/a", "/a/c", "/a", &long, "/b", "/a/c"];
    assert_eq!(paths(&mut alone), expected);
}
