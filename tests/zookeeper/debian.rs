//! Follows `docs/from-zookeeper.md` word for word on Debian, with its ZooKeeper packages, our
//! package and systemd.

mod container;
mod package;
mod units;

use otterkeeper_tests::process::wait_until;
use otterkeeper_tests::workspace::root;

use self::container::Container;
use crate::repo::documentation::markdown::Page;

const ZOO_CFG: &str = "/etc/zookeeper/conf/zoo.cfg";
const SETTINGS: &str = "/etc/otterkeeper/otterkeeper.toml";
/// The manual's `dataDir`, and the one that Debian ships.
const MANUALS_DIR: &str = "/var/lib/zookeeper";
const DEBIANS_DIR: &str = "/tmp/zookeeper";
const DROP_INS: &str = "find /etc/systemd/system -name zookeeper.conf -o -name otterkeeper.conf";
const CLIENT: &str = "java -cp /usr/share/java/zookeeper.jar org.apache.zookeeper.ZooKeeperMain";

/// The commands of a section of the migration page that some test follows.
fn blocks(section: &str) -> Vec<String> {
    blocks_of("docs/from-zookeeper.md", section)
}

fn blocks_of(page: &str, section: &str) -> Vec<String> {
    let page = Page::read(&root().join(page)).expect("the page exists");
    let mut blocks = page.blocks();
    blocks.retain(|block| {
        let mark = block.not_run.as_deref().unwrap_or_default();
        block.section == section && mark.ends_with(".rs follows it")
    });
    blocks.into_iter().map(|block| block.text).collect()
}

/// The script in a shell that reaches the member, and has its saved token.
fn anywhere(script: &str) -> String {
    let listen = format!("grep -s '^listen' {SETTINGS} | cut -d'\"' -f2");
    let token = format!("{SETTINGS}.admin-token");
    format!(
        "export OTTERKEEPER_SERVER=$({listen})
         if [ -e {token} ]; then export OTTERKEEPER_ADMIN_TOKEN=@{token}; fi\n{script}"
    )
}

impl Container {
    /// Restarts ZooKeeper with the manual's `dataDir` and these further lines. The shipped `myid`
    /// there is a sentence, with which ZooKeeper does not start.
    fn configure(&self, lines: &str) {
        // The init script returns at once, and can miss a JVM that is only just starting.
        self.serves("zookeeper");
        self.run(&format!(
            "systemctl stop zookeeper
             sed -i.old 's,^dataDir=.*,dataDir={MANUALS_DIR},' {ZOO_CFG}
             echo 1 > {MANUALS_DIR}/myid
             echo '{lines}' >> {ZOO_CFG}
             systemctl start zookeeper"
        ));
    }

    /// The answer to `srvr`, once some server serves clients.
    #[track_caller]
    fn wait_for_server(&self) -> String {
        // A ZooKeeper that is still starting may never close the connection.
        let srvr = "exec 3<>/dev/tcp/127.0.0.1/2181; printf srvr >&3; timeout 3 cat <&3";
        wait_until(
            "it serves",
            || self.attempt(srvr).1,
            |answer| answer.contains("Mode: "),
        )
    }

    /// Waits until this service serves clients, and checks that only it runs and is enabled.
    #[track_caller]
    fn serves(&self, service: &str) {
        self.wait_for_server();
        for (name, program) in [("zookeeper", "java"), ("otterkeeper", "otterkeeper")] {
            let (runs, _) = self.attempt(&format!("pgrep -x {program}"));
            let (is_enabled, _) = self.attempt(&format!("systemctl is-enabled {name}"));
            assert_eq!([runs, is_enabled], [name == service; 2], "{name}");
        }
    }

    /// Uses the command line of whichever server runs.
    fn client(&self, command: &str) -> String {
        if self.attempt("pgrep -x java").0 {
            return self.run(&format!("{CLIENT} {command}"));
        }
        self.run(&anywhere(&format!("otterkeeper {command}")))
    }

    fn create(&self, name: &str) {
        self.client(&format!("create /{name} data"));
    }

    #[track_caller]
    fn has(&self, names: &[&str]) {
        let listed = self.client("ls /");
        let words = Vec::from_iter(listed.split(|letter: char| !letter.is_alphanumeric()));
        assert!(names.iter().all(|name| words.contains(name)), "{listed}");
    }

    /// Types the blocks of a section, and returns what they print.
    fn follow(&self, section: &str) -> String {
        let blocks = blocks(section);
        assert!(!blocks.is_empty(), "{section}");
        let script = blocks.join("\n");
        let output = self.run(&anywhere(&script));
        println!("* {section}\n{output}");
        output
    }
}

#[test]
#[ignore = "needs root and a Debian system: cargo xtask test swap"]
fn a_swap_survives_a_reboot_and_the_purge() {
    let Some(mut machine) = Container::new() else {
        return;
    };
    // Only ZooKeeper's user can read this key store, and the purge deletes it.
    let store = format!("{MANUALS_DIR}/keys.p12");
    machine.run(&format!(
        "keytool -genkeypair -keyalg EC -dname CN=localhost -keystore {store} -storepass changeit
         chown zookeeper {store}
         chmod 600 {store}"
    ));
    // Debian's class path lacks a library that TLS needs.
    machine.run(
        "echo 'CLASSPATH=$CLASSPATH:/usr/share/java/netty-codec.jar' >> /etc/default/zookeeper",
    );
    machine.configure(&format!(
        "secureClientPort=2281\nssl.clientAuth=none\n\
         serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n\
         ssl.keyStore.location={store}\nssl.keyStore.password=changeit"
    ));
    machine.serves("zookeeper");
    machine.create("before");

    let output = machine.follow("swap-the-binary");
    assert!(output.contains("the running ZooKeeper agrees"), "{output}");
    assert!(output.contains(&format!("instead of {store}")), "{output}");
    machine.serves("otterkeeper");
    machine.create("swapped");
    let readable = |user: &str| {
        let find = format!("find {SETTINGS}* /var/lib/otterkeeper -maxdepth 0 -readable");
        machine
            .run(&format!("runuser -u {user} -- {find}"))
            .lines()
            .count()
    };
    // The settings, the key store, its password, the token and the data.
    assert_eq!(
        ["otterkeeper", "zookeeper", "nobody"].map(readable),
        [5, 0, 0]
    );

    machine.reboot();
    machine.serves("otterkeeper");
    machine.create("rebooted");

    let output = machine.follow("clean-up");
    assert!(!output.contains("would delete"), "{output}");
    machine.run(&format!("test ! -e {MANUALS_DIR}"));
    machine.create("purged");
    machine.run("systemctl restart otterkeeper");
    machine.serves("otterkeeper");
    machine.reboot();
    machine.serves("otterkeeper");
    machine.has(&["before", "swapped", "rebooted", "purged"]);
    machine.run("openssl s_client -connect 127.0.0.1:2281 </dev/null | grep 'CN = localhost'");

    // Through an alias, the drop-in that blocks ZooKeeper applies to our own unit.
    machine.run(
        "ln -s /usr/lib/systemd/system/otterkeeper.service /etc/systemd/system/zookeeper.service
         systemctl daemon-reload
         systemctl cat otterkeeper | grep ConditionPathExists
         systemctl restart otterkeeper
         systemctl is-active otterkeeper
         rm /etc/systemd/system/zookeeper.service",
    );

    machine.run("apt-get purge -y otterkeeper; test ! -e /etc/otterkeeper");
    assert_eq!(machine.run(DROP_INS), "");
}

#[test]
#[ignore = "needs root and a Debian system: cargo xtask test swap"]
fn the_way_back_survives_a_reboot_and_allows_another_swap() {
    let Some(mut machine) = Container::new() else {
        return;
    };
    machine.configure("");
    machine.serves("zookeeper");
    machine.create("before");
    machine.follow("swap-the-binary");
    machine.serves("otterkeeper");
    machine.create("swapped");
    // Without the block, Debian's unit counts as active although it cannot get the port.
    machine.run(
        "rm /etc/otterkeeper/*.replaces-zookeeper
         systemctl start zookeeper
         while pgrep -x java; do sleep 0.1; done",
    );

    let output = machine.follow("back-to-zookeeper");
    for line in blocks("back-to-zookeeper").join("\n").lines() {
        assert!(
            !line.starts_with("systemctl") || output.contains(line),
            "{line}"
        );
    }
    assert_eq!(machine.run(DROP_INS), "");
    machine.serves("zookeeper");
    machine.reboot();
    machine.serves("zookeeper");
    machine.has(&["before", "swapped"]);
    machine.create("back");

    machine.follow("swap-the-binary");
    machine.serves("otterkeeper");
    machine.has(&["before", "swapped", "back"]);
}

/// The service has its own `/tmp`, and a reboot empties the real one.
#[test]
#[ignore = "needs root and a Debian system: cargo xtask test swap"]
fn debians_own_settings_are_swapped() {
    let Some(mut machine) = Container::new() else {
        return;
    };
    machine.serves("zookeeper");
    machine.create("before");
    machine.run(&format!("test -d {DEBIANS_DIR}/version-2"));
    machine.follow("swap-the-binary");
    machine.serves("otterkeeper");
    machine.reboot();
    machine.serves("otterkeeper");
    machine.has(&["before"]);
}

#[test]
#[ignore = "needs root and a Debian system: cargo xtask test swap"]
fn a_member_of_an_earlier_swap_is_warned_and_moved() {
    let Some(machine) = Container::new() else {
        return;
    };
    machine.configure("");
    machine.serves("zookeeper");
    machine.create("before");
    let old = format!("{MANUALS_DIR}/otterkeeper.toml");
    machine.run(&format!(
        "otterkeeper serve --zoo-cfg {ZOO_CFG} --listen 127.0.0.1:8080 --check --save {old}
         chown zookeeper {old}
         systemctl stop zookeeper
         systemd-run --unit=old --uid=zookeeper --setenv=OTTERKEEPER_SASL_USER=ann:secret \
             otterkeeper serve --config {old} --backup-keep 3"
    ));
    let doctor = || machine.attempt("otterkeeper doctor").1;
    wait_until("doctor warns", doctor, |report| {
        report.contains("is the leader") && report.contains(&format!("would delete {MANUALS_DIR}"))
    });
    machine.create("swapped");

    let steps = blocks("move-the-data");
    machine.run(&steps[0]);
    machine.run(&format!(
        "grep 'backup-keep = 3' {SETTINGS}
         grep ann:secret {SETTINGS}.sasl-user
         systemctl stop old"
    ));
    // The operator forgets `chown` at first.
    assert!(!machine.attempt(&steps[1].replace("chown", ": chown")).0);
    let log = || machine.run("journalctl -u otterkeeper");
    let log = wait_until("it names the cause", log, |log| {
        log.contains("Permission denied")
    });
    assert!(!log.contains("is empty"), "{log}");
    machine.run(&steps[1].replace("mv ", ": mv "));
    machine.serves("otterkeeper");
    machine.run("systemctl start zookeeper");
    machine.serves("otterkeeper");
    let output = machine.follow("clean-up");
    assert!(!output.contains("would delete"), "{output}");
    machine.run("systemctl restart otterkeeper");
    machine.serves("otterkeeper");
    machine.has(&["before", "swapped"]);
}

#[test]
#[ignore = "needs root and a Debian system: cargo xtask test swap"]
fn half_a_swap_can_be_undone_and_exposes_no_file() {
    let Some(machine) = Container::new() else {
        return;
    };
    let private = "/etc/systemd/system/zookeeper.service.d/private.conf";
    machine.write(private, "[Service]\nUMask=0077\n");
    machine.run("systemctl daemon-reload");
    machine.configure("server.1=127.0.0.1:2888:3888\nserver.2=127.0.0.1:2889:3889");
    machine.run(&format!(
        "mkdir /second; echo 2 > /second/myid
         sed 's,^dataDir=.*,dataDir=/second,; s,^clientPort=.*,clientPort=2182,' {ZOO_CFG} > /second/zoo.cfg
         systemd-run --unit=second java -cp /usr/share/java/zookeeper.jar \
             org.apache.zookeeper.server.quorum.QuorumPeerMain /second/zoo.cfg"
    ));
    machine.serves("zookeeper");
    machine.create("before");
    let files = format!("{MANUALS_DIR}/version-2");
    machine.run(&format!(
        "chmod 755 {MANUALS_DIR} {files}; setfacl -m u:nobody:r,m::- {files}/log.*"
    ));
    let steps = blocks("swap-the-binary");
    let (passes, output) = machine.attempt(&steps[0]);
    assert!(
        !passes && output.contains("masked entry user:nobody"),
        "{output}"
    );
    machine.run(&format!("setfacl -b {files}/log.*"));
    machine.run(&steps.join("\n"));

    let back = blocks("back-to-zookeeper").concat();
    let is_needed = |line: &&str| !line.contains("export") && !line.contains("version-2");
    machine.run(&Vec::from_iter(back.lines().filter(is_needed)).join("\n"));
    assert!(!machine.wait_for_server().contains("otterkeeper"));
    machine.create("back");
    machine.has(&["before", "back"]);
    assert_eq!(machine.run(DROP_INS), "");
    let readable = |user: &str| {
        let find = format!("runuser -u {user} -- find {files} -name 'log.*' -readable");
        machine.run(&find).lines().count()
    };
    // ZooKeeper has started the second log since the check.
    assert_eq!(["otterkeeper", "nobody"].map(readable), [2, 0]);
}
