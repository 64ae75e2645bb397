//! Exit codes must reflect what happened. Each command is run with a closed output, a full one, a
//! refusal and a lost reply, and its code is compared with what has happened in the tree.

use core::sync::atomic::{AtomicBool, Ordering};
use std::fs::File;
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::thread;

use otterkeeper_tests::process::{
    Process, Request, binary, metric, skip_unless_linux, temp_folder, wait_until,
};

use super::commands::Line;

const UNKNOWN: i32 = 4;

/// A command, with `@` for a znode of its own, and a znode whose Stat changes if it succeeds.
#[derive(Clone, Copy, Debug)]
struct Change(&'static str, &'static str);

const CHANGES: [Change; 17] = [
    Change("create @/new", "@"),
    Change("create -s @/new-", "@"),
    Change("put @/new x", "@"),
    Change("set -s @/leaf x", "@/leaf"),
    Change("edit @/leaf", "@/leaf"),
    Change("delete @/leaf", "@"),
    Change("deleteall -b 1 @/tree", "@"),
    Change("delete -r @/tree", "@"),
    Change("multi --file SCRIPT", "@"),
    Change("acl set @/leaf world:anyone:r", "@/leaf"),
    Change("setAcl -R @/tree world:anyone:r", "@/tree"),
    Change("quota set -n 5 @", "/zookeeper/quota@/zookeeper_limits"),
    Change("import --to @/new EXPORT", "@"),
    Change("queue put @/queue x", "@/queue/entries"),
    Change("queue retry @/queue", "@/queue/entries"),
    Change("queue take @/queue", "@/queue/entries"),
    Change("settings set @/tree b=x", "@/tree/b"),
];

const LISTINGS: [&str; 21] = [
    "get @/leaf",
    "ls @",
    "ls -R @",
    "ls -l @",
    "tree @",
    "stat @",
    "count @",
    "explain @/leaf",
    "getAcl @",
    "acl get @",
    "queue list @/queue",
    "queue list --count @/queue",
    "queue peek @/queue",
    "leader @/party",
    "leader --follow @/party",
    "group list @/party",
    "group list --follow @/party",
    "service list @/party",
    "service watch @/party",
    "settings get @/tree",
    "settings watch @/tree",
];

#[derive(Clone, Copy, PartialEq, Debug)]
enum Trouble {
    ClosedOutput,
    FullOutput,
    Refusal,
}

const TROUBLES: [Trouble; 3] = [Trouble::ClosedOutput, Trouble::FullOutput, Trouble::Refusal];

struct Table {
    line: Line,
    folder: tempfile::TempDir,
    rows: usize,
}

impl Table {
    fn new() -> Self {
        let (line, folder) = (Line::new(), temp_folder());
        line.run(&["create", "/source", "x"]);
        let export = line.run(&["export", "/source"]);
        std::fs::write(folder.path().join("export"), export).unwrap();
        let rows = 0;
        Self { line, folder, rows }
    }

    /// Creates the znodes of a row, and returns their root.
    fn prepare(&mut self) -> String {
        self.rows += 1;
        let root = format!("/row{}", self.rows);
        let znodes = ",/leaf old,/tree,/tree/a,/tree/a/b,/party,/party/a__party__ ann,\
            /party/a__lock__0000000000 ann,\
            /queue,/queue/entries,/queue/entries/entry-100-0000000007 job,/queue/taken,\
            /queue/failed,/queue/failed/entries,/queue/failed/entries/entry-100-0000000000 job";
        let create = |znode| format!("create {root}{znode}\n");
        let script: String = znodes.split(',').map(create).collect();
        assert_eq!(self.line.feed(&["multi"], script.as_bytes()).0, Some(0));
        root
    }

    fn command(&self, words: &str, root: &str, server: &str) -> Command {
        let script = format!("script{}", self.rows);
        std::fs::write(
            self.folder.path().join(&script),
            format!("create {root}/new"),
        )
        .unwrap();
        let words = words.replace('@', root).replace("SCRIPT", &script);
        let mut command = Command::new(binary());
        command
            .args(words.replace("EXPORT", "export").split(' '))
            .env("OTTERKEEPER_SERVER", server)
            .env("VISUAL", "perl -pi -e s/old/new/")
            .current_dir(&self.folder)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        command
    }

    /// Returns the exit code, and whether the Stat of `witness` has changed.
    fn run(&mut self, words: &str, witness: &str, trouble: Trouble) -> (i32, bool) {
        let root = self.prepare();
        let mut command = self.command(words, &root, self.line.server());
        match trouble {
            Trouble::FullOutput => command.stdout(File::create("/dev/full").unwrap()),
            _ => command.stdout(io::pipe().unwrap().1),
        };
        if trouble == Trouble::Refusal {
            // Without credentials, the tree can neither be read nor changed.
            self.line
                .run(&["setAcl", "-R", &root, "auth::cdrwa", "--auth=digest:ann:a"]);
        }
        let look = looker(self.line.server(), witness, &root);
        let before = look();
        let code = Process::spawn(&mut command).ends().code();
        (code.expect("no signal has ended it"), look() != before)
    }
}

/// Reads a Stat as its owner.
fn looker(server: &str, witness: &str, root: &str) -> impl Fn() -> String + Send + use<> {
    let line = format!("GET /api/v1/znodes{}", witness.replace('@', root));
    let server = server.to_owned();
    move || {
        let request = Request::new(&server, &line);
        let request = request.headers(["Authorization: Basic YW5uOmE="]);
        let reply = request.send().expect("it answers");
        let json: serde_json::Value = serde_json::from_str(&reply.body).expect("it is JSON");
        // The zxid of the reply changes all the time.
        format!("{} {}", json["stat"], json["error"])
    }
}

#[test]
fn a_change_exits_with_0_only_if_it_is_made_and_with_1_only_if_it_is_not() {
    if skip_unless_linux("/dev/full") {
        return;
    }
    let mut table = Table::new();
    for Change(words, witness) in CHANGES {
        for (trouble, format) in TROUBLES
            .into_iter()
            .flat_map(|one| [(one, ""), (one, " --json")])
        {
            let seen = table.run(&format!("{words}{format}"), witness, trouble);
            let is_right = match trouble {
                Trouble::Refusal => seen == (1, false),
                // It must not delete an entry that it could not print.
                _ if words.starts_with("queue take") => seen == (1, false),
                Trouble::ClosedOutput => seen == (0, true),
                // Without --json, some commands print nothing.
                Trouble::FullOutput => {
                    seen == (UNKNOWN, true) || format.is_empty() && seen == (0, true)
                }
            };
            assert!(is_right, "{words}{format} with {trouble:?}: {seen:?}");
        }
    }
}

#[test]
fn only_a_listing_may_lose_its_reader() {
    if skip_unless_linux("/dev/full") {
        return;
    }
    let mut table = Table::new();
    let others = [("diff @/tree @/queue", [1; 3]), ("export @", [1; 3])];
    for (words, codes) in LISTINGS
        .map(|words| (words, [0, 1, 1]))
        .into_iter()
        .chain(others)
    {
        for (trouble, code) in TROUBLES.into_iter().zip(codes) {
            for format in ["", " --json"] {
                let seen = table.run(&format!("{words}{format}"), "@", trouble);
                assert_eq!(seen, (code, false), "{words}{format} with {trouble:?}");
            }
        }
    }
}

/// A link that fails as soon as `look` shows a change, before its reply, and until it is repaired.
struct Link {
    address: String,
    has_failed: Arc<AtomicBool>,
    is_mended: Arc<AtomicBool>,
}

impl Link {
    fn open(server: &str, look: impl Fn() -> String + Send + Sync + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let link = Self {
            address: listener.local_addr().unwrap().to_string(),
            has_failed: Arc::default(),
            is_mended: Arc::default(),
        };
        let (has_failed, is_mended) = (Arc::clone(&link.has_failed), Arc::clone(&link.is_mended));
        let (server, before) = (server.to_owned(), look());
        let is_down = Arc::new(move || {
            !is_mended.load(Ordering::SeqCst) && {
                has_failed.fetch_or(look() != before, Ordering::SeqCst);
                has_failed.load(Ordering::SeqCst)
            }
        });
        thread::spawn(move || {
            for mut client in listener.incoming().flatten().filter(|_| !is_down()) {
                let mut server = TcpStream::connect(&server).unwrap();
                let mut up = (client.try_clone().unwrap(), server.try_clone().unwrap());
                thread::spawn(move || io::copy(&mut up.0, &mut up.1));
                let is_down = Arc::clone(&is_down);
                thread::spawn(move || {
                    let mut bytes = [0; 4096];
                    while let Ok(count @ 1..) = server.read(&mut bytes)
                        && !is_down()
                        && client.write_all(&bytes[..count]).is_ok()
                    {}
                    let _ = (
                        client.shutdown(Shutdown::Both),
                        server.shutdown(Shutdown::Both),
                    );
                });
            }
        });
        link
    }
}

#[test]
fn a_lost_reply_is_no_refusal() {
    let mut table = Table::new();
    let mut running = Vec::new();
    for Change(words, witness) in CHANGES {
        let (root, server) = (table.prepare(), table.line.server());
        let link = Link::open(server, looker(server, witness, &root));
        let mut command = table.command(words, &root, &link.address);
        let process = Process::spawn(command.arg("--session-timeout=6s"));
        wait_until(words, || link.has_failed.load(Ordering::SeqCst), |has| *has);
        running.push((words, link, process));
    }
    let sessions = || metric(table.line.server(), "sessions");
    wait_until("all sessions expire", sessions, |count| *count == Some(0));
    let mut codes = Vec::new();
    for (words, link, process) in &mut running {
        link.is_mended.store(true, Ordering::SeqCst);
        codes.push((*words, process.ends().code()));
    }
    // The settings recipe learns the outcome from its marker, in the next session.
    let finds_out = |words: &str| words.starts_with("settings");
    let expected = |Change(words, _)| (words, Some(if finds_out(words) { 0 } else { UNKNOWN }));
    assert_eq!(codes, CHANGES.map(expected));
}

#[test]
fn an_operators_lost_reply_differs_from_an_unreachable_server() {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = silent.local_addr().unwrap().to_string();
    let end = |code| {
        let mut command = Command::new(binary());
        command.args(["cluster", "end-session", "7", "--server", &address]);
        assert_eq!(command.output().unwrap().status.code(), Some(code));
    };
    let hanging_up = thread::spawn(move || silent.accept()?.0.read(&mut [0; 100]));
    end(UNKNOWN);
    hanging_up.join().unwrap().unwrap();
    end(3);
}
