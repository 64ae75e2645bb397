//! The settings and outcomes of runs.

use alloc::string::String;
use alloc::vec::Vec;

use otterkeeper_node::compat::convert::{each, maybe};
use otterkeeper_node::frozen;
use serde::{Deserialize, Serialize};

use super::events::{Event, Intervention};
use crate::base::id::Index;
use crate::base::time::{Span, Time};
use crate::config::{Bug, Config, Flaw};
use crate::sim::swarm::{self, Failure, Profile, Reached, SeedOptions, SeedOutcome};
use crate::sim::{DiskProfile, Faults, LinkProfile, Sim, SimSettings, Workload};
use crate::trace::Trace;

frozen! {
    #[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
    struct SimConfig <=> SimSettings {
        nodes: u8,
        voters: Option<u8>,
        node: Config,
        link: LinkProfile,
        client_link: LinkProfile,
        disk: DiskProfile,
        workload: Option<Workload>,
        faults: Option<Faults>,
        planted: Option<Bug> as maybe,
        #[serde(skip)]
        begins_after: Index,
        start: Time,
        checks: bool,
        log: bool,
        record: bool,
    }
    ..SimSettings::new(1)
}

frozen! {
    #[derive(Clone, PartialEq, Eq, Debug)]
    struct Options <=> SeedOptions {
        nodes: Option<u8>,
        profile: Profile,
        planted: Option<Bug> as maybe,
        events: u64,
        time: Span,
        checks: bool,
        record: bool,
        last: usize,
    }
    ..without_later_settings()
}

/// A `Trace` could not store those settings, and would then diverge in a replay.
fn without_later_settings() -> SeedOptions {
    SeedOptions {
        has_later_settings: false,
        ..SeedOptions::default()
    }
}

frozen! {
    #[derive(Clone, PartialEq, Eq, Debug)]
    struct Outcome <=> SeedOutcome {
        seed: u64,
        plan: String,
        events: u64,
        time: Span,
        digest: u64,
        failure: Option<Failure>,
        reached: Reached,
        last: Vec<Event> as each,
        deeds: Vec<(Time, Intervention)> as each_timed,
        until: Time,
        forgotten: u64,
        trace: Option<Trace> as maybe,
    }
    ..SeedOutcome::default()
}

pub(super) fn each_timed<A, B: TryFrom<A>>(items: Vec<(Time, A)>) -> Vec<(Time, B)> {
    let convert = |(time, item)| Some((time, B::try_from(item).ok()?));
    items.into_iter().filter_map(convert).collect()
}

impl SimConfig {
    pub fn new(nodes: u8) -> Self {
        SimSettings::new(nodes).into()
    }
}

impl Default for Options {
    fn default() -> Self {
        SeedOptions::default().into()
    }
}

impl Sim {
    #[deprecated(note = "use `launch`")]
    pub fn new(config: SimConfig, seed: u64) -> Self {
        Self::launch(config.into(), seed)
    }

    #[deprecated(note = "use `settings`")]
    pub fn config(&self) -> &SimConfig {
        self.compat.config.get(|| self.settings().clone().into())
    }

    #[deprecated(note = "use `call_trace`")]
    pub fn trace(&self) -> Trace {
        self.call_trace().into()
    }
}

#[deprecated(note = "use `plan_seed`")]
pub fn plan(seed: u64, options: &Options) -> (SimConfig, String) {
    let (settings, description) = swarm::plan_seed(seed, &options.clone().into());
    (settings.into(), description)
}

#[deprecated(note = "use `simulate_seed`")]
pub fn run_seed(seed: u64, options: &Options) -> Outcome {
    swarm::simulate_seed(seed, &options.clone().into()).into()
}

#[deprecated(note = "use `SeedOptions::planted`")]
pub fn run_seed_with(flaw: Flaw, seed: u64, options: &Options) -> Outcome {
    swarm::run(seed, &options.clone().into(), Some(flaw)).into()
}
