//! What the steps need from the system. All of it is checked before anything is compiled.

use anyhow::{Result, ensure};

use super::plan::Plan;
use super::steps::Requirement;
use crate::install::system::{self, GIT, OPENSSL, PYTHON};
use crate::toolchain::{self, Toolchain};

/// Installs what is missing, or fails with a list of all of it.
pub(super) fn check(plan: &Plan) -> Result<()> {
    let mut programs = vec![GIT, PYTHON, OPENSSL];
    let mut needs_clippy = false;
    let mut needs_wasm = false;
    for step in &plan.steps {
        for requirement in step.needs {
            match requirement {
                Requirement::Linux => ensure!(
                    cfg!(target_os = "linux"),
                    "the step `{}` needs Linux; the suites `main` and `quick` run here",
                    step.name
                ),
                Requirement::Clippy => needs_clippy = true,
                Requirement::Wasm => needs_wasm = true,
                Requirement::Programs(needs) => programs.extend(*needs),
            }
        }
    }
    let mut results = vec![
        system::require(&programs),
        system::require_component("rustfmt", "fmt"),
    ];
    if needs_clippy {
        results.push(system::require_component("clippy", "clippy"));
    }
    if needs_wasm {
        results.push(Toolchain::find(toolchain::PAGE).map(drop));
    }
    let errors = results.into_iter().filter_map(Result::err);
    let errors = Vec::from_iter(errors.map(|error| format!("{error:#}")));
    ensure!(errors.is_empty(), errors.join("\n"));
    Ok(())
}
