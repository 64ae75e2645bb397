//! `cargo xtask test`. `steps` lists what can run, `plan` selects from that list, and `schedule`
//! runs the selection. A failure stops only the steps that need its result.

mod browser;
mod builds;
mod chart;
mod checks;
mod filters;
mod junit;
mod mutants;
mod needs;
mod plan;
mod released;
mod report;
mod run;
mod runner;
mod schedule;
mod seeds;
mod servers;
mod steps;

use core::ops::Range;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Result, ensure};
use clap::builder::PossibleValuesParser;

pub(crate) use self::builds::nemesis_environment;
pub(crate) use self::filters::NEMESIS;
use self::plan::Plan;
pub(crate) use self::report::Report;
pub(crate) use self::runner::{Kind, Runner};

#[derive(clap::Args)]
pub(crate) struct Options {
    /// The suites and steps to run [default: main]
    #[arg(
        value_name = "NAME",
        value_parser = PossibleValuesParser::new(plan::names()),
        hide_possible_values = true
    )]
    names: Vec<String>,
    /// Lists the suites and steps, or the steps that the given names select
    #[arg(long)]
    list: bool,
    /// Runs this range of the commit's own seeds, such as 4000..6000
    #[arg(long, value_name = "FROM..TO", value_parser = seeds::parse_range)]
    seeds: Option<Range<u64>>,
    /// Limits the step `mutants` to the files that differ from this commit
    #[arg(long, value_name = "COMMIT")]
    changed_since: Option<String>,
    /// Adds the results to those in this file, so that the last line covers several runs and counts
    /// each test once
    #[arg(long, value_name = "FILE")]
    tally: Option<PathBuf>,
}

/// Exits with 1 if anything failed.
pub(crate) fn test(options: &Options) -> Result<ExitCode> {
    let names = Vec::from_iter(options.names.iter().map(String::as_str));
    ensure!(
        options.changed_since.is_none() || names.contains(&steps::MUTANTS),
        "--changed-since applies only to the step `mutants`"
    );
    let plan = Plan {
        changed_since: options.changed_since.clone(),
        ..Plan::new(&names, options.seeds.clone())
    };
    if options.list {
        let list = if names.is_empty() {
            plan::list_all()
        } else {
            plan.list()
        };
        print!("{list}");
        return Ok(ExitCode::SUCCESS);
    }
    let report = match &options.tally {
        Some(file) => Report::load(file)?,
        None => Report::default(),
    };
    for name in checks::names().chain([browser::PLAY, browser::PLAY_RELEASE]) {
        report.not_run_yet(name);
    }
    let unfinished = schedule::run(&plan, &report);
    if let Some(file) = &options.tally {
        report.save(file)?;
    }
    Ok(report.close(unfinished.as_deref()))
}

#[cfg(test)]
mod tests {
    use clap::{Args, Command};

    use super::*;

    #[test]
    fn an_unknown_name_is_refused() {
        let command = Options::augment_args(Command::new("test"));
        let error = command.try_get_matches_from(["test", "nemesys"]);
        assert!(error.unwrap_err().to_string().contains("'nemesis'"));
    }
}
