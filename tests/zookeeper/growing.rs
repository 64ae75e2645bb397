//! Ensembles that run from `zoo.cfg` keep ZooKeeper's server ids and client addresses, and grow as
//! ZooKeeper's do.

use core::time::Duration;
use std::collections::BTreeMap;
use std::fs;
use std::thread::sleep;

use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::{
    Cluster, Member, http, otterkeeper, python, temp_folder, voters, wait_for_success, wait_until,
    word,
};
use serde_json::{Value, json};

const COMMON: &str = "reconfigEnabled=true\n4lw.commands.whitelist=*\n\
    DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=";

struct Server {
    /// Its index in the cluster.
    number: usize,
    role: &'static str,
    /// Where the output of its latest start begins in its log.
    log_start: usize,
}

/// The servers that `zoo.cfg` lists, by their ZooKeeper ids.
struct Ensemble {
    servers: BTreeMap<u64, Server>,
    /// Whether the lines name client addresses. Otherwise each file has a `clientPort`.
    names_clients: bool,
    cluster: Cluster,
    credentials: Credentials,
}

impl Ensemble {
    fn start(ids: &[u64], names_clients: bool) -> Self {
        let mut ensemble = Self {
            servers: BTreeMap::new(),
            names_clients,
            cluster: Cluster::prepare(0, &[]),
            credentials: Credentials::make("growing"),
        };
        ids.iter().for_each(|id| ensemble.list(*id, "participant"));
        ids.iter().for_each(|id| ensemble.run(*id));
        ids.iter().for_each(|id| ensemble.wait(*id));
        ensemble
    }

    /// Puts a server into the files of the servers that start from now on.
    fn list(&mut self, id: u64, role: &'static str) {
        let server = Server {
            number: self.cluster.count(),
            role,
            log_start: 0,
        };
        self.cluster.add(id);
        self.servers.insert(id, server);
    }

    fn member(&self, id: u64) -> &Member {
        self.cluster.member(self.servers[&id].number)
    }

    fn line(&self, id: u64) -> String {
        let Member { http, zk, .. } = self.member(id);
        let line = format!("server.{id}={http}:3888:{}", self.servers[&id].role);
        if self.names_clients {
            format!("{line};{zk}")
        } else {
            line
        }
    }

    fn lines(&self) -> String {
        self.servers
            .keys()
            .map(|id| self.line(*id) + "\n")
            .collect()
    }

    /// Starts a server with all lines. One that runs is killed first.
    fn run(&mut self, id: u64) {
        self.kill(id);
        let mut text = format!("{COMMON}\n{}{}", self.credentials.zoo_cfg(), self.lines());
        if !self.names_clients {
            let (host, port) = self.member(id).zk.rsplit_once(':').expect("it has a port");
            text += &format!("clientPortAddress={host}\nclientPort={port}\n");
        }
        let server = self.servers.get_mut(&id).expect("it is listed");
        server.log_start = self.cluster.log(server.number).len();
        self.cluster.run_from_zoo_cfg(server.number, &text);
    }

    fn kill(&mut self, id: u64) {
        self.cluster.kill(self.servers[&id].number);
    }

    #[track_caller]
    fn wait(&self, id: u64) {
        self.cluster.wait(self.servers[&id].number);
    }

    fn get(&self, id: u64, path: &str) -> Value {
        let reply = http(&self.member(id).http, "GET", path);
        reply
            .and_then(|(_, body)| serde_json::from_str(&body).ok())
            .unwrap_or_default()
    }

    #[track_caller]
    fn wait_for_status(&self, id: u64, field: &str, value: &Value) {
        let what = format!("server {id} has {field} = {value}");
        wait_until(
            &what,
            || self.get(id, "/api/v1/status"),
            |status| status[field] == *value,
        );
    }

    #[track_caller]
    fn wait_for_voters(&self, id: u64, expected: &[u64]) {
        let what = format!("server {id} has the voters {expected:?}");
        wait_until(
            &what,
            || voters(&self.get(id, "/api/v1/status")),
            |voters| voters == expected,
        );
    }

    /// Runs a command against a server until it succeeds, and returns its output.
    #[track_caller]
    fn at(&self, id: u64, args: &[&str]) -> String {
        let output = wait_for_success(&[args, &["--server", &self.member(id).http]].concat());
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    /// Sends one reconfig with kazoo unless both texts are empty, and returns `/zookeeper/config`.
    #[track_caller]
    fn reconfig(&self, id: u64, joining: &str, leaving: &str) -> String {
        let args = [&self.member(id).zk, joining, leaving];
        let output = python("zookeeper/growing.py")
            .envs(self.credentials.for_python())
            .args(args)
            .output()
            .expect("Python starts");
        assert!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    /// Waits for a log line with these words, and returns it.
    #[track_caller]
    fn logged(&self, id: u64, words: &str) -> String {
        let server = &self.servers[&id];
        let log = || self.cluster.log(server.number).split_off(server.log_start);
        let log = wait_until(&format!("server {id} logs {words:?}"), log, |log| {
            log.contains(words)
        });
        let line = log.lines().find(|line| line.contains(words));
        line.expect("it is there").to_owned()
    }

    /// The arguments of the command that a server's log gives for adding server `new`.
    #[track_caller]
    fn advice(&self, id: u64, new: u64) -> Vec<String> {
        let line = self.logged(id, &format!("`otterkeeper cluster add {new} "));
        let command = line.split('`').nth(1).expect("it is quoted");
        command.split(' ').skip(1).map(str::to_owned).collect()
    }
}

#[test]
#[ignore = "needs kazoo: cargo xtask test"]
fn server_0_and_large_ids_are_shown_and_taken_as_zookeeper_has_them() {
    let large = i64::MAX as u64;
    let mut ensemble = Ensemble::start(&[0, 256, large], true);
    let config = ensemble.reconfig(0, "", "");
    assert!(config.starts_with(&ensemble.lines()), "{config}");
    let conf = word(&ensemble.member(0).zk, "conf");
    assert!(
        conf.contains("\nserverId=0\n") && conf.contains(&ensemble.lines()),
        "{conf}"
    );
    assert!(ensemble.logged(0, "started").contains("member=0 "));
    let table = ensemble.at(0, &["cluster", "status"]);
    let rows = table.lines().skip(1);
    let mut ids: Vec<u64> = rows
        .filter_map(|row| row.split_whitespace().next()?.parse().ok())
        .collect();
    ids.sort_unstable();
    assert_eq!(ids, [0, 256, large], "{table}");

    // Without the third, server 0 can only win with the vote of server 256, which must still know
    // it after a crash.
    ensemble.at(0, &["cluster", "transfer", "256"]);
    ensemble.kill(large);
    ensemble.at(256, &["cluster", "transfer", "0"]);
    ensemble.wait_for_status(256, "leader", &json!(0));
    let term = ensemble.get(256, "/api/v1/status")["term"].clone();
    ensemble.kill(0);
    ensemble.run(256);
    ensemble.wait_for_status(256, "term", &term);
    let cluster = ensemble.get(256, "/api/v1/cluster").to_string();
    assert!(cluster.contains(r#""voted_for":0"#), "{cluster}");
    [0, large].into_iter().for_each(|id| ensemble.run(id));
    [0, 256, large].into_iter().for_each(|id| ensemble.wait(id));

    ensemble.at(256, &["cluster", "transfer", "256"]);
    assert!(!ensemble.reconfig(256, "", "0").contains("server.0="));
    ensemble.kill(0);
    fs::remove_dir_all(&ensemble.member(0).data).expect("it has a disk");
    ensemble.run(0);
    ensemble.advice(0, 0);
    let config = ensemble.reconfig(256, &ensemble.line(0), "");
    assert!(config.starts_with(&ensemble.lines()), "{config}");
    ensemble.wait(0);
    assert_eq!(
        ensemble.at(256, &["cluster", "remove", "0"]),
        "member 0 is removed\n"
    );
    ensemble.wait_for_voters(256, &[256, large]);
}

#[test]
#[ignore = "needs kazoo: cargo xtask test"]
fn reconfig_adds_servers_that_list_themselves() {
    let mut ensemble = Ensemble::start(&[1, 2, 3], true);
    ensemble.at(1, &["create", "/before"]);
    for (id, role) in [(4, "participant"), (5, "observer")] {
        ensemble.list(id, role);
        ensemble.run(id);
        ensemble.logged(id, "started");
        let config = ensemble.reconfig(1, &ensemble.line(id), "");
        assert!(config.starts_with(&ensemble.lines()), "{config}");
        ensemble.at(id, &["get", "/before"]);
    }
    ensemble.wait_for_voters(5, &[1, 2, 3, 4]);

    // No member puts the address of its own file back after a reconfig has named another one.
    let renamed = ensemble
        .lines()
        .trim()
        .replace(":3888:", ":3999:")
        .replace('\n', ",");
    let config = ensemble.reconfig(1, &renamed, "");
    assert_eq!(config.matches(":3999:").count(), 5, "{config}");
    ensemble.run(5);
    ensemble.wait(5);
    sleep(Duration::from_secs(3));
    assert_eq!(ensemble.reconfig(1, "", ""), config);
}

#[test]
#[ignore = "needs kazoo: cargo xtask test"]
fn after_a_rolling_restart_with_new_lines_the_logged_commands_add_the_servers() {
    let mut ensemble = Ensemble::start(&[1, 2, 3], false);
    // ZooKeeper does not publish `clientPort` either.
    assert!(!ensemble.reconfig(1, "", "").contains(';'));
    for (id, role) in [
        (4, "participant"),
        (5, "observer"),
        (6, "observer"),
        (7, "observer"),
    ] {
        ensemble.list(id, role);
    }
    for id in 1..=3 {
        ensemble.run(id);
        ensemble.wait(id);
    }
    // An old server knows the command for a participant before that runs.
    let for_participant = ensemble.advice(3, 4);
    (4..=7).for_each(|id| ensemble.run(id));
    for args in [
        for_participant,
        ensemble.advice(5, 5),
        ensemble.advice(1, 6),
    ] {
        let output = otterkeeper(&args.iter().map(String::as_str).collect::<Vec<_>>());
        assert!(output.status.success(), "{args:?}: {output:?}");
    }
    assert_eq!(
        ensemble.at(1, &["cluster", "add"]),
        "member 7 is a learner\n"
    );
    (4..=7).for_each(|id| ensemble.wait(id));
    ensemble.wait_for_voters(7, &[1, 2, 3, 4]);

    ensemble.kill(4);
    ensemble.servers.remove(&4);
    ensemble.run(1);
    ensemble.logged(1, "`otterkeeper cluster remove 4 --server");
}

#[test]
fn a_client_address_is_published_only_if_the_server_listens_there() {
    let folder = temp_folder();
    let file = folder.path().join("zoo.cfg").display().to_string();
    for (clients, flag, expected) in [
        (";2181", None, Some("3888;0.0.0.0:2181")),
        (";[::1]:2181", None, Some("3888;[::1]:2181")),
        (
            ";a:2181",
            Some("--zk-listen=[::]:2181"),
            Some("3888;a:2181"),
        ),
        (";a:2181", Some("--zk-listen=a:12181"), None),
        (";a:2181", Some("--zk-listen=off"), None),
        ("", None, None),
    ] {
        let data = folder.path().display();
        let text = format!(
            "dataDir={data}\nclientPort=2181\nserver.0=a:2888:3888{clients}\nserver.1=b:2888:3888"
        );
        fs::write(&file, text).expect("there is room");
        let args = ["serve", "--check", "--id=0", "--zoo-cfg", &file];
        let output = otterkeeper(&[&args, flag.as_slice()].concat());
        assert!(output.status.success(), "{output:?}");
        let settings = String::from_utf8_lossy(&output.stdout);
        let entry = settings
            .lines()
            .find_map(|line| line.strip_prefix("zk-config-entry = "));
        assert_eq!(
            entry.map(|entry| entry.trim_matches('"')),
            expected,
            "{clients} {flag:?}"
        );
    }
}
