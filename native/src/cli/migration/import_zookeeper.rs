//! `otterkeeper import-zookeeper`: makes the data directory of a new cluster from those of ZooKeeper's servers.

use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, bail};
use indicatif::ProgressBar;
use otterkeeper_node::lifecycle::Intent;
use otterkeeper_server::migration::directory::{self, Found, Server};
use otterkeeper_server::settings::ClientPorts;
use otterkeeper_server::storage::{identity, new_cluster};

use crate::cli::args::place::PlaceArgs;
use crate::cli::console::progress::progress;

/// Create the data directory of a new single-member cluster from ZooKeeper's data directories.
///
/// Znodes keep everything: data, Stat, ACLs, sequence counters, quotas. Clients that reconnect within their
/// timeout keep their sessions and ephemeral znodes. Stop ZooKeeper first, or later writes will be missing.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Each server's dataDir from zoo.cfg, followed by its dataLogDir if it has one. The server with the newest
    /// state is imported.
    #[arg(value_name = "DIR", required = true)]
    directories: Vec<PathBuf>,
    /// Only report what would be imported.
    #[arg(long)]
    check: bool,
    /// Import even if acknowledged writes may be missing: logs are missing or corrupt, or too few servers are given.
    #[arg(long)]
    allow_incomplete: bool,
    #[command(flatten)]
    place: PlaceArgs,
}

pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let place = (!args.check).then(|| args.place.place()).transpose()?;
    let mut out = io::stdout();
    let servers = directory::servers(&args.directories)?;
    let bar = progress(None, "bytes of ZooKeeper data read");
    let mut doubts = Vec::new();
    let (server, found) = newest(&servers, &bar, &mut out, &mut doubts)?;
    let Found {
        mut tree,
        snapshot,
        transactions,
        remarks,
    } = found;
    bar.finish_and_clear();
    for remark in remarks {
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
    let (machine, last, stamp) = tree.build_machine(identity::random()?)?;
    if !args.allow_incomplete && !doubts.is_empty() {
        bail!(
            "acknowledged writes may be missing:\n  {}\nPass --allow-incomplete to import anyway",
            doubts.join("\n  ")
        );
    }
    for doubt in doubts {
        writeln!(out, "note: {doubt}")?;
    }
    if let Some(place) = place {
        let data = new_cluster::of_zookeeper(machine, last, stamp);
        let cluster = place.found(Intent::Import, data.with_sessions(tree.sessions()))?;
        writeln!(out, "{}", new_cluster::next_steps(cluster))?;
    }
    Ok(ExitCode::SUCCESS)
}

/// Reads the server with the newest state. If its files are damaged, the next one counts. Adds to `doubts` each
/// reason why that state may lack transactions.
fn newest<'a>(
    servers: &'a [Server],
    bar: &ProgressBar,
    out: &mut impl Write,
    doubts: &mut Vec<String>,
) -> anyhow::Result<(&'a Server, Found)> {
    let mut known = Vec::new();
    for server in servers {
        let name = server.directory.display();
        match server.reach(bar) {
            Ok(reach) => {
                if !reach.has_current_log {
                    doubts.push(format!(
                        "{name} has no transaction log that reaches its newest snapshot: if zoo.cfg has a dataLogDir, pass \
                         that directory after it"
                    ));
                }
                known.push((reach.zxid, server));
            }
            Err(error) if 1 < servers.len() => doubts.push(format!("{name}: {error:#}")),
            Err(error) => return Err(error),
        }
    }
    known.sort_by_key(|(zxid, _)| core::cmp::Reverse(*zxid));
    if 1 < known.len() {
        for (zxid, server) in &known {
            writeln!(out, "{} ends at zxid {zxid:#x}", server.directory.display())?;
        }
    }
    let highest = known.first().map_or(0, |(zxid, _)| *zxid);
    let mut last = None;
    for (_, server) in known {
        match server.read(bar) {
            Ok(found) => {
                let zxid = found.tree.zxid();
                if zxid < highest {
                    doubts.push(format!(
                        "the files end at zxid {highest:#x}, but can be read only up to {zxid:#x}"
                    ));
                }
                return Ok((server, found));
            }
            Err(error) => {
                let error = error.context(format!("{} is damaged", server.directory.display()));
                if 1 < servers.len() {
                    writeln!(out, "note: {error:#}")?;
                }
                last = Some(error);
            }
        }
    }
    match last {
        Some(error) => Err(error).context("no server can be imported"),
        None => bail!("no server can be imported: {}", doubts.join("; ")),
    }
}
