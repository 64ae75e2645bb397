//! Three machines with ZooKeeper and three new ones, each a loopback address and a folder, and an operator who types into them.
//!
//! No firewall is touched: where a site has one, clients reach ZooKeeper through a [`Relay`], which
//! the rule closes.

use core::time::Duration;
use std::collections::BTreeMap;
use std::fs;
use std::net::TcpStream;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;

use otterkeeper_rig::relay::Relay;
use otterkeeper_rig::zookeeper::SERVER;
use otterkeeper_tests::process::{
    Process, Signal, binary, free_ports, temp_folder, wait_until, word,
};
use otterkeeper_tests::workspace::root;
use serde_json::Value;
use tempfile::TempDir;

use crate::repo::documentation::markdown::{Block, Page};
use crate::zookeeper::java::servers;

const ZOO_CFG: &str = "/etc/zookeeper/conf/zoo.cfg";
const RULE: &str = "iptables -I INPUT -p tcp --dport 2181 -j REJECT --reject-with tcp-reset";
const OLD: [Machine; 3] = [Machine(0, 1), Machine(0, 2), Machine(0, 3)];
const NEW: [Machine; 3] = [Machine(1, 1), Machine(1, 2), Machine(1, 3)];
/// The operator's own machine.
const DESK: Machine = Machine(0, 0);

/// The last two numbers of its address in the manual.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Machine(u8, u8);

impl Machine {
    fn host(self) -> String {
        format!("10.0.{}.{}", self.0, self.1)
    }
}

/// How a site differs from ZooKeeper's defaults.
#[derive(Default)]
pub(super) struct Site {
    pub(super) has_firewall: bool,
    /// Whether clients use a `secureClientPort` instead of the `clientPort`.
    pub(super) has_secure_port: bool,
    /// More lines of `zoo.cfg`.
    pub(super) keys: String,
    /// `SERVER_JVMFLAGS`.
    pub(super) java: Vec<String>,
    /// The variables of the operator's shell.
    pub(super) operator: Vec<(&'static str, String)>,
}

pub(super) struct Machines {
    zookeepers: BTreeMap<Machine, Process>,
    members: BTreeMap<Machine, Process>,
    /// A command that runs while the operator goes on.
    waiting: Option<Process>,
    doors: BTreeMap<Machine, Relay>,
    /// What stands for each address and port of the manual.
    replaced: Vec<(&'static str, String)>,
    /// The `clientPort`, and the port that clients dial.
    ports: [u16; 2],
    java: Vec<String>,
    operator: Vec<(&'static str, String)>,
    folder: TempDir,
}

/// The blocks of the page that are followed here.
pub(super) fn runbook() -> impl Iterator<Item = Block> {
    let page = Page::read(&root().join("docs/from-zookeeper.md")).expect("the page exists");
    let mark = "tests/zookeeper/java/runbook.rs follows it";
    let blocks = page.blocks().into_iter();
    blocks.filter(move |block| block.not_run.as_deref() == Some(mark))
}

impl Machines {
    /// Starts ZooKeeper on the old machines, and waits until it serves.
    pub(super) fn start(site: &Site) -> Self {
        let [plain, other, quorum, election] = free_ports(4)[..] else {
            unreachable!("there are four")
        };
        let dialled = match site.has_firewall || site.has_secure_port {
            true => other,
            false => plain,
        };
        let mut machines = Self {
            zookeepers: BTreeMap::new(),
            members: BTreeMap::new(),
            waiting: None,
            doors: BTreeMap::new(),
            replaced: vec![
                (":2181", format!(":{dialled}")),
                (":2888:3888", format!(":{quorum}:{election}")),
                (":2888", format!(":{quorum}")),
                ("10.0.0.", "127.0.10.".into()),
                ("10.0.1.", "127.0.11.".into()),
            ],
            ports: [plain, dialled],
            java: site.java.clone(),
            operator: site.operator.clone(),
            folder: temp_folder(),
        };
        symlink(binary(), machines.home().join("otterkeeper")).expect("a new folder");
        fs::write(machines.home().join("hosts"), "127.0.0.1 localhost\n").expect("there is room");
        for (old, new) in OLD.into_iter().zip(NEW) {
            machines.install(old, old, site);
            machines.install(new, old, site);
            let myid = machines.on(old, "/var/lib/zookeeper/myid");
            fs::write(myid, old.1.to_string()).expect("there is room");
            if site.has_firewall {
                let door = Relay::open(
                    &machines.at(old, dialled),
                    &machines.at(old, plain),
                    Duration::ZERO,
                );
                machines.doors.insert(old, door.expect("the port is free"));
            }
        }
        machines.type_in("# On every machine\nzkServer.sh start");
        machines.wait_for_zookeeper();
        machines
    }

    /// Gives a machine the `zoo.cfg` of an old one. It names the client address, because all share one network stack.
    fn install(&self, machine: Machine, of: Machine, site: &Site) {
        let (host, [plain, dialled]) = (of.host(), self.ports);
        let mut text = format!(
            "tickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir=/var/lib/zookeeper\nadmin.enableServer=false\n\
             clientPort={plain}\nclientPortAddress={host}\n\
             server.1=10.0.0.1:2888:3888\nserver.2=10.0.0.2:2888:3888\nserver.3=10.0.0.3:2888:3888\n"
        );
        if site.has_secure_port {
            text += &format!("secureClientPort={dialled}\nsecureClientPortAddress={host}\n");
        }
        for folder in ["/etc/zookeeper/conf", "/var/lib/zookeeper"] {
            fs::create_dir_all(self.on(machine, folder)).expect("there is room");
        }
        let text = self.on(machine, &text) + &site.keys;
        fs::write(self.on(machine, ZOO_CFG), text).expect("there is room");
    }

    pub(super) fn home(&self) -> &Path {
        self.folder.path()
    }

    /// The text with the addresses of this test, and the folders of one machine. All machines share `/var/tmp`.
    fn on(&self, machine: Machine, text: &str) -> String {
        let home = self.home().display();
        let own = format!("{home}/{}-{}", machine.0, machine.1);
        let folders = [
            ("/var/tmp/back", format!("{home}/back")),
            ("/etc/zookeeper", format!("{own}/etc")),
            ("/var/lib/zookeeper", format!("{own}/data")),
        ];
        let pairs = self.replaced.iter().chain(&folders);
        pairs.fold(text.to_owned(), |text, (from, to)| text.replace(from, to))
    }

    fn at(&self, machine: Machine, port: u16) -> String {
        format!("{}:{port}", self.on(machine, &machine.host()))
    }

    /// The plain client ports of the old machines, past any firewall.
    pub(super) fn zookeeper_addresses(&self) -> [String; 3] {
        OLD.map(|machine| self.at(machine, self.ports[0]))
    }

    /// What clients are given: the old machines, and the new ones if a firewall is going to close those.
    pub(super) fn connect_string(&self) -> String {
        let mut all = Vec::from(OLD.map(|machine| self.at(machine, self.ports[1])));
        if !self.doors.is_empty() {
            all.extend(NEW.map(|machine| self.at(machine, self.ports[0])));
        }
        all.join(",")
    }

    /// A small Java with ZooKeeper's jars, which asks no name server.
    pub(super) fn java(&self) -> Command {
        let (mut java, home) = (servers::java(), self.home().display());
        java.arg(format!("-Djdk.net.hosts.file={home}/hosts"));
        java
    }

    /// Types all blocks of a section, and returns what they print.
    pub(super) fn follow(&mut self, section: &str) -> String {
        let blocks = runbook().filter(|block| block.section == section);
        blocks.map(|block| self.type_in(&block.text)).collect()
    }

    /// Types a block. Each comment names machines, and each of them gets all lines up to the next comment before the next does.
    pub(super) fn type_in(&mut self, block: &str) -> String {
        let mut said = String::new();
        for part in format!("\n{}", block.replace("\\\n", ""))
            .split("\n# ")
            .skip(1)
        {
            let (place, lines) = part.split_once('\n').expect("commands follow");
            let machines = match place.split(',').next().unwrap_or_default() {
                "Anywhere" => vec![DESK],
                "On every machine" | "On every old machine" | "On every ZooKeeper machine" => {
                    OLD.into()
                }
                "On every new machine" => NEW.into(),
                "On new machine 1" => vec![NEW[0]],
                "On new machine 2" => vec![NEW[1]],
                "On new machine 3" => vec![NEW[2]],
                "On every member" => self.members.keys().copied().collect(),
                _ => panic!("no such machine: {place}"),
            };
            for machine in machines {
                said.extend(lines.lines().map(|line| self.type_line(machine, line)));
            }
        }
        said
    }

    fn type_line(&mut self, machine: Machine, line: &str) -> String {
        let is = |start: &str| line.starts_with(start);
        match line {
            "zkServer.sh start" => self.start_zookeeper(machine),
            "zkServer.sh stop" => {
                let mut said = String::new();
                // The operator stops ZooKeeper once the take-over has reported.
                if let Some(mut command) = self.waiting.take() {
                    assert!(command.ends().success(), "{}", command.log());
                    said = command.log();
                }
                let mut server = self.zookeepers.remove(&machine).expect("it runs");
                server.end_with(Signal::TERM);
                return said;
            }
            "systemctl stop otterkeeper" => {
                let mut member = self.members.remove(&machine).expect("it runs");
                assert!(member.end_with(Signal::TERM).success(), "{machine:?}");
            }
            RULE => self.doors[&machine].close(),
            _ if is("iptables") => panic!("a door cannot stand in for `{line}`"),
            _ if is("otterkeeper serve") || is("otterkeeper mirror") => {
                let mut member = self.spawn(machine, &format!("exec {line}"));
                let address = self.on(machine, &format!("{}:2888", machine.host()));
                let listens = || {
                    let ended = member.try_wait().expect("it is a child");
                    assert_eq!(ended, None, "{line}");
                    TcpStream::connect(&address).is_ok()
                };
                wait_until(&format!("{address} is open"), listens, |is_open| *is_open);
                self.members.insert(machine, member);
            }
            _ if is("otterkeeper cluster take-over") => {
                self.wait_for_voters();
                let command = self.spawn(machine, &format!("exec {line}"));
                let is_ready = |log: &String| {
                    let mut obstacles = log.lines().last().unwrap_or_default().split("; ");
                    obstacles.all(|obstacle| obstacle.ends_with("not closed"))
                };
                wait_until("only open ports are left", || command.log(), is_ready);
                self.waiting = Some(command);
            }
            _ => {
                let output = self.shell(machine, line).output().expect("bash runs");
                assert!(output.status.success(), "{line}: {output:?}");
                return String::from_utf8_lossy(&output.stdout).into_owned();
            }
        }
        String::new()
    }

    fn start_zookeeper(&mut self, machine: Machine) {
        let mut java = self.java();
        java.args(&self.java)
            .arg(SERVER)
            .arg(self.on(machine, ZOO_CFG));
        let server = Process::logged(&format!("ZooKeeper on {machine:?}"), &mut java);
        self.zookeepers.insert(machine, server);
    }

    fn spawn(&self, machine: Machine, line: &str) -> Process {
        Process::logged(&format!("{machine:?}"), &mut self.shell(machine, line))
    }

    fn shell(&self, machine: Machine, line: &str) -> Command {
        let path = std::env::var("PATH").unwrap_or_default();
        let mut command = Command::new("bash");
        command
            .env_clear()
            .env("PATH", format!("{}:{path}", self.home().display()))
            .env("SERVER_JVMFLAGS", self.java.join(" "))
            .current_dir(self.home())
            .args(["-euc", &self.on(machine, line)]);
        if let (DESK, Some(member)) = (machine, self.members.keys().next()) {
            let server = self.on(DESK, &format!("{}:2888", member.host()));
            command.env("OTTERKEEPER_SERVER", server);
            command.envs(self.operator.iter().cloned());
        }
        command
    }

    #[track_caller]
    pub(super) fn wait_for_zookeeper(&self) {
        for server in self.zookeeper_addresses() {
            let what = format!("ZooKeeper serves at {server}");
            wait_until(&what, || word(&server, "srvr"), |it| it.contains("Mode: "));
        }
    }

    /// Waits until three members name each other as voters, and know their leader.
    #[track_caller]
    pub(super) fn wait_for_voters(&self) {
        let statuses = || {
            let output = self
                .shell(DESK, "otterkeeper cluster status --json")
                .output();
            serde_json::from_slice::<Value>(&output.expect("bash runs").stdout).unwrap_or_default()
        };
        wait_until("three members vote", statuses, |all| {
            (0..3)
                .map(|at| &all["members"][at]["status"])
                .all(|status| {
                    status["voters"] == Value::from([1, 2, 3]) && status["leader"].is_number()
                })
        });
    }
}
