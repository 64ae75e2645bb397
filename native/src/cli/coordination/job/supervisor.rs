//! Decides when a job ends: by signals, by the loss of its lock or claim, and by what its guardian
//! reports.

use core::mem;
use core::time::Duration;
use std::collections::BTreeSet;
use std::io;
use std::os::unix::net::UnixStream;
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, ExitStatus, Stdio};

use bytes::Bytes;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use otterkeeper_client::steady_time;
use tokio::io::AsyncWriteExt;
use tokio::signal::unix::{self, SignalKind};
use tokio::time::{Instant, sleep};

use super::channel::{Channel, NEVER, Order, Report, Schedule, Start};
use super::descendants::{self, Descendants, Process};
use super::job_control::{JobControl, Progress};
use super::{Ending, Hold, JobOptions, POLL, guardian};
use crate::cli::console::print::{errln, never_block};
use crate::cli::console::signals::{Sender, Signals};
use crate::cli::console::terminal::print_error;

/// Time after the command's end at which processes that are still running are reported.
const SILENCE: Duration = Duration::from_secs(1);
/// The minimum time between two checks of a lease that is running out.
const SHORTEST_PAUSE: Duration = Duration::from_millis(2);

/// A command and all processes that it has started. If this is dropped, the guardian ends them.
pub(super) struct Job {
    guardian: Pid,
    channel: Channel,
    /// What the guardian was last asked to follow.
    schedule: Schedule,
    processes: Descendants,
    /// The processes that were below this one before the job.
    strangers: BTreeSet<i32>,
    options: JobOptions,
    /// The job's lock or claim. It becomes `None` when it is lost.
    hold: Option<Hold>,
    job_control: JobControl,
    /// SIGCHLD, which also announces Ctrl-Z.
    wakeups: unix::Signal,
    /// Set once the command has ended. The processes that it has started may still run.
    status: Option<ExitStatus>,
    /// Some of the processes that are still running. Searching for more is costly, so that waits
    /// until these have ended.
    left: Vec<Process>,
    /// The moment from which on all processes are killed, once the job was asked to end.
    kill_at: Option<u64>,
    /// The moment at which processes that outlive the command are reported.
    report_at: Option<Instant>,
    is_lost: bool,
    /// Whether a signal has ended the wait for what the command had left running.
    is_cut_short: bool,
    has_guardian: bool,
}

impl Job {
    /// Starts a [guardian](guardian::command) and its command. Without `input`, the command
    /// inherits our standard input.
    pub(super) async fn start(
        command: Command,
        input: Option<Bytes>,
        options: JobOptions,
        hold: Option<Hold>,
        signals: &mut Signals,
    ) -> io::Result<Self> {
        never_block()?;
        let (wakeups, job_control) = (unix::signal(SignalKind::child())?, JobControl::take_over());
        let strangers = Descendants::strangers();
        // In case the guardian dies.
        descendants::adopt_orphans();
        let (ours, theirs) = UnixStream::pair()?;
        let (mut channel, schedule) = (Channel::new(ours)?, schedule(options, hold.as_ref(), None));
        let mut guardian = guardian::command(&theirs)?;
        let variables = command.get_envs();
        guardian.envs(variables.filter_map(|(name, value)| Some((name, value?))));
        let guardian = spawn(guardian, input)
            .map_err(|error| io::Error::other(format!("its guardian did not start: {error}")))?;
        drop(theirs);
        let start = Start {
            program: command.get_program().to_owned(),
            arguments: command.get_args().map(ToOwned::to_owned).collect(),
            schedule,
        };
        channel.start(&start).await;
        let first = channel.receive().await;
        let id = match first {
            Some(Report::Started(id)) => id,
            Some(Report::NotStarted(error)) => return Err(io::Error::from_raw_os_error(error)),
            _ => guardian.cast_signed(),
        };
        let mut job = Self {
            guardian: Pid::from_raw(guardian.cast_signed()),
            channel,
            schedule,
            processes: Descendants::of(guardian, id),
            strangers,
            options,
            hold,
            job_control,
            wakeups,
            status: None,
            left: Vec::new(),
            kill_at: None,
            report_at: None,
            is_lost: false,
            is_cut_short: false,
            has_guardian: true,
        };
        job.reported(first, signals);
        Ok(job)
    }

    /// Waits until the command and all that it has started have ended. Signals to this process end
    /// or suspend the job. This method is cancel safe.
    pub(super) async fn wait(&mut self, signals: &mut Signals) -> Ending {
        while self.has_guardian {
            descendants::reap(|_, _| ());
            let progress = self.job_control.advance(&self.processes);
            // After a suspension, the client has not yet noticed how much time has passed.
            if (self.hold.as_ref()).is_some_and(|hold| !hold.lease.is_certain()) {
                self.lose_hold();
            }
            self.update_schedule();
            if progress == Progress::Resumed && self.schedule.kill_at > steady_time() {
                self.job_control.resume(&self.processes);
            }
            if self.status.is_some() && !self.goes_on() && !self.is_ending() {
                self.order(&Order::LeaveRest);
            }
            let polls = self.status.is_some() || progress == Progress::Stopping;
            let pauses = polls.then_some(POLL).into_iter();
            let pause = pauses.chain(self.time_to_renewal()).min();
            tokio::select! {
                biased;
                report = self.channel.receive() => {
                    if let Some(status) = self.reported(report, signals) {
                        return self.ending(status, signals);
                    }
                }
                sender = signals.next() => self.signalled(sender),
                _ = self.wakeups.recv() => {}
                () = sleep(pause.unwrap_or_default()), if pause.is_some() => {}
            }
        }
        while !self.processes.list(true).is_empty() {
            self.processes.send(Signal::SIGKILL);
            sleep(POLL).await;
            descendants::reap(|_, _| ());
        }
        descendants::reap(|_, _| ());
        if signals.has_interrupt() {
            Ending::Interrupted
        } else {
            Ending::Lost
        }
    }

    /// Returns the command's status if the job is over.
    fn reported(&mut self, report: Option<Report>, signals: &mut Signals) -> Option<ExitStatus> {
        match report {
            Some(Report::Terminating) if !self.is_ending() => self.lose_hold(),
            Some(Report::Ended { status, is_over }) => {
                if self.status.is_none() {
                    self.command_ended(ExitStatus::from_raw(status), signals);
                }
                return self.status.filter(|_| is_over);
            }
            Some(_) => {}
            None => {
                if !self.is_lost && !signals.has_arrived() {
                    print_error("the command's guardian process has died; killing the command");
                }
                self.processes.adopt(mem::take(&mut self.strangers));
                self.has_guardian = false;
            }
        }
        None
    }

    fn command_ended(&mut self, status: ExitStatus, signals: &mut Signals) {
        // The signal that has ended the command may be pending here, and has cut nothing short.
        if let Some(sender) = signals.take_pending() {
            self.signalled(sender);
        }
        self.status = Some(status);
        self.processes.command_ended();
        self.report_at = Some(Instant::now() + SILENCE);
        // After a crash or Ctrl-C, what the command has left is not worth waiting for.
        if status.signal().is_some() || signals.has_arrived() {
            self.end_within(self.options.kill_after);
        }
    }

    fn signalled(&mut self, sender: Sender) {
        if let Sender::Terminal(signal) = sender {
            self.processes.send_to_other_groups(signal);
            // The command itself decides what Ctrl-C means: an editor keeps running.
            if self.status.is_none() {
                return;
            }
        }
        self.is_cut_short |= self.status.is_some() && !self.is_ending();
        self.end_within(self.options.kill_after);
    }

    /// Ends the job before another client can acquire its lock or claim.
    pub(super) fn lose_hold(&mut self) {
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

    /// Schedules SIGTERM for all processes, unless they have had it, and SIGKILL after `grace`.
    fn end_within(&mut self, grace: Duration) {
        let deadline = steady_time().saturating_add(micros(grace));
        self.kill_at = Some(self.kill_at.unwrap_or(NEVER).min(deadline));
    }

    const fn is_ending(&self) -> bool {
        self.kill_at.is_some()
    }

    fn update_schedule(&mut self) {
        let schedule = schedule(self.options, self.hold.as_ref(), self.kill_at);
        if mem::replace(&mut self.schedule, schedule) != schedule {
            self.order(&Order::Follow(schedule));
        }
    }

    /// The time after which the guardian should hear whether the lease has been renewed.
    fn time_to_renewal(&self) -> Option<Duration> {
        let (certain_until, _) = self.hold.as_ref()?.lease.deadlines();
        let left = Duration::from_micros(certain_until.saturating_sub(steady_time()));
        Some(SHORTEST_PAUSE.max(left / 4))
    }

    fn order(&mut self, order: &Order) {
        self.channel.send(order);
        // Someone may have stopped it.
        let _ = kill(self.guardian, Signal::SIGCONT);
    }

    /// Whether processes other than daemons outlive the command, and are awaited.
    fn goes_on(&mut self) -> bool {
        if self.options.leaves_rest {
            return false;
        }
        while self.left.pop_if(|process| !process.goes_on()).is_some() {}
        let is_news = self.report_at.take_if(|at| *at <= Instant::now()).is_some();
        if is_news || self.left.is_empty() && !self.is_ending() {
            self.left = self.processes.list(self.is_ending());
        }
        if is_news && !self.left.is_empty() {
            let left = Vec::from_iter(self.left.iter().map(ToString::to_string)).join(", ");
            errln!("the command has exited; waiting for the processes it started: {left}");
        }
        // If the guardian has children that `/proc` hides, it reports their end.
        !self.left.is_empty() || cfg!(target_os = "linux") && self.processes.list(true).is_empty()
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

/// When a job must end if this process does nothing more.
fn schedule(options: JobOptions, hold: Option<&Hold>, kill_at: Option<u64>) -> Schedule {
    let grace = micros(options.kill_after);
    let (certain_until, stop_by) = hold.map_or((NEVER, NEVER), |hold| hold.lease.deadlines());
    Schedule {
        terminate_at: if kill_at.is_some() { 0 } else { certain_until },
        kill_at: stop_by.min(kill_at.unwrap_or(certain_until.saturating_add(grace))),
        grace,
    }
}

/// Returns the ID of the new process.
fn spawn(mut command: Command, input: Option<Bytes>) -> io::Result<u32> {
    if input.is_some() {
        command.stdin(Stdio::piped());
    }
    // Tokio reaps a child that is dropped.
    let mut child = tokio::process::Command::from(command).spawn()?;
    if let Some((mut pipe, input)) = child.stdin.take().zip(input) {
        // The command need not read its input.
        tokio::spawn(async move { pipe.write_all(&input).await });
    }
    Ok(child.id().expect("it has not been waited for"))
}

fn micros(span: Duration) -> u64 {
    u64::try_from(span.as_micros()).unwrap_or(u64::MAX)
}
