//! When members write large snapshots, how they send them, and what that costs in memory.

use core::time::Duration;
use std::collections::BTreeSet;
use std::fs;
use std::io::Write;
use std::net::TcpStream;
use std::thread::sleep;
use std::time::UNIX_EPOCH;

use otterkeeper_client::{Client, ConnectOptions, CreateMode};
use otterkeeper_core::base::rng::Rng;
use otterkeeper_tests::process::{Cluster, Request, wait_for_success, wait_until};

const MB: u64 = 1_000_000;
const FLAGS: [&str; 3] = [
    "--compact-bytes=4000000",
    "--keep-bytes=0",
    "--request-bytes=8000000",
];

async fn create(cluster: &Cluster, data: Vec<u8>) {
    let options = ConnectOptions::new([&*cluster.member(0).http]);
    let client = Client::connect(options).await.unwrap();
    let mode = CreateMode::PersistentSequential;
    client.create("/large", data, mode).await.unwrap();
}

/// Waits for a snapshot of more than `bytes`, and returns the 5 s turn in which it was written.
fn turn_of_snapshot(cluster: &Cluster, member: usize, bytes: u64) -> u64 {
    let find = || {
        let files = fs::read_dir(cluster.data(member).join("snapshots")).unwrap();
        let mut files = files.flatten().flat_map(|file| file.metadata());
        files
            .find(|metadata| metadata.len() > bytes)?
            .modified()
            .ok()
    };
    let written = wait_until("the snapshot is written", find, Option::is_some).unwrap();
    written.duration_since(UNIX_EPOCH).unwrap().as_secs() / 5
}

#[tokio::test]
async fn quiet_members_take_turns_at_large_snapshots() {
    let cluster = Cluster::start_with(3, &FLAGS);
    let mut rng = Rng::new(1);
    let mut random = |bytes| (0..bytes).map(|_| rng.below(256) as u8).collect();
    create(&cluster, random(6 * MB)).await;
    for member in 0..3 {
        turn_of_snapshot(&cluster, member, 6 * MB);
    }
    // Too little for a regular snapshot, but enough for a quiet one.
    create(&cluster, random(3 * MB)).await;
    let turns = [0, 1, 2].map(|member| turn_of_snapshot(&cluster, member, 9 * MB));
    assert_eq!(BTreeSet::from(turns).len(), 3, "{turns:?}");
}

#[tokio::test]
async fn a_new_member_receives_a_compressed_snapshot() {
    let mut cluster = Cluster::start_with(1, &FLAGS);
    for _ in 0..8 {
        create(&cluster, vec![7; MB as usize]).await;
    }
    let new = cluster.join();
    cluster.wait_until_up(new);
    let (leader, added) = (&cluster.member(0).http, &cluster.member(new).http);
    let url = format!("ws://{added}");
    wait_for_success(&["cluster", "add", "2", &url, "--server", leader]);
    let last = wait_for_success(&["get", "/large0000000007", "--server", added]);
    assert!(last.stdout.starts_with(&vec![7; MB as usize]));

    let report = Request::new(leader, "GET /api/v1/cluster")
        .send()
        .unwrap()
        .json();
    let sent = report["members"][0]["report"]["links"][0]["sent_bytes"].as_u64();
    assert!(sent.is_some_and(|sent| sent < 4 * MB), "{report}");
}

#[test]
fn an_export_postpones_repacking_and_a_dead_member_does_not() {
    let mut cluster = Cluster::start_with(3, &["--compact-bytes=8000000", "--keep-bytes=0"]);
    let leader = cluster.wait_for_leader();
    let (exporter, absent) = ((leader + 1) % 3, (leader + 2) % 3);
    cluster.kill(absent);
    let load = "bench --keys=60000 --value-bytes=8 --reads=100 --warm-up=0 --seconds=0.01 --zk";
    let load = Vec::from_iter(load.split(' ').chain([&*cluster.member(exporter).zk]));
    wait_for_success(&load);
    // Nobody reads this export, and it is larger than the socket buffers.
    let host = &cluster.member(exporter).http;
    let mut export = TcpStream::connect(host).unwrap();
    let request = format!("POST /api/v1/export?path=/ HTTP/1.1\r\nHost: {host}\r\n\r\n");
    export.write_all(request.as_bytes()).unwrap();

    for member in [leader, exporter] {
        turn_of_snapshot(&cluster, member, 0);
    }
    // A quiet member repacks in the turn after its snapshot.
    sleep(Duration::from_secs(8));
    let has_repacked = |cluster: &Cluster, member| cluster.log(member).contains("repacked");
    assert!(!has_repacked(&cluster, exporter));

    drop(export);
    let both = || [leader, exporter].map(|member| has_repacked(&cluster, member));
    wait_until("both have repacked", both, |both| *both == [true; 2]);
}
