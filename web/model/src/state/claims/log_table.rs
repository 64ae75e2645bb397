//! The table of the logs, grouped by island. It starts at index 1 and has no holes: writes and
//! conflicts are labelled, other entries are narrow, and a long run of those is folded. Unless all
//! panels are open, bookkeeping entries shrink to slivers.

use otterkeeper_sim::base::id::{Index, LogId, NodeId};
use otterkeeper_sim::raft::message::{Entry, Payload};

use crate::command;
use crate::state::observed::TAIL;
use crate::state::{Copies, Model};

/// Widths in pixels, matching the style sheet: the whole table before it is measured, the narrowest
/// table that counts as roomy, and the captions of a split.
const USUAL: usize = 1_280;
const ROOMY: usize = 700;
const CAPTION: usize = 220;
/// The widths of the margins with the nodes' names, and of a labelled entry: cramped, and roomy.
const NAMES: [usize; 2] = [124, 224];
const LABELLED: [usize; 2] = [62, 103];
/// The width of a sliver, with its gap.
const SLIVER: usize = 7;
/// The longest run of narrow entries that is not folded, if there is room.
const UNFOLDED: u64 = 6;

pub struct LogTable {
    pub is_roomy: bool,
    pub columns: Vec<Column>,
    /// How many more columns follow, for discarded entries.
    pub discarded: usize,
    pub rows: Vec<LogRow>,
}

/// One index, or several that are folded.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Column {
    pub first: u64,
    pub last: u64,
    pub is_labelled: bool,
    /// Whether it has only bookkeeping, and so no heading either.
    pub is_sliver: bool,
}

impl Column {
    pub fn heading(&self) -> String {
        if self.first == self.last {
            self.first.to_string()
        } else {
            format!("{}\u{2013}{}", self.first, self.last)
        }
    }

    /// The columns from 1 to `last`. Runs of more than `unfolded` unlabelled entries are folded.
    fn all(labelled: &[u64], last: u64, unfolded: u64) -> Vec<Self> {
        let column = |first, last, is_labelled| Self {
            first,
            last,
            is_labelled,
            is_sliver: false,
        };
        let mut labelled = labelled.to_vec();
        labelled.sort_unstable();
        let (mut columns, mut next) = (Vec::new(), 1);
        for index in labelled.into_iter().chain([last + 1]) {
            if index - next > unfolded {
                columns.push(column(next, index - 1, false));
            } else {
                columns.extend((next..index).map(|single| column(single, single, false)));
            }
            columns.extend((index <= last).then(|| column(index, index, true)));
            next = index + 1;
        }
        columns
    }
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
    Entry(LogId, String, EntryStatus),
}

/// The status of an entry, as far as its node knows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EntryStatus {
    Unsynced,
    Open,
    Committed,
    /// Committed, but without effect: refused when it was applied, or a duplicate.
    Failed,
    Discarded,
}

impl Model {
    pub fn log_table(&self) -> LogTable {
        let (members, islands) = (self.cluster().members(), self.islands());
        let width = self.ui.log_width.unwrap_or(USUAL);
        let is_roomy = width >= ROOMY;
        let has_captions = islands.len() > 1 && is_roomy;
        let discarded = |node: NodeId| {
            let all = self.logs.discarded.iter();
            let is_write = |entry| command::is_write(&command::label(entry));
            let own = all.filter(move |lost| lost.node == node && is_write(&lost.entry));
            own.take(2).map(|lost| &lost.entry)
        };
        let extra = members.iter().map(|id| discarded(*id).count()).max();
        let extra = extra.unwrap_or(0);
        let lost = members.iter().flat_map(|id| discarded(*id));
        let [names, labelled] = [NAMES, LABELLED].map(|sizes| sizes[usize::from(is_roomy)]);
        let taken = names + extra * labelled + usize::from(has_captions) * CAPTION;
        let lost = lost.map(|entry| entry.id.index.0).min();
        let columns = self.columns(lost, width.saturating_sub(taken), labelled);
        let mut rows = Vec::new();
        for island in &islands {
            let newest = self.newest_write(island).filter(|_| has_captions);
            let mut caption = newest.map(|copies| (copies, island.len()));
            for &node in island {
                // A folded column takes the look of the last of its entries that the node has.
                let end = self.log_ends(node).0;
                let shown = |column: &Column| Index(end.0.clamp(column.first, column.last));
                let mut cells =
                    Vec::from_iter(columns.iter().map(|column| self.cell(node, shown(column))));
                cells.extend(discarded(node).map(|entry| cell_of(entry, EntryStatus::Discarded)));
                cells.resize(columns.len() + extra, Cell::Empty);
                rows.push(LogRow {
                    node,
                    cells,
                    edge: columns
                        .iter()
                        .map(shown)
                        .rposition(|index| index <= end && self.knows_committed(node, index)),
                    caption: caption.take(),
                });
            }
        }
        LogTable {
            is_roomy,
            discarded: extra,
            columns,
            rows,
        }
    }

    /// The columns with the most labels that fit into `room` pixels, where one takes `labelled`.
    /// `lost` is the first index at which a node has discarded a write.
    fn columns(&self, lost: Option<u64>, room: usize, labelled: usize) -> Vec<Column> {
        let members = self.cluster().members();
        let last = members.iter().map(|id| self.log_ends(*id).0.0).max();
        let last = last.unwrap_or(0);
        let tail = last.saturating_sub(TAIL) + 1..=last;
        if self.ui.more && self.ui.all_entries && self.course.attempt.is_none() {
            return Column::all(&Vec::from_iter(tail), last, 1);
        }
        let entries = |index| {
            members
                .iter()
                .filter_map(move |id| self.entry(*id, Index(index)))
        };

        let differs = |index: &u64| {
            entries(*index)
                .zip(entries(*index).skip(1))
                .any(|(a, b)| a.id != b.id)
        };
        let conflict = tail.clone().find(differs);
        // The index at which the logs diverge, or did until a node discarded its entries.
        let fork = conflict.or(lost.filter(|index| *index <= last));
        let mut listed = tail.rev().filter(|index| {
            Some(*index) != fork && entries(*index).any(|entry| self.is_listed(entry))
        });
        let wanted = listed.next().into_iter().chain(fork).chain(listed);
        let mut wanted = Vec::from_iter(wanted.take((room / labelled).max(2)));
        let width = |column: &Column| {
            if column.is_labelled {
                labelled
            } else if column.is_sliver {
                SLIVER
            } else {
                13 + 8 * column.heading().chars().count()
            }
        };
        let is_bookkeeping = |index| {
            entries(index).next().is_some() && !entries(index).any(|entry| self.is_listed(entry))
        };
        // Reading all of a long fold would take too long.
        let is_sliver = |column: &Column| {
            !self.ui.more
                && !column.is_labelled
                && column.last - column.first < TAIL
                && (column.first..=column.last).all(is_bookkeeping)
        };
        loop {
            let [open, folded] = [UNFOLDED, 1].map(|unfolded| {
                let mut columns = Column::all(&wanted, last, unfolded);
                for column in &mut columns {
                    column.is_sliver = is_sliver(column);
                }
                columns
            });
            let fits = |columns: &[Column]| columns.iter().map(width).sum::<usize>() <= room;
            if fits(&open) {
                return open;
            }
            // A conflict and the newest write are never hidden.
            if fits(&folded) || wanted.len() <= 1 + usize::from(conflict.is_some()) {
                return folded;
            }
            wanted.pop();
        }
    }

    /// Whether the table also labels the empty entry with which each leader begins its term.
    pub fn lists_no_ops(&self) -> bool {
        self.look() == Some("terms")
    }

    pub(crate) fn is_listed(&self, entry: &Entry) -> bool {
        if entry.payload == Payload::Noop {
            return self.lists_no_ops();
        }
        command::is_write(&command::label(entry))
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
        let status = if !self.knows_committed(node, index) {
            if index > durable {
                EntryStatus::Unsynced
            } else {
                EntryStatus::Open
            }
        } else if self.logs.has_failed(entry.id) {
            EntryStatus::Failed
        } else {
            EntryStatus::Committed
        };
        cell_of(entry, status)
    }
}

fn cell_of(entry: &Entry, status: EntryStatus) -> Cell {
    Cell::Entry(entry.id, command::label(entry), status)
}

#[cfg(test)]
mod tests {
    use crate::state::{Model, NODES, SEED, Ui};

    #[test]
    fn the_first_log_is_one_write_between_slivers_except_among_all_panels() {
        let mut model = Model::first_screen(NODES, SEED);
        let columns = model.log_table().columns;
        let wide = Vec::from_iter(columns.iter().filter(|column| !column.is_sliver));
        assert!(columns.len() > 1 && wide.len() == 1 && wide[0].is_labelled);
        model.update(Ui::ToggleMore);
        assert!(
            !model
                .log_table()
                .columns
                .iter()
                .any(|column| column.is_sliver)
        );
    }
}
