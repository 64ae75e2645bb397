//! The command that `lock`, `elect`, `queue take` and `service register` run. It counts as running until all that it
//! has started has ended too, so that a lock is not released while its work goes on.

mod descendants;

use core::time::Duration;
use std::ffi::OsString;
use std::io::{self, ErrorKind};
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

use nix::sys::signal::Signal;
use tokio::process::{Child, ChildStdin, Command};
use tokio::time::{Instant, sleep};

use crate::cli::console::failure::Failure;
use crate::cli::console::print::errln;
use crate::cli::console::signals::{Sender, Signals, end_with_parent};
use crate::cli::console::terminal::print_error;

/// Time that the processes of a job have to end after SIGTERM before they are killed.
const GRACE: Duration = Duration::from_secs(5);
/// Exit code if the command exists but cannot be run, as in shells.
const NOT_RUNNABLE: u8 = 126;
/// Exit code if there is no such command, as in shells.
const NOT_FOUND: u8 = 127;
/// Time between two looks at the processes of a job that is ending.
const POLL: Duration = Duration::from_millis(50);
/// Time between two looks at the processes of a job that is not.
const IDLE_POLL: Duration = Duration::from_secs(10);
/// Time after the command's end at which processes that go on are reported.
const SILENCE: Duration = Duration::from_secs(1);

/// A command and all processes that it has started.
pub(crate) struct Job {
    child: Child,
    id: i32,
    /// Set once the command has ended. What it has started may go on.
    status: Option<ExitStatus>,
    /// The moment from which on all processes are killed, once the job was asked to end.
    kill_at: Option<Instant>,
    /// The moment at which processes that go on after the command are reported.
    report_at: Option<Instant>,
}

/// The command of these words, the first of which is the program.
pub(crate) fn command(words: &[OsString]) -> Command {
    let mut words = words.iter();
    let mut command = Command::new(words.next().map_or("".as_ref(), OsString::as_os_str));
    command.args(words);
    #[cfg(target_os = "linux")]
    crate::internal::huge_pages::restore_for(command.as_std_mut());
    command
}

impl Job {
    /// Starts a command.
    pub(crate) fn start(command: &mut Command) -> io::Result<Self> {
        descendants::adopt(command.as_std_mut());
        // The system sends the signal when the present thread ends. That is the main thread, on which the command
        // line runs all its futures.
        end_with_parent(command.as_std_mut(), Signal::SIGTERM);
        let child = command.kill_on_drop(true).spawn()?;
        let id = child.id().unwrap_or_default().cast_signed();
        Ok(Self {
            child,
            id,
            status: None,
            kill_at: None,
            report_at: None,
        })
    }

    /// The standard input of the command, if it is piped.
    pub(crate) fn take_input(&mut self) -> Option<ChildStdin> {
        self.child.stdin.take()
    }

    /// Whether the job was asked to end.
    const fn is_ending(&self) -> bool {
        self.kill_at.is_some()
    }

    /// Sends SIGTERM to all processes of the job. Those that go on are killed later.
    pub(crate) fn end(&mut self) {
        if self.kill_at.is_none() {
            self.kill_at = Some(Instant::now() + GRACE);
            descendants::send(self.id, Signal::SIGTERM);
            // A stopped process gets the signal when it continues.
            descendants::send(self.id, Signal::SIGCONT);
        }
    }

    /// Waits until the command and all that it has started have ended, and returns the command's status. Signals to
    /// this process end the job. The future may be dropped and another one awaited.
    pub(crate) async fn ended(&mut self, signals: &mut Signals) -> io::Result<ExitStatus> {
        loop {
            descendants::reap(self.status.is_none().then_some(self.id));
            if let Some(status) = self.status
                && !self.goes_on()
            {
                return Ok(status);
            }
            if self.kill_at.is_some_and(|at| at <= Instant::now()) {
                descendants::send(self.id, Signal::SIGKILL);
            }
            let is_over_soon = self.is_ending() || self.status.is_some();
            let pause = if is_over_soon { POLL } else { IDLE_POLL };
            tokio::select! {
                biased;
                status = self.child.wait(), if self.status.is_none() => {
                    let status = status?;
                    self.status = Some(status);
                    self.report_at = Some(Instant::now() + SILENCE);
                    // After a crash or Ctrl-C, what the command has left is not worth waiting for.
                    if status.signal().is_some() || signals.has_arrived() {
                        self.end();
                    }
                }
                // The command itself decides what Ctrl-C means: an editor goes on.
                sender = signals.next() => {
                    if sender == Sender::Other || self.status.is_some() {
                        self.end();
                    }
                }
                () = sleep(pause) => {}
            }
        }
    }

    /// Whether processes go on after the command's end. A daemon does not count unless the job was asked to end.
    fn goes_on(&mut self) -> bool {
        let left = descendants::running(self.id, self.is_ending());
        if !left.is_empty() && self.report_at.is_some_and(|at| at <= Instant::now()) {
            self.report_at = None;
            let left: Vec<String> = left.iter().map(i32::to_string).collect();
            errln!(
                "the command has exited; waiting for the processes it started: {}",
                left.join(", ")
            );
        }
        !left.is_empty()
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
