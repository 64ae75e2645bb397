//! `serve --check`: collects the settings to check. To save those of a running member, it reads
//! the flags and variables of that member's process.

use anyhow::{Context, bail, ensure};
use clap::builder::Resettable;
use clap::parser::ValueSource;
use clap::{CommandFactory, FromArgMatches};
use otterkeeper_server::member::preflight::running::RunningMember;
use otterkeeper_server::migration::follower::Follower;
use otterkeeper_server::settings::Settings;

use super::Args;
use crate::cli::Cli;
use crate::cli::args::place::SettingsFiles;

pub(super) fn verdict(mut args: Args, follower: Option<Follower>) -> anyhow::Result<String> {
    let Some(member) = member_to_save(&args)? else {
        return args
            .files
            .with_sources(args.settings, |given, zoo_cfg, around| {
                args.review.run(given, zoo_cfg, around, follower, None)
            });
    };
    let pid = member.pid();
    let (files, flags) = sources_of(&member)
        .with_context(|| format!("cannot read the flags of the running member (process {pid})"))?;
    for (given, own) in args.files.paths().into_iter().zip(files.paths()) {
        let Some(given) = given else { continue };
        ensure!(
            own.is_some_and(|own| member.means(own, given)),
            "the running member (process {pid}) was not started with {}: pass only --data {}",
            given.display(),
            member.data().display()
        );
    }
    let settings = args.review.continue_member(&member, args.settings, flags)?;
    files.with_variables(
        settings,
        member.variables().clone(),
        |given, zoo_cfg, around| {
            args.review
                .run(given, zoo_cfg, around, follower, Some(&member))
        },
    )
}

/// The member that runs on the data directory whose settings are to be saved.
fn member_to_save(args: &Args) -> anyhow::Result<Option<RunningMember>> {
    if !args.review.saves() {
        return Ok(None);
    }
    let (mut members, data) = (RunningMember::all(), args.files.data(&args.settings));
    let has_data = |member: &RunningMember| data.as_ref().is_some_and(|data| member.uses(data));
    if let Some(index) = members.iter().position(has_data) {
        return Ok(Some(members.swap_remove(index)));
    }
    // Its own `--data` would go unnoticed, and the service would import ZooKeeper's old files.
    let has_same_file = |member: &&RunningMember| {
        sources_of(member).is_ok_and(|(files, _)| {
            let pairs = files.paths().into_iter().zip(args.files.paths());
            let mut pairs = pairs.filter_map(|(own, given)| own.zip(given));
            pairs.any(|(own, given)| member.means(own, given))
        })
    };
    if let Some(member) = members.iter().find(has_same_file)
        && args.review.is_for_service()?
    {
        bail!(
            "a member already runs with this file (process {}): to save its settings, pass --data {}",
            member.pid(),
            member.data().display()
        );
    }
    Ok(None)
}

/// Parses a member's command line as it did, with its variables in place of ours.
fn sources_of(member: &RunningMember) -> anyhow::Result<(SettingsFiles, Settings)> {
    let (program, mut words) = (Cli::command(), member.arguments().to_vec());
    let command = words.first().and_then(|name| program.find_subcommand(name));
    let command = command.context("its command is unknown")?;
    let mut parser = command.clone().mut_args(|arg| arg.env(Resettable::Reset));
    let flags = parser.try_get_matches_from_mut(&words)?;
    for arg in command.get_arguments() {
        let value = arg
            .get_env()
            .and_then(|name| member.variables().get(name.to_str()?));
        let Some((value, flag)) = value.filter(|value| !value.is_empty()).zip(arg.get_long())
        else {
            continue;
        };
        if flags.value_source(arg.get_id().as_str()) == Some(ValueSource::CommandLine) {
            continue;
        }
        if arg.get_action().takes_values() {
            words.push(format!("--{flag}={value}"));
        } else if value == "true" {
            words.push(format!("--{flag}"));
        }
    }
    let matches = parser.try_get_matches_from_mut(words)?;
    Ok((
        SettingsFiles::from_arg_matches(&matches)?,
        Settings::from_arg_matches(&matches)?,
    ))
}
