//! Many seeds: each draws a cluster, its faults and its load, and the cluster must keep every
//! invariant and recover once all faults are healed. `OTTERKEEPER_SEED=7` runs one seed and prints
//! more.

use core::panic::AssertUnwindSafe;
use core::time::Duration;
use std::env;
use std::panic::catch_unwind;
use std::sync::{Mutex, mpsc};
use std::thread;
use std::time::Instant;

use otterkeeper_core::base::time::Time;
use otterkeeper_core::scenario::FailingRun;
use otterkeeper_core::scenario::format::{describe, moment};
use otterkeeper_core::sim::swarm::{
    Failure, Profile, Reached, SeedOptions, SeedOutcome, simulate_seed,
};
use otterkeeper_core::sim::{HardPaths, SimEvent, SimSettings};
use otterkeeper_sim::sim::swarm::internal::InputKinds;

/// How many seeds run by default.
const SEEDS: u64 = 300;
/// While a hard path or a kind of input or request is missing, more fixed seeds run in batches, up
/// to this seed.
const MOST_SEEDS: u64 = 1_500;
const BATCH: u64 = 50;
/// From this many seeds on, every situation must have come up.
const ENOUGH: u64 = 200;
/// How often progress is printed.
const SIGN: Duration = Duration::from_secs(10);

/// `OTTERKEEPER_SEED` runs one seed. Otherwise `OTTERKEEPER_SEEDS` run, from `OTTERKEEPER_FROM`.
#[test]
fn seeds() {
    let begun = Instant::now();
    let only: Option<u64> = setting("OTTERKEEPER_SEED");
    let from = only.or_else(|| setting("OTTERKEEPER_FROM")).unwrap_or(1);
    let count = match only {
        Some(_) => 1,
        None => setting("OTTERKEEPER_SEEDS").unwrap_or(SEEDS),
    };
    let mut options = SeedOptions {
        profile: profile(),
        ..SeedOptions::default()
    };
    if only.is_some() {
        options.last = 1_000_000;
    }
    let mut tally = Tally::default();
    let mut next_sign = begun + SIGN;
    run_all(from..from + count, &options, |seed, run| {
        tally.add(seed, run, only.is_some());
        if next_sign < Instant::now() {
            next_sign += SIGN;
            println!("{} seeds, {} failed", tally.seeds, tally.failed.len());
        }
    });
    // Any change of the core redraws the runs, and the rarest combinations come up in one seed of
    // 200. So the fixed seeds continue until each has been reached.
    let are_fixed = from == 1 && count >= SEEDS && options.profile == Profile::Mixed;
    let mut next = from + count;
    while are_fixed && next < MOST_SEEDS && tally.lacks_something() {
        run_all(next..next + BATCH, &options, |seed, run| {
            tally.add(seed, run, false);
        });
        next += BATCH;
    }
    let took = begun.elapsed().as_secs_f64();
    println!(
        "* {} seeds from {from} on: {} events, {} virtual s, in {took:.1} s: {:.0} events/s",
        tally.seeds,
        tally.events,
        tally.virtual_ms / 1_000,
        tally.events as f64 / took
    );
    let counts = || tally.reached.counts().chain(tally.hard_paths.counts());
    for (name, count) in counts() {
        println!("  {count:>9} {}", name.replace('_', " "));
    }
    let missing = Vec::from_iter(tally.sent.missing());
    println!("  inputs and requests that no seed sent: {missing:?}");
    if let Some(seed) = tally.failed.first()
        && let Some(case) = FailingRun::of_seed(*seed, &options)
    {
        println!("seed {seed} with what it needs to fail, for tests/scripts:\n");
        println!("{}", case.shrink(FailingRun::RUNS, |_, _| {}).script());
    }
    // Reports show only the end of the output, so the message names the seeds.
    let failed = &tally.failed;
    assert!(
        failed.is_empty(),
        "of {} seeds, these failed: {failed:?}",
        tally.seeds
    );
    assert_eq!(tally.forgotten, 0, "the oracle forgot something in a seed");
    if ENOUGH <= tally.seeds && options.profile == Profile::Mixed {
        let hard_paths = tally.hard_paths.counts().filter(|_| are_fixed);
        for (name, count) in tally.reached.counts().chain(hard_paths) {
            assert_ne!(count, 0, "no seed reached: {}", name.replace('_', " "));
        }
    }
    assert!(
        !are_fixed || missing.is_empty(),
        "no seed sent these inputs or requests: {missing:?}"
    );
}

/// The sums over all runs.
#[derive(Default)]
struct Tally {
    seeds: u64,
    events: u64,
    virtual_ms: u64,
    forgotten: u64,
    reached: Reached,
    hard_paths: HardPaths,
    sent: InputKinds,
    failed: Vec<u64>,
}

impl Tally {
    fn lacks_something(&self) -> bool {
        self.hard_paths.counts().any(|(_, count)| count == 0) || self.sent.missing().count() > 0
    }

    fn add(&mut self, seed: u64, run: Result<SeedOutcome, String>, alone: bool) {
        self.seeds += 1;
        match run {
            Ok(run) => {
                self.reached.add(&run.reached);
                self.hard_paths.add(&run.hard_paths);
                self.sent.add(run.sent);
                self.events += run.events;
                self.virtual_ms += run.time.as_ms();
                self.forgotten += run.forgotten;
                if let Some(failure) = &run.failure {
                    self.failed.push(seed);
                    print_failure(seed, &run.plan, failure);
                    if alone {
                        print_end(SimSettings::new(1).start, &run.last);
                    }
                }
            }
            Err(panic) => {
                self.failed.push(seed);
                println!("seed {seed}: panic: {panic}\n  {}", reproduce(seed));
            }
        }
    }
}

/// A number from the environment.
pub(super) fn setting(name: &str) -> Option<u64> {
    let text = env::var(name).ok()?;
    Some(
        text.parse()
            .unwrap_or_else(|_| panic!("{name} is a number")),
    )
}

/// The faults that `OTTERKEEPER_PROFILE` names, else those that each seed draws.
fn profile() -> Profile {
    let name = env::var("OTTERKEEPER_PROFILE").unwrap_or_else(|_| Profile::Mixed.name().into());
    let named = Profile::ALL.iter().find(|profile| profile.name() == name);
    *named.unwrap_or_else(|| panic!("no profile is called {name}"))
}

/// Runs seeds on all cores. `done` gets each result, in the order in which the
/// runs end.
fn run_all(
    seeds: impl Iterator<Item = u64> + Send,
    options: &SeedOptions,
    mut done: impl FnMut(u64, Result<SeedOutcome, String>),
) {
    let seeds = Mutex::new(seeds);
    let (sender, runs) = mpsc::channel();
    let cores = thread::available_parallelism().map_or(2, usize::from);
    thread::scope(|scope| {
        for _ in 0..cores {
            let (sender, seeds) = (sender.clone(), &seeds);
            scope.spawn(move || {
                loop {
                    let next = seeds
                        .lock()
                        .expect("no thread panics while it holds this")
                        .next();
                    let Some(seed) = next else { return };
                    if sender.send((seed, run_caught(seed, options))).is_err() {
                        return;
                    }
                }
            });
        }
        drop(sender);
        for (seed, run) in runs {
            done(seed, run);
        }
    });
}

/// Runs one seed; a panic of a node is a result too.
pub(crate) fn run_caught(seed: u64, options: &SeedOptions) -> Result<SeedOutcome, String> {
    catch_unwind(AssertUnwindSafe(|| simulate_seed(seed, options))).map_err(|panic| {
        let text = panic.downcast_ref::<String>().cloned();
        text.or_else(|| panic.downcast_ref::<&str>().map(ToString::to_string))
            .unwrap_or_default()
    })
}

fn print_failure(seed: u64, plan: &str, failure: &Failure) {
    let Failure {
        name,
        event,
        after,
        text,
    } = failure;
    println!(
        "seed {seed} ({plan}): {name} at event {event}, {} ms: {text}",
        after.as_ms()
    );
    println!("  {}", reproduce(seed));
}

/// Prints the last events before a failure.
fn print_end(start: Time, last: &[SimEvent]) {
    let shown = env::var("OTTERKEEPER_LINES").map_or(80, |lines| lines.parse().expect("a number"));
    let lines: Vec<String> = last
        .iter()
        .filter_map(|event| {
            let text = describe(&event.what, true)?;
            Some(format!(
                "  {:>6} {} {text}",
                event.number,
                moment(start, event.time)
            ))
        })
        .collect();
    lines
        .iter()
        .skip(lines.len().saturating_sub(shown))
        .for_each(|line| println!("{line}"));
}

fn reproduce(seed: u64) -> String {
    format!("OTTERKEEPER_SEED={seed} cargo test -p otterkeeper-sim-tests swarm -- --nocapture")
}
