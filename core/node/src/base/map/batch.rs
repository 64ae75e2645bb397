//! Searches for several keys at once. In a large map, each step of a search waits for memory.
//! Taking the same step for all keys in a tight loop lets the processor overlap those waits.

use alloc::vec::Vec;
use core::hint::black_box;

use super::trie::Trie;
use super::{Item, Key, Map, Node, Position};

struct Search<'a, 'k, T> {
    key: Key<'k>,
    node: &'a Node<T>,
    place: Position,
    /// The slot of the nearest key in `node`, and that key.
    slot: usize,
    nearest: Key<'a>,
}

impl<T: Item> Map<T> {
    /// For each key, the last item at or before it, unless that item is in an earlier leaf.
    pub(crate) fn guess_all(&self, keys: &[Key<'_>]) -> Vec<Option<(Position, &T)>> {
        if self.is_empty() {
            return alloc::vec![None; keys.len()];
        }
        let mut searches = Vec::from_iter(keys.iter().map(|&key| Search {
            key,
            node: &*self.root,
            place: Position(0),
            slot: 0,
            nearest: Key::least(0),
        }));
        let (mut found, mut level) = (Vec::with_capacity(keys.len()), 0);
        // All leaves are at the same level.
        while found.len() < keys.len() {
            find_nearest(&mut searches);
            for it in &mut searches {
                let rank = it.node.trie().rank(it.key, it.slot, it.nearest, true);
                let slot = rank.saturating_sub(1);
                it.place = it.place.with(level, slot);
                match it.node {
                    Node::Inner(page) => it.node = &page.items[slot].child,
                    Node::Leaf(page) => {
                        found.push((rank > 0).then(|| (it.place, &page.items[slot])))
                    }
                }
            }
            level += 1;
        }
        found
    }
}

/// Finds the nearest key in each search's page, and loads it into the cache.
fn find_nearest<T: Item>(searches: &mut [Search<'_, '_, T>]) {
    for it in &*searches {
        black_box((it.node.len(), it.node.trie().len()));
    }
    for it in &*searches {
        it.node.trie().touch();
    }
    for it in &mut *searches {
        it.slot = it.node.trie().nearest(it.key);
    }
    for it in &mut *searches {
        it.nearest = match it.node {
            Node::Leaf(page) => page.items[it.slot].key(),
            Node::Inner(page) => page.items[it.slot].key(),
        };
    }
    for bytes in searches.iter().map(|search| search.nearest.rest) {
        if let [first, .., last] = bytes {
            black_box(first ^ bytes[bytes.len() / 2] ^ last);
        }
    }
}

impl<T> Node<T> {
    const fn trie(&self) -> &Trie {
        match self {
            Self::Leaf(page) => &page.trie,
            Self::Inner(page) => &page.trie,
        }
    }
}
