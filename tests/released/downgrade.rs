//! In a directory that this version has used, 0.1.2 behaves the same or refuses to start.

use std::fs;
use std::path::Path;
use std::process::Command;

use otterkeeper_tests::process::{Cluster, Process, binary, http, otterkeeper, wait_until, word};

use super::data::v0_1_2::{MIRRORED, MIRRORING, PROVISIONAL, RESTORED};
use super::rolling::release;
use crate::server::lifecycle::{add, get, run, wait_for_state, yielded};
use crate::zookeeper::migration::stand_in::{Leader, Port};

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
    let identity: serde_json::Value = serde_json::from_slice(&before).expect("it is JSON");
    assert!(cluster.log(number)[logged..].contains(&format!("version {}", identity["format"])));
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
#[ignore = "needs the servers of earlier releases: cargo xtask test long"]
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
    // The others are down, so only its directory keeps it from forming a cluster.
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
#[ignore = "needs the servers of earlier releases: cargo xtask test long"]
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
#[ignore = "needs the servers of earlier releases: cargo xtask test long"]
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
#[ignore = "needs the servers of earlier releases: cargo xtask test long"]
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

/// Gives a server a disk that behaves as the file at `switch` says.
fn with_faulty_disk<'a>(command: &'a mut Command, switch: &Path) -> &'a mut Command {
    let library = std::env::var("OTTERKEEPER_BAD_DISK").expect("the path of the faulty disk");
    command
        .env("LD_PRELOAD", library)
        .env("OTTERKEEPER_DISK", switch)
}

#[test]
#[ignore = "needs the servers of earlier releases: cargo xtask test long"]
fn listening_and_joining_servers_go_on() {
    let mut cluster = Cluster::prepare(1, &[]);
    cluster.run_with(0, |it| it.arg("--discovery-ms=600000"));
    wait_for_state(&cluster, 0, "listening");
    downgrade(&mut cluster, 0);
    run(&cluster, 0, "create /kept");

    let switch = cluster.folder().join("disk");
    cluster.add(2).joins = true;
    cluster.run_with(1, |it| with_faulty_disk(it, &switch));
    wait_for_state(&cluster, 1, "waiting");
    fs::write(&switch, "hung-data").expect("there is room");
    let _command = add(&cluster, 1);
    wait_for_state(&cluster, 1, "joining");
    downgrade(&mut cluster, 1);
    run(&cluster, 1, "get /kept");
}

#[test]
#[ignore = "needs the servers of earlier releases: cargo xtask test long"]
fn a_comparing_server_goes_on_with_the_swap() {
    let mut cluster = Cluster::prepare(2, &[]);
    let folder = cluster.folder().to_owned();
    fs::create_dir(folder.join("version-2")).expect("there is room");
    let log = include_bytes!("../zookeeper/migration/files/3.9.5/log.1");
    fs::write(folder.join("version-2/log.1"), log).expect("there is room");
    let cfg = format!(
        "dataDir={}\nadmin.enableServer=false\n4lw.commands.whitelist=*",
        folder.display()
    );
    fs::write(folder.join("zoo.cfg"), cfg).expect("there is room");
    cluster.set_flags(vec![format!("--zoo-cfg={}/zoo.cfg", folder.display())]);
    cluster.run(0);
    wait_for_state(&cluster, 0, "comparing");
    downgrade(&mut cluster, 0);
    cluster.run(1);
    cluster.wait_all();
    assert!(cluster.log(1).contains("imported ZooKeeper's data"));
}

#[test]
#[ignore = "needs the servers of earlier releases: cargo xtask test long"]
fn a_switching_mirror_is_refused_even_at_the_old_level() {
    let (mut cluster, leader, port) = (Cluster::prepare(1, &[]), Leader::start(), Port::of(1));
    let [cfg, switch] = ["zoo.cfg", "disk"].map(|name| cluster.folder().join(name));
    fs::write(
        &cfg,
        format!("server.1={}:1;{}", leader.address, port.address),
    )
    .expect("there is room");
    let follow = |program: &Path| {
        let mut command = Command::new(program);
        command.args([
            "mirror",
            "--take-over",
            "--id=1",
            "--zk-listen=off",
            "--listen",
            &cluster.member(0).http,
        ]);
        command
            .arg("--data")
            .arg(cluster.data(0))
            .arg("--from")
            .arg(&cfg);
        let mirror = Process::logged("the mirror", with_faulty_disk(&mut command, &switch));
        wait_until(
            "it follows",
            || mirror.log(),
            |it| it.contains("not closed"),
        );
        mirror
    };
    drop(follow(&release("0.1.2")));
    let mirror = follow(binary());
    // Several slow syncs lie between this state and the next.
    fs::write(&switch, "slow 800").expect("there is room");
    drop(port);
    let record = || fs::read_to_string(cluster.data(0).join("identity")).unwrap_or_default();
    wait_until("it is switching", record, |it| it.contains("switching"));
    drop(mirror);
    assert_refused(&mut cluster, 0);
}
