//! What clients may still do when the tree has reached its share of the memory budget.
// See docs/design-rules.md#memory-budget.

use litemap::LiteMap;

use crate::base::id::SessionId;
use crate::base::time::{Span, Time};
use crate::node::replica::Replica;
use crate::request::{Acl, CreateMode, Op};
use crate::service::path;
use crate::service::tree::Tree;

/// The most bytes of paths, data and ACLs that one write may take from the reserve.
const SMALL_BYTES: usize = 1_024;
/// The reserve has a slot of each kind for each so many bytes of the limit.
const BYTES_PER_SLOT: u64 = 16 * SMALL_BYTES as u64;
/// One session's share of the slots, so that a runaway leaves some for the others.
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
/// if writes in flight, or a lowered limit, have left the tree far above that.
#[derive(Clone)]
pub(super) struct Reserve {
    slots: usize,
    sessions_before: u64,
    /// For ephemeral znodes, this is an upper bound until the next recount.
    used: Slots,
    loans: LiteMap<SessionId, Loan>,
    recount_at: Time,
}

#[derive(Clone)]
struct Loan {
    ephemerals_before: usize,
    used: Slots,
}

/// A count for each [`Purpose`] but the last, so that a runaway of one kind starves no other.
type Slots = [usize; 3];

/// What a write would do to the size of the tree.
#[derive(Default)]
pub(super) struct Growth {
    added: usize,
    freed: usize,
    purpose: Purpose,
}

/// What a write adds, from the strongest claim on the reserve to none.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
enum Purpose {
    #[default]
    Ephemeral,
    /// An ACL or a quota, which may stop the runaway.
    Guard,
    /// An empty znode, such as the parent of a lock.
    Parent,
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
        Some(self.reserve.get_or_insert_with(|| Reserve {
            slots: (self.bytes / BYTES_PER_SLOT) as usize,
            sessions_before: replica.machine.session_count(),
            used: Slots::default(),
            loans: LiteMap::new(),
            recount_at: replica.now,
        }))
    }

    pub(super) fn admits_session(&mut self, replica: &Replica) -> bool {
        self.reserve(replica)
            .is_none_or(|it| replica.machine.session_count() < it.sessions_before + it.slots as u64)
    }
}

impl Reserve {
    /// Whether a write may go ahead. Each `unanswered` request of its session may hold a slot too.
    pub(super) fn admits(
        &mut self,
        growth: &Growth,
        session: SessionId,
        unanswered: usize,
        replica: &Replica,
    ) -> bool {
        if growth.added <= growth.freed {
            return true;
        }
        if growth.purpose == Purpose::Data || growth.added > SMALL_BYTES {
            return false;
        }
        let kind = growth.purpose as usize;
        if self.used[kind] >= self.slots && replica.now >= self.recount_at {
            self.recount(replica);
        }
        if self.used[kind] >= self.slots {
            return false;
        }
        let owned = replica.machine.tree.ephemeral_count_of(session);
        let loan = self.loans.entry(session).or_insert(Loan {
            ephemerals_before: owned,
            used: Slots::default(),
        });
        loan.used[Purpose::Ephemeral as usize] = loan.ephemerals(owned);
        if loan.used[kind] + unanswered >= SLOTS_PER_SESSION {
            return false;
        }
        loan.used[kind] += 1;
        self.used[kind] += 1;
        true
    }

    fn recount(&mut self, replica: &Replica) {
        let machine = &replica.machine;
        self.recount_at = replica.now + RECOUNT_EVERY;
        self.loans.retain(|id, _| machine.session(*id).is_some());
        let loans = self.loans.iter();
        self.used[Purpose::Ephemeral as usize] = loans
            .map(|(id, loan)| loan.ephemerals(machine.tree.ephemeral_count_of(*id)))
            .sum();
    }
}

impl Loan {
    /// Any beyond the session's share were accepted before the tree was full.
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
            } => self.create(path, op.data_len(), acl, *mode, tree),
            Op::SetData { path, .. } => {
                let old = data_len(path, tree).unwrap_or(0);
                self.grow(path, op.data_len().saturating_sub(old), Purpose::Data);
            }
            Op::SetAcl { path, acl, .. } => self.grow(path, acl_len(acl), Purpose::Guard),
            Op::Delete { path, .. } => {
                self.freed += data_len(path, tree).map_or(0, |len| path.len() + len)
            }
            Op::Check { .. } => {}
        }
    }

    pub(super) fn create(
        &mut self,
        path: &str,
        len: usize,
        acl: &[Acl],
        mode: CreateMode,
        tree: &Tree,
    ) {
        let is_sequential = mode.is_sequential();
        // Clients that make sure of a path expect `NodeExists`.
        if !is_sequential && data_len(path, tree).is_some_and(|old| old >= len) && self.freed == 0 {
            return;
        }
        let purpose = if mode.is_ephemeral() {
            Purpose::Ephemeral
        } else if len == 0 && !is_sequential {
            Purpose::Parent
        } else {
            Purpose::Data
        };
        let digits = if is_sequential { SEQUENCE_DIGITS } else { 0 };
        self.grow(path, path.len() + digits + len + acl_len(acl), purpose);
    }

    fn grow(&mut self, path: &str, bytes: usize, purpose: Purpose) {
        if bytes > 0 {
            let is_quota = path.starts_with(path::QUOTA);
            self.added += bytes;
            self.purpose = self
                .purpose
                .max(if is_quota { Purpose::Guard } else { purpose });
        }
    }
}

fn data_len(path: &str, tree: &Tree) -> Option<usize> {
    Some(tree.get(path)?.data().map_or(0, <[u8]>::len))
}

/// The open ACL is not stored.
fn acl_len(acl: &[Acl]) -> usize {
    if acl == [Acl::open()] {
        return 0;
    }
    acl.iter().map(|it| it.scheme.len() + it.id.len()).sum()
}

#[cfg(test)]
mod tests;
