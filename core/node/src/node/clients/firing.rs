//! Methods of [`Clients`] that fire the watches of an entry's changes.
//!
//! The first changes become events at once. If that takes long, the rest are only matched with
//! their watchers, in as many steps as that needs. Meanwhile the node applies and answers nothing,
//! so no client sees the new state before its events.
// See docs/design-rules.md#cost.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use super::Clients;
use super::events::Burst;
use crate::base::id::{ConnId, Index};
use crate::node::io::NodeOutput;
use crate::node::replica::Replica;
use crate::request::{Acl, WatchCursor};
use crate::service::acl;
use crate::service::command::Change;
use crate::service::machine::cost_of_path;
use crate::service::watch::{Table, Watches};

/// The changes of one `create` or `delete`.
const FEW_CHANGES: usize = 2;

/// An entry whose changes are being matched with watchers. If it has no changes, it only pauses
/// serving after a step has used up its work budget.
#[derive(Clone, Default)]
pub(super) struct Matching {
    unmatched: VecDeque<(WatchCursor, Change)>,
    pub(super) burst: Burst,
    /// The group of each persistent watch that has fired, and of each recursive one.
    persistent: [BTreeMap<String, usize>; 2],
    /// The connections whose replies wait for this.
    pub(super) waiting: BTreeSet<ConnId>,
}

impl Matching {
    /// Matches the next change, or some of its one-shot watches if they cost more than `slice`.
    /// Returns the cost.
    fn advance(&mut self, watches: &mut Watches, slice: u64) -> u64 {
        let Some((cursor, change)) = self.unmatched.pop_front() else {
            return 0;
        };
        let (position, mut cost) = (self.burst.changes.len() as u32, watches.cost_of(&change));
        let mut is_fired = self
            .burst
            .groups
            .last()
            .is_some_and(|group| group[0] == position);
        // One-shot watches come first, so no persistent one is counted twice.
        for (table, path) in Vec::from_iter(watches.fired_by(&change)) {
            let (new, each) = (self.burst.groups.len(), cost_of_path(path));
            (is_fired, cost) = (true, cost + each);
            if table.is_one_shot() {
                let most = slice.div_ceil(each) as usize;
                let conns = watches.take_watchers(table, path, most);
                cost += each * conns.len() as u64;
                self.add_group(position, &conns);
                if conns.len() == most {
                    self.unmatched.push_front((cursor, change));
                    return cost;
                }
                continue;
            }
            let known = &mut self.persistent[usize::from(table == Table::Recursive)];
            let group = *known.entry(path.into()).or_insert(new);
            if group == new {
                let conns = watches.take_watchers(table, path, usize::MAX);
                cost += conns.len() as u64 / 2;
                self.add_group(position, &conns);
            } else {
                self.burst.groups[group].push(position);
            }
        }
        if is_fired {
            self.burst.changes.push((cursor, change));
        }
        cost
    }

    fn add_group(&mut self, position: u32, conns: &[ConnId]) {
        let group = self.burst.groups.len() as u32;
        self.burst.groups.push(vec![position]);
        for conn in conns {
            self.burst.watchers.entry(*conn).or_default().push(group);
        }
    }
}

impl Clients {
    /// Sends the events of an entry to the clients that watch its changes and may read them.
    pub(in crate::node) fn notify(
        &mut self,
        index: Index,
        changes: &[Change],
        replica: &mut Replica,
    ) {
        if self.watches.is_empty() {
            return;
        }
        // While an earlier burst is pending, generating events now would only pile them up.
        let is_held_up = changes.len() > FEW_CHANGES && !self.backlogs.is_empty();
        let limit = replica.work() + replica.config.slice_cost().div_ceil(16);
        let mut changes = (1..)
            .map(|seen| WatchCursor::new(index, seen))
            .zip(changes)
            .peekable();
        while !is_held_up
            && replica.work() < limit
            && let Some((cursor, change)) = changes.next_if(|(_, change)| is_cheap(change))
        {
            self.fire(cursor, change, replica);
        }
        if changes.peek().is_some() {
            let matching = self.matching.get_or_insert_default();
            matching
                .unmatched
                .extend(changes.map(|(cursor, change)| (cursor, change.clone())));
            self.match_watches(replica);
        }
    }

    fn fire(&mut self, cursor: WatchCursor, change: &Change, replica: &mut Replica) {
        let (conns, before) = (&self.conns, self.watches.len());
        self.watches
            .fire(change, cursor.zxid(), &mut |conn, event| {
                let client = conns.get(&conn).filter(|client| client.restoring.is_none());
                let may_read = client.is_some_and(|client| {
                    change.is_visible(client.audience(), |list| {
                        acl::permits(list, client.ids.all(), Acl::READ)
                    })
                });
                if may_read {
                    replica.out.push(NodeOutput::Notify {
                        conn,
                        event,
                        cursor,
                    });
                } else {
                    replica.spent += 1;
                }
            });
        replica.spent += (before - self.watches.len()) as u64 + self.watches.cost_of(change) - 1;
    }

    /// Whether nothing may be applied or answered, because earlier work is unfinished.
    pub(in crate::node) const fn is_matching(&self) -> bool {
        self.matching.is_some()
    }

    /// Matches the next slice of changes. After the last, each watcher gets its events.
    pub(in crate::node) fn match_watches(&mut self, replica: &mut Replica) {
        let Some(matching) = &mut self.matching else {
            return;
        };
        let slice = replica.config.slice_cost();
        let limit = replica.work() + slice;
        while replica.work() < limit && !matching.unmatched.is_empty() {
            replica.spent += matching.advance(&mut self.watches, slice);
        }
        let Some(Matching { burst, waiting, .. }) = self
            .matching
            .take_if(|matching| matching.unmatched.is_empty())
        else {
            return;
        };
        if !burst.changes.is_empty() {
            self.queue_burst(burst, replica);
        }
        for conn in waiting {
            self.serve(conn, replica);
        }
    }
}

/// Whether a change can become an event for every connection within one step.
fn is_cheap(change: &Change) -> bool {
    let mut lists = change.acl.iter().chain(&change.parent_acl);
    change.path.len() < 256 && lists.all(|list| !acl::is_long(list.len()))
}
