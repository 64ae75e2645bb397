//! `cargo xtask test`: which tests run when, and what they need. A step that fails stops only those that need its
//! result.

mod chart;
mod checks;
mod junit;
mod needs;
mod released;
mod report;
mod runner;
mod suites;

use core::ops::Range;
use core::time::Duration;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use anyhow::Result;

pub(crate) use self::report::Report;
pub(crate) use self::runner::{Kind, Runner};
use self::suites::{DEEP_SEARCH, LONG, PROCESSES, PROGRAMS, REST, SIMULATIONS, SWARM, ZOOKEEPER};
use crate::screen::say;
use crate::step::{Step, both, in_background};
use crate::toolchain::{self, Toolchain};
use crate::{dist, install, npm, page, play, server, versus, web};

/// How many random clusters run with `--quick`. The main suite runs the tests' default numbers.
const QUICK_SEEDS: &str = "30";
/// Which of the commit's own seeds `--rest` runs, and which `--long` adds.
const REST_SEEDS: Range<u64> = 0..1_000;
const LONG_SEEDS: Range<u64> = 1_000..20_000;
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
    /// Only what CI runs after the main suite: lints, the last release, the npm package, nemesis
    /// and the other browser tests
    #[arg(long, group = "extent")]
    rest: bool,
    /// --full, then --long-only
    #[arg(long, group = "extent")]
    long: bool,
    /// Only what --long adds to CI: more random clusters, optimised builds, older releases,
    /// packages, other targets, and --against-zookeeper
    #[arg(long, group = "extent")]
    long_only: bool,
    /// Only this: the same 100,000 requests to ZooKeeper 3.9.5 and to three nodes, and all answers compared
    #[arg(long, group = "extent")]
    against_zookeeper: bool,
    /// Only this: each deployment in the table of swaps, first on ZooKeeper 3.9.5 and then swapped
    #[arg(long, group = "extent")]
    swap: bool,
    /// Only this: the npm package in Node 20 and 24, Deno, Bun and Chromium
    #[arg(long, group = "extent")]
    runtimes: bool,
    /// Only this: the Helm chart's rollouts, under a real control plane without containers
    #[arg(long, group = "extent")]
    kubernetes: bool,
    /// Adds the results to those in this file, so that the last line covers several runs and counts each test once
    #[arg(long, value_name = "FILE")]
    tally: Option<PathBuf>,
}

impl Options {
    fn has_main(&self) -> bool {
        !self.quick
            && !self.rest
            && !self.long_only
            && !self.against_zookeeper
            && !self.swap
            && !self.runtimes
            && !self.kubernetes
    }

    fn has_long(&self) -> bool {
        self.long || self.long_only
    }

    fn has_rest(&self) -> bool {
        self.rest || self.full || self.long
    }
}

/// Exits with 1 if anything failed.
pub(crate) fn test(options: &Options) -> Result<ExitCode> {
    needs::check(options)?;
    let report = match &options.tally {
        Some(file) => Report::load(file)?,
        None => Report::default(),
    };
    let all = checks::LINTS
        .iter()
        .chain(&checks::TARGETS)
        .chain(&checks::RELEASE);
    for name in all.map(|(name, _)| *name).chain([
        checks::FORMAT.0,
        checks::DOCUMENTATION.0,
        PLAY,
        PLAY_RELEASE,
    ]) {
        report.not_run_yet(name);
    }
    if options.quick {
        quick(&report);
    }
    if options.has_main() {
        main_suite(&report);
    }
    if options.has_rest() {
        report.prepare(rest(&report));
    }
    if options.has_long() {
        report.prepare(long(&report));
    }
    if options.against_zookeeper {
        let run = |runner| against_zookeeper(&runner, &versus::build_server()?);
        report.prepare(Runner::build(&report).and_then(run));
    }
    if options.runtimes {
        let run = |runner: Runner| {
            let (tarball, others) = (npm::pack()?, install::other_runtimes()?);
            npm_package(&report, &runner.server, &tarball, &rust_sample()?, &others)
        };
        report.prepare(Runner::build(&report).and_then(run));
    }
    if options.kubernetes {
        report.prepare(chart::roll_out(&report));
    }
    if options.swap {
        report.prepare(swap(&report));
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
        runner.run(
            Kind::Plain,
            "unit tests, stories and simulations",
            &format!("not ({PROCESSES} | {REST})"),
            |step| step.env("OTTERKEEPER_SEEDS", QUICK_SEEDS),
        );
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
                report.prepare(browser("main stories in a browser", install::chromium)),
            )
        },
        || report.prepare(Runner::build(report)),
    );
    let Some(runner) = runner else { return };
    // The seeds are the same on every run, so that a newcomer never meets a failure that CI has not seen.
    let simulate = || {
        runner.run(
            Kind::Simulation,
            "the core and its simulations",
            SIMULATIONS,
            |step| step,
        )
    };
    // Tests with processes mostly wait, and the simulations fill the gaps.
    both(
        || in_background(simulate),
        || {
            runner.run(
                Kind::Plain,
                "other unit tests",
                &format!("not ({SIMULATIONS} | {PROCESSES} | {REST})"),
                |step| step,
            );
            runner.run_doctests();
            if let Some(python) = python {
                let filter = format!("{PROCESSES} - {REST}");
                runner.run(Kind::Processes, "real processes", &filter, |step| {
                    step.env("OTTERKEEPER_PYTHON", python)
                });
            }
            if let (Some(page), Some(step)) = (page, browser) {
                in_browser(
                    report,
                    step.env("OTTERKEEPER_STORIES", "main"),
                    &page,
                    &runner.server,
                );
                report.check(PLAY, || play::check_all(&runner.server, false));
            }
        },
    );
}

/// What CI adds to the main suite. It tests the same builds of the server and the page.
///
/// The tests that mostly wait run one after the other, and everything that only computes fills the
/// gaps. The browser goes first, because it needs no further build.
fn rest(report: &Report) -> Result<()> {
    let runner = Runner::build(report)?;
    let page = report.prepare(page::draft());
    let stories = || {
        let Some(page) = &page else { return Ok(()) };
        let step = browser("other stories in a browser", install::light_chromium)?
            .env("OTTERKEEPER_STORIES", "rest");
        in_browser(report, step, page, &runner.server);
        Ok(())
    };
    // Cargo locks a build folder, so each of these two keeps to its own.
    let wasm = || {
        let environment = report.prepare(rest_environment());
        (environment, report.prepare(npm::pack()))
    };
    let native = || {
        let release = report.prepare(released::last_server());
        let sample = report.prepare(rust_sample());
        let what = "programs for earlier releases";
        runner.run(Kind::Processes, what, PROGRAMS, |step| step);
        (release, sample)
    };
    let (((environment, tarball), (release, sample)), _) = both(
        || in_background(|| both(wasm, native)),
        || report.prepare(stories()),
    );

    let compute = || {
        checks::run(report, &checks::LINTS);
        checks::run(report, &checks::RELEASE);
        checks::run(report, &[checks::DOCUMENTATION]);
        swarm(&runner, REST_SEEDS);
    };
    let wait = || {
        if let (Some(environment), Some(release)) = (environment, release) {
            let filter = format!("{REST} - {LONG}");
            runner.run(
                Kind::Processes,
                "the last release, faults and monitoring",
                &filter,
                |step| step.envs(environment).env("OTTERKEEPER_RELEASES", release),
            );
        }
        if let (Some(tarball), Some(sample)) = (tarball, sample) {
            report.prepare(npm_package(report, &runner.server, &tarball, &sample, &[]));
        }
        report.prepare(chart::render(report, &runner.server));
        if let Some(page) = &page {
            report.prepare(site(report, page, &runner.server));
        }
    };
    both(|| in_background(compute), wait);
    Ok(())
}

/// What `--long` adds to CI: more seeds, the builds that are shipped, older releases and ZooKeeper.
fn long(report: &Report) -> Result<()> {
    let runner = Runner::build(report)?;
    let compute = || {
        swarm(&runner, LONG_SEEDS);
        runner.run(Kind::Processes, "the deeper search", DEEP_SEARCH, |step| {
            step
        });
        checks::run(report, &checks::TARGETS);
    };
    let on_release_build = || {
        let (page, releases) = both(page::optimised, released::servers);
        let (page, server) = (page?, server::staging()?);
        let mut environment = [rest_environment()?, pack(&server)?].concat();
        environment.push(("OTTERKEEPER_RELEASES", releases?));
        runner.run(
            Kind::Processes,
            "real processes of a release build",
            &format!("{PROCESSES} | {REST}"),
            |step| step.envs(environment),
        );
        in_browser(
            report,
            browser("stories on the optimised page", install::chromium)?,
            &page,
            &server,
        );
        report.check(PLAY_RELEASE, || play::check_all(&server, true));
        report.check(PLAY, || {
            page::draft()?;
            play::check_all(&server::draft()?, false)
        });
        against_zookeeper(&runner, &server)
    };
    both(|| in_background(compute), on_release_build).1
}

/// Runs random clusters with some of this commit's seeds.
fn swarm(runner: &Runner, seeds: Range<u64>) {
    let from = first_seed(&commit().unwrap_or_default()) + seeds.start;
    let count = seeds.end - seeds.start;
    say(&format!("     seeds from {from} on"));
    runner.run(
        Kind::Simulation,
        &format!("{count} random clusters"),
        SWARM,
        |step| {
            step.env("OTTERKEEPER_FROM", from.to_string())
                .env("OTTERKEEPER_SEEDS", count.to_string())
                .limit(LONG_LIMIT)
        },
    );
}

/// Without Java, the same tests use what it was recorded to do.
fn swap(report: &Report) -> Result<()> {
    let runner = Runner::build(report)?;
    let (python, zookeeper) = (install::python_with_kazoo()?, versus::zookeeper()?);
    // The table finds 3.4.14 beside the newest version.
    versus::other_zookeepers()?;
    for (kind, what, filter) in [
        (Kind::Plain, "properties files", "test(java_properties)"),
        (Kind::Processes, "swaps", "test(every_deployment)"),
    ] {
        runner.run(kind, what, filter, |step| {
            step.env("OTTERKEEPER_PYTHON", &python)
                .env("OTTERKEEPER_ZOOKEEPER", &zookeeper)
        });
    }
    Ok(())
}

/// ZooKeeper and Otterkeeper get the same requests. It takes minutes and needs Java, so CI leaves it out.
fn against_zookeeper(runner: &Runner, server: &Path) -> Result<()> {
    let others = versus::other_zookeepers()?.into_iter();
    let others = Vec::from_iter(others.map(|(version, path)| format!("{version}={path}")));
    let (python, zookeeper) = (install::python_with_kazoo()?, versus::zookeeper()?);
    runner.run(Kind::Processes, "against ZooKeeper", ZOOKEEPER, |step| {
        step.env("OTTERKEEPER_BIN", server)
            .env("OTTERKEEPER_PYTHON", python)
            .env("OTTERKEEPER_ZOOKEEPER", zookeeper)
            .env("OTTERKEEPER_OTHER_ZOOKEEPERS", others.join(","))
            .limit(LONG_LIMIT)
    });
    Ok(())
}

fn site(report: &Report, page: &Path, server: &Path) -> Result<()> {
    let step = browser_tests(
        "the site",
        "tests/browser/site.mjs",
        install::light_chromium,
    )?;
    in_browser(report, step, &web::test_site(page)?, server);
    Ok(())
}

/// Builds the Rust program of the getting-started guide.
fn rust_sample() -> Result<PathBuf> {
    Step::cargo(
        "build the Rust sample",
        &["build", "--example=getting_started"],
    )
    .args(&runner::BUILD)
    .run()?;
    Ok(crate::target("fresh/examples/getting_started"))
}

/// Tests the npm package outside of the checkout: in Node, Chromium and these other runtimes.
fn npm_package(
    report: &Report,
    server: &Path,
    tarball: &Path,
    sample: &Path,
    others: &[PathBuf],
) -> Result<()> {
    let node = install::supported_node()?;
    let step = node_tests("the npm package", &node, "tests/npm/package.mjs")
        .env("OTTERKEEPER_SAMPLE", sample)
        .env("OTTERKEEPER_RUNTIMES", std::env::join_paths(others)?);
    report.tests(npm::with_tools(step, tarball, server)?, |_| {
        junit::take(&browser_results())
    });
    Ok(())
}

fn node_tests(what: &str, node: &Path, file: &str) -> Step {
    Step::new(what, node)
        .args(&[
            "--test",
            "--test-reporter=tap",
            "--test-reporter-destination=stdout",
        ])
        .args(&["--test-reporter=junit", "--test-reporter-destination"])
        .args(&[browser_results()])
        .args(&[file])
}

/// Packages a server, and returns the variables that point to both.
fn pack(server: &Path) -> Result<Vec<(&'static str, PathBuf)>> {
    // Not `target/dist`, which holds the user's own packages.
    let packages = crate::target("packages");
    dist::pack(server, &packages)?;
    Ok(vec![
        ("OTTERKEEPER_DIST", packages),
        ("OTTERKEEPER_BIN", server.to_owned()),
    ])
}

/// Builds and installs what the [`REST`] tests need, and returns the variables that point to it.
fn rest_environment() -> Result<Vec<(&'static str, PathBuf)>> {
    let mut variables = vec![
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
    let mut variables = vec![("OTTERKEEPER_BAD_DISK", server::faulty_disk()?)];
    variables.extend(install::faketime().map(|library| ("OTTERKEEPER_FAKETIME", library)));
    Ok(variables)
}

/// Builds the core as bare wasm, whose digests are compared with the native ones.
fn digest() -> Result<PathBuf> {
    // Together with the draft page, it reuses the core that was compiled for that.
    let package = [&page::DRAFT[..], &["-p=otterkeeper-digest"]].concat();
    Toolchain::find(toolchain::PAGE)?
        .build(
            "build the core as wasm",
            toolchain::PAGE,
            "std,panic_abort",
            &package,
        )
        .run()?;
    let folder = toolchain::folder().join(toolchain::PAGE);
    Ok(folder.join("draft/otterkeeper_digest.wasm"))
}

/// Installs a browser and its driver, and returns the step that runs the browser tests.
fn browser(what: &str, install_browser: fn() -> Result<PathBuf>) -> Result<Step> {
    browser_tests(what, "tests/browser/page.mjs", install_browser)
}

fn browser_tests(what: &str, file: &str, install_browser: fn() -> Result<PathBuf>) -> Result<Step> {
    let chromium = install_browser()?;
    Ok(node_tests(what, Path::new("node"), file)
        .env("TMPDIR", install::browser::temp_folder(&chromium)?)
        .env("OTTERKEEPER_CHROMIUM", chromium)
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
