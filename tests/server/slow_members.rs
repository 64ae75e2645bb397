//! A membership change lasts until it completes or is cancelled, and slow disks do not defeat it.

use std::fs;

use otterkeeper_tests::process::{Cluster, http, otterkeeper, wait_for_success, wait_until};
use serde_json::{Value, json};

use super::lifecycle::{add, get, run, wait_for_state};

fn with_faulty_disks() -> Cluster {
    let library = std::env::var("OTTERKEEPER_BAD_DISK").expect("the path of the faulty disk");
    let mut cluster = Cluster::prepare(3, &[]);
    cluster.set_variable("LD_PRELOAD", &library);
    cluster.set_variable(
        "OTTERKEEPER_DISK",
        &format!("{}/disk-{{id}}", cluster.folder().display()),
    );
    cluster.run_all();
    cluster.wait_all();
    cluster
}

fn set_disk(cluster: &Cluster, number: usize, state: &str) {
    fs::write(cluster.folder().join(format!("disk-{}", number + 1)), state).expect("there is room");
}

/// Starts a fourth server, which can store its identity but no log entry.
fn join_stuck(cluster: &mut Cluster) -> usize {
    let number = cluster.join();
    wait_for_state(cluster, number, "waiting");
    set_disk(cluster, number, "hung-data");
    number
}

#[track_caller]
fn wait_for_pending(cluster: &Cluster, number: usize, id: &Value) {
    let members = || get(cluster, number, "/api/v1/members");
    wait_until(
        &format!("the pending change is that of {id}"),
        members,
        |members| members["members"].is_array() && members["pending"][0]["id"] == *id,
    );
}

#[test]
#[ignore = "needs the faulty disk: cargo xtask test full"]
fn a_change_outlives_its_leader_and_does_not_block_replacing_it() {
    let mut cluster = with_faulty_disks();
    let new = join_stuck(&mut cluster);
    let mut command = add(&cluster, new);
    let leader = cluster.wait_for_leader();
    let other = (leader + 1) % 3;
    wait_for_pending(&cluster, other, &json!(4));
    wait_until(
        "it shows progress",
        || command.log(),
        |log| log.contains("member 4 has copied"),
    );

    cluster.kill(leader);
    cluster.wipe(leader, false);
    cluster.run(leader);
    run(&cluster, other, &format!("cluster replace {}", leader + 1));
    wait_for_pending(&cluster, leader, &json!(4));
    let config = wait_for_success(&[
        "get",
        "/zookeeper/config",
        "--server",
        &cluster.member(other).http,
    ]);
    let config = String::from_utf8_lossy(&config.stdout);
    assert_eq!(
        [":participant", ":observer"].map(|role| config.matches(role).count()),
        [3, 1],
        "{config}"
    );

    set_disk(&cluster, new, "slow 250");
    assert!(command.ends().success());
    wait_for_state(&cluster, new, "member");
}

#[test]
#[ignore = "needs the faulty disk: cargo xtask test full"]
fn a_cancelled_change_ends_its_command() {
    let mut cluster = with_faulty_disks();
    let new = join_stuck(&mut cluster);
    let mut command = add(&cluster, new);
    wait_for_pending(&cluster, 0, &json!(4));
    run(&cluster, 0, "cluster cancel 4");
    assert_eq!(command.ends().code(), Some(1));
    assert!(command.log().contains("cancelled"), "{}", command.log());
    wait_for_pending(&cluster, 0, &Value::Null);
    assert_eq!(
        get(&cluster, 0, "/api/v1/members")["members"][3]["role"],
        "learner"
    );
}

#[test]
#[ignore = "needs the faulty disk: cargo xtask test full"]
fn a_slow_transfer_reports_its_real_outcome() {
    let cluster = with_faulty_disks();
    let target = (cluster.wait_for_leader() + 1) % 3;
    (0..3).for_each(|number| set_disk(&cluster, number, "slow 1100"));
    let done = otterkeeper(&[
        "cluster",
        "transfer",
        &(target + 1).to_string(),
        "--server",
        &cluster.servers(),
    ]);
    assert_eq!(
        done.status.success(),
        cluster.wait_for_leader() == target,
        "{done:?}"
    );
}

#[test]
#[ignore = "needs the faulty disk: cargo xtask test full"]
fn a_live_voter_is_not_removed_during_a_promotion_unless_that_is_forced() {
    let mut cluster = with_faulty_disks();
    let new = join_stuck(&mut cluster);
    let _command = add(&cluster, new);
    wait_for_pending(&cluster, 0, &json!(4));
    let refused = otterkeeper(&["cluster", "remove", "3", "--server", &cluster.servers()]);
    let output = String::from_utf8_lossy(&refused.stderr);
    assert!(
        output.contains("the promotion of member 4 is pending"),
        "{output}"
    );
    wait_for_pending(&cluster, 0, &json!(4));

    let forced = http(&cluster.member(0).http, "DELETE", "/api/v1/members/3?force");
    assert_eq!(forced, Some((204, String::new())));
    wait_for_state(&cluster, 2, "removed");
    wait_for_pending(&cluster, 0, &json!(4));
}
