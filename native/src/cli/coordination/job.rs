//! The command that `lock`, `elect`, `queue take`, `service register` and the watches run. It
//! counts as running until all processes that it has started have ended too. None of them may run
//! once another client can acquire its lock or claim.
// See docs/recipes.md#when-the-command-ends.

mod channel;
mod descendants;
pub(crate) mod guardian;
mod job_control;
mod supervisor;

use core::pin::pin;
use core::time::Duration;
use std::ffi::OsString;
use std::io::{self, ErrorKind};
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, ExitStatus};

use bytes::Bytes;
use futures_util::FutureExt;
use otterkeeper_client::internal::Lease;

use self::supervisor::Job;
use crate::cli::args::time_spans::or_seconds;
use crate::cli::console::failure::Failure;
use crate::cli::console::signals::Signals;
use crate::cli::console::terminal::print_error;

/// Exit code if a lock was not acquired, or if a lock or a claim was lost while the command ran.
/// `timeout` and `env` use codes nearby.
pub(crate) const NOT_HELD: u8 = 125;
/// Exit code if the command exists but cannot be run, as in shells.
const NOT_RUNNABLE: u8 = 126;
/// Exit code if there is no such command, as in shells.
const NOT_FOUND: u8 = 127;
/// Time between two checks of the processes of a job that is ending or being suspended.
const POLL: Duration = Duration::from_millis(50);

/// The options of the commands that run a job.
#[derive(clap::Args, Clone, Copy)]
pub(crate) struct JobOptions {
    /// When the command is stopped, send SIGKILL this long after SIGTERM. A plain number is in
    /// seconds. If a lock or a claim is lost, SIGKILL comes as early as is needed to be safe.
    #[arg(long, value_name = "TIME", default_value = "5s", value_parser = or_seconds)]
    kill_after: Duration,
    /// Whether a normal exit ends the job, although other processes than daemons go on.
    #[arg(skip)]
    leaves_rest: bool,
}

/// A lock or a claim that a job must not outlive.
pub(crate) struct Hold {
    /// The lease of the session that holds it.
    pub(crate) lease: Lease,
    /// What to print if it is lost.
    pub(crate) loss_message: String,
}

/// How a job has ended.
pub(crate) enum Ending {
    Exited(ExitStatus),
    /// Ctrl-C has killed the command, or what it had left running.
    Interrupted,
    /// It was stopped or never started, because its lock, its claim or its guardian may have been
    /// lost.
    Lost,
}

impl Ending {
    /// The outcome of a command that passes on its job's exit status.
    pub(crate) fn outcome(self) -> Result<(), Failure> {
        match self {
            Self::Exited(status) if status.success() => Ok(()),
            Self::Exited(status) => Err(Failure::Reported(exit_code(status))),
            Self::Interrupted => Err(Failure::Interrupted(libc::SIGINT)),
            Self::Lost => Err(Failure::Reported(NOT_HELD)),
        }
    }
}

impl JobOptions {
    /// A watch holds nothing, and its command may start a server in the background.
    pub(crate) const FOR_HOOK: Self = Self {
        kill_after: Duration::from_secs(5),
        leaves_rest: true,
    };

    /// Runs the job of a [`command`] to its end, and stops it once `lost` completes or the lease of
    /// `hold` is over.
    pub(crate) async fn run(
        self,
        command: Command,
        input: Option<Bytes>,
        hold: Option<Hold>,
        lost: impl Future<Output = ()>,
        signals: &mut Signals,
    ) -> io::Result<Ending> {
        let mut lost = pin!(lost);
        // After a pause of this process, the reply that granted the hold may be out of date.
        if let Some(hold) = &hold
            && (!hold.lease.is_certain() || lost.as_mut().now_or_never().is_some())
        {
            print_error(&hold.loss_message);
            return Ok(Ending::Lost);
        }
        let mut job = Job::start(command, input, self, hold, signals).await?;
        tokio::select! {
            biased;
            ending = job.wait(signals) => return Ok(ending),
            () = lost => job.lose_hold(),
        }
        Ok(job.wait(signals).await)
    }
}

/// The command of a job, to which the caller may add variables.
pub(crate) fn command(words: &[OsString]) -> Command {
    let mut command = Command::new(&words[0]);
    command.args(&words[1..]);
    command
}

/// Prints why a command did not start.
pub(crate) fn cannot_run(words: &[OsString], error: &io::Error) -> Failure {
    let program = words.first().map(|program| program.to_string_lossy());
    print_error(&format!(
        "cannot run {}: {error}",
        program.unwrap_or_default()
    ));
    Failure::Reported(not_started(error))
}

/// Exit code of a command that did not start.
pub(crate) fn not_started(error: &io::Error) -> u8 {
    match error.kind() {
        ErrorKind::NotFound => NOT_FOUND,
        _ => NOT_RUNNABLE,
    }
}

/// Exit code as in shells: 128 plus the number of the signal that ended the command.
pub(crate) fn exit_code(status: ExitStatus) -> u8 {
    let code = status
        .code()
        .unwrap_or_else(|| 128 + status.signal().unwrap_or(0));
    u8::try_from(code).unwrap_or(u8::MAX)
}
