//! Short requests and single events that cause much work.

use super::*;
use crate::request::{Subject, WatchMode};
use crate::service::quota::{Limits, lookup};

#[test]
fn auth_entries_are_measured_as_they_would_be_stored() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    let (scheme, proof) = ("digest".into(), format!("{:u<4000}:secret", "").into());
    alone.ask(conn, Request::Auth { scheme, proof }).unwrap();
    alone.ask(conn, write("create /a")).unwrap();
    let set_acl = |entries: u32| Op::SetAcl {
        path: "/a".into(),
        acl: Vec::from_iter((0..entries).map(|number| Acl {
            perms: Acl::ALL,
            scheme: "auth".into(),
            id: format!("{number}"),
        })),
        version: -1,
    };
    let before = alone.zxid();
    for request in [
        Request::Write(set_acl(20_000)),
        Request::Multi(vec![set_acl(10); 2_000]),
    ] {
        assert_eq!(alone.ask(conn, request), Err(Error::InvalidAcl));
    }
    assert_eq!(alone.zxid(), before);
    alone.ask(conn, Request::Write(set_acl(100))).unwrap();
}

#[test]
fn no_quota_makes_an_ordinary_transaction_too_much_work() {
    for (subtree, parent) in [("/elsewhere", "/a"), ("/a", "/a"), ("/a/b/c/d", "/a/b/c/d")] {
        let mut alone = Alone::new();
        let (conn, ..) = alone.open();
        let limits = Limits {
            soft: (Some(5), None),
            ..Limits::default()
        };
        let (parents, ops) = lookup::change(subtree, None, &limits);
        let paths = ["/elsewhere", "/a", "/a/b", "/a/b/c", "/a/b/c/d"].map(String::from);
        let creates = paths
            .iter()
            .chain(&parents)
            .map(|path| op(&format!("create {path}")));
        let children = (0..18_000).map(|number| op(&format!("create {parent}/{number}")));
        for ops in [creates.chain(ops).collect(), children.collect()] {
            let result = TestCluster::ask(&mut alone, 0, conn, Request::Multi(ops));
            result.and_then(Response::into_last).unwrap();
        }
    }
}

#[test]
fn a_path_far_deeper_than_any_znode_is_explained() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    alone.ask(conn, write("create /a")).unwrap();
    let path = "/a".repeat(2_000_000);
    alone
        .ask(conn, Request::Explain(Subject::Znode(path)))
        .unwrap();
}

#[test]
fn sessions_with_many_ephemerals_expire_in_several_entries() {
    let mut alone = Alone::new();
    for client in 0..100 {
        let (conn, ..) = alone.open();
        let creates = (0..8).map(|number| op(&format!("create -e /{client}-{number}")));
        alone.ask(conn, Request::Multi(creates.collect())).unwrap();
    }
    let before = alone.zxid();
    alone.pass(30_000);
    assert_eq!(alone.node().replica.machine.session_count(), 0);
    // Eight sessions fill an entry.
    assert!((13..20).contains(&(alone.zxid().0 - before.0)));
}

#[test]
fn a_step_stops_applying_once_it_has_made_many_events() {
    let mut alone = Alone::new();
    let conns = Vec::from_iter((0..200).map(|_| alone.open().0));
    for conn in &conns {
        let paths = (0..200).map(|number| format!("/{number}"));
        let watches = crate::request::SetWatches {
            zxid: alone.zxid(),
            exist: paths.collect(),
            ..Default::default()
        };
        alone.ask(*conn, Request::SetWatches(watches)).unwrap();
    }
    let create = |tag| NodeInput::client(conns[0], tag, write(&format!("create /{tag}")));
    let mut inputs = Vec::from_iter((0..200).map(create));
    let mut counts = Vec::new();
    for _ in 0..40 {
        let outputs = alone.handle(mem::take(&mut inputs));
        let events = outputs
            .iter()
            .filter(|output| matches!(output, NodeOutput::Notify { .. }));
        counts.push(events.count());
        inputs.extend(outputs.iter().filter_map(|output| match output {
            NodeOutput::Write { id, .. } => Some(NodeInput::Written(*id)),
            _ => None,
        }));
    }
    assert_eq!(counts.iter().sum::<usize>(), 40_000);
    assert!(counts.iter().all(|count| *count <= 16_200), "{counts:?}");
}

/// Connections that watch everything recursively, and `/0` to `/999` once.
fn watchers(alone: &mut Alone, count: usize) -> Vec<ConnId> {
    let conns = Vec::from_iter((0..count).map(|_| alone.open().0));
    for conn in &conns {
        let watches = crate::request::SetWatches {
            zxid: alone.zxid(),
            exist: (0..1_000).map(|number| format!("/{number}")).collect(),
            recursive: vec!["/".into()],
            ..Default::default()
        };
        alone.ask(*conn, Request::SetWatches(watches)).unwrap();
    }
    conns
}

fn creates(prefix: &str) -> Request {
    Request::Multi(
        (0..2_000)
            .map(|number| op(&format!("create /{prefix}{number}")))
            .collect(),
    )
}

#[test]
fn a_burst_reaches_each_watcher_in_order_and_before_the_new_state() {
    let mut alone = Alone::new();
    let conns = watchers(&mut alone, 30);
    alone.tell(0, NodeInput::client(conns[0], 1, creates("")));
    while !alone.node().clients.is_matching() {
        alone.cluster.step(0);
    }
    let now = alone.now;
    assert!(alone.node().data_at(now, conns[1], "/1999").is_none());
    alone.send(conns[1], read(ReadKind::Exists, "/1999", true));
    for (position, conn) in conns.iter().enumerate() {
        let own = alone.heard.iter().filter_map(|heard| match heard {
            Heard::Event(to, event) if to == conn => Some(&*event.path),
            Heard::Answer(to, ..) if to == conn => Some("reply"),
            _ => None,
        });
        let events = (0..2_000).map(|number| format!("/{number}"));
        assert!(own.eq(events.chain((position < 2).then(|| "reply".into()))));
    }
    assert_eq!(alone.node().view().watches().len(), 30 + 1);
}

#[test]
fn a_congested_watcher_gets_its_events_later_and_holds_up_nobody() {
    let mut alone = Alone::new();
    let conns = watchers(&mut alone, 30);
    alone.tell(0, NodeInput::client(conns[0], 1, creates("a")));
    while alone.node().view().held_outputs() == 0 {
        alone.cluster.step(0);
    }
    alone.node_mut().report_congestion(|conn| conn == conns[1]);
    alone.pass(100);
    assert_eq!(alone.node().view().held_outputs(), 1);
    let early = alone.events().len();
    assert!((29 * 2_000..30 * 2_000 - 1_000).contains(&early));
    alone.node_mut().report_congestion(|_| false);
    alone.pass(10);
    assert_eq!(early + alone.events().len(), 30 * 2_000);
}

#[test]
fn a_watcher_that_holds_too_many_bursts_is_closed() {
    let mut alone = Alone::with(|config| config.watch_history_bytes = 400_000);
    let conns = watchers(&mut alone, 30);
    for prefix in ["a", "b", "c", "d", "e"] {
        alone.tell(0, NodeInput::client(conns[0], 1, creates(prefix)));
        for _ in 0..20 {
            alone.cluster.step(0);
            alone.node_mut().report_congestion(|conn| conn == conns[1]);
        }
    }
    alone.pass(10);
    alone.heard.retain(|heard| matches!(heard, Heard::Bye(..)));
    assert_eq!(alone.heard, [Heard::Bye(conns[1], CloseReason::Refused)]);
}

#[test]
fn a_long_replay_is_spread_over_steps() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    let since = Some(alone.zxid());
    for prefix in ["a", "b", "c"] {
        alone.ask(conn, creates(prefix)).unwrap();
    }
    let (path, mode) = ("/".into(), WatchMode::Recursive);
    let request = Request::AddWatch { path, mode, since };
    let first = alone.handle([NodeInput::client(conn, 0, request)]).len();
    assert!(first < 3_000);
    alone.pass(1);
    assert!(matches!(alone.heard.last(), Some(Heard::Answer(..))));
    assert_eq!(first + alone.events().len(), 6_000);
}

#[test]
fn a_write_beyond_the_cost_limit_is_refused_unless_requests_may_be_longer() {
    // Each entry of these ACLs is short, and counts a half.
    let acl = vec![
        Acl {
            perms: Acl::ALL,
            scheme: "sasl".into(),
            id: "a".into()
        };
        200
    ];
    let (path, version) = ("/missing".into(), -1);
    let changes = Request::Multi(vec![Op::SetAcl { path, acl, version }; 170]);
    for (request_bytes, is_refused) in [(0xF_FFFF, true), (2 << 20, false)] {
        let mut alone = Alone::with(|config| config.request_bytes = request_bytes);
        let (conn, ..) = alone.open();
        assert_eq!(
            alone.ask(conn, changes.clone()) == Err(Error::QuotaExceeded),
            is_refused
        );
    }
}

#[test]
fn very_many_watches_are_restored_in_slices_and_before_later_requests() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    let watches = crate::request::SetWatches {
        exist: (0..30_000).map(|number| format!("/{number}")).collect(),
        ..Default::default()
    };
    alone.tell(0, NodeInput::client(conn, 1, Request::SetWatches(watches)));
    alone.tell(0, NodeInput::client(conn, 2, write("create /29999")));
    alone.cluster.step(0);
    assert!(alone.node().view().watches().len() < 15_000);
    alone.pass(10);
    assert!(matches!(
        alone.heard[..],
        [
            Heard::Answer(_, 1, _),
            Heard::Event(..),
            Heard::Answer(_, 2, _)
        ]
    ));
    assert_eq!(alone.node().view().watches().len(), 29_999);
}
