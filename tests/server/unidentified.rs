//! Connections without a session or a request make way for newcomers, once they have stalled.

use std::io::{Read, Write};
use std::net::TcpStream;

use futures_util::future::join_all;
use otterkeeper_client::dial;
use otterkeeper_rig::wire::Wire;
use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::{
    Cluster, Request, WAIT_TIMEOUT, http, limit_files, metric, skip_unless_linux, wait_until, word,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const DROPPED: &str = "connections_closed_total{reason=\"too_many_unidentified\"}";
const LEAST_BUDGET: &str = "--memory-bytes=128MiB";

fn silent(address: &str, count: usize) -> Vec<TcpStream> {
    let connect = |_| TcpStream::connect(address).expect("the port is open");
    (0..count).map(connect).collect()
}

fn is_closed(mut stream: &TcpStream) -> bool {
    stream.set_nonblocking(true).unwrap();
    matches!(stream.read(&mut [0]), Ok(0))
}

#[test]
fn the_oldest_of_too_many_is_dropped() {
    let cluster = Cluster::start_with(1, &[LEAST_BUDGET]);
    let server = cluster.member(0);
    let stalled = silent(&server.http, 300);
    assert_eq!(metric(&server.http, DROPPED), Some(0), "silence is cheap");
    for mut stream in &stalled {
        stream.write_all(b"GET / HT").unwrap();
    }
    let is_oldest_closed = || is_closed(&stalled[0]);
    wait_until("the oldest is closed", is_oldest_closed, |closed| *closed);
    // A request that has arrived completely overtakes all waiting connections.
    let dropped = metric(&server.http, DROPPED).unwrap();
    assert!((1..200).contains(&dropped), "{dropped}");
}

#[test]
fn silent_connections_give_up_their_files() {
    if skip_unless_linux("prlimit") {
        return;
    }
    let mut cluster = Cluster::start(3);
    limit_files(cluster.process(0), 256);
    let (zk, web) = (cluster.member(0).zk.clone(), cluster.member(0).http.clone());
    let clients = silent(&web, 400);
    assert_eq!(
        http(&web, "GET", "/healthz").map(|reply| reply.0),
        Some(200)
    );
    assert!(is_closed(&clients[0]));
    assert_eq!(word(&zk, "ruok"), "imok");
    let _session = Wire::session(&zk, 30_000);
    cluster.kill(1);
    cluster.run(1);
    cluster.wait(1);
    cluster.wait_for_peers(0, 2);
}

fn start_with_tls(credentials: &Credentials) -> Cluster {
    let flags = credentials.flags();
    let flags: Vec<_> = flags
        .iter()
        .map(String::as_str)
        .chain([LEAST_BUDGET])
        .collect();
    let cluster = Cluster::launch(1, &flags);
    credentials.wait(&cluster, 0);
    cluster
}

#[tokio::test]
async fn idle_connections_leave_room_for_handshakes() {
    let credentials = Credentials::make("idle");
    let (cluster, tls) = (start_with_tls(&credentials), credentials.tls());
    let address = &cluster.member(0).http;
    let mut idle = Vec::new();
    for _ in 0..100 {
        idle.push(dial(address, Some(&tls)).await.unwrap());
    }
    for mut stream in idle {
        let request = b"GET /healthz HTTP/1.0\r\n\r\n";
        stream.write_all(request).await.unwrap();
        stream.flush().await.unwrap();
        assert_eq!(stream.read_u8().await.expect("it is still open"), b'H');
    }
}

#[tokio::test]
async fn a_newcomer_passes_stalled_handshakes() {
    let credentials = Credentials::make("stalled");
    let cluster = start_with_tls(&credentials);
    let address = &cluster.member(0).http;
    let stalled = silent(address, 300);
    for mut stream in &stalled {
        stream.write_all(&[0x16, 3, 1]).unwrap();
    }
    let reply = Request::new(address, "GET /healthz");
    let reply = reply.send_with(Some(&credentials.tls())).await;
    assert_eq!(reply.expect("it is served").code, 200);
    let closed = stalled.iter().filter(|stream| is_closed(stream)).count();
    assert!(closed < 200, "it waited for {closed} others");
}

#[tokio::test]
async fn a_storm_of_handshakes_does_not_evict_itself() {
    let credentials = Credentials::make("storm");
    let cluster = start_with_tls(&credentials);
    let (request, tls) = (
        Request::new(&cluster.member(0).http, "GET /healthz"),
        credentials.tls(),
    );
    let storm = join_all((0..150).map(|_| request.send_with(Some(&tls))));
    for reply in tokio::time::timeout(WAIT_TIMEOUT, storm).await.unwrap() {
        assert_eq!(reply.expect("it is served").code, 200);
    }
}
