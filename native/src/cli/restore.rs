//! `otterkeeper restore`: makes the data directory of a new cluster from a backup.

use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use otterkeeper_core::base::id::NodeId;
use otterkeeper_core::node::Inheritance;

use super::backup::{contents, read};
use crate::new_cluster;

/// Make the data directory of a new cluster of one member from a backup.
///
/// Clients of the old cluster are told that their sessions have expired. Their ephemeral znodes stay for one session
/// timeout.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// The backup.
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Number of the member.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=255))]
    id: u64,
    /// Data directory to write, which must be empty or absent.
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
}

pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let (id, data) = (args.id, args.data.display());
    let (meta, machine) = read(&args.file)?;
    let restored = contents(&meta, &machine);
    let backup = Inheritance::new(machine, meta.last, meta.stamp);
    new_cluster::write(&args.data, NodeId(id), backup)?;
    writeln!(
        io::stdout(),
        "restored {restored}.\n\
         Start this member with `otterkeeper serve --id {id} --data {data}` and its addresses. Start the others with --join \
         and an empty directory, and add each with `otterkeeper cluster add`."
    )?;
    Ok(ExitCode::SUCCESS)
}
