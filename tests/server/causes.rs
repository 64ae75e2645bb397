//! A refusal names its real cause, on every interface that can carry a message.

use std::fs;

use otterkeeper_core::base::id::{Index, LogId, NodeId, SessionId, Term};
use otterkeeper_core::base::time::Time;
use otterkeeper_core::members::Configuration;
use otterkeeper_core::node::SavePart;
use otterkeeper_core::raft::message::SnapshotMeta;
use otterkeeper_core::request::{Connect, Error, Op, Request};
use otterkeeper_core::service::path;
use otterkeeper_core::wire::client::{ClientFrame, ServerFrame, decode_server, encode_client};
use otterkeeper_node::service::machine::{Machine, StoredStat, StoredZnode};
use otterkeeper_server::storage::files::Dir;
use otterkeeper_server::storage::snapshots::Snapshots;
use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::{Cluster, Socket, WAIT_TIMEOUT, http, otterkeeper, wait_until};
use serde_json::{Value, json};
use tokio_tungstenite::tungstenite::Message;

/// Runs the command line: its exit code, and what it said.
fn run(cluster: &Cluster, args: &[&str]) -> (Option<i32>, String) {
    let output = otterkeeper(&[args, &["--server", &cluster.member(0).http]].concat());
    let printed = String::from_utf8([output.stdout, output.stderr].concat());
    (output.status.code(), printed.unwrap())
}

/// Checks a command's exit code, and that it names this cause and none of the usual wrong ones.
#[track_caller]
fn says(cluster: &Cluster, args: &[&str], code: i32, cause: &str) {
    let (exit, output) = run(cluster, args);
    assert!(
        exit == Some(code) && output.contains(cause),
        "{exit:?} {output}"
    );
    for wrong in ["no leader", "older version", "start one", "hard quota"] {
        assert!(cause.contains(wrong) || !output.contains(wrong), "{output}");
    }
}

fn session(cluster: &Cluster) -> Socket {
    Socket::session(&cluster.member(0).http, 30_000)
}

#[track_caller]
fn assert_refused(socket: &mut Socket, request: Value, error: &str, cause: &str) {
    let reply = socket.ask(request);
    assert_eq!(reply["error"], error, "{reply}");
    assert!(reply["message"].to_string().contains(cause), "{reply}");
}

#[test]
fn limits_of_a_session_are_named() {
    let flags = ["--watches-per-connection=2", "--ephemerals-per-session=1"];
    let cluster = Cluster::start_with(1, &flags);
    let mut socket = session(&cluster);
    let watch = |path| json!({ "op": "exists", "path": path, "watch": true });
    assert_refused(&mut socket, watch("/a"), "NO_NODE", "no such znode");
    assert_refused(
        &mut socket,
        watch("invalid"),
        "BAD_ARGUMENTS",
        "not a valid path",
    );
    assert_refused(&mut socket, watch("/b"), "NO_NODE", "no such znode");
    assert_refused(
        &mut socket,
        watch("/c"),
        "QUOTA_EXCEEDED",
        "--watches-per-connection",
    );
    let ephemeral = |path| json!({ "op": "create", "path": path, "mode": "ephemeral" });
    assert_eq!(socket.ask(ephemeral("/one"))["ok"]["type"], "created");
    assert_refused(
        &mut socket,
        ephemeral("/two"),
        "QUOTA_EXCEEDED",
        "--ephemerals-per-session",
    );

    says(&cluster, &["create", "/app"], 0, "");
    says(&cluster, &["quota", "set", "/app", "-N", "1"], 0, "");
    says(
        &cluster,
        &["create", "/app/x"],
        1,
        "/app/x: the write would exceed a hard quota; run `otterkeeper quota get`",
    );
}

#[test]
fn a_multi_read_that_is_too_long_is_named() {
    let cluster = Cluster::start(1);
    let mut socket = session(&cluster);
    let data = json!({ "text": "x".repeat(1_000_000) });
    socket.ask(json!({ "op": "create", "path": "/long", "data": data }));
    let reads = vec![json!({ "op": "get", "path": "/long" }); 68];
    let request = json!({ "op": "multi_read", "ops": reads });
    assert_refused(
        &mut socket,
        request,
        "QUOTA_EXCEEDED",
        "too long for one reply",
    );
}

#[test]
fn the_rate_limit_is_named() {
    let cluster = Cluster::start_with(1, &["--requests-per-second=1"]);
    let mut socket = session(&cluster);
    let read = || socket.ask(json!({ "op": "get", "path": "/" }));
    let reply = wait_until("it is throttled", read, |reply| {
        reply["error"] == "THROTTLED_OP"
    });
    assert!(
        reply.to_string().contains("--requests-per-second"),
        "{reply}"
    );
}

#[test]
fn limits_of_connections_are_named() {
    for limit in ["--connections", "--connections-per-address"] {
        let cluster = Cluster::start_with(1, &[limit, "1"]);
        let _only = session(&cluster);
        says(&cluster, &["get", "/"], 3, &format!("{limit} limit"));
        says(&cluster, &["create", "/a"], 3, &format!("{limit} limit"));
    }
}

#[test]
fn a_full_disk_is_named_and_earlier_clients_get_no_new_frames() {
    let cluster = Cluster::start_with(1, &["--disk-reserve-bytes=1000000000000000000"]);
    let cause = "disks are nearly full, so clients may only read and delete";
    let put = || http(&cluster.member(0).http, "PUT", "/api/v1/znodes/a").unwrap();
    let (_, output) = wait_until("writes are refused", put, |(status, _)| *status == 507);
    assert!(output.contains(cause), "{output}");
    says(&cluster, &["create", "/b"], 1, cause);
    says(&cluster, &["create", "/b", "--json"], 1, cause);

    let mut socket = Socket::open(&cluster.member(0).http);
    let connect = Request::Connect(Connect {
        session: SessionId(0),
        password: [0; 16],
        timeout_ms: 30_000,
        last_zxid: Index(0),
        read_only: false,
        replaces: None,
    });
    let (path, data, version) = ("/".into(), None, -1);
    let set = Request::Write(Op::SetData {
        path,
        data,
        version,
    });
    let [_, refusal] = [connect, set].map(|request| {
        let frame = encode_client(&ClientFrame { id: 1, request });
        decode_server(&socket.exchange(Message::Binary(frame)).into_data()).unwrap()
    });
    let ServerFrame::Reply { reply, .. } = refusal else {
        panic!("{refusal:?}");
    };
    assert_eq!(reply.result, Err(Error::QuotaExceeded));
}

/// A server with an outage, such as a full disk, hangs up before a client has said anything.
#[test]
fn a_binary_client_can_read_a_bye_before_its_first_frame() {
    let mut cluster = Cluster::start(2);
    cluster.kill(1);
    let ready = || http(&cluster.member(0).http, "GET", "/readyz");
    wait_until("it has no leader", ready, |reply| {
        matches!(reply, Some((503, _)))
    });
    let frame = Socket::open_with(&cluster.member(0).http, "?causes").next_frame();
    let bye = decode_server(&frame.into_data());
    assert!(matches!(bye, Ok(ServerFrame::Bye(_))), "{bye:?}");
}

/// A mirror of an empty ZooKeeper that has gone, restored from a snapshot.
fn mirror() -> Cluster {
    let mut cluster = Cluster::prepare(1, &[]);
    let mark = StoredZnode {
        path: path::MIRROR,
        data: None,
        acl: None,
        stat: StoredStat::default(),
    };
    let machine = Machine::of_stored([7; 32], 100, [mark]).into_mirror();
    let (term, index) = (Term(1), Index(1));
    let meta = SnapshotMeta {
        last: LogId { term, index },
        stamp: Time(0),
        configuration: Configuration::of_voters([NodeId(1)]),
    };
    let folder = cluster.folder().join("snapshot");
    let mut snapshots = Snapshots::open(Dir::new(&folder).unwrap(), None).unwrap();
    for (number, (bytes, last)) in (0..).zip(machine.parts(1 << 20)) {
        let meta = meta.clone();
        snapshots
            .save(&SavePart {
                meta,
                number,
                bytes,
                last,
            })
            .unwrap();
    }
    let file = fs::read_dir(folder)
        .unwrap()
        .next()
        .unwrap()
        .unwrap()
        .path();
    let [file, data] = [file, cluster.data(0)].map(|path| path.display().to_string());
    let restored = otterkeeper(&["restore", "--no-wait", &file, "--id", "1", "--data", &data]);
    assert!(restored.status.success(), "{restored:?}");
    cluster.run(0);
    let ready = || http(&cluster.member(0).http, "GET", "/readyz");
    wait_until("it is ready", ready, |reply| {
        matches!(reply, Some((200, _)))
    });
    cluster
}

#[test]
fn a_mirror_says_so_and_serves_reads() {
    let cluster = mirror();
    let cause = "mirrors a ZooKeeper";
    for read in [
        &["ls", "/"][..],
        &["get", "/"],
        &["acl", "get", "/"],
        &["quota", "get", "/"],
    ] {
        says(&cluster, read, 0, cause);
    }
    says(&cluster, &["create", "/a"], 3, cause);
    says(
        &cluster,
        &["get", "/", "--latest"],
        1,
        "serves only reads until it takes over",
    );
    let (status, output) = http(&cluster.member(0).http, "PUT", "/api/v1/znodes/a").unwrap();
    assert!(status == 503 && output.contains(cause), "{output}");
    let bye = Socket::open(&cluster.member(0).http).ask(json!({ "op": "connect" }));
    assert_eq!(bye["bye"], "leaderless");
    assert!(bye["message"].to_string().contains(cause), "{bye}");

    // The Rust client gives up by itself, however long it would wait for a leader.
    let options = otterkeeper_client::ConnectOptions::new([&cluster.member(0).http]);
    let connect = otterkeeper_client::Client::connect(options.connect_timeout(WAIT_TIMEOUT * 100));
    let runtime = tokio::runtime::LocalRuntime::new().unwrap();
    let outcome = runtime.block_on(async { tokio::time::timeout(WAIT_TIMEOUT, connect).await });
    let error = outcome.unwrap().unwrap_err().to_string();
    assert!(error.contains(cause), "{error}");
}

#[test]
fn missing_tls_and_credentials_are_named() {
    let credentials = Credentials::make("causes");
    let flags = credentials.flags();
    let cluster = Cluster::launch(1, &flags.iter().map(String::as_str).collect::<Vec<_>>());
    credentials.wait(&cluster, 0);
    let file = cluster.folder().join("backup").display().to_string();
    says(&cluster, &["get", "/"], 3, "--tls-ca");
    says(&cluster, &["backup", &file], 3, "--tls-ca");
    let authority = credentials.path("authority.pem");
    says(
        &cluster,
        &["backup", &file, "--tls-ca", &authority],
        1,
        "--admin-token",
    );

    let cluster = Cluster::start_with(1, &["--enforce-auth=digest"]);
    says(&cluster, &["get", "/"], 1, "pass credentials with --auth");
}
