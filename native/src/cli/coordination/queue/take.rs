//! `otterkeeper queue take`: claims an entry, runs a command on it, and then finishes it or puts it
//! back.

use core::future::pending;
use core::pin::pin;
use core::time::Duration;
use std::collections::HashSet;
use std::ffi::OsString;
use std::process::ExitCode;

use otterkeeper_client::internal::Lease;
use otterkeeper_client::{ClientError, EntryGuard};
use otterkeeper_node::request::Error;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use crate::cli::args::payload::in_json;
use crate::cli::args::time_spans::or_seconds;
use crate::cli::console::failure::{FAILED, Failure, UNKNOWN};
use crate::cli::console::signals::Signals;
use crate::cli::console::terminal::print_error;
use crate::cli::coordination::job::{
    self, Ending, Hold, JobOptions, NOT_HELD, exit_code, not_started,
};
use crate::cli::coordination::lock::{REPLY_TIME, elapsed, name, overdue, place};
use crate::cli::coordination::options::RecipeRemote;
use crate::cli::remote::listing::children;
use crate::cli::remote::{Output, Session};

/// Time between two checks for a free entry, once `--wait` is over.
const POLL: Duration = Duration::from_millis(100);

#[derive(clap::Args)]
pub(super) struct Args {
    #[command(flatten)]
    remote: RecipeRemote,
    /// Give up if no entry is free after this time, such as 10s. A plain number is in seconds.
    /// With 0, an entry is taken only if one is free now.
    #[arg(long, value_name = "TIME", value_parser = or_seconds)]
    wait: Option<Duration>,
    /// If the command fails or crashes, move the entry to the queue NAME/failed, so that others can
    /// run. The entry stays if the command could not start or was stopped.
    #[arg(long, requires = "command")]
    set_aside: bool,
    /// If the claim may have been lost, print a warning instead of stopping the command. The
    /// command must then pass its fencing token to every resource it modifies.
    #[arg(long, requires = "command")]
    warn: bool,
    #[command(flatten)]
    job: JobOptions,
    /// Queue name (under /queues) or absolute path.
    #[arg(value_name = "NAME", value_parser = |text: &str| place("/queues", text))]
    path: String,
    /// Command that processes the entry. It receives the fencing token in the environment variable
    /// OTTERKEEPER_TOKEN, and the entry's name in OTTERKEEPER_ENTRY.
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

pub(super) fn run(args: Args) -> anyhow::Result<ExitCode> {
    let mut remote = args.remote.into_remote();
    remote.output = Output::OnlyCopy;
    remote.run(async |session| {
        let mut signals = Signals::listen_to_all();
        let mut entry = claim(session, &args.path, args.wait, &mut signals).await?;
        if args.command.is_empty() {
            let about = json!({ "name": entry.name(), "token": entry.token().to_string() });
            show(session, entry.value(), about)?;
            return finish(entry, &mut signals).await;
        }
        let lease = (!args.warn).then(|| entry.lease());
        if let Err(undone) = work(&args.command, args.job, lease, &mut entry, &mut signals).await {
            let is_to_blame = undone.has_failed && !entry.has_seen_outage();
            let outcome = put_back(entry, args.set_aside && is_to_blame).await?;
            let program = args.command[0].to_string_lossy();
            print_error(&format!("{program}: {}; the entry {outcome}", undone.why));
            return Err(undone.failure);
        }
        finish(entry, &mut signals).await
    })
}

/// Waits for an entry. After `wait`, it continues only for as long as one is free.
async fn claim(
    session: &mut Session<'_>,
    path: &str,
    wait: Option<Duration>,
    signals: &mut Signals,
) -> Result<EntryGuard, Failure> {
    let client = session.client.clone();
    let name = String::from_utf8_lossy(&name()).into_owned();
    let mut taking = pin!(client.take(path, &name));
    let give_up = async {
        let mut elapsed = pin!(elapsed(wait));
        loop {
            tokio::select! {
                biased;
                () = &mut elapsed => break,
                event = session.next() => session.report_connection(&event?),
            }
        }
        // If this check is refused, so is the claim, which then reports the cause.
        while has_free_entry(session, path).await.unwrap_or(true) {
            sleep(POLL).await;
        }
        Err(session.refuse(Error::NoNode, &format!("{path} has no entries")))
    };
    tokio::select! {
        biased;
        // A command that starts after Ctrl-C would never learn of it. A claim ends with the
        // session.
        _ = signals.next() => return Err(signals.failure()),
        entry = &mut taking => return Ok(entry?),
        failure = give_up => return failure,
        () = overdue(wait) => {}
    }
    let why = format!("no entry of {path} was taken: the servers did not grant a claim in time");
    Err(session.refuse(Error::NoNode, &why))
}

/// Whether the queue has an entry that no other session has claimed.
async fn has_free_entry(session: &Session<'_>, path: &str) -> Result<bool, Failure> {
    let list = async |folder: &str, count: usize| match children(
        session,
        &format!("{path}/{folder}"),
        false,
        count,
    )
    .await
    {
        Err(failure) if failure.is(Error::NoNode) => Ok(Vec::new()),
        listed => listed,
    };
    let claims = list("taken", usize::MAX).await?.into_iter();
    let others = claims.filter(|claim| claim.stat.ephemeral_owner != session.client.session());
    let taken: HashSet<String> = others.map(|claim| claim.name).collect();
    let mut count = taken.len() + 1;
    loop {
        let entries = list("entries", count).await?;
        // Workers skip entries with children.
        let mut jobs = entries.iter().filter(|entry| entry.stat.num_children == 0);
        let has_free = jobs.any(|entry| !taken.contains(&entry.name));
        if has_free || entries.len() < count {
            return Ok(has_free);
        }
        count *= 2;
    }
}

/// Prints an entry: its data as it is, or in JSON together with the fields in `about`.
pub(super) fn show(session: &Session<'_>, data: &[u8], mut about: Value) -> Result<(), Failure> {
    about["data"] = in_json(data);
    session.print_bytes(data)?;
    session.print_or_json("", &about)
}

/// Why a job is not done.
struct Undone {
    why: String,
    failure: Failure,
    /// Whether the command failed by itself, so that the entry may be to blame.
    has_failed: bool,
}

/// Runs a command with the entry as its input. Without a `lease`, a lost claim does not stop it.
async fn work(
    words: &[OsString],
    options: JobOptions,
    lease: Option<Lease>,
    entry: &mut EntryGuard,
    signals: &mut Signals,
) -> Result<(), Undone> {
    const LOST: &str = "may have lost the claim on the entry; another consumer may take it again";
    const INTERRUPTED: &str = "interrupted before it finished";
    let mut command = job::command(words);
    command
        .env("OTTERKEEPER_TOKEN", entry.token().to_string())
        .env("OTTERKEEPER_ENTRY", entry.name());
    let input = Some(entry.value().clone());
    let only_warns = lease.is_none();
    let hold = lease.map(|lease| Hold {
        lease,
        loss_message: LOST.into(),
    });
    let lost = async {
        entry.lost().await;
        if only_warns {
            print_error(LOST);
            pending::<()>().await;
        }
    };
    let (why, failure) = match options.run(command, input, hold, lost, signals).await {
        Err(error) => (error.to_string(), Failure::Reported(not_started(&error))),
        Ok(Ending::Lost) => (
            "stopped before it finished".into(),
            Failure::Reported(NOT_HELD),
        ),
        Ok(Ending::Interrupted) => (INTERRUPTED.into(), Failure::Interrupted(libc::SIGINT)),
        // Many programs exit with 0 when they are asked to stop.
        Ok(Ending::Exited(status)) if signals.has_arrived() => (
            INTERRUPTED.into(),
            Failure::Reported(exit_code(status).max(FAILED)),
        ),
        Ok(Ending::Exited(status)) if status.success() => return Ok(()),
        Ok(Ending::Exited(status)) => {
            return Err(Undone {
                why: status.to_string(),
                failure: Failure::Reported(exit_code(status)),
                has_failed: true,
            });
        }
    };
    Err(Undone {
        why,
        failure,
        has_failed: false,
    })
}

/// Returns what became of the entry. Without a reply, the claim ends with the session.
async fn put_back(entry: EntryGuard, sets_aside: bool) -> Result<&'static str, Failure> {
    if !sets_aside {
        let _ = timeout(REPLY_TIME, entry.give_back()).await;
        return Ok("stays in the queue");
    }
    let moved = timeout(REPLY_TIME, entry.set_aside()).await;
    match moved.unwrap_or(Ok(false)) {
        Ok(true) => Ok("was set aside"),
        Ok(false) => Ok("may still be in the queue"),
        Err(ClientError::Refused(Error::InvalidAcl, _)) => Ok(
            "stays in the queue, because its ACL can be copied only after `otterkeeper cluster raise-level`",
        ),
        Err(error) => Err(error.into()),
    }
}

/// Deletes the entry, whose work is done.
async fn finish(entry: EntryGuard, signals: &mut Signals) -> Result<(), Failure> {
    let why = tokio::select! {
        biased;
        is_finished = entry.finish() => {
            if is_finished? {
                return Ok(());
            }
            "the session expired, or the claim was deleted"
        }
        _ = signals.next() => "this command was interrupted",
    };
    print_error(&format!(
        "{why}, so the entry may not have been deleted; another consumer may take it again"
    ));
    Err(signals.failure_or(UNKNOWN))
}
