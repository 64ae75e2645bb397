//! An operator who types the manual's runbooks into machines. Each machine is a folder and a few
//! loopback ports, and a block's comments say on which machines its lines run.

use std::collections::BTreeMap;
use std::fs;
use std::net::TcpStream;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::{Command, Output};

use otterkeeper_tests::process::{
    Process, Signal, binary, readdress, temp_folder, voters, wait_until,
};
use serde_json::Value;
use tempfile::TempDir;

/// Machine 2 is 10.0.0.2 in the manual, and machine 102, its "new machine 2", is 10.0.1.2.
pub(crate) type Machine = u64;
/// The operator's own machine.
pub(crate) const DESK: Machine = 0;
pub(crate) const OLD: [Machine; 3] = [1, 2, 3];
pub(crate) const NEW: [Machine; 3] = [101, 102, 103];
pub(crate) const SETTINGS: &str = "/etc/otterkeeper/otterkeeper.toml";
/// Each machine has its own copy of these. All share `/var/tmp`.
const FOLDERS: [&str; 5] = [
    "/etc/systemd/system",
    "/etc/otterkeeper",
    "/var/lib/otterkeeper",
    "/etc/zookeeper/conf",
    "/var/lib/zookeeper",
];

pub(crate) fn host(machine: Machine) -> String {
    format!("10.0.{}.{}", machine / 100, machine % 100)
}

pub(crate) struct Operator {
    members: BTreeMap<Machine, Process>,
    /// The test's replacement for each address in the manual.
    addresses: Vec<(String, String)>,
    /// The variables of every shell.
    pub(crate) variables: Vec<(&'static str, String)>,
    /// The variables that reach the cluster, which only the [`DESK`] has.
    pub(crate) access: BTreeMap<&'static str, String>,
    folder: TempDir,
}

impl Operator {
    pub(crate) fn new(addresses: Vec<(String, String)>) -> Self {
        let folder = temp_folder();
        symlink(binary(), folder.path().join("otterkeeper")).expect("a new folder");
        let inherited = std::env::var("PATH").unwrap_or_default();
        Self {
            members: BTreeMap::new(),
            addresses,
            variables: vec![
                ("PATH", format!("{}:{inherited}", folder.path().display())),
                ("XDG_STATE_HOME", folder.path().display().to_string()),
            ],
            access: BTreeMap::new(),
            folder,
        }
    }

    /// The working directory, on all machines.
    pub(crate) fn home(&self) -> &Path {
        self.folder.path()
    }

    /// The text with the addresses of this test, and the folders of one machine.
    pub(crate) fn on(&self, machine: Machine, text: &str) -> String {
        let home = self.home().display();
        let own = FOLDERS.map(|folder| (folder.to_owned(), format!("{home}/{machine}{folder}")));
        let shared = [("/var/tmp/back".to_owned(), format!("{home}/back"))];
        readdress(text, &[&self.addresses[..], &own, &shared].concat())
    }

    /// Writes a file on a machine. Its text may use the manual's addresses and folders.
    pub(crate) fn install(&self, machine: Machine, file: &str, text: &str) {
        for folder in FOLDERS {
            fs::create_dir_all(self.on(machine, folder)).expect("there is room");
        }
        fs::write(self.on(machine, file), self.on(machine, text)).expect("there is room");
    }

    /// The lines of a block with their machines, in the order in which they are typed.
    pub(crate) fn steps(&self, block: &str) -> Vec<(Machine, String)> {
        let mut steps = Vec::new();
        for part in format!("Anywhere\n{block}")
            .replace("\\\n", "")
            .split("\n# ")
        {
            let (place, lines) = part.split_once('\n').unwrap_or((part, ""));
            let (first, machines) = (steps.len(), self.machines(place));
            for line in lines.lines() {
                steps.extend(machines.iter().map(|machine| (*machine, line.to_owned())));
            }
            if place.ends_with("one after the other") {
                steps[first..].sort_by_key(|(machine, _)| *machine);
            }
        }
        steps
    }

    fn machines(&self, comment: &str) -> Vec<Machine> {
        let place = comment.split(',').next().unwrap_or_default();
        let numbers = place
            .split(' ')
            .filter_map(|word| word.parse::<Machine>().ok());
        match place {
            "Anywhere" => vec![DESK],
            "On every machine" | "On every old machine" | "On every ZooKeeper machine" => {
                OLD.into()
            }
            "On every new machine" => NEW.into(),
            "On every member" => self.members.keys().copied().collect(),
            _ if place.starts_with("On machine") => numbers.collect(),
            _ if place.starts_with("On new machine") => {
                numbers.map(|number| number + 100).collect()
            }
            _ => panic!("no such machine: {place}"),
        }
    }

    /// Types a block, and returns what it prints.
    pub(crate) fn type_in(&mut self, block: &str) -> String {
        let steps = self.steps(block).into_iter();
        steps
            .map(|(machine, line)| self.type_line(machine, &line))
            .collect()
    }

    /// Types a line, which must succeed unless its comment names an exit code.
    #[track_caller]
    pub(crate) fn type_line(&mut self, machine: Machine, line: &str) -> String {
        match Vec::from_iter(line.split(' '))[..] {
            ["systemctl", "start", "otterkeeper"] => self.start_service(machine),
            ["systemctl", "stop", "otterkeeper"] => self.stop(machine),
            ["systemctl", "restart", "otterkeeper"] => {
                self.stop(machine);
                self.start_service(machine);
            }
            ["systemctl" | "iptables", ..] => panic!("`{line}` would change the real machine"),
            ["otterkeeper", "serve" | "mirror", ..] if !line.contains("--check") => {
                self.start_from_zoo_cfg(machine, line)
            }
            _ => {
                let output = self.output(machine, line);
                let code = i32::from(line.contains("# exits with 1"));
                assert_eq!(output.status.code(), Some(code), "{line}: {output:?}");
                return String::from_utf8_lossy(&output.stdout).into_owned();
            }
        }
        String::new()
    }

    fn shell(&self, machine: Machine, line: &str) -> Command {
        let mut command = Command::new("bash");
        command
            .env_clear()
            .envs(self.variables.iter().cloned())
            .current_dir(self.home())
            .args(["-euc", &self.on(machine, line)]);
        if machine == DESK {
            command.envs(&self.access);
        }
        command
    }

    fn output(&self, machine: Machine, line: &str) -> Output {
        self.shell(machine, line).output().expect("bash runs")
    }

    /// Starts a command that keeps running.
    pub(crate) fn spawn(&self, machine: Machine, line: &str) -> Process {
        let mut command = self.shell(machine, &format!("exec {line}"));
        Process::logged(&format!("machine {machine}"), &mut command)
    }

    /// As systemd does, this returns once the ports are open, and leaves a running server alone.
    fn start_service(&mut self, machine: Machine) {
        if !self.members.contains_key(&machine) {
            let member = self.spawn(machine, &format!("otterkeeper serve --config {SETTINGS}"));
            self.members.insert(machine, member);
            self.wait_for_log(machine, "started");
        }
    }

    /// Such a member listens on ZooKeeper's quorum port, where the desk reaches the first one.
    fn start_from_zoo_cfg(&mut self, machine: Machine, line: &str) {
        let mut member = self.spawn(machine, line);
        let address = self.on(machine, &format!("{}:2888", host(machine)));
        let connect = || {
            assert_eq!(member.try_wait().expect("it is a child"), None, "{line}");
            TcpStream::connect(&address).map(drop)
        };
        wait_until(&format!("{address} is open"), connect, Result::is_ok).expect("it is open");
        self.members.insert(machine, member);
        self.access.entry("OTTERKEEPER_SERVER").or_insert(address);
    }

    pub(crate) fn stop(&mut self, machine: Machine) {
        if let Some(mut member) = self.members.remove(&machine) {
            assert!(member.end_with(Signal::TERM).success(), "machine {machine}");
        }
    }

    /// Kills a server, and deletes its disk.
    pub(crate) fn lose(&mut self, machine: Machine) {
        self.members.remove(&machine);
        fs::remove_dir_all(self.on(machine, "/var/lib/otterkeeper/data")).expect("it had a disk");
    }

    #[track_caller]
    pub(crate) fn wait_for_log(&self, machine: Machine, words: &str) {
        let what = format!("machine {machine} logs {words:?}");
        wait_until(
            &what,
            || self.members[&machine].log(),
            |log| log.contains(words),
        );
    }

    /// Repeats a line until it prints these words.
    #[track_caller]
    pub(crate) fn wait_for_output(&self, line: &str, words: &str) {
        let words = self.on(DESK, words);
        let what = format!("`{line}` prints {words:?}");
        let prints = |output: &Output| String::from_utf8_lossy(&output.stdout).contains(&words);
        wait_until(&what, || self.output(DESK, line), prints);
    }

    /// Waits until these members name each other as the only voters, and each status is ready.
    #[track_caller]
    pub(crate) fn wait_for_members(&self, ids: &[u64], is_ready: fn(&Value) -> bool) {
        let report = || {
            let output = self.output(DESK, "otterkeeper cluster status --json");
            serde_json::from_slice::<Value>(&output.stdout).unwrap_or_default()
        };
        wait_until(&format!("{ids:?} vote"), report, |report| {
            let members = report["members"].as_array().into_iter().flatten();
            let statuses = members.map(|member| &member["status"]);
            let ready = statuses.filter(|status| voters(status) == ids && is_ready(status));
            ready.count() == ids.len()
        });
    }
}

#[test]
fn comments_decide_where_and_in_which_order_lines_are_typed() {
    let block = "a\n# On machines 2 and 3\nb\nc\n# On machines 1 and 2, one after the other\nd\ne\n\
                 # On new machine 1\nf \\\ng\n";
    let steps = Operator::new(Vec::new()).steps(block).into_iter();
    let steps = Vec::from_iter(steps.map(|(machine, line)| format!("{machine}{line}")));
    assert_eq!(steps.join(","), "0a,2b,3b,2c,3c,1d,1e,2d,2e,101f g");
}
