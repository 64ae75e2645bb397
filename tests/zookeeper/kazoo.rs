//! Three real servers and kazoo, an unmodified ZooKeeper client, with TLS and a login.
//! `recipes.py` runs its recipes and asks for
//! the death of a leader in the middle of them; `daily.py` does what deployments do with kazoo
//! every day; `beside.py` shares locks and barriers with the Rust client. `cargo xtask test` builds
//! the server, installs kazoo, and passes both paths.

mod cluster;

use core::time::Duration;
use std::io::{BufRead, BufReader, Lines, Write};
use std::process::{ChildStdin, ChildStdout, Stdio};

use bytes::Bytes;
use otterkeeper_client::recipe::barrier::{DoubleBarrier, DoubleBarrierEvent};
use otterkeeper_client::recipe::lock::{Kind, Lock};
use otterkeeper_client::{Client, ConnectOptions, LockEvent, LockOptions, Running, unique};
use otterkeeper_tests::process::{Cluster, Process, WAIT_TIMEOUT};
use tokio::time::timeout;

#[test]
#[ignore = "needs kazoo: cargo xtask test"]
fn kazoos_recipes_keep_their_promises_while_leaders_die() {
    let mut cluster = start_with_default_timers();
    let mut driver = converse("zookeeper/kazoo/recipes.py", &cluster);
    let mut ears = driver.stdin.take().expect("it was asked for");
    let output = BufReader::new(driver.stdout.take().expect("it was asked for"));
    let mut recipes = 0;
    for line in output.lines() {
        let line = line.expect("the driver speaks UTF-8");
        if line != "kill" {
            recipes += u32::from(line.starts_with("* "));
            println!("{line}");
            continue;
        }
        let leader = cluster.wait_for_leader();
        cluster.kill(leader);
        writeln!(ears, "killed").expect("the driver listens");
        cluster.wait_for_leader();
        cluster.run(leader);
        cluster.wait(leader);
        writeln!(ears, "back").expect("the driver listens");
    }
    let status = driver.wait().expect("it is a child");
    assert!(status.success(), "a recipe broke its promise: see above");
    assert_eq!(recipes, 11, "a recipe was left out");
}

#[test]
#[ignore = "needs kazoo: cargo xtask test"]
fn what_deployments_do_day_by_day_goes_as_with_zookeeper() {
    let cluster = Cluster::start_secure(3, "");
    let output = cluster
        .python("zookeeper/kazoo/daily.py")
        .arg(cluster.zk_hosts())
        .stderr(Stdio::inherit())
        .output()
        .expect("Python starts");
    let printed = String::from_utf8(output.stdout).expect("it speaks UTF-8");
    print!("{printed}");
    assert!(output.status.success(), "a task went wrong: see above");
    assert_eq!(printed.lines().count(), 9, "a task was left out");
}

fn start_with_default_timers() -> Cluster {
    let mut cluster = Cluster::prepare_secure(3, "");
    cluster.use_default_timers();
    cluster.run_all();
    cluster.init();
    cluster
}

/// Starts a Python script on a cluster, with pipes for its input and output.
fn converse(script: &str, cluster: &Cluster) -> Process {
    let mut command = cluster.python(script);
    command.arg(cluster.zk_hosts());
    Process::spawn(command.stdin(Stdio::piped()).stdout(Stdio::piped()))
}

/// A client of kazoo in a process of its own.
struct Kazoo {
    _process: Process,
    asks: ChildStdin,
    output: Lines<BufReader<ChildStdout>>,
}

impl Kazoo {
    fn start(cluster: &Cluster) -> Self {
        let mut process = converse("zookeeper/kazoo/beside.py", cluster);
        let asks = process.stdin.take().expect("it was asked for");
        let output = BufReader::new(process.stdout.take().expect("it was asked for"));
        Self {
            _process: process,
            asks,
            output: output.lines(),
        }
    }

    fn ask(&mut self, line: &str) {
        writeln!(self.asks, "{line}").expect("it listens");
    }

    fn answer(&mut self) -> String {
        self.output.next().expect("it answers").expect("text")
    }

    /// Tries to acquire a lock within this time.
    fn acquires(&mut self, recipe: &str, path: &str, time: Duration) -> bool {
        self.ask(&format!("acquire {recipe} {path} {}", time.as_secs_f64()));
        self.answer() == "held"
    }

    fn release(&mut self, recipe: &str, path: &str) {
        self.ask(&format!("release {recipe} {path}"));
        self.answer();
    }
}

/// How long to wait for a lock: patiently if it should be granted, briefly to see that it is not.
const fn time_for(is_granted: bool) -> Duration {
    if is_granted {
        WAIT_TIMEOUT
    } else {
        Duration::from_millis(500)
    }
}

/// Acquires a lock with the Rust client, or gives up after this time.
async fn acquired(
    client: &Client,
    kind: Kind,
    path: &str,
    time: Duration,
) -> Option<Running<Lock>> {
    let mut lock = client.start(Lock::new(path, kind, unique(), Bytes::new()));
    lock.send(Lock::acquire);
    let held = timeout(time, lock.next_event()).await;
    if matches!(held, Ok(Some(LockEvent::Acquired { .. }))) {
        return Some(lock);
    }
    // This deletes its znode, before the next request of the client is answered.
    drop(lock);
    client.exists(path).await.expect("it serves");
    None
}

async fn release(mut lock: Running<Lock>) {
    lock.send(Lock::release);
    assert_eq!(lock.next_event().await, Some(LockEvent::Released));
}

#[tokio::test]
#[ignore = "needs kazoo: cargo xtask test"]
async fn locks_and_barriers_are_shared_with_kazoo() {
    let cluster = Cluster::start_secure(1, "");
    let member = cluster.member(0);
    let client =
        Client::connect(ConnectOptions::new([&*member.http]).tls(cluster.credentials().tls()));
    let client = client.await.expect("it serves");
    let mut kazoo = Kazoo::start(&cluster);

    // The Rust client comes first. kazoo's `Lock` does not wait for readers, not even for kazoo's
    // own.
    let (plain, reader) = (Kind::Exclusive, Kind::Read);
    for (kind, recipe, shared) in [
        (plain, "Lock", false),
        (plain, "ReadLock", false),
        (plain, "WriteLock", false),
        (reader, "ReadLock", true),
        (reader, "WriteLock", false),
    ] {
        let lock = acquired(&client, kind, "/lock", WAIT_TIMEOUT)
            .await
            .expect("it is free");
        let both = kazoo.acquires(recipe, "/lock", time_for(shared));
        assert_eq!(both, shared, "{kind:?}, then kazoo's {recipe}");
        if both {
            kazoo.release(recipe, "/lock");
        }
        release(lock).await;
    }
    // kazoo comes first.
    for (recipe, kind, shared) in [
        ("Lock", plain, false),
        ("Lock", reader, false),
        ("ReadLock", plain, false),
        ("ReadLock", reader, true),
        ("WriteLock", plain, false),
        ("WriteLock", reader, false),
    ] {
        assert!(
            kazoo.acquires(recipe, "/lock", WAIT_TIMEOUT),
            "kazoo's {recipe}"
        );
        let both = acquired(&client, kind, "/lock", time_for(shared)).await;
        assert_eq!(both.is_some(), shared, "kazoo's {recipe}, then {kind:?}");
        if let Some(lock) = both {
            release(lock).await;
        }
        kazoo.release(recipe, "/lock");
    }

    // To kazoo, a semaphore's holder is an ordinary one, and kazoo's counts as a limit of 1.
    let permit = || client.try_lock("/lock", LockOptions::new("").limit(3));
    let held = permit().await.unwrap().expect("it is free");
    assert!(!kazoo.acquires("Lock", "/lock", time_for(false)));
    held.release().await.unwrap();
    assert!(kazoo.acquires("Lock", "/lock", WAIT_TIMEOUT));
    assert!(permit().await.unwrap().is_none());
    kazoo.release("Lock", "/lock");

    // kazoo's party leaves as soon as it has entered, and deletes `ready`.
    for _ in 0..5 {
        let mut party = client.start(DoubleBarrier::new("/barrier", 2, unique(), Bytes::new()));
        party.send(DoubleBarrier::enter);
        kazoo.ask("pass DoubleBarrier /barrier");
        let entered = timeout(WAIT_TIMEOUT, party.next_event()).await;
        assert_eq!(entered, Ok(Some(DoubleBarrierEvent::Entered)));
        party.send(DoubleBarrier::leave);
        let left = timeout(WAIT_TIMEOUT, party.next_event()).await;
        assert_eq!(left, Ok(Some(DoubleBarrierEvent::Left)));
        assert_eq!(kazoo.answer(), "left");
    }
}
