//! Three real server processes on loopback and kazoo, an unmodified ZooKeeper client. This file
//! starts and kills the processes, and `cluster.py` checks what the clients see. `cargo xtask test`
//! builds the server, installs kazoo, and passes both paths.

use core::time::Duration;
use std::io::{BufRead, BufReader, Read, Write};
use std::process::{Command, Stdio};
use std::time::Instant;
use std::{fs, thread};

use otterkeeper_tests::process::{Cluster, Process, Signal, binary, signal, wait_until};

use super::start_with_default_timers;

const KILLS: usize = 5;
/// Entries that are committed before each kill, and after the last one.
const BETWEEN_KILLS: u64 = 300;
/// Longer than the session timeout in `cluster.py`.
const BEYOND_SESSION_TIMEOUT: Duration = Duration::from_secs(12);

#[test]
#[ignore = "needs kazoo: cargo xtask test"]
fn a_zookeeper_client_finds_what_it_expects() {
    let cluster = Cluster::start_secure(3, "");
    drive(&cluster, &["basics", &cluster.zk_hosts()]);
}

#[test]
#[ignore = "needs kazoo: cargo xtask test"]
fn a_zookeeper_client_is_kept_from_what_is_not_its_own() {
    let cluster = Cluster::start_secure(3, ACCESS);
    drive(&cluster, &["access", &cluster.zk_hosts()]);
}

/// The superuser super:test, and permission for clients to change the members.
const ACCESS: &str = "super-digest = 'super:D/InIHSb7yEEbrWz8b9l71RjZJU='\nreconfig = true";

#[test]
#[ignore = "needs kazoo: cargo xtask test"]
fn killed_leaders_lose_no_acknowledged_write_and_no_session() {
    let mut cluster = start_with_default_timers();
    let record = cluster.folder().join("acknowledged.json");
    let record = record.to_str().expect("an ASCII path").to_owned();
    let mut driver = Process::spawn(
        cluster
            .python("zookeeper/kazoo/cluster.py")
            .args(["load", &cluster.zk_hosts(), &record])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped()),
    );
    let mut output = BufReader::new(driver.stdout.take().expect("it was asked for"));
    let mut line = String::new();
    output.read_line(&mut line).expect("the driver speaks");
    assert_eq!(line.trim(), "running");
    let mut marks = driver.stdin.take().expect("it was asked for");
    let mut first_kill = None;
    for _ in 0..KILLS {
        cluster.wait_for_entries(BETWEEN_KILLS);
        let leader = cluster.wait_for_leader();
        writeln!(marks, "kill").expect("the driver listens");
        marks.flush().expect("the driver listens");
        cluster.kill(leader);
        first_kill.get_or_insert_with(Instant::now);
        cluster.wait_for_leader();
        cluster.run(leader);
        cluster.wait(leader);
    }
    cluster.wait_for_entries(BETWEEN_KILLS);
    // A session that the first kill has orphaned needs real time to expire.
    let since = first_kill.expect("a leader was killed").elapsed();
    thread::sleep(BEYOND_SESSION_TIMEOUT.saturating_sub(since));
    drop(marks);
    let mut rest = String::new();
    output.read_to_string(&mut rest).expect("the driver speaks");
    print!("{rest}");
    assert!(
        driver.wait().expect("it ends").success(),
        "a promise was broken: see above"
    );
    drive(&cluster, &["verify", &cluster.zk_hosts(), &record]);

    // The data must be there after a clean stop of all members too.
    for member in 0..3 {
        signal(cluster.process(member), Signal::TERM);
    }
    for member in 0..3 {
        assert!(cluster.ends(member), "member {} failed", member + 1);
    }
    cluster.run_all();
    cluster.wait_all();
    drive(&cluster, &["verify", &cluster.zk_hosts(), &record]);
}

/// kazoo's `Lock` and ours on one path: each holder reads a number from a file and writes the next
/// one.
#[test]
#[ignore = "needs kazoo: cargo xtask test"]
fn kazoos_locks_and_ours_exclude_each_other() {
    const OURS: usize = 3;
    const EACH: usize = 8;
    const KAZOOS: usize = 3;
    let mut cluster = start_with_default_timers();
    let file = cluster.folder().join("number");
    fs::write(&file, "0").expect("it can be written");
    let text = file.to_str().expect("an ASCII path").to_owned();
    let count = "n=$(cat $0); sleep 0.02; echo $((n+1)) > $0; echo $OTTERKEEPER_TOKEN >> $0.tokens";
    let servers = cluster.servers();
    let mut kazoo = Process::spawn(
        cluster
            .python("zookeeper/kazoo/cluster.py")
            .args(["locks", &cluster.zk_hosts(), &text])
            .args([KAZOOS.to_string(), EACH.to_string()]),
    );
    thread::scope(|scope| {
        for _ in 0..OURS {
            scope.spawn(|| {
                for _ in 0..EACH {
                    let status = Command::new(binary())
                        .args(["lock", "--server", &servers, "/mixed"])
                        .args(["--", "sh", "-c", count, &text])
                        .status()
                        .expect("the command line starts");
                    assert!(status.success(), "lock ended with {status}");
                }
            });
        }
        let counts = || {
            let number = fs::read_to_string(&file).ok()?.trim().parse().ok()?;
            let tokens = fs::read_to_string(file.with_extension("tokens")).ok()?;
            Some((number, tokens.lines().count()))
        };
        let is_mixed = |(all, ours): (usize, usize)| ours + 1 < all;
        wait_until("both kinds of clients count", counts, |counts| {
            counts.is_some_and(is_mixed)
        });
        cluster.kill(cluster.wait_for_leader());
    });
    assert!(kazoo.wait().expect("it ends").success(), "see above");
    let number = fs::read_to_string(&file).expect("it can be read");
    assert_eq!(number.trim(), ((OURS + KAZOOS) * EACH).to_string());
    let tokens = fs::read_to_string(cluster.folder().join("number.tokens")).expect("ours wrote it");
    let tokens: Vec<u64> = tokens
        .lines()
        .map(|token| token.parse().expect("a number"))
        .collect();
    assert_eq!(tokens.len(), OURS * EACH);
    assert!(tokens.is_sorted_by(|one, next| one < next), "{tokens:?}");
}

/// Runs the Python driver to its end.
fn drive(cluster: &Cluster, arguments: &[&str]) {
    let status = cluster
        .python("zookeeper/kazoo/cluster.py")
        .args(arguments)
        .status();
    assert!(
        status.expect("Python starts").success(),
        "cluster.py {arguments:?} failed"
    );
}
