//! Checks of the source that run no test: formatting, lints, documentation and other targets. Each
//! counts as one test.

use std::collections::BTreeSet;
use std::fs;

use anyhow::Result;

use super::released;
use super::report::Report;
use crate::install::{self, conda};
use crate::step::Step;
use crate::toolchain::{self, Toolchain};

/// A name, and the function that runs the check under that name.
pub(super) type Check = (&'static str, fn(&str) -> Result<()>);

pub(super) const FORMAT: Check = ("format", format);

/// What a server is built from, and the core's facade, without the features that the workspace
/// turns on: TLS, the page and planted bugs.
const SERVER: [&str; 7] = [
    "--no-default-features",
    "--features=otterkeeper-core/sim",
    "-p=otterkeeper",
    "-p=otterkeeper-server",
    "-p=otterkeeper-core",
    "-p=otterkeeper-node",
    "-p=otterkeeper-sim",
];

/// Features follow from the packages that are compiled together, so the server and the client are
/// also linted alone, without their tests.
pub(super) const LINTS: [Check; 6] = [
    ("clippy", |what| {
        clippy(
            what,
            &[
                "--workspace",
                "--all-targets",
                "--features=otterkeeper-web/draft",
            ],
        )
    }),
    ("clippy of the server alone", |what| clippy(what, &SERVER)),
    ("clippy of the client alone", |what| {
        clippy(what, &["-p=otterkeeper-client"])
    }),
    ("ruff", ruff),
    ("eslint", eslint),
    ("shellcheck", shellcheck),
];

pub(super) const DOCUMENTATION: Check = ("documentation", documentation);

/// These compile the same code again for other targets, so CI leaves them to `long`.
pub(super) const TARGETS: [Check; 3] = [
    ("the core without a standard library", bare),
    ("server, xtask and tests for macOS", mac),
    ("the client for Windows", windows),
];

/// These need programs from conda-forge, so `quick` leaves them out.
pub(super) const RELEASE: [Check; 2] = [("licences and sources", deny), ("actionlint", actionlint)];

/// Python and JavaScript files that this commit already had are older than their linters, and are
/// left out, wherever they have moved since.
const BEFORE_LINTERS: &str = "382689b";

/// The names of all checks.
pub(super) fn names() -> impl Iterator<Item = &'static str> {
    let all = [&[FORMAT, DOCUMENTATION][..], &LINTS, &TARGETS, &RELEASE].concat();
    all.into_iter().map(|(name, _)| name)
}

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
    Step::cargo(what, &["clippy", "--profile=fresh"])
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
    let scripts = [
        "deploy/zkServer.sh",
        "deploy/install-member",
        "deploy/helm/otterkeeper/files/backup.sh",
        "deploy/helm/otterkeeper/files/bitnami.sh",
        "deploy/helm/otterkeeper/files/init.sh",
        "deploy/helm/otterkeeper/files/check-rollout.sh",
        "deploy/helm/otterkeeper/files/check-size.sh",
        "deploy/helm/otterkeeper/files/hook.sh",
        "deploy/helm/otterkeeper/files/serve.sh",
        "native/src/cli/tools/completions.bash",
        "tests/zookeeper/deployments/pki.sh",
        "tests/security/key_stores/make.sh",
        "xtask/rustc.sh",
    ];
    Step::new(what, "shellcheck")
        .args(&scripts.map(|script| crate::root().join(script)))
        .run()
        .map(drop)
}

fn deny(what: &str) -> Result<()> {
    Step::new(what, conda::program(conda::CARGO_DENY)?)
        .args(&["--locked", "--workspace", "check", "licenses", "sources"])
        .run()
        .map(drop)
}

fn actionlint(what: &str) -> Result<()> {
    Step::new(what, conda::program(conda::ACTIONLINT)?)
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
        .args(&["--max-warnings=0"])
        .env(
            "OTTERKEEPER_TYPESCRIPT_ESLINT",
            install::typescript_eslint()?,
        );
    lint_new_files(step, &["*.js", "*.cjs", "*.mjs", "*.ts", "*.cts"])
}

fn lint_new_files(linter: Step, patterns: &[&str]) -> Result<()> {
    let git = |arguments: &[&str]| {
        let step = Step::new("list new files", "git")
            .args(arguments)
            .args(&["--"])
            .args(patterns);
        step.advice(released::NEEDS_HISTORY).quiet().run()
    };
    let changed = |filter| {
        git(&[
            "diff",
            "--name-only",
            "--no-renames",
            filter,
            BEFORE_LINTERS,
        ])
    };
    let (added, gone) = (changed("--diff-filter=A")?, changed("--diff-filter=D")?);
    // Commit by commit, because a file that was also edited much no longer resembles its first
    // version.
    let renames = ["--name-status", "--find-renames", "--diff-filter=R"];
    let since = format!("{BEFORE_LINTERS}..");
    let log = ["log", "--reverse", "--topo-order", "--format=", &since];
    let committed = git(&[&log[..], &renames].concat())?;
    let uncommitted = git(&[&["diff", "HEAD"][..], &renames].concat())?;
    let renames = committed.output + &uncommitted.output;
    let old = with_later_names(&gone.output, &renames);
    let untracked = git(&["ls-files", "--others", "--exclude-standard"])?;
    let files = added.output.lines().chain(untracked.output.lines());
    let files: Vec<&str> = files.filter(|file| !old.contains(file)).collect();
    // Without arguments a linter would check all files.
    if !files.is_empty() {
        linter.args(&files).run()?;
    }
    Ok(())
}

/// The paths in `files`, and those that they were moved to. `renames` is the output of git's
/// `--name-status`, oldest first.
fn with_later_names<'a>(files: &'a str, renames: &'a str) -> BTreeSet<&'a str> {
    let mut names: BTreeSet<&str> = files.lines().collect();
    for line in renames.lines() {
        if let [_, from, to] = line.split('\t').collect::<Vec<_>>()[..]
            && names.contains(from)
        {
            names.insert(to);
        }
    }
    names
}

fn documentation(what: &str) -> Result<()> {
    Step::cargo(
        what,
        &[
            "doc",
            "--profile=fresh",
            "--workspace",
            "--no-deps",
            "--document-private-items",
            // With examples, the dependencies have the features that clippy has checked them with.
            "--lib",
            "--bins",
            "--examples",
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

/// Checks that both of the README's commands compile on a Mac.
fn mac(what: &str) -> Result<()> {
    let packages = [
        "-p=otterkeeper",
        "-p=otterkeeper-server",
        "-p=otterkeeper-client",
        "-p=otterkeeper-tests",
        "-p=xtask",
        "-p=page-bind",
        "-p=page-pack",
        "--bins",
        "--tests",
    ];
    cross_check(what, toolchain::MAC, &packages)
}

fn windows(what: &str) -> Result<()> {
    cross_check(what, toolchain::WINDOWS, &["-p=otterkeeper-client"])
}

fn cross_check(what: &str, target: &str, packages: &[&str]) -> Result<()> {
    Toolchain::find(target)?
        .check(what, target, "std,panic_abort", packages)
        // Nothing is linked, so the dependencies' C code, which needs an SDK, is not compiled.
        .env(&format!("CC_{target}"), "true")
        .env(&format!("AR_{target}"), "true")
        .run()
        .map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_file_is_followed_through_its_moves() {
        let renames = "R100\ta.py\tb.py\n\nR090\tnew.py\tnewer.py\nR075\tb.py\tc.py\n";
        let names = with_later_names("a.py\n", renames);
        assert_eq!(Vec::from_iter(names), ["a.py", "b.py", "c.py"]);
    }
}
