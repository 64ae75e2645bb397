//! What a server does for its own safety without being asked.

use core::time::Duration;
use std::fs;

use otterkeeper_rig::relay::Relay;
use otterkeeper_rig::server::peer_flags;
use otterkeeper_tests::process::{
    Cluster, Request, binary, feed, free_address, http, otterkeeper, wait_for_success, wait_until,
};

use crate::server::lifecycle::{doctor, get, run, wait_for_state};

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
fn a_proxy_makes_nobody_an_administrator() {
    let cluster = Cluster::start(1);
    let proxy = Relay::open(&free_address(), &cluster.servers(), Duration::ZERO).unwrap();
    for request in [
        "POST /api/v1/backup",
        "DELETE /api/v1/sessions/7",
        "DELETE /api/v1/members/1",
    ] {
        let code = |server| {
            Request::new(server, request)
                .with_local_token()
                .send()
                .unwrap()
                .code
        };
        assert_eq!(code(&proxy.address), 401, "{request}");
        assert_ne!(code(&cluster.member(0).http), 401, "{request}");
    }
    let through_proxy = |words| feed(&proxy.address, words, b"");
    assert!(
        through_proxy(&["backup", "-"])
            .2
            .contains("only administrators")
    );
    assert_eq!(through_proxy(&["get", "/"]).0, Some(0));
}

#[test]
fn a_check_expects_the_local_token_and_creates_none() {
    let cluster = Cluster::prepare(1, &[]);
    let state = cluster.folder().join("state");
    let peers = [cluster.servers(), free_address()];
    let mut check = cluster.member(0).otterkeeper(binary(), &peer_flags(&peers));
    let output = check
        .arg("--check")
        .env("XDG_STATE_HOME", &state)
        .output()
        .unwrap();
    assert!(output.status.success() && !state.exists(), "{output:?}");
}

#[test]
fn the_local_token_passes_no_acl() {
    let cluster = Cluster::start(1);
    run(&cluster, 0, &format!("create /secret x auth::cdrwa {ANN}"));
    for words in ["get /secret", "export -o - /secret"] {
        assert!(
            refusal(&cluster, words).contains("permission denied"),
            "{words}"
        );
    }
}

#[test]
fn another_users_server_does_not_become_a_peer() {
    let mut cluster = Cluster::start(3);
    cluster.kill(2);
    let elsewhere = cluster.folder().join("another-user");
    cluster.run_with(2, |server| server.env("XDG_STATE_HOME", elsewhere));
    cluster.wait_for_log(2, "local token");
    cluster.wait_for_peers(0, 1);
    cluster.kill(2);
    cluster.run(2);
    cluster.wait_for_peers(0, 2);
}

#[test]
fn a_server_on_the_network_without_a_token_serves_but_has_no_administrator() {
    let mut cluster = Cluster::prepare(1, &[]);
    cluster.set_addresses(&[]);
    run_exposed(&mut cluster, 0, &[]);
    run(&cluster, 0, "create /served");
    assert!(refusal(&cluster, "backup -").contains("--admin-token"));
    assert!(doctor(&cluster, 0).contains("has no administrator"));
}

#[test]
fn a_path_as_a_secret_founds_no_cluster_and_fails_doctor_in_an_old_one() {
    let mut cluster = Cluster::prepare(1, &[]);
    let file = cluster.folder().join("token");
    fs::write(&file, "otter").unwrap();
    let start = |cluster: &mut Cluster| {
        cluster.run_with(0, |server| server.arg("--admin-token").arg(&file));
    };
    start(&mut cluster);
    assert!(!cluster.ends(0));
    assert!(cluster.log(0).contains("write @FILE"));

    cluster.run(0);
    cluster.wait(0);
    cluster.stop(0);
    start(&mut cluster);
    cluster.wait(0);
    assert!(refusal(&cluster, "doctor").contains("serve --check"));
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
    let mut cluster = Cluster::prepare(1, &["--admin-token=otter"]);
    cluster.set_addresses(&[]);
    run_exposed(&mut cluster, 0, &[]);
    cluster.wait(0);
    let number = cluster.join();
    let why = refusal(
        &cluster,
        &(add_words(&cluster, number) + " --admin-token=otter"),
    );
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
    assert!(why.contains("--admin-token, --enforce-auth"), "{why}");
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
fn a_long_wait_for_old_locks_must_be_chosen_and_can_be_ended() {
    let mut cluster = Cluster::start_secure(1, "session-max-ms = 3600000");
    let file = cluster.folder().join("backup").display().to_string();
    run(
        &cluster,
        0,
        &format!(
            "backup {file} --admin-token=@{}",
            cluster.credentials().path("token")
        ),
    );
    assert!(
        cluster
            .try_command(0, "cluster end-wait")
            .1
            .contains("not waiting")
    );
    cluster.kill(0);
    cluster.wipe(0, false);
    let data = format!("--data={}", cluster.data(0).display());
    let settings = format!("--config={}/1.toml", cluster.folder().display());
    let restore = ["restore", &file, "--id=1", &data, &settings];
    let refusal = String::from_utf8(otterkeeper(&restore).stderr).unwrap();
    assert!(
        refusal.contains("1h 20m") && !cluster.data(0).exists(),
        "{refusal}"
    );

    wait_for_success(&[&restore[..], &["--wait"]].concat());
    cluster.run(0);
    wait_until(
        "it shows the time left",
        || doctor(&cluster, 0),
        |findings| findings.contains("for another 1h 19m"),
    );
    cluster.command(0, "cluster end-wait");
    cluster.command(0, "create /served");
}

#[test]
fn a_restored_cluster_names_removed_peers_and_enforces_the_default_budget() {
    let mut cluster = Cluster::start(3);
    run(&cluster, 0, "cluster remove 3");
    wait_until(
        "doctor names it",
        || doctor(&cluster, 0),
        |findings| findings.contains("removed members (3)"),
    );
    let file = cluster.folder().join("backup").display().to_string();
    run(&cluster, 0, &format!("backup {file}"));
    (0..3).for_each(|number| cluster.kill(number));
    cluster.wipe(0, false);
    let data = format!("--data={}", cluster.data(0).display());
    wait_for_success(&["restore", &file, "--id=1", &data, "--no-wait"]);
    cluster.run(0);
    wait_for_state(&cluster, 0, "provisional");
    cluster.wait_for_log(0, "removed members (3)");
    assert_eq!(
        get(&cluster, 0, "/api/v1/status")["memory"]["enforced"],
        true
    );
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
fn a_mistyped_data_path_founds_no_cluster() {
    let mut cluster = Cluster::start_secure(1, "");
    cluster.command(0, "create /kept");
    cluster.kill(0);
    let data = cluster.data(0);
    cluster.member_mut(0).data = data.with_file_name("mistyped");
    let old = cluster.log(0).len();
    cluster.run(0);
    wait_for_state(&cluster, 0, "forming");
    let (code, unready) = http(&cluster.servers(), "GET", "/readyz").unwrap();
    assert_eq!(code, 503);
    let new_lines = || cluster.log(0).split_off(old);
    let log = wait_until("it logs why", new_lines, |log| log.contains("cluster init"));
    for advice in [unready, doctor(&cluster, 0), log] {
        let at = |words| advice.find(words).unwrap_or_else(|| panic!("{advice}"));
        assert!(
            at("mistyped") < at("otterkeeper restore")
                && at("otterkeeper restore") < at("cluster init")
        );
    }
    assert!(refusal(&cluster, "cluster init").contains("only administrators"));
    cluster.kill(0);
    cluster.member_mut(0).data = data;
    cluster.run(0);
    cluster.command(0, "get /kept");
}

#[test]
fn init_needs_every_listed_server_to_answer_and_to_be_empty() {
    let mut cluster = Cluster::prepare_secure(3, "");
    (0..2).for_each(|number| cluster.run(number));
    let init = |cluster: &Cluster, why: &str| {
        let attempt = || cluster.try_command(0, "cluster init --wait=1s");
        wait_until(why, attempt, |(has_succeeded, output)| {
            assert!(!has_succeeded, "{output}");
            output.contains(why)
        });
    };
    init(&cluster, "all members must be running");
    cluster.run(2);
    cluster.init();
    for number in 0..2 {
        cluster.kill(number);
        cluster.wipe(number, false);
    }
    (0..2).for_each(|number| cluster.run(number));
    init(&cluster, "already belongs to cluster");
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
