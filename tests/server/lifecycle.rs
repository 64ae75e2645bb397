//! A lost disk founds no second cluster.

use std::process::Command;

use otterkeeper_tests::process::{
    Cluster, Process, binary, http, metric, otterkeeper, wait_for_success, wait_until,
};
use serde_json::Value;

pub(crate) fn get(cluster: &Cluster, number: usize, path: &str) -> Value {
    let (_, body) = http(&cluster.member(number).http, "GET", path).unwrap_or_default();
    serde_json::from_str(&body).unwrap_or_default()
}

#[track_caller]
pub(crate) fn wait_for_state(cluster: &Cluster, number: usize, state: &str) {
    let lifecycle = || get(cluster, number, "/api/v1/status")["lifecycle"].take();
    wait_until(
        &format!("server {} is in state {state}", number + 1),
        lifecycle,
        |lifecycle| lifecycle["state"] == state,
    );
}

/// Runs a command against a server until it succeeds, and returns its standard error.
#[track_caller]
pub(crate) fn run(cluster: &Cluster, number: usize, words: &str) -> String {
    let args = Vec::from_iter(
        words
            .split(' ')
            .chain(["--server", &cluster.member(number).http]),
    );
    String::from_utf8_lossy(&wait_for_success(&args).stderr).into_owned()
}

/// Starts `cluster add` for a server that waits.
pub(crate) fn add(cluster: &Cluster, number: usize) -> Process {
    cluster.wait_until_up(number);
    let (id, url) = (
        (number + 1).to_string(),
        format!("ws://{}", cluster.member(number).http),
    );
    let mut command = Command::new(binary());
    command.args(["cluster", "add", &id, &url, "--server", &cluster.servers()]);
    Process::logged("cluster add", &mut command)
}

pub(crate) fn doctor(cluster: &Cluster, number: usize) -> String {
    let output = otterkeeper(&["doctor", "--server", &cluster.member(number).http]);
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// A cluster that has grown from server 1, which has then lost its disk, and the cluster's ID.
fn grown_and_wiped() -> (Cluster, String) {
    let mut cluster = Cluster::start(1);
    run(&cluster, 0, "create /kept");
    let id = get(&cluster, 0, "/api/v1/status")["cluster"].take();
    for _ in 0..2 {
        let number = cluster.join();
        let mut command = add(&cluster, number);
        assert!(command.ends().success());
        let output = command.log();
        assert!(output.contains("could found a second cluster"), "{output}");
    }
    assert!(doctor(&cluster, 1).contains("could found a second cluster"));
    cluster.kill(0);
    cluster.wipe(0, false);
    (cluster, id.as_str().expect("it has an ID").to_owned())
}

/// Server 1 has founded a second cluster while the others were down, and has then met them.
pub(crate) fn yielded() -> Cluster {
    let (mut cluster, _) = grown_and_wiped();
    (1..3).for_each(|number| cluster.kill(number));
    cluster.run(0);
    run(&cluster, 0, "create /stray");
    (1..3).for_each(|number| cluster.run(number));
    wait_for_state(&cluster, 0, "yielded");
    cluster
}

#[test]
fn an_empty_server_hears_of_its_cluster_and_names_the_command() {
    let (mut cluster, _) = grown_and_wiped();
    cluster.run_with(0, |command| command.arg("--discovery-ms=60000"));
    wait_for_state(&cluster, 0, "waiting");
    let advises = |text: &String| {
        text.contains("waiting") && text.contains("`otterkeeper cluster replace 1`")
    };
    let readiness = || {
        http(&cluster.member(0).http, "GET", "/readyz")
            .unwrap_or_default()
            .1
    };
    wait_until("/readyz advises", readiness, advises);
    wait_until("the log advises", || cluster.log(0), advises);
    wait_until("doctor advises", || doctor(&cluster, 0), advises);
    run(&cluster, 1, "cluster replace 1");
    run(&cluster, 0, "get /kept");
}

#[test]
fn with_a_cluster_id_a_server_founds_nothing_and_serves_no_other_cluster() {
    let (mut cluster, id) = grown_and_wiped();
    (1..3).for_each(|number| cluster.kill(number));
    cluster.run_with(0, |command| command.args(["--cluster-id", &id]));
    wait_for_state(&cluster, 0, "waiting");
    (1..3).for_each(|number| cluster.run(number));
    run(&cluster, 1, "cluster replace 1");
    run(&cluster, 0, "get /kept");
    assert!(!doctor(&cluster, 1).contains("could found a second cluster"));

    cluster.stop(0);
    cluster.run_with(0, |command| command.args(["--cluster-id", &"0".repeat(32)]));
    assert!(!cluster.ends(0));
    assert!(
        cluster
            .log(0)
            .contains(&format!("it belongs to cluster {id}"))
    );
}

#[test]
fn an_accidental_cluster_yields_for_good_and_keeps_its_writes() {
    let mut cluster = yielded();
    // The server stops serving at once, and another thread stores that a moment later.
    let identity = || std::fs::read_to_string(cluster.data(0).join("identity")).unwrap();
    wait_until("it is stored", identity, |text| text.contains("yielded"));
    (0..3).for_each(|number| cluster.kill(number));
    cluster.run(0);
    wait_for_state(&cluster, 0, "yielded");
    let refused = otterkeeper(&["create", "/more", "--server", &cluster.member(0).http]);
    assert!(!refused.status.success(), "{refused:?}");
    cluster.stop(0);

    let (data, file) = (cluster.data(0), cluster.folder().join("saved.jsonl"));
    wait_for_success(&[
        "recover",
        "--id=1",
        &format!("--data={}", data.display()),
        &format!("--export={}", file.display()),
    ]);
    let saved = std::fs::read_to_string(file).expect("it was written");
    assert!(
        saved.contains("stray") && !saved.contains("more"),
        "{saved}"
    );
}

#[test]
fn its_own_cluster_id_undoes_a_yield_and_prevents_the_next() {
    let mut cluster = yielded();
    let id = get(&cluster, 0, "/api/v1/status")["cluster"].take();
    cluster.stop(0);
    cluster.run_with(0, |command| {
        command.args(["--cluster-id", id.as_str().unwrap()])
    });
    wait_until(
        "the alarm is raised",
        || doctor(&cluster, 0),
        |report| report.contains("`cluster-id` names this one"),
    );
    run(&cluster, 0, "set /stray kept");
}

/// Server 1 has been restored while the cluster that lists it is still running.
pub(super) fn needlessly_restored() -> Cluster {
    let (mut cluster, _) = grown_and_wiped();
    let backup = cluster.folder().join("backup").display().to_string();
    wait_for_success(&["backup", &backup, "--server", &cluster.member(1).http]);
    wait_for_success(&[
        "restore",
        "--no-wait",
        &backup,
        "--id=1",
        &format!("--data={}", cluster.data(0).display()),
    ]);
    cluster.run(0);
    cluster.wait(0);
    cluster
}

#[test]
fn a_restored_cluster_raises_the_alarm_and_keeps_serving() {
    let cluster = needlessly_restored();
    wait_until(
        "the alarm is raised",
        || metric(&cluster.member(0).http, "second_history"),
        |alarm| *alarm == Some(1),
    );
    assert!(doctor(&cluster, 0).contains("also lists its ID and address"));
    run(&cluster, 0, "create /restored");
}

#[test]
fn zookeepers_files_prevent_an_empty_cluster_but_not_a_members_restart() {
    let mut cluster = Cluster::start(3);
    let files = cluster.folder().join("data/version-2");
    std::fs::create_dir_all(&files).unwrap();
    std::fs::write(files.join("log.1"), "").unwrap();
    cluster.stop(0);
    cluster.run(0);
    cluster.wait(0);

    for number in 0..3 {
        cluster.kill(number);
        cluster.wipe(number, false);
    }
    cluster.run_all();
    wait_for_state(&cluster, 0, "waiting");
    assert!(doctor(&cluster, 0).contains("data holds ZooKeeper's data"));

    let data = format!("--data={}/alone", cluster.folder().display());
    let checked = otterkeeper(&["serve", "--check", "--id=1", &data]);
    let output = String::from_utf8_lossy(&checked.stderr);
    assert!(
        output.contains("data holds ZooKeeper's data"),
        "{checked:?}"
    );
}
