//! The scaffolding that all worlds share: their starting state, and helpers to advance time and
//! report failures.

use alloc::format;
use alloc::string::String;

use otterkeeper_node::internal::InputKinds;

use super::{Failure, Flow, Over, first_violation};
use crate::base::time::Span;
use crate::config::Flaw;
use crate::sim::{HardPaths, Property, Sim};

/// A seed in progress: what a world starts from, and what it adds to the outcome.
#[derive(Default)]
pub(super) struct SeedRun {
    pub(super) seed: u64,
    pub(super) planted: Option<Flaw>,
    pub(super) plan: String,
    pub(super) sent: InputKinds,
    pub(super) hard_paths: HardPaths,
}

impl SeedRun {
    pub(super) fn new(seed: u64, planted: Option<Flaw>) -> Self {
        Self {
            seed,
            planted,
            ..Self::default()
        }
    }
}

pub(super) trait Phase {
    /// The interval at which conditions are polled.
    const TICK: Span;

    fn sim(&mut self) -> &mut Sim;

    /// Runs the simulated environment around the cluster, and the phase's own checks.
    fn after_tick(&mut self) {}

    /// Runs a script, and returns the first violation.
    fn run_script(&mut self, script: impl FnOnce(&mut Self) -> Flow) -> Option<Failure> {
        let (Ok(()) | Err(Over)) = script(self);
        first_violation(self.sim())
    }

    fn tick(&mut self) {
        let sim = self.sim();
        sim.run_until(sim.now() + Self::TICK, u64::MAX);
        self.after_tick();
    }

    /// Lets time pass until a condition holds. Returns false if it does not hold within `limit`.
    fn wait(&mut self, limit: Span, holds: impl Fn(&Sim) -> bool) -> Result<bool, Over> {
        self.wait_for_phase(limit, |phase| holds(phase.sim()))
    }

    /// Like [`Self::wait`], for a condition that looks at more than the cluster.
    fn wait_for_phase(
        &mut self,
        limit: Span,
        holds: impl Fn(&mut Self) -> bool,
    ) -> Result<bool, Over> {
        let until = self.sim().now() + limit;
        while !holds(self) {
            if self.sim().now() >= until {
                return Ok(false);
            }
            self.tick();
            if self.sim().has_failed() {
                return Err(Over);
            }
        }
        Ok(true)
    }

    /// Lets at least this much time pass.
    fn pass(&mut self, span: Span) -> Flow {
        self.wait(span, |_| false).map(|_| ())
    }

    /// Reports a violation of a property unless a condition holds within `limit`.
    fn demand(
        &mut self,
        property: Property,
        limit: Span,
        what: &str,
        holds: impl Fn(&Sim) -> bool,
    ) -> Flow {
        self.demand_of_phase(property, limit, what, |phase| holds(phase.sim()))
    }

    /// Like [`Self::demand`], for a condition that looks at more than the cluster.
    fn demand_of_phase(
        &mut self,
        property: Property,
        limit: Span,
        what: &str,
        holds: impl Fn(&mut Self) -> bool,
    ) -> Flow {
        if self.wait_for_phase(limit, holds)? {
            return Ok(());
        }
        self.fail(property, format!("not within {} ms: {what}", limit.as_ms()))
    }

    fn fail(&mut self, property: Property, text: String) -> Flow {
        self.sim().breach(property, text);
        Err(Over)
    }
}
