//! What clients of both protocols can make a member hold, under the smallest memory budget.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::sync::Mutex;
use std::thread::scope;

use otterkeeper_rig::wire::{error_of, read_frame};
use otterkeeper_tests::process::{Request, Socket, http, metric, narrow};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::frame::Frame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{CloseCode, Data, OpCode};

use super::*;

/// That makes an allowance of 4 MiB.
const BUDGET: &str = "--memory-bytes=128MiB";
const LARGE: usize = 900_000;
const SLOW_READERS: &str = r#"connections_closed_total{reason="replies_not_taken"}"#;
const STALLED_REQUESTS: &str = r#"connections_closed_total{reason="request_not_finished"}"#;
const WAITING: &str = "connections_waiting_for_memory";
const CONNECT: &str = r#"{"id":1,"op":"connect","timeout_ms":40000}"#;

/// A member with a large znode `/a`, and the client that made it.
fn start(flags: &[&str]) -> (Cluster, Client) {
    let cluster = Cluster::start_with(1, &[&[BUDGET], flags].concat());
    let mut owner = Client::new(&cluster.member(0).zk);
    owner.done(op::CREATE, &create("/a", Some(&[b'x'; LARGE]), OPEN, 0));
    (cluster, owner)
}

/// A connection whose reads share a link of 4 MB/s.
struct Throttled<'a>(TcpStream, &'a Mutex<()>);

impl Read for Throttled<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.0.read(buffer)?;
        let _link = self.1.lock().unwrap();
        sleep(Duration::from_micros(length as u64 / 4));
        Ok(length)
    }
}

impl Write for Throttled<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn web_session(address: &str) -> Socket {
    Socket::over(narrow(address), address, "").with_session(40_000)
}

fn get(xid: i32) -> Vec<u8> {
    Jute::request(xid, op::GET_DATA, &quietly("/a").0).framed()
}

fn set(bytes: usize) -> Jute {
    let path = Jute::default().text(b"/a");
    path.buffer(Some(&vec![b'y'; bytes])).int(-1)
}

fn web_set(bytes: usize) -> String {
    let data = "y".repeat(bytes);
    format!(r#"{{"id":3,"op":"set","path":"/a","data":"{data}"}}"#)
}

/// Clients that ask for `/a` and read nothing.
fn stalled_readers(cluster: &Cluster, count: usize) -> Vec<Client> {
    let zk = &cluster.member(0).zk;
    let stall = |_| {
        let mut client = Client::over(Wire::over(narrow(zk), zk).unwrap(), 40_000);
        client.wire.send(&get(1));
        client
    };
    (0..count).map(stall).collect()
}

#[test]
fn a_herd_on_a_slow_link_loses_nobody() {
    let (cluster, _) = start(&[]);
    let (member, link) = (cluster.member(0), &Mutex::new(()));
    scope(|scope| {
        for _ in 0..14 {
            scope.spawn(|| {
                let mut stream = Throttled(narrow(&member.zk), link);
                let requests = [hello(40_000, 0, &[0; 16]).framed(), get(1)];
                stream.write_all(&requests.concat()).unwrap();
                read_frame(&mut stream).unwrap();
                assert!(read_frame(&mut stream).unwrap().len() > LARGE);
            });
            scope.spawn(|| {
                let mut socket =
                    Socket::over(Throttled(narrow(&member.http), link), &member.http, "")
                        .with_session(40_000);
                let reply = socket
                    .exchange(r#"{"id":2,"op":"get","path":"/a"}"#)
                    .to_string();
                assert!(reply.len() > LARGE);
            });
        }
        let waiting = || metric(&member.http, WAITING);
        wait_until("reads wait", waiting, |waiting| *waiting >= Some(10));
        let unsent = metric(&member.http, r#"connection_bytes{kind="unsent"}"#);
        assert!(unsent.unwrap() <= 4 << 20);
    });
    assert_eq!(metric(&member.http, SLOW_READERS), Some(0));
}

#[test]
fn a_waiting_read_keeps_its_place_and_pings_pass_it() {
    let (cluster, mut owner) = start(&[]);
    let member = cluster.member(0);
    let mut socket = web_session(&member.http);
    let _stalled = stalled_readers(&cluster, 10);
    let waiting = || metric(&member.http, WAITING);
    wait_until("reads wait", waiting, |waiting| {
        waiting.is_some_and(|count| count > 0)
    });

    let exists = Jute::request(2, op::EXISTS, &quietly("/a").0).framed();
    let ping = Jute::request(-2, op::PING, &[]).framed();
    owner.wire.send(&[get(1), exists, ping].concat());
    for request in [
        r#"{"id":2,"op":"get","path":"/a"}"#.into(),
        r#"{"id":3,"op":"ping"}"#.into(),
        Message::Ping("p".into()),
    ] {
        socket.write(request).unwrap();
    }
    socket.flush().unwrap();
    let xids = [op::PING, op::GET_DATA, op::EXISTS].map(|op| owner.answer(op).xid);
    assert_eq!(xids, [-2, 1, 2]);
    assert_eq!(socket.read().unwrap(), Message::Pong("p".into()));
    assert!(
        socket
            .next_frame()
            .to_string()
            .starts_with(r#"{"id":2,"ok""#)
    );
    assert!(
        socket
            .next_frame()
            .to_string()
            .starts_with(r#"{"id":3,"ok""#)
    );

    // Stalled readers were disconnected to free memory, but keep their sessions.
    assert!(metric(&member.http, SLOW_READERS) > Some(0));
    assert_eq!(metric(&member.http, "sessions"), Some(12));
}

/// ZooKeeper's C client sends nothing while a request is unanswered.
/// A client with a timeout of 4 s that has asked for the large znode behind stalled readers.
fn behind_stalled_readers(flags: &[&str], check: impl FnOnce(&mut Client)) {
    let (cluster, _) = start(flags);
    let member = cluster.member(0);
    let _stalled = stalled_readers(&cluster, 40);
    let waiting = || metric(&member.http, WAITING);
    wait_until("reads wait", waiting, |count| *count >= Some(30));

    let wire = Wire::over(narrow(&member.zk), &member.zk).unwrap();
    let mut client = Client::over(wire, 4_000);
    client.wire.send(&get(1));
    check(&mut client);
}

#[test]
fn a_silent_client_gets_a_pong_while_its_read_waits() {
    behind_stalled_readers(&["--session-max-ms=4000"], |client| {
        assert_eq!(client.answer(op::PING).xid, -2);
    });
}

#[test]
fn a_client_with_a_shorter_timeout_passes_stalled_readers() {
    behind_stalled_readers(&[], |client| assert_eq!(client.answer(op::GET_DATA).xid, 1));
}

#[test]
fn stalled_requests_are_limited_and_make_room_for_others() {
    const EACH: usize = 15;
    let (cluster, mut owner) = start(&[]);
    let member = cluster.member(0);
    let request = Jute::request(1, op::SET_DATA, &set(LARGE).0).framed();
    let mut frame = vec![0x81, 0xff];
    frame.extend((LARGE as u64).to_be_bytes());
    frame.resize(LARGE, 0);
    let mut streams = Vec::new();
    for _ in 0..EACH {
        let mut stream = narrow(&member.zk);
        let hello = hello(40_000, 0, &[0; 16]).framed();
        stream.write_all(&hello).unwrap();
        read_frame(&stream).unwrap();
        streams.push((stream, &request[..LARGE]));
        let socket = web_session(&member.http);
        streams.push((socket.get_ref().try_clone().unwrap(), &frame[..]));
    }
    for (stream, most) in &mut streams {
        // The server may not read it all, and the kernel then takes what it can.
        stream.set_nonblocking(true).unwrap();
        let _ = stream.write_all(most);
    }
    let waiting = || metric(&member.http, WAITING);
    wait_until("requests wait", waiting, |waiting| {
        *waiting >= Some(EACH as u64)
    });
    let unfinished = metric(&member.http, r#"connection_bytes{kind="unfinished"}"#);
    assert!(unfinished.unwrap() <= 6 << 20);

    owner.done(op::SET_DATA, &set(LARGE));
    let mut socket = web_session(&member.http);
    assert!(
        socket
            .exchange(web_set(LARGE))
            .to_string()
            .contains(r#""ok""#)
    );
    assert!(metric(&member.http, STALLED_REQUESTS) > Some(0));
}

#[test]
fn requests_above_the_allowance_finish_side_by_side() {
    const HUGE: usize = 6 << 20;
    let (cluster, _) = start(&["--request-bytes=8000000"]);
    let member = cluster.member(0);
    scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| Client::new(&member.zk).done(op::SET_DATA, &set(HUGE)));
            scope.spawn(|| {
                let mut socket = web_session(&member.http);
                let request = web_set(HUGE);
                let (start, end) = request.split_at(HUGE / 2);
                for (part, kind) in [(start, Data::Text), (end, Data::Continue)] {
                    let is_final = kind == Data::Continue;
                    let frame = Frame::message(part.to_owned(), OpCode::Data(kind), is_final);
                    socket.send(Message::Frame(frame)).unwrap();
                }
                assert!(socket.next_frame().to_string().contains(r#""ok""#));
            });
        }
    });
}

#[test]
fn a_websocket_gets_its_backlog_before_the_answer_to_its_close() {
    let (cluster, _) = start(&[]);
    let address = &cluster.member(0).http;
    let mut socket = web_session(address);
    let get = r#"{"id":2,"op":"get","path":"/a"}"#;
    socket.write(get.into()).unwrap();
    socket.close(None).unwrap();
    assert!(socket.next_frame().to_string().len() > LARGE);
    assert!(matches!(socket.read(), Ok(Message::Close(_))));
}

#[test]
fn large_writes_over_http_wait_for_their_turn() {
    let (cluster, _) = start(&[]);
    let put = Request::new(&cluster.member(0).http, "PUT /api/v1/znodes/a");
    let put = put.body(vec![b'y'; LARGE]);
    scope(|scope| {
        for _ in 0..8 {
            scope.spawn(|| assert_eq!(put.send().unwrap().code, 200));
        }
    });
}

#[test]
fn requests_are_short_until_a_client_has_a_session_and_has_logged_in() {
    let cluster = Cluster::start_with(1, &["--enforce-auth=digest"]);
    let member = cluster.member(0);
    // The length alone is enough.
    let mut stranger = Wire::open(&member.zk).unwrap();
    stranger.send(&4_097_i32.to_be_bytes());
    assert_eq!(stranger.frame(), None);
    let mut anonymous = Client::new(&member.zk);
    anonymous.wire.send(&131_073_i32.to_be_bytes());
    assert_eq!(anonymous.wire.frame(), None);
    let stranger = Socket::over(narrow(&member.http), &member.http, "");
    let anonymous = web_session(&member.http);
    for (mut socket, length, why) in [
        (stranger, 4_097_u64, "before a session is open is 4096"),
        (anonymous, 131_073, "before a login is 131072"),
    ] {
        let header = [&[0x81, 0xff], &length.to_be_bytes()[..], &[0; 4]].concat();
        socket.get_mut().write_all(&header).unwrap();
        let Ok(Message::Close(Some(close))) = socket.read() else {
            panic!("no close frame");
        };
        assert!(close.code == CloseCode::Size && close.reason.ends_with(why));
    }
    let name = r#"connections_closed_total{reason="request_too_long"}"#;
    let closed = || metric(&member.http, name);
    wait_until("all four are counted", closed, |closed| *closed == Some(4));

    // A client need not wait for the replies to its first requests.
    let login = Jute::default().int(0).text(b"digest").text(b"a:b");
    let large = create("/a", Some(&[0; LARGE]), OPEN, 0);
    let mut wire = Wire::open(&member.zk).unwrap();
    let requests = [
        hello(40_000, 0, &[0; 16]),
        Jute::request(-4, 100, &login.0),
        Jute::request(1, op::CREATE, &large.0),
    ];
    wire.send(&requests.map(|request| request.framed()).concat());
    let replies = [(); 3].map(|()| wire.frame().unwrap());
    assert_eq!(Answer::read(op::CREATE, &replies[2]).error, 0);
    let mut socket = Socket::over(narrow(&member.http), &member.http, "");
    let login = r#"{"id":2,"op":"auth","scheme":"digest","data":"a:b"}"#;
    for request in [CONNECT, login, &web_set(LARGE)] {
        socket.write(request.into()).unwrap();
    }
    socket.flush().unwrap();
    for _ in 0..3 {
        let reply = socket.next_frame().to_string();
        assert!(reply.contains(r#""ok""#), "{reply}");
    }
}

#[test]
fn a_request_has_a_limited_number_of_parts() {
    const TOO_MANY: usize = 131_073;
    let (cluster, mut owner) = start(&[]);
    let member = cluster.member(0);
    let paths = vec![b"/x".to_vec(); TOO_MANY];
    let watches = Jute::default().long(0).texts(&paths).texts(&[]).texts(&[]);
    owner.send(-8, op::SET_WATCHES, &watches);
    // An event for `/x` would have come first.
    assert_eq!(error_of(&owner.wire.frame().unwrap()), Some(-8));
    let mut socket = web_session(&member.http);
    let reads = vec![r#"{"op":"get","path":"/x"}"#; TOO_MANY].join(",");
    let request = format!(r#"{{"id":2,"op":"multi_read","ops":[{reads}]}}"#);
    assert!(
        socket
            .exchange(request)
            .to_string()
            .contains("the limit is 131072")
    );
}

#[test]
fn one_reply_fits_the_budget_as_it_is_encoded() {
    let (cluster, mut owner) = start(&[]);
    let member = cluster.member(0);
    owner.done(op::CREATE, &create("/b", Some(&[1; LARGE]), OPEN, 0));
    let mut socket = web_session(&member.http);
    for (path, count, fits) in [("/a", 5, true), ("/a", 28, false), ("/b", 5, false)] {
        let reads = vec![format!(r#"{{"op":"get","path":"{path}"}}"#); count].join(",");
        let request = format!(r#"{{"id":2,"op":"multi_read","ops":[{reads}]}}"#);
        let reply = socket.exchange(request).to_string();
        assert_eq!(reply.contains("--memory-bytes"), !fits, "{path} {count}");
    }
    for (count, error) in [(9, 0), (10, -125)] {
        let header = |jute: Jute, kind, is_last| jute.int(kind).bool(is_last).int(-1);
        let read = |jute, _| header(jute, op::GET_DATA, false).text(b"/b").bool(false);
        let reads = (0..count).fold(Jute::default(), read);
        owner.send(2, op::MULTI_READ, &header(reads, -1, true));
        assert_eq!(error_of(&owner.wire.frame().unwrap()), Some(error));
    }
}

#[test]
fn idle_connections_count_towards_the_warning() {
    let (cluster, mut owner) = start(&[]);
    let member = cluster.member(0);
    // The warning starts at 80 % of 16 MiB. This leaves 1.5 MB.
    for number in 0..11 {
        let filler = create(&format!("/{number}"), Some(&[0; 1_000_000]), OPEN, 0);
        owner.done(op::CREATE, &filler);
    }
    let status = || http(&member.http, "GET", "/api/v1/status").unwrap().1;
    assert!(!status().contains("tree_nearly_full"));
    let idle: Vec<Client> = (0..450).map(|_| Client::new(&member.zk)).collect();
    assert!(status().contains("451 connections"), "{}", status());
    drop(idle);
    wait_until("it ends", status, |status| {
        !status.contains("tree_nearly_full")
    });
}
