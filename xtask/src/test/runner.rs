//! Runs the Rust tests with cargo-nextest, which `.config/nextest.toml` tells how to schedule them.

use core::time::Duration;
use std::path::PathBuf;

use anyhow::{Context, Result};
use serde_json::Value;

use super::junit;
use super::report::{Case, Report, Verdict};
use crate::step::Step;
use crate::{install, server};

/// Every step selects all packages: any other choice changes the features of dependencies and compiles them again.
const WORKSPACE: &str = "--workspace";
/// nextest's profiles for tests that are not ignored, and for those that are.
const PROFILES: [&str; 2] = ["default", "processes"];

pub(crate) struct Runner<'a> {
    nextest: PathBuf,
    /// The debug server that is built with the tests. It serves the draft page.
    pub(super) server: PathBuf,
    report: &'a Report,
}

impl<'a> Runner<'a> {
    /// Compiles the tests, and enters each in the report as skipped until it runs.
    pub(crate) fn build(report: &'a Report) -> Result<Self> {
        let nextest = install::nextest()?;
        let targets = ["--profile=test", "--tests", "--bin=otterkeeper"];
        Step::cargo("compile the tests", &["build", WORKSPACE])
            .args(&targets)
            .run()?;
        // Any other debug build of the server overwrites the original.
        let server = server::copy_to(&crate::target("debug/otterkeeper"), &crate::target("xtask"))?;
        let runner = Self {
            nextest,
            server,
            report,
        };
        let list = runner
            .nextest("list the tests", "list")
            .args(&["--message-format=json"]);
        for name in listed(&list.quiet().run()?.output).context("nextest lists no tests")? {
            report.not_run_yet(&name);
        }
        Ok(runner)
    }

    /// A step that runs the tests that match `filter` and need nothing but a compiler.
    pub(crate) fn plain(&self, what: &str, filter: &str) -> Step {
        self.nextest(what, "run")
            .args(&["--profile", PROFILES[0], "-E", filter])
    }

    /// A step that runs the ignored tests that match `filter`. Their variables must point to what they need.
    pub(crate) fn ignored(&self, what: &str, filter: &str) -> Step {
        self.nextest(what, "run").args(&[
            "--profile",
            PROFILES[1],
            "--run-ignored=only",
            "-E",
            filter,
        ])
    }

    /// Runs a step made by [`plain`](Self::plain) or [`ignored`](Self::ignored).
    pub(crate) fn run(&self, step: Step) {
        let files = PROFILES.map(|profile| crate::target(&format!("nextest/{profile}/junit.xml")));
        for file in &files {
            // There is one only if nextest was run by hand.
            let _ = std::fs::remove_file(file);
        }
        self.report.tests(step, |_| {
            junit::take(
                files
                    .iter()
                    .find(|file| file.exists())
                    .context("nextest wrote no results")?,
            )
        });
    }

    /// nextest cannot run the examples in documentation.
    pub(crate) fn run_doctests(&self) {
        let step = Step::cargo(
            "examples in documentation",
            &["test", "--doc", "--no-fail-fast"],
        );
        self.report
            .tests(step.args(&[WORKSPACE]), |output| Ok(doctests(output)));
    }

    fn nextest(&self, what: &str, verb: &str) -> Step {
        Step::new(what, &self.nextest)
            .args(&["nextest", verb])
            .args(&[WORKSPACE])
            .env("CARGO_TARGET_DIR", crate::root().join("target"))
    }
}

/// The names in the output of `nextest list`, as its JUnit reports spell them.
fn listed(output: &str) -> Option<Vec<String>> {
    let list: Value = output
        .lines()
        .find_map(|line| serde_json::from_str(line).ok())?;
    let mut names = Vec::new();
    for (binary, suite) in list["rust-suites"].as_object()? {
        let tests = suite["testcases"].as_object()?.keys();
        names.extend(tests.map(|test| format!("{binary} {test}")));
    }
    Some(names)
}

fn doctests(output: &str) -> Vec<Case> {
    let case = |line: &str| {
        let (name, result) = line.strip_prefix("test ")?.rsplit_once(" ... ")?;
        let verdict = match result {
            "ok" => Verdict::Passed,
            "FAILED" => Verdict::Failed,
            _ => Verdict::Skipped,
        };
        Some(Case {
            name: name.to_owned(),
            verdict,
            took: Duration::ZERO,
            output: output.to_owned(),
        })
    };
    output.lines().filter_map(case).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listed_tests_are_named_by_their_binary() {
        let output = r#"    Finished `test` profile
{"rust-suites":{"a":{"testcases":{"x::y":{"ignored":true}}},"b::all":{"testcases":{"x::y":{}}}}}"#;
        assert_eq!(listed(output).unwrap(), ["a x::y", "b::all x::y"]);
        assert_eq!(listed("error: no such command"), None);
    }

    #[test]
    fn doctests_are_read_line_by_line() {
        let output = "test a.rs - (line 1) - compile ... ok\ntest a.rs - (line 2) ... FAILED\n\
            test a.rs - (line 3) ... ignored\ntest result: FAILED. 1 passed; 1 failed; 1 ignored\n";
        let verdicts: Vec<Verdict> = doctests(output).iter().map(|case| case.verdict).collect();
        assert_eq!(
            verdicts,
            [Verdict::Passed, Verdict::Failed, Verdict::Skipped]
        );
    }
}
