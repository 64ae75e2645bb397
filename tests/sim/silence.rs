//! Elections keep no dead client's session alive, and end no live one. The simulator checks each
//! mark, renewal and expiry on the way.

use otterkeeper_core::base::id::{Index, NodeId};
use otterkeeper_core::base::rng::Rng;
use otterkeeper_core::base::time::Span;
use otterkeeper_core::config::Flaw;
use otterkeeper_core::sim::{ClientId, LinkProfile, Sim, SimAction, SimSettings};
use otterkeeper_node::config::OLDEST_LEVEL;

const DEAD: ClientId = ClientId(1);
const LIVE: ClientId = ClientId(2);

fn pass(sim: &mut Sim, ms: u64) {
    sim.run_until(sim.now() + Span::from_ms(ms), u64::MAX);
    assert!(
        sim.counterexamples().is_empty(),
        "{:?}",
        sim.counterexamples()
    );
}

fn cluster(seed: u64, level: u32, timeout_ms: u32) -> Sim {
    let mut settings = SimSettings::as_shipped(3);
    (settings.level, settings.link) = (level, LinkProfile::new(0, 2));
    if level < OLDEST_LEVEL {
        (settings.begins_after, settings.planted) = (Index(100), Some(Flaw::OldLevelKept));
    }
    let mut sim = Sim::launch(settings, seed);
    pass(&mut sim, 1_000);
    for client in [DEAD, LIVE] {
        sim.intervene(&SimAction::OpenClientWith {
            client,
            servers: (1..=3).map(NodeId).collect(),
            timeout_ms,
            read_only: false,
            repeat: false,
        });
        pass(&mut sim, 500);
    }
    sim
}

fn sessions(sim: &Sim) -> Vec<u64> {
    let running = (1..=3).filter_map(|id| sim.node(NodeId(id)));
    let newest = running.max_by_key(|view| view.applied()).unwrap();
    newest.machine().sessions().map(|(id, _)| id.0).collect()
}

/// Replaces the leader by a handover, a pause or a crash, and waits a few seconds.
fn replace_leader(sim: &mut Sim, rng: &mut Rng) {
    if let Some(leader) = sim.leader() {
        let (fault, repair) = match rng.below(3) {
            0 => (SimAction::Campaign(NodeId(leader.0 % 3 + 1)), None),
            1 => (SimAction::Pause(leader), Some(SimAction::Resume(leader))),
            _ => (SimAction::Kill(leader), Some(SimAction::Restart(leader))),
        };
        sim.intervene(&fault);
        pass(sim, 700);
        if let Some(repair) = repair {
            sim.intervene(&repair);
        }
    }
}

/// The milliseconds until the dead client's session ends under recurring elections, if it does so
/// within four timeouts.
fn time_to_expiry(seed: u64, level: u32, timeout_ms: u32) -> Option<u64> {
    let (mut sim, mut rng) = (cluster(seed, level, timeout_ms), Rng::new(seed));
    let live = sessions(&sim)[1];
    pass(&mut sim, rng.below(timeout_ms.into()));
    sim.intervene(&SimAction::KillClient(DEAD));
    let (death, mut next_fault) = (sim.now(), sim.now() + Span::from_ms(rng.below(4_000)));
    while sim.now().since(death).as_ms() < 4 * u64::from(timeout_ms) {
        if sessions(&sim).len() < 2 {
            assert_eq!(sessions(&sim), [live]);
            return Some(sim.now().since(death).as_ms());
        }
        if sim.now() >= next_fault {
            replace_leader(&mut sim, &mut rng);
            next_fault = sim.now() + Span::from_ms(rng.between(1_500, 4_000));
        }
        pass(&mut sim, 50);
    }
    None
}

#[test]
fn a_dead_clients_session_ends_within_twice_its_timeout() {
    for (seed, timeout_ms) in (0..60).zip([10_000, 20_000, 30_000].into_iter().cycle()) {
        let took = time_to_expiry(seed, 6, timeout_ms);
        assert!(
            took.is_some_and(|ms| ms <= 2 * u64::from(timeout_ms)),
            "seed {seed}: {took:?}"
        );
    }
}

#[test]
fn below_level_6_each_election_restarts_the_timeout() {
    assert_eq!(time_to_expiry(1, 5, 10_000), None);
}

#[test]
fn a_marked_session_gets_its_full_time_after_an_outage() {
    for seed in 0..10 {
        let mut sim = cluster(seed, 6, 10_000);
        let silent = sessions(&sim)[0];
        sim.intervene(&SimAction::KillClient(DEAD));
        pass(&mut sim, 7_000);
        let leader = sim.leader().unwrap();
        assert!(
            sim.node(leader)
                .unwrap()
                .machine()
                .silent_sessions()
                .count()
                > 0
        );
        let majority = [leader, NodeId(leader.0 % 3 + 1)];
        for id in majority {
            sim.intervene(&SimAction::Kill(id));
        }
        pass(&mut sim, 20_000);
        for id in majority {
            sim.intervene(&SimAction::Restart(id));
        }
        pass(&mut sim, 13_300);
        assert!(sessions(&sim).contains(&silent), "seed {seed}");
        pass(&mut sim, 3_000);
        assert!(!sessions(&sim).contains(&silent), "seed {seed}");
    }
}
