//! Follows `docs/from-zookeeper.md` word for word on Debian, with its ZooKeeper packages, our
//! package and systemd.

mod container;

use otterkeeper_tests::process::wait_until;
use otterkeeper_tests::workspace::root;

use self::container::Container;
use crate::repo::documentation::markdown::Page;

const ZOO_CFG: &str = "/etc/zookeeper/conf/zoo.cfg";
const SETTINGS: &str = "/etc/otterkeeper/otterkeeper.toml";
/// The manual's `dataDir`, and the one that Debian ships.
const MANUALS_DIR: &str = "/var/lib/zookeeper";
const DEBIANS_DIR: &str = "/tmp/zookeeper";
const CLIENT: &str = "java -cp /usr/share/java/zookeeper.jar org.apache.zookeeper.ZooKeeperMain";

/// The commands of a section that some test follows.
fn blocks(section: &str) -> Vec<String> {
    let page = Page::read(&root().join("docs/from-zookeeper.md")).expect("the page exists");
    let mut blocks = page.blocks();
    blocks.retain(|it| {
        let mark = it.not_run.as_deref().unwrap_or_default();
        it.section == section && mark.ends_with(".rs follows it")
    });
    blocks.into_iter().map(|it| it.text).collect()
}

/// The script in a shell that reaches the member.
fn anywhere(script: &str) -> String {
    let listen = format!("grep -s '^listen' {SETTINGS} | cut -d'\"' -f2");
    format!("export OTTERKEEPER_SERVER=$({listen})\n{script}")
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

    /// Waits until this service serves clients, and checks that only it runs and is enabled.
    #[track_caller]
    fn serves(&self, service: &str) {
        let srvr = "exec 3<>/dev/tcp/127.0.0.1/2181; printf srvr >&3; cat <&3";
        wait_until(
            "it serves",
            || self.attempt(srvr).1,
            |it| it.contains("Mode: "),
        );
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
        let words = Vec::from_iter(listed.split(|it: char| !it.is_alphanumeric()));
        assert!(names.iter().all(|it| words.contains(it)), "{listed}");
    }

    /// Types the blocks of a section, and returns what they print.
    fn follow(&self, section: &str) -> String {
        let blocks = blocks(section);
        assert!(!blocks.is_empty(), "{section}");
        let script = blocks.join("\n");
        let said = self.run(&anywhere(&script));
        println!("* {section}\n{said}");
        said
    }
}

#[test]
#[ignore = "needs root and a Debian system: cargo xtask test --swap"]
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

    let said = machine.follow("swap-the-binary");
    assert!(said.contains("the running ZooKeeper agrees"), "{said}");
    assert!(said.contains(&format!("instead of {store}")), "{said}");
    machine.serves("otterkeeper");
    machine.create("swapped");
    let readable = |user: &str| {
        let find = format!("find {SETTINGS}* /var/lib/otterkeeper -maxdepth 0 -readable");
        machine
            .run(&format!("runuser -u {user} -- {find}"))
            .lines()
            .count()
    };
    // The settings, the key store, its password and the data.
    assert_eq!(
        ["otterkeeper", "zookeeper", "nobody"].map(readable),
        [4, 0, 0]
    );

    machine.reboot();
    machine.serves("otterkeeper");
    machine.create("rebooted");

    let said = machine.follow("clean-up");
    assert!(!said.contains("would delete"), "{said}");
    machine.run(&format!("test ! -e {MANUALS_DIR}"));
    machine.create("purged");
    machine.run("systemctl restart otterkeeper");
    machine.serves("otterkeeper");
    machine.reboot();
    machine.serves("otterkeeper");
    machine.has(&["before", "swapped", "rebooted", "purged"]);
    machine.run("openssl s_client -connect 127.0.0.1:2281 </dev/null | grep 'CN = localhost'");

    machine.run("apt-get purge -y otterkeeper; test ! -e /etc/otterkeeper");
}

#[test]
#[ignore = "needs root and a Debian system: cargo xtask test --swap"]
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

    let said = machine.follow("back-to-zookeeper");
    for line in blocks("back-to-zookeeper").join("\n").lines() {
        assert!(
            !line.starts_with("systemctl") || said.contains(line),
            "{line}"
        );
    }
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
#[ignore = "needs root and a Debian system: cargo xtask test --swap"]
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
#[ignore = "needs root and a Debian system: cargo xtask test --swap"]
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
         systemd-run --unit=old --uid=zookeeper otterkeeper serve --config {old}"
    ));
    let doctor = || machine.attempt("otterkeeper doctor").1;
    wait_until("doctor warns", doctor, |it| {
        it.contains("is the leader") && it.contains(&format!("would delete {MANUALS_DIR}"))
    });
    machine.create("swapped");
    machine.run("systemctl stop old");

    machine.follow("move-the-data");
    machine.serves("otterkeeper");
    let said = machine.follow("clean-up");
    assert!(!said.contains("would delete"), "{said}");
    machine.run("systemctl restart otterkeeper");
    machine.serves("otterkeeper");
    machine.has(&["before", "swapped"]);
}
