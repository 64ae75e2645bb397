//! A burst of calls of any recipe costs about as much per call as a smaller one, and takes no other
//! lock from its clients. `--nocapture` prints the table, and `OTTERKEEPER_BURSTS=10,1000,10000`
//! chooses its sizes.

use core::sync::atomic::{AtomicU64, Ordering};
use core::time::Duration;
use std::env;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::join_all;
use otterkeeper_client::recipe::barrier::{DoubleBarrier, DoubleBarrierEvent};
use otterkeeper_client::recipe::counter::{Counter, CounterEvent};
use otterkeeper_client::{Client, ConnectOptions, LockOptions, Update, Written, unique};
use otterkeeper_rig::relay::{Direction, Relay};
use otterkeeper_tests::process::Cluster;
use tokio::runtime::LocalRuntime;
use tokio::task::{JoinSet, yield_now};
use tokio::time::timeout;

const LIMIT: Duration = Duration::from_secs(180);

#[derive(Clone, Copy, PartialEq, Debug)]
enum Kind {
    Lock,
    SharedLock,
    Semaphore,
    WideSemaphore,
    TryLock,
    SeparateLocks,
    Join,
    Queue,
    Settings,
    Counter,
    Barrier,
}

/// The calls of one burst.
struct Burst {
    kind: Kind,
    path: String,
    calls: usize,
    holders: AtomicU64,
    last_token: AtomicU64,
}

impl Burst {
    async fn hold(&self, client: &Client, limit: u32) {
        let options = LockOptions::new("").limit(limit);
        let lock = client.lock_with(&self.path, options).await.unwrap();
        assert!(self.holders.fetch_add(1, Ordering::SeqCst) < limit.into());
        let previous = self.last_token.swap(lock.token(), Ordering::SeqCst);
        assert!(limit > 1 || previous < lock.token(), "it is out of order");
        yield_now().await;
        self.holders.fetch_sub(1, Ordering::SeqCst);
        lock.release().await.unwrap();
    }

    async fn call(&self, client: &Client, number: usize) {
        let path = &self.path;
        match self.kind {
            Kind::Lock => self.hold(client, 1).await,
            Kind::Semaphore => self.hold(client, 3).await,
            Kind::WideSemaphore => self.hold(client, 50).await,
            Kind::SharedLock => {
                let lock = client.read_lock(path, "").await.unwrap();
                lock.release().await.unwrap();
            }
            Kind::TryLock => drop(client.try_lock(path, LockOptions::new("")).await.unwrap()),
            Kind::SeparateLocks => {
                let lock = client.lock(&format!("{path}/{number}"), "").await.unwrap();
                lock.release().await.unwrap();
            }
            Kind::Join => {
                let member = client.join(path, "").await.unwrap();
                member.deregister().await.unwrap();
            }
            Kind::Queue => {
                client.enqueue(path, "job").await.unwrap();
                assert_eq!(
                    client.take(path, "").await.unwrap().finish().await,
                    Ok(true)
                );
            }
            Kind::Settings => {
                let values = [(number.to_string(), Some("on".into()))].into();
                let version = None;
                let written = client.update_settings(path, Update { version, values });
                assert!(matches!(written.await, Ok(Written::Done { .. })));
            }
            Kind::Counter => {
                let mut counter = client.start(Counter::new(path));
                counter.send(|counter, out| counter.add(1, out));
                let event = counter.next_event().await;
                assert!(matches!(event, Some(CounterEvent::Added { .. })));
            }
            Kind::Barrier => {
                let party = DoubleBarrier::new(path, self.calls, unique(), Bytes::new());
                let mut party = client.start(party);
                party.send(DoubleBarrier::enter);
                assert_eq!(party.next_event().await, Some(DoubleBarrierEvent::Entered));
                party.send(DoubleBarrier::leave);
                assert_eq!(party.next_event().await, Some(DoubleBarrierEvent::Left));
            }
        }
    }
}

/// The bytes that the clients receive, and the log entries, for each call.
async fn cost(
    (relay, down): (&Relay, &Direction),
    kind: Kind,
    clients: usize,
    calls: usize,
) -> (f64, f64) {
    let path = format!("/{kind:?}-{clients}-{calls}");
    let options = ConnectOptions::new([&relay.address]).session_timeout(Duration::from_secs(30));
    let clients = join_all((0..clients).map(async |number| {
        let client = Client::connect(options.clone()).await.unwrap();
        let own = format!("{path}-bystander/{number}");
        (client.lock(&own, "").await.unwrap(), client)
    }));
    let clients = clients.await;
    let first = &clients[0].1;
    first.ensure_path(&path).await.unwrap();
    let zxid = async || first.set(&path, "", None).await.unwrap().mzxid.0;
    let (entries, bytes) = (zxid().await, down.carried());
    let burst = Arc::new(Burst {
        kind,
        path: path.clone(),
        calls,
        holders: AtomicU64::new(0),
        last_token: AtomicU64::new(0),
    });
    let mut tasks = JoinSet::new();
    for (number, (_, client)) in (0..calls).zip(clients.iter().cycle()) {
        let (burst, client) = (Arc::clone(&burst), client.clone());
        tasks.spawn(async move { burst.call(&client, number).await });
    }
    tasks.join_all().await;
    let (bytes, entries) = (down.carried() - bytes, zxid().await - entries - 1);
    for (mut lock, client) in clients {
        assert!(lock.is_held() && lock.next_event().now_or_never().is_none());
        client.close().await;
    }
    (bytes as f64 / calls as f64, entries as f64 / calls as f64)
}

fn check(kinds: &[Kind]) {
    let sizes = env::var("OTTERKEEPER_BURSTS").unwrap_or_else(|_| "100,1000".into());
    let sizes = Vec::from_iter(sizes.split(',').map(|size| size.parse().unwrap()));
    let (cluster, runtime) = (Cluster::start(1), LocalRuntime::new().unwrap());
    let down = Arc::<Direction>::default();
    let directions = [Arc::default(), Arc::clone(&down)];
    let route = move |_: &_| Some(directions.clone());
    let relay = Relay::routed("127.0.0.1:0", &cluster.member(0).http, route).unwrap();
    for &kind in kinds {
        for clients in [1, 20] {
            let costs = sizes.iter().map(|calls| {
                runtime.block_on(async {
                    timeout(LIMIT, cost((&relay, &down), kind, clients, *calls))
                        .await
                        .unwrap()
                })
            });
            let costs = Vec::from_iter(costs);
            println!("{kind:?} from {clients}: {costs:.1?}");
            // A cost that grows with the square would be ten times as high.
            let [.., smaller, larger] = costs[..] else {
                panic!("name two sizes");
            };
            assert!(larger.0 < 4.0 * smaller.0 && larger.1 < 4.0 * smaller.1);
            if (kind, clients) == (Kind::Semaphore, 1) {
                assert!(larger.0 < 1_400.0);
            }
        }
    }
}

#[test]
fn of_locks() {
    check(&[
        Kind::Lock,
        Kind::SharedLock,
        Kind::TryLock,
        Kind::SeparateLocks,
    ]);
}

#[test]
fn of_semaphores() {
    check(&[Kind::Semaphore, Kind::WideSemaphore]);
}

#[test]
fn of_the_other_recipes() {
    check(&[
        Kind::Join,
        Kind::Queue,
        Kind::Settings,
        Kind::Counter,
        Kind::Barrier,
    ]);
}
