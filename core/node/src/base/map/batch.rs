//! Searches for several keys at once. In a large map, each step of a search waits for memory.
//! Taking the same step for all keys in a tight loop lets the processor overlap those waits.

use alloc::vec::Vec;
use core::cmp::Ordering;
use core::hint::black_box;

use super::{Item, Key, Map, Node, Place};

/// The heads in a cache line.
const LINE: usize = 8;

impl<T: Item> Map<T> {
    /// For each key, what is probably the last item at or before it.
    pub(crate) fn guess_all(&self, keys: &[Key<'_>]) -> Vec<Option<(Place, &T)>> {
        let mut searches = Vec::from_iter(keys.iter().map(|key| (*key, Place(0), &*self.root)));
        let mut level = 0;
        while let Some((.., Node::Inner(_))) = searches.first() {
            for (key, place, node) in &mut searches {
                if let Node::Inner(page) = node {
                    let slot = page.slot(*key);
                    (*place, *node) = (place.with(level, slot), &page.items[slot].child);
                }
            }
            level += 1;
            for (.., node) in &searches {
                black_box(node.heads().len());
            }
            for (.., node) in &searches {
                black_box(
                    node.heads()
                        .iter()
                        .step_by(LINE)
                        .fold(0, |all, it| all ^ it),
                );
            }
        }
        searches
            .into_iter()
            .map(|(key, place, node)| {
                let Node::Leaf(page) = node else { return None };
                // Unless heads tie, they decide alone, because reading an item would wait for
                // memory.
                let like = page.like(key);
                let after = if like.len() > 1 {
                    page.rank(key, Ordering::is_le)
                } else {
                    like.end
                };
                let slot = after.checked_sub(1)?;
                Some((place.with(level, slot), &page.items[slot]))
            })
            .collect()
    }
}

impl<T> Node<T> {
    fn heads(&self) -> &[u64] {
        match self {
            Self::Leaf(page) => &page.heads,
            Self::Inner(page) => &page.heads,
        }
    }
}
