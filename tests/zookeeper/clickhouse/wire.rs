//! The extensions' bytes, as ClickHouse's client writes and reads them.

use bytes::{Buf, Bytes};
use otterkeeper_core::request::Error;
use otterkeeper_rig::wire::{Wire, is_event};
use otterkeeper_tests::process::{Cluster, otterkeeper, temp_folder, wait_until};

const EXTENSIONS_ON: [&str; 2] = ["--clickhouse-extensions", "true"];

const FLAGS: &str = "/keeper/feature_flags";
const STAT_BYTES: usize = 68;
const ERRORS: [Error; 8] = [
    Error::BadArguments,
    Error::MarshallingError,
    Error::NoAuth,
    Error::NodeExists,
    Error::NoNode,
    Error::NotEmpty,
    Error::RuntimeInconsistency,
    Error::Unimplemented,
];
/// The flags of a create.
const PERSISTENT: i32 = 0;
const EPHEMERAL: i32 = 1;
const SEQUENTIAL: i32 = 2;
/// The filters of a list.
const ALL: u8 = 0;
const ONLY_PERSISTENT: u8 = 1;
const ONLY_EPHEMERAL: u8 = 2;

/// The number and the record of an operation.
struct Call(i32, Vec<u8>);

fn text(text: &str) -> Vec<u8> {
    [&(text.len() as u32).to_be_bytes(), text.as_bytes()].concat()
}

fn call(op: i32, path: &str, rest: &[u8]) -> Call {
    Call(op, [&text(path), rest].concat())
}

fn create_as(op: i32, path: &str, flags: i32, perms: i32) -> Call {
    let acl = [
        &[0, 0, 0, 1],
        &perms.to_be_bytes()[..],
        &text("world"),
        &text("anyone"),
    ]
    .concat();
    call(
        op,
        path,
        &[text("x"), acl, flags.to_be_bytes().into()].concat(),
    )
}

fn create(path: &str, flags: i32) -> Call {
    create_as(1, path, flags, 31)
}

fn create_if_not_exists(path: &str, flags: i32) -> Call {
    create_as(502, path, flags, 31)
}

fn check_not_exists(path: &str, version: i32) -> Call {
    call(501, path, &version.to_be_bytes())
}

fn remove_recursive(path: &str, limit: u32) -> Call {
    call(503, path, &limit.to_be_bytes())
}

fn get(path: &str) -> Call {
    call(4, path, &[0])
}

fn list(path: &str, filter: u8) -> Call {
    call(500, path, &[0, filter])
}

fn multi(op: i32, calls: impl IntoIterator<Item = Call>) -> Call {
    let header = |op: i32, done| [&op.to_be_bytes()[..], &[done], &[255; 4]].concat();
    let parts = calls
        .into_iter()
        .flat_map(|call| [header(call.0, 0), call.1]);
    Call(op, parts.chain([header(-1, 1)]).flatten().collect())
}

fn take_text(bytes: &mut Bytes) -> String {
    let length = bytes.get_u32() as usize;
    bytes.split_to(length).escape_ascii().to_string()
}

/// The result of an operation in words. The parts of a multi come with the numbers in their
/// headers.
fn describe(op: i32, code: i32, bytes: &mut Bytes) -> String {
    if op == -1 {
        assert_eq!(bytes.get_i32(), code);
    }
    if code != 0 {
        let error = ERRORS.iter().find(|error| error.code() == code);
        return error.map_or_else(|| code.to_string(), |error| format!("{error:?}"));
    }
    let words = match op {
        1 | 4 | 502 => take_text(bytes),
        8 | 12 | 500 => {
            let names: Vec<_> = (0..bytes.get_u32()).map(|_| take_text(bytes)).collect();
            format!("[{}]", names.join(" "))
        }
        14 | 22 => {
            let mut parts = Vec::new();
            while let (op, 0, code) = (bytes.get_i32(), bytes.get_u8(), bytes.get_i32()) {
                parts.push(format!("{op} {}", describe(op, code, bytes)));
            }
            parts.join(", ")
        }
        _ => "ok".into(),
    };
    if matches!(op, 3 | 4 | 12 | 500) {
        bytes.advance(STAT_BYTES);
    }
    words
}

struct Client {
    wire: Wire,
    xid: i32,
    /// Watch events, as their type and path.
    events: Vec<String>,
}

impl Client {
    fn connect(cluster: &Cluster, member: usize) -> Self {
        Self {
            wire: Wire::session(&cluster.member(member).zk, 40_000),
            xid: 0,
            events: Vec::new(),
        }
    }

    fn frame(&mut self) -> Bytes {
        self.wire.frame().expect("a reply").into()
    }

    /// Sends all calls before it reads a reply, and checks each reply.
    #[track_caller]
    fn expect<const N: usize>(&mut self, calls: [(Call, &str); N]) {
        for (xid, (Call(op, record), _)) in (self.xid + 1..).zip(&calls) {
            self.wire.request(xid, *op, record);
        }
        for (Call(op, _), expected) in calls {
            self.xid += 1;
            let mut frame = self.frame();
            while is_event(&frame) {
                frame.advance(16);
                let (kind, _state) = (frame.get_i32(), frame.get_i32());
                self.events
                    .push(format!("{kind} {}", take_text(&mut frame)));
                frame = self.frame();
            }
            let (xid, _zxid, code) = (frame.get_i32(), frame.get_i64(), frame.get_i32());
            assert_eq!(
                (xid, &*describe(op, code, &mut frame)),
                (self.xid, expected)
            );
            assert!(frame.is_empty(), "bytes follow {expected}");
        }
    }
}

#[test]
fn without_the_setting_a_server_answers_as_zookeeper_does() {
    let cluster = Cluster::start(1);
    Client::connect(&cluster, 0).expect([
        (get(FLAGS), "NoNode"),
        (multi(22, [get("/a")]), "-1 NoNode"),
        (multi(22, [list("/", ALL)]), "MarshallingError"),
        (multi(14, [check_not_exists("/a", -1)]), "MarshallingError"),
    ]);
    for call in [
        list("/", ALL),
        check_not_exists("/a", -1),
        create_if_not_exists("/a", PERSISTENT),
        remove_recursive("/a", 1),
    ] {
        Client::connect(&cluster, 0).expect([(call, "Unimplemented")]);
    }
}

#[test]
fn reads_are_filtered_and_batched() {
    let cluster = Cluster::start_with(1, &EXTENSIONS_ON);
    let mut client = Client::connect(&cluster, 0);
    // Other clients keep ZooKeeper's format.
    client.expect([(multi(22, [get("/a")]), "-1 NoNode"), (get(FLAGS), "\\xf8")]);
    let reads = [
        get("/a"),
        get("/b"),
        call(3, "/a", &[0]),
        call(3, "/b", &[0]),
        call(8, "/a", &[0]),
        list("/a", ONLY_EPHEMERAL),
        list("/b", ALL),
    ];
    client.expect([
        (create("/a", PERSISTENT), "/a"),
        (create("/a/e", EPHEMERAL), "/a/e"),
        (create("/a/p", PERSISTENT), "/a/p"),
        (list("/a", ALL), "[e p]"),
        (call(500, "/a", &[1, ONLY_PERSISTENT]), "[p]"),
        (list("/a", ONLY_EPHEMERAL), "[e]"),
        (list("/a", 3), "MarshallingError"),
        (call(500, "/a", &[0]), "MarshallingError"),
        (
            multi(22, reads),
            "4 x, 4 NoNode, 3 ok, 3 NoNode, 8 [e p], 12 [e], 12 NoNode",
        ),
        (multi(22, [remove_recursive("/a", 9)]), "MarshallingError"),
        (create_as(1, "/a/secret", EPHEMERAL, 30), "/a/secret"),
        (list("/a", ONLY_EPHEMERAL), "NoAuth"),
        (list("/a", ONLY_PERSISTENT), "[p]"),
        (check_not_exists("/a/secret", 7), "NoAuth"),
    ]);
    assert_eq!(client.events, ["4 /a"]);

    // Another thread builds a reply of this size.
    let many = multi(
        14,
        (0..10_000).map(|at| create(&format!("/a/p/{at}"), PERSISTENT)),
    );
    let created: Vec<_> = (0..10_000).map(|at| format!("1 /a/p/{at}")).collect();
    let long = (0..20)
        .map(|_| list("/a/p", ONLY_EPHEMERAL))
        .chain([get("/b")]);
    client.expect([
        (many, &created.join(", ")),
        (create("/a/p/e", EPHEMERAL), "/a/p/e"),
        (multi(22, long), &("12 [e], ".repeat(20) + "4 NoNode")),
        (list("/a/p", ONLY_EPHEMERAL), "[e]"),
    ]);

    // Real znodes are never hidden.
    client.expect([
        (get("/keeper"), "NoNode"),
        (create("/keeper", PERSISTENT), "/keeper"),
        (get(FLAGS), "\\xf8"),
        (create(FLAGS, PERSISTENT), FLAGS),
        (get(FLAGS), "x"),
    ]);
}

#[test]
fn writes_through_a_follower_fire_watches_are_audited_and_survive_a_restart() {
    let folder = temp_folder();
    let audit = folder.path().join("audit.log");
    let flags = [
        &EXTENSIONS_ON[..],
        &["--audit-log", audit.to_str().unwrap()],
    ]
    .concat();
    let mut cluster = Cluster::start_with(3, &flags);
    let leader = cluster.wait_for_leader();
    let mut client = Client::connect(&cluster, (leader + 1) % 3);
    let mut other = Client::connect(&cluster, (leader + 2) % 3);
    client.expect([
        (check_not_exists("/a", -1), "ok"),
        (create_if_not_exists("/a", PERSISTENT), "/a"),
        (create_if_not_exists("/a", EPHEMERAL), "/a"),
        (create_if_not_exists("/a", SEQUENTIAL), "BadArguments"),
        (create_if_not_exists("/none/a", PERSISTENT), "NoNode"),
        (check_not_exists("/a", 0), "NodeExists"),
        (check_not_exists("/a", 1), "ok"),
        (remove_recursive("/none/a", 1), "ok"),
    ]);
    other.expect([
        (create("/a/e", EPHEMERAL), "/a/e"),
        (call(4, "/a/e", &[1]), "x"),
        (call(4, "/a", &[1]), "x"),
    ]);
    let replace = |check| {
        multi(
            14,
            [
                remove_recursive("/a", 2),
                check_not_exists(check, -1),
                create_if_not_exists("/b", PERSISTENT),
                create("/c", PERSISTENT),
            ],
        )
    };
    client.expect([
        (remove_recursive("/a", 1), "NotEmpty"),
        (
            replace("/"),
            "-1 ok, -1 NodeExists, -1 RuntimeInconsistency, -1 RuntimeInconsistency",
        ),
        (list("/a", ALL), "[e]"),
        (replace("/a"), "503 ok, 501 ok, 502 /b, 1 /c"),
    ]);
    other.expect([(check_not_exists("/a/e", -1), "ok")]);
    assert_eq!(other.events, ["2 /a/e", "2 /a"]);

    let explained = otterkeeper(&["explain", "/a/e", "--server", &cluster.member(leader).http]);
    let explained = String::from_utf8_lossy(&explained.stdout);
    assert!(explained.contains("deleted"), "{explained}");
    let lines = [
        "operation=removeRecursive\tznode=/a\tresult=failure",
        "operation=removeRecursive\tznode=/a\tresult=success",
        "operation=createIfNotExists\tznode=/b\tznode_type=persistent\tresult=success",
    ];
    let read = || std::fs::read_to_string(&audit).unwrap();
    wait_until("the audit log has its lines", read, |log| {
        lines.iter().all(|line| log.contains(line))
    });

    // Applying the log does not depend on the setting.
    (0..3).for_each(|member| cluster.kill(member));
    cluster.set_flags(Vec::new());
    cluster.run_all();
    cluster.wait_all();
    for member in 0..3 {
        let mut client = Client::connect(&cluster, member);
        client.expect([(call(8, "/", &[0]), "[b c zookeeper]")]);
    }
}

#[test]
fn a_batch_of_reads_may_exceed_the_request_limit_but_no_write() {
    let cluster = Cluster::start_with(1, &EXTENSIONS_ON);
    let mut client = Client::connect(&cluster, 0);
    client.expect([(get(FLAGS), "\\xf8")]);
    let paths = || (0..10_000).map(|key| format!("/{key:0120}"));
    client.expect([(
        multi(22, paths().map(|path| get(&path))),
        &["4 NoNode"; 10_000].join(", "),
    )]);
    client.expect([(
        create(&format!("/{}", "x".repeat(2 << 20)), PERSISTENT),
        "MarshallingError",
    )]);
}
