//! What a server does for its own safety without being asked.

use std::fs;

use otterkeeper_tests::process::{
    Cluster, Request, feed, http, otterkeeper, skip_unless_linux, wait_for_success, wait_until,
};

use crate::server::lifecycle::{doctor, run, wait_for_state};
use crate::zookeeper::member_port::{STRANGER, ask_from};

const ANN: &str = "--auth=digest:ann:secret";
const SECRET: &str = "--member-secret=otter";

/// Starts a member that treats its loopback address as a network address.
fn run_exposed(cluster: &mut Cluster, number: usize, flags: &[&str]) {
    let address = cluster.member(number).http.clone();
    cluster.member_mut(number).http = address.replace("127.0.0.1", "127.1");
    cluster.run_with(number, |command| command.args(flags));
    cluster.member_mut(number).http = address;
}

/// What a command that must fail says.
fn refusal(cluster: &Cluster, words: &str) -> String {
    let words = Vec::from_iter(words.split(' '));
    let (code, output, error) = feed(&cluster.member(0).http, &words, b"");
    assert_eq!(code, Some(1), "{words:?}: {output}{error}");
    output + &error
}

fn add_words(cluster: &Cluster, number: usize) -> String {
    cluster.wait_until_up(number);
    let (id, address) = (number + 1, &cluster.member(number).http);
    format!("cluster add {id} ws://{address}")
}

#[test]
fn only_the_members_machines_administer() {
    if skip_unless_linux("more than one loopback address") {
        return;
    }
    let cluster = Cluster::start(1);
    let code = |from, request| ask_from(&cluster, from, request, "")[9..12].to_owned();
    for request in [
        "POST /api/v1/backup",
        "DELETE /api/v1/sessions/7",
        "DELETE /api/v1/members/1",
    ] {
        assert_eq!(code(STRANGER, request), "403", "{request}");
        assert_ne!(code("127.0.0.1", request), "403", "{request}");
    }
    assert_eq!(code(STRANGER, "GET /api/v1/znodes/"), "200");
}

#[test]
fn protected_data_goes_only_to_a_listed_server() {
    let mut cluster = Cluster::start(3);
    run(&cluster, 0, &format!("create /secret x auth::cdrwa {ANN}"));
    let number = cluster.join();
    let why = refusal(&cluster, &add_words(&cluster, number));
    assert!(why.contains("would get protected data"), "{why}");

    cluster.kill(2);
    cluster.wipe(2, false);
    cluster.run(2);
    run(&cluster, 0, "cluster replace 3");
}

#[test]
fn a_cluster_on_the_network_needs_a_secret_and_gets_one_without_downtime() {
    let mut cluster = Cluster::prepare(3, &[]);
    run_exposed(&mut cluster, 0, &[]);
    assert!(!cluster.ends(0));
    assert!(cluster.log(0).contains("set the same --member-secret"));

    cluster.run_all();
    cluster.wait_all();
    let mut roll = |flags: &[&str]| {
        for number in 0..3 {
            cluster.stop(number);
            run_exposed(&mut cluster, number, flags);
            cluster.wait_all();
            run(&cluster, number, "set / rolled");
        }
        otterkeeper(&["doctor", "--server", &cluster.servers()])
    };
    let exposed = roll(&[]);
    let findings = String::from_utf8_lossy(&exposed.stdout);
    assert!(findings.contains("can impersonate a member"), "{findings}");
    assert_eq!(exposed.status.code(), Some(1));
    roll(&[SECRET, "--allow-plain=members"]);
    let findings = String::from_utf8(roll(&[SECRET]).stdout).unwrap();
    assert!(!findings.contains("impersonate"), "{findings}");
}

#[test]
fn a_single_server_on_the_network_has_no_peers() {
    let mut cluster = Cluster::prepare(1, &[]);
    run_exposed(&mut cluster, 0, &[]);
    cluster.wait(0);
    let number = cluster.join();
    let why = refusal(&cluster, &add_words(&cluster, number));
    assert!(why.contains("--member-secret"), "{why}");
    wait_for_success(&["doctor", "--server", &cluster.member(0).http]);
}

#[test]
fn a_server_that_demands_less_is_not_added() {
    let mut cluster = Cluster::prepare(1, &[]);
    let guards = ["--enforce-auth=digest", "--admin-token=otter"];
    cluster.run_with(0, |command| command.args(guards));
    cluster.wait(0);
    let number = cluster.join();
    let add = add_words(&cluster, number) + " --admin-token=otter";
    let why = refusal(&cluster, &add);
    assert!(
        why.contains("--enforce-auth, and its --admin-token"),
        "{why}"
    );
    cluster.stop(number);
    cluster.run_with(number, |command| command.args(guards));
    run(&cluster, 0, &add);
}

#[test]
fn what_is_written_below_a_protected_znode_is_protected() {
    let cluster = Cluster::start(1);
    let ann = |words: &str| run(&cluster, 0, &format!("{words} {ANN}"));
    ann("create /ann x auth::cdrwa");
    ann("create /ann/created x");
    ann("put -p /ann/put/deep x");
    ann("create /ann/open x world:anyone:cdrwa");
    ann("put /ann/shared x --acl world:anyone:r");
    wait_for_success(&[
        "multi",
        "create /ann/multi x",
        ANN,
        "--server",
        &cluster.servers(),
    ]);
    let put = Request::new(
        &cluster.servers(),
        "PUT /api/v1/znodes/ann/http/deep?parents",
    );
    let reply = put.headers(["Authorization: digest ann:secret"]).send();
    assert_eq!(reply.unwrap().code, 201);
    let read = |name| {
        http(
            &cluster.servers(),
            "GET",
            &format!("/api/v1/znodes/ann/{name}"),
        )
    };
    for name in ["created", "put", "put/deep", "multi", "http", "http/deep"] {
        assert_eq!(read(name).unwrap().0, 403, "{name}");
    }
    for name in ["open", "shared"] {
        assert_eq!(read(name).unwrap().0, 200, "{name}");
    }

    ann("create /drop x world:anyone:c");
    let why = refusal(&cluster, "create /drop/letter x");
    assert!(why.contains("inherit"), "{why}");
}

#[test]
fn a_restored_cluster_waits_for_the_old_locks_and_says_so() {
    let mut cluster = Cluster::start_with(1, &["--session-max-ms=6000"]);
    let file = cluster.folder().join("backup").display().to_string();
    run(&cluster, 0, &format!("backup {file}"));
    cluster.kill(0);
    cluster.wipe(0, false);
    let data = format!("--data={}", cluster.data(0).display());
    let restored = wait_for_success(&["restore", &file, "--id=1", &data]);
    assert!(String::from_utf8_lossy(&restored.stdout).contains("first waits"));
    // A restart does not shorten the wait.
    for _ in 0..2 {
        cluster.kill(0);
        cluster.run(0);
        let ready = || http(&cluster.member(0).http, "GET", "/readyz").unwrap_or_default();
        wait_until("it waits", ready, |(code, why)| {
            *code == 503 && why.contains("their locks")
        });
    }
    cluster.wait(0);
    run(&cluster, 0, "create /served");
}

#[test]
fn an_export_without_a_leader_must_be_asked_for() {
    let mut cluster = Cluster::start(2);
    cluster.kill(1);
    let export = |query| {
        http(
            &cluster.member(0).http,
            "POST",
            &format!("/api/v1/export{query}"),
        )
    };
    assert_eq!(export("").unwrap().0, 503);
    assert_eq!(export("?old").unwrap().0, 200);
}

#[test]
fn a_server_remembers_its_cluster_beside_its_settings() {
    let mut cluster = Cluster::prepare(1, &[]);
    let settings = cluster.folder().join("settings.toml");
    fs::write(&settings, "").unwrap();
    cluster.set_flags(vec![format!("--config={}", settings.display())]);
    cluster.run(0);
    cluster.wait(0);
    cluster.kill(0);
    cluster.wipe(0, false);
    cluster.run(0);
    wait_for_state(&cluster, 0, "waiting");
    let findings = doctor(&cluster, 0);
    assert!(findings.contains("settings.toml.cluster"), "{findings}");
}

#[test]
fn a_limit_of_0_is_none_and_doctor_names_refused_clients() {
    let none = [
        "--connections=0",
        "--connections-per-address=0",
        "--requests-per-connection=0",
    ];
    run(&Cluster::start_with(1, &none), 0, "create /served");

    let cluster = Cluster::start_with(1, &["--connections=1"]);
    let _first = otterkeeper_rig::wire::Wire::session(&cluster.member(0).zk, 40_000);
    let findings = doctor(&cluster, 0);
    assert!(findings.contains("1 of the 1 --connections"), "{findings}");
    assert!(
        !otterkeeper(&["get", "/", "--server", &cluster.servers()])
            .status
            .success()
    );
    let findings = refusal(&cluster, "doctor");
    assert!(
        findings.contains("at the limit of --connections"),
        "{findings}"
    );
}
