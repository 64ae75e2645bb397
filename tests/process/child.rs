//! Child processes that end with their test, and logs that are shown when it fails.

use core::ops::{Deref, DerefMut};
use core::ptr::{null, null_mut};
use std::fs::{self, File};
use std::process::{Child, Command, ExitStatus, Stdio};

use tempfile::NamedTempFile;

use super::wait_until;

/// How many lines of each log a failing test prints.
const TAIL: usize = 30;

/// A temporary file for the output of a process. Its last lines are printed if the test fails.
pub(super) struct Log {
    name: String,
    file: NamedTempFile,
}

impl Log {
    pub(super) fn new(name: &str) -> Self {
        let file = NamedTempFile::with_prefix("otterkeeper-log-");
        Self {
            name: name.to_owned(),
            file: file.expect("a temporary file"),
        }
    }

    /// Appends a command's output to this log, and gives it no input.
    pub(super) fn capture(&self, command: &mut Command) {
        let open = || File::options().append(true).open(&self.file);
        command.stdin(Stdio::null());
        command.stdout(open().expect("the log exists"));
        command.stderr(open().expect("the log exists"));
    }

    pub(super) fn read(&self) -> String {
        String::from_utf8_lossy(&fs::read(&self.file).unwrap_or_default()).into_owned()
    }
}

impl Drop for Log {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let text = self.read();
            let lines: Vec<&str> = text.lines().collect();
            let tail = lines[lines.len().saturating_sub(TAIL)..].join("\n");
            eprintln!("--- end of the log of {} ---\n{tail}", self.name);
        }
    }
}

/// A child process that is killed on drop.
pub struct Process {
    child: Child,
    log: Option<Log>,
}

impl Process {
    /// Starts a command as it is configured.
    #[track_caller]
    pub fn spawn(command: &mut Command) -> Self {
        match command.spawn() {
            Ok(child) => Self { child, log: None },
            Err(error) => panic!("cannot start {command:?}: {error}"),
        }
    }

    /// Starts a command with its output in a log, which a failing test prints under this name.
    #[track_caller]
    pub fn logged(name: &str, command: &mut Command) -> Self {
        let log = Log::new(name);
        log.capture(command);
        let mut process = Self::spawn(command);
        process.log = Some(log);
        process
    }

    /// The output so far of a process that was started by [`Self::logged`].
    #[must_use]
    pub fn log(&self) -> String {
        self.log.as_ref().expect("it has a log").read()
    }

    /// Waits until the process exits by itself.
    #[track_caller]
    pub fn ends(&mut self) -> ExitStatus {
        let what = format!("process {} exits", self.id());
        let status = || self.try_wait().expect("it is a child");
        wait_until(&what, status, Option::is_some).expect("it has exited")
    }

    /// Sends a signal, and waits until the process exits.
    #[track_caller]
    pub fn end_with(&mut self, number: i32) -> ExitStatus {
        signal(self.id(), number);
        self.ends()
    }
}

impl Deref for Process {
    type Target = Child;

    fn deref(&self) -> &Child {
        &self.child
    }
}

impl DerefMut for Process {
    fn deref_mut(&mut self) -> &mut Child {
        &mut self.child
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Sends a signal to a child that has not been waited for.
#[track_caller]
pub fn signal(process: u32, number: i32) {
    // SAFETY: the call touches no memory.
    let failed = unsafe { libc::kill(process.cast_signed(), number) };
    assert_eq!(failed, 0, "process {process} is gone");
}

/// Changes the soft and the hard limit of open files of a process; 0 is this one.
pub fn limit_files(process: u32, change: impl FnOnce(libc::rlimit) -> libc::rlimit) {
    let process = process.cast_signed();
    let mut limits = libc::rlimit {
        rlim_cur: 0,
        rlim_max: 0,
    };
    let (none, kind) = (null(), libc::RLIMIT_NOFILE);
    // SAFETY: `limits` outlives both calls.
    unsafe {
        assert_eq!(libc::prlimit(process, kind, none, &raw mut limits), 0);
        let changed = change(limits);
        let changed = libc::prlimit(process, kind, &raw const changed, null_mut());
        assert_eq!(changed, 0);
    }
}
