//! The context of a running step.

use core::cell::Cell;
use core::ops::Range;
use core::time::Duration;

use anyhow::Result;

use super::builds::Builds;
use super::checks::{self, Check};
use super::report::Report;
use super::runner::{Kind, Runner};
use crate::step::Step;

/// The time limit of a command that runs for more than a few minutes.
const LONG_LIMIT: Duration = Duration::from_secs(2 * 60 * 60);

/// One run of one step.
pub(super) struct Run<'a> {
    pub(super) name: &'static str,
    pub(super) builds: &'a Builds<'a>,
    /// The results of this step only.
    pub(super) report: Report,
    /// Whether fewer fixed seeds run than usual.
    pub(super) is_quick: bool,
    /// The commit's own seeds to run. Those before `next_seed` have passed.
    pub(super) seeds: Range<u64>,
    pub(super) next_seed: Cell<u64>,
    /// Only the files that differ from this commit are mutated.
    pub(super) changed_since: Option<&'a str>,
}

impl Run<'_> {
    pub(super) fn checks(&self, checks: &[Check]) -> Result<()> {
        checks::run(&self.report, checks);
        Ok(())
    }

    /// Runs the Rust tests that match `filter`.
    pub(super) fn tests(&self, kind: Kind, filter: &str) -> Result<()> {
        self.tests_with(kind, filter, |step| step)
    }

    pub(super) fn tests_with(
        &self,
        kind: Kind,
        filter: &str,
        adjust: impl FnOnce(Step) -> Step,
    ) -> Result<()> {
        let runner = self.builds.runner()?;
        runner.run(&self.report, kind, self.name, filter, adjust);
        Ok(())
    }

    pub(super) fn long_tests(
        &self,
        kind: Kind,
        filter: &str,
        adjust: impl FnOnce(Step) -> Step,
    ) -> Result<()> {
        self.tests_with(kind, filter, |step| adjust(step).limit(LONG_LIMIT))
    }

    pub(super) fn with_runner(&self, tests: fn(&Runner, &Report, &str)) -> Result<()> {
        tests(self.builds.runner()?, &self.report, self.name);
        Ok(())
    }
}
