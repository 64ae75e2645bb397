//! Follows `docs/from-zookeeper.md` and `docs/mirror.md` word for word, with real ZooKeeper
//! servers, while Java clients write, watch and hold a lock.

mod clients;
mod machines;
mod secure;

use std::collections::BTreeSet;

use self::clients::{Clients, Outcome};
use self::machines::{Machines, Site, runbook};

const SWAP: &str = "swap-the-binary";
const MIRROR: &str = "follow-and-take-over";
const BACK: &str = "back-to-zookeeper";

#[test]
fn every_section_is_followed() {
    let sections: BTreeSet<String> = runbook().map(|block| block.section).collect();
    assert_eq!(sections, [SWAP, MIRROR, BACK].map(str::to_owned).into());
}

/// Follows a section under load.
fn move_over(machines: &mut Machines, section: &str, java: &[String]) -> Outcome {
    let clients = Clients::start(machines, java);
    let output = machines.follow(section);
    machines.wait_for_voters();
    let outcome = clients.finish();
    println!("{output}* {section}: {outcome}");
    outcome.assert_no_write_was_lost();
    outcome
}

/// Goes back, and finds on every ZooKeeper server the writes from before and after the move.
fn go_back(machines: &mut Machines, outcome: &Outcome, java: &[String]) {
    machines.follow(BACK);
    machines.wait_for_zookeeper();
    for server in machines.old_client_addresses() {
        let mut shell = machines.java();
        shell.args(java).arg("org.apache.zookeeper.ZooKeeperMain");
        let listed = shell
            .args(["-server", &server, "ls", "/writes"])
            .output()
            .expect("Java runs");
        assert!(listed.status.success(), "{listed:?}");
        let listed = String::from_utf8_lossy(&listed.stdout);
        let names = BTreeSet::from_iter(listed.split(['[', ',', ' ', ']']).map(str::to_owned));
        let lost: Vec<_> = outcome.acknowledged.difference(&names).collect();
        assert!(lost.is_empty(), "{server} lacks {lost:?}");
    }
}

#[test]
#[ignore = "needs ZooKeeper: cargo xtask test against-zookeeper"]
fn the_program_is_swapped_and_swapped_back() {
    let mut machines = Machines::start(&Site::default());
    let outcome = move_over(&mut machines, SWAP, &[]);
    go_back(&mut machines, &outcome, &[]);
    outcome.assert_sessions_survived();
}

#[test]
#[ignore = "needs ZooKeeper: cargo xtask test against-zookeeper"]
fn a_mirror_takes_over_and_hands_back() {
    let mut machines = Machines::start(&Site {
        has_firewall: true,
        ..Site::default()
    });
    let outcome = move_over(&mut machines, MIRROR, &[]);
    machines.hand_over_to_the_service();
    go_back(&mut machines, &outcome, &[]);
    outcome.assert_sessions_survived();
}
