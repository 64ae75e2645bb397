//! Scenarios that are played with a few buttons: the ZooKeeper scenes and the challenges.
//!
//! The core parses their files as lessons. `begin` lines set the cluster up, with one intervention
//! each, and a challenge is solved when the checks of its steps have held, one step after the
//! other. What only the page needs is in comments:
//!
//! ```text
//! #+ isolate 300ms: isolate $node
//! #+ campaign 60ms until seen * is leader: campaign $node
//! #! isolate-1 campaign-4
//! ```
//!
//! `#+` defines a button: its name, for how long time runs after it in a challenge, and its script.
//! With `$node`, `$link` or `$client`, the visitor also picks a target. `$count` numbers the values
//! that are written. A `retired` button is not offered, but old links can still press it.
//! `#!` is the solution of a challenge, and `#-` the conditions of a dead end.
//! `look` chooses what is in sight: the `clients`, the `logs`, the logs with the first entries of
//! `terms`, or the logs and all `links`.

use std::sync::LazyLock;

use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::scenario::{self, Lesson, Order};

const SOURCES: &[&str] = &[
    include_str!("../../../www/scenes/queue.scenario"),
    include_str!("../../../www/scenes/configuration.scenario"),
    include_str!("../../../www/scenes/membership.scenario"),
    include_str!("../../../www/scenes/lock.scenario"),
    include_str!("../../../www/challenges/1-crown.scenario"),
    include_str!("../../../www/challenges/2-three-leaders.scenario"),
    include_str!("../../../www/challenges/3-stale-read.scenario"),
    include_str!("../../../www/challenges/4-two-holders.scenario"),
    include_str!("../../../www/challenges/5-standstill.scenario"),
    include_str!("../../../www/challenges/6-overwrite.scenario"),
    include_str!("../../../www/rules/1-forget-vote.scenario"),
    include_str!("../../../www/rules/2-no-log-check.scenario"),
    include_str!("../../../www/rules/3-old-term.scenario"),
    include_str!("../../../www/rules/4-own-fsync.scenario"),
    include_str!("../../../www/rules/5-equal-timeouts.scenario"),
    include_str!("../../../www/rules/6-no-pre-vote.scenario"),
    include_str!("../../../www/rules/7-deposed-reads.scenario"),
];

static BOARDS: LazyLock<Vec<Board>> =
    LazyLock::new(|| SOURCES.iter().copied().filter_map(Board::parse).collect());

pub struct Board {
    /// Its name is `scene-NAME`, `challenge-NAME` or `rule-NAME`, the prefix of its texts' keys.
    pub lesson: Lesson,
    pub buttons: Vec<Button>,
    pub solution: Vec<&'static str>,
    /// The states that put the goal out of reach, as conditions separated by semicolons.
    pub(crate) dead_ends: Vec<&'static str>,
}

pub struct Button {
    pub name: &'static str,
    /// For how long time runs after a move, unless `until` holds earlier.
    pub(crate) span: Span,
    pub(crate) until: Option<&'static str>,
    pub(crate) script: &'static str,
    pub(crate) is_retired: bool,
}

impl Board {
    fn parse(source: &'static str) -> Option<Self> {
        let marked = |mark| {
            source
                .lines()
                .filter_map(move |line| line.strip_prefix(mark))
        };
        Some(Self {
            lesson: Lesson::parse(source).ok()?,
            buttons: marked("#+ ").map(Button::parse).collect::<Option<_>>()?,
            dead_ends: marked("#- ").collect(),
            solution: marked("#! ").flat_map(|line| line.split(' ')).collect(),
        })
    }

    pub fn key(&self) -> &str {
        &self.lesson.name
    }

    /// The name in addresses.
    pub fn name(&self) -> &str {
        self.key().split_once('-').unwrap_or_default().1
    }

    /// Whether it is a challenge with a planted bug.
    pub fn is_rule(&self) -> bool {
        matches!(self.key().split_once('-'), Some(("rule", _)))
    }

    /// The storage key of the visitor's best score. It starts with `challenge-` for rules too,
    /// because browsers may still have finished steps stored at `rule-NAME`.
    pub fn score_key(&self) -> String {
        format!("challenge-{}", self.name())
    }

    /// The number of moves to beat: one more than the solution needs.
    pub const fn par(&self) -> u64 {
        self.solution.len() as u64 + 1
    }

    /// How many interventions set the cluster up.
    pub(crate) fn setup_len(&self) -> usize {
        let begin = self.lesson.scenes[0].begin.iter();
        begin.filter(|order| matches!(order, Order::Do(_))).count()
    }
}

impl Button {
    fn parse(line: &'static str) -> Option<Self> {
        let (head, script) = line.split_once(':')?;
        let until = head.split_once(" until ").map(|(_, condition)| condition);
        let mut words = head.split(' ');
        let name = words.next()?;
        let span = scenario::span(words.next().unwrap_or("0ms")).ok()?;
        Some(Self {
            name,
            span,
            until,
            script: script.trim(),
            is_retired: head.ends_with(" retired"),
        })
    }

    /// The translation key of the button's label.
    pub fn key(&self) -> String {
        format!("move-{}", self.name)
    }
}

pub(crate) fn all() -> impl Iterator<Item = &'static Board> {
    BOARDS.iter()
}

pub fn scenes() -> impl Iterator<Item = &'static Board> {
    all().filter(|board| board.solution.is_empty())
}

pub fn challenges() -> impl Iterator<Item = &'static Board> {
    all().filter(|board| !board.solution.is_empty())
}
