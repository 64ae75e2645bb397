//! Three machines with ZooKeeper and three new ones, and the commands that only a move needs.
//!
//! No firewall is touched: where a site has one, clients reach ZooKeeper through a [`Relay`], which
//! the rule closes.

use core::time::Duration;
use std::collections::BTreeMap;
use std::fs;
use std::process::Command;

use otterkeeper_rig::relay::Relay;
use otterkeeper_rig::zookeeper;
use otterkeeper_tests::process::{Process, Signal, free_ports, wait_until, word};
use otterkeeper_tests::workspace::root;

use crate::repo::documentation::markdown::{Block, Page};
use crate::repo::documentation::operator::{Machine, NEW, OLD, Operator, SETTINGS, host};
use crate::zookeeper::java::servers;
use crate::zookeeper::swap::service::install_package;

pub(super) const ZOO_CFG: &str = "/etc/zookeeper/conf/zoo.cfg";
const SAVED: &str = "/etc/otterkeeper/mirror.toml";
const RULE: &str = "iptables -I INPUT -p tcp --dport 2181 -j REJECT --reject-with tcp-reset";

/// How a site differs from ZooKeeper's defaults.
#[derive(Default)]
pub(super) struct Site {
    pub(super) has_firewall: bool,
    /// Whether clients use a `secureClientPort` instead of the `clientPort`.
    pub(super) has_secure_port: bool,
    /// More lines of `zoo.cfg`.
    pub(super) keys: String,
    /// The flags on ZooKeeper's command line, which no file or variable shows.
    pub(super) java: Vec<String>,
    /// The variables of the operator's shell.
    pub(super) operator: Vec<(&'static str, String)>,
}

pub(super) struct Machines {
    zookeepers: BTreeMap<Machine, Process>,
    /// A command that runs while the operator continues.
    waiting: Option<Process>,
    doors: BTreeMap<Machine, Relay>,
    /// The `clientPort`, and the port that clients dial.
    ports: [u16; 2],
    java: Vec<String>,
    pub(super) operator: Operator,
}

/// The blocks of the pages that are followed here.
pub(super) fn runbook() -> impl Iterator<Item = Block> {
    let read = |name| Page::read(&root().join(name)).expect("the page exists");
    let pages = ["docs/from-zookeeper.md", "docs/mirror.md"].map(read);
    let mark = "tests/zookeeper/java/runbook.rs follows it";
    let blocks = pages.into_iter().flat_map(|page| page.blocks());
    blocks.filter(move |block| block.not_run.as_deref() == Some(mark))
}

impl Machines {
    /// Starts ZooKeeper on the old machines, and waits until it serves.
    pub(super) fn start(site: &Site) -> Self {
        let [plain, other, quorum, election] = free_ports(4)[..] else {
            unreachable!("there are four")
        };
        let dialled = if site.has_firewall || site.has_secure_port {
            other
        } else {
            plain
        };
        let addresses = [
            (":2181", format!(":{dialled}")),
            (":2888:3888", format!(":{quorum}:{election}")),
            (":2888", format!(":{quorum}")),
            ("10.0.0.", "127.0.10.".into()),
            (r"10\.0\.0\.", r"127\.0\.10\.".into()),
            ("10.0.1.", "127.0.11.".into()),
        ];
        let mut operator = Operator::new(addresses.map(|(from, to)| (from.into(), to)).into());
        operator.access.extend(site.operator.clone());
        operator
            .variables
            .push(("OTTERKEEPER_ADMIN_TOKEN", "the-operators-secret".into()));
        fs::write(operator.home().join("hosts"), "127.0.0.1 localhost\n").expect("there is room");
        let mut machines = Self {
            zookeepers: BTreeMap::new(),
            waiting: None,
            doors: BTreeMap::new(),
            ports: [plain, dialled],
            java: site.java.clone(),
            operator,
        };
        for (old, new) in OLD.into_iter().zip(NEW) {
            machines.install(old, old, site);
            machines.install(new, old, site);
            machines
                .operator
                .install(old, "/var/lib/zookeeper/myid", &old.to_string());
            if site.has_firewall {
                let door = Relay::open(
                    &machines.at(old, dialled),
                    &machines.at(old, plain),
                    Duration::ZERO,
                );
                machines.doors.insert(old, door.expect("the port is free"));
            }
        }
        OLD.into_iter()
            .for_each(|old| machines.start_zookeeper(old));
        machines.wait_for_zookeeper();
        machines
    }

    /// Gives a machine the `zoo.cfg` of an old one. It names the client address, because all share
    /// one network stack.
    fn install(&self, machine: Machine, of: Machine, site: &Site) {
        let (host, [plain, dialled]) = (host(of), self.ports);
        let mut text = format!(
            "tickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir=/var/lib/zookeeper\nadmin.enableServer=false\n\
             clientPort={plain}\nclientPortAddress={host}\n\
             server.1=10.0.0.1:2888:3888\nserver.2=10.0.0.2:2888:3888\nserver.3=10.0.0.3:2888:3888\n"
        );
        if site.has_secure_port {
            text += &format!("secureClientPort={dialled}\nsecureClientPortAddress={host}\n");
        }
        self.operator
            .install(machine, ZOO_CFG, &(text + &site.keys));
        install_package(&self.operator.home().join(machine.to_string()));
    }

    fn at(&self, machine: Machine, port: u16) -> String {
        format!("{}:{port}", self.operator.on(machine, &host(machine)))
    }

    /// The plain client ports of the old machines, past any firewall.
    fn zookeeper_addresses(&self) -> [String; 3] {
        OLD.map(|machine| self.at(machine, self.ports[0]))
    }

    /// Where clients reach the old machines once any firewall is gone.
    pub(super) fn old_client_addresses(&self) -> [String; 3] {
        if self.doors.is_empty() {
            OLD.map(|machine| self.at(machine, self.ports[1]))
        } else {
            self.zookeeper_addresses()
        }
    }

    /// What clients are given: the old machines, and the new ones if a firewall is going to close
    /// those.
    pub(super) fn connect_string(&self) -> String {
        let mut all = Vec::from(OLD.map(|machine| self.at(machine, self.ports[1])));
        if !self.doors.is_empty() {
            all.extend(self.new_client_addresses());
        }
        all.join(",")
    }

    /// A small Java with ZooKeeper's jars, which asks no name server.
    pub(super) fn java(&self) -> Command {
        let (mut java, home) = (servers::java(), self.operator.home().display());
        java.arg(format!("-Djdk.net.hosts.file={home}/hosts"));
        java
    }

    /// Types all blocks of a section, and returns what they print.
    pub(super) fn follow(&mut self, section: &str) -> String {
        let blocks = runbook().filter(|block| block.section == section);
        let mut output = String::new();
        for block in blocks {
            for (machine, line) in self.operator.steps(&block.text) {
                output += &self.type_line(machine, &line);
            }
        }
        output
    }

    /// The last step after a mirror, without the page's `chown`: all machines have one user here.
    pub(super) fn hand_over_to_the_service(&mut self) {
        for machine in NEW {
            for line in [
                &format!(
                    "otterkeeper serve --data /var/lib/zookeeper/otterkeeper --check --save {SETTINGS}"
                ),
                "systemctl disable --now otterkeeper",
                "mv -T /var/lib/zookeeper/otterkeeper /var/lib/otterkeeper/data",
                "systemctl enable --now otterkeeper",
            ] {
                self.type_line(machine, line);
            }
            self.wait_for_voters();
        }
    }

    /// Gives a new machine the files that the check has saved on its old one.
    fn copy_saved_settings(&self, new: Machine) {
        let old = new - NEW[0] + OLD[0];
        let [from, to] = [old, new].map(|id| format!("{}/{id}/", self.operator.home().display()));
        let saved = self.operator.on(old, SAVED);
        let folder = fs::read_dir(self.operator.on(old, "/etc/otterkeeper")).expect("it exists");
        let files = folder
            .flatten()
            .map(|file| file.path().display().to_string());
        for file in files.filter(|file| file.starts_with(&saved)) {
            let (copy, text) = (file.replace(&from, &to), fs::read_to_string(&file));
            fs::copy(&file, &copy).expect("there is room");
            fs::write(copy, text.expect("it is text").replace(&from, &to)).expect("there is room");
        }
    }

    /// Where clients reach the new machines.
    pub(super) fn new_client_addresses(&self) -> [String; 3] {
        NEW.map(|machine| self.at(machine, self.ports[0]))
    }

    fn type_line(&mut self, machine: Machine, line: &str) -> String {
        match line {
            "systemctl enable --now otterkeeper" => {
                let line = format!("otterkeeper serve --config {SETTINGS}");
                return self.operator.type_line(machine, &line);
            }
            "systemctl disable --now otterkeeper" => self.operator.stop(machine),
            // These machines never reboot.
            "systemctl enable zookeeper" | "systemctl disable zookeeper" => {}
            "systemctl restart zookeeper" => self.start_zookeeper(machine),
            "systemctl stop zookeeper" => {
                let mut output = String::new();
                // The operator stops ZooKeeper once the take-over has reported.
                if let Some(mut command) = self.waiting.take() {
                    assert!(command.ends().success(), "{}", command.log());
                    output = command.log();
                }
                let mut server = self.zookeepers.remove(&machine).expect("it runs");
                server.end_with(Signal::TERM);
                return output;
            }
            _ if line.starts_with("sed ") && line.ends_with(SAVED) => {
                self.copy_saved_settings(machine);
                return self.operator.type_line(machine, line);
            }
            RULE => self.doors[&machine].close(),
            "otterkeeper cluster take-over" => {
                self.wait_for_voters();
                let command = self.operator.spawn(machine, line);
                let is_ready = |log: &String| {
                    let last = log.lines().rfind(|line| line.starts_with("waiting"));
                    let mut obstacles = last.unwrap_or_default().split("; ");
                    obstacles.all(|obstacle| obstacle.ends_with("not closed"))
                };
                wait_until("only open ports are left", || command.log(), is_ready);
                self.waiting = Some(command);
            }
            _ => return self.operator.type_line(machine, line),
        }
        String::new()
    }

    fn start_zookeeper(&mut self, machine: Machine) {
        let mut java = self.java();
        java.args(&self.java);
        let mut java = zookeeper::server(java, self.operator.on(machine, ZOO_CFG).as_ref());
        let server = Process::logged(&format!("ZooKeeper on machine {machine}"), &mut java);
        self.zookeepers.insert(machine, server);
    }

    #[track_caller]
    pub(super) fn wait_for_zookeeper(&self) {
        for server in self.zookeeper_addresses() {
            let what = format!("ZooKeeper serves at {server}");
            wait_until(
                &what,
                || word(&server, "srvr"),
                |answer| answer.contains("Mode: "),
            );
        }
    }

    /// Waits until three members name each other as voters, and know their leader.
    #[track_caller]
    pub(super) fn wait_for_voters(&self) {
        self.operator
            .wait_for_members(&[1, 2, 3], |status| status["leader"].is_number());
    }
}
