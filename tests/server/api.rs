//! The daily work over plain HTTP, and its mistakes. Each answer must have a status and a body that
//! the description of the API allows for the request.

mod curl;
mod schema;

use core::iter::repeat_with;
use std::process::Command;
use std::time::Instant;

use otterkeeper_tests::process::{
    Cluster, Process, Reply, Request, WAIT_TIMEOUT, binary, http, otterkeeper, wait_until,
};
use serde_json::Value;

/// Sends a request with these further header lines. The reply's head is in lower case.
fn ask(server: &str, line: &str, headers: &[&str], body: &[u8]) -> Reply {
    let request = Request::new(server, line)
        .with_local_token()
        .http_1_1()
        .headers(headers);
    let mut reply = request.body(body).send().expect("the server answers");
    reply.head.make_ascii_lowercase();
    reply
}

/// Sends a request, and validates the response against the API's description.
fn check(server: &str, request: &str, headers: &[&str], body: &[u8], code: u16) -> Reply {
    let answer = ask(server, request, headers, body);
    assert_eq!(answer.code, code, "{request}: {}", answer.body);
    let (method, path) = request.split_once(' ').expect("a method and a path");
    let path = path.split('?').next().unwrap_or_default();
    let described = described(server);
    let matches = |known: &str| {
        let mut known = known.split('/');
        let mut asked = path.split('/');
        loop {
            match (known.next(), asked.next()) {
                (None, None) | (Some("{path}"), _) => return true,
                (Some("{id}"), Some(_)) => {}
                (known, asked) if known == asked => {}
                _ => return false,
            }
        }
    };
    let paths = described["paths"].as_object().expect("paths");
    let operation = paths.iter().find(|(known, _)| matches(known));
    let (_, operation) = operation.unwrap_or_else(|| panic!("{path} is not described"));
    let responses = &operation[method.to_lowercase()]["responses"];
    let response = &responses[code.to_string()];
    assert!(!response.is_null(), "{request}: {code} is not described");
    let schema = &response["content"]["application/json"]["schema"];
    if !schema.is_null()
        && !request.contains("?raw")
        && let Err(why) = schema::validate(&described, schema, &answer.json())
    {
        panic!("{request}: {why}\n{}", answer.body);
    }
    answer
}

fn described(server: &str) -> Value {
    ask(server, "GET /api/v1", &[], b"").json()
}

#[test]
fn znodes_are_stored_and_read() {
    let cluster = Cluster::start(1);
    let server = &*cluster.member(0).http;
    let at = |request: &str, headers: &[&str], body: &[u8], code| {
        check(server, request, headers, body, code)
    };
    at("PUT /api/v1/znodes/app/db", &[], b"one", 404);
    let too_deep = format!("PUT /api/v1/znodes{}?parents", "/deep".repeat(1_025));
    at(&too_deep, &[], b"", 400);
    at("GET /api/v1/znodes/deep", &[], b"", 404);
    let made = at("PUT /api/v1/znodes/app/db?parents", &[], b"one", 201);
    assert!(made.head.contains("etag: \"m"), "{}", made.head);
    let shown = at("GET /api/v1/znodes/app/db", &[], b"", 200);
    assert_eq!(shown.json()["data"]["text"], "one");
    for query in ["?raw", "?raw&latest"] {
        let request = format!("GET /api/v1/znodes/app/db{query}");
        assert_eq!(at(&request, &[], b"", 200).body, "one");
    }
    at(
        "PUT /api/v1/znodes/app/db",
        &["If-Match: \"0\""],
        b"two",
        200,
    );
    at(
        "PUT /api/v1/znodes/app/db",
        &["If-Match: \"0\""],
        b"no",
        412,
    );
    at(
        "PUT /api/v1/znodes/app/db",
        &["If-None-Match: *"],
        b"no",
        412,
    );
    at("PUT /api/v1/znodes/none", &["If-Match: *"], b"no", 412);
    at("PUT /api/v1/znodes/app/db", &["If-Match: new"], b"no", 400);
    at("PUT /api/v1/znodes/app/db", &[], &[b'x'; 1_100_000], 413);
    let latest = at("GET /api/v1/znodes/app/db/?latest", &[], b"", 200);
    assert_eq!(latest.json()["data"]["text"], "two");
    let children = at("GET /api/v1/znodes/app?children", &[], b"", 200);
    assert_eq!(children.json()["names"][0], "db");
    let names = ask(server, "GET /api/v1/znodes?children", &[], b"").json();
    assert!(
        names["names"]
            .as_array()
            .is_some_and(|names| names.len() == 2)
    );
    at("GET /api/v1/znodes/app?childern", &[], b"", 400);
    at("GET /api/v1/znodes/app//db", &[], b"", 400);
    at("DELETE /api/v1/znodes/app", &[], b"", 409);
    at(
        "DELETE /api/v1/znodes/app/db",
        &["If-Match: \"7\""],
        b"",
        412,
    );
    at("DELETE /api/v1/znodes/app/db", &[], b"", 204);
    at("GET /api/v1/znodes/app/db", &[], b"", 404);
}

#[test]
fn rights_are_those_of_the_znodes() {
    let cluster = Cluster::start(1);
    let server = &*cluster.member(0).http;
    let at = |request: &str, headers: &[&str], body: &[u8], code| {
        check(server, request, headers, body, code)
    };
    // `ann:secret`, as curl sends it.
    let ann = "Authorization: Basic YW5uOnNlY3JldA==";
    let own = [
        "create",
        "/own",
        "x",
        "auth::cdrwa",
        "--auth",
        "digest:ann:secret",
    ];
    let made = otterkeeper(&[&own[..], &["--server", server]].concat());
    assert!(made.status.success());
    at("GET /api/v1/znodes/own", &[], b"", 403);
    at("GET /api/v1/znodes/own", &[ann], b"", 200);
    at("PUT /api/v1/znodes/own", &[], b"y", 403);
    at("PUT /api/v1/znodes/own", &[ann], b"y", 200);

    // A page that reaches this server by DNS rebinding has a name of its own.
    at(
        "GET /api/v1/znodes/zookeeper",
        &["Host: rebound.example", "Accept-Encoding: gzip, deflate"],
        b"",
        403,
    );
    at(
        "GET /api/v1/znodes/zookeeper",
        &["Host: keeper-1:8080", "Accept-Encoding: gzip, deflate"],
        b"",
        200,
    );
    at(
        "GET /api/v1/znodes/zookeeper",
        &["Host: keeper.example:8080"],
        b"",
        200,
    );
    at(
        "PUT /api/v1/znodes/zookeeper",
        &["Origin: http://evil.example"],
        b"",
        403,
    );
}

#[test]
fn the_cluster_is_seen_and_changed() {
    let cluster = Cluster::start(3);
    let leader = cluster.wait_for_leader();
    let server = &*cluster.member(leader).http;
    let other = (leader + 1) % 3;
    let at = |request: &str, body: &[u8], code| check(server, request, &[], body, code);
    let status = at("GET /api/v1/status", b"", 200).json();
    assert_eq!(
        (&status["role"], &status["state"]),
        (&"leader".into(), &"running".into())
    );
    let members = at("GET /api/v1/members", b"", 200).json();
    assert_eq!(members["members"].as_array().map(Vec::len), Some(3));
    at("GET /api/v1/members/1", b"", 200);
    at("GET /api/v1/members/77", b"", 404);
    at("DELETE /api/v1/members/77", b"", 404);
    at("POST /api/v1/members/77/promote", b"", 404);
    at("POST /api/v1/members/1/promote", b"", 409);
    at("POST /api/v1/members/77/replace", b"", 404);
    at("POST /api/v1/members/1/replace", b"", 409);
    at("PUT /api/v1/members/7", b"{}", 400);
    at("POST /api/v1/leader", b"{\"t\": 2}", 400);
    at("PUT /api/v1/members/7", b"{\"url\": \"foo\"}", 400);
    at(
        "PUT /api/v1/members/7",
        b"{\"url\": \"ws://a:1\", \"learn\": true}",
        400,
    );

    let to_other = format!("{{\"id\": {}}}", other + 1);
    let follower = &*cluster.member(other).http;
    let elsewhere = check(
        follower,
        "POST /api/v1/leader",
        &[],
        to_other.as_bytes(),
        307,
    );
    let location = format!("location: http://{server}/api/v1/leader");
    assert!(elsewhere.head.contains(&location), "{}", elsewhere.head);
    at("POST /api/v1/leader", to_other.as_bytes(), 204);
    let leader = || ask(follower, "GET /api/v1/leader", &[], b"");
    wait_until("the new leader is named", leader, |leader| {
        leader.code == 200 && leader.json()["id"] == other + 1
    });

    // Requests for things that do not exist.
    for (request, code, part) in [
        ("GET /api/v1/nothing", 404, "NO_ROUTE"),
        ("GET /api/members", 404, "NO_ROUTE"),
        ("POST /api/leader", 404, "NO_ROUTE"),
        ("POST /api/v1/status", 405, "WRONG_METHOD"),
        ("GET /ws", 426, "ws://127.0.0.1:8080/ws"),
    ] {
        let (method, path) = request.split_once(' ').expect("a method and a path");
        let (was, body) = http(server, method, path).expect("it answers");
        assert!(
            was == code && body.contains(part),
            "{request}: {was} {body}"
        );
    }
}

#[test]
fn reports_match_the_description_in_every_state() {
    let mut cluster = Cluster::prepare(3, &["--allow-plain=members"]);
    let server = &*cluster.member(0).http.clone();
    let get = |path: &str| check(server, &format!("GET /api/v1/{path}"), &[], b"", 200).json();
    cluster.run(0);
    cluster.wait_until_up(0);
    for path in ["status", "cluster"] {
        assert_eq!(get(path)["state"], "forming");
    }

    (1..3).for_each(|number| cluster.run(number));
    cluster.wait_all();
    let mut watch = Command::new(binary());
    let _client = Process::logged("the client", watch.args(["watch", "/", "--server", server]));
    let has_watch = |reply: &Value| reply["watches"][0]["path"] == "/";
    wait_until("the watch is listed", || get("watches"), has_watch);
    assert_eq!(get("sessions")["sessions"][0]["member"], 1);
    assert_eq!(get("sessions?plain")["sessions"][0]["member"], 1);
    assert_eq!(get("status")["warnings"][0]["kind"], "allow_plain");
    assert_eq!(get("figures?member=2")["id"], 2);
    assert_eq!(get("top?by=bytes")["members"][0]["id"], 1);
    check(server, "GET /api/v1/top?limit=101", &[], b"", 400);
    check(
        server,
        "POST /api/v1/members/2/disconnect?count=1001",
        &[],
        b"",
        400,
    );
    check(
        server,
        "POST /api/v1/members/9/disconnect?count=1",
        &[],
        b"",
        404,
    );
    assert_eq!(get("leader")["leads"], true);
    for number in 0..3 {
        let server = &cluster.member(number).http;
        check(server, "GET /api/v1/status", &[], b"", 200);
    }

    let third_is = |state: &str| {
        let has_state = |reply: &Value| reply["members"][2]["state"] == state;
        wait_until(
            &format!("member 3 is {state}"),
            || get("cluster"),
            has_state,
        );
    };
    third_is("running");
    cluster.kill(2);
    third_is("unreachable");
    assert_eq!(get("sessions")["missing"][0], 3);
    assert_eq!(get("top")["missing"][0], 3);
    check(
        server,
        "POST /api/v1/members/2/disconnect?count=1",
        &[],
        b"",
        409,
    );
}

#[test]
fn a_cluster_that_is_being_founded_asks_nobody_to_raise_its_level() {
    for _ in 0..5 {
        let cluster = Cluster::launch(1, &[]);
        // Without pauses, because the leader applies its first entries within milliseconds.
        let put = || http(&cluster.member(0).http, "PUT", "/api/v1/znodes/a").unwrap_or_default();
        let started = Instant::now();
        let mut replies = repeat_with(put).take_while(|_| started.elapsed() < WAIT_TIMEOUT);
        let reply = replies.find(|(status, body)| *status == 201 || body.contains("raise-level"));
        assert!(matches!(reply, Some((201, _))), "{reply:?}");
    }
}
