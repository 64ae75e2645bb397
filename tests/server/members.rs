//! Real processes join and leave as members, by the commands that an operator types. The tests
//! check the server's answers, and that no acknowledged write is lost.

use core::time::Duration;
use std::io::ErrorKind;
use std::net::TcpListener;
use std::thread::{self, sleep};

use otterkeeper_tests::process::{
    Cluster, Member, http, otterkeeper, wait_for_success, wait_until,
};
use serde_json::Value;

#[test]
fn members_come_and_go() {
    let mut cluster = Cluster::start(3);
    let writes = |cluster: &Cluster, path: &str| {
        let server = &cluster.member(0).http;
        let written = otterkeeper(&["create", "--server", server, path, "here"]);
        assert!(written.status.success(), "{written:?}");
    };
    writes(&cluster, "/before");

    // A fourth member, first as a learner, then as a voter.
    let fourth = cluster.join();
    let url = format!("ws://{}", cluster.member(fourth).http);
    assert_eq!(state(&cluster, fourth), "joining");
    says(&cluster, &["promote", "4"], Err("4 is not a member"));
    says(&cluster, &["add", "5", &url], Err("member 4 answers at"));
    says(
        &cluster,
        &["add", "4", "ws://127.0.0.1:1"],
        Err("no server answers at"),
    );
    says(
        &cluster,
        &["add", "4", &url, "--learner"],
        Ok("member 4 is a learner"),
    );
    same_members(
        &cluster,
        &[0, 1, 2, 3],
        &["voter", "voter", "voter", "learner"],
    );
    says(&cluster, &["add", "4", &url], Err("4 is already a member"));
    says(&cluster, &["promote", "4"], Ok("member 4 is a voter"));
    says(
        &cluster,
        &["promote", "4"],
        Err("member 4 is already a voter"),
    );
    same_members(&cluster, &[0, 1, 2, 3], &["voter"; 4]);
    writes(&cluster, "/four");
    has(&cluster, fourth, "/before");
    has(&cluster, fourth, "/four");

    // After a restart it finds the others again, without `--peer`.
    cluster.kill(fourth);
    cluster.run(fourth);
    cluster.wait(fourth);

    // The leader is removed too. It then serves no client, and the others go on.
    let leader = wait_for_leader(&cluster, &[0, 1, 2, 3]);
    let number = (leader + 1).to_string();
    says(
        &cluster,
        &["remove", &number],
        Ok(&format!("member {number} is removed")),
    );
    let rest: Vec<usize> = (0..4).filter(|member| *member != leader).collect();
    same_members(&cluster, &rest, &["voter"; 3]);
    wait_for_leader(&cluster, &rest);
    wait_until_removed(&cluster, leader);
    says(&cluster, &["remove", &number], Err("is not a member"));
    has(&cluster, rest[0], "/four");

    // With a new disk it comes back under its old ID.
    cluster.kill(leader);
    cluster.wipe(leader, true);
    cluster.run(leader);
    assert_eq!(state(&cluster, leader), "joining");
    let url = format!("ws://{}", cluster.member(leader).http);
    says(
        &cluster,
        &["add", &number, &url],
        Ok(&format!("member {number} is a voter")),
    );
    same_members(&cluster, &[0, 1, 2, 3], &["voter"; 4]);
    cluster.wait(leader);
    has(&cluster, leader, "/before");
    writes(&cluster, "/after");
    has(&cluster, leader, "/after");
}

#[test]
fn a_lost_disk_waits_until_it_is_swapped_in() {
    let mut cluster = Cluster::start(3);
    says(
        &cluster,
        &["replace", "2"],
        Err("member 2 is still running"),
    );
    // The other members dial the member with the lowest ID, and the one with the highest dials the
    // others.
    cluster.kill(0);
    cluster.wipe(0, false);
    wait_for_leader(&cluster, &[1, 2]);
    says(&cluster, &["replace", "1"], Err("no server answers at"));
    cluster.run(0);
    cluster.wait_until_up(0);
    says(
        &cluster,
        &["add"],
        Err("run `otterkeeper cluster replace 1`"),
    );
    assert_eq!(state(&cluster, 0), "joining");
    says(&cluster, &["replace", "1"], Ok("member 1 is replaced"));
    same_members(&cluster, &[0, 1, 2], &["voter"; 3]);

    // The other way: with --join, remove and add.
    cluster.kill(2);
    cluster.wipe(2, true);
    cluster.run(2);
    assert_eq!(state(&cluster, 2), "joining");
    let url = format!("ws://{}", cluster.member(2).http);
    says(&cluster, &["add", "3", &url], Err("3 is already a member"));
    says(&cluster, &["remove", "3"], Ok("member 3 is removed"));
    says(&cluster, &["add", "3", &url], Ok("member 3 is a voter"));
    same_members(&cluster, &[0, 1, 2], &["voter"; 3]);
    // Its vote counts once another member is gone.
    cluster.kill(0);
    wait_for_leader(&cluster, &[1, 2]);
    cluster.wait(2);
}

/// Of three members one is lost, and the operator types the ID of another one.
#[test]
fn a_change_needs_a_majority_of_the_new_voters() {
    let superuser = ["--super-digest", "super:8lfpZz8caX8X0dHQO/4ZwlfgMEE="];
    let mut cluster = Cluster::start_with(3, &[&["--reconfig"][..], &superuser].concat());
    // Right after the start, the configuration may get entries of its own.
    let fourth = cluster.join();
    let url = format!("ws://{}", cluster.member(fourth).http);
    assert_eq!(state(&cluster, fourth), "joining");
    says(&cluster, &["add", "4", &url], Ok("member 4 is a voter"));
    says(&cluster, &["remove", "4"], Ok("member 4 is removed"));
    cluster.kill(fourth);

    cluster.kill(2);
    let away = "member 3 is down";
    (0..2).for_each(|member| cluster.wait_for_peers(member, 1));
    wait_for_leader(&cluster, &[0, 1]);
    says(&cluster, &["remove", "2"], Err(away));
    // The leader counts a member as present until it has been silent for twice the longest election
    // timeout.
    sleep(Duration::from_millis(4_500));
    let server = &cluster.member(0).http;
    let auth = ["--server", server, "--auth", "digest:super:otter"];
    let output = otterkeeper(&[&["reconfig"][..], &auth, &["-remove", "2"]].concat());
    let printed = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(printed.contains("NEW_CONFIG_NO_QUORUM"), "{printed}");
    same_members(&cluster, &[0, 1], &["voter"; 3]);
    says(&cluster, &["remove", "3"], Ok("member 3 is removed"));
    says(
        &cluster,
        &["remove", "2", "--force"],
        Ok("member 2 is removed"),
    );
}

/// A member gets an old copy of its data back, and the leader that knows better is gone. Another
/// member has heard what was acknowledged.
#[test]
fn an_old_copy_of_the_data_is_refused() {
    let mut cluster = Cluster::start(3);
    let leader = wait_for_leader(&cluster, &[0, 1, 2]);
    let member = (leader + 1) % 3;
    cluster.kill(member);
    let restore = cluster.copy(member);
    cluster.run(member);
    cluster.wait(member);
    let server = &cluster.member(leader).http;
    for path in ["/one", "/two"] {
        let written = otterkeeper(&["create", "--server", server, path]);
        assert!(written.status.success(), "{written:?}");
    }
    has(&cluster, member, "/two");
    // Wait for the members' pings, once per second, to spread what was acknowledged. No status
    // shows when they have.
    sleep(Duration::from_secs(3));
    cluster.kill(member);
    cluster.kill(leader);
    restore();
    cluster.run(member);
    assert!(!cluster.ends(member), "the third one tells it");
}

/// Members are told their new addresses by `--peer`. The configuration follows, for clients and for
/// later starts.
#[test]
fn all_members_move_to_new_addresses() {
    let mut cluster = Cluster::start(3);
    for _ in 0..2 {
        cluster.relocate();
        let members = [0, 1, 2].map(|number| cluster.member(number));
        let config = || {
            let config = otterkeeper(&["config", "--server", &members[0].http]);
            String::from_utf8_lossy(&config.stdout).into_owned()
        };
        wait_until(
            "the configuration has the new addresses",
            config,
            |config| {
                let is_listed = |member: &&Member| {
                    config.contains(&format!("={}:", member.http))
                        && config.contains(&format!(";{}", member.zk))
                };
                members.iter().all(is_listed)
            },
        );
        let status = otterkeeper(&["cluster", "status", "--server", &members[2].http]);
        assert!(status.status.success(), "{status:?}");
        let leader = wait_for_leader(&cluster, &[0, 1, 2]);
        let next = ((leader + 1) % 3 + 1).to_string();
        says(&cluster, &["transfer", &next], Ok("transferred"));
    }
}

/// A member that is removed while it is away learns of it when it comes back, however late. The
/// member with the highest ID connects to the others; the others connected to the one with the
/// lowest, and have forgotten it.
#[test]
fn a_member_removed_while_away_hears_of_it_later() {
    for away in [2, 0] {
        let mut cluster = Cluster::start(3);
        cluster.kill(away);
        let rest: Vec<usize> = (0..3).filter(|member| *member != away).collect();
        wait_for_leader(&cluster, &rest);
        let number = (away + 1).to_string();
        let out = format!("member {number} is removed");
        says(&cluster, &["remove", &number], Ok(&out));
        // Real time must pass: the others try to reach a removed member for three more seconds.
        sleep(Duration::from_secs(4));
        cluster.run(away);
        wait_until_removed(&cluster, away);
        let removed = &cluster.member(away).http;
        let (code, printed) = http(removed, "GET", "/readyz").expect("it answers");
        assert_eq!(code, 503, "{printed}");
        let output = otterkeeper(&["ls", "/", "--server", removed]);
        let complaint = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(
            complaint.contains("removed from its cluster"),
            "{complaint}"
        );
    }
}

#[test]
fn doctor_tells_a_removed_server_from_a_member_that_is_down() {
    let mut cluster = Cluster::start(3);
    cluster.kill(2);
    wait_for_leader(&cluster, &[0, 1]);
    let (servers, gone) = (cluster.servers(), &cluster.member(2).http);
    let doctor = || {
        let output = otterkeeper(&["doctor", "--server", &servers]);
        let printed = String::from_utf8_lossy(&output.stdout).into_owned();
        (output.status.code(), printed)
    };
    let (code, printed) = doctor();
    assert_eq!(code, Some(1), "{printed}");
    assert!(
        printed.contains(&format!("be reached ({gone})")),
        "{printed}"
    );

    says(&cluster, &["remove", "3"], Ok("member 3 is removed"));
    wait_until(
        "the address is only a warning",
        doctor,
        |(code, printed)| {
            *code == Some(0) && printed.contains(&format!("nothing answers at {gone}"))
        },
    );
}

/// ZooKeeper's `reconfig` removes, adds and changes members, and `/zookeeper/config` names their
/// addresses for clients.
#[test]
fn reconfig_takes_zookeepers_texts() {
    let superuser = ["--super-digest", "super:8lfpZz8caX8X0dHQO/4ZwlfgMEE="];
    let mut cluster = Cluster::start_with(3, &[&["--reconfig"][..], &superuser].concat());
    let server = cluster.member(0).http.clone();
    let run = |words: &[&str], auth: bool| {
        let mut args = vec![words[0], "--server", &server];
        if auth {
            args.extend(["--auth", "digest:super:otter"]);
        }
        args.extend(&words[1..]);
        let output = otterkeeper(&args);
        let printed = [output.stdout, output.stderr].concat();
        let printed = String::from_utf8_lossy(&printed).into_owned();
        (output.status.success(), printed)
    };
    let refused = |words: &[&str], auth: bool, why: &str| {
        let (done, printed) = run(words, auth);
        assert!(!done && printed.contains(why), "{words:?}: {printed}");
    };
    let done = |words: &[&str]| {
        let (done, printed) = run(words, true);
        assert!(done, "{words:?}: {printed}");
        printed
    };
    let clients = |cluster: &Cluster, members: &[usize]| {
        let of = |member: &usize| &*cluster.member(*member).zk;
        members.iter().map(of).collect::<Vec<_>>().join(",")
    };
    assert!(done(&["config", "-c"]).ends_with(&format!(" {}\n", clients(&cluster, &[0, 1, 2]))));

    let fourth = cluster.join();
    let line = |cluster: &Cluster, role: &str| {
        let member = cluster.member(fourth);
        let port = member.http.rsplit_once(':').expect("HOST:PORT").1;
        format!("server.4={}:{port}:{role};{}", member.http, member.zk)
    };
    let observer = line(&cluster, "observer");
    let denied = "permission denied for";
    refused(&["reconfig", "-add", &observer], false, denied);
    // The server connects to no address that an unauthorized client names.
    let door = TcpListener::bind("127.0.0.1:0").expect("loopback has free ports");
    let address = door.local_addr().expect("it is bound");
    let behind = format!("server.5={address}:1:participant;2181");
    refused(&["reconfig", "-add", &behind], false, denied);
    door.set_nonblocking(true).expect("a socket can be asked");
    let nobody = door.accept().map_err(|error| error.kind());
    assert_eq!(nobody.err(), Some(ErrorKind::WouldBlock));
    door.set_nonblocking(false).expect("a socket can wait");
    let knocks = thread::spawn(move || door.accept().is_ok());
    refused(&["reconfig", "-add", &behind], true, "are not responding");
    assert!(
        knocks.join().expect("it waits for one"),
        "the right is enough"
    );
    refused(
        &["reconfig", "-add", "server.5=127.0.0.1:1:1;2181"],
        true,
        "are not responding",
    );
    refused(&["reconfig", "-add", &observer, "-v", "1"], true, "version");
    assert!(done(&["reconfig", "-add", &observer]).contains(&observer));
    let voter = line(&cluster, "participant");
    assert!(done(&["reconfig", "-add", &voter]).contains(&voter));
    same_members(&cluster, &[0, 1, 2, 3], &["voter"; 4]);
    assert!(done(&["config", "-c"]).contains(&clients(&cluster, &[0, 1, 2, 3])));

    // The second member leaves, and the first one changes its client address in the same request.
    let first = format!("server.1={server}:1:participant;10.0.0.1:2181");
    let printed = done(&["reconfig", "-add", &first, "-remove", "2"]);
    assert!(
        printed.contains(";10.0.0.1:2181") && !printed.contains("server.2="),
        "{printed}"
    );
    same_members(&cluster, &[0, 2, 3], &["voter"; 3]);
    wait_until_removed(&cluster, 1);
}

/// Runs `otterkeeper cluster ...` and compares the result.
fn says(cluster: &Cluster, words: &[&str], expected: Result<&str, &str>) {
    let servers = cluster.servers();
    let mut args = vec!["cluster", words[0], "--server", &servers];
    args.extend(&words[1..]);
    let output = otterkeeper(&args);
    let printed = String::from_utf8_lossy(&output.stdout);
    let complained = String::from_utf8_lossy(&output.stderr);
    match expected {
        Ok(done) => assert_eq!(
            (output.status.code(), printed.trim()),
            (Some(0), done),
            "{complained}"
        ),
        Err(why) => {
            assert_eq!(output.status.code(), Some(1), "{printed}{complained}");
            assert!(complained.contains(why), "{words:?}: {complained}");
        }
    }
}

fn status(cluster: &Cluster, member: usize) -> Value {
    let answer = http(&cluster.member(member).http, "GET", "/api/v1/status");
    let text = answer.map_or_else(String::new, |(_, body)| body);
    serde_json::from_str(&text).unwrap_or(Value::Null)
}

#[track_caller]
fn state(cluster: &Cluster, member: usize) -> Value {
    let what = format!("member {} reports its state", member + 1);
    wait_until(
        &what,
        || status(cluster, member)["state"].take(),
        Value::is_string,
    )
}

#[track_caller]
fn wait_until_removed(cluster: &Cluster, member: usize) {
    let what = format!("member {} knows that it is removed", member + 1);
    wait_until(&what, || state(cluster, member), |state| state == "removed");
}

fn statuses(cluster: &Cluster, members: &[usize]) -> Vec<Value> {
    members
        .iter()
        .map(|&member| status(cluster, member))
        .collect()
}

/// Waits until these members agree on the members and their roles.
#[track_caller]
fn same_members(cluster: &Cluster, members: &[usize], roles: &[&str]) {
    let agrees = |status: &Value| {
        let listed = status["members"].as_array().into_iter().flatten();
        let listed: Vec<&str> = listed
            .filter_map(|member| member["role"].as_str())
            .collect();
        listed == roles && status["change_pending"] == false
    };
    let what = format!("the members at {members:?} list {roles:?}");
    wait_until(
        &what,
        || statuses(cluster, members),
        |all| all.iter().all(agrees),
    );
}

/// Waits until a member shows this znode to its readers.
#[track_caller]
fn has(cluster: &Cluster, member: usize, path: &str) {
    wait_for_success(&["get", "--server", &cluster.member(member).http, path]);
}

/// Waits until one of these members leads, and returns it.
#[track_caller]
fn wait_for_leader(cluster: &Cluster, members: &[usize]) -> usize {
    let leader = |all: &Vec<Value>| all.iter().position(|status| status["role"] == "leader");
    let what = format!("one of the members at {members:?} leads");
    let all = wait_until(
        &what,
        || statuses(cluster, members),
        |all| leader(all).is_some(),
    );
    members[leader(&all).expect("one leads")]
}
