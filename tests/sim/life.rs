//! Whole lives of clusters, from empty disks on. `OTTERKEEPER_SEED=7` runs one and prints its log.

use std::collections::BTreeSet;

use otterkeeper_core::sim::swarm::simulate_life;

use super::swarm::setting;

#[test]
fn every_life_keeps_one_history() {
    let only = setting("OTTERKEEPER_SEED");
    let seeds = only.map_or(1..=setting("OTTERKEEPER_LIVES").unwrap_or(200), |seed| {
        seed..=seed
    });
    let (mut states, mut failures) = (BTreeSet::new(), Vec::new());
    for seed in seeds {
        let life = simulate_life(seed, None);
        if only.is_some() {
            println!("{}", life.log.join("\n"));
        }
        assert!(
            life.failure.is_some() || life.calls > 0,
            "seed {seed} has no clients"
        );
        states.extend(life.states);
        failures.extend(
            life.failure
                .map(|it| format!("seed {seed}{}: {}: {}", life.plan, it.name, it.text)),
        );
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    assert!(
        only.is_some() || states.len() == 13,
        "reached only {states:?}"
    );
}

#[test]
fn seeds_that_found_faults_pass() {
    // 333: a swapped server imported its files again. 2696: a distant learner never caught up.
    // The last two: a slow member chased snapshots that it no longer needed.
    for seed in [333, 2696, 597_373_876_003_889, 597_373_876_005_825] {
        assert_eq!(simulate_life(seed, None).failure, None, "seed {seed}");
    }
}

#[test]
fn a_seed_gives_the_same_life() {
    assert_eq!(simulate_life(1, None), simulate_life(1, None));
}
