//! Runs cargo-mutants in a copy of the workspace, so that no mutant ever reaches the real sources.
//! The copy and its build folder are kept, which makes each build incremental.

use core::time::Duration;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde_json::Value;

use super::Mutant;
use super::areas::{Area, SLOW_TESTS};
use super::results::Verdict;
use crate::step::Step;
use crate::{files, install};

/// The exit codes of a run that tested all its mutants: all caught, survivors, or timeouts.
const FINISHED: &[i32] = &[0, 2, 3];

pub(super) struct Tool {
    program: PathBuf,
    copy: PathBuf,
}

impl Tool {
    /// Installs cargo-mutants and updates the copy.
    pub(super) fn prepare() -> Result<Self> {
        let program = install::cargo_mutants()?;
        let copy = crate::target("mutants/workspace");
        let files = git(&["ls-files", "--cached", "--others", "--exclude-standard"])?;
        update_copy(crate::root(), &files, &copy)?;
        Ok(Self { program, copy })
    }

    /// The contents of the files that the node's tests are built from, by path.
    pub(super) fn sources(&self) -> Result<BTreeMap<String, Vec<u8>>> {
        let mut sources = BTreeMap::new();
        for folder in ["core/node/src", "core/protocol/src"] {
            for path in files::files(&self.copy.join(folder))? {
                let name = path.strip_prefix(&self.copy)?.display().to_string();
                sources.insert(name, fs::read(&path)?);
            }
        }
        Ok(sources)
    }

    /// The mutants of these files, except those in the conditions of planted bugs.
    pub(super) fn list(&self, files: impl Iterator<Item = impl AsRef<str>>) -> Result<Vec<Mutant>> {
        let files = Vec::from_iter(files.map(|file| format!("--file={}", file.as_ref())));
        if files.is_empty() {
            return Ok(Vec::new());
        }
        let step = self.step("list the mutants").args(&["--list", "--json"]);
        let listed: Vec<Value> = serde_json::from_str(&step.args(&files).run()?.output)
            .context("cannot read the list of mutants")?;
        let mut mutants = Vec::new();
        for mutant in &listed {
            let field = |name: &str| mutant[name].as_str().context("a mutant lacks a field");
            let file = field("file")?;
            if !is_in_planted_bug(mutant, &fs::read_to_string(self.copy.join(file))?) {
                let function = mutant["function"]["function_name"].as_str();
                mutants.push(Mutant {
                    name: field("name")?.to_owned(),
                    file: file.to_owned(),
                    area: Area::of(file, function.unwrap_or_default()),
                });
            }
        }
        Ok(mutants)
    }

    /// Tests mutants that share a file and an area. Running out of time is not an error.
    pub(super) fn test(&self, shard: &[&Mutant], limit: Duration) -> Result<()> {
        let Mutant { file, area, .. } = shard.first().context("the shard is empty")?;
        let only = |mutant: &&Mutant| format!("--re=^{}$", regex_lite::escape(&mutant.name));
        let skip = |test| format!("--skip={test}");
        if self.output().exists() {
            fs::remove_dir_all(self.output())?;
        }
        let outcome = self
            .step(&format!("mutate {file} ({})", area.name))
            .args(&["--in-place", "--no-shuffle", "--caught", "--unviable"])
            .args(&["--minimum-test-timeout=10"])
            // The profile for tests optimises the node, which takes longer than it saves here.
            .args(&["--profile=dev", "--cargo-arg=--lib", "--file", file])
            .env("CARGO_PROFILE_DEV_DEBUG", "false")
            .env("CARGO_INCREMENTAL", "1")
            .env("CARGO_TARGET_DIR", crate::target("mutants/build"))
            .args(&Vec::from_iter(shard.iter().map(only)))
            // One failure is enough, and needs no minimal example.
            .args(&["--", "--", "-Zunstable-options", "--fail-fast"])
            .env("RUSTC_BOOTSTRAP", "1")
            .env("PROPTEST_MAX_SHRINK_ITERS", "0")
            .env("PROPTEST_DISABLE_FAILURE_PERSISTENCE", "1")
            .args(&Vec::from_iter(SLOW_TESTS.iter().map(skip)))
            .args(area.tests)
            .interrupt_after(limit)
            .good_codes(FINISHED)
            .attempt()?;
        if outcome.is_good || outcome.is_late {
            Ok(())
        } else {
            Err(outcome.into_error())
        }
    }

    /// The mutants that the last shard has finished.
    pub(super) fn verdicts(&self) -> Vec<(String, Verdict)> {
        let mut verdicts = Vec::new();
        for verdict in Verdict::ALL {
            let file = self.output().join(format!("{}.txt", verdict.word()));
            // The file is missing if the shard could not start.
            let names = fs::read_to_string(file).unwrap_or_default();
            verdicts.extend(names.lines().map(|name| (name.to_owned(), verdict)));
        }
        verdicts
    }

    fn output(&self) -> PathBuf {
        self.copy.join("mutants.out")
    }

    fn step(&self, what: &str) -> Step {
        Step::new(what, &self.program)
            .args(&["mutants", "--package=otterkeeper-node", "--colors=never"])
            .directory(&self.copy)
    }
}

/// The files that differ from a commit, committed or not.
pub(super) fn changed_files(commit: &str) -> Result<Vec<String>> {
    let changed = git(&["diff", "--name-only", "--end-of-options", commit, "--"])?;
    let new = git(&["ls-files", "--others", "--exclude-standard"])?;
    Ok([changed, new].concat())
}

/// The paths that a git command lists.
fn git(arguments: &[&str]) -> Result<Vec<String>> {
    let step = Step::new("list the files", "git").args(&["-c", "core.quotePath=false"]);
    let output = step.args(arguments).quiet().run()?.output;
    Ok(output.lines().map(String::from).collect())
}

/// Writes only the files that differ, so that cargo rebuilds no more than it must. This also
/// removes a mutant that a killed run has left behind.
pub(super) fn update_copy(root: &Path, names: &[String], copy: &Path) -> Result<()> {
    fs::create_dir_all(copy)?;
    for path in files::files(copy)? {
        if !root.join(path.strip_prefix(copy)?).is_file() {
            fs::remove_file(path)?;
        }
    }
    for name in names.iter().filter(|name| root.join(name).is_file()) {
        let (bytes, path) = (fs::read(root.join(name))?, copy.join(name));
        if !fs::read(&path).is_ok_and(|old| old == bytes) {
            fs::create_dir_all(path.parent().unwrap_or(copy))?;
            fs::write(path, bytes)?;
        }
    }
    Ok(())
}

/// Whether a mutant changes an operator on a line that asks for a planted bug.
pub(super) fn is_in_planted_bug(mutant: &Value, source: &str) -> bool {
    let number = mutant["span"]["start"]["line"].as_u64().unwrap_or_default();
    let line = source.lines().zip(1..).find(|(_, at)| *at == number);
    mutant["genre"] != "FnValue" && line.is_some_and(|(line, _)| line.contains("Flaw::"))
}
