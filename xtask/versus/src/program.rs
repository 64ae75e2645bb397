//! A load in a process of its own, which answers each line of input with a line of output.

use core::time::Duration;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::thread;

use anyhow::{Context, Result, ensure};

use super::observe::memory;

const ANSWER_LIMIT: Duration = Duration::from_secs(120);

/// A running load, which is killed when it is dropped.
pub(super) struct Program {
    child: Child,
    lines: Receiver<String>,
}

impl Program {
    pub(super) fn start(command: &mut Command) -> Result<Self> {
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let output = BufReader::new(child.stdout.take().context("the load has no output")?);
        let (sender, lines) = channel();
        thread::spawn(move || {
            let mut output = output.lines().map_while(Result::ok);
            output.try_for_each(|line| sender.send(line))
        });
        Ok(Self { child, lines })
    }

    pub(super) fn answer(&mut self, line: &str) -> Result<String> {
        let mut input = self.child.stdin.as_ref().context("the load has no input")?;
        writeln!(input, "{line}")?;
        self.line()
    }

    /// Waits for its next line of output.
    pub(super) fn line(&self) -> Result<String> {
        let answer = self.lines.recv_timeout(ANSWER_LIMIT);
        answer.context("the load did not answer")
    }

    pub(super) fn ask(&mut self) -> Result<f64> {
        let line = self.answer("")?;
        line.parse().context(line)
    }

    /// In MiB.
    pub(super) fn peak_memory(&self) -> f64 {
        memory(&[self.child.id().to_string()], "VmHWM:")
    }

    /// The kernel's count, over all of the program's connections.
    pub(super) fn received_bytes(&self) -> Result<f64> {
        let sockets = Command::new("ss").arg("-tinpO").output();
        let sockets = String::from_utf8(sockets.context("install iproute2 for `ss`")?.stdout)?;
        let owner = format!("pid={},", self.child.id());
        let bytes = sockets
            .lines()
            .filter(|line| line.contains(&owner))
            .flat_map(str::split_whitespace)
            .filter_map(|word| word.strip_prefix("bytes_received:")?.parse::<f64>().ok())
            .sum();
        ensure!(bytes > 0.0, "`ss` shows no connection of the load");
        Ok(bytes)
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
