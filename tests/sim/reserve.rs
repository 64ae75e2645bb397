//! Followers in reserve in simulated clusters, whose members have disks of their own.

use otterkeeper_core::base::id::NodeId;
use otterkeeper_core::base::time::Span;
use otterkeeper_core::config::RESERVE_WAIT;
use otterkeeper_core::raft::note::PeerState;
use otterkeeper_core::request::{Op, Request};
use otterkeeper_core::sim::swarm::{self, SeedOptions};
use otterkeeper_core::sim::{ClientId, Sim, SimAction, SimSettings};

const WRITES: u64 = 1_000;

/// Whether the leader has sent entries to one follower and not to another, although that has room
/// for them.
fn has_reserve(sim: &Sim) -> bool {
    let leader = sim.leader().and_then(|leader| sim.node(leader));
    let mut peers = leader.map_or_else(Vec::new, |leader| leader.peers());
    let window = leader.map_or(0, |leader| leader.settings().inflight_messages);
    peers.retain(|peer| peer.state == PeerState::Replicate && peer.inflight < window);
    peers.windows(2).any(|pair| pair[0].next != pair[1].next)
}

/// The mean time in us of a single client's writes at each of three members, if a sync takes
/// between these times.
fn write_us(reserve_wait: Span, (min, max): (u64, u64)) -> u64 {
    let mut config = SimSettings::new(3);
    (config.node.reserve_wait, config.node.spares_messages) = (reserve_wait, true);
    (config.disk.min, config.disk.max) = (Span(min), Span(max));
    (config.link.delay_min, config.link.delay_max) = (Span(100), Span(101));
    config.client_link = config.link;
    let (mut sim, mut total) = (Sim::launch(config, 1), 0);
    for number in 1..=3 {
        let (client, node) = (ClientId(number), NodeId(number.into()));
        sim.run_until(sim.now() + Span::from_ms(2_000), u64::MAX);
        sim.intervene(&SimAction::OpenClient { client, node });
        let begun = sim.now();
        for _ in 0..WRITES {
            let request = Request::Write(Op::SetData {
                path: "/".into(),
                data: None,
                version: -1,
            });
            sim.intervene(&SimAction::Client { client, request });
            while sim
                .history(client)
                .last()
                .is_none_or(|call| call.end.is_none())
            {
                assert!(sim.now() < begun + Span::from_ms(60_000));
                sim.step_event();
            }
        }
        total += sim.now().since(begun).0;
    }
    assert!(sim.counterexamples().is_empty());
    total / (3 * WRITES)
}

#[test]
fn a_reserve_costs_little_time_where_members_share_nothing() {
    for sync in [(100, 120), (500, 1_000), (200, 3_000)] {
        let [without, with] = [Span(0), RESERVE_WAIT].map(|wait| write_us(wait, sync));
        println!("syncs of {sync:?} us: {without} us without a reserve, {with} us with one");
        assert!(sync.0 < with && with * 100 <= without * 102);
    }
}

#[test]
fn random_clusters_reach_a_reserve() {
    let reaches = |(config, seed): &(SimSettings, u64)| {
        let mut sim = Sim::launch(config.clone(), *seed);
        (0..5_000).any(|_| {
            sim.step_event();
            has_reserve(&sim)
        })
    };
    let plans = (1..=120).map(|seed| (swarm::plan_seed(seed, &SeedOptions::default()).0, seed));
    // The swarm's clients are too slow for the short wait of a server's settings.
    let plans = plans.filter(|(config, _)| config.node.reserve_wait != RESERVE_WAIT);
    // A window that is full by its bytes would look like a reserve.
    let window = SimSettings::new(1).node.inflight_bytes;
    let plans = plans.filter(|(config, _)| config.node.inflight_bytes == window);
    let (with, without): (Vec<_>, Vec<_>) =
        plans.partition(|(config, _)| config.node.reserve_wait != Span(0));
    let reached = with.iter().filter(|plan| reaches(plan)).count();
    println!("{reached} of {} clusters", with.len());
    assert!(with.len() / 4 < reached);
    assert!(!without.iter().any(reaches));
}
