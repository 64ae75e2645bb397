//! Shrinks a run to as few interventions and as little time as its goal needs. First it removes
//! interventions while the run still reaches the goal. Then it makes links and disks more reliable
//! and the cluster smaller, where that is allowed. Finally it shortens the waits.
//!
//! This works because each cause has a random stream of its own: without one intervention, a run is
//! the same up to the moment of that intervention. The work is done in slices, so that a page can
//! show the progress.

use alloc::string::String;
use alloc::vec::Vec;

use super::goal::{Goal, Judge};
use super::pieces::Pieces;
use super::record::RunRecord;
use super::trial::Trial;
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::sim::swarm::Failure;
use crate::sim::{SimAction, SimSettings};

/// The default limit on the number of runs.
const RUNS: u32 = 400;
/// How much longer a run with fewer interventions may take to reach its goal.
const LONGER: Span = Span::from_ms(2_000);
/// The smallest time saving that is worth another run.
const WAIT: Span = Span::from_ms(5);
/// How often the part of a wait to remove is halved before giving up.
const HALVES: u32 = 3;
/// The fewest members of a cluster.
const FEWEST: u8 = 3;

/// The kind of run that is tried next.
#[derive(Clone)]
enum Stage {
    /// The original run.
    Whole,
    /// Without some interventions. `before` is their number at the beginning of this pass; passes
    /// go on until one leaves none out.
    Fewer { pieces: Pieces, before: usize },
    /// With less network or disk noise, by applying the change at this index of `CALMER`.
    Calmer { change: usize, changed: bool },
    /// In a cluster of this size, perhaps with twice the time, because fewer members may need more.
    Smaller { nodes: u8, slow: bool },
    /// With a shorter wait before the intervention at index `place`. `part` 1 removes half of the
    /// wait, and 2 a quarter.
    Sooner { place: usize, part: u32 },
}

impl Stage {
    fn fewer(length: usize, before: usize) -> Self {
        let pieces = Pieces::new(length);
        Self::Fewer { pieces, before }
    }
}

/// The shortest run that still fails.
pub(super) struct FailingRun {
    pub(super) config: SimSettings,
    pub(super) interventions: Vec<(Time, SimAction)>,
    /// Its time limit.
    pub(super) until: Time,
    pub(super) failure: Failure,
}

/// A run that is being made short.
pub struct Shrink {
    seed: u64,
    config: SimSettings,
    /// The interventions that are left.
    interventions: Vec<(Time, SimAction)>,
    /// When a run ends that has not reached the goal.
    until: Time,
    judge: Judge,
    stage: Stage,
    /// Whether the cluster may have fewer members.
    may_be_smaller: bool,
    /// The configuration of the run in progress, if it is a new one.
    tried: Option<SimSettings>,
    trial: Option<Trial<SimAction>>,
    runs: u32,
    most_runs: u32,
    /// The number of interventions, and the length of the run, at the beginning.
    before: usize,
    length: Span,
    best: Option<RunRecord>,
    failure: Option<Failure>,
}

impl Shrink {
    /// Begins to shorten a run that reaches this goal.
    ///
    /// # Errors
    /// The part of the goal that cannot be read.
    pub fn of(record: &RunRecord, goal: &Goal) -> Result<Self, String> {
        let interventions = record.interventions.iter();
        let interventions = interventions.map(|one| (one.time, one.intervention.clone()));
        let interventions: Vec<(Time, SimAction)> = interventions.collect();
        Ok(Self {
            seed: record.seed,
            config: record.config.clone(),
            until: record.time + longer(goal),
            judge: Judge::new(goal)?,
            stage: Stage::Whole,
            may_be_smaller: false,
            tried: None,
            trial: None,
            runs: 0,
            most_runs: RUNS,
            before: interventions.len(),
            length: record.time.since(record.config.start),
            best: None,
            failure: None,
            interventions,
        })
    }

    /// Allows shrinking the cluster. Members that an intervention targets are kept.
    #[must_use]
    pub fn with_fewer_members(self) -> Self {
        Self {
            may_be_smaller: true,
            ..self
        }
    }

    /// Sets the limit of runs.
    #[must_use]
    pub fn with_runs(self, most_runs: u32) -> Self {
        Self { most_runs, ..self }
    }

    /// Executes at most this many events. Returns true when nothing more can be left out.
    pub fn advance(&mut self, mut events: u64) -> bool {
        while 0 < events {
            let Some(trial) = &mut self.trial else {
                if !self.try_next() {
                    return true;
                }
                continue;
            };
            let Some(reached) = trial.advance(&mut events) else {
                return false;
            };
            let trial = self.trial.take();
            match trial.filter(|_| reached) {
                Some(trial) => self.accept(&trial),
                None if matches!(self.stage, Stage::Whole) => return true,
                None => self.reject(),
            }
        }
        false
    }

    /// The number of interventions at the beginning, and in the shortest run so far.
    #[must_use]
    pub fn lengths(&self) -> (usize, usize) {
        (self.before, self.interventions.len())
    }

    /// The length of the run at the beginning, and the time that the shortest run so far takes to
    /// reach the goal.
    #[must_use]
    pub fn spans(&self) -> (Span, Span) {
        let best = self.best.as_ref();
        let now = best.map(|record| record.time.since(record.config.start));
        (self.length, now.unwrap_or(self.length))
    }

    /// The number of runs so far.
    #[must_use]
    pub fn runs(&self) -> u32 {
        self.runs
    }

    /// The shortest run so far, up to the moment at which it reaches the goal.
    #[must_use]
    pub fn shortest(&self) -> Option<&RunRecord> {
        self.best.as_ref()
    }

    /// The shortest failing run; `None` if no run failed.
    pub(super) fn failing(self) -> Option<FailingRun> {
        Some(FailingRun {
            config: self.config,
            interventions: self.interventions,
            until: self.until,
            failure: self.failure?,
        })
    }

    /// Keeps a shorter run, without what came after the goal.
    fn accept(&mut self, trial: &Trial<SimAction>) {
        self.interventions = trial.made().to_vec();
        self.best = Some(RunRecord::of(&trial.sim));
        if let Some(config) = self.tried.take() {
            self.config = config;
        }
        if let Some(failure) = trial.judge.failure() {
            // A broken invariant ends the run early. A failure to recover needs the full time.
            let failed = self.config.start + failure.after;
            self.until = trial.until().min(failed);
            self.failure = Some(failure.clone());
        }
        let length = self.interventions.len();
        match &mut self.stage {
            Stage::Whole => self.stage = Stage::fewer(length, usize::MAX),
            Stage::Smaller { .. } => {
                self.may_be_smaller = false;
                self.stage = Stage::fewer(length, usize::MAX);
            }
            Stage::Calmer { changed, .. } => *changed = true,
            Stage::Fewer { .. } | Stage::Sooner { .. } => {}
        }
    }

    /// Records that the last attempt missed the goal, and moves on to the next one.
    fn reject(&mut self) {
        self.tried = None;
        match &mut self.stage {
            Stage::Fewer { pieces, .. } => pieces.needed(),
            Stage::Calmer { change, .. } => *change += 1,
            Stage::Smaller { nodes, slow } => {
                *nodes += u8::from(*slow);
                *slow = !*slow;
            }
            Stage::Sooner { part, .. } => *part += 1,
            Stage::Whole => {}
        }
    }

    /// Begins the next run. Returns false if there is none.
    fn try_next(&mut self) -> bool {
        if self.most_runs <= self.runs {
            return false;
        }
        let Some(interventions) = self.propose() else {
            return false;
        };
        self.runs += 1;
        let last = interventions.last().map(|(last, _)| *last);
        // Extend the time limit to cover the last intervention.
        let until = match (&self.judge, last) {
            (Judge::Failure { .. }, Some(last)) => self.until.max(last),
            (_, Some(last)) => self.until.max(last + LONGER),
            (_, None) => self.until,
        };
        let config = self.tried.as_ref().unwrap_or(&self.config).clone();
        let start = (config, self.seed);
        self.trial = Some(Trial::new(start, interventions, until, self.judge.clone()));
        true
    }

    /// The interventions of the next run. `tried` gets its configuration, if that is a new one.
    fn propose(&mut self) -> Option<Vec<(Time, SimAction)>> {
        loop {
            let length = self.interventions.len();
            match &mut self.stage {
                Stage::Whole => return Some(self.interventions.clone()),
                Stage::Fewer { pieces, before } => {
                    if let Some(piece) = pieces.next(length) {
                        let mut fewer = self.interventions.clone();
                        fewer.drain(piece);
                        return Some(fewer);
                    }
                    self.stage = if length < *before {
                        Stage::fewer(length, length)
                    } else {
                        Stage::Calmer {
                            change: 0,
                            changed: false,
                        }
                    };
                }
                Stage::Calmer { change, changed } => {
                    // Only failing runs may get calmer settings. Other runs are shown with their
                    // original ones.
                    let is_failure = matches!(self.judge, Judge::Failure { .. });
                    if let Some(calm) = CALMER.get(*change).filter(|_| is_failure) {
                        let mut config = self.config.clone();
                        calm(&mut config);
                        if config != self.config {
                            self.tried = Some(config);
                            return Some(self.interventions.clone());
                        }
                        *change += 1;
                        continue;
                    }
                    self.stage = if *changed {
                        Stage::fewer(length, length)
                    } else {
                        Stage::Smaller {
                            nodes: FEWEST,
                            slow: false,
                        }
                    };
                }
                Stage::Smaller { nodes, slow } => {
                    let (nodes, slow) = (*nodes, *slow);
                    if let Some(same) = self.in_smaller_cluster(nodes, slow) {
                        return Some(same);
                    }
                    self.stage = Stage::Sooner { place: 0, part: 1 };
                }
                Stage::Sooner { place, part } => {
                    let (place, part) = (*place, *part);
                    return self.sooner(place, part);
                }
            }
        }
    }

    /// All interventions, in a cluster of at least this size. Members that an intervention targets
    /// get the lowest IDs.
    fn in_smaller_cluster(&mut self, nodes: u8, slow: bool) -> Option<Vec<(Time, SimAction)>> {
        let mut copy = self.interventions.clone();
        let named = copy.iter_mut().flat_map(|(_, one)| one.about());
        let mut named: Vec<NodeId> = named.map(|id| *id).collect();
        named.sort_unstable();
        named.dedup();
        let nodes = nodes.max(named.len() as u8);
        if !self.may_be_smaller || self.config.nodes <= nodes || self.config.voters.is_some() {
            return None;
        }
        self.stage = Stage::Smaller { nodes, slow };
        let fewer = SimSettings::new(nodes);
        let mut config = self.config.clone();
        (config.nodes, config.node.members) = (fewer.nodes, fewer.node.members);
        let start = config.start;
        self.tried = Some(config);
        let stretched = |time: Time| start + Span(time.since(start).0 << u32::from(slow));
        let renumbered =
            |(time, one): &(Time, SimAction)| (stretched(*time), one.renumbered(&named));
        Some(self.interventions.iter().map(renumbered).collect())
    }

    /// Shortens the wait before the intervention at index `place`, moving all later ones forward
    /// too.
    fn sooner(&mut self, mut place: usize, mut part: u32) -> Option<Vec<(Time, SimAction)>> {
        loop {
            let at = self.interventions.get(place)?.0;
            let before = place
                .checked_sub(1)
                .map(|before| self.interventions[before].0);
            let waited = at.since(before.unwrap_or(self.config.start));
            let less = Span(waited.0 >> part);
            if less < WAIT || HALVES < part {
                (place, part) = (place + 1, 1);
                continue;
            }
            self.stage = Stage::Sooner { place, part };
            let mut sooner = self.interventions.clone();
            for (time, _) in &mut sooner[place..] {
                *time = Time(time.0 - less.0);
            }
            return Some(sooner);
        }
    }
}

/// How much longer a run may take with fewer interventions. A failing run fails within its time, or
/// while the cluster should recover.
const fn longer(goal: &Goal) -> Span {
    match goal {
        Goal::Failure(_) => Span(0),
        _ => LONGER,
    }
}

/// Changes to the settings that each remove a source of noise from a run.
const CALMER: [fn(&mut SimSettings); 9] = [
    |config| config.voters = None,
    |config| config.link.loss_per_mille = 0,
    |config| config.link.duplicate_per_mille = 0,
    |config| config.link.reorder_per_mille = 0,
    |config| config.link = SimSettings::new(config.nodes).link,
    |config| config.disk = SimSettings::new(config.nodes).disk,
    |config| {
        let usual = SimSettings::new(config.nodes).node;
        config.node.compact_entries = usual.compact_entries;
        config.node.compact_bytes = usual.compact_bytes;
        config.node.keep_entries = usual.keep_entries;
        config.node.keep_bytes = usual.keep_bytes;
        config.node.snapshot_part_bytes = usual.snapshot_part_bytes;
    },
    |config| {
        if let Some(workload) = &mut config.workload {
            workload.ops_per_second /= 2;
        }
    },
    |config| {
        if let Some(workload) = &mut config.workload {
            workload.clients = workload.clients.div_ceil(2);
        }
    },
];
