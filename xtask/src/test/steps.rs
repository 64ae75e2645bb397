//! Every step of `cargo xtask test`, and the suites that combine them.

use core::ops::Range;

use anyhow::Result;

use self::Lane::{Compiler, Foreground, Simulator};
use self::Requirement::{Clippy, Linux, Programs, Rustfmt, Wasm};
use super::builds::Build::{self, Digest, LastRelease, Npm, Page, Sample, Tests};
use super::run::Run;
use super::runner::{Kind, Runner};
use super::{browser, chart, checks, filters, mutants, seeds, servers};
use crate::install::system::{
    BUBBLEWRAP, CHROMIUM, CURL, FAKETIME, GIT, JAVA, JETTY, KERBEROS, KOREAN_FONT, LINTIAN, NODE,
    Need, OPENSSL, PROMETHEUS, PYTHON, SHELLCHECK, SYSTEMD, TIMEOUT, UTIL_LINUX,
};

/// The smallest part of a suite that can run alone.
pub(super) struct TestStep {
    pub(super) name: &'static str,
    pub(super) about: &'static str,
    pub(super) lane: Lane,
    /// What the system must provide. Without it, only this step is left out.
    pub(super) needs: &'static [Requirement],
    /// What is built ahead, while earlier steps run.
    pub(super) builds: &'static [Build],
    pub(super) run: fn(&Run) -> Result<()>,
}

/// A queue of steps. Different lanes run in parallel.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Lane {
    Foreground,
    /// Calls of cargo, which would wait for each other's lock anyway.
    Compiler,
    Simulator,
}

#[derive(PartialEq)]
pub(super) enum Requirement {
    Linux,
    Rustfmt,
    Clippy,
    /// A compiler for the page.
    Wasm,
    Programs(&'static [Need]),
}

pub(super) struct Suite {
    pub(super) name: &'static str,
    pub(super) about: &'static str,
    /// The names of steps and other suites.
    pub(super) parts: &'static [&'static str],
    /// The commit's own seeds that it runs, besides those of the suites in it.
    pub(super) seeds: Option<Range<u64>>,
}

pub(super) const SUITES: &[Suite] = &[
    Suite {
        name: "quick",
        about: "needs no server process or browser, and runs only 30 random clusters",
        parts: &[
            "format",
            "lints",
            "unit",
            "doctests",
            "core-unit",
            "scripts",
            "random",
        ],
        seeds: None,
    },
    Suite {
        name: "main",
        about: "the default",
        parts: &[
            "format",
            "unit",
            "doctests",
            "core-unit",
            "scripts",
            "random",
            "processes",
            "browser",
            "play",
        ],
        seeds: None,
    },
    Suite {
        name: "core",
        about: "the check for a change to the core",
        parts: &[
            "unit",
            "core-unit",
            "more-unit",
            "scripts",
            "stress",
            "planted",
            "search",
            "nemesis",
            "rollout",
        ],
        seeds: Some(0..2_000),
    },
    Suite {
        name: "rest",
        about: "what CI runs after main",
        parts: &[
            "lints",
            "licences",
            "more-unit",
            "stress",
            "planted",
            "search",
            "lives",
            "more-processes",
            "browser-safety",
            "nemesis",
            "rollout",
            "programs",
            "integrations",
            "npm",
            "chart",
        ],
        seeds: Some(0..1_000),
    },
    Suite {
        name: "full",
        about: "all that CI runs",
        parts: &["main", "rest"],
        seeds: None,
    },
    Suite {
        name: "long-only",
        about: "what nights and releases add to CI",
        parts: &[
            "deep-search",
            "rustdoc",
            "targets",
            "more-browser",
            "site",
            "release-processes",
            "packages",
            "release-browser",
            "release-npm",
            "against-zookeeper",
        ],
        seeds: Some(1_000..20_000),
    },
    Suite {
        name: "long",
        about: "the check for a release",
        parts: &["full", "long-only"],
        seeds: None,
    },
];

/// The step that runs the commit's own seeds.
pub(super) const SEEDS: &str = "seeds";
pub(super) const MUTANTS: &str = "mutants";

const BROWSER: Requirement = Programs(&[NODE, CHROMIUM, KOREAN_FONT]);
/// The programs with which tests connect to real servers, as users do.
const CLIENTS: Requirement = Programs(&[PYTHON, OPENSSL, CURL, TIMEOUT, UTIL_LINUX]);
const OTHER_SERVICES: Requirement = Programs(&[KERBEROS, PROMETHEUS, FAKETIME, BUBBLEWRAP]);

/// Within a lane, steps run in this order.
pub(super) const STEPS: &[TestStep] = &[
    TestStep {
        name: "format",
        about: "rustfmt",
        lane: Compiler,
        needs: &[Rustfmt],
        builds: &[],
        run: |run| run.checks(&[checks::FORMAT]),
    },
    TestStep {
        name: "doctests",
        about: "the examples in the crates' documentation",
        lane: Compiler,
        needs: &[],
        builds: &[Tests],
        run: |run| run.with_runner(Runner::run_doctests),
    },
    TestStep {
        name: "more-unit",
        about: "unit tests of the simulator and the page",
        lane: Compiler,
        needs: &[],
        builds: &[Tests],
        run: |run| run.with_runner(Runner::run_more_unit_tests),
    },
    TestStep {
        name: "lints",
        about: "clippy, Ruff, ESLint and ShellCheck",
        lane: Compiler,
        needs: &[Clippy, Programs(&[GIT, NODE, PYTHON, SHELLCHECK])],
        builds: &[],
        run: |run| run.checks(&checks::LINTS),
    },
    TestStep {
        name: "licences",
        about: "the dependencies' licences and sources, and the workflows' syntax",
        lane: Compiler,
        needs: &[Linux],
        builds: &[],
        run: |run| run.checks(&checks::RELEASE),
    },
    TestStep {
        name: "rustdoc",
        about: "the crates' documentation builds without warnings",
        lane: Compiler,
        needs: &[],
        builds: &[],
        run: |run| run.checks(&[checks::DOCUMENTATION]),
    },
    TestStep {
        name: "targets",
        about: "compile checks for macOS, Windows and a target without the standard library",
        lane: Compiler,
        needs: &[Linux],
        builds: &[],
        run: |run| run.checks(&checks::TARGETS),
    },
    TestStep {
        name: "core-unit",
        about: "unit tests of the node and the protocol",
        lane: Simulator,
        needs: &[],
        builds: &[Tests],
        run: |run| run.tests(Kind::Simulation, &filters::core_unit()),
    },
    TestStep {
        name: "scripts",
        about: "scripts with their planted bugs, lessons, recipes, and crashes of the log",
        lane: Simulator,
        needs: &[],
        builds: &[Tests],
        run: |run| run.tests(Kind::Simulation, &filters::scripts()),
    },
    TestStep {
        name: "random",
        about: "300 random clusters with fixed seeds",
        lane: Simulator,
        needs: &[],
        builds: &[Tests],
        run: seeds::fixed,
    },
    TestStep {
        name: "stress",
        about: "fuzzing, the checker of linearizability, the largest trees, and the heavy unit tests",
        lane: Simulator,
        needs: &[],
        builds: &[Tests],
        run: |run| run.tests(Kind::Simulation, &filters::stress()),
    },
    TestStep {
        name: "planted",
        about: "random clusters must find the planted bugs",
        lane: Simulator,
        needs: &[],
        builds: &[Tests],
        run: |run| run.tests(Kind::Simulation, filters::PLANTED),
    },
    TestStep {
        name: "search",
        about: "every schedule from eleven hard moments, up to a bound",
        lane: Simulator,
        needs: &[],
        builds: &[Tests],
        run: |run| run.tests(Kind::Simulation, filters::SEARCH),
    },
    TestStep {
        name: "lives",
        about: "200 whole lives of clusters with fixed seeds",
        lane: Simulator,
        needs: &[],
        builds: &[Tests],
        run: |run| run.tests(Kind::Simulation, filters::LIFECYCLES),
    },
    TestStep {
        name: SEEDS,
        about: "random clusters with the commit's own seeds; see --seeds",
        lane: Simulator,
        needs: &[Programs(&[GIT])],
        builds: &[Tests],
        run: seeds::of_the_commit,
    },
    TestStep {
        name: "deep-search",
        about: "the search with wider bounds",
        lane: Simulator,
        needs: &[],
        builds: &[Tests],
        run: |run| run.long_tests(Kind::LongSimulation, filters::DEEP_SEARCH, |step| step),
    },
    TestStep {
        name: "unit",
        about: "the other unit tests, released files, and the checks of the sources",
        lane: Foreground,
        needs: &[],
        builds: &[Tests],
        run: |run| run.tests(Kind::Plain, &filters::unit()),
    },
    TestStep {
        name: "processes",
        about: "real servers, their clients and the command line",
        lane: Foreground,
        needs: &[Wasm, CLIENTS],
        builds: &[Tests, Page],
        run: servers::processes,
    },
    TestStep {
        name: "browser",
        about: "the page's main stories in Chromium",
        lane: Foreground,
        needs: &[Wasm, BROWSER],
        builds: &[Tests, Page],
        run: browser::main_stories,
    },
    TestStep {
        name: "play",
        about: "the cluster of `cargo xtask play`",
        lane: Foreground,
        needs: &[Wasm],
        builds: &[Tests, Page],
        run: browser::play,
    },
    TestStep {
        name: "more-processes",
        about: "the manual's commands and runbooks, migrations, released data, copies and repairs",
        lane: Foreground,
        needs: &[Wasm, CLIENTS, Programs(&[NODE])],
        builds: &[Tests, Page],
        run: servers::more_processes,
    },
    TestStep {
        name: "browser-safety",
        about: "the page's stories about security, lost edits, and stored runs and links",
        lane: Foreground,
        needs: &[Linux, Wasm, BROWSER],
        builds: &[Tests, Page],
        run: browser::safety_stories,
    },
    TestStep {
        name: "more-browser",
        about: "the page's other stories",
        lane: Foreground,
        needs: &[Linux, Wasm, BROWSER],
        builds: &[Tests, Page],
        run: browser::other_stories,
    },
    TestStep {
        name: "nemesis",
        about: "real clusters under load and faults",
        lane: Foreground,
        needs: &[Linux, Programs(&[FAKETIME, PYTHON])],
        builds: &[Tests],
        run: servers::nemesis,
    },
    TestStep {
        name: "rollout",
        about: "clusters that mix this version with the last release",
        lane: Foreground,
        needs: &[Linux, Programs(&[GIT, PYTHON])],
        builds: &[Tests, LastRelease],
        run: servers::rollout,
    },
    TestStep {
        name: "programs",
        about: "the programs, commands and runbooks of the last release's manual",
        lane: Foreground,
        needs: &[Wasm, CLIENTS, Programs(&[GIT, NODE])],
        builds: &[Tests, Page],
        run: servers::programs,
    },
    TestStep {
        name: "integrations",
        about: "Prometheus, Kerberos, ClickHouse, faulty hosts, recorded swaps, and wasm digests",
        lane: Foreground,
        needs: &[Linux, Wasm, CLIENTS, Programs(&[NODE]), OTHER_SERVICES],
        builds: &[Tests, Digest],
        run: servers::integrations,
    },
    TestStep {
        name: "npm",
        about: "a draft of the npm package in Node and Chromium",
        lane: Foreground,
        needs: &[Linux, Wasm, BROWSER, Programs(&[GIT, PYTHON])],
        builds: &[Tests, Npm, Sample],
        run: browser::npm,
    },
    TestStep {
        name: "chart",
        about: "the Helm chart and the plain manifest",
        lane: Foreground,
        needs: &[Linux, Programs(&[BUBBLEWRAP, CURL, PYTHON])],
        builds: &[Tests],
        run: |run| chart::render(&run.report, &run.builds.runner()?.server),
    },
    TestStep {
        name: "site",
        about: "the manual as a site",
        lane: Foreground,
        needs: &[Linux, Wasm, BROWSER],
        builds: &[Tests, Page],
        run: browser::site,
    },
    TestStep {
        name: "release-processes",
        about: "CI's tests with real servers again, on a release build",
        lane: Foreground,
        needs: &[Linux, Wasm, CLIENTS, Programs(&[GIT, NODE]), OTHER_SERVICES],
        builds: &[Tests, LastRelease, Digest],
        run: servers::on_release_build,
    },
    TestStep {
        name: "packages",
        about: "the archive and the Debian package",
        lane: Foreground,
        needs: &[
            Linux,
            Wasm,
            Programs(&[NODE, PYTHON, BUBBLEWRAP, LINTIAN, SYSTEMD]),
        ],
        builds: &[Tests],
        run: servers::packages,
    },
    TestStep {
        name: "release-browser",
        about: "all stories on the optimised page, and `cargo xtask play` with both builds",
        lane: Foreground,
        needs: &[Linux, Wasm, BROWSER],
        builds: &[Page],
        run: browser::on_release_build,
    },
    TestStep {
        name: "release-npm",
        about: "the optimised npm package in Node and Chromium",
        lane: Foreground,
        needs: &[Linux, Wasm, BROWSER, Programs(&[GIT, PYTHON])],
        builds: &[Tests, Sample],
        run: browser::release_npm,
    },
    TestStep {
        name: "against-zookeeper",
        about: "the same 100,000 requests to ZooKeeper 3.9.5 and to three nodes, and migrations",
        lane: Foreground,
        needs: &[
            Linux,
            Wasm,
            Programs(&[NODE, PYTHON, OPENSSL, JAVA, KERBEROS]),
        ],
        builds: &[Tests],
        run: servers::against_zookeeper,
    },
    TestStep {
        name: "swap",
        about: "the table of swaps on real ZooKeeper, and the manual on Debian's packages",
        lane: Foreground,
        needs: &[
            Linux,
            Programs(&[PYTHON, OPENSSL, JAVA, JETTY, KERBEROS, BUBBLEWRAP]),
        ],
        builds: &[Tests],
        run: servers::swap,
    },
    TestStep {
        name: "runtimes",
        about: "the npm package in Node 20 and 24, Deno, Bun and Chromium",
        lane: Foreground,
        needs: &[Wasm, BROWSER, Programs(&[GIT, PYTHON])],
        builds: &[Tests, Sample],
        run: browser::runtimes,
    },
    TestStep {
        name: "kubernetes",
        about: "the Helm chart's rollouts, under a real control plane without containers",
        lane: Foreground,
        needs: &[Linux, Programs(&[GIT, PYTHON, OPENSSL, JAVA, BUBBLEWRAP])],
        builds: &[],
        run: |run| chart::roll_out(&run.report, run.builds),
    },
    TestStep {
        name: MUTANTS,
        about: "cargo-mutants on the node, for up to two hours; see --changed-since",
        lane: Foreground,
        needs: &[Programs(&[GIT])],
        builds: &[],
        run: mutants::run,
    },
];
