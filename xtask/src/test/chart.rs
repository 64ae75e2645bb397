//! Runs the tests of the Helm chart, which are in `tests/kubernetes`.

use std::path::Path;

use anyhow::Result;

use super::builds::Builds;
use super::{Report, junit};
use crate::install::{self, conda, zookeeper};
use crate::screen::say;
use crate::server;
use crate::step::Step;

/// Lints and renders the chart, and starts the pods of the plain manifest.
pub(super) fn render(report: &Report, server: &Path) -> Result<()> {
    let step = pytest("the Helm chart", "test_chart.py", &[conda::HELM], server)?;
    run(report, step);
    Ok(())
}

/// Rolls out each kind of change under a real control plane.
pub(super) fn roll_out(report: &Report, builds: &Builds) -> Result<()> {
    // Build the last release first, because it is built into the same file as the server.
    let release = builds.last_release()?;
    let step = pytest(
        "rollouts in Kubernetes",
        "test_rollouts.py",
        &conda::KUBERNETES,
        &server::draft()?,
    )?;
    let step = step.env("OTTERKEEPER_ZOOKEEPER", zookeeper::install()?);
    let step = step.env("OTTERKEEPER_OLD_MANUAL", builds.last_checkout()?);
    run(report, step.env("OTTERKEEPER_RELEASE", release));
    Ok(())
}

fn pytest(what: &str, file: &str, tools: &[conda::Tool], server: &Path) -> Result<Step> {
    Ok(Step::new(what, install::python_with_pytest()?)
        .args(&["-B", "-m", "pytest", "-s", "-p", "no:cacheprovider"])
        .args(&[Path::new("tests/kubernetes").join(file)])
        .env("PATH", conda::path_with(tools)?)
        .env("PYTHONPATH", crate::root().join("tests/python"))
        .env("OTTERKEEPER_BIN", server))
}

fn run(report: &Report, step: Step) {
    let results = crate::target("xtask/chart.xml");
    report.tests(step.args(&["--junit-xml"]).args(&[&results]), |output| {
        output
            .lines()
            .filter(|line| line.starts_with("* "))
            .for_each(say);
        junit::take(&results)
    });
}
