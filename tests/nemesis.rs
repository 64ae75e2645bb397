//! Real members under load, while everything goes wrong that can: they are killed, paused, cut off, replaced. All that
//! clients were told must be true all the same. `cargo xtask nemesis` runs it for longer, and leaves a picture.

mod clients;
mod faults;
mod history;
mod judge;
mod links;
mod locks;
mod machines;

use core::sync::atomic::{AtomicBool, Ordering};
use core::time::Duration;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::thread::{sleep, spawn};
use std::time::Instant;
use std::{env, fs};

use otterkeeper_core::base::rng::Rng;
use otterkeeper_tests::process::{Cluster, otterkeeper};
use tokio::runtime::{Builder, Runtime};
use tokio::task::LocalSet;
use zookeeper_client::{Acls, Client, CreateMode};

use self::clients::{Notes, PARENTS, Work, Worker};
use self::faults::{Deck, Nemesis};
use self::history::History;
use self::locks::{Contenders, Record};

/// Seconds after which the clients stop and are judged. They begin anew on the same members.
const ROUND: u64 = 60;
/// What the clients do.
const WORK: [Work; 10] = [
    Work::Registers,
    Work::Registers,
    Work::Registers,
    Work::Registers,
    Work::Queue,
    Work::Queue,
    Work::Queue,
    Work::Lock,
    Work::Lock,
    Work::Watch,
];

/// A number from the environment.
fn told(name: &str, otherwise: u64) -> u64 {
    let told = env::var(format!("OTTERKEEPER_NEMESIS_{name}")).ok();
    told.and_then(|text| text.parse().ok()).unwrap_or(otherwise)
}

fn runtime() -> Runtime {
    let runtime = Builder::new_current_thread().enable_all().build();
    runtime.expect("a runtime")
}

/// Runs all clients until `stop`.
fn load(servers: &str, history: &History, stop: &Arc<AtomicBool>, seed: u64) -> Vec<Notes> {
    let all = LocalSet::new();
    let workers = WORK.into_iter().zip(0..).map(|(work, number)| {
        let worker = Worker {
            number,
            servers: servers.to_owned(),
            history: history.clone(),
            stop: Arc::clone(stop),
            rng: Rng::stream(seed, number),
            notes: Notes::default(),
            written: 0,
        };
        all.spawn_local(worker.run(work))
    });
    let workers: Vec<_> = workers.collect();
    runtime().block_on(all.run_until(async {
        let mut notes = Vec::new();
        for worker in workers {
            notes.push(worker.await.expect("a client does not panic"));
        }
        notes
    }))
}

/// Kilobytes of memory that the members have.
fn memory(cluster: &Cluster) -> u64 {
    let of = |number| {
        let status = fs::read_to_string(format!("/proc/{}/status", cluster.process(number)));
        let status = status.expect("it runs");
        let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
        let size = line.and_then(|line| line.trim().split(' ').next()?.parse::<u64>().ok());
        size.expect("Linux tells it")
    };
    (0..cluster.count()).map(of).sum()
}

#[test]
#[ignore = "needs kazoo: cargo xtask test --full"]
fn what_clients_are_told_is_true() {
    let (seconds, seed) = (told("SECONDS", 30), told("SEED", 1));
    // The second cluster gets the faults that the first had no time for.
    let mut deck = Deck::new(seed);
    for members in [3, 5] {
        let only = told("MEMBERS", members as u64);
        if only == members as u64 {
            torment(members, seconds, seed, &mut deck);
        }
    }
}

/// Runs a cluster for some seconds, in rounds that are judged one by one.
fn torment(members: usize, seconds: u64, seed: u64, deck: &mut Deck) {
    let (mut cluster, machines) = machines::start(members);
    let before = memory(&cluster);
    let servers = cluster.zk_hosts();
    let mut nemesis = Nemesis {
        cluster: &mut cluster,
        machines,
        rng: Rng::new(seed),
        history: History::begin(),
        counts: BTreeMap::new(),
        deck,
    };
    let (begun, mut sums) = (Instant::now(), Sums::default());
    while let left @ 1.. = seconds.saturating_sub(begun.elapsed().as_secs()) {
        let length = left.min(ROUND);
        let (notes, locks) = round(&mut nemesis, &servers, length, seed + sums.rounds);
        let requests = notes.iter().map(|notes| (notes.replies, notes.unknown));
        for (replies, unknown) in requests {
            sums.replies += replies;
            sums.unknown += unknown;
        }
        sums.events += notes.iter().map(|notes| notes.events).sum::<u64>();
        sums.sessions += notes.iter().map(|notes| notes.sessions).sum::<u64>();
        sums.handovers += locks.handovers();
        sums.freezes += locks.freezes();
        sums.rounds += 1;

        let (left, count) = runtime().block_on(async {
            let client = Client::connect(&servers).await.expect("a session");
            judge::remains(&client).await
        });
        let mut wrong = judge::judge(notes, &left, count);
        wrong.extend(locks.judge(length));
        judge::wait_for_no_leftovers(&servers);
        if !judge::have_equal_trees(nemesis.cluster) {
            wrong.push("the members have different trees".into());
        }
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/nemesis");
        let picture = folder.join(format!("{members}-{seed}.html"));
        let title = format!("{members} members, seed {seed}, round {}", sums.rounds);
        nemesis.history.write(&picture, &title);
        let (wrong, picture) = (wrong.join("\n"), picture.display());
        assert!(wrong.is_empty(), "{title}:\n{wrong}\nsee {picture}");
    }
    let faults = nemesis.counts;
    let after = memory(&cluster);
    println!("* {members} members, seed {seed}, {seconds} s: {sums:?}, nothing wrong");
    println!("* {faults:?}; memory of all members {before} kB, then {after} kB");
    assert!(
        1_000 < sums.replies && 100 < sums.events,
        "the clients had work"
    );
}

/// What happened in all rounds.
#[derive(Default, Debug)]
struct Sums {
    rounds: u64,
    replies: u64,
    /// Requests without a reply.
    unknown: u64,
    events: u64,
    sessions: u64,
    /// How often kazoo's lock changed hands, and how often the machine starved those clients.
    handovers: u64,
    freezes: u64,
}

/// Lets the clients work for some seconds while things go wrong, and returns what they were told.
fn round(
    nemesis: &mut Nemesis<'_>,
    servers: &str,
    seconds: u64,
    seed: u64,
) -> (Vec<Notes>, Record) {
    let open = CreateMode::Persistent.with_acls(Acls::anyone_all());
    let first = &nemesis.cluster.member(0).http;
    for path in PARENTS {
        // There is nothing to delete in the first round.
        let _ = otterkeeper(&["deleteall", path, "--server", first]);
    }
    runtime().block_on(async {
        let client = Client::connect(servers).await.expect("a session");
        for path in PARENTS {
            client.create(path, b"0", &open).await.expect("it is new");
        }
    });
    let (history, stop) = (History::begin(), Arc::new(AtomicBool::new(false)));
    let (seen, told, hosts) = (history.clone(), Arc::clone(&stop), servers.to_owned());
    let clients = spawn(move || load(&hosts, &seen, &told, seed));
    let mut contenders = Contenders::start(servers, &history);
    nemesis.history = history;
    while nemesis.history.now() < seconds * 1_000_000 {
        nemesis.strike(&mut contenders);
        sleep(Duration::from_millis(nemesis.rng.between(0, 1_500)));
    }
    nemesis.cluster.wait_all();
    stop.store(true, Ordering::Relaxed);
    let notes = clients.join().expect("the clients end");
    (notes, contenders.finish())
}
