//! `otterkeeper dev`: its faults, its demo clients, and the port that serves its page.

use core::time::Duration;
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;
use std::time::Instant;

use otterkeeper_tests::process::{
    Process, Request, Signal, binary, free_ports, http, is_alive, otterkeeper, signal, temp_folder,
    wait_for_success, wait_until,
};
use serde_json::{Value, json};

/// Members drop a silent connection after 3 s, wait 2 s for a new one, and then try the other
/// address that they know.
const SPLIT_TIME: Duration = Duration::from_secs(8);

struct Dev {
    process: Process,
    /// HOST:PORT of the supervisor.
    page: String,
    /// The HTTP port of each node.
    ports: Vec<u16>,
}

impl Dev {
    fn start(nodes: usize, data: Option<&Path>) -> Self {
        let (ports, zk) = (free_ports(nodes), free_ports(nodes));
        let mut command = Command::new(binary());
        command.args(["dev", "--nodes", &nodes.to_string()]);
        command.args(["--http", &format!("127.0.0.1:{}", ports[0])]);
        command.args(["--zk", &format!("127.0.0.1:{}", zk[0])]);
        if let Some(data) = data {
            command.arg("--data").arg(data);
        }
        let process = Process::logged("dev", &mut command);
        let page = || {
            let log = process.log();
            let (_, rest) = log.split_once("export OTTERKEEPER_SUPERVISOR=")?;
            Some(rest.split_once('\n')?.0.to_owned())
        };
        let page = wait_until("dev is ready", page, Option::is_some).unwrap();
        Self {
            process,
            page,
            ports,
        }
    }

    fn node(&self, id: usize) -> String {
        format!("127.0.0.1:{}", self.ports[id - 1])
    }

    /// What a node itself reports; null if it does not answer.
    fn report(&self, id: usize) -> Value {
        let reply = http(&self.node(id), "GET", "/api/v1/status");
        reply.map_or(Value::Null, |(_, body)| body.parse().unwrap())
    }

    /// Runs `otterkeeper dev WORDS`, and returns its exit code and all that it printed.
    fn command(&self, words: &str) -> (i32, String) {
        let line = format!("dev {words} --supervisor {}", self.page);
        let output = otterkeeper(&Vec::from_iter(line.split(' ')));
        let text = String::from_utf8([output.stdout, output.stderr].concat());
        (output.status.code().unwrap(), text.unwrap())
    }

    #[track_caller]
    fn run(&self, words: &str) -> Value {
        let (code, text) = self.command(&format!("{words} --json"));
        assert_eq!(code, 0, "{words}: {text}");
        text.parse().unwrap()
    }

    /// The status code of a request to the supervisor, with these lines of headers.
    fn code(&self, line: &str, headers: &str, body: &str) -> u16 {
        let request = Request::new(&self.page, line).http_1_1();
        let request = request.headers(headers.lines()).body(body);
        request.open().unwrap().0.code
    }

    #[track_caller]
    fn post(&self, action: &str, body: &Value) {
        let line = format!("POST /api/v1/dev/{action}");
        assert_eq!(self.code(&line, "", &body.to_string()), 200);
    }

    fn state(&self) -> Value {
        let (_, body) = http(&self.page, "GET", "/api/v1/dev").unwrap();
        body.parse().unwrap()
    }

    #[track_caller]
    fn until(&self, what: &str, holds: impl Fn(&Value) -> bool) -> Value {
        wait_until(what, || self.state(), holds)
    }

    /// Waits until the supervisor sees all nodes agree on a leader, and returns its id.
    #[track_caller]
    fn leader(&self) -> usize {
        let state = self.until("all nodes follow one leader", |state| {
            let leader = &state["nodes"][0]["leader"];
            !leader.is_null() && nodes(state).all(|node| node["leader"] == *leader)
        });
        id(&state["nodes"][0]["leader"])
    }

    /// Stops it as Ctrl-C does, and checks that its nodes are gone.
    fn stop(mut self) {
        let pids = pids(&self.state());
        assert!(self.process.end_with(Signal::INT).success());
        for pid in pids {
            assert!(!is_alive(pid), "{pid}");
        }
    }
}

fn nodes(state: &Value) -> impl Iterator<Item = &Value> {
    state["nodes"].as_array().unwrap().iter()
}

fn pids(state: &Value) -> Vec<u32> {
    let pids = nodes(state).filter_map(|node| node["pid"].as_u64());
    pids.map(|pid| pid as u32).collect()
}

fn id(number: &Value) -> usize {
    number.as_u64().unwrap() as usize
}

/// Cuts off the leader, restarts a node of each side, and checks with the nodes themselves that
/// nothing gets across.
fn split_holds(dev: &Dev) {
    dev.leader();
    let state = dev.run("split");
    let began = Instant::now();
    let [alone, one, other] = [(0, 0), (1, 0), (1, 1)].map(|(g, n)| id(&state["groups"][g][n]));
    assert_eq!(state["nodes"][alone - 1]["role"], "leader");

    wait_for_success(&["put", "/later", "x", "--server", &dev.node(one)]);
    let is_alone = |report: &Value| report["peers_reached"] == 0 && report["leader"].is_null();
    wait_until("its links time out", || dev.report(alone), is_alone);
    dev.run(&format!("restart {alone}"));
    dev.run(&format!("restart {other}"));
    wait_until("it is back", || dev.report(alone), is_alone);
    let restarted = Instant::now();
    while began.elapsed() < SPLIT_TIME || restarted.elapsed() < SPLIT_TIME / 2 {
        let report = dev.report(alone);
        assert!(is_alone(&report), "{report}");
        std::thread::sleep(Duration::from_millis(100));
    }
    // The relay picks the majority.
    wait_for_success(&["get", "/later", "--server", &dev.page]);

    assert_eq!(dev.run("heal")["groups"], json!([[1, 2, 3]]));
    let read = || http(&dev.node(alone), "GET", "/api/v1/znodes/later?raw");
    wait_until("it catches up", read, |read| {
        *read == Some((200, "x".into()))
    });
}

#[test]
fn a_split_holds() {
    let dev = Dev::start(3, None);
    split_holds(&dev);
    dev.stop();
}

/// The second run has other ports, so the members also have addresses to correct.
#[test]
fn a_split_holds_with_existing_data() {
    let data = temp_folder();
    Dev::start(3, Some(data.path())).stop();
    let dev = Dev::start(3, Some(data.path()));
    split_holds(&dev);
    dev.stop();
}

#[test]
fn nodes_are_killed_paused_and_brought_back() {
    let dev = Dev::start(3, None);
    dev.leader();
    let before = dev.state();
    let state = dev.run("kill leader");
    let killed = nodes(&state).find(|node| node["state"] == "killed");
    let killed = id(&killed.unwrap()["id"]);
    assert_eq!(before["nodes"][killed - 1]["role"], "leader");
    assert!(dev.report(killed).is_null());
    for (words, code, reason) in [
        (&*format!("pause {killed}"), 1, "restart it first"),
        ("kill 4", 2, "there is no node 4"),
        ("split 1 1,2", 2, "node 1 is listed twice"),
    ] {
        let (exit, text) = dev.command(words);
        assert!(exit == code && text.contains(reason), "{words}: {text}");
    }

    // The supervisor and its page outlive all nodes.
    for id in 1..=3 {
        dev.run(&format!("kill {id}"));
    }
    assert_eq!(dev.command("status").1.matches("killed").count(), 3);
    assert_eq!(http(&dev.page, "GET", "/place.txt").unwrap().0, 200);
    assert_eq!(http(&dev.page, "GET", "/api/v1/status").unwrap().0, 503);

    dev.run("heal");
    let paused = dev.leader();
    dev.run(&format!("pause {paused}"));
    dev.until("another node leads", |state| {
        nodes(state).any(|node| node["role"] == "leader" && node["id"] != paused)
    });
    dev.run(&format!("resume {paused}"));
    dev.leader();
    dev.run("pause 1");
    dev.stop();
}

#[test]
fn the_demo_measures_a_fault_and_cleans_up() {
    let data = temp_folder();
    let dev = Dev::start(3, Some(data.path()));
    let root = |dev: &Dev| wait_for_success(&["ls", "/", "--server", &dev.page]).stdout;
    wait_for_success(&["put", "/mine", "x", "--server", &dev.page]);
    let before = root(&dev);
    assert!(dev.state()["demo"].is_null());

    dev.post("demo", &json!({ "counting": true }));
    let state = dev.until("writes are confirmed", |state| {
        3 <= id(&state["demo"]["confirmed"])
    });
    assert!(state["demo"]["lost"].is_null());
    let state = dev.run("split 2");
    assert_ne!(state["demo"]["clients"][0]["node"], 2);
    assert_eq!(state["demo"]["clients"][1]["node"], 2);
    let state = dev.until("it is read back", |state| state["demo"]["lost"] == 0);
    assert!(state["demo"]["gap_ms"].is_u64());
    dev.until("B fails", |state| {
        let writes = state["demo"]["clients"][1]["writes"].as_array().unwrap();
        writes.iter().any(|write| write["state"] == "failed")
    });

    // The read-back notices a confirmed write that is missing.
    let path = state["demo"]["path"].as_str().unwrap();
    let first = format!("{path}/write-00001");
    wait_for_success(&["delete", &first, "--server", &dev.page]);
    dev.post("demo", &json!({ "counting": false }));
    dev.run("heal");
    dev.until("one is lost, and no write waits", |state| {
        state["demo"]["lost"] == 1 && !state.to_string().contains("waiting")
    });
    dev.leader();
    dev.post("write", &json!({ "client": "A", "value": "kelp" }));
    dev.until("all nodes have the value", |state| {
        nodes(state).all(|node| node["value"] == "kelp")
    });

    let (code, _) = http(&dev.page, "DELETE", "/api/v1/dev/demo").unwrap();
    assert!(code == 200 && dev.state()["demo"].is_null());
    assert_eq!(root(&dev), before);

    // It also cleans up at exit, even if it must first bring back a majority.
    dev.post("write", &json!({ "client": "B", "value": "urchin" }));
    dev.until("it is confirmed", |state| state["demo"]["confirmed"] == 1);
    dev.run("kill 1");
    dev.run("pause 2");
    dev.stop();
    assert_eq!(root(&Dev::start(3, Some(data.path()))), before);
}

#[test]
fn other_sites_are_refused() {
    let mut dev = Dev::start(1, None);
    let host = format!("Host: {}", dev.page);
    let own = format!("{host}\r\nOrigin: http://{}", dev.page);
    let upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n\
                   Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==";
    for foreign in [
        format!("{host}\r\nOrigin: https://other.example"),
        format!("{host}\r\nOrigin: http://{}", dev.node(1)),
        format!("{host}\r\nOrigin: null"),
        format!("{host}\r\nSec-Fetch-Site: same-site"),
        "Host: rebound.example\r\nOrigin: http://rebound.example".to_owned(),
        "Host: rebound.example".to_owned(),
    ] {
        let codes = [
            dev.code("POST /api/v1/dev/kill", &foreign, r#"{"node":1}"#),
            dev.code("GET /api/v1/dev", &foreign, ""),
            dev.code("PUT /api/v1/znodes/x", &foreign, "x"),
            dev.code("GET /ws", &format!("{foreign}\r\n{upgrade}"), ""),
        ];
        assert_eq!(codes, [403; 4], "{foreign}");
    }
    let page = Request::new(&dev.page, "GET /").headers([&host]).send();
    let (head, policy) = (
        page.unwrap().head,
        "content-security-policy: frame-ancestors 'self'",
    );
    assert!(head.lines().any(|line| line == policy), "{head}");
    assert_eq!(dev.code("PUT /api/v1/znodes/x", &own, "x"), 201);
    assert_eq!(dev.code("GET /ws", &format!("{own}\r\n{upgrade}"), ""), 101);
    assert_eq!(
        dev.code("GET /peer", &format!("{host}\r\n{upgrade}"), ""),
        404
    );
    assert_eq!(http(&dev.node(1), "GET", "/api/v1/dev").unwrap().0, 404);

    // It still fails when its last node exits unexpectedly.
    signal(pids(&dev.state())[0], Signal::KILL);
    assert_eq!(dev.process.ends().code(), Some(1));
    assert_eq!(dev.command("status").0, 3);
}

#[test]
fn a_port_in_use_is_named() {
    let ports = free_ports(3);
    let [page, http, zk] = [0, 1, 2].map(|i| ports[i]);
    let line =
        format!("dev --nodes 1 --page-port {page} --http 127.0.0.1:{http} --zk 127.0.0.1:{zk}");
    for (taken, reason) in [(page, "--page-port"), (zk, "node 1 could not start")] {
        let _taken = TcpListener::bind(("127.0.0.1", taken)).unwrap();
        let output = otterkeeper(&Vec::from_iter(line.split(' ')));
        let text = String::from_utf8_lossy(&output.stderr);
        assert!(
            output.status.code() == Some(1) && text.contains(reason),
            "{text}"
        );
    }
}
