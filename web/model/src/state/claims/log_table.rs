//! The table of the logs. Its brief form has only writes and conflicts, grouped by island.

use otterkeeper_sim::base::id::{Index, LogId, NodeId};
use otterkeeper_sim::raft::message::{Entry, Payload};

use crate::command;
use crate::state::observed::TAIL;
use crate::state::observed::logs::KEPT_BRIEFLY;
use crate::state::{Copies, Model};

/// The full form has this many columns, and one more per `FULL_COLUMN` pixels of extra width.
const COLUMNS: usize = 5;
const FULL_COLUMN: usize = 110;
/// A wider window than this gives the brief form more columns, in pixels.
const USUAL_WIDTH: usize = 1_280;
const WIDTH_PER_COLUMN: usize = 400;

pub struct LogTable {
    pub is_brief: bool,
    /// The index of each column.
    pub columns: Vec<u64>,
    /// How many more columns follow, for discarded entries.
    pub discarded: usize,
    pub has_older: bool,
    pub has_newer: bool,
    pub rows: Vec<LogRow>,
}

#[derive(Clone, PartialEq)]
pub struct LogRow {
    pub node: NodeId,
    pub cells: Vec<Cell>,
    /// The position of the last cell up to the node's commit index.
    pub edge: Option<usize>,
    /// In the first row of an island: its newest write, and its number of rows.
    pub caption: Option<(Copies, usize)>,
}

#[derive(Clone, PartialEq, Debug)]
pub enum Cell {
    Empty,
    Snapshot,
    /// An entry of a dead node that the page cannot read.
    OnDisk,
    Entry(LogId, String, Fate),
}

/// What has become of an entry, as far as its node has learned.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fate {
    Unsynced,
    Open,
    Committed,
    /// Committed, but without effect: refused when it was applied, or a duplicate.
    Failed,
    Discarded,
}

impl Model {
    pub fn log_table(&self) -> LogTable {
        let members = self.cluster().members();
        let last = members
            .iter()
            .map(|id| self.log_ends(*id).0.0)
            .max()
            .unwrap_or(0);
        if !self.ui.more || self.course.attempt.is_some() {
            return self.brief_table(last);
        }
        let count = (COLUMNS + self.ui.width.saturating_sub(USUAL_WIDTH) / FULL_COLUMN) as u64;
        let furthest = last.saturating_sub(count);
        let back = self.ui.log_back.min(furthest);
        let columns: Vec<u64> = (1..=count).map(|column| furthest - back + column).collect();
        let row = |node| {
            let commit = self.cluster().member(node).map(|member| member.commit.0);
            let cell = |index| {
                self.just_discarded(node, index)
                    .unwrap_or_else(|| self.cell(node, index))
            };
            LogRow {
                node,
                cells: columns.iter().copied().map(Index).map(cell).collect(),
                edge: columns.iter().position(|index| Some(*index) == commit),
                caption: None,
            }
        };
        LogTable {
            is_brief: false,
            discarded: 0,
            rows: members.into_iter().map(row).collect(),
            columns,
            has_older: back < furthest,
            has_newer: back > 0,
        }
    }

    fn brief_table(&self, last: u64) -> LogTable {
        let (members, islands) = (self.cluster().members(), self.islands());
        let has_captions = islands.len() > 1 && !self.ui.narrow;
        let is_cramped = has_captions && !self.course.learning;
        let room = if self.ui.narrow {
            3
        } else if is_cramped {
            4
        } else {
            6
        } + self.ui.width.saturating_sub(USUAL_WIDTH) / WIDTH_PER_COLUMN;
        let discarded = |node: NodeId| {
            let all = self.logs.discarded.iter();
            let is_write = |entry| command::is_write(&command::label(entry));
            let own = all.filter(move |it| it.node == node && is_write(&it.entry));
            own.take(2).map(|it| &it.entry)
        };
        let extra = members
            .iter()
            .map(|id| discarded(*id).count())
            .max()
            .unwrap_or(0);
        let entries = |index| {
            members
                .iter()
                .filter_map(move |id| self.entry(*id, Index(index)))
        };
        let tail = last.saturating_sub(TAIL) + 1..=last;
        // Where the logs part, or parted until a node discarded its entries.
        let differs = |index: &u64| {
            entries(*index)
                .zip(entries(*index).skip(1))
                .any(|(a, b)| a.id != b.id)
        };
        let lost = members.iter().flat_map(|id| discarded(*id));
        let conflict = tail
            .clone()
            .find(differs)
            .or(lost.map(|it| it.id.index.0).min());
        let is_listed = |index: &u64| entries(*index).any(|it| self.is_listed(it));
        let mut listed = tail
            .rev()
            .filter(is_listed)
            .filter(|it| Some(*it) != conflict);
        let wanted = conflict.into_iter().chain(listed.by_ref());
        let mut columns = Vec::from_iter(wanted.take((room - extra).max(2)));
        let has_older = listed.next().is_some();
        columns.sort_unstable();
        let mut rows = Vec::new();
        for island in &islands {
            let newest = self.newest_write(island).filter(|_| has_captions);
            let mut caption = newest.map(|copies| (copies, island.len()));
            for &node in island {
                let mut indexes = columns.iter().copied().map(Index);
                let mut cells = Vec::from_iter(indexes.clone().map(|it| self.cell(node, it)));
                cells.extend(discarded(node).map(|it| cell_of(it, Fate::Discarded)));
                cells.resize(columns.len() + extra, Cell::Empty);
                rows.push(LogRow {
                    node,
                    cells,
                    edge: indexes.rposition(|it| {
                        it <= self.log_ends(node).0 && self.knows_committed(node, it)
                    }),
                    caption: caption.take(),
                });
            }
        }
        LogTable {
            is_brief: true,
            discarded: extra,
            columns,
            has_older,
            has_newer: false,
            rows,
        }
    }

    /// Whether the brief form also has the empty entry with which each leader begins its term.
    pub fn lists_no_ops(&self) -> bool {
        self.look() == Some("terms")
    }

    pub(crate) fn is_listed(&self, entry: &Entry) -> bool {
        if entry.payload == Payload::Noop {
            return self.lists_no_ops();
        }
        command::is_write(&command::label(entry))
    }

    /// The full form has no spare cells, so a discarded entry stays in its own for a moment.
    fn just_discarded(&self, node: NodeId, index: Index) -> Option<Cell> {
        let mut all = self.logs.discarded.iter();
        let found = all.find(|it| it.node == node && it.entry.id.index == index)?;
        let is_recent = self.cluster().now().since(found.at) < KEPT_BRIEFLY;
        is_recent.then(|| cell_of(&found.entry, Fate::Discarded))
    }

    fn cell(&self, node: NodeId, index: Index) -> Cell {
        let (last, durable) = self.log_ends(node);
        let Some(entry) = self.entry(node, index) else {
            return match self.cluster().member(node) {
                Some(member) if index < member.first => Cell::Snapshot,
                None if index <= last => Cell::OnDisk,
                _ => Cell::Empty,
            };
        };
        let fate = if !self.knows_committed(node, index) {
            if index > durable {
                Fate::Unsynced
            } else {
                Fate::Open
            }
        } else if self.logs.has_failed(entry.id) {
            Fate::Failed
        } else {
            Fate::Committed
        };
        cell_of(entry, fate)
    }
}

fn cell_of(entry: &Entry, fate: Fate) -> Cell {
    Cell::Entry(entry.id, command::label(entry), fate)
}
