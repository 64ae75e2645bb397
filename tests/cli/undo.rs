//! `import` and `diff` with a subtree of a backup, while applications keep running.

use core::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::{fs, thread};

use otterkeeper_rig::wire::op::CREATE;
use otterkeeper_rig::wire::{Jute, Wire, error_of};
use otterkeeper_tests::process::{temp_folder, wait_until};
use tempfile::TempDir;

use super::commands::Line;

const SEQUENTIAL: i32 = 2;

fn back_up(line: &Line) -> (TempDir, String) {
    let folder = temp_folder();
    let file = folder.path().join("monday.backup").display().to_string();
    line.run(&["backup", &file]);
    (folder, file)
}

#[test]
fn a_subtree_comes_back_and_newer_znodes_stay() {
    let line = Line::new();
    let setup = ["/a", "/a/old 1", "/a/both 1", "/a/stays 1", "/ab 1", "/b"];
    let setup = setup.map(|znode| format!("create {znode}\n")).concat();
    // The creating transaction restores only lower versions.
    let setup = setup + &"set /a/both 1\nset /a/old 1\n".repeat(150);
    assert_eq!(line.feed(&["multi"], setup.as_bytes()).0, Some(0));
    line.run(&["quota", "set", "-n", "9", "/a"]);
    let (_folder, file) = back_up(&line);
    let mistake = ["delete /a/old", "delete /a/both", "delete /ab", "delete /b"];
    line.run(&[&["multi"], &mistake[..], &["create /a/both 2"]].concat());
    line.run(&["quota", "set", "-n", "99", "/a"]);

    let bytes = fs::read(&file).unwrap();
    let (code, differences, _) = line.feed(&["diff", "/a", "-"], &bytes);
    assert!(
        code == Some(1) && differences.contains("-/old"),
        "{differences}"
    );
    assert!(
        line.fails(&["import", &file], 2)
            .contains("name the subtree")
    );
    assert!(
        line.fails(&["import", &file, "/c"], 2)
            .contains("has no znode /c")
    );
    let refusal = line.fails(&["import", &file, "/a"], 1);
    assert!(refusal.contains("imported; --keep-existing"), "{refusal}");
    let (code, _, complaint) = line.feed(&["import", "-", "/a"], &bytes[..bytes.len() - 1]);
    assert!(code == Some(2) && complaint.contains("not an intact backup"));

    let (code, _, complaint) = line.feed(&["import", "/dev/stdin", "/a"], &[0x1F, 0x8B, 8]);
    assert!(
        code == Some(2) && complaint.contains("gunzip"),
        "{complaint}"
    );
    let orphan = line.fails(&["import", &file, "/a", "--to=/x/a", "--dry-run"], 1);
    assert!(orphan.contains("/x does not exist"), "{orphan}");

    let undo = ["import", &file, "/a", "--keep-existing"];
    let kept =
        "keeping /a (same data)\nkeeping /a/both (created again)\nkeeping /a/stays (same data)\n";
    let preview = line.run(&[&undo[..], &["--dry-run"]].concat());
    assert_eq!(
        preview,
        format!("{kept}1 znodes would be created, and 3 kept\n")
    );
    line.fails(&["get", "/a/old"], 1);
    let report = line.run(&undo);
    assert!(
        report.starts_with(&format!("{kept}1 znodes created")),
        "{report}"
    );
    let old = line.run(&["get", "-s", "/a/old"]);
    assert!(old.starts_with("1\n") && old.contains("dataVersion = 150"));
    let both = line.run(&["get", "-s", "/a/both"]);
    assert!(both.starts_with("2\n") && both.contains("dataVersion = 0"));
    assert!(line.run(&["quota", "get", "/a"]).contains("99"));
    assert_eq!(line.run(&["ls", "/"]), "a\nzookeeper\n");

    let report = line.run(&["import", &file, "/a", "--to", "/copy"]);
    assert!(report.contains("quotas set: 1"), "{report}");
    assert_eq!(line.run(&["get", "/copy/both"]), "1\n");
}

#[test]
fn a_subtree_of_an_export_is_imported_alone() {
    let line = Line::new();
    let creates = [
        "create /t",
        "create /t/a x",
        "create /t/a/b y",
        "create /t/ab",
    ];
    line.run(&[&["multi"], &creates[..]].concat());
    let export = line.run(&["export", "/t"]);
    line.run(&["delete", "-r", "/t"]);
    line.run(&["create", "/t"]);
    let import = |path, text: &str| line.feed(&["import", "-", path], text.as_bytes());
    assert!(import("/u", &export).2.contains("it is an export of /t"));
    let edited = export.replace("\"ab\"", "\"ac\"");
    assert!(import("/t/a", &edited).2.contains("was modified"));
    assert_eq!(import("/t/a", &export).0, Some(0));
    assert_eq!(line.run(&["ls", "-R", "/t"]), "/t\n/t/a\n/t/a/b\n");
    assert_eq!(line.run(&["get", "/t/a/b"]), "y\n");
}

/// Runs `act` beside a producer, and returns the numbers that the producer has got.
fn beside_a_producer(line: &Line, act: impl FnOnce()) -> Vec<u32> {
    let (is_over, made) = (AtomicBool::new(false), AtomicUsize::new(0));
    let mut wire = Wire::session(line.zk(), 30_000);
    let produce = || {
        let mut numbers = Vec::new();
        for _ in (0..1_000_000).take_while(|_| !is_over.load(Ordering::Relaxed)) {
            wire.request(1, CREATE, &Jute::create("/q/job-", b"new", SEQUENTIAL).0);
            let reply = wire.frame().expect("a reply");
            if error_of(&reply) == Some(0) {
                let digits = String::from_utf8_lossy(&reply[reply.len() - 10..]);
                numbers.push(digits.parse().unwrap());
                made.fetch_add(1, Ordering::Relaxed);
            }
        }
        numbers
    };
    thread::scope(|scope| {
        let producer = scope.spawn(produce);
        act();
        let before = made.load(Ordering::Relaxed);
        let count = || made.load(Ordering::Relaxed);
        wait_until("the producer goes on", count, |count| *count > before + 1);
        is_over.store(true, Ordering::Relaxed);
        producer.join().unwrap()
    })
}

#[test]
fn a_running_producer_gets_no_used_number() {
    const USED: u32 = 20_003_000;
    let line = Line::new();
    line.run(&["create", "/q"]);
    let counter = "\"children_made\":20000000";
    let export = line.run(&["export", "/q"]);
    let export = export.replace("\"children_made\":0", counter);
    let words = ["import", "--keep-existing", "--unverified", "-"];
    assert_eq!(line.feed(&words, export.as_bytes()).0, Some(0));
    let jobs = "create -s /q/job- old\n".repeat(3_000);
    assert_eq!(line.feed(&["multi"], jobs.as_bytes()).0, Some(0));
    let (_folder, file) = back_up(&line);
    let undo = ["import", &file, "/q", "--keep-existing"];

    line.run(&["delete", "-r", "/q"]);
    let numbers = beside_a_producer(&line, || drop(line.run(&undo)));
    assert!(numbers.iter().all(|number| *number >= USED), "{numbers:?}");
    let count = line.run(&["ls", "/q"]).lines().count();
    assert_eq!(count, 3_000 + numbers.len());

    // This time, the application has created its queue again.
    line.run(&["delete", "-r", "/q"]);
    line.run(&["multi", "create /q", "create -s /q/job- new"]);
    let numbers = beside_a_producer(&line, || {
        let (code, _, warning) = line.says(&undo);
        assert!(code == 0 && warning.contains("a second time"), "{warning}");
    });
    assert!(numbers.last() >= Some(&USED));
    assert_eq!(line.run(&["get", "/q/job-0000000000"]), "new\n");
    assert_eq!(line.run(&["get", "/q/job-0020002999"]), "old\n");
}
