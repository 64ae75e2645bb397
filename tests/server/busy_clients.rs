//! Finding the client that causes the load: `cluster top`, and what `doctor` reports of it.

use otterkeeper_rig::wire::op::{AUTH, CREATE, GET_CHILDREN, GET_DATA};
use otterkeeper_rig::wire::{Jute, Wire, error_of};
use otterkeeper_tests::process::{Cluster, http, wait_until};
use serde_json::Value;

use super::degraded::run;

const TOKEN: &str = "--admin-token=for-this-test";

fn ask(client: &mut Wire, op: i32, body: &Jute, times: usize) {
    client.send(&Jute::request(1, op, &body.0).framed().repeat(times));
    for _ in 0..times {
        assert!(error_of(&client.frame().unwrap()).is_some());
    }
}

fn read(path: &str) -> Jute {
    Jute::default().text(path.as_bytes()).bool(false)
}

fn top(server: &str, options: &str) -> Value {
    let (code, text) = run(server, &format!("cluster top --json {options}"));
    assert_eq!(code, Some(0), "{text}");
    serde_json::from_str(&text).unwrap()
}

#[test]
fn the_busiest_sessions_and_paths_of_all_members_are_shown_to_administrators() {
    let cluster = Cluster::start_with(3, &[TOKEN]);
    let session = |number: usize| Wire::session(&cluster.member(number).zk, 40_000);
    let (mut chatty, mut greedy, _idle) = (session(1), session(2), session(2));
    ask(
        &mut greedy,
        CREATE,
        &Jute::create("/large", &vec![0; 1_000_000], 0),
        1,
    );
    let login = Jute::default()
        .int(0)
        .text(b"digest")
        .text(b"ann\x1b[2J:secret");
    ask(&mut greedy, AUTH, &login, 1);
    let server = &cluster.member(0).http;

    let flood = || {
        ask(&mut chatty, GET_CHILDREN, &read("/"), 900);
        ask(&mut greedy, GET_DATA, &read("/large"), 40);
        run(server, &format!("doctor {TOKEN}")).1
    };
    let culprit = "% of the bytes at member 3 come from session";
    let report = wait_until("doctor names it", flood, |report| report.contains(culprit));
    assert!(report.contains(r"(digest:ann\u001b[2J)"), "{report}");
    for (order, member, path) in [("requests", 2, "/"), ("bytes", 3, "/large")] {
        let top = top(server, &format!("--by {order} {TOKEN}"));
        assert!(
            top["clients"][0]["member"] == member && top["paths"][0]["path"] == path,
            "{top}"
        );
        assert!(
            top["clients"][0]["address"]
                .as_str()
                .unwrap()
                .starts_with("127.0.0.1:")
        );
    }
    // The estimate for the path agrees with the exact count for its only reader.
    let top = top(server, &format!("--by bytes {TOKEN}"));
    let [exact, estimated] =
        ["clients", "paths"].map(|list| top[list][0]["load"]["bytes_per_second"].as_f64().unwrap());
    assert!((0.9..1.1).contains(&(estimated / exact)), "{top}");

    let (_, table) = run(server, &format!("cluster top {TOKEN}"));
    assert!(
        table.contains("/large") && !table.contains('\x1b') && !table.contains("[2J:"),
        "{table}"
    );
    let (code, refusal) = run(server, "cluster top");
    assert!(
        code == Some(1) && refusal.contains("only administrators"),
        "{refusal}"
    );
    assert!(!run(server, "doctor").1.contains("come from"));
}

#[test]
fn http_requests_and_closed_connections_count_for_their_address() {
    let cluster = Cluster::start(1);
    let member = cluster.member(0);
    let flood = || {
        for _ in 0..20 {
            http(&member.http, "GET", "/api/v1/znodes/zookeeper").unwrap();
        }
        ask(
            &mut Wire::session(&member.zk, 4_000),
            GET_DATA,
            &read("/gone"),
            100,
        );
        top(&member.http, "--by requests")
    };
    let is_counted = |top: &Value| {
        let client = &top["clients"][0];
        let paths = [0, 1].map(|rank| top["paths"][rank]["path"].as_str());
        client["address"] == "127.0.0.1"
            && client["session"].is_null()
            && paths == [Some("/gone"), Some("/zookeeper")]
    };
    wait_until("both are counted", flood, is_counted);
}
