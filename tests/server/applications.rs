//! What the server does for clients of the JSON protocol: cursors, heartbeats, other origins, the
//! admin token, and ending a session.

use core::time::Duration;
use std::time::Instant;

use otterkeeper_tests::process::{Cluster, Request, Socket, feed, free_address, wait_until};
use serde_json::{Value, json};
use tokio_tungstenite::tungstenite::Message;

#[test]
fn a_watch_resumes_exactly_from_every_cursor_on_another_member() {
    let cluster = Cluster::start(3);
    let add =
        |since: &Value| json!({"op": "add_watch", "path": "/a", "recursive": true, "since": since});
    let set = |since: &Value| json!({"op": "set_watches", "watches": {"recursive": ["/a"]}, "since": since});
    let mut first = Socket::session(&cluster.member(0).http, 30_000);
    let start = first.ask(add(&Value::Null));
    // Equal events within one transaction differ only by their cursors.
    let ops = [
        "create /a",
        "create /b",
        "set /a",
        "set /a",
        "create /a/c",
        "delete /a/c",
        "delete /b",
        "delete /a",
    ];
    let ops = ops
        .map(|op| op.split_once(' ').unwrap())
        .map(|(op, path)| json!({"op": op, "path": path}));
    for _ in 0..2 {
        first.ask(json!({"op": "multi", "ops": ops}));
    }
    assert_eq!(first.events.len(), 12);
    for (seen, last) in [&start].into_iter().chain(&first.events).enumerate() {
        for (member, request) in [(1, add(&last["cursor"])), (2, set(&last["cursor"]))] {
            let mut next = Socket::session(&cluster.member(member).http, 30_000);
            assert!(next.ask(request)["cursor"].is_string());
            assert_eq!(next.events, first.events[seen..]);
        }
    }
    for (cursor, error) in [("9999:1", "BAD_ARGUMENTS"), ("4:x", "BAD_REQUEST")] {
        assert_eq!(first.ask(add(&cursor.into()))["error"], error);
        assert_eq!(first.ask(set(&cursor.into()))["error"], error);
    }
}

#[test]
fn with_heartbeats_only_requests_keep_a_session() {
    let cluster = Cluster::start(1);
    let mut client = Socket::open_with(&cluster.servers(), "?heartbeat");
    client.ask(json!({"op": "connect", "timeout_ms": 4000}));
    for _ in 0..7 {
        assert_eq!(client.next_json(), json!({"heartbeat": true}));
        client.ask(json!({"op": "ping"}));
    }
    let mut pong = || {
        client.send(Message::Pong("".into())).unwrap();
        client.next_json()
    };
    assert!((0..20).any(|_| pong()["bye"] == "expired"));
}

#[test]
fn only_listed_origins_get_in() {
    let cluster = Cluster::start_with(1, &["--allowed-origins", "https://App.example:443/"]);
    for (origin, is_listed) in [
        ("https://app.example", true),
        ("http://app.example", false),
        ("null", false),
    ] {
        let send = |line| {
            Request::new(&cluster.servers(), line)
                .headers([format!("Origin: {origin}")])
                .send()
                .unwrap()
        };
        assert_eq!(
            send("PUT /api/v1/znodes/a").code,
            if is_listed { 201 } else { 403 }
        );
        for line in ["GET /api/v1/members", "OPTIONS /api/v1/znodes/a"] {
            assert_eq!(send(line).head.contains(origin), is_listed, "{line}");
        }
    }
}

#[test]
fn only_listed_origins_may_frame_the_page() {
    for (flags, ancestors) in [
        (&[][..], "'self'"),
        (
            &["--allowed-origins=https://App.example:443/,http://localhost:3000"],
            "'self' https://app.example http://localhost:3000",
        ),
    ] {
        let admin = free_address();
        let cluster = Cluster::start_with(1, &[flags, &["--admin-listen", &admin]].concat());
        let policy = format!("content-security-policy: frame-ancestors {ancestors}");
        for server in [cluster.servers(), admin] {
            for line in ["GET /", "GET /index.html"] {
                let head = Request::new(&server, line).send().unwrap().head;
                assert!(head.lines().any(|line| line == policy), "{head}");
            }
        }
    }
}

#[test]
fn the_admin_token_works_where_administration_is_served() {
    let admin = free_address();
    let cluster = Cluster::start_with(1, &["--admin-token=kelp", "--admin-listen", &admin]);
    let auth = |token| json!({"op": "auth", "scheme": "token", "data": token});
    for (server, token) in [(&cluster.servers(), "kelp"), (&admin, "help"), (&admin, "")] {
        assert_eq!(
            Socket::session(server, 30_000).ask(auth(token))["error"],
            "AUTH_FAILED"
        );
    }
    let mut client = Socket::session(&admin, 30_000);
    let acl = json!([{"perms": 1, "scheme": "world", "id": "anyone"}]);
    let write = json!({"op": "set_acl", "path": "/zookeeper/config", "acl": acl});
    assert_eq!(client.ask(write.clone())["error"], "NO_AUTH");
    client.ask(auth("kelp"));
    assert_eq!(client.ask(write)["ok"]["type"], "stat");
}

#[test]
fn an_ended_session_cannot_return_and_keeps_its_lock_until_its_timeout() {
    let cluster = Cluster::start(3);
    let (own, other) = (&cluster.member(0).http, &cluster.member(1).http);
    let mut holder = Socket::open(own);
    let opened = holder.ask(json!({"op": "connect", "timeout_ms": 6000}))["ok"].take();
    let session = opened["session"].as_str().unwrap();
    let asked = Instant::now();
    holder.ask(json!({"op": "create", "path": "/lock", "mode": "ephemeral"}));
    let mut observer = Socket::session(other, 30_000);
    let (_, listing, _) = feed(other, &["cluster", "sessions"], b"");
    let hex = format!("{:#x}", session.parse::<u64>().unwrap());
    assert!(
        listing
            .lines()
            .any(|line| line.trim().starts_with(&hex) && line.contains("6000 ms")),
        "{listing}"
    );
    let delete = |query| {
        Request::new(other, &format!("DELETE /api/v1/sessions/{session}{query}"))
            .with_local_token()
            .send()
            .unwrap()
            .code
    };
    assert_eq!(delete("?now"), 400);
    assert_eq!(
        feed(other, &["cluster", "end-session", &hex], b"").0,
        Some(0)
    );
    assert_eq!(holder.next_json()["bye"], "expired");
    let look = || {
        let resume = json!({"op": "connect", "session": session, "password": opened["password"]});
        assert_eq!(Socket::open(own).ask(resume)["error"], "SESSION_EXPIRED");
        observer.ask(json!({"op": "exists", "path": "/lock"}))
    };
    wait_until("the lock is free", look, |reply| {
        reply["error"] == "NO_NODE"
    });
    assert!(asked.elapsed() >= Duration::from_secs(6));
    assert_eq!(delete(""), 404);
}

#[test]
fn the_rules_for_browsers_cover_commands_and_monitoring() {
    let cluster = Cluster::start_with(1, &["--four-letter-words=srst,isro"]);
    let server = cluster.servers();
    for line in [
        "POST /commands/stat_reset",
        "GET /api/v1/status",
        "GET /api/v1/members",
        "GET /metrics",
    ] {
        for (host, origin, code) in [
            ("localhost", "localhost", 200),
            ("localhost", "other.example", 403),
            ("rebound.example", "rebound.example", 403),
        ] {
            let headers = [format!("Host: {host}"), format!("Origin: http://{origin}")];
            let reply = Request::new(&server, line).headers(headers).send();
            assert_eq!(reply.unwrap().code, code, "{line} from {origin}");
        }
    }
}
