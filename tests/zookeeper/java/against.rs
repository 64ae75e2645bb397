//! Sends the same requests to ZooKeeper 3.9.5 and to three Otterkeeper nodes, and compares every
//! byte of the replies and events. Zxids and session ids are matched by where they first appeared,
//! times are left out, and lists of children are sorted. One request is in flight at a time, and
//! events are drained before the next one. One list names the intended differences; any other
//! difference fails, and its seed repeats it.

mod action;
pub(crate) mod compare;
mod deadly;
mod digest;
mod logins;
mod members_text;
mod reconfig;
mod same_files;
mod side;
mod stream;

use core::time::Duration;
use std::collections::BTreeMap;
use std::env;
use std::thread::{self, ScopedJoinHandle};
use std::time::Instant;

use otterkeeper_tests::process::Cluster;

use self::action::Action;
use self::compare::{DIFFERENCES, Pair, Pairing, Verdict};
use self::side::{Received, SLOTS, Side};
use self::stream::Stream;
use super::servers::{Lifetimes, ZooKeeper};
use crate::zookeeper::answer::op;

/// Numbers of requests: to a standalone ZooKeeper, to an ensemble of three, and in one stream.
const ALONE: u64 = 90_000;
const ENSEMBLE: u64 = 10_000;
const STREAM: u64 = 400;
/// Pairs of standalone servers that run at a time, and seeds for each pair.
const WORKERS: u64 = 2;
const EACH: u64 = 1_000;
/// The first seed of the streams for the ensemble.
const ENSEMBLE_SEEDS: u64 = 10_000;
/// Requests to servers whose sessions and expirable znodes end during the stream, and the first
/// seed of these streams.
const SHORT: u64 = 6_000;
const SHORT_SEEDS: u64 = 20_000;
/// Counts as an operation in the statistics: bytes that are no request.
const RAW: i32 = i32::MIN + 1;
/// How many differences are printed before the test gives up.
const MAX_FAILURES: usize = 12;

#[test]
#[ignore = "needs ZooKeeper: cargo xtask test against-zookeeper"]
fn otterkeeper_answers_as_zookeeper_does() {
    let fewer = number("OTTERKEEPER_REQUESTS").map_or(1_000, |wanted| wanted / 100);
    let [alone, ensemble, short] = [ALONE, ENSEMBLE, SHORT].map(|wanted| wanted * fewer / 1_000);
    let mut run = Run::default();
    if number("OTTERKEEPER_SEED").is_some() {
        run.history_shown = usize::MAX;
    }
    match number("OTTERKEEPER_SEED") {
        Some(seed) if seed < ENSEMBLE_SEEDS => run.phase(1, Lifetimes::Long, seed..=seed, 0),
        Some(seed) if seed < SHORT_SEEDS => run.phase(3, Lifetimes::Long, seed..=seed, 0),
        Some(seed) if seed < reconfig::SEED => run.phase(1, Lifetimes::Short, seed..=seed, 0),
        Some(_) => run.change_members(),
        None => {
            // Each worker has servers of its own, so that one worker computes while another waits
            // for a disk.
            let worker = |from: u64| {
                let mut run = Run::default();
                run.phase(1, Lifetimes::Long, from.., alone / WORKERS);
                run
            };
            let runs = thread::scope(|scope| {
                let start = |at: u64| scope.spawn(move || worker(1 + at * EACH));
                let workers: Vec<_> = (0..WORKERS).map(start).collect();
                let end = |worker: ScopedJoinHandle<'_, Run>| worker.join().expect("a worker");
                workers.into_iter().map(end).collect::<Vec<_>>()
            });
            runs.into_iter().for_each(|other| run.add(other));
            run.phase(1, Lifetimes::Short, SHORT_SEEDS.., short);
            run.phase(3, Lifetimes::Long, ENSEMBLE_SEEDS.., ensemble);
            run.change_members();
            let sent = deadly::create_ttl_without_time();
            println!(
                "* {sent} requests that end ZooKeeper for good; ours refuses them (-8) and goes on"
            );
        }
    }
    run.close();
}

fn number(variable: &str) -> Option<u64> {
    env::var(variable).ok()?.parse().ok()
}

/// Streams against pairs of servers, and their results.
struct Run {
    pairing: Pairing,
    requests: BTreeMap<i32, u64>,
    answers: u64,
    events: u64,
    meant: BTreeMap<usize, u64>,
    failures: Vec<String>,
    /// How many actions before a difference are printed.
    history_shown: usize,
    started: Instant,
}

impl Default for Run {
    fn default() -> Self {
        Self {
            pairing: Pairing::default(),
            requests: BTreeMap::new(),
            answers: 0,
            events: 0,
            meant: BTreeMap::new(),
            failures: Vec::new(),
            history_shown: 6,
            started: Instant::now(),
        }
    }
}

impl Run {
    /// Starts fresh servers on both sides and runs streams of these seeds until this many requests
    /// were made.
    fn phase(
        &mut self,
        members: usize,
        lifetimes: Lifetimes,
        seeds: impl Iterator<Item = u64>,
        wanted: u64,
    ) {
        const SIGN: Duration = Duration::from_secs(10);
        let options = lifetimes.ours();
        let options: Vec<&str> = options.iter().map(String::as_str).collect();
        let ours = Cluster::start_with(3, &options);
        let theirs = ZooKeeper::start(members, lifetimes);
        self.pairing = Pairing::default();
        let zk = (0..ours.count()).map(|at| ours.member(at).zk.clone());
        let addresses = [theirs.addresses(), zk.collect()];
        let until = self.asked() + wanted;
        let mut signed = Instant::now();
        for seed in seeds {
            let stream = Stream::new(seed, 1 < members, lifetimes);
            self.stream(&addresses, stream, seed);
            if self.asked() >= until || self.failures.len() >= MAX_FAILURES {
                break;
            }
            if SIGN < signed.elapsed() {
                println!(
                    "     {} requests, {} to go",
                    self.asked(),
                    until - self.asked()
                );
                signed = Instant::now();
            }
        }
    }

    /// Adds the results of another worker.
    fn add(&mut self, other: Self) {
        for (op, count) in other.requests {
            *self.requests.entry(op).or_default() += count;
        }
        for (which, count) in other.meant {
            *self.meant.entry(which).or_default() += count;
        }
        self.answers += other.answers;
        self.events += other.events;
        self.failures.extend(other.failures);
    }

    fn asked(&self) -> u64 {
        self.requests.values().sum()
    }

    /// Runs one stream. The first difference ends it, because the two sides may diverge from there.
    fn stream(&mut self, addresses: &[Vec<String>; 2], mut stream: Stream, seed: u64) {
        let mut sides = addresses.each_ref().map(|each| Side::new(each.clone()));
        let mut history = Vec::new();
        let before = self.asked();
        for action in stream.beginning() {
            self.step(&mut sides, &action, seed, &mut history);
        }
        let mut same = true;
        while same && self.asked() - before < STREAM {
            let action = stream.next(&sides[0]);
            same = self.step(&mut sides, &action, seed, &mut history);
        }
        for action in stream.end(&sides[0]) {
            same = same && self.step(&mut sides, &action, seed, &mut history);
        }
    }

    /// Performs one action on both sides, and returns whether they still agree.
    fn step(
        &mut self,
        sides: &mut [Side; 2],
        action: &Action,
        seed: u64,
        history: &mut Vec<String>,
    ) -> bool {
        if action.is_request() {
            let asked = match action {
                Action::Until { action, .. } => action,
                other => other,
            };
            let op = match asked {
                Action::Ask { op, .. } => *op,
                Action::Connect { .. } => op::HELLO,
                _ => RAW,
            };
            *self.requests.entry(op).or_default() += 1;
        }
        sides.iter_mut().for_each(|side| side.send(action));
        sides.iter_mut().for_each(|side| side.receive(action));
        if action.may_echo() {
            drain(sides);
        }
        let [theirs, ours] = hear(sides);
        for slot in 0..SLOTS {
            let pair = Pair {
                action,
                slot,
                zookeeper: &theirs[slot],
                ours: &ours[slot],
            };
            self.count(pair.zookeeper);
            match self.pairing.compare(&pair) {
                Verdict::Same => {}
                Verdict::Meant(which) => *self.meant.entry(which).or_default() += 1,
                Verdict::Different(what) => {
                    let from = history.len().saturating_sub(self.history_shown);
                    let recent = &history[from..];
                    self.failures.push(format!(
                        "seed {seed}, action {}: {what}, connection {slot}\n  {action}\n  ZooKeeper: {}\n  \
                         Otterkeeper: {}\n  before it:\n    {}",
                        history.len(),
                        shown(pair.zookeeper),
                        shown(pair.ours),
                        recent.join("\n    ")
                    ));
                    println!("{}", self.failures[self.failures.len() - 1]);
                    return false;
                }
            }
        }
        let slot = action.slot();
        let (theirs, ours) = (shown(&theirs[slot]), shown(&ours[slot]));
        history.push(format!("{action}\n      {theirs}\n      {ours}"));
        true
    }

    fn count(&mut self, received: &[Received]) {
        for received in received {
            match received {
                Received::Answer(answer) if answer.is_event() => self.events += 1,
                Received::Answer(_) => self.answers += 1,
                Received::Closed => {}
            }
        }
    }

    fn close(&self) {
        let took = self.started.elapsed().as_secs();
        println!(
            "* {} requests, {} answers and {} events compared with ZooKeeper's in {took} s",
            self.asked(),
            self.answers,
            self.events
        );
        let by_op: Vec<String> = self
            .requests
            .iter()
            .map(|(op, count)| format!("{} {count}", name(*op)))
            .collect();
        println!("* by operation: {}", by_op.join(", "));
        for (at, difference) in DIFFERENCES.iter().enumerate() {
            println!(
                "* {} times: {} ({})",
                self.meant.get(&at).unwrap_or(&0),
                difference.what,
                difference.reason
            );
        }
        assert!(
            self.failures.is_empty(),
            "{} differences that nobody meant",
            self.failures.len()
        );
    }
}

/// Waits until everything in flight has arrived.
fn drain(sides: &mut [Side; 2]) {
    sides.iter_mut().for_each(Side::send_barrier);
    sides.iter_mut().for_each(Side::receive_barrier);
}

/// The replies and events of both sides. A sync at a follower of ZooKeeper overtakes an event now
/// and then, so the side with fewer events is asked again.
fn hear(sides: &mut [Side; 2]) -> [[Vec<Received>; SLOTS]; 2] {
    const ATTEMPTS: usize = 5;
    const PAUSE: Duration = Duration::from_millis(50);
    let mut received = sides.each_mut().map(Side::take_received);
    for _ in 0..ATTEMPTS {
        let [theirs, ours] = &received;
        if theirs.iter().map(Vec::len).eq(ours.iter().map(Vec::len)) {
            break;
        }
        thread::sleep(PAUSE);
        drain(sides);
        for (side, received) in sides.iter_mut().zip(&mut received) {
            let more = side.take_received();
            received
                .iter_mut()
                .zip(more)
                .for_each(|(received, more)| received.extend(more));
        }
    }
    received
}

/// ZooKeeper's word for an operation.
fn name(op: i32) -> String {
    let known = match op {
        op::CREATE => "create",
        op::DELETE => "delete",
        op::EXISTS => "exists",
        op::GET_DATA => "getData",
        op::SET_DATA => "setData",
        op::GET_ACL => "getACL",
        op::SET_ACL => "setACL",
        op::GET_CHILDREN => "getChildren",
        op::SYNC => "sync",
        op::PING => "ping",
        op::GET_CHILDREN2 => "getChildren2",
        op::MULTI => "multi",
        op::CREATE2 => "create2",
        op::RECONFIG => "reconfig",
        op::CHECK_WATCHES => "checkWatches",
        op::REMOVE_WATCHES => "removeWatches",
        op::CREATE_CONTAINER => "createContainer",
        op::CREATE_TTL => "createTTL",
        op::MULTI_READ => "multiRead",
        op::AUTH => "auth",
        op::SET_WATCHES => "setWatches",
        op::SASL => "sasl",
        op::SET_WATCHES2 => "setWatches2",
        op::GET_EPHEMERALS => "getEphemerals",
        op::GET_ALL_CHILDREN_NUMBER => "getAllChildrenNumber",
        op::ADD_WATCH => "addWatch",
        op::WHO_AM_I => "whoAmI",
        op::CLOSE => "closeSession",
        op::HELLO => "connect",
        RAW => "bytes that are no request",
        _ => return format!("op {op}"),
    };
    known.to_owned()
}

fn shown(received: &[Received]) -> String {
    let each: Vec<String> = received
        .iter()
        .map(|received| match received {
            Received::Answer(answer) => format!("[{}]", answer.to_string().trim_end()),
            Received::Closed => "closed".into(),
        })
        .collect();
    each.join(" ")
}
