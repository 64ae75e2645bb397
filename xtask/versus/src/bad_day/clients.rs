//! Groups of clients, each in a process of its own.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result};
use serde_json::Value;
use xtask::install;
use xtask::step::Step;

use super::journal::Journal;
use crate::ensemble::certificates;
use crate::program::Program;

/// What the clients need on this machine.
pub(super) struct Programs {
    clients: PathBuf,
    python: PathBuf,
    pub(super) certificates: PathBuf,
}

impl Programs {
    pub(super) fn prepare() -> Result<Self> {
        Step::cargo("build the clients", &["build", "--profile=staging"])
            .args(&["-p=versus", "--example=clients"])
            .run()?;
        Ok(Self {
            clients: xtask::target("staging/examples/clients"),
            python: install::python_with_kazoo()?,
            certificates: certificates()?,
        })
    }

    /// Light clients, of which `counts` start at each server. See the example for its `options`.
    pub(super) fn clients(&self, servers: &str, counts: [usize; 3], options: &[&str]) -> Plan {
        let mut command = Command::new(&self.clients);
        let list = counts.map(|count| count.to_string()).join(",");
        command.args([servers, &list]).args(options);
        let size = counts.iter().sum();
        Plan { command, size }
    }

    pub(super) fn lock_holder(&self, servers: &str) -> Plan {
        let mut command = Command::new(&self.python);
        let script = xtask::root().join("xtask/versus/clients/lock_holder.py");
        command.arg(script).arg(servers);
        Plan { command, size: 1 }
    }
}

/// A group that has not started yet.
pub(super) struct Plan {
    command: Command,
    size: usize,
}

/// What a group is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Light,
    Writer,
    LockHolder,
    /// The additional clients of a trouble.
    Load,
    /// Clients that the trouble kills.
    Victim,
}

pub(super) struct Group {
    pub(super) purpose: Purpose,
    size: usize,
    program: Program,
}

impl Group {
    pub(super) fn start(purpose: Purpose, mut plan: Plan, journal: &Journal) -> Result<Self> {
        let log = journal.pipe(match purpose {
            Purpose::Light => "light client",
            Purpose::Writer => "writer",
            Purpose::LockHolder => "lock holder",
            Purpose::Load => "load",
            Purpose::Victim => "victim",
        })?;
        Ok(Self {
            purpose,
            size: plan.size,
            program: Program::start(plan.command.stderr(log))?,
        })
    }

    pub(super) fn reset(&mut self) -> Result<()> {
        self.program.answer("reset").map(drop)
    }

    pub(super) fn add_to(&mut self, totals: &mut Totals) -> Result<()> {
        let line = self.program.answer("")?;
        let report: Value = serde_json::from_str(&line).context(line)?;
        let count = |name: &str| report[name].as_u64().unwrap_or(0) as usize;
        totals.clients += self.size;
        totals.connected += count("connected");
        totals.expired += count("expired");
        totals.disconnects += count("disconnects");
        totals.requests += count("requests");
        totals.events += count("events");
        totals.longest_write_ms = totals.longest_write_ms.max(count("longest_write_ms"));
        Ok(())
    }
}

/// The state of some groups, and what has happened to them since their reset.
#[derive(Debug, Default)]
pub(super) struct Totals {
    pub(super) clients: usize,
    pub(super) connected: usize,
    pub(super) expired: usize,
    pub(super) disconnects: usize,
    pub(super) requests: usize,
    pub(super) events: usize,
    pub(super) longest_write_ms: usize,
}
