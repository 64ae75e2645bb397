//! The results of a run. Tests are kept by name, so the last line counts each once, however often
//! it ran.

use core::time::Duration;
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::ExitCode;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use anyhow::{Context, Result, ensure};

use crate::screen::{finished_steps, say};
use crate::step::{Step, stopped, tail};

/// Lines of a test's output that start with one of these are shown even if it passes.
const SHOWN: [&str; 2] = ["* ", "skipped: "];
/// How many of the slowest tests and steps a run ends with.
const SLOWEST: usize = 10;

/// If a test is recorded more than once, the later variant takes precedence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Verdict {
    /// Not run.
    Skipped,
    Passed,
    Failed,
}

impl Verdict {
    const ALL: [Self; 3] = [Self::Passed, Self::Failed, Self::Skipped];

    const fn word(self) -> &'static str {
        match self {
            Self::Passed => "passed",
            Self::Failed => "failed",
            Self::Skipped => "skipped",
        }
    }
}

/// One run of one test.
pub(super) struct Case {
    pub(super) name: String,
    pub(super) verdict: Verdict,
    pub(super) took: Duration,
    pub(super) output: String,
}

pub(crate) struct Report {
    started: Instant,
    results: Mutex<Results>,
}

#[derive(Default)]
struct Results {
    verdicts: BTreeMap<String, Verdict>,
    durations: Vec<(Duration, String)>,
}

impl Default for Report {
    fn default() -> Self {
        Self {
            started: Instant::now(),
            results: Mutex::default(),
        }
    }
}

impl Report {
    /// Continues the report that [`save`](Self::save) wrote, if there is one.
    pub(super) fn load(file: &Path) -> Result<Self> {
        let report = Self::default();
        if !file.exists() {
            return Ok(report);
        }
        let text =
            fs::read_to_string(file).with_context(|| format!("cannot read {}", file.display()))?;
        for line in text.lines() {
            let entry = line.split_once(' ').and_then(|(word, name)| {
                let verdict = Verdict::ALL
                    .into_iter()
                    .find(|verdict| verdict.word() == word)?;
                Some((name, verdict))
            });
            let (name, verdict) = entry
                .with_context(|| format!("{} is not a tally of tests: {line}", file.display()))?;
            report.enter(name, verdict);
        }
        Ok(report)
    }

    pub(super) fn save(&self, file: &Path) -> Result<()> {
        let line = |(name, verdict): (&String, &Verdict)| format!("{} {name}\n", verdict.word());
        let text: String = self.results().verdicts.iter().map(line).collect();
        fs::write(file, text).with_context(|| format!("cannot write {}", file.display()))
    }

    /// Records a test as skipped until it runs.
    pub(super) fn not_run_yet(&self, name: &str) {
        self.enter(name, Verdict::Skipped);
    }

    /// Runs a check that counts as one test.
    pub(super) fn check(&self, name: &str, check: impl FnOnce() -> Result<()>) {
        match check() {
            Ok(()) => self.enter(name, Verdict::Passed),
            Err(error) => self.fail(name, &error),
        }
    }

    /// Records the result of a build or an installation. It is not a test, so it counts only if it
    /// failed.
    pub(super) fn prepare<T>(&self, result: Result<T>) -> Option<T> {
        let fail = |error: &anyhow::Error| {
            self.fail(error.to_string().lines().next().unwrap_or_default(), error)
        };
        result.inspect_err(fail).ok()
    }

    /// Runs a test runner. `read` gets its output and returns its results.
    pub(super) fn tests(&self, step: Step, read: impl FnOnce(&str) -> Result<Vec<Case>>) {
        let run = || {
            let outcome = step.attempt()?;
            let cases = read(&outcome.output);
            let has = |verdict| cases.iter().flatten().any(|case| case.verdict == verdict);
            let (any_passed, any_failed) = (has(Verdict::Passed), has(Verdict::Failed));
            for case in cases.iter().flatten() {
                self.record(case);
            }
            // The runner did not compile, crashed or was killed.
            if !outcome.status.success() && !any_failed {
                return Err(outcome.into_error());
            }
            cases?;
            ensure!(any_passed || any_failed, "{} ran no test", outcome.what);
            Ok(())
        };
        self.prepare(run());
    }

    pub(super) fn has_failures(&self) -> bool {
        !self.names(Verdict::Failed).is_empty()
    }

    /// Adds the results of another report.
    pub(super) fn absorb(&self, other: &Self) {
        let Results {
            verdicts,
            durations,
        } = core::mem::take(&mut *other.results());
        for (name, verdict) in verdicts {
            self.enter(&name, verdict);
        }
        self.results().durations.extend(durations);
    }

    /// Prints the slowest tests and steps, the failures, the command to resume with, and the
    /// totals.
    pub(crate) fn close(self, resume: Option<&str>) -> ExitCode {
        print_slowest("slowest tests", self.results().durations.clone());
        print_slowest("steps with the most CPU time", finished_steps());
        say(&format!("took {} s", self.started.elapsed().as_secs()));
        let failures = self.names(Verdict::Failed);
        for name in &failures {
            say(&format!("FAIL {name}"));
        }
        if stopped() {
            say("INTERRUPTED: the tests that had not finished count as skipped");
        }
        if let Some(command) = resume {
            say(&format!("to repeat what has not passed: {command}"));
        }
        say(&self.totals());
        if failures.is_empty() && !stopped() {
            ExitCode::SUCCESS
        } else {
            ExitCode::FAILURE
        }
    }

    fn totals(&self) -> String {
        let total = |verdict: Verdict| format!("{} {}", self.names(verdict).len(), verdict.word());
        Verdict::ALL.map(total).join(", ")
    }

    pub(super) fn names(&self, verdict: Verdict) -> Vec<String> {
        let results = self.results();
        let matching = results.verdicts.iter().filter(|(_, own)| **own == verdict);
        matching.map(|(name, _)| name.clone()).collect()
    }

    fn record(&self, case: &Case) {
        if case.verdict == Verdict::Failed {
            // The servers' logs come last, and would push the reason out of the tail.
            let (end, panics) = (tail(&case.output), tail(&panics(&case.output)));
            say(&format!("FAIL {}\n{end}{panics}", case.name));
        } else {
            let is_shown = |line: &&str| SHOWN.iter().any(|start| line.starts_with(start));
            for line in case.output.lines().filter(is_shown) {
                say(&format!("     {line}"));
            }
        }
        self.enter(&case.name, case.verdict);
        self.results()
            .durations
            .push((case.took, case.name.clone()));
    }

    /// After Ctrl-C, what has not finished stays skipped.
    fn fail(&self, name: &str, error: &anyhow::Error) {
        if !stopped() {
            say(&format!("{error:#}"));
            self.enter(name, Verdict::Failed);
        }
    }

    fn enter(&self, name: &str, verdict: Verdict) {
        let mut results = self.results();
        let entry = results.verdicts.entry(name.to_owned()).or_insert(verdict);
        *entry = verdict.max(*entry);
    }

    fn results(&self) -> MutexGuard<'_, Results> {
        self.results.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The location and the first lines of each panic in a test's output.
fn panics(output: &str) -> String {
    let lines: Vec<&str> = output.lines().collect();
    let starts = (0..lines.len()).filter(|&index| lines[index].contains(" panicked at "));
    let excerpts = starts.flat_map(|start| lines[start..].iter().take(4));
    excerpts.flat_map(|line| [line, "\n"]).collect()
}

fn print_slowest(title: &str, mut durations: Vec<(Duration, String)>) {
    durations.sort_by(|a, b| b.cmp(a));
    say(&format!("{title}:"));
    for (took, name) in durations.iter().take(SLOWEST) {
        say(&format!("{:7.1} s  {name}", took.as_secs_f64()));
    }
}

#[cfg(test)]
mod tests {
    use anyhow::bail;

    use super::*;

    /// Reports a runner that exits with this code after these results.
    fn run(report: &Report, exit_code: u8, results: &[(&str, Verdict)]) {
        let step = Step::new("a runner", "sh").args(&["-c", &format!("exit {exit_code}")]);
        let case = |&(name, verdict): &(&str, Verdict)| Case {
            name: name.to_owned(),
            verdict,
            took: Duration::ZERO,
            output: String::new(),
        };
        report.tests(step.quiet(), |_| Ok(results.iter().map(case).collect()));
    }

    #[test]
    fn each_test_counts_once_across_runs() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("tally");
        let first = Report::load(&file).unwrap();
        for name in ["twice", "later", "never", "fails once"] {
            first.not_run_yet(name);
        }
        run(
            &first,
            1,
            &[("twice", Verdict::Passed), ("fails once", Verdict::Failed)],
        );
        assert_eq!(first.totals(), "1 passed, 1 failed, 2 skipped");
        first.save(&file).unwrap();

        let second = Report::load(&file).unwrap();
        second.not_run_yet("twice");
        run(
            &second,
            0,
            &["twice", "later", "fails once"].map(|name| (name, Verdict::Passed)),
        );
        assert_eq!(second.totals(), "2 passed, 1 failed, 1 skipped");

        fs::write(&file, "some other file").unwrap();
        assert!(Report::load(&file).is_err());
    }

    #[test]
    fn a_runner_that_crashes_or_runs_nothing_fails() {
        for (exit_code, verdict, totals) in [
            (101, Verdict::Passed, "1 passed, 1 failed, 0 skipped"),
            (0, Verdict::Skipped, "0 passed, 1 failed, 1 skipped"),
        ] {
            let report = Report::default();
            run(&report, exit_code, &[("one", verdict)]);
            assert_eq!(report.totals(), totals);
        }
        let report = Report::default();
        report.tests(Step::new("a runner", "true").quiet(), |_| {
            bail!("no results")
        });
        assert_eq!(report.totals(), "0 passed, 1 failed, 0 skipped");
    }

    #[test]
    fn a_panic_is_found_before_long_logs() {
        let output = format!(
            "start\nthread 'a' panicked at a.rs:1:1:\nwhy\n{}",
            "log\n".repeat(100)
        );
        assert_eq!(
            panics(&output),
            "thread 'a' panicked at a.rs:1:1:\nwhy\nlog\nlog\n"
        );
    }

    #[test]
    fn a_build_counts_only_if_it_fails() {
        let report = Report::default();
        assert_eq!(report.prepare(Ok(7)), Some(7));
        assert_eq!(report.totals(), "0 passed, 0 failed, 0 skipped");
        assert_eq!(
            report.prepare::<u8>(Err(anyhow::anyhow!("no compiler"))),
            None
        );
        assert_eq!(report.totals(), "0 passed, 1 failed, 0 skipped");
    }
}
