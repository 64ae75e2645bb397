//! HTTP requests are admitted by their heads, and obey the client limits and the memory budget.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::thread::scope;

use otterkeeper_rig::wire::Wire;
use otterkeeper_tests::process::{
    Cluster, Reply, Request, WAIT_TIMEOUT, metric, skip_unless_linux, wait_until,
};

const LEAST_BUDGET: &str = "--memory-bytes=128MiB";
const TOKEN: &str = "--admin-token=otter";
const ADMINISTRATOR: [&str; 1] = ["Authorization: Bearer otter"];
const READ: &str = "GET /api/v1/znodes/zookeeper";
const WRITE: &str = "PUT /api/v1/znodes/a";

fn request(cluster: &Cluster, line: &str) -> Request {
    Request::new(&cluster.member(0).http, line).with_local_token()
}

fn send(request: Request) -> Reply {
    request.send().expect("the server replies")
}

/// A connection on which this text was sent.
fn open(cluster: &Cluster, text: &str) -> TcpStream {
    let mut stream = TcpStream::connect(&cluster.member(0).http).unwrap();
    stream.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
    stream.write_all(text.as_bytes()).unwrap();
    stream
}

/// Sends only the head of a request that has a body.
fn announce(cluster: &Cluster, line: &str, length: usize, header: &str) -> TcpStream {
    let head =
        format!("{line} HTTP/1.1\r\nHost: a\r\nContent-Length: {length}\r\n{header}\r\n\r\n");
    open(cluster, &head)
}

/// A write that the server has admitted, and whose body is still to come.
fn unfinished(cluster: &Cluster, length: usize) -> TcpStream {
    let stream = announce(cluster, WRITE, length, "Expect: 100-continue");
    assert_eq!(status(&stream), 100);
    stream
}

/// Reads a reply's head.
fn status(stream: &TcpStream) -> u16 {
    let lines = BufReader::with_capacity(1, stream)
        .lines()
        .map(Result::unwrap);
    let head: Vec<_> = lines.take_while(|line| !line.is_empty()).collect();
    head[0].split(' ').nth(1).unwrap().parse().unwrap()
}

fn wait_for_close(cluster: &Cluster, reason: &str) {
    let name = format!("connections_closed_total{{reason=\"{reason}\"}}");
    wait_until(
        reason,
        || metric(&cluster.member(0).http, &name),
        |count| *count > Some(0),
    );
}

#[test]
fn a_request_is_refused_before_its_body() {
    let cluster = Cluster::start_with(1, &[TOKEN]);
    let transfer = "POST /api/v1/leader";
    for (line, length, header, code) in [
        (WRITE, 2_000_000, "Accept: */*", 413),
        (WRITE, 1_000, "Authorization: unknown scheme", 401),
        (transfer, 1_000, "Accept: */*", 401),
        (transfer, 100_000, ADMINISTRATOR[0], 413),
    ] {
        let stream = announce(&cluster, line, length, header);
        assert_eq!(status(&stream), code, "{line} {header}");
    }
    // A client that reads only after it has sent everything gets the reason too.
    let mut stream = announce(&cluster, WRITE, 8 << 20, "Accept: */*");
    stream.write_all(&vec![0; 8 << 20]).unwrap();
    assert_eq!(status(&stream), 413);
}

#[test]
fn a_chunked_body_has_the_same_limit() {
    let cluster = Cluster::start_with(1, &["--request-bytes=1000"]);
    let head = format!("{WRITE} HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n");
    let chunk = format!("100\r\n{}\r\n", "x".repeat(0x100));
    assert_eq!(
        status(&open(&cluster, &format!("{head}{chunk}{chunk}0\r\n\r\n"))),
        201
    );
    assert_eq!(status(&open(&cluster, &(head + &chunk.repeat(4)))), 413);
}

#[test]
fn a_head_has_room_for_a_large_token_and_no_more() {
    let cluster = Cluster::start(1);
    for (length, code) in [(60_000, 200), (70_000, 431)] {
        let cookie = format!("Cookie: {}", "x".repeat(length));
        let head = request(&cluster, READ).headers([cookie]).head();
        assert_eq!(status(&open(&cluster, &head)), code);
    }
}

#[test]
fn reads_and_exports_obey_the_rate_limit() {
    let cluster = Cluster::start_with(1, &["--requests-per-second=1", TOKEN]);
    for line in [READ, "POST /api/v1/export", WRITE] {
        let reply = wait_until(
            line,
            || send(request(&cluster, line)),
            |reply| reply.code == 503,
        );
        assert_eq!(reply.json()["error"], "THROTTLED_OP");
        assert!(reply.body.contains("--requests-per-second"), "{reply:?}");
        assert!(reply.head.contains("retry-after: 1"), "{reply:?}");
    }
    assert!(metric(&cluster.member(0).http, "requests_throttled_total") >= Some(3));
    for _ in 0..5 {
        assert_eq!(
            send(request(&cluster, READ).headers(ADMINISTRATOR)).code,
            200
        );
        assert_eq!(send(request(&cluster, "GET /metrics")).code, 200);
    }
}

#[test]
fn requests_count_while_in_progress_and_apart_from_sessions() {
    for (limit, code) in [("--connections", 503), ("--connections-per-address", 429)] {
        let cluster = Cluster::start_with(1, &[limit, "2", TOKEN]);
        let read = || send(request(&cluster, READ));
        let keep_alive = format!("{READ} HTTP/1.1\r\nHost: a\r\n\r\n");
        let idle = [(); 3].map(|()| {
            let stream = open(&cluster, &keep_alive);
            assert_eq!(status(&stream), 200);
            stream
        });
        let writes = [(); 2].map(|()| unfinished(&cluster, 10));
        let refused = read();
        assert_eq!(refused.code, code);
        assert!(refused.body.contains(limit), "{refused:?}");
        assert_eq!(send(request(&cluster, "POST /api/v1/export")).code, code);
        assert_eq!(
            send(request(&cluster, READ).headers(ADMINISTRATOR)).code,
            200
        );
        for line in ["GET /readyz", "GET /metrics", "GET /api/v1/status"] {
            assert_eq!(send(request(&cluster, line)).code, 200, "{line}");
        }
        let _sessions = [(); 2].map(|()| Wire::session(&cluster.member(0).zk, 30_000));
        drop((writes, idle));
        wait_until("the places are free", read, |reply| reply.code == 200);
        assert_eq!(send(request(&cluster, WRITE)).code, 201);
    }
}

#[test]
fn idle_connections_leave_room_for_newcomers() {
    let cluster = Cluster::start_with(1, &[LEAST_BUDGET]);
    let keep_alive = || {
        request(&cluster, "GET /healthz")
            .http_1_1()
            .headers(["Connection: keep-alive"])
    };
    let idle: Vec<_> = (0..100).map(|_| keep_alive().open().unwrap()).collect();
    let is_closed = |number: usize| idle[number].0.head.contains("connection: close");
    assert!(!is_closed(0) && is_closed(99));
}

#[test]
fn stalled_bodies_make_way_for_one_that_arrives() {
    let cluster = Cluster::start_with(1, &[LEAST_BUDGET]);
    let stalled = [(); 3].map(|()| unfinished(&cluster, 1_000_000));
    for mut stream in &stalled {
        stream.write_all(&vec![0; 900_000]).unwrap();
    }
    assert_eq!(
        send(request(&cluster, WRITE).body(vec![0; 1_000_000])).code,
        201
    );
    wait_for_close(&cluster, "request_not_finished");
}

#[test]
fn unsent_replies_stay_within_the_budget() {
    if skip_unless_linux("/proc") {
        return;
    }
    let cluster = Cluster::start_with(1, &[LEAST_BUDGET]);
    assert_eq!(
        send(request(&cluster, WRITE).body(vec![b'x'; 1_000_000])).code,
        201
    );
    let pipeline = "GET /api/v1/znodes/a?raw HTTP/1.1\r\nHost: a\r\n\r\n".repeat(8);
    let stalled: Vec<_> = (0..200).map(|_| open(&cluster, &pipeline)).collect();
    assert_eq!(send(request(&cluster, READ)).code, 200);
    wait_for_close(&cluster, "replies_not_taken");
    let status = std::fs::read_to_string(format!("/proc/{}/status", cluster.process(0))).unwrap();
    let peak = status
        .split_once("VmHWM:")
        .unwrap()
        .1
        .split_whitespace()
        .next();
    let peak_kib: u64 = peak.unwrap().parse().unwrap();
    assert!(peak_kib < 128 << 10, "{peak_kib} KiB");
    drop(stalled);
}

#[test]
fn prompt_readers_wait_their_turn_and_are_all_served() {
    let cluster = Cluster::start_with(1, &[LEAST_BUDGET]);
    assert_eq!(
        send(request(&cluster, WRITE).body(vec![b'x'; 1_000_000])).code,
        201
    );
    let head = request(&cluster, "GET /api/v1/znodes/a?raw").head();
    let readers: Vec<_> = (0..60).map(|_| open(&cluster, &head)).collect();
    scope(|threads| {
        for mut stream in &readers {
            threads.spawn(move || {
                assert_eq!(status(stream), 200);
                assert_eq!(stream.read_to_end(&mut Vec::new()).unwrap(), 1_000_000);
            });
        }
    });
}

#[test]
fn polls_leave_room_for_writes_and_their_refusal_is_reported() {
    for (flag, polls, limit) in [
        (LEAST_BUDGET, 700, "--memory-bytes"),
        ("--connections=40", 40, "--connections:"),
        (
            "--connections-per-address=40",
            40,
            "--connections-per-address",
        ),
    ] {
        let cluster = Cluster::start_with(1, &[flag]);
        let server = &cluster.member(0).http;
        let poll = |wait| {
            let line = format!("GET /api/v1/znodes/setting?wait={wait}");
            Request::new(server, &line).http_1_1()
        };
        let refused = r#"connections_closed_total{reason="too_many_waiting_requests"}"#;
        let _polls = Vec::from_iter((0..polls).map(|_| open(&cluster, &poll("5m").head())));
        wait_until(
            refused,
            || metric(server, refused),
            |count| *count > Some(0),
        );
        wait_until(
            limit,
            || send(poll("1ms")),
            |reply| reply.body.contains(limit),
        );
        let status = send(request(&cluster, "GET /api/v1/status")).body;
        assert!(status.contains("refused_clients") && status.contains("long polls"));
        // Each of these must wait for its body.
        for mut write in [(); 5].map(|()| unfinished(&cluster, 1)) {
            write.write_all(b"x").unwrap();
            assert!([200, 201].contains(&self::status(&write)), "{flag}");
        }
    }
}
