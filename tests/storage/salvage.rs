//! `recover --export` on damaged directories.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::Path;

use otterkeeper_core::base::rng::Rng;
use otterkeeper_rig::wire::{Jute, Wire, error_of};
use otterkeeper_tests::process::{Cluster, otterkeeper, wait_for_success};
use serde_json::Value;

use super::recover::files;
use super::scrub::{file_in, flip};
use crate::server::lifecycle::run;

/// A stopped member with /100 to /199. About the first 70 are in a snapshot of three parts.
fn stopped() -> Cluster {
    let mut cluster = Cluster::start_with(1, &["--compact-entries=72", "--keep-entries=0"]);
    let (mut wire, mut rng) = (Wire::session(&cluster.member(0).zk, 40_000), Rng::new(1));
    for number in 100..200 {
        let data = Vec::from_iter((0..10_000).map(|_| rng.below(256) as u8));
        wire.request(1, 1, &Jute::create(&format!("/{number}"), &data, 0).0);
        assert_eq!(error_of(&wire.frame().unwrap()), Some(0));
    }
    file_in(&cluster.data(0).join("snapshots"), ".snap");
    // This write comes after the one that puts the snapshot in force.
    run(&cluster, 0, "set / last");
    cluster.stop(0);
    cluster
}

/// Whether the export is complete, what the command said, and the lines of the znodes.
fn export(cluster: &Cluster) -> (bool, String, BTreeSet<String>) {
    let (data, file) = (cluster.data(0), cluster.folder().join("saved.jsonl"));
    let (before, _) = (files(&data), fs::remove_file(&file));
    let output = otterkeeper(&[
        "recover",
        "--data",
        data.to_str().unwrap(),
        "--export",
        file.to_str().unwrap(),
    ]);
    assert!(files(&data) == before, "the directory has changed");
    let text = fs::read_to_string(file).unwrap_or_else(|_| panic!("{output:?}"));
    let znodes = text
        .lines()
        .filter(|line| line.len() > 10_000)
        .map(String::from);
    (
        output.status.success(),
        String::from_utf8(output.stdout).unwrap(),
        znodes.collect(),
    )
}

fn wipe_sector(path: &Path, offset: u64) {
    let file = File::options().write(true).open(path).unwrap();
    file.write_all_at(&[0xFF; 1_024], offset).unwrap();
}

fn numbers<'a>(lines: impl Iterator<Item = &'a String>) -> Vec<u32> {
    let path = |line| serde_json::from_str::<Value>(line).unwrap()["path"].take();
    let all = lines.map(|line| path(line).as_str().unwrap().parse().unwrap());
    BTreeSet::from_iter(all).into_iter().collect()
}

#[test]
fn one_flipped_bit_loses_nothing() {
    let cluster = stopped();
    let (data, (_, _, all)) = (cluster.data(0), export(&cluster));
    assert_eq!(all.len(), 100);
    let (snapshot, log) = (
        file_in(&data.join("snapshots"), ".snap"),
        file_in(&data.join("log"), ".wal"),
    );
    // Without the start of the log, the snapshot is the only source.
    wipe_sector(&log, 100_000);
    for (file, offset) in [
        (&snapshot, 7),
        (&snapshot, 9),
        (&snapshot, 400_000),
        (&log, 5),
        (&log, 950_000),
        (&data.join("identity"), 60),
    ] {
        flip(file, offset);
        let (is_complete, output, saved) = export(&cluster);
        assert!(
            is_complete && saved == all,
            "{file:?} at {offset}: {output}"
        );
        assert!(output.ends_with("nothing is missing\n"), "{output}");
        flip(file, offset);
    }
}

#[test]
fn lost_sectors_cost_exactly_what_the_report_says() {
    let cluster = stopped();
    let (data, (_, _, all), put_back) = (cluster.data(0), export(&cluster), cluster.copy(0));
    let (snapshot, log) = (
        file_in(&data.join("snapshots"), ".snap"),
        file_in(&data.join("log"), ".wal"),
    );
    let losses = || {
        let (is_complete, output, saved) = export(&cluster);
        assert!(
            saved.is_subset(&all) && is_complete == (saved == all),
            "{output}"
        );
        (numbers(all.difference(&saved)), output)
    };
    wipe_sector(&log, 950_000);
    let (lost, output) = losses();
    assert!(
        output.contains("of them are unreadable") && lost.len() < 30,
        "{output}"
    );
    assert!(
        lost[2..]
            .iter()
            .all(|name| output.contains(&format!("writes to /{name}\n"))),
        "{output}"
    );

    put_back();
    wipe_sector(&snapshot, 400_000);
    assert!(losses().0.is_empty(), "the log still has everything");
    wipe_sector(&log, 100_000);
    let (lost, output) = losses();
    assert!(
        output.contains(&format!(": {} znodes of the snapshot", lost.len())),
        "{output}"
    );
    let between = format!(
        "between /{} and /{},",
        lost[0] - 1,
        lost[lost.len() - 1] + 1
    );
    assert!(output.contains(&between), "{output}");

    // The description at the start of the file is not needed.
    (30..40).for_each(|offset| flip(&snapshot, offset));
    assert_eq!(losses().0, lost);

    // Even without the root and the sessions, an administrator can import the result.
    wipe_sector(&snapshot, 0);
    assert!(losses().1.contains("of /, which was recreated"));
    let new = Cluster::start_with(1, &["--admin-token=known-to-administrators"]);
    let file = cluster.folder().join("saved.jsonl").display().to_string();
    let auth = "--auth=token:known-to-administrators";
    run(&new, 0, &format!("import {file} {auth}"));
    run(&new, 0, "stat /165");
    let refused = otterkeeper(&["create", "/intruder", "--server", &new.servers()]);
    assert!(!refused.status.success(), "the recreated root is open");
}

#[test]
fn an_end_that_cannot_be_proved_is_reported() {
    let mut cluster = Cluster::start(1);
    run(&cluster, 0, &format!("create /last {}", "x".repeat(20_000)));
    let mut wire = Wire::session(&cluster.member(0).zk, 40_000);
    wire.request(1, 1, &Jute::create("/very-last", &[b'y'; 20_000], 0).0);
    assert_eq!(error_of(&wire.frame().unwrap()), Some(0));
    cluster.stop(0);
    let (log, put_back) = (
        file_in(&cluster.data(0).join("log"), ".wal"),
        cluster.copy(0),
    );
    let assert_uncertain = |cluster: &Cluster, znodes| {
        let (is_complete, output, saved) = export(cluster);
        assert!(!is_complete && saved.len() == znodes, "{output}");
        assert!(output.contains("end of the log is not certain"), "{output}");
    };

    // The group that seals the log is readable, but no entry follows the gap.
    let bytes = fs::read(&log).unwrap();
    let last_write = bytes
        .windows(100)
        .position(|window| window == [b'y'; 100])
        .unwrap();
    wipe_sector(&log, last_write as u64 + 5_000);
    assert_uncertain(&cluster, 1);

    // After a crash, the mark may be older than the last write.
    put_back();
    cluster.run(0);
    run(&cluster, 0, "stat /last");
    cluster.kill(0);
    flip(&log, last_write as u64);
    assert_uncertain(&cluster, 2);
}

#[test]
fn a_snapshot_without_its_start_is_restored_with_higher_zxids() {
    let mut cluster = stopped();
    let (data, file) = (cluster.data(0), cluster.folder().join("saved.backup"));
    wipe_sector(&file_in(&data.join("log"), ".wal"), 100_000);
    wipe_sector(&file_in(&data.join("snapshots"), ".snap"), 1_000);
    let (_, _, saved) = export(&cluster);
    let (data, file) = (data.to_str().unwrap(), file.to_str().unwrap());
    let salvaged = otterkeeper(&["recover", "--data", data, "--backup", file]);
    assert_eq!(salvaged.status.code(), Some(1), "{salvaged:?}");
    cluster.wipe(0, false);
    wait_for_success(&["restore", file, "--id=1", "--data", data, "--no-wait"]);
    cluster.run_with(0, |command| command.arg("--admin-token=otter"));
    cluster.wait(0);
    let ask = |words: &[&str]| {
        let access = [
            "--auth=token:otter",
            "--json",
            "--server",
            &cluster.servers(),
        ];
        let output = wait_for_success(&[words, &access].concat()).stdout;
        serde_json::from_slice::<Value>(&output).unwrap()
    };
    let root = ask(&["stat", "/"]);
    assert_eq!(
        root["ok"]["stat"]["num_children"],
        saved.len() + 1,
        "{root}"
    );
    let zxid = ask(&["create", "/new"])["zxid"].take();
    assert!(
        zxid.as_str().unwrap().parse::<u64>().unwrap() > 1 << 50,
        "{zxid}"
    );
}
