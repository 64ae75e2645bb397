//! Runs the steps of a plan. Tests with processes or a browser mostly wait, so they run one after
//! the other, and everything that only computes fills the gaps at the lowest priority.

use core::cell::Cell;
use core::time::Duration;

use anyhow::Result;

use super::builds::{AlreadyReported, Build, Builds};
use super::checks::{self, Check};
use super::plan::Plan;
use super::report::Report;
use super::runner::{Kind, Runner};
use super::steps::{SEEDS, TestStep};
use crate::step::{Step, both, in_background, stopped};

/// The time limit of a command that runs for more than a few minutes.
const LONG_LIMIT: Duration = Duration::from_secs(2 * 60 * 60);

/// The lanes run side by side.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Lane {
    Foreground,
    /// Calls of cargo, which would wait for each other's lock anyway.
    Compiler,
    Simulator,
}

/// One run of one step.
pub(super) struct Run<'a> {
    name: &'static str,
    pub(super) plan: &'a Plan,
    pub(super) builds: &'a Builds<'a>,
    /// The results of this step only.
    pub(super) report: Report,
    /// All of the plan's seeds before this one have passed.
    pub(super) next_seed: Cell<u64>,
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

/// Returns the command that repeats the steps that failed or did not finish, if there are any.
pub(super) fn run(plan: &Plan, report: &Report) -> Option<String> {
    let builds = Builds::new(report);
    let build = |wanted: &[Build]| {
        let is_needed = |build: &&Build| plan.steps.iter().any(|step| step.builds.contains(build));
        wanted
            .iter()
            .filter(is_needed)
            .for_each(|it| builds.prepare(*it));
    };
    let lane = |lane: Lane| -> Vec<String> {
        let steps = plan.steps.iter().filter(|step| step.lane == lane);
        let unfinished = steps.filter_map(|step| run_step(step, plan, &builds, report));
        unfinished.collect()
    };
    // Cargo locks a build folder, so each side of these pairs keeps to its own: wasm or native.
    both(|| build(&[Build::Page]), || build(&[Build::Tests]));
    let background = || {
        // These come first, because the foreground will wait for them.
        both(
            || build(&[Build::Digest, Build::Npm]),
            || build(&[Build::LastRelease, Build::Sample]),
        );
        both(|| lane(Lane::Compiler), || lane(Lane::Simulator))
    };
    let ((compiler, simulator), foreground) =
        both(|| in_background(background), || lane(Lane::Foreground));
    let unfinished = [compiler, foreground, simulator].concat();
    (!unfinished.is_empty()).then(|| format!("cargo xtask test {}", unfinished.join(" ")))
}

/// Unless the step passes, returns the arguments that repeat what is left of it.
fn run_step(step: &TestStep, plan: &Plan, builds: &Builds, report: &Report) -> Option<String> {
    let run = Run {
        name: step.name,
        plan,
        builds,
        report: Report::default(),
        next_seed: Cell::new(plan.seeds.start),
    };
    let result = (step.run)(&run);
    let has_passed = result.is_ok() && !run.report.has_failures() && !stopped();
    report.absorb(&run.report);
    if !result
        .as_ref()
        .is_err_and(anyhow::Error::is::<AlreadyReported>)
    {
        report.prepare(result);
    }
    if has_passed {
        None
    } else if step.name == SEEDS {
        Some(format!("--seeds {:?}", run.next_seed.get()..plan.seeds.end))
    } else {
        Some(step.name.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use anyhow::bail;

    use super::*;

    const fn step(name: &'static str, lane: Lane, run: fn(&Run) -> Result<()>) -> TestStep {
        TestStep {
            name,
            about: "",
            lane,
            needs: &[],
            builds: &[],
            run,
        }
    }

    const PASSES: Check = ("a check that passes", |_| Ok(()));
    const FAILS: Check = ("a check that fails", |_| bail!("as planned"));
    static STEPS: [TestStep; 5] = [
        step("passes", Lane::Compiler, |run| run.checks(&[PASSES])),
        step("fails", Lane::Foreground, |run| run.checks(&[FAILS])),
        step("cannot-start", Lane::Foreground, |_| bail!("no such tool")),
        step("comes-later", Lane::Foreground, |run| run.checks(&[PASSES])),
        step(SEEDS, Lane::Simulator, |run| {
            run.next_seed.set(40);
            run.checks(&[FAILS])
        }),
    ];

    fn run_steps(steps: &'static [TestStep]) -> (Option<String>, bool) {
        let plan = Plan {
            steps: steps.iter().collect(),
            seeds: 10..90,
            is_quick: false,
        };
        let report = Report::default();
        (run(&plan, &report), report.has_failures())
    }

    #[test]
    fn the_command_to_resume_names_only_what_is_left() {
        assert_eq!(run_steps(&STEPS[..1]), (None, false));
        let left = "cargo xtask test fails cannot-start --seeds 40..90";
        assert_eq!(run_steps(&STEPS), (Some(left.to_owned()), true));
    }

    #[test]
    fn a_step_that_cannot_start_fails_the_run() {
        assert!(run_steps(&STEPS[2..4]).1);
    }
}
