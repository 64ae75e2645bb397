//! Runs the Rust tests with cargo-nextest, which `.config/nextest.toml` tells how to schedule them.

use core::time::Duration;
use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result};
use serde_json::Value;

use super::report::{Case, Report, Verdict};
use super::{filters, junit};
use crate::step::Step;
use crate::{install, server};

/// Cargo's arguments for the tests, and for whatever is to reuse their build. A narrower choice of
/// packages would change the features of dependencies, and compile them again.
const WORKSPACE: [&str; 2] = ["--workspace", "--config=xtask/tests.toml"];
const PROFILE: &str = "--profile=fresh";
/// The unit tests of these packages take minutes to compile, so only their own step builds them.
const WITHOUT_MORE_UNIT: [&str; 3] = [
    "--exclude=otterkeeper-sim",
    WITHOUT_PAGE[0],
    WITHOUT_PAGE[1],
];
const WITHOUT_PAGE: [&str; 2] = [
    "--exclude=otterkeeper-web",
    "--exclude=otterkeeper-web-model",
];
/// Files that describe the workspace and the compiled tests. With them nextest does not call cargo,
/// which would wait for any build that runs beside the tests.
const METADATA: &str = "xtask/metadata.json";
const BINARIES: &str = "xtask/binaries.json";
const LIBRARIES: &str = "xtask/libraries.json";

/// Each kind of test has its own profile and results, so different kinds can run at the same time.
#[derive(Clone, Copy)]
pub(crate) enum Kind {
    /// Tests that need nothing but a compiler.
    Plain,
    /// Plain tests that run in the background.
    Simulation,
    /// Like `Simulation`, with those that are ignored because they take long.
    LongSimulation,
    /// Tests that start processes, even ignored ones. Their variables must point to what they need.
    Processes,
}

pub(crate) struct Runner {
    nextest: PathBuf,
    /// The debug server that is built with the tests. It serves the draft page.
    pub(super) server: PathBuf,
    /// A file with Cargo's JSON messages, which name the libraries that were built for the tests.
    pub(super) libraries: PathBuf,
}

impl Runner {
    /// Compiles the tests, and records each in the report as skipped until it runs.
    pub(crate) fn build(report: &Report) -> Result<Self> {
        let nextest = install::nextest()?;
        let build = |what| {
            Step::cargo(
                what,
                &["build", "--tests", "--bin=otterkeeper", "--bin=versus"],
            )
            .args(&WORKSPACE)
            .args(&WITHOUT_MORE_UNIT)
            .args(&[PROFILE])
        };
        build("compile the tests").run()?;
        let messages = build("list the libraries").args(&["--message-format=json"]);
        let messages = messages.quiet().run()?.output;
        // Any other debug build of the server overwrites the original.
        let server = server::copy_to(&crate::target("fresh/otterkeeper"), &crate::target("xtask"))?;
        let libraries = crate::target(LIBRARIES);
        fs::write(&libraries, messages)?;
        let runner = Self {
            nextest,
            server,
            libraries,
        };
        let metadata = ["metadata", "--format-version=1", "--all-features"];
        save_json(Step::cargo("describe the workspace", &metadata), METADATA)?;
        let binaries = runner
            .nextest_with_cargo("list the test binaries", "list")
            .args(&WITHOUT_MORE_UNIT)
            .args(&["--list-type=binaries-only", "--message-format=json"]);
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
        report: &Report,
        kind: Kind,
        what: &str,
        filter: &str,
        adjust: impl FnOnce(Step) -> Step,
    ) {
        let (profile, ignored) = match kind {
            Kind::Plain => ("default", "default"),
            Kind::Simulation => ("simulations", "default"),
            Kind::LongSimulation => ("simulations", "all"),
            Kind::Processes => ("processes", "all"),
        };
        let step = self
            .nextest(what, "run")
            .args(&["--run-ignored", ignored, "-E", filter])
            .envs(std::env::current_exe().map(|program| ("XTASK", program)))
            .env("VERSUS", crate::target("fresh/versus"))
            .env("XDG_STATE_HOME", crate::target("state"))
            .env("OTTERKEEPER_BIN", &self.server);
        run_with_profile(report, adjust(step), profile);
    }

    /// Compiles and runs the unit tests that [`build`](Self::build) has left out.
    pub(super) fn run_more_unit_tests(&self, report: &Report, what: &str) {
        let step = self.nextest_with_cargo(what, "run");
        run_with_profile(report, step.args(&["-E", filters::MORE_UNIT]), "builds");
    }

    /// nextest cannot run the examples in documentation.
    pub(super) fn run_doctests(&self, report: &Report, what: &str) {
        let step = Step::cargo(what, &["test", "--doc", "--no-fail-fast", PROFILE]);
        // The page's packages have none, and would be compiled for nothing.
        let step = step.args(&WORKSPACE).args(&WITHOUT_PAGE).limit_silence();
        report.tests(step, |output| Ok(doctests(output)));
    }

    fn nextest(&self, what: &str, subcommand: &str) -> Step {
        self.command(what, subcommand)
            .args(&["--cargo-metadata".into(), crate::target(METADATA)])
            .args(&["--binaries-metadata".into(), crate::target(BINARIES)])
    }

    /// A nextest call that compiles first. It has no time limit, so only nextest's per-test limit
    /// applies.
    fn nextest_with_cargo(&self, what: &str, subcommand: &str) -> Step {
        self.command(what, subcommand)
            .unlimited()
            .args(&WORKSPACE)
            .args(&["--tests", "--cargo-profile=fresh"])
    }

    fn command(&self, what: &str, subcommand: &str) -> Step {
        Step::new(what, &self.nextest)
            .args(&["nextest", subcommand])
            .env("CARGO_TARGET_DIR", crate::root().join("target"))
    }
}

fn run_with_profile(report: &Report, step: Step, profile: &str) {
    let results = crate::target(&format!("nextest/{profile}/junit.xml"));
    // The file exists only if nextest was run by hand.
    let _ = fs::remove_file(&results);
    report.tests(step.args(&["--profile", profile]), |_| {
        junit::take(&results)
    });
}

/// Builds the Rust programs that the npm package's tests run, and returns their folder.
pub(super) fn sample() -> Result<PathBuf> {
    Step::cargo(
        "build the Rust samples",
        &["build", "--example=getting_started", "--example=actor"],
    )
    .args(&WORKSPACE)
    .args(&[PROFILE])
    .run()?;
    Ok(crate::target("fresh/examples"))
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
