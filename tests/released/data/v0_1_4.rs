//! What 0.1.4 added still works: feature level 5, the marks of an old copy and of a recovery, and
//! settings that the check saved.

use std::fs;
use std::path::Path;

use otterkeeper_tests::process::{
    Process, binary, lock_fixed_ports, metric, otterkeeper, serve, temp_folder, wait_for_success,
    word,
};

use super::{ANN, Fixture, ORDINARY_0_1_0, assert_writes_continue, restore, unpack};
use crate::server::lifecycle::{get, run, wait_for_state};

pub(super) const ORDINARY: Fixture = Fixture {
    folder: "0.1.4/ordinary",
    port: 31_300,
    ..ORDINARY_0_1_0
};
const COPIED: Fixture = Fixture {
    folder: "0.1.4/copied",
    members: [1, 2, 3],
    founders: 3,
    port: 31_500,
};
const SAVED_PORT: u16 = 31_700;

#[test]
fn ordinary_members_continue_with_their_memory_budget() {
    let (_ports, cluster) = ORDINARY.serve();
    let status = get(&cluster, 0, "/api/v1/status");
    assert_eq!(status["memory"]["enforced"], true);
    assert_writes_continue(&ORDINARY, &cluster);
}

#[test]
fn a_backup_is_restored() {
    restore("0.1.4/backup.tar.gz", &ORDINARY);
}

#[test]
fn an_old_copy_and_a_recovered_member_remember_what_they_are() {
    let (_ports, mut cluster) = COPIED.prepare();
    let secret = cluster.folder().join("secret");
    cluster.set_flags(vec![format!("--member-secret=@{}", secret.display())]);
    // No other server runs, so the mark must come from its directory.
    cluster.run(2);
    wait_for_state(&cluster, 2, "old-copy");
    assert_eq!(metric(&cluster.member(2).http, "has_leader"), Some(0));

    let advice = get(&cluster, 2, "/api/v1/status")["lifecycle"]["waits_for"].take();
    let entry = advice.as_str().unwrap().rsplit(' ').next().unwrap();
    cluster.stop(2);
    cluster.run_with(2, |command| command.args(["--forget-old-copy", entry]));
    wait_for_state(&cluster, 2, "member");

    cluster.run(0);
    cluster.wait_for_log(0, "and supersedes it");
    cluster.stop(2);
    cluster.stop(0);
    cluster.set_addresses(&[]);
    cluster.run(0);
    run(&cluster, 0, "get /later");
}

/// The check saves absolute paths, so they have to follow the files into this folder.
pub(super) fn move_saved_paths(settings: &Path, folder: &Path) {
    let saved = fs::read_to_string(settings).unwrap();
    let (_, rest) = saved.split_once("\nzookeeper-data-dir = \"").unwrap();
    let (old_folder, _) = rest.split_once("/zookeeper\"").unwrap();
    let moved = saved.replace(old_folder, folder.to_str().unwrap());
    fs::write(settings, moved).unwrap();
}

#[test]
fn saved_settings_import_the_data_and_keep_zookeepers_limits() {
    let (_ports, folder) = (lock_fixed_ports(SAVED_PORT), temp_folder());
    unpack("0.1.4/saved.tar.gz", folder.path());
    let file = folder.path().join("otterkeeper.toml");
    move_saved_paths(&file, folder.path());

    let config = format!("--config={}", file.display());
    let contradicted = otterkeeper(&["serve", &config, "--check", "--request-bytes=1MiB"]);
    let output = String::from_utf8_lossy(&contradicted.stderr);
    assert!(output.contains("pinned"), "{contradicted:?}");

    let mut command = serve(binary());
    let _server = Process::logged("the server", command.args([&*config, "--discovery-ms=0"]));
    let [http, zk] = [1, 101].map(|offset| format!("127.0.0.1:{}", SAVED_PORT + offset));
    let read = wait_for_success(&["get", "/app", "--server", &http]);
    assert_eq!(read.stdout.trim_ascii(), b"kept");
    assert_eq!(word(&zk, "ruok"), "imok");
    assert!(word(&zk, "stat").contains("not in the whitelist"));
    let large = otterkeeper(&["set", "/app", &"x".repeat(5_000), "--server", &http]);
    assert!(!large.status.success(), "{large:?}");

    // The superuser's digest is in a file of its own.
    let get_secret = ["get", "/secret", "--server", &http];
    assert!(!otterkeeper(&get_secret).status.success());
    wait_for_success(&[&get_secret[..], &["--auth", &format!("digest:{ANN}")]].concat());
}
