//! Shrinks a failing seed. The faults that the seed drew become a list of interventions, and those
//! that the failure does not need are removed. The rest is written as a script, for people to read
//! and for `tests/scripts`.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write as _;

use super::goal::{Goal, Judge};
use super::record::RunRecord;
use super::shrink::Shrink;
use super::trial::Trial;
use super::write;
use crate::base::time::Time;
use crate::sim::swarm::{Failure, SeedOptions, plan_seed, simulate_seed};
use crate::sim::{SimAction, SimSettings, TimedAction};

/// Events between two reports of the progress.
const SLICE: u64 = 10_000;

/// A failing run whose faults are a list of interventions.
#[derive(Clone, Debug)]
pub struct FailingRun {
    /// The configuration of the cluster. It draws no faults.
    pub config: SimSettings,
    /// The seed of all remaining randomness: links, disks and clients.
    pub seed: u64,
    /// The interventions with their moments, in order.
    pub interventions: Vec<(Time, SimAction)>,
    /// When the safety phase ends.
    pub until: Time,
    /// How the run fails.
    pub failure: Failure,
}

impl FailingRun {
    /// The default limit on runs for `shrink`.
    pub const RUNS: u32 = 600;

    /// The run of a seed. `None` if the seed does not fail, or if it does not fail in the same way
    /// when its faults come from a list.
    #[must_use]
    pub fn of_seed(seed: u64, options: &SeedOptions) -> Option<Self> {
        let outcome = simulate_seed(seed, options);
        let mut config = plan_seed(seed, options).0;
        config.faults = None;
        let case = Self {
            config,
            seed,
            interventions: outcome.interventions,
            until: outcome.until,
            failure: outcome.failure?,
        };
        let failure = case.run()?;
        (failure.name == case.failure.name).then_some(case)
    }

    /// Looks for a smaller run that fails in the same way, in at most `runs` runs. `progress` gets
    /// the number of runs so far and of the interventions that are left.
    #[must_use]
    pub fn shrink(self, runs: u32, mut progress: impl FnMut(u32, usize)) -> Self {
        let Ok(shrink) = Shrink::of(&self.record(), &Goal::Failure(self.failure.name)) else {
            return self;
        };
        let mut shrink = shrink.with_fewer_members().with_runs(runs);
        while !shrink.advance(SLICE) {
            progress(shrink.runs(), shrink.lengths().1);
        }
        let Some(run) = shrink.failing() else {
            return self;
        };
        Self {
            config: run.config,
            seed: self.seed,
            interventions: run.interventions,
            until: run.until,
            failure: run.failure,
        }
    }

    /// Executes the run, and returns how it fails, if it does.
    #[must_use]
    pub fn run(&self) -> Option<Failure> {
        let start = (self.config.clone(), self.seed);
        let judge = Judge::any_failure();
        let mut trial = Trial::new(start, self.interventions.clone(), self.until, judge);
        let mut events = u64::MAX;
        trial.advance(&mut events);
        trial.judge.failure().cloned()
    }

    /// The run as a script: one command in each line, with times since the start.
    #[must_use]
    pub fn script(&self) -> String {
        let mut text = format!(
            "# {}, {} ms after the start: {}\n\n",
            self.failure.name,
            self.failure.after.as_ms(),
            self.failure.text
        );
        text += &write::settings_line(&self.config, self.seed);
        text += "\n\n";
        let start = self.config.start;
        let mut at = start;
        for (time, intervention) in &self.interventions {
            if at != *time {
                at = *time;
                let _ = writeln!(text, "at {}us", time.since(start).0);
            }
            let line = write::action_line(intervention);
            text += &line.unwrap_or_else(|| format!("# {intervention:?}"));
            text += "\n";
        }
        let _ = writeln!(text, "at {}us", self.until.since(start).0);
        if self.until < start + self.failure.after {
            text += "recover\n";
        }
        text
    }

    /// The interventions in a record, which ends with the safety phase.
    fn record(&self) -> RunRecord {
        let interventions = self.interventions.iter().map(|(time, one)| TimedAction {
            event: 0,
            time: *time,
            intervention: one.clone(),
        });
        RunRecord {
            config: self.config.clone(),
            seed: self.seed,
            interventions: interventions.collect(),
            event: 0,
            time: self.until,
            digest: None,
        }
    }
}
