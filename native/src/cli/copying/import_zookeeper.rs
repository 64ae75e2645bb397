//! `otterkeeper import-zookeeper`: makes the data directory of a new cluster from those of ZooKeeper's servers.

use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, bail};
use indicatif::ProgressBar;
use otterkeeper_server::migration::directory::{self, Found, Server};
use otterkeeper_server::settings::ClientPorts;
use otterkeeper_server::storage::{identity, new_cluster};

use crate::cli::args::place::PlaceArgs;
use crate::cli::console::progress::progress;

/// Make the data directory of a new cluster of one member from those of ZooKeeper's servers.
///
/// Znodes keep everything: data, Stat, access control lists, sequence counters, quotas. Clients that reconnect within their
/// timeout keep their sessions and ephemeral znodes. Stop ZooKeeper first, or later writes are missing.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Directories that zoo.cfg calls dataDir, each followed by its dataLogDir if it has one. The server with the newest
    /// state counts.
    #[arg(value_name = "DIR", required = true)]
    directories: Vec<PathBuf>,
    /// Only say what would be imported.
    #[arg(long)]
    check: bool,
    /// Import even if acknowledged writes may be missing: logs are absent or damaged, or too few servers are named.
    #[arg(long)]
    allow_incomplete: bool,
    #[command(flatten)]
    place: PlaceArgs,
}

pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let place = (!args.check).then(|| args.place.place()).transpose()?;
    let mut out = io::stdout();
    let servers = directory::servers(&args.directories)?;
    let bar = progress(None, "bytes of ZooKeeper's files read");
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
            "the ensemble has {voters} voters: name the directories of at least {}",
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
        snapshot.map_or_else(String::new, |path| format!(" behind {}", path.display())),
    )?;
    let (machine, last, stamp) = tree.build_machine(identity::random()?)?;
    if !args.allow_incomplete && !doubts.is_empty() {
        bail!(
            "acknowledged writes may be missing:\n  {}\nPass --allow-incomplete to accept that",
            doubts.join("\n  ")
        );
    }
    for doubt in doubts {
        writeln!(out, "note: {doubt}")?;
    }
    if let Some(place) = place {
        let data = new_cluster::of_zookeeper(machine, last, stamp);
        place.found(data.with_sessions(tree.sessions()))?;
        writeln!(out, "{}", new_cluster::NEXT_STEPS)?;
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
                        "{name} has no transaction log that reaches its newest snapshot: if zoo.cfg has a dataLogDir, name \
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
            writeln!(out, "{} goes to zxid {zxid:#x}", server.directory.display())?;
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
                        "the files go to zxid {highest:#x}, but can be read only up to {zxid:#x}"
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
