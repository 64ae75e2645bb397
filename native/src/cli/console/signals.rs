//! The signals that ask a command to end: Ctrl-C, SIGTERM, SIGQUIT and SIGHUP, and for a command
//! that runs a job, all others that would end it. SIGHUP stays ignored if it was at the start, as
//! under `nohup`. For a job, so do all but SIGTERM, as after `&` in a script.
//!
//! Changing a signal's action is `unsafe` in `nix` too, and no wrapper reads an action without
//! replacing it.

use core::future::poll_fn;
use core::task::Poll;
use std::process::Command;

use nix::sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal as Kind, raise, sigaction};
use signal_hook::iterator::SignalsInfo;
use signal_hook::iterator::exfiltrator::WithRawSiginfo;
use tokio::signal::unix::{Signal, SignalKind, signal};

use super::failure::Failure;
use super::print;

/// Where a signal came from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Sender {
    /// The terminal, by Ctrl-C or Ctrl-\, which sends this signal to our whole process group.
    Terminal(Kind),
    /// A process that sends the signal to this process alone, or a terminal that closes.
    Other,
}

/// Observes the signals from its creation on, also while it is not polled. The signals no longer
/// end the process by themselves, so one value serves a whole command.
pub(crate) struct Signals {
    streams: Vec<Signal>,
    /// Records who sent each signal, which tokio does not report.
    details: Option<SignalsInfo<WithRawSiginfo>>,
    /// The number of the last signal that was noticed, or 0.
    last: i32,
    has_interrupt: bool,
    /// The sender of the signals that `next` has yet to report.
    pending: Option<Sender>,
}

impl Signals {
    pub(crate) fn listen() -> Self {
        Self::listen_with(Vec::new(), &[libc::SIGINT, libc::SIGQUIT])
    }

    /// Also observes every other signal that would end this process, and leave its job unattended.
    pub(crate) fn listen_to_all() -> Self {
        #[cfg_attr(not(target_os = "linux"), expect(unused_mut))]
        let mut others = vec![
            libc::SIGABRT,
            libc::SIGALRM,
            libc::SIGINT,
            libc::SIGPROF,
            libc::SIGQUIT,
            libc::SIGSYS,
            libc::SIGTRAP,
            libc::SIGUSR1,
            libc::SIGUSR2,
            libc::SIGVTALRM,
            libc::SIGXCPU,
            libc::SIGXFSZ,
        ];
        #[cfg(target_os = "linux")]
        {
            others.extend([libc::SIGIO, libc::SIGPWR, libc::SIGSTKFLT]);
            others.extend(libc::SIGRTMIN()..=libc::SIGRTMAX());
            treat_sent_faults_as_sigterm();
        }
        Self::listen_with(others, &[])
    }

    fn listen_with(mut kinds: Vec<i32>, even_if_ignored: &[i32]) -> Self {
        kinds.push(libc::SIGHUP);
        kinds.retain(|kind| !is_ignored(*kind));
        kinds.push(libc::SIGTERM);
        kinds.extend(even_if_ignored);
        // Without streams, the signals end the process at once.
        let details = SignalsInfo::<WithRawSiginfo>::new([0; 0]).ok();
        // An emulator may reserve a real-time signal.
        kinds.retain(|kind| {
            details
                .as_ref()
                .is_some_and(|all| all.add_signal(*kind).is_ok())
        });
        let streams = kinds.into_iter().map(SignalKind::from_raw).flat_map(signal);
        Self {
            streams: streams.collect(),
            details,
            last: 0,
            has_interrupt: false,
            pending: None,
        }
    }

    /// Waits for the next signal. No signal is lost if the future is dropped.
    pub(crate) async fn next(&mut self) -> Sender {
        poll_fn(|context| {
            for stream in &mut self.streams {
                // Only a poll that finds nothing registers for the next signal.
                while stream.poll_recv(context) == Poll::Ready(Some(())) {}
            }
            self.take_pending().map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }

    /// Waits for a signal that ends a command which runs until then. After Ctrl-C, the shell should
    /// end a loop around the command too; a supervisor's SIGTERM is a success.
    pub(crate) async fn ended(&mut self) -> Result<(), Failure> {
        self.next().await;
        match self.last {
            libc::SIGINT => Err(self.failure()),
            _ => Ok(()),
        }
    }

    /// Like `next`, without waiting.
    pub(crate) fn take_pending(&mut self) -> Option<Sender> {
        self.read_details();
        self.pending.take()
    }

    /// Whether any signal has arrived so far. This does not wait for the runtime to notice it, so
    /// it includes a signal that has just ended another process of the group.
    pub(crate) fn has_arrived(&mut self) -> bool {
        self.read_details();
        self.last != 0
    }

    /// Like `has_arrived`, for SIGINT.
    pub(crate) fn has_interrupt(&mut self) -> bool {
        self.read_details();
        self.has_interrupt
    }

    fn read_details(&mut self) {
        for info in self.details.iter_mut().flat_map(SignalsInfo::pending) {
            self.last = info.si_signo;
            self.has_interrupt |= info.si_signo == libc::SIGINT;
            if self.pending != Some(Sender::Other) {
                self.pending = Some(sender(&info));
            }
        }
    }

    /// The failure of a command that the last signal has ended before its work was done.
    pub(crate) const fn failure(&self) -> Failure {
        Failure::Interrupted(self.last)
    }

    /// Like `failure` after Ctrl-C, so that a script ends too. Other signals give this exit code.
    pub(crate) const fn failure_or(&self, code: u8) -> Failure {
        if self.has_interrupt {
            Failure::Interrupted(libc::SIGINT)
        } else {
            Failure::Reported(code)
        }
    }
}

/// Replaces the actions of some signals, until it is dropped.
pub(crate) struct Handlers(Vec<(Kind, SigAction)>);

impl Handlers {
    /// # Safety
    /// The handler must be async-signal-safe.
    pub(crate) unsafe fn install(
        kinds: impl IntoIterator<Item = Kind>,
        handler: SigHandler,
    ) -> Self {
        let action = SigAction::new(handler, SaFlags::SA_RESTART, SigSet::empty());
        // SAFETY: the caller vouches for the handler, and the previous action is only put back.
        let replace = |kind| Some((kind, unsafe { sigaction(kind, &action) }.ok()?));
        Self(kinds.into_iter().filter_map(replace).collect())
    }
}

impl Drop for Handlers {
    fn drop(&mut self) {
        for (kind, before) in &self.0 {
            // SAFETY: this is the action that was in place before.
            let _ = unsafe { sigaction(*kind, before) };
        }
    }
}

/// While the result exists, Ctrl-C and Ctrl-\ end only the programs that this process has started,
/// as those decide.
pub(crate) fn leave_interrupts_to_children() -> Handlers {
    // Child processes would inherit an ignored signal, but do not inherit a handler.
    extern "C" fn nothing(_: i32) {}
    // SAFETY: the handler does nothing.
    unsafe { Handlers::install([Kind::SIGINT, Kind::SIGQUIT], SigHandler::Handler(nothing)) }
}

/// Handles the signals of faults, which `signal-hook` refuses. One that `kill` has sent then counts
/// as SIGTERM, and a real fault still ends the process.
#[cfg(target_os = "linux")]
fn treat_sent_faults_as_sigterm() {
    extern "C" fn handle(kind: i32, info: *mut libc::siginfo_t, _: *mut libc::c_void) {
        // SAFETY: the system passes a valid `info`, and both calls are async-signal-safe.
        unsafe {
            if (*info).si_code <= libc::SI_USER {
                libc::raise(libc::SIGTERM);
            } else {
                // The instruction faults again when the handler returns.
                libc::signal(kind, libc::SIG_DFL);
            }
        }
    }
    let faults = [Kind::SIGBUS, Kind::SIGFPE, Kind::SIGILL, Kind::SIGSEGV];
    // SAFETY: see the handler.
    core::mem::forget(unsafe { Handlers::install(faults, SigHandler::SigAction(handle)) });
}

/// Makes the system send `signal` to the process of `command` when the thread that starts it ends,
/// even if this process is killed. Only Linux can do so; elsewhere the process lives on after a
/// kill.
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

/// See [`Signals::ended`].
pub(crate) async fn ended() -> Result<(), Failure> {
    Signals::listen().ended().await
}

/// Ends this process by the signal that it has caught. A shell ends a loop only if a command in it
/// has died of Ctrl-C; an exit code is not enough. Returns the same exit code if the signal does
/// not end the process.
pub(crate) fn end_by(signal: i32) -> u8 {
    print::flush();
    // SIGQUIT would write a core dump.
    if let Ok(kind) = Kind::try_from(signal)
        && kind != Kind::SIGQUIT
    {
        // SAFETY: the default action runs no code in this process.
        let _ = unsafe { nix::sys::signal::signal(kind, SigHandler::SigDfl) };
        let _ = raise(kind);
    }
    128 + u8::try_from(signal).unwrap_or_default()
}

pub(crate) fn is_ignored(kind: i32) -> bool {
    // SAFETY: zeroes are a valid sigaction, and a null pointer leaves the present one in place.
    unsafe {
        let mut present: libc::sigaction = core::mem::zeroed();
        libc::sigaction(kind, core::ptr::null(), &raw mut present) == 0
            && present.sa_sigaction == libc::SIG_IGN
    }
}

/// Only Linux reports that the kernel generated a signal, as it does for a terminal.
fn sender(info: &libc::siginfo_t) -> Sender {
    #[cfg(target_os = "linux")]
    let is_from_kernel = info.si_code == libc::SI_KERNEL;
    #[cfg(not(target_os = "linux"))]
    let is_from_kernel = false;
    match Kind::try_from(info.si_signo) {
        Ok(kind @ (Kind::SIGINT | Kind::SIGQUIT)) if is_from_kernel => Sender::Terminal(kind),
        _ => Sender::Other,
    }
}
