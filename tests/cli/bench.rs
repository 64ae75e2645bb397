//! `otterkeeper bench`.

use std::fs;
use std::process::{Command, Output};

use otterkeeper_tests::process::{Cluster, binary, otterkeeper, temp_folder, wait_until};
use serde_json::{Value, json};

use super::commands::Line;

#[test]
fn a_measurement_says_what_it_leaves() {
    let line = Line::new();
    let zk = line.zk();
    let bench = [
        "bench",
        "--zk",
        zk,
        "--keys",
        "10",
        "--seconds",
        "0.1",
        "--warm-up",
        "0.1",
    ];
    let output = Command::new(binary())
        .args(bench)
        .output()
        .expect("it starts");
    let complaint = String::from_utf8(output.stderr).expect("text");
    assert!(
        complaint.contains("10 znodes remain under /bench"),
        "{complaint}"
    );
}

#[test]
fn a_measurement_needs_a_znode_that_exists() {
    let line = Line::new();
    let folder = temp_folder();
    let list = folder.path().join("paths");
    let paths = format!("--paths={}", list.display());
    let bench = |flag: &str| {
        let brief = ["--reads=100", "--seconds=0.05", "--warm-up=0"];
        otterkeeper(&[&["bench", "--zk", line.zk(), flag][..], &brief].concat())
    };
    let fails = |flag: &str, cause: &str| {
        let output = bench(flag);
        let printed = String::from_utf8_lossy(&output.stderr);
        assert!(
            !output.status.success() && printed.contains(cause),
            "{printed}"
        );
    };
    line.run(&["create", "/a"]);
    fails("--reuse", "the first is \"/bench/000000\"");
    fs::write(&list, b"\xFF\xFE/\0a\0").expect("there is room");
    fails(&paths, "UTF-16");
    let missing = "/a \n/a/\n".repeat(150);
    fs::write(&list, &missing).expect("there is room");
    fails(&paths, "the first is \"/a \"");
    fs::write(&list, format!("\u{FEFF}{missing}/a")).expect("there is room");
    let output = bench(&paths);
    assert!(output.status.success(), "{output:?}");
}

#[test]
fn a_measurement_reads_values_of_its_own_size() {
    let line = Line::new();
    for bytes in [10, 300] {
        let output = Command::new(binary())
            .args(["bench", "--zk", line.zk(), "--keys=3", "--reads=100"])
            .args(["--seconds=0.05", "--warm-up=0"])
            .arg(format!("--value-bytes={bytes}"))
            .output()
            .expect("it starts");
        assert!(output.status.success(), "{output:?}");
        let names = line.run(&["ls", "/bench"]);
        assert_eq!(names.lines().count(), 3, "{names}");
        for name in names.lines() {
            let stat = line.run(&["stat", &format!("/bench/{name}")]);
            assert!(stat.contains(&format!("dataLength = {bytes}\n")), "{stat}");
        }
    }
}

#[test]
fn listed_znodes_are_measured_over_tls_with_a_login() {
    const AUTH: &str = "--auth=digest:ann:secret";
    let cluster = Cluster::start_secure(1, "");
    let (credentials, member) = (cluster.credentials(), cluster.member(0));
    let (authority, list) = (credentials.path("authority.pem"), credentials.path("paths"));
    let run = |flags: &[&str]| {
        let common = [
            "bench",
            "--json",
            "-c=1",
            "-w=4",
            "--warm-up=0",
            "--seconds=1",
        ];
        otterkeeper(
            &[
                &common[..],
                &["--zk", &member.zk, "--tls-ca", &authority],
                flags,
            ]
            .concat(),
        )
    };
    let report = |flags: &[&str]| -> Value {
        let output = run(flags);
        assert!(output.status.success(), "{output:?}");
        serde_json::from_slice(&output.stdout).expect("it is JSON")
    };
    let stat = |path| {
        let stat = otterkeeper(&["stat", path, AUTH, "--server", &member.http]);
        assert!(stat.status.success(), "{stat:?}");
        String::from_utf8(stat.stdout).expect("text")
    };

    report(&["--keys=2", "--reads=100", AUTH]);
    fs::write(&list, "/bench/000001\n").expect("there is room");
    // The default mix would overwrite the user's data.
    assert_eq!(run(&["--paths", &list, AUTH]).status.code(), Some(2));
    let anonymous = report(&["--paths", &list, "--reads=100"]);
    assert_eq!(anonymous["operations"], 0);

    let writes = report(&["--paths", &list, "--reads=0", AUTH]);
    assert_eq!(
        (&writes["keys"], &writes["refused"]),
        (&json!(1), &json!([]))
    );
    assert!(stat("/bench/000000").contains("dataVersion = 0\n"));
    assert!(!stat("/bench/000001").contains("dataVersion = 0\n"));

    report(&[
        "--paths",
        &list,
        "--reads=0",
        "--churn",
        "--churn-percent=100",
        AUTH,
    ]);
    assert!(!stat("/bench").contains("cversion = 2\n"));
    assert!(stat("/bench").contains("numChildren = 2\n"));
}

#[test]
fn every_traffic_pattern_runs_and_a_refusal_ends_it() {
    let line = Line::new();
    let bench = |pattern: &str, target: &str| {
        let brief = [
            "--json",
            "-c=2",
            "--keys=20",
            "--warm-up=0",
            "--seconds=0.3",
        ];
        otterkeeper(&[&["bench", "--traffic", pattern, target][..], &brief].concat())
    };
    let runs = |pattern: &str, target: &str| {
        // On a busy machine, no round may end in so short a time.
        let is_decided =
            |output: &Output| !String::from_utf8_lossy(&output.stderr).contains("no round");
        let output = wait_until("a round ends", || bench(pattern, target), is_decided);
        assert!(output.status.success(), "{pattern}: {output:?}");
        let report: Value = serde_json::from_slice(&output.stdout).expect("it is JSON");
        assert!(report["rounds"].as_u64() > Some(0), "{report}");
    };
    let zk = format!("--zk={}", line.zk());
    for pattern in "list discovery state multi insert sessions watch sync".split(' ') {
        runs(pattern, &zk);
    }
    assert_eq!(line.run(&["ls", "/bench/list-20-10"]).lines().count(), 20);
    let folder = temp_folder();
    for pattern in ["list", "state"] {
        runs(pattern, &format!("--floor={}", folder.path().display()));
    }

    line.run(&["setAcl", "/bench/list-20-10", "world:anyone:cda"]);
    let printed = || String::from_utf8(bench("list", &zk).stderr).expect("text");
    let is_refused = |printed: &String| printed.contains("refused /bench/list-20-10: error -102");
    wait_until("the refusal is reported", printed, is_refused);
}
