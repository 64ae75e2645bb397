//! Whole lifecycles of clusters, starting with empty disks. `OTTERKEEPER_SEED=7` runs one and
//! prints its log.

use std::collections::BTreeSet;

use otterkeeper_core::sim::swarm::simulate_lifecycle;

use super::swarm::setting;

/// How many lifecycles run by default. From this many on, each of [`EPISODES`] must have come up.
const LIFECYCLES: u64 = 200;

/// The hunts for planted bugs go straight to these episodes, so random lifecycles must draw them
/// too.
const EPISODES: &[&str] = &[
    "mirrored",
    "nobody gets through",
    "a slow disk",
    "a long copy",
    "a distant learner",
    "a leader cut off",
    "overlapping changes",
    "retired machines",
    "a replacement beside a laggard",
    "an old image",
    "restored",
    "a wrong clock",
    "a lost directory",
    "corrupt memory",
    "superseded members",
    "no volumes",
    "a stranger",
    "a weaker server",
];

#[test]
fn every_lifecycle_keeps_one_history() {
    let only = setting("OTTERKEEPER_SEED");
    let lives = setting("OTTERKEEPER_LIVES").unwrap_or(LIFECYCLES);
    let seeds = only.map_or(1..=lives, |seed| seed..=seed);
    let (mut states, mut failures) = (BTreeSet::new(), Vec::new());
    let mut missing = EPISODES.to_vec();
    for seed in seeds {
        let outcome = simulate_lifecycle(seed, None);
        if only.is_some() {
            println!("{}", outcome.log.join("\n"));
        }
        assert!(
            outcome.failure.is_some() || outcome.calls > 0,
            "seed {seed} has no clients"
        );
        missing.retain(|episode| !outcome.plan.contains(episode));
        states.extend(outcome.states);
        failures.extend(outcome.failure.map(|failure| {
            format!(
                "seed {seed}{}: {}: {}",
                outcome.plan, failure.name, failure.text
            )
        }));
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    assert!(
        only.is_some() || states.len() == 13,
        "reached only {states:?}"
    );
    assert!(
        only.is_some() || lives < LIFECYCLES || missing.is_empty(),
        "no life had {missing:?}"
    );
}

#[test]
fn a_seed_gives_the_same_lifecycle() {
    assert_eq!(simulate_lifecycle(1, None), simulate_lifecycle(1, None));
}
