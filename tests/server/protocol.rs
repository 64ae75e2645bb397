//! The three ports of a real server process: ZooKeeper's bytes, the WebSocket, and the command
//! line. Other tests check what the operations mean; this one checks what goes over the wire.

use std::process::Output;

use otterkeeper_rig::wire;
use otterkeeper_tests::process::{Cluster, Socket, otterkeeper, word};
use tokio_tungstenite::tungstenite::Message;

#[test]
fn zookeepers_bytes() {
    let cluster = Cluster::start(1);
    let zk = &cluster.member(0).zk;
    handshake(zk);
    every_reply(zk);
    sessions(zk);
    refusals(zk);
    words(zk);
}

/// A connection that sends and shows bytes as hexadecimal digits.
struct Wire(wire::Wire);

/// The connect request without the read-only byte: no session, 30 s.
const HELLO: &str = "0000002c 00000000 0000000000000000 00007530 0000000000000000 00000010 \
                     00000000000000000000000000000000";
const ZEROES: &str = "00000000000000000000000000000000";

impl Wire {
    fn open(zk: &str) -> Self {
        Self(wire::Wire::open(zk).unwrap())
    }

    /// A connection with a session of its own.
    fn attach(zk: &str) -> Self {
        let mut wire = Self::open(zk);
        wire.send(HELLO);
        wire.frame();
        wire
    }

    fn send(&mut self, hex: &str) {
        self.0.send(&hex::decode(hex.replace(' ', "")).unwrap());
    }

    /// The next frame without its length.
    fn frame(&mut self) -> String {
        hex::encode(self.0.frame().unwrap())
    }

    /// The next frame with its zxid masked, because the zxid depends on earlier requests.
    fn reply(&mut self) -> String {
        let frame = self.frame();
        format!("{}*{}", &frame[..8], &frame[24..])
    }

    fn ask(&mut self, hex: &str) -> String {
        self.send(hex);
        self.reply()
    }

    /// Whether the server closes the connection without another frame.
    fn is_closed(&mut self) -> bool {
        self.0.frame().is_none()
    }
}

fn check(got: &str, expected: &str) {
    assert_eq!(got, expected.replace(' ', ""));
}

/// The read-only byte comes back exactly if it was sent.
fn handshake(zk: &str) {
    let mut short = Wire::open(zk);
    short.send(HELLO);
    assert_eq!(short.frame().len(), 36 * 2);
    let mut long = Wire::open(zk);
    long.send(&(HELLO.replacen("2c", "2d", 1) + "00"));
    let frame = long.frame();
    assert_eq!(frame.len(), 37 * 2);
    check(&frame[..16], "00000000 00007530");
    assert!(frame.ends_with("00"));
    // Timeouts are brought within bounds: 1 ms becomes 4 s.
    let mut hasty = Wire::open(zk);
    hasty.send(&HELLO.replacen("00007530", "00000001", 1));
    check(&hasty.frame()[..16], "00000000 00000fa0");
}

const CREATE_A: &str = "00000033 00000001 00000001 00000002 2f61 00000002 6869 00000001 0000001f \
                        00000005 776f726c64 00000006 616e796f6e65 00000000";

fn every_reply(zk: &str) {
    let mut wire = Wire::attach(zk);
    check(&wire.ask(CREATE_A), "00000001 * 00000000 00000002 2f61");
    check(&wire.ask(CREATE_A), "00000001 * ffffff92");
    check(
        &wire.ask("00000008 fffffffe 0000000b"),
        "fffffffe * 00000000",
    );
    // getData with a watch: data, then 68 bytes of Stat.
    let data = wire.ask("0000000f 00000002 00000004 00000002 2f61 01");
    assert!(data.starts_with("00000002*00000000000000026869"), "{data}");
    assert_eq!(data.len(), 29 + 68 * 2);
    // The reply to a missing znode is a header alone.
    check(
        &wire.ask("0000000f 00000003 00000004 00000002 2f62 00"),
        "00000003 * ffffff9b",
    );
    // The reply to a failed multi is a success that holds errors.
    check(
        &wire.ask(
            "0000003d 00000004 0000000e  0000000d 00 ffffffff 00000002 2f61 00000007  \
             00000005 00 ffffffff 00000002 2f61 00000002 796f ffffffff  ffffffff 01 ffffffff",
        ),
        "00000004 * 00000000  ffffffff 00 ffffff99 ffffff99  ffffffff 00 fffffffe fffffffe  \
         ffffffff 01 ffffffff",
    );
    // The watch event comes before the reply to the change.
    wire.send("00000018 00000005 00000005 00000002 2f61 00000002 796f ffffffff");
    let event = wire.frame();
    check(&event[32..], "00000003 00000003 00000002 2f61");
    check(&event[..8], "ffffffff");
    check(&wire.reply()[..17], "00000005 * 00000000");
    // Requests that are sent together are answered in order, whatever their kind, and xids may
    // repeat.
    wire.send("00000008 80000000 0000000b");
    wire.send("0000000e 80000000 00000005 00000002 2f61"); // ends early
    wire.send("00000014 7fffffff 00000002 00000004 2f6e6f6e 00000000");
    wire.send("0000000e 7fffffff 00000009 00000002 2f61");
    check(&wire.reply(), "fffffffe * 00000000");
    check(&wire.reply(), "80000000 * fffffffb");
    check(&wire.reply(), "7fffffff * ffffff9b");
    check(&wire.reply(), "7fffffff * 00000000 00000002 2f61");
    check(
        &wire.ask("00000008 00000006 fffffff5"),
        "00000006 * 00000000",
    );
    assert!(wire.is_closed());
}

fn sessions(zk: &str) {
    let mut first = Wire::open(zk);
    first.send(HELLO);
    let opened = first.frame();
    let (session, password) = (&opened[16..32], &opened[40..72]);
    let back = |session: &str, password: &str| {
        let mut wire = Wire::open(zk);
        wire.send(&format!(
            "0000002d 00000000 0000000000000000 00007530 {session} 00000010 {password} 00"
        ));
        wire
    };
    // A wrong password gets "expired" and does no harm.
    let mut thief = back(session, ZEROES);
    check(
        &thief.frame(),
        &format!("00000000 00000000 0000000000000000 00000010 {ZEROES} 00"),
    );
    assert!(thief.is_closed());
    check(
        &first.ask("00000008 fffffffe 0000000b"),
        "fffffffe * 00000000",
    );
    // The right password moves the session, and the older connection is closed.
    let mut second = back(session, password);
    check(
        &second.frame()[16..72],
        &format!("{session} 00000010 {password}"),
    );
    assert!(first.is_closed());
    // A closed session has ended permanently.
    check(
        &second.ask("00000008 00000006 fffffff5"),
        "00000006 * 00000000",
    );
    assert_eq!(&back(session, password).frame()[16..32], "0000000000000000");
    // A client that has seen a later zxid than this server is disconnected without a reply.
    let mut ahead = Wire::open(zk);
    ahead.send(&HELLO.replacen("0000000000000000", "00000000ffffffff", 1));
    assert!(ahead.is_closed());
}

fn refusals(zk: &str) {
    let closes = |bytes: &str, answer: &str| {
        let mut wire = Wire::attach(zk);
        check(&wire.ask(bytes), answer);
        assert!(wire.is_closed(), "{bytes}");
    };
    closes("00000008 00000007 000000c8", "00000007 * fffffffa");
    closes("00000008 00000007 0000000d", "00000007 * fffffffa");
    closes(
        "0000001f fffffffc 00000064 00000000 00000005 776f726c64 00000006 616e796f6e65",
        "fffffffc * ffffff8d",
    );
    // A packet beyond the limit, a negative length, a packet without a header: the connection is
    // closed without a reply.
    for bytes in ["001e8480 00000001", "80000000", "00000004 00000001"] {
        let mut wire = Wire::attach(zk);
        wire.send(bytes);
        assert!(wire.is_closed(), "{bytes}");
    }
    // A znode that any client may read and none may change.
    let mut wire = Wire::attach(zk);
    let read_only = CREATE_A
        .replace("0000001f", "00000001")
        .replacen("2f61", "2f7a", 1);
    check(&wire.ask(&read_only), "00000001 * 00000000 00000002 2f7a");
    check(
        &wire.ask("00000016 00000002 00000005 00000002 2f7a ffffffff ffffffff"),
        "00000002 * ffffff9a",
    );
}

fn words(zk: &str) {
    // These words are off by default.
    for one in ["conf", "dump", "wchc", "crst"] {
        let refused = format!("{one} is not executed because it is not in the whitelist.\n");
        assert_eq!(word(zk, one), refused);
    }
    assert_eq!(word(zk, "ruok"), "imok");
    assert_eq!(word(zk, "isro"), "rw");
    assert_eq!(
        word(zk, "cons"),
        "cons is not executed because it is not in the whitelist.\n"
    );
    let server = word(zk, "srvr");
    assert!(
        server.starts_with("Zookeeper version: 3.9.5-otterkeeper-"),
        "{server}"
    );
    assert!(server.contains("\nMode: standalone\n"), "{server}");
    assert!(word(zk, "mntr").contains("\nzk_server_state\tstandalone\n"));
}

#[test]
fn a_websocket_of_json() {
    let cluster = Cluster::start(1);
    let mut socket = Socket::open(&cluster.member(0).http);
    let mut ask = |text: &str| socket.exchange(text).to_string();
    let opened = ask(r#"{"id": 1, "op": "connect", "timeout_ms": 10000}"#);
    assert!(
        opened.starts_with(r#"{"id":1,"ok":{"#) && opened.contains("password"),
        "{opened}"
    );
    let made = ask(r#"{"id": 2, "op": "create", "path": "/a", "data": {"text": "hi"}}"#);
    assert!(made.contains(r#""path":"/a""#), "{made}");
    let read = ask(r#"{"id": 3, "op": "get", "path": "/a", "watch": true}"#);
    assert!(read.contains(r#""text":"hi""#), "{read}");
    // The event comes before the reply to the change.
    let event = ask(r#"{"id": 4, "op": "set", "path": "/a", "data": {"base64": "AP8="}}"#);
    assert!(event.contains(r#""event":"node_data_changed""#), "{event}");
    // Each mistake gets an error, and the connection stays open.
    let answers = ["not json", r#"{"id": 5}"#, r#"{"id": 6, "op": "fly"}"#].map(&mut ask);
    assert!(answers[0].contains(r#""id":4"#), "{}", answers[0]);
    assert!(answers[1].contains("BAD_REQUEST"), "{}", answers[1]);
    assert!(answers[2].contains(r#""id":5"#), "{}", answers[2]);
    let last = ask(r#"{"id": 7, "op": "get", "path": "/none"}"#);
    assert!(last.contains(r#""id":6,"error":"BAD_REQUEST""#), "{last}");
    // Text and binary frames do not mix.
    let pending = socket.exchange(vec![1, 2, 3]);
    assert!(pending.to_string().contains("NO_NODE"));
    assert!(!matches!(
        socket.read(),
        Ok(Message::Text(_) | Message::Binary(_))
    ));
}

/// Runs a command that must print one line on standard error and exit with this code.
fn fails(args: &[&str], code: i32, line: &str) {
    let Output {
        status,
        stdout,
        stderr,
    } = otterkeeper(args);
    let stderr = String::from_utf8(stderr).unwrap();
    assert_eq!(status.code(), Some(code), "{args:?}: {stderr}");
    assert_eq!(stderr.lines().count(), 1, "{args:?}: {stderr}");
    assert!(
        stderr.starts_with("otterkeeper: ") && stderr.contains(line),
        "{args:?}: {stderr}"
    );
    assert!(stdout.is_empty(), "{args:?}");
}

#[test]
fn wrong_arguments_get_one_line() {
    fails(&["frob"], 2, "unrecognized subcommand 'frob'");
    fails(&["get"], 2, "required arguments were not provided: <PATH>");
    fails(&["get", "/a", "--frob"], 2, "unexpected argument '--frob'");
    fails(&["get", "a"], 2, "it does not start with /");
    fails(&["get", "/a//b"], 2, "two slashes in a row");
    fails(
        &["create", "/report-\u{1F600}"],
        2,
        "the character at position 9,",
    );
    fails(&["delete", "/a", "-v", "x"], 2, "invalid value 'x'");
    fails(
        &["get", "/a", "--server", "nowhere"],
        2,
        "expected HOST:PORT",
    );
    fails(
        &["get", "/a", "--server", "127.0.0.1:1"],
        3,
        "no server can be reached (127.0.0.1:1: ",
    );
    fails(
        &["cluster", "status", "--server", "127.0.0.1:1"],
        3,
        "no member can be reached",
    );
    fails(&["replay", "/none"], 1, "cannot read /none");
    fails(&["sim", "--profile", "frob"], 2, "possible values: mixed");
}

#[test]
fn the_command_line_talks_to_a_cluster() {
    let cluster = Cluster::start(1);
    // No server listens at the first address, so the second one is tried next.
    let servers = format!("127.0.0.1:1,{}", cluster.member(0).http);
    let run = |args: &[&str]| {
        let Output {
            status,
            stdout,
            stderr,
        } = otterkeeper(&[args, &["--server", &servers]].concat());
        let stderr = String::from_utf8(stderr).unwrap();
        assert!(status.success(), "{args:?}: {stderr}");
        String::from_utf8(stdout).unwrap()
    };
    assert_eq!(run(&["create", "/a", "hi"]), "Created /a\n");
    assert_eq!(
        run(&["create", "-s", "/a/b-", "x"]),
        "Created /a/b-0000000000\n"
    );
    assert_eq!(run(&["get", "/a"]), "hi\n");
    assert_eq!(run(&["get", "--raw", "/a"]), "hi");
    assert!(run(&["set", "-s", "-v", "0", "/a", "ho"]).contains("\ndataVersion = 1\n"));
    assert_eq!(run(&["ls", "/"]), "a\nzookeeper\n");
    assert!(run(&["ls", "-R", "/"]).starts_with("/\n/a\n/a/b-0000000000\n/zookeeper\n"));
    assert!(run(&["stat", "/a"]).contains("numChildren = 1\n"));
    assert!(run(&["get", "/a", "--json"]).starts_with(r#"{"id":1,"ok":{"#));
    let http = cluster.member(0).http.as_str();
    let status = otterkeeper(&["cluster", "status", "--server", http]);
    assert!(status.status.success(), "{status:?}");
    assert!(String::from_utf8_lossy(&status.stdout).contains("leader"));
    run(&["sync"]);
    let failing =
        |args: &[&str], line: &str| fails(&[args, &["--server", &servers]].concat(), 1, line);
    failing(&["create", "/a"], "/a already exists");
    failing(&["get", "/b"], "/b does not exist");
    failing(&["delete", "/a"], "/a has children");
    failing(
        &["set", "-v", "7", "/a", "x"],
        "/a is not at the expected version",
    );
    run(&["delete", "/a/b-0000000000"]);
    run(&["delete", "/a"]);
    assert_eq!(run(&["ls"]), "zookeeper\n");
}
