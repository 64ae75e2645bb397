//! The steps that run random clusters.

use core::ops::Range;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use super::filters;
use super::run::Run;
use super::runner::Kind;
use crate::screen::say;
use crate::step::stopped;

/// How many fixed seeds the quick suite runs. The others run the test's default number.
const QUICK_SEEDS: &str = "30";
const SEEDS_PER_COMMIT: u64 = 1_000_000;
/// An interrupted run can resume after its last complete batch.
const BATCH: u64 = 2_000;

/// These seeds never change, so that a newcomer never meets a failure that CI has not seen.
pub(super) fn fixed(run: &Run) -> Result<()> {
    run.tests_with(Kind::Simulation, filters::SWARM, |step| {
        if run.is_quick {
            step.env("OTTERKEEPER_SEEDS", QUICK_SEEDS)
        } else {
            step
        }
    })
}

pub(super) fn of_the_commit(run: &Run) -> Result<()> {
    let first = first_seed(&commit().unwrap_or_default());
    for batch in batches(&run.seeds) {
        let from = first + batch.start;
        say(&format!("     seeds {batch:?} of this commit, from {from}"));
        run.long_tests(Kind::Simulation, filters::SWARM, |step| {
            step.env("OTTERKEEPER_FROM", from.to_string())
                .env("OTTERKEEPER_SEEDS", (batch.end - batch.start).to_string())
        })?;
        if stopped() {
            break;
        }
        if !run.report.has_failures() {
            run.next_seed.set(batch.end);
        }
    }
    Ok(())
}

pub(super) fn parse_range(text: &str) -> Result<Range<u64>> {
    let parse = |(from, to): (&str, &str)| Some(from.parse().ok()?..to.parse().ok()?);
    let range = text.split_once("..").and_then(parse);
    let range: Range<u64> = range.context("expected two numbers, such as 0..2000")?;
    ensure!(!range.is_empty(), "the range is empty; it excludes its end");
    ensure!(
        range.end <= SEEDS_PER_COMMIT,
        "a commit has {SEEDS_PER_COMMIT} seeds; OTTERKEEPER_SEED runs any other one"
    );
    Ok(range)
}

fn batches(seeds: &Range<u64>) -> impl Iterator<Item = Range<u64>> {
    let starts = seeds.clone().step_by(BATCH as usize);
    starts.map(|start| start..seeds.end.min(start + BATCH))
}

/// The commit that is checked out; `None` without git or outside a checkout.
fn commit() -> Option<String> {
    let output = Command::new("git")
        .args(["rev-parse", "HEAD"])
        .current_dir(crate::root())
        .output()
        .ok()?;
    String::from_utf8(output.stdout).ok()
}

/// The first seed of a commit. Each commit tries new seeds, and a rerun tries the same ones.
fn first_seed(commit: &str) -> u64 {
    let digits = commit.get(..8).unwrap_or_default();
    u64::from_str_radix(digits, 16).unwrap_or(1) * SEEDS_PER_COMMIT
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commit_has_seeds_of_its_own() {
        assert_eq!(first_seed("0000002adeadbeef"), 42_000_000);
        assert_eq!(first_seed(""), 1_000_000);
    }

    #[test]
    fn batches_cover_the_range_once() {
        let batches = Vec::from_iter(batches(&(1_000..5_500)));
        assert_eq!(batches, [1_000..3_000, 3_000..5_000, 5_000..5_500]);
    }

    #[test]
    fn a_range_must_hold_seeds_of_the_commit() {
        assert_eq!(parse_range("4000..6000").unwrap(), 4_000..6_000);
        for wrong in ["", "7", "..5", "5..", "5..5", "9..5", "-1..5", "0..1000001"] {
            assert!(parse_range(wrong).is_err(), "{wrong}");
        }
    }
}
