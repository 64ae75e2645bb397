//! Ctrl-Z and `fg`. A suspended process lets its session expire, so this one stops only after all
//! of its job's processes have. The terminal does not stop those that are in another process group
//! or ignore its signal.

use core::sync::atomic::{AtomicI32, Ordering};
use core::time::Duration;
use std::collections::BTreeSet;
use std::time::Instant;

use nix::errno::Errno;
use nix::sys::signal::{SigHandler, Signal, raise};

use super::descendants::{Descendants, State};
use crate::cli::console::signals::{Handlers, is_ignored};
use crate::cli::console::terminal::print_error;

/// Time that a process has to stop by itself. An editor first restores the terminal.
const TIME_TO_STOP: Duration = Duration::from_secs(1);

/// The signal that asks this process to stop, or 0. SIGCONT withdraws it.
static REQUEST: AtomicI32 = AtomicI32::new(0);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Progress {
    Running,
    /// Some processes have yet to stop.
    Stopping,
    /// The suspension is over, or was called off. The job stays stopped until it is resumed.
    Resumed,
}

/// While this exists, the signals that would stop this process raise SIGCHLD instead.
pub(super) struct JobControl {
    _handlers: Handlers,
    stopping_since: Option<Instant>,
    /// The processes that were sent SIGSTOP.
    stopped: BTreeSet<i32>,
}

impl JobControl {
    /// Tokio's handlers cannot be removed, which would disable Ctrl-Z after the job.
    pub(super) fn take_over() -> Self {
        extern "C" fn record(signal: i32) {
            let request = if signal == libc::SIGCONT { 0 } else { signal };
            REQUEST.store(request, Ordering::SeqCst);
            let _ = raise(Signal::SIGCHLD);
        }
        REQUEST.store(0, Ordering::SeqCst);
        let stops = [Signal::SIGTSTP, Signal::SIGTTIN, Signal::SIGTTOU].into_iter();
        let stops = stops.filter(|signal| !is_ignored(*signal as i32));
        let signals = stops.chain([Signal::SIGCONT]);
        Self {
            // SAFETY: the handler only sets an atomic and raises a signal.
            _handlers: unsafe { Handlers::install(signals, SigHandler::Handler(record)) },
            stopping_since: None,
            stopped: BTreeSet::new(),
        }
    }

    /// Takes the next step towards a suspension, if one is requested. The last step returns when
    /// this process is continued.
    pub(super) fn advance(&mut self, processes: &Descendants) -> Progress {
        if REQUEST.load(Ordering::SeqCst) != 0 {
            match self.stop_processes(processes) {
                Ok(false) => return Progress::Stopping,
                Ok(true) => stop_this_process(),
                Err(why) => {
                    REQUEST.store(0, Ordering::SeqCst);
                    print_error(&why);
                }
            }
        }
        match self.stopping_since.take() {
            Some(_) => Progress::Resumed,
            None => Progress::Running,
        }
    }

    /// Continues the processes that the suspension has stopped.
    pub(super) fn resume(&mut self, processes: &Descendants) {
        for process in processes.list(true) {
            if process.is_in_our_group() || self.stopped.contains(&process.id) {
                let _ = process.send(Signal::SIGCONT);
            }
        }
        self.stopped.clear();
    }

    /// Returns whether none of the processes can run any more.
    fn stop_processes(&mut self, processes: &Descendants) -> Result<bool, String> {
        let since = self.stopping_since.get_or_insert_with(Instant::now);
        let is_overdue = since.elapsed() > TIME_TO_STOP;
        let mut are_stopped = true;
        for process in processes.list(true) {
            if process.state == State::Stopped {
                continue;
            }
            if process.is_in_our_group() && !is_overdue {
                are_stopped = false;
            } else if process.send(Signal::SIGSTOP) != Err(Errno::EPERM) {
                // It may have started another process since it was listed.
                let is_new = self.stopped.insert(process.id);
                are_stopped &= !is_new && process.state != State::Responsive;
            } else if is_overdue {
                return Err(format!(
                    "cannot suspend the command: not permitted to stop process {process}"
                ));
            } else {
                are_stopped = false;
            }
        }
        Ok(are_stopped)
    }
}

/// Stops by the requested signal, which the system ignores if no shell could continue this process.
fn stop_this_process() {
    if let Ok(signal) = Signal::try_from(REQUEST.swap(0, Ordering::SeqCst)) {
        // SAFETY: the default action runs no code in this process.
        let _default = unsafe { Handlers::install([signal], SigHandler::SigDfl) };
        let _ = raise(signal);
    }
}
