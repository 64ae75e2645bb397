//! Membership changes whose leader is lost, or whose caller leaves, before they are committed.

use std::io::Write;
use std::net::TcpStream;
use std::process::Command;
use std::sync::Arc;

use otterkeeper_rig::relay::Relay;
use otterkeeper_tests::process::{
    Cluster, Process, Request, Signal, binary, metric, signal, voters, wait_until,
};

use super::lifecycle::{add, get, run, wait_for_state};

#[track_caller]
fn wait_for_metric(cluster: &Cluster, number: usize, name: &str, value: u64) {
    let look = || metric(&cluster.member(number).http, name);
    wait_until(&format!("{name} is {value}"), look, |found| {
        *found == Some(value)
    });
}

/// Starts a `cluster` command, and signals the `victims` just before its change reaches `leader`.
fn signal_during(
    cluster: &Cluster,
    leader: usize,
    words: &str,
    (fault, victims): (Signal, &[usize]),
) -> (Process, Relay) {
    let victims = Vec::from_iter(victims.iter().map(|number| cluster.process(*number)));
    let relay = Relay::routed("127.0.0.1:0", &cluster.member(leader).http, move |near| {
        let mut first = [0];
        // All other requests are GETs.
        if near.peek(&mut first).ok()? == 1 && first != *b"G" {
            victims.iter().for_each(|victim| signal(*victim, fault));
        }
        Some([Arc::default(), Arc::default()])
    });
    let relay = relay.unwrap();
    let mut command = Command::new(binary());
    command.arg("cluster").args(words.split(' '));
    command.args(["--server", &relay.address]);
    command.env("OTTERKEEPER_ADMIN_TOKEN", cluster.local_token(leader));
    (Process::logged(words, &mut command), relay)
}

/// Three members, with the index of their leader first.
fn trio() -> (Cluster, [usize; 3]) {
    let cluster = Cluster::start(3);
    let leader = cluster.wait_for_leader();
    (cluster, [leader, (leader + 1) % 3, (leader + 2) % 3])
}

#[test]
fn a_request_is_dropped_when_its_caller_hangs_up() {
    // With this timeout, the leader outlasts the test without its follower.
    let mut cluster = Cluster::start_with(1, &["--election-min-ms=30000"]);
    let second = cluster.join();
    assert!(add(&cluster, second).ends().success());
    signal(cluster.process(second), Signal::STOP);
    let leader = &cluster.member(0).http;
    for line in [
        "DELETE /api/v1/sessions/9",
        "DELETE /api/v1/members/2?force",
    ] {
        let mut caller = TcpStream::connect(leader).unwrap();
        let head = Request::new(leader, line).with_local_token().head();
        caller.write_all(head.as_bytes()).unwrap();
        wait_for_metric(&cluster, 0, "pending_commands", 1);
        drop(caller);
        wait_for_metric(&cluster, 0, "pending_commands", 0);
    }
    assert_eq!(metric(leader, "has_leader"), Some(1));
}

#[test]
fn a_forced_removal_is_lost_with_its_leader_and_works_when_repeated() {
    let (mut cluster, [old, leaving, third]) = trio();
    let remove = format!("remove {} --force", leaving + 1);
    let (mut command, _relay) =
        signal_during(&cluster, old, &remove, (Signal::KILL, &[leaving, third]));
    wait_for_metric(&cluster, old, "has_leader", 0);
    let line = format!("DELETE /api/v1/members/{}?force", leaving + 1);
    let refusal = Request::new(&cluster.member(old).http, &line)
        .with_local_token()
        .send();
    assert_eq!(refusal.unwrap().json()["error"], "UNAVAILABLE");

    // The old leader has the request in its log, so it must not win the election.
    signal(cluster.process(old), Signal::STOP);
    for number in [leaving, third] {
        cluster.kill(number);
        cluster.run(number);
    }
    run(&cluster, third, "put /elected yes");
    signal(cluster.process(old), Signal::CONT);
    assert_eq!(command.ends().code(), Some(1), "{}", command.log());
    assert!(command.log().contains("has not made the change"));
    // This write would follow the removal, if the old leader still held that.
    run(&cluster, old, "put /back yes");
    let status = get(&cluster, old, "/api/v1/status");
    assert_eq!(voters(&status).len(), 3, "{status}");
    assert_eq!(status["change_pending"], false);

    // Forced, a removal is made although it leaves no majority until `old` is back.
    cluster.kill(old);
    let mut again = Command::new(binary());
    again.arg("cluster").args(remove.split(' '));
    let mut again = Process::logged(&remove, again.args(["--server", &cluster.servers()]));
    wait_until(
        "the joint configuration is in force",
        || voters(&get(&cluster, third, "/api/v1/status")),
        |voters| voters.len() == 2,
    );
    cluster.run(old);
    assert!(again.ends().success(), "{}", again.log());
}

#[test]
fn the_command_learns_that_a_later_leader_has_replaced_a_member() {
    let (mut cluster, [leader, follower, lost]) = trio();
    cluster.kill(lost);
    cluster.wipe(lost, false);
    cluster.run(lost);
    wait_for_state(&cluster, lost, "waiting");
    let replace = format!("replace {}", lost + 1);
    let (mut command, _relay) =
        signal_during(&cluster, leader, &replace, (Signal::STOP, &[follower]));
    wait_for_metric(&cluster, leader, "has_leader", 0);
    // Whoever wins needs the old leader's vote, and so has the request in its log.
    signal(cluster.process(follower), Signal::CONT);
    assert!(command.ends().success(), "{}", command.log());
    assert!(command.log().contains("is replaced"));
    wait_for_state(&cluster, lost, "member");
}
