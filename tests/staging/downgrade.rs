//! In a directory that this version has used, 0.1.2 behaves the same or refuses to start.

use std::fs;

use otterkeeper_tests::process::{Cluster, binary, http, otterkeeper, wait_until, word};

use super::rolling::release;
use crate::released::data::v0_1_2::{MIRRORED, MIRRORING, PROVISIONAL, RESTORED};
use crate::server::lifecycle::{get, run, wait_for_state, yielded};

fn downgrade(cluster: &mut Cluster, number: usize) {
    cluster.kill(number);
    cluster.set_binary(&release("0.1.2"));
    cluster.run(number);
    cluster.set_binary(binary());
}

#[track_caller]
fn assert_refused(cluster: &mut Cluster, number: usize) {
    cluster.kill(number);
    let (file, logged) = (
        cluster.data(number).join("identity"),
        cluster.log(number).len(),
    );
    let before = fs::read(&file).expect("it has an identity");
    downgrade(cluster, number);
    assert!(!cluster.ends(number));
    assert!(cluster.log(number)[logged..].contains("version 2"));
    assert_eq!(fs::read(file).ok(), Some(before));
}

#[track_caller]
fn wait_for_old_state(cluster: &Cluster, number: usize, state: &str) {
    wait_until(
        state,
        || get(cluster, number, "/api/status"),
        |it| it["state"] == state,
    );
}

#[test]
#[ignore = "needs a built server and those of the releases: cargo xtask test --full"]
fn empty_waiting_and_removed_servers_go_on() {
    let mut cluster = Cluster::prepare(3, &[]);
    cluster.run(2);
    wait_for_state(&cluster, 2, "forming");
    downgrade(&mut cluster, 2);
    (0..2).for_each(|number| cluster.run(number));
    cluster.wait_all();

    cluster.kill(2);
    cluster.wipe(2, false);
    cluster.run(2);
    wait_for_state(&cluster, 2, "waiting");
    // With nobody to tell it, only its directory keeps it from forming a cluster.
    (0..2).for_each(|number| cluster.kill(number));
    downgrade(&mut cluster, 2);
    wait_for_old_state(&cluster, 2, "joining");
    (0..2).for_each(|number| cluster.run(number));
    run(&cluster, 0, "cluster replace 3");
    cluster.kill(2);
    cluster.run(2);
    wait_for_state(&cluster, 2, "member");

    run(&cluster, 0, "cluster remove 3");
    wait_for_state(&cluster, 2, "removed");
    downgrade(&mut cluster, 2);
    wait_for_old_state(&cluster, 2, "removed");
}

#[test]
#[ignore = "needs a built server and those of the releases: cargo xtask test --full"]
fn members_and_mirrors_at_the_old_level_go_on() {
    for (fixture, state, mode) in [
        (RESTORED, "member", "rw"),
        (MIRRORED, "member", "rw"),
        (MIRRORING, "mirroring", "ro"),
    ] {
        let (_ports, mut cluster) = fixture.prepare();
        cluster.run_all();
        (0..3).for_each(|number| wait_for_state(&cluster, number, state));
        (0..3).for_each(|number| downgrade(&mut cluster, number));
        for number in 0..3 {
            wait_until(
                mode,
                || word(&cluster.member(number).zk, "isro"),
                |it| it == mode,
            );
        }
    }
}

#[test]
#[ignore = "needs a built server and those of the releases: cargo xtask test --full"]
fn a_provisional_cluster_stays_so_until_the_release_establishes_it() {
    let (_ports, mut cluster) = PROVISIONAL.prepare();
    cluster.run_all();
    for (number, state) in ["provisional", "waiting", "waiting"]
        .into_iter()
        .enumerate()
    {
        wait_for_state(&cluster, number, state);
        downgrade(&mut cluster, number);
    }
    let readiness = || {
        http(&cluster.member(0).http, "GET", "/readyz")
            .unwrap_or_default()
            .1
    };
    wait_until("it is provisional", readiness, |it| {
        it.contains("waits until a majority")
    });
    run(&cluster, 0, "cluster add");
    cluster.wait_all();
    (0..3).for_each(|number| cluster.kill(number));
    cluster.run(0);
    wait_for_state(&cluster, 0, "member");
}

#[test]
#[ignore = "needs a built server and those of the releases: cargo xtask test --full"]
fn the_new_states_and_the_new_level_are_refused() {
    let mut cluster = yielded();
    assert_refused(&mut cluster, 0);
    let backup = cluster.folder().join("backup").display().to_string();
    run(&cluster, 1, &format!("backup {backup}"));
    assert_refused(&mut cluster, 1);

    // A file in the way of the snapshots interrupts a restore.
    let mut target = Cluster::prepare(2, &[]);
    target.run(0);
    wait_for_state(&target, 0, "forming");
    target.stop(0);
    let (data, obstacle) = (
        format!("--data={}", target.data(0).display()),
        target.data(0).join("snapshots"),
    );
    let restore = || {
        otterkeeper(&["restore", &backup, "--id=1", &data])
            .status
            .success()
    };
    let _ = fs::remove_dir_all(&obstacle);
    fs::write(&obstacle, "").expect("there is room");
    assert!(!restore());
    fs::remove_file(obstacle).expect("it is there");
    assert_refused(&mut target, 0);
    assert!(restore());
    assert_refused(&mut target, 0);
}
