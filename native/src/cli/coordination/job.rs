//! The command that `lock`, `elect`, `queue take` and `service register` run. It counts as running
//! until all that it has started has ended too, and none of that runs once another client can hold
//! what it held.
// See docs/recipes.md#when-the-command-ends.

mod descendants;
mod job_control;

use core::pin::pin;
use core::time::Duration;
use std::ffi::OsString;
use std::io::{self, ErrorKind};
use std::os::unix::process::ExitStatusExt;
use std::process::{ExitStatus, Stdio};

use bytes::Bytes;
use futures_util::FutureExt;
use nix::sys::signal::Signal;
use otterkeeper_client::internal::Lease;
use tokio::io::AsyncWriteExt;
use tokio::process::{Child, Command};
use tokio::signal::unix::{self, SignalKind};
use tokio::time::{Instant, sleep_until};

use self::job_control::{JobControl, Progress};
use crate::cli::args::time_spans::or_seconds;
use crate::cli::console::failure::Failure;
use crate::cli::console::print::{errln, never_block};
use crate::cli::console::signals::{Sender, Signals, end_with_parent};
use crate::cli::console::terminal::print_error;

/// Exit code if a lock was not acquired, or if a lock or a claim was lost while the command ran.
/// `timeout` and `env` use codes nearby.
pub(crate) const NOT_HELD: u8 = 125;
/// Exit code if the command exists but cannot be run, as in shells.
const NOT_RUNNABLE: u8 = 126;
/// Exit code if there is no such command, as in shells.
const NOT_FOUND: u8 = 127;
/// Time between two looks at the processes of a job that is ending or being suspended.
const POLL: Duration = Duration::from_millis(50);
/// Time after the command's end at which processes that go on are reported.
const SILENCE: Duration = Duration::from_secs(1);
/// A longer `--kill-after` could overflow the clock.
const LONGEST_GRACE: Duration = Duration::from_secs(365 * 24 * 3600);

/// The options of the commands that run a job.
#[derive(clap::Args, Clone, Copy)]
pub(crate) struct JobOptions {
    /// When the command is stopped, send SIGKILL this long after SIGTERM. A plain number is in
    /// seconds. If a lock or a claim is lost, SIGKILL comes as early as is needed to be safe.
    #[arg(long, value_name = "TIME", default_value = "5s", value_parser = or_seconds)]
    kill_after: Duration,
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
    /// It was stopped or never started, because its hold may have been lost.
    Lost,
}

impl Ending {
    /// The outcome of a command that passes on its job's.
    pub(crate) fn outcome(self) -> Result<(), Failure> {
        match self {
            Self::Exited(status) if status.success() => Ok(()),
            Self::Exited(status) => Err(Failure::Reported(exit_code(status))),
            Self::Interrupted => Err(Failure::Interrupted(libc::SIGINT)),
            Self::Lost => Err(Failure::Reported(NOT_HELD)),
        }
    }
}

/// A command and all processes that it has started.
struct Job {
    child: Child,
    id: i32,
    options: JobOptions,
    /// Taken when it is lost.
    hold: Option<Hold>,
    job_control: JobControl,
    /// SIGCHLD, which also announces Ctrl-Z.
    wakeups: unix::Signal,
    /// Set once the command has ended. What it has started may go on.
    status: Option<ExitStatus>,
    /// The moment from which on all processes are killed, once the job was asked to end.
    kill_at: Option<Instant>,
    /// The moment at which processes that go on after the command are reported.
    report_at: Option<Instant>,
    is_lost: bool,
    /// Whether a signal has ended the wait for what the command had left running.
    is_cut_short: bool,
}

/// The command of these words, the first of which is the program.
pub(crate) fn command(words: &[OsString]) -> Command {
    let mut words = words.iter();
    let mut command = Command::new(words.next().map_or("".as_ref(), OsString::as_os_str));
    command.args(words);
    #[cfg(target_os = "linux")]
    crate::cli::huge_pages::restore_for(command.as_std_mut());
    command
}

/// Starts a command that is killed if it is dropped. Without `input`, it reads ours.
pub(crate) fn spawn(command: &mut Command, input: Option<Bytes>) -> io::Result<Child> {
    if input.is_some() {
        command.stdin(Stdio::piped());
    }
    let mut child = command.kill_on_drop(true).spawn()?;
    if let Some((mut pipe, input)) = child.stdin.take().zip(input) {
        // The command need not read its input.
        tokio::spawn(async move { pipe.write_all(&input).await });
    }
    Ok(child)
}

impl JobOptions {
    /// Runs a job to its end, and stops it once `lost` completes or the lease of `hold` is over.
    pub(crate) async fn run(
        self,
        command: &mut Command,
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
        let mut job = Job::start(command, input, self, hold)?;
        tokio::select! {
            biased;
            ending = job.wait(signals) => return ending,
            () = lost => job.lose_hold(),
        }
        job.wait(signals).await
    }
}

impl Job {
    fn start(
        command: &mut Command,
        input: Option<Bytes>,
        options: JobOptions,
        hold: Option<Hold>,
    ) -> io::Result<Self> {
        never_block()?;
        let wakeups = unix::signal(SignalKind::child())?;
        let job_control = JobControl::take_over();
        descendants::adopt(command.as_std_mut());
        // The system sends the signal when the present thread ends. That is the main thread, on
        // which the command line runs all its futures.
        end_with_parent(command.as_std_mut(), Signal::SIGTERM);
        let child = spawn(command, input)?;
        Ok(Self {
            // A child has an ID until it has been waited for.
            id: child.id().expect("it has just started").cast_signed(),
            child,
            options,
            hold,
            job_control,
            wakeups,
            status: None,
            kill_at: None,
            report_at: None,
            is_lost: false,
            is_cut_short: false,
        })
    }

    /// Waits until the command and all that it has started have ended. Signals to this process end
    /// or suspend the job. This method is cancel safe.
    async fn wait(&mut self, signals: &mut Signals) -> io::Result<Ending> {
        loop {
            descendants::reap(self.status.is_none().then_some(self.id));
            if let Some(status) = self.status
                && !self.goes_on()
            {
                return Ok(self.ending(status, signals));
            }
            let progress = self.job_control.advance(self.id);
            // After a suspension, the client has not yet noticed how much time has passed.
            if self
                .hold
                .as_ref()
                .is_some_and(|hold| !hold.lease.is_certain())
            {
                self.lose_hold();
            }
            let now = Instant::now();
            if self.kill_at.is_some_and(|at| at <= now) {
                descendants::send(self.id, Signal::SIGKILL);
            } else if progress == Progress::Resumed {
                self.job_control.resume(self.id);
            }
            let polls = self.is_ending() || self.status.is_some() || progress == Progress::Stopping;
            let kill_at = self.kill_at.filter(|at| *at > now);
            let poll_at = kill_at.map_or(now + POLL, |at| at.min(now + POLL));
            tokio::select! {
                biased;
                status = self.child.wait(), if self.status.is_none() => {
                    self.command_ended(status?, signals);
                }
                sender = signals.next() => self.signalled(sender),
                _ = self.wakeups.recv() => {}
                () = sleep_until(poll_at), if polls => {}
            }
        }
    }

    fn command_ended(&mut self, status: ExitStatus, signals: &mut Signals) {
        // The signal that has ended the command may be pending here, and has cut nothing short.
        if let Some(sender) = signals.take_pending() {
            self.signalled(sender);
        }
        self.status = Some(status);
        self.report_at = Some(Instant::now() + SILENCE);
        // After a crash or Ctrl-C, what the command has left is not worth waiting for.
        if status.signal().is_some() || signals.has_arrived() {
            self.end_within(self.options.kill_after);
        }
    }

    fn signalled(&mut self, sender: Sender) {
        if let Sender::Terminal(signal) = sender {
            descendants::send_to_other_groups(self.id, signal);
            // The command itself decides what Ctrl-C means: an editor goes on.
            if self.status.is_none() {
                return;
            }
        }
        self.is_cut_short |= self.status.is_some() && !self.is_ending();
        self.end_within(self.options.kill_after);
    }

    /// Ends the job before another client can hold what it held.
    fn lose_hold(&mut self) {
        let mut grace = self.options.kill_after;
        if let Some(hold) = self.hold.take() {
            print_error(&hold.loss_message);
            self.is_lost = true;
            // If the session is alive, someone has deleted its znode, and the next holder is free
            // to start.
            grace = if hold.lease.is_certain() {
                Duration::ZERO
            } else {
                grace.min(hold.lease.time_to_stop())
            };
        }
        self.end_within(grace);
    }

    /// Sends SIGTERM to all processes, unless they have had it, and kills them after `grace`.
    fn end_within(&mut self, grace: Duration) {
        if !self.is_ending() && !grace.is_zero() {
            descendants::send(self.id, Signal::SIGTERM);
            // A stopped process gets the signal when it continues.
            descendants::send(self.id, Signal::SIGCONT);
        }
        let deadline = Instant::now() + grace.min(LONGEST_GRACE);
        self.kill_at = Some(self.kill_at.map_or(deadline, |at| at.min(deadline)));
    }

    const fn is_ending(&self) -> bool {
        self.kill_at.is_some()
    }

    /// Whether processes go on after the command's end. A daemon counts only if the job is ending.
    fn goes_on(&mut self) -> bool {
        let left = descendants::list(self.id, self.is_ending());
        if !left.is_empty() && self.report_at.is_some_and(|at| at <= Instant::now()) {
            self.report_at = None;
            let left: Vec<String> = left.iter().map(ToString::to_string).collect();
            errln!(
                "the command has exited; waiting for the processes it started: {}",
                left.join(", ")
            );
        }
        !left.is_empty()
    }

    fn ending(&self, status: ExitStatus, signals: &mut Signals) -> Ending {
        let is_killed = status.signal() == Some(libc::SIGINT) || self.is_cut_short;
        if is_killed && signals.has_interrupt() {
            Ending::Interrupted
        } else if self.is_lost {
            Ending::Lost
        } else {
            Ending::Exited(status)
        }
    }
}

/// After an error or a panic, nothing would watch over the processes that are left.
impl Drop for Job {
    fn drop(&mut self) {
        if self.status.is_none() || std::thread::panicking() {
            descendants::send(self.id, Signal::SIGKILL);
        }
    }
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
