//! What the steps need from the system. All of it is checked before anything is compiled, and a
//! step that lacks something is left out.

use anyhow::{Result, anyhow, ensure};

use super::report::Report;
use super::steps::{Requirement, TestStep};
use crate::install::system::{self, Need};
use crate::screen::say;
use crate::toolchain::{self, Toolchain};

/// What is missing and could not be installed.
#[derive(Default)]
pub(super) struct Missing {
    /// Each thing's name, and the steps that need it.
    things: Vec<(&'static str, Vec<&'static str>)>,
    /// How to get them.
    remedies: Vec<String>,
}

impl Missing {
    /// Installs what these steps need, as far as that is possible, and returns the rest.
    pub(super) fn after_installing(steps: &[&TestStep]) -> Self {
        let mut missing = Self::default();
        let all = Vec::from_iter(steps.iter().flat_map(|step| programs(step)));
        if let Err(error) = system::require(&all) {
            missing.remedies.push(format!("{error:#}"));
            for need in system::unmet(&all) {
                let uses = |step: &TestStep| programs(step).any(|program| program == need);
                missing.things.push((need.name, names(steps, uses)));
            }
        }
        let mut check = |name, requirement: Requirement, provide: fn() -> Result<()>| {
            let users = names(steps, |step| step.needs.contains(&requirement));
            if !users.is_empty()
                && let Err(error) = provide()
            {
                missing.remedies.push(format!("{error:#}"));
                missing.things.push((name, users));
            }
        };
        check("Linux", Requirement::Linux, || {
            ensure!(
                cfg!(target_os = "linux"),
                "only the suites `main` and `quick` run in full on this system"
            );
            Ok(())
        });
        check("rustfmt", Requirement::Rustfmt, || {
            system::require_component("rustfmt", "fmt")
        });
        check("clippy", Requirement::Clippy, || {
            system::require_component("clippy", "clippy")
        });
        check("a compiler for WebAssembly", Requirement::Wasm, || {
            Toolchain::find(toolchain::PAGE).map(drop)
        });
        missing
    }

    pub(super) fn blocks(&self, step: &TestStep) -> bool {
        let mut users = self.things.iter().flat_map(|(_, steps)| steps);
        users.any(|name| *name == step.name)
    }

    /// Says what is missing before the other steps run, so that nobody waits to find out.
    pub(super) fn announce(&self) {
        if !self.things.is_empty() {
            self.failures().for_each(|line| say(&line));
            say(&self.advice());
            say("The other steps run now.");
        }
    }

    /// Records one failure for each missing dependency.
    pub(super) fn fail(&self, report: &Report) {
        for line in self.failures() {
            report.prepare::<()>(Err(anyhow!(line)));
        }
        if !self.things.is_empty() {
            say(&self.advice());
        }
    }

    fn failures(&self) -> impl Iterator<Item = String> {
        let things = self.things.iter();
        things.map(|(name, steps)| format!("cannot run `{}` without {name}", steps.join("`, `")))
    }

    fn advice(&self) -> String {
        let remedies = self.remedies.join("\n");
        format!("{remedies}\nPlain `cargo test` runs the Rust tests that need no other program.")
    }
}

fn programs(step: &TestStep) -> impl Iterator<Item = Need> + use<> {
    let lists = step.needs.iter().map(|requirement| match requirement {
        Requirement::Programs(needs) => *needs,
        _ => &[],
    });
    lists.flatten().copied()
}

fn names(steps: &[&TestStep], is_chosen: impl Fn(&TestStep) -> bool) -> Vec<&'static str> {
    let chosen = steps.iter().filter(|step| is_chosen(step));
    chosen.map(|step| step.name).collect()
}
