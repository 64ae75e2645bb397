//! `otterkeeper sim`: runs whole clusters in virtual time, one for each seed, under faults, and
//! checks the invariants after each event. The last line of output is JSON.

mod find;
mod regions;
mod speed;

use core::num::NonZero;
use core::sync::atomic::{AtomicU64, Ordering};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::mpsc;
use std::thread;
use std::time::Instant;

use anyhow::Context;
use clap::builder::PossibleValuesParser;
use otterkeeper_server::os::quoting::shell_word;
use otterkeeper_sim::scenario::FailingRun;
use otterkeeper_sim::sim::HardPaths;
use otterkeeper_sim::sim::swarm::{Profile, Reached, SeedOptions, SeedOutcome, simulate_seed};
use otterkeeper_sim::trace::wire::encode_calls;
use serde_json::{Map, Value, json};

use crate::cli::console::print::{errln, outln};
use crate::cli::console::progress::styled_progress;
use crate::cli::console::terminal::print_error;

/// Run simulated clusters in virtual time, with random faults derived from seeds, and check
/// invariants.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Number of seeds.
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u64).range(1..))]
    seeds: u64,
    /// The first seed.
    #[arg(long, default_value_t = 1)]
    from: u64,
    /// Number of members. If omitted, each seed picks from 1 to 7.
    #[arg(long, value_parser = clap::value_parser!(u8).range(1..=9))]
    nodes: Option<u8>,
    /// Fault profile. With mixed, each seed picks its own kinds of faults. With regions, measure
    /// the latency of three members in three regions instead.
    #[arg(long, default_value = "mixed", value_parser = profiles())]
    profile: String,
    /// Number of seeds to run in parallel. Defaults to one per CPU.
    #[arg(long)]
    threads: Option<NonZero<usize>>,
    /// Write a trace of the first failing run, or of the only run, to this file, for
    /// `otterkeeper replay`.
    #[arg(long, value_name = "FILE")]
    trace: Option<PathBuf>,
    /// Write a script of the first failing run to this file, reduced to the faults needed to
    /// reproduce it.
    #[arg(long, value_name = "FILE")]
    shrink: Option<PathBuf>,
    /// Search for a run in which this happens, and minimize it. --shrink specifies the file for its
    /// script.
    #[arg(long, value_name = "WHAT", value_parser = find::names())]
    find: Option<String>,
    /// Measure the speed of the simulator on one core instead of running seeds.
    #[arg(long)]
    speed: bool,
}

/// The profile that measures instead of looking for faults.
const REGIONS: &str = "regions";

fn profiles() -> PossibleValuesParser {
    let names = Profile::ALL.iter().map(|profile| profile.name());
    names.chain([REGIONS]).into()
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    let mut files = args.trace.iter().chain(&args.shrink);
    anyhow::ensure!(
        !files.any(|file| crate::cli::console::whole_file::is_standard(file)),
        "standard output is used for the results: specify a file for --trace and --shrink"
    );
    if args.speed {
        outln!("{}", speed::measure());
        return Ok(ExitCode::SUCCESS);
    }
    if args.profile == REGIONS {
        outln!("{}", regions::measure(args.from));
        return Ok(ExitCode::SUCCESS);
    }
    if let Some(wanted) = &args.find {
        return find::find(
            wanted,
            args.nodes.unwrap_or(5),
            args.from,
            args.shrink.as_ref(),
        );
    }
    let named = |profile: &&Profile| profile.name() == args.profile;
    let profile = Profile::ALL
        .iter()
        .find(named)
        .copied()
        .unwrap_or(Profile::Mixed);
    let options = SeedOptions {
        nodes: args.nodes,
        profile,
        ..SeedOptions::default()
    };
    let started = Instant::now();
    let mut tally = Tally::default();
    let bar = styled_progress(
        Some(args.seeds),
        "{bar:40} {pos}/{len} seeds, {elapsed} elapsed, {eta} left",
    );
    swarm(&args, &options, |outcome| {
        bar.inc(1);
        if let Some(failure) = &outcome.failure {
            bar.suspend(|| {
                print_error(&format!(
                    "seed {} ({}) violated {} after event {}: {}",
                    outcome.seed, outcome.plan, failure.name, failure.event, failure.text
                ));
                errln!("  to reproduce it: {}", again(&args, outcome.seed));
            });
        }
        tally.add(&outcome);
    });
    bar.finish_and_clear();
    if let Some(path) = &args.trace {
        match tally.failed.keys().next() {
            Some(&seed) => record(seed, &options, path)?,
            None if args.seeds == 1 => record(args.from, &options, path)?,
            None => errln!("no seed failed, so {} was not written", path.display()),
        }
    }
    if let Some(path) = &args.shrink {
        match tally.failed.keys().next() {
            Some(&seed) => shrink(seed, &options, path)?,
            None => errln!("no seed failed, so {} was not written", path.display()),
        }
    }
    outln!(
        "{}",
        tally.summary(&args, started.elapsed().as_millis() as u64)
    );
    Ok(if tally.failed.is_empty() {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

/// The command that runs this seed alone.
fn again(args: &Args, seed: u64) -> String {
    let nodes = args
        .nodes
        .map_or(String::new(), |nodes| format!(" --nodes {nodes}"));
    let profile = &args.profile;
    format!("otterkeeper sim --seeds 1 --from {seed}{nodes} --profile {profile} --shrink FILE")
}

/// Runs all seeds on all threads. `done` receives the outcomes in the order in which the seeds end.
fn swarm(args: &Args, options: &SeedOptions, mut done: impl FnMut(SeedOutcome)) {
    let one = NonZero::<usize>::MIN;
    let threads = args
        .threads
        .or(thread::available_parallelism().ok())
        .unwrap_or(one);
    let next = AtomicU64::new(0);
    let (sender, outcomes) = mpsc::channel();
    thread::scope(|scope| {
        for _ in 0..threads.get() {
            let (sender, next) = (sender.clone(), &next);
            scope.spawn(move || {
                loop {
                    let number = next.fetch_add(1, Ordering::Relaxed);
                    if args.seeds <= number {
                        return;
                    }
                    let outcome = simulate_seed(args.from.wrapping_add(number), options);
                    if sender.send(outcome).is_err() {
                        return;
                    }
                }
            });
        }
        drop(sender);
        outcomes.into_iter().for_each(&mut done);
    });
}

/// Runs a seed again and records the inputs of its nodes.
fn record(seed: u64, options: &SeedOptions, path: &PathBuf) -> anyhow::Result<()> {
    let mut options = options.clone();
    options.record = true;
    let outcome = simulate_seed(seed, &options);
    let trace = outcome.trace.unwrap_or_default();
    std::fs::write(path, encode_calls(&trace))
        .with_context(|| format!("cannot write the trace to {}", path.display()))?;
    errln!(
        "wrote seed {seed} to {}; replay it with: otterkeeper replay {}",
        path.display(),
        shell_word(path.display())
    );
    Ok(())
}

/// Reduces a failing seed to the faults that it needs to fail.
fn shrink(seed: u64, options: &SeedOptions, path: &PathBuf) -> anyhow::Result<()> {
    let case = FailingRun::of_seed(seed, options)
        .context("the run fails only with its original random faults; use --trace instead")?;
    let bar = styled_progress(
        Some(FailingRun::RUNS.into()),
        "{bar:40} {pos}/{len} runs, {msg} faults left",
    );
    let small = case.shrink(FailingRun::RUNS, |runs, faults| {
        bar.set_position(runs.into());
        bar.set_message(faults.to_string());
    });
    bar.finish_and_clear();
    std::fs::write(path, small.script())
        .with_context(|| format!("cannot write the script to {}", path.display()))?;
    let (faults, path) = (small.interventions.len(), path.display());
    errln!(
        "wrote seed {seed} with {faults} faults to {path}; move the file to tests/scripts to keep it as a test"
    );
    Ok(())
}

/// Statistics of all seeds.
#[derive(Default)]
struct Tally {
    events: u64,
    virtual_ms: u64,
    /// Sum of all digests, which does not depend on the order in which the seeds end.
    digest: u64,
    reached: Reached,
    hard_paths: HardPaths,
    failed: std::collections::BTreeMap<u64, Value>,
}

impl Tally {
    fn add(&mut self, outcome: &SeedOutcome) {
        self.events += outcome.events;
        self.virtual_ms += outcome.time.as_ms();
        self.digest = self.digest.wrapping_add(outcome.digest);
        self.reached.add(&outcome.reached);
        self.hard_paths.add(&outcome.hard_paths);
        if let Some(failure) = &outcome.failure {
            let line = json!({
                "seed": outcome.seed,
                "plan": outcome.plan,
                "broke": failure.name,
                "event": failure.event,
                "after_ms": failure.after.as_ms(),
                "text": failure.text,
            });
            self.failed.insert(outcome.seed, line);
        }
    }

    fn summary(&self, args: &Args, wall_ms: u64) -> Value {
        let reached: Map<String, Value> = self
            .reached
            .counts()
            .chain(self.hard_paths.counts())
            .map(|(name, count)| (name.to_owned(), count.into()))
            .collect();
        json!({
            "seeds": args.seeds,
            "from": args.from,
            "nodes": args.nodes,
            "profile": args.profile,
            "events": self.events,
            "virtual_ms": self.virtual_ms,
            "wall_ms": wall_ms,
            "events_per_second": self.events.saturating_mul(1_000) / wall_ms.max(1),
            "digest": format!("{:016x}", self.digest),
            "reached": reached,
            "failed": self.failed.values().collect::<Vec<_>>(),
        })
    }
}
