//! Repairs and starts on a disk that cannot read a block, or cannot write.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use otterkeeper_tests::process::{Cluster, wait_until};

use crate::storage::lost_log::assert_refused;
use crate::storage::scrub::{file_in, flip, wait_for_finding};

/// A single member with the znode `/kept` and a spare segment.
fn member() -> Cluster {
    let library = std::env::var("OTTERKEEPER_BAD_DISK").expect("the path of the faulty disk");
    let mut cluster = Cluster::prepare_secure(1, "scrub-interval = '100ms'");
    let switch = cluster.folder().join("disk").display().to_string();
    cluster.set_variable("LD_PRELOAD", &library);
    cluster.set_variable("OTTERKEEPER_DISK", &switch);
    cluster.run(0);
    cluster.init();
    cluster.command(0, "create /kept precious");
    file_in(&cluster.data(0).join("log"), "2.wal");
    cluster
}

fn set_disk(cluster: &Cluster, state: &str) {
    fs::write(cluster.folder().join("disk"), state).unwrap();
}

/// Makes a file's last byte unreadable. While the result is open, no other file gets its inode.
fn spoil_end(cluster: &Cluster, path: &Path) -> File {
    let file = File::open(path).unwrap();
    let about = file.metadata().unwrap();
    let state = format!("bad-block {} {}", about.ino(), about.len() - 1);
    set_disk(cluster, &state);
    file
}

#[test]
#[ignore = "needs the faulty disk: cargo xtask test full"]
fn a_failed_repair_keeps_the_alarm_and_the_process() {
    let mut cluster = member();
    let failures = |cluster: &Cluster| cluster.log(0).matches("failed during a repair").count();
    // The first repair also writes the first snapshot.
    for (what, folder, ending, fault) in [
        ("log", "log", ".wal", "fails-in log snapshots"),
        ("snapshot", "snapshots", ".snap", "fails-in snapshots"),
    ] {
        let before = failures(&cluster);
        set_disk(&cluster, fault);
        flip(&file_in(&cluster.data(0).join(folder), ending), 20);
        wait_until(
            "it retries",
            || failures(&cluster),
            |count| *count > before + 1,
        );
        wait_for_finding(&cluster, 0, what, 1, true);
        let backup = cluster.folder().join(what).display().to_string();
        let token = cluster.credentials().path("token");
        cluster.command(0, &format!("backup {backup} --admin-token=@{token}"));
        set_disk(&cluster, "healthy");
        wait_for_finding(&cluster, 0, what, 1, false);
    }
    cluster.kill(0);
    cluster.run(0);
    assert!(cluster.command(0, "get /kept").contains("precious"));
}

#[test]
#[ignore = "needs the faulty disk: cargo xtask test full"]
fn a_failed_write_of_the_log_is_fatal_even_during_a_repair() {
    let mut cluster = member();
    set_disk(&cluster, "fails-in snapshots");
    flip(&file_in(&cluster.data(0).join("log"), ".wal"), 20);
    cluster.wait_for_log(0, "failed during a repair");
    cluster.command(0, "create /still");
    set_disk(&cluster, "fails-in log");
    assert!(
        !cluster
            .try_command(0, "create /lost --session-timeout=1s")
            .0
    );
    assert!(!cluster.ends(0));
    cluster.wait_for_log(0, "writing to the log failed");
}

#[test]
#[ignore = "needs the faulty disk: cargo xtask test full"]
fn a_bad_block_in_unused_space_is_repaired_before_a_start_needs_it() {
    let mut cluster = member();
    let log = cluster.data(0).join("log");
    for (ending, what) in [("2.wal", "log"), ("1.wal", "log"), (".mark", "mark")] {
        let _inode = spoil_end(&cluster, &file_in(&log, ending));
        wait_for_finding(&cluster, 0, what, 1, false);
        cluster.kill(0);
        cluster.run(0);
        assert!(cluster.command(0, "get /kept").contains("precious"));
    }
    assert!(!cluster.log(0).contains("ignoring synced.mark"));
}

#[test]
#[ignore = "needs the faulty disk: cargo xtask test full"]
fn a_bad_block_in_a_segment_stops_the_start_and_is_named() {
    let mut cluster = member();
    cluster.stop(0);
    for name in ["0000000000000001.wal", "0000000000000002.wal"] {
        spoil_end(&cluster, &cluster.data(0).join("log").join(name));
        assert_refused(&mut cluster, &format!("segment {name} cannot be read"));
    }
}
