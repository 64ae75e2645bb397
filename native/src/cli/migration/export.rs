//! `export`: saves a subtree as of one moment, for `import`. The server writes the lines
//! (`api/http/v1/export.rs`).

use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use axum::http::Request;
use hyper::body::Incoming;
use otterkeeper_node::request::{CreateMode, Error, ReadKind};
use otterkeeper_node::service::machine::Machine;
use otterkeeper_server::migration::snapshot;
use otterkeeper_server::os::atomic_file::AtomicFile;
use otterkeeper_server::storage::export_format::End;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use super::backup_file;
use crate::cli::args::values::present_znode;
use crate::cli::console::failure::Failure;
use crate::cli::console::print::errln;
use crate::cli::console::progress::progress;
use crate::cli::console::terminal::print_error;
use crate::cli::console::whole_file::is_standard;
use crate::cli::remote::Session;
use crate::cli::remote::http::{NoStream, next_part, stream};

/// More bytes than the last line has.
const END_BYTES: usize = 1_000;
/// Every server gets the snapshot, because empty servers could elect a leader among themselves.
const WAY_BACK: &str = "\
To go back to ZooKeeper:
1. Stop all clients. If any could still write during this export, export again into an empty directory.
2. On every member, run `systemctl disable --now otterkeeper`, or disable whatever else starts it. Move its data directory and its settings aside, so that a later swap works. Stop any ZooKeeper server that still runs.
3. On every ZooKeeper server, move version-2 out of dataDir and out of dataLogDir. Keep myid.
4. Copy the exported version-2 into every server's dataDir, and make ZooKeeper's user its owner.
5. Delete otterkeeper.conf from the drop-ins of ZooKeeper's unit, and point the units that depend on ours back at it.
6. Run `systemctl enable zookeeper` and `systemctl restart zookeeper`, then start the clients.
The commands are in docs/from-zookeeper.md#back-to-zookeeper.";

/// Save a point-in-time copy of a subtree as JSON Lines, for use with `import`.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// File to write. It must not exist yet. If omitted or -, the export goes to standard output.
    #[arg(short = 'o', long, value_name = "FILE")]
    output: Option<PathBuf>,
    /// Write everything as a data directory for ZooKeeper 3.5 or later. It must not already contain
    /// ZooKeeper data.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["output", "path"])]
    zookeeper: Option<PathBuf>,
    /// Export TTL znodes, which ZooKeeper deletes unless every zoo.cfg has
    /// extendedTypesEnabled=true.
    #[arg(long, requires = "zookeeper")]
    allow_ttl: bool,
    #[arg(value_parser = present_znode, default_value = "/")]
    path: String,
}

pub(crate) async fn run(args: Args, session: &mut Session<'_>) -> Result<(), Failure> {
    if let Some(directory) = &args.zookeeper {
        if is_standard(directory) {
            let why = "--zookeeper writes a directory, which cannot go to standard output";
            return Err(Failure::Usage(why.into()));
        }
        return for_zookeeper(session, directory, args.allow_ttl).await;
    }
    let Some(file) = args.output.filter(|file| !is_standard(file)) else {
        let saved = save(
            session,
            &args.path,
            &mut crate::cli::console::terminal::stdout(),
        )
        .await;
        // Other commands end quietly when their reader leaves, but half an export must not look
        // like a success.
        return saved.map_err(|failure| match failure {
            Failure::Output(error) => cut_off(&format!("cannot write to standard output: {error}")),
            failure => failure,
        });
    };
    let cannot = |error: &io::Error| format!("cannot write to {}: {error}", file.display());
    let mut whole = AtomicFile::create(&file).map_err(|error| Failure::Usage(cannot(&error)))?;
    let saved = save(session, &args.path, &mut whole.file).await;
    let kept = saved.and_then(|()| whole.keep().map_err(Failure::Output));
    kept.map_err(|failure| match failure {
        Failure::Output(error) => failed(&cannot(&error)),
        failure => failure,
    })
}

/// Writes the whole state as of one moment as ZooKeeper's snapshot.
async fn for_zookeeper(
    session: &Session<'_>,
    directory: &Path,
    allows_ttl: bool,
) -> Result<(), Failure> {
    let place = directory.join("version-2");
    refuse_used(directory, &place)?;
    let body = ask(session, "/api/v1/backup").await?;
    let parsed = backup_file::receive::<Machine>(&session.client.server(), body, |_| Ok(())).await;
    let (meta, machine) = parsed.map_err(|error| cut_off(&error.to_string()))?;
    let mut modes = machine.tree().iter().map(|znode| znode.mode());
    if !allows_ttl && modes.any(|mode| matches!(mode, CreateMode::Ttl { .. })) {
        return Err(failed(
            "nothing was exported, because ZooKeeper would delete the TTL znodes: set \
             extendedTypesEnabled=true in every zoo.cfg, and repeat this with --allow-ttl",
        ));
    }
    let write = || {
        fs::create_dir_all(&place)?;
        let mut whole =
            AtomicFile::create(&place.join(format!("snapshot.{:x}", meta.last.index.0)))?;
        snapshot::write(&machine, &mut whole.file)?;
        whole.keep()
    };
    write().map_err(|error| failed(&format!("cannot write to {}: {error}", place.display())))?;
    let left = machine.tree().ephemeral_count();
    errln!("{} znodes exported", machine.tree().count() - left);
    if left != 0 {
        errln!("ephemeral znodes, which end with their sessions: {left}");
    }
    errln!("{WAY_BACK}");
    Ok(())
}

/// Refuses a directory that ZooKeeper has used: next to its old files, it would either not start or
/// serve the old data.
fn refuse_used(directory: &Path, place: &Path) -> Result<(), Failure> {
    let why = match fs::read_dir(place).map(|mut files| files.next()) {
        _ if directory.ends_with("version-2") => {
            "specify ZooKeeper's dataDir itself: the export creates version-2 inside it".to_owned()
        }
        Ok(Some(_)) => format!(
            "{} is not empty: export into an empty directory, and move the old files away on every ZooKeeper server",
            place.display()
        ),
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            format!("cannot read {}: {error}", place.display())
        }
        _ => return Ok(()),
    };
    Err(Failure::Usage(why))
}

/// Writes the lines of a subtree, and prints a summary.
async fn save(session: &Session<'_>, root: &str, out: &mut impl Write) -> Result<(), Failure> {
    let end = lines_of(session, root, out).await?;
    match end.znodes {
        1 => errln!("1 znode exported"),
        znodes => errln!("{znodes} znodes exported"),
    }
    for (what, number) in [
        ("quotas exported", end.quotas),
        ("ephemeral znodes, which import skips", end.ephemeral),
        (
            "znodes with an ACL whose password hashes this client may not read, which import refuses (a super user may: see --auth)",
            end.hidden_hashes,
        ),
    ] {
        if number != 0 {
            errln!("{what}: {number}");
        }
    }
    Ok(())
}

/// Writes the lines of a subtree as of one moment. Returns the last of them.
pub(crate) async fn lines_of(
    session: &Session<'_>,
    root: &str,
    out: &mut impl Write,
) -> Result<End, Failure> {
    // A linearizable read makes sure that the server has everything that was committed before.
    session.latest(ReadKind::Exists, root).await?;
    let path = utf8_percent_encode(root, NON_ALPHANUMERIC);
    let old = if session.reads_old() { "&old" } else { "" };
    let mut body = ask(session, &format!("/api/v1/export?path={path}{old}")).await?;
    let bar = progress(None, "bytes exported");
    let mut end = Vec::new();
    while let Some(part) = next_part(&mut body).await {
        let part = part.map_err(|error| cut_off(&error.to_string()))?;
        out.write_all(&part)?;
        bar.inc(part.len() as u64);
        end.extend_from_slice(&part[part.len().saturating_sub(END_BYTES)..]);
        end.drain(..end.len().saturating_sub(END_BYTES));
    }
    out.flush()?;
    bar.finish_and_clear();
    let last = end.trim_ascii_end().rsplit(|byte| *byte == b'\n').next();
    last.and_then(|line| serde_json::from_slice::<End>(line).ok())
        .ok_or_else(|| cut_off("the server ended the response early"))
}

fn cut_off(why: &str) -> Failure {
    failed(&format!(
        "the export was interrupted and its output is incomplete: {why}"
    ))
}

/// Prints why there is no complete export.
fn failed(why: &str) -> Failure {
    print_error(why);
    Failure::Reported(1)
}

/// Asks the server of this session for what is at this path of its HTTP port.
async fn ask(session: &Session<'_>, path: &str) -> Result<Incoming, Failure> {
    let server = session.client.server();
    let answer = stream(
        session.access(),
        &server,
        Request::post(path),
        session.digests(),
    )
    .await;
    let lost = |why: &str| failed(&format!("cannot export from {server}: {why}"));
    answer.map_err(|why| match why {
        NoStream::Lost(why) => lost(&why),
        NoStream::Refused { error, message } => {
            match Error::ALL.iter().find(|known| known.name() == error) {
                Some(error) => session.refuse(*error, &message),
                None => lost(&message),
            }
        }
    })
}
