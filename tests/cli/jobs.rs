//! The commands that `lock`, `elect`, `queue take` and `service register` run: they have ended, with everything that
//! they started, before anything is released.

use core::time::Duration;
use std::fs;
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::Instant;

use otterkeeper_tests::process::{
    Cluster, Process, Signal, binary, metric, otterkeeper, signal, skip_unless_linux, wait_until,
};

/// A program that lets its file grow for as long as it runs.
const WORK: &str = "while :; do echo >>$WORK_FILE; sleep 0.05; done";

struct Bench {
    cluster: Cluster,
    /// The file to which `WORK` writes.
    file: PathBuf,
}

impl Bench {
    fn new() -> Self {
        let cluster = Cluster::start(1);
        let file = cluster.folder().join("work");
        Self { cluster, file }
    }

    fn server(&self) -> &str {
        &self.cluster.member(0).http
    }

    /// Starts `otterkeeper` by these words.
    fn start(&self, words: &[&str]) -> Process {
        let mut command = Command::new(binary());
        command.args(words);
        self.spawn(&mut command)
    }

    fn spawn(&self, command: &mut Command) -> Process {
        let command = command
            .env("OTTERKEEPER_SERVER", self.server())
            .env("WORK_FILE", &self.file)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        Process::spawn(command)
    }

    fn run(&self, words: &[&str]) -> Option<i32> {
        self.start(words).ends().code()
    }

    fn worked(&self) -> u64 {
        fs::metadata(&self.file).map_or(0, |file| file.len())
    }

    /// Waits until the work has begun.
    #[track_caller]
    fn begins(&self) {
        wait_until("the work writes", || self.worked(), |bytes| 0 < *bytes);
    }

    /// Starts a command, and waits until it watches a znode.
    #[track_caller]
    fn start_watching(&self, words: &[&str]) -> Process {
        let watches = || metric(self.server(), "watches");
        wait_until("earlier watches are gone", watches, |count| {
            *count == Some(0)
        });
        let child = self.start(words);
        wait_until("the command watches", watches, |count| *count > Some(0));
        child
    }

    /// Whether the work has ended. The next one begins with an empty file.
    fn has_ended(&self) -> bool {
        let before = self.worked();
        // Time for several more writes, which must not come.
        sleep(Duration::from_millis(300));
        let has_ended = self.worked() == before;
        fs::remove_file(&self.file).expect("the work has made it");
        has_ended
    }

    /// Names of the znodes below a path.
    fn list(&self, path: &str) -> Vec<String> {
        let output = otterkeeper(&["ls", path, "--server", self.server()]);
        let names = String::from_utf8(output.stdout).expect("text");
        names.lines().map(str::to_owned).collect()
    }
}

/// Sends a signal and returns the exit code.
#[track_caller]
fn end(mut child: Process, signal: Signal) -> Option<i32> {
    child.end_with(signal).code()
}

#[test]
fn nothing_is_released_before_the_whole_command_has_ended() {
    if skip_unless_linux("subreapers") {
        return;
    }
    let bench = Bench::new();
    // The work is a grandchild, once in a process group of its own, which `timeout` makes. It is killed if it ignores the
    // signal.
    let in_a_group = format!("timeout 60 sh -c '{WORK}'; echo over");
    let stubborn = format!("sh -c 'trap \"\" TERM; {WORK}'; echo over");
    let plain = format!("sh -c '{WORK}'; echo over");
    for (words, signal, script) in [
        (&["lock", "a"][..], Signal::TERM, &stubborn),
        (&["lock", "a"], Signal::HUP, &in_a_group),
        (&["elect", "a"], Signal::QUIT, &plain),
        (&["service", "register", "a", "h:1"], Signal::INT, &plain),
    ] {
        let child = bench.start(&[words, &["--", "sh", "-c", script]].concat());
        bench.begins();
        let code = end(child, signal);
        assert!(bench.has_ended(), "{words:?}: the work goes on");
        assert_eq!(code, Some(128 + Signal::TERM.as_raw()), "{words:?}");
    }
    assert!(bench.list("/services/a").is_empty());

    // Work that goes on behind the command's back counts too.
    let began = Instant::now();
    let code = bench.run(&["lock", "a", "--", "sh", "-c", "sleep 1 & exit 3"]);
    assert_eq!(code, Some(3));
    assert!(Duration::from_secs(1) <= began.elapsed());

    // The system ends the command of a process that is killed.
    let child = bench.start(&["lock", "b", "--", "sh", "-c", WORK]);
    bench.begins();
    end(child, Signal::KILL);
    assert!(bench.has_ended(), "the command goes on after SIGKILL");

    // `nohup` keeps the command and its lock when the terminal closes.
    let mut nohup = Command::new("sh");
    let lock = format!("trap '' HUP; exec \"$0\" lock c -- sh -c '{WORK}'");
    nohup.args(["-c", &lock]).arg(binary());
    let child = bench.spawn(&mut nohup);
    bench.begins();
    signal(child.id(), Signal::HUP);
    // Time for the signal to end the work, which it must not.
    sleep(Duration::from_millis(300));
    fs::remove_file(&bench.file).expect("the work has made it");
    bench.begins();

    // A client that waits leaves the queue at once.
    let waits = bench.start(&["lock", "c", "--", "true"]);
    wait_until(
        "it is in the queue",
        || bench.list("/locks/c"),
        |queue| queue.len() == 2,
    );
    assert_eq!(end(waits, Signal::HUP), Some(125));
    assert_eq!(bench.list("/locks/c").len(), 1);
    assert_eq!(end(child, Signal::TERM), Some(128 + Signal::TERM.as_raw()));
}

#[test]
fn an_entry_goes_back_when_its_work_is_ended() {
    let bench = Bench::new();
    assert_eq!(bench.run(&["queue", "put", "jobs", "one"]), Some(0));
    // Many programs exit with 0 when they are asked to end.
    let script = format!("trap 'exit 0' TERM; {WORK}");
    let child = bench.start(&["queue", "take", "jobs", "--", "sh", "-c", &script]);
    bench.begins();
    // The work is not done, whatever its exit code says.
    assert_eq!(end(child, Signal::TERM), Some(1));
    assert!(bench.has_ended(), "the work goes on");
    let failing = ["queue", "take", "jobs", "--", "sh", "-c", "exit 3"];
    assert_eq!(bench.run(&failing), Some(3));
    let left = otterkeeper(&["queue", "take", "--server", bench.server(), "jobs"]);
    assert_eq!(left.stdout, b"one\n");

    // A script must not go on with an entry that it did not get. A shell ends its loop only if Ctrl-C has killed the
    // command.
    for (words, signal) in [
        (&["queue", "take", "jobs"][..], Signal::TERM),
        (&["watch", "/"], Signal::INT),
    ] {
        let status = bench.start_watching(words).end_with(signal);
        assert_eq!(status.signal(), Some(signal.as_raw()), "{words:?}");
    }

    // Exit codes as in shells: a command that does not exist, and one that cannot be run.
    let file = bench.file.to_str().expect("its name is text");
    fs::write(&bench.file, "no program").expect("a file");
    for (program, code) in [("/no/such/command", 127), (file, 126)] {
        for words in [&["lock", "a"][..], &["service", "register", "a", "h:1"]] {
            let ended = bench.run(&[words, &["--", program]].concat());
            assert_eq!(ended, Some(code), "{words:?} {program}");
        }
    }
}

#[cfg(target_os = "linux")]
#[test]
fn a_server_uses_no_huge_pages_but_a_job_may() {
    let setting = |process: u32| {
        let status = fs::read_to_string(format!("/proc/{process}/status")).unwrap();
        status
            .lines()
            .find(|it| it.starts_with("THP_enabled"))
            .unwrap()
            .to_owned()
    };
    let cluster = Cluster::start(1);
    assert_eq!(setting(cluster.process(0)), "THP_enabled:\t0");
    let job = Command::new(binary())
        .args(["lock", "/l", "--server", &cluster.servers()])
        .args([
            "--",
            "grep",
            &setting(std::process::id()),
            "/proc/self/status",
        ])
        .status();
    assert!(job.unwrap().success());
}
