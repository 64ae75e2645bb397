//! What commit 5701bd2 left behind still works: data directories, an export, recorded runs, scripts, and a program
//! that was written against it. `tests/released/README.md` says what each file is and how it was made.

use std::fs;
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use otterkeeper::files::Dir;
use otterkeeper::identity::DataDir;
use otterkeeper::snapshots::Snapshots;
use otterkeeper::wal::{SEGMENT_BYTES, Wal};
use otterkeeper_core::config::{Bug, Config};
use otterkeeper_core::id::{Index, NodeId, SessionId};
use otterkeeper_core::node::{Boot, Node, digest_id};
use otterkeeper_core::request::{Identity, Reply, Request};
use otterkeeper_core::scenario::{Lesson, Order, Progress, Record, holds, play, play_line, set_up};
use otterkeeper_core::sim::{Event, Invariant, Sim};
use otterkeeper_core::time::Time;
use otterkeeper_core::trace::{Step, Trace, replay};
use otterkeeper_core::wire::json::{decode_request, encode_reply};
use otterkeeper_core::wire::trace::{decode_trace, encode_trace};
use otterkeeper_tests::process::{Cluster, binary, eventually, otterkeeper, word};
use serde_json::{Value, json};
use tokio_tungstenite::tungstenite::stream::MaybeTlsStream;
use tokio_tungstenite::tungstenite::{self, Message, WebSocket};

#[path = "../web/core_hash.rs"]
mod core_hash;

/// The name of the core that recorded the runs: only with this one must digests agree.
const CORE: &str = "cde7dfecbe70";
/// The members whose directories were kept.
const MEMBERS: [u64; 3] = [1, 2, 4];
/// The identity of the client that read everything.
const ANN: &str = "ann:secret";

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("released")
}

fn text(name: &str) -> String {
    fs::read_to_string(folder().join(name)).expect("it was kept")
}

/// Copies of the data directories, which go with this value.
struct Copies(PathBuf);

impl Copies {
    fn new(name: &str) -> Self {
        let copies =
            std::env::temp_dir().join(format!("otterkeeper-{name}-{}", std::process::id()));
        fs::create_dir_all(&copies).expect("there is room");
        let unpack = Command::new("tar")
            .arg("-xzf")
            .arg(folder().join("members.tar.gz"))
            .current_dir(&copies)
            .status();
        assert!(unpack.is_ok_and(|status| status.success()), "tar unpacks");
        Self(copies)
    }

    fn of(&self, member: u64) -> PathBuf {
        self.0.join(member.to_string())
    }
}

impl Drop for Copies {
    fn drop(&mut self) {
        // What is left in the temporary directory is not worth failing for.
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// Asks everything that a client asked then, and compares the answers.
fn same_answers(mut ask: impl FnMut(&Value) -> Option<Value>) {
    let (text, mut asked) = (text("read.txt"), 0);
    for line in text.lines().skip(1) {
        let [op, path, then] = line.splitn(3, ' ').collect::<Vec<_>>()[..] else {
            panic!("{line}");
        };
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
    assert!(100 < asked, "only {asked} answers were compared");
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
    let copies = Copies::new("library");
    for member in MEMBERS {
        let data = DataDir::lock(&copies.of(member)).expect("nobody else uses it");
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
                    .expect("the log goes on behind it")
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
        let mut config = Config::new(NodeId(member), MEMBERS.map(NodeId).into());
        config.replica = identity.replica.number();
        let now = Time(1_800_000_000_000_000);
        let mut node = Node::boot(config, boot, [1; 32], now).expect("it is in order");
        node.step(now, [], &mut Vec::new());
        assert!(!node.view().is_halted());

        let ids = [("digest", digest_id(ANN)), ("ip", "127.0.0.1".into())];
        let ids = ids.map(|(scheme, id)| Identity {
            scheme: scheme.into(),
            id,
        });
        same_answers(|request| {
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

/// Three servers on the directories. The log says where the members are, so they must be there again.
struct Servers {
    servers: Vec<Child>,
    _copies: Copies,
}

fn http(member: u64) -> String {
    format!("127.0.0.1:{}", 28_080 + member)
}

fn zookeeper(member: u64) -> String {
    format!("127.0.0.1:{}", 28_180 + member)
}

impl Servers {
    fn start() -> Self {
        let addresses = MEMBERS
            .iter()
            .flat_map(|&member| [http(member), zookeeper(member)]);
        for address in addresses {
            // Another run of this test may have them.
            eventually(|| TcpListener::bind(&address).is_ok());
        }
        let copies = Copies::new("servers");
        let peers = [1, 2, 3].map(|member| format!("--peer={member}=ws://{}", http(member)));
        let start = |&member: &u64| {
            let mut server = Command::new(binary());
            server
                .args(["serve", "--id", &member.to_string(), "--data"])
                .arg(copies.of(member))
                .args(["--listen", &http(member), "--zk-listen", &zookeeper(member)])
                .stdin(Stdio::null())
                .stderr(Stdio::null());
            // The fourth was added later, and is told where the others are by its directory.
            match member {
                4 => server.arg("--join"),
                _ => server.args(&peers),
            };
            server.spawn().expect("the server starts")
        };
        let servers = Self {
            servers: MEMBERS.iter().map(start).collect(),
            _copies: copies,
        };
        for member in MEMBERS {
            eventually(|| word(&zookeeper(member), "isro") == "rw");
        }
        servers
    }
}

impl Drop for Servers {
    fn drop(&mut self) {
        for server in &mut self.servers {
            let _ = server.kill();
            let _ = server.wait();
        }
    }
}

/// The session of then on another connection.
struct Session(WebSocket<MaybeTlsStream<TcpStream>>);

impl Session {
    fn resume(member: u64) -> Self {
        let (socket, _) =
            tungstenite::connect(format!("ws://{}/ws", http(member))).expect("it is served");
        let mut session = Self(socket);
        let text = text("read.txt");
        let mut connect: Value = text
            .lines()
            .next()
            .and_then(|line| serde_json::from_str(line).ok())
            .expect("it is JSON");
        connect["op"] = "connect".into();
        let answer = session.ask(&connect);
        assert_eq!(
            answer["ok"]["session"], connect["session"],
            "it lives: {answer}"
        );
        let auth = json!({ "op": "auth", "scheme": "digest", "data": { "text": ANN } });
        assert_eq!(session.ask(&auth)["ok"]["type"], "authenticated");
        session
    }

    fn ask(&mut self, request: &Value) -> Value {
        let id = 7;
        let mut request = request.clone();
        request["id"] = id.into();
        self.0
            .send(Message::text(request.to_string()))
            .expect("it is open");
        loop {
            if let Message::Text(text) = self.0.read().expect("it stays open") {
                let answer: Value = serde_json::from_str(&text).expect("it is JSON");
                if answer["id"] == id {
                    return answer;
                }
            }
        }
    }
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn servers_go_on_where_the_released_ones_were_killed() {
    let _servers = Servers::start();
    for member in MEMBERS {
        let mut session = Session::resume(member);
        session.ask(&json!({ "op": "sync", "path": "/" }));
        same_answers(|request| Some(session.ask(request)));
    }
    let mut session = Session::resume(4);
    // Counters go on.
    let job = json!({ "op": "create", "path": "/queue/job-", "mode": "persistent_sequential" });
    assert_eq!(session.ask(&job)["ok"]["path"], "/queue/job-0000000013");
    // A change that was made is not made again.
    let change = json!({ "op": "set", "path": "/app", "data": { "text": "a newer version" }, "version": 0, "number": 2 });
    assert_eq!(session.ask(&change)["ok"]["stat"]["version"], 1);
    // The quota counts.
    let long =
        json!({ "op": "create", "path": "/app/more", "data": { "text": "x".repeat(1_000_000) } });
    assert!(session.ask(&long)["ok"].is_object());
    let long = json!({ "op": "set", "path": "/app", "data": { "text": "x".repeat(1_000_000) } });
    assert_eq!(session.ask(&long)["error"], "QUOTA_EXCEEDED");
    // The session ends, and its znodes with it.
    let root = json!({ "op": "children", "path": "/session" });
    assert_eq!(
        session.ask(&root)["ok"]["names"],
        json!(["one", "s-0000000001"])
    );
    assert_eq!(
        session.ask(&json!({ "op": "close" }))["ok"]["type"],
        "closed"
    );
    let names = otterkeeper(&["--server", &http(1), "--json", "ls", "/session"]);
    assert!(
        String::from_utf8_lossy(&names.stdout).contains(r#""names":[]"#),
        "{names:?}"
    );
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn an_export_is_imported() {
    let cluster = Cluster::start(1);
    let server = &*cluster.member(0).http;
    let file = folder().join("export.jsonl");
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
    let (then, now) = (lines(&text("export.jsonl")), lines(&run(&["export"])));
    assert!(20 < then.len());
    for (then, now) in then.iter().zip(&now) {
        assert_eq!(then, now);
    }
    assert_eq!(then.len(), now.len());
}

/// Whether the core is the one that recorded the runs.
fn is_same_core() -> bool {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    core_hash::core_hash(&root) == CORE
}

#[test]
fn traces_are_played_again() {
    for (name, calls, planted) in [
        ("node", 18, None),
        ("cluster", 806, None),
        ("planted", 839, Some(Bug::NoPreVote)),
    ] {
        let bytes = fs::read(folder().join(format!("{name}.trace"))).expect("it was kept");
        let trace = decode_trace(&bytes).expect("it is a trace");
        assert!(
            encode_trace(&trace) == bytes,
            "{name}: other bytes than 5701bd2 wrote"
        );
        let is_planted =
            |step: &Step| matches!(step, Step::Boot { planted: found, .. } if *found == planted);
        assert!(trace.steps.iter().any(is_planted), "{name}");
        if is_same_core() {
            replay(&trace, None).expect("it goes as it went");
        }
        // With another core it may go another way, but it goes.
        let without_digest = |step| match step {
            Step::Call {
                node, now, inputs, ..
            } => Step::Call {
                node,
                now,
                inputs,
                digest: None,
            },
            boot => boot,
        };
        let steps = trace.steps.into_iter().map(without_digest).collect();
        let replayed = replay(&Trace { steps }, None).expect("it can be played");
        assert_eq!(replayed.calls, calls, "{name}");
    }
}

#[test]
fn a_record_is_played_again() {
    let text = text("record.txt");
    let record = Record::parse(&text).expect("it is a record");
    assert_eq!(record.deeds.len(), 95);
    let (moments, digest) = text.split_once("digest").expect("it ends with one");
    let sim = play(moments).expect("it can be played");
    if is_same_core() {
        assert_eq!(digest.trim(), format!("{:016x}", sim.digest()));
    }
}

#[test]
fn scripts_are_understood() {
    let sim =
        play(&text("scenario.txt")).expect("each line is carried out, and each condition comes");
    assert!(sim.violations().is_empty());
}

/// Every name that a script can say: of a bug to plant, and of an invariant that may break.
#[test]
fn names_are_understood() {
    let text = text("names.txt");
    let names = |word: &str| -> Vec<Vec<&str>> {
        let rows = text.lines().map(|line| line.split(' ').collect::<Vec<_>>());
        rows.filter(|row| row[0] == word).collect()
    };
    let planted = names("planted");
    let mut bugs: Vec<Bug> = planted
        .iter()
        .map(|row| {
            set_up(&["nodes", "3", "planted", row[1]])
                .expect("it is a bug")
                .0
        })
        .filter_map(|config| config.planted)
        .collect();
    bugs.dedup();
    assert_eq!((planted.len(), bugs.len()), (69, 69));

    let broken = names("broken");
    assert_eq!(broken.len(), 25);
    for row in &broken {
        let invariant = Invariant::named(row[1]);
        assert!(invariant.is_some(), "{row:?}");
        assert_eq!(invariant, Invariant::named(row[2]), "{row:?}");
    }
    // Members that do everything wrong break most of them; a script says so with the name of then.
    let mut seen = Vec::new();
    for bug in [
        Bug::AckBeforeSync,
        Bug::ConfigurationAtCommit,
        Bug::FrozenDiskLeads,
        Bug::PersistentWatchesLost,
        Bug::ListsShownToAll,
        Bug::PageSkips,
        Bug::PreVotesCount,
        Bug::RepeatsRunAgain,
    ] {
        for seed in 1..=4 {
            let sim = troubled(bug, seed);
            for violation in sim.violations() {
                let row = broken
                    .iter()
                    .find(|row| Invariant::named(row[2]) == Some(violation.invariant))
                    .expect("it has its name of then");
                assert_eq!(holds(&sim, &["broken", row[1]]), Ok(true), "{row:?}");
                seen.push(violation.invariant);
            }
        }
    }
    seen.sort_unstable();
    seen.dedup();
    assert!(12 <= seen.len(), "only {seen:?} broke");
}

/// A cluster with a bug, to which much happens.
fn troubled(bug: Bug, seed: u64) -> Sim {
    let text = text("trouble.txt");
    let mut lines = text
        .lines()
        .map(|line| line.split_whitespace().collect::<Vec<_>>());
    let (mut config, _) =
        set_up(&lines.next().expect("it begins with `nodes`")).expect("it is a cluster");
    config.planted = Some(bug);
    let mut sim = Sim::new(config, seed);
    for line in lines {
        // What cannot be done in this run is left out.
        let _ = play_line(&mut sim, &line);
    }
    sim
}

#[test]
fn lessons_are_understood() {
    let lesson = Lesson::parse(&text("lesson.txt")).expect("it is a lesson");
    assert!(lesson.paused && !lesson.rule && lesson.look.as_deref() == Some("ring"));
    let mut sim: Option<Sim> = None;
    for (place, step) in lesson.steps.iter().enumerate() {
        let scene = &lesson.scenes[step.scene];
        if lesson.opens_scene(place) {
            let words: Vec<&str> = scene.nodes.split_whitespace().collect();
            let (config, seed) = set_up(&words).expect("it is a cluster");
            let begun = sim.insert(Sim::new(config, seed));
            scene
                .begin
                .iter()
                .for_each(|order| carry_out(begun, order, &mut Vec::new()));
        }
        let sim = sim.as_mut().expect("the first step opens a scene");
        let mut events = Vec::new();
        step.deeds
            .iter()
            .for_each(|order| carry_out(sim, order, &mut events));
        let checks = step.checks.iter().map(String::as_str);
        let mut progress = Progress::new(checks.clone()).expect("these are conditions");
        events.iter().for_each(|event| progress.observe(event));
        for (check, holds) in checks.zip(progress.each(sim)) {
            assert!(holds, "{}: {check}", step.name);
        }
    }
}

fn carry_out(sim: &mut Sim, order: &Order, events: &mut Vec<Event>) {
    let line = match order {
        Order::Run(span) => format!("run {}us", span.0),
        Order::Until(condition) => match condition.strip_prefix("seen ") {
            None => format!("until {condition}"),
            Some(_) => {
                let mut progress = Progress::new([condition.as_str()]).expect("it is a condition");
                while !progress.is_done(sim) {
                    assert!(sim.step_event(), "{condition}");
                    let new = sim.take_log();
                    new.iter().for_each(|event| progress.observe(event));
                    events.extend(new);
                }
                return;
            }
        },
        Order::Do(line) => line.clone(),
    };
    let words: Vec<&str> = line.split_whitespace().collect();
    play_line(sim, &words).unwrap_or_else(|miss| panic!("{line}: {}", miss.text()));
    events.extend(sim.take_log());
}

/// Copies the program to where it finds the packages as a registry would have them, and nothing else of the checkout.
fn outside_the_checkout(folder: &Path) -> PathBuf {
    const PACKAGES: [&str; 3] = ["otterkeeper-core", "otterkeeper-client", "otterkeeper"];
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let run = |program: &str, args: &[&str], at: &Path| {
        let done = Command::new(program).args(args).current_dir(at).output();
        let done = done.expect("it starts");
        let said = String::from_utf8_lossy(&done.stderr);
        assert!(done.status.success(), "{program} {args:?}: {said}");
    };
    let made = folder.join("packages");
    let mut package = vec!["package", "--no-verify", "--allow-dirty", "--offline"];
    let place = made.display().to_string();
    package.extend(["--target-dir", &place]);
    package.extend(PACKAGES.iter().flat_map(|name| ["-p", name]));
    run(env!("CARGO"), &package, &root);

    let program = made.join("program");
    let _ = fs::remove_dir_all(&program);
    let source = crate::released::folder()
        .join("program")
        .display()
        .to_string();
    run(
        "cp",
        &["-r", &source, &program.display().to_string()],
        &made,
    );
    let manifest = program.join("Cargo.toml");
    let mut text = fs::read_to_string(&manifest).expect("it was copied");
    for path in ["../../../native", "../../../core"] {
        text = text.replace(&format!("path = \"{path}\""), "version = \"0.1.0\"");
    }
    text += "\n[patch.crates-io]\n";
    for name in PACKAGES {
        let version = env!("CARGO_PKG_VERSION");
        let archive = format!("package/{name}-{version}.crate");
        // Packages have one date for all their files, by which cargo would take a change for none.
        run("tar", &["-xzmf", &archive], &made);
        text += &format!("{name} = {{ path = \"../{name}-{version}\" }}\n");
    }
    fs::write(manifest, text).expect("it can be written");
    // What the packages stand on is there in the versions that the workspace has.
    fs::copy(root.join("Cargo.lock"), program.join("Cargo.lock")).expect("it can be written");
    program
}

/// The program names all that was public, so that it compiles is most of what it proves.
#[test]
#[ignore = "compiles both packages anew, and needs a built server: cargo xtask test"]
fn a_program_compiles_and_runs() {
    let cluster = Cluster::start(1);
    let target = Path::new(env!("CARGO_TARGET_TMPDIR")).join("released");
    let program = outside_the_checkout(&target);
    for arg in [None, Some(&*cluster.member(0).http)] {
        let done = Command::new(env!("CARGO"))
            .args(["run", "--quiet", "--offline", "--manifest-path"])
            .arg(program.join("Cargo.toml"))
            .arg("--")
            .args(arg)
            .env("CARGO_TARGET_DIR", &target)
            .output()
            .expect("cargo runs");
        assert!(
            done.status.success(),
            "{}",
            String::from_utf8_lossy(&done.stderr)
        );
    }
}
