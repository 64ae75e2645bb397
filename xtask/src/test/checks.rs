//! Checks of the source that run no test: formatting, lints, documentation and other targets. Each counts as one test.

use std::fs;

use anyhow::Result;

use super::report::Report;
use crate::step::Step;
use crate::toolchain::{self, Toolchain};
use crate::{install, released};

/// A name, and the function that runs the check under that name.
pub(super) type Check = (&'static str, fn(&str) -> Result<()>);

pub(super) const FORMAT: Check = ("format", format);

/// Features follow from the packages that are compiled together, so the server and the client are also linted alone.
pub(super) const LINTS: [Check; 6] = [
    ("clippy", |what| {
        clippy(what, &["--workspace", "--features=otterkeeper-web/draft"])
    }),
    ("clippy of the server alone", |what| {
        clippy(what, &["-p=otterkeeper", "-p=otterkeeper-core"])
    }),
    ("clippy of the client alone", |what| {
        clippy(what, &["-p=otterkeeper-client"])
    }),
    ("ruff", ruff),
    ("eslint", eslint),
    ("shellcheck", shellcheck),
];

pub(super) const BUILDS: [Check; 3] = [
    ("documentation", documentation),
    ("the core without a standard library", bare),
    ("server and xtask for macOS", mac),
];

/// Python and JavaScript files that this commit already had are older than their linters, and are left out.
const BEFORE_LINTERS: &str = "382689b";

pub(super) fn run(report: &Report, checks: &[Check]) {
    for (name, check) in checks {
        report.check(name, || check(name));
    }
}

fn format(what: &str) -> Result<()> {
    let step = Step::cargo(what, &["fmt", "--all", "--check"]);
    step.advice("run `cargo fmt --all`").run().map(drop)
}

fn clippy(what: &str, packages: &[&str]) -> Result<()> {
    Step::cargo(what, &["clippy", "--all-targets"])
        .args(packages)
        .args(&["--", "-D", "warnings"])
        .run()
        .map(drop)
}

fn ruff(what: &str) -> Result<()> {
    let step = Step::new(what, install::ruff()?).args(&["-m", "ruff", "check", "--no-cache"]);
    lint_new_files(step, &["*.py"])
}

fn shellcheck(what: &str) -> Result<()> {
    install::debian(&["shellcheck"], "to check shell scripts")?;
    let scripts = ["deploy/zkServer.sh", "tests/key_stores/make.sh"];
    Step::new(what, "shellcheck")
        .args(&scripts.map(|script| crate::root().join(script)))
        .run()
        .map(drop)
}

fn eslint(what: &str) -> Result<()> {
    let folder = install::eslint()?;
    // The configuration imports packages, so it must be beside them.
    let configuration = folder.join("otterkeeper.config.mjs");
    fs::copy(
        crate::root().join("xtask/eslint.config.mjs"),
        &configuration,
    )?;
    let step = Step::new(what, "node")
        .args(&[
            folder.join("bin/eslint.js"),
            "--config".into(),
            configuration,
        ])
        .args(&["--max-warnings=0"]);
    lint_new_files(step, &["*.js", "*.mjs"])
}

fn lint_new_files(linter: Step, patterns: &[&str]) -> Result<()> {
    let git = |arguments: &[&str]| {
        let step = Step::new("list new files", "git")
            .args(arguments)
            .args(&["--"])
            .args(patterns);
        step.advice(released::NEEDS_HISTORY).quiet().run()
    };
    let added = git(&[
        "diff",
        "--name-only",
        "--find-renames",
        "--diff-filter=A",
        BEFORE_LINTERS,
    ])?;
    let untracked = git(&["ls-files", "--others", "--exclude-standard"])?;
    let files: Vec<&str> = added
        .output
        .lines()
        .chain(untracked.output.lines())
        .collect();
    // Without arguments a linter would take all files.
    if !files.is_empty() {
        linter.args(&files).run()?;
    }
    Ok(())
}

fn documentation(what: &str) -> Result<()> {
    Step::cargo(
        what,
        &[
            "doc",
            "--workspace",
            "--no-deps",
            "--document-private-items",
        ],
    )
    .env("RUSTDOCFLAGS", "-D warnings")
    .run()
    .map(drop)
}

/// Checks the core for a target that has only `core` and `alloc`.
fn bare(what: &str) -> Result<()> {
    Toolchain::find(toolchain::BARE)?
        .check(
            what,
            toolchain::BARE,
            "core,alloc",
            &["-p", "otterkeeper-core"],
        )
        .run()
        .map(drop)
}

/// Checks that the README's first command compiles on a Mac. TLS is left out: it needs a C compiler for that target.
fn mac(what: &str) -> Result<()> {
    let packages = [
        "-p=otterkeeper",
        "-p=xtask",
        "-p=page-bind",
        "-p=page-pack",
        "--no-default-features",
    ];
    Toolchain::find(toolchain::MAC)?
        .check(what, toolchain::MAC, "std,panic_abort", &packages)
        .run()
        .map(drop)
}
