//! Searches for a run that reaches a goal. It draws random faults for one seed after another, and
//! shrinks the first run that succeeds. The work is done in slices.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use super::goal::{Goal, Judge};
use super::parse::intervention::parse_actions;
use super::record::RunRecord;
use super::shrink::Shrink;
use super::trial::{Intervene, Trial};
use crate::base::rng::Rng;
use crate::base::time::{Span, Time};
use crate::sim::{Sim, SimSettings, Workload};

/// What a search looks for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Wanted {
    /// Two members lead at once, in different terms.
    TwoLeaders,
    /// Three terms in a row have no winner.
    SplitVotes,
    /// One crash leaves the cluster without a leader for as long as possible.
    Outage,
}

impl Wanted {
    /// All kinds of searches.
    pub const ALL: [Self; 3] = [Self::TwoLeaders, Self::SplitVotes, Self::Outage];

    /// The name on the command line and in the page.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::TwoLeaders => "two-leaders",
            Self::SplitVotes => "split-votes",
            Self::Outage => "outage",
        }
    }

    fn goal(self) -> Goal {
        match self {
            Self::TwoLeaders => Goal::Conditions(vec!["leaders 2".into()]),
            Self::SplitVotes => Goal::SplitVotes(3),
            Self::Outage => Goal::Outage,
        }
    }

    /// The number of seeds to try. The longest outage is the longest among these.
    #[must_use]
    pub const fn seeds(self) -> u64 {
        match self {
            Self::TwoLeaders => 500,
            Self::SplitVotes => 5_000,
            Self::Outage => 300,
        }
    }

    /// The script lines that faults are drawn from, and the minimum and maximum number per run.
    const fn damage(self) -> (&'static [&'static str], u64, u64) {
        match self {
            Self::TwoLeaders => (
                &[
                    "isolate leader",
                    "heal",
                    "pause follower",
                    "resume all",
                    "kill follower",
                    "restart all",
                    "loss all 50",
                    "delay all 20ms..60ms",
                ],
                3,
                8,
            ),
            Self::SplitVotes => (
                &[
                    "kill leader",
                    "restart all",
                    "isolate leader",
                    "heal",
                    "loss all 150",
                    "delay all 40ms..120ms",
                    "delay all 60ms..60ms",
                ],
                3,
                8,
            ),
            Self::Outage => (&["kill leader"], 1, 1),
        }
    }
}

/// A line that intervenes. It may name members by their state, and is skipped where that makes no
/// sense.
struct Line(&'static str);

impl Intervene for Line {
    fn apply(&self, sim: &mut Sim) {
        let words: Vec<&str> = self.0.split(' ').collect();
        for intervention in parse_actions(sim, &words).unwrap_or_default() {
            sim.intervene(&intervention);
        }
    }
}

/// The first second is left to the first election. Faults follow in the next few seconds, and the
/// run continues for a few more.
const QUIET: Span = Span::from_ms(1_000);
const DAMAGE: Span = Span::from_ms(4_000);
const AFTER: Span = Span::from_ms(4_000);
/// The random stream of the faults.
const STREAM: u64 = 9;

/// A search in progress.
pub struct Search {
    wanted: Wanted,
    nodes: u8,
    seed: u64,
    tried: u64,
    trial: Option<Trial<Line>>,
    /// The run with the longest outage so far.
    longest: Option<(Span, RunRecord)>,
    shrink: Option<Shrink>,
}

impl Search {
    /// A search in clusters of this size, beginning with this seed.
    #[must_use]
    pub fn new(wanted: Wanted, nodes: u8, seed: u64) -> Self {
        Self {
            wanted,
            nodes,
            seed,
            tried: 0,
            trial: None,
            longest: None,
            shrink: None,
        }
    }

    /// Executes at most this many events. Returns true when the search is over.
    pub fn advance(&mut self, mut events: u64) -> bool {
        while events > 0 {
            if let Some(shrink) = &mut self.shrink {
                return shrink.advance(events);
            }
            let Some(trial) = &mut self.trial else {
                if self.wanted.seeds() <= self.tried {
                    return self.close();
                }
                self.trial = self.draw();
                if self.trial.is_none() {
                    return self.close();
                }
                continue;
            };
            let Some(reached) = trial.advance(&mut events) else {
                return false;
            };
            self.tried += 1;
            if reached {
                let record = RunRecord::of(&trial.sim);
                if self.wanted == Wanted::Outage {
                    let outage = trial.judge.outage();
                    if self
                        .longest
                        .as_ref()
                        .is_none_or(|(longest, _)| *longest < outage)
                    {
                        self.longest = Some((outage, record));
                    }
                } else {
                    self.shrink = Shrink::of(&record, &self.wanted.goal()).ok();
                }
            }
            self.trial = None;
        }
        false
    }

    /// Ends the search with the best run so far. Returns true, as `advance` does at the end.
    pub fn close(&mut self) -> bool {
        self.tried = self.wanted.seeds();
        self.trial = None;
        true
    }

    /// Seeds tried so far, and seeds to try at most.
    #[must_use]
    pub fn progress(&self) -> (u64, u64) {
        (self.tried, self.wanted.seeds())
    }

    /// Interventions that were drawn, and interventions that are left.
    #[must_use]
    pub fn lengths(&self) -> Option<(usize, usize)> {
        let longest = self.longest.as_ref();
        let shortened = self.shrink.as_ref().map(Shrink::lengths);
        shortened
            .or(longest.map(|(_, record)| (record.interventions.len(), record.interventions.len())))
    }

    /// How long the cluster was without a leader, if the search is for that.
    #[must_use]
    pub fn outage(&self) -> Option<Span> {
        self.longest.as_ref().map(|(outage, _)| *outage)
    }

    /// The shortest run so far that reaches the goal.
    #[must_use]
    pub fn result(&self) -> Option<&RunRecord> {
        let shortened = self.shrink.as_ref().and_then(Shrink::shortest);
        shortened.or(self.longest.as_ref().map(|(_, record)| record))
    }

    /// Draws the faults for the next seed.
    fn draw(&mut self) -> Option<Trial<Line>> {
        let seed = self.seed.wrapping_add(self.tried);
        let mut config = SimSettings::new(self.nodes);
        // The page can continue the resulting run, and may then start a workload.
        config.workload = Some(Workload {
            ops_per_second: 0,
            ..Workload::default()
        });
        let mut rng = Rng::stream(seed, STREAM);
        let (lines, least, most) = self.wanted.damage();
        let mut damage: Vec<(Time, Line)> = Vec::new();
        for _ in 0..rng.between(least, most) {
            let at = config.start + QUIET + Span(rng.between(0, DAMAGE.0));
            let line = lines[rng.between(0, lines.len() as u64 - 1) as usize];
            damage.push((at, Line(line)));
        }
        damage.sort_by_key(|(at, _)| *at);
        let until = config.start + QUIET + DAMAGE + AFTER;
        let judge = Judge::new(&self.wanted.goal());
        judge
            .ok()
            .map(|judge| Trial::new((config, seed), damage, until, judge))
    }
}

/// Reads a kind of search by its name.
impl core::str::FromStr for Wanted {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let named = |wanted: &Self| wanted.name() == text;
        let found = Self::ALL.into_iter().find(named);
        found.ok_or_else(|| alloc::format!("{text} is not looked for"))
    }
}
