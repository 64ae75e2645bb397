//! The processes that a command has started, at any depth. On Linux, its guardian adopts those
//! whose parent has ended, so that each of them is below it in the tree of `/proc`. Elsewhere the
//! command has a process group of its own, unless it shares a terminal with its user.

use core::fmt;
use std::collections::BTreeSet;
use std::io::{IsTerminal, stdin};
use std::os::unix::process::CommandExt;
use std::process::Command;

use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::{Pid, getpgrp};
use rustix::process::{WaitOptions, wait};

/// A process that has not ended. Without `/proc`, it may represent a whole process group.
pub(super) struct Process {
    /// The PID, or the negated ID of a process group, as in `kill`.
    pub(super) id: i32,
    pub(super) state: State,
    group: Pid,
}

#[derive(Clone, Copy, PartialEq, Eq)]
#[cfg_attr(not(target_os = "linux"), expect(dead_code))]
pub(super) enum State {
    /// It runs or sleeps, and so reacts to a signal as soon as it is scheduled.
    Responsive,
    Stopped,
    /// It waits in the kernel or for a debugger, or the system does not report its state.
    Other,
}

impl Process {
    /// Whether it is in this process's group, and so receives the same terminal signals.
    pub(super) fn is_in_our_group(&self) -> bool {
        self.group == getpgrp()
    }

    pub(super) fn send(&self, signal: Signal) -> nix::Result<()> {
        kill(Pid::from_raw(self.id), signal)
    }

    /// Whether it still runs, and has not become a daemon.
    #[cfg(target_os = "linux")]
    pub(super) fn goes_on(&self) -> bool {
        let stat = procfs::process::Process::new(self.id).and_then(|process| process.stat());
        stat.is_ok_and(|stat| !linux::is_daemon(&stat) && linux::process(&stat).is_some())
    }

    #[cfg(not(target_os = "linux"))]
    pub(super) fn goes_on(&self) -> bool {
        // Without a signal, `kill` only checks that its target exists.
        kill(Pid::from_raw(self.id), None).is_ok()
    }
}

impl fmt::Display for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.id.unsigned_abs().fmt(f)
    }
}

/// Makes this process a subreaper, which adopts all orphans below it, if the system supports that.
pub(super) fn adopt_orphans() {
    #[cfg(target_os = "linux")]
    let _ = nix::sys::prctl::set_child_subreaper(true);
}

/// Where orphans cannot be adopted, gives a command its own process group, unless it may read from
/// a terminal.
pub(super) fn set_apart(command: &mut Command) {
    if !cfg!(target_os = "linux") && !stdin().is_terminal() {
        command.process_group(0);
    }
}

/// Reaps the children that have ended, and calls `on_end` with the PID and the wait status of each.
/// Returns whether any child is left.
pub(super) fn reap(mut on_end: impl FnMut(i32, i32)) -> bool {
    loop {
        match wait(WaitOptions::NOHANG) {
            Ok(Some((id, status))) => on_end(id.as_raw_nonzero().get(), status.as_raw()),
            outcome => return outcome.is_ok(),
        }
    }
}

/// Finds the processes of a command.
#[cfg_attr(not(target_os = "linux"), expect(dead_code))]
pub(super) struct Descendants {
    ancestor: i32,
    /// Processes below the ancestor that do not belong to the command. Their descendants are
    /// excluded too.
    strangers: BTreeSet<i32>,
    command: i32,
    /// Whether that PID is certainly still the command's.
    is_running: bool,
}

impl Descendants {
    pub(super) const fn of(guardian: u32, command: i32) -> Self {
        Self {
            ancestor: guardian.cast_signed(),
            strangers: BTreeSet::new(),
            command,
            is_running: command != 0,
        }
    }

    pub(super) const fn command_ended(&mut self) {
        self.is_running = false;
    }

    /// The processes below this one, such as the `tee` of `otterkeeper ... > >(tee log)`.
    pub(super) fn strangers() -> BTreeSet<i32> {
        if !reap(|_, _| ()) || !cfg!(target_os = "linux") {
            return BTreeSet::new();
        }
        let all = Self::of(std::process::id(), 0).list(true);
        all.iter().map(|process| process.id).collect()
    }

    /// Makes this process the ancestor to search below, after the guardian has died and this
    /// process has adopted its orphans.
    pub(super) fn adopt(&mut self, strangers: BTreeSet<i32>) {
        (self.ancestor, self.strangers) = (std::process::id().cast_signed(), strangers);
        self.is_running = false;
    }

    /// The command's processes, parents first. Daemons are those that have left our session.
    #[cfg(target_os = "linux")]
    pub(super) fn list(&self, with_daemons: bool) -> Vec<Process> {
        let mut children = std::collections::BTreeMap::<i32, Vec<Process>>::new();
        let all = procfs::process::all_processes().into_iter().flatten();
        for stat in all.filter_map(|process| process.ok()?.stat().ok()) {
            if !self.strangers.contains(&stat.pid) && (with_daemons || !linux::is_daemon(&stat)) {
                let siblings = children.entry(stat.ppid).or_default();
                siblings.extend(linux::process(&stat));
            }
        }
        let mut found = children.remove(&self.ancestor).unwrap_or_default();
        found.extend(self.hidden(found.is_empty()).filter(|_| with_daemons));
        let mut next = 0;
        while let Some(parent) = found.get(next) {
            found.extend(children.remove(&parent.id).unwrap_or_default());
            next += 1;
        }
        found
    }

    /// A child of the ancestor that `/proc` does not show, as with `hidepid`: the command, or else
    /// one orphan at a time. What they have started becomes an orphan when they end.
    #[cfg(target_os = "linux")]
    fn hidden(&self, is_none_visible: bool) -> Option<Process> {
        let id = if self.is_running {
            self.command
        } else if is_none_visible && self.ancestor == std::process::id().cast_signed() {
            linux::find_child(self.command, &self.strangers)?
        } else {
            return None;
        };
        let stat = procfs::process::Process::new(id).and_then(|process| process.stat());
        let group = nix::unistd::getpgid(Some(Pid::from_raw(id))).ok()?;
        let state = State::Other;
        stat.is_err().then_some(Process { id, state, group })
    }

    #[cfg(not(target_os = "linux"))]
    pub(super) fn list(&self, _with_daemons: bool) -> Vec<Process> {
        let (command, state) = (self.command, State::Other);
        let candidates = [(-command, Pid::from_raw(command)), (command, getpgrp())];
        let candidates = candidates.map(|(id, group)| Process { id, state, group });
        Vec::from_iter(candidates.into_iter().find(Process::goes_on))
    }

    /// Sends a signal to all of the command's processes.
    pub(super) fn send(&self, signal: Signal) {
        for process in self.list(true) {
            let _ = process.send(signal);
        }
    }

    /// Passes a terminal's signal on to the process groups that it has missed, such as `timeout`'s.
    pub(super) fn send_to_other_groups(&self, signal: Signal) {
        let others = self.list(true).into_iter();
        let others = others.filter(|process| !process.is_in_our_group());
        for group in BTreeSet::from_iter(others.map(|process| process.group)) {
            let _ = killpg(group, signal);
        }
    }
}

#[cfg(target_os = "linux")]
mod linux {
    use std::collections::BTreeSet;

    use nix::sys::wait::{Id, WaitPidFlag, WaitStatus, waitid};
    use nix::unistd::{Pid, getsid};
    use procfs::process::Stat;

    use super::{Process, State};

    /// The kernel's highest limit on PIDs.
    const PID_LIMIT: i32 = 1 << 22;

    /// Asks the kernel for one PID after another whether it is a child of this process. Not every
    /// kernel has `/proc/PID/task/TID/children`. PIDs are handed out in a cycle, so a child usually
    /// comes soon after `first`.
    pub(super) fn find_child(first: i32, strangers: &BTreeSet<i32>) -> Option<i32> {
        let flags = WaitPidFlag::WEXITED | WaitPidFlag::WNOHANG | WaitPidFlag::WNOWAIT;
        if waitid(Id::All, flags) != Ok(WaitStatus::StillAlive) {
            return None;
        }
        (first.max(1)..PID_LIMIT).chain(1..first).find(|id| {
            waitid(Id::Pid(Pid::from_raw(*id)), flags).is_ok() && !strangers.contains(id)
        })
    }

    pub(super) fn is_daemon(stat: &Stat) -> bool {
        getsid(None) != Ok(Pid::from_raw(stat.session))
    }

    /// Returns `None` if the process has ended.
    pub(super) fn process(stat: &Stat) -> Option<Process> {
        let state = match stat.state {
            'R' | 'S' => State::Responsive,
            'T' => State::Stopped,
            // Other threads can outlive the first one, whose state this is.
            'Z' | 'X' if stat.num_threads <= 1 => return None,
            _ => State::Other,
        };
        let (id, group) = (stat.pid, Pid::from_raw(stat.pgrp));
        Some(Process { id, state, group })
    }
}
