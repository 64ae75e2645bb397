//! The processes that a command has started, at any depth. On Linux, this process adopts those whose parent has ended,
//! so that each of them is below this process in the tree of `/proc`. Elsewhere the command has a process group of its
//! own, unless it shares a terminal with its user.

pub(crate) use self::system::{adopt, reap, running, send};

#[cfg(target_os = "linux")]
mod system {
    use std::collections::BTreeMap;
    use std::fs;
    use std::process::Command;

    use nix::sys::prctl::set_child_subreaper;
    use nix::sys::signal::{Signal, kill};
    use nix::sys::wait::{WaitPidFlag, waitpid};
    use nix::unistd::{Pid, getpid, getsid};

    /// Prepares to find all that a command starts. To be called before the command starts.
    pub(crate) fn adopt(_command: &mut Command) {
        // Linux has had this since 3.4. Without it, orphans are not found.
        let _ = set_child_subreaper(true);
    }

    /// Removes adopted processes that have ended from the system's table, and leaves `command` to its `Child`.
    pub(crate) fn reap(command: Option<i32>) {
        loop {
            // SAFETY: zeroes are a valid siginfo_t, which the call may write to. `rustix` does not expose the pid, and
            // `nix` loses it if a real-time signal ended the process.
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

    /// The processes below this one, parents first. Daemons are those that have left this process's session.
    pub(crate) fn running(_command: i32, with_daemons: bool) -> Vec<i32> {
        let mut children: BTreeMap<i32, Vec<Process>> = BTreeMap::new();
        let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
        for process in entries.filter_map(|entry| Process::read(entry.file_name().to_str()?)) {
            children.entry(process.parent).or_default().push(process);
        }
        let (own, session) = (getpid().as_raw(), getsid(None).map_or(-1, Pid::as_raw));
        let counts = |process: &Process| with_daemons || process.session == session;
        let (mut found, mut parent) = (Vec::new(), own);
        for next in 0.. {
            let below = children.remove(&parent).unwrap_or_default();
            found.extend(below.into_iter().filter(counts).map(|process| process.id));
            match found.get(next) {
                Some(process) => parent = *process,
                None => break,
            }
        }
        found
    }

    /// Sends a signal to all processes below this one.
    pub(crate) fn send(command: i32, signal: Signal) {
        let mut processes = running(command, true);
        if processes.is_empty() {
            // There is no `/proc`.
            processes.push(command);
        }
        for process in processes {
            let _ = kill(Pid::from_raw(process), signal);
        }
    }

    struct Process {
        id: i32,
        parent: i32,
        session: i32,
    }

    impl Process {
        /// Reads a process that has not ended.
        fn read(id: &str) -> Option<Self> {
            let id = id.parse().ok()?;
            let stat = fs::read(format!("/proc/{id}/stat")).ok()?;
            let stat = String::from_utf8_lossy(&stat);
            // The name of the program stands in parentheses, and may have some itself.
            let mut words = stat.rsplit_once(')')?.1.split_whitespace();
            let state = words.next()?;
            let parent = words.next()?.parse().ok()?;
            let session = words.nth(1)?.parse().ok()?;
            let process = Self {
                id,
                parent,
                session,
            };
            (!matches!(state, "Z" | "X")).then_some(process)
        }
    }
}

#[cfg(not(target_os = "linux"))]
mod system {
    use std::io::{IsTerminal, stdin};
    use std::os::unix::process::CommandExt;
    use std::process::Command;

    use nix::sys::signal::{Signal, kill, killpg};
    use nix::unistd::Pid;

    /// Gives the command a process group of its own. At a terminal it stays in the group that may read from there.
    pub(crate) fn adopt(command: &mut Command) {
        if !stdin().is_terminal() {
            command.process_group(0);
        }
    }

    /// Orphans belong to the system's first process, which removes them.
    pub(crate) fn reap(_command: Option<i32>) {}

    /// The command's process group, while one of its processes runs.
    pub(crate) fn running(command: i32, _with_daemons: bool) -> Vec<i32> {
        // Without a signal, this only asks whether the group exists.
        let exists = killpg(Pid::from_raw(command), None).is_ok();
        exists.then_some(command).into_iter().collect()
    }

    /// Sends a signal to the command's process group, or to the command alone if it has none.
    pub(crate) fn send(command: i32, signal: Signal) {
        let command = Pid::from_raw(command);
        let _ = killpg(command, signal).or_else(|_| kill(command, signal));
    }
}
