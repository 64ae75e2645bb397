//! The member port of an ensemble whose client ports listen elsewhere. Loopback aliases stand for machines.

use std::io::{Read, Write};

use otterkeeper_rig::zookeeper::configure;
use otterkeeper_tests::process::{
    Process, free_ports, http, serve_zoo_cfg, skip_unless_linux, temp_folder, wait_for_success,
    wait_until,
};
use tempfile::TempDir;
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
const CLUSTER: [&str; 3] = ["GET /api/status", "GET /metrics", "DELETE /api/v1/leader"];

struct Ensemble {
    addresses: [String; 2],
    _servers: [Process; 2],
    _folder: TempDir,
}

impl Ensemble {
    fn start(flags: &[&str]) -> Self {
        let (folder, ports) = (temp_folder(), free_ports(4));
        let addresses = [0, 1].map(|at| format!("{}:{}", HOSTS[at], ports[at]));
        let line = |at: usize| {
            let (id, address, clients) = (at + 1, &addresses[at], ports[at + 2]);
            format!("server.{id}={address}:3888;127.0.0.1:{clients}\n")
        };
        let servers = ["1", "2"].map(|id| {
            let cfg = configure(&folder.path().join(id), id, &(line(0) + &line(1))).unwrap();
            Process::logged(&format!("server {id}"), serve_zoo_cfg(&cfg).args(flags))
        });
        for address in &addresses {
            let ready = || http(address, "GET", "/readyz");
            wait_until("it is ready", ready, |it| matches!(it, Some((200, _))));
        }
        Self {
            addresses,
            _servers: servers,
            _folder: folder,
        }
    }

    /// Whether the first server refuses a request because it comes from this address.
    fn turns_away(&self, from: &str, request: &str, headers: &str) -> bool {
        let to = &self.addresses[0];
        let runtime = Builder::new_current_thread().enable_all().build().unwrap();
        let mut stream = runtime.block_on(async {
            let socket = TcpSocket::new_v4().unwrap();
            socket.bind(format!("{from}:0").parse().unwrap()).unwrap();
            let stream = socket.connect(to.parse().unwrap()).await.unwrap();
            stream.into_std().unwrap()
        });
        stream.set_nonblocking(false).unwrap();
        let head =
            format!("{request} HTTP/1.1\r\nHost: {to}\r\nConnection: close\r\n{headers}\r\n");
        stream.write_all(head.as_bytes()).unwrap();
        let mut reply = Vec::new();
        stream.read_to_end(&mut reply).unwrap();
        let reply = String::from_utf8_lossy(&reply);
        reply.starts_with("HTTP/1.1 403") && reply.contains("--local-clients-only")
    }
}

#[test]
fn only_the_servers_own_machine_gets_data() {
    if skip_unless_linux("more than one loopback address") {
        return;
    }
    let ensemble = Ensemble::start(&[]);
    let run =
        |args: &[&str]| wait_for_success(&[args, &["--server", &ensemble.addresses[0]]].concat());
    run(&["create", "/secret", "x"]);
    for request in DATA {
        assert!(ensemble.turns_away(STRANGER, request, ""), "{request}");
        assert!(ensemble.turns_away(HOSTS[1], request, ""), "{request}");
    }
    for request in CLUSTER {
        assert!(ensemble.turns_away(STRANGER, request, ""), "{request}");
        assert!(!ensemble.turns_away(HOSTS[1], request, ""), "{request}");
    }
    assert!(!ensemble.turns_away(STRANGER, "GET /readyz", ""));
    assert!(!ensemble.turns_away(HOSTS[0], DATA[0], ""));
    run(&["get", "/secret"]);
    run(&["cluster", "status"]);
}

#[test]
fn the_operator_can_let_others_in() {
    if skip_unless_linux("more than one loopback address") {
        return;
    }
    let ensemble = Ensemble::start(&["--admin-token=otter"]);
    assert!(ensemble.turns_away(STRANGER, DATA[0], "Authorization: Bearer beaver\r\n"));
    assert!(!ensemble.turns_away(STRANGER, DATA[0], "Authorization: Bearer otter\r\n"));
    let ensemble = Ensemble::start(&["--local-clients-only=false"]);
    assert!(!ensemble.turns_away(STRANGER, DATA[0], ""));
}
