//! `otterkeeper backup`: saves the whole state of a cluster as of one moment, and checks such a
//! file.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::anyhow;
use axum::http::Request;
use hyper::body::Incoming;

use super::backup_file::{read, receive, summary};
use crate::cli::console::failure::UNREACHABLE;
use crate::cli::console::print::outln;
use crate::cli::console::terminal::print_error;
use crate::cli::console::whole_file::Output;
use crate::cli::remote::administrator::Administrator;
use crate::cli::remote::http::{NoStream, stream};

/// Save a point-in-time backup of the entire cluster state, for use with `restore`.
///
/// The file contains all data, regardless of ACLs. It appears once it is verified, and only its
/// owner may read it.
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
        let (meta, counts) = read(file)?;
        outln!("{}", summary(&meta, counts));
        return Ok(ExitCode::SUCCESS);
    }
    let path = args
        .file
        .as_deref()
        .ok_or_else(|| anyhow!("specify a file"))?;
    let mut output = Output::open(path)?;
    let runtime = tokio::runtime::LocalRuntime::new()?;
    let (server, body) = match runtime.block_on(fetch(args)) {
        Ok(answer) => answer,
        Err(code) => return Ok(ExitCode::from(code)),
    };
    let (meta, counts) = runtime.block_on(receive(server, body, |bytes| output.write(bytes)))?;
    output.finish(&summary(&meta, counts))?;
    Ok(ExitCode::SUCCESS)
}

/// The response of the first server that gives one. If none does, returns the exit code.
async fn fetch(args: &Args) -> Result<(&str, Incoming), u8> {
    let path = if args.old {
        "/api/v1/backup?old"
    } else {
        "/api/v1/backup"
    };
    let mut reasons = Vec::new();
    for server in &args.administrator.servers.server {
        let (access, users) = (
            &args.administrator.servers.access,
            args.administrator.users(),
        );
        match stream(access, server, Request::post(path), users).await {
            Ok(body) => return Ok((server, body)),
            Err(NoStream::Lost(why)) => reasons.push(format!("{server}: {why}")),
            Err(NoStream::Refused { message, .. }) => {
                print_error(&format!("{server}: {message}"));
                return Err(1);
            }
        }
    }
    print_error(&format!(
        "no server could provide a backup ({})",
        reasons.join("; ")
    ));
    Err(UNREACHABLE)
}
