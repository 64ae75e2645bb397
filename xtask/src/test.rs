//! `cargo xtask test`: which tests run when, and what they need. A step that fails stops only those that need its
//! result.

mod checks;
mod junit;
mod released;
mod report;
mod runner;

use core::time::Duration;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use anyhow::Result;

pub(crate) use self::report::Report;
pub(crate) use self::runner::Runner;
use crate::screen::say;
use crate::step::{Step, both};
use crate::toolchain::{self, Toolchain};
use crate::{dist, install, page, play, server, versus};

/// Ignored tests that need real ZooKeeper. All filters are in nextest's language.
const ZOOKEEPER: &str = "test(/^zookeeper::java::/)";
/// Ignored tests that compile the programs written for earlier releases.
const PROGRAMS: &str = "test(/^released::program::/)";
/// Other ignored tests that need more than a debug server and kazoo. Those that no filter names run in the main suite.
const STAGING: &str = "test(/^staging::/)";
/// The random clusters. The simulator has unit tests of the same name.
const SWARM: &str = "package(otterkeeper-tests) & test(/^sim::swarm::/)";

/// How many random clusters run with `--quick`, `--rest` and `--long`. The main suite runs the tests' default numbers.
const QUICK_SEEDS: &str = "30";
const REST_SEEDS: &str = "5000";
const LONG_SEEDS: &str = "20000";
/// The time limit of the steps that `--long` extends.
const LONG_LIMIT: Duration = Duration::from_secs(2 * 60 * 60);
/// The checks that `cargo xtask play` passes with each build.
const PLAY: &str = "three nodes serve the draft page";
const PLAY_RELEASE: &str = "three nodes serve the optimised page";

#[derive(clap::Args)]
pub(crate) struct Options {
    /// The inner loop: lints and the tests without processes or a browser, with few random clusters
    #[arg(long, group = "extent")]
    quick: bool,
    /// Everything that CI runs: the main suite, then --rest
    #[arg(long, group = "extent")]
    full: bool,
    /// Only what CI runs after the main suite: lints, other targets, earlier releases, packages, nemesis and all browser tests
    #[arg(long, group = "extent")]
    rest: bool,
    /// --full with 20,000 random clusters, then --against-zookeeper
    #[arg(long, group = "extent")]
    long: bool,
    /// Only this: the same 100,000 requests to ZooKeeper 3.9.5 and to three nodes, and all answers compared
    #[arg(long, group = "extent")]
    against_zookeeper: bool,
    /// Adds the results to those in this file, so that the last line covers several runs and counts each test once
    #[arg(long, value_name = "FILE")]
    tally: Option<PathBuf>,
}

/// Exits with 1 if anything failed.
pub(crate) fn test(options: &Options) -> Result<ExitCode> {
    let report = match &options.tally {
        Some(file) => Report::load(file)?,
        None => Report::default(),
    };
    let all = checks::LINTS.iter().chain(&checks::BUILDS);
    for name in all
        .map(|(name, _)| *name)
        .chain([checks::FORMAT.0, PLAY, PLAY_RELEASE])
    {
        report.not_run_yet(name);
    }
    if options.quick {
        quick(&report);
    } else if !options.rest && !options.against_zookeeper {
        main_suite(&report);
    }
    if options.rest || options.full || options.long {
        rest(&report, if options.long { LONG_SEEDS } else { REST_SEEDS });
    }
    if options.against_zookeeper || options.long {
        against_zookeeper(&report);
    }
    if let Some(file) = &options.tally {
        report.save(file)?;
    }
    Ok(report.close())
}

fn quick(report: &Report) {
    checks::run(report, &[checks::FORMAT]);
    checks::run(report, &checks::LINTS);
    if let Some(runner) = report.prepare(Runner::build(report)) {
        runner.run(without_processes(&runner).env("OTTERKEEPER_SEEDS", QUICK_SEEDS));
        runner.run_doctests();
    }
}

/// The README's command.
fn main_suite(report: &Report) {
    checks::run(report, &[checks::FORMAT]);
    let ((page, python, browser), runner) = both(
        || {
            let page = report.prepare(page::draft());
            let python = report.prepare(install::python_with_kazoo());
            (
                page,
                python,
                report.prepare(browser("main stories in a browser")),
            )
        },
        || report.prepare(Runner::build(report)),
    );
    let Some(runner) = runner else { return };
    runner.run(without_processes(&runner));
    runner.run_doctests();
    if let Some(python) = python {
        let filter = format!("not ({ZOOKEEPER} | {PROGRAMS} | {STAGING})");
        let step = runner.ignored("real processes", &filter);
        runner.run(
            step.env("OTTERKEEPER_BIN", &runner.server)
                .env("OTTERKEEPER_PYTHON", python),
        );
    }
    if let (Some(page), Some(step)) = (page, browser) {
        in_browser(
            report,
            step.env("OTTERKEEPER_STORIES", "main"),
            &page,
            &runner.server,
        );
    }
}

/// The seeds are the same on every run, so that a newcomer never meets a failure that CI has not seen.
fn without_processes(runner: &Runner) -> Step {
    runner.plain("unit tests, stories and simulations", "all()")
}

/// What CI adds to the main suite. Everything is compiled first, so that no compiler starves a test of real processes.
fn rest(report: &Report, seeds: &str) {
    let runner = report.prepare(Runner::build(report));
    let ((shipped, environment), (draft, releases)) = both(
        || {
            let shipped = report.prepare(shipped());
            let environment = shipped
                .as_ref()
                .and_then(|(_, server)| report.prepare(staging_environment(server)));
            (shipped, environment)
        },
        || {
            checks::run(report, &checks::LINTS);
            checks::run(report, &checks::BUILDS);
            // The draft comes last, because the releases are built into the same file.
            let releases = report.prepare(released::servers());
            (
                report.prepare(page::draft().and_then(|_| server::draft())),
                releases,
            )
        },
    );
    if let Some(server) = draft {
        report.check(PLAY, || play::check_all(&server, false));
    }
    let Some(runner) = runner else { return };
    let from = first_seed(&commit().unwrap_or_default());
    let swarm = runner
        .plain("random clusters", SWARM)
        .env("OTTERKEEPER_FROM", from.to_string())
        .env("OTTERKEEPER_SEEDS", seeds);
    say(&format!("     seeds from {from} on"));
    runner.run(swarm.limit(LONG_LIMIT));
    let Some((page, server)) = shipped else {
        return;
    };
    let programs = runner.ignored("programs for earlier releases", PROGRAMS);
    runner.run(programs.env("OTTERKEEPER_BIN", &server));
    if let (Some(environment), Some(releases)) = (environment, releases) {
        // This repeats the main suite's tests with processes, on a server that is built as it is shipped.
        let filter = format!("not ({ZOOKEEPER} | {PROGRAMS})");
        let step = runner
            .ignored("real processes of a release build", &filter)
            .envs(environment);
        runner.run(
            step.env("OTTERKEEPER_BIN", &server)
                .env("OTTERKEEPER_RELEASES", releases),
        );
    }
    report.check(PLAY_RELEASE, || play::check_all(&server, true));
    if let Some(step) = report.prepare(browser("all stories in a browser")) {
        in_browser(report, step, &page, &server);
    }
}

/// ZooKeeper and Otterkeeper get the same requests. It takes minutes and needs Java, so CI leaves it out.
fn against_zookeeper(report: &Report) {
    report.prepare((|| {
        let runner = Runner::build(report)?;
        install::kerberos()?;
        let others = versus::other_zookeepers()?.into_iter();
        let others: Vec<String> = others
            .map(|(version, path)| format!("{version}={path}"))
            .collect();
        let step = runner
            .ignored("against ZooKeeper", ZOOKEEPER)
            .env("OTTERKEEPER_BIN", versus::build_server()?)
            .env("OTTERKEEPER_PYTHON", install::python_with_kazoo()?)
            .env("OTTERKEEPER_ZOOKEEPER", versus::zookeeper()?)
            .env("OTTERKEEPER_OTHER_ZOOKEEPERS", others.join(","));
        runner.run(step.limit(LONG_LIMIT));
        Ok(())
    })());
}

/// The optimised page, and a release build of the server that contains it.
fn shipped() -> Result<(PathBuf, PathBuf)> {
    install::node("to optimise the page")?;
    Ok((page::optimised()?, server::staging()?))
}

/// Builds and installs what the [`STAGING`] tests need, and returns the variables that point to it.
fn staging_environment(server: &Path) -> Result<Vec<(&'static str, PathBuf)>> {
    // Not `target/dist`, which holds the user's own packages.
    let packages = crate::target("packages");
    dist::pack(server, &packages)?;
    install::kerberos()?;
    let mut variables = vec![
        ("OTTERKEEPER_DIST", packages),
        ("OTTERKEEPER_DIGEST_WASM", digest()?),
        ("OTTERKEEPER_PYTHON", install::python_with_kazoo()?),
        ("OTTERKEEPER_CHDB", install::python_with_chdb()?),
        ("OTTERKEEPER_PROMETHEUS", install::prometheus()?),
        ("OTTERKEEPER_FAKETIME", install::faketime()?),
    ];
    variables.extend(nemesis_environment()?);
    Ok(variables)
}

/// The libraries that give a server a faulty disk and, if one can be had, a wrong clock.
pub(crate) fn nemesis_environment() -> Result<Vec<(&'static str, PathBuf)>> {
    let disk = ["build", "--profile", "staging", "-p", "otterkeeper-disk"];
    Step::cargo("build the faulty disk", &disk).run()?;
    let mut variables = vec![(
        "OTTERKEEPER_BAD_DISK",
        crate::target("staging/libotterkeeper_disk.so"),
    )];
    variables.extend(install::faketime().map(|library| ("OTTERKEEPER_FAKETIME", library)));
    Ok(variables)
}

/// Builds the core as bare wasm, whose digests are compared with the native ones.
fn digest() -> Result<PathBuf> {
    let package = ["--release", "-p", "otterkeeper-digest"];
    Toolchain::find(toolchain::PAGE)?
        .build(
            "build the core as wasm",
            toolchain::PAGE,
            "std,panic_abort",
            &package,
        )
        .run()?;
    let folder = toolchain::folder().join(toolchain::PAGE);
    Ok(folder.join("release/otterkeeper_digest.wasm"))
}

/// Installs headless Chromium and its driver, and returns the step that runs the browser tests.
fn browser(what: &str) -> Result<Step> {
    Ok(Step::new(what, "node")
        .args(&[
            "--test",
            "--test-reporter=tap",
            "--test-reporter-destination=stdout",
        ])
        .args(&["--test-reporter=junit", "--test-reporter-destination"])
        .args(&[browser_results()])
        .args(&["tests/browser/page.mjs"])
        .without_env("OTTERKEEPER_STORIES")
        .env("OTTERKEEPER_CHROMIUM", install::chromium()?)
        .env("OTTERKEEPER_PLAYWRIGHT", install::playwright()?)
        .env("OTTERKEEPER_AXE", install::axe()?))
}

fn in_browser(report: &Report, step: Step, page: &Path, server: &Path) {
    let step = step
        .env("OTTERKEEPER_WWW", page)
        .env("OTTERKEEPER_BIN", server);
    report.tests(step, |_| junit::take(&browser_results()));
}

fn browser_results() -> PathBuf {
    crate::target("xtask/browser.xml")
}

/// The commit that is checked out; `None` without git or outside a checkout.
fn commit() -> Option<String> {
    let output = Command::new("git")
        .args(["rev-parse", "HEAD"])
        .current_dir(crate::root())
        .output()
        .ok()?;
    String::from_utf8(output.stdout).ok()
}

/// The first of a million seeds that belong to a commit: each commit tries new ones, and a rerun the same.
fn first_seed(commit: &str) -> u64 {
    let digits = commit.get(..8).unwrap_or_default();
    u64::from_str_radix(digits, 16).unwrap_or(1) * 1_000_000
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commit_has_seeds_of_its_own() {
        assert_eq!(first_seed("0000002adeadbeef"), 42_000_000);
        assert_eq!(first_seed(""), 1_000_000);
    }
}
