//! Four machines on loopback, each with its own folder and settings file, and an operator who types into them.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use otterkeeper_core::node::digest_id;
use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::{
    Process, Signal, binary, free_address, serve, temp_folder, wait_until,
};
use otterkeeper_tests::workspace::root;
use serde_json::Value;
use tempfile::TempDir;

use super::super::markdown::{Block, Page};

/// The fourth machine is not in the peer list. The last address is a spare.
const HOSTS: [u64; 5] = [1, 2, 3, 4, 13];

pub(super) struct Machines {
    servers: BTreeMap<u64, Process>,
    /// What stands for each address of the manual.
    addresses: Vec<(String, String)>,
    pub(super) credentials: Credentials,
    folder: TempDir,
}

/// The shell blocks of both pages.
pub(super) fn runbooks() -> impl Iterator<Item = Block> {
    let page = |name| Page::read(&root().join(name)).expect("the page exists");
    let blocks = ["docs/members.md", "docs/recovery.md"]
        .into_iter()
        .flat_map(move |name| page(name).blocks());
    blocks.filter(|block| block.language == "sh")
}

/// The shell blocks of one section.
pub(super) fn runbook(section: &str) -> Vec<String> {
    let blocks = runbooks().filter(|block| block.section == section);
    blocks.map(|block| block.text).collect()
}

impl Machines {
    /// Starts members 1 to 3, and waits until they serve.
    pub(super) fn start() -> Self {
        let mut addresses = Vec::new();
        for host in HOSTS {
            let http = free_address();
            let port = http.rsplit(':').next().expect("it has a port");
            addresses.push((format!("10.0.0.{host}:8080:8080"), format!("{http}:{port}")));
            addresses.push((format!("10.0.0.{host}:8080"), http));
            addresses.push((format!("10.0.0.{host}:2181"), free_address()));
        }
        let mut machines = Self {
            servers: BTreeMap::new(),
            addresses,
            credentials: Credentials::make("runbook"),
            folder: temp_folder(),
        };
        std::os::unix::fs::symlink(binary(), machines.home().join("otterkeeper"))
            .expect("a new folder");
        (1..=4).for_each(|id| machines.install(id));
        machines.type_in("# On every machine\nsystemctl start otterkeeper");
        machines.wait_for_voters(&[1, 2, 3]);
        machines
    }

    fn install(&self, id: u64) {
        let file = |name: &str| self.credentials.path(name);
        let settings = format!(
            r#"id = {id}
            data = "/var/lib/otterkeeper/data"
            listen = "10.0.0.{id}:8080"
            zk-listen = "10.0.0.{id}:2181"
            peer = ["1=ws://10.0.0.1:8080", "2=ws://10.0.0.2:8080", "3=ws://10.0.0.3:8080"]
            tls-cert = "{}"
            tls-key = "{}"
            tls-ca = "{}"
            member-secret = "@{}"
            admin-token = "@{}"
            admin-only = ["status"]
            read-only-mode = true
            reconfig = true
            super-digest = "{}"
            election-min-ms = 1500
            "#,
            file(&format!("{id}.pem")),
            file(&format!("{id}-key.pem")),
            file("authority.pem"),
            file("secret"),
            file("token"),
            digest_id("super:PASSWORD"),
        );
        for folder in ["/etc/otterkeeper", "/var/lib/otterkeeper"] {
            fs::create_dir_all(self.on(id, folder)).expect("there is room");
        }
        let path = self.on(id, "/etc/otterkeeper/otterkeeper.toml");
        fs::write(path, self.on(id, &settings)).expect("there is room");
    }

    /// The folder in which the operator types, on all machines.
    pub(super) fn home(&self) -> &Path {
        self.folder.path()
    }

    /// The HTTP addresses of members 1 to 3.
    pub(super) fn servers(&self) -> String {
        self.on(0, "10.0.0.1:8080,10.0.0.2:8080,10.0.0.3:8080")
    }

    /// The text with the addresses of this test, and the folders of one machine.
    fn on(&self, id: u64, text: &str) -> String {
        let root = self.home().join(id.to_string());
        let folders = ["/etc/otterkeeper", "/var/lib/otterkeeper"];
        let folders =
            folders.map(|folder| (folder.to_owned(), format!("{}{folder}", root.display())));
        let pairs = self.addresses.iter().chain(&folders);
        pairs.fold(text.to_owned(), |text, (from, to)| text.replace(from, to))
    }

    /// Types all blocks of a section, and returns what they print.
    pub(super) fn follow(&mut self, section: &str) -> String {
        let blocks = runbook(section);
        assert!(!blocks.is_empty(), "{section}");
        blocks.iter().map(|block| self.type_in(block)).collect()
    }

    /// Types a block, whose comments say on which machines. Each line must succeed, unless its comment names an exit code.
    pub(super) fn type_in(&mut self, block: &str) -> String {
        let (mut ids, mut said) = (vec![0], String::new());
        for line in block.lines() {
            match line {
                "# Anywhere" => ids = vec![0],
                "# On every machine" => ids = vec![1, 2, 3],
                _ if line.starts_with("# On machine") => {
                    ids = line
                        .split(' ')
                        .filter_map(|word| word.parse().ok())
                        .collect();
                }
                "systemctl start otterkeeper" => ids.iter().for_each(|id| self.start_server(*id)),
                "systemctl stop otterkeeper" => ids.iter().for_each(|id| self.stop(*id)),
                "systemctl restart otterkeeper" => {
                    for id in &ids {
                        self.stop(*id);
                        self.start_server(*id);
                    }
                }
                _ => {
                    for id in &ids {
                        let output = self.shell(*id, line);
                        let code = i32::from(line.contains("# exits with 1"));
                        assert_eq!(output.status.code(), Some(code), "{line}: {output:?}");
                        said += &String::from_utf8_lossy(&output.stdout);
                    }
                }
            }
        }
        said
    }

    /// Runs a line on a machine. Machine 0 is the operator's own, which alone has the variables that reach the cluster.
    fn shell(&self, id: u64, line: &str) -> Output {
        let path = format!(
            "{}:{}",
            self.home().display(),
            std::env::var("PATH").unwrap_or_default()
        );
        let mut command = Command::new("bash");
        command
            .env_clear()
            .env("PATH", path)
            .current_dir(self.home());
        if id == 0 {
            let token = format!("@{}", self.credentials.path("token"));
            command
                .env("OTTERKEEPER_SERVER", self.servers())
                .env("OTTERKEEPER_TLS_CA", self.credentials.path("authority.pem"))
                .env("OTTERKEEPER_ADMIN_TOKEN", token);
        }
        command
            .args(["-euc", &self.on(id, line)])
            .output()
            .expect("bash runs")
    }

    #[track_caller]
    pub(super) fn run(&self, line: &str) {
        let output = self.shell(0, line);
        assert!(output.status.success(), "{line}: {output:?}");
    }

    /// As systemd does, this returns once the ports are open, and leaves a running server alone.
    fn start_server(&mut self, id: u64) {
        if self.servers.contains_key(&id) {
            return;
        }
        let mut command = serve(binary());
        let settings = self.on(id, "/etc/otterkeeper/otterkeeper.toml");
        command.args(["--config", &settings]);
        let process = Process::logged(&format!("machine {id}"), &mut command);
        self.servers.insert(id, process);
        self.wait_for_log(id, "started");
    }

    pub(super) fn stop(&mut self, id: u64) {
        if let Some(mut process) = self.servers.remove(&id) {
            assert!(process.end_with(Signal::TERM).success(), "machine {id}");
        }
    }

    /// Kills a server, and takes its disk.
    pub(super) fn lose(&mut self, id: u64) {
        self.servers.remove(&id);
        let data = PathBuf::from(self.on(id, "/var/lib/otterkeeper/data"));
        fs::remove_dir_all(data).expect("it had a disk");
    }

    #[track_caller]
    pub(super) fn wait_for_log(&self, id: u64, words: &str) {
        let what = format!("machine {id} logs {words:?}");
        wait_until(&what, || self.servers[&id].log(), |log| log.contains(words));
    }

    /// Repeats a line until it prints these words.
    #[track_caller]
    pub(super) fn wait_for_output(&self, line: &str, words: &str) {
        let words = self.on(0, words);
        let prints = |output: &Output| String::from_utf8_lossy(&output.stdout).contains(&words);
        wait_until(
            &format!("`{line}` prints {words:?}"),
            || self.shell(0, line),
            prints,
        );
    }

    /// Waits until all of these members serve, and name each other as the only voters.
    #[track_caller]
    pub(super) fn wait_for_voters(&self, voters: &[u64]) {
        let statuses = || {
            let output = self.shell(0, "otterkeeper cluster status --json");
            serde_json::from_slice::<Value>(&output.stdout).unwrap_or_default()
        };
        let all_agree = |all: &Value| {
            let all = all["members"]
                .as_array()
                .into_iter()
                .flatten()
                .map(|member| &member["status"]);
            let serves =
                |it: &&Value| it["voters"] == Value::from(voters) && it["outage"].is_null();
            all.filter(serves).count() == voters.len()
        };
        wait_until(&format!("{voters:?} vote and serve"), statuses, all_agree);
    }
}
