//! Real members under load, while everything goes wrong that can: they are killed, paused, cut off
//! and replaced, often at once. All that clients were told must be true all the same.
//! `cargo xtask nemesis` runs it for longer, and leaves a picture.

mod clients;
mod faults;
mod history;
mod judge;
pub(crate) mod links;
mod locks;
mod machines;
mod order;
mod power;
mod strike;
mod watches;

use core::panic::AssertUnwindSafe;
use core::sync::atomic::{AtomicBool, Ordering};
use core::time::Duration;
use std::collections::BTreeMap;
use std::panic::{catch_unwind, resume_unwind};
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::thread::{scope, sleep, spawn};
use std::time::Instant;
use std::{env, fs};

use futures_util::future::join_all;
use otterkeeper_core::base::rng::Rng;
use otterkeeper_tests::credentials::LOGIN;
use otterkeeper_tests::process::{Cluster, binary, skip};
use tokio::runtime::{Builder, Runtime};
use zookeeper_client::{Acls, Client, CreateMode};

use self::clients::{Notes, PARENTS, Work, Worker};
use self::faults::{Deck, Fault};
use self::history::{Colour, History};
use self::locks::Contenders;
use self::machines::{Machines, Part};
use self::strike::Strike;
use crate::zookeeper::foreign::secured;

/// Seconds after which the clients stop and are judged. They begin anew on the same members.
const ROUND: u64 = 60;
/// A snapshot every second or so, and a log so short that a member which was away needs one.
const FREQUENT_SNAPSHOTS: &str = "compact-entries = 400\nkeep-entries = 50\ncompact-bytes = 20000";
/// What the clients do.
const WORK: [Work; 20] = [
    Work::Registers,
    Work::Registers,
    Work::Registers,
    Work::Queue,
    Work::Queue,
    Work::Queue,
    Work::Lock,
    Work::Lock,
    Work::Watch,
    Work::OurWrites,
    Work::OurWatch,
    Work::OurJobs,
    Work::OurRegisters,
    Work::OurAcls,
    Work::OurHeirs,
    Work::HttpRegisters,
    Work::HttpRegisters,
    Work::HttpWrites,
    Work::HttpWrites,
    Work::HttpWrites,
];

/// What happened in all rounds.
#[derive(Default, Debug)]
struct Sums {
    rounds: u64,
    replies: u64,
    /// Requests without a reply.
    unknown: u64,
    events: usize,
    jobs: usize,
    /// Writes with an `mzxid` as their condition, inherited ACLs, and writes that got 503.
    guarded: usize,
    inherited: usize,
    given_up: usize,
    sessions: u64,
    /// How often kazoo's lock changed hands, and how often the machine starved those clients.
    handovers: u64,
    freezes: u64,
    /// Unsynced writes that power cuts took.
    lost_writes: u64,
    faults: BTreeMap<Fault, u64>,
}

#[test]
#[ignore = "needs kazoo: cargo xtask test full"]
fn what_clients_are_told_is_true() {
    let (seconds, seed) = (setting("SECONDS", 30), setting("SEED", 1));
    // The second cluster gets the faults that the first had no time for.
    let mut decks = Deck::all(seed, env::var("OTTERKEEPER_NEMESIS_FAULT").ok().as_deref());
    for members in [3, 5] {
        if setting("MEMBERS", members) == members {
            torment(members as usize, seconds, seed, &mut decks);
        }
    }
}

#[test]
#[ignore = "needs the last release: cargo xtask test full"]
fn a_cluster_rolls_from_the_release_and_is_raised_amid_faults() {
    let Some(release) = env::var_os("OTTERKEEPER_RELEASE") else {
        return skip("OTTERKEEPER_RELEASE is not set");
    };
    let machines = Arc::new(Machines::start(release.as_ref(), 3, FREQUENT_SNAPSHOTS));
    let (history, seed) = (History::begin(), setting("SEED", 1));
    let contenders = Mutex::new(Contenders::start(&machines.cluster(), &history));
    // Processes and links fail, but nobody changes the members during an upgrade.
    let decks = &mut Deck::all(seed, None)[..2];
    let (mut raised, mut sums) = (0, Sums::default());
    let notes = under_load(&machines, &history, seed, || {
        scope(|scope| {
            scope.spawn(|| strike_for(15, &machines, decks, &contenders, &history, &mut sums));
            machines.upgrade(binary(), Duration::from_secs(3));
            raised = history.now();
        });
        let end = history.now() / 1_000_000 + 12;
        strike_for(end, &machines, decks, &contenders, &history, &mut sums);
    });
    let locks = contenders
        .into_inner()
        .expect("no fault has failed")
        .finish();
    sums.add(&notes);
    sums.handovers = locks.handovers();
    println!("* raised after {} ms: {sums:?}", raised / 1_000);
    let mut wrong = verdict(&machines, notes, raised);
    wrong.extend(locks.judge(history.now() / 1_000_000));
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
#[ignore = "needs the faulty disk: cargo xtask test full"]
fn a_sync_that_does_nothing_is_caught() {
    let machines = Arc::new(Machines::start(binary(), 3, ""));
    if !machines.can_fail(Part::Disk) {
        return skip("OTTERKEEPER_BAD_DISK is not set");
    }
    let history = History::begin();
    let notes = under_load(&machines, &history, 1, || {
        sleep(Duration::from_secs(2));
        (0..3).for_each(|member| machines.set(Part::Disk, member, "lies"));
        machines.cluster().wait_for_entries(300);
        (0..3).for_each(|member| machines.kill(member));
        for member in 0..3 {
            machines.cut_power(member, || true);
            machines.set(Part::Disk, member, "healthy");
            machines.run(member);
        }
    });
    let wrong = verdict(&machines, notes, 0);
    assert!(
        wrong.iter().any(|text| text.contains("is lost")),
        "{wrong:?}"
    );
}

/// Runs a cluster for some seconds, in rounds that are judged one by one.
fn torment(members: usize, seconds: u64, seed: u64, decks: &mut [Deck]) {
    let machines = Arc::new(Machines::start(binary(), members, FREQUENT_SNAPSHOTS));
    let before = memory(&machines.cluster());
    let (begun, mut sums) = (Instant::now(), Sums::default());
    let had_work = |sums: &Sums| {
        sums.replies > 1_000
            && sums.events > 100
            && sums.jobs.min(sums.guarded).min(sums.inherited) > 0
    };
    let left = |sums: &Sums| match seconds.saturating_sub(begun.elapsed().as_secs()) {
        // A slow machine may need further rounds for the same amount of work.
        0 if !had_work(sums) && sums.rounds < 3 => seconds,
        left => left,
    };
    while let left @ 1.. = left(&sums) {
        let (length, history) = (left.min(ROUND), History::begin());
        let contenders = Mutex::new(Contenders::start(&machines.cluster(), &history));
        let notes = under_load(&machines, &history, seed + sums.rounds, || {
            strike_for(length, &machines, decks, &contenders, &history, &mut sums);
        });
        let locks = contenders
            .into_inner()
            .expect("no fault has failed")
            .finish();
        sums.add(&notes);
        sums.handovers += locks.handovers();
        sums.freezes += locks.freezes();

        let mut wrong = verdict(&machines, notes, 0);
        wrong.extend(locks.judge(length));
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/nemesis");
        let picture = folder.join(format!("{members}-{seed}.html"));
        let title = format!("{members} members, seed {seed}, round {}", sums.rounds);
        history.write(&picture, &title);
        let (wrong, picture) = (wrong.join("\n"), picture.display());
        assert!(wrong.is_empty(), "{title}:\n{wrong}\nsee {picture}");
    }
    let cluster = machines.cluster();
    let installs = |number| {
        cluster
            .log(number)
            .matches("installed the snapshot")
            .count()
    };
    let installed: usize = (0..members).map(installs).sum();
    println!("* {members} members, seed {seed}, {seconds} s: {sums:?}, nothing wrong");
    println!(
        "* {installed} snapshots installed; memory of all members {before} kB, then {} kB",
        memory(&cluster)
    );
    assert!(had_work(&sums), "the clients had work");
    assert!(
        installed > 0 || sums.faults.len() == 1,
        "no member needed a snapshot"
    );
}

/// Runs each deck's faults on a thread of its own.
fn strike_for(
    seconds: u64,
    machines: &Machines,
    decks: &mut [Deck],
    contenders: &Mutex<Contenders>,
    history: &History,
    sums: &mut Sums,
) {
    let sums = Mutex::new(sums);
    let schedule = |deck: &mut Deck| {
        while history.now() < seconds * 1_000_000 {
            let (fault, rng) = deck.draw();
            let mut strike = Strike {
                machines,
                contenders,
                rng,
                lost_writes: 0,
            };
            strike.wait(200, 3_000);
            if fault.needs().is_some_and(|part| !machines.can_fail(part)) {
                continue;
            }
            let from = history.now();
            let lane = format!("member {}", strike.inject(fault) + 1);
            history.draw(
                &lane,
                (from, history.now()),
                Colour::Fault,
                &format!("{fault:?}"),
            );
            let mut sums = sums.lock().expect("nothing panics with it");
            *sums.faults.entry(fault).or_default() += 1;
            sums.lost_writes += strike.lost_writes;
        }
    };
    scope(|scope| {
        for deck in decks {
            scope.spawn(|| schedule(deck));
        }
    });
}

/// Lets the clients work on fresh znodes while `faults` runs, and returns what they were told.
fn under_load(
    machines: &Arc<Machines>,
    history: &History,
    seed: u64,
    faults: impl FnOnce(),
) -> Vec<Notes> {
    let login = format!("--auth=digest:{}:{}", LOGIN.0, LOGIN.1);
    for path in PARENTS {
        // There is nothing to delete in the first round.
        let _ = machines
            .credentials
            .run(&machines.http[0], &["deleteall", path, &login]);
    }
    runtime().block_on(async {
        let client = connect(machines).await;
        let open = CreateMode::Persistent.with_acls(Acls::anyone_all());
        for path in PARENTS {
            client.create(path, b"0", &open).await.expect("it is new");
        }
    });
    let stop = Arc::new(AtomicBool::new(false));
    let worker = |(work, number)| {
        let worker = Worker {
            number,
            machines: Arc::clone(machines),
            history: history.clone(),
            stop: Arc::clone(&stop),
            rng: Rng::stream(seed, number),
            notes: Notes::default(),
            written: 0,
            last_read: None,
        };
        (worker, work)
    };
    let workers = Vec::from_iter(WORK.into_iter().zip(0..).map(worker));
    let clients = spawn(move || {
        let runs = workers.into_iter().map(|(worker, work)| worker.run(work));
        runtime().block_on(join_all(runs))
    });
    // The clients hold the machines, so they must also stop if a fault fails.
    let outcome = catch_unwind(AssertUnwindSafe(|| {
        faults();
        machines.cluster().wait_all();
    }));
    stop.store(true, Ordering::Relaxed);
    let notes = clients.join().expect("the clients end");
    outcome.map_or_else(|panic| resume_unwind(panic), |()| notes)
}

/// Everything that is wrong with what the clients were told, and with what is left.
fn verdict(machines: &Machines, notes: Vec<Notes>, raised: u64) -> Vec<String> {
    let remains = runtime().block_on(async {
        let client = connect(machines).await;
        judge::wait_for_no_leftovers(&client).await;
        judge::remains(&client).await
    });
    let mut wrong = judge::judge(notes, remains, raised);
    if !judge::have_equal_trees(&machines.cluster()) {
        wrong.push("the members have different trees".into());
    }
    wrong
}

impl Sums {
    fn add(&mut self, all: &[Notes]) {
        self.rounds += 1;
        for notes in all {
            self.replies += notes.replies;
            self.unknown += notes.unknown;
            self.events += notes
                .stretches
                .iter()
                .map(|stretch| stretch.events.len())
                .sum::<usize>();
            self.jobs += notes.held.len();
            self.guarded += notes.order.guarded.len();
            self.inherited += notes.order.heirs.len();
            self.given_up += notes
                .order
                .given_up
                .iter()
                .filter(|write| write.may_have_run)
                .count();
            self.sessions += notes.sessions;
        }
    }
}

async fn connect(machines: &Machines) -> Client {
    let (connector, hosts) = (secured(&machines.credentials), machines.zk.join(","));
    connector.secure_connect(&hosts).await.expect("a session")
}

/// A number from the environment.
fn setting(name: &str, otherwise: u64) -> u64 {
    let setting = env::var(format!("OTTERKEEPER_NEMESIS_{name}")).ok();
    setting
        .and_then(|text| text.parse().ok())
        .unwrap_or(otherwise)
}

fn runtime() -> Runtime {
    let runtime = Builder::new_current_thread().enable_all().build();
    runtime.expect("a runtime")
}

/// Kilobytes of memory that the members have.
fn memory(cluster: &Cluster) -> u64 {
    let of = |number| {
        let status = fs::read_to_string(format!("/proc/{}/status", cluster.process(number)));
        let status = status.expect("it runs");
        let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
        let size = line.and_then(|line| line.trim().split(' ').next()?.parse::<u64>().ok());
        size.expect("the status file has a VmRSS line")
    };
    (0..cluster.count()).map(of).sum()
}
