//! The audit log.

use std::fs;
use std::path::Path;

use otterkeeper_rig::wire::op::{AUTH, CREATE};
use otterkeeper_rig::wire::{Jute, Wire};
use otterkeeper_tests::process::{
    Cluster, Signal, feed, otterkeeper, signal, temp_folder, wait_until, word,
};

#[track_caller]
fn run(server: &str, args: &[&str]) {
    let output = otterkeeper(&[args, &["--server", server]].concat());
    assert!(output.status.success(), "{output:?}");
}

#[track_caller]
fn wait_for_line(log: &Path, end: &str) {
    let read = || fs::read_to_string(log).unwrap_or_default();
    wait_until(end, read, |lines| {
        lines.lines().any(|line| line.ends_with(end))
    });
}

fn created(user: &str, path: &str, result: &str) -> String {
    format!(
        "user=127.0.0.1{user}\tip=127.0.0.1\toperation=create\tznode={path}\t\
         znode_type=persistent\tresult={result}"
    )
}

fn create(wire: &mut Wire, path: &str) {
    wire.request(1, CREATE, &Jute::create(path, b"", 0).0);
}

#[test]
fn the_audit_log_has_each_change_and_its_author() {
    let folder = temp_folder();
    let (log, old) = (
        folder.path().join("audit.log"),
        folder.path().join("audit.log.1"),
    );
    let flag = format!("--audit-log={}", log.display());
    let cluster = Cluster::start_with(1, &[&flag]);
    let server = &cluster.member(0).http;
    let ann = ["--auth", "digest:ann:otter"];
    run(server, &[&["create", "/audited", "x"][..], &ann].concat());
    run(server, &["get", "/audited"]);
    run(server, &["set", "/audited", "y"]);
    let refused = ["delete", "/audited", "--version=7", "--server", server];
    assert!(!otterkeeper(&refused).status.success());
    run(
        server,
        &[
            "backup",
            &folder.path().join("backup").display().to_string(),
        ],
    );
    let read = |file: &Path| fs::read_to_string(file).unwrap_or_default();
    let lines = wait_until(
        "the log has four lines",
        || read(&log),
        |lines| lines.matches('\n').count() >= 4,
    );
    for (line, expected) in lines.lines().zip([
        "user=127.0.0.1,ann\tip=127.0.0.1\toperation=create\tznode=/audited\tznode_type=persistent\tresult=success",
        "user=127.0.0.1\tip=127.0.0.1\toperation=setData\tznode=/audited\tresult=success",
        "user=127.0.0.1\tip=127.0.0.1\toperation=delete\tznode=/audited\tresult=failure",
        "ip=127.0.0.1\toperation=POST /api/v1/backup\tresult=invoked",
    ]) {
        assert!(line.ends_with(expected), "{lines}");
    }

    // Log rotation moves the old log away, and then signals the server.
    fs::rename(&log, &old).unwrap();
    signal(cluster.process(0), Signal::HUP);
    let write = || {
        run(server, &["set", "/audited", "z"]);
        read(&log)
    };
    wait_until("a new log has the change", write, |lines| {
        lines.contains("operation=setData")
    });
    assert_eq!(word(&cluster.member(0).zk, "ruok"), "imok");
}

#[test]
fn a_write_without_a_reply_has_a_line_with_the_identities_of_its_moment() {
    let folder = temp_folder();
    let log = folder.path().join("audit.log");
    let flag = format!("--audit-log={}", log.display());
    let mut cluster = Cluster::prepare(2, &[&flag]);
    cluster.use_default_timers();
    cluster.run_all();
    cluster.wait_all();
    let mut wire = Wire::session(&cluster.member(0).zk, 30_000);
    signal(cluster.process(1), Signal::STOP);
    create(&mut wire, "/before");
    let login = Jute::default().int(0).text(b"digest").text(b"ann:otter");
    wire.request(-4, AUTH, &login.0);
    create(&mut wire, "/after");
    drop(wire);
    wait_for_line(&log, &created("", "/before", "invoked"));
    wait_for_line(&log, &created(",ann", "/after", "invoked"));
    signal(cluster.process(1), Signal::CONT);
}

#[test]
fn a_stranger_the_admin_token_and_a_large_transaction_have_their_lines() {
    let folder = temp_folder();
    let log = folder.path().join("audit.log");
    let (flag, token) = (format!("--audit-log={}", log.display()), "t".repeat(32));
    let flags = [&flag, "--enforce-auth=sasl", "--admin-token", &token];
    let mut cluster = Cluster::start_with(1, &flags);
    let mut stranger = Wire::session(&cluster.member(0).zk, 30_000);
    create(&mut stranger, "/stranger");
    wait_for_line(&log, &created("", "/stranger", "failure"));

    let creates = String::from_iter((0..15_000).map(|number| format!("create /{number}\n")));
    let words = ["multi", "--auth", &format!("token:{token}")];
    let (code, _, complaint) = feed(&cluster.member(0).http, &words, creates.as_bytes());
    assert_eq!(code, Some(0), "{complaint}");
    cluster.stop(0);
    let lines = fs::read_to_string(&log).unwrap();
    assert!(lines.contains(&created(",super:", "/14999", "success")));
    assert_eq!(lines.matches("\toperation=create\t").count(), 15_001);
}
