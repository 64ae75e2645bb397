//! Rolling upgrades: members of a release and of this tree serve in one cluster under load, while they are upgraded, downgraded
//! and upgraded again. `OTTERKEEPER_RELEASES` names a folder with each release's server, such as `otterkeeper-0.1.0`.

use core::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use core::time::Duration;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::spawn;

use otterkeeper_tests::process::{Cluster, binary, wait_until};
use tokio::runtime::Builder;
use tokio::time::sleep;
use zookeeper_client::{Acls, Client, CreateMode, CreateOptions, Error};

const OPEN: CreateOptions<'static> = CreateMode::Persistent.with_acls(Acls::anyone_all());
const EPHEMERAL: CreateOptions<'static> = CreateMode::Ephemeral.with_acls(Acls::anyone_all());
const ROOT: &str = "/acknowledged";

/// The server of a release.
pub(crate) fn release(version: &str) -> PathBuf {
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
async fn write(servers: String, load: Arc<Load>) {
    let client = Client::connect(&servers).await.expect("a session");
    client.create(ROOT, b"", &OPEN).await.expect("made");
    client
        .create("/alive", b"", &EPHEMERAL)
        .await
        .expect("made");
    let mut acknowledged = Vec::new();
    for number in 0.. {
        if load.stop.load(Ordering::Relaxed) {
            break;
        }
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

fn serve_together_with(version: &str) {
    let released = release(version);
    let mut cluster = Cluster::launch_as(&released, 3, &[]);
    cluster.wait_all();
    let load = Arc::new(Load::default());
    let writing = write(cluster.zk_hosts(), Arc::clone(&load));
    let writer = spawn(move || {
        let runtime = Builder::new_current_thread().enable_all().build();
        runtime.expect("a runtime").block_on(writing);
    });
    load.wait_for_more_writes();
    for binary in [binary(), &released, binary()] {
        replace_all(&mut cluster, binary, &load);
    }
    load.stop.store(true, Ordering::Relaxed);
    writer.join().expect("nothing is lost");
}

#[test]
#[ignore = "needs a built server and those of the releases: cargo xtask test --full"]
fn members_serve_together_with_0_1_0() {
    serve_together_with("0.1.0");
}

#[test]
#[ignore = "needs a built server and those of the releases: cargo xtask test --full"]
fn members_serve_together_with_0_1_1() {
    serve_together_with("0.1.1");
}
