//! When members write large snapshots, and how they send them.

use std::collections::BTreeSet;
use std::fs;
use std::time::UNIX_EPOCH;

use otterkeeper_client::{Client, ConnectOptions, CreateMode};
use otterkeeper_core::base::rng::Rng;
use otterkeeper_tests::process::{Cluster, Request, wait_for_success, wait_until};

const MB: u64 = 1_000_000;
const FLAGS: [&str; 2] = ["--compact-bytes=4000000", "--keep-bytes=0"];

/// Creates eight znodes of one megabyte.
async fn fill(cluster: &Cluster, mut byte: impl FnMut() -> u8) {
    let options = ConnectOptions::new([&*cluster.member(0).http]);
    let client = Client::connect(options).await.unwrap();
    for _ in 0..8 {
        let data: Vec<u8> = (0..MB).map(|_| byte()).collect();
        let mode = CreateMode::PersistentSequential;
        client.create("/large", data, mode).await.unwrap();
    }
}

#[tokio::test]
#[ignore = "needs a built server: cargo xtask test"]
async fn quiet_members_take_turns_at_large_snapshots() {
    let cluster = Cluster::start_with(3, &FLAGS);
    let mut rng = Rng::new(1);
    // The first five or six megabytes trigger a snapshot, and the rest wait for a quiet one.
    fill(&cluster, || rng.below(256) as u8).await;
    let turn_of = |member| {
        let files = fs::read_dir(cluster.data(member).join("snapshots")).unwrap();
        let mut files = files.flatten().flat_map(|it| it.metadata());
        let written = files.find(|it| it.len() > 8 * MB)?.modified().unwrap();
        Some(written.duration_since(UNIX_EPOCH).unwrap().as_secs() / 5)
    };
    let turns = [0, 1, 2].map(|member| {
        wait_until(
            "a snapshot has all znodes",
            || turn_of(member),
            Option::is_some,
        )
    });
    assert_eq!(BTreeSet::from(turns).len(), 3, "{turns:?}");
}

#[tokio::test]
#[ignore = "needs a built server: cargo xtask test"]
async fn a_new_member_receives_a_compressed_snapshot() {
    let mut cluster = Cluster::start_with(1, &FLAGS);
    fill(&cluster, || 7).await;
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
