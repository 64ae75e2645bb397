//! The demo: two clients that write on request, and a reader that checks their writes after each
//! fault.

use core::net::SocketAddr;
use core::time::Duration;
use std::time::Instant;

use otterkeeper_api::dev::{ClientName, WriteState};
use otterkeeper_client::{Client, ClientError};
use otterkeeper_server::api::http::Refusal;
use otterkeeper_server::storage::identity::RandomId;
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval_at, sleep, timeout, timeout_at};

use super::ledger::{CLIENTS, Ledger, MAX_WRITES, Write};
use super::state::{Cluster, Shared, until, update, wait_for};
use super::znodes;

/// Time between two counts of one client.
const COUNT_EVERY: Duration = Duration::from_millis(250);
/// Time after which a client gives up on a write.
const WRITE_TIME: Duration = Duration::from_secs(3);
const READ_BACK_TIME: Duration = Duration::from_secs(5);
const REMOVAL_TIME: Duration = Duration::from_secs(8);
const RETRY_PAUSE: Duration = Duration::from_millis(100);
const VALUE_BYTES: usize = 1_024;

pub(super) struct Demo {
    shared: Shared,
    /// The clients and the reader. The lock keeps them from starting during a removal.
    tasks: Mutex<JoinSet<()>>,
}

impl Demo {
    pub(super) fn new(shared: Shared) -> Self {
        let tasks = Mutex::default();
        Self { shared, tasks }
    }

    pub(super) async fn set_counting(&self, counting: bool) -> Result<(), Refusal> {
        if counting {
            self.start().await?;
        }
        record(&self.shared, |ledger| {
            ledger.set_counting(counting, Instant::now());
        });
        Ok(())
    }

    /// Stops the counting, and queues one write.
    pub(super) async fn write(&self, name: ClientName, value: String) -> Result<(), Refusal> {
        if VALUE_BYTES < value.len() {
            let why = format!("the value is longer than {VALUE_BYTES} bytes");
            return Err(Refusal::bad_request(why));
        }
        self.start().await?;
        let is_queued = record(&self.shared, |ledger| {
            let is_queued = ledger.queue(name, value, Instant::now());
            ledger.set_counting(false, Instant::now());
            is_queued
        });
        match is_queued {
            Some(true) => Ok(()),
            _ => Err(Refusal::conflict(format!(
                "client {name:?} is still waiting for its earlier writes"
            ))),
        }
    }

    /// Gets the clients ready to write.
    async fn start(&self) -> Result<(), Refusal> {
        let mut tasks = self.tasks.lock().await;
        let root = update(&self.shared, |cluster| {
            cluster.refuse_if_stopping()?;
            let ledger = match cluster.demo.take() {
                Some(ledger) => ledger,
                None => Ledger::new(new_root()?, Instant::now()),
            };
            let (root, is_full) = (ledger.path.clone(), ledger.is_full());
            cluster.demo = Some(ledger);
            cluster.place_clients();
            if !is_full {
                Ok(root)
            } else {
                Err(Refusal::conflict(format!(
                    "the demo has reached its limit of {MAX_WRITES} writes: remove it to start again"
                )))
            }
        })?;
        if tasks.is_empty() {
            for name in CLIENTS {
                tasks.spawn(run_client(self.shared.clone(), root.clone(), name));
            }
            tasks.spawn(run_reader(self.shared.clone(), root));
        }
        Ok(())
    }

    /// Stops the clients and deletes their znodes. Without a majority the demo stays, so that this
    /// can be repeated.
    pub(super) async fn remove(&self) -> Result<(), Refusal> {
        let mut tasks = self.tasks.lock().await;
        tasks.shutdown().await;
        let stopped = record(&self.shared, |ledger| {
            ledger.stop(Instant::now());
            (ledger.path.clone(), ledger.issued)
        });
        let Some((root, last)) = stopped else {
            return Ok(());
        };
        let mut why =
            "no majority of the nodes is responding; heal the cluster and try again".to_owned();
        let attempts = async {
            loop {
                match remove_once(&self.shared, &root, last).await {
                    Ok(is_gone) => return is_gone,
                    Err(error @ ClientError::Refused(..)) => why = error.to_string(),
                    Err(_) => {}
                }
                sleep(RETRY_PAUSE).await;
            }
        };
        let Ok(is_gone) = timeout(REMOVAL_TIME, attempts).await else {
            let why = format!("{root} could not be removed: {why}");
            return Err(Refusal::unavailable(why));
        };
        update(&self.shared, |cluster| {
            cluster.demo = None;
            for node in &mut cluster.nodes {
                node.status.value = None;
            }
        });
        let why =
            || format!("{root} was kept because it contains znodes that the demo did not create");
        is_gone
            .then_some(())
            .ok_or_else(|| Refusal::conflict(why()))
    }
}

/// A random path, so that it is nobody else's.
fn new_root() -> Result<String, Refusal> {
    match RandomId::draw() {
        Ok(id) => Ok(format!("/demo-{:.8}", id.to_string())),
        Err(error) => Err(Refusal::unavailable(format!(
            "cannot generate a random path for the demo: {error}"
        ))),
    }
}

/// Changes the ledger, if there is a demo.
fn record<T>(shared: &Shared, change: impl FnOnce(&mut Ledger) -> T) -> Option<T> {
    update(shared, |cluster| cluster.demo.as_mut().map(change))
}

async fn run_client(shared: Shared, root: String, name: ClientName) {
    // The clients take turns.
    let first = tokio::time::Instant::now() + COUNT_EVERY / 2 * name as u32;
    let mut ticks = interval_at(first, COUNT_EVERY);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    let node = |cluster: &Cluster| Some(cluster.node(cluster.demo.as_ref()?.node(name)).address());
    let next = |cluster: &Cluster| {
        Some((
            cluster.demo.as_ref()?.waiting(name)?.clone(),
            node(cluster)?,
        ))
    };
    let mut session = None;
    loop {
        let (write, address) = tokio::select! {
            next = wait_for(&shared, next) => next,
            _ = ticks.tick() => {
                record(&shared, |ledger| ledger.count(name, Instant::now()));
                continue;
            }
        };
        let attempt = write_once(session.take(), address, &root, &write);
        session = tokio::select! {
            biased;
            outcome = timeout_at((write.began + WRITE_TIME).into(), attempt) => outcome.ok().and_then(Result::ok),
            () = until(&shared, |cluster| node(cluster) != Some(address)) => None,
        };
        let state = match session {
            Some(_) => WriteState::Confirmed,
            None => WriteState::Failed,
        };
        record(&shared, |ledger| {
            ledger.finish(write.number, state, Instant::now());
        });
    }
}

/// Writes through the node at `address`, and returns the session for the next write. After a
/// failure the session is dropped, so that it does not keep retrying the write.
async fn write_once(
    session: Option<Client>,
    address: SocketAddr,
    root: &str,
    write: &Write,
) -> Result<Client, ClientError> {
    let client = match session.filter(|client| client.server() == address.to_string()) {
        Some(client) => client,
        None => znodes::connect(address).await?,
    };
    znodes::write(&client, root, write.number, &write.value).await?;
    Ok(client)
}

async fn run_reader(shared: Shared, root: String) {
    loop {
        let audit = wait_for(&shared, |cluster| cluster.demo.as_ref()?.audit()).await;
        let read = async {
            let client = connect_to_majority(&shared).await?;
            let found = znodes::read_back(&client, &root).await?;
            record(&shared, |ledger| ledger.finish_audit(&audit, &found));
            client.close().await;
            Ok::<_, ClientError>(())
        };
        let is_stale = |cluster: &Cluster| {
            cluster
                .demo
                .as_ref()
                .is_none_or(|demo| !demo.is_current(&audit))
        };
        // Unless it succeeds, a read-back is still due.
        tokio::select! {
            _ = timeout(READ_BACK_TIME, read) => {}
            () = until(&shared, is_stale) => {}
        }
        sleep(RETRY_PAUSE).await;
    }
}

async fn remove_once(shared: &Shared, root: &str, last: u64) -> Result<bool, ClientError> {
    let client = connect_to_majority(shared).await?;
    let is_gone = znodes::remove(&client, root, last).await?;
    client.close().await;
    Ok(is_gone)
}

async fn connect_to_majority(shared: &Shared) -> Result<Client, ClientError> {
    let best = |cluster: &Cluster| Some(cluster.serving_order().first()?.address());
    znodes::connect(wait_for(shared, best).await).await
}
