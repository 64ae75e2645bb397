//! A run that is tried, in slices: a cluster, the interventions with their moments, and the judge
//! that watches the run.

use alloc::vec::Vec;

use super::goal::Judge;
use crate::base::time::Time;
use crate::sim::{Sim, SimAction, SimSettings};

/// The most events of a trial.
const EVENTS: u64 = 200_000;

/// A run in progress.
pub(super) struct Trial<I> {
    pub(super) sim: Sim,
    pub(super) judge: Judge,
    interventions: Vec<(Time, I)>,
    /// The number of interventions that were made.
    made: usize,
    until: Time,
}

/// A kind of intervention: a `SimAction`, or a line that depends on the state of the cluster.
pub(super) trait Intervene {
    fn apply(&self, sim: &mut Sim);
}

impl Intervene for SimAction {
    fn apply(&self, sim: &mut Sim) {
        sim.intervene(self);
    }
}

impl<I: Intervene> Trial<I> {
    pub(super) fn new(
        (config, seed): (SimSettings, u64),
        interventions: Vec<(Time, I)>,
        until: Time,
        judge: Judge,
    ) -> Self {
        Self {
            sim: Sim::launch(config, seed),
            judge,
            interventions,
            made: 0,
            until,
        }
    }

    /// Executes at most `events` events, and subtracts them. Returns whether the run has reached
    /// its goal, once that is known.
    pub(super) fn advance(&mut self, events: &mut u64) -> Option<bool> {
        loop {
            for event in self.sim.take_events() {
                self.judge.observe(&event);
            }
            if let Some(reached) = self.judge.verdict(&self.sim) {
                return Some(reached);
            }
            let next = self.interventions.get(self.made);
            let until = next.map_or(self.until, |(time, _)| *time);
            let over = next.is_none() && self.until <= self.sim.now();
            if over || EVENTS <= self.sim.events() {
                return Some(self.judge.last_verdict(&mut self.sim));
            }
            if *events == 0 {
                return None;
            }
            *events -= 1;
            // Interventions of one moment follow each other without an event between them.
            let before = self.interventions[..self.made].last();
            let is_due = before.is_some_and(|(time, _)| *time == until);
            if (is_due || self.sim.run_until(until, 1) == 0)
                && let Some((_, intervention)) = next
            {
                intervention.apply(&mut self.sim);
                self.made += 1;
            }
        }
    }

    /// The interventions that were made.
    pub(super) fn made(&self) -> &[(Time, I)] {
        &self.interventions[..self.made]
    }

    /// When the run ends if it does not reach its goal.
    pub(super) fn until(&self) -> Time {
        self.until
    }
}
