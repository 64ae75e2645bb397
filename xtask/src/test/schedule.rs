//! Runs the steps of a plan. Tests with processes or a browser mostly wait, so they run one after
//! the other, and everything that only computes fills the gaps at the lowest priority.

use core::cell::Cell;

use super::builds::{AlreadyReported, Build, Builds};
use super::needs::Missing;
use super::plan::Plan;
use super::report::Report;
use super::run::Run;
use super::steps::{Lane, MUTANTS, SEEDS, TestStep};
use crate::step::{both, in_background, stopped};

/// Returns the command that repeats the steps that failed, did not finish or could not run, if
/// there are any.
pub(super) fn run(plan: &Plan, report: &Report) -> Option<String> {
    let missing = Missing::after_installing(&plan.steps);
    missing.announce();
    let runnable = || plan.steps.iter().filter(|step| !missing.blocks(step));
    let builds = Builds::new(report);
    let build = |wanted: &[Build]| {
        let is_needed = |build: &&Build| runnable().any(|step| step.builds.contains(build));
        wanted
            .iter()
            .filter(is_needed)
            .for_each(|need| builds.prepare(*need));
    };
    let lane = |lane: Lane| -> Vec<String> {
        let steps = runnable().filter(|step| step.lane == lane);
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
    missing.fail(report);
    let blocked = plan.steps.iter().filter(|step| missing.blocks(step));
    let blocked = blocked.map(|step| arguments(step, plan, plan.seeds.start));
    let unfinished = [compiler, foreground, simulator, blocked.collect()].concat();
    (!unfinished.is_empty()).then(|| format!("cargo xtask test {}", unfinished.join(" ")))
}

/// Unless the step passes, returns the arguments that repeat what is left of it.
fn run_step(step: &TestStep, plan: &Plan, builds: &Builds, report: &Report) -> Option<String> {
    let run = Run {
        name: step.name,
        builds,
        report: Report::default(),
        is_quick: plan.is_quick,
        seeds: plan.seeds.clone(),
        next_seed: Cell::new(plan.seeds.start),
        changed_since: plan.changed_since.as_deref(),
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
    (!has_passed).then(|| arguments(step, plan, run.next_seed.get()))
}

/// The arguments that select a step.
fn arguments(step: &TestStep, plan: &Plan, next_seed: u64) -> String {
    match (step.name, &plan.changed_since) {
        (SEEDS, _) => format!("--seeds {:?}", next_seed..plan.seeds.end),
        (MUTANTS, Some(commit)) => format!("{MUTANTS} --changed-since {commit}"),
        (name, _) => name.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use anyhow::{Result, bail};

    use super::*;
    use crate::install::system::Need;
    use crate::test::checks::Check;
    use crate::test::report::Verdict;
    use crate::test::steps::Requirement::Programs;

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

    fn plan_of(steps: &'static [TestStep]) -> Plan {
        Plan {
            steps: steps.iter().collect(),
            seeds: 10..90,
            is_quick: false,
            changed_since: None,
        }
    }

    fn run_steps(steps: &'static [TestStep]) -> (Option<String>, bool) {
        let report = Report::default();
        (run(&plan_of(steps), &report), report.has_failures())
    }

    #[test]
    fn the_command_to_resume_names_only_what_is_left() {
        assert_eq!(run_steps(&STEPS[..1]), (None, false));
        let left = "cargo xtask test fails cannot-start --seeds 40..90";
        assert_eq!(run_steps(&STEPS), (Some(left.to_owned()), true));
    }

    #[test]
    fn a_missing_program_stops_only_the_steps_that_use_it() {
        const PRESENT: Need = Need::fake("kelp", || true);
        const ABSENT: Need = Need::fake("urchin 3", || false);
        static STEPS: [TestStep; 2] = [
            TestStep {
                needs: &[Programs(&[PRESENT, ABSENT])],
                ..step("blocked", Lane::Foreground, |run| run.checks(&[FAILS]))
            },
            TestStep {
                needs: &[Programs(&[PRESENT])],
                ..step("runs", Lane::Foreground, |run| run.checks(&[PASSES]))
            },
        ];
        let report = Report::default();
        let left = run(&plan_of(&STEPS), &report);
        assert_eq!(left.as_deref(), Some("cargo xtask test blocked"));
        assert_eq!(report.names(Verdict::Passed), [PASSES.0]);
        assert_eq!(
            report.names(Verdict::Failed),
            ["cannot run `blocked` without urchin 3"]
        );
        assert_eq!(run_steps(&STEPS[1..]), (None, false));
    }

    #[test]
    fn a_step_that_cannot_start_fails_the_run() {
        assert!(run_steps(&STEPS[2..4]).1);
    }
}
