//! The directories of 0.1.3, at feature level 4, open in the state in which it left them.

use std::net::TcpListener;

use otterkeeper_node::config::FEATURE_LEVEL;
use otterkeeper_tests::process::{
    Cluster, Socket, lock_fixed_ports, otterkeeper, wait_for_success, wait_until,
};
use serde_json::{Value, json};

use super::v0_1_2::{
    assert_mirror_continues, assert_serves_once_complete, assert_swap_continues, mirror,
};
use super::{
    Fixture, assert_counters_and_quota_continue, assert_restored, assert_writes_continue,
    import_with_quota, restore, text, unpack,
};
use crate::released::{LEVEL, wait_for_level};
use crate::server::lifecycle::{get, run, wait_for_state};

pub(super) const ORDINARY: Fixture = Fixture {
    members: [1, 2, 4],
    ..three("0.1.3/ordinary", 29_900)
};
const RESTORED: Fixture = Fixture {
    founders: 1,
    ..three("0.1.3/restored", 30_100)
};
const MIRRORING: Fixture = three("0.1.3/mirroring", 30_300);
const SWITCHING: Fixture = three("0.1.3/switching", 30_300);
const MIRRORED: Fixture = three("0.1.3/mirrored", 30_300);
const PROVISIONAL: Fixture = three("0.1.3/provisional", 30_500);
const SWAPPED: Fixture = three("0.1.3/swapped", 30_700);
const PENDING: Fixture = three("0.1.3/pending", 30_900);

const fn three(folder: &'static str, port: u64) -> Fixture {
    Fixture {
        folder,
        members: [1, 2, 3],
        founders: 3,
        port,
    }
}

#[test]
fn ordinary_members_continue() {
    let (_ports, cluster) = ORDINARY.serve();
    // The tree may have outgrown a budget that its release did not have.
    assert_eq!(
        get(&cluster, 0, "/api/v1/status")["memory"]["enforced"],
        false
    );
    assert_writes_continue(&ORDINARY, &cluster);
}

#[test]
fn restored_members_continue() {
    let (_ports, cluster) = RESTORED.serve();
    assert_counters_and_quota_continue(&mut RESTORED.resume(&cluster.member(0).http));
}

#[test]
fn swapped_members_continue() {
    assert_swap_continues(&SWAPPED);
}

#[test]
fn a_provisional_cluster_continues() {
    assert_serves_once_complete(&PROVISIONAL, &ORDINARY);
}

#[test]
fn a_mirror_continues_from_each_stage() {
    assert_mirror_continues(&MIRRORING);
    drop(MIRRORED.serve());

    let (_ports, mut cluster) = SWITCHING.prepare();
    let _mirror = mirror(&SWITCHING, &cluster, 0);
    for number in 1..3 {
        cluster.run(number);
        wait_for_level(&cluster, number, LEVEL);
    }
    wait_for_state(&cluster, 0, "switching");
    run(&cluster, 0, "cluster take-over --zookeeper-lost");
    run(&cluster, 0, "get /followed");
    run(&cluster, 0, "create /new");
}

#[test]
fn a_compressed_backup_and_an_export_are_read() {
    restore("0.1.3/backup.tar.gz", &ORDINARY);
    import_with_quota("0.1.3/export.jsonl");
}

#[test]
fn a_pending_change_completes_and_a_revoked_session_stays_revoked() {
    let (_ports, mut cluster) = PENDING.serve();
    assert!(!get(&cluster, 0, "/api/v1/members")["pending"].is_null());
    let mut connect: Value = serde_json::from_str(&text("0.1.3/pending/revoked.json")).unwrap();
    connect["op"] = "connect".into();
    let reply = Socket::open(&cluster.member(1).http).ask(connect);
    assert_eq!(reply["error"], "SESSION_EXPIRED");

    let learner = cluster.add(4);
    (learner.http, learner.joins) = (PENDING.address(4), true);
    cluster.run(3);
    wait_for_state(&cluster, 0, "removed");
    let role = || get(&cluster, 3, "/api/v1/members/4")["role"].take();
    wait_until("member 4 votes", role, |role| role == "voter");
}

#[test]
fn a_pending_removal_waits_visibly_for_a_majority_and_can_be_cancelled() {
    let (_ports, mut cluster) = PENDING.prepare();
    (0..2).for_each(|number| cluster.run(number));
    run(&cluster, 0, "create /before");
    let server = &cluster.member(0).http;
    for command in ["cancel", "remove"] {
        let refused = otterkeeper(&["cluster", command, "4", "--server", server]);
        let output = String::from_utf8_lossy(&refused.stderr);
        assert!(
            output.contains("the removal of member 1 is pending"),
            "{output}"
        );
    }
    // This forces only its own removal.
    run(&cluster, 0, "cluster remove 4 --force");
    let doctor = || otterkeeper(&["doctor", "--server", server]).stdout;
    wait_until(
        "doctor names the obstacle",
        || String::from_utf8(doctor()).unwrap(),
        |report| report.contains("the leader cannot reach member 3"),
    );
    run(&cluster, 0, "cluster cancel 1");
    run(&cluster, 0, "create /after");
    assert_eq!(get(&cluster, 0, "/api/v1/members")["pending"], json!(null));
}

/// One server, which is not started yet, on the directory that 0.1.3 left in this state.
fn stopped(state: &str, id: u64) -> (TcpListener, Cluster) {
    // Some of these directories dial the members of the ordinary cluster.
    let ports = lock_fixed_ports(ORDINARY.port as u16);
    let mut cluster = Cluster::prepare(0, &[]);
    unpack("0.1.3/stopped/members.tar.gz", cluster.folder());
    cluster.add(id).data = cluster.folder().join(state);
    (ports, cluster)
}

#[test]
fn an_empty_server_founds_a_cluster_and_a_removed_one_stays_out() {
    for (state, id, next) in [("forming", 1, "member"), ("removed", 3, "removed")] {
        let (_ports, mut cluster) = stopped(state, id);
        cluster.run(0);
        wait_for_state(&cluster, 0, next);
    }
}

#[test]
fn an_interrupted_restore_or_recovery_serves_only_once_it_is_repeated() {
    for (state, command) in [("filling", "restore"), ("recovering", "recover")] {
        let (_ports, mut cluster) = stopped(state, 1);
        cluster.run(0);
        assert!(!cluster.ends(0));
        assert!(cluster.log(0).contains(&format!("otterkeeper {command}")));

        unpack("0.1.3/backup.tar.gz", cluster.folder());
        let backup = cluster
            .folder()
            .join("cluster.backup")
            .display()
            .to_string();
        let data = format!("--data={}", cluster.data(0).display());
        let mut words = vec![command, "--id=1", &data];
        words.extend((command == "restore").then_some(&*backup));
        words.push("--no-wait");
        wait_for_success(&words);
        cluster.run(0);
        cluster.wait(0);
        wait_for_level(&cluster, 0, FEATURE_LEVEL.into());
        assert_restored(&cluster.member(0).http, &ORDINARY);
    }
}

#[test]
fn a_yield_lasts_until_its_own_cluster_id_undoes_it() {
    let (_ports, mut cluster) = stopped("yielded", 1);
    cluster.run(0);
    wait_for_state(&cluster, 0, "yielded");
    let id = || get(&cluster, 0, "/api/v1/status")["cluster"].take();
    let id = wait_until("it names its cluster", id, Value::is_string);
    cluster.stop(0);
    cluster.run_with(0, |command| {
        command.args(["--cluster-id", id.as_str().unwrap()])
    });
    run(&cluster, 0, "set /stray kept");
    wait_for_level(&cluster, 0, LEVEL);
}
