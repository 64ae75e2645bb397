//! A fault phase must fail an incorrect cluster, and never a correct one.

use super::*;
use crate::config::Flaw;
use crate::request::Error;
use crate::sim::CallEnd;
use crate::sim::swarm::{first_violation, recover};

#[test]
fn a_throttled_lock_request_is_repeated() {
    let sees_refusal = |seed, planted| {
        // Two clients open at each member at once, and only one write may be pending there.
        let mut settings = SimSettings::as_shipped(3);
        (settings.node.pending_bytes, settings.planted) = (100, planted);
        let mut sim = Sim::launch(settings, seed);
        assert_eq!(recover(&mut sim), None);
        let mut fault_phase = FaultPhase {
            sim: &mut sim,
            gathered: &mut Gathered::default(),
            rng: Rng::new(seed),
            wanted: None,
            voters: Vec::new(),
            learners: Vec::new(),
            is_stranded: false,
        };
        let opened = fault_phase.open_clients(NodeId(1), NodeId(2));
        assert!(opened.is_ok(), "{:?}", first_violation(&sim));
        let is_throttled = |end: &CallEnd| matches!(end, CallEnd::Returned { reply, .. } if reply.result == Err(Error::ThrottledOp));
        let mut calls = sim.history(OURS[0]);
        calls.any(|call| call.end.as_ref().is_some_and(is_throttled))
    };
    if cfg!(feature = "planted") {
        assert!((1..=6).any(|seed| sees_refusal(seed, Some(Flaw::ThrottlingEndsRecipe))));
    }
    assert!(!(1..=6).any(|seed| sees_refusal(seed, None)));
}

/// Runs one trouble on a new cluster. Returns the violated property, or else whether it finished.
fn ride_out(seed: u64, trouble: Trouble, grace: Option<Span>) -> Result<bool, String> {
    let mut settings = SimSettings::as_shipped(3);
    settings.node.outage_grace = grace.unwrap_or(settings.node.outage_grace);
    let mut sim = Sim::launch(settings, seed);
    assert_eq!(recover(&mut sim), None);
    let mut fault_phase = FaultPhase {
        voters: sim.nodes().collect(),
        sim: &mut sim,
        gathered: &mut Gathered::default(),
        rng: Rng::new(seed),
        wanted: None,
        learners: Vec::new(),
        is_stranded: false,
    };
    let has_finished = fault_phase.ride_out(trouble).is_ok();
    match first_violation(&sim) {
        Some(failure) => Err(format!("{}: {}", failure.name, failure.text)),
        None => Ok(has_finished),
    }
}

#[test]
fn a_cluster_as_shipped_rides_out_every_trouble() {
    for &trouble in Trouble::ALL {
        for seed in 1..=3 {
            let outcome = ride_out(seed, trouble, None);
            assert_eq!(outcome, Ok(true), "{trouble:?}, seed {seed}");
        }
    }
}

#[test]
fn without_the_grace_period_stalled_links_disconnect_clients() {
    use Trouble::{AllLinksStall, FollowerLinksStall, LeaderLinksStall};
    for trouble in [FollowerLinksStall, LeaderLinksStall, AllLinksStall] {
        let failure = (1..=3).find_map(|seed| ride_out(seed, trouble, Some(Span(0))).err());
        let is_noticed = failure.is_some_and(|text| text.starts_with("short-outage-keeps-clients"));
        assert!(is_noticed, "{trouble:?}");
    }
}

/// Removes the leader. Returns the violation, and whether a healthy member lost its client.
fn remove_leader(settings: SimSettings) -> (Option<String>, bool) {
    let mut sim = Sim::launch(settings, 1);
    assert_eq!(recover(&mut sim), None);
    let leader = sim.leader().expect("a member leads");
    let follower = sim.all_from(leader)[1];
    let mut fault_phase = FaultPhase {
        voters: sim.nodes().collect(),
        sim: &mut sim,
        gathered: &mut Gathered::default(),
        rng: Rng::new(1),
        wanted: None,
        learners: Vec::new(),
        is_stranded: false,
    };
    let failure = fault_phase.run_script(|phase| {
        phase.open_clients(leader, follower)?;
        phase.endure(Lasting::Removal, leader)
    });
    let was_dropped = sim.contenders[WAITER].disconnects > 0;
    (failure.map(|failure| failure.text), was_dropped)
}

#[test]
fn the_election_after_a_removal_counts_as_an_outage() {
    // As long as an election with several split votes. It ends before the removal is complete.
    let mut settings = SimSettings::as_shipped(3);
    settings.node.election_min = Span::from_ms(3_000);
    assert_eq!(remove_leader(settings), (None, true));
}

#[test]
fn a_client_that_is_lost_in_a_short_election_is_noticed() {
    let mut settings = SimSettings::as_shipped(3);
    (settings.node.leaderless_limit, settings.node.outage_grace) = (Span(0), Span(0));
    let (failure, _) = remove_leader(settings);
    let text = failure.expect("the client is missed");
    assert!(text.ends_with("a healthy member lost a client"), "{text}");
}
