//! A page of the map: items in order, and their index.

use alloc::vec::Vec;
use core::cmp::Ordering;

use super::trie::{Bit, Trie};
use super::{GROWTH, Item, Key, PAGE};

#[derive(Clone)]
pub(super) struct Page<I> {
    pub(super) trie: Trie,
    pub(super) items: Vec<I>,
}

impl<I: Item> Page<I> {
    pub(super) fn new() -> Self {
        Self {
            trie: Trie::default(),
            items: Vec::new(),
        }
    }

    /// The number of items before `key`. `before` decides whether an equal key counts.
    #[inline]
    pub(super) fn rank(&self, key: Key<'_>, before: fn(Ordering) -> bool) -> usize {
        let slot = self.trie.nearest(key);
        let Some(nearest) = self.items.get(slot) else {
            return 0;
        };
        self.trie
            .rank(key, slot, nearest.key(), before(Ordering::Equal))
    }

    pub(super) fn find(&self, key: Key<'_>) -> Option<usize> {
        let nearest = self.trie.nearest(key);
        (self.items.get(nearest)?.key() == key).then_some(nearest)
    }

    /// Inserts an item whose key belongs at this slot.
    pub(super) fn insert(&mut self, at: usize, item: I) {
        let key = item.key();
        let compare = |slot: usize| Some((Bit::between(self.items.get(slot)?.key(), key)?, slot));
        // No key shares a longer prefix with the new one than a neighbour does.
        if let Some((bit, nearest)) = at.checked_sub(1).and_then(compare).max(compare(at)) {
            self.trie.insert(key, nearest, bit);
        }
        if self.items.len() == self.items.capacity() {
            self.items.reserve_exact(GROWTH);
        }
        self.items.insert(at, item);
    }

    pub(super) fn remove(&mut self, at: usize) -> I {
        self.trie.remove(at);
        self.items.remove(at)
    }

    /// Splits a full page after an insert at `at`. The split is in the middle, or at the new item
    /// if that is near the end: ascending inserts then leave full pages, even if a few greater keys
    /// already exist.
    pub(super) fn split(&mut self, at: usize) -> Option<Self> {
        if self.items.len() < PAGE {
            return None;
        }
        let middle = if at >= PAGE - GROWTH { at } else { PAGE / 2 };
        let mut right = Self::new();
        right.append(self.items.split_off(middle));
        for slot in (middle..PAGE).rev() {
            self.trie.remove(slot);
        }
        // Reallocate, because an allocator may not release memory when a block shrinks by half.
        *self = self.clone();
        Some(right)
    }

    /// Appends items with greater keys.
    pub(super) fn append(&mut self, items: Vec<I>) {
        self.items.reserve_exact(items.len());
        for item in items {
            self.insert(self.items.len(), item);
        }
    }
}
