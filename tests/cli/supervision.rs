//! None of a command's processes runs once another client can hold what it held: each kind of
//! command against each event, with `flock` as the reference. `--nocapture` prints the table.
//!
//! In each row, a second client waits for the lock or the entry. Its command reads the state of the
//! first one's worker, which ignores SIGTERM and SIGHUP.

mod scene;

use std::sync::Mutex;
use std::thread;

use otterkeeper_tests::process::{Cluster, skip_unless_linux};

use self::scene::{Scene, State};

/// Most rows only wait for a session to expire.
const CONCURRENT_ROWS: usize = 24;
/// The signals that end a process by default, except SIGKILL, and SIGPIPE, which Rust ignores.
const FATAL_SIGNALS: [&str; 23] = [
    "HUP", "INT", "QUIT", "ILL", "TRAP", "ABRT", "BUS", "FPE", "USR1", "SEGV", "USR2", "ALRM",
    "TERM", "STKFLT", "XCPU", "XFSZ", "VTALRM", "PROF", "IO", "PWR", "SYS", "RTMIN", "RTMAX",
];

#[derive(Clone, Copy, PartialEq, Debug)]
enum Wrapper {
    Lock,
    Elect,
    Take,
    Flock,
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Job {
    Plain,
    UnderTimeout,
    /// A script waits for its background process, which also ignores Ctrl-Z.
    Background,
    /// A script has exited, and left its background process.
    Orphan,
    Setsid,
    ReadsTerminal,
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Event {
    CtrlC,
    CtrlBackslash,
    /// Ctrl-Z or SIGTSTP, and `fg` or SIGCONT in time.
    BriefSuspension,
    /// The same, after the session has expired.
    LongSuspension,
    ClosedTerminal,
    Signal(&'static str),
    LostSession(Stderr),
    DeletedZnode,
    /// SIGKILL for the wrapper's whole process group.
    KilledGroup,
    KilledGuardian,
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Stderr {
    Open,
    ClosedPipe,
    FullPipe,
    FullDisk,
}

#[derive(Clone, Copy, Debug)]
struct Row {
    event: Event,
    job: Job,
    wrapper: Wrapper,
    has_terminal: bool,
}

/// The slowest rows come first.
fn rows() -> Vec<Row> {
    const BOTH: &[bool] = &[true, false];
    let (terminal, no_terminal) = (&BOTH[..1], &BOTH[1..]);
    let mut events = vec![
        (Event::LongSuspension, BOTH),
        (Event::Signal("KILL"), BOTH),
        (Event::Signal("STOP"), no_terminal),
        (Event::KilledGroup, no_terminal),
        (Event::LostSession(Stderr::Open), BOTH),
        (Event::LostSession(Stderr::ClosedPipe), no_terminal),
        (Event::LostSession(Stderr::FullPipe), no_terminal),
        (Event::LostSession(Stderr::FullDisk), no_terminal),
        (Event::BriefSuspension, BOTH),
        (Event::CtrlC, terminal),
        (Event::CtrlBackslash, terminal),
        (Event::ClosedTerminal, terminal),
        (Event::DeletedZnode, no_terminal),
        (Event::KilledGuardian, no_terminal),
    ];
    events.extend(FATAL_SIGNALS.map(|name| (Event::Signal(name), no_terminal)));
    events.extend(["TERM", "USR1"].map(|name| (Event::Signal(name), terminal)));
    let jobs = [
        Job::Plain,
        Job::UnderTimeout,
        Job::Background,
        Job::Orphan,
        Job::Setsid,
        Job::ReadsTerminal,
    ];
    let mut rows = Vec::new();
    for (turn, (event, modes)) in events.into_iter().enumerate() {
        for &has_terminal in modes {
            // The three commands share their supervision code, so each row uses only one of them,
            // in rotation.
            let wrappers = [Wrapper::Lock, Wrapper::Elect, Wrapper::Take].into_iter();
            for (job, wrapper) in jobs.into_iter().zip(wrappers.cycle().skip(turn)) {
                if job == Job::ReadsTerminal && !has_terminal {
                    continue;
                }
                let row = |wrapper| Row {
                    event,
                    job,
                    wrapper,
                    has_terminal,
                };
                rows.push(row(wrapper));
                rows.extend(has_reference(row(wrapper)).then(|| row(Wrapper::Flock)));
            }
        }
    }
    rows
}

/// `flock` has no session, and does not wait for what its command leaves behind.
fn has_reference(row: Row) -> bool {
    let is_comparable = match row.event {
        Event::BriefSuspension | Event::LostSession(_) | Event::DeletedZnode => false,
        Event::Signal(name) => {
            !row.has_terminal && matches!(name, "TERM" | "USR1" | "KILL" | "STOP")
        }
        Event::KilledGroup => true,
        _ => row.has_terminal,
    };
    is_comparable && row.job != Job::Orphan
}

/// Returns the worker's state when the second client got the lock, or failed to.
fn play(row: Row, scene: &mut Scene) -> String {
    if row.wrapper == Wrapper::Flock {
        scene.cause_event();
        let worker = scene.wait_for_flock_and_its_worker();
        let seen = scene.try_flock();
        assert_ne!(seen, Some(State::Running), "two holders");
        let lock = seen.map_or("kept", |_| "passed on");
        return format!("worker {worker:?}, lock {lock}");
    }
    let mut successor = scene.start_successor();
    scene.cause_event();
    if row.event == Event::BriefSuspension {
        assert_eq!(scene.worker_when_suspended(), State::Stopped);
        scene.resume();
        scene.wait_for_work();
        assert_eq!(successor.try_wait().unwrap(), None, "the lock is kept");
        scene.signal_wrapper("TERM");
    }
    assert!(successor.ends().success());
    let seen = scene.state_seen_by(&successor);
    match row.event {
        Event::LongSuspension | Event::Signal("STOP") => {
            assert_eq!(seen, State::Gone);
            scene.resume();
        }
        // The second client hears of this as early as the first.
        Event::DeletedZnode => {}
        _ => assert_eq!(seen, State::Gone),
    }
    scene.wait_for_wrapper();
    assert_eq!(scene.worker(), State::Gone);
    if let Event::LongSuspension
    | Event::Signal("STOP")
    | Event::LostSession(_)
    | Event::DeletedZnode
    | Event::KilledGuardian = row.event
    {
        assert_eq!(scene.code_in_next_step(), Some(125));
    }
    format!("worker {seen:?}, lock passed on")
}

fn check(row: Row, cluster: &Cluster) -> String {
    let mut scene = Scene::start(row, cluster);
    let mut result = play(row, &mut scene);
    if row.event == Event::CtrlC {
        assert_eq!(scene.code_in_next_step(), None, "the script has gone on");
        let is_reachable = match row.job {
            // A shell makes its background processes ignore Ctrl-C.
            Job::Orphan => false,
            Job::UnderTimeout | Job::Setsid => row.wrapper != Wrapper::Flock,
            _ => true,
        };
        scene.assert_interrupted(is_reachable);
        result += &format!(", script ended, got SIGINT: {is_reachable}");
    }
    result
}

#[test]
fn no_process_outlives_its_lock() {
    if skip_unless_linux("subreapers and flock") {
        return;
    }
    let cluster = Cluster::start_with(1, &["--session-max-ms=600000"]);
    let (rows, failed) = (Mutex::new(rows().into_iter()), Mutex::new(Vec::new()));
    let next_row = || rows.lock().unwrap().next();
    thread::scope(|scope| {
        for _ in 0..CONCURRENT_ROWS {
            scope.spawn(|| {
                while let Some(row) = next_row() {
                    let (name, cluster) = (format!("{row:?}"), &cluster);
                    let builder = thread::Builder::new().name(name.clone());
                    let checking = builder.spawn_scoped(scope, move || check(row, cluster));
                    match checking.unwrap().join() {
                        Ok(result) => println!("{name}: {result}"),
                        Err(_) => failed.lock().unwrap().push(name),
                    }
                }
            });
        }
    });
    assert_eq!(failed.into_inner().unwrap(), [""; 0]);
}
