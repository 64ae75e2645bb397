//! The clients that keep running while an operator works: a writer, the holder of a lock, and its
//! rival.

use core::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use core::time::Duration;
use std::sync::{Arc, Mutex};
use std::thread;

use otterkeeper_client::{Client, ConnectOptions, CreateMode};
use otterkeeper_tests::process::{WAIT_TIMEOUT, wait_until};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use super::machines::Machines;

const PAUSE: Duration = Duration::from_millis(20);

pub(super) struct Clients {
    seen: Arc<Seen>,
    /// Dropping it ends the clients' thread.
    _stop: oneshot::Sender<()>,
}

#[derive(Default)]
struct Seen {
    /// The numbers of the acknowledged writes.
    writes: Mutex<Vec<u64>>,
    /// The fencing tokens of the holder and of its rival; 0 until they have the lock.
    tokens: [AtomicU64; 2],
    lock_was_lost: AtomicBool,
    had_two_holders: AtomicBool,
}

pub(super) struct Outcome {
    /// The acknowledged writes that the cluster does not have.
    pub(super) missing: Vec<u64>,
    pub(super) lock_was_lost: bool,
}

fn runtime() -> Runtime {
    let runtime = Builder::new_current_thread().enable_all().build();
    runtime.expect("a runtime")
}

fn options(machines: &Machines, timeout_s: u64) -> ConnectOptions {
    let options = ConnectOptions::new(machines.servers().split(','));
    options
        .tls(machines.credentials.tls())
        .session_timeout(Duration::from_secs(timeout_s))
}

async fn connect(options: &ConnectOptions) -> Client {
    loop {
        match Client::connect(options.clone()).await {
            Ok(client) => return client,
            Err(_) => sleep(PAUSE).await,
        }
    }
}

impl Clients {
    /// Starts all three with this session timeout, and waits until they are at work.
    pub(super) fn start(machines: &Machines, timeout_s: u64) -> Self {
        let (own, seen) = (runtime(), Arc::<Seen>::default());
        let (runtime, (_stop, stopped)) = (own.handle().clone(), oneshot::channel());
        thread::spawn(move || own.block_on(stopped));
        let options = || options(machines, timeout_s);
        runtime.spawn(write(options(), Arc::clone(&seen)));
        runtime.spawn(hold(options(), Arc::clone(&seen)));
        wait_until(
            "the lock is held",
            || seen.tokens[0].load(SeqCst),
            |token| *token != 0,
        );
        runtime.spawn(compete(options(), Arc::clone(&seen)));
        let clients = Self { seen, _stop };
        clients.wait_for_writes();
        clients
    }

    /// The number of the last acknowledged write.
    pub(super) fn acknowledged(&self) -> u64 {
        let writes = self.seen.writes.lock().expect("no client panics");
        writes.last().copied().unwrap_or(0)
    }

    #[track_caller]
    pub(super) fn wait_for_writes(&self) {
        let goal = self.acknowledged() + 5;
        wait_until("writes go on", || self.acknowledged(), |last| goal <= *last);
    }

    /// Waits until the rival has the lock, under a greater fencing token.
    #[track_caller]
    pub(super) fn wait_until_lock_is_handed_over(&self) {
        let [first, second] = &self.seen.tokens;
        let token = wait_until(
            "the rival has the lock",
            || second.load(SeqCst),
            |token| *token != 0,
        );
        assert!(first.load(SeqCst) < token);
    }

    /// Demands that writes continue and that the lock never had two holders, and reads all writes
    /// back.
    #[track_caller]
    pub(super) fn finish(self, machines: &Machines) -> Outcome {
        self.wait_for_writes();
        let mut missing = self.seen.writes.lock().expect("no client panics").clone();
        let read = async {
            let client = connect(&options(machines, 40)).await;
            client.sync().await.expect("it serves");
            client.get_children("/writes").await.expect("it serves")
        };
        let stored = runtime().block_on(async { timeout(WAIT_TIMEOUT, read).await });
        let stored = stored.expect("the cluster serves");
        missing.retain(|number| !stored.contains(&number.to_string()));
        assert!(
            !self.seen.had_two_holders.load(SeqCst),
            "two clients held the lock"
        );
        let lock_was_lost = self.seen.lock_was_lost.load(SeqCst);
        Outcome {
            missing,
            lock_was_lost,
        }
    }
}

async fn write(options: ConnectOptions, seen: Arc<Seen>) {
    let mut client = connect(&options).await;
    let made = client.create("/writes", "", CreateMode::Persistent).await;
    made.expect("it serves");
    for number in 1.. {
        match client
            .create(&format!("/writes/{number}"), "", CreateMode::Persistent)
            .await
        {
            Ok(_) => seen.writes.lock().expect("no client panics").push(number),
            Err(_) => client = connect(&options).await,
        }
        sleep(PAUSE).await;
    }
}

async fn hold(options: ConnectOptions, seen: Arc<Seen>) {
    let client = connect(&options).await;
    let mut guard = client.lock("/lock", "holder").await.expect("it is free");
    seen.tokens[0].store(guard.token(), SeqCst);
    guard.lost().await;
    seen.lock_was_lost.store(true, SeqCst);
}

async fn compete(options: ConnectOptions, seen: Arc<Seen>) {
    loop {
        let client = connect(&options).await;
        if let Ok(guard) = client.lock("/lock", "rival").await {
            seen.had_two_holders
                .store(!seen.lock_was_lost.load(SeqCst), SeqCst);
            return seen.tokens[1].store(guard.token(), SeqCst);
        }
    }
}
