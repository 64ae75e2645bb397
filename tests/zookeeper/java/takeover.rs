//! A mirror replaces a running ZooKeeper while clients write, and a leader is killed on each side.

use core::sync::atomic::{AtomicBool, Ordering};
use core::time::Duration;
use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::thread::{sleep, spawn};

use otterkeeper_rig::relay::Relay;
use otterkeeper_rig::server::{member_flags, mirror};
use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::{
    Cluster, Process, Signal, binary, free_address, otterkeeper, signal, wait_until, word,
};
use zookeeper_client::{Acls, CreateMode, Error};

use super::running::{SNAPSHOTS, fill};
use super::servers::{Lifetimes, ZooKeeper};
use crate::zookeeper::foreign::secured;
use crate::zookeeper::migration::{
    Age, SUPER_DIGEST, Znodes, assert_equal, read_member, read_zookeeper, runtime,
};

/// The names of the znodes whose creation was acknowledged, until it is told to stop.
async fn write(servers: String, credentials: &Credentials, stop: Arc<AtomicBool>) -> Vec<String> {
    let open = CreateMode::Persistent.with_acls(Acls::anyone_all());
    let (mut acknowledged, mut number) = (Vec::new(), 0);
    while !stop.load(Ordering::Relaxed) {
        let Ok(client) = secured(credentials).connect(&servers).await else {
            tokio::time::sleep(Duration::from_millis(50)).await;
            continue;
        };
        loop {
            let path = format!("/written-{number}");
            number += 1;
            match client.create(&path, b"", &open).await {
                Ok(_) => acknowledged.push(path),
                Err(Error::SessionExpired | Error::ClientClosed) => break,
                Err(_) => tokio::time::sleep(Duration::from_millis(10)).await,
            }
            if stop.load(Ordering::Relaxed) {
                break;
            }
        }
    }
    acknowledged
}

/// Starts a mirror that will serve at the first of these client addresses.
fn start_mirror(
    folder: &Path,
    zookeeper: &ZooKeeper,
    doors: &[&str],
    flags: &[String],
) -> (Process, String) {
    fs::create_dir_all(folder).expect("there is room");
    let lines = zookeeper
        .members
        .iter()
        .zip(doors)
        .map(|(member, door)| member.server_line(&member.http, door));
    let from = folder.join("zoo.cfg");
    fs::write(&from, lines.collect::<String>()).expect("there is room");
    let http = free_address();
    let mut mirror = mirror(binary(), &from);
    mirror
        .args(member_flags(1, &folder.join("data"), &http, doors[0]))
        .args(flags);
    let mirror = Process::logged("the mirror", &mut mirror);
    wait_until(
        "the mirror follows",
        || mirror.log(),
        |log| log.contains("transactions behind"),
    );
    (mirror, http)
}

#[test]
#[ignore = "needs ZooKeeper: cargo xtask test against-zookeeper"]
fn a_mirror_takes_over_without_losing_a_write() {
    let mut zookeeper = ZooKeeper::start_with(3, Lifetimes::Short, &[SNAPSHOTS]);
    let door = |server: String| Relay::open(&free_address(), &server, Duration::ZERO).unwrap();
    let doors: Vec<Relay> = zookeeper.addresses().into_iter().map(door).collect();
    let servers: Vec<&str> = doors.iter().map(|door| &*door.address).collect();
    let runtime = runtime();
    drop(runtime.block_on(fill(servers[0], Age::New)));

    let folder = zookeeper.data(0).with_file_name("mirror");
    // The mirror is member 1, and is told that clients reach ZooKeeper only through the relays.
    let mut others = Cluster::prepare_secure(3, SUPER_DIGEST);
    let credentials = others.credentials();
    let mut flags = vec![format!("--config={}/1.toml", others.folder().display())];
    let declared = (1..).zip(&servers);
    flags.extend(declared.map(|(id, door)| format!("--client-address={id}={door}")));
    let (mirror, _) = start_mirror(&folder, &zookeeper, &servers, &flags);
    // A mirror that was killed resumes.
    drop(mirror);
    let (mirror, http) = start_mirror(&folder, &zookeeper, &servers, &flags);

    // Members join it while ZooKeeper serves, and show readers the same znodes.
    let joining = [1, 2];
    for at in joining {
        others.member_mut(at).joins = true;
        others.run(at);
        let (id, url) = (
            (at + 1).to_string(),
            format!("ws://{}", others.member(at).http),
        );
        credentials.wait_for_success(&http, &["cluster", "add", &id, &url]);
    }
    let last = others.member(joining[1]).zk.clone();
    wait_for_mode(&last, "ro");
    let mut there = runtime.block_on(read_zookeeper(&zookeeper.addresses()[0]));
    let mut here = runtime.block_on(read_member(&others, 2));
    // `/zookeeper` differs, because only the mirror has the child `/zookeeper/mirror`.
    for znodes in [&mut there, &mut here] {
        znodes.remove("/zookeeper");
        znodes.remove("/zookeeper/mirror");
    }
    assert_equal(&there, &here);

    let stop = Arc::new(AtomicBool::new(false));
    let later = joining
        .map(|at| format!("tcp+tls://{}", others.member(at).zk))
        .join(",");
    let (stopped, all) = (Arc::clone(&stop), format!("{},{later}", servers.join(",")));
    let writer = spawn(move || self::runtime().block_on(write(all, &credentials, stopped)));
    // The pauses from here on give the writer time in each phase.
    sleep(Duration::from_secs(2));
    let leader = zookeeper.wait_for_leader();
    zookeeper.kill(leader);
    sleep(Duration::from_secs(4));
    signal(mirror.id(), Signal::USR1);
    // It must not take over while ZooKeeper serves.
    sleep(Duration::from_secs(3));
    assert!(
        !mirror.log().contains("Taking over"),
        "the ports are open: {}",
        mirror.log()
    );
    doors.iter().for_each(Relay::close);
    let there = runtime.block_on(read_zookeeper(&zookeeper.addresses()[(leader + 1) % 3]));
    wait_for_mode(servers[0], "rw");
    // The first member of the new cluster leads it, and is killed under load.
    drop(mirror);
    wait_for_mode(&last, "rw");
    sleep(Duration::from_secs(1));
    stop.store(true, Ordering::Relaxed);
    let acknowledged = writer.join().expect("the writer ends");

    let here = runtime.block_on(read_member(&others, 2));
    compare(&acknowledged, there, here);
}

#[test]
#[ignore = "needs ZooKeeper: cargo xtask test against-zookeeper"]
fn doctor_says_whether_a_mirror_is_fed() {
    let mut zookeeper = ZooKeeper::start_with(3, Lifetimes::Short, &[]);
    let doors = [free_address(), free_address(), free_address()];
    let folder = zookeeper.data(0).with_file_name("mirror");
    let (_mirror, http) = start_mirror(
        &folder,
        &zookeeper,
        &doors.each_ref().map(String::as_str),
        &[],
    );
    let doctor = || {
        String::from_utf8_lossy(&otterkeeper(&["doctor", "--server", &http]).stdout).into_owned()
    };
    let fed = format!("mirror of ZooKeeper, fed by {http}");
    wait_until("the mirror is fed", doctor, |output| output.contains(&fed));
    (0..3).for_each(|at| zookeeper.kill(at));
    wait_until("nothing feeds it", doctor, |output| {
        output.contains("no reachable member is feeding it")
    });
}

#[test]
#[ignore = "needs ZooKeeper: cargo xtask test against-zookeeper"]
fn the_ports_of_the_live_configuration_count_also_after_an_election() {
    let mut zookeeper = ZooKeeper::start_with(3, Lifetimes::Short, &[]);
    // The file is wrong: these ports refuse connections.
    let doors = [free_address(), free_address(), free_address()];
    let doors = doors.each_ref().map(String::as_str);
    let folder = zookeeper.data(0).with_file_name("mirror");
    let (mirror, _) = start_mirror(&folder, &zookeeper, &doors, &[]);
    let leader = zookeeper.wait_for_leader();
    zookeeper.kill(leader);
    signal(mirror.id(), Signal::USR1);
    let mut open = zookeeper.addresses();
    open.remove(leader);
    let status = format!(
        " 0 transactions behind; cannot take over: {} not closed; {} not closed\n",
        open[0], open[1]
    );
    let log = wait_until("it waits", || mirror.log(), |log| log.contains(&status));
    assert!(!log.contains("does not answer `conf`"), "{log}");
}

/// Waits until a server answers `isro` with this mode.
#[track_caller]
fn wait_for_mode(server: &str, mode: &str) {
    wait_until(
        &format!("{server} is {mode}"),
        || word(server, "isro"),
        |answer| answer == mode,
    );
}

/// Every acknowledged write must be there, and everything that ZooKeeper had must be as it was.
fn compare(acknowledged: &[String], mut there: Znodes, here: Znodes) {
    let lost = acknowledged.iter().filter(|path| !here.contains_key(*path));
    let lost: Vec<&String> = lost.collect();
    assert!(
        lost.is_empty(),
        "{} of {}: {lost:?}",
        lost.len(),
        acknowledged.len()
    );
    let after = acknowledged
        .iter()
        .filter(|path| !there.contains_key(*path));
    let (all, after) = (acknowledged.len(), after.count());
    assert!(100 < all && 0 < after, "{all} and {after}");
    let kept = here
        .into_iter()
        .filter(|(path, _)| there.contains_key(path));
    let mut kept: Znodes = kept.collect();
    // The root's Stat differs, because it has gained children since.
    for znodes in [&mut kept, &mut there] {
        znodes.remove("/");
    }
    assert_equal(&there, &kept);
    println!("* {all} acknowledged writes are there, {after} of them from after the change");
}
