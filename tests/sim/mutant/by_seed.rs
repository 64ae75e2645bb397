//! Planted bugs in random runs. Any change of the core redraws those, so each bug that must be
//! caught here has to show in many seeds. A bug that needs a rare situation is hunted in only the
//! part of a run that makes that situation.
//!
//! `OTTERKEEPER_MUTANTS`, a list of names with commas, hunts only those bugs, in whole seeds too,
//! and `all` hunts every bug. `OTTERKEEPER_SAMPLE=40` prints how many of 40 seeds catch each.

use std::env;

use otterkeeper_core::base::time::Span;
use otterkeeper_core::config::Flaw;
use otterkeeper_core::scenario::FailingRun;
use otterkeeper_core::sim::Property;
use otterkeeper_core::sim::swarm::{Profile, SeedOptions};
use otterkeeper_sim::sim::swarm::internal::FaultPhaseKind::{
    Disaster, Fault, OldData, Upgrade, WorkerPool,
};
use otterkeeper_sim::sim::swarm::internal::{
    Episode, Exhaustion, FaultPhaseKind, Lasting, Part, Workload, simulate_part,
};

use crate::script;
use crate::swarm::{run_caught, setting};

/// Seeds after which a bug has survived. A bug should show in at least one seed of 20, so that no
/// redraw misses it.
const SEEDS: u64 = 500;

/// Bugs without a story, which the swarm must catch although it knows nothing about them.
const IN_ANY_RUN: &[Flaw] = &[
    Flaw::FrozenDiskLeads,
    Flaw::NoLogCheck,
    Flaw::ReplicaDiverges,
    Flaw::CommitsAlone,
    Flaw::PersistentWatchesLost,
    Flaw::ListsShownToAll,
    Flaw::EndsByAnotherClock,
    Flaw::CleansOnce,
    Flaw::LateWritesRun,
    Flaw::EarlierProcessAnswers,
];

/// How many of the bugs that have a story the swarm must catch too.
const LEAST_WITH_A_STORY: usize = 20;

/// Bugs with a story that the swarm finds seldom or never. Hunting them would only cost time.
const RARE: &[Flaw] = &[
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
    Flaw::StaleBelowSnapshot,
    Flaw::HintBeyondProbe,
    Flaw::OldTermIgnored,
    Flaw::VoteForgottenOnStepDown,
    Flaw::ForgetVote,
    Flaw::ReadBeforeOwnTerm,
    Flaw::ClientsOutliveInstall,
    Flaw::ReadUnconfirmed,
];

/// Each bug, where it shows, and the property that it must break.
type Hunts<T> = &'static [(Flaw, T, Property)];

#[rustfmt::skip] // One line a bug.
const IN_A_FAULT_PHASE: Hunts<FaultPhaseKind> = &[
    (Flaw::LeaderNeverForgotten, Fault(Lasting::HungAndCutOff), Property::StalledMemberLetsGo),
    (Flaw::ServesWithoutLease, Fault(Lasting::Mute), Property::OneHolder),
    (Flaw::SlowDiskForgiven, Fault(Lasting::SlowDisks), Property::SilentSessionEnds),
    (Flaw::StalledMemberServes, Fault(Lasting::HungDisk), Property::StalledMemberLetsGo),
    (Flaw::NoBackOff, Fault(Lasting::SlowDisksAndCrash), Property::MajorityCommits),
    (Flaw::ReplaysFromClientZxid, Fault(Lasting::Crash), Property::NoEventTwice),
    (Flaw::WrongClockLeads, Fault(Lasting::WrongClock), Property::WrongClockNeverLeads),
    (Flaw::ShortLogStarts, Fault(Lasting::ShortLog), Property::ShortLogStopsStart),
    (Flaw::ClientSuspendsLate, Fault(Lasting::Mute), Property::OneHolder),
    (Flaw::RaisesLevelUnasked, Upgrade, Property::FeatureLevelSupported),
    (Flaw::OldLevelKept, OldData, Property::FeatureLevelSupported),
    (Flaw::SessionsSurviveRestore, Disaster, Property::NoSessionOutlivesHistory),
    (Flaw::RestoreRepeatsZxids, Disaster, Property::NoSessionOutlivesHistory),
    (Flaw::ReplacesLiveMember, Disaster, Property::AutoJoinIsSafe),
    (Flaw::RemovalForgotten, Disaster, Property::AutoJoinIsSafe),
    (Flaw::WritesOutrunReplies, WorkerPool, Property::OneHolder),
];

#[rustfmt::skip] // One line a bug.
const UNDER_LOAD: Hunts<Workload> = &[
    (Flaw::ParentCopiedPerChild, Workload::WideParent, Property::LoadHarmsNoOne),
    (Flaw::CleanUpUnbounded, Workload::CleanUp, Property::MemoryWithinLimits),
    (Flaw::NoWriteWindow, Workload::LargeWrites, Property::LoadHarmsNoOne),
    (Flaw::SnapshotPartPerRoundTrip, Workload::CatchUp, Property::FollowerCatchesUp),
    (Flaw::RepliesNotCounted, Workload::Cache, Property::MemoryWithinLimits),
    (Flaw::BusyReaderExpires, Workload::Watchers, Property::LoadHarmsNoOne),
    (Flaw::NoTurns, Workload::Herd, Property::LoadHarmsNoOne),
    (Flaw::SentBytesKept, Workload::Watchers, Property::MemoryWithinLimits),
    (Flaw::WaitingClientExpires, Workload::Pipelines, Property::LoadHarmsNoOne),
    (Flaw::ClosesReadersOnFullLink, Workload::SlowLink, Property::LoadHarmsNoOne),
    (Flaw::HeldRepliesNotCounted, Workload::Rereaders, Property::MemoryWithinLimits),
];

#[rustfmt::skip] // One line a bug.
const IN_EXHAUSTION: Hunts<Exhaustion> = &[
    (Flaw::SmallSnapshotCrawls, Exhaustion::SlowSnapshot, Property::LoadHarmsNoOne),
    (Flaw::UnfitSuccessorChosen, Exhaustion::FullDisks, Property::MajorityCommits),
    (Flaw::SmallVoterAdmitted, Exhaustion::SmallVoter, Property::MajorityCommits),
];

const AMID_REFUSALS: Hunts<()> = &[
    (Flaw::ThrottlingEndsRecipe, (), Property::Ephemerals),
    (Flaw::VerdictByName, (), Property::NoLostWrite),
];

#[rustfmt::skip] // One line a bug.
const IN_A_LIFECYCLE: Hunts<Episode> = &[
    (Flaw::MirrorSkipsCopy, Episode::Mirror, Property::MirrorHasData),
    (Flaw::OpenConnectionsIgnored, Episode::Mirror, Property::OneHistory),
    (Flaw::TakesOverAlone, Episode::Mirror, Property::AdviceWorks),
    (Flaw::CopyNotResumed, Episode::Mirror, Property::AdviceWorks),
    (Flaw::FoundsAtOnce, Episode::LostFounder(Span::from_ms(700)), Property::OneHistory),
    (Flaw::NeverYields, Episode::LostFounder(Span::from_ms(6_000)), Property::OneHistory),
    (Flaw::YieldsAtAnyAge, Episode::RetiredMachines, Property::MajorityCommits),
    (Flaw::SlowDiskNeverVotes, Episode::SlowDisk, Property::WantedServerJoins),
    (Flaw::ChangeHasDeadline, Episode::LongCopy, Property::WantedServerJoins),
    (Flaw::RemovalDeferred, Episode::OverlappingChanges, Property::MajorityCommits),
    (Flaw::PromisesAssumedEqual, Episode::LeaderCutOff, Property::NoStaleReads),
    (Flaw::ReplacementTakenForOldCopy, Episode::ReplacementBesideLaggard, Property::NoHalt),
    (Flaw::OldCopyAdmitted, Episode::OldImage, Property::ShortLogStopsStart),
    (Flaw::SoleVoterNotMarked, Episode::SoleVotersImage, Property::ShortLogStopsStart),
    (Flaw::StrangerAdmitted, Episode::Stranger, Property::Permissions),
    (Flaw::WeakerServerAdded, Episode::WeakerServer, Property::Permissions),
    (Flaw::SupersededServes, Episode::Superseded, Property::OneHistory),
    (Flaw::RestoreServesAtOnce, Episode::Disaster, Property::OneHolder),
    (Flaw::ClusterForgotten, Episode::Disaster, Property::OneHistory),
    (Flaw::WritesWithoutDirectory, Episode::LostDirectory, Property::NoLostWrite),
    (Flaw::CorruptMemoryServes, Episode::CorruptMemory, Property::StateMachineSafety),
    // Fault phases find these too. Here they prove that a lifecycle run exercises the same checks.
    (Flaw::ServesWithoutLease, Episode::Laggards, Property::OneHolder),
    (Flaw::SessionsSurviveRestore, Episode::Disaster, Property::NoSessionOutlivesHistory),
    (Flaw::ReplaysFromClientZxid, Episode::LeaderCutOff, Property::NoEventTwice),
    (Flaw::WrongClockLeads, Episode::WrongClock, Property::WrongClockNeverLeads),
];

/// Whether a test of this module fails if the bug survives.
pub(super) fn must_catch(bug: Flaw) -> bool {
    fn has<T>(hunts: Hunts<T>, bug: Flaw) -> bool {
        hunts.iter().any(|(listed, ..)| *listed == bug)
    }
    IN_ANY_RUN.contains(&bug)
        || has(IN_A_FAULT_PHASE, bug)
        || has(UNDER_LOAD, bug)
        || has(IN_EXHAUSTION, bug)
        || has(AMID_REFUSALS, bug)
        || has(IN_A_LIFECYCLE, bug)
}

/// Whether `OTTERKEEPER_MUTANTS` asks for this bug, if it is set.
fn is_asked_for(bug: Flaw) -> Option<bool> {
    let asked = env::var("OTTERKEEPER_MUTANTS").ok()?;
    Some(asked == "all" || asked.split(',').any(|name| Flaw::named(name) == Some(bug)))
}

/// The first seed for which `catch` says how the bug showed.
fn hunt(bug: Flaw, catch: impl Fn(u64) -> Option<String>) -> Option<u64> {
    let sample = setting("OTTERKEEPER_SAMPLE");
    let mut catches = (1..=sample.unwrap_or(SEEDS)).filter_map(|seed| Some((seed, catch(seed)?)));
    let (seed, how) = catches.next()?;
    println!("{bug:?} in seed {seed}: {how}");
    if let Some(sample) = sample {
        println!("{bug:?} in {} of {sample} seeds", 1 + catches.count());
    }
    Some(seed)
}

/// How a whole seed fails with the bug.
fn catch_in_swarm(seed: u64, bug: Flaw) -> Option<String> {
    let options = SeedOptions {
        planted: Some(bug),
        ..SeedOptions::default()
    };
    match run_caught(seed, &options) {
        Ok(run) => run
            .failure
            .map(|failure| format!("{}: {}", failure.name, failure.text)),
        Err(panic) => Some(format!("panic: {panic}")),
    }
}

fn assert_caught<T: Copy>(hunts: Hunts<T>, part: fn(T) -> Part) {
    let mut survivors = Vec::new();
    for &(bug, place, property) in hunts {
        if is_asked_for(bug) == Some(false) {
            continue;
        }
        let catch = |seed| {
            let failure = simulate_part(seed, part(place), Some(bug))?;
            (failure.name == property.name()).then(|| format!("{}: {}", failure.name, failure.text))
        };
        match hunt(bug, catch) {
            Some(seed) => assert_eq!(
                simulate_part(seed, part(place), None),
                None,
                "seed {seed} fails without {bug:?}"
            ),
            None => survivors.push(bug),
        }
    }
    assert_eq!(survivors, [], "these bugs survived");
}

#[test]
fn fault_phases_catch_their_bugs() {
    assert_caught(IN_A_FAULT_PHASE, Part::FaultPhase);
}

#[test]
fn loads_catch_their_bugs() {
    assert_caught(UNDER_LOAD, Part::Load);
}

#[test]
fn exhaustion_catches_its_bugs() {
    assert_caught(IN_EXHAUSTION, Part::Exhaustion);
}

#[test]
fn refusals_catch_their_bugs() {
    assert_caught(AMID_REFUSALS, |()| Part::Refusals);
}

#[test]
fn lifecycles_catch_their_bugs() {
    assert_caught(IN_A_LIFECYCLE, Part::Lifecycle);
}

#[test]
fn the_swarm_catches_the_bugs_without_a_story() {
    let mut bugs = IN_ANY_RUN.to_vec();
    bugs.retain(|bug| is_asked_for(*bug) != Some(false));
    bugs.retain(|bug| hunt(*bug, |seed| catch_in_swarm(seed, *bug)).is_none());
    assert_eq!(bugs, [], "these bugs survived");
}

#[test]
fn the_swarm_catches_many_bugs_that_have_a_story() {
    let mut left = Flaw::ALL.to_vec();
    left.retain(|bug| !Flaw::RETIRED.contains(bug));
    left.retain(|bug| is_asked_for(*bug).unwrap_or(!must_catch(*bug) && !RARE.contains(bug)));
    if env::var_os("OTTERKEEPER_MUTANTS").is_some() {
        left.retain(|bug| hunt(*bug, |seed| catch_in_swarm(seed, *bug)).is_none());
        println!("no whole seed catches these bugs: {left:?}");
        return;
    }
    // Try every bug on a seed before moving to the next seed, so that the hardest bugs cost no
    // time.
    let mut caught = 0;
    for seed in 1..=SEEDS {
        for bug in left.clone() {
            let Some(how) = catch_in_swarm(seed, bug) else {
                continue;
            };
            println!("{bug:?} in seed {seed}: {how}");
            left.retain(|other| *other != bug);
            caught += 1;
            if caught == LEAST_WITH_A_STORY {
                return;
            }
        }
    }
    panic!("the swarm caught only {caught}, and missed {left:?}");
}

/// A failing seed becomes a short script that fails in the same way, and only with the bug.
#[test]
fn a_failing_seed_shrinks_to_a_script() {
    for (bug, most) in [(Flaw::NoLogCheck, 8), (Flaw::LeaderCountsBeforeSync, 12)] {
        let options = SeedOptions {
            planted: Some(bug),
            profile: Profile::Storm,
            ..SeedOptions::default()
        };
        // A run in which the bug trips an assertion has no violation to shrink.
        let mut seeds = (1..=SEEDS).filter(|seed| run_caught(*seed, &options).is_ok());
        let case = seeds.find_map(|seed| FailingRun::of_seed(seed, &options));
        let case = case.expect("the swarm finds this bug");
        let (name, before) = (case.failure.name, case.interventions.len());
        let small = case.shrink(FailingRun::RUNS, |_, _| {});
        let script = small.script();
        println!("{bug:?}: from {before} interventions\n{script}");
        assert!(
            small.interventions.len() <= most,
            "{} are left",
            small.interventions.len()
        );
        let messages = script::complaints(&script, Some(bug));
        assert!(
            messages.iter().any(|complaint| complaint.starts_with(name)),
            "{messages:?}"
        );
        let sound = script::complaints(&script, None);
        assert!(sound.is_empty(), "{sound:?}");
    }
}
