//! `otterkeeper restore`: makes the data directory of a new cluster from a backup.

use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use otterkeeper_node::lifecycle::{Intent, advice_on_removed_peers};
use otterkeeper_node::node::Inheritance;
use otterkeeper_node::service::machine::Machine;
use otterkeeper_node::wire::snapshot::Counts;
use otterkeeper_server::storage::new_cluster::next_steps;

use super::backup_file::{read, summary};
use crate::cli::args::lock_wait::LockWait;
use crate::cli::args::place::PlaceArgs;
use crate::cli::console::print::doneln;

/// Create the data directory of a new single-member cluster from a backup.
///
/// Run it on one machine only. Clients of the old cluster are told that their sessions have
/// expired. Their ephemeral znodes remain for one session timeout.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Backup file, or `-` for standard input.
    #[arg(value_name = "FILE")]
    file: PathBuf,
    #[command(flatten)]
    place: PlaceArgs,
    #[command(flatten)]
    wait: LockWait,
}

pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let place = args.place.place()?;
    let (settings, _) = args.place.settings()?;
    let wait = args.wait.notice(&settings)?;
    let (meta, machine) = read::<Machine>(&args.file)?;
    let (znodes, sessions) = (machine.tree().count(), machine.session_count());
    let restored = summary(&meta, Counts { znodes, sessions });
    let warning = args.place.memory_warning(machine.tree());
    let others = settings.peers().filter(|id| *id != place.id);
    let stale = advice_on_removed_peers(others, |id| machine.members().was_removed(id));
    let cluster = place.found(
        Intent::Restore,
        Inheritance::new(machine, meta.last, meta.stamp).waiting_for_locks(args.wait.is_on()),
    )?;
    let data = place.data.display();
    doneln!(
        "restored {restored} into {data}.\n{}{wait}",
        next_steps(cluster)
    );
    for warning in warning.into_iter().chain(stale) {
        writeln!(io::stderr(), "warning: {warning}")?;
    }
    Ok(ExitCode::SUCCESS)
}
