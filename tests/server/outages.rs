//! What a member without a leader does with the clients that it has.

use otterkeeper_rig::wire::op::CREATE;
use otterkeeper_rig::wire::{Jute, Wire, error_of};
use otterkeeper_tests::process::{Cluster, http, metric};

/// Two members, of which the first gets the clients. The limits are long, so that a loaded machine
/// cannot use up a grace period.
fn pair(grace: &str) -> Cluster {
    Cluster::start_with(2, &["--session-max-ms=600000", grace])
}

#[test]
fn a_long_session_outlasts_an_outage_that_ends_short_ones() {
    let mut cluster = pair("--outage-grace-ms=200000");
    let (zk, address) = (cluster.member(0).zk.clone(), cluster.member(0).http.clone());
    let mut long = Wire::session(&zk, 600_000);
    // A third of this timeout is less than the limit without a leader.
    let short = [11_000, 11_000].map(|timeout| Wire::session(&zk, timeout));
    cluster.kill(1);
    for mut client in short {
        assert_eq!(client.frame(), None);
    }
    assert_eq!(http(&address, "GET", "/readyz").unwrap().0, 503);
    let mut newcomer = Wire::open(&zk).unwrap();
    newcomer.send(&Jute::hello(0, 600_000).framed());
    assert_eq!(newcomer.frame(), None);

    long.request(1, CREATE, &Jute::create("/a", b"", 0).0);
    cluster.run(1);
    assert_eq!(error_of(&long.frame().unwrap()), Some(0));
    assert_eq!(closed_in_outages(&address), 2);
    assert_eq!(cluster.log(0).matches("disconnected 2 clients").count(), 1);
}

#[test]
fn a_setting_turns_the_grace_period_off() {
    let mut cluster = pair("--outage-grace-ms=0");
    let (zk, address) = (cluster.member(0).zk.clone(), cluster.member(0).http.clone());
    let clients = [600_000, 600_000].map(|timeout| Wire::session(&zk, timeout));
    cluster.kill(1);
    for mut client in clients {
        assert_eq!(client.frame(), None);
    }
    assert_eq!(closed_in_outages(&address), 2);
    cluster.wait_for_log(0, "disconnected 2 clients: ");
}

/// Which limit ends first depends on when the member last reported its sessions.
fn closed_in_outages(address: &str) -> u64 {
    let count = |reason| {
        metric(
            address,
            &format!("connections_closed_total{{reason=\"{reason}\"}}"),
        )
    };
    count("no_leader").unwrap() + count("keepalives_unconfirmed").unwrap()
}
