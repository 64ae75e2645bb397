//! Runs one seed from beginning to end. The seed draws a cluster and its faults (`plan`), and the
//! safety phase runs them under load, with some well-timed ones (`targeted_faults`). Then
//! everything is healed, and the cluster must work again (`heal`). Half of the seeds end with a
//! `fault_phase`, such as a fault that is never repaired. Most then continue with other `worlds`.
//! `reached` counts the situations that came up.

#[cfg(any(feature = "swarm", test))]
mod api;
#[cfg(any(feature = "swarm", test))]
mod arrivals;
#[cfg(any(feature = "swarm", test))]
mod exhaustion;
#[cfg(any(feature = "swarm", test))]
mod fault_phase;
#[cfg(test)]
mod fault_tables;
mod heal;
#[cfg(any(feature = "swarm", test))]
#[doc(hidden)]
pub mod internal;
#[cfg(any(feature = "swarm", test))]
mod lifecycle;
#[cfg(any(feature = "swarm", test))]
mod load;
#[cfg(any(feature = "swarm", test))]
mod phase;
mod plan;
#[cfg(any(feature = "swarm", test))]
mod priorities;
mod reached;
#[cfg(any(feature = "swarm", test))]
mod refusals;
#[cfg(any(feature = "swarm", test))]
mod slow_disks;
#[cfg(any(feature = "swarm", test))]
mod targeted_faults;
#[cfg(any(feature = "swarm", test))]
mod worlds;

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

pub use self::heal::{LIVENESS, recover};
#[cfg(any(feature = "swarm", test))]
pub use self::lifecycle::{LifecycleOutcome, simulate_lifecycle};
pub use self::plan::{Profile, plan_seed};
pub use self::reached::Reached;

use otterkeeper_node::internal::InputKinds;

#[cfg(any(feature = "swarm", test))]
use self::fault_phase::{FaultPhase, FaultPhaseKind};
use self::heal::heal;
#[cfg(any(feature = "swarm", test))]
use self::phase::SeedRun;
use self::reached::count;
#[cfg(any(feature = "swarm", test))]
use self::targeted_faults::TargetedFaults;
use super::hash::mix;
use super::{ClientId, HardPaths, Sim, SimAction, SimEvent};

use crate::base::rng::Rng;
use crate::base::time::{Span, Time};
use crate::config::{FEATURE_LEVEL, Flaw, OLDEST_LEVEL};
use crate::trace::CallTrace;

/// The fewest events of a safety phase.
pub const EVENTS: u64 = 10_000;
/// The shortest safety phase, in virtual time.
pub const TIME: Span = Span::from_ms(20_000);
/// The number of events after which a run counts as stuck, because virtual time barely advances.
const MOST_EVENTS: u64 = 2_000_000;
/// The number of events between two scans of the event log.
const SLICE: u64 = 512;

/// How to run a seed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SeedOptions {
    /// The initial number of members. `None` draws 1 to 7, most often 3 or 5.
    pub nodes: Option<u8>,
    /// The families of faults. `Mixed` draws them.
    pub profile: Profile,
    /// A planted bug of every member.
    pub planted: Option<Flaw>,
    /// The fewest events of the safety phase.
    pub events: u64,
    /// The shortest virtual time of the safety phase.
    pub time: Span,
    /// Whether invariants are checked.
    pub checks: bool,
    /// Whether the calls of nodes are recorded.
    pub record: bool,
    /// How many of the last events are kept for a failure.
    pub last: usize,
}

impl Default for SeedOptions {
    fn default() -> Self {
        Self {
            nodes: None,
            profile: Profile::Mixed,
            planted: None,
            events: EVENTS,
            time: TIME,
            checks: true,
            record: false,
            last: 500,
        }
    }
}

/// How a run failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    /// The name of the broken guarantee, or [`LIVENESS`].
    pub name: &'static str,
    /// The number of the event that broke it.
    pub event: u64,
    /// Virtual time from the start to that event.
    pub after: Span,
    /// The facts that contradict the invariant.
    pub text: String,
}

/// The result of a run.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct SeedOutcome {
    /// The seed.
    pub seed: u64,
    /// A human-readable description of the cluster and its families of faults.
    pub plan: String,
    /// The number of events.
    pub events: u64,
    /// The virtual time that the run took.
    pub time: Span,
    /// The cluster's digest at the end.
    pub digest: u64,
    /// The first failure, if there was one.
    pub failure: Option<Failure>,
    /// The situations that came up.
    pub reached: Reached,
    /// The rare combinations that came up while members ran as shipped.
    pub hard_paths: HardPaths,
    /// The kinds of inputs and requests that any node had.
    #[doc(hidden)]
    pub sent: InputKinds,
    /// The last events of a run that failed.
    pub last: Vec<SimEvent>,
    /// The faults of the safety phase, with their moments.
    pub interventions: Vec<(Time, SimAction)>,
    /// When the safety phase ended.
    pub until: Time,
    /// Facts about clients that the oracle dropped. A contradiction to one of them went unnoticed.
    pub forgotten: u64,
    /// The calls of all nodes, if they were recorded.
    pub trace: Option<CallTrace>,
}

/// A guarantee is broken, or a phase cannot go on for another reason.
struct Over;

type Flow = Result<(), Over>;

/// What is gathered while a seed runs.
#[derive(Default)]
struct Gathered {
    reached: Reached,
    /// The latest events, at least `keep` of them.
    last: Vec<SimEvent>,
    keep: usize,
    /// Calls without a reply that register a watch again, and calls that read several znodes.
    resuming: BTreeSet<(ClientId, u64)>,
    reading: BTreeSet<(ClientId, u64)>,
    faults: Vec<(Time, SimAction)>,
}

/// Runs a seed.
#[cfg(any(feature = "swarm", test))]
#[must_use]
pub fn simulate_seed(seed: u64, options: &SeedOptions) -> SeedOutcome {
    let (config, mut plan) = plan_seed(seed, options);
    let mut sim = Sim::launch(config, seed);
    let mut rng = Rng::stream(seed, 16);
    let level = sim.settings().level.max(OLDEST_LEVEL);
    // An operator's request to raise the level may race with the leader's automatic one.
    let upgrades = sim.settings().level < FEATURE_LEVEL && rng.chance(600);
    if upgrades && level < FEATURE_LEVEL && mix_versions(&mut sim, level, &mut rng) {
        plan += ", mixed versions";
    }
    let mut targeted_faults = TargetedFaults::new(seed);
    let mut gathered = Gathered {
        keep: options.last,
        ..Gathered::default()
    };
    sim.intervene(&SimAction::SessionlessWriters);
    let start = sim.now();
    let done = |sim: &Sim| options.events <= sim.events() && options.time <= sim.now().since(start);
    while !done(&sim) && !sim.has_failed() && sim.events() < MOST_EVENTS {
        let until = sim.now() + Span::from_ms(1_000);
        sim.run_until(until, SLICE);
        count(&mut sim, &mut gathered);
        if upgrades && rng.chance(100) {
            sim.raise_level();
        }
        targeted_faults.inject(&mut sim);
    }
    count(&mut sim, &mut gathered);
    let until = sim.now();
    let faults = core::mem::take(&mut gathered.faults);
    let mut failure = first_violation(&sim)
        .or_else(|| stuck(&sim))
        .or_else(|| heal(&mut sim, &mut gathered));
    gathered.reached.close(&sim);
    let forgotten = sim.forgotten();
    if failure.is_none() && options.profile != Profile::Calm {
        // The fault phase's deadlines assume that memory budgets do not refuse its writes.
        sim.raise_budgets();
        if rng.chance(500) {
            failure = FaultPhase::run(&mut sim, &mut gathered, rng, None, &mut plan);
        } else if rng.chance(200) {
            let kind = Some(FaultPhaseKind::FailedRepair);
            failure = FaultPhase::run(&mut sim, &mut gathered, rng, kind, &mut plan);
        }
    }
    let mut run = SeedRun {
        seed,
        planted: options.planted,
        plan,
        sent: sim.sent,
        hard_paths: sim.hard_paths,
    };
    if failure.is_none() && options.profile == Profile::Mixed && options.checks {
        failure = worlds::drawn(seed, options.planted).find_map(|world| (world.run)(&mut run));
        // The last events are of the first cluster, which has not failed.
        gathered.last.clear();
    }
    SeedOutcome {
        seed,
        plan: run.plan,
        events: sim.events(),
        time: sim.now().since(start),
        digest: sim.digest(),
        last: if failure.is_some() {
            gathered.last
        } else {
            Vec::new()
        },
        failure,
        reached: gathered.reached,
        hard_paths: run.hard_paths,
        sent: run.sent,
        interventions: faults,
        until,
        forgotten,
        trace: options.record.then(|| sim.call_trace()),
    }
}

/// Gives some members a version that supports only this level, unless the members change in this
/// run: an old member that is added later is refused at the handshake. Returns whether any is old.
fn mix_versions(sim: &mut Sim, level: u32, rng: &mut Rng) -> bool {
    let is_fixed = sim.settings().voters.is_none() && rng.chance(700);
    let old: Vec<_> = sim
        .nodes()
        .filter(|_| is_fixed && rng.chance(500))
        .collect();
    for id in &old {
        sim.install_version(*id, level);
    }
    !old.is_empty()
}

/// A hash over every hundredth digest of a seed's cluster, up to this number of events. It is the
/// same natively and in wasm.
#[must_use]
pub fn digest_of_seed(seed: u64, events: u64) -> u64 {
    let (config, _) = plan_seed(seed, &SeedOptions::default());
    let mut sim = Sim::launch(config, seed);
    let mut hash = 0;
    while sim.events() < events && sim.step_event() {
        if sim.events().is_multiple_of(100) {
            hash = mix(hash, sim.digest());
            sim.take_events();
        }
    }
    mix(hash, sim.digest())
}

/// A run with too many events counts as a failure to recover.
fn stuck(sim: &Sim) -> Option<Failure> {
    (MOST_EVENTS <= sim.events()).then(|| {
        let ms = sim.now().since(sim.settings().start).as_ms();
        not_live(sim, format!("{} events took {ms} ms", sim.events()))
    })
}

/// A failure to recover, at this moment.
fn not_live(sim: &Sim, text: String) -> Failure {
    Failure {
        name: LIVENESS,
        event: sim.events(),
        after: sim.now().since(sim.settings().start),
        text,
    }
}

/// The first violation of a guarantee, as a failure.
pub(crate) fn first_violation(sim: &Sim) -> Option<Failure> {
    let first = sim.counterexamples().first()?;
    Some(Failure {
        name: first.property.name(),
        event: first.event,
        after: first.time.since(sim.settings().start),
        text: first.seen.to_string(),
    })
}
