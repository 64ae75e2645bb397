//! What the Debian package does with the settings: at the first start, and in an upgrade.

use std::fs;

use otterkeeper_tests::process::wait_until;
use otterkeeper_tests::workspace::root;

use super::{Container, SETTINGS, blocks, blocks_of};

const REFUSAL: &str = "the package's sample settings";
/// dpkg sees only the scripts and the list of files, so the server in it can be today's.
const BUILD_0_1_5: &str = "dpkg-deb -R /otterkeeper.deb /old
    tar -xzf /debian.tar.gz -C /old/DEBIAN
    chmod 755 /old/DEBIAN/p*
    sed -i.old 's/^Version:.*/Version: 0.1.5/' /old/DEBIAN/control
    rm /old/DEBIAN/control.old
    cp /sample.toml /old/etc/otterkeeper/otterkeeper.toml
    cp /sample.toml /old/usr/share/otterkeeper/otterkeeper.toml
    dpkg-deb -Znone --build /old /old.deb";

impl Container {
    #[track_caller]
    fn refuses_the_sample(&self) {
        assert!(!self.attempt(&blocks("swap-the-binary")[1]).0);
        let state = self.run("systemctl show otterkeeper -p ActiveState -p ExecMainStatus");
        assert!(state.contains("=failed") && state.contains("=2"), "{state}");
        let log = || self.run("journalctl -u otterkeeper");
        wait_until("it says why", log, |log| log.contains(REFUSAL));
    }
}

#[test]
#[ignore = "needs root and a Debian system: cargo xtask test swap"]
fn the_sample_founds_a_cluster_only_without_zookeeper() {
    let Some(machine) = Container::new() else {
        return;
    };
    machine.serves("zookeeper");
    machine.refuses_the_sample();
    machine.run("apt-get purge -y zookeeper zookeeperd; systemctl start otterkeeper");
    let token = "--admin-token @/etc/otterkeeper/admin-token";
    machine.run(&format!("otterkeeper cluster init {token}"));
    machine.serves("otterkeeper");
    machine.create("new");

    // With data, even the sample starts beside ZooKeeper.
    machine.run("mkdir -p /var/lib/zookeeper/version-2; systemctl restart otterkeeper");
    machine.serves("otterkeeper");
    machine.has(&["new"]);
}

#[test]
#[ignore = "needs root and a Debian system: cargo xtask test swap"]
fn the_manual_starts_a_prepared_member() {
    let Some(machine) = Container::new() else {
        return;
    };
    machine.serves("zookeeper");
    let commands = blocks_of("docs/deploy.md", "start").join("\n");
    let commands = commands.replace(" keeper2 keeper3", "");
    let own = commands
        .lines()
        .filter(|line| !line.contains("keeper2") && !line.contains("keeper3"));
    let report = machine.run(&format!(
        "apt-get purge -y zookeeper zookeeperd
         echo 127.0.1.1 keeper1 >> /etc/hosts
         ssh() {{ shift; \"$@\"; }}
         {}",
        Vec::from_iter(own).join("\n")
    ));
    assert!(
        report.contains("is the leader") && !report.contains("can read"),
        "{report}"
    );
}

#[test]
#[ignore = "needs root and a Debian system: cargo xtask test swap"]
fn an_upgrade_from_0_1_5_keeps_the_settings() {
    let Some(machine) = Container::new() else {
        return;
    };
    let fixture = |name| fs::read(root().join("tests/released").join(name)).unwrap();
    machine.write("/debian.tar.gz", fixture("0.1.5/debian.tar.gz"));
    machine.write("/sample.toml", fixture("0.1.4/sample.toml"));
    machine.run(BUILD_0_1_5);
    machine.configure("");
    machine.serves("zookeeper");
    machine.create("before");
    for edit in [&format!("echo 'backup-keep = 3' >> {SETTINGS}"), ""] {
        machine.run(&format!(
            "apt-get purge -y otterkeeper
             test ! -e /etc/otterkeeper
             dpkg -i /old.deb
             {edit}
             cp -a /etc/otterkeeper /before
             apt-get install -y /otterkeeper.deb
             diff -r /before /etc/otterkeeper
             dpkg --force-confnew -i /otterkeeper.deb
             diff -r /before /etc/otterkeeper
             rm -r /before"
        ));
    }

    machine.refuses_the_sample();
    machine.run(
        "systemctl disable otterkeeper; systemctl enable zookeeper; systemctl start zookeeper",
    );
    machine.serves("zookeeper");
    machine.follow("swap-the-binary");
    machine.run(&format!(
        "cp {SETTINGS} /saved; dpkg -i /otterkeeper.deb; cmp {SETTINGS} /saved
         systemctl restart otterkeeper"
    ));
    machine.serves("otterkeeper");
    machine.has(&["before"]);
}
