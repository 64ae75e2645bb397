//! The promises to clients hold on a host whose disk is full or whose clock is wrong.

mod handovers;
mod heartbeats;
mod repairs;
mod stalls;

use otterkeeper_tests::process::{Cluster, otterkeeper, wait_for_success, wait_until};

use super::degraded::wait_for_finding;
use super::promises::readiness;

fn use_faulty_disks(cluster: &mut Cluster) {
    let library = std::env::var("OTTERKEEPER_BAD_DISK").expect("the path of the faulty disk");
    let folder = cluster.folder().display().to_string();
    cluster.set_variable("LD_PRELOAD", &library);
    cluster.set_variable("OTTERKEEPER_DISK", &format!("{folder}/disk-{{id}}"));
    cluster.set_variable("OTTERKEEPER_BLOCKING_CALLS", &format!("{folder}/calls"));
}

fn set_disk(cluster: &Cluster, number: usize, state: &str) {
    std::fs::write(cluster.folder().join(format!("disk-{}", number + 1)), state).unwrap();
}

#[test]
#[ignore = "needs the faulty disk: cargo xtask test full"]
fn a_member_is_not_ready_while_its_disk_is_full() {
    let library = std::env::var("OTTERKEEPER_BAD_DISK").expect("the path of the faulty disk");
    let mut cluster = Cluster::prepare(3, &[]);
    let switch = cluster.folder().join("disk");
    cluster.run_with(0, |command| {
        command
            .env("LD_PRELOAD", library)
            .env("OTTERKEEPER_DISK", &switch)
    });
    (1..3).for_each(|number| cluster.run(number));
    cluster.wait_all();

    std::fs::write(&switch, "full").expect("there is room");
    wait_for_success(&["set", "/", "new", "--server", &cluster.member(1).http]);
    let is_full = |(code, why): &(u16, String)| *code == 503 && why.contains("disk is full");
    wait_until("it is not ready", || readiness(&cluster, 0), is_full);
    let create = ["create", "/a", "--server", &cluster.member(0).http];
    let output = || String::from_utf8_lossy(&otterkeeper(&create).stderr).into_owned();
    wait_until("a client is told why", output, |output| {
        output.contains("disk is full")
    });
    std::fs::write(&switch, "healthy").expect("there is room");
    cluster.wait(0);
}

#[test]
#[ignore = "needs libfaketime: cargo xtask test full"]
fn a_member_with_a_wrong_clock_is_not_made_leader() {
    let library = std::env::var("OTTERKEEPER_FAKETIME").expect("the path of libfaketime");
    let mut cluster = Cluster::prepare(3, &[]);
    cluster.set_variable("FAKETIME_DONT_FAKE_MONOTONIC", "1");
    cluster.set_variable("DONT_FAKE_MONOTONIC", "1");
    cluster.run_with(0, |command| {
        command.env("LD_PRELOAD", library).env("FAKETIME", "+1d")
    });
    (1..3).for_each(|number| cluster.run(number));
    for number in 0..3 {
        let log = || cluster.log(number);
        wait_until("the clock is noticed", log, |log| {
            log.contains("the clock of member 1")
        });
    }
    let leader = wait_until(
        "another member leads",
        || cluster.leader(),
        |leader| Some(0) < *leader,
    );
    let refused = otterkeeper(&["cluster", "transfer", "1", "--server", &cluster.servers()]);
    let output = String::from_utf8_lossy(&refused.stderr);
    assert!(
        output.contains("the clock of member 1 is wrong"),
        "{output}"
    );

    let leader = leader.expect("it was awaited");
    cluster.stop(leader);
    assert_eq!(cluster.wait_for_leader(), 3 - leader);
}

#[test]
#[ignore = "needs the faulty disk: cargo xtask test full"]
fn doctor_names_a_slow_disk() {
    let mut cluster = Cluster::prepare(3, &[]);
    use_faulty_disks(&mut cluster);
    (0..3).for_each(|number| set_disk(&cluster, number, "healthy"));
    cluster.run_all();
    cluster.wait_all();
    set_disk(&cluster, 2, "slow 400");
    let write = || {
        wait_for_success(&["set", "/", "new", "--server", &cluster.member(0).http]);
        cluster.log(2)
    };
    let trouble = "the disk of member 3 took ";
    wait_until("it notices", write, |log| log.contains(trouble));
    wait_for_finding(
        &cluster.servers(),
        &["warning", trouble, "per sync", "faster disk"],
    );
}
