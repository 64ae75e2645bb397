//! The commands that `lock`, `elect`, `queue take` and `service register` run: they have ended,
//! with everything that they started, before anything is released.

use core::time::Duration;
use std::fs;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::Instant;

use otterkeeper_tests::process::{
    Cluster, Process, Signal, binary, metric, otterkeeper, signal, skip_unless_linux, wait_until,
};
use rustix::process::{Pid, kill_process_group};

/// A program that keeps appending to its file while it runs.
const WORK: &str = "while :; do echo >>$WORK_FILE; sleep 0.05; done";
/// The arguments that take a queue entry and run a script, which the caller appends.
const SET_ASIDE: &[&str] = &["queue", "take", "--set-aside", "jobs", "--", "sh", "-c"];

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

    /// Starts `otterkeeper` with these arguments.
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

    /// Waits until the work has taken several more steps.
    #[track_caller]
    fn goes_on(&self) {
        let before = self.worked();
        wait_until(
            "the work goes on",
            || self.worked(),
            |bytes| *bytes > before + 5,
        );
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
    // The work is a grandchild, once in a process group of its own, which `timeout` makes. It is
    // killed if it ignores the signal.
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

    // Work that continues in the background after the command exits counts too.
    let began = Instant::now();
    let code = bench.run(&["lock", "a", "--", "sh", "-c", "sleep 1 & exit 3"]);
    assert_eq!(code, Some(3));
    assert!(Duration::from_secs(1) <= began.elapsed());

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
    // After Ctrl-C, a script must not continue as if the locked step had run.
    let mut waits = bench.start(&["lock", "c", "--", "true"]);
    wait_until(
        "it is in the queue",
        || bench.list("/locks/c"),
        |queue| queue.len() == 2,
    );
    assert_eq!(
        waits.end_with(Signal::INT).signal(),
        Some(Signal::INT.as_raw())
    );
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

    // A script must not continue with an entry that it did not get. A shell ends its loop only if
    // Ctrl-C has killed the command.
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

#[test]
fn an_entry_goes_back_when_the_whole_group_is_told_to_stop() {
    if skip_unless_linux("/proc") {
        return;
    }
    let bench = Bench::new();
    assert_eq!(bench.run(&["queue", "put", "jobs", "one"]), Some(0));
    for (stop, code) in [(Signal::TERM, 0), (Signal::INT, 0), (Signal::HUP, 3)] {
        let script = format!("trap 'exit {code}' TERM INT HUP; echo $$ >$WORK_FILE; {WORK}");
        let mut take = Command::new(binary());
        let mut child = bench.spawn(take.args(SET_ASIDE).arg(script).process_group(0));
        bench.begins();
        let work = fs::read_to_string(&bench.file).expect("the work has made it");
        let state = |id: &str| fs::read_to_string(format!("/proc/{id}/stat")).unwrap_or_default();

        // The pause makes sure that the command has exited before `otterkeeper` sees the signal.
        signal(child.id(), Signal::STOP);
        let own = child.id().to_string();
        wait_until("it pauses", || state(&own), |state| state.contains(") T "));
        kill_process_group(Pid::from_child(&child), stop).expect("the group exists");
        wait_until("the work exits", || state(work.trim()), String::is_empty);
        assert_eq!(child.end_with(Signal::CONT).code(), Some(code.max(1)));
        assert!(bench.has_ended());
        assert_eq!(bench.list("/queues/jobs/entries").len(), 1, "{stop:?}");
        assert!(bench.list("/queues/jobs/taken").is_empty(), "{stop:?}");
    }
}

#[test]
fn a_crash_is_the_entrys_failure() {
    let bench = Bench::new();
    for crash in [Signal::SEGV, Signal::ABORT, Signal::KILL, Signal::TERM] {
        assert_eq!(bench.run(&["queue", "put", "jobs", "one"]), Some(0));
        let script = format!("ulimit -c 0; kill -{} $$", crash.as_raw());
        let take = [SET_ASIDE, &[&script]].concat();
        assert_eq!(bench.run(&take), Some(128 + crash.as_raw()));
        assert!(bench.list("/queues/jobs/entries").is_empty(), "{crash:?}");
    }
    assert_eq!(bench.list("/queues/jobs/failed/entries").len(), 4);
}

#[test]
fn a_lost_claim_stops_the_command_unless_it_only_warns() {
    let bench = Bench::new();
    assert_eq!(bench.run(&["queue", "put", "jobs", "one"]), Some(0));
    let lose_claim = || {
        bench.begins();
        let entry = &bench.list("/queues/jobs/entries")[0];
        let claim = format!("/queues/jobs/taken/{entry}");
        assert_eq!(bench.run(&["delete", &claim]), Some(0));
    };
    for code in [0, 3] {
        let script = format!("trap 'exit {code}' TERM; {WORK}");
        let take = [SET_ASIDE, &[&script]].concat();
        let mut child = bench.start(&take);
        lose_claim();
        assert_eq!(child.ends().code(), Some(125));
        assert!(bench.has_ended(), "the work goes on");
        assert_eq!(bench.list("/queues/jobs/entries").len(), 1);
    }

    let mut take = Command::new(binary());
    take.args([
        "queue",
        "take",
        "--warn",
        "--server",
        bench.server(),
        "jobs",
    ]);
    take.args(["--", "sh", "-c", WORK]);
    let child = Process::logged("take", take.env("WORK_FILE", &bench.file));
    lose_claim();
    wait_until(
        "it warns",
        || child.log(),
        |log| log.contains("lost the claim"),
    );
    bench.goes_on();
    assert_eq!(end(child, Signal::TERM), Some(128 + Signal::TERM.as_raw()));
}

#[test]
fn a_daemon_survives_a_normal_exit() {
    if skip_unless_linux("setsid") {
        return;
    }
    let bench = Bench::new();
    let daemon = "setsid sh -c 'while [ $((n += 1)) -lt 1200 ] && echo >>$WORK_FILE; \
                  do sleep 0.05; done' &";
    assert_eq!(bench.run(&["lock", "a", "--", "sh", "-c", daemon]), Some(0));
    // It ends when the folder is removed, or after a minute.
    bench.goes_on();
}

#[test]
fn a_command_has_the_time_to_stop_that_its_option_gives() {
    let bench = Bench::new();
    // That is longer than the default.
    let script = format!("trap 'sleep 6; exit 7' TERM; {WORK}");
    let child = bench.start(&["lock", "a", "--kill-after=1m", "--", "sh", "-c", &script]);
    bench.begins();
    assert_eq!(end(child, Signal::TERM), Some(7));
    assert!(bench.has_ended());

    let child = bench.start(&["lock", "a", "--kill-after=0", "--", "sh", "-c", &script]);
    bench.begins();
    assert_eq!(end(child, Signal::TERM), Some(128 + Signal::KILL.as_raw()));
}

#[test]
fn an_expired_session_spares_a_service_and_a_command_that_only_warns() {
    let bench = Bench::new();
    for (words, parent, znodes, code) in [
        (
            &["service", "register", "a", "h:1"][..],
            "/services/a",
            1,
            143,
        ),
        (&["lock", "a", "--warn"], "/locks/a", 0, 125),
    ] {
        let rest = ["--session-timeout=4s", "--", "sh", "-c", WORK];
        let child = bench.start(&[words, &rest].concat());
        bench.begins();
        signal(child.id(), Signal::STOP);
        wait_until("the session expires", || bench.list(parent), Vec::is_empty);
        signal(child.id(), Signal::CONT);
        let sessions = || metric(bench.server(), "sessions");
        wait_until("it has a new session", sessions, |count| *count == Some(1));
        wait_until(
            "a service is back",
            || bench.list(parent),
            |names| names.len() == znodes,
        );
        bench.goes_on();
        assert_eq!(end(child, Signal::TERM), Some(code), "{words:?}");
        assert!(bench.has_ended());
    }
}

#[test]
fn a_candidate_that_rejoins_restarts_its_command_once_the_old_one_has_ended() {
    let bench = Bench::new();
    // Each run notes its token, unless the one before it is still alive.
    let script = "kill -0 $(cat $WORK_FILE.pid) && exit 3; echo $$ >$WORK_FILE.pid
                  trap '' TERM; echo $OTTERKEEPER_TOKEN >>$WORK_FILE; exec sleep 600";
    let options = ["--rejoin", "--session-timeout=4s", "--kill-after=1s"];
    let child = bench.start(&[&["elect", "a"], &options[..], &["--", "sh", "-c", script]].concat());
    let tokens = || -> Vec<u64> {
        let lines = fs::read_to_string(&bench.file).unwrap_or_default();
        lines.lines().map(|token| token.parse().unwrap()).collect()
    };
    let runs = |count| wait_until("the command starts", tokens, |all| all.len() >= count);
    runs(1);
    let znode = format!("/elections/a/{}", bench.list("/elections/a")[0]);
    assert_eq!(bench.run(&["delete", &znode]), Some(0));
    runs(2);
    signal(child.id(), Signal::STOP);
    wait_until(
        "the session expires",
        || bench.list("/elections/a"),
        Vec::is_empty,
    );
    signal(child.id(), Signal::CONT);
    assert!(runs(3).is_sorted_by(|earlier, later| earlier < later));
    assert_eq!(end(child, Signal::TERM), Some(128 + Signal::KILL.as_raw()));
    assert!(bench.list("/elections/a").is_empty());
}

#[test]
fn a_wait_of_zero_takes_what_is_free() {
    let bench = Bench::new();
    let attempt = |words: &[&str]| bench.run(&[words, &["--wait", "0", "--", "true"]].concat());
    let (lock, elect) = (&["lock", "/a"][..], &["elect", "/a"][..]);
    let (read, take) = (&["lock", "--read", "/a"][..], &["queue", "take", "/a"][..]);
    assert_eq!([lock, elect, read].map(attempt), [Some(0); 3]);
    let reader = bench.start(&[read, &["--", "sh", "-c", WORK]].concat());
    bench.begins();
    assert_eq!([lock, elect, read].map(attempt), [125, 125, 0].map(Some));
    assert_eq!(bench.list("/a").len(), 1);
    end(reader, Signal::TERM);
    assert!(bench.has_ended());

    assert_eq!(attempt(take), Some(1));
    for value in ["one", "two"] {
        assert_eq!(bench.run(&["queue", "put", "/a", value]), Some(0));
    }
    let consumer = bench.start(&[take, &["--wait", "0", "--", "sh", "-c", WORK]].concat());
    bench.begins();
    assert_eq!(attempt(take), Some(0));
    // The remaining entry is claimed.
    let refused = otterkeeper(&[take, &["--wait=0", "--server", bench.server()]].concat());
    assert_eq!(refused.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&refused.stderr).contains("/a has no entries"));
    end(consumer, Signal::TERM);
}

#[test]
fn a_wait_ends_although_no_server_answers() {
    let bench = Bench::new();
    let _holder = bench.start(&["lock", "a", "--", "sh", "-c", WORK]);
    bench.begins();
    let mut lock = bench.start(&["lock", "a", "--wait", "3", "--", "true"]);
    let mut take = bench.start(&["queue", "take", "jobs", "--wait", "3"]);
    let is_waiting = || bench.list("/locks/a").len() == 2 || lock.try_wait().unwrap().is_some();
    wait_until("the lock is awaited", is_waiting, |is_waiting| *is_waiting);
    wait_until(
        "the queue exists",
        || bench.list("/queues"),
        |names| !names.is_empty(),
    );
    signal(bench.cluster.process(0), Signal::STOP);
    assert_eq!(lock.ends().code(), Some(125));
    assert_eq!(take.ends().code(), Some(1));
}

#[cfg(target_os = "linux")]
#[test]
fn a_server_uses_no_huge_pages_but_a_job_may() {
    let setting = |process: u32| {
        let status = fs::read_to_string(format!("/proc/{process}/status")).unwrap();
        status
            .lines()
            .find(|line| line.starts_with("THP_enabled"))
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

#[test]
fn processes_that_the_command_has_not_started_are_neither_awaited_nor_signalled() {
    if skip_unless_linux("subreapers") {
        return;
    }
    let bench = Bench::new();
    assert_eq!(bench.run(&["queue", "put", "jobs", "one"]), Some(0));
    // The helper's orphan ends when the folder is removed, or else after about two minutes.
    let helper =
        "(sleep 0.2; for _ in $(seq 2400); do echo >>$WORK_FILE || exit; sleep 0.05; done &) &";
    for (words, command, code) in [
        ("lock a", "true", 0),
        ("queue take jobs", "true", 0),
        ("service register a h:1", "true", 0),
        ("elect a", "sh -c 'sleep 1; kill -KILL $$'", 137),
    ] {
        let helper = if code == 0 { "" } else { helper };
        let script = format!("{helper} exec \"$0\" {words} -- {command} > >(cat) 2> >(cat)");
        let mut child = bench.spawn(Command::new("bash").args(["-c", &script]).arg(binary()));
        assert_eq!(child.ends().code(), Some(code), "{words}");
    }
    bench.goes_on();
}

#[test]
fn a_job_in_the_background_of_a_script_ignores_ctrl_c() {
    let bench = Bench::new();
    let lock = format!("trap '' INT QUIT; exec \"$0\" lock a -- sh -c '{WORK}'");
    let child = bench.spawn(Command::new("sh").args(["-c", &lock]).arg(binary()));
    bench.begins();
    for ignored in [Signal::INT, Signal::QUIT] {
        signal(child.id(), ignored);
        bench.goes_on();
    }
    assert_eq!(end(child, Signal::TERM), Some(128 + Signal::TERM.as_raw()));
}

#[test]
fn a_guardian_gets_a_long_command_without_showing_it() {
    if skip_unless_linux("/proc") {
        return;
    }
    let bench = Bench::new();
    let script = "test ${#0} = 100000 && cat /proc/$PPID/cmdline >$WORK_FILE";
    let long = "x".repeat(100_000);
    assert_eq!(
        bench.run(&["lock", "a", "--", "sh", "-c", script, &long]),
        Some(0)
    );
    let shown = fs::read_to_string(&bench.file).unwrap();
    assert_eq!(shown, "job-guardian\0--job-guardian\0");
}

#[test]
fn the_command_of_a_watch_ends_with_it_and_may_clean_up() {
    if skip_unless_linux("subreapers") {
        return;
    }
    let bench = Bench::new();
    let cleaned = bench.file.with_extension("clean");
    let script = format!("trap 'sleep 0.2; touch $WORK_FILE.clean; exit' TERM; ({WORK}) & wait");
    for (words, stop) in [
        (&["settings", "watch", "a"][..], Signal::TERM),
        (&["watch", "/b"], Signal::USR1),
        (&["settings", "watch", "a"], Signal::KILL),
    ] {
        let child = bench.start_watching(&[words, &["--", "sh", "-c", &script]].concat());
        if words[0] == "watch" {
            assert_eq!(bench.run(&["create", "/b"]), Some(0));
        }
        bench.begins();
        if end(child, stop) != Some(0) {
            assert_eq!(stop, Signal::KILL);
            wait_until("its guardian ends it", || cleaned.exists(), |is| *is);
        }
        fs::remove_file(&cleaned).expect("the trap has run");
        assert!(bench.has_ended(), "{words:?}");
    }

    let server = "for _ in $(seq 2400); do echo >>$WORK_FILE || exit; sleep 0.05; done &";
    let once = ["settings", "watch", "-n1", "a", "--", "sh", "-c", server];
    assert_eq!(bench.run(&once), Some(0));
    bench.goes_on();
}
