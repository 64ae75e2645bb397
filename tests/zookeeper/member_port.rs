//! The member port of an ensemble whose client ports listen elsewhere. Loopback aliases stand for
//! machines.

use std::io::{Read, Write};

use otterkeeper_tests::process::{Cluster, http, skip_unless_linux, wait_for_success, wait_until};
use tokio::net::TcpSocket;
use tokio::runtime::Builder;

const HOSTS: [&str; 2] = ["127.0.0.2", "127.0.0.3"];
const STRANGER: &str = "127.0.0.9";
const DATA: [&str; 11] = [
    "GET /api/v1/znodes/secret",
    "PUT /api/v1/znodes/new",
    "DELETE /api/v1/znodes/secret",
    "GET /ws",
    "POST /api/v1/export",
    "POST /api/v1/backup",
    "GET /api/v1/flight",
    "GET /api/v1/flight?data",
    "GET /api/v1/sessions",
    "GET /api/v1/watches",
    "GET /commands/dump",
];
const CLUSTER: [&str; 3] = [
    "GET /api/v1/status",
    "GET /metrics",
    "DELETE /api/v1/leader",
];

fn start(flags: &[&str]) -> Cluster {
    let (mut cluster, mut lines) = (Cluster::prepare(2, flags), String::new());
    for (at, host) in HOSTS.iter().enumerate() {
        let member = cluster.member_mut(at);
        member.http = member.http.replace("127.0.0.1", host);
        lines += &format!("server.{}={}:3888;{}\n", at + 1, member.http, member.zk);
    }
    (0..2).for_each(|at| cluster.run_from_zoo_cfg(at, &lines));
    for at in 0..2 {
        let ready = || http(&cluster.member(at).http, "GET", "/readyz");
        wait_until("it is ready", ready, |reply| {
            matches!(reply, Some((200, _)))
        });
    }
    cluster
}

/// Whether the first server refuses a request because it comes from this address.
fn turns_away(cluster: &Cluster, from: &str, request: &str, headers: &str) -> bool {
    let reply = ask_from(cluster, from, request, headers);
    reply.starts_with("HTTP/1.1 403") && reply.contains("--local-clients-only")
}

/// The first server's reply to a request from this address.
fn ask_from(cluster: &Cluster, from: &str, request: &str, headers: &str) -> String {
    let to = &cluster.member(0).http;
    let runtime = Builder::new_current_thread().enable_all().build().unwrap();
    let mut stream = runtime.block_on(async {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(format!("{from}:0").parse().unwrap()).unwrap();
        let stream = socket.connect(to.parse().unwrap()).await.unwrap();
        stream.into_std().unwrap()
    });
    stream.set_nonblocking(false).unwrap();
    let head = format!("{request} HTTP/1.1\r\nHost: {to}\r\nConnection: close\r\n{headers}\r\n");
    stream.write_all(head.as_bytes()).unwrap();
    let mut reply = Vec::new();
    stream.read_to_end(&mut reply).unwrap();
    String::from_utf8_lossy(&reply).into_owned()
}

#[test]
fn only_the_servers_own_machine_gets_data() {
    if skip_unless_linux("more than one loopback address") {
        return;
    }
    let cluster = start(&[]);
    let run =
        |args: &[&str]| wait_for_success(&[args, &["--server", &cluster.member(0).http]].concat());
    run(&["create", "/secret", "x"]);
    for request in DATA {
        assert!(turns_away(&cluster, STRANGER, request, ""), "{request}");
        assert!(turns_away(&cluster, HOSTS[1], request, ""), "{request}");
    }
    for request in CLUSTER {
        assert!(turns_away(&cluster, STRANGER, request, ""), "{request}");
        assert!(!turns_away(&cluster, HOSTS[1], request, ""), "{request}");
    }
    assert!(!turns_away(&cluster, STRANGER, "GET /readyz", ""));
    assert!(!turns_away(&cluster, HOSTS[0], DATA[0], ""));
    run(&["get", "/secret"]);
    run(&["cluster", "status"]);
}

#[test]
fn the_operator_can_let_others_in() {
    if skip_unless_linux("more than one loopback address") {
        return;
    }
    let cluster = start(&["--admin-token=otter"]);
    assert!(turns_away(
        &cluster,
        STRANGER,
        DATA[0],
        "Authorization: Bearer beaver\r\n"
    ));
    assert!(!turns_away(
        &cluster,
        STRANGER,
        DATA[0],
        "Authorization: Bearer otter\r\n"
    ));
    let cluster = start(&["--local-clients-only=false"]);
    assert!(!turns_away(&cluster, STRANGER, DATA[0], ""));
}
