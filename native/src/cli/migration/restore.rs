//! `otterkeeper restore`: makes the data directory of a new cluster from a backup.

use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use otterkeeper_node::lifecycle::Intent;
use otterkeeper_node::node::Inheritance;
use otterkeeper_server::storage::new_cluster::next_steps;

use super::backup::{contents, read};
use crate::cli::args::place::PlaceArgs;

/// Create the data directory of a new single-member cluster from a backup.
///
/// Run it on one machine only. Clients of the old cluster are told that their sessions have expired. Their
/// ephemeral znodes remain for one session timeout.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Backup file, or `-` for standard input.
    #[arg(value_name = "FILE")]
    file: PathBuf,
    #[command(flatten)]
    place: PlaceArgs,
}

pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let place = args.place.place()?;
    let (meta, machine) = read(&args.file)?;
    let restored = contents(&meta, &machine);
    let cluster = place.found(
        Intent::Restore,
        Inheritance::new(machine, meta.last, meta.stamp),
    )?;
    let data = place.data.display();
    writeln!(
        io::stdout(),
        "restored {restored} into {data}.\n{}",
        next_steps(cluster)
    )?;
    Ok(ExitCode::SUCCESS)
}
