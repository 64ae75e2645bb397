//! Runs `Clients.java` during a move, and judges what it reports.

use core::fmt::{self, Display, Formatter};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use otterkeeper_tests::process::{Process, wait_until};

use super::machines::Machines;

pub(super) struct Clients {
    java: Process,
    folder: PathBuf,
}

pub(super) struct Outcome {
    /// The children of `/writes` whose creation was acknowledged.
    pub(super) acknowledged: BTreeSet<String>,
    results: BTreeMap<String, u64>,
}

impl Clients {
    /// Returns once the lock is held, the contender waits, the watches are set, and writes are in
    /// flight.
    pub(super) fn start(machines: &Machines, flags: &[String]) -> Self {
        let source = "zookeeper/java/runbook/Clients.java";
        let mut java = machines.java();
        java.arg("-Dzookeeper.sasl.client=false")
            .args(flags)
            .arg(Path::new(env!("CARGO_MANIFEST_DIR")).join(source))
            .arg(machines.connect_string())
            .arg(machines.operator.home());
        let java = Process::logged("the Java clients", &mut java);
        let is_ready = |log: &String| log.lines().any(|line| line == "ready");
        wait_until("the clients work", || java.log(), is_ready);
        let folder = machines.operator.home().to_owned();
        Self { java, folder }
    }

    /// Has the clients write some more, check their watches and hand the lock over.
    pub(super) fn finish(mut self) -> Outcome {
        fs::write(self.folder.join("moved"), "").expect("there is room");
        assert!(self.java.ends().success(), "{}", self.java.log());
        let read = |name| fs::read_to_string(self.folder.join(name)).expect("it was written");
        let result = |line: &str| {
            let (name, number) = line.split_once('=').expect("NAME=NUMBER");
            (name.to_owned(), number.parse().expect("a number"))
        };
        Outcome {
            acknowledged: read("acknowledged").lines().map(str::to_owned).collect(),
            results: read("figures").lines().map(result).collect(),
        }
    }
}

impl Outcome {
    pub(super) fn assert_no_write_was_lost(&self) {
        assert!(200 <= self.acknowledged.len(), "{self}");
        assert_eq!(self.results["writes lost"], 0, "{self}");
    }

    pub(super) fn assert_sessions_survived(&self) {
        assert!(0 < self.results["reconnects of the holder"], "{self}");
        for name in [
            "sessions lost",
            "locks lost",
            "second holders",
            "watches missed",
        ] {
            assert_eq!(self.results[name], 0, "{self}");
        }
        assert_eq!(self.results["hand-overs of the lock"], 1, "{self}");
    }
}

impl Display for Outcome {
    fn fmt(&self, out: &mut Formatter<'_>) -> fmt::Result {
        write!(out, "writes acknowledged: {}", self.acknowledged.len())?;
        let mut results = self.results.iter();
        results.try_for_each(|(name, number)| write!(out, ", {name}: {number}"))
    }
}
