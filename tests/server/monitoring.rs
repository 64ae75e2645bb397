//! What an operator sees: the dashboard and the alerts of `deploy/monitoring` in a real Prometheus,
//! and ZooKeeper's `/commands`.

use core::time::Duration;
use std::collections::BTreeSet;
use std::env;
use std::fs;
use std::io::Write;
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::thread::sleep;

use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::{
    Cluster, Process, Signal, binary, free_address, hello, http, limit_files, otterkeeper, signal,
    temp_folder, wait_until,
};
use serde_json::{Value, json};
use tempfile::TempDir;

/// A Prometheus that scrapes servers twice a second.
struct Prometheus {
    address: String,
    _process: Process,
    _folder: TempDir,
}

impl Prometheus {
    /// Starts it with the alerts that are shipped. They fire at once.
    fn start(cluster: &Cluster) -> Self {
        Self::start_with(cluster, &[])
    }

    /// Starts it with parts of the alerts replaced by others.
    fn start_with(cluster: &Cluster, replaced: &[(&str, &str)]) -> Self {
        let folder = temp_folder();
        let servers: Vec<&str> = (0..cluster.count())
            .map(|at| &*cluster.member(at).http)
            .collect();
        let alerts = shipped("alerts.yml");
        let is_not_a_delay = |line: &&str| !line.trim_start().starts_with("for:");
        let alerts: Vec<&str> = alerts.lines().filter(is_not_a_delay).collect();
        let mut alerts = alerts.join("\n");
        for (old, new) in replaced {
            assert!(alerts.contains(old), "{old}");
            alerts = alerts.replace(old, new);
        }
        fs::write(folder.path().join("alerts.yml"), alerts).expect("there is room");
        let settings = json!({
            "global": { "scrape_interval": "500ms", "evaluation_interval": "500ms" },
            "rule_files": ["alerts.yml"],
            "scrape_configs": [
                { "job_name": "otterkeeper", "static_configs": [{ "targets": servers }] },
            ],
        });
        let file = folder.path().join("prometheus.yml");
        fs::write(&file, settings.to_string()).expect("there is room");
        let address = free_address();
        let program = env::var_os("OTTERKEEPER_PROMETHEUS").unwrap_or_else(|| "prometheus".into());
        let mut command = Command::new(program);
        command
            .arg(format!("--web.listen-address={address}"))
            .arg(format!("--config.file={}", file.display()))
            .arg(format!("--storage.tsdb.path={}", folder.path().display()));
        let started = Self {
            address,
            _process: Process::logged("Prometheus", &mut command),
            _folder: folder,
        };
        // Counters must have been seen before they grow.
        started.wait_for_series("up == 1", servers.len());
        started
    }

    fn ask(&self, path: &str) -> Value {
        let answer = http(&self.address, "GET", path).unwrap_or_default().1;
        serde_json::from_str(&answer).unwrap_or_default()
    }

    /// The values of all series that a query finds.
    fn query(&self, query: &str) -> Vec<f64> {
        let letter = |byte: u8| format!("%{byte:02x}");
        let query: String = query.bytes().map(letter).collect();
        let answer = self.ask(&format!("/api/v1/query?query={query}"));
        let found = answer["data"]["result"].as_array();
        let value = |series: &Value| series["value"][1].as_str()?.parse().ok();
        found.into_iter().flatten().filter_map(value).collect()
    }

    fn alerts(&self) -> BTreeSet<String> {
        let answer = self.ask("/api/v1/alerts");
        let alerts = answer["data"]["alerts"].as_array();
        let name = |alert: &Value| alert["labels"]["alertname"].as_str().map(str::to_owned);
        alerts.into_iter().flatten().filter_map(name).collect()
    }

    #[track_caller]
    fn wait_for(&self, alert: &str) {
        let what = format!("{alert} fires");
        wait_until(&what, || self.alerts(), |firing| firing.contains(alert));
    }

    /// A scrape that times out hides a server's series until the next one, so a single query is not
    /// enough.
    #[track_caller]
    fn wait_for_series(&self, query: &str, count: usize) {
        let what = format!("`{query}` has {count} series");
        wait_until(&what, || self.query(query), |values| values.len() == count);
    }
}

fn shipped(file: &str) -> String {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../deploy/monitoring");
    fs::read_to_string(folder.join(file)).expect("it is shipped")
}

/// Writes through one member until the value is dropped.
fn load(zk: &str, args: &[&str]) -> Process {
    let mut bench = Command::new(binary());
    bench
        .args(["bench", "--zk", zk, "--seconds=600"])
        .args(args);
    Process::logged("the load", &mut bench)
}

/// Suspends a process for a fixed time.
fn pause(process: u32, time: Duration) {
    signal(process, Signal::STOP);
    sleep(time);
    signal(process, Signal::CONT);
}

/// Runs a command on a server.
#[track_caller]
fn run(server: &str, args: &[&str]) {
    let output = otterkeeper(&[args, &["--server", server]].concat());
    assert!(output.status.success(), "{output:?}");
}

#[test]
#[ignore = "needs Prometheus: cargo xtask test full"]
fn every_panel_shows_something_and_nothing_fires() {
    let cluster = Cluster::start(3);
    let prometheus = Prometheus::start(&cluster);
    let server = cluster.member(0);
    let _load = load(&server.zk, &["-c=4", "--reads=50"]);
    run(&server.http, &["create", "/here"]);
    run(&server.http, &["delete", "/here"]);
    let dashboard: Value = serde_json::from_str(&shipped("dashboard.json")).unwrap();
    let mut queries = 0;
    for panel in dashboard["panels"].as_array().unwrap() {
        for target in panel["targets"].as_array().into_iter().flatten() {
            let query = target["expr"].as_str().unwrap();
            let query = query
                .replace("$job", "otterkeeper")
                .replace("$namespace", "")
                .replace("$__rate_interval", "5s");
            let shows = |values: &Vec<f64>| values.iter().any(|value| !value.is_nan());
            wait_until(
                &format!("`{query}` has a value"),
                || prometheus.query(&query),
                shows,
            );
            queries += 1;
        }
    }
    assert!(queries > 15, "the panels have queries");
    // Without its `for`, an alert fires briefly after a single slow scrape.
    wait_until("no alert fires", || prometheus.alerts(), BTreeSet::is_empty);

    // ZooKeeper's documentation has alerts for these.
    for name in [
        "znode_count",
        "num_alive_connections",
        "approximate_data_size",
        "watch_count",
        "election_time_count",
        "open_file_descriptor_count",
        "fsynctime_sum",
        "snapshottime_sum",
        "avg_latency",
    ] {
        prometheus.wait_for_series(name, 3);
    }
}

#[test]
#[ignore = "needs Prometheus and a disk with faults: cargo xtask test full"]
fn a_cluster_that_loses_members_alerts() {
    let library = env::var("OTTERKEEPER_BAD_DISK").expect("the path of the disk with faults");
    let mut cluster = Cluster::prepare(3, &[]);
    let disks = cluster.folder().join("disk-{id}").display().to_string();
    let set_disk = |number: usize, state: &str| {
        let file = disks.replace("{id}", &(number + 1).to_string());
        fs::write(file, state).expect("there is room");
    };
    (0..3).for_each(|number| set_disk(number, "healthy"));
    cluster.set_variable("LD_PRELOAD", &library);
    cluster.set_variable("OTTERKEEPER_DISK", &disks);
    cluster.use_default_timers();
    cluster.run_all();
    cluster.wait_all();
    // Lower the alert's lag threshold, so that the test reaches it quickly.
    let prometheus = Prometheus::start_with(&cluster, &[("> 10000", "> 500")]);
    let server = &cluster.member(0).http;
    run(server, &["create", "/app"]);
    run(server, &["quota", "set", "-n", "1", "/app"]);
    run(server, &["create", "/app/one-too-many"]);
    prometheus.wait_for("OtterkeeperQuotaExceeded");

    // A follower with a slow disk falls behind.
    let leader = cluster.wait_for_leader();
    let follower = (leader + 1) % 3;
    set_disk(follower, "slow 1000");
    let writes = load(&cluster.member(leader).zk, &["-c=4", "-w=64", "--reads=0"]);
    prometheus.wait_for("OtterkeeperSlowDisk");
    prometheus.wait_for("OtterkeeperDegraded");
    prometheus.wait_for("OtterkeeperMemberBehind");
    drop(writes);
    set_disk(follower, "healthy");

    let depose = || {
        let leader = cluster.process(cluster.wait_for_leader());
        pause(leader, Duration::from_secs(1));
        prometheus.alerts()
    };
    let alert = "OtterkeeperElections";
    wait_until(&format!("{alert} fires"), depose, |firing| {
        firing.contains(alert)
    });

    // The other two may need an election first.
    cluster.kill(0);
    let is_degraded = |firing: &BTreeSet<String>| {
        firing.contains("OtterkeeperMemberDown")
            && firing.contains("OtterkeeperMemberLost")
            && firing.contains("OtterkeeperNoFailureTolerance")
            && !firing.contains("OtterkeeperNotServing")
    };
    wait_until(
        "a member is lost, but not the leader",
        || prometheus.alerts(),
        is_degraded,
    );
    cluster.kill(1);
    prometheus.wait_for("OtterkeeperNotServing");
    cluster.kill(2);
    prometheus.wait_for("OtterkeeperClusterDown");
}

#[test]
fn every_alert_has_a_test() {
    for line in shipped("alerts.yml").lines() {
        if let Some(alert) = line.trim().strip_prefix("- alert: ") {
            let source = include_str!("monitoring.rs");
            assert!(source.contains(&format!("\"{alert}\"")), "{alert}");
        }
    }
}

fn doctor(server: &str) -> (bool, String) {
    let output = otterkeeper(&["doctor", "--server", server]);
    let findings = String::from_utf8(output.stdout).expect("text");
    (output.status.success(), findings)
}

#[test]
#[ignore = "needs Prometheus: cargo xtask test full"]
fn a_restored_cluster_that_lacks_its_members_alerts() {
    let mut cluster = Cluster::start(3);
    let backup = cluster.folder().join("backup").display().to_string();
    run(&cluster.member(0).http, &["backup", &backup]);
    for number in 0..3 {
        cluster.kill(number);
        fs::remove_dir_all(cluster.data(number)).expect("it is there");
    }
    let data = format!("--data={}", cluster.data(0).display());
    let restored = otterkeeper(&["restore", "--no-wait", &backup, "--id=1", &data]);
    assert!(restored.status.success(), "{restored:?}");
    cluster.run_all();
    let prometheus = Prometheus::start(&cluster);
    prometheus.wait_for_series("otterkeeper_has_leader == 1", 1);
    prometheus.wait_for_series("otterkeeper_ready == 0", 3);
    prometheus.wait_for("OtterkeeperNotServing");
    assert!(!doctor(&cluster.servers()).0);
}

#[test]
#[ignore = "needs Prometheus: cargo xtask test full"]
fn a_hard_quota_and_a_busy_thread_alert() {
    let cluster = Cluster::start(1);
    let server = cluster.member(0);
    // The load of a test cannot count on a whole core.
    let prometheus = Prometheus::start_with(&cluster, &[("[2m]) > 0.8", "[5s]) > 0.1")]);
    run(&server.http, &["create", "/app"]);
    run(&server.http, &["quota", "set", "-N", "2", "/app"]);
    run(&server.http, &["create", "/app/last"]);
    prometheus.wait_for("OtterkeeperQuotaExceeded");
    prometheus.wait_for_series("otterkeeper_quota_limit_znodes == 2", 1);
    assert!(!prometheus.alerts().contains("OtterkeeperWritesRefused"));
    for words in [["create", "/app/more"], ["multi", "create /app/more"]] {
        let output = otterkeeper(&[&words[..], &["--server", &server.http]].concat());
        assert!(!output.status.success());
    }
    prometheus.wait_for_series(
        r#"otterkeeper_writes_refused_total{reason="quota"} == 2"#,
        1,
    );
    prometheus.wait_for_series(r#"ALERTS{reason="quota", severity="warning"}"#, 1);

    let _load = load(&server.zk, &["-c=4", "-w=64", "--reads=100"]);
    prometheus.wait_for("OtterkeeperMemberBusy");
    prometheus.wait_for_series("process_cpu_seconds_total > 0", 1);
}

#[test]
#[ignore = "needs Prometheus: cargo xtask test full"]
fn a_server_that_runs_short_alerts() {
    let flags = [
        "--connections=30",
        "--session-min-ms=100",
        "--audit-log=/dev/full",
    ];
    let mut cluster = Cluster::start_with(1, &flags);
    let (server, zk) = (cluster.member(0).http.clone(), cluster.member(0).zk.clone());
    let prometheus = Prometheus::start(&cluster);
    run(&server, &["create", "/audited"]);
    prometheus.wait_for("OtterkeeperLogLost");

    // The idle connections alone are more than 80% of the limit, whatever else the server has open.
    // They leave it room for scrapes.
    limit_files(cluster.process(0), 500);
    let open = |_| TcpStream::connect(&server).expect("the port is open");
    let idle: Vec<TcpStream> = (0..410).map(open).collect();
    prometheus.wait_for("OtterkeeperOpenFiles");
    drop(idle);
    prometheus.wait_for_series("otterkeeper_open_files < 100", 1);

    let connect = |_| {
        let mut stream = TcpStream::connect(&zk).expect("the port is open");
        // A client that is rejected may be gone already.
        let _ = stream.write_all(&hello(0, 1_000));
        stream
    };
    let silent: Vec<TcpStream> = (0..40).map(connect).collect();
    prometheus.wait_for("OtterkeeperClientsTurnedAway");
    prometheus.wait_for("OtterkeeperSessionsExpire");
    drop(silent);

    cluster.stop(0);
    cluster.set_flags(vec!["--disk-reserve-bytes=9000000000000000000".into()]);
    cluster.run(0);
    prometheus.wait_for("OtterkeeperDiskNearlyFull");
    let refuse = || {
        let _ = otterkeeper(&["create", "-s", "/refused-", "--server", &server]);
        prometheus.query(r#"ALERTS{reason="disk_full", severity="critical"}"#)
    };
    wait_until("refused writes alert", refuse, |series| series.len() == 1);
}

#[test]
#[ignore = "needs Prometheus and libfaketime: cargo xtask test full"]
fn a_wrong_clock_and_an_open_port_alert() {
    let library = env::var("OTTERKEEPER_FAKETIME").expect("the path of libfaketime");
    let mut cluster = Cluster::prepare(1, &[]);
    cluster.set_variable("FAKETIME_DONT_FAKE_MONOTONIC", "1");
    cluster.set_variable("DONT_FAKE_MONOTONIC", "1");
    cluster.run_with(0, |command| {
        command.env("LD_PRELOAD", library).env("FAKETIME", "+1d")
    });
    cluster.wait(0);
    let server = cluster.member(0).http.clone();
    run(&server, &["create", "/tomorrow"]);
    cluster.kill(0);
    // Written like this, the server does not recognize the address as loopback.
    cluster.member_mut(0).http = server.replace("127.0.0.1", "127.1");
    cluster.run_with(0, |command| command.arg("--join"));
    cluster.member_mut(0).http = server;
    cluster.wait(0);
    let prometheus = Prometheus::start(&cluster);
    prometheus.wait_for("OtterkeeperWrongClock");
    prometheus.wait_for("OtterkeeperUnprotected");
}

#[test]
#[ignore = "needs Prometheus: cargo xtask test full"]
fn expiring_certificates_and_missing_backups_alert() {
    let credentials = Credentials::make("alerts");
    credentials.certificate(&["renew", "1", "--days=29"]);
    let mut flags = credentials.flags();
    flags.push("--allow-plain=clients".into());
    // A file is in the way of the backups.
    flags.push(format!("--backup-dir={}", credentials.path("token")));
    flags.push("--backup-interval=3s".into());
    let cluster = Cluster::start_with(1, &flags.iter().map(String::as_str).collect::<Vec<_>>());
    let prometheus = Prometheus::start(&cluster);
    prometheus.wait_for("OtterkeeperBackupOverdue");
    prometheus.wait_for("OtterkeeperCertificateExpires");
    assert!(
        !prometheus
            .alerts()
            .contains("OtterkeeperCertificateLastDays")
    );
    let renew = |days| {
        credentials.certificate(&["renew", "1", days]);
        signal(cluster.process(0), Signal::HUP);
    };
    renew("--days=2");
    prometheus.wait_for("OtterkeeperCertificateLastDays");

    renew("--days=31");
    fs::remove_file(credentials.path("token")).expect("it is there");
    wait_until("no alert fires", || prometheus.alerts(), BTreeSet::is_empty);
}

#[test]
fn commands_say_what_zookeepers_do() {
    let cluster = Cluster::start_with(1, &["--four-letter-words=isro,ruok,mntr,conf,stat"]);
    let server = &cluster.member(0).http;
    let ask = |command: &str| {
        let (status, text) = http(server, "GET", &format!("/commands/{command}")).unwrap();
        let answer: Value = serde_json::from_str(&text).unwrap();
        (status, answer)
    };
    let (status, monitor) = ask("monitor");
    assert_eq!((status, &monitor["error"]), (200, &Value::Null));
    assert_eq!(monitor["command"], "monitor");
    assert_eq!(monitor["server_state"], "standalone");
    assert!(
        monitor["znode_count"]
            .as_u64()
            .is_some_and(|count| count >= 4)
    );
    assert_eq!(ask("mntr").1["command"], "monitor");
    assert_eq!(ask("ruok").1, json!({ "command": "ruok", "error": null }));
    let port: u64 = cluster
        .member(0)
        .zk
        .split_once(':')
        .unwrap()
        .1
        .parse()
        .unwrap();
    assert_eq!(ask("configuration").1["client_port"], port);
    assert_eq!(ask("stats").1["server_stats"]["server_state"], "standalone");
    assert_eq!(ask("otters").0, 404);
    let list = http(server, "GET", "/commands").unwrap().1;
    assert!(list.contains("<a href=\"/commands/watches_by_path\">"));
}

#[test]
#[ignore = "needs Prometheus: cargo xtask test full"]
fn a_second_cluster_alerts() {
    let cluster = super::lifecycle::needlessly_restored();
    Prometheus::start(&cluster).wait_for("OtterkeeperSecondHistory");
}

#[test]
#[ignore = "needs Prometheus: cargo xtask test full"]
fn a_full_tree_damage_and_an_old_copy_alert() {
    use crate::storage::{memory, scrub};

    let full = Cluster::start_with(1, &["--memory-bytes=128MiB"]);
    let prometheus = Prometheus::start(&full);
    memory::run_away(&full.member(0).zk, "/item-", 100_000, memory::SEQUENTIAL);
    prometheus.wait_for("OtterkeeperTreeNearlyFull");
    prometheus.wait_for_series(r#"ALERTS{reason="memory_full", severity="critical"}"#, 1);
    Prometheus::start(&scrub::without_directory()).wait_for("OtterkeeperDamage");
    Prometheus::start(&super::copies::two_old_copies()).wait_for("OtterkeeperOldCopy");
}

#[test]
#[ignore = "needs Prometheus: cargo xtask test full"]
fn alerts_tell_clusters_apart_under_any_job_name() {
    let prometheus = env::var_os("OTTERKEEPER_PROMETHEUS").unwrap_or_else(|| "prometheus".into());
    let output = Command::new(Path::new(&prometheus).with_file_name("promtool"))
        .args(["test", "rules"])
        .arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("server/alerts.yml"))
        .output()
        .expect("promtool comes with Prometheus");
    assert!(output.status.success(), "{output:?}");
}

#[test]
fn doctor_reports_a_refused_write() {
    let cluster = Cluster::start(1);
    let server = &cluster.member(0).http;
    run(server, &["create", "/app"]);
    run(server, &["quota", "set", "-N", "1", "/app"]);
    let refused = otterkeeper(&["multi", "create /app/more", "--server", server]);
    assert!(!refused.status.success());
    let (_, findings) = doctor(server);
    assert!(
        findings.contains("reached or exceeded in /app"),
        "{findings}"
    );
    assert!(findings.contains("s ago (quota)"), "{findings}");
}
