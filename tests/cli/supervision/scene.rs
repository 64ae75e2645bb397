//! The processes of one row: a script runs a wrapper, which runs the row's job, which has a worker.
//! They share a folder, in which they leave their process IDs and what happens to them.

use core::time::Duration;
use std::fs::{self, File};
use std::io::{self, PipeReader, Write};
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};

use otterkeeper_rig::relay::Relay;
use otterkeeper_tests::process::{Cluster, Process, binary, temp_folder, wait_until};
use rustix::io::ioctl_fionbio;
use tempfile::TempDir;

use super::{Event, Job, Row, Stderr, Wrapper};
use crate::cli::terminal::start_on_terminal;

const ON_CTRL_C: &str = "trap 'echo >interrupted; trap - INT; kill -INT $$' INT";
const BEGIN: &str = "trap '' TERM HUP; echo $$ >worker";
/// It also ends when the folder is removed. The subshell avoids `vfork`, which hides the state.
const WORK: &str = "while echo >>steps; do (sleep 0.1); done";
const READ: &str = "while read line </dev/tty; do echo >>steps; done";

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum State {
    Running,
    Stopped,
    Gone,
}

impl State {
    /// Reads the contents of `/proc/PID/stat`.
    fn parse(stat: &str) -> Self {
        match stat.rsplit_once(") ").map(|(_, fields)| &fields[..1]) {
            None | Some("Z" | "X") => Self::Gone,
            // A process in disk wait (`D`) handles a pending stop before it runs again.
            Some("T" | "D") => Self::Stopped,
            Some(_) => Self::Running,
        }
    }
}

pub(super) struct Scene {
    row: Row,
    server: String,
    /// The path of the lock, the election or the queue.
    path: String,
    /// Connects the wrapper to the server.
    relay: Relay,
    keyboard: Option<File>,
    /// The unread end of a full standard error.
    full_pipe: Option<PipeReader>,
    shell: Option<Process>,
    folder: TempDir,
}

impl Scene {
    /// Returns once the worker runs.
    pub(super) fn start(row: Row, cluster: &Cluster) -> Self {
        let (folder, server) = (temp_folder(), cluster.member(0).http.clone());
        let mut scene = Self {
            row,
            path: format!("/{}", folder.path().file_name().unwrap().display()),
            relay: Relay::open("127.0.0.1:0", &server, Duration::ZERO).unwrap(),
            server,
            keyboard: None,
            full_pipe: None,
            shell: None,
            folder,
        };
        scene.write_scripts();
        if row.wrapper == Wrapper::Take {
            scene.run(&format!("\"$otterkeeper\" queue put {} job", scene.path));
        }
        let mut shell = scene.bash();
        if row.has_terminal {
            shell.args(["--norc", "-i"]).env("HISTFILE", "/dev/null");
            let (keyboard, shell) = start_on_terminal(shell);
            (scene.keyboard, scene.shell) = (Some(keyboard), Some(shell));
            scene.press("bash script\n");
        } else {
            shell.arg("script").process_group(0).stderr(scene.stderr());
            scene.shell = Some(Process::spawn(&mut shell));
        }
        scene.wait_for_work();
        if row.job == Job::Orphan {
            let has_noticed =
                || scene.stat("parent").is_empty() && scene.stat("wrapper").contains(") S ");
            wait_until("the wrapper has seen the script exit", has_noticed, |has| {
                *has
            });
        }
        scene
    }

    fn write_scripts(&self) {
        let Row { event, job, .. } = self.row;
        let command = match job {
            Job::Plain | Job::ReadsTerminal => "sh work",
            Job::UnderTimeout => "timeout 600 sh work",
            Job::Background => "sh waits",
            Job::Orphan => "sh exits",
            Job::Setsid => "setsid sh work",
        };
        // After a loss, SIGKILL must not wait for --kill-after.
        let options = match event {
            Event::LongSuspension
            | Event::LostSession(_)
            | Event::Signal("KILL" | "STOP")
            | Event::KilledGroup => "--session-timeout 6s --kill-after 9m",
            Event::DeletedZnode | Event::KilledGuardian => "--session-timeout 10m --kill-after 9m",
            _ => "--session-timeout 10m --kill-after 500ms",
        };
        let wrapper = match self.row.wrapper {
            Wrapper::Flock => "flock lock".into(),
            _ => format!(
                "{} {options} --server {} --",
                self.wrapper(),
                self.relay.address
            ),
        };
        let script = format!(
            "ulimit -c 0; echo $$ >shell
             sh -c 'echo $$ >wrapper; exec \"$@\"' - {wrapper} \\
               sh -c 'echo $PPID >guardian; exec \"$@\"' - {command}
             echo $? >next-step"
        );
        let read = if job == Job::ReadsTerminal { READ } else { ":" };
        for (name, text) in [
            ("script", script),
            ("work", format!("{ON_CTRL_C}; {BEGIN}; {read}; {WORK}")),
            (
                "waits",
                format!("{ON_CTRL_C}; (trap '' TSTP; exec sh work) & wait"),
            ),
            ("exits", "echo $$ >parent; sh work &".into()),
            (
                "look",
                "cat /proc/$(cat worker)/stat 2>/dev/null; true".into(),
            ),
        ] {
            fs::write(self.folder.path().join(name), text).unwrap();
        }
    }

    fn wrapper(&self) -> String {
        let words = match self.row.wrapper {
            Wrapper::Elect => "elect",
            Wrapper::Take => "queue take",
            _ => "lock",
        };
        format!("\"$otterkeeper\" {words} {}", self.path)
    }

    fn stderr(&mut self) -> Stdio {
        let (reader, mut writer) = io::pipe().unwrap();
        match self.row.event {
            Event::LostSession(Stderr::ClosedPipe) => writer.into(),
            Event::LostSession(Stderr::FullDisk) => File::create("/dev/full").unwrap().into(),
            Event::LostSession(Stderr::FullPipe) => {
                ioctl_fionbio(&writer, true).unwrap();
                while writer.write(&[0; 4096]).is_ok() {}
                ioctl_fionbio(&writer, false).unwrap();
                self.full_pipe = Some(reader);
                writer.into()
            }
            _ => Stdio::null(),
        }
    }

    /// Starts the second client.
    pub(super) fn start_successor(&self) -> Process {
        let line = format!("exec {} --session-timeout 10m -- sh look", self.wrapper());
        Process::logged("the second client", self.bash().args(["-c", &line]))
    }

    pub(super) fn state_seen_by(&self, successor: &Process) -> State {
        let start = format!("{} (", self.read("worker"));
        let log = successor.log();
        State::parse(
            log.lines()
                .find(|line| line.starts_with(&start))
                .unwrap_or(""),
        )
    }

    /// The worker's state as a second `flock` sees it, if that gets the lock.
    pub(super) fn try_flock(&self) -> Option<State> {
        let attempt = self
            .bash()
            .args(["-c", "flock -n lock sh look"])
            .output()
            .unwrap();
        let stat = String::from_utf8_lossy(&attempt.stdout);
        attempt.status.success().then(|| State::parse(&stat))
    }

    pub(super) fn cause_event(&mut self) {
        match self.row.event {
            Event::CtrlC => self.press("\x03"),
            Event::CtrlBackslash => self.press("\x1c"),
            Event::BriefSuspension | Event::LongSuspension if self.row.has_terminal => {
                self.press("\x1a");
            }
            Event::BriefSuspension | Event::LongSuspension => self.signal_wrapper("TSTP"),
            Event::ClosedTerminal => self.keyboard = None,
            Event::Signal(name) => self.signal_wrapper(name),
            Event::KilledGroup => self.run("kill -s KILL -- -$(cat shell)"),
            Event::KilledGuardian => self.run("kill -s KILL $(cat guardian)"),
            Event::LostSession(_) => self.relay.close(),
            Event::DeletedZnode => {
                let is_queue = self.row.wrapper == Wrapper::Take;
                let parent = self.path.clone() + if is_queue { "/taken" } else { "" };
                // The holder's znode has the first sequence number.
                let name = format!("$(\"$otterkeeper\" ls {parent} | grep '0000000000$')");
                self.run(&format!("\"$otterkeeper\" delete {parent}/{name}"));
            }
        }
    }

    pub(super) fn resume(&self) {
        if self.row.has_terminal {
            self.press("fg\n");
        } else {
            self.signal_wrapper("CONT");
        }
    }

    pub(super) fn signal_wrapper(&self, name: &str) {
        self.run(&format!("kill -s {name} $(cat wrapper)"));
    }

    /// Waits until the worker takes another step.
    pub(super) fn wait_for_work(&self) {
        let before = self.steps();
        wait_until(
            "the worker runs",
            || self.worker(),
            |state| *state == State::Running,
        );
        if self.row.job == Job::ReadsTerminal {
            self.press("a line\n");
        }
        wait_until("the worker works", || self.steps(), |steps| *steps > before);
    }

    pub(super) fn worker_when_suspended(&self) -> State {
        wait_until(
            "the wrapper stops",
            || self.stat("wrapper"),
            |stat| stat.contains(") T "),
        );
        self.worker()
    }

    /// Waits until the event has had its effect, and returns the worker's state.
    pub(super) fn wait_for_flock_and_its_worker(&self) -> State {
        let flock = || State::parse(&self.stat("wrapper"));
        wait_until("flock ends or stops", flock, |state| {
            *state != State::Running
        });
        let enough = self.steps() + 3;
        let look = || (self.worker(), self.steps());
        let is_settled = |(state, steps): &_| *state != State::Running || *steps > enough;
        wait_until("the worker ends, stops or goes on", look, is_settled).0
    }

    pub(super) fn wait_for_wrapper(&self) {
        self.wait_until_gone("wrapper");
    }

    /// The wrapper's exit code, if the script around it has continued.
    pub(super) fn code_in_next_step(&self) -> Option<u8> {
        self.wait_until_gone("shell");
        self.read("next-step").parse().ok()
    }

    pub(super) fn assert_interrupted(&self, is_expected: bool) {
        let has_run = || self.folder.path().join("interrupted").exists();
        wait_until("the trap has run if it should", has_run, |has| {
            *has == is_expected
        });
    }

    pub(super) fn worker(&self) -> State {
        State::parse(&self.stat("worker"))
    }

    fn wait_until_gone(&self, process: &str) {
        let state = || State::parse(&self.stat(process));
        wait_until(&format!("the {process} ends"), state, |state| {
            *state == State::Gone
        });
    }

    fn stat(&self, process: &str) -> String {
        let id: u32 = self.read(process).parse().unwrap_or(0);
        fs::read_to_string(format!("/proc/{id}/stat")).unwrap_or_default()
    }

    fn steps(&self) -> u64 {
        fs::metadata(self.folder.path().join("steps")).map_or(0, |file| file.len())
    }

    fn read(&self, name: &str) -> String {
        let text = fs::read_to_string(self.folder.path().join(name));
        text.unwrap_or_default().trim().to_owned()
    }

    fn press(&self, keys: &str) {
        let mut keyboard = self.keyboard.as_ref().expect("the row has a terminal");
        keyboard.write_all(keys.as_bytes()).unwrap();
    }

    fn bash(&self) -> Command {
        let mut bash = Command::new("bash");
        bash.current_dir(&self.folder)
            .env("otterkeeper", binary())
            .env("OTTERKEEPER_SERVER", &self.server)
            .stdin(Stdio::null());
        bash
    }

    fn run(&self, line: &str) {
        let output = self.bash().args(["-c", line]).output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
    }
}

/// `flock` and failed rows leave processes behind, which may be stopped.
impl Drop for Scene {
    fn drop(&mut self) {
        for process in ["worker", "wrapper", "shell"] {
            let id = self.read(process);
            let folder = fs::read_link(format!("/proc/{id}/cwd")).ok();
            if folder == self.folder.path().canonicalize().ok() {
                let _ = self
                    .bash()
                    .args(["-c", &format!("kill -s KILL {id}")])
                    .output();
            }
        }
    }
}
