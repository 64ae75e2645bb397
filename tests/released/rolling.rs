//! Rolling upgrades: members of a release and of this tree serve in one cluster under load, while they are upgraded, downgraded
//! and upgraded again. `OTTERKEEPER_RELEASES` names a folder with each release's server, such as `otterkeeper-0.1.0`.

use core::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use core::time::Duration;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::spawn;

use otterkeeper_core::config::FEATURE_LEVEL;
use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::{Cluster, binary, http, otterkeeper, wait_until};
use tokio::runtime::Builder;
use tokio::time::sleep;
use zookeeper_client::{Acls, Client, CreateMode, CreateOptions, Error};

use super::unpack;
use crate::server::lifecycle::{get, run, wait_for_state};
use crate::zookeeper::foreign::secured;

const OPEN: CreateOptions<'static> = CreateMode::Persistent.with_acls(Acls::anyone_all());
const EPHEMERAL: CreateOptions<'static> = CreateMode::Ephemeral.with_acls(Acls::anyone_all());
const ROOT: &str = "/acknowledged";

/// The server of a release.
pub(super) fn release(version: &str) -> PathBuf {
    let folder = std::env::var_os("OTTERKEEPER_RELEASES").expect("OTTERKEEPER_RELEASES is set");
    Path::new(&folder).join(format!("otterkeeper-{version}"))
}

/// What the test and its writer share.
#[derive(Default)]
struct Load {
    acknowledged: AtomicUsize,
    stop: AtomicBool,
}

impl Load {
    fn wait_for_more_writes(&self) {
        let count = || self.acknowledged.load(Ordering::Relaxed);
        let before = count();
        wait_until("20 more writes are acknowledged", count, |now| {
            before + 20 <= *now
        });
    }
}

/// Creates znodes until it is told to stop, then checks that each acknowledged one exists.
/// Meanwhile it holds a lock, which a second client keeps trying to take.
async fn write(servers: String, credentials: Option<Arc<Credentials>>, load: Arc<Load>) {
    let connect = async || match &credentials {
        Some(credentials) => secured(credentials).secure_connect(&servers).await,
        None => Client::connect(&servers).await,
    };
    let client = connect().await.expect("a session");
    client.create(ROOT, b"", &OPEN).await.expect("made");
    client
        .create("/alive", b"", &EPHEMERAL)
        .await
        .expect("made");
    let rival = connect().await.expect("a session");
    let mut acknowledged = Vec::new();
    for number in 0.. {
        if load.stop.load(Ordering::Relaxed) {
            break;
        }
        let taken = rival.create("/alive", b"", &EPHEMERAL).await;
        assert!(taken.is_err(), "the lock has a second holder");
        match client.create(&format!("{ROOT}/{number}"), b"", &OPEN).await {
            Ok(_) => {
                acknowledged.push(number.to_string());
                load.acknowledged.fetch_add(1, Ordering::Relaxed);
            }
            Err(Error::SessionExpired) => panic!("the session does not live on"),
            // The server is gone, and the client looks for another one.
            Err(_) => sleep(Duration::from_millis(10)).await,
        }
    }
    client.sync(ROOT).await.expect("a leader");
    let found = client.list_children(ROOT).await.expect("it is there");
    let found = BTreeSet::from_iter(found);
    let lost = acknowledged.iter().filter(|name| !found.contains(*name));
    assert_eq!(lost.count(), 0, "each acknowledged write is there");
    let alive = client.check_stat("/alive").await.expect("an answer");
    assert!(alive.is_some(), "the session has lived all the time");
}

/// Stops each member in order, the leader last, and starts it as this binary.
fn replace_all(cluster: &mut Cluster, binary: &Path, load: &Load) {
    cluster.set_binary(binary);
    let leader = cluster.wait_for_leader();
    for number in [leader + 1, leader + 2, leader].map(|number| number % 3) {
        cluster.stop(number);
        cluster.run(number);
        cluster.wait(number);
        load.wait_for_more_writes();
    }
}

fn replace(cluster: &mut Cluster, number: usize, binary: &Path) {
    cluster.stop(number);
    cluster.set_binary(binary);
    cluster.run(number);
}

fn level(cluster: &Cluster, number: usize) -> Option<u64> {
    let (_, status) = http(&cluster.member(number).http, "GET", "/api/v1/status")?;
    serde_json::from_str::<serde_json::Value>(&status).ok()?["feature_level"].as_u64()
}

/// Runs a command against the cluster. Returns whether it succeeded, and its output.
fn operate(cluster: &Cluster, words: &[&str]) -> (bool, String) {
    if cluster.is_secure() {
        return cluster.credentials().run(&cluster.servers(), words);
    }
    let output = otterkeeper(&[words, &["--server", &cluster.servers()]].concat());
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    (output.status.success(), printed)
}

const RAISE: [&str; 2] = ["cluster", "raise-level"];

fn assert_member_holds_level_back(cluster: &Cluster, number: usize) {
    let (is_raised, output) = operate(cluster, &RAISE);
    assert!(
        !is_raised && output.contains(&format!("member {} did not confirm", number + 1)),
        "{output}"
    );
    assert!(!operate(cluster, &["doctor"]).1.contains("raise-level"));
}

/// The level has not risen by itself, and does on request.
fn raise_level(cluster: &Cluster, old_level: u64, load: &Load) {
    assert_eq!(level(cluster, cluster.wait_for_leader()), Some(old_level));
    assert!(operate(cluster, &["doctor"]).1.contains("raise-level"));
    let (is_raised, output) = operate(cluster, &RAISE);
    assert!(is_raised, "{output}");
    for number in 0..3 {
        wait_until(
            "the level is raised",
            || level(cluster, number),
            |it| *it == Some(FEATURE_LEVEL.into()),
        );
    }
    load.wait_for_more_writes();
}

/// Starts the members as a release, and checks that these steps lose no write and no session.
fn under_load(mut cluster: Cluster, released: &Path, steps: impl FnOnce(&mut Cluster, &Load)) {
    cluster.set_binary(released);
    cluster.run_all();
    cluster.wait_all();
    let load = Arc::new(Load::default());
    let credentials = cluster.is_secure().then(|| cluster.credentials());
    let writing = write(cluster.zk_hosts(), credentials, Arc::clone(&load));
    let writer = spawn(move || {
        let runtime = Builder::new_current_thread().enable_all().build();
        runtime.expect("a runtime").block_on(writing);
    });
    load.wait_for_more_writes();
    steps(&mut cluster, &load);
    load.stop.store(true, Ordering::Relaxed);
    writer.join().expect("nothing is lost");
}

/// `newest_level` is the highest feature level that the release supports.
fn found_together_with(version: &str, newest_level: u64) {
    let released = release(version);
    for (two, third) in [(binary(), &*released), (&*released, binary())] {
        let mut cluster = Cluster::prepare(3, &[]);
        cluster.set_binary(two);
        (0..2).for_each(|number| cluster.run(number));
        cluster.set_binary(third);
        cluster.run(2);
        run(&cluster, 2, "create /kept");
        assert_eq!(level(&cluster, 2), Some(newest_level));
        cluster.wait_all();
        let own = if two == binary() { 0 } else { 2 };
        // Only a cluster that is founded at level 5 or above enforces the default budget.
        assert_eq!(
            get(&cluster, own, "/api/v1/status")["memory"]["enforced"],
            newest_level >= 5
        );
        cluster.stop(2);
        cluster.wipe(2, false);
        cluster.run(2);
        wait_for_state(&cluster, 2, "waiting");
        run(&cluster, 0, "cluster replace 3");
        run(&cluster, 2, "get /kept");
    }
}

/// For a release that would found a cluster at the newest level, which leaves nothing to raise. It
/// starts on directories at level 4, and still has to serve after the level is raised.
fn serve_together_across_levels(version: &str) {
    let released = release(version);
    let cluster = Cluster::prepare_secure(3, "");
    unpack("0.1.3/restored/members.tar.gz", cluster.folder());
    under_load(cluster, &released, |cluster, load| {
        replace_all(cluster, binary(), load);
        let other = (cluster.wait_for_leader() + 1) % 3;
        cluster.stop(other);
        assert_member_holds_level_back(cluster, other);
        cluster.run(other);
        cluster.wait(other);
        raise_level(cluster, 4, load);
        for binary in [&released, binary()] {
            replace_all(cluster, binary, load);
        }
    });
}

/// CI builds only this release.
mod last_release {
    use super::*;
    use crate::server::degraded::{self, wait_for_finding};

    const VERSION: &str = "0.1.5";

    #[test]
    #[ignore = "needs the server of the last release: cargo xtask test full"]
    fn members_serve_together_before_and_after_the_level_is_raised() {
        serve_together_across_levels(VERSION);
    }

    #[test]
    #[ignore = "needs the server of the last release: cargo xtask test full"]
    fn each_version_founds_a_cluster_with_the_other_and_replaces_its_members() {
        found_together_with(VERSION, 5);
    }

    #[test]
    #[ignore = "needs the server of the last release: cargo xtask test full"]
    fn its_members_ignore_priorities_and_are_diagnosed() {
        let mut cluster = Cluster::prepare(3, &[]);
        cluster.set_binary(&release(VERSION));
        cluster.run_all();
        cluster.wait_all();
        cluster.set_flags(vec!["--leader-priority=9".into()]);
        replace(&mut cluster, 2, binary());
        cluster.wait_all();
        let leader = cluster.wait_for_leader();
        for number in [leader, 2] {
            wait_for_finding(
                &cluster.member(number).http,
                &["ok", "tolerate losing 1 more"],
            );
        }
        let (is_done, top) = degraded::run(&cluster.member(2).http, "cluster top");
        assert!(
            is_done == Some(0) && top.contains("member 1 is left out"),
            "{top}"
        );
        let other = (2 - leader).to_string();
        assert_eq!(
            operate(&cluster, &["cluster", "transfer", &other]),
            (true, "transferred\n".into())
        );
        assert!(
            !cluster.log(2).contains("is unreachable"),
            "its candidacy closes no link"
        );
    }
}
