//! `otterkeeper watch` outlives its session, and a rate limit.

use std::process::Command;

use otterkeeper_tests::process::{
    Cluster, Process, Signal, binary, feed, metric, signal, wait_until,
};

use crate::server::lifecycle::run;

/// Changes a znode while its watcher is suspended and has no session. Returns what it then prints.
fn after_an_expiry(event: &str, meanwhile: impl FnOnce(&mut Cluster)) -> String {
    let mut cluster = Cluster::start_with(1, &["--compact-entries=5", "--keep-entries=1"]);
    let server = cluster.servers();
    run(&cluster, 0, "create /app old");
    let mut command = Command::new(binary());
    command.args(["watch", "/app", "--session-timeout=4s", "--server", &server]);
    command.args(["--", "sh", "-c", "echo ran $OTTERKEEPER_EVENT $(cat)"]);
    let watcher = Process::logged("watch", &mut command);
    let prints = |text: &str| wait_until(text, || watcher.log(), |log| log.contains(text));
    prints("watching /app");

    signal(watcher.id(), Signal::STOP);
    wait_until(
        "the session expires",
        || metric(&server, "sessions"),
        |count| *count == Some(0),
    );
    run(&cluster, 0, "set /app new");
    meanwhile(&mut cluster);
    signal(watcher.id(), Signal::CONT);
    prints(&format!("ran {event} new\n"));
    run(&cluster, 0, "set /app newer");
    prints("ran NodeDataChanged newer")
}

#[test]
fn a_change_between_two_sessions_runs_the_command() {
    let log = after_an_expiry("NodeDataChanged", |_| {});
    assert_eq!(log.matches("ran ").count(), 2, "{log}");
}

#[test]
fn a_gap_in_the_history_runs_the_command() {
    let log = after_an_expiry("Overflow", |cluster| {
        // A server that starts from a snapshot has no earlier changes.
        for number in 0..20 {
            run(cluster, 0, &format!("create /other-{number}"));
        }
        cluster.stop(0);
        cluster.run(0);
        cluster.wait(0);
    });
    assert!(log.contains("events at /app were missed"), "{log}");
}

#[test]
fn a_rate_limit_delays_the_data_of_a_burst() {
    const CHANGES: usize = 30;
    let cluster = Cluster::start_with(1, &["--requests-per-second=10"]);
    let server = cluster.servers();
    let mut command = Command::new(binary());
    command.args([
        "watch",
        "-r",
        "--data",
        "/",
        "--server",
        &server,
        "-n",
        &CHANGES.to_string(),
    ]);
    let mut watcher = Process::logged("watch", &mut command);
    wait_until(
        "it watches",
        || watcher.log(),
        |log| log.contains("watching /"),
    );
    let burst = String::from_iter((0..CHANGES).map(|number| format!("create /{number} otter\n")));
    wait_until(
        "the burst",
        || feed(&server, &["multi"], burst.as_bytes()).0,
        |code| *code == Some(0),
    );
    assert!(watcher.ends().success());
    assert_eq!(watcher.log().matches("\notter\n").count(), CHANGES);
}
