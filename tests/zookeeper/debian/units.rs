//! Whatever systemd is asked to do after the switch, it does not start ZooKeeper.

use otterkeeper_tests::process::wait_until;

use super::{Container, DROP_INS, anywhere, blocks, blocks_of};

const WARNING: &str = "zookeeper.service can still start";
/// Keeps our service waiting at boot, while Debian's unit for ZooKeeper does not wait.
const LATE_NETWORK: &str = "[Unit]\nBefore=network-online.target\n\
    [Service]\nType=oneshot\nExecStart=sleep 5\n\
    [Install]\nWantedBy=network-online.target\n";

impl Container {
    fn add_unit(&self, name: &str, dependencies: &str) {
        let text = format!(
            "[Unit]\n{dependencies}\n[Service]\nExecStart=sleep infinity\n\
             [Install]\nWantedBy=multi-user.target\n"
        );
        self.write(&format!("/etc/systemd/system/{name}.service"), text);
        self.run("systemctl daemon-reload");
    }

    #[track_caller]
    fn wait_for_warning(&self, is_expected: bool) {
        let doctor = || self.attempt(&anywhere("otterkeeper doctor")).1;
        wait_until("doctor agrees", doctor, |report| {
            report.contains("is the leader") && report.contains(WARNING) == is_expected
        });
    }

    /// Starts ZooKeeper in every way that an operator or a tool might.
    #[track_caller]
    fn keeps_zookeeper_down(&mut self) {
        self.run(
            "systemctl start zookeeper
             /etc/init.d/zookeeper start
             systemctl enable zookeeper",
        );
        self.reboot();
        assert!(self.wait_for_server().contains("otterkeeper"));
        assert!(!self.attempt("systemctl is-active zookeeper").0);
        self.run("systemctl disable zookeeper");
        self.run("systemctl is-active broker; systemctl is-active stubborn");
        self.serves("otterkeeper");
        self.wait_for_warning(false);
    }
}

#[test]
#[ignore = "needs root and a Debian system: cargo xtask test swap"]
fn nothing_starts_zookeeper_after_the_switch() {
    let Some(mut machine) = Container::new() else {
        return;
    };
    let requires = "Requires=zookeeper.service\nAfter=zookeeper.service";
    machine.configure("");
    machine.write("/etc/systemd/system/online.service", LATE_NETWORK);
    machine.add_unit("broker", requires);
    // systemd has not loaded this one, because it is neither enabled nor running.
    machine.add_unit("stubborn", "PartOf=zookeeper.service");
    machine.run("systemctl enable --now broker");
    machine.serves("zookeeper");
    machine.create("before");

    let steps = blocks("swap-the-binary");
    let (passes, output) = machine.attempt(&steps[0]);
    let named = "broker.service (Requires=), stubborn.service (PartOf=).";
    assert!(!passes && output.contains(named), "{output}");
    assert_eq!(machine.run(DROP_INS), "");
    machine.add_unit(
        "broker",
        "Wants=otterkeeper.service\nAfter=otterkeeper.service",
    );
    machine.add_unit("stubborn", "Wants=zookeeper.service");
    assert!(
        machine
            .run(&steps[0])
            .contains(": stubborn.service (Wants=).")
    );
    // Until our service has run, ZooKeeper must be able to restart.
    assert!(!machine.attempt("systemctl start otterkeeper").0);
    machine.run("systemctl stop otterkeeper; systemctl restart zookeeper");
    machine.serves("zookeeper");

    machine.run(&steps[1]);
    machine.run("systemctl is-active broker");
    machine.serves("otterkeeper");
    machine.create("swapped");
    machine.add_unit("stubborn", requires);
    machine.run("systemctl enable online stubborn");
    machine.keeps_zookeeper_down();

    // An earlier release left no drop-in. A mirror's old machines get theirs by hand too.
    machine.run("rm -r /etc/systemd/system/zookeeper.service.d");
    machine.wait_for_warning(true);
    let by_hand = blocks_of("docs/mirror.md", "follow-and-take-over").pop();
    machine.run(&by_hand.expect("the page has commands"));
    machine.keeps_zookeeper_down();
    machine.has(&["before", "swapped"]);

    machine.follow("back-to-zookeeper");
    machine.wait_for_server();
    machine.has(&["before", "swapped"]);
    machine.run("pgrep -x java");
}

#[test]
#[ignore = "needs root and a Debian system: cargo xtask test swap"]
fn a_unit_is_blocked_under_any_name_unless_it_runs_otterkeeper() {
    let Some(machine) = Container::new() else {
        return;
    };
    machine.configure("");
    machine.serves("zookeeper");
    let start = |name: &str, command: &str| {
        let text = format!(
            "[Service]\nUser=zookeeper\nExecStart={command} {}\n",
            super::ZOO_CFG
        );
        machine.write(&format!("/etc/systemd/system/{name}.service"), text);
        machine.run(&format!("systemctl daemon-reload; systemctl start {name}"));
        machine.wait_for_server();
    };
    machine.create("before");
    machine.run("systemctl disable zookeeper; systemctl stop zookeeper");
    let java =
        "java -cp /usr/share/java/zookeeper.jar org.apache.zookeeper.server.ZooKeeperServerMain";
    start("coordinator", java);
    let steps = blocks("swap-the-binary");
    machine.run(&steps[0]);
    machine.run(&steps[1].replace("zookeeper", "coordinator"));
    machine.run("systemctl start coordinator");
    assert!(!machine.attempt("systemctl is-active coordinator").0);
    machine.wait_for_warning(true);
    start(
        "zookeeper",
        "/usr/share/otterkeeper/bin/zkServer.sh print-cmd",
    );
    machine.wait_for_warning(false);
}
