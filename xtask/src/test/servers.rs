//! The steps whose Rust tests start real servers.

use std::path::Path;

use anyhow::Result;

use super::builds::{Environment, nemesis_environment};
use super::filters;
use super::run::Run;
use super::runner::Kind;
use crate::dist;
use crate::install::{self, zookeeper};

pub(super) fn processes(run: &Run) -> Result<()> {
    run_with(run, &filters::processes(), Vec::new())
}

pub(super) fn more_processes(run: &Run) -> Result<()> {
    run_with(run, filters::MORE_PROCESSES, Vec::new())
}

pub(super) fn nemesis(run: &Run) -> Result<()> {
    let mut environment = nemesis_environment()?;
    environment.push(("OTTERKEEPER_RELEASE", run.builds.last_release()?.to_owned()));
    run_with(run, filters::NEMESIS, environment)
}

pub(super) fn rollout(run: &Run) -> Result<()> {
    let release = run.builds.last_release()?.to_owned();
    run_with(
        run,
        filters::ROLLOUT,
        vec![("OTTERKEEPER_RELEASE", release)],
    )
}

/// Runs the programs of the last release's manual. Its JavaScript is left to the npm package's
/// tests.
pub(super) fn programs(run: &Run) -> Result<()> {
    let environment = vec![
        (
            "OTTERKEEPER_OLD_MANUAL",
            run.builds.last_checkout()?.to_owned(),
        ),
        (
            "OTTERKEEPER_LIBRARIES",
            run.builds.runner()?.libraries.clone(),
        ),
    ];
    run_with(run, filters::PROGRAMS, environment)
}

pub(super) fn integrations(run: &Run) -> Result<()> {
    run_with(run, filters::INTEGRATIONS, other_services(run)?)
}

pub(super) fn on_release_build(run: &Run) -> Result<()> {
    let mut environment = other_services(run)?;
    environment.extend([
        ("OTTERKEEPER_BIN", release_server(run)?.to_owned()),
        ("OTTERKEEPER_RELEASE", run.builds.last_release()?.to_owned()),
    ]);
    run_with(run, &filters::on_release_build(), environment)
}

pub(super) fn packages(run: &Run) -> Result<()> {
    let server = release_server(run)?;
    // Not `target/dist`, which holds the user's own packages.
    let packages = crate::target("packages");
    dist::pack(server, &packages)?;
    let environment = vec![
        ("OTTERKEEPER_BIN", server.to_owned()),
        ("OTTERKEEPER_DIST", packages),
    ];
    run_with(run, filters::PACKAGES, environment)
}

/// Sends the same requests to ZooKeeper and to Otterkeeper.
pub(super) fn against_zookeeper(run: &Run) -> Result<()> {
    let server = release_server(run)?;
    let others = zookeeper::others()?.into_iter();
    let others = Vec::from_iter(others.map(|(version, path)| format!("{version}={path}")));
    let python = install::python_with_kazoo()?;
    let zookeeper = zookeeper::install()?;
    run.long_tests(Kind::Processes, filters::ZOOKEEPER, |step| {
        step.env("OTTERKEEPER_BIN", server)
            .env("OTTERKEEPER_PYTHON", python)
            .env("OTTERKEEPER_ZOOKEEPER", zookeeper)
            .env("OTTERKEEPER_OTHER_ZOOKEEPERS", others.join(","))
    })
}

/// Runs the swap tests against a real ZooKeeper. Without Java, the same tests use recordings of it.
pub(super) fn swap(run: &Run) -> Result<()> {
    let zookeeper = zookeeper::install()?;
    // The tests look for ZooKeeper 3.4.14 next to the newest version.
    zookeeper::others()?;
    run_with(
        run,
        filters::SWAP,
        vec![("OTTERKEEPER_ZOOKEEPER", zookeeper)],
    )?;
    // Without root, the tests report that they are skipped.
    let mut environment = Vec::new();
    if install::can_apt() {
        let packages = crate::target("debug-packages");
        dist::pack(&run.builds.runner()?.server, &packages)?;
        environment.push(("OTTERKEEPER_DIST", packages));
        environment.push((
            "OTTERKEEPER_DEBIAN",
            install::debian_root::with_zookeeper()?,
        ));
    }
    run_with(run, filters::DEBIAN, environment)
}

fn run_with(run: &Run, filter: &str, environment: Environment) -> Result<()> {
    let python = install::python_with_kazoo()?;
    run.tests_with(Kind::Processes, filter, |step| {
        step.env("OTTERKEEPER_PYTHON", python).envs(environment)
    })
}

fn release_server<'a>(run: &Run<'a>) -> Result<&'a Path> {
    Ok(&run.builds.release_build()?.server)
}

/// Builds and installs what the [integrations](filters::INTEGRATIONS) need.
fn other_services(run: &Run) -> Result<Environment> {
    let mut variables = vec![
        ("OTTERKEEPER_DIGEST_WASM", run.builds.digest()?.to_owned()),
        ("OTTERKEEPER_CHDB", install::python_with_chdb()?),
        ("OTTERKEEPER_PROMETHEUS", install::prometheus()?),
        ("OTTERKEEPER_FAKETIME", install::faketime()?),
    ];
    variables.extend(nemesis_environment()?);
    Ok(variables)
}
