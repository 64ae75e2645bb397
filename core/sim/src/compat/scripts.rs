//! Recorded runs, and the functions that read and write scripts.

use alloc::string::String;
use alloc::vec::Vec;

use otterkeeper_node::compat::convert::{each, maybe};
use otterkeeper_node::frozen;

use super::events::{Cargo, Event, Intervention, SimEventKind, TimedIntervention};
use super::runs::{Options, SimConfig, each_timed};
use crate::base::time::Time;
use crate::scenario::export::{Export, Kind, as_rust_test};
use crate::scenario::{
    FailingRun, Goal, Progress, RunRecord, Search, Shrink, format, parse_actions, parse_settings,
    write,
};
use crate::sim::Sim;
use crate::sim::swarm::Failure;

frozen! {
    #[derive(Clone, PartialEq, Eq, Debug)]
    struct Record <=> RunRecord {
        config: SimConfig,
        seed: u64,
        deeds: Vec<TimedIntervention> as each,
        event: u64,
        time: Time,
        digest: Option<u64>,
    }
}

impl Record {
    pub fn of(sim: &Sim) -> Self {
        RunRecord::of(sim).into()
    }

    pub fn script(&self) -> String {
        RunRecord::from(self.clone()).script()
    }

    pub fn parse(text: &str) -> Result<Self, String> {
        RunRecord::parse(text).map(Self::from)
    }
}

frozen! {
    #[derive(Clone, Debug)]
    struct Case <=> FailingRun {
        config: SimConfig,
        seed: u64,
        deeds: Vec<(Time, Intervention)> as each_timed,
        until: Time,
        failure: Failure,
    }
}

impl Case {
    pub const RUNS: u32 = FailingRun::RUNS;

    pub fn of_seed(seed: u64, options: &Options) -> Option<Self> {
        FailingRun::of_seed(seed, &options.clone().into()).map(Self::from)
    }

    pub fn shrink(self, runs: u32, progress: impl FnMut(u32, usize)) -> Self {
        FailingRun::from(self).shrink(runs, progress).into()
    }

    pub fn run(&self) -> Option<Failure> {
        FailingRun::from(self.clone()).run()
    }

    pub fn script(&self) -> String {
        FailingRun::from(self.clone()).script()
    }
}

impl Progress {
    #[deprecated(note = "use `count`")]
    pub fn observe(&mut self, event: &Event) {
        self.count(&event.clone().into());
    }
}

impl Search {
    #[deprecated(note = "use `result`")]
    pub fn found(&self) -> Option<&Record> {
        self.compat.get(|| maybe(self.result().cloned())).as_ref()
    }
}

impl Shrink {
    #[deprecated(note = "use `of`")]
    pub fn new(record: &Record, goal: &Goal) -> Result<Self, String> {
        Self::of(&record.clone().into(), goal)
    }

    #[deprecated(note = "use `shortest`")]
    pub fn best(&self) -> Option<&Record> {
        self.compat.get(|| maybe(self.shortest().cloned())).as_ref()
    }
}

impl Export {
    #[deprecated(note = "use `of`")]
    pub fn new(kind: Kind, record: Record) -> Self {
        Self::of(kind, record.into())
    }
}

#[deprecated(note = "use `parse_actions`")]
pub fn interventions(sim: &Sim, words: &[&str]) -> Result<Vec<Intervention>, String> {
    parse_actions(sim, words).map(each)
}

#[deprecated(note = "use `parse_settings`")]
pub fn set_up(words: &[&str]) -> Result<(SimConfig, u64), String> {
    parse_settings(words).map(|(settings, seed)| (settings.into(), seed))
}

#[deprecated(note = "use `as_rust_test`")]
pub fn rust_test(record: &Record) -> String {
    as_rust_test(&record.clone().into())
}

#[deprecated(note = "use `packet_body`")]
pub fn cargo(cargo: &Cargo) -> String {
    format::packet_body(&cargo.clone().into())
}

#[deprecated(note = "use `describe`")]
pub fn sentence(what: &SimEventKind, all: bool) -> Option<String> {
    format::describe(&what.clone().into(), all)
}

#[deprecated(note = "use `action_line`")]
pub fn intervention(intervention: &Intervention) -> Option<String> {
    write::action_line(&intervention.clone().into())
}

#[deprecated(note = "use `settings_line`")]
pub fn settings(config: &SimConfig, seed: u64) -> String {
    write::settings_line(&config.clone().into(), seed)
}
