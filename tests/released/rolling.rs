//! Rolling upgrades: members of the last release and of this version serve in one cluster.
//! `OTTERKEEPER_RELEASE` names the release's server.

use core::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use core::time::Duration;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::spawn;

use otterkeeper_client::{Client, ClientError, ConnectOptions, Error as OurError};
use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::{Cluster, binary, http, otterkeeper, wait_until};
use serde_json::Value;
use tokio::runtime::Builder;
use tokio::time::sleep;
use zookeeper_client::{Acls, CreateMode, CreateOptions, Error};

use super::data::RESTORED_0_1_1;
use super::{LEVEL, unpack, wait_for_level};
use crate::server::lifecycle::{get, run, wait_for_state};
use crate::zookeeper::foreign::secured;

const OPEN: CreateOptions<'static> = CreateMode::Persistent.with_acls(Acls::anyone_all());
const EPHEMERAL: CreateOptions<'static> = CreateMode::Ephemeral.with_acls(Acls::anyone_all());
const ROOT: &str = "/acknowledged";

fn release() -> PathBuf {
    let server = std::env::var_os("OTTERKEEPER_RELEASE");
    server.expect("OTTERKEEPER_RELEASE is set").into()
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
async fn write(servers: String, credentials: Arc<Credentials>, load: Arc<Load>) {
    let connect = async || secured(&credentials).secure_connect(&servers).await;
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

fn replace(cluster: &mut Cluster, number: usize, binary: &Path) {
    cluster.stop(number);
    cluster.set_binary(binary);
    cluster.run(number);
}

/// Restarts these members as this binary, one at a time.
fn roll(cluster: &mut Cluster, members: &[usize], binary: &Path, load: &Load) {
    for &number in members {
        replace(cluster, number, binary);
        cluster.wait(number);
        load.wait_for_more_writes();
    }
}

fn leader_last(cluster: &Cluster) -> [usize; 3] {
    let leader = cluster.wait_for_leader();
    [leader + 1, leader + 2, leader].map(|number| number % 3)
}

/// Repeats a command of this version until it succeeds at a member of a secure cluster, and returns
/// its output.
#[track_caller]
fn operate(cluster: &Cluster, number: usize, command: &str) -> String {
    let words = Vec::from_iter(command.split(' '));
    let attempt = || {
        cluster
            .credentials()
            .run(&cluster.member(number).http, &words)
    };
    wait_until(command, attempt, |(has_succeeded, _)| *has_succeeded).1
}

/// Starts the members as the release, and checks that these steps lose no write and no session.
fn under_load(mut cluster: Cluster, steps: impl FnOnce(&mut Cluster, &Load)) {
    cluster.set_binary(&release());
    cluster.run_all();
    cluster.wait_all();
    let load = Arc::new(Load::default());
    let writing = write(cluster.zk_hosts(), cluster.credentials(), Arc::clone(&load));
    let writer = spawn(move || {
        let runtime = Builder::new_current_thread().enable_all().build();
        runtime.expect("a runtime").block_on(writing);
    });
    load.wait_for_more_writes();
    steps(&mut cluster, &load);
    load.stop.store(true, Ordering::Relaxed);
    writer.join().expect("nothing is lost");
}

/// Runs this version's command line against a member of each version, which then takes the lead.
fn administer(cluster: &Cluster, members: [usize; 2], load: &Load) {
    for (number, other) in [(members[0], members[1]), (members[1], members[0])] {
        let statuses = || {
            let report = operate(cluster, number, "cluster status --json");
            let report: Value = serde_json::from_str(&report).expect("it is JSON");
            Vec::from_iter((0..3).map(|index| report["members"][index]["status"].clone()))
        };
        wait_until("all members are shown", statuses, |statuses| {
            statuses.iter().all(|status| status["state"] == "running")
        });
        let doctor = || operate(cluster, number, "doctor");
        wait_until("all members count", doctor, |findings| {
            findings.contains("tolerate losing 1 more")
        });
        operate(cluster, other, &format!("cluster transfer {}", number + 1));
        wait_until(
            "it leads",
            || cluster.leader(),
            |leader| *leader == Some(number),
        );
        load.wait_for_more_writes();
    }
}

#[test]
#[ignore = "needs the last release: cargo xtask test rollout"]
fn a_cluster_rolls_to_this_version_and_back() {
    under_load(Cluster::prepare_secure(3, ""), |cluster, load| {
        let [first, second, leader] = leader_last(cluster);
        roll(cluster, &[first], binary(), load);
        administer(cluster, [first, leader], load);
        roll(cluster, &[second, leader], binary(), load);
        roll(cluster, &leader_last(cluster), &release(), load);
        roll(cluster, &leader_last(cluster), binary(), load);
        operate(cluster, first, "cluster raise-level");
        load.wait_for_more_writes();
    });
}

#[test]
#[ignore = "needs the last release: cargo xtask test rollout"]
fn one_client_has_recipes_before_the_raise_and_conditions_after_it() {
    let mut cluster = Cluster::prepare(1, &[]);
    cluster.set_binary(&release());
    cluster.run_all();
    cluster.wait_all();
    let runtime = Builder::new_current_thread().enable_all().build().unwrap();
    let client = runtime
        .block_on(Client::connect(ConnectOptions::new([cluster.servers()])))
        .unwrap();
    let work = async || {
        client.enqueue("/q", "job").await.unwrap();
        let lock = client.lock("/lock", "").await.unwrap();
        assert_eq!(
            client.take("/q", "").await.unwrap().set_aside().await,
            Ok(true)
        );
        assert_eq!(
            client.take("/q/failed", "").await.unwrap().finish().await,
            Ok(true)
        );
        drop(lock);
        let czxid = client.get("/q").await.unwrap().1.czxid;
        client
            .transaction()
            .check_czxid("/q", czxid)
            .commit()
            .await
            .map(drop)
    };
    let is_refused = |result| {
        matches!(
            result,
            Err(ClientError::Refused(OurError::Unimplemented, _))
        )
    };
    assert!(is_refused(runtime.block_on(work())));
    replace(&mut cluster, 0, binary());
    assert!(is_refused(runtime.block_on(work())));
    run(&cluster, 0, "cluster raise-level");
    assert_eq!(runtime.block_on(work()), Ok(()));
}

/// The release leaves this cluster at level 5.
#[test]
#[ignore = "needs the last release: cargo xtask test rollout"]
fn a_cluster_at_level_5_rises_once_its_leader_is_upgraded_and_rolls_back() {
    let cluster = Cluster::prepare_secure(3, "");
    unpack("0.1.2/restored/members.tar.gz", cluster.folder());
    under_load(cluster, |cluster, load| {
        let [first, second, leader] = leader_last(cluster);
        roll(cluster, &[first, second], binary(), load);
        for number in [first, second] {
            operate(cluster, number, "set /restored upgraded");
            wait_for_level(cluster, number, 5);
        }
        roll(cluster, &[leader], binary(), load);
        (0..3).for_each(|number| wait_for_level(cluster, number, LEVEL));
        roll(cluster, &leader_last(cluster), &release(), load);
    });
}

#[test]
#[ignore = "needs the last release: cargo xtask test rollout"]
fn at_level_5_an_upgraded_member_refuses_http_writes_and_names_the_remedy() {
    let (_ports, mut cluster) = RESTORED_0_1_1.prepare();
    cluster.set_binary(&release());
    cluster.run_all();
    cluster.wait_all();
    let [upgraded, ..] = leader_last(&cluster);
    replace(&mut cluster, upgraded, binary());
    wait_for_level(&cluster, upgraded, 5);
    RESTORED_0_1_1.assert_served_by(&cluster, upgraded);

    let server = &cluster.member(upgraded).http;
    let put = || http(server, "PUT", "/api/v1/znodes/new").expect("it serves");
    let (status, reason) = put();
    assert!(
        status == 503 && reason.contains("cluster raise-level"),
        "{reason}"
    );
    let doctor = || otterkeeper(&["doctor", "--server", server]).stdout;
    wait_until("doctor asks for the raise", doctor, |findings| {
        String::from_utf8_lossy(findings).contains("refuse writes over HTTP")
    });

    run(&cluster, upgraded, "cluster raise-level");
    wait_for_level(&cluster, upgraded, LEVEL);
    assert_eq!(put().0, 201);
}

/// The release proves such a secret twice, with and without its whitespace.
#[test]
#[ignore = "needs the last release: cargo xtask test rollout"]
fn both_versions_share_a_secret_with_whitespace_and_report_a_wrong_one() {
    let mut cluster = Cluster::prepare(3, &[]);
    let start = |cluster: &mut Cluster, number, program: &Path, secret: &str| {
        cluster.set_binary(program);
        cluster.run_with(number, |server| server.args(["--member-secret", secret]));
    };
    let secret = " the secret of these members \n";
    start(&mut cluster, 0, binary(), secret);
    start(&mut cluster, 1, &release(), secret);
    start(&mut cluster, 2, &release(), "the secret of other members");
    let log = || cluster.log(2);
    wait_until("the release reads the refusal", log, |log| {
        log.contains("it has a different --member-secret")
    });
    cluster.stop(2);
    start(&mut cluster, 2, binary(), secret);
    cluster.wait_all();
}

#[test]
#[ignore = "needs the last release: cargo xtask test rollout"]
fn each_version_founds_a_cluster_with_the_other_and_replaces_its_members() {
    let released = release();
    for (two, third) in [(binary(), &*released), (&*released, binary())] {
        let mut cluster = Cluster::prepare(3, &["--member-secret=otter"]);
        cluster.set_binary(two);
        (0..2).for_each(|number| cluster.run(number));
        cluster.set_binary(third);
        cluster.run(2);
        run(&cluster, 2, "create /kept");
        cluster.wait_all();
        for number in 0..3 {
            wait_for_level(&cluster, number, LEVEL);
            let status = get(&cluster, number, "/api/v1/status");
            assert_eq!(status["memory"]["enforced"], true);
        }
        cluster.stop(2);
        cluster.wipe(2, false);
        cluster.run(2);
        wait_for_state(&cluster, 2, "waiting");
        // One address is enough, even that of the server which waits.
        run(&cluster, 2, "cluster replace 3");
        run(&cluster, 2, "get /kept");
    }
}
