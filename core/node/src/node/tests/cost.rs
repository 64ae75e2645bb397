//! Short requests and single events that stand for much work.

use super::*;
use crate::request::Subject;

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
    for _ in 0..10 {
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
