//! The directories of 0.1.2 open in the state in which it left them.

use std::fs;
use std::path::Path;

use otterkeeper_rig::wire::{Jute, Wire};
use otterkeeper_tests::process::{
    Cluster, Process, Socket, binary, http, serve, wait_for_success, wait_until,
};
use serde_json::{Value, json};

use super::{
    Fixture, MIRRORED_0_1_1, ORDINARY_0_1_2, RESTORED_0_1_1, assert_counters_and_quota_continue,
    assert_restored, assert_writes_continue, import_with_quota, restore,
};
use crate::released::{LEVEL, wait_for_level};
use crate::security::administrators::assert_locked_down;

const RESTORED: Fixture = Fixture {
    folder: "0.1.2/restored",
    port: 29_100,
    ..RESTORED_0_1_1
};
const MIRRORED: Fixture = Fixture {
    folder: "0.1.2/mirrored",
    members: [1, 2, 3],
    founders: 3,
    port: 29_300,
};
const MIRRORING: Fixture = Fixture {
    folder: "0.1.2/mirroring",
    ..MIRRORED
};
const PROVISIONAL: Fixture = Fixture {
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
fn members_that_began_as_a_mirror_continue() {
    drop(MIRRORED.serve());
}

#[test]
fn swapped_members_continue_and_repair_the_open_acl() {
    assert_swap_continues(&SWAPPED);
}

pub(super) fn assert_swap_continues(fixture: &Fixture) {
    let (_ports, cluster) = fixture.serve();
    assert_locked_down(&cluster.member(0).http);
}

/// Java and a shell would read these files differently, and the members would not find their data.
#[test]
fn swapped_members_keep_their_reading_of_the_files() {
    let (_ports, cluster) = SWAPPED.prepare();
    let homes = [1, 2, 3].map(|id| {
        let home = cluster.folder().join(format!("zookeeper/{id}"));
        let rename = |from: &Path, to| fs::rename(from, home.join(to)).expect("it was unpacked");
        let write = |name, text: &str| fs::write(home.join(name), text).expect("there is room");
        fs::create_dir_all(home.join("donn\u{e9}es/version-2")).expect("there is room");
        rename(
            &cluster.folder().join(id.to_string()),
            "donn\u{e9}es/otterkeeper",
        );
        rename(&home.join("myid"), "donn\u{e9}es/myid");
        // 0.1.2 imports the inner copy, and never looks at the outer file.
        rename(&home.join("version-2"), "donn\u{e9}es/version-2/version-2");
        write("donn\u{e9}es/version-2/snapshot.5", "");

        let original = fs::read_to_string(home.join("zoo.cfg")).expect("it was unpacked");
        let servers = &original[original.find("server.1").expect("it lists the servers")..];
        let port = SWAPPED.port + 100 + id;
        let settings = format!(
            "dataDir=donn\u{e9}es # snapshots\nclientPort={port} # clients\n\
             clientPortAddress=127.0.0.1\nadmin.enableServer=no\nemulate353TTLNodes=true\n{servers}"
        );
        write("zoo.cfg", &settings);
        write("java.env", "JVMFLAGS=\"-Djute.maxbuffer=2\\000000\"\r\n");
        home
    });
    // The second start finds the identity that the first one has rewritten.
    for _ in 0..2 {
        let members = homes.each_ref().map(|home| {
            let mut command = serve(binary());
            command.current_dir(home).arg("--zoo-cfg=zoo.cfg");
            Process::logged("the member", &mut command)
        });
        for (number, member) in members.iter().enumerate() {
            wait_for_level(&cluster, number, LEVEL);
            wait_for_success(&["ls", "/", "--server", &cluster.member(number).http]);
            let identity = homes[number].join("donn\u{e9}es/otterkeeper/identity");
            let read = || fs::read_to_string(&identity).expect("it has an identity");
            wait_until("it is rewritten", read, |text| {
                text.contains(r#""format":3"#)
            });
            for name in ["dataDir", "java.env"] {
                let (log, note) = (member.log(), format!("{name} is read as 0.1.2 read it"));
                assert!(log.contains(&note), "{log}");
            }
        }
        let answer = SWAPPED.try_to_resume(&cluster.member(0).http);
        assert!(answer["ok"].is_object(), "{answer}");
    }
}

#[test]
fn members_that_have_taken_over_in_any_release_still_start_under_mirror() {
    for fixture in [MIRRORED_0_1_1, MIRRORED] {
        let (_ports, mut cluster) = fixture.prepare();
        let _mirrors = [0, 1].map(|number| mirror(&fixture, &cluster, number));
        cluster.run(2);
        wait_for_level(&cluster, 0, LEVEL);
        fixture.assert_served_by(&cluster, 0);
        let mut session = fixture.resume(&cluster.member(0).http);
        let create = json!({ "op": "create", "path": "/new" });
        assert_eq!(session.ask(create)["ok"]["path"], "/new");
    }
}

#[test]
fn a_mirror_stays_read_only_and_looks_for_zookeeper() {
    assert_mirror_continues(&MIRRORING);
}

pub(super) fn assert_mirror_continues(fixture: &Fixture) {
    let (_ports, mut cluster) = fixture.prepare();
    let mirror = mirror(fixture, &cluster, 0);
    for number in 1..3 {
        cluster.run(number);
        wait_for_level(&cluster, number, LEVEL);
    }
    wait_for_level(&cluster, 0, LEVEL);
    wait_until(
        "it resumes",
        || mirror.log(),
        |log| log.contains("cannot follow any server"),
    );
    let server = &cluster.member(0).http;
    let read = wait_for_success(&["get", "/app", "--server", server]);
    assert_eq!(read.stdout.trim_ascii(), b"changed");
    let mut session = Socket::open(server);
    session.ask(json!({ "op": "connect", "read_only": true }));
    let create = json!({ "op": "create", "path": "/new" });
    assert_eq!(session.ask(create)["error"], "NOT_READ_ONLY");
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
    wait_for_level(&cluster, 0, LEVEL);
    assert_eq!(get("/readyz").0, 503);
    wait_for_success(&["cluster", "add", "--server", server]);
    cluster.wait_all();
    wait_for_level(&cluster, 2, LEVEL);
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
