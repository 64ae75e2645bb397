//! What `doctor`, `may-stop`, the metrics and the log report of a cluster that works, but badly.

use core::time::Duration;
use std::thread::sleep;

use otterkeeper_tests::process::{
    Cluster, Signal, metric, otterkeeper, signal, skip_unless_linux, wait_until,
};

use super::gathered::ask;
use crate::nemesis::links::Links;

/// Three members that reach each other through relays. They are not started yet.
pub(super) fn with_links() -> Option<(Cluster, Links)> {
    if skip_unless_linux("/proc, from which the relays learn their callers") {
        return None;
    }
    let mut cluster = Cluster::prepare(3, &[]);
    let links = Links::open(&[0, 1, 2].map(|number| cluster.member(number).http.clone()));
    let relays = links.relays.iter().map(|relay| relay.address.clone());
    cluster.set_addresses(&Vec::from_iter(relays));
    Some((cluster, links))
}

/// A command's exit code, and all that it prints.
pub(crate) fn run(servers: &str, words: &str) -> (Option<i32>, String) {
    let mut args = Vec::from_iter(words.split(' '));
    args.extend(["--server", servers]);
    let output = otterkeeper(&args);
    let text = [output.stdout, output.stderr].concat();
    (output.status.code(), String::from_utf8(text).unwrap())
}

/// Waits until `doctor` prints a line that has all these parts. Returns that line.
#[track_caller]
pub(crate) fn wait_for_finding(servers: &str, parts: &[&str]) -> String {
    let has_parts = |line: &&str| parts.iter().all(|part| line.contains(part));
    let (_, report) = wait_until(
        &format!("doctor reports {parts:?}"),
        || run(servers, "doctor"),
        |(_, report)| report.lines().any(|line| has_parts(&line)),
    );
    report.lines().find(has_parts).unwrap().to_owned()
}

#[test]
fn a_broken_link_between_followers_is_named_and_counted_everywhere() {
    let Some((mut cluster, links)) = with_links() else {
        return;
    };
    cluster.run_all();
    cluster.wait_all();
    let (servers, leader) = (cluster.servers(), cluster.wait_for_leader());
    let [one, other] = [[1, 2], [0, 2], [0, 1]][leader];
    let tolerance = || metric(&cluster.member(leader).http, "failure_tolerance");
    wait_for_finding(&servers, &["ok", "can tolerate losing 1 more"]);
    wait_until("one voter can fail", tolerance, |count| *count == Some(1));
    // A brief trouble right after a member's start is attributed to that start.
    let report = || ask(&cluster.member(leader).http, "/api/v1/cluster");
    wait_until("the start is over", report, |report| {
        (0..3).all(|at| report["members"][at]["report"]["uptime_ms"].as_u64() > Some(5_000))
    });

    let cuts = links.between(one, other).map(|direction| direction.cut());
    let pair = format!("members {} and {}", one + 1, other + 1);
    let cause = format!("{pair} cannot reach each other");
    wait_for_finding(
        &servers,
        &["warning", &pair, "no connection for", "firewalls"],
    );
    wait_for_finding(&servers, &["warning", "losing 0 more, because", &cause]);
    assert_eq!(run(&servers, "doctor").0, Some(0), "no client is affected");
    assert_eq!(tolerance(), Some(0));
    cluster.wait_for_log(one, &format!("member {} is unreachable", other + 1));
    // Even the ends of the link see each other, through the leader.
    for number in 0..3 {
        let server = &cluster.member(number).http;
        let may_stop = |number: usize| run(server, &format!("cluster may-stop {}", number + 1));
        wait_until(
            "the link is blamed",
            || may_stop(leader),
            |(_, text)| text.contains(&cause),
        );
        wait_until(
            "a follower may stop",
            || may_stop(one),
            |(code, _)| *code == Some(0),
        );
        let shown = || ask(server, "/api/v1/cluster")["failure_tolerance"].clone();
        wait_until("the report agrees", shown, |count| *count == 0);
    }
    let (code, refusal) = run(
        &servers,
        &format!("cluster rebalance --admin-token={}", cluster.local_token(0)),
    );
    assert!(code == Some(1) && refusal.contains(&cause), "{refusal}");

    drop(cuts);
    wait_for_finding(&servers, &["ok", "can tolerate losing 1 more"]);
    wait_for_finding(
        &servers,
        &["ok", &pair, "lost packets or stalled", "which ended"],
    );
}

#[test]
fn a_lossy_link_is_named() {
    let Some((mut cluster, links)) = with_links() else {
        return;
    };
    cluster.run_all();
    cluster.wait_all();
    for direction in links.between(0, 2) {
        direction.set_loss(20);
    }
    let link = "the link between members 1 and 3 lost packets";
    wait_for_finding(
        &cluster.servers(),
        &["warning", link, "were late in", "congestion"],
    );
    cluster.wait_for_log(0, link);
    let degraded = || metric(&cluster.member(0).http, "degraded{kind=\"link_delays\"}");
    wait_until("the metric shows it", degraded, |value| *value == Some(1));
}

#[test]
fn a_starved_member_is_named() {
    let cluster = Cluster::start(3);
    let pid = cluster.process(1);
    let throttle = || {
        for _ in 0..10 {
            signal(pid, Signal::STOP);
            sleep(Duration::from_millis(100));
            signal(pid, Signal::CONT);
            sleep(Duration::from_millis(20));
        }
        cluster.log(1)
    };
    let trouble = "member 2 was kept from running for at least";
    wait_until("it notices", throttle, |log| log.contains(trouble));
    wait_for_finding(&cluster.servers(), &[trouble, " % of "]);
}

#[test]
fn elections_are_reported_and_logged_with_their_reasons() {
    let mut cluster = Cluster::start(3);
    let (servers, first) = (cluster.servers(), cluster.wait_for_leader());
    let second = (first + 1) % 3;
    let (code, text) = run(&servers, &format!("cluster transfer {}", second + 1));
    assert_eq!((code, &*text), (Some(0), "transferred\n"));
    wait_for_finding(
        &servers,
        &["ok", &format!("because member {} handed over", first + 1)],
    );
    cluster.wait_for_log(first, "reason=\"this leader handed over\"");
    cluster.wait_for_log(
        second,
        "reason=\"the leader asked this member to take over\"",
    );

    cluster.kill(second);
    let reason = format!("because member {} became unreachable", second + 1);
    wait_for_finding(&servers, &["elections in the last 5 min", &reason]);
    let log = cluster.log(first);
    let changes = log
        .lines()
        .filter(|line| line.contains("term or leader changed"));
    assert!(
        changes.clone().count() > 3 && changes.clone().all(|line| line.contains("reason=")),
        "{log}"
    );
}
