//! `queue list` and `queue retry`.

use std::process::Command;
use std::thread;

use otterkeeper_tests::process::{Process, binary, wait_until};
use serde_json::{Value, json};

use super::commands::Line;

/// Starts a consumer that keeps the first entry of a queue claimed.
fn claim_first(line: &Line, queue: &str) -> Process {
    let mut take = Command::new(binary());
    take.args(["queue", "take", "--server", line.server(), queue, "--"]);
    let consumer = Process::logged(
        "take",
        take.args(["sh", "-c", "echo claimed; exec sleep 600"]),
    );
    wait_until(
        "it has a claim",
        || consumer.log(),
        |log| log.contains("claimed"),
    );
    consumer
}

fn set_aside(line: &Line, queue: &str) {
    let mut take = Command::new(binary());
    take.args([
        "queue",
        "take",
        "--set-aside",
        "--server",
        line.server(),
        queue,
        "--",
        "false",
    ]);
    assert_eq!(take.output().expect("it starts").status.code(), Some(1));
}

/// The priority and the data of each entry, in order.
fn entries(line: &Line, queue: &str) -> Vec<String> {
    let entry = |text: &str| format!("{}{}", &text["entry-".len()..][..3], &text[20..]);
    line.run(&["queue", "list", queue])
        .lines()
        .map(entry)
        .collect()
}

fn retry(line: &Line) -> Value {
    serde_json::from_str(&line.run(&["queue", "retry", "--json", "/q"])).expect("JSON")
}

#[test]
fn a_listing_marks_claims_and_gives_the_total_only_on_request() {
    let line = Line::new();
    for value in ["one", "two"] {
        line.run(&["queue", "put", "/q", value]);
    }
    let _consumer = claim_first(&line, "/q");
    let list = |options: &[&str]| line.says(&[&["queue", "list", "/q"], options].concat());
    let [first, second] = ["entry-100-0000000000", "entry-100-0000000001"];
    assert_eq!(
        list(&[]),
        (0, format!("{first} one\n{second} two\n"), String::new())
    );
    let long = format!("{first} claimed one\n{second} waiting two\n-- 2 in total, 1 claimed\n");
    assert_eq!(list(&["--long"]).1, long);
    assert_eq!(list(&["--count"]).1, "2\n");
    let claimed = |text| serde_json::from_str::<Value>(text).expect("JSON")["claimed"].as_bool();
    let json = list(&["--json"]).1;
    assert_eq!(
        Vec::from_iter(json.lines().map(claimed)),
        [Some(true), Some(false)]
    );

    line.run(&["acl", "set", "/q/taken", "world:anyone:cda"]);
    assert!(
        list(&["--long"])
            .1
            .ends_with(" two\n-- 2 in total, claims unreadable\n")
    );
}

#[test]
fn a_retry_keeps_priorities_and_skips_claimed_entries() {
    let line = Line::new();
    assert!(
        line.fails(&["queue", "retry", "/q"], 1)
            .contains("/q does not exist")
    );
    for (priority, value) in [
        ("1", "claimed"),
        ("7", "urgent"),
        ("100", "b"),
        ("100", "a"),
    ] {
        line.run(&["queue", "put", "/q", "--priority", priority, value]);
    }
    assert_eq!(retry(&line), json!({ "moved": 0, "claimed": 0 }));
    (0..4).for_each(|_| set_aside(&line, "/q"));
    line.run(&["delete", "/q/entries"]);
    let _consumer = claim_first(&line, "/q/failed");
    assert_eq!(retry(&line), json!({ "moved": 3, "claimed": 1 }));
    assert_eq!(entries(&line, "/q"), ["007 urgent", "100 b", "100 a"]);
    assert_eq!(entries(&line, "/q/failed"), ["001 claimed"]);
}

#[test]
fn a_retry_that_fills_the_queue_loses_nothing() {
    let line = Line::new();
    line.run(&[
        "quota",
        "set",
        "/q/entries",
        "--hard-count=3",
        "--allow-missing",
    ]);
    for value in ["a", "b", "c"] {
        line.run(&["queue", "put", "/q/failed", value]);
    }
    let error = line.fails(&["queue", "retry", "/q"], 1);
    assert!(
        error.contains("quota") && error.contains("moved 2 back"),
        "{error}"
    );
    assert_eq!(entries(&line, "/q"), ["100 a", "100 b"]);
    assert_eq!(entries(&line, "/q/failed"), ["100 c"]);
}

#[test]
fn concurrent_retries_move_each_entry_once() {
    const JOBS: u64 = 100;
    let line = Line::new();
    line.run(&["create", "-p", "/q/failed/entries"]);
    let put = |job| format!("create -s /q/failed/entries/entry-100- {job:03}\n");
    line.feed(&["multi"], String::from_iter((0..JOBS).map(put)).as_bytes());
    let moved: u64 = thread::scope(|scope| {
        let retries = [(); 3].map(|()| scope.spawn(|| retry(&line)["moved"].as_u64().unwrap()));
        retries.map(|retry| retry.join().unwrap()).iter().sum()
    });
    assert_eq!(moved, JOBS);
    let expected = (0..JOBS).map(|job| format!("100 {job:03}"));
    assert_eq!(entries(&line, "/q"), Vec::from_iter(expected));
    assert_eq!(entries(&line, "/q/failed"), [""; 0]);
}
