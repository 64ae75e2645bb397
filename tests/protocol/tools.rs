//! Commands that show, compare and watch more than one znode, and those that help to type.

use std::fs;
use std::io::BufRead;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, Command, Stdio};

use otterkeeper_tests::process::{binary, eventually};
use serde_json::Value;

use super::verbs::Line;

/// A directory that goes with this value.
struct Scratch(std::path::PathBuf);

impl Scratch {
    fn new(name: &str) -> Self {
        let name = format!("otterkeeper-{name}-{}", std::process::id());
        let path = std::env::temp_dir().join(name);
        fs::create_dir_all(&path).expect("a directory");
        Self(path)
    }

    fn path(&self, name: &str) -> String {
        let path = self.0.join(name);
        path.to_str().expect("its name is text").to_owned()
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn subtrees_are_drawn_and_compared() {
    let line = Line::new();
    let run = |args: &[&str]| line.run(args);
    run(&["create", "-p", "/a/deep/er", "otter"]);
    run(&["create", "/a/flat", "one\ntwo\n"]);
    assert_eq!(
        run(&["tree", "/a/"]),
        "/a  0 B\n\u{251C}\u{2500}\u{2500} deep  0 B\n\u{2502}   \u{2514}\u{2500}\u{2500} er  5 B\n\
         \u{2514}\u{2500}\u{2500} flat  8 B\n4 znodes, 13 bytes of data\n"
    );
    assert_eq!(run(&["tree", "-L", "1", "/a"]).lines().count(), 4);
    let long = run(&["ls", "-l", "/a"]);
    assert!(long.contains("8 B  version 0"), "{long}");
    assert_eq!(run(&["ls", "/a/"]), "deep\nflat\n");

    let scratch = Scratch::new("compared");
    let file = scratch.path("a.jsonl");
    run(&["export", "-o", &file, "/a"]);
    run(&["import", "--to", "/b", &file]);
    assert_eq!(run(&["diff", "/a", "/b"]), "");
    run(&["set", "/b/flat", "one\nthree\n"]);
    run(&["deleteall", "/b/deep"]);
    let relative = |args: &[&str]| {
        let output = Command::new(binary())
            .args(args)
            .args(["--server", line.server()])
            .current_dir(&scratch.0)
            .output()
            .expect("it starts");
        (
            output.status.code(),
            String::from_utf8(output.stdout).expect("text"),
        )
    };
    let (code, said) = relative(&["diff", "/a", "/b"]);
    assert_eq!(code, Some(1));
    assert_eq!(
        said,
        "only in /a: /a/deep\nonly in /a: /a/deep/er\n--- /a/flat\n+++ /b/flat\n@@ -1,2 +1,2 @@\n one\n-two\n+three\n"
    );
    assert_eq!(
        relative(&["diff", "/a", "a.jsonl"]),
        (Some(0), String::new())
    );
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn an_editor_changes_what_it_has_seen() {
    let line = Line::new();
    line.run(&["create", "/e", "otter"]);
    let scratch = Scratch::new("editor");
    let edit = |script: &str| {
        let program = scratch.path("editor");
        fs::write(&program, format!("#!/bin/sh\n{script}\n")).expect("a program");
        fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).expect("it is ours");
        let output = Command::new(binary())
            .args(["edit", "--server", line.server(), "/e"])
            .env("EDITOR", format!("{program} --wait"))
            .env("TMPDIR", &scratch.0)
            .output()
            .expect("it starts");
        let complaint = String::from_utf8(output.stderr).expect("text");
        (output.status.code(), complaint)
    };
    // Editors end the last line.
    assert_eq!(edit("echo 'sea otter' > \"$2\"").0, Some(0));
    assert_eq!(line.run(&["get", "/e"]), "sea otter\n");
    let (code, complaint) = edit("echo >> \"$2\"");
    assert!(
        code == Some(0) && complaint.contains("not changed"),
        "{complaint}"
    );
    assert_eq!(edit("exit 3").0, Some(1));
    let other = format!(
        "{} set /e seal --server {}; echo walrus > \"$2\"",
        binary().display(),
        line.server()
    );
    let (code, complaint) = edit(&other);
    assert!(
        code == Some(1) && complaint.contains("another client"),
        "{complaint}"
    );
    assert_eq!(line.run(&["get", "/e"]), "seal\n");
    let file = complaint.trim().rsplit(' ').next().expect("a file");
    assert_eq!(fs::read_to_string(file).expect("it is kept"), "walrus\n");
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn a_change_runs_a_command() {
    let line = Line::new();
    line.run(&["create", "/w", "first"]);
    let scratch = Scratch::new("watched");
    let seen = scratch.path("seen");
    let script = format!("echo \"$OTTERKEEPER_EVENT $OTTERKEEPER_PATH $(cat)\" >> {seen}; exit 1");
    let mut watch = Command::new(binary());
    watch.args(["watch", "-n", "2", "--server", line.server(), "/w"]);
    watch
        .args(["--", "sh", "-c", &script])
        .stderr(Stdio::null());
    let mut watch = watch.spawn().expect("it starts");
    let text = || fs::read_to_string(&seen).unwrap_or_default();
    let mut number = 0;
    // The watch may not be registered at the first change.
    eventually(|| {
        number += 1;
        line.run(&["set", "/w", &number.to_string()]);
        !text().is_empty()
    });
    eventually(|| {
        line.run(&["set", "/w", "last"]);
        watch.try_wait().expect("it is a child").is_some()
    });
    let text = text();
    let mut lines = text.lines();
    assert!(
        lines.all(|line| line.starts_with("NodeDataChanged /w ")),
        "{text}"
    );
    assert_eq!(text.lines().count(), 2, "{text}");
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn shells_complete_what_the_cluster_has() {
    let line = Line::new();
    line.run(&["create", "-p", "/app/limits"]);
    line.run(&["create", "/apple"]);
    line.run(&["queue", "put", "jobs", "x"]);
    let complete = |words: &[&str]| {
        let output = Command::new(binary())
            .args(["--", "otterkeeper"])
            .args(words)
            .env("OTTERKEEPER_COMPLETE", "bash")
            .env("_CLAP_COMPLETE_INDEX", words.len().to_string())
            .env("_CLAP_IFS", "\n")
            .env("OTTERKEEPER_SERVER", line.server())
            .output()
            .expect("it starts");
        String::from_utf8(output.stdout).expect("text")
    };
    assert_eq!(complete(&["get", "/app"]), "/app\n/apple");
    assert_eq!(complete(&["get", "/app/"]), "/app/limits");
    assert_eq!(complete(&["queue", "peek", "j"]), "jobs");
    assert!(complete(&["tre"]).contains("tree"));
    for shell in ["bash", "zsh", "fish"] {
        let script = line.run_plainly(&["completions", shell]);
        assert!(script.contains("OTTERKEEPER_COMPLETE"), "{shell}: {script}");
    }
    let scratch = Scratch::new("man");
    line.run_plainly(&["man", &scratch.path("man1")]);
    let page = fs::read_to_string(scratch.path("man1/otterkeeper-get.1")).expect("a page");
    assert!(page.contains("Print the data of a znode"), "{page}");
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn small_things_of_every_day() {
    let line = Line::new();
    let run = |args: &[&str]| line.run(args);
    run(&["create", "/a", "otter"]);
    let json = |args: &[&str]| -> Value {
        let said = line.says(&[args, &["-o", "json"]].concat()).1;
        serde_json::from_str(&said).unwrap_or_else(|_| panic!("{args:?}: {said}"))
    };
    let got = json(&["get", "/a"]);
    assert_eq!(
        (&got["data"]["text"], &got["data"]["base64"]),
        (&"otter".into(), &"b3R0ZXI=".into())
    );
    assert_eq!(json(&["get", "/none"])["error"], "NO_NODE");

    let tried = run(&["multi", "--dry-run", "create /b", "set /a x"]);
    assert_eq!(tried, "all 2 changes would be made\n");
    assert_eq!(run(&["get", "/a"]), "otter\n");
    line.fails(&["get", "/b"], 1);
    line.fails(&["multi", "--dry-run", "delete /none"], 1);

    run(&["quota", "set", "-n", "5", "/a"]);
    assert!(run(&["quota", "get", "/a"]).contains("soft limit 5"));
    run(&["quota", "delete", "/a"]);
    assert!(run(&["cluster", "config"]).contains("version="));
    assert!(line.run(&["doctor"]).contains("there is one voter"));

    let scratch = Scratch::new("value");
    let file = scratch.path("key");
    fs::write(&file, b"\xFF\x00").expect("a file");
    run(&[
        "settings",
        "set",
        "mail",
        "limit=20",
        "--file",
        &format!("key={file}"),
    ]);
    let settings = run(&["settings", "get", "mail"]);
    assert!(
        settings.contains("key=(2 bytes that are no text)\nlimit=20"),
        "{settings}"
    );
    assert_eq!(run(&["settings", "list"]), "mail\n");
    assert_eq!(run(&["service", "list"]), "");
    let full = line.fails(&["delete", "/config"], 1);
    assert!(full.contains("`deleteall /config`"), "{full}");

    // The shell has the recipes too, and a command fails in JSON as it succeeds.
    let (code, said, _) = line.feed(&["shell"], b"queue put jobs x\nqueue peek jobs\n");
    assert!(code == Some(0) && said.ends_with("\nx\n"), "{said}");
    let refused = line.says(&["cluster", "remove", "7", "--json"]).1;
    assert!(refused.starts_with("{\"error\":\"REFUSED\""), "{refused}");
    assert_eq!(
        run(&["cluster", "transfer", "1"]),
        "member 1 leads already\n"
    );

    // The session of a command has no ephemeral znodes, so it shows those of others.
    let mut keeper = Command::new(binary());
    keeper.args(["create", "-e", "--server", line.server(), "/here"]);
    let keeper = keeper.stdout(Stdio::null()).stderr(Stdio::null());
    let mut keeper = keeper.spawn().expect("it starts");
    eventually(|| run(&["getEphemerals"]).starts_with("/here 0x"));
    let reply: Value = serde_json::from_str(&run(&["getEphemerals", "--json"])).expect("a line");
    assert_eq!(reply["ok"]["paths"][0], "/here");
    keeper.kill().expect("it is a child");
    keeper.wait().expect("it is a child");
}

/// Starts a command, whose output is piped.
fn start(line: &Line, args: &[&str]) -> Child {
    let mut command = Command::new(binary());
    command.args(["--server", line.server()]).args(args);
    let command = command.stdout(Stdio::piped()).stderr(Stdio::piped());
    command.spawn().expect("it starts")
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn a_waiting_command_says_for_what() {
    let line = Line::new();
    let mut holder = start(&line, &["lock", "x", "--", "sleep", "60"]);
    eventually(|| line.says(&["ls", "/locks/x"]).1.lines().count() == 1);
    let waits = start(&line, &["lock", "x", "--wait", "2", "--", "true"]);
    let waits = waits.wait_with_output().expect("it ends");
    let complaint = String::from_utf8(waits.stderr).expect("text");
    let who = format!("-{}; Ctrl-C ends", holder.id());
    assert_eq!(waits.status.code(), Some(125), "{complaint}");
    assert!(
        complaint.contains("waiting for /locks/x, held by "),
        "{complaint}"
    );
    assert!(complaint.contains(&who), "{complaint}");
    holder.kill().expect("it is a child");
    holder.wait().expect("it is a child");
}

/// A shell ends a loop around a command only if Ctrl-C has ended the command.
#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn interruptions_are_passed_on() {
    let line = Line::new();
    for (args, signal, expected) in [
        (&["watch", "/"][..], libc::SIGINT, Some(libc::SIGINT)),
        (&["watch", "/"], libc::SIGTERM, None),
        (
            &["queue", "take", "none"],
            libc::SIGTERM,
            Some(libc::SIGTERM),
        ),
    ] {
        let mut command = start(&line, args);
        if args[0] == "watch" {
            // The first line says that it watches, and so that it listens for signals.
            let stderr = command.stderr.take().expect("it is piped");
            let mut lines = std::io::BufReader::new(stderr).lines();
            assert!(lines.next().is_some_and(|line| line.is_ok()), "{args:?}");
        }
        let id = i32::try_from(command.id()).expect("a process id");
        // SAFETY: the process is a child of this one, and was not waited for.
        unsafe { libc::kill(id, signal) };
        let status = command.wait().expect("it is a child");
        assert_eq!(status.signal(), expected, "{args:?}");
    }
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn a_measurement_says_what_it_leaves() {
    let line = Line::new();
    let zk = line.zk();
    let bench = [
        "bench",
        "--zk",
        zk,
        "--keys",
        "10",
        "--seconds",
        "0.1",
        "--warm-up",
        "0.1",
    ];
    let output = Command::new(binary())
        .args(bench)
        .output()
        .expect("it starts");
    let complaint = String::from_utf8(output.stderr).expect("text");
    assert!(
        complaint.contains("10 znodes stay below /bench"),
        "{complaint}"
    );
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn a_measurement_reads_values_of_its_own_size() {
    let line = Line::new();
    for bytes in [10, 300] {
        let output = Command::new(binary())
            .args(["bench", "--zk", line.zk(), "--keys=3", "--reads=100"])
            .args(["--seconds=0.05", "--warm-up=0"])
            .arg(format!("--value-bytes={bytes}"))
            .output()
            .expect("it starts");
        assert!(output.status.success(), "{output:?}");
        let names = line.run(&["ls", "/bench"]);
        assert_eq!(names.lines().count(), 3, "{names}");
        for name in names.lines() {
            let stat = line.run(&["stat", &format!("/bench/{name}")]);
            assert!(stat.contains(&format!("dataLength = {bytes}\n")), "{stat}");
        }
    }
}

#[test]
#[ignore = "needs a built server: cargo xtask test"]
fn a_cluster_to_try_says_how_to_reach_it() {
    let ports = otterkeeper_tests::process::free_ports(2);
    let address = |port: u16| format!("127.0.0.1:{port}");
    let (http, zk) = (address(ports[0]), address(ports[1]));
    let mut dev = Command::new(binary());
    dev.args(["dev", "--nodes", "1", "--http", &http, "--zk", &zk]);
    let dev = dev.stdout(Stdio::piped()).stderr(Stdio::null()).spawn();
    let mut dev = dev.expect("it starts");
    let output = dev.stdout.take().expect("it is piped");
    let wanted = format!("export OTTERKEEPER_SERVER={http}");
    let lines = std::io::BufReader::new(output)
        .lines()
        .map_while(Result::ok);
    let found = lines.take(10).any(|line| line.contains(&wanted));
    // SAFETY: the process is a child of this one, and was not waited for.
    unsafe {
        libc::kill(
            i32::try_from(dev.id()).expect("a process id"),
            libc::SIGTERM,
        )
    };
    dev.wait().expect("it is a child");
    assert!(found, "it names {http}");
}
