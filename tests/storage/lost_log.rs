//! A real server whose log has lost files or its end refuses to start, however often it is tried.

use std::fs;
use std::path::{Path, PathBuf};

use otterkeeper_tests::process::{Cluster, otterkeeper, wait_for_success, wait_until, word};

/// A running lone member with this many znodes of 1 MB. Sixteen of them fill a segment.
fn member_with(znodes: usize) -> Cluster {
    let cluster = Cluster::start(1);
    let file = cluster.folder().join("data");
    fs::write(&file, vec![b'x'; 1_000_000]).expect("there is room");
    let (file, server) = (file.display().to_string(), cluster.servers());
    for number in 0..znodes {
        let path = format!("/{number}");
        let done = otterkeeper(&["create", &path, "--file", &file, "--server", &server]);
        assert!(done.status.success(), "{done:?}");
    }
    cluster
}

fn segment(log: &Path, generation: u64) -> PathBuf {
    log.join(format!("{generation:016x}.wal"))
}

/// Starts the member twice, as a service manager would. It must name the cause and the remedy both
/// times.
#[track_caller]
pub(crate) fn assert_refused(cluster: &mut Cluster, cause: &str) {
    for _ in 0..2 {
        let before = cluster.log(0).len();
        cluster.run(0);
        let look = || {
            let output = cluster.log(0).split_off(before);
            (word(&cluster.member(0).zk, "isro") == "rw", output)
        };
        let is_decided = |(serves, output): &(bool, String)| *serves || output.contains(cause);
        let (serves, _) = wait_until("the member serves or refuses", look, is_decided);
        assert!(!serves, "it serves although {cause}");
        assert!(!cluster.ends(0));
        let output = cluster.log(0).split_off(before);
        assert!(output.contains("otterkeeper cluster replace"), "{output}");
        assert!(output.contains("restore a backup"), "{output}");
    }
}

#[test]
fn a_missing_segment_stops_the_start() {
    let mut cluster = member_with(18);
    let log = cluster.data(0).join("log");
    // The second segment is the current one.
    let exists = || segment(&log, 3).exists();
    wait_until("the third segment is prepared", exists, |exists| *exists);
    cluster.stop(0);
    let put_back = cluster.copy(0);
    for (lost, cause) in [
        (2..=3, "0000000000000002.wal is missing"),
        (2..=2, "0000000000000002.wal is missing"),
        (1..=1, "entries 1 to"),
        (1..=2, "0000000000000002.wal is missing"),
        (1..=3, "0000000000000002.wal is missing"),
    ] {
        for generation in lost {
            fs::remove_file(segment(&log, generation)).expect("it is there");
        }
        assert_refused(&mut cluster, cause);
        put_back();
    }
    fs::remove_file(segment(&log, 3)).expect("it is there");
    cluster.run(0);
    wait_for_success(&["stat", "/17", "--server", &cluster.servers()]);
}

#[test]
fn a_zeroed_end_stops_the_start_after_a_kill() {
    let mut cluster = member_with(3);
    cluster.kill(0);
    let log = cluster.data(0).join("log");
    let mut bytes = fs::read(segment(&log, 1)).expect("it is there");
    bytes[1_500_000..].fill(0);
    fs::write(segment(&log, 1), bytes).expect("there is room");
    assert_refused(&mut cluster, "but it was synced up to");

    // The manual's last resort: without the mark, the member serves what is left.
    fs::remove_file(log.join("synced.mark")).expect("it is there");
    cluster.run(0);
    wait_for_success(&["stat", "/0", "--server", &cluster.servers()]);
}

#[test]
fn a_deleted_or_emptied_log_folder_stops_the_start() {
    let mut cluster = member_with(1);
    cluster.stop(0);
    let log = cluster.data(0).join("log");
    fs::remove_dir_all(&log).expect("it is there");
    assert_refused(&mut cluster, "all segments are missing");
    fs::create_dir_all(&log).expect("there is room");
    assert_refused(&mut cluster, "all segments are missing");
}
