//! `otterkeeper lock`: runs a command while it holds a lock, and stops the command if another
//! client may hold the lock.

use core::future::pending;
use core::pin::pin;
use core::time::Duration;
use std::ffi::OsString;
use std::process::ExitCode;

use bytes::Bytes;
use otterkeeper_client::internal::Lease;
use otterkeeper_client::{Running, unique};
use otterkeeper_node::base::id::Index;
use otterkeeper_node::recipe::lock::{Kind, Lock, LockEvent, MOST_HOLDERS, contenders};
use otterkeeper_node::service::path;
use otterkeeper_server::os::quoting::shell_word;
use tokio::time::sleep;

use super::job::{self, Ending, Hold, JobOptions, NOT_HELD, cannot_run};
use super::options::RecipeRemote;
use crate::cli::args::payload::shown;
use crate::cli::args::time_spans::or_seconds;
use crate::cli::console::failure::Failure;
use crate::cli::console::print::errln;
use crate::cli::console::signals::Signals;
use crate::cli::console::terminal::print_error;
use crate::cli::remote::Session;
use crate::cli::remote::listing::children;

/// How long the servers have to confirm the release of a lock, an entry or an address. Without
/// their reply, it is released when the session ends. After `--wait`, they get the same time to
/// report whether something is free.
pub(crate) const REPLY_TIME: Duration = Duration::from_secs(5);
/// The time after which a command reports that it is waiting.
const SILENCE: Duration = Duration::from_secs(1);

/// Arguments of the commands that run another command under a lock.
#[derive(clap::Args)]
pub(crate) struct Guarded {
    /// Give up if another client still holds the lock after this time, such as 10s. A plain number
    /// is in seconds. With 0, the lock is acquired only if it is free.
    #[arg(long, value_name = "TIME", value_parser = or_seconds)]
    wait: Option<Duration>,
    /// If the session may have expired, print a warning instead of stopping the command. The
    /// command must then pass its fencing token to every resource it modifies.
    #[arg(long)]
    warn: bool,
    /// Let the servers delete the path once it is unused. Not for paths that kazoo shares.
    #[arg(long)]
    temporary: bool,
    #[command(flatten)]
    job: JobOptions,
    /// Command to run, with its arguments. It receives the fencing token in the environment
    /// variable OTTERKEEPER_TOKEN.
    #[arg(last = true, required = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

/// What to do once the command has been stopped because the lock may have been lost.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum AfterLoss {
    Exit,
    Rejoin,
}

/// Run a command while holding a lock.
///
/// The lock is released once the command and every process it started have exited. They are all
/// stopped if the lock may be lost, or if a signal ends or suspends this process. Exits with the
/// command's exit code, or with 125 if the lock was not acquired or was lost.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    remote: RecipeRemote,
    /// Acquire a read lock, shared with other clients that use --read.
    #[arg(long, conflicts_with = "write")]
    read: bool,
    /// Acquire a write lock, which also excludes clients that use --read.
    #[arg(long)]
    write: bool,
    /// Let up to N commands hold the lock at once, in order of arrival. A resource cannot then
    /// fence by the highest token.
    #[arg(long, value_name = "N", default_value_t = 1, conflicts_with_all = ["read", "write"], value_parser = clap::value_parser!(u32).range(1..=i64::from(MOST_HOLDERS)))]
    limit: u32,
    /// Lock name (under /locks) or absolute path.
    #[arg(value_name = "NAME", value_parser = |text: &str| place("/locks", text))]
    path: String,
    // These arguments follow the name, as on the command line.
    #[command(flatten)]
    guarded: Guarded,
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    let kind = match (args.read, args.write) {
        (true, _) => Kind::Read,
        (_, true) => Kind::Write,
        _ => Kind::Exclusive,
    };
    args.guarded
        .run(args.remote, &args.path, (kind, args.limit), AfterLoss::Exit)
}

/// Parses a path, or a name below `parent`.
pub(crate) fn place(parent: &str, text: &str) -> Result<String, String> {
    let path = if text.starts_with('/') {
        text.to_owned()
    } else {
        format!("{parent}/{text}")
    };
    match path::check(&path) {
        Ok(()) if path != "/" && !text.is_empty() => Ok(path),
        Err(why) if !text.is_empty() => Err(format!("{path:?} is not a valid path: {why}")),
        _ => Err(format!(
            "expected a path such as {parent}/backup, or a name under {parent}"
        )),
    }
}

/// Host name and process id, which show other users who holds or wants a lock.
pub(crate) fn name() -> Bytes {
    let host = nix::unistd::gethostname().unwrap_or_default();
    Bytes::from(format!("{}-{}", host.display(), std::process::id()))
}

/// Completes when the time of `--wait` is over, and never without that option.
pub(crate) async fn elapsed(wait: Option<Duration>) {
    match wait {
        Some(wait) => sleep(wait).await,
        None => pending().await,
    }
}

/// Completes when the servers have also used up their time to answer after `--wait`.
pub(crate) async fn overdue(wait: Option<Duration>) {
    elapsed(wait).await;
    sleep(REPLY_TIME).await;
}

impl Guarded {
    /// Acquires the lock and runs the command under it.
    pub(crate) fn run(
        &self,
        remote: RecipeRemote,
        path: &str,
        (kind, limit): (Kind, u32),
        after_loss: AfterLoss,
    ) -> anyhow::Result<ExitCode> {
        remote.run(async |session| {
            let mut signals = Signals::listen_to_all();
            loop {
                let lock = Lock::new(path, kind, unique(), name()).temporary(self.temporary);
                let mut lock = session.client.start(lock.limit(limit));
                let token = self.acquire(session, &mut lock, &mut signals).await?;
                let lease = lock.lease();
                let ending = self.under(&mut lock, token, lease, &mut signals).await;
                let rejoins = after_loss == AfterLoss::Rejoin && matches!(ending, Ok(Ending::Lost));
                if !rejoins || signals.has_arrived() {
                    release(&mut lock).await;
                    return ending?.outcome();
                }
                // The session may have survived, and with it the old znode.
                lock.send(Lock::release);
                errln!("rejoining {path}");
            }
        })
    }

    /// Waits for the lock and returns its fencing token.
    async fn acquire(
        &self,
        session: &mut Session<'_>,
        lock: &mut Running<Lock>,
        signals: &mut Signals,
    ) -> Result<Index, Failure> {
        let (mut elapsed, mut overdue) = (pin!(elapsed(self.wait)), pin!(overdue(self.wait)));
        let mut is_waiting = true;
        let mut silence = pin!(sleep(SILENCE));
        let mut has_warned = false;
        let path = lock.recipe().path().to_owned();
        lock.send(Lock::acquire);
        loop {
            tokio::select! {
                biased;
                // A command that starts after Ctrl-C would never learn of it.
                _ = signals.next() => {
                    release(lock).await;
                    return Err(signals.failure_or(NOT_HELD));
                }
                event = lock.next_event() => match event {
                    Some(LockEvent::Acquired { token }) => return Ok(token),
                    Some(LockEvent::Failed(error)) => return Err(Failure::Refused { error, path }),
                    Some(LockEvent::Released) => {
                        print_error(&format!(
                            "{path} is held by another client; increase --wait, or run `otterkeeper ls {}` to see who is waiting",
                            shell_word(&path)
                        ));
                        return Err(Failure::Reported(NOT_HELD));
                    }
                    Some(_) => {}
                    None => return Err(session.client.closed().into()),
                },
                event = session.next() => {
                    let event = event?;
                    session.report_connection(&event);
                }
                // The lock may be free, with the reply still in flight.
                () = &mut elapsed, if is_waiting => {
                    is_waiting = false;
                    lock.send(Lock::try_acquire);
                }
                () = &mut overdue => {
                    print_error(&format!("{path} was not acquired: the servers did not answer in time"));
                    return Err(Failure::Reported(NOT_HELD));
                }
                () = &mut silence, if is_waiting && !has_warned => {
                    has_warned = true;
                    let holder = holder(session, &path).await.unwrap_or_default();
                    errln!("waiting for {path}{holder}; press Ctrl-C to cancel");
                }
            }
        }
    }

    /// Runs the command until it ends, or ends it if the lock is lost.
    async fn under(
        &self,
        lock: &mut Running<Lock>,
        token: Index,
        lease: Lease,
        signals: &mut Signals,
    ) -> Result<Ending, Failure> {
        let path = lock.recipe().path().to_owned();
        let mut command = job::command(&self.command);
        command
            .env("OTTERKEEPER_TOKEN", token.to_string())
            .env("OTTERKEEPER_LOCK", &path);
        let hold = (!self.warn).then(|| Hold {
            lease,
            loss_message: format!("another client may hold {path}; stopping the command"),
        });
        let mut has_outlived_lock = false;
        let lost = async {
            while let Some(event) = lock.next_event().await {
                match event {
                    LockEvent::Suspended if self.warn => print_error(&format!(
                        "the session may have expired, and another client may hold {path}; \
                         this command's fencing token is {token}"
                    )),
                    LockEvent::Resumed => errln!("{path} is still held by this command"),
                    LockEvent::Suspended | LockEvent::Lost => break,
                    _ => {}
                }
            }
            if self.warn {
                has_outlived_lock = true;
                print_error(&format!(
                    "lost the lock {path}, but the command is still running"
                ));
                pending::<()>().await;
            }
        };
        match self.job.run(command, None, hold, lost, signals).await {
            Ok(Ending::Exited(_)) if has_outlived_lock => Ok(Ending::Lost),
            ending => ending.map_err(|error| cannot_run(&self.command, &error)),
        }
    }
}

/// The holder's name in a lock's first znode; `None` if it cannot be read.
async fn holder(session: &Session<'_>, path: &str) -> Option<String> {
    let znodes = children(session, path, true, usize::MAX).await.ok()?;
    let names = Vec::from_iter(znodes.iter().map(|znode| znode.name.clone()));
    let first = *contenders(&names).first()?;
    let first = znodes.iter().find(|znode| znode.name == *first)?;
    let name = shown(first.data.as_deref()?);
    (!name.is_empty()).then(|| format!(", held by {name}"))
}

/// Releases the lock unless it is lost, and waits until that is done.
async fn release(lock: &mut Running<Lock>) {
    lock.send(Lock::release);
    while !lock.recipe().is_idle() {
        let event = tokio::time::timeout(REPLY_TIME, lock.next_event()).await;
        if !matches!(event, Ok(Some(_))) {
            return;
        }
    }
}
