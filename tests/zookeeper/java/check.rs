//! `serve --check` beside a real ZooKeeper whose files and flags could mislead it.

use std::fs;
use std::path::Path;

use otterkeeper_tests::process::{free_ports, otterkeeper, temp_folder};

use super::servers::{Lifetimes, ZooKeeper};

/// Whether the check passes with `--save`, and what it prints.
fn check(cfg: &Path) -> (bool, String) {
    let folder = temp_folder();
    let cfg = format!("--zoo-cfg={}", cfg.display());
    let save = format!("--save={}/saved.toml", folder.path().display());
    // A ZooKeeper that has never had a session has no logs.
    let output = otterkeeper(&["serve", "--check", "--allow-incomplete", &cfg, &save]);
    let printed = [output.stdout, output.stderr].concat();
    (output.status.success(), String::from_utf8(printed).unwrap())
}

#[test]
#[ignore = "needs ZooKeeper: cargo xtask test against-zookeeper"]
fn a_file_that_zookeeper_does_not_run_is_refused() {
    let zookeeper = ZooKeeper::start(2, Lifetimes::Long);
    for member in &zookeeper.members {
        let real = member.data.join("zoo.cfg");
        let (passes, output) = check(&real);
        let closing = format!("will close: {} (elections)\n", member.election_port);
        assert!(passes && output.contains(&closing), "{output}");
        assert!(output.contains("the running ZooKeeper agrees"), "{output}");

        let text = fs::read_to_string(real).unwrap();
        // With reconfigEnabled, ZooKeeper moves the servers to a file of their own.
        let has_servers =
            |line: &str| line.starts_with("server.") || line.starts_with("dynamicConfig");
        let lines = Vec::from_iter(text.lines().filter(|line| !has_servers(line)));
        let stock = member.data.join("stock.cfg");
        fs::write(&stock, member.client_lines() + &lines.join("\n")).unwrap();
        let (passes, output) = check(&stock);
        assert!(
            !passes && output.contains("ZooKeeper's mode is"),
            "{output}"
        );
        assert!(output.contains("ZooKeeper has servers 1, 2,"), "{output}");
    }
}

#[test]
#[ignore = "needs ZooKeeper: cargo xtask test against-zookeeper"]
fn the_flags_in_an_argument_file_are_saved_until_it_is_edited() {
    let (folder, jmx) = (temp_folder(), free_ports(1)[0]);
    let options = folder.path().join("jvm.options");
    let flags = format!(
        "-Xms32m  # A small heap.\n\"-Djute.maxbuffer=40\\\n   96\"\n\
         -Dcom.sun.management.jmxremote.port={jmx} -Dcom.sun.management.jmxremote.host=127.0.0.1\n\
         -Dcom.sun.management.jmxremote.authenticate=false\n"
    );
    fs::write(&options, flags).unwrap();
    let zookeeper =
        ZooKeeper::start_with(1, Lifetimes::Long, &[&format!("@{}", options.display())]);
    let cfg = zookeeper.members[0].data.join("zoo.cfg");
    let (passes, output) = check(&cfg);
    assert!(
        passes && output.contains("request-bytes = 4096"),
        "{output}"
    );
    assert!(
        output.contains(&format!("will close: {jmx} (JMX)\n")),
        "{output}"
    );

    fs::write(&options, "-Xms32m\n").unwrap();
    let (passes, output) = check(&cfg);
    assert!(
        !passes && output.contains("jvm.options has changed"),
        "{output}"
    );
}
