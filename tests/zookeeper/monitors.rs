//! Tools that monitor ZooKeeper find the commands and keys that they read, with true values.

use std::io::{Read, Write};
use std::net::TcpStream;

use otterkeeper_tests::process::{Cluster, hello, http, wait_for_success, wait_until, word};
use serde_json::{Value, json};

/// What Zabbix' template "Zookeeper by HTTP" reads from `monitor` on every server, and on the
/// leader.
const ZABBIX: [&str; 2] = [
    "server_state uptime version approximate_data_size max_file_descriptor_count open_file_descriptor_count \
     outstanding_requests commit_count diff_count snap_count looking_count num_alive_connections global_sessions \
     local_sessions connection_drop_count connection_rejected connection_revalidate_count revalidate_count max_latency \
     min_latency avg_latency znode_count ephemerals_count watch_count packets_sent packets_received bytes_received_count \
     avg_election_time cnt_election_time avg_fsynctime cnt_fsynctime avg_snapshottime cnt_snapshottime",
    "pending_syncs quorum_size synced_followers synced_non_voting_followers synced_observers learners",
];
/// What it reads for each of `connections`.
const ZABBIX_CLIENT: &str = "remote_socket_address max_latency min_latency avg_latency packets_sent packets_received outstanding_requests";
/// What Solr's status page shows of `mntr` and `conf`. Telegraf and Datadog pass on every line of
/// `mntr`.
const SOLR: &str = "zk_server_state zk_version zk_approximate_data_size zk_znode_count zk_num_alive_connections \
    zk_avg_latency zk_max_file_descriptor_count zk_watch_count zk_packets_sent zk_packets_received clientPort \
    secureClientPort dataDir dataLogDir tickTime maxClientCnxns minSessionTimeout maxSessionTimeout serverId electionPort \
    quorumPort peerType electionAlg initLimit syncLimit server.1";
/// The read-only commands of ZooKeeper 3.9.5, each with its top-level keys that have a counterpart
/// here.
const COMMANDS: &[(&str, &str)] = &[
    (
        "configuration",
        "client_port data_dir data_log_dir tick_time max_client_cnxns min_session_timeout \
        max_session_timeout server_id client_port_listen_backlog",
    ),
    ("connections", "connections secure_connections"),
    ("dirs", "datadir_size logdir_size"),
    (
        "dump",
        "expiry_time_to_session_ids session_id_to_ephemeral_paths",
    ),
    ("environment", "zookeeper.version host.name os.name os.arch"),
    ("get_trace_mask", "tracemask"),
    ("hash", "digests"),
    ("initial_configuration", "initial_configuration"),
    ("is_read_only", "read_only"),
    ("last_snapshot", "zxid timestamp"),
    ("leader", "is_leader leader_id leader_ip"),
    ("monitor", "version server_state peer_state"),
    ("observers", "synced_observers observers"),
    ("ruok", ""),
    ("server_stats", "version read_only server_stats node_count"),
    (
        "stats",
        "version read_only server_stats node_count connections secure_connections",
    ),
    ("system_properties", "os.name"),
    ("voting_view", "current_config"),
    (
        "watch_summary",
        "num_connections num_paths num_total_watches",
    ),
    ("watches", "session_id_to_watched_paths"),
    ("watches_by_path", "path_to_session_ids"),
    (
        "zabstate",
        "myid is_leader quorum_address election_address client_address voting last_zxid zab_epoch zab_counter \
        zabstate",
    ),
];

fn status(cluster: &Cluster, command: &str) -> u16 {
    let path = format!("/commands/{command}");
    http(&cluster.member(0).http, "GET", &path).unwrap().0
}

#[track_caller]
fn ask(cluster: &Cluster, at: usize, command: &str) -> Value {
    let path = format!("/commands/{command}");
    let (status, text) = http(&cluster.member(at).http, "GET", &path).unwrap();
    assert_eq!(status, 200, "{command}: {text}");
    serde_json::from_str(&text).unwrap()
}

/// An answer of a member that is serving.
fn served(cluster: &Cluster, at: usize, command: &str) -> Value {
    wait_until(
        command,
        || ask(cluster, at, command),
        |answer| answer["error"].is_null(),
    )
}

#[track_caller]
fn assert_has(answer: &Value, keys: &str) {
    for key in keys.split_whitespace() {
        assert!(!answer[key].is_null(), "{key}: {answer}");
    }
}

/// Sends a handshake, and returns the connection with the reply.
fn connect(zk: &str, hello: &[u8]) -> (TcpStream, [u8; 40]) {
    let (mut stream, mut reply) = (TcpStream::connect(zk).unwrap(), [0; 40]);
    stream.write_all(hello).unwrap();
    stream.read_exact(&mut reply).unwrap();
    (stream, reply)
}

#[test]
fn an_ensemble_answers_every_command() {
    let flags = [
        "--open-commands=true",
        "--four-letter-words=isro,ruok,mntr,conf",
    ];
    let mut cluster = Cluster::prepare(3, &flags);
    cluster.run_all();
    cluster.wait_all();
    let leader = cluster.wait_for_leader();
    let follower = (leader + 1) % 3;
    for (command, keys) in COMMANDS {
        let answer = served(&cluster, follower, command);
        assert_has(&answer, keys);
        assert_eq!(answer["command"], *command);
    }
    assert_has(&served(&cluster, follower, "monitor"), ZABBIX[0]);
    assert_has(&served(&cluster, leader, "monitor"), &ZABBIX.join(" "));
    let named = json!({ "command": "leader", "error": null, "is_leader": false, "leader_id": leader + 1, "leader_ip": "127.0.0.1" });
    assert_eq!(served(&cluster, follower, "lead"), named);
    let first = &served(&cluster, follower, "voting_view")["current_config"]["1"];
    assert_eq!(first["server_addresses"], json!([cluster.member(0).http]));
    assert_eq!(first["client_address"], cluster.member(0).zk);

    let zk = &cluster.member(follower).zk;
    let text = word(zk, "mntr") + &word(zk, "conf");
    // The readiness probe of ClickHouse's operator.
    assert!(
        text.contains("\nzk_peer_state\tfollowing - broadcast\n"),
        "{text}"
    );
    let keys: Vec<_> = text
        .lines()
        .filter_map(|line| Some(line.split_once(['\t', '='])?.0))
        .collect();
    for key in SOLR.split_whitespace() {
        assert!(keys.contains(&key), "{key}: {text}");
    }

    assert_eq!(ask(&cluster, follower, "zabstate")["zabstate"], "broadcast");
    cluster.kill(leader);
    cluster.kill((leader + 2) % 3);
    let state = || ask(&cluster, follower, "zabstate");
    wait_until("it has no leader", state, |state| {
        state["zabstate"] == "election"
    });
    wait_until(
        "it stops serving",
        || ask(&cluster, follower, "ruok"),
        |answer| answer["error"].is_string(),
    );
}

#[test]
fn a_probe_passes_before_the_cluster_is_formed() {
    let mut cluster = Cluster::prepare(3, &[]);
    cluster.run(0);
    cluster.wait_until_up(0);
    let error = "This ZooKeeper instance is not currently serving requests";
    assert_eq!(
        ask(&cluster, 0, "ruok"),
        json!({ "command": "ruok", "error": error })
    );
}

#[test]
fn counters_count_what_zookeepers_do() {
    let cluster = Cluster::start_with(1, &["--four-letter-words=isro,ruok,mntr,cons"]);
    let zk = &cluster.member(0).zk;
    let value = |key: &str| served(&cluster, 0, "monitor")[key].as_u64().unwrap();
    let keys = [
        "commit_count",
        "bytes_received_count",
        "connection_drop_count",
    ];
    let [commits, bytes, drops] = keys.map(value);
    let mut hello = hello(0, 30_000);
    let (first, reply) = connect(zk, &hello);
    assert_eq!(value("bytes_received_count"), bytes + 48);
    assert!(commits < value("commit_count"));
    assert_has(
        &served(&cluster, 0, "connections")["connections"][0],
        ZABBIX_CLIENT,
    );
    let listed = word(zk, "cons");
    assert!(
        listed.ends_with("[0](queued=0,recved=1,sent=0)\n\n"),
        "{listed}"
    );
    assert_eq!(listed.matches(" /127.0.0.1:").count(), 2);

    drop(first);
    wait_until(
        "the drop is counted",
        || value("connection_drop_count"),
        |now| drops < *now,
    );
    assert_eq!(value("connection_revalidate_count"), 0);
    // The session's id and password.
    hello[20..48].copy_from_slice(&reply[12..40]);
    connect(zk, &hello);
    assert_eq!(value("connection_revalidate_count"), 1);
}

#[test]
fn a_learner_is_an_observer_and_its_snapshot_is_counted() {
    let mut cluster = Cluster::start_with(1, &["--compact-entries=8", "--keep-entries=0"]);
    let server = cluster.member(0).http.clone();
    let written = || {
        wait_for_success(&["create", "-s", "/n", "--server", &server]);
        served(&cluster, 0, "last_snapshot")
    };
    wait_until("there is a snapshot", written, |last| {
        last["timestamp"].as_i64() > Some(0)
    });
    assert_eq!(served(&cluster, 0, "monitor")["snap_count"], 0);
    let learner = cluster.join();
    let address = format!("ws://{}", cluster.member(learner).http);
    wait_for_success(&[
        "cluster",
        "add",
        "--learner",
        "2",
        &address,
        "--server",
        &server,
    ]);
    let observers = || served(&cluster, 0, "observers");
    wait_until("it is in step", observers, |answer| {
        answer["observers"][0]["sid"] == 2
    });
    assert!(served(&cluster, 0, "monitor")["snap_count"].as_u64() >= Some(1));
    assert_eq!(
        served(&cluster, learner, "monitor")["peer_state"],
        "observing - broadcast"
    );
}

#[test]
fn open_commands_open_nothing_else() {
    let open = ["--open-commands=true", "--admin-token=otter"];
    let cluster = Cluster::start_with(1, &open);
    assert_eq!(status(&cluster, "connections"), 200);
    assert_eq!(status(&cluster, "stat_reset"), 403);
    let sessions = http(&cluster.member(0).http, "GET", "/api/v1/sessions");
    assert_eq!(sessions.unwrap().0, 403);

    let mut closed = Cluster::prepare(1, &[&open[..], &["--admin-only=status,metrics"]].concat());
    closed.run(0);
    closed.wait_until_up(0);
    served(&closed, 0, "ruok");
    for (command, _) in COMMANDS {
        let is_open = status(&closed, command) == 200;
        assert_eq!(
            is_open,
            ["ruok", "is_read_only"].contains(command),
            "{command}"
        );
    }
}
