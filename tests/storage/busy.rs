//! A server whose disk is stalled accepts a limited number of bytes of writes. Later writes of
//! ZooKeeper's clients wait in their connections, and those in JSON are told that the server is
//! busy. All succeed once the disk moves again. The server is real except for its disk, which
//! reports nothing while it is held.

use core::cell::OnceCell;
use core::convert::Infallible;
use core::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::collections::BTreeMap;
use std::path::Path;
use std::rc::Rc;
use std::sync::{Arc, mpsc};
use std::thread::{self, JoinHandle};

use otterkeeper_core::base::id::{NodeId, SaveId, WriteId};
use otterkeeper_core::base::time::Span;
use otterkeeper_core::config::NodeConfig;
use otterkeeper_core::members::Configuration;
use otterkeeper_core::node::{Boot, Node, Records, SavePart};
use otterkeeper_core::wire::message::PeerMessage;
use otterkeeper_rig::wire::{Jute, Wire, op};
use otterkeeper_server::api::http::{self, Site};
use otterkeeper_server::api::zookeeper;
use otterkeeper_server::driver::{Clock, DiskStatus, Driver, Storage, Transport};
use otterkeeper_server::internal::plain_peers;
use otterkeeper_server::storage::identity::DataDir;
use otterkeeper_tests::process::{self, Request, Socket, metric, temp_folder, wait_until};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::runtime::LocalRuntime;
use tokio::sync::oneshot;
use tokio::task::spawn_local;

/// Limits in bytes: uncommitted writes in the leader's log, and writes of its clients that wait.
const UNCOMMITTED: u64 = 2_000;
const PENDING: u64 = 4_000;
/// Bytes of one write's data.
const DATA: usize = 200;
/// More writes than the limits allow.
const WRITES: usize = 30;

#[test]
fn a_busy_server_takes_limited_writes_and_all_succeed_later() {
    let server = Server::start(|config| {
        config.uncommitted_bytes = UNCOMMITTED;
        config.pending_bytes = PENDING;
    });
    let mut many = Wire::session(&server.zk, 30_000);
    let mut zk = Wire::session(&server.zk, 30_000);
    let mut json = Socket::session(&server.http, 30_000);
    send_create(&mut zk, "/zk", 0);
    assert_eq!(zk.next_error(), OK);
    assert_eq!(json.ask(create("/json", 0))["error"], Value::Null);

    server.disk.held.store(true, Ordering::SeqCst);
    for write in 0..WRITES {
        send_create(&mut many, &format!("/many-{write}"), DATA);
    }
    // Requests of one connection are answered in order, and the first of them waits: the others are
    // sent now.
    wait_until(
        "writes wait",
        || server.held(),
        |held| PENDING / 2 < held.pending,
    );
    let held = server.held().uncommitted;
    let limits = UNCOMMITTED / 2..=UNCOMMITTED;
    assert!(limits.contains(&held), "{held} uncommitted");
    send_create(&mut zk, "/zk-0", PENDING as usize);
    for write in 0..3 {
        json.request(create(&format!("/json-{write}"), 2 * DATA));
    }
    let put = Request::new(&server.http, "PUT /api/v1/znodes/http").body([b'x'; 2 * DATA]);
    let put = thread::spawn(move || put.send().expect("a response").code);
    let connections = || metric(&server.http, "connections");
    wait_until("it has arrived", connections, |count| *count == Some(4));
    let held = server.held().pending;
    let limits = PENDING / 2..=PENDING;
    assert!(limits.contains(&held), "{held} pending");

    server.disk.release();
    for write in 0..WRITES {
        assert_eq!(many.next_error(), OK, "/many-{write}");
    }
    assert_eq!(zk.next_error(), OK);
    for write in 0..3 {
        assert_eq!(json.next_json()["ok"]["path"], format!("/json-{write}"));
    }
    assert_eq!(put.join().expect("it ends"), 201);
    wait_until("no write waits", || server.held(), |held| held.pending == 0);
}

#[test]
fn pipelines_of_both_protocols_share_one_budget() {
    const DEPTH: u64 = 750;
    let server = Server::start(|_| {});
    let mut clients = [(); 3].map(|()| Wire::session(&server.zk, 30_000));
    let mut json = Socket::session(&server.http, 30_000);
    let admitted = || metric(&server.http, "requests_total").expect("the metric");
    let mut total = admitted();
    let mut expect_admitted = |count| {
        total += count;
        wait_until("the writes are admitted", admitted, |admitted| {
            *admitted >= total
        });
        assert_eq!(admitted(), total);
    };

    server.disk.held.store(true, Ordering::SeqCst);
    // The third client gets a third of 2,048, and the fourth a quarter.
    for (client, share) in [DEPTH, DEPTH, 683].into_iter().enumerate() {
        for write in 0..DEPTH {
            send_create(&mut clients[client], &format!("/{client}-{write}"), 0);
        }
        expect_admitted(share);
    }
    for write in 0..DEPTH {
        json.request(json!({ "op": "create", "path": format!("/{write}") }));
    }
    expect_admitted(512);

    server.disk.release();
    for write in 0..DEPTH {
        assert_eq!(clients.each_mut().map(Wire::next_error), [OK; 3]);
        assert_eq!(json.next_json()["ok"]["path"], format!("/{write}"));
    }
}

/// The bytes of its clients' writes that the node holds.
#[derive(Clone, Copy, Debug)]
struct Held {
    uncommitted: u64,
    pending: u64,
}

/// The only member of its cluster, on a thread of its own.
struct Server {
    zk: String,
    http: String,
    disk: Arc<Disk>,
    stop: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
    _directory: TempDir,
}

impl Server {
    fn start(configure: fn(&mut NodeConfig)) -> Self {
        let directory = temp_folder();
        let disk = Arc::<Disk>::default();
        let (path, lane) = (directory.path().to_owned(), Arc::clone(&disk));
        let (stop, stopped) = oneshot::channel();
        let (ports, bound) = mpsc::channel();
        let thread = thread::spawn(move || {
            let runtime = LocalRuntime::new().expect("a runtime");
            runtime.block_on(async {
                let http = TcpListener::bind("127.0.0.1:0").await.expect("a port");
                let zk = TcpListener::bind("127.0.0.1:0").await.expect("a port");
                let address = |listener: &TcpListener| {
                    let address = listener.local_addr().expect("it is bound");
                    address.to_string()
                };
                let at = (address(&zk), address(&http));
                let driver = assemble(&path, lane, zk, http, configure);
                ports.send(at).expect("somebody waits");
                tokio::select! {
                    ended = driver => panic!("{ended:?}"),
                    _ = stopped => {}
                }
            });
        });
        let (zk, http) = bound.recv().expect("it starts");
        let server = Self {
            zk,
            http,
            disk,
            stop: Some(stop),
            thread: Some(thread),
            _directory: directory,
        };
        let readiness = || process::http(&server.http, "GET", "/readyz");
        wait_until("it is ready", readiness, |reply| {
            matches!(reply, Some((200, _)))
        });
        server
    }

    fn held(&self) -> Held {
        let gauge = |name| metric(&self.http, name).expect(name);
        Held {
            uncommitted: gauge("uncommitted_bytes"),
            pending: gauge("pending_bytes"),
        }
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.stop.take().map(|stop| stop.send(()));
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

/// Puts a server together as `otterkeeper serve` does, with this disk.
async fn assemble(
    path: &Path,
    disk: Arc<Disk>,
    zk: TcpListener,
    http: TcpListener,
    configure: fn(&mut NodeConfig),
) -> Result<Infallible, String> {
    let id = NodeId(1);
    let mut config = NodeConfig::new(id, vec![id]);
    configure(&mut config);
    // The leader must stay busy and must not step down.
    config.disk_stall_limit = Span::from_ms(600_000);
    let request_bytes = config.request_bytes;
    let clock = Clock::start();
    let node = Node::new(config, Boot::default(), [7; 32], clock.now()).expect("an empty disk");
    let lane = Lane {
        disk: Arc::clone(&disk),
        reported: WriteId(0),
    };
    let signals = Arc::clone(&disk.signals);
    let (driver, handle) = Driver::new(node, clock, 100, signals, lane, Nobody);
    let data = DataDir::lock(path).expect("a directory of its own");
    let identity = data.identity(id).expect("an identity");
    let site = Rc::new(Site {
        peers: plain_peers(identity, data, &BTreeMap::new()).unwrap(),
        host_names: Vec::new(),
        request_bytes,
        node: OnceCell::from(handle.clone()),
    });
    spawn_local(http::serve(http, site));
    let (words, conf) = Default::default();
    spawn_local(zookeeper::serve(zk, handle, request_bytes, words, conf));
    driver.run().await
}

/// A disk that reports each write at once, unless it is held.
#[derive(Default)]
struct Disk {
    held: AtomicBool,
    last: AtomicU64,
    signals: Arc<DiskStatus>,
}

impl Disk {
    fn release(&self) {
        self.held.store(false, Ordering::SeqCst);
        self.signals
            .written(WriteId(self.last.load(Ordering::SeqCst)));
    }
}

/// The driver's end of the disk.
struct Lane {
    disk: Arc<Disk>,
    reported: WriteId,
}

impl Storage for Lane {
    fn write(&mut self, id: WriteId, _: Records) {
        self.disk.last.store(id.0, Ordering::SeqCst);
    }

    fn save(&mut self, id: SaveId, _: SavePart) {
        self.disk.signals.saved(id);
    }

    fn flush(&mut self) {
        let last = WriteId(self.disk.last.load(Ordering::SeqCst));
        if self.reported < last && !self.disk.held.load(Ordering::SeqCst) {
            self.reported = last;
            self.disk.signals.written(last);
        }
    }
}

/// A network without other members.
struct Nobody;

impl Transport for Nobody {
    fn enqueue(&mut self, _: NodeId, _: &PeerMessage) -> bool {
        false
    }

    fn transmit(&mut self) {}

    fn set_members(&mut self, _: &Configuration) {}
}

/// The error code of a success.
const OK: i32 = 0;

fn send_create(wire: &mut Wire, path: &str, bytes: usize) {
    wire.request(1, op::CREATE, &Jute::create(path, &vec![b'x'; bytes], 0).0);
}

fn create(path: &str, bytes: usize) -> Value {
    json!({ "op": "create", "path": path, "data": { "text": "x".repeat(bytes) } })
}
