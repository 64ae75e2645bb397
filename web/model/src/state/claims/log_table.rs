//! The table of the logs. Its brief form has only the writes of clients, grouped by island.

use otterkeeper_sim::base::id::{Index, LogId, NodeId};
use otterkeeper_sim::raft::message::{Entry, Payload};

use crate::command;
use crate::state::observed::TAIL;
use crate::state::observed::logs::KEPT_BRIEFLY;
use crate::state::{Copies, Model};

/// The number of columns in the full form.
const COLUMNS: u64 = 8;

pub struct LogTable {
    pub is_brief: bool,
    pub columns: Vec<u64>,
    pub has_older: bool,
    pub has_newer: bool,
    pub rows: Vec<LogRow>,
}

#[derive(Clone, PartialEq)]
pub struct LogRow {
    pub node: NodeId,
    pub cells: Vec<Cell>,
    /// The position of the cell at the node's commit index.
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
        let furthest = last.saturating_sub(COLUMNS);
        let back = self.ui.log_back.min(furthest);
        let columns: Vec<u64> = (1..=COLUMNS)
            .map(|column| furthest - back + column)
            .collect();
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
        };
        let discarded = |node: NodeId| {
            let all = self.logs.discarded.iter();
            let is_write = |entry| command::is_write(&command::label(entry));
            let own = all.filter(move |it| it.node == node && is_write(&it.entry));
            own.take(2).map(|it| cell_of(&it.entry, Fate::Discarded))
        };
        let extra = members
            .iter()
            .map(|id| discarded(*id).count())
            .max()
            .unwrap_or(0);
        let is_listed = |node, index| self.entry(node, Index(index)).map(|it| self.is_listed(it));
        let newest = (last.saturating_sub(TAIL) + 1..=last).rev();
        let mut listed = newest.filter(|index| {
            members
                .iter()
                .any(|id| is_listed(*id, *index) == Some(true))
        });
        let mut columns: Vec<u64> = listed.by_ref().take(room - extra).collect();
        let has_older = listed.next().is_some();
        columns.reverse();
        let mut rows = Vec::new();
        for island in &islands {
            let newest = self.newest_write(island).filter(|_| has_captions);
            let mut caption = newest.map(|copies| (copies, island.len()));
            for &node in island {
                // Where one node has a write, another may have an entry of its own leader.
                let own = columns
                    .iter()
                    .filter(|index| is_listed(node, **index) != Some(false));
                let cells = own.map(|index| self.cell(node, Index(*index)));
                let mut cells: Vec<Cell> = cells.filter(|cell| *cell != Cell::Empty).collect();
                cells.extend(discarded(node));
                cells.resize(columns.len() + extra, Cell::Empty);
                rows.push(LogRow {
                    node,
                    cells,
                    edge: None,
                    caption: caption.take(),
                });
            }
        }
        LogTable {
            is_brief: true,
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
