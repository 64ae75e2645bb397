//! Plays a script on a cluster of its own, line by line.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::parse::condition::{WAIT_LIMIT, holds};
use super::parse::intervention::{parse_actions, parse_settings};
use super::parse::span;
use super::record::{hex, moment};
use crate::sim::Sim;
use crate::sim::swarm::recover;

/// Why a line of a script fails.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ScriptError {
    /// The line cannot be read or carried out.
    Command(String),
    /// The condition of an `expect` does not hold.
    Expect,
    /// The condition of an `until` does not come true in time.
    Until(String),
    /// The healed cluster does not recover.
    Recovery(String),
    /// The digest differs from the expected one.
    Digest(String),
}

impl From<String> for ScriptError {
    fn from(text: String) -> Self {
        Self::Command(text)
    }
}

impl ScriptError {
    /// The reason as a text.
    #[must_use]
    pub fn text(self) -> String {
        match self {
            Self::Expect => "does not hold".into(),
            Self::Command(text) | Self::Until(text) | Self::Recovery(text) | Self::Digest(text) => {
                text
            }
        }
    }
}

/// Plays one line after the first: `run 2s`, `at 1500us`, `event 120 at 1500us`, `until leader`,
/// `expect same`, `recover`, `digest 0123456789abcdef`, or a line that [`parse_actions`] reads.
///
/// # Errors
/// The reason why the line fails.
pub fn play_line(sim: &mut Sim, words: &[&str]) -> Result<(), ScriptError> {
    match words {
        ["run", time] => {
            let until = sim.now() + span(time)?;
            sim.run_until(until, u64::MAX);
        }
        ["at", time] => {
            let until = sim.settings().start + span(time)?;
            sim.run_until(until, u64::MAX);
        }
        ["event", event, "at", time] => {
            let (event, since) = moment(event, time)?;
            sim.run_to(event, sim.settings().start + since);
        }
        ["recover"] => {
            if let Some(failure) = recover(sim) {
                return Err(ScriptError::Recovery(format!(
                    "{}: {}",
                    failure.name, failure.text
                )));
            }
        }
        ["until", condition @ ..] => {
            let deadline = sim.now() + WAIT_LIMIT;
            while !holds(sim, condition)? {
                if deadline < sim.now() || !sim.step_event() {
                    let text = format!("did not happen within {} ms", WAIT_LIMIT.as_ms());
                    return Err(ScriptError::Until(text));
                }
            }
        }
        ["expect", condition @ ..] => {
            if !holds(sim, condition)? {
                return Err(ScriptError::Expect);
            }
        }
        ["digest", wanted] => {
            let found = sim.digest();
            if hex(wanted)? != found {
                return Err(ScriptError::Digest(format!("the digest is {found:016x}")));
            }
        }
        _ => {
            for intervention in parse_actions(sim, words)? {
                sim.intervene(&intervention);
            }
        }
    }
    Ok(())
}

/// Plays a whole script, and returns the cluster at its end. The lines that only stories in
/// `tests/scripts` have are skipped: their header, their outcome, and what they print.
///
/// # Errors
/// The first line that fails, and why.
pub fn play(text: &str) -> Result<Sim, String> {
    let mut sim: Option<Sim> = None;
    let mut outcome = false;
    for (place, line) in text.lines().map(str::trim).enumerate() {
        outcome = line == "----" || (outcome && !line.is_empty());
        let words: Vec<&str> = line.split_whitespace().collect();
        let shown = matches!(words[..], ["status" | "log" | "flights"] | ["messages", _]);
        if outcome || shown || line.is_empty() || line.starts_with('#') {
            continue;
        }
        let done = match (&mut sim, words[0]) {
            (sim, "nodes") => parse_settings(&words).map(|(config, seed)| {
                *sim = Some(Sim::launch(config, seed));
            }),
            // The header of a story.
            (None, _) => continue,
            (Some(sim), _) => play_line(sim, &words).map_err(ScriptError::text),
        };
        done.map_err(|wrong| format!("line {}: {line}: {wrong}", place + 1))?;
    }
    sim.ok_or_else(|| "a script must start with `nodes`".into())
}
