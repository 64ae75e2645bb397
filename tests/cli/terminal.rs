//! The shell on a terminal, as its users see it: the test presses keys in a pseudo-terminal and
//! reads what appears there.

use core::time::Duration;
use std::fs::{self, File};
use std::io::{Read, Write};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::Path;
use std::process::Command;
use std::sync::mpsc;
use std::thread;
use std::time::Instant;

use otterkeeper_tests::process::{
    Cluster, Process, Signal, WAIT_TIMEOUT, binary, otterkeeper, skip_unless_linux, temp_folder,
    wait_until,
};
use rustix::fs::{Mode, OFlags, open};
use rustix::io::{FdFlags, fcntl_setfd};
use rustix::process::{ioctl_tiocsctty, setsid};
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use rustix::termios::{Winsize, tcsetwinsize};

/// The line editor prints this when it begins to read keys one by one; the prompt comes with every
/// redraw.
const READY: &str = "\x1b[?2004h";
const ENTER: &str = "\r";
const TAB: &str = "\t";
const UP: &str = "\x1b[A";
const CONTROL_C: &str = "\x03";
const CONTROL_D: &str = "\x04";
const CONTROL_Z: &str = "\x1a";

/// A shell with its pseudo-terminal.
struct Terminal {
    keys: File,
    shown: mpsc::Receiver<Vec<u8>>,
    /// Output that has appeared and was not read yet.
    unread: String,
    shell: Process,
}

impl Terminal {
    /// Starts a shell at this server; its history file is stored under `state`.
    fn open(server: &str, state: &Path) -> Self {
        let mut command = Command::new(binary());
        command
            .args(["shell", "--server", server])
            .env("XDG_STATE_HOME", state)
            .env_remove("OTTERKEEPER_SERVER");
        Self::run(command)
    }

    /// Runs a command as the only one of a new terminal.
    fn run(command: Command) -> Self {
        let (keys, shell) = start_on_terminal(command);
        let mut from = keys.try_clone().expect("a descriptor");
        let (to, shown) = mpsc::channel();
        thread::spawn(move || {
            let mut buffer = [0; 4096];
            while let Ok(count @ 1..) = from.read(&mut buffer) {
                if to.send(buffer[..count].to_vec()).is_err() {
                    return;
                }
            }
        });
        Self {
            keys,
            shown,
            unread: String::new(),
            shell,
        }
    }

    fn press(&mut self, keys: &str) {
        self.keys.write_all(keys.as_bytes()).expect("it reads");
    }

    /// Waits until a text appears, drops the output up to its end, and returns what preceded it.
    /// Returns `None` if it does not appear.
    fn appears(&mut self, text: &str, timeout: Duration) -> Option<String> {
        let until = Instant::now() + timeout;
        loop {
            if let Some(at) = self.unread.find(text) {
                let rest = self.unread.split_off(at + text.len());
                let mut before = core::mem::replace(&mut self.unread, rest);
                before.truncate(at);
                return Some(before);
            }
            let left = until.saturating_duration_since(Instant::now());
            match self.shown.recv_timeout(left) {
                // Only ASCII is typed and shown here.
                Ok(bytes) => self.unread.push_str(&String::from_utf8_lossy(&bytes)),
                Err(_) => return None,
            }
        }
    }

    fn shows(&mut self, text: &str) -> String {
        let before = self.appears(text, WAIT_TIMEOUT);
        before
            .unwrap_or_else(|| panic!("timed out waiting for {text:?}; last saw {:?}", self.unread))
    }

    /// Waits until the shell ends by itself, and returns its exit code.
    fn ends(mut self) -> Option<i32> {
        self.shell.ends().code()
    }
}

/// Starts a command as the only one of a new terminal, and returns the keyboard too.
pub(super) fn start_on_terminal(mut command: Command) -> (File, Process) {
    let (keys, screen) = pair();
    let controlling = screen.try_clone().expect("a descriptor");
    command
        .env("TERM", "xterm")
        .stdin(screen.try_clone().expect("a descriptor"))
        .stdout(screen.try_clone().expect("a descriptor"))
        .stderr(screen);
    // SAFETY: between fork and exec only two system calls are made, which touch no memory of this
    // process.
    unsafe {
        command.pre_exec(move || {
            setsid()?;
            Ok(ioctl_tiocsctty(&controlling)?)
        });
    }
    let shell = Process::spawn(&mut command);
    // Closes this process's copies of the screen, so that the screen closes with the shell.
    drop(command);
    (keys, shell)
}

/// Both ends of a pseudo-terminal: the keyboard's, and the program's.
fn pair() -> (File, File) {
    let flags = OpenptFlags::RDWR | OpenptFlags::NOCTTY;
    // Otherwise another thread's child could inherit it, and keep the terminal open.
    #[cfg(target_os = "linux")]
    let flags = flags | OpenptFlags::CLOEXEC;
    let keys = openpt(flags).expect("a pseudo-terminal");
    // The shell must not inherit its own keyboard.
    fcntl_setfd(&keys, FdFlags::CLOEXEC).expect("it is open");
    grantpt(&keys).expect("it is ours");
    unlockpt(&keys).expect("it can be unlocked");
    let name = ptsname(&keys, Vec::new()).expect("it has another end");
    let flags = OFlags::RDWR | OFlags::NOCTTY | OFlags::CLOEXEC;
    let screen = open(name, flags, Mode::empty()).expect("it can be opened");
    let size = Winsize {
        ws_row: 24,
        ws_col: 80,
        ws_xpixel: 0,
        ws_ypixel: 0,
    };
    tcsetwinsize(&screen, size).expect("it can be resized");
    (keys.into(), screen.into())
}

#[test]
fn the_shells_keys() {
    let cluster = Cluster::start(1);
    let server: &str = &cluster.member(0).http;
    let folder = temp_folder();
    let state = folder.path();
    let mut terminal = Terminal::open(server, state);
    terminal.shows(READY);
    terminal.press("create /whiskers 'wet nose'\r");
    terminal.shows("Created /whiskers");
    terminal.shows(READY);

    // Paths and commands are completed. Completion gives up when the server is slow, so the key is
    // pressed again.
    let completes = |terminal: &mut Terminal, line: &str| {
        let complete = || {
            terminal.press(TAB);
            let before = terminal.appears(line, Duration::from_secs(3));
            before.ok_or_else(|| terminal.unread.clone())
        };
        let _ = wait_until(&format!("{line:?} appears"), complete, Result::is_ok);
    };
    terminal.press("get /whi");
    completes(&mut terminal, "get /whiskers");
    terminal.press(ENTER);
    terminal.shows("wet nose");
    terminal.shows(READY);
    terminal.press("vers");
    completes(&mut terminal, "version ");
    terminal.press(ENTER);
    terminal.shows(concat!("otterkeeper ", env!("CARGO_PKG_VERSION")));
    terminal.shows(READY);

    // The up key brings back earlier lines: pressed once the last one, twice the one before it.
    terminal.press(UP);
    terminal.shows("version");
    terminal.press(UP);
    terminal.shows("get /whiskers");
    terminal.press(ENTER);
    terminal.shows("wet nose");
    terminal.shows(READY);

    // Ctrl-C discards the line and nothing else.
    terminal.press("delete /whiskers");
    terminal.shows("delete /whiskers");
    terminal.press(CONTROL_C);
    terminal.shows(READY);
    terminal.press("get /whiskers\r");
    terminal.shows("wet nose");
    terminal.shows(READY);

    // Lines with credentials are kept out of the history.
    terminal.press("addauth digest ann:secret\r");
    terminal.shows(READY);
    terminal.press("create -e /mine\r");
    terminal.shows("Created /mine");
    terminal.shows(READY);
    terminal.press(CONTROL_D);
    assert_eq!(terminal.ends(), Some(0));
    let gone = otterkeeper(&["get", "--server", server, "/mine"]);
    assert_eq!(gone.status.code(), Some(1), "the session was closed");

    // The next shell has this one's history.
    let kept = fs::read_to_string(state.join("otterkeeper/history")).expect("a history");
    assert!(
        kept.contains("get /whiskers") && !kept.contains("secret"),
        "{kept}"
    );
    let mut terminal = Terminal::open(server, state);
    terminal.shows(READY);
    terminal.press(UP);
    terminal.shows("create -e /mine");
    terminal.press(CONTROL_C);
    terminal.shows(READY);
    terminal.press(CONTROL_D);
    assert_eq!(terminal.ends(), Some(0));
}

/// A terminal could interpret binary data as control sequences.
#[test]
fn binary_data_is_kept_from_a_terminal() {
    let cluster = Cluster::start(1);
    let server: &str = &cluster.member(0).http;
    let created = otterkeeper(&["create", "-b", "/binary", "AP8=", "--server", server]);
    assert!(created.status.success());
    let mut get = Command::new(binary());
    get.args(["get", "/binary", "--server", server]);
    let mut terminal = Terminal::run(get);
    terminal.shows("use -x, -b or --raw");
    assert_eq!(terminal.ends(), Some(1));
}

/// Another client chooses names, ACLs and data, and must not control the terminal through them.
#[test]
fn other_clients_text_is_escaped_on_a_terminal_and_exact_in_a_pipe() {
    const CODES: &str = "\x1b]0;title\x07\u{9b}2J";
    let cluster = Cluster::start(1);
    let server: &str = &cluster.member(0).http;
    let run = |args: &[&str]| {
        let output = otterkeeper(&[args, &["--server", server]].concat());
        String::from_utf8(output.stdout).expect("it is text")
    };
    let eve = format!("--auth=digest:eve{CODES}\nforged:password");
    run(&["create", "/plain", "text"]);
    run(&["create", "/evil", CODES, &eve]);
    run(&["acl", "set", "/evil", "world:anyone:r,auth::a", &eve]);
    run(&["queue", "put", "/queue", CODES]);
    for args in [
        &["explain", "/evil"][..],
        &["acl", "get", "/evil"],
        &["diff", "/plain", "/evil"],
        &["get", "/evil", "--json"],
        &["export", "/evil"],
        &["queue", "peek", "/queue"],
    ] {
        let mut command = Command::new(binary());
        command.args(args).args(["--server", server]);
        let mut terminal = Terminal::run(command);
        let shown = terminal.shows(r"\u009b2J");
        assert!(!shown.contains("\x1b]"), "{args:?}: {shown:?}");
        // Reads to the end of the output.
        terminal.appears("\0", WAIT_TIMEOUT);
        for raw in ["\x1b]", "\x07", "\u{9b}", "\nforged"] {
            assert!(
                !terminal.unread.contains(raw),
                "{args:?}: {:?}",
                terminal.unread
            );
        }
        assert!(run(args).contains("\u{9b}2J"), "{args:?}");
    }
}

/// A command under a lock has the terminal, and the keys of the shell work as for any other
/// command.
#[test]
fn a_command_under_a_lock_is_stopped_continued_and_interrupted() {
    if skip_unless_linux("/proc") {
        return;
    }
    let cluster = Cluster::start(1);
    let mut shell = Command::new("sh");
    shell
        .arg("-i")
        .env("PS1", "$ ")
        .env("OTTERKEEPER_SERVER", &cluster.member(0).http)
        .env("otterkeeper", binary());
    let mut terminal = Terminal::run(shell);
    // The terminal shows what is typed too, so the expected words are typed in two parts.
    terminal.press("\"$otterkeeper\" lock a -- sh -c 'echo be''gun $$.; read x; echo re''ad $x'\r");
    terminal.shows("begun ");
    let work = terminal.shows(".");
    terminal.press(CONTROL_Z);
    terminal.shows("Stopped");
    // The shell resumes as soon as its own child has stopped, but the worker may still read a key
    // until it has stopped too.
    let state = || fs::read_to_string(format!("/proc/{work}/stat")).unwrap_or_default();
    wait_until("the work is stopped", state, |state| state.contains(") T "));
    terminal.press("fg\r");
    terminal.press("otter\r");
    terminal.shows("read otter");

    // The command decides what Ctrl-C means.
    let script = "trap \"echo ca\"\"ught; exit 7\" INT; echo be''gun; while :; do :; done";
    let line = format!("\"$otterkeeper\" lock a -- sh -c '{script}'");
    terminal.press(&format!("{line}; echo co''de $?\r"));
    terminal.shows("begun");
    terminal.press(CONTROL_C);
    terminal.shows("caught");
    terminal.shows("code 7");
    terminal.press("exit\r");
    terminal.ends();
}

#[test]
fn an_entry_goes_back_after_ctrl_c_whatever_its_command_does() {
    if skip_unless_linux("a signal's sender") {
        return;
    }
    let cluster = Cluster::start(1);
    let server: &str = &cluster.member(0).http;
    let run = |args: &[&str]| otterkeeper(&[args, &["--server", server]].concat()).stdout;
    run(&["queue", "put", "jobs", "send the mail"]);
    for (before, code) in [
        ("trap 'exit 0' INT", Some(1)),
        ("trap 'exit 7' INT", Some(7)),
        // A shell's background process ignores Ctrl-C, and must not keep the claim.
        ("sleep 600 & trap 'exit 0' INT", Some(1)),
        ("trap - INT", None),
    ] {
        let mut take = Command::new(binary());
        take.args(["queue", "take", "--set-aside", "--server", server, "jobs"]);
        let script = format!("{before}; echo begun; while :; do :; done");
        take.args(["--", "sh", "-c", &script]);
        let mut terminal = Terminal::run(take);
        terminal.shows("begun");
        terminal.press(CONTROL_C);
        terminal.shows("interrupted before it finished; the entry stays in the queue");
        let status = terminal.shell.ends();
        let signal = code.is_none().then_some(Signal::INT.as_raw());
        assert_eq!((status.code(), status.signal()), (code, signal), "{before}");
        assert_eq!(run(&["queue", "peek", "jobs"]), b"send the mail\n");
    }
}

/// A server's log on a terminal has no colours if `NO_COLOR` is set.
#[test]
fn colours_only_where_they_are_wanted() {
    let mut cluster = Cluster::prepare(1, &[]);
    for (no_color, coloured) in [("", true), ("1", false)] {
        let (mut keys, screen) = pair();
        cluster.run_with(0, |command| {
            command.env("NO_COLOR", no_color).stderr(screen)
        });
        let (mut log, mut piece) = (String::new(), [0; 4096]);
        while !log.contains("started") {
            let count = keys.read(&mut piece).expect("it says so");
            log.push_str(&String::from_utf8_lossy(&piece[..count]));
        }
        cluster.kill(0);
        assert_eq!(
            log.contains('\x1b'),
            coloured,
            "NO_COLOR={no_color}: {log:?}"
        );
    }
}

#[test]
fn a_completed_name_stays_one_word() {
    if skip_unless_linux("a recent bash") {
        return;
    }
    let (cluster, folder) = (Cluster::start(1), temp_folder());
    let server: &str = &cluster.member(0).http;
    std::os::unix::fs::symlink(binary(), folder.path().join("otterkeeper")).unwrap();
    let mut bash = Command::new("bash");
    bash.args(["--norc", "--noprofile"])
        .current_dir(&folder)
        .envs([
            ("OTTERKEEPER_SERVER", server),
            ("HISTFILE", "/dev/null"),
            ("PS1", "ready>"),
        ]);
    let mut bash = Terminal::run(bash);
    bash.press("PATH=.:$PATH; source <(otterkeeper completions bash)\r");
    let mut own = Terminal::open(server, folder.path());
    own.shows(READY);
    let names = [
        "a;touch ran",
        "$(touch ran)",
        "<default>",
        "it's a:b=c&d",
        "* \"!x",
    ];
    for (number, name) in names.into_iter().enumerate() {
        let data = format!("data-{number}");
        let path = format!("/{number}/{name}-end");
        assert!(
            otterkeeper(&["create", "-p", &path, &data, "--server", server])
                .status
                .success()
        );
        for (terminal, program) in [(&mut bash, "otterkeeper "), (&mut own, "")] {
            terminal.press(&format!("{program}get /{number}/"));
            // Completion gives up when the server is slow.
            let complete = || {
                terminal.press(TAB);
                terminal.appears("-end", Duration::from_secs(5))
            };
            wait_until("the name is completed", complete, Option::is_some);
            terminal.press(ENTER);
            terminal.shows(&data);
            terminal.shows(READY);
        }
    }
    assert!(!folder.path().join("ran").exists());
}
