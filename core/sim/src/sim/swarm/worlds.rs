//! The worlds with which a seed may continue after its main run. Each starts a cluster or a model
//! of its own, and has its own checks. A new fault belongs in one of these, not in a new world.

use alloc::format;

use super::lifecycle::{Episode, simulate_episode, simulate_lifecycle};
use super::phase::SeedRun;
use super::{Failure, api, arrivals, exhaustion, load, priorities, refusals, slow_disks};
use crate::base::rng::Rng;
use crate::base::time::Span;
use crate::config::Flaw;

pub(super) struct World {
    pub(super) run: fn(&mut SeedRun) -> Option<Failure>,
    /// How many of a thousand seeds run it.
    per_mille: u32,
    /// The random stream that decides this. Each world has its own, so that they are independent.
    stream: u64,
    /// Whether only this world can show a planted bug. Seeds with any other bug skip it.
    shows: fn(Flaw) -> bool,
}

#[rustfmt::skip] // One line a world.
const WORLDS: [World; 8] = [
    World { run: |run| load::run(run, None), per_mille: 250, stream: 17, shows: needs_load },
    World { run: |run| exhaustion::run(run, None), per_mille: 150, stream: 23, shows: needs_exhaustion },
    World { run: refusals::run, per_mille: 250, stream: 98, shows: needs_refusals },
    World { run: api::run, per_mille: 300, stream: 107, shows: |flaw| flaw == Flaw::LateWritesRun },
    World { run: run_lifecycle, per_mille: 250, stream: 19, shows: needs_lifecycle },
    World { run: arrivals::run, per_mille: 100, stream: 42, shows: |_| false },
    World { run: slow_disks::run, per_mille: 120, stream: 60, shows: |_| false },
    World { run: priorities::run, per_mille: 40, stream: 63, shows: |_| false },
];

/// The worlds of a seed, in the order in which they run.
pub(super) fn drawn(seed: u64, planted: Option<Flaw>) -> impl Iterator<Item = World> {
    WORLDS.into_iter().filter(move |world| {
        planted.is_none_or(world.shows) && Rng::stream(seed, world.stream).chance(world.per_mille)
    })
}

fn run_lifecycle(run: &mut SeedRun) -> Option<Failure> {
    // In a whole life, only a rare sequence of events makes a cluster yield to an older one.
    let lifecycle = if Rng::stream(run.seed, 24).chance(100) {
        let episode = Episode::LostFounder(Span::from_ms(6_000));
        simulate_episode(run.seed, episode, run.planted)
    } else {
        simulate_lifecycle(run.seed, run.planted)
    };
    run.plan += &format!(", then a new cluster{}", lifecycle.plan);
    run.sent.add(lifecycle.sent);
    lifecycle.failure
}

/// Whether a flaw shows only in a whole life.
fn needs_lifecycle(flaw: Flaw) -> bool {
    (Flaw::MirrorSkipsCopy..=Flaw::OldCopyAdmitted).contains(&flaw)
        || (Flaw::StrangerAdmitted..=Flaw::CorruptMemoryServes).contains(&flaw)
        || flaw == Flaw::SoleVoterNotMarked
}

/// Whether a flaw shows only when memory or disk space is scarce.
fn needs_exhaustion(flaw: Flaw) -> bool {
    (Flaw::SmallSnapshotCrawls..=Flaw::SmallVoterAdmitted).contains(&flaw)
}

/// Whether a flaw shows only when servers or an operator get in the way of recipes.
const fn needs_refusals(flaw: Flaw) -> bool {
    matches!(flaw, Flaw::ThrottlingEndsRecipe | Flaw::VerdictByName)
}

/// Whether a flaw shows only when a cluster is overloaded.
fn needs_load(flaw: Flaw) -> bool {
    (Flaw::ParentCopiedPerChild..=Flaw::SentBytesKept).contains(&flaw)
        || matches!(
            flaw,
            Flaw::WaitingClientExpires
                | Flaw::ClosesReadersOnFullLink
                | Flaw::HeldRepliesNotCounted
        )
}
