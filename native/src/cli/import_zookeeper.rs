//! `otterkeeper import-zookeeper`: makes the data directory of a new cluster from those of ZooKeeper's servers.

use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, bail};
use indicatif::ProgressBar;

use super::place::PlaceArgs;
use super::progress::progress;
use crate::identity;
use crate::new_cluster;
use crate::zookeeper::directory::{self, Found, Server};

/// Make the data directory of a new cluster of one member from those of ZooKeeper's servers.
///
/// Znodes keep everything: data, Stat, access control lists, sequence counters, quotas. Sessions and their ephemeral znodes
/// end. Running clients go on at the same addresses, with new sessions. Stop ZooKeeper first, or later writes are missing.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Directories that zoo.cfg calls dataDir, each followed by its dataLogDir if it has one. The server with the newest
    /// state counts.
    #[arg(value_name = "DIR", required = true)]
    directories: Vec<PathBuf>,
    /// Only say what would be imported.
    #[arg(long)]
    check: bool,
    #[command(flatten)]
    place: PlaceArgs,
}

pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let place = (!args.check).then(|| args.place.place()).transpose()?;
    let mut out = io::stdout();
    let servers = directory::servers(&args.directories)?;
    let bar = progress(None, "bytes of ZooKeeper's files read");
    let (server, found) = newest(&servers, &bar, &mut out)?;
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
    let (zxid, znodes) = (tree.zxid(), tree.count());
    let ended = tree.end_sessions();
    writeln!(
        out,
        "{} holds {znodes} znodes as of zxid {zxid:#x}, from {transactions} transactions{}.\n\
         Not taken over: the sessions ({}) and their ephemeral znodes ({}).",
        server.directory.display(),
        snapshot.map_or_else(String::new, |path| format!(" behind {}", path.display())),
        ended.sessions,
        ended.ephemerals
    )?;
    let (machine, last, stamp) = tree.build_machine(identity::random()?)?;
    if let Some(place) = place {
        place.found(new_cluster::of_zookeeper(machine, last, stamp))?;
        writeln!(out, "{}", new_cluster::NEXT_STEPS)?;
    }
    Ok(ExitCode::SUCCESS)
}

/// Reads the server with the newest state. If its files are damaged, the next one counts.
fn newest<'a>(
    servers: &'a [Server],
    bar: &ProgressBar,
    out: &mut impl Write,
) -> anyhow::Result<(&'a Server, Found)> {
    let mut known = Vec::new();
    for server in servers {
        let name = server.directory.display();
        match server.last_zxid(bar) {
            Ok(zxid) => known.push((zxid, server)),
            Err(error) if 1 < servers.len() => writeln!(out, "note: {name}: {error:#}")?,
            Err(error) => return Err(error),
        }
    }
    known.sort_by_key(|(zxid, _)| core::cmp::Reverse(*zxid));
    if 1 < known.len() {
        for (zxid, server) in &known {
            writeln!(out, "{} goes to zxid {zxid:#x}", server.directory.display())?;
        }
    }
    let mut last = None;
    for (_, server) in known {
        match server.read(bar) {
            Ok(found) => return Ok((server, found)),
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
        None => bail!("no server can be imported"),
    }
}
