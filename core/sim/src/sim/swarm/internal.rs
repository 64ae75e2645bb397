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
use super::phase::SeedRun;
use super::plan::OLD_DATA;
use super::{Failure, Gathered, exhaustion, load, mix_versions, priorities, refusals, slow_disks};
use crate::base::id::{Index, NodeId};
use crate::base::rng::Rng;
use crate::config::{FEATURE_LEVEL, Flaw, OLDEST_LEVEL};
use crate::sim::world::host::AMPLE_SHARE;
use crate::sim::{Sim, SimSettings};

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
    let run = &mut SeedRun::new(seed, flaw);
    match part {
        Part::FaultPhase(kind) => simulate_fault_phase(seed, kind, flaw),
        Part::Load(workload) => load::run(run, Some(workload)),
        Part::Lifecycle(episode) => simulate_episode(seed, episode, flaw).failure,
        Part::Exhaustion(kind) => exhaustion::run(run, Some(kind)),
        Part::Refusals => refusals::run(run),
        Part::SlowDisks => slow_disks::run(run),
        Part::Priorities => priorities::run(run),
    }
}

fn simulate_fault_phase(seed: u64, kind: FaultPhaseKind, flaw: Option<Flaw>) -> Option<Failure> {
    let mut rng = Rng::stream(seed, 16);
    let mut settings = SimSettings::as_shipped(if rng.chance(500) { 3 } else { 5 });
    settings.planted = flaw;
    settings.shares = Vec::from([AMPLE_SHARE]);
    settings.workload = Some(Default::default());
    let mut sim = match kind {
        FaultPhaseKind::OldData => {
            let level = rng.between(1, u64::from(OLDEST_LEVEL - 1)) as u32;
            launch_on_old_data(settings, level, seed)
        }
        FaultPhaseKind::Upgrade => {
            // The previous release may support the newest level. With this bug, members emulate a
            // release that has just added that level.
            settings.planted = Some(Flaw::OldLevelKept);
            let mut sim = launch_on_old_data(settings, FEATURE_LEVEL - 1, seed);
            if let Some(flaw) = flaw {
                sim.plant(flaw);
            }
            sim.install_version(NodeId(1), FEATURE_LEVEL - 1);
            mix_versions(&mut sim, FEATURE_LEVEL - 1, &mut rng);
            sim
        }
        _ => Sim::launch(settings, seed),
    };
    let gathered = &mut Gathered::default();
    heal(&mut sim, gathered)
        .or_else(|| FaultPhase::run(&mut sim, gathered, rng, Some(kind), &mut String::new()))
}

fn launch_on_old_data(mut settings: SimSettings, level: u32, seed: u64) -> Sim {
    (settings.level, settings.begins_after) = (level, Index(OLD_DATA));
    Sim::launch(settings, seed)
}
