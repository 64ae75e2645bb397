//! Machines that come back from an image, as a clone, or after their cluster was recovered.

use core::time::Duration;
use std::fs;
use std::net::TcpListener;
use std::thread::sleep;

use otterkeeper_tests::process::{Cluster, Signal, metric, signal, wait_for_success, wait_until};

use super::lifecycle::{doctor, get, wait_for_state};

/// Members 1 and 2 run on images from before `/later`, and member 3 has told them.
pub(crate) fn two_old_copies() -> Cluster {
    let mut cluster = Cluster::start_secure(3, "");
    (0..2).for_each(|number| cluster.stop(number));
    let images = [0, 1].map(|number| cluster.copy(number));
    (0..2).for_each(|number| cluster.run(number));
    cluster.wait_all();
    cluster.command(2, "create /later");
    // Wait for the members' pings to spread what was acknowledged. No status shows when they have.
    sleep(Duration::from_secs(3));
    (0..2).for_each(|number| cluster.kill(number));
    for (number, put_back) in images.iter().enumerate() {
        put_back();
        cluster.run(number);
        wait_for_state(&cluster, number, "old-copy");
    }
    cluster
}

fn recover(cluster: &Cluster, number: usize) {
    let config = format!(
        "--config={}/{}.toml",
        cluster.folder().display(),
        number + 1
    );
    wait_for_success(&[
        "recover",
        &config,
        "--data",
        cluster.data(number).to_str().unwrap(),
    ]);
}

fn rejoin_empty(cluster: &mut Cluster, number: usize) {
    cluster.kill(number);
    cluster.wipe(number, false);
    cluster.run(number);
    cluster.command(
        2,
        &format!(
            "cluster add {} ws://{}",
            number + 1,
            cluster.member(number).http
        ),
    );
}

#[test]
fn old_copies_elect_nobody_while_the_survivor_is_recovered() {
    let mut cluster = two_old_copies();
    assert_eq!(
        doctor(&cluster, 2).matches("is in state old-copy").count(),
        2
    );
    (0..3).for_each(|number| cluster.stop(number));
    (0..2).for_each(|number| cluster.run(number));
    // Time for two elections.
    sleep(Duration::from_secs(4));
    for number in 0..2 {
        wait_for_state(&cluster, number, "old-copy");
        assert_eq!(metric(&cluster.member(number).http, "has_leader"), Some(0));
    }
    recover(&cluster, 2);
    cluster.run(2);
    cluster.kill(1);
    rejoin_empty(&mut cluster, 0);
    cluster.command(0, "get /later");
}

#[test]
fn the_override_keeps_the_data_and_needs_the_right_entry() {
    let mut cluster = two_old_copies();
    cluster.kill(2);
    for number in 0..2 {
        let advice = get(&cluster, number, "/api/v1/status")["lifecycle"]["waits_for"].take();
        let entry = advice.as_str().unwrap().rsplit(' ').next().unwrap();
        for (entry, state) in [("1", "old-copy"), (entry, "member")] {
            cluster.stop(number);
            cluster.run_with(number, |command| command.args(["--forget-old-copy", entry]));
            wait_for_state(&cluster, number, state);
        }
    }
    cluster.command(0, "create /later");
}

/// What `recover` prints with these arguments, on the directories of these members.
fn inspect(cluster: &Cluster, argument: &str, numbers: &[usize]) -> String {
    let data = |number: &usize| format!("--data={}", cluster.data(*number).display());
    let directories = Vec::from_iter(numbers.iter().map(data));
    let mut args = vec!["recover", argument];
    args.extend(directories.iter().map(String::as_str));
    String::from_utf8(wait_for_success(&args).stdout).unwrap()
}

#[test]
fn an_old_copy_of_a_sole_voter_stays_marked_and_keeps_its_writes() {
    let mut cluster = Cluster::prepare_secure(3, "");
    let addresses = [0, 1, 2].map(|number| cluster.member(number).http.clone());
    cluster.set_addresses(&addresses[..1]);
    cluster.run(0);
    cluster.init();
    cluster.command(0, "create /early");
    cluster.stop(0);
    let put_back = cluster.copy(0);

    // A real cluster of one serves, whoever else its peer list names.
    cluster.set_addresses(&addresses);
    cluster.run_all();
    cluster.command(0, "create /alone");
    for number in [1, 2] {
        let add = format!("cluster add {} ws://{}", number + 1, addresses[number]);
        cluster.command(0, &add);
    }
    // The copy's own entries must not reach the index that it is accused of lacking.
    for _ in 0..5 {
        cluster.command(0, "put /later yes");
    }
    // Wait for the members' pings to spread what was acknowledged. No status shows when they have.
    sleep(Duration::from_secs(3));
    cluster.kill(0);
    put_back();
    let signal_others =
        |cluster: &Cluster, which| (1..3).for_each(|at| signal(cluster.process(at), which));
    signal_others(&cluster, Signal::STOP);
    cluster.run(0);
    cluster.command(0, "create /astray");
    signal_others(&cluster, Signal::CONT);
    // The status shows the mark at once, but the log only when it is durable.
    cluster.wait_for_log(0, "state old-copy");

    (0..3).for_each(|number| cluster.kill(number));
    cluster.run(0);
    wait_for_state(&cluster, 0, "old-copy");
    assert_eq!(metric(&addresses[0], "has_leader"), Some(0));
    cluster.stop(0);

    let file = cluster.folder().join("copy.jsonl");
    inspect(&cluster, &format!("--export={}", file.display()), &[0]);
    assert!(fs::read_to_string(file).unwrap().contains("astray"));
    let alone = inspect(&cluster, "--check", &[0]);
    assert!(
        alone.contains("marked old-copy") && !alone.contains("Recover"),
        "{alone}"
    );
    let both = inspect(&cluster, "--check", &[0, 1]);
    assert!(
        both.contains(&format!("Recover {}:", cluster.data(1).display())),
        "{both}"
    );
}

#[test]
fn after_a_recovery_the_advice_is_to_stop_the_returning_machine() {
    let mut cluster = Cluster::start_secure(3, "");
    cluster.command(2, "create /kept");
    (0..3).for_each(|number| cluster.stop(number));
    recover(&cluster, 2);
    cluster.run(2);
    rejoin_empty(&mut cluster, 1);
    cluster.run(0);
    for number in 0..3 {
        cluster.wait_for_log(number, "and supersedes it");
        assert!(!cluster.log(number).contains("normally the older one"));
    }
    let advice = format!("The servers to stop: {}\n", cluster.member(0).http);
    wait_until(
        &advice,
        || doctor(&cluster, 0),
        |output| output.contains(&advice),
    );
}

#[test]
fn clones_never_dial_the_addresses_of_their_originals() {
    let mut cluster = Cluster::start_secure(3, "");
    cluster.command(0, "create /kept");
    let originals = [0, 1, 2].map(|number| {
        cluster.stop(number);
        cluster.member(number).http.clone()
    });
    let originals = originals.map(|address| TcpListener::bind(address).unwrap());
    cluster.relocate();
    cluster.kill(0);
    cluster.command(1, "create /staging");
    // Time for both sides to redial.
    sleep(Duration::from_secs(4));
    for original in originals {
        original.set_nonblocking(true).unwrap();
        assert!(original.accept().is_err(), "{original:?} was dialled");
    }
}

#[test]
fn doctor_reports_a_twin() {
    let mut cluster = Cluster::start(3);
    cluster.stop(2);
    let _ = cluster.copy(2);
    cluster.run(2);
    cluster.wait_for_peers(2, 2);
    let data = cluster.folder().join("twin");
    fs::rename(cluster.folder().join("copy-2"), &data).unwrap();
    cluster.add(3).data = data;
    cluster.run(3);
    wait_until(
        "doctor names it",
        || doctor(&cluster, 0),
        |output| output.contains("both claim to be member 3"),
    );
}

#[test]
fn single_servers_that_get_one_peer_list_raise_the_alarm() {
    let mut cluster = Cluster::prepare(3, &[]);
    cluster.set_addresses(&[]);
    cluster.run_all();
    cluster.wait_all();
    cluster.relocate();
    // The alarm must outlast the connections that a server tries when it starts.
    sleep(Duration::from_secs(8));
    for number in 0..3 {
        let alarm = || metric(&cluster.member(number).http, "second_history");
        wait_until("the alarm is raised", alarm, |alarm| *alarm == Some(1));
    }
}

#[test]
fn the_configuration_follows_members_that_come_back_at_each_others_addresses() {
    let mut cluster = Cluster::start(3);
    (0..3).for_each(|number| cluster.stop(number));
    let addresses = [1, 2, 0].map(|number| cluster.member(number).http.clone());
    for (number, address) in addresses.iter().enumerate() {
        cluster.member_mut(number).http.clone_from(address);
    }
    cluster.set_addresses(&addresses);
    cluster.run_all();
    let members = || get(&cluster, 0, "/api/v1/status")["members"].take();
    wait_until("all have moved", members, |members| {
        (0..3).all(|at| members[at]["address"] == addresses[at])
    });
}
