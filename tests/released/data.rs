//! Data of each release opens with the same contents: member directories, backups and exports.

mod v0_1_2;
mod v0_1_3;
mod v0_1_4;
mod v0_1_5;
mod v0_1_6;
mod v0_2_0;

use core::ops::Range;
use std::fs::{self, Permissions};
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;

use otterkeeper_core::base::id::{Index, NodeId, SessionId};
use otterkeeper_core::base::time::Time;
use otterkeeper_core::config::NodeConfig;
use otterkeeper_core::node::{Boot, Node, digest_id};
use otterkeeper_core::request::{Identity, Reply, Request};
use otterkeeper_core::wire::json::{decode_request, encode_reply};
use otterkeeper_node::config::FEATURE_LEVEL;
use otterkeeper_server::storage::files::Dir;
use otterkeeper_server::storage::identity::DataDir;
use otterkeeper_server::storage::snapshots::Snapshots;
use otterkeeper_server::storage::wal::{SEGMENT_BYTES, Wal};
use otterkeeper_tests::process::{
    Cluster, Request as HttpRequest, Socket, binary, feed, lock_fixed_ports, metric, otterkeeper,
    skip, temp_folder, wait_until,
};
use serde_json::{Value, json};

use super::{LEVEL, path, text, unpack, wait_for_level};
use crate::security::administrators::TOKEN;
use crate::server::lifecycle::wait_for_state;

/// The identity of the client that read everything.
const ANN: &str = "ann:secret";

/// The directories of a cluster that was killed while a session was open, and what that session had
/// read.
pub(super) struct Fixture {
    /// Holds `members.tar.gz` and `read.txt`.
    folder: &'static str,
    members: [u64; 3],
    /// Members 1 to `founders` were started with `--peer`; the others joined.
    founders: u64,
    /// The logs record the addresses: member N has HTTP on `port + N`, and ZooKeeper's protocol 100
    /// above that.
    port: u64,
}

const ORDINARY_0_1_0: Fixture = Fixture {
    folder: "0.1.0",
    members: [1, 2, 4],
    founders: 3,
    port: 28_080,
};
const ORDINARY_0_1_1: Fixture = Fixture {
    folder: "0.1.1/ordinary",
    port: 28_300,
    ..ORDINARY_0_1_0
};
pub(super) const RESTORED_0_1_1: Fixture = Fixture {
    folder: "0.1.1/restored",
    members: [1, 2, 3],
    founders: 1,
    port: 28_500,
};
const MIRRORED_0_1_1: Fixture = Fixture {
    folder: "0.1.1/mirrored",
    port: 28_700,
    ..RESTORED_0_1_1
};
const ORDINARY_0_1_2: Fixture = Fixture {
    folder: "0.1.2/ordinary",
    port: 28_900,
    ..ORDINARY_0_1_0
};

impl Fixture {
    fn unpack(&self, into: &Path) {
        unpack(&format!("{}/members.tar.gz", self.folder), into);
    }

    fn address(&self, offset: u64) -> String {
        format!("127.0.0.1:{}", self.port + offset)
    }

    /// Whether its members start from the `zoo.cfg` of the servers that they have replaced.
    fn is_swapped(&self) -> bool {
        self.folder.ends_with("swapped")
    }

    /// Unpacks the directories for servers that are not started yet. The listener reserves their
    /// ports.
    pub(super) fn prepare(&self) -> (TcpListener, Cluster) {
        let ports = lock_fixed_ports(self.port as u16);
        let mut cluster = Cluster::prepare(0, &[]);
        self.unpack(cluster.folder());
        if self.is_swapped() {
            cluster.set_flags(vec![
                "--zoo-cfg=zookeeper/{id}/zoo.cfg".into(),
                TOKEN.into(),
                format!("--super-digest={}", digest_id(ANN)),
            ]);
        } else {
            let founders = (1..=self.founders).map(|id| self.address(id));
            cluster.set_addresses(&Vec::from_iter(founders));
        }
        for id in self.members {
            let member = cluster.add(id);
            (member.http, member.zk) = (self.address(id), self.address(100 + id));
            member.joins = self.founders < id;
        }
        (ports, cluster)
    }

    /// Starts servers on the directories, and checks that each one reaches today's level and serves
    /// the recorded tree. The last member stays down until the others do.
    fn serve(&self) -> (TcpListener, Cluster) {
        let (ports, mut cluster) = self.prepare();
        self.start(&mut cluster, 0..2);
        self.start(&mut cluster, 2..3);
        (ports, cluster)
    }

    fn start(&self, cluster: &mut Cluster, members: Range<usize>) {
        let folder = cluster.folder().to_owned();
        for number in members.clone() {
            cluster.run_with(number, |command| command.current_dir(&folder));
        }
        for number in members {
            wait_for_level(cluster, number, LEVEL);
            wait_for_state(cluster, number, "member");
            self.assert_served_by(cluster, number);
        }
    }

    pub(super) fn assert_served_by(&self, cluster: &Cluster, number: usize) {
        cluster.wait(number);
        let mut session = self.resume(&cluster.member(number).http);
        // 0.1.2 left this znode open after a swap, and later versions repair its ACL.
        let is_repaired =
            |request: &Value| self.is_swapped() && request["path"] == "/zookeeper/config";
        self.assert_same_answers(|request| {
            (!is_repaired(request)).then(|| session.ask(request.clone()))
        });
    }

    /// The server's answer to the recorded session.
    pub(super) fn try_to_resume(&self, server: &str) -> Value {
        Socket::open(server).ask(self.reconnect())
    }

    /// The request that resumes the recorded session.
    fn reconnect(&self) -> Value {
        let text = text(&format!("{}/read.txt", self.folder));
        let credentials = text.lines().next().expect("it has a first line");
        let mut connect: Value = serde_json::from_str(credentials).expect("it is JSON");
        connect["op"] = "connect".into();
        connect
    }

    /// Resumes the recorded session at a server.
    fn resume(&self, server: &str) -> Socket {
        let (connect, mut session) = (self.reconnect(), Socket::open(server));
        let answer = session.ask(connect.clone());
        assert_eq!(answer["ok"]["session"], connect["session"], "{answer}");
        log_in(&mut session);
        session
    }

    /// Repeats each recorded read for which `ask` gives an answer, and compares.
    fn assert_same_answers(&self, mut ask: impl FnMut(&Value) -> Option<Value>) {
        let (text, mut asked) = (text(&format!("{}/read.txt", self.folder)), 0);
        for line in text.lines().skip(1) {
            let (question, then) = line.split_at(line.find(" {").expect("it has an answer"));
            let (op, path) = question.split_once(' ').expect("it has a path");
            let Some(answer) = ask(&json!({ "op": op, "path": path })) else {
                continue;
            };
            let then: Value = serde_json::from_str(then).expect("it is JSON");
            let now = answer.get("ok").unwrap_or(&answer["error"]);
            assert!(has(now, &then), "{op} {path}\nthen: {then}\nnow: {now}");
            if (op, path) == ("get", "/long") {
                assert_eq!(now["data"]["text"], "otter ".repeat(100_000));
            }
            asked += 1;
        }
        // The library answers three of the four reads of a znode.
        assert!(
            text.lines().count() * 2 / 3 < asked,
            "only {asked} answers were compared"
        );
    }
}

/// Authenticates as the user who made the recording, and waits until the server is up to date.
fn log_in(session: &mut Socket) {
    let auth = json!({ "op": "auth", "scheme": "digest", "data": { "text": ANN } });
    assert_eq!(session.ask(auth)["ok"]["type"], "authenticated");
    session.ask(json!({ "op": "sync", "path": "/" }));
}

/// Whether all that was said then is said now; there may be more.
fn has(now: &Value, then: &Value) -> bool {
    match (now, then) {
        (Value::Object(now), Value::Object(then)) => then
            .iter()
            .all(|(name, then)| now.get(name).is_some_and(|now| has(now, then))),
        _ => now == then,
    }
}

#[test]
fn data_directories_are_read_by_the_library() {
    for fixture in [
        ORDINARY_0_1_0,
        ORDINARY_0_1_1,
        ORDINARY_0_1_2,
        v0_1_3::ORDINARY,
        v0_1_4::ORDINARY,
        v0_1_6::ORDINARY,
        v0_2_0::ORDINARY,
    ] {
        read_by_the_library(&fixture);
    }
}

fn read_by_the_library(fixture: &Fixture) {
    let copies = temp_folder();
    fixture.unpack(copies.path());
    for member in fixture.members {
        let data =
            DataDir::lock(&copies.path().join(member.to_string())).expect("nobody else uses it");
        let identity = data.identity(NodeId(member)).expect("it is that member's");
        let dir = |name: &str| Dir::new(&data.path().join(name)).expect("it is there");
        let (_, found) =
            Wal::open(dir("log"), identity.replica.salt(), SEGMENT_BYTES).expect("it is whole");
        let meta = found.snapshot.expect("there is a snapshot");
        assert!(
            meta.last.index
                < found
                    .log
                    .last()
                    .expect("the log continues after it")
                    .id
                    .index
        );
        let snapshots =
            Snapshots::open(dir("snapshots"), Some(meta.last)).expect("it can be opened");
        let image = snapshots.load(&meta).expect("it is whole");
        assert!(1 < image.parts.len());
        let boot = Boot {
            vote: found.vote,
            commit_hint: found.commit_hint,
            snapshot: Some(image),
            log: found.log,
        };
        let mut config = NodeConfig::new(NodeId(member), fixture.members.map(NodeId).into());
        config.replica = identity.replica.number();
        let now = Time(1_800_000_000_000_000);
        let mut node = Node::new(config, boot, [1; 32], now).expect("it is in order");
        node.handle(now, [], &mut Vec::new());
        assert!(!node.view().is_halted());

        let ids = [("digest", digest_id(ANN)), ("ip", "127.0.0.1".into())];
        let ids = ids.map(|(scheme, id)| Identity {
            scheme: scheme.into(),
            id,
        });
        fixture.assert_same_answers(|request| {
            let mut request = request.clone();
            request["id"] = 1.into();
            let (id, request) = decode_request(&request.to_string()).expect("it is asked as ever");
            // Everything else is asked of a node, not of its state.
            let Request::Read(read) = request else {
                return None;
            };
            let result = node.view().machine().read(SessionId(0), &read, &ids);
            let reply = Reply {
                zxid: Index(0),
                result,
            };
            serde_json::from_str(&encode_reply(id, &reply)).ok()
        });
    }
}

/// Checks that the state behind the tree of `make_data.py` came along: counters, repeated writes,
/// the quota and the session.
fn assert_writes_continue(fixture: &Fixture, cluster: &Cluster) {
    let mut session = fixture.resume(&cluster.member(cluster.count() - 1).http);
    // A change that was made is not made again.
    let change = json!({ "op": "set", "path": "/app", "data": { "text": "a newer version" }, "version": 0, "number": 2 });
    assert_eq!(session.ask(change)["ok"]["stat"]["version"], 1);
    assert_counters_and_quota_continue(&mut session);
    // The session ends, and its znodes with it.
    let root = json!({ "op": "children", "path": "/session" });
    assert_eq!(
        session.ask(root)["ok"]["names"],
        json!(["one", "s-0000000001"])
    );
    assert_eq!(
        session.ask(json!({ "op": "close" }))["ok"]["type"],
        "closed"
    );
    let names = otterkeeper(&[
        "--server",
        &cluster.member(0).http,
        "--json",
        "ls",
        "/session",
    ]);
    assert!(
        String::from_utf8_lossy(&names.stdout).contains(r#""names":[]"#),
        "{names:?}"
    );
}

#[test]
fn members_of_0_1_0_continue() {
    let (_ports, cluster) = ORDINARY_0_1_0.serve();
    assert_writes_continue(&ORDINARY_0_1_0, &cluster);
}

#[test]
fn members_that_start_together_rise_from_level_1() {
    let (_ports, mut cluster) = ORDINARY_0_1_0.prepare();
    ORDINARY_0_1_0.start(&mut cluster, 0..3);
}

#[test]
fn members_of_0_1_1_continue() {
    let (_ports, cluster) = ORDINARY_0_1_1.serve();
    assert_writes_continue(&ORDINARY_0_1_1, &cluster);
}

fn assert_counters_and_quota_continue(session: &mut Socket) {
    let job = json!({ "op": "create", "path": "/queue/job-", "mode": "persistent_sequential" });
    assert_eq!(session.ask(job)["ok"]["path"], "/queue/job-0000000013");
    let long =
        json!({ "op": "create", "path": "/app/more", "data": { "text": "x".repeat(1_000_000) } });
    assert!(session.ask(long)["ok"].is_object());
    let long = json!({ "op": "set", "path": "/app", "data": { "text": "x".repeat(1_000_000) } });
    assert_eq!(session.ask(long)["error"], "QUOTA_EXCEEDED");
}

#[test]
fn members_that_0_1_1_restored_continue() {
    let (_ports, cluster) = RESTORED_0_1_1.serve();
    assert_writes_continue(&RESTORED_0_1_1, &cluster);
}

#[test]
fn members_that_began_as_a_mirror_in_0_1_1_continue() {
    let (_ports, cluster) = MIRRORED_0_1_1.serve();
    let mut session = MIRRORED_0_1_1.resume(&cluster.member(2).http);
    // ZooKeeper numbered three jobs before the mirror copied it, and one after.
    let job = json!({ "op": "create", "path": "/queue/job-", "mode": "persistent_sequential" });
    assert_eq!(session.ask(job)["ok"]["path"], "/queue/job-0000000004");
    let forbidden = json!({ "op": "set", "path": "/followed", "data": null });
    assert_eq!(session.ask(forbidden)["error"], "NO_AUTH");
}

#[test]
fn a_backup_of_0_1_1_is_restored() {
    restore("0.1.1/backup.tar.gz", &ORDINARY_0_1_1);
}

fn restore(archive: &str, source: &Fixture) {
    let mut cluster = Cluster::prepare(1, &[]);
    unpack(archive, cluster.folder());
    let backup = cluster
        .folder()
        .join("cluster.backup")
        .display()
        .to_string();
    let data = cluster.data(0).display().to_string();
    let restored = otterkeeper(&["restore", "--no-wait", &backup, "--id=1", "--data", &data]);
    assert!(restored.status.success(), "{restored:?}");
    cluster.run(0);
    cluster.wait(0);
    wait_for_level(&cluster, 0, FEATURE_LEVEL.into());
    assert_restored(&cluster.member(0).http, source);
    let preview = ["import", &backup, "/", "--keep-existing", "--dry-run"];
    let preview = otterkeeper(&[&preview[..], &["--server", &cluster.member(0).http]].concat());
    let text = String::from_utf8_lossy(&preview.stdout);
    assert!(text.contains("keeping / (same data)"), "{preview:?}");
}

fn assert_restored(server: &str, source: &Fixture) {
    let answer = source.try_to_resume(server);
    assert_eq!(answer["error"], "SESSION_EXPIRED");
    let mut session = Socket::open(server);
    session.ask(json!({ "op": "connect" }));
    log_in(&mut session);
    // The new cluster has other members.
    let is_kept = |request: &Value| request["path"] != "/zookeeper/config";
    source.assert_same_answers(|request| is_kept(request).then(|| session.ask(request.clone())));
    assert_counters_and_quota_continue(&mut session);
}

#[test]
fn an_export_of_0_1_0_is_imported() {
    import_and_export("0.1.0/export.jsonl");
}

#[test]
fn an_export_of_0_1_1_is_imported_with_its_quota() {
    import_with_quota("0.1.1/export.jsonl");
}

fn import_with_quota(file: &str) {
    let exported = import_and_export(file);
    let quota = |export: &str| -> Value {
        let line = export.lines().find(|line| line.starts_with(r#"{"quota":"#));
        serde_json::from_str(line.expect("it has a quota")).expect("it is JSON")
    };
    assert_eq!(quota(&exported), quota(&text(file)));
}

/// Imports a file into a new cluster, checks that an export has the same znodes, and returns that
/// export.
fn import_and_export(name: &str) -> String {
    let cluster = Cluster::start(1);
    let server = &*cluster.member(0).http;
    let file = path(name);
    let file = file.to_str().expect("paths are text");
    let auth = format!("digest:{ANN}");
    let run = |words: &[&str]| {
        let done = otterkeeper(&[&["--server", server, "--auth", &auth], words].concat());
        assert!(done.status.success(), "{done:?}");
        String::from_utf8(done.stdout).expect("it is text")
    };
    run(&["import", file]);
    let lines = |text: &str| -> Vec<Value> {
        let lines = text.lines().skip(1);
        let mut lines: Vec<Value> = lines
            .map(|line| serde_json::from_str(line).expect("it is JSON"))
            .collect();
        // An ephemeral znode has no session here, and nothing brings versions and times back.
        lines.retain(|line| line["kind"] != "ephemeral" && line.get("path").is_some());
        for line in &mut lines {
            let line = line.as_object_mut().expect("a line is an object");
            line.retain(|name, _| {
                [
                    "path",
                    "text",
                    "base64",
                    "acl",
                    "kind",
                    "ttl_ms",
                    "children_made",
                ]
                .contains(&&**name)
            });
        }
        // Format 1 had another order, with parents before their children too.
        lines.sort_by_key(|line| line["path"].to_string());
        lines
    };
    let exported = run(&["export"]);
    let (then, now) = (lines(&text(name)), lines(&exported));
    assert!(20 < then.len());
    for (then, now) in then.iter().zip(&now) {
        assert_eq!(then, now);
    }
    assert_eq!(then.len(), now.len());
    exported
}

#[test]
fn at_level_6_an_import_fails_if_another_client_takes_a_used_number() {
    let (_ports, mut cluster) = RESTORED_0_1_1.prepare();
    RESTORED_0_1_1.start(&mut cluster, 0..3);
    wait_for_level(&cluster, 0, LEVEL);
    let server = &cluster.member(0).http;
    let run = |words: &[&str], input: &str| feed(server, words, input.as_bytes());
    run(&["multi", "create /q", "create -s /q/job-"], "");
    let export = run(&["export", "/q"], "").1;
    let export = export.replace("\"children_made\":1", "\"children_made\":30000");
    let import = |to| run(&["import", "-", "--unverified", "--to", to], &export);
    assert_eq!(import("/alone").0, Some(0));
    let next = run(&["create", "-s", "/alone/job-"], "").1;
    assert_eq!(next, "Created /alone/job-0000030000\n");

    let mut producer = Socket::open(server);
    producer.ask(json!({ "op": "connect" }));
    let (code, _, complaint) = thread::scope(|scope| {
        let importing = scope.spawn(|| import("/shared"));
        while !importing.is_finished() {
            producer.ask(
                json!({ "op": "create", "path": "/shared/new-", "mode": "persistent_sequential" }),
            );
        }
        importing.join().unwrap()
    });
    assert!(
        code == Some(1) && complaint.contains("used sequence numbers"),
        "{complaint}"
    );
}

#[test]
fn the_level_is_not_raised_while_the_tree_exceeds_a_default_budget() {
    let folder = temp_folder();
    let Some(small) = with_little_memory(folder.path()) else {
        return skip("a server cannot get a mount namespace of its own");
    };
    // A restored cluster of that time enforces no default budget.
    let (_ports, mut cluster) = RESTORED_0_1_1.prepare();
    RESTORED_0_1_1.start(&mut cluster, 0..2);
    cluster.set_binary(&small);
    RESTORED_0_1_1.start(&mut cluster, 2..3);
    let write = |line: &str, bytes| {
        let request = HttpRequest::new(&cluster.member(0).http, line);
        request.body(vec![0; bytes]).send().unwrap().code
    };
    let put = |number| write(&format!("PUT /api/v1/znodes/filler-{number}"), 1_000_000);
    assert!((0..18).all(|number| put(number) == 201));
    let raise = || {
        let done = otterkeeper(&["cluster", "raise-level", "--server", &cluster.servers()]);
        (
            done.status.success(),
            String::from_utf8(done.stderr).unwrap(),
        )
    };
    let (has_risen, why) = raise();
    assert!(
        !has_risen && why.contains("member 3") && why.contains("--memory-bytes"),
        "{why}"
    );

    for number in 0..9 {
        assert_eq!(
            write(&format!("DELETE /api/v1/znodes/filler-{number}"), 0),
            204
        );
    }
    wait_until("it rises", raise, |(has_risen, _)| *has_risen);
    let limit = || metric(&cluster.member(0).http, "tree_limit_bytes");
    wait_until("the budget holds", limit, |limit| *limit == Some(16 << 20));
    assert!((0..9).any(|number| put(number) == 507));
}

/// A program that starts the server as if in a container of 128 MiB.
fn with_little_memory(folder: &Path) -> Option<PathBuf> {
    let limit = "mount -t tmpfs none /sys/fs/cgroup && cd /sys/fs/cgroup && mkdir memory && \
                 echo 134217728 | tee memory.max > memory/memory.limit_in_bytes";
    let script = format!(
        "#!/bin/sh\nexec unshare --mount sh -c '({limit}) && exec \"$0\" \"$@\"' '{}' \"$@\"\n",
        binary().display()
    );
    let program = folder.join("otterkeeper");
    fs::write(&program, script).unwrap();
    fs::set_permissions(&program, Permissions::from_mode(0o755)).unwrap();
    let version = Command::new(&program).arg("--version").output().ok()?;
    version.status.success().then_some(program)
}
