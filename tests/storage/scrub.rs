//! Bits flip in the files and in the memory of running members.

use core::time::Duration;
use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::thread::sleep;

use otterkeeper_rig::wire::{Jute, Wire};
use otterkeeper_tests::process::{Cluster, binary, metric, skip, wait_until};

/// The first file in a folder whose name ends like this.
pub(crate) fn file_in(folder: &Path, ending: &str) -> PathBuf {
    let find = || {
        let paths = fs::read_dir(folder)
            .unwrap()
            .flatten()
            .map(|entry| entry.path());
        paths
            .filter(|path| path.to_string_lossy().ends_with(ending))
            .min()
    };
    wait_until(ending, find, Option::is_some).unwrap()
}

pub(crate) fn flip(path: &Path, offset: u64) {
    let file = File::options().read(true).write(true).open(path).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, offset).unwrap();
    file.write_all_at(&[byte[0] ^ 1], offset).unwrap();
}

/// Waits until a member has found this much damage of a kind, and has repaired it or not.
#[track_caller]
pub(crate) fn wait_for_finding(
    cluster: &Cluster,
    number: usize,
    what: &str,
    count: u64,
    is_open: bool,
) {
    let read = |name| {
        metric(
            &cluster.member(number).http,
            &format!("{name}{{what=\"{what}\"}}"),
        )
    };
    let state = || (read("damage_found_total"), read("damaged"));
    wait_until(what, state, |(found, open)| {
        *found >= Some(count) && *open == Some(is_open.into())
    });
}

#[test]
fn each_kind_of_file_is_repaired_on_all_members_at_once() {
    let mut cluster = Cluster::start_secure(3, "scrub-interval = '100ms'");
    cluster.command(0, "create /kept precious");
    let harms: [fn(&Path); 2] = [|file| flip(file, 20), |file| fs::remove_file(file).unwrap()];
    for (harm, count) in harms.into_iter().zip(1..) {
        // The first repair also writes the first snapshot.
        for (what, folder, ending) in [
            ("log", "log", ".wal"),
            ("snapshot", "snapshots", ".snap"),
            ("identity", "", "identity"),
            ("mark", "log", ".mark"),
        ] {
            (0..3).for_each(|number| harm(&file_in(&cluster.data(number).join(folder), ending)));
            (0..3).for_each(|number| wait_for_finding(&cluster, number, what, count, false));
        }
    }
    fs::rename(cluster.data(0).join("log"), cluster.folder().join("gone")).unwrap();
    wait_for_finding(&cluster, 0, "log", 3, false);
    assert!(cluster.command(0, "doctor").contains("ago: snapshots/"));
    cluster.wait_for_log(0, "repaired: log/0000000000000001.wal");
    (0..3).for_each(|number| cluster.kill(number));
    cluster.run_all();
    for number in 0..3 {
        assert!(cluster.command(number, "get /kept").contains("precious"));
    }
}

#[test]
fn a_log_that_is_written_recycled_and_compacted_raises_no_alarm() {
    let cluster = Cluster::start_with(
        1,
        &[
            "--scrub-interval=1ms",
            "--compact-bytes=2000000",
            "--keep-bytes=0",
        ],
    );
    let (mut wire, log) = (
        Wire::session(&cluster.member(0).zk, 40_000),
        cluster.data(0).join("log"),
    );
    let create = Jute::create("/big", &[7; 500_000], 0).0;
    for _ in 0..110 {
        // All but the first fail, but only after they have passed through the log.
        wire.request(1, 1, &create);
        wire.frame().unwrap();
    }
    file_in(&log, "5.wal");
    // A real finding shows that a whole pass has ended since.
    for count in 1..=2 {
        flip(&cluster.data(0).join("identity"), 20);
        wait_for_finding(&cluster, 0, "identity", count, false);
    }
    for what in ["log", "mark", "snapshot"] {
        let name = format!("damage_found_total{{what=\"{what}\"}}");
        assert_eq!(metric(&cluster.member(0).http, &name), Some(0), "{what}");
    }
}

/// A running member whose data directory has been deleted.
pub(crate) fn without_directory() -> Cluster {
    let cluster = Cluster::start_secure(1, "scrub-interval = '100ms'");
    // Let the next segment be prepared first.
    file_in(&cluster.data(0).join("log"), "2.wal");
    fs::rename(cluster.data(0), cluster.folder().join("gone")).unwrap();
    wait_for_finding(&cluster, 0, "directory", 1, true);
    cluster
}

#[test]
fn a_member_without_its_directory_serves_nobody_but_gives_a_backup() {
    let cluster = without_directory();
    cluster.wait_for_log(
        0,
        "not serving clients: this member's data directory is gone",
    );
    assert!(!cluster.try_command(0, "create /lost").0);
    let (is_well, output) = cluster.try_command(0, "doctor");
    assert!(
        !is_well && output.contains("otterkeeper backup"),
        "{output}"
    );
    let backup = cluster.folder().join("backup");
    let token = cluster.credentials().path("token");
    cluster.command(
        0,
        &format!("backup {} --admin-token=@{token}", backup.display()),
    );
    assert!(!cluster.data(0).exists());

    fs::rename(cluster.folder().join("gone"), cluster.data(0)).unwrap();
    cluster.command(0, "create /back");
}

/// Flips the last bit of each copy of `value` in a server's memory, if the system allows that.
fn flip_in_memory(process: u32, value: &str) -> Option<()> {
    const PAGE: u64 = 4_096;
    let path = |name| PathBuf::from(format!("/proc/{process}/{name}"));
    let (memory, pages) = (
        File::open(path("mem")).ok()?,
        File::open(path("pagemap")).ok()?,
    );
    for line in fs::read_to_string(path("maps"))
        .ok()?
        .lines()
        .filter(|line| line.contains(" rw-p "))
    {
        let mut bounds = line
            .split(['-', ' '])
            .flat_map(|bound| u64::from_str_radix(bound, 16));
        let (first, end) = (bounds.next()?, bounds.next()?);
        let mut flags = vec![0; ((end - first) / PAGE * 8) as usize];
        pages.read_exact_at(&mut flags, first / PAGE * 8).ok()?;
        for (flags, start) in flags
            .as_chunks()
            .0
            .iter()
            .zip((first..).step_by(PAGE as usize))
        {
            // The top bit says that the page is in memory. Most are only reserved.
            if i64::from_ne_bytes(*flags) >= 0 {
                continue;
            }
            let mut bytes = vec![0; PAGE as usize + value.len()];
            let _ = memory.read_at(&mut bytes, start);
            // Comparing every window is slow without optimisation.
            if !value.bytes().all(|byte| bytes.contains(&byte)) {
                continue;
            }
            for (window, at) in bytes.windows(value.len()).zip(start..start + PAGE) {
                if window == value.as_bytes() {
                    flip(&path("mem"), at + value.len() as u64 - 1);
                }
            }
        }
    }
    Some(())
}

#[test]
fn a_leader_with_corrupt_memory_hands_over_and_reloads_its_files() {
    let mut cluster = Cluster::prepare_secure(3, "compact-entries = 10\nkeep-entries = 0");
    let program = cluster.folder().join("otterkeeper");
    fs::copy(binary(), &program).unwrap();
    cluster.set_binary(&program);
    cluster.run_all();
    cluster.init();
    // An upgrade replaces the program's file.
    fs::remove_file(&program).unwrap();
    cluster.set_binary(Path::new(&binary()));
    let leader = cluster.wait_for_leader();
    let absent = (leader + 1) % 3;
    cluster.kill(absent);
    cluster.command(leader, "create /primary database-4");
    for _ in 0..8 {
        cluster.command(leader, "set / again");
    }
    file_in(&cluster.data(leader).join("snapshots"), ".snap");
    // The leader stops waiting for the member after 6 s, and may then take one more snapshot.
    sleep(Duration::from_secs(8));
    if flip_in_memory(cluster.process(leader), "database-4").is_none() {
        return skip("it needs access to a child's memory");
    }

    cluster.run(absent);
    cluster.wait_for_log(leader, "does not match its digest");
    cluster.wait_for_log(absent, "rejected the snapshot of member");
    cluster.wait_for_log(leader, "rejected this member's snapshot");
    assert!(
        cluster
            .command(absent, "get /primary")
            .contains("database-4")
    );
    cluster.wait_for_log(leader, "restarting to reload the data");
    wait_for_finding(&cluster, leader, "memory", 1, false);
    assert_ne!(cluster.wait_for_leader(), leader);
    let name = fs::read_to_string(format!("/proc/{}/comm", cluster.process(leader)));
    assert_eq!(name.unwrap(), "otterkeeper\n");
    assert!(
        cluster
            .command(leader, "get /primary")
            .contains("database-4")
    );
}
