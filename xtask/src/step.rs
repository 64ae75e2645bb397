//! Runs other programs: the screen shows which one runs and for how long, a file keeps its output,
//! and a failure names the command, its last lines and advice on what to do. A signal to `xtask`
//! stops the running program too.

use core::cell::Cell;
use core::sync::atomic::{AtomicBool, Ordering};
use core::time::Duration;
use std::ffi::OsStr;
use std::fs::File;
use std::io::{BufReader, PipeReader, Read, Write, pipe};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use anyhow::{Context, Result, bail, ensure};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use wait4::{ResUse, Wait4};

use crate::screen::Progress;

/// A step that takes longer than this counts as hung, unless it is a build.
const LIMIT: Duration = Duration::from_secs(30 * 60);
/// The same for a step in the background, which may have to wait for CPU time.
const BACKGROUND_LIMIT: Duration = Duration::from_secs(90 * 60);
/// How many lines of a failed step are shown.
const TAIL_LINES: usize = 60;
const LOWEST_PRIORITY: i32 = 19;

/// When a step counts as hung, and is killed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Limit {
    Never,
    Total(Duration),
    /// Each line of output restarts the clock.
    Silence(Duration),
}

impl Limit {
    /// Why a step must be killed after running for `total` and printing nothing for `silent`, if it
    /// must.
    fn exceeded(self, total: Duration, silent: Duration) -> Option<String> {
        match self {
            Self::Total(limit) if total > limit => {
                Some(format!("took longer than {} s", limit.as_secs()))
            }
            Self::Silence(limit) if silent > limit => {
                Some(format!("printed nothing for {} s", limit.as_secs()))
            }
            _ => None,
        }
    }
}

fn default_limit() -> Duration {
    if IS_BACKGROUND.get() {
        BACKGROUND_LIMIT
    } else {
        LIMIT
    }
}

/// One command, with a name for the screen.
pub struct Step {
    what: String,
    command: Command,
    advice: String,
    limit: Limit,
    /// The signal that the command gets when it exceeds its limit.
    signal: Signal,
    /// The exit codes that count as success.
    good_codes: &'static [i32],
    quiet: bool,
}

/// The status and the output of a step that ran to its end.
pub struct Outcome {
    pub(crate) status: ExitStatus,
    pub(crate) output: String,
    /// Whether its exit code counts as success.
    pub(crate) is_good: bool,
    /// Whether it was ended because it exceeded its limit.
    pub(crate) is_late: bool,
    pub(crate) what: String,
    typed: String,
    advice: String,
    log: String,
}

impl Step {
    /// A step called `what` that runs `program` in the folder of the workspace.
    pub fn new(what: &str, program: impl AsRef<OsStr>) -> Self {
        let mut command = Command::new(program);
        command.current_dir(crate::root());
        Self {
            what: what.to_owned(),
            command,
            advice: String::new(),
            limit: Limit::Total(default_limit()),
            signal: Signal::SIGKILL,
            good_codes: &[0],
            quiet: false,
        }
    }

    /// `cargo`, as it was called to run this program. The target folder is always `target`,
    /// whatever the user's own settings name. It has no time limit.
    pub fn cargo(what: &str, arguments: &[&str]) -> Self {
        Self::new(
            what,
            std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()),
        )
        .args(arguments)
        .env("CARGO_TARGET_DIR", crate::root().join("target"))
        .with_cargo_progress()
        .unlimited()
    }

    /// Makes cargo report how many units it has compiled, although it does not write to a terminal.
    pub(crate) fn with_cargo_progress(self) -> Self {
        self.env("CARGO_TERM_PROGRESS_WHEN", "always")
            .env("CARGO_TERM_PROGRESS_WIDTH", "100")
    }

    pub fn args<S: AsRef<OsStr>>(mut self, arguments: &[S]) -> Self {
        self.command.args(arguments);
        self
    }

    pub(crate) fn env(mut self, name: &str, value: impl AsRef<OsStr>) -> Self {
        self.command.env(name, value);
        self
    }

    pub(crate) fn envs<'a>(
        mut self,
        variables: impl IntoIterator<Item = (&'a str, PathBuf)>,
    ) -> Self {
        self.command.envs(variables);
        self
    }

    /// Runs the command in this folder.
    pub fn directory(mut self, folder: &Path) -> Self {
        self.command.current_dir(folder);
        self
    }

    pub(crate) fn without_env(mut self, name: &str) -> Self {
        self.command.env_remove(name);
        self
    }

    /// Adds advice that a failure prints.
    pub fn advice(mut self, advice: &str) -> Self {
        advice.clone_into(&mut self.advice);
        self
    }

    /// Ends the command when it takes longer.
    pub(crate) fn limit(mut self, limit: Duration) -> Self {
        self.limit = Limit::Total(limit);
        self
    }

    /// Like `limit`, for a command that must be allowed to end its children, because it starts
    /// them in other process groups.
    pub(crate) fn interrupt_after(mut self, limit: Duration) -> Self {
        self.signal = Signal::SIGTERM;
        self.limit(limit)
    }

    /// Removes the time limit, for builds. An optimiser can be silent for any length of time on a
    /// busy machine.
    pub(crate) fn unlimited(mut self) -> Self {
        self.limit = Limit::Never;
        self
    }

    /// Limits only the time without output, for a command that compiles tests and then runs them,
    /// one of which may hang.
    pub(crate) fn limit_silence(mut self) -> Self {
        self.limit = Limit::Silence(default_limit());
        self
    }

    /// Sets the exit codes that count as success, for a command whose exit code reports a result.
    pub(crate) fn good_codes(mut self, codes: &'static [i32]) -> Self {
        self.good_codes = codes;
        self
    }

    /// Prints nothing unless the step takes long or fails.
    pub fn quiet(mut self) -> Self {
        self.quiet = true;
        self
    }

    /// Runs the command; an unexpected exit code is an error with the reason in it.
    pub fn run(self) -> Result<Outcome> {
        let outcome = self.attempt()?;
        if outcome.is_good {
            Ok(outcome)
        } else {
            Err(outcome.into_error())
        }
    }

    /// Runs the command to its end, whatever its exit code is.
    pub(crate) fn attempt(mut self) -> Result<Outcome> {
        let typed = typed(&self.command);
        ensure!(!stopped(), "stopped before running `{typed}`");
        let log = log_name(&self.what);
        let started = Instant::now();
        let (child, lines) = self
            .spawn()
            .with_context(|| format!("cannot start `{typed}`{}", hint(&self.advice)))?;
        let mut file = File::create(crate::root().join(&log)).context("cannot write a log file")?;
        let mut progress = Progress::start(&self.what, self.quiet);
        let mut output = String::new();
        let (mut last_line, mut late) = (started, None);
        loop {
            let line = lines.recv_timeout(Duration::from_millis(500));
            if line.is_ok() {
                last_line = Instant::now();
            }
            match line {
                Ok(Line::Status(status)) => progress.show(&status),
                Ok(Line::Output(line)) => {
                    progress.show(&line);
                    writeln!(file, "{line}").context("cannot write a log file")?;
                    output.push_str(&line);
                    output.push('\n');
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => break,
            }
            progress.tick();
            if late.is_none()
                && let Some(why) = self.limit.exceeded(started.elapsed(), last_line.elapsed())
            {
                late = Some(why);
                stop(&child, self.signal);
            }
        }
        let group = pid(&child);
        let ResUse { status, rusage } = child.wait4().context("cannot wait for a child process")?;
        reaped(group);
        let is_good = status
            .code()
            .is_some_and(|code| self.good_codes.contains(&code));
        progress.finish(is_good, rusage.utime + rusage.stime);
        if STOPPED.load(Ordering::SeqCst) {
            bail!("stopped while running `{typed}`");
        }
        if let Some(why) = &late {
            output.push_str(&format!("{why} and was terminated\n"));
        }
        Ok(Outcome {
            status,
            output,
            is_good,
            is_late: late.is_some(),
            what: self.what,
            typed,
            advice: self.advice,
            log,
        })
    }

    /// Starts the command and returns its lines, both streams in one.
    fn spawn(&mut self) -> Result<(Child, Receiver<Line>)> {
        std::fs::create_dir_all(crate::target("xtask"))?;
        let (reader, writer) = pipe()?;
        self.command
            .stdin(Stdio::null())
            .stdout(writer.try_clone()?)
            .stderr(writer);
        let child = spawn(&mut self.command)?;
        // The command keeps its copy of the pipe's end, and the reader sees the end when the last
        // copy is closed.
        self.command.stdout(Stdio::null()).stderr(Stdio::null());
        let (sender, lines) = channel();
        std::thread::spawn(move || read_lines(reader, &sender));
        Ok((child, lines))
    }
}

enum Line {
    Output(String),
    /// Ends in a carriage return, to be overwritten: shown, but not logged.
    Status(String),
}

fn read_lines(reader: PipeReader, lines: &Sender<Line>) {
    let mut line = Vec::new();
    let take = |line: &mut Vec<u8>| {
        let text = String::from_utf8_lossy(line).replace("\x1b[K", "");
        line.clear();
        text.trim_end().to_owned()
    };
    // The receiver outlives the pipe unless xtask is failing anyway.
    let send = |line| drop(lines.send(line));
    let mut status = None;
    for byte in BufReader::new(reader).bytes().map_while(Result::ok) {
        match (byte, status.take()) {
            // CRLF ends a line of output, not a status.
            (b'\n', Some(text)) => send(Line::Output(text)),
            (b'\n', None) => send(Line::Output(take(&mut line))),
            (b'\r', _) => {
                let text = take(&mut line);
                send(Line::Status(text.clone()));
                status = Some(text);
            }
            (byte, _) => line.push(byte),
        }
    }
    if !line.is_empty() {
        send(Line::Output(take(&mut line)));
    }
}

/// Runs two jobs at once, so that one uses the cores that the other leaves idle.
pub(crate) fn both<A: Send, B>(a: impl FnOnce() -> A + Send, b: impl FnOnce() -> B) -> (A, B) {
    let is_background = IS_BACKGROUND.get();
    std::thread::scope(|scope| {
        let a = scope.spawn(move || {
            IS_BACKGROUND.set(is_background);
            a()
        });
        let b = b();
        (
            a.join()
                .unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
            b,
        )
    })
}

/// Runs a job whose programs get only the CPU time that others leave idle.
pub(crate) fn in_background<T>(job: impl FnOnce() -> T) -> T {
    let before = IS_BACKGROUND.replace(true);
    let result = job();
    IS_BACKGROUND.set(before);
    result
}

thread_local! {
    static IS_BACKGROUND: Cell<bool> = const { Cell::new(false) };
}

/// The last lines of a failure's output, indented.
pub(crate) fn tail(output: &str) -> String {
    let skipped = output.lines().count().saturating_sub(TAIL_LINES);
    let lines = output.lines().skip(skipped);
    lines.map(|line| format!("  | {line}\n")).collect()
}

impl Outcome {
    /// The failure in words: the command, its last lines, and the advice.
    pub(crate) fn into_error(self) -> anyhow::Error {
        let shown = tail(&self.output);
        anyhow::anyhow!(
            "{} failed ({})\n  command: {}\n{shown}  full output: {}{}",
            self.what,
            self.status,
            self.typed,
            self.log,
            hint(&self.advice)
        )
    }
}

/// Starts a program in a process group of its own, which a signal to this process then ends.
pub(crate) fn spawn(command: &mut Command) -> Result<Child> {
    let child = if IS_BACKGROUND.get() {
        spawn_at_lowest_priority(command)?
    } else {
        command.process_group(0).spawn()?
    };
    running().push(pid(&child));
    Ok(child)
}

/// Linux may share the CPU between sessions first ("autogroups"), and the browser has its own. So
/// the program gets a session too, and both priorities are lowered.
fn spawn_at_lowest_priority(command: &mut Command) -> Result<Child> {
    let detach = || {
        rustix::process::setsid()?;
        Ok(rustix::process::setpriority_process(None, LOWEST_PRIORITY)?)
    };
    // SAFETY: between fork and exec, `detach` makes two system calls and allocates nothing.
    let child = unsafe { command.pre_exec(detach) }.spawn()?;
    let autogroup = format!("/proc/{}/autogroup", child.id());
    let _not_on_this_system = std::fs::write(autogroup, LOWEST_PRIORITY.to_string());
    Ok(child)
}

/// Notes that a child has been waited for: the system may give its PID to another process.
pub(crate) fn reaped(child: Pid) {
    running().retain(|group| *group != child);
}

fn running() -> MutexGuard<'static, Vec<Pid>> {
    RUNNING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The id of `child`, which is also that of a group that it leads.
pub(crate) fn pid(child: &Child) -> Pid {
    Pid::from_raw(child.id().cast_signed())
}

/// Sends `signal` to the process group that `child` leads. The child must not have been reaped.
pub(crate) fn stop(child: &Child, signal: Signal) {
    let _gone_already = killpg(pid(child), signal);
}

/// Whether this process was asked to stop.
pub(crate) fn stopped() -> bool {
    STOPPED.load(Ordering::SeqCst)
}

/// Makes Ctrl-C and SIGTERM end the running program first; a second signal ends this process.
pub(crate) fn listen_for_signals() -> Result<()> {
    ctrlc::set_handler(|| {
        let groups = running();
        if groups.is_empty() || STOPPED.swap(true, Ordering::SeqCst) {
            std::process::exit(130);
        }
        for group in groups.iter() {
            // A group leaves the list when its child has been reaped.
            let _gone_already = killpg(*group, Signal::SIGTERM);
        }
    })
    .context("cannot listen for Ctrl-C")
}

/// The process groups that a signal ends.
static RUNNING: Mutex<Vec<Pid>> = Mutex::new(Vec::new());
static STOPPED: AtomicBool = AtomicBool::new(false);

/// The command as a user would type it.
fn typed(command: &Command) -> String {
    let mut words = Vec::new();
    for (name, value) in command.get_envs() {
        if let Some(value) = value
            && !name.as_encoded_bytes().starts_with(b"CARGO_TERM_")
        {
            words.push(format!("{}={}", name.to_string_lossy(), quoted(value)));
        }
    }
    words.push(quoted(command.get_program()));
    words.extend(command.get_args().map(quoted));
    words.join(" ")
}

fn quoted(word: &OsStr) -> String {
    let word = word.to_string_lossy();
    shlex::try_quote(&word).unwrap_or_default().into_owned()
}

fn hint(advice: &str) -> String {
    if advice.is_empty() {
        String::new()
    } else {
        format!("\n  what to do: {advice}")
    }
}

/// The file with a step's output, relative to the workspace.
fn log_name(what: &str) -> String {
    let name: String = what
        .chars()
        .map(|c| if c.is_ascii_alphanumeric() { c } else { '-' })
        .collect();
    format!("target/xtask/{name}.log")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_names_the_command_the_last_line_and_the_remedy() {
        let step = Step::new("a test", "sh")
            .args(&["-c", "echo spoken; exit 3"])
            .quiet();
        let Err(error) = step.advice("try again").run() else {
            panic!("exit code 3 is a failure")
        };
        let text = format!("{error}");
        for part in [
            "sh -c 'echo spoken; exit 3'",
            "| spoken",
            "what to do: try again",
        ] {
            assert!(text.contains(part), "{part:?} is missing in {text}");
        }
    }

    #[test]
    fn status_lines_stay_out_of_the_output() {
        let script = r"printf 'Building 1/2\r\033[Kone\ntwo\r\nthree'";
        let step = Step::new("status lines", "sh").args(&["-c", script]);
        let outcome = step.quiet().run().expect("printf succeeds");
        assert_eq!(outcome.output, "one\ntwo\nthree\n");
    }

    #[test]
    fn a_step_that_hangs_is_ended_together_with_its_children() {
        let step = Step::new("a hang", "sh")
            .args(&["-c", "sleep 600 & sleep 600"])
            .quiet();
        let outcome = step
            .limit(Duration::from_millis(10))
            .attempt()
            .expect("it starts");
        assert!(!outcome.status.success());
        assert!(outcome.output.contains("took longer"));
    }

    #[test]
    fn an_interrupted_step_gets_a_signal_that_it_can_handle() {
        use std::os::unix::process::ExitStatusExt;

        let step = Step::new("an interruption", "sleep").args(&["600"]).quiet();
        let outcome = step.interrupt_after(Duration::ZERO).attempt().unwrap();
        assert!(outcome.is_late);
        assert_eq!(outcome.status.signal(), Some(Signal::SIGTERM as i32));
    }

    #[test]
    fn a_build_is_never_taken_for_hanging() {
        let (day, moment) = (Duration::from_secs(86_400), Duration::from_secs(1));
        let is_killed = |step: Step, silent| step.limit.exceeded(day, silent).is_some();
        let cargo = || Step::cargo("a build", &["build"]);
        assert!(!is_killed(cargo(), day));
        assert!(!is_killed(in_background(cargo), day));
        assert!(!is_killed(cargo().limit_silence(), moment));
        assert!(is_killed(cargo().limit_silence(), day));
        assert!(is_killed(Step::new("a test", "sh"), moment));
    }

    #[test]
    fn both_jobs_inherit_the_priority() {
        let both_priorities = || both(|| IS_BACKGROUND.get(), || IS_BACKGROUND.get());
        assert_eq!(both_priorities(), (false, false));
        assert_eq!(in_background(both_priorities), (true, true));
    }

    #[test]
    fn a_background_step_has_the_lowest_priority_and_can_be_stopped() {
        let mut child = in_background(|| spawn(Command::new("sleep").arg("60"))).unwrap();
        let id = rustix::process::Pid::from_child(&child);
        let priority = rustix::process::getpriority_process(Some(id));
        stop(&child, Signal::SIGKILL);
        assert!(!child.wait().unwrap().success());
        assert_eq!(priority, Ok(LOWEST_PRIORITY));
    }
}
