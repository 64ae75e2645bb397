//! Watch events that are generated only when their connection can accept them. The underlying
//! changes are stored once, for all connections.
// See docs/design-rules.md#cost.

use alloc::collections::{BTreeMap, BinaryHeap};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cmp::Reverse;

use crate::base::id::{ConnId, Index};
use crate::node::access::Identities;
use crate::node::io::NodeOutput;
use crate::node::replica::Replica;
use crate::request::{Acl, WatchCursor};
use crate::service::acl::Verdicts;
use crate::service::command::Change;
use crate::service::watch::history::Past;
use crate::service::watch::{Audience, Watches};

/// The changes of one entry that have fired watches.
#[derive(Clone, Default)]
pub(super) struct Burst {
    pub(super) changes: Vec<(WatchCursor, Change)>,
    /// For the watches of each table and path, the positions of the changes that fire them.
    pub(super) groups: Vec<Vec<u32>>,
    /// The groups of each connection.
    pub(super) watchers: BTreeMap<ConnId, Vec<u32>>,
}

impl Burst {
    /// The entry.
    pub(super) fn index(&self) -> Index {
        self.changes
            .first()
            .map_or(Index(0), |(cursor, _)| cursor.zxid())
    }

    /// Its estimated memory, including the per-connection state.
    pub(super) fn bytes(&self) -> u64 {
        const ITEM_BYTES: usize = 80;
        let changes = self
            .changes
            .iter()
            .map(|(_, change)| ITEM_BYTES + change.path.len());
        let watchers = self
            .watchers
            .values()
            .map(|groups| ITEM_BYTES + 4 * groups.len());
        changes.chain(watchers).sum::<usize>() as u64
    }
}

/// Some events of one connection.
#[derive(Clone)]
pub(super) struct Events {
    source: Source,
    reader: Reader,
}

#[derive(Clone)]
enum Source {
    Burst {
        burst: Arc<Burst>,
        /// For each of the connection's groups: its next change, the group, and the offset in it.
        next: BinaryHeap<Reverse<[u32; 3]>>,
    },
    /// What these persistent watches have missed after `since`.
    Replay {
        past: Past,
        watches: Watches,
        since: WatchCursor,
        cursor: WatchCursor,
    },
}

/// The connection, and what it could read at the time of the changes.
#[derive(Clone)]
struct Reader {
    conn: ConnId,
    ids: Identities,
    audience: Audience,
    verdicts: Verdicts,
}

impl Events {
    /// A connection's events of a burst.
    pub(super) fn of_burst(
        conn: ConnId,
        ids: Identities,
        audience: Audience,
        burst: Arc<Burst>,
    ) -> Self {
        let first = |&group: &u32| Reverse([burst.groups[group as usize][0], group, 0]);
        let next = burst
            .watchers
            .get(&conn)
            .into_iter()
            .flatten()
            .map(first)
            .collect();
        Self::new(conn, ids, audience, Source::Burst { burst, next })
    }

    /// The events that these watches would have had after `since`; `None` if the history does not
    /// reach so far back. ZooKeeper's protocol has no such replay.
    pub(super) fn missed(
        conn: ConnId,
        ids: Identities,
        watches: Watches,
        since: WatchCursor,
        replica: &Replica,
    ) -> Option<Self> {
        let source = Source::Replay {
            past: replica.history.since(since.completed())?,
            watches,
            since,
            cursor: since.completed().into(),
        };
        Some(Self::new(conn, ids, Audience::Native, source))
    }

    fn new(conn: ConnId, ids: Identities, audience: Audience, source: Source) -> Self {
        let verdicts = Verdicts::default();
        let reader = Reader {
            conn,
            ids,
            audience,
            verdicts,
        };
        Self { source, reader }
    }

    /// The entry of the burst that these events keep in memory.
    pub(super) fn burst_index(&self) -> Option<Index> {
        match &self.source {
            Source::Burst { burst, .. } => Some(burst.index()),
            Source::Replay { .. } => None,
        }
    }

    /// Emits events until the work reaches `limit`. Returns whether none are left.
    pub(super) fn emit(&mut self, limit: u64, replica: &mut Replica) -> bool {
        while !self.is_empty() && replica.work() < limit {
            self.emit_next(replica);
        }
        self.is_empty()
    }

    fn is_empty(&self) -> bool {
        match &self.source {
            Source::Burst { next, .. } => next.is_empty(),
            Source::Replay { past, .. } => past.is_empty(),
        }
    }

    fn emit_next(&mut self, replica: &mut Replica) {
        match &mut self.source {
            Source::Burst { burst, next } => {
                while let Some(Reverse([position, group, offset])) = next.pop() {
                    let later = burst.groups[group as usize].get(offset as usize + 1);
                    next.extend(later.map(|later| Reverse([*later, group, offset + 1])));
                    // Several watches of one connection cause one event.
                    if next
                        .peek()
                        .is_none_or(|Reverse([other, ..])| *other != position)
                    {
                        let (cursor, change) = &burst.changes[position as usize];
                        return self.reader.notify(*cursor, change, replica);
                    }
                    replica.spent += 1;
                }
            }
            Source::Replay {
                past,
                watches,
                since,
                cursor,
            } => past.show_next(|zxid, change| {
                *cursor = cursor.next(zxid);
                replica.spent += watches.cost_of(change);
                if *cursor > *since && watches.fired_by(change).next().is_some() {
                    self.reader.notify(*cursor, change, replica);
                }
            }),
        }
    }
}

impl Reader {
    fn notify(&mut self, cursor: WatchCursor, change: &Change, replica: &mut Replica) {
        let is_readable = change.is_visible(self.audience, |list| {
            self.verdicts.permits(list, self.ids.all(), Acl::READ)
        });
        replica.spent +=
            self.verdicts.take_cost() + u64::from(!is_readable) + change.path.len() as u64 / 1_024;
        if is_readable {
            let (conn, event) = (self.conn, change.event(cursor.zxid()));
            replica.out.push(NodeOutput::Notify {
                conn,
                event,
                cursor,
            });
        }
    }
}
