//! The index of a page: a Patricia trie of the bits that distinguish adjacent keys, as in a String
//! B-tree (Ferragina and Grossi, 1999).
//!
//! The trie stores no keys. A search tests only the bits at its forks, which leads it to the key
//! that shares the longest prefix with its own. One comparison with that key then gives the exact
//! position, however long the keys are and wherever they differ.

use alloc::vec::Vec;
use core::hint::{black_box, select_unpredictable};

use super::{GROWTH, Key};
use crate::base::prefix;

const FORKS_PER_CACHE_LINE: usize = 8;

/// The position of a bit in a key. A key is read as a sequence of [`symbol`]s of 64 bits each.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Bit(u64);

impl Bit {
    /// The first bit in which two keys differ. It is set in the greater one.
    #[inline]
    pub(super) fn between(a: Key<'_>, b: Key<'_>) -> Option<Self> {
        let at = if a.first == b.first {
            1 + prefix::shared(a.rest, b.rest)
        } else {
            0
        };
        let difference = symbol(a, at) ^ symbol(b, at);
        (difference != 0).then(|| Self(at as u64 * 64 + u64::from(difference.leading_zeros())))
    }

    #[inline]
    fn is_set(self, key: Key<'_>) -> bool {
        (symbol(key, (self.0 / 64) as usize) << (self.0 % 64)) >> 63 == 1
    }
}

/// The key's number, then its bytes. A ninth bit tells a zero byte from the end of the key.
#[inline]
fn symbol(key: Key<'_>, at: usize) -> u64 {
    match key.rest.get(at.wrapping_sub(1)) {
        Some(&byte) => 0x100 | u64::from(byte),
        None if at == 0 => key.first,
        None => 0,
    }
}

/// A [`Bit`], and in the lowest byte the number of keys to the left, where that bit is clear.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Fork(u64);

impl Fork {
    const fn new(bit: Bit, left: usize) -> Self {
        Self(bit.0 << 8 | left as u64)
    }

    const fn bit(self) -> Bit {
        Bit(self.0 >> 8)
    }

    const fn left(self) -> usize {
        self.0 as u8 as usize
    }
}

/// The keys in the slots `first..=last`, and the position of their top fork.
#[derive(Clone, Copy)]
struct Subtree {
    fork: usize,
    first: usize,
    last: usize,
}

impl Subtree {
    const fn is_leaf(self) -> bool {
        self.first == self.last
    }

    #[inline]
    fn child(self, fork: Fork, is_right: bool) -> Self {
        let middle = self.first + fork.left();
        Self {
            fork: self.fork + select_unpredictable(is_right, fork.left(), 1),
            first: select_unpredictable(is_right, middle, self.first),
            last: select_unpredictable(is_right, self.last, middle - 1),
        }
    }

    #[inline]
    fn towards(self, fork: Fork, slot: usize) -> Self {
        self.child(fork, slot >= self.first + fork.left())
    }
}

/// The forks in preorder. A subtree of `n` keys has `n - 1` forks, so they need no pointers.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub(super) struct Trie(Vec<Fork>);

impl Trie {
    pub(super) const fn len(&self) -> usize {
        self.0.len()
    }

    const fn root(&self) -> Subtree {
        Subtree {
            fork: 0,
            first: 0,
            last: self.0.len(),
        }
    }

    /// The slot of a key that shares the longest prefix with `key`.
    #[inline]
    pub(super) fn nearest(&self, key: Key<'_>) -> usize {
        let mut tree = self.root();
        while !tree.is_leaf() {
            let fork = self.0[tree.fork];
            tree = tree.child(fork, fork.bit().is_set(key));
        }
        tree.first
    }

    /// The number of keys before `key`, given the slot of the nearest key and that key.
    #[inline]
    pub(super) fn rank(
        &self,
        key: Key<'_>,
        slot: usize,
        nearest: Key<'_>,
        counts_equal: bool,
    ) -> usize {
        let Some(bit) = Bit::between(nearest, key) else {
            return slot + usize::from(counts_equal);
        };
        let mut tree = self.root();
        while !tree.is_leaf() && self.0[tree.fork].bit() < bit {
            tree = tree.towards(self.0[tree.fork], slot);
        }
        // All of these keys differ from `key` at that bit.
        select_unpredictable(bit.is_set(key), tree.last + 1, tree.first)
    }

    /// Adds `key`, which differs from the `nearest` one at `bit`.
    pub(super) fn insert(&mut self, key: Key<'_>, nearest: usize, bit: Bit) {
        let mut tree = self.root();
        while !tree.is_leaf() && self.0[tree.fork].bit() < bit {
            let fork = &mut self.0[tree.fork];
            let child = tree.towards(*fork, nearest);
            fork.0 += u64::from(child.first == tree.first);
            tree = child;
        }
        let others = tree.last - tree.first + 1;
        let left = if bit.is_set(key) { others } else { 1 };
        if self.0.len() == self.0.capacity() {
            self.0.reserve_exact(GROWTH);
        }
        self.0.insert(tree.fork, Fork::new(bit, left));
    }

    pub(super) fn remove(&mut self, slot: usize) {
        let mut tree = self.root();
        while !tree.is_leaf() {
            let fork = &mut self.0[tree.fork];
            let child = tree.towards(*fork, slot);
            fork.0 -= u64::from(child.first == tree.first);
            if child.is_leaf() {
                self.0.remove(tree.fork);
            }
            tree = child;
        }
    }

    /// Loads the forks into the cache.
    #[inline]
    pub(super) fn touch(&self) {
        let lines = self.0.iter().step_by(FORKS_PER_CACHE_LINE);
        black_box(lines.chain(self.0.last()).fold(0, |all, fork| all ^ fork.0));
    }
}
