//! Whole lives of clusters, from empty disks on. `OTTERKEEPER_SEED=7` runs one and prints its log.

use std::collections::BTreeSet;

use otterkeeper_core::config::Flaw;
use otterkeeper_core::sim::Property;
use otterkeeper_core::sim::swarm::simulate_life;

use super::swarm::setting;

/// The flaws that only a whole life shows, and the property that each must break.
pub(super) const FLAWS: [(Flaw, Property); 11] = [
    (Flaw::MirrorSkipsCopy, Property::MirrorHasData),
    (Flaw::OpenConnectionsIgnored, Property::OneHistory),
    (Flaw::FoundsAtOnce, Property::OneHistory),
    (Flaw::NeverYields, Property::OneHistory),
    (Flaw::SlowDiskNeverVotes, Property::WantedServerJoins),
    (Flaw::ChangeHasDeadline, Property::WantedServerJoins),
    (Flaw::PromisesAssumedEqual, Property::NoStaleReads),
    (
        Flaw::FoundingLevelForgotten,
        Property::FeatureLevelSupported,
    ),
    (Flaw::LearnerBlocksChange, Property::WantedServerJoins),
    (Flaw::TakesOverAlone, Property::AdviceWorks),
    (Flaw::CopyNotResumed, Property::AdviceWorks),
];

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
        states.extend(life.states);
        failures.extend(
            life.failure
                .map(|it| format!("seed {seed}{}: {}: {}", life.plan, it.name, it.text)),
        );
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    assert!(
        only.is_some() || states.len() == 12,
        "reached only {states:?}"
    );
}

#[test]
fn every_planted_flaw_is_caught() {
    for (flaw, property) in FLAWS {
        let mut failures =
            (1..=300).filter_map(|seed| Some((seed, simulate_life(seed, Some(flaw)).failure?)));
        let caught = failures.find(|(_, failure)| failure.name == property.name());
        let (seed, failure) = caught.unwrap_or_else(|| panic!("{flaw:?} survived"));
        assert_eq!(
            simulate_life(seed, None).failure,
            None,
            "seed {seed} fails without {flaw:?}"
        );
        println!(
            "{flaw:?}: {} in seed {seed}: {}",
            failure.name, failure.text
        );
    }
}

#[test]
fn seeds_that_found_faults_pass() {
    // 333: a swapped server imported its files again. 2696: a distant learner never caught up.
    for seed in [333, 2696] {
        assert_eq!(simulate_life(seed, None).failure, None, "seed {seed}");
    }
}

#[test]
fn a_seed_gives_the_same_life() {
    assert_eq!(simulate_life(1, None), simulate_life(1, None));
}
