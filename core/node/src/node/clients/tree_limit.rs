//! What clients may still do when the tree has reached its share of the memory budget.
// See docs/design-rules.md#memory-budget.

mod parents;

use alloc::string::String;
use alloc::vec::Vec;

use litemap::LiteMap;

use self::parents::{Parents, Paths};
use crate::base::id::SessionId;
use crate::base::time::{Span, Time};
use crate::node::replica::Replica;
use crate::request::{Acl, CreateMode, Op};
use crate::service::acl::{is_open, text_bytes};
use crate::service::path;
use crate::service::tree::Tree;

/// The most bytes of paths, data and ACLs that one write may take from the reserve.
const SMALL_BYTES: usize = 1_024;
/// The reserve has one slot of each kind per this many bytes of the limit.
const BYTES_PER_SLOT: u64 = 16 * SMALL_BYTES as u64;
/// One session's share of the slots, so that a runaway client leaves some for the others.
const SLOTS_PER_SESSION: usize = 64;
/// Looking for freed slots visits every borrower, so refused clients cannot force it more often.
const RECOUNT_EVERY: Span = Span::from_ms(100);
/// The digits that a sequential create appends.
const SEQUENCE_DIGITS: usize = 10;

#[derive(Clone)]
pub(super) struct TreeLimit {
    pub(super) bytes: u64,
    reserve: Option<Reserve>,
}

/// Room beyond the limit. It counts from the moment when the tree became full, so it is there even
/// if writes in flight, or a lowered limit, have left the tree far above that. Each [`Purpose`] has
/// its own part, so that runaway writes of one kind do not starve the others.
#[derive(Clone)]
pub(super) struct Reserve {
    slots: usize,
    /// An upper bound until the next recount.
    ephemerals: usize,
    guards: usize,
    parents: Parents,
    loans: LiteMap<SessionId, Loan>,
    recount_at: Time,
}

/// The slots that one session holds.
#[derive(Clone)]
struct Loan {
    ephemerals_before: usize,
    guards: usize,
}

/// What a write would do to the size of the tree.
#[derive(Default)]
pub(super) struct Growth {
    added: usize,
    /// The paths that it deletes, with their bytes.
    deleted: Vec<(String, usize)>,
    parents: Paths,
    /// The last ephemeral znode that it creates. A queue's worker also writes to its new claim.
    new_ephemeral: String,
    has_ephemeral: bool,
    has_guard: bool,
    has_data: bool,
}

/// What an operation adds.
#[derive(Clone, Copy)]
enum Purpose {
    Ephemeral,
    /// An ACL or a quota, which may stop a runaway client.
    Guard,
    /// An empty znode, such as the parent of a lock.
    Parent,
    /// Anything else. It has no claim on the reserve.
    Data,
}

impl TreeLimit {
    pub(super) const fn new() -> Self {
        Self {
            bytes: u64::MAX,
            reserve: None,
        }
    }

    /// The reserve, if the tree is full.
    pub(super) fn reserve(&mut self, replica: &Replica) -> Option<&mut Reserve> {
        if replica.machine.tree.counted_bytes() < self.bytes {
            self.reserve = None;
            return None;
        }
        let slots = (self.bytes / BYTES_PER_SLOT) as usize;
        Some(self.reserve.get_or_insert_with(|| Reserve {
            slots,
            ephemerals: 0,
            guards: 0,
            parents: Parents::new(slots.saturating_mul(SMALL_BYTES)),
            loans: LiteMap::new(),
            recount_at: replica.now,
        }))
    }
}

impl Reserve {
    /// Whether a write may go ahead. `unanswered` counts the requests of a session, each of which
    /// may hold a slot too. It gives `None` for a session that has no connection here.
    pub(super) fn admits(
        &mut self,
        growth: Growth,
        session: SessionId,
        unanswered: impl Fn(SessionId) -> Option<usize>,
        replica: &Replica,
    ) -> bool {
        // Deleting a borrowed znode refills the reserve, so it cannot also pay for something new.
        let deleted = growth.deleted.iter();
        let deleted = deleted.filter(|(path, _)| !self.parents.contains(session, path));
        if growth.added <= deleted.map(|(_, bytes)| bytes).sum() {
            return true;
        }
        if growth.has_data || growth.added > SMALL_BYTES {
            return false;
        }
        if !self.has_room(&growth) && replica.now >= self.recount_at {
            self.parents.recount(&unanswered, &replica.machine);
            self.recount(replica);
        }
        if !self.has_room(&growth) {
            return false;
        }
        let tree = &replica.machine.tree;
        let unanswered = unanswered(session).unwrap_or(0);
        if !growth.parents.is_empty() && !self.parents.has_share(session, unanswered, tree) {
            return false;
        }
        if growth.has_ephemeral || growth.has_guard {
            let owned = tree.ephemeral_count_of(session);
            let loan = self.loans.entry(session).or_insert(Loan {
                ephemerals_before: owned,
                guards: 0,
            });
            if growth.has_ephemeral && loan.ephemerals(owned) + unanswered >= SLOTS_PER_SESSION
                || growth.has_guard && loan.guards >= SLOTS_PER_SESSION
            {
                return false;
            }
            loan.guards += usize::from(growth.has_guard);
        }
        self.ephemerals += usize::from(growth.has_ephemeral);
        self.guards += usize::from(growth.has_guard);
        self.parents.lend(session, growth.parents);
        true
    }

    fn has_room(&self, growth: &Growth) -> bool {
        (!growth.has_ephemeral || self.ephemerals < self.slots)
            && (!growth.has_guard || self.guards < self.slots)
            && (growth.parents.is_empty() || self.parents.has_room())
    }

    fn recount(&mut self, replica: &Replica) {
        let machine = &replica.machine;
        self.recount_at = replica.now + RECOUNT_EVERY;
        self.loans.retain(|id, _| machine.session(*id).is_some());
        let loans = self.loans.iter();
        self.ephemerals = loans
            .map(|(id, loan)| loan.ephemerals(machine.tree.ephemeral_count_of(*id)))
            .sum();
    }
}

impl Loan {
    /// How many of a session's ephemeral znodes count against the reserve. Any beyond its share
    /// were accepted before the tree was full.
    fn ephemerals(&self, owned: usize) -> usize {
        owned
            .saturating_sub(self.ephemerals_before)
            .min(SLOTS_PER_SESSION)
    }
}

impl Growth {
    pub(super) fn add(&mut self, op: &Op, tree: &Tree) {
        match op {
            Op::Create {
                path, acl, mode, ..
            }
            | Op::CreateIfNotExists {
                path, acl, mode, ..
            } => self.create(path, op.data_len(), acl, *mode, tree),
            Op::SetData { path, .. } if *path == self.new_ephemeral => {
                self.grow(path, op.data_len(), Purpose::Ephemeral);
            }
            Op::SetData { path, .. } => {
                let old = data_len(path, tree).unwrap_or(0);
                self.grow(path, op.data_len().saturating_sub(old), Purpose::Data);
            }
            Op::SetAcl { path, acl, .. } => self.grow(path, acl_len(acl), Purpose::Guard),
            Op::Delete { path, .. } => {
                let freed = data_len(path, tree).map(|len| (path.clone(), path.len() + len));
                self.deleted.extend(freed);
            }
            Op::Check { .. }
            | Op::Require { .. }
            | Op::RaiseCounter { .. }
            | Op::CheckNotExists { .. }
            | Op::RemoveRecursive { .. }
            | Op::Invalid => {}
        }
    }

    fn create(&mut self, path: &str, len: usize, acl: &[Acl], mode: CreateMode, tree: &Tree) {
        let is_sequential = mode.is_sequential();
        // Clients that ensure that a path exists expect `NodeExists`.
        let exists = !is_sequential && data_len(path, tree).is_some_and(|old| old >= len);
        if exists && self.deleted.is_empty() {
            return;
        }
        let purpose = if mode.is_ephemeral() {
            Purpose::Ephemeral
        } else if len == 0 && !is_sequential {
            Purpose::Parent
        } else {
            Purpose::Data
        };
        if mode == CreateMode::Ephemeral {
            self.new_ephemeral = path.into();
        }
        let digits = if is_sequential { SEQUENCE_DIGITS } else { 0 };
        self.grow(path, path.len() + digits + len + acl_len(acl), purpose);
    }

    fn grow(&mut self, path: &str, bytes: usize, purpose: Purpose) {
        if bytes == 0 {
            return;
        }
        self.added += bytes;
        match purpose {
            _ if path.starts_with(path::QUOTA) => self.has_guard = true,
            Purpose::Guard => self.has_guard = true,
            Purpose::Ephemeral => self.has_ephemeral = true,
            Purpose::Parent => self.parents.push((path.into(), bytes)),
            Purpose::Data => self.has_data = true,
        }
    }
}

fn data_len(path: &str, tree: &Tree) -> Option<usize> {
    Some(tree.get(path)?.data().map_or(0, <[u8]>::len))
}

/// The open ACL is not stored.
fn acl_len(acl: &[Acl]) -> usize {
    if is_open(acl) { 0 } else { text_bytes(acl) }
}

#[cfg(test)]
mod tests;
