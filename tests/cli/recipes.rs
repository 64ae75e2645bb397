//! The recipes on the command line against a real server: locks, elections, queues, groups,
//! services and settings. Other tests check their promises; this one checks what a user types and
//! reads.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::thread;

use otterkeeper_tests::process::{
    Cluster, Process, Signal, WAIT_TIMEOUT, binary, otterkeeper, wait_until,
};
use serde_json::Value;

/// A command that runs until it is stopped, and the lines that it prints.
struct Background {
    child: Process,
    output: mpsc::Receiver<String>,
}

impl Background {
    fn start(args: &[&str]) -> Self {
        let mut child = Process::spawn(
            Command::new(binary())
                .args(args)
                .env_remove("OTTERKEEPER_SERVER")
                .stdout(Stdio::piped()),
        );
        let stdout = child.stdout.take().expect("it is piped");
        let (to, output) = mpsc::channel();
        thread::spawn(move || {
            for line in BufReader::new(stdout).lines().map_while(Result::ok) {
                if to.send(line).is_err() {
                    return;
                }
            }
        });
        Self { child, output }
    }

    /// The next line that it prints.
    #[track_caller]
    fn says(&self) -> String {
        self.output
            .recv_timeout(WAIT_TIMEOUT)
            .expect("the command prints another line")
    }

    /// Sends SIGTERM and returns the exit code.
    fn end(mut self) -> Option<i32> {
        self.child.end_with(Signal::TERM).code()
    }
}

/// Exit code and standard output. `--server` follows the words that choose the command.
fn run(server: &str, words: usize, args: &[&str]) -> (Option<i32>, String) {
    let (words, rest) = args.split_at(words);
    let output = otterkeeper(&[words, &["--server", server], rest].concat());
    let text = String::from_utf8(output.stdout).expect("text");
    (output.status.code(), text.trim().to_owned())
}

/// Repeats a command until its output has this part.
#[track_caller]
fn wait_for_output(args: &[&str], part: &str) {
    let what = format!("`{}` prints {part}", args.join(" "));
    wait_until(
        &what,
        || otterkeeper(args),
        |output| String::from_utf8_lossy(&output.stdout).contains(part),
    );
}

#[test]
fn only_a_temporary_lock_leaves_no_path() {
    let cluster = Cluster::start_with(1, &["--container-check-ms=100"]);
    let run = |args: &[&str]| run(&cluster.member(0).http, 1, args);
    assert_eq!(run(&["lock", "backup", "--", "true"]).0, Some(0));
    assert_eq!(
        run(&["lock", "order-17", "--temporary", "--", "true"]).0,
        Some(0)
    );
    wait_until(
        "only the plain lock's path remains",
        || run(&["ls", "/locks"]).1,
        |names| names.contains("backup") && !names.contains("order-17"),
    );
}

#[test]
fn locks_queues_and_groups() {
    let cluster = Cluster::start(1);
    let server: &str = &cluster.member(0).http;
    let run = |args: &[&str]| {
        let words = if matches!(args[0], "queue" | "group") {
            2
        } else {
            1
        };
        run(server, words, args)
    };

    // `lock` exits with the command's code, and each grant has a greater fencing token.
    let token = [
        "lock",
        "job",
        "--",
        "sh",
        "-c",
        "echo $OTTERKEEPER_TOKEN; exit 7",
    ];
    let (first, second) = (run(&token), run(&token));
    assert_eq!((first.0, second.0), (Some(7), Some(7)));
    let number = |text: &str| text.parse::<u64>().expect("a token");
    assert!(number(&first.1) < number(&second.1), "{first:?} {second:?}");

    // A lock that is not granted in time says so; a holder that is stopped releases the lock.
    let holder = Background::start(&[
        "lock",
        "--server",
        server,
        "job",
        "--",
        "sh",
        "-c",
        "echo held; exec sleep 600",
    ]);
    assert_eq!(holder.says(), "held");
    assert!(run(&["ls", "/locks/job"]).1.contains("__lock__"));
    assert_eq!(
        run(&["lock", "--wait", "1", "job", "--", "true"]).0,
        Some(125)
    );
    assert_eq!(holder.end(), Some(128 + Signal::TERM.as_raw()));
    assert_eq!(
        run(&["elect", "--wait", "20", "/locks/job", "--", "true"]).0,
        Some(0)
    );

    // Lower priorities go first, and an unfinished entry stays.
    assert_eq!(run(&["queue", "put", "jobs", "later"]).0, Some(0));
    assert_eq!(
        run(&["queue", "put", "--priority", "1", "jobs", "soon"]).0,
        Some(0)
    );
    assert_eq!(run(&["queue", "take", "jobs"]), (Some(0), "soon".into()));
    assert_eq!(run(&["queue", "take", "jobs", "--", "false"]).0, Some(1));
    let (code, text) = run(&["queue", "take", "jobs", "--", "cat"]);
    assert_eq!((code, &*text), (Some(0), "later"));

    // Members of a group are listed as long as they run.
    let join = ["group", "join", "--server", server, "mail", "here"];
    let member = Background::start(&join);
    wait_for_output(&["group", "list", "--server", server, "mail"], "here");
    assert_eq!(member.end(), Some(0));
    assert_eq!(run(&["group", "list", "mail"]), (Some(0), String::new()));
}

#[test]
fn services_are_found_while_they_run() {
    let cluster = Cluster::start(1);
    let server: &str = &cluster.member(0).http;
    let run = |args: &[&str]| run(server, 2, args);
    let register = ["service", "register", "--server", server, "mail"];
    assert_eq!(run(&["service", "list", "mail"]), (Some(0), String::new()));

    let first = Background::start(&[&register[..], &["10.0.0.7:25"]].concat());
    wait_for_output(
        &["service", "list", "--server", server, "mail"],
        "10.0.0.7:25",
    );
    let watcher = Background::start(&["service", "watch", "--server", server, "mail"]);
    assert_eq!(watcher.says(), "10.0.0.7:25");

    // When it is stopped, the command may end by itself, and its exit code is passed on.
    let tidy = "trap 'exit 9' TERM; echo trapped; while :; do sleep 0.1; done";
    let command = ["10.0.0.8:25", "--", "sh", "-c", tidy];
    let second = Background::start(&[&register[..], &command].concat());
    assert_eq!(watcher.says(), "+ 10.0.0.8:25");
    let (_, both) = run(&["service", "list", "mail"]);
    let mut both: Vec<&str> = both.lines().collect();
    both.sort_unstable();
    assert_eq!(both, ["10.0.0.7:25", "10.0.0.8:25"]);
    wait_until(
        "the command has set its trap",
        || second.says(),
        |line| line == "trapped",
    );
    assert_eq!(second.end(), Some(9));
    assert_eq!(watcher.says(), "- 10.0.0.8:25");

    // Without a command the service is registered until it is stopped, and then removed at once.
    assert_eq!(first.end(), Some(0));
    assert_eq!(watcher.says(), "- 10.0.0.7:25");
    assert_eq!(run(&["service", "list", "mail"]), (Some(0), String::new()));
    assert_eq!(watcher.end(), Some(0));

    // `service register` exits with the command's code; a missing command has the shells' own code.
    let code = |command: &[&str]| {
        let args = [&["service", "register", "mail", "h:1", "--"], command].concat();
        run(&args).0
    };
    assert_eq!(code(&["sh", "-c", "exit 7"]), Some(7));
    assert_eq!(code(&["/no/such/command"]), Some(127));

    // The JSON output: an entry of the service and its fencing token.
    let json = Background::start(&[&register[..], &["--json", "h:2"]].concat());
    wait_for_output(&["service", "list", "--server", server, "mail"], "h:2");
    let (_, line) = run(&["service", "list", "--json", "mail"]);
    let seat: Value = serde_json::from_str(&line).expect("JSON");
    assert_eq!(
        (&seat["event"], &seat["address"]),
        (&"present".into(), &"h:2".into())
    );
    let token = seat["token"].as_str().expect("a token");
    assert!(0 < token.parse::<u64>().expect("a number"));
    assert_eq!(json.end(), Some(0));
}

#[test]
fn settings_change_as_a_whole() {
    let cluster = Cluster::start(1);
    let server: &str = &cluster.member(0).http;
    let run = |args: &[&str]| run(server, 2, args);
    let reads = |text: &str| {
        assert_eq!(
            run(&["settings", "get", "mail"]),
            (Some(0), text.to_owned())
        );
    };
    assert_eq!(
        run(&["settings", "set", "mail", "limit=20", "burst=5"]),
        (Some(0), "version 1".into())
    );
    reads("version 1\nburst=5\nlimit=20");
    assert_eq!(
        run(&["settings", "get", "mail", "limit"]),
        (Some(0), "20".into())
    );
    assert_eq!(run(&["settings", "get", "mail", "none"]).0, Some(1));

    // A watcher sees each version, and each version whole.
    let watcher = Background::start(&["settings", "watch", "--server", server, "mail"]);
    let sees = |lines: &[&str]| {
        let seen: Vec<String> = lines.iter().map(|_| watcher.says()).collect();
        assert_eq!(seen, lines);
    };
    sees(&["version 1", "burst=5", "limit=20"]);
    let change = ["--version", "1", "mail", "limit=30"];
    let change = [&["settings", "set", "--remove", "burst"][..], &change].concat();
    assert_eq!(run(&change), (Some(0), "version 2".into()));
    sees(&["version 2", "limit=30"]);
    reads("version 2\nlimit=30");

    // The version is outdated: nothing is changed, and the error says what to do.
    let late = [&["settings", "set", "--server", server][..], &change[2..]].concat();
    let late = otterkeeper(&late);
    let complaint = String::from_utf8_lossy(&late.stderr);
    assert_eq!(late.status.code(), Some(1), "{complaint}");
    assert!(
        complaint.contains("/config/mail has version 2, not 1"),
        "{complaint}"
    );
    reads("version 2\nlimit=30");

    // A text of several words, an empty text, and invalid keys.
    let texts = ["settings", "set", "mail", "greeting=two words", "limit="];
    assert_eq!(run(&texts), (Some(0), "version 3".into()));
    sees(&["version 3", "greeting=two words", "limit="]);
    let (_, line) = run(&["settings", "get", "--json", "mail"]);
    let all: Value = serde_json::from_str(&line).expect("JSON");
    assert_eq!(all["version"], 3, "{line}");
    assert_eq!(all["values"]["greeting"]["text"], "two words", "{line}");
    for wrong in ["a/b=1", "novalue", "=1"] {
        assert_eq!(
            run(&["settings", "set", "mail", wrong]).0,
            Some(2),
            "{wrong}"
        );
    }
    assert_eq!(run(&["settings", "set", "mail"]).0, Some(2));

    // With `-n` the watcher ends by itself after this many versions.
    let once = run(&["settings", "watch", "-n", "1", "/config/mail"]);
    assert_eq!(
        once,
        (Some(0), "version 3\ngreeting=two words\nlimit=".into())
    );
}

#[test]
fn children_of_a_key_or_an_entry_are_not_blamed_on_its_parent() {
    let cluster = Cluster::start(1);
    let server: &str = &cluster.member(0).http;
    let run = |line: &str| {
        let args = Vec::from_iter(line.split(' ').chain(["--server", server]));
        let output = otterkeeper(&args);
        let printed = String::from_utf8([output.stdout, output.stderr].concat());
        printed.expect("text").trim().to_owned()
    };
    run("settings set mail limit=20 burst=5");
    run("create /config/mail/limit/note");
    let complaint = run("settings set mail --remove limit");
    assert!(
        complaint.contains("a key that the update removes") && !complaint.contains("deleteall"),
        "{complaint}"
    );
    let put_with_child = |queue| {
        let name = run(&format!("queue put --quiet /queues/{queue} job"));
        let entry = format!("/queues/{queue}/entries/{name}");
        run(&format!("create {entry}/note"));
        entry
    };
    let advice = format!("`deleteall {}`", put_with_child("b/failed"));
    let complaint = run("queue retry b");
    assert!(complaint.contains(&advice), "{complaint}");
    put_with_child("a");
    run("queue put a next");
    assert_eq!(run("queue take a --wait 0"), "next");
    assert!(run("queue take a --wait 0").ends_with("has no entries"));
}

#[test]
fn a_failing_entry_is_set_aside() {
    let cluster = Cluster::start(1);
    let server: &str = &cluster.member(0).http;
    let queue = |args: &[&str]| run(server, 2, &[&["queue"], args].concat());
    let name = queue(&["put", "--quiet", "jobs", "bad"]).1;
    queue(&["put", "jobs", "good"]);
    let take =
        |command: &[&str]| queue(&[&["take", "--set-aside", "jobs", "--"], command].concat());
    // A command that cannot start says nothing about the entry.
    assert_eq!(take(&["/no/such/program"]).0, Some(127));
    let failed = take(&["sh", "-c", "echo $OTTERKEEPER_ENTRY; exit 3"]);
    assert_eq!((failed.0, failed.1), (Some(3), name));
    assert_eq!(queue(&["take", "jobs"]).1, "good");
    assert_eq!(queue(&["take", "jobs/failed"]).1, "bad");
}

#[test]
fn a_settings_watcher_runs_its_command_once_per_update_and_follows_a_restore() {
    let mut cluster = Cluster::start(1);
    let server = &cluster.servers();
    let backup = &cluster.folder().join("backup").display().to_string();
    let set = |values: &[&str]| run(server, 2, &[&["settings", "set", "mail"], values].concat());
    let watch = [
        "settings",
        "watch",
        "--server",
        server,
        "mail",
        "--",
        "sh",
        "-c",
        "echo $(cat)",
    ];
    let watcher = Background::start(&watch);
    assert_eq!(watcher.says(), "version 0");
    set(&["a=1", "b=1", "c=1"]);
    assert_eq!(watcher.says(), "version 1 a=1 b=1 c=1");
    assert_eq!(run(server, 1, &["backup", backup]).0, Some(0));
    set(&["a=2", "b=2", "c=2"]);
    assert_eq!(watcher.says(), "version 2 a=2 b=2 c=2");

    cluster.kill(0);
    cluster.wipe(0, false);
    let data = format!("--data={}", cluster.data(0).display());
    assert!(
        otterkeeper(&["restore", "--no-wait", backup, "--id=1", &data])
            .status
            .success()
    );
    cluster.run(0);
    assert_eq!(watcher.says(), "version 1 a=1 b=1 c=1");
    run(server, 1, &["set", "/config/mail/a", "edited"]);
    assert_eq!(watcher.says(), "version 1 a=edited b=1 c=1");
}

#[test]
fn an_elections_leader_is_shown_and_followed() {
    let cluster = Cluster::start(1);
    let server = &cluster.servers();
    assert_eq!(
        run(server, 1, &["leader", "mail"]),
        (Some(1), String::new())
    );
    let follower = Background::start(&["leader", "--follow", "--server", server, "mail"]);
    assert_eq!(follower.says(), "-- no leader");
    let command = ["sh", "-c", "echo $OTTERKEEPER_TOKEN; exec sleep 600"];
    let elect = ["elect", "--server", server, "mail", "--"];
    let leader = Background::start(&[&elect[..], &command].concat());
    let (token, shown) = (leader.says(), follower.says());
    assert!(shown.starts_with(&format!("{token} ")), "{shown}");
    assert!(
        shown.ends_with(&format!("-{}", leader.child.id())),
        "{shown}"
    );
    assert_eq!(run(server, 1, &["leader", "mail"]), (Some(0), shown));
    leader.end();
    assert_eq!(follower.says(), "-- no leader");
}

#[test]
fn a_command_runs_as_a_member_of_a_group() {
    let cluster = Cluster::start(1);
    let server = &cluster.servers();
    let list = [
        binary().to_str().expect("text"),
        "group",
        "list",
        "--server",
        server,
        "mail",
    ];
    let (code, members) = run(
        server,
        2,
        &[&["group", "join", "mail", "here", "--"], &list[..]].concat(),
    );
    assert!(code == Some(0) && members.ends_with(" here"), "{members}");
    assert_eq!(run(server, 2, &["group", "list", "mail"]).1, "");
}

#[test]
fn an_update_for_a_version_notices_direct_edits() {
    let line = super::commands::Line::new();
    let update = |version: usize| {
        line.says(&[
            "settings",
            "set",
            "a",
            "limit=21",
            "-v",
            &version.to_string(),
        ])
        .0
    };
    assert_eq!(update(0), 0);
    let edits = [
        &["set", "/config/a/limit", "0"][..],
        &["create", "/config/a/burst", "5"],
        &["delete", "/config/a/burst"],
    ];
    for (edit, version) in edits.into_iter().zip((1..).step_by(2)) {
        line.run(edit);
        let edited = line.run(&["settings", "get", "a"]);
        assert_eq!([update(version), update(version)], [1, 1], "{edit:?}");
        let counted = edited.replace(
            &format!("version {version}"),
            &format!("version {}", version + 1),
        );
        assert_eq!(line.run(&["settings", "get", "a"]), counted);
        assert_eq!(update(version + 1), 0);
    }
}
