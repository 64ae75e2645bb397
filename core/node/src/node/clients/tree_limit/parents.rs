//! The empty znodes that were created from a full tree's reserve. They are tracked by path, so
//! that their room comes back whoever deletes them.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use super::SLOTS_PER_SESSION;
use crate::base::id::SessionId;
use crate::service::machine::Machine;
use crate::service::tree::{Lifetime, Tree};

/// The estimated memory of an empty container, without its path and ACL.
pub(super) const BESIDE_PATH: usize = 128;
/// A recount looks up every path within one step, so even a large budget allows only this much.
const MOST_BYTES: usize = 2 << 20;

/// The empty znodes that one write creates, with their bytes.
pub(super) type Paths = Vec<(String, usize)>;

#[derive(Clone)]
pub(super) struct Parents {
    limit: usize,
    /// An upper bound until the next recount.
    used: usize,
    /// The writes that count against each session's share, oldest first.
    held: BTreeMap<SessionId, Vec<Paths>>,
    /// The borrowed znodes of ended sessions, and containers that only wait for clean-up.
    left: BTreeMap<String, usize>,
}

impl Parents {
    pub(super) fn new(bytes: usize) -> Self {
        Self {
            limit: bytes.min(MOST_BYTES),
            used: 0,
            held: BTreeMap::new(),
            left: BTreeMap::new(),
        }
    }

    pub(super) const fn has_room(&self) -> bool {
        self.used < self.limit
    }

    /// Whether a session may borrow more.
    pub(super) fn has_share(&mut self, session: SessionId, unanswered: usize, tree: &Tree) -> bool {
        let Some(held) = self.held.get_mut(&session) else {
            return true;
        };
        if held.len() >= SLOTS_PER_SESSION {
            release(held, unanswered, &mut self.left, tree);
        }
        held.len() < SLOTS_PER_SESSION
    }

    pub(super) fn lend(&mut self, session: SessionId, paths: Paths) {
        if paths.is_empty() {
            return;
        }
        self.used += paths.iter().map(|(_, bytes)| cost(*bytes)).sum::<usize>();
        let held = self.held.entry(session).or_default();
        // A path that is created again and again takes only one slot.
        held.retain(|other| *other != paths);
        held.push(paths);
    }

    /// Whether this session, or one that no longer counts it, has borrowed the path.
    pub(super) fn contains(&self, session: SessionId, path: &str) -> bool {
        let mut held = self.held.get(&session).into_iter().flatten().flatten();
        held.any(|(other, _)| other == path) || self.left.contains_key(path)
    }

    pub(super) fn recount(
        &mut self,
        unanswered: impl Fn(SessionId) -> Option<usize>,
        machine: &Machine,
    ) {
        let tree = machine.tree();
        self.held.retain(|session, held| {
            if machine.session(*session).is_none() {
                self.left.extend(held.drain(..).flatten());
            } else if let Some(unanswered) = unanswered(*session) {
                // Without a connection, any of its writes may still be in flight.
                release(held, unanswered, &mut self.left, tree);
            }
            !held.is_empty()
        });
        self.left.retain(|path, _| tree.get(path).is_some());
        let held = self
            .held
            .values()
            .flatten()
            .flatten()
            .map(|(_, bytes)| bytes);
        self.used = held.chain(self.left.values()).map(|size| cost(*size)).sum();
    }
}

const fn cost(bytes: usize) -> usize {
    bytes + BESIDE_PATH
}

/// Takes deleted znodes and unused containers out of a session's share. While it has `unanswered`
/// requests, a missing znode may not have been created yet.
fn release(
    held: &mut Vec<Paths>,
    unanswered: usize,
    left: &mut BTreeMap<String, usize>,
    tree: &Tree,
) {
    let in_flight = held.split_off(held.len().saturating_sub(unanswered));
    let mut is_held = |(path, bytes): &(String, usize)| {
        let Some((facts, _)) = tree.get(path).map(|znode| znode.open()) else {
            return false;
        };
        let is_unused = facts.lifetime() == Lifetime::Container
            && facts.counter != 0
            && facts.num_children == 0;
        if is_unused {
            left.insert(path.clone(), *bytes);
        }
        !is_unused
    };
    held.retain_mut(|paths| {
        paths.retain(&mut is_held);
        !paths.is_empty()
    });
    held.extend(in_flight);
}
