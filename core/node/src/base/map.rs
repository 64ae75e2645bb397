//! A persistent ordered map: a B+-tree of shared pages, copied on write. A clone costs one
//! reference count, and two versions share every page that neither has changed.
//!
//! The keys are stored behind pointers, so a binary search would miss the cache at each step.
//! Instead, each page has an index with which a search reads a single key.

use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use core::cmp::Ordering;
use core::mem;
use core::ops::{Add, Sub};
use core::slice;

use self::page::Page;

mod batch;
mod page;
mod trie;

/// The number of items in a full page.
const PAGE: usize = 64;
/// A page with fewer items is merged with a neighbour, if both fit into one page.
const SPARSE: usize = PAGE / 4;
/// Two pages are merged if they have at most this many items together, so that the next insert does
/// not split the page again.
const JOINED: usize = PAGE / 4 * 3;
/// The vectors of a page grow by this many items: pages are many and often full, so spare room
/// would add up.
const GROWTH: usize = 8;
/// An upper bound on the tree's height. Sparse neighbours are merged, so each level has at most a
/// tenth as many pages as the level below.
const HEIGHT: u32 = 10;
/// The bits of a slot in a page.
const SLOT_BITS: u32 = PAGE.ilog2();

/// The key of an item: ordered by the number, then by the bytes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Key<'a> {
    pub first: u64,
    pub rest: &'a [u8],
}

impl Key<'static> {
    /// The least key with this number.
    pub const fn least(first: u64) -> Self {
        Self { first, rest: &[] }
    }
}

/// An item that holds its own key.
pub trait Item: Clone {
    fn key(&self) -> Key<'_>;

    /// What this item adds to the sums of its map.
    fn weight(&self) -> Weight {
        Weight { count: 1, bytes: 0 }
    }
}

/// The sums that a map keeps for each page, so that those of any range take two searches.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Weight {
    pub(crate) count: usize,
    pub(crate) bytes: usize,
}

impl Add for Weight {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            count: self.count + other.count,
            bytes: self.bytes + other.bytes,
        }
    }
}

impl Sub for Weight {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self {
            count: self.count - other.count,
            bytes: self.bytes - other.bytes,
        }
    }
}

fn weigh(items: &[impl Item]) -> Weight {
    items
        .iter()
        .map(Item::weight)
        .fold(Weight::default(), Add::add)
}

/// An ordered map with at most one item for each key.
#[derive(Clone)]
pub struct Map<T> {
    root: Arc<Node<T>>,
    len: usize,
}

#[derive(Clone)]
enum Node<T> {
    Leaf(Page<T>),
    Inner(Page<Branch<T>>),
}

/// A child page. The keys of the child are at least `least`; the first child of a page also holds
/// smaller keys.
#[derive(Clone)]
struct Branch<T> {
    least: Least,
    /// The weight of the items in the child and below.
    weight: Weight,
    child: Arc<Node<T>>,
}

#[derive(Clone)]
struct Least {
    first: u64,
    rest: Arc<[u8]>,
}

/// An item's location in a map, which saves a second search. Valid until the next insert or
/// removal. It holds one slot per level, the root's in the lowest bits.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct Position(pub(crate) u64);

impl Position {
    /// The slot at this level, counted from the root.
    const fn slot(self, level: u32) -> usize {
        (self.0 >> (level * SLOT_BITS)) as usize % PAGE
    }

    const fn with(self, level: u32, slot: usize) -> Self {
        Self(self.0 | (slot as u64) << (level * SLOT_BITS))
    }
}

impl<T: Item> Default for Map<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T: Item> Map<T> {
    pub fn new() -> Self {
        Self {
            root: Arc::new(Node::Leaf(Page::new())),
            len: 0,
        }
    }

    pub const fn len(&self) -> usize {
        self.len
    }

    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub fn get(&self, key: Key<'_>) -> Option<&T> {
        let mut node = &*self.root;
        loop {
            match node {
                Node::Inner(page) => node = &page.items[page.slot(key)].child,
                Node::Leaf(page) => return page.find(key).map(|at| &page.items[at]),
            }
        }
    }

    /// The item with this key, and its position.
    pub(crate) fn find(&self, key: Key<'_>) -> Option<(Position, &T)> {
        self.last(key, Ordering::is_le)
            .filter(|(_, item)| item.key() == key)
    }

    /// The last item whose key is `before` this one, and its position.
    #[inline]
    pub(crate) fn last(
        &self,
        key: Key<'_>,
        before: fn(Ordering) -> bool,
    ) -> Option<(Position, &T)> {
        self.root.last(0, key, before)
    }

    /// The item at a position. After an insert or a removal, that can be any item, or none.
    pub(crate) fn at(&self, place: Position) -> Option<&T> {
        let mut node = &*self.root;
        for level in 0..HEIGHT {
            match node {
                Node::Inner(page) => node = &page.items.get(place.slot(level))?.child,
                Node::Leaf(page) => return page.items.get(place.slot(level)),
            }
        }
        None
    }

    /// Changes the item at a position that a search has returned. The change must keep the key.
    pub(crate) fn update<R>(&mut self, place: Position, change: impl FnOnce(&mut T) -> R) -> R {
        update(&mut self.root, place, change).0
    }

    /// The item with this key, to be changed in place. The change must keep its key and weight.
    pub fn get_mut(&mut self, key: Key<'_>) -> Option<&mut T> {
        let mut node = Arc::make_mut(&mut self.root);
        loop {
            match node {
                Node::Inner(page) => {
                    let slot = page.slot(key);
                    node = Arc::make_mut(&mut page.items[slot].child);
                }
                Node::Leaf(page) => return page.find(key).map(|at| &mut page.items[at]),
            }
        }
    }

    /// Inserts an item, and returns the earlier item with the same key.
    pub fn insert(&mut self, item: T) -> Option<T> {
        self.add(item, false)
    }

    /// Appends an item whose key is greater than all others, without a search.
    pub(crate) fn push(&mut self, item: T) {
        self.add(item, true);
    }

    fn add(&mut self, item: T, is_last: bool) -> Option<T> {
        let (old, split) = insert(&mut self.root, item, is_last);
        if let Some(right) = split {
            let left = Branch::new(self.root.clone());
            let mut page = Page::new();
            page.insert(0, left);
            page.insert(1, right);
            self.root = Arc::new(Node::Inner(page));
        }
        self.len += usize::from(old.is_none());
        old
    }

    pub fn remove(&mut self, key: Key<'_>) -> Option<T> {
        let old = remove(&mut self.root, key)?;
        self.len -= 1;
        while let Node::Inner(page) = &*self.root {
            match &*page.items {
                [] => self.root = Arc::new(Node::Leaf(Page::new())),
                [only] => self.root = only.child.clone(),
                _ => break,
            }
        }
        Some(old)
    }

    pub(crate) fn retire(self) -> Retired<T> {
        Retired {
            nodes: vec![self.root],
        }
    }

    /// All items in order. Each page is freed as soon as it has been read.
    pub(crate) fn into_items(self) -> impl Iterator<Item = T> {
        let mut nodes = vec![self.root];
        let leaves = core::iter::from_fn(move || {
            loop {
                match Arc::unwrap_or_clone(nodes.pop()?) {
                    Node::Leaf(page) => return Some(page.items),
                    Node::Inner(page) => {
                        nodes.extend(page.items.into_iter().rev().map(|item| item.child))
                    }
                }
            }
        });
        leaves.flatten()
    }

    /// All items in order.
    pub fn iter(&self) -> Items<'_, T> {
        self.range(Key::least(0))
    }

    /// The number of items before `key`. As fast as `get`.
    pub fn rank(&self, key: Key<'_>) -> usize {
        self.weight_before(key).count
    }

    pub(crate) fn weight_before(&self, key: Key<'_>) -> Weight {
        let (mut node, mut before) = (&*self.root, Weight::default());
        loop {
            match node {
                Node::Inner(page) => {
                    let slot = page.slot(key);
                    before = before + weigh(&page.items[..slot]);
                    node = &page.items[slot].child;
                }
                Node::Leaf(page) => {
                    return before + weigh(&page.items[..page.rank(key, Ordering::is_lt)]);
                }
            }
        }
    }

    /// The items from `from` on, in order.
    pub fn range(&self, from: Key<'_>) -> Items<'_, T> {
        let mut later = Vec::new();
        let mut node = &*self.root;
        loop {
            match node {
                Node::Inner(page) => {
                    let slot = page.slot(from);
                    later.push(page.items[slot + 1..].iter());
                    node = &page.items[slot].child;
                }
                Node::Leaf(page) => {
                    let leaf = page.items[page.rank(from, Ordering::is_lt)..].iter();
                    return Items { later, leaf };
                }
            }
        }
    }
}

/// An abandoned version of a map, which drops its pages a few at a time. The version may own many
/// pages, whose items are scattered in memory.
#[derive(Clone)]
pub(crate) struct Retired<T> {
    nodes: Vec<Arc<Node<T>>>,
}

impl<T: Item> Retired<T> {
    /// Abandons another map too.
    pub(crate) fn and(mut self, map: Map<T>) -> Self {
        self.nodes.push(map.root);
        self
    }

    /// Drops up to `pages` pages, and returns whether more are left.
    pub(crate) fn drop_pages(&mut self, pages: usize) -> bool {
        for _ in 0..pages {
            let Some(node) = self.nodes.pop() else {
                return false;
            };
            if let Ok(Node::Inner(page)) = Arc::try_unwrap(node) {
                self.nodes
                    .extend(page.items.into_iter().map(|branch| branch.child));
            }
        }
        !self.nodes.is_empty()
    }
}

/// Items in order, from some key on.
pub struct Items<'a, T> {
    /// The branches after the current leaf, from the root downwards.
    later: Vec<slice::Iter<'a, Branch<T>>>,
    leaf: slice::Iter<'a, T>,
}

impl<'a, T> Iterator for Items<'a, T> {
    type Item = &'a T;

    fn next(&mut self) -> Option<&'a T> {
        loop {
            if let Some(item) = self.leaf.next() {
                return Some(item);
            }
            let Some(branch) = self.later.last_mut()?.next() else {
                self.later.pop();
                continue;
            };
            match &*branch.child {
                Node::Inner(page) => self.later.push(page.items.iter()),
                Node::Leaf(page) => self.leaf = page.items.iter(),
            }
        }
    }
}

/// Returns the result of the change, and the item's weight before and after it.
fn update<T: Item, R>(
    node: &mut Arc<Node<T>>,
    place: Position,
    change: impl FnOnce(&mut T) -> R,
) -> (R, Weight, Weight) {
    match Arc::make_mut(node) {
        Node::Leaf(page) => {
            let item = &mut page.items[place.slot(0)];
            let before = item.weight();
            (change(item), before, item.weight())
        }
        Node::Inner(page) => {
            let branch = &mut page.items[place.slot(0)];
            let below = Position(place.0 >> SLOT_BITS);
            let (result, before, after) = update(&mut branch.child, below, change);
            branch.weight = branch.weight + after - before;
            (result, before, after)
        }
    }
}

/// The recursion is as deep as the tree of pages: the logarithm of the number of items.
fn insert<T: Item>(
    node: &mut Arc<Node<T>>,
    item: T,
    is_last: bool,
) -> (Option<T>, Option<Branch<T>>) {
    match Arc::make_mut(node) {
        Node::Leaf(page) => {
            let at = if is_last {
                page.items.len()
            } else {
                page.rank(item.key(), Ordering::is_lt)
            };
            if let Some(there) = page.items.get_mut(at)
                && there.key() == item.key()
            {
                return (Some(mem::replace(there, item)), None);
            }
            page.insert(at, item);
            let split = page
                .split(at)
                .map(|right| Branch::new(Arc::new(Node::Leaf(right))));
            (None, split)
        }
        Node::Inner(page) => {
            let slot = if is_last {
                page.items.len() - 1
            } else {
                page.slot(item.key())
            };
            let (left, added) = (&mut page.items[slot], item.weight());
            let (old, split) = insert(&mut left.child, item, is_last);
            left.weight = left.weight + added - weigh(old.as_slice());
            let Some(branch) = split else {
                return (old, None);
            };
            left.weight = left.weight - branch.weight;
            if slot == 0 {
                // The first bound is only an upper estimate until now; after the split it must be
                // exact.
                let first = page.remove(0);
                page.insert(0, Branch::new(first.child));
            }
            page.insert(slot + 1, branch);
            let split = page
                .split(slot + 1)
                .map(|right| Branch::new(Arc::new(Node::Inner(right))));
            (old, split)
        }
    }
}

fn remove<T: Item>(node: &mut Arc<Node<T>>, key: Key<'_>) -> Option<T> {
    match Arc::make_mut(node) {
        Node::Leaf(page) => page.find(key).map(|at| page.remove(at)),
        Node::Inner(page) => {
            let slot = page.slot(key);
            let old = remove(&mut page.items[slot].child, key)?;
            page.items[slot].weight = page.items[slot].weight - old.weight();
            page.rebalance(slot);
            Some(old)
        }
    }
}

impl<T: Item> Node<T> {
    fn len(&self) -> usize {
        match self {
            Self::Leaf(page) => page.items.len(),
            Self::Inner(page) => page.items.len(),
        }
    }

    fn weight(&self) -> Weight {
        match self {
            Self::Leaf(page) => weigh(&page.items),
            Self::Inner(page) => weigh(&page.items),
        }
    }

    fn last(
        &self,
        level: u32,
        key: Key<'_>,
        before: fn(Ordering) -> bool,
    ) -> Option<(Position, &T)> {
        match self {
            Self::Leaf(page) => {
                let slot = page.rank(key, before).checked_sub(1)?;
                Some((Position(0).with(level, slot), &page.items[slot]))
            }
            // A child that has lost its first items can start after the key.
            Self::Inner(page) => (0..=page.slot(key)).rev().find_map(|slot| {
                let (place, item) = page.items[slot].child.last(level + 1, key, before)?;
                Some((place.with(level, slot), item))
            }),
        }
    }
}

impl<T: Item> Branch<T> {
    /// A branch to a page, which must not be empty.
    fn new(child: Arc<Node<T>>) -> Self {
        let key = match &*child {
            Node::Leaf(page) => page.items[0].key(),
            Node::Inner(page) => page.items[0].key(),
        };
        Self {
            least: Least {
                first: key.first,
                rest: key.rest.into(),
            },
            weight: child.weight(),
            child,
        }
    }
}

impl<T: Item> Item for Branch<T> {
    fn key(&self) -> Key<'_> {
        Key {
            first: self.least.first,
            rest: &self.least.rest,
        }
    }

    fn weight(&self) -> Weight {
        self.weight
    }
}

impl<T: Item> Page<Branch<T>> {
    /// The position of the child that holds `key`, if any child does.
    fn slot(&self, key: Key<'_>) -> usize {
        self.rank(key, Ordering::is_le).saturating_sub(1)
    }

    /// Repairs the page after a removal from the child at `slot`: drops an empty child, or joins a
    /// sparse child with a neighbour.
    fn rebalance(&mut self, slot: usize) {
        let len = |at: usize| self.items.get(at).map_or(PAGE, |branch| branch.child.len());
        let size = len(slot);
        if SPARSE <= size {
            return;
        }
        if size == 0 {
            self.remove(slot);
        } else if size + len(slot + 1) <= JOINED {
            self.join(slot);
        } else if slot > 0 && len(slot - 1) + size <= JOINED {
            self.join(slot - 1);
        }
    }

    /// Moves the items of the right neighbour of `slot` into `slot`.
    fn join(&mut self, slot: usize) {
        let Branch {
            least,
            weight,
            child,
        } = self.remove(slot + 1);
        self.items[slot].weight = self.items[slot].weight + weight;
        match (
            Arc::make_mut(&mut self.items[slot].child),
            Arc::unwrap_or_clone(child),
        ) {
            (Node::Leaf(left), Node::Leaf(right)) => left.append(right.items),
            (Node::Inner(left), Node::Inner(mut right)) => {
                // The child stops being the first of its page, so its bound must become exact.
                right.items[0].least = least;
                left.append(right.items);
            }
            _ => unreachable!("all leaves are at the same height"),
        }
    }
}

#[cfg(test)]
mod tests;
