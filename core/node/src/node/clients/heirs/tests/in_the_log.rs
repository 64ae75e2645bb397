//! From feature level 7, the state machine chooses inherited ACLs.

use alloc::format;

use super::*;
use crate::request::{Condition, Read, ReadKind};

fn log_in(alone: &mut Alone, id: &str) -> ConnId {
    let (conn, identity) = (alone.open().0, identity(id));
    alone.step(vec![NodeInput::ClientIdentified { conn, identity }]);
    conn
}

#[test]
fn a_create_in_flight_gets_the_acl_that_its_parent_has_when_it_is_applied() {
    let mut cluster = TestCluster::new(3, |_| {});
    let conn = ConnId(1);
    (0..2).for_each(|member| cluster.connect(member, conn, ""));
    cluster
        .ask(0, conn, Request::Write(create("/a", "world:anyone:cra")))
        .unwrap();
    cluster.pass(100);
    cluster.isolated = Some(1);
    cluster.tell(
        1,
        NodeInput::client(conn, 1, Request::Write(create("/a/b", ""))),
    );
    cluster.pass(10);
    cluster
        .ask(0, conn, Request::Write(set_acl("/a", SHARED)))
        .unwrap();
    cluster.isolated = None;
    cluster.pass(2_000);
    assert_eq!(acl_of(&cluster, "/a/b").unwrap(), SHARED);
}

#[test]
fn a_long_acl_is_neither_logged_nor_read_again_for_each_create() {
    let mut alone = Alone::new();
    let conn = log_in(&mut alone, "sasl:ann");
    let readers = Vec::from_iter((0..1_000).map(|number| format!("sasl:user{number}:r")));
    let long = format!("{SHARED},{}", readers.join(","));
    alone
        .ask(conn, Request::Write(create("/a", &long)))
        .unwrap();
    let ops = (0..1_000).map(|number| create(&format!("/a/{number}"), ""));
    let result = alone.ask(conn, Request::Multi(ops.collect()));
    result.and_then(Response::into_last).unwrap();
    assert_eq!(acl_of(&alone, "/a/999").unwrap(), long + ",sasl:ann:cdrwa");
    let view = alone.node().view();
    assert!(view.log_bytes() < 100_000);
    assert!(view.machine().tree().inherited_entries() < 2_000);
}

#[test]
fn each_creator_gets_its_own_list_also_after_the_parents_has_changed() {
    let mut alone = Alone::new();
    let conns = ["sasl:ann", "sasl:bob"].map(|id| log_in(&mut alone, id));
    alone
        .ask(conns[0], Request::Write(create("/a", OPEN)))
        .unwrap();
    for perms in ["cdra", "cda", "cdwa"] {
        let parent = format!("world:anyone:{perms}");
        alone
            .ask(conns[0], Request::Write(set_acl("/a", &parent)))
            .unwrap();
        for (conn, name) in [(conns[0], "ann"), (conns[1], "bob"), (conns[0], "ann")] {
            alone.ask(conn, Request::Write(create("/a/b", ""))).unwrap();
            assert_eq!(
                acl_of(&alone, "/a/b").unwrap(),
                format!("{parent},sasl:{name}:cdrwa")
            );
            alone
                .ask(conn, Request::Write(Op::delete("/a/b", -1)))
                .unwrap();
        }
    }
}

#[test]
fn a_copy_keeps_password_hashes_that_its_creator_cannot_see() {
    let mut alone = Alone::new();
    let conn = log_in(&mut alone, "sasl:worker");
    let acl = "digest:ann:hash=:cdrwa,sasl:worker:r";
    let copy = |path: &str, source| Op::Create {
        path: path.into(),
        data: None,
        acl: Acl::copied_from(source),
        mode: CreateMode::Persistent,
        stat: false,
    };
    let ops = vec![
        create("/job", acl),
        create("/secret", "sasl:ann:r"),
        copy("/moved", "/job"),
        copy("/stolen", "/secret"),
        copy("/nothing", "/missing"),
    ];
    let errors = pipeline(&mut alone, conn, ops);
    assert_eq!(
        errors[2..],
        [None, Some(Error::NoAuth), Some(Error::NoNode)]
    );
    let superuser = log_in(&mut alone, "super:");
    let found = alone.ask(superuser, Request::Read(Read::new(ReadKind::Acl, "/moved")));
    assert!(matches!(found, Ok(Response::Acl { acl: found, .. }) if text(&found) == acl));
}

#[test]
fn a_marker_with_fewer_permissions_is_invalid_instead_of_granting_more() {
    let mut alone = Alone::new();
    let (conn, ..) = alone.open();
    let ops = ["parent::r", "parent:/a:cdrwa", "copy:/:r"].map(|acl| create("/a", acl));
    assert_eq!(
        pipeline(&mut alone, conn, ops.into()),
        [Some(Error::InvalidAcl); 3]
    );
}

/// The raise is committed while the follower's writes are at each stage of their way.
#[test]
fn writes_in_flight_across_the_raise_inherit_once_and_in_order() {
    for head_start in 0..12 {
        let mut cluster = TestCluster::on_old_data(LEVELS[0], 3, |_| {}).with_leader();
        let conn = ConnId(1);
        cluster.connect(1, conn, "");
        cluster.tell(
            0,
            NodeInput::RaiseLevel {
                tag: 0,
                level: LEVELS[1],
            },
        );
        let ops = [
            create("/a", SHARED),
            create("/a/b", ""),
            create("/a/b/c", ""),
            create("/a/d", ""),
        ];
        (0..head_start).for_each(|_| cluster.tick());
        for op in ops {
            cluster.tell(1, NodeInput::client(conn, 1, Request::Write(op)));
            cluster.tick();
        }
        cluster.pass(1_000);
        assert!(cluster.nodes[1].view().machine().has_conditions());
        cluster.outputs.retain(|(member, _)| *member == 1);
        assert_eq!(cluster.take_successes(), 4, "after {head_start} ms");
        let acls = ["/a/b", "/a/b/c", "/a/d"].map(|path| acl_of(&cluster, path).unwrap());
        assert_eq!(acls, [SHARED; 3]);
    }
}

#[test]
fn a_condition_is_refused_before_the_raise() {
    let mut alone = at_level(LEVELS[0]);
    let (conn, ..) = alone.open();
    let guarded = Op::set_data("/", None, -1).only_if(Condition::MayDeleteChildren);
    let before = alone.zxid();
    assert_eq!(alone.ask(conn, guarded), Err(Error::Unimplemented));
    assert_eq!(alone.zxid(), before);
}
