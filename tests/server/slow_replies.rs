//! Our clients with short sessions, when their large reads wait for memory or cross a slow link.

use core::time::Duration;
use std::sync::Arc;

use futures_util::FutureExt;
use futures_util::future::join_all;
use otterkeeper_client::internal::{Assembler, EARLY_PING, EMPTY_PART};
use otterkeeper_client::{Client, ConnectOptions, CreateMode, Events, SessionEvent};
use otterkeeper_core::base::id::{Index, SessionId};
use otterkeeper_core::request::{Connect, Read, ReadKind, Request};
use otterkeeper_core::wire::client::{ClientFrame, ServerFrame, encode_client};
use otterkeeper_tests::process::{Cluster, Socket, metric, narrow, otterkeeper, wait_until};
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Builder;
use tokio::sync::Mutex;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

/// That leaves room for four replies.
const BUDGET: &str = "--memory-bytes=128MiB";
const LARGE: usize = 1_000_000;
/// The shortest that a server grants.
const SESSION_TIMEOUT: Duration = Duration::from_secs(4);
const LIMIT: Duration = Duration::from_secs(120);
/// What a connection gets in one turn on the link.
const SHARE: usize = 16 << 10;

/// Runs a test against a member that has the large znode `/a`.
fn with_member(flags: &[&str], test: impl AsyncFnOnce(&str)) {
    let cluster = Cluster::start_with(1, flags);
    let server = &cluster.member(0).http;
    let runtime = Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let owner = Client::connect(ConnectOptions::new([server]))
            .await
            .unwrap();
        let created = owner.create("/a", data(), CreateMode::Persistent);
        created.await.unwrap();
        timeout(LIMIT, test(server)).await.unwrap();
    });
}

fn data() -> Vec<u8> {
    (b'a'..=b'w').cycle().take(LARGE).collect()
}

/// A link on which all connections take turns to receive.
#[derive(Clone)]
struct Link {
    bytes_per_second: u32,
    turn: Arc<Mutex<()>>,
}

impl Link {
    fn new(bytes_per_second: u32) -> Self {
        Self {
            bytes_per_second,
            turn: Arc::default(),
        }
    }

    /// Returns the address of a proxy whose connections get up to `share` bytes per turn.
    async fn proxy(&self, server: &str, share: usize) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let (link, server) = (self.clone(), server.to_owned());
        tokio::spawn(async move {
            while let Ok((near, _)) = listener.accept().await {
                let far = narrow(&server);
                far.set_nonblocking(true).unwrap();
                let far = TcpStream::from_std(far).unwrap();
                tokio::spawn(link.clone().carry(near, far, share));
            }
        });
        address
    }

    async fn carry(self, mut near: TcpStream, mut far: TcpStream, share: usize) {
        near.set_nodelay(true).unwrap();
        far.set_nodelay(true).unwrap();
        let ((mut requests, mut client), (mut replies, mut server)) = (near.split(), far.split());
        let download = async {
            let mut bytes = vec![0; share];
            while let Ok(length @ 1..) = replies.read(&mut bytes).await {
                let turn = self.turn.lock().await;
                sleep(Duration::from_secs(length as u64) / self.bytes_per_second).await;
                drop(turn);
                if client.write_all(&bytes[..length]).await.is_err() {
                    break;
                }
            }
        };
        tokio::select! {
            _ = copy(&mut requests, &mut server) => {}
            () = download => {}
        }
    }
}

async fn connect(server: &str, session_timeout: Duration) -> (Client, Events) {
    let options = ConnectOptions::new([server]).session_timeout(session_timeout);
    let client = Client::connect(options.request_timeout(LIMIT));
    let client = client.await.unwrap();
    let mut events = client.events();
    let first = events.next_event().await;
    assert!(matches!(first, Some(SessionEvent::Connected { .. })));
    (client, events)
}

async fn wait_for_waiting_reads(server: &str) {
    let server = server.to_owned();
    let waiting = move || metric(&server, "connections_waiting_for_memory");
    let wait = move || wait_until("reads wait", waiting, |now| *now > Some(0));
    spawn_blocking(wait).await.unwrap();
}

#[test]
fn a_herd_stays_connected_and_its_lock_holder_keeps_the_lock() {
    with_member(&[BUDGET], async |server| {
        // Each reply takes longer than half a session timeout, except that of the holder: its lock
        // would rightly be suspended while its pongs wait behind the reply.
        let link = Link::new(1_600_000);
        let proxy = link.proxy(server, SHARE / 4).await;
        let herd = join_all((0..11).map(|_| connect(&proxy, SESSION_TIMEOUT))).await;
        let proxy = link.proxy(server, 4 * SHARE).await;
        let (holder, mut events) = connect(&proxy, Duration::from_secs(5)).await;
        let _guard = holder.lock("/lock", "holder").await.unwrap();

        // The oldest and the newest waiter go first, so the holder is neither.
        let mut readers = Vec::from_iter(herd.iter().map(|(client, _)| client));
        readers.insert(7, &holder);
        let reads = readers.into_iter().zip(0..).map(async |(client, index)| {
            sleep(Duration::from_millis(20 * index)).await;
            assert!(client.get("/a").await.unwrap().0 == data());
        });
        tokio::join!(join_all(reads), wait_for_waiting_reads(server));

        assert_eq!(events.next_event().now_or_never(), None);
        for (_client, mut events) in herd {
            while let Some(event) = events.next_event().now_or_never() {
                let is_doubt =
                    matches!(event, Some(SessionEvent::Suspended | SessionEvent::Resumed));
                assert!(is_doubt, "{event:?}");
            }
        }
    });
}

#[test]
fn commands_outlast_their_session_timeout_on_a_shared_link() {
    with_member(&[], async |server| {
        let proxy = Link::new(3_000_000).proxy(server, SHARE).await;
        let get = |_| {
            let server = format!("--server={proxy}");
            spawn_blocking(move || otterkeeper(&["get", "/a", "--session-timeout=4s", &server]))
        };
        for output in join_all((0..15).map(get)).await {
            let output = output.unwrap();
            assert_eq!(String::from_utf8_lossy(&output.stderr), "");
            assert!(output.status.success() && output.stdout.starts_with(&data()));
        }
    });
}

/// A session in the binary encoding.
fn open(server: &str, query: &str, timeout_ms: u32) -> Socket {
    let mut socket = Socket::over(narrow(server), server, query);
    let connect = Connect {
        session: SessionId(0),
        password: [0; 16],
        timeout_ms,
        last_zxid: Index(0),
        read_only: false,
        replaces: None,
    };
    send(&mut socket, [(1, Request::Connect(connect))]);
    socket.next_frame();
    socket
}

fn send(socket: &mut Socket, requests: impl IntoIterator<Item = (u64, Request)>) {
    for (id, request) in requests {
        let frame = encode_client(&ClientFrame { id, request });
        socket.write(frame.into()).unwrap();
    }
    socket.flush().unwrap();
}

/// The IDs of the next replies, and whether any came in parts.
fn replies(socket: &mut Socket, count: usize) -> (Vec<u64>, bool) {
    let (mut assembler, mut ids, mut has_parts) = (Assembler::default(), Vec::new(), false);
    while ids.len() < count {
        match assembler.push(&socket.next_frame().into_data()).unwrap() {
            Some(ServerFrame::Reply { id, .. }) => ids.push(id),
            Some(other) => panic!("{other:?}"),
            None => has_parts = true,
        }
    }
    (ids, has_parts)
}

fn read(kind: ReadKind, path: &str) -> Request {
    Request::Read(Read {
        kind,
        path: path.into(),
        watch: false,
    })
}

#[test]
fn early_pongs_and_parts_go_only_to_clients_that_ask_for_them() {
    with_member(&[BUDGET], async |server| {
        let get = || (2, read(ReadKind::Data, "/a"));
        let mut released = open(server, "?causes&heartbeat", 40_000);
        let mut current = open(server, "?early_pongs&parts", 40_000);
        let mut busy = open(server, "?early_pongs&parts", 4_000);
        // With longer timeouts than `busy`, they would have to let its read pass.
        let mut stalled = [(); 16].map(|()| open(server, "", 4_000));
        for socket in &mut stalled {
            send(socket, [get()]);
        }
        wait_for_waiting_reads(server).await;

        let pings = [(3, Request::Ping), (EARLY_PING, Request::Ping)];
        for socket in [&mut released, &mut current] {
            send(socket, [get()].into_iter().chain(pings.clone()));
        }
        // The server does not read far enough to find this ping.
        let long = (3, read(ReadKind::Exists, &"/a".repeat(20_000)));
        send(&mut busy, [get(), long, (EARLY_PING, Request::Ping)]);
        assert_eq!(replies(&mut current, 1).0, [EARLY_PING]);
        assert_eq!(*busy.next_frame().into_data(), EMPTY_PART);

        drop(stalled);
        assert_eq!(replies(&mut busy, 3), (vec![2, 3, EARLY_PING], true));
        assert_eq!(replies(&mut current, 2), (vec![2, 3], true));
        assert_eq!(replies(&mut released, 3), (vec![2, 3, EARLY_PING], false));
    });
}

#[test]
fn a_websocket_with_a_shorter_timeout_passes_stalled_readers() {
    with_member(&[BUDGET], async |server| {
        let get = || (2, read(ReadKind::Data, "/a"));
        let mut short = open(server, "?early_pongs", 4_000);
        let mut stalled = [(); 40].map(|()| open(server, "", 40_000));
        for socket in &mut stalled {
            send(socket, [get()]);
        }
        wait_for_waiting_reads(server).await;
        send(&mut short, [get()]);
        assert_eq!(replies(&mut short, 1).0, [2]);
        let closed = r#"connections_closed_total{reason="replies_not_taken"}"#;
        assert_eq!(metric(server, closed), Some(0));
    });
}
