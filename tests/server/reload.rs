//! What SIGHUP changes in a running server, and what it must leave alone.

use std::fs;
use std::path::PathBuf;

use otterkeeper_rig::wire::op::EXISTS;
use otterkeeper_rig::wire::{Jute, Wire, error_of};
use otterkeeper_tests::process::{Cluster, Signal, http, signal, wait_until};

const THROTTLED_OP: i32 = -127;

struct Server {
    cluster: Cluster,
    file: PathBuf,
}

impl Server {
    fn start(settings: &str, flags: &[&str]) -> Self {
        let mut cluster = Cluster::prepare(1, flags);
        let file = cluster.folder().join("settings.toml");
        fs::write(&file, settings).unwrap();
        // Without a settings file, it needs no `cluster init`.
        cluster.run(0);
        cluster.wait(0);
        cluster.stop(0);
        cluster.set_variable("OTTERKEEPER_CONFIG", file.to_str().unwrap());
        cluster.run(0);
        cluster.wait(0);
        Self { cluster, file }
    }

    /// Replaces the file, sends SIGHUP, and waits for these words among the new lines of the log.
    #[track_caller]
    fn reload(&self, settings: &str, words: &str) -> String {
        let old = self.cluster.log(0).len();
        fs::write(&self.file, settings).unwrap();
        signal(self.cluster.process(0), Signal::HUP);
        let new_lines = || self.cluster.log(0).split_off(old);
        wait_until(words, new_lines, |lines| lines.contains(words))
    }

    fn session(&self) -> Option<Wire> {
        let mut client = Wire::open(&self.cluster.member(0).zk).unwrap();
        client.send(&Jute::hello(0, 40_000).framed());
        client.frame().map(|_| client)
    }
}

/// How many of 100 pipelined reads are refused.
fn throttled(client: &mut Wire) -> usize {
    let read = Jute::default().text(b"/").bool(false);
    client.send(&Jute::request(1, EXISTS, &read.0).framed().repeat(100));
    let errors = (0..100).map(|_| error_of(&client.frame().expect("it stays connected")));
    errors.filter(|error| *error == Some(THROTTLED_OP)).count()
}

#[test]
fn limits_change_without_closing_a_connection() {
    let server = Server::start("", &[]);
    let mut clients = [(); 3].map(|()| server.session().unwrap());
    assert_eq!(throttled(&mut clients[0]), 0);
    server.reload(
        "requests-per-second = 1",
        "reloaded the settings: requests-per-second = 1",
    );
    wait_until(
        "it is throttled",
        || throttled(&mut clients[0]),
        |count| *count > 0,
    );

    for limit in ["connections", "connections-per-address"] {
        let setting = format!("{limit} = 2");
        server.reload(&setting, &setting);
        wait_until(
            "newcomers are refused",
            || server.session().is_none(),
            |is| *is,
        );
        for client in &mut clients {
            wait_until("it is served", || throttled(client), |count| *count == 0);
        }
        server.reload("", &format!("{limit} = "));
        wait_until("newcomers get in", || server.session().is_some(), |is| *is);
    }
}

#[test]
fn the_log_level_changes_both_ways() {
    let server = Server::start("log-level = 'error'", &[]);
    let close = || {
        let mut client = server.session().unwrap();
        client.request(1, -11, &[]);
        while client.frame().is_some() {}
    };
    let debug_line = "closing a ZooKeeper connection";
    close();
    server.reload("log-level = 'debug'", "log-level = debug");
    close();
    server.reload("log-level = 'error'", "log-level = error");
    close();
    server.reload("log-level = 'info'", "log-level = info");
    assert_eq!(server.cluster.log(0).matches(debug_line).count(), 1);
}

#[test]
fn other_settings_are_named_and_stay_in_force() {
    let server = Server::start(
        "admin-token = 'old-token'\nheartbeat-ms = 50",
        &["--connections=7"],
    );
    let changed = "admin-token = 'old-token'\nconnections = 1\nlogin-ms = 5";
    let lines = server.reload(changed, "need a restart: login-ms\n");
    assert!(lines.contains("found nothing to apply"), "{lines}");
    let lines = server.reload(
        "member-secret = 'new-secret'",
        "--admin-token needs a restart",
    );
    assert!(!lines.contains("new-secret"), "{lines}");
    let top = http(&server.cluster.member(0).http, "GET", "/api/v1/top");
    assert_eq!(top.unwrap().0, 401, "the token is still needed");
    assert!(
        [(); 2]
            .map(|()| server.session())
            .iter()
            .all(Option::is_some),
        "the flag wins"
    );
}

#[test]
fn an_invalid_file_changes_nothing_but_the_audit_log_is_reopened() {
    let folder = tempfile::tempdir().unwrap();
    let audit_log = folder.path().join("audit.log");
    let server = Server::start(
        "",
        &[
            &format!("--audit-log={}", audit_log.display()),
            "--login-ms=9000",
        ],
    );
    let mut client = server.session().unwrap();
    for (mistake, cause) in [
        ("conections = 5", "unknown setting `conections`"),
        ("heartbeat-ms = 0", "--heartbeat-ms 0"),
        ("log-level = ", "line 2"),
        ("pinned = true\nlogin-ms = 5", "are pinned"),
    ] {
        fs::remove_file(&audit_log).unwrap();
        let lines = server.reload(&format!("requests-per-second = 1\n{mistake}"), cause);
        assert!(lines.contains("no setting was reloaded"), "{lines}");
        assert_eq!(throttled(&mut client), 0);
        let write = || {
            http(&server.cluster.member(0).http, "PUT", "/api/v1/znodes/a").unwrap();
            audit_log.exists()
        };
        wait_until("the audit log is new", write, |exists| *exists);
    }
}

#[test]
fn the_audit_log_may_be_in_a_new_data_directory() {
    let mut cluster = Cluster::prepare(1, &[]);
    let audit_log = cluster.data(0).join("audit.log");
    cluster.run_with(0, |server| server.arg("--audit-log").arg(&audit_log));
    cluster.wait(0);
    assert!(audit_log.exists());
}
