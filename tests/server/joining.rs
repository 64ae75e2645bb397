//! What empty and restored servers do with their usual settings: they never make a second cluster,
//! and with `auto-join` they heal the first.

use core::time::Duration;
use std::fs;
use std::thread::sleep;

use otterkeeper_tests::process::{
    Cluster, Request, free_address, http, otterkeeper, voters, wait_for_success, wait_until, word,
};
use serde_json::{Value, json};

const AUTO_JOIN: [&str; 3] = [
    "--auto-join",
    "--replace-after-ms=2000",
    "--member-secret=otter",
];
/// Long enough for several handshakes, and for a member to count as silent.
const A_WHILE: Duration = Duration::from_secs(3);

fn status(cluster: &Cluster, number: usize) -> Value {
    let reply = http(&cluster.member(number).http, "GET", "/api/v1/status");
    reply
        .and_then(|(_, body)| serde_json::from_str(&body).ok())
        .unwrap_or_default()
}

#[track_caller]
fn wait_for_status(cluster: &Cluster, number: usize, field: &str, value: &Value) {
    let what = format!("server {} has {field} = {value}", number + 1);
    wait_until(
        &what,
        || status(cluster, number),
        |status| status[field] == *value,
    );
}

#[track_caller]
fn wait_for_voters(cluster: &Cluster, number: usize, expected: &[u64]) {
    let what = format!("server {} has the voters {expected:?}", number + 1);
    wait_until(
        &what,
        || voters(&status(cluster, number)),
        |voters| voters == expected,
    );
}

#[track_caller]
fn wait_for_log(cluster: &Cluster, words: &str) {
    let logs = || {
        (0..cluster.count())
            .map(|number| cluster.log(number))
            .collect::<String>()
    };
    wait_until(&format!("a server logs {words:?}"), logs, |logs| {
        logs.contains(words)
    });
}

fn lose(cluster: &mut Cluster, number: usize) {
    cluster.kill(number);
    cluster.wipe(number, false);
}

fn at(cluster: &Cluster, number: usize, args: &[&str]) {
    wait_for_success(&[args, &["--server", &cluster.member(number).http]].concat());
}

#[test]
fn a_lost_volume_heals_and_a_new_server_joins_but_no_removed_one() {
    let mut cluster = Cluster::start_with(3, &AUTO_JOIN);
    at(&cluster, 0, &["create", "/kept"]);
    lose(&mut cluster, 0);
    cluster.run(0);
    at(&cluster, 0, &["get", "/kept"]);
    wait_for_voters(&cluster, 0, &[1, 2, 3]);

    cluster.add(4);
    cluster.run(3);
    wait_for_voters(&cluster, 3, &[1, 2, 3, 4]);

    at(&cluster, 0, &["cluster", "remove", "4"]);
    lose(&mut cluster, 3);
    // The removal is remembered by leaders that have only their disks to go by.
    (0..3).for_each(|number| cluster.stop(number));
    cluster.run_all();
    wait_for_log(&cluster, "an operator removed this ID");
    wait_for_status(&cluster, 3, "state", &json!("joining"));
    let doctor = otterkeeper(&["doctor", "--server", &cluster.member(0).http]);
    let output = String::from_utf8_lossy(&doctor.stdout);
    assert!(output.contains("the empty server 4 at"), "{output}");
    at(&cluster, 0, &["cluster", "add"]);
    cluster.wait(3);
}

#[test]
fn an_empty_server_does_not_displace_a_member_that_runs() {
    let mut cluster = Cluster::start_with(3, &AUTO_JOIN);
    // An empty server does not contact the member that has its own ID.
    let id = (cluster.wait_for_leader() as u64 + 1) % 3 + 1;
    let before = status(&cluster, 2)["configuration"].clone();
    let (data, flags) = (cluster.folder().join("twin"), AUTO_JOIN.map(str::to_owned));
    let twin = cluster.add(id);
    twin.data = data;
    let advertise = format!("--advertise={}", twin.http);
    cluster.set_flags([&flags[..], &[advertise]].concat());
    cluster.run(3);
    wait_for_log(&cluster, "has not been silent for long enough");
    sleep(A_WHILE);
    let refused = otterkeeper(&[
        "cluster",
        "replace",
        &id.to_string(),
        "--server",
        &cluster.servers(),
    ]);
    assert!(
        String::from_utf8_lossy(&refused.stderr).contains("is still running"),
        "{refused:?}"
    );
    assert_eq!(status(&cluster, 2)["configuration"], before);
}

#[test]
fn two_empty_members_of_three_wait_for_recover() {
    let mut cluster = Cluster::start_with(3, &AUTO_JOIN);
    at(&cluster, 2, &["create", "/kept"]);
    cluster.stop(2);
    for number in [0, 1] {
        lose(&mut cluster, number);
    }
    // The third is silent, which does not prove that it is empty.
    [0, 1].into_iter().for_each(|number| cluster.run(number));
    sleep(A_WHILE);
    (0..2).for_each(|number| wait_for_status(&cluster, number, "state", &json!("forming")));

    cluster.run(2);
    sleep(A_WHILE);
    (0..2).for_each(|number| wait_for_status(&cluster, number, "state", &json!("joining")));
    assert_eq!(status(&cluster, 2)["leader"], Value::Null);

    // They remember the cluster, even if all three say that they are empty.
    cluster.stop(2);
    let put_back = cluster.copy(2);
    cluster.wipe(2, false);
    (0..2).for_each(|number| cluster.kill(number));
    cluster.run_all();
    sleep(A_WHILE);
    assert!((0..3).all(|number| status(&cluster, number)["cluster"].is_null()));

    cluster.kill(2);
    put_back();
    wait_for_success(&[
        "recover",
        "--no-wait",
        "--data",
        &cluster.data(2).display().to_string(),
    ]);
    cluster.run(2);
    wait_for_voters(&cluster, 0, &[1, 2, 3]);
    at(&cluster, 0, &["get", "/kept"]);
}

/// Two of five are no majority, even if the one that joined is asked.
#[test]
fn a_restored_cluster_serves_once_a_majority_has_joined_and_from_then_on() {
    let old = Cluster::start(1);
    let file = old.folder().join("backup").display().to_string();
    at(&old, 0, &["backup", &file]);
    let mut cluster = Cluster::prepare(5, &["--read-only-mode"]);
    let data = cluster.data(4).display().to_string();
    wait_for_success(&["restore", "--no-wait", &file, "--id", "5", "--data", &data]);
    cluster.member_mut(0).joins = true;
    [4, 0].into_iter().for_each(|number| cluster.run(number));
    let url = format!("ws://{}", cluster.member(0).http);
    at(&cluster, 4, &["cluster", "add", "1", &url]);
    cluster.stop(0);
    cluster.run(0);
    for number in [4, 0] {
        wait_for_voters(&cluster, number, &[1, 5]);
        let member = cluster.member(number);
        let (code, why) = http(&member.http, "GET", "/readyz").expect("it runs");
        assert!(code == 503 && why.contains("cluster add"), "{why}");
        assert_eq!(word(&member.zk, "isro"), "null");
        assert_eq!(
            http(&member.http, "GET", "/api/v1/znodes/").map(|reply| reply.0),
            Some(503)
        );
    }
    cluster.run(1);
    at(&cluster, 4, &["cluster", "add"]);
    [4, 0, 1]
        .into_iter()
        .for_each(|number| cluster.wait(number));

    // Shrunk to one, with a stale list that names a member of another cluster, it still serves.
    for id in ["1", "2"] {
        at(&cluster, 4, &["cluster", "remove", id]);
    }
    cluster.stop(4);
    let mut addresses: Vec<String> = (0..5)
        .map(|number| cluster.member(number).http.clone())
        .collect();
    addresses[0].clone_from(&old.member(0).http);
    cluster.set_addresses(&addresses);
    cluster.run(4);
    at(&cluster, 4, &["create", "/served"]);
    at(&old, 0, &["create", "/served"]);
}

#[test]
fn no_empty_tree_is_served_beside_zookeepers_data() {
    for members in [1, 3] {
        let mut cluster = Cluster::prepare(members, &[]);
        fs::create_dir(cluster.folder().join("version-2")).expect("there is room");
        fs::write(cluster.folder().join("version-2/snapshot.0"), "").expect("there is room");
        cluster.run_all();
        wait_for_log(&cluster, "import-zookeeper");
        match members {
            1 => assert!(!cluster.ends(0)),
            _ => (0..3)
                .for_each(|number| wait_for_status(&cluster, number, "state", &json!("joining"))),
        }
    }
}

/// The cluster has outgrown its peer list, so it keeps its quorum although a majority of the list
/// is gone.
#[test]
fn a_restored_cluster_does_not_grow_beside_the_old_one() {
    let mut cluster = Cluster::start_with(3, &AUTO_JOIN);
    for number in [3, 4] {
        cluster.add(number as u64 + 1);
        cluster.run(number);
    }
    wait_for_voters(&cluster, 2, &[1, 2, 3, 4, 5]);
    wait_for_status(&cluster, 2, "change_pending", &json!(false));
    let file = cluster.folder().join("backup").display().to_string();
    at(&cluster, 2, &["backup", &file]);
    (0..2).for_each(|number| lose(&mut cluster, number));
    wait_for_success(&[
        "restore",
        "--no-wait",
        &file,
        "--id=1",
        "--data",
        &cluster.data(0).display().to_string(),
    ]);
    cluster.run(0);
    cluster.wait_until_up(0);
    cluster.member_mut(1).http = free_address();
    cluster.member_mut(1).joins = true;
    cluster.run(1);
    cluster.wait_until_up(1);
    let url = format!("ws://{}", cluster.member(1).http);
    let refusal = |number: usize, args: &[&str]| {
        let output = otterkeeper(&[args, &["--server", &cluster.member(number).http]].concat());
        assert!(!output.status.success(), "{output:?}");
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
    };
    let printed = refusal(0, &["cluster", "add", "2", &url]);
    assert!(printed.contains("keep one of them"), "{printed}");
    let server = &cluster.member(0).http;
    let request = Request::new(server, "PUT /api/v1/members/2").with_local_token();
    let reply = request
        .body(json!({ "url": url }).to_string())
        .send()
        .unwrap();
    assert!(
        reply.code == 409 && reply.body.contains("has served clients are still running"),
        "{reply:?}"
    );
    // Asked at the old cluster, no command changes the new one.
    for args in [
        &["cluster", "remove", "2"][..],
        &["cluster", "transfer"],
        &["doctor"],
    ] {
        let printed = refusal(2, args);
        assert!(
            printed.contains(&format!("{server}: restored or recovered")),
            "{printed}"
        );
    }
    assert_eq!(voters(&status(&cluster, 0)), [1]);
    at(&cluster, 2, &["create", "/served"]);
}
