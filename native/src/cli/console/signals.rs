//! The signals that ask a command to end: Ctrl-C, SIGTERM, SIGQUIT, and SIGHUP unless it was ignored at the start, as
//! `nohup` does.
//!
//! Changing the action of a signal is `unsafe` in `nix` too, and no wrapper reads an action without replacing it.

use core::future::poll_fn;
use core::sync::atomic::{AtomicBool, AtomicI32, Ordering};
use core::task::Poll;
use std::process::{Command, ExitCode};
use std::sync::Arc;

use nix::sys::signal::Signal as Kind;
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
    /// Whether one of the signals since the last `next` came from [`Sender::Other`].
    from_other: Arc<AtomicBool>,
    /// The number of the last signal.
    last: Arc<AtomicI32>,
}

impl Signals {
    pub(crate) fn listen() -> Self {
        let from_other = Arc::new(AtomicBool::new(false));
        let last = Arc::new(AtomicI32::new(0));
        let mut streams = Vec::new();
        for kind in [libc::SIGINT, libc::SIGTERM, libc::SIGQUIT, libc::SIGHUP] {
            if kind == libc::SIGHUP && is_ignored(kind) {
                continue;
            }
            let (is_from_other, number) = (Arc::clone(&from_other), Arc::clone(&last));
            let note = move |info: &libc::siginfo_t| {
                number.store(kind, Ordering::Relaxed);
                if kind == libc::SIGHUP || !is_from_terminal(info) {
                    is_from_other.store(true, Ordering::Relaxed);
                }
            };
            // SAFETY: the action only stores numbers, which a signal handler may do.
            let noted = unsafe { signal_hook_registry::register_sigaction(kind, note) };
            // Without a stream, the signal ends the process at once.
            if noted.is_ok() {
                streams.extend(signal(SignalKind::from_raw(kind)));
            }
        }
        Self {
            streams,
            from_other,
            last,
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
        match self.from_other.swap(false, Ordering::Relaxed) {
            true => Sender::Other,
            false => Sender::Terminal,
        }
    }

    /// The failure of a command that the last signal has ended before its work was done.
    pub(crate) fn failure(&self) -> Failure {
        Failure::Interrupted(self.last.load(Ordering::Relaxed))
    }
}

/// While this exists, Ctrl-C and Ctrl-\ end only the programs that this process has started, as those decide.
pub(crate) struct LeftToOthers([(i32, libc::sigaction); 2]);

impl LeftToOthers {
    pub(crate) fn begin() -> Self {
        extern "C" fn nothing(_: i32) {}
        Self([libc::SIGINT, libc::SIGQUIT].map(|kind| {
            // SAFETY: zeroes are a valid sigaction, the handler does nothing, and both pointers lead to local values. A
            // started program has the default action again, unlike with an ignored signal.
            unsafe {
                let mut action: libc::sigaction = core::mem::zeroed();
                let mut before: libc::sigaction = core::mem::zeroed();
                action.sa_sigaction = nothing as extern "C" fn(i32) as libc::sighandler_t;
                action.sa_flags = libc::SA_RESTART;
                libc::sigaction(kind, &raw const action, &raw mut before);
                (kind, before)
            }
        }))
    }
}

impl Drop for LeftToOthers {
    fn drop(&mut self) {
        for (kind, before) in &self.0 {
            // SAFETY: this is the action that was in place before.
            unsafe {
                libc::sigaction(*kind, before, core::ptr::null_mut());
            }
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
    match signals.last.load(Ordering::Relaxed) {
        libc::SIGINT => Err(signals.failure()),
        _ => Ok(()),
    }
}

/// Ends this process by the signal that it has caught. A shell ends a loop only if a command in it has died of Ctrl-C; an
/// exit code is not enough. Returns the same exit code if the signal does not end the process.
pub(crate) fn end_by(signal: i32) -> ExitCode {
    // SIGQUIT would write a core dump.
    if signal != libc::SIGQUIT {
        // SAFETY: the default action takes the place of the handler, and the signal goes to this process.
        unsafe {
            libc::signal(signal, libc::SIG_DFL);
            libc::raise(signal);
        }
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
