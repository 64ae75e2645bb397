//! The processes that a command has started, at any depth. On Linux, this process adopts those
//! whose parent has ended, so that each of them is below it in the tree of `/proc`. Elsewhere the
//! command has a process group of its own, unless it shares a terminal with its user.

use core::fmt;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::process::Command;

use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::{Pid, getpgrp, getpid, getsid};

/// A process that has not ended. Without `/proc`, it may stand for a whole group.
pub(super) struct Process {
    /// Negative for a group, as in `kill`.
    pub(super) id: i32,
    pub(super) state: State,
    group: Pid,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum State {
    /// It runs or sleeps, and so reacts to a signal as soon as it is scheduled.
    Responsive,
    Stopped,
    /// It waits in the kernel or for a debugger, or the system does not report its state.
    Other,
}

impl Process {
    /// Whether the terminal's signals reach it when they reach this process.
    pub(super) fn is_in_our_group(&self) -> bool {
        self.group == getpgrp()
    }

    pub(super) fn send(&self, signal: Signal) -> nix::Result<()> {
        kill(Pid::from_raw(self.id), signal)
    }
}

impl fmt::Display for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.id.unsigned_abs().fmt(f)
    }
}

/// Prepares to find all that a command starts. To be called before the command starts.
#[cfg(target_os = "linux")]
pub(super) fn adopt(_command: &mut Command) {
    // Linux has had this since 3.4. Without it, orphans are not found.
    let _ = nix::sys::prctl::set_child_subreaper(true);
}

/// Gives the command a process group of its own, unless it may need to read from a terminal.
#[cfg(not(target_os = "linux"))]
pub(super) fn adopt(command: &mut Command) {
    use std::io::{IsTerminal, stdin};
    use std::os::unix::process::CommandExt;

    if !stdin().is_terminal() {
        command.process_group(0);
    }
}

/// Removes adopted processes that have ended from the system's table, and leaves `command` to its
/// `Child`.
#[cfg(target_os = "linux")]
pub(super) fn reap(command: Option<i32>) {
    use nix::sys::wait::{WaitPidFlag, waitpid};

    loop {
        // SAFETY: zeroes are a valid siginfo_t, which the call may write to. `rustix` does not
        // expose the pid, and `nix` loses it if a real-time signal ended the process.
        let ended = unsafe {
            let mut info: libc::siginfo_t = core::mem::zeroed();
            let options = libc::WEXITED | libc::WNOHANG | libc::WNOWAIT;
            match libc::waitid(libc::P_ALL, 0, &raw mut info, options) {
                0 => info.si_pid(),
                _ => 0,
            }
        };
        if ended == 0 || Some(ended) == command {
            return;
        }
        let _ = waitpid(Pid::from_raw(ended), Some(WaitPidFlag::WNOHANG));
    }
}

/// Orphans belong to the system's first process, which removes them.
#[cfg(not(target_os = "linux"))]
pub(super) const fn reap(_command: Option<i32>) {}

/// The command's processes, parents first. Daemons are those that have left our session.
pub(super) fn list(command: i32, with_daemons: bool) -> Vec<Process> {
    if cfg!(target_os = "linux") && Path::new("/proc/self/stat").exists() {
        return list_from_proc(with_daemons);
    }
    let candidates = [(-command, Pid::from_raw(command)), (command, getpgrp())];
    // Without a signal, `kill` only checks that its target exists.
    let found = candidates
        .into_iter()
        .find(|(id, _)| kill(Pid::from_raw(*id), None).is_ok());
    let state = State::Other;
    Vec::from_iter(found.map(|(id, group)| Process { id, state, group }))
}

/// Sends a signal to all of the command's processes.
pub(super) fn send(command: i32, signal: Signal) {
    for process in list(command, true) {
        let _ = process.send(signal);
    }
}

/// Passes a terminal's signal on to the process groups that it has missed, such as `timeout`'s.
pub(super) fn send_to_other_groups(command: i32, signal: Signal) {
    let others = list(command, true).into_iter();
    let others = others.filter(|process| !process.is_in_our_group());
    for group in BTreeSet::from_iter(others.map(|process| process.group)) {
        let _ = killpg(group, signal);
    }
}

fn list_from_proc(with_daemons: bool) -> Vec<Process> {
    let our_session = getsid(None).map_or(-1, Pid::as_raw);
    let mut children: BTreeMap<i32, Vec<Process>> = BTreeMap::new();
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    for stat in entries.filter_map(|entry| Stat::read(entry.file_name().to_str()?)) {
        if with_daemons || stat.session == our_session {
            children.entry(stat.parent).or_default().push(stat.process);
        }
    }
    let mut found = children.remove(&getpid().as_raw()).unwrap_or_default();
    let mut next = 0;
    while let Some(parent) = found.get(next) {
        found.extend(children.remove(&parent.id).unwrap_or_default());
        next += 1;
    }
    found
}

/// The contents of `/proc/PID/stat`.
struct Stat {
    process: Process,
    parent: i32,
    session: i32,
}

impl Stat {
    /// Returns `None` if the process has ended.
    fn read(id: &str) -> Option<Self> {
        let id = id.parse().ok()?;
        let stat = fs::read(format!("/proc/{id}/stat")).ok()?;
        let stat = String::from_utf8_lossy(&stat);
        // The name of the program is in parentheses, and may contain some itself.
        let mut fields = stat.rsplit_once(')')?.1.split_whitespace();
        let state = fields.next()?;
        let mut number = |skipped| fields.nth(skipped)?.parse::<i32>().ok();
        let (parent, group, session, threads) = (number(0)?, number(0)?, number(0)?, number(13)?);
        let state = match state {
            "R" | "S" => State::Responsive,
            "T" => State::Stopped,
            // Other threads can outlive the first one, whose state this is.
            "Z" | "X" if threads <= 1 => return None,
            _ => State::Other,
        };
        let group = Pid::from_raw(group);
        Some(Self {
            process: Process { id, state, group },
            parent,
            session,
        })
    }
}
