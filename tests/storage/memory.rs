//! Runaway clients of real servers with a memory budget.

use otterkeeper_client::{Client, ConnectOptions, CreateMode};
use otterkeeper_rig::wire::{Jute, Wire, error_of};
use otterkeeper_tests::process::{Cluster, metric, otterkeeper, wait_for_success, wait_until};

use crate::server::lifecycle::{doctor, get};

const QUOTA_EXCEEDED: i32 = -125;
pub(crate) const SEQUENTIAL: i32 = 2;
const EPHEMERAL_SEQUENTIAL: i32 = 3;

/// Pipelines creates until a whole batch is refused. Returns the session.
pub(crate) fn run_away(zk: &str, prefix: &str, bytes: usize, flags: i32) -> Wire {
    let mut wire = Wire::session(zk, 40_000);
    let create = Jute::create(prefix, &vec![b'x'; bytes], flags);
    for _ in 0..1_000 {
        (0..50).for_each(|xid| wire.request(xid, 1, &create.0));
        let errors = Vec::from_iter((0..50).map(|_| error_of(&wire.frame().unwrap()).unwrap()));
        assert!(
            errors
                .iter()
                .all(|error| [0, QUOTA_EXCEEDED].contains(error)),
            "{errors:?}"
        );
        if !errors.contains(&0) {
            return wire;
        }
    }
    panic!("nothing was refused");
}

async fn connect(cluster: &Cluster) -> Client {
    let options = ConnectOptions::new([&*cluster.member(0).http]);
    Client::connect(options.tls(cluster.credentials().tls()))
        .await
        .unwrap()
}

#[tokio::test]
async fn a_runaway_queue_is_stopped_named_and_drained() {
    // The smallest budget limits the clients of the other members too.
    let mut cluster = Cluster::prepare_secure(3, "");
    cluster.add_settings(3, "memory-bytes = '128MiB'");
    cluster.run_all();
    cluster.init();
    let limit = || metric(&cluster.member(0).http, "tree_limit_bytes");
    wait_until("the limit is known", limit, |limit| {
        *limit == Some(16 << 20)
    });
    cluster.command(0, "queue put jobs first");
    run_away(
        &cluster.member(0).zk,
        "/queues/jobs/entries/entry-100-",
        100_000,
        SEQUENTIAL,
    );

    (0..3).for_each(|number| cluster.kill(number));
    cluster.run_all();
    cluster.wait_all();
    let (done, output) = cluster.try_command(2, "create /more data");
    assert!(!done && output.contains("memory budget"), "{output}");
    let (is_well, output) = cluster.try_command(0, "doctor");
    assert!(
        !is_well && output.contains("subtrees: /queues/jobs/entries ("),
        "{output}"
    );
    assert!(
        !doctor(&cluster, 0).contains("/queues"),
        "only administrators see paths"
    );
    cluster.wait_for_log(2, "writes that grow it are refused");

    let client = connect(&cluster).await;
    let _lock = client.lock("/locks/new", "holder").await.unwrap();
    while client
        .create("/more", "data", CreateMode::Persistent)
        .await
        .is_err()
    {
        let entry = client.take("/queues/jobs", "worker").await.unwrap();
        assert!(entry.finish().await.unwrap());
    }
}

#[tokio::test]
async fn locks_work_beside_a_runaway_of_ephemerals() {
    let cluster = Cluster::start_secure(1, "memory-bytes = '128MiB'");
    let _runaway = run_away(&cluster.member(0).zk, "/e-", 900, EPHEMERAL_SEQUENTIAL);
    let tree = metric(&cluster.member(0).http, "tree_bytes").unwrap();
    assert!((16 << 20..17 << 20).contains(&tree), "{tree}");
    let client = connect(&cluster).await;
    let _lock = client.lock("/locks/new", "holder").await.unwrap();
}

#[test]
fn the_budget_of_each_added_voter_limits_all_members() {
    let mut cluster = Cluster::start(1);
    for (budget, limit) in [(256, 48 << 20), (192, 32 << 20), (128, 16 << 20)] {
        cluster.set_flags(vec![format!("--memory-bytes={budget}MiB")]);
        let added = cluster.join();
        let member = cluster.member(added);
        let (id, url) = (member.id.to_string(), format!("ws://{}", member.http));
        wait_for_success(&[
            "cluster",
            "add",
            &id,
            &url,
            "--server",
            &cluster.member(0).http,
        ]);
        for number in 0..cluster.count() {
            let known = || metric(&cluster.member(number).http, "tree_limit_bytes");
            wait_until("the limit is known", known, |known| *known == Some(limit));
        }
    }
}

#[test]
fn a_new_cluster_has_a_budget_unless_it_is_turned_off() {
    for (flags, is_enforced, logged) in [
        (&[][..], true, "iB, from the "),
        (&["--memory-bytes=0"], false, "there is no memory budget"),
    ] {
        let cluster = Cluster::start_with(1, flags);
        cluster.wait_for_log(0, logged);
        let memory = get(&cluster, 0, "/api/v1/status")["memory"].take();
        assert_eq!(memory["enforced"], is_enforced);
        assert_eq!(memory["budget_bytes"].is_u64(), is_enforced);
    }
}

#[test]
fn doctor_names_the_runaway_among_many_tenants() {
    let cluster = Cluster::start_with(1, &["--memory-bytes=128MiB"]);
    let zk = &cluster.member(0).zk;
    let mut wire = Wire::session(zk, 40_000);
    let mut paths = vec!["/tenants".to_owned()];
    paths.extend((0..3_000).map(|number| format!("/tenants/t{number}")));
    paths.push("/tenants/t777/queue".into());
    for batch in paths.chunks(500) {
        for path in batch {
            wire.request(1, 1, &Jute::create(path, b"", 0).0);
        }
        for _ in batch {
            assert_eq!(error_of(&wire.frame().unwrap()), Some(0));
        }
    }
    run_away(zk, "/tenants/t777/queue/job-", 100_000, SEQUENTIAL);
    let output = doctor(&cluster, 0);
    assert!(
        output.contains("subtrees: /tenants/t777/queue ("),
        "{output}"
    );
}

#[test]
fn doctor_names_the_parent_of_many_large_values() {
    let cluster = Cluster::start_with(1, &["--memory-bytes=128MiB"]);
    let mut wire = Wire::session(&cluster.member(0).zk, 40_000);
    let parent = Jute::create("/big", b"", 0);
    let value = Jute::create("/big/value-", &vec![b'x'; 1_000_000], SEQUENTIAL);
    for create in [&parent].into_iter().chain([&value; 16]) {
        wire.request(1, 1, &create.0);
        assert_eq!(error_of(&wire.frame().unwrap()), Some(0));
    }
    let output = doctor(&cluster, 0);
    assert!(output.contains("subtrees: /big ("), "{output}");
}

#[test]
fn check_fails_and_restore_warns_if_the_data_exceeds_the_budget() {
    let mut cluster = Cluster::start_with(1, &["--memory-bytes=128MiB"]);
    let described = "the memory budget is 128.00 MiB, from --memory-bytes, and allows a tree of 16";
    cluster.wait_for_log(0, described);
    run_away(&cluster.member(0).zk, "/job-", 100_000, SEQUENTIAL);
    let folder = cluster.folder().display().to_string();
    let data = cluster.data(0).display().to_string();
    let run = |words: &[&str]| {
        let output = otterkeeper(words);
        assert!(output.status.success(), "{output:?}");
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    let check = |budget| {
        let output = otterkeeper(&[
            "serve",
            "--check",
            "--id=1",
            "--data",
            &data,
            "--memory-bytes",
            budget,
        ]);
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        (output.status.success(), printed)
    };
    let backup = format!("{folder}/backup");
    run(&["backup", &backup, "--server", &cluster.member(0).http]);
    assert!(
        check("128MiB")
            .1
            .contains("not verified while the server runs")
    );
    cluster.stop(0);

    for (budget, is_exceeded) in [("128MiB", true), ("256MiB", false)] {
        let config = format!("{folder}/{budget}.toml");
        let settings = format!("id = 1\ndata = '{folder}/{budget}'\nmemory-bytes = '{budget}'");
        std::fs::write(&config, settings).unwrap();
        let (passes, checked) = check(budget);
        assert_eq!(passes, !is_exceeded, "{checked}");
        let restored = run(&["restore", &backup, "--config", &config]);
        assert_eq!(restored.contains("warning"), is_exceeded, "{restored}");
        for printed in [checked, restored] {
            let says_why = printed.contains("the tree needs") && printed.contains(described);
            assert_eq!(says_why, is_exceeded, "{printed}");
        }
    }
}
