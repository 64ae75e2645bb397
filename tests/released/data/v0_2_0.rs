//! What 0.2.0 left at feature level 6: an ordinary cluster, and one with HTTP writes, silent
//! sessions and settings files.

use otterkeeper_tests::process::wait_until;
use serde_json::json;

use super::{Fixture, ORDINARY_0_1_0, assert_writes_continue, import_with_quota, restore};

pub(super) const ORDINARY: Fixture = Fixture {
    folder: "0.2.0/ordinary",
    port: 32_500,
    ..ORDINARY_0_1_0
};
const MARKED: Fixture = Fixture {
    folder: "0.2.0/marked",
    members: [1, 2, 3],
    founders: 3,
    // The block of `0.1.5/queue`, because none is left.
    port: 31_900,
};

#[test]
fn ordinary_members_continue() {
    let (_ports, cluster) = ORDINARY.serve();
    assert_writes_continue(&ORDINARY, &cluster);
}

#[test]
fn a_backup_and_an_export_are_read() {
    restore("0.2.0/backup.tar.gz", &ORDINARY);
    import_with_quota("0.2.0/export.jsonl");
}

#[test]
fn http_writes_silent_sessions_and_many_replies_are_kept() {
    let (_ports, cluster) = MARKED.serve();
    let mut session = MARKED.resume(&cluster.member(0).http);
    let http = session.ask(json!({ "op": "get", "path": "/http" }));
    assert_eq!(http["ok"]["data"]["text"], "current");
    // The oldest of 40 writes gets its first reply again.
    let repeated =
        json!({ "op": "create", "path": "/reply-", "mode": "persistent_sequential", "number": 1 });
    assert_eq!(session.ask(repeated)["ok"]["path"], "/reply-0000000001");
}

#[test]
fn a_member_that_has_lost_its_directory_founds_no_cluster() {
    let (_ports, mut cluster) = MARKED.prepare();
    let settings = cluster.folder().join("1.toml");
    cluster.wipe(0, false);
    cluster.run_with(0, |server| server.arg("--config").arg(&settings));
    let log = || cluster.log(0);
    wait_until("it waits", log, |log| log.contains("otterkeeper restore"));
}
