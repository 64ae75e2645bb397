//! `cargo xtask versus --bad-day`: the same troubles for each system, with default timeouts.
//!
//! Each row starts a fresh ensemble, in memory, with syncs of 1 ms. Clients and faults are placed
//! by role. The *follower* is the one with the lower ID, and the *bystander* is the other one.
//!
//! - 300 light clients, 100 on each member, hold an ephemeral znode and a watch.
//! - A writer starts on the bystander, which is never the only member in trouble. It pauses 10 ms
//!   between writes, and repeats a write until it succeeds.
//! - A kazoo client holds a lock. It starts on the leader if the trouble is the leader's, and
//!   otherwise on the follower.
//!
//! All sessions have a timeout of 30 s. Disconnects are counted by the clients, expired sessions
//! also by their missing znodes, and elections by the leader's term or epoch. Some rows also
//! measure the recovery, which a second table shows.

mod clients;
mod diagnosis;
mod faults;
mod journal;
mod outcome;
mod recoveries;
mod run;
mod table;
mod troubles;

use core::panic::AssertUnwindSafe;
use core::time::Duration;
use std::path::Path;
use std::sync::Barrier;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::JoinHandle;
use std::time::Instant;
use std::{fs, panic, thread};

use anyhow::{Result, anyhow, ensure};
use xtask::screen::say;

use self::clients::Programs;
use self::journal::Journal;
use self::outcome::Outcome;
use self::run::Run;
use self::table::Column;
use self::troubles::Trouble;
use super::ensemble::{Ensemble, Setup};
use super::results::Contestant;
use super::{Args, Kind, deployed, folder, ready};

/// The time between the starts of two troubles in a batch, so that their elections do not overlap.
const STAGGER: Duration = Duration::from_millis(700);

/// Measures these servers, and prints a table. Returns whether every row ran, and Otterkeeper lost
/// none.
pub(super) fn measure(kinds: &[Kind], args: &Args) -> Result<bool> {
    let mut troubles = Trouble::all();
    troubles.retain(|trouble| args.selects(&trouble.name()));
    ensure!(!troubles.is_empty(), "no trouble has such a name");
    let setup = Setup {
        // The same as ZooKeeper's heap.
        flags: vec!["--memory-bytes=1GiB".to_owned()],
        ..deployed::setup(args)?
    };
    let programs = Programs::prepare()?;
    let contestants = Contestant::all(kinds, args);
    let mut columns = Vec::from_iter(contestants.iter().map(|one| Column::new(one.name)));
    for round in 1..=args.rounds {
        for batch in batches(&troubles, args.jobs.into()) {
            for (contestant, column) in contestants.iter().zip(&mut columns) {
                let runner = Runner {
                    contestant,
                    setup: &setup,
                    programs: &programs,
                    round,
                };
                column.results.extend(runner.run(&batch));
            }
        }
    }
    fs::remove_dir_all(&setup.folder)?;
    let (table, is_won) = table::conclude(&troubles, &columns);
    fs::write(folder().join("bad-day/table.md"), &table)?;
    println!("\n{table}");
    Ok(is_won)
}

/// The troubles that run at the same time. Those that take equally long share a batch.
fn batches(troubles: &[Trouble], jobs: usize) -> Vec<Vec<Trouble>> {
    let (alone, mut shared): (Vec<_>, Vec<_>) = troubles.iter().partition(|one| one.runs_alone());
    shared.sort_by_key(|trouble: &Trouble| !trouble.lasts());
    let batches = shared.chunks(jobs).chain(alone.chunks(1));
    batches.map(<[Trouble]>::to_vec).collect()
}

/// Runs troubles against one system.
struct Runner<'a> {
    contestant: &'a Contestant,
    setup: &'a Setup,
    programs: &'a Programs,
    round: usize,
}

/// Why a row has no result.
enum Failure {
    BeforeTrouble(anyhow::Error),
    DuringTrouble(anyhow::Error),
}

impl Runner<'_> {
    fn run(&self, batch: &[Trouble]) -> Vec<(Trouble, Option<Outcome>)> {
        let barrier = &Barrier::new(batch.len());
        let attempts = thread::scope(|scope| {
            let start = |(position, trouble): (u32, &Trouble)| {
                let trouble = *trouble;
                scope.spawn(move || self.attempt(trouble, barrier, STAGGER * position))
            };
            let threads = Vec::from_iter((0..).zip(batch).map(start));
            let ended = threads.into_iter().map(|thread| thread.join());
            Vec::from_iter(ended.map(|ended| ended.unwrap_or_else(|why| panic::resume_unwind(why))))
        });
        let finish = |(trouble, attempt): (&Trouble, _)| {
            // Only a row whose trouble never started gets a second attempt.
            let result = match attempt {
                Err(Failure::BeforeTrouble(_)) => {
                    self.attempt(*trouble, &Barrier::new(1), Duration::ZERO)
                }
                result => result,
            };
            (*trouble, result.ok())
        };
        batch.iter().zip(attempts).map(finish).collect()
    }

    /// Runs a row, and saves its result and logs.
    fn attempt(
        &self,
        trouble: Trouble,
        barrier: &Barrier,
        delay: Duration,
    ) -> Result<Outcome, Failure> {
        let system = self.contestant.name;
        let name = format!("{}/{system}-{}", trouble.folder_name(), self.round);
        let (data, saved) = (
            self.setup.folder.join(&name),
            folder().join("bad-day").join(name),
        );
        let result = self.run_row(trouble, &data, &saved, barrier, delay);
        let summary = match &result {
            Ok(outcome) => outcome.to_string(),
            Err(Failure::BeforeTrouble(error)) => format!("did not start: {error:#}"),
            Err(Failure::DuringTrouble(error)) => format!("failed: {error:#}"),
        };
        say(&format!("{}, {system}: {summary}", trouble.name()));
        if let Err(error) = save(&data, self.contestant.kind, &saved, &summary) {
            say(&format!("cannot save {}: {error:#}", saved.display()));
        }
        result
    }

    /// Starting servers and clients takes much CPU time, so the rows of a batch wait for each other
    /// after both steps, even if they have failed.
    fn run_row(
        &self,
        trouble: Trouble,
        data: &Path,
        saved: &Path,
        barrier: &Barrier,
        delay: Duration,
    ) -> Result<Outcome, Failure> {
        let started = catching(|| {
            let journal = Journal::create(saved)?;
            let mut setup = self.setup.clone();
            setup.folder = data.to_owned();
            setup.program.clone_from(&self.contestant.program);
            trouble.adjust(&mut setup, self.programs);
            let ensemble = Ensemble::start_with(self.contestant.kind, setup)?;
            ready(&ensemble)?;
            Ok((ensemble, journal))
        });
        barrier.wait();
        let run = catching(|| {
            let (ensemble, journal) = started?;
            let mut run = Run::new(ensemble, journal)?;
            trouble.connect_clients(&mut run, self.programs)?;
            Ok(run)
        });
        barrier.wait();
        let run = catching(|| {
            let mut run = run?;
            thread::sleep(trouble.warm_up() + delay);
            run.start_counting()?;
            Ok(run)
        });
        let mut run = run.map_err(Failure::BeforeTrouble)?;
        let is_diagnosed = trouble.lasts() && self.contestant.kind == Kind::Otterkeeper;
        let doctor =
            is_diagnosed.then(|| diagnosis::start(&self.contestant.program, &run.ensemble));
        let outcome = catching(|| {
            let (evidence, lag) = with_lag(|| trouble.cause(&mut run));
            if let Some(Ok(report)) = doctor.map(JoinHandle::join) {
                fs::write(saved.join("doctor.txt"), report?)?;
            }
            run.finish(format!("{}; the machine lagged up to {lag:.0?}", evidence?))
        });
        outcome.map_err(Failure::DuringTrouble)
    }
}

/// The rig panics when a wait times out, which must fail only one row.
fn catching<T>(work: impl FnOnce() -> Result<T>) -> Result<T> {
    let result = panic::catch_unwind(AssertUnwindSafe(work));
    result.unwrap_or_else(|_| Err(anyhow!("see the panic above")))
}

/// Runs `work`, and also returns the worst wake-up delay of a sleeping thread during it. If that
/// approaches an election timeout, the machine was too busy for the row's result to be trusted.
fn with_lag<T>(work: impl FnOnce() -> T) -> (T, Duration) {
    const NAP: Duration = Duration::from_millis(20);
    let (working, done) = mpsc::channel::<()>();
    let sleeper = thread::spawn(move || {
        let (mut lag, mut asleep) = (Duration::ZERO, Instant::now());
        while done.recv_timeout(NAP) == Err(RecvTimeoutError::Timeout) {
            lag = lag.max(asleep.elapsed().saturating_sub(NAP));
            asleep = Instant::now();
        }
        lag
    });
    let result = work();
    drop(working);
    (result, sleeper.join().unwrap_or_default())
}

/// Keeps a row's summary and its members' logs, and removes its data.
fn save(data: &Path, kind: Kind, saved: &Path, summary: &str) -> Result<()> {
    fs::write(saved.join("result.txt"), format!("{summary}\n"))?;
    for file in fs::read_dir(data.join(kind.name()))?.flatten() {
        if file
            .path()
            .extension()
            .is_some_and(|extension| extension == "log")
        {
            fs::copy(file.path(), saved.join(file.file_name()))?;
        }
    }
    Ok(fs::remove_dir_all(data)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_trouble_runs_once_and_the_heavy_ones_run_alone() {
        let all = Trouble::all();
        let batches = batches(&all, 6);
        assert_eq!(batches.concat().len(), all.len());
        for trouble in all {
            let batch = batches.iter().find(|batch| batch.contains(&trouble));
            assert!(batch.unwrap().len() <= if trouble.runs_alone() { 1 } else { 6 });
        }
        assert!(batches[0].iter().all(|trouble| trouble.lasts()));
    }
}
