//! A run up to a moment, as a script: the cluster with its seed, the interventions with their
//! moments, and the digest at the end. No line of it depends on the state of the cluster, so the
//! script can be read without being played.
//!
//! ```text
//! nodes 5 seed 42 workload 0
//! event 120 at 250000us
//! kill 3
//! event 400 at 900000us
//! digest 0123456789abcdef
//! ```

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write as _;

use super::parse::intervention::{line, parse_actions, parse_settings};
use super::parse::{number, span};
use super::write;
use crate::base::time::{Span, Time};
use crate::sim::{Sim, SimSettings, TimedAction};

/// A run up to a moment.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RunRecord {
    /// The configuration of the cluster.
    pub config: SimSettings,
    /// The seed of the run.
    pub seed: u64,
    /// The interventions, in order.
    pub interventions: Vec<TimedAction>,
    /// The number of events up to the moment.
    pub event: u64,
    /// The moment, in virtual time.
    pub time: Time,
    /// The digest at that moment, if it is known.
    pub digest: Option<u64>,
}

impl RunRecord {
    /// Records the run of a cluster up to this moment. Drawn faults are left out, because the seed
    /// draws them again.
    #[must_use]
    pub fn of(sim: &Sim) -> Self {
        Self {
            config: sim.settings().clone(),
            seed: sim.seed(),
            interventions: sim.actions().cloned().collect(),
            event: sim.events(),
            time: sim.now(),
            digest: Some(sim.digest()),
        }
    }

    /// Writes the record as a script.
    #[must_use]
    pub fn script(&self) -> String {
        let sim = Sim::launch(self.config.clone(), self.seed);
        let start = self.config.start;
        let mut text = write::settings_line(&self.config, self.seed);
        text += "\n";
        let mut here = (sim.events(), sim.now());
        let mut go = |text: &mut String, event: u64, time: Time| {
            if here != (event, time) {
                let _ = writeln!(text, "event {event} at {}us", time.since(start).0);
            }
            // An intervention counts as an event.
            here = (event + 1, time);
        };
        for timed in &self.interventions {
            go(&mut text, timed.event, timed.time);
            text += &line(&sim, &timed.intervention);
            text += "\n";
        }
        go(&mut text, self.event, self.time);
        if let Some(digest) = self.digest {
            let _ = writeln!(text, "digest {digest:016x}");
        }
        text
    }

    /// Reads a record from a script.
    ///
    /// # Errors
    /// The line that cannot be read, and why.
    pub fn parse(text: &str) -> Result<Self, String> {
        let lines = text.lines().map(str::trim).enumerate();
        let mut lines = lines.filter(|(_, line)| !line.is_empty() && !line.starts_with('#'));
        let (_, first) = lines.next().ok_or("it is empty")?;
        let words: Vec<&str> = first.split_whitespace().collect();
        let (config, seed) = parse_settings(&words)?;
        let sim = Sim::launch(config.clone(), seed);
        let mut record = Self {
            event: sim.events(),
            time: config.start,
            config,
            seed,
            interventions: Vec::new(),
            digest: None,
        };
        for (place, line) in lines {
            record
                .read(&sim, line)
                .map_err(|wrong| format!("line {}: {wrong}", place + 1))?;
        }
        Ok(record)
    }

    fn read(&mut self, sim: &Sim, line: &str) -> Result<(), String> {
        if self.digest.is_some() {
            return Err("unexpected content after the digest".into());
        }
        let words: Vec<&str> = line.split_whitespace().collect();
        match words[..] {
            ["event", event, "at", time] => {
                let (event, since) = moment(event, time)?;
                let time = Time(self.config.start.0.saturating_add(since.0));
                if event < self.event || time < self.time {
                    return Err("it lies before the line before".into());
                }
                (self.event, self.time) = (event, time);
            }
            ["digest", digest] => self.digest = Some(hex(digest)?),
            _ => {
                for intervention in parse_actions(sim, &words)? {
                    self.interventions.push(TimedAction {
                        event: self.event,
                        time: self.time,
                        intervention,
                    });
                    self.event = self.event.saturating_add(1);
                }
            }
        }
        Ok(())
    }
}

/// Reads a number of events, and a time since the start.
pub(super) fn moment(event: &str, time: &str) -> Result<(u64, Span), String> {
    Ok((number(event)?, span(time)?))
}

/// Reads the sixteen digits of a digest.
pub(super) fn hex(digest: &str) -> Result<u64, String> {
    u64::from_str_radix(digest, 16).map_err(|_| format!("{digest} is no digest"))
}
