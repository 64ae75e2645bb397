//! The directories of 0.1.2 open in the state in which it left them.

use std::fs;

use otterkeeper_core::node::digest_id;
use otterkeeper_rig::wire::{Jute, Wire};
use otterkeeper_tests::process::{Cluster, Process, binary, http, wait_for_success, wait_until};
use serde_json::{Value, json};

use super::{
    ANN, Fixture, MIRRORED_0_1_1, ORDINARY_0_1_2, RESTORED_0_1_1, Session,
    assert_counters_and_quota_continue, assert_restored, assert_writes_continue, import_with_quota,
    restore,
};
use crate::security::administrators::{TOKEN, assert_locked_down};

pub(crate) const RESTORED: Fixture = Fixture {
    folder: "0.1.2/restored",
    port: 29_100,
    ..RESTORED_0_1_1
};
pub(crate) const MIRRORED: Fixture = Fixture {
    folder: "0.1.2/mirrored",
    members: [1, 2, 3],
    founders: 3,
    port: 29_300,
};
pub(crate) const MIRRORING: Fixture = Fixture {
    folder: "0.1.2/mirroring",
    ..MIRRORED
};
pub(crate) const PROVISIONAL: Fixture = Fixture {
    folder: "0.1.2/provisional",
    port: 29_500,
    ..MIRRORED
};
const SWAPPED: Fixture = Fixture {
    folder: "0.1.2/swapped",
    port: 29_700,
    ..MIRRORED
};

/// Starts a member under `mirror`, with the fixture's ZooKeeper, which is gone.
pub(super) fn mirror(fixture: &Fixture, cluster: &Cluster, number: usize) -> Process {
    let (member, file) = (
        cluster.member(number),
        cluster.folder().join(format!("{number}.cfg")),
    );
    fs::write(
        &file,
        format!("server.1=127.0.0.1:{}:1\n", fixture.port + 51),
    )
    .expect("there is room");
    let mut command = otterkeeper_rig::server::mirror(binary(), &file);
    command.args(member.flags()).arg("--election-min-ms=1500");
    Process::logged("the mirror", &mut command)
}

#[test]
fn ordinary_members_continue() {
    let (_ports, cluster) = ORDINARY_0_1_2.serve();
    assert_writes_continue(&ORDINARY_0_1_2, &cluster);
}

#[test]
fn restored_members_continue() {
    let (_ports, cluster) = RESTORED.serve();
    assert_counters_and_quota_continue(&mut RESTORED.resume(&cluster.member(0).http));
}

#[test]
fn swapped_members_continue_and_repair_the_open_acl() {
    assert_swap_continues(&SWAPPED);
}

pub(super) fn assert_swap_continues(fixture: &Fixture) {
    let (_ports, mut cluster) = fixture.prepare();
    let super_digest = format!("--super-digest={}", digest_id(ANN));
    cluster.set_addresses(&[]);
    cluster.set_flags(vec![
        "--zoo-cfg=zookeeper/{id}/zoo.cfg".into(),
        TOKEN.into(),
        super_digest,
    ]);
    let folder = cluster.folder().to_owned();
    for number in 0..3 {
        cluster.run_with(number, |command| command.current_dir(&folder));
    }
    cluster.wait_all();
    let server = &cluster.member(0).http;
    let mut session = fixture.resume(server);
    let is_kept = |request: &Value| request["path"] != "/zookeeper/config";
    fixture.assert_same_answers(|request| is_kept(request).then(|| session.ask(request)));
    assert_locked_down(server);
}

#[test]
fn members_that_have_taken_over_in_any_release_still_start_under_mirror() {
    for fixture in [MIRRORED_0_1_1, MIRRORED] {
        let (_ports, mut cluster) = fixture.prepare();
        let _mirrors = [0, 1].map(|number| mirror(&fixture, &cluster, number));
        cluster.run(2);
        cluster.wait_all();
        let mut session = fixture.resume(&cluster.member(0).http);
        fixture.assert_same_answers(|request| Some(session.ask(request)));
        let create = json!({ "op": "create", "path": "/new" });
        assert_eq!(session.ask(&create)["ok"]["path"], "/new");
    }
}

#[test]
fn a_mirror_stays_read_only_and_looks_for_zookeeper() {
    assert_mirror_continues(&MIRRORING);
}

pub(super) fn assert_mirror_continues(fixture: &Fixture) {
    let (_ports, mut cluster) = fixture.prepare();
    let mirror = mirror(fixture, &cluster, 0);
    (1..3).for_each(|number| cluster.run(number));
    wait_until(
        "it resumes",
        || mirror.log(),
        |log| log.contains("cannot follow any server"),
    );
    let server = &cluster.member(0).http;
    let read = wait_for_success(&["get", "/app", "--server", server]);
    assert_eq!(read.stdout.trim_ascii(), b"changed");
    let mut session = Session::open(server);
    session.ask(&json!({ "op": "connect", "read_only": true }));
    let create = json!({ "op": "create", "path": "/new" });
    assert_eq!(session.ask(&create)["error"], "NOT_READ_ONLY");
}

/// ZooKeeper refuses a client that has seen a zxid above its own.
#[test]
fn a_mirror_shows_its_readers_no_zxid() {
    let (_ports, mut cluster) = MIRRORING.prepare();
    cluster.run_all();
    wait_for_success(&["get", "/app", "--server", &cluster.member(0).http]);
    let mut wire = Wire::open(&cluster.member(0).zk).expect("it listens");
    wire.send(&Jute::hello(0, 10_000).bool(true).framed());
    wire.frame().expect("a read-only session");
    let exists = Jute::default().text(b"/app").bool(false);
    for (xid, op, body) in [(1, 3, exists), (-2, 11, Jute::default())] {
        wire.request(xid, op, &body.0);
        let reply = wire.frame().expect("it replies");
        assert_eq!(reply[4..16], [0; 12], "the zxid and the error");
    }
}

#[test]
fn a_provisional_cluster_serves_once_its_waiting_servers_are_added() {
    assert_serves_once_complete(&PROVISIONAL, &ORDINARY_0_1_2);
}

pub(super) fn assert_serves_once_complete(fixture: &Fixture, source: &Fixture) {
    let (_ports, mut cluster) = fixture.prepare();
    cluster.run_all();
    let server = &cluster.member(0).http;
    let get = |path| http(server, "GET", path).unwrap_or_default();
    let waiting = || {
        let members: Value = serde_json::from_str(&get("/api/v1/members").1).ok()?;
        members["waiting"].as_array().map(Vec::len)
    };
    wait_until("two servers wait", waiting, |count| *count == Some(2));
    assert_eq!(get("/readyz").0, 503);
    wait_for_success(&["cluster", "add", "--server", server]);
    cluster.wait_all();
    assert_restored(&cluster.member(2).http, source);
}

#[test]
fn a_backup_is_restored() {
    restore("0.1.2/backup.tar.gz", &ORDINARY_0_1_2);
}

#[test]
fn an_export_is_imported() {
    import_with_quota("0.1.2/export.jsonl");
}
