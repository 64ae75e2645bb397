//! The guardian: a copy of this program that starts a job's command and adopts its orphans, so that
//! the job is exactly what runs below it. It ends the job on schedule or when `otterkeeper` dies.
//! So the job cannot outlive a lease, even if `otterkeeper` is stopped or killed.

use core::ffi::CStr;
use core::time::Duration;
use std::env;
use std::ffi::OsStr;
use std::io;
use std::os::fd::{AsRawFd, FromRawFd};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitCode};

use nix::fcntl::{FcntlArg, FdFlag, fcntl};
use nix::sys::signal::{SigSet, Signal};
use nix::unistd::setsid;
use otterkeeper_client::steady_time;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::sleep;

use super::POLL;
use super::channel::{Channel, NEVER, Order, Report, Schedule, Start};
use super::descendants::{self, Descendants};
use crate::cli::console::signals::end_with_parent;
use crate::cli::remote::SHELL_LOGINS;

/// Its name in the list of processes, which `pkill otterkeeper` must not match.
const NAME: &CStr = c"job-guardian";
/// Its only argument. Any other program, such as the dynamic loader, refuses it.
const ROLE: &str = "--job-guardian";
/// The variable with the descriptor of its socket.
const SOCKET: &str = "_OTTERKEEPER_GUARDIAN_SOCKET";
/// Timers stop while the machine sleeps, but a lease does not.
const LONGEST_SLEEP: Duration = Duration::from_millis(200);

/// The command that starts a guardian with its end of a socket. The guarded command inherits its
/// environment and streams. Its words follow on the socket, because a kill by the job's name must
/// not hit the guardian.
pub(super) fn command(socket: &UnixStream) -> io::Result<Command> {
    let mut command = otterkeeper_server::os::restart::own_program()?;
    command.arg0(OsStr::from_bytes(NAME.to_bytes())).arg(ROLE);
    // A stopped guardian would have no shell to continue it.
    let stops = [Signal::SIGTSTP, Signal::SIGTTIN, Signal::SIGTTOU];
    prepare(&mut command, SigSet::from_iter(stops));
    fcntl(socket, FcntlArg::F_SETFD(FdFlag::empty()))?;
    command.env_remove(SHELL_LOGINS);
    command.env(SOCKET, socket.as_raw_fd().to_string());
    Ok(command)
}

fn prepare(command: &mut Command, blocked: SigSet) {
    #[cfg(target_os = "linux")]
    crate::cli::huge_pages::restore_for(command);
    // SAFETY: the hook makes one system call, which is allowed between fork and exec.
    unsafe { command.pre_exec(move || Ok(blocked.thread_set_mask()?)) };
}

/// Does a guardian's work, if this process was started as one.
pub(crate) fn run_if_chosen() -> Option<ExitCode> {
    env::args_os().nth(1).filter(|word| word == ROLE)?;
    // SAFETY: the parent has opened this descriptor for this purpose alone.
    let socket = unsafe { UnixStream::from_raw_fd(env::var(SOCKET).ok()?.parse().ok()?) };
    let runtime = tokio::runtime::LocalRuntime::new();
    // The parent notices a failure, and kills what is left.
    let outcome = runtime.and_then(|runtime| runtime.block_on(guard(socket)));
    Some(outcome.map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS))
}

async fn guard(socket: UnixStream) -> io::Result<()> {
    fcntl(&socket, FcntlArg::F_SETFD(FdFlag::FD_CLOEXEC))?;
    let mut channel = Channel::new(socket)?;
    let mut deaths = signal(SignalKind::child())?;
    let Some(Start {
        program,
        arguments,
        schedule,
    }) = channel.receive().await
    else {
        return Ok(());
    };
    let mut command = Command::new(program);
    command.args(arguments).env_remove(SOCKET);
    if schedule.terminate_at <= steady_time() {
        channel.send(&Report::Terminating);
        return Ok(());
    }
    let id = match start(command) {
        Ok(id) => id,
        Err(error) => {
            let number = error.raw_os_error().unwrap_or(libc::EINVAL);
            channel.send(&Report::NotStarted(number));
            return Ok(());
        }
    };
    channel.send(&Report::Started(id));
    let mut guardian = Guardian {
        channel,
        has_parent: true,
        command: id,
        processes: Descendants::of(std::process::id(), id),
        schedule,
        status: None,
        has_terminated: false,
        leaves_rest: false,
    };
    while !guardian.reap() {
        let pause = guardian.follow_schedule();
        tokio::select! {
            biased;
            order = guardian.channel.receive(), if guardian.has_parent => guardian.obey(order),
            _ = deaths.recv() => {}
            () = sleep(pause.unwrap_or_default()), if pause.is_some() => {}
        }
    }
    Ok(())
}

/// Starts the command in the process group of `otterkeeper`, and leaves that group.
fn start(mut command: Command) -> io::Result<i32> {
    #[cfg(target_os = "linux")]
    nix::sys::prctl::set_name(NAME)?;
    descendants::adopt_orphans();
    descendants::set_apart(&mut command);
    prepare(&mut command, SigSet::empty());
    end_with_parent(&mut command, Signal::SIGTERM);
    let mut blocked = SigSet::all();
    blocked.remove(Signal::SIGCHLD);
    blocked.thread_block()?;
    let id = command.spawn()?.id();
    // A parent in another group of the same session would change how the system treats Ctrl-Z.
    // The call fails only for the leader of a group.
    let _ = setsid();
    Ok(id.cast_signed())
}

struct Guardian {
    channel: Channel,
    has_parent: bool,
    command: i32,
    processes: Descendants,
    schedule: Schedule,
    /// The command's wait status, once it has ended.
    status: Option<i32>,
    has_terminated: bool,
    leaves_rest: bool,
}

impl Guardian {
    /// Reports the end of the command and of the job. Returns whether the job is over.
    fn reap(&mut self) -> bool {
        let before = self.status;
        let has_children = descendants::reap(|id, status| {
            if id == self.command {
                self.status.get_or_insert(status);
                self.processes.command_ended();
            }
        });
        let Some(status) = self.status else {
            return false;
        };
        // Only Linux gives orphans to this process.
        let is_over = self.leaves_rest
            || !has_children && (cfg!(target_os = "linux") || self.processes.list(true).is_empty());
        if is_over || before.is_none() {
            self.channel.send(&Report::Ended { status, is_over });
        }
        is_over
    }

    /// Sends the signals that are due, and returns the time until it must check again.
    fn follow_schedule(&mut self) -> Option<Duration> {
        let (schedule, now) = (self.schedule, steady_time());
        let is_first = !self.has_terminated && schedule.terminate_at.min(schedule.kill_at) <= now;
        if is_first {
            self.has_terminated = true;
            self.channel.send(&Report::Terminating);
        }
        if schedule.kill_at <= now {
            // A process may have started another one since it was listed.
            self.processes.send(Signal::SIGKILL);
            return Some(POLL);
        }
        if is_first {
            self.processes.send(Signal::SIGTERM);
            // A stopped process gets the signal when it continues.
            self.processes.send(Signal::SIGCONT);
        }
        let next = if self.has_terminated {
            schedule.kill_at
        } else {
            schedule.terminate_at
        };
        (next != NEVER).then(|| Duration::from_micros(next - now).min(LONGEST_SLEEP))
    }

    fn obey(&mut self, order: Option<Order>) {
        match order {
            Some(Order::Follow(schedule)) => self.schedule = schedule,
            Some(Order::LeaveRest) => self.leaves_rest = !self.has_terminated,
            None => {
                let (schedule, now) = (&mut self.schedule, steady_time());
                schedule.terminate_at = now;
                schedule.kill_at = schedule.kill_at.min(now.saturating_add(schedule.grace));
                self.has_parent = false;
            }
        }
    }
}
