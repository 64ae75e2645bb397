//! Plays the commands of a story on a simulated cluster.

use std::collections::BTreeMap;

use otterkeeper_core::base::id::NodeId;
use otterkeeper_core::config::Flaw;
use otterkeeper_core::node::Note;
use otterkeeper_core::raft::note::{Note as RaftNote, Role};
use otterkeeper_core::scenario::format::{describe, moment};
use otterkeeper_core::scenario::{self, ScriptError, WAIT_LIMIT, play_line};
use otterkeeper_core::sim::{EventDetail, Sim};

use super::{By, Complaint};

pub(super) struct Stage {
    sim: Option<Sim>,
    /// The bug that is planted in every member.
    bug: Option<Flaw>,
    pub(super) out: String,
    /// Whether arrivals of messages are written down.
    messages: bool,
    /// Broken invariants that were reported.
    broken: usize,
    /// How many appends each member has refused, and how many elections it has asked for.
    refusals: BTreeMap<NodeId, u64>,
    campaigns: BTreeMap<NodeId, u64>,
}

pub(super) type Played = Result<(), String>;

impl Stage {
    pub(super) fn new(bug: Option<Flaw>) -> Self {
        Self {
            sim: None,
            bug,
            out: String::new(),
            messages: false,
            broken: 0,
            refusals: BTreeMap::new(),
            campaigns: BTreeMap::new(),
        }
    }

    pub(super) fn play(&mut self, line: &str) -> Result<(), ScriptError> {
        let words: Vec<&str> = line.split_whitespace().collect();
        if words[0] == "nodes" {
            return Ok(self.set_up(&words)?);
        }
        self.observe();
        match words[..] {
            ["expect", ref condition @ ..] => {
                if !self.holds(condition)? {
                    return Err(ScriptError::Expect);
                }
                self.line("ok");
            }
            ["until", ref condition @ ..] => {
                if !self.until(condition)? {
                    let text = format!("has not come after {} ms", WAIT_LIMIT.as_ms());
                    return Err(ScriptError::Until(text));
                }
            }
            ["messages", on] => self.messages = on == "on",
            ["status"] => self.status()?,
            ["log"] => self.logs()?,
            ["flights"] => self.flights()?,
            _ => play_line(self.sim()?, &words)?,
        }
        self.observe();
        Ok(())
    }

    fn set_up(&mut self, words: &[&str]) -> Played {
        let (mut config, seed) = scenario::parse_settings(words)?;
        config.planted = self.bug;
        (self.sim, self.broken) = (Some(Sim::launch(config, seed)), 0);
        Ok(())
    }

    /// Whether a condition comes about.
    fn until(&mut self, condition: &[&str]) -> Result<bool, String> {
        let deadline = self.sim()?.now() + WAIT_LIMIT;
        while !self.holds(condition)? {
            if deadline < self.sim()?.now() || !self.sim()?.step_event() {
                return Ok(false);
            }
            self.observe();
        }
        Ok(true)
    }

    /// Evaluates a condition of the script language, or `refusals 3 < 2` and `campaigns 3 = 0`.
    fn holds(&mut self, words: &[&str]) -> Result<bool, String> {
        let tally = match words {
            ["refusals", ..] => &self.refusals,
            ["campaigns", ..] => &self.campaigns,
            _ => return scenario::holds(self.sim()?, words),
        };
        let [_, id, than, value] = words else {
            return Err("NAME ID = NUMBER".into());
        };
        let id = id.parse().map_err(|_| format!("{id} is no number"))?;
        let found = tally.get(&NodeId(id)).copied().unwrap_or_default();
        scenario::compare(found, than, value)
    }

    pub(super) fn sim(&mut self) -> Result<&mut Sim, String> {
        self.sim
            .as_mut()
            .ok_or_else(|| "a script begins with `nodes`".into())
    }

    /// Events that have happened.
    pub(super) fn events(&self) -> u64 {
        self.sim.as_ref().map_or(0, Sim::events)
    }

    /// The invariants that broke since the last call.
    pub(super) fn violations(&mut self) -> Vec<Complaint> {
        let Some(sim) = &self.sim else {
            return Vec::new();
        };
        let new = &sim.counterexamples()[self.broken..];
        self.broken += new.len();
        new.iter()
            .map(|violation| Complaint {
                by: By::Invariant(violation.property),
                event: violation.event,
                text: format!("{}: {}", violation.property.name(), violation.seen),
            })
            .collect()
    }

    pub(super) fn line(&mut self, text: &str) {
        self.out += text;
        self.out += "\n";
    }

    /// Writes down the events since the last call.
    pub(super) fn observe(&mut self) {
        let Some(sim) = &mut self.sim else { return };
        let start = sim.settings().start;
        for event in sim.take_events() {
            if let EventDetail::Note { node, note } = &event.what {
                let tally = match note {
                    Note::Raft(RaftNote::Refused { .. }) => Some(&mut self.refusals),
                    Note::Raft(RaftNote::Role { role, .. }) if *role == Role::PreCandidate => {
                        Some(&mut self.campaigns)
                    }
                    _ => None,
                };
                if let Some(tally) = tally {
                    *tally.entry(*node).or_default() += 1;
                }
            }
            if let Some(text) = describe(&event.what, self.messages) {
                let at = moment(start, event.time);
                self.line(&format!("{at} {text}"));
            }
        }
    }
}
