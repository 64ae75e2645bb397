//! Runs the Rust tests with cargo-nextest, which `.config/nextest.toml` tells how to schedule them.

use core::time::Duration;
use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result};
use serde_json::Value;

use super::junit;
use super::report::{Case, Report, Verdict};
use crate::step::Step;
use crate::{install, server};

/// Every step selects all packages: any other choice changes the features of dependencies and compiles them again.
const WORKSPACE: &str = "--workspace";
const CONFIG: &str = "--config=xtask/tests.toml";
/// Cargo's arguments for the tests, and for whatever is to reuse their build.
pub(super) const BUILD: [&str; 3] = [WORKSPACE, CONFIG, "--profile=fresh"];
/// Files that describe the workspace and the compiled tests. With them nextest does not call cargo,
/// which would wait for any build that runs beside the tests.
const METADATA: &str = "xtask/metadata.json";
const BINARIES: &str = "xtask/binaries.json";

/// Each kind of test has its own profile and results, so different kinds can run at the same time.
#[derive(Clone, Copy)]
pub(crate) enum Kind {
    /// Tests that need nothing but a compiler.
    Plain,
    /// Plain tests that run in the background.
    Simulation,
    /// Tests that start processes, even ignored ones. Their variables must point to what they need.
    Processes,
}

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
        Step::cargo(
            "compile the tests",
            &["build", "--tests", "--bin=otterkeeper"],
        )
        .args(&BUILD)
        .run()?;
        // Any other debug build of the server overwrites the original.
        let server = server::copy_to(&crate::target("fresh/otterkeeper"), &crate::target("xtask"))?;
        let runner = Self {
            nextest,
            server,
            report,
        };
        let metadata = ["metadata", "--format-version=1", "--all-features"];
        save_json(Step::cargo("describe the workspace", &metadata), METADATA)?;
        let binaries = Step::new("list the test binaries", &runner.nextest)
            .args(&[
                "nextest",
                "list",
                WORKSPACE,
                CONFIG,
                "--cargo-profile=fresh",
                "--list-type=binaries-only",
                "--message-format=json",
            ])
            .env("CARGO_TARGET_DIR", crate::root().join("target"));
        save_json(binaries, BINARIES)?;
        let list = runner
            .nextest("list the tests", "list")
            .args(&["--message-format=json"]);
        for name in listed(&list.quiet().run()?.output).context("nextest lists no tests")? {
            report.not_run_yet(&name);
        }
        Ok(runner)
    }

    /// Runs the tests that match `filter`, against the debug server unless `adjust` names another.
    pub(crate) fn run(
        &self,
        kind: Kind,
        what: &str,
        filter: &str,
        adjust: impl FnOnce(Step) -> Step,
    ) {
        let (profile, ignored) = match kind {
            Kind::Plain => ("default", "default"),
            Kind::Simulation => ("simulations", "default"),
            Kind::Processes => ("processes", "all"),
        };
        let step = self
            .nextest(what, "run")
            .args(&["--profile", profile, "--run-ignored", ignored, "-E", filter])
            .envs(std::env::current_exe().map(|program| ("XTASK", program)))
            .env("OTTERKEEPER_BIN", &self.server);
        let results = crate::target(&format!("nextest/{profile}/junit.xml"));
        // There is one only if nextest was run by hand.
        let _ = fs::remove_file(&results);
        self.report.tests(adjust(step), |_| junit::take(&results));
    }

    /// nextest cannot run the examples in documentation.
    pub(crate) fn run_doctests(&self) {
        let step = Step::cargo(
            "examples in documentation",
            &["test", "--doc", "--no-fail-fast"],
        );
        self.report
            .tests(step.args(&BUILD), |output| Ok(doctests(output)));
    }

    fn nextest(&self, what: &str, verb: &str) -> Step {
        Step::new(what, &self.nextest)
            .args(&["nextest", verb])
            .args(&["--cargo-metadata".into(), crate::target(METADATA)])
            .args(&["--binaries-metadata".into(), crate::target(BINARIES)])
            .env("CARGO_TARGET_DIR", crate::root().join("target"))
    }
}

/// Saves the line of JSON that a step prints among its messages.
fn save_json(step: Step, file: &str) -> Result<()> {
    let outcome = step.quiet().run()?;
    let json = outcome.output.lines().find(|line| line.starts_with('{'));
    let json = json.with_context(|| format!("`{}` printed no JSON", outcome.what))?;
    Ok(fs::write(crate::target(file), json)?)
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
