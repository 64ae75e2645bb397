//! `otterkeeper backup`: saves the whole state of a cluster as of one moment, and checks such a file.

use core::time::Duration;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::UNIX_EPOCH;

use anyhow::{anyhow, bail};
use axum::http::Request;
use bytes::Bytes;
use otterkeeper_node::raft::message::SnapshotMeta;
use otterkeeper_node::service::machine::Machine;
use otterkeeper_node::wire::Rebuild;
use otterkeeper_server::storage::snapshots::file;

use crate::cli::console::failure::UNREACHABLE;
use crate::cli::console::progress::progress;
use crate::cli::console::terminal::print_error;
use crate::cli::console::whole_file::{self, Output};
use crate::cli::remote::administrator::Administrator;
use crate::cli::remote::http::{NoStream, next_part, stream};

/// Save a point-in-time backup of the entire cluster state, for use with `restore`.
///
/// The file contains all data, regardless of ACLs. It is verified before it is written, and only its owner
/// may read it.
#[derive(clap::Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Option<Command>,
    /// File to write, which must not exist yet, or - for standard output.
    #[arg(value_name = "FILE", required = true)]
    file: Option<PathBuf>,
    /// Back up the first server's state, even if it may be stale because there is no leader.
    #[arg(long)]
    old: bool,
    #[command(flatten)]
    administrator: Administrator,
}

#[derive(clap::Subcommand)]
enum Command {
    /// Verify a backup and summarize its contents.
    Verify {
        /// Backup file, or - for standard input.
        #[arg(value_name = "FILE")]
        file: PathBuf,
    },
}

pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    if let Some(Command::Verify { file }) = &args.command {
        let (meta, machine) = read(file)?;
        writeln!(io::stdout(), "{}", contents(&meta, &machine))?;
        return Ok(ExitCode::SUCCESS);
    }
    let path = args
        .file
        .as_deref()
        .ok_or_else(|| anyhow!("specify a file"))?;
    let output = Output::open(path)?;
    let runtime = tokio::runtime::LocalRuntime::new()?;
    let bytes = match runtime.block_on(fetch(args))? {
        Ok(bytes) => bytes,
        Err(code) => return Ok(ExitCode::from(code)),
    };
    let (meta, machine) = parse("the server's response", bytes.clone())?;
    output.finish(&bytes, &contents(&meta, &machine))?;
    Ok(ExitCode::SUCCESS)
}

/// The answer of the first server that gives one. Without any, returns the exit code.
async fn fetch(args: &Args) -> anyhow::Result<Result<Bytes, u8>> {
    let path = match args.old {
        true => "/api/v1/backup?old",
        false => "/api/v1/backup",
    };
    let mut reasons = Vec::new();
    for server in &args.administrator.servers.server {
        let (access, users) = (
            &args.administrator.servers.access,
            args.administrator.users(),
        );
        let mut body = match stream(access, server, Request::post(path), users).await {
            Ok(body) => body,
            Err(NoStream::Lost(why)) => {
                reasons.push(format!("{server}: {why}"));
                continue;
            }
            Err(NoStream::Refused { message, .. }) => {
                print_error(&format!("{server}: {message}"));
                return Ok(Err(1));
            }
        };
        let bar = progress(None, "bytes received");
        let mut bytes = Vec::new();
        while let Some(part) = next_part(&mut body).await {
            let part = part.map_err(|error| anyhow!("{server} ended the backup early: {error}"))?;
            bytes.extend_from_slice(&part);
            bar.inc(part.len() as u64);
        }
        bar.finish_and_clear();
        return Ok(Ok(bytes.into()));
    }
    print_error(&format!(
        "no server could provide a backup ({})",
        reasons.join("; ")
    ));
    Ok(Err(UNREACHABLE))
}

/// Reads a backup from a file, or from standard input for `-`, and makes sure that it is whole.
pub(crate) fn read(path: &Path) -> anyhow::Result<(SnapshotMeta, Machine)> {
    let (name, bytes) = whole_file::read(path)?;
    parse(&name, bytes)
}

/// What the bytes of a backup with this name hold.
pub(crate) fn parse(
    name: &str,
    bytes: impl Into<Bytes>,
) -> anyhow::Result<(SnapshotMeta, Machine)> {
    let bytes = bytes.into();
    let image = match file::read(&bytes) {
        Ok(image) => image,
        Err(_) if bytes.starts_with(&[0x1F, 0x8B]) => {
            bail!("{name} is compressed: pipe it through `gunzip`, and pass `-` as the file")
        }
        Err(flaw) => bail!("{name} is not an intact backup: {flaw}"),
    };
    let mut rebuild = Rebuild::new();
    let added = image.parts.iter().try_for_each(|part| rebuild.add(part));
    let machine = added.and_then(|()| rebuild.finish());
    let machine =
        machine.map_err(|error| anyhow!("{name} does not contain valid cluster state: {error}"))?;
    Ok((image.meta, machine))
}

/// What a backup holds, in one line.
pub(crate) fn contents(meta: &SnapshotMeta, machine: &Machine) -> String {
    let date = UNIX_EPOCH + Duration::from_micros(meta.stamp.0);
    format!(
        "{} znodes and {} sessions, as of {} (zxid {:#x})",
        machine.tree().count(),
        machine.session_count(),
        httpdate::fmt_http_date(date),
        meta.last.index.0
    )
}
