//! The steps that test the page and the npm package.

use std::path::{Path, PathBuf};

use anyhow::Result;

use super::builds::ReleaseBuild;
use super::junit;
use super::run::Run;
use crate::step::Step;
use crate::{install, npm, play, server, web};

/// The checks that `cargo xtask play` passes with each build.
pub(super) const PLAY: &str = "three nodes serve the draft page";
pub(super) const PLAY_RELEASE: &str = "three nodes serve the optimised page";

const STORIES: &str = "tests/browser/page.mjs";

pub(super) fn main_stories(run: &Run) -> Result<()> {
    let step = in_browser("browser", STORIES, &install::chromium()?)?;
    on_draft(
        run,
        step.env("OTTERKEEPER_STORIES", "main"),
        run.builds.page()?,
    )
}

pub(super) fn safety_stories(run: &Run) -> Result<()> {
    stories(run, "safety")
}

pub(super) fn other_stories(run: &Run) -> Result<()> {
    stories(run, "other")
}

fn stories(run: &Run, suite: &str) -> Result<()> {
    let step = in_browser(run.name, STORIES, &install::light_chromium()?)?;
    on_draft(
        run,
        step.env("OTTERKEEPER_STORIES", suite),
        run.builds.page()?,
    )
}

pub(super) fn site(run: &Run) -> Result<()> {
    let step = in_browser(
        "site",
        "tests/browser/site.mjs",
        &install::light_chromium()?,
    )?;
    on_draft(run, step, &web::test_site(run.builds.page()?)?)
}

pub(super) fn play(run: &Run) -> Result<()> {
    run.builds.page()?;
    let server = &run.builds.runner()?.server;
    run.report.check(PLAY, || play::check_all(server, false));
    Ok(())
}

pub(super) fn on_release_build(run: &Run) -> Result<()> {
    let ReleaseBuild { page, server } = run.builds.release_build()?;
    let step = in_browser("release-browser", STORIES, &install::chromium()?)?;
    run_node(
        run,
        step.env("OTTERKEEPER_WWW", page)
            .env("OTTERKEEPER_BIN", server),
    );
    run.report
        .check(PLAY_RELEASE, || play::check_all(server, true));
    run.builds.page()?;
    run.report
        .check(PLAY, || play::check_all(&server::draft()?, false));
    Ok(())
}

pub(super) fn npm(run: &Run) -> Result<()> {
    let step = npm_tests(run, run.builds.npm()?, &[])?;
    run_node(run, step.env("OTTERKEEPER_IS_DRAFT", "true"));
    Ok(())
}

pub(super) fn release_npm(run: &Run) -> Result<()> {
    run_node(run, npm_tests(run, &npm::pack()?, &[])?);
    Ok(())
}

pub(super) fn runtimes(run: &Run) -> Result<()> {
    run_node(
        run,
        npm_tests(run, &npm::pack()?, &install::other_runtimes()?)?,
    );
    Ok(())
}

/// The command that tests the npm package outside of the checkout: in Node, Chromium and these
/// other runtimes.
fn npm_tests(run: &Run, tarball: &Path, others: &[PathBuf]) -> Result<Step> {
    let server = &run.builds.runner()?.server;
    let samples = run.builds.sample()?;
    let step = node_tests(
        run.name,
        &install::supported_node()?,
        "tests/npm/package.mjs",
    )
    .env("OTTERKEEPER_SAMPLE", samples.join("getting_started"))
    .env("OTTERKEEPER_ACTOR", samples.join("actor"))
    .env("OTTERKEEPER_OLD_MANUAL", run.builds.last_checkout()?)
    .env("OTTERKEEPER_RUNTIMES", std::env::join_paths(others)?);
    npm::with_tools(step, tarball, server)
}

/// Installs the browser's driver, and returns the command that runs the tests in `file`.
fn in_browser(what: &str, file: &str, chromium: &Path) -> Result<Step> {
    Ok(node_tests(what, Path::new("node"), file)
        .env("TMPDIR", install::browser::temp_folder(chromium)?)
        .env("OTTERKEEPER_CHROMIUM", chromium)
        .env("XDG_STATE_HOME", crate::target("state"))
        .env("OTTERKEEPER_PLAYWRIGHT", install::playwright()?)
        .env("OTTERKEEPER_AXE", install::axe()?))
}

fn on_draft(run: &Run, step: Step, page: &Path) -> Result<()> {
    let server = &run.builds.runner()?.server;
    run_node(
        run,
        step.env("OTTERKEEPER_WWW", page)
            .env("OTTERKEEPER_BIN", server),
    );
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
        .args(&[results()])
        .args(&[file])
}

fn run_node(run: &Run, step: Step) {
    run.report.tests(step, |_| junit::take(&results()));
}

fn results() -> PathBuf {
    crate::target("xtask/browser.xml")
}
