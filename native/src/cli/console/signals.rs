//! The signals that ask a command to end: Ctrl-C, SIGTERM, SIGQUIT, and SIGHUP unless it was ignored at the start, as
//! `nohup` does.
//!
//! Changing a signal's action is `unsafe` in `nix` too, and no wrapper reads an action without replacing it.

use core::future::poll_fn;
use core::task::Poll;
use std::process::{Command, ExitCode};

use nix::sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal as Kind, raise, sigaction};
use signal_hook::iterator::SignalsInfo;
use signal_hook::iterator::exfiltrator::WithRawSiginfo;
use tokio::signal::unix::{Signal, SignalKind, signal};

use super::failure::Failure;

/// Where a signal came from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Sender {
    /// The terminal, by Ctrl-C or Ctrl-\, which sends the signal to the processes of this one too.
    Terminal,
    /// A process that sends the signal to this process alone, or a terminal that closes.
    Other,
}

/// Observes the signals from its creation on, also while it is not polled. The signals no longer end the process by
/// themselves, so one value serves a whole command.
pub(crate) struct Signals {
    streams: Vec<Signal>,
    /// Records who sent each signal, which tokio does not report.
    details: Option<SignalsInfo<WithRawSiginfo>>,
    /// The number of the last signal that was noticed, or 0.
    last: i32,
}

impl Signals {
    pub(crate) fn listen() -> Self {
        let kinds = [libc::SIGINT, libc::SIGTERM, libc::SIGQUIT, libc::SIGHUP];
        let kinds = kinds.into_iter();
        let kinds = kinds.filter(|&kind| kind != libc::SIGHUP || !is_ignored(kind));
        // Without streams, the signals end the process at once.
        let details = SignalsInfo::new(kinds.clone()).ok();
        let streams = kinds.filter(|_| details.is_some());
        let streams = streams.flat_map(|kind| signal(SignalKind::from_raw(kind)));
        Self {
            streams: streams.collect(),
            details,
            last: 0,
        }
    }

    /// Waits for the next signal. No signal is lost if the future is dropped.
    pub(crate) async fn next(&mut self) -> Sender {
        poll_fn(|context| {
            let mut came = false;
            for stream in &mut self.streams {
                came |= stream.poll_recv(context).is_ready();
            }
            if came { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
        self.read_details()
    }

    /// Whether any signal has arrived so far. Unlike `next`, this does not wait for the runtime to
    /// notice it, so it includes a signal that has just ended another process of the group.
    pub(crate) fn has_arrived(&mut self) -> bool {
        self.read_details();
        self.last != 0
    }

    fn read_details(&mut self) -> Sender {
        let mut sender = Sender::Terminal;
        for info in self.details.iter_mut().flat_map(SignalsInfo::pending) {
            self.last = info.si_signo;
            if info.si_signo == libc::SIGHUP || !is_from_terminal(&info) {
                sender = Sender::Other;
            }
        }
        sender
    }

    /// The failure of a command that the last signal has ended before its work was done.
    pub(crate) const fn failure(&self) -> Failure {
        Failure::Interrupted(self.last)
    }
}

/// While this exists, Ctrl-C and Ctrl-\ end only the programs that this process has started, as those decide.
pub(crate) struct LeftToOthers([(Kind, nix::Result<SigAction>); 2]);

impl LeftToOthers {
    pub(crate) fn begin() -> Self {
        // Child processes would inherit an ignored signal, but do not inherit a handler.
        extern "C" fn nothing(_: i32) {}
        let handler = SigHandler::Handler(nothing);
        let action = SigAction::new(handler, SaFlags::SA_RESTART, SigSet::empty());
        // SAFETY: the handler does nothing, and the previous action is only ever put back.
        let replace = |kind| (kind, unsafe { sigaction(kind, &action) });
        Self([Kind::SIGINT, Kind::SIGQUIT].map(replace))
    }
}

impl Drop for LeftToOthers {
    fn drop(&mut self) {
        for (kind, before) in self.0 {
            // SAFETY: this is the action that was in place before.
            let _ = before.and_then(|before| unsafe { sigaction(kind, &before) });
        }
    }
}

/// Makes the system send `signal` to the process of `command` when the thread that starts it ends, even if this
/// process is killed. Only Linux can do so; elsewhere the process lives on after a kill.
pub(crate) fn end_with_parent(command: &mut Command, signal: Kind) {
    #[cfg(target_os = "linux")]
    // SAFETY: the hook makes one system call, which is allowed between fork and exec.
    unsafe {
        use std::os::unix::process::CommandExt as _;
        command.pre_exec(move || Ok(nix::sys::prctl::set_pdeathsig(signal)?));
    }
    #[cfg(not(target_os = "linux"))]
    let _ = (command, signal);
}

/// Waits for a signal that asks this process to end.
pub(crate) async fn stopped() {
    Signals::listen().next().await;
}

/// Waits for a signal that ends a command which goes on until then. After Ctrl-C, the shell is to end a loop around the
/// command too; a supervisor's SIGTERM is a success.
pub(crate) async fn ended() -> Result<(), Failure> {
    let mut signals = Signals::listen();
    signals.next().await;
    match signals.last {
        libc::SIGINT => Err(signals.failure()),
        _ => Ok(()),
    }
}

/// Ends this process by the signal that it has caught. A shell ends a loop only if a command in it has died of Ctrl-C; an
/// exit code is not enough. Returns the same exit code if the signal does not end the process.
pub(crate) fn end_by(signal: i32) -> ExitCode {
    // SIGQUIT would write a core dump.
    if let Ok(kind) = Kind::try_from(signal)
        && kind != Kind::SIGQUIT
    {
        // SAFETY: the default action runs no code in this process.
        let _ = unsafe { nix::sys::signal::signal(kind, SigHandler::SigDfl) };
        let _ = raise(kind);
    }
    ExitCode::from(128 + u8::try_from(signal).unwrap_or_default())
}

fn is_ignored(kind: i32) -> bool {
    // SAFETY: zeroes are a valid sigaction, and a null pointer leaves the present one in place.
    unsafe {
        let mut present: libc::sigaction = core::mem::zeroed();
        libc::sigaction(kind, core::ptr::null(), &raw mut present) == 0
            && present.sa_sigaction == libc::SIG_IGN
    }
}

/// Whether the system made the signal itself. Only Linux says so.
fn is_from_terminal(info: &libc::siginfo_t) -> bool {
    #[cfg(target_os = "linux")]
    return info.si_code == libc::SI_KERNEL;
    #[cfg(not(target_os = "linux"))]
    return info.si_code == i32::MIN;
}
