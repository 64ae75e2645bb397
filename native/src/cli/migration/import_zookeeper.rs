//! `otterkeeper import-zookeeper`: makes the data directory of a new cluster from those of
//! ZooKeeper's servers.

use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, bail};
use otterkeeper_node::lifecycle::Intent;
use otterkeeper_server::migration::directory::{self, Found, Server};
use otterkeeper_server::migration::plan::{Plan, needs_consent, plan};
use otterkeeper_server::settings::ClientPorts;
use otterkeeper_server::storage::{identity, new_cluster};

use crate::cli::args::place::PlaceArgs;
use crate::cli::console::print::doneln;
use crate::cli::console::progress::progress;

/// Create the data directory of a new single-member cluster from ZooKeeper's data directories.
///
/// Znodes keep everything: data, Stat, ACLs, sequence counters, quotas. Clients that reconnect
/// within their timeout keep their sessions and ephemeral znodes. Stop ZooKeeper first, or later
/// writes will be missing.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Each server's dataDir from zoo.cfg, followed by its dataLogDir if it has one. The server
    /// with the newest state is imported. Defaults to the directories in --zoo-cfg.
    #[arg(value_name = "DIR", required_unless_present = "zoo_cfg")]
    directories: Vec<PathBuf>,
    /// Only report what would be imported.
    #[arg(long)]
    check: bool,
    /// Import even if acknowledged writes may be missing: logs are missing or corrupt, or too few
    /// servers are given.
    #[arg(long)]
    allow_incomplete: bool,
    #[command(flatten)]
    place: PlaceArgs,
}

pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let place = (!args.check).then(|| args.place.place()).transpose()?;
    let mut out = io::stdout();
    let servers = if args.directories.is_empty() {
        vec![Server::of_cfg(&args.place.zoo_cfg()?)?]
    } else {
        directory::servers(&args.directories)?
    };
    let bar = progress(None, "bytes of ZooKeeper data read");
    let Plan {
        source,
        mut doubts,
        notes,
        ..
    } = plan(&servers, &bar)?;
    let (server, found) = source.context("no server can be imported")?;
    let Found {
        mut tree,
        snapshot,
        transactions,
        ..
    } = found;
    bar.finish_and_clear();
    for remark in notes
        .into_iter()
        .chain(tree.oversized(args.place.request_bytes()))
    {
        writeln!(out, "note: {remark}")?;
    }
    let ensemble = ClientPorts::parse(&tree.configuration()).unwrap_or_default();
    let voters = ensemble.voters().count();
    // Only a majority is sure to include a server that has logged the last acknowledged write.
    if servers.len() <= voters / 2 {
        doubts.push(format!(
            "the ensemble has {voters} voters: specify the directories of at least {}",
            voters / 2 + 1
        ));
    }
    let (zxid, znodes) = (tree.zxid(), tree.count());
    let sessions = tree.keep_sessions();
    writeln!(
        out,
        "{} holds {znodes} znodes as of zxid {zxid:#x}, from {transactions} transactions{}.\n\
         {sessions}.",
        server.directory.display(),
        snapshot.map_or_else(String::new, |path| format!(" after {}", path.display())),
    )?;
    let kept = tree.sessions();
    let (machine, last, stamp) = tree.into_machine(identity::random()?)?;
    if !args.allow_incomplete && !doubts.is_empty() {
        bail!(needs_consent(&doubts));
    }
    for doubt in doubts {
        writeln!(out, "note: {doubt}")?;
    }
    if let Some(warning) = args.place.memory_warning(machine.tree()) {
        if args.check {
            bail!(warning);
        }
        writeln!(io::stderr(), "warning: {warning}")?;
    }
    if let Some(place) = place {
        let data = new_cluster::of_zookeeper(machine, last, stamp);
        let cluster = place.found(Intent::Import, data.with_sessions(kept))?;
        doneln!("{}", new_cluster::next_steps(cluster));
    }
    Ok(ExitCode::SUCCESS)
}
