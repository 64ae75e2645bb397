//! What the cluster does about a voter with too little memory, or with damaged files.

use std::fs;

use otterkeeper_tests::process::{Cluster, metric, wait_until};

use super::memory::{SEQUENTIAL, run_away};
use super::scrub::file_in;

#[test]
fn a_voter_that_is_too_small_is_refused_or_named_and_its_removal_lifts_the_limit() {
    let mut cluster = Cluster::start_secure(1, "memory-bytes = '136MiB'");
    run_away(&cluster.member(0).zk, "/n", 100_000, SEQUENTIAL);
    cluster.stop(0);
    let file = |id: u64| cluster.folder().join(format!("{id}.toml"));
    let settings = fs::read_to_string(file(1)).unwrap();
    for (id, budget) in [(1, "1GiB"), (2, "128MiB")] {
        fs::write(file(id), settings.replace("136MiB", budget)).unwrap();
    }
    cluster.run(0);
    cluster.wait(0);
    let small = cluster.join();
    cluster.wait_until_up(small);

    let add = format!("cluster add 2 ws://{}", cluster.member(small).http);
    let refuse = |command: &str| {
        let (done, output) = cluster.try_command(0, command);
        assert!(
            !done && output.contains("allows a tree of 16 MiB"),
            "{output}"
        );
    };
    refuse(&add);
    cluster.command(0, &format!("{add} --learner"));
    cluster.wait_for_peers(0, 1);
    refuse("cluster promote 2");
    cluster.command(0, "create /before data");

    cluster.command(0, "cluster promote 2 --force");
    let is_full = || metric(&cluster.member(0).http, "tree_full");
    wait_until("the tree is full", is_full, |is_full| *is_full == Some(1));
    for command in ["create /after data", "doctor"] {
        let (done, output) = cluster.try_command(0, command);
        assert!(
            !done && output.contains("member 2 has the least"),
            "{output}"
        );
    }
    cluster.command(0, "cluster remove 2");
    cluster.command(0, "create /after data");
}

#[test]
fn may_stop_does_not_count_on_a_member_without_its_directory() {
    let cluster = Cluster::start_secure(3, "scrub-interval = '1h'");
    cluster.command(0, "cluster may-stop --wait 30s");
    // Let the next segment be prepared first.
    file_in(&cluster.data(2).join("log"), "2.wal");
    fs::rename(cluster.data(2), cluster.folder().join("moved")).unwrap();
    wait_until(
        "member 1 must not stop",
        || cluster.try_command(0, "cluster may-stop 1"),
        |(may, output)| !may && output.contains("member 3 has lost its data directory"),
    );
    let (may, output) = cluster.try_command(0, "cluster may-stop 3 --wait 30s");
    assert!(may && output.contains("would not start again"), "{output}");
}
