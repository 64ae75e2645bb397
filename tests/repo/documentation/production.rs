//! Types the commands that set up a production cluster, add a team and replace the CA. The machines
//! are loopback addresses, with the manual's ports.

use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::PathBuf;
use std::process::{Command, Output};
use std::{env, fs};

use otterkeeper_tests::process::{
    Signal, binary, free_ports, is_alive, readdress, signal, skip, skip_unless_linux, temp_folder,
    wait_until,
};
use otterkeeper_tests::workspace::root;
use tempfile::TempDir;

use super::markdown::Page;

const ENV: &str = ". cluster/operator/env";

fn blocks(page: &str, section: &str) -> Vec<String> {
    let page = Page::read(&root().join(page)).expect("the page exists");
    let blocks = page.blocks().into_iter().filter(|block| {
        let mark = block.not_run.as_deref().unwrap_or_default();
        block.section == section && mark.ends_with("production.rs follows it")
    });
    let blocks = Vec::from_iter(blocks.map(|block| block.text));
    assert!(!blocks.is_empty(), "{section}");
    blocks
}

/// The operator's machine. Dropping it kills the servers that were started from there.
struct Desk {
    /// The address of each `keeperN`.
    hosts: Vec<(String, String)>,
    folder: TempDir,
}

impl Desk {
    fn new() -> Self {
        let folder = temp_folder();
        let stand_in = root().join("tests/repo/documentation/production/machine.sh");
        for name in ["ssh", "scp", "systemctl"] {
            symlink(&stand_in, folder.path().join(name)).unwrap();
        }
        symlink(binary(), folder.path().join("otterkeeper")).unwrap();
        // No other test has this port, and so none has these addresses.
        let [high, low] = free_ports(1)[0].to_be_bytes();
        let host = |id| (format!("keeper{id}"), format!("127.{high}.{low}.{id}"));
        let hosts = (1..=4).map(host).collect();
        Self { hosts, folder }
    }

    /// Follows the manual up to a healthy cluster.
    fn with_cluster() -> Option<Self> {
        if skip_unless_linux("more than one loopback address") {
            return None;
        }
        let desk = Self::new();
        let is_taken = |port| std::net::TcpListener::bind((&*desk.hosts[0].1, port)).is_err();
        if [8080, 2181].into_iter().any(is_taken) {
            skip("another program listens on port 8080 or 2181 of all addresses");
            return None;
        }
        let commands = blocks("docs/deploy.md", "start").join("\n");
        assert!(commands.lines().count() <= 8, "{commands}");
        let output = desk.run(&commands);
        assert!(output.contains("tolerate losing 1 more"), "{output}");
        assert!(!output.contains("warning"), "{output}");
        Some(desk)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(readdress(name, &self.hosts))
    }

    fn attempt(&self, script: &str) -> (bool, String) {
        let (home, inherited) = (self.folder.path(), env::var("PATH").unwrap());
        let Output {
            status,
            stdout,
            stderr,
        } = Command::new("bash")
            .args(["-euc", &readdress(script, &self.hosts)])
            .env_clear()
            .env("PATH", format!("{}:{inherited}", home.display()))
            .env("MACHINES", home)
            .env("INSTALL_MEMBER", root().join("deploy/install-member"))
            .current_dir(home)
            .output()
            .expect("bash runs");
        (
            status.success(),
            String::from_utf8([stdout, stderr].concat()).unwrap(),
        )
    }

    #[track_caller]
    fn run(&self, script: &str) -> String {
        let (has_succeeded, output) = self.attempt(script);
        assert!(has_succeeded, "{script}\n{output}");
        output
    }

    /// Follows a runbook of `security.md`, and compares its output. Any member may lead.
    #[track_caller]
    fn follow(&self, section: &str) {
        let script = blocks("docs/security.md", section).join("\n");
        let printed = self.run(&format!("exec 2>&1\n{script}"));
        let page = Page::read(&root().join("docs/security.md")).expect("the page exists");
        let shown = page.section(section).blocks().into_iter();
        let shown = shown.filter(|block| block.language == "text");
        let shown = Vec::from_iter(shown.map(|block| readdress(&block.text, &self.hosts)));
        let lines = |text: &str| {
            let line = |line: &str| line.rsplit(" is the ").next().map(String::from);
            Vec::from_iter(text.lines().filter(|line| !line.is_empty()).map(line))
        };
        assert_eq!(lines(&printed), lines(&shown.join("\n")));
    }

    #[track_caller]
    fn refuses(&self, script: &str, why: &str) {
        let (has_succeeded, output) = self.attempt(script);
        assert!(!has_succeeded && output.contains(why), "{script}\n{output}");
    }

    fn pid(&self, id: u64) -> Option<u32> {
        let text = fs::read_to_string(self.path(&format!("keeper{id}/pid")));
        text.ok()?.trim().parse().ok()
    }

    fn add_fourth_machine(&self) {
        self.run(
            "otterkeeper cluster prepare cluster keeper4
             tar -cC cluster/keeper4 . | ssh root@keeper4 /usr/share/otterkeeper/bin/install-member",
        );
        let add = || self.attempt(&format!("{ENV}; otterkeeper cluster add"));
        wait_until("it is added", add, |(_, output)| {
            output.contains("member 4 is a voter")
        });
    }
}

impl Drop for Desk {
    fn drop(&mut self) {
        let pids = (1..=4).filter_map(|id| self.pid(id));
        pids.filter(|pid| is_alive(*pid))
            .for_each(|pid| signal(pid, Signal::KILL));
    }
}

#[test]
fn a_cluster_is_set_up_and_gets_a_team() {
    let Some(desk) = Desk::with_cluster() else {
        return;
    };
    desk.refuses(
        &format!("{ENV}; otterkeeper cluster init"),
        "already belongs to cluster",
    );
    desk.refuses(
        "tar -cC cluster/keeper2 . | ssh root@keeper1 /usr/share/otterkeeper/bin/install-member",
        "already has a data directory",
    );
    desk.follow("give-a-team-its-own-subtree");
    let team =
        "--tls-cert cluster/operator/payments.pem --tls-key cluster/operator/payments-key.pem";
    for command in [
        "get /payments/limit".to_owned(),
        "create /squatter".to_owned(),
        "create /zookeeper/squatter".to_owned(),
        format!("create /other {team}"),
        format!("quota delete /payments {team}"),
    ] {
        desk.refuses(
            &format!("{ENV}; otterkeeper {command}"),
            "permission denied",
        );
    }
    let renew = "otterkeeper certificate renew cluster/operator payments";
    desk.run(&format!(
        "{ENV}; {renew}; otterkeeper get /payments/limit {team}"
    ));
}

#[test]
fn the_ca_is_replaced_and_a_machine_is_added_afterwards() {
    let Some(desk) = Desk::with_cluster() else {
        return;
    };
    desk.run("cp cluster/operator/authority.pem old.pem");
    desk.follow("replacing-the-ca");
    desk.refuses(
        &format!("{ENV}; otterkeeper cluster status --tls-ca old.pem"),
        "certificate",
    );
    desk.add_fourth_machine();
}

#[test]
fn a_certificate_that_the_members_would_reject_is_not_loaded() {
    let Some(desk) = Desk::with_cluster() else {
        return;
    };
    let install = |folder| {
        desk.run(&format!(
            "scp {folder}/keeper2.pem {folder}/keeper2-key.pem root@keeper2:/etc/otterkeeper/
             ssh root@keeper2 systemctl reload otterkeeper"
        ));
    };
    desk.run(
        "otterkeeper certificate authority new; otterkeeper certificate issue new keeper2 keeper2",
    );
    desk.run("mkdir mixed; for end in .pem -key.pem; do cp cluster/keeper1/keeper1$end mixed/keeper2$end; done");
    install("mixed");
    desk.refuses(
        &format!("{ENV}; otterkeeper doctor"),
        "is no longer valid for",
    );
    install("new");
    desk.refuses(&format!("{ENV}; otterkeeper doctor"), "could not reconnect");
    desk.refuses(
        &format!("{ENV}; otterkeeper cluster may-stop 2"),
        "might not start",
    );
    desk.run(&format!(
        "{ENV}; otterkeeper create /served --server keeper2:8080"
    ));

    // A restart applies it, and then the others say why they cannot connect.
    let pid = desk.pid(2).unwrap();
    signal(pid, Signal::KILL);
    let is_closed = || std::net::TcpStream::connect((&*desk.hosts[1].1, 8080)).is_err();
    wait_until("it has ended", is_closed, |is_closed| *is_closed);
    desk.run("ssh root@keeper2 systemctl restart otterkeeper");
    let may_stop = || {
        desk.attempt(&format!("{ENV}; otterkeeper cluster may-stop 3"))
            .1
    };
    wait_until("the cause is named", may_stop, |output| {
        output.contains("reports:") && output.contains("certificate")
    });

    install("cluster/operator");
    let doctor = || desk.attempt(&format!("{ENV}; otterkeeper doctor"));
    wait_until("it is healthy", doctor, |(is_healthy, _)| *is_healthy);
}

#[test]
fn prepare_keeps_keys_private_and_overwrites_nothing() {
    let desk = Desk::new();
    desk.run("otterkeeper cluster prepare cluster a.example b.example; cp -a cluster before");
    for file in [
        "a.example/a.example-key.pem",
        "a.example/member-secret",
        "operator/authority-key.pem",
    ] {
        let metadata = desk.path("cluster").join(file).metadata().unwrap();
        assert_eq!(metadata.permissions().mode() & 0o077, 0, "{file}");
    }
    for (machines, why) in [
        ("c.example A.example", "exists already"),
        ("c.example c.example", "given twice"),
        ("c.example:8080", "without a port"),
        ("../c", "expected a host name"),
        ("operator", "is taken"),
        ("0.0.0.0", "no other machine"),
    ] {
        desk.refuses(
            &format!("otterkeeper cluster prepare cluster {machines}"),
            why,
        );
        desk.run("diff -r before cluster");
    }
    desk.run("test ! -e cluster/a.example/authority-key.pem; rm -r cluster/b.example");
    let added = desk.run("otterkeeper cluster prepare cluster c.example");
    assert!(added.contains("member 3"), "{added}");
}
