//! Sessions that came from ZooKeeper.

use super::*;
use crate::base::id::{LogId, Term};
use crate::members::Configuration;
use crate::service::command::{Mirror, MirroredChange};
use crate::service::machine::imported::password;
use crate::service::machine::{ImportedSession, StoredStat, StoredZnode};
use crate::service::path;

const TIMEOUT_MS: u32 = 10_000;
/// The top byte of a session ID is the ID of the ZooKeeper server that opened the session.
const IDS: [u64; 6] = [
    0x0000_0123_4567_0001,
    0x0100_0123_4567_0001,
    0x4000_0123_4567_0001,
    0xC800_0123_4567_0001,
    0xFF00_0123_4567_0001,
    // This one also reads as a time to live of 65 s.
    0xFF00_0000_0001_0001,
];

fn sessions() -> Vec<ImportedSession> {
    IDS.map(|id| (SessionId(id), TIMEOUT_MS)).into()
}

/// ZooKeeper's state, with one ephemeral znode for each of [`IDS`].
fn data(is_mirror: bool) -> Inheritance {
    let paths = IDS.map(|id| format!("/{id:x}"));
    let znode = |path, owner, num_children| StoredZnode {
        path,
        data: None,
        acl: None,
        stat: StoredStat {
            owner,
            num_children,
            ..StoredStat::default()
        },
    };
    let mut znodes = vec![znode("/", 0, 1 + IDS.len() as u32)];
    znodes.extend(paths.iter().zip(IDS).map(|(path, id)| znode(path, id, 0)));
    znodes.extend(is_mirror.then(|| znode(path::MIRROR, 0, 0)));
    let last = LogId {
        term: Term(1),
        index: Index(7),
    };
    Inheritance::new(Machine::of_stored([1; 32], 10, znodes), last, Time(0))
}

/// A cluster that starts from this data, through the bytes of a snapshot.
fn found(data: Inheritance, first_inputs: Vec<NodeInput>) -> Alone {
    let mut alone = Alone::new();
    let own = Configuration::of_voters([NodeId(1)]).members()[0].clone();
    let (meta, state) = data.found(own, [2; 32], alone.now);
    let parts = state.parts(64).map(|(part, _)| part).collect();
    alone.stores[0] = store_with(SnapshotImage { meta, parts });
    alone.restart(0);
    alone.step(first_inputs);
    alone.pass(1_000);
    alone
}

fn imported() -> Alone {
    found(data(false).with_sessions(sessions()), Vec::new())
}

/// The connection, if the session could be resumed with ZooKeeper's password for `password_of`.
fn resume(alone: &mut Alone, id: u64, password_of: u64) -> Option<ConnId> {
    let conn = alone.dial();
    let connect = Connect {
        session: SessionId(id),
        password: password(SessionId(password_of)),
        ..hello()
    };
    match alone.ask(conn, Request::Connect(connect)) {
        Ok(Response::Connected { session, .. }) if session.0 == id => Some(conn),
        Ok(Response::Expired) => None,
        other => panic!("{other:?}"),
    }
}

fn ephemerals(alone: &Alone) -> usize {
    let machine = &alone.node().replica.machine;
    let owned = IDS.iter().flat_map(|id| machine.ephemerals(SessionId(*id)));
    owned.count()
}

#[test]
fn a_session_of_any_server_is_resumed_and_owns_its_znode() {
    let mut alone = imported();
    for (closed, id) in IDS.into_iter().enumerate() {
        assert_eq!(resume(&mut alone, id, id + 1), None);
        assert!(resume(&mut alone, id, id).is_some());
        let conn = resume(&mut alone, id, id).expect("the password still works");
        let exists = read(ReadKind::Exists, &format!("/{id:x}"), false);
        let Ok(Response::Stat(stat)) = alone.ask(conn, exists) else {
            panic!("{id:x} has lost its znode")
        };
        assert_eq!(stat.ephemeral_owner, SessionId(id));
        assert_eq!(alone.ask(conn, Request::Close), Ok(Response::Closed));
        assert_eq!(ephemerals(&alone), IDS.len() - closed - 1);
        assert_eq!(resume(&mut alone, id, id), None);
    }
}

#[test]
fn a_session_whose_id_looks_like_a_ttl_is_told_from_that_ttl() {
    let (mut alone, id) = (imported(), IDS[5]);
    let conn = resume(&mut alone, id, id).unwrap();
    alone.ask(conn, write("create -e /new")).unwrap();
    alone.ask(conn, write("set /new x")).unwrap();
    alone.ask(conn, write("create -t 65537 /ttl")).unwrap();
    let machine = &alone.node().replica.machine;
    assert_eq!(machine.stored_at("/ttl").unwrap().stat.owner, id);
    assert_eq!(machine.ephemerals(SessionId(id)).count(), 2);
    assert_eq!(alone.ask(conn, Request::Close), Ok(Response::Closed));
    let tree = alone.node().replica.machine.tree();
    assert!(tree.get("/new").is_none() && tree.get("/ttl").is_some());
}

#[test]
fn zookeepers_password_does_not_open_our_own_sessions() {
    let mut alone = imported();
    let (_, own, _) = alone.open();
    assert_eq!(resume(&mut alone, own.0, own.0), None);
}

#[test]
fn a_new_session_avoids_an_imported_id() {
    let with_sessions = |ids: [u64; 2]| {
        let sessions = ids.map(|id| (SessionId(id), TIMEOUT_MS));
        found(data(false).with_sessions(sessions.into()), Vec::new())
    };
    let next = with_sessions([2, 3]).zxid().next().0;
    let mut alone = with_sessions([next, next + (1 << 58)]);
    let (conn, own, _) = alone.open();
    assert_eq!(own.0, next + (2 << 58));
    alone.ask(conn, write("create -e /own")).unwrap();
    assert_eq!(alone.node().replica.machine.ephemerals(own).count(), 1);
    assert!(resume(&mut alone, next, next).is_some());
}

#[test]
fn a_restore_ends_imported_sessions() {
    let before = imported().node().replica.clone();
    let backup = Inheritance::new(before.machine, before.applied, before.stamp);
    let mut alone = found(backup, Vec::new());
    assert!(IDS.iter().all(|id| resume(&mut alone, *id, *id).is_none()));
    assert_eq!(ephemerals(&alone), IDS.len());
    alone.pass(15_000);
    assert_eq!(ephemerals(&alone), 0);
}

#[track_caller]
fn assert_timeouts_start_now(alone: &mut Alone) {
    alone.pass(u64::from(TIMEOUT_MS) - 1);
    assert_eq!(ephemerals(alone), IDS.len());
    assert!(resume(alone, IDS[3], IDS[3]).is_some());
    alone.pass(5_000);
    assert_eq!(ephemerals(alone), 1);
}

#[test]
fn no_session_expires_while_the_cluster_is_provisional() {
    let data = data(false).with_sessions(sessions());
    let mut alone = found(data, vec![NodeInput::Provisional(true)]);
    alone.pass(60_000);
    alone.step(vec![NodeInput::Provisional(false)]);
    assert_timeouts_start_now(&mut alone);
}

#[test]
fn a_mirror_gets_the_sessions_when_it_takes_over() {
    let mut alone = found(data(true), Vec::new());
    alone.pass(60_000);
    let end = MirroredChange {
        path: path::MIRROR.into(),
        znode: None,
    };
    let request = Admin::Mirror(Mirror {
        version: 0,
        changes: vec![end, MirroredChange::sessions(&sessions())],
    });
    alone.step(vec![NodeInput::admin(1, request)]);
    let machine = &alone.node().replica.machine;
    assert!(!machine.is_mirror() && machine.is_digest_right());
    assert_timeouts_start_now(&mut alone);
}
