//! Child processes that end with their test, and logs that are shown when it fails.

use core::ops::{Deref, DerefMut};
use std::fs::{self, File};
use std::process::{Child, Command, ExitStatus, Stdio};

pub use rustix::process::Signal;
use rustix::process::{Pid, kill_process, test_kill_process};
use tempfile::NamedTempFile;

use crate::wait::wait_until;

/// How many lines of each log a failing test prints.
const TAIL: usize = 30;

/// A temporary file for the output of a process. Its last lines are printed if the test fails.
pub struct Log {
    name: String,
    file: NamedTempFile,
}

impl Log {
    pub fn new(name: &str) -> Self {
        let file = NamedTempFile::with_prefix("otterkeeper-log-");
        Self {
            name: name.to_owned(),
            file: file.expect("a temporary file"),
        }
    }

    /// Appends a command's output to this log, and gives it no input.
    pub fn capture(&self, command: &mut Command) {
        let open = || File::options().append(true).open(&self.file);
        command.stdin(Stdio::null());
        command.stdout(open().expect("the log exists"));
        command.stderr(open().expect("the log exists"));
    }

    pub fn read(&self) -> String {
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
            Ok(child) => child.into(),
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
    pub fn end_with(&mut self, ending: Signal) -> ExitStatus {
        signal(self.id(), ending);
        self.ends()
    }
}

impl From<Child> for Process {
    fn from(child: Child) -> Self {
        Self { child, log: None }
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
pub fn signal(process: u32, signal: Signal) {
    let sent = kill_process(pid(process), signal);
    assert!(sent.is_ok(), "process {process} is gone");
}

/// Whether a process with this id exists.
#[must_use]
pub fn is_alive(process: u32) -> bool {
    test_kill_process(pid(process)).is_ok()
}

/// Sets the soft and the hard limit of open files of a process.
#[cfg(target_os = "linux")]
pub fn limit_files(process: u32, files: u64) {
    use rustix::process::{Resource, Rlimit, prlimit};

    let limit = Rlimit {
        current: Some(files),
        maximum: Some(files),
    };
    prlimit(Some(pid(process)), Resource::Nofile, limit).expect("the limit can be lowered");
}

/// Panics: a test that calls this must be skipped on other systems.
#[cfg(not(target_os = "linux"))]
pub fn limit_files(_process: u32, _files: u64) {
    panic!("only Linux can limit another process");
}

fn pid(process: u32) -> Pid {
    Pid::from_raw(process.cast_signed()).expect("no process has the id 0")
}
