//! Commands that show, compare and watch more than one znode, and those that help to type.

use std::fs;
use std::io::BufRead;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, Stdio};

use otterkeeper_tests::process::{
    Process, Signal, binary, free_address, metric, otterkeeper, temp_folder, wait_until,
};
use serde_json::Value;
use tempfile::TempDir;

use super::commands::Line;

/// The path of a file in a folder, as a command-line argument.
fn file_in(folder: &TempDir, name: &str) -> String {
    folder.path().join(name).display().to_string()
}

#[test]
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

    let scratch = temp_folder();
    let file = file_in(&scratch, "a.jsonl");
    run(&["export", "-o", &file, "/a"]);
    run(&["import", "--to", "/b", &file]);
    assert_eq!(run(&["diff", "/a", "/b"]), "");
    run(&["set", "/b/flat", "one\nthree\n"]);
    run(&["deleteall", "/b/deep"]);
    let relative = |args: &[&str]| {
        let output = Command::new(binary())
            .args(args)
            .args(["--server", line.server()])
            .current_dir(scratch.path())
            .output()
            .expect("it starts");
        (
            output.status.code(),
            String::from_utf8(output.stdout).expect("text"),
        )
    };
    let (code, printed) = relative(&["diff", "/a", "/b"]);
    assert_eq!(code, Some(1));
    assert_eq!(
        printed,
        "only in /a: /a/deep\nonly in /a: /a/deep/er\n--- /a/flat\n+++ /b/flat\n@@ -1,2 +1,2 @@\n one\n-two\n+three\n"
    );
    assert_eq!(
        relative(&["diff", "/a", "a.jsonl"]),
        (Some(0), String::new())
    );
}

#[test]
fn an_editor_changes_what_it_has_seen() {
    let line = Line::new();
    line.run(&["create", "/e", "otter"]);
    let scratch = temp_folder();
    let edit = |script: &str| {
        let program = file_in(&scratch, "editor");
        fs::write(&program, format!("#!/bin/sh\n{script}\n")).expect("a program");
        fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).expect("it is ours");
        let output = Command::new(binary())
            .args(["edit", "--server", line.server(), "/e"])
            .env("EDITOR", format!("{program} --wait"))
            .env("TMPDIR", scratch.path())
            .output()
            .expect("it starts");
        let complaint = String::from_utf8(output.stderr).expect("text");
        (output.status.code(), complaint)
    };
    // Editors add a final newline.
    assert_eq!(edit("echo 'sea otter' > \"$2\"").0, Some(0));
    assert_eq!(line.run(&["get", "/e"]), "sea otter\n");
    let (code, complaint) = edit("echo >> \"$2\"");
    assert!(
        code == Some(0) && complaint.contains("not changed"),
        "{complaint}"
    );
    assert_eq!(edit("exit 3").0, Some(1));
    let other = format!(
        "'{}' set /e seal --server {}; echo walrus > \"$2\"",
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

    // The new znode has the same version.
    let tool = format!("'{}'", binary().display());
    let server = format!("--server {}", line.server());
    let recreate = format!("{tool} delete /e {server}; {tool} create /e new {server}");
    assert_eq!(edit(&recreate).0, Some(0));
    assert_eq!(edit(&format!("{recreate}; echo old > \"$2\"")).0, Some(1));
    assert_eq!(line.run(&["get", "/e"]), "new\n");
}

#[test]
fn a_change_runs_a_command() {
    let line = Line::new();
    line.run(&["create", "/w", "first"]);
    let scratch = temp_folder();
    let seen = file_in(&scratch, "seen");
    let script = format!("echo \"$OTTERKEEPER_EVENT $OTTERKEEPER_PATH $(cat)\" >> {seen}; exit 1");
    let mut watch = Command::new(binary());
    watch.args(["watch", "-n", "2", "--server", line.server(), "/w"]);
    watch
        .args(["--", "sh", "-c", &script])
        .stderr(Stdio::null());
    let mut watch = Process::spawn(&mut watch);
    let text = || fs::read_to_string(&seen).unwrap_or_default();
    let mut number = 0;
    // The watch may not be registered at the first change.
    let change = || {
        number += 1;
        line.run(&["set", "/w", &number.to_string()]);
        (watch.try_wait().expect("it is a child"), text())
    };
    wait_until("the watch exits", change, |(status, _)| status.is_some());
    let text = text();
    let mut lines = text.lines();
    assert!(
        lines.all(|line| line.starts_with("NodeDataChanged /w ")),
        "{text}"
    );
    assert_eq!(text.lines().count(), 2, "{text}");
}

#[test]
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
    // Completion gives up silently when the server is slow.
    let from_cluster = |words: &[&str]| {
        wait_until(
            "something is completed",
            || complete(words),
            |text| !text.is_empty(),
        )
    };
    assert_eq!(from_cluster(&["get", "/app"]), "/app\n/apple");
    assert_eq!(from_cluster(&["get", "/app/"]), "/app/limits");
    assert_eq!(from_cluster(&["queue", "peek", "j"]), "jobs");
    assert!(complete(&["tre"]).contains("tree"));
    for shell in ["bash", "zsh", "fish"] {
        let script = line.run_plainly(&["completions", shell]);
        assert!(script.contains("OTTERKEEPER_COMPLETE"), "{shell}: {script}");
    }
    let scratch = temp_folder();
    line.run_plainly(&["man", &file_in(&scratch, "man1")]);
    let page = fs::read_to_string(file_in(&scratch, "man1/otterkeeper-get.1")).expect("a page");
    assert!(page.contains("Print the data of a znode"), "{page}");
}

#[test]
fn small_things_of_every_day() {
    let line = Line::new();
    let run = |args: &[&str]| line.run(args);
    run(&["create", "/a", "otter"]);
    let json = |args: &[&str]| -> Value {
        let output = line.says(&[args, &["-o", "json"]].concat()).1;
        serde_json::from_str(&output).unwrap_or_else(|_| panic!("{args:?}: {output}"))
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
    assert!(line.run(&["doctor"]).contains("there is only one voter"));

    let scratch = temp_folder();
    let file = file_in(&scratch, "key");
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
        settings.contains("key=(2 bytes of binary data)\nlimit=20"),
        "{settings}"
    );
    assert_eq!(run(&["settings", "list"]), "mail\n");
    assert_eq!(run(&["service", "list"]), "");
    let full = line.fails(&["delete", "/config"], 1);
    assert!(full.contains("`deleteall /config`"), "{full}");

    // The shell supports the recipes too, and with --json a failure is also printed as JSON.
    let (code, output, _) = line.feed(&["shell"], b"queue put jobs x\nqueue peek jobs\n");
    assert!(code == Some(0) && output.ends_with("\nx\n"), "{output}");
    let refused = line.says(&["cluster", "remove", "7", "--json"]).1;
    assert!(refused.starts_with("{\"error\":\"REFUSED\""), "{refused}");
    assert_eq!(
        run(&["cluster", "transfer", "1"]),
        "member 1 is already the leader\n"
    );

    // The session of a command has no ephemeral znodes, so it shows those of others.
    let _keeper = start(&line, &["create", "-e", "/here"]);
    wait_until(
        "the ephemeral znode is listed",
        || run(&["getEphemerals"]),
        |list| list.starts_with("/here 0x"),
    );
    let reply: Value = serde_json::from_str(&run(&["getEphemerals", "--json"])).expect("a line");
    assert_eq!(reply["ok"]["paths"][0], "/here");
}

/// Starts a command, whose output is piped.
fn start(line: &Line, args: &[&str]) -> Process {
    let mut command = Command::new(binary());
    command.args(["--server", line.server()]).args(args);
    let command = command.stdout(Stdio::piped()).stderr(Stdio::piped());
    Process::spawn(command)
}

#[test]
fn a_waiting_command_says_for_what() {
    let line = Line::new();
    let holder = start(&line, &["lock", "x", "--", "sleep", "60"]);
    wait_until(
        "the lock is held",
        || line.says(&["ls", "/locks/x"]),
        |(_, output, _)| output.lines().count() == 1,
    );
    let wait = [
        "lock",
        "--server",
        line.server(),
        "x",
        "--wait",
        "3",
        "--",
        "true",
    ];
    let waits = otterkeeper(&wait);
    let complaint = String::from_utf8(waits.stderr).expect("text");
    let who = format!("-{}; press Ctrl-C to cancel", holder.id());
    assert_eq!(waits.status.code(), Some(125), "{complaint}");
    assert!(
        complaint.contains("waiting for /locks/x, held by "),
        "{complaint}"
    );
    assert!(complaint.contains(&who), "{complaint}");
}

/// A shell ends a loop around a command only if Ctrl-C has ended the command.
#[test]
fn interruptions_are_passed_on() {
    let line = Line::new();
    for (args, signal, expected) in [
        (&["watch", "/"][..], Signal::INT, Some(Signal::INT)),
        (&["watch", "/"], Signal::TERM, None),
        (&["queue", "take", "none"], Signal::TERM, Some(Signal::TERM)),
    ] {
        let watches = || metric(line.server(), "watches");
        wait_until("earlier watches are gone", watches, |count| {
            *count == Some(0)
        });
        let mut command = start(&line, args);
        if args[0] == "watch" {
            // The first line says that it watches, and so that it listens for signals.
            let stderr = command.stderr.take().expect("it is piped");
            let mut lines = std::io::BufReader::new(stderr).lines();
            assert!(lines.next().is_some_and(|line| line.is_ok()), "{args:?}");
        } else {
            wait_until("the command watches", watches, |count| *count > Some(0));
        }
        let status = command.end_with(signal);
        assert_eq!(status.signal(), expected.map(Signal::as_raw), "{args:?}");
    }
}

#[test]
fn a_cluster_to_try_says_how_to_reach_it() {
    let (http, zk) = (free_address(), free_address());
    let mut dev = Command::new(binary());
    dev.args(["dev", "--nodes", "1", "--http", &http, "--zk", &zk]);
    let mut dev = Process::logged("dev", &mut dev);
    let wanted = format!("export OTTERKEEPER_SERVER={http}");
    wait_until(
        &format!("it prints `{wanted}`"),
        || dev.log(),
        |log| log.contains(&wanted),
    );
    dev.end_with(Signal::TERM);
}
