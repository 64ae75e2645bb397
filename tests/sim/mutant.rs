//! A checker is trusted once it has caught a bug. Each known bug is planted in every member of simulated
//! clusters, and a named invariant, the clients' oracle or the demand for recovery must notice it.

use core::fmt::Debug;
use core::sync::atomic::{AtomicUsize, Ordering};
use std::sync::Mutex;
use std::time::Instant;
use std::{env, thread};

use otterkeeper_core::base::time::Span;
use otterkeeper_core::config::Flaw;
use otterkeeper_core::scenario::FailingRun;
use otterkeeper_core::sim::Property;
use otterkeeper_core::sim::swarm::{Profile, SeedOptions, simulate_life, simulate_seed};

use super::script::{self, By};
use super::swarm::run_caught;

/// Seeds after which a bug counts as missed by the swarm. The seeds are the same for all bugs, and
/// each seed draws its faults without knowledge of the bug.
const SEEDS: u64 = 500;

/// Bugs that the swarm finds never, or after hundreds of seeds: the suite relies on their stories.
/// `OTTERKEEPER_MUTANTS=all`, or a list of names with commas, hunts them with the swarm too.
const BY_STORY: &[Flaw] = &[
    Flaw::WithheldAckSurvivesTruncation,
    Flaw::CommitOldTerm,
    Flaw::AckOfOldTermCounts,
    Flaw::RepeatNotAcked,
    Flaw::BackOffByOne,
    Flaw::NoPreVote,
    Flaw::NoQuorumCheck,
    Flaw::RecoveringHearsNobody,
    Flaw::NoLoyalty,
    Flaw::TransferUnready,
    Flaw::EqualTimeouts,
    Flaw::AskedTwiceRefused,
    Flaw::LeaversNotTold,
    Flaw::LearnersDoNotVote,
    Flaw::KeepTailOnConflict,
    Flaw::DropTailOnMatch,
    Flaw::LateAnswersConfirm,
    Flaw::WindowNotAsked,
    Flaw::HeartbeatsWaitForData,
    Flaw::LeaseFromReceipt,
    Flaw::LostLogUnnoticed,
];

/// The first seed that caught each of the rarest bugs and flaws. It is tried before the others, so
/// an outdated entry only costs time. These tests print the current seeds.
const CAUGHT_BY: &[(&str, u64)] = &[
    ("FoundsAtOnce", 469),
    ("StaleBelowSnapshot", 467),
    ("HintBeyondProbe", 451),
    ("OldTermIgnored", 341),
    ("VoteForgottenOnStepDown", 315),
    ("ForgetVote", 153),
    ("ReadBeforeOwnTerm", 107),
    ("ServesWithoutLease", 93), // In a whole life.
    ("ClientsOutliveInstall", 87),
    ("WrongClockLeads", 82),
    ("NeverYields", 68),
    ("ClientSuspendsLate", 64),
    ("RaisesLevelUnasked", 61),
    ("ChangeHasDeadline", 58),
    ("ServesWithoutLease", 51),
    ("CleanUpUnbounded", 48),
    ("NoWriteWindow", 43),
    ("ParentCopiedPerChild", 41),
    ("RemovalDeferred", 40),
    ("ShortLogStarts", 37),
    ("SnapshotPartPerRoundTrip", 37),
    ("MirrorSkipsCopy", 36),
    ("RepliesNotCounted", 35),
    ("TakesOverAlone", 32),
    ("CopyNotResumed", 30),
    ("ReadUnconfirmed", 30),
    ("PromisesAssumedEqual", 27),
];

/// The fewest bugs that must be caught in all, and by the swarm alone.
const LEAST: (usize, usize) = (25, 20);

/// What noticed a bug, and when.
struct Catch {
    by: String,
    seeds: u64,
    events: u64,
    how: String,
}

/// Everything that noticed a bug.
struct Hunt {
    told: Vec<(By, Catch)>,
    swarm: Option<Catch>,
}

#[test]
fn every_planted_bug_is_caught() {
    let begun = Instant::now();
    let (mut survivors, mut by_swarm, mut by_expectation) = (Vec::new(), 0, 0);
    println!(
        "{:<32} {:<22} {:>6} {:>9}  how",
        "bug", "caught by", "seeds", "events"
    );
    for (bug, hunt) in hunt_all() {
        let name = format!("{bug:?}");
        for catch in hunt.told.iter().map(|(_, catch)| catch).chain(&hunt.swarm) {
            let Catch {
                by,
                seeds,
                events,
                how,
            } = catch;
            println!("{name:<32} {by:<22} {seeds:>6} {events:>9}  {how}");
        }
        if hunt.swarm.is_some() {
            by_swarm += 1;
        } else if hunt.told.is_empty() {
            survivors.push(name);
        } else if hunt.told.iter().all(|(by, _)| *by == By::Expect) {
            by_expectation += 1;
        }
    }
    println!(
        "* {} planted bugs: {by_swarm} caught by the swarm, {by_expectation} only by what a story expects; in {:.1} s",
        hunted().count(),
        begun.elapsed().as_secs_f64()
    );
    assert!(survivors.is_empty(), "survived: {}", survivors.join(", "));
    if env::var("OTTERKEEPER_MUTANTS").is_ok_and(|asked| asked != "all") {
        return;
    }
    assert!(LEAST.0 <= hunted().count(), "{} bugs", hunted().count());
    assert!(LEAST.1 <= by_swarm, "the swarm caught {by_swarm}");
}

/// Hunts all bugs, one on each core at a time. A hunt ends with its first catch.
fn hunt_all() -> Vec<(Flaw, Hunt)> {
    let asked = env::var("OTTERKEEPER_MUTANTS").ok();
    let named = |bug: &&Flaw| {
        let name = format!("{bug:?}");
        asked
            .as_ref()
            .is_none_or(|asked| asked == "all" || asked.split(',').any(|asked| asked == name))
    };
    let bugs: Vec<Flaw> = hunted().filter(named).copied().collect();
    let next = AtomicUsize::new(0);
    let hunts = Mutex::new(Vec::new());
    let cores = thread::available_parallelism().map_or(2, usize::from);
    thread::scope(|scope| {
        for _ in 0..cores {
            scope.spawn(|| {
                while let Some(bug) = bugs.get(next.fetch_add(1, Ordering::Relaxed)) {
                    let swarm = asked.is_some() || !BY_STORY.contains(bug);
                    let hunt = Hunt {
                        told: by_story(*bug),
                        swarm: if swarm { by_seed(*bug) } else { None },
                    };
                    hunts
                        .lock()
                        .expect("no thread panics while it holds this")
                        .push((*bug, hunt));
                }
            });
        }
    });
    let mut hunts = hunts.into_inner().expect("all threads have ended");
    hunts.sort_by_key(|(bug, _)| *bug);
    hunts
}

/// The stories that fail with the bug.
fn by_story(bug: Flaw) -> Vec<(By, Catch)> {
    let stories = script::caught_by_stories(bug).into_iter();
    stories
        .filter_map(|(story, failure)| {
            let failure = failure?;
            let catch = Catch {
                by: failure.by.name().into(),
                seeds: 0,
                events: failure.event,
                how: format!("scripts/{story}.txt: {}", failure.text),
            };
            Some((failure.by, catch))
        })
        .collect()
}

/// All seeds, beginning with the one that caught this bug or flaw before.
fn seeds_for(planted: impl Debug) -> impl Iterator<Item = u64> {
    let name = format!("{planted:?}");
    let mut seeds = Vec::from_iter(1..=SEEDS);
    seeds.sort_by_key(|seed| !CAUGHT_BY.contains(&(&name, *seed)));
    seeds.into_iter()
}

/// A seed that fails with the bug.
fn by_seed(bug: Flaw) -> Option<Catch> {
    let mut options = SeedOptions::default();
    options.planted = Some(bug);
    let mut events = 0;
    let (seeds, by, text) = seeds_for(bug).find_map(|seed| match run_caught(seed, &options) {
        Ok(run) => {
            events += run.events;
            run.failure
                .map(|failure| (seed, failure.name, failure.text))
        }
        Err(panic) => Some((seed, "panic", panic)),
    })?;
    Some(Catch {
        by: by.into(),
        seeds,
        events,
        how: text,
    })
}

/// The flaws that must break one particular property. `hunt_all` takes all others.
const EXPECTED: &[(Flaw, Property)] = &[
    (Flaw::LeaderNeverForgotten, Property::StalledMemberLetsGo),
    (Flaw::ServesWithoutLease, Property::OneHolder),
    (Flaw::SlowDiskForgiven, Property::SilentSessionEnds),
    (Flaw::StalledMemberServes, Property::StalledMemberLetsGo),
    (Flaw::NoBackOff, Property::MajorityCommits),
    (
        Flaw::SessionsSurviveRestore,
        Property::NoSessionOutlivesHistory,
    ),
    (
        Flaw::RestoreRepeatsZxids,
        Property::NoSessionOutlivesHistory,
    ),
    (Flaw::ReplaysFromClientZxid, Property::NoEventTwice),
    (Flaw::WrongClockLeads, Property::WrongClockNeverLeads),
    (Flaw::RaisesLevelUnasked, Property::FeatureLevelSupported),
    (Flaw::ShortLogStarts, Property::ShortLogStopsStart),
    (Flaw::ClientSuspendsLate, Property::OneHolder),
    (Flaw::ParentCopiedPerChild, Property::LoadHarmsNoOne),
    (Flaw::CleanUpUnbounded, Property::MemoryWithinLimits),
    (Flaw::NoWriteWindow, Property::LoadHarmsNoOne),
    (Flaw::SnapshotPartPerRoundTrip, Property::FollowerCatchesUp),
    (Flaw::RepliesNotCounted, Property::MemoryWithinLimits),
    (Flaw::BusyReaderExpires, Property::LoadHarmsNoOne),
    (Flaw::NoTurns, Property::LoadHarmsNoOne),
    (Flaw::SentBytesKept, Property::MemoryWithinLimits),
    (Flaw::ReplacesLiveMember, Property::AutoJoinIsSafe),
    (Flaw::RemovalForgotten, Property::AutoJoinIsSafe),
    (Flaw::WritesOutrunReplies, Property::OneHolder),
];

/// The flaws that a whole life must show, and the property that each must break.
const IN_A_LIFE: &[(Flaw, Property)] = &[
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
    (Flaw::RemovalDeferred, Property::MajorityCommits),
    (Flaw::YieldsAtAnyAge, Property::MajorityCommits),
    (Flaw::ReplacementTakenForOldCopy, Property::NoHalt),
    (Flaw::OldCopyAdmitted, Property::ShortLogStopsStart),
    // Ordeals find these too. Here they prove that a life exercises the same checks.
    (Flaw::ServesWithoutLease, Property::OneHolder),
    (
        Flaw::SessionsSurviveRestore,
        Property::NoSessionOutlivesHistory,
    ),
    (Flaw::ReplaysFromClientZxid, Property::NoEventTwice),
    (Flaw::WrongClockLeads, Property::WrongClockNeverLeads),
];

fn hunted() -> impl Iterator<Item = &'static Flaw> {
    let is_expected = |flaw| {
        EXPECTED
            .iter()
            .chain(IN_A_LIFE)
            .any(|(listed, _)| *listed == flaw)
    };
    Flaw::ALL.iter().filter(move |flaw| !is_expected(**flaw))
}

/// Each flaw is found by the swarm, and by the guarantee that it breaks.
#[test]
fn every_planted_flaw_is_caught() {
    for &(flaw, guarantee) in EXPECTED {
        let mut options = SeedOptions::default();
        // Load comes last in a seed, on a cluster of its own, so the phase before it can be empty.
        if (Flaw::ParentCopiedPerChild..=Flaw::SentBytesKept).contains(&flaw) {
            (options.events, options.time) = (0, Span(0));
        }
        options.planted = Some(flaw);
        let run = |seed| Some((seed, simulate_seed(seed, &options).failure?));
        let catch = seeds_for(flaw)
            .filter_map(run)
            .find(|(_, failure)| failure.name == guarantee.name());
        let (seed, failure) = catch.unwrap_or_else(|| panic!("{flaw:?} survived"));
        println!(
            "{flaw:?}: {} in seed {seed}: {}",
            failure.name, failure.text
        );
    }
}

#[test]
fn every_flaw_of_a_whole_life_is_caught() {
    for &(flaw, property) in IN_A_LIFE {
        let mut failures = seeds_for(flaw)
            .filter_map(|seed| Some((seed, simulate_life(seed, Some(flaw)).failure?)));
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

/// A failing seed becomes a short script that fails in the same way, and only with the bug.
#[test]
fn a_failing_seed_shrinks_to_a_script() {
    for (bug, most) in [(Flaw::NoLogCheck, 8), (Flaw::LeaderCountsBeforeSync, 12)] {
        let mut options = SeedOptions::default();
        options.planted = Some(bug);
        options.profile = Profile::Storm;
        let case = (1..=SEEDS).find_map(|seed| FailingRun::of_seed(seed, &options));
        let case = case.expect("the swarm finds this bug");
        let (name, before) = (case.failure.name, case.deeds.len());
        let small = case.shrink(FailingRun::RUNS, |_, _| {});
        let script = small.script();
        println!("{bug:?}: from {before} interventions\n{script}");
        assert!(small.deeds.len() <= most, "{} are left", small.deeds.len());
        let told = script::complaints(&script, Some(bug));
        assert!(
            told.iter().any(|complaint| complaint.starts_with(name)),
            "{told:?}"
        );
        let sound = script::complaints(&script, None);
        assert!(sound.is_empty(), "{sound:?}");
    }
}
