//! The node's thread never waits for a disk, and nothing gets ahead of the stored identity.

use core::time::Duration;
use std::fs;
use std::thread::sleep;

use otterkeeper_tests::process::{
    Cluster, Signal, http, metric, otterkeeper, signal, wait_until, word,
};

use super::{set_disk, use_faulty_disks};
use crate::server::lifecycle::{add, get, run, wait_for_state};
use crate::storage::scrub::{flip, wait_for_finding};

/// A cluster of one member, and a server that waits to be added.
fn with_joiner() -> (Cluster, usize) {
    let mut cluster = Cluster::prepare(1, &[]);
    use_faulty_disks(&mut cluster);
    cluster.run(0);
    cluster.wait_all();
    let new = cluster.join();
    wait_for_state(&cluster, new, "waiting");
    (cluster, new)
}

#[track_caller]
fn assert_no_blocking_calls(cluster: &Cluster, processes: usize) {
    let calls = fs::read_to_string(cluster.folder().join("calls")).unwrap();
    assert_eq!(calls, "epoll_wait\n".repeat(processes));
}

#[test]
#[ignore = "needs the faulty disk: cargo xtask test full"]
fn the_thread_of_the_node_makes_no_file_calls() {
    let flags = [
        "--scrub-interval=100ms",
        "--compact-entries=2",
        "--keep-entries=0",
        "--four-letter-words=*",
        "--backup-interval=1s",
    ];
    let mut cluster = Cluster::prepare(1, &flags);
    use_faulty_disks(&mut cluster);
    for (name, file) in [("BACKUP_DIR", "backups"), ("AUDIT_LOG", "audit")] {
        let path = format!("{}/{file}-{{id}}", cluster.folder().display());
        cluster.set_variable(&format!("OTTERKEEPER_{name}"), &path);
    }
    cluster.run(0);
    let (address, zk) = (cluster.member(0).http.clone(), cluster.member(0).zk.clone());
    let write = || {
        run(&cluster, 0, "set / data");
        get(&cluster, 0, "/commands/last_snapshot")["timestamp"].as_i64()
    };
    wait_until("there is a snapshot", write, |time| *time > Some(0));

    let new = cluster.join();
    assert!(add(&cluster, new).ends().success());
    cluster.wait_for_log(new, "installed the snapshot");
    flip(&cluster.data(0).join("identity"), 20);
    wait_for_finding(&cluster, 0, "identity", 1, false);
    cluster.wait_for_log(0, "saved the backup");

    assert!(!word(&zk, "dirs").contains("logdir_size: 0"));
    assert!(word(&zk, "conf").contains("dataLogSize="));
    assert!(get(&cluster, 0, "/commands/dirs")["logdir_size"].as_u64() > Some(0));
    for path in [
        "/commands/configuration",
        "/commands/initial_configuration",
        "/commands/monitor",
        "/metrics",
    ] {
        assert_eq!(http(&address, "GET", path).unwrap().0, 200, "{path}");
    }
    assert!(
        !otterkeeper(&["doctor", "--server", &address])
            .stdout
            .is_empty()
    );
    let backup = cluster.folder().join("backup");
    run(&cluster, 0, &format!("backup {}", backup.display()));
    cluster.stop(new);
    assert_no_blocking_calls(&cluster, 2);
}

#[test]
#[ignore = "needs the faulty disk: cargo xtask test full"]
fn certificates_are_reloaded_on_another_thread() {
    let mut cluster = Cluster::prepare_secure(1, "");
    use_faulty_disks(&mut cluster);
    cluster.run(0);
    cluster.init();
    cluster.credentials().renew(1);
    signal(cluster.process(0), Signal::HUP);
    cluster.wait_for_log(0, "new connections use them");
    assert_no_blocking_calls(&cluster, 1);
}

#[test]
#[ignore = "needs the faulty disk: cargo xtask test full"]
fn a_joiner_answers_probes_but_no_peer_until_its_identity_is_durable() {
    let (cluster, new) = with_joiner();
    run(&cluster, 0, "set / data");
    let identity = || fs::read_to_string(cluster.data(new).join("identity")).unwrap();
    set_disk(&cluster, new, "hung");
    let mut command = add(&cluster, new);
    let temporary = cluster.data(new).join("identity.tmp");
    wait_until("it stores", || temporary.exists(), |exists| *exists);

    let before = identity();
    let address = &cluster.member(new).http;
    for _ in 0..20 {
        assert_eq!(metric(address, "peers_reached"), Some(0));
        assert_eq!(metric(address, "commit_index"), None);
    }
    assert_eq!(metric(&cluster.member(0).http, "peers_reached"), Some(0));
    assert_eq!(identity(), before);

    set_disk(&cluster, new, "healthy");
    assert!(command.ends().success() || add(&cluster, new).ends().success());
    cluster.wait(new);
}

#[test]
#[ignore = "needs the faulty disk: cargo xtask test full"]
fn a_joiner_that_cannot_store_its_identity_exits() {
    let (mut cluster, new) = with_joiner();
    let folder = cluster.data(new);
    let name = folder.file_name().unwrap().display();
    set_disk(&cluster, new, &format!("fails-in {name}"));
    let _command = add(&cluster, new);
    assert!(!cluster.ends(new));
    cluster.wait_for_log(new, "cannot store the member's identity");
}

#[test]
#[ignore = "needs the faulty disk: cargo xtask test full"]
fn the_operator_waits_for_a_joiner_whose_disk_outlasts_a_handshake() {
    let (cluster, new) = with_joiner();
    set_disk(&cluster, new, "hung");
    let mut command = add(&cluster, new);
    let temporary = cluster.data(new).join("identity.tmp");
    wait_until("it stores", || temporary.exists(), |exists| *exists);
    sleep(Duration::from_millis(2_500));
    set_disk(&cluster, new, "healthy");
    assert!(command.ends().success());
}
