//! `cargo xtask nemesis`: runs real servers under all kinds of faults, for any length of time.

use core::time::Duration;
use std::process::ExitCode;

use anyhow::Result;

use crate::test::{Kind, NEMESIS, Report, Runner, nemesis_environment};
use crate::{install, page, server};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// How long each cluster runs
    #[arg(long, default_value_t = 60)]
    seconds: u64,
    /// Tests only this cluster size, 3 or 5, instead of both in turn
    #[arg(long, value_parser = clap::value_parser!(u64).range(3..=5))]
    members: Option<u64>,
    /// The seed that determines the faults and their timing
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Injects only this fault, such as Kill, Isolate, FullDisk or Damage
    #[arg(long)]
    fault: Option<String>,
}

pub(crate) fn nemesis(args: &Args) -> Result<ExitCode> {
    page::optimised()?;
    let server = server::release()?;
    let report = Report::default();
    let runner = Runner::build(&report)?;
    let (python, environment) = (install::python_with_kazoo()?, nemesis_environment()?);
    runner.run(&report, Kind::Processes, "nemesis", NEMESIS, |step| {
        let mut step = step
            .env("OTTERKEEPER_BIN", server)
            .env("OTTERKEEPER_PYTHON", python)
            .envs(environment)
            .env("OTTERKEEPER_NEMESIS_SECONDS", args.seconds.to_string())
            .env("OTTERKEEPER_NEMESIS_SEED", args.seed.to_string())
            .limit(Duration::from_secs(2 * args.seconds + 1_800));
        if let Some(members) = args.members {
            step = step.env("OTTERKEEPER_NEMESIS_MEMBERS", members.to_string());
        }
        if let Some(fault) = &args.fault {
            step = step.env("OTTERKEEPER_NEMESIS_FAULT", fault);
        }
        step
    });
    Ok(report.close(None))
}
