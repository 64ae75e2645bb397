//! Single parts of the random runs, for the tests that hunt a planted bug which only one part can
//! show.

use alloc::string::String;
use alloc::vec::Vec;

pub use otterkeeper_node::internal::InputKinds;

pub use super::exhaustion::Exhaustion;
use super::fault_phase::FaultPhase;
pub use super::fault_phase::{FaultPhaseKind, Lasting, Trouble};
use super::heal::heal;
pub use super::lifecycle::Episode;
use super::lifecycle::simulate_episode;
pub use super::load::Workload;
use super::{Failure, Gathered, exhaustion, load, mix_versions, priorities, refusals, slow_disks};
use crate::base::rng::Rng;
use crate::config::Flaw;
use crate::sim::world::host::AMPLE_SHARE;
use crate::sim::{HardPaths, Sim, SimSettings};

/// The part of a run to simulate. The seed still draws its details.
#[derive(Clone, Copy, Debug)]
pub enum Part {
    FaultPhase(FaultPhaseKind),
    Load(Workload),
    Lifecycle(Episode),
    Exhaustion(Exhaustion),
    Refusals,
    SlowDisks,
    Priorities,
}

/// Runs one part on a new cluster, with the code and the checks that the swarm uses for it.
#[must_use]
pub fn simulate_part(seed: u64, part: Part, flaw: Option<Flaw>) -> Option<Failure> {
    let unused = (&mut String::new(), &mut InputKinds::default());
    match part {
        Part::FaultPhase(kind) => simulate_fault_phase(seed, kind, flaw),
        Part::Load(workload) => load::run(seed, flaw, Some(workload), unused),
        Part::Lifecycle(episode) => simulate_episode(seed, episode, flaw).failure,
        Part::Exhaustion(kind) => exhaustion::run(seed, flaw, Some(kind), unused),
        Part::Refusals => refusals::run(seed, flaw, unused),
        Part::SlowDisks => slow_disks::run(seed, flaw, unused.0),
        Part::Priorities => priorities::run(seed, unused, &mut HardPaths::default()),
    }
}

fn simulate_fault_phase(seed: u64, kind: FaultPhaseKind, flaw: Option<Flaw>) -> Option<Failure> {
    let mut rng = Rng::stream(seed, 16);
    let mut settings = SimSettings::as_shipped(if rng.chance(500) { 3 } else { 5 });
    settings.planted = flaw;
    settings.slow_replies = true;
    settings.shares = Vec::from([AMPLE_SHARE]);
    settings.workload = Some(Default::default());
    let is_upgrade = kind == FaultPhaseKind::Upgrade;
    let level = settings.level - u32::from(is_upgrade);
    settings.level = level;
    let mut sim = Sim::launch(settings, seed);
    if is_upgrade {
        mix_versions(&mut sim, level, &mut rng);
    }
    let gathered = &mut Gathered::default();
    heal(&mut sim, gathered)
        .or_else(|| FaultPhase::run(&mut sim, gathered, rng, Some(kind), &mut String::new()))
}
