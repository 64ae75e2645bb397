//! The znodes: one persistent map, ordered by depth and path, in which the records of adjacent
//! znodes share a block. The tree also indexes ephemeral znodes by owner and expirable znodes, and
//! holds the access control lists.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

pub(crate) use self::block::SLOTS;
use crate::base::hash;
use crate::base::id::SessionId;
use crate::base::map::{self, Key, Map};
use crate::config::Flaw;
use crate::request::{Acl, Error, Identity};
use crate::service::acl;
use crate::service::path;
use crate::service::quota::{self, Usage};

mod acls;
mod block;
mod guesses;
mod large;
mod loader;
mod quotas;
pub(crate) mod record;
#[cfg(test)]
mod tests;
mod znode;
mod znodes;

pub(crate) use record::{Facts, Lifetime, Owned, Record};
pub use znode::Znode;
pub(crate) use znodes::ZnodePosition;
use znodes::Znodes;

pub(crate) type Retired = map::Retired<block::Block>;

/// The memory overhead of a znode in addition to its record, and of an index entry in addition to
/// its path.
const PER_ZNODE: u64 = 16;
const PER_INDEX_ENTRY: u64 = 80;
/// From this length on, it pays to hash the old and the new record of a znode side by side.
const LONG_DATA: usize = 1_024;

/// What a write changes in a znode.
#[derive(Clone, Copy)]
pub(crate) enum Edit<'a> {
    Metadata,
    /// The metadata and the data, which had `old_len` bytes.
    Data {
        data: Option<&'a [u8]>,
        old_len: usize,
    },
}

/// A znode that has been removed.
pub(crate) struct Taken {
    pub(crate) record: Record,
    pub(crate) facts: Facts,
    pub(crate) data_len: usize,
}

use acls::Acls;
pub(crate) use loader::Loader;
pub use loader::RepackCursor;

/// The tree of znodes. A clone shares everything.
#[derive(Clone)]
pub struct Tree {
    znodes: Znodes,
    ephemerals: Map<Owned>,
    acls: Acls,
    /// The number of znodes that hold limits of a quota.
    quotas: u64,
    /// The znodes that [may expire](Facts::may_expire): those with a TTL ordered by its end,
    /// followed by containers.
    expirables: Map<Owned>,
    /// How many of them were ever added here. Members do not agree on this.
    expirables_added: u64,
    /// The bytes of all paths and data.
    content_bytes: u64,
    /// The sum of the records' hashes.
    digest: u64,
    /// The bytes that were hashed for all changes so far.
    hashed_bytes: u64,
    /// The bytes of all records.
    record_bytes: u64,
    /// How many znodes are not persistent, and about how much memory their indexes may need.
    indexed: u64,
    index_bytes: u64,
    /// A scratch buffer in which a record is assembled for hashing. It is empty between changes.
    buffer: Vec<u8>,
    pub(crate) extremes: Extremes,
    pub(crate) flaw: Option<Flaw>,
}

/// Upper bounds that never decrease, so members do not agree on them.
#[derive(Clone, Copy, Default)]
pub(crate) struct Extremes {
    /// The depth of any znode.
    pub(crate) depth: usize,
    /// The depth of any subtree with a quota.
    pub(crate) quota_depth: usize,
}

impl Tree {
    /// The most paths that one call of `prefetch` looks at.
    pub(crate) const PREFETCH_BATCH: usize = 32;

    pub(crate) fn new() -> Self {
        Self {
            znodes: Znodes::default(),
            ephemerals: Map::new(),
            acls: Acls::new(),
            quotas: 0,
            expirables: Map::new(),
            expirables_added: 0,
            content_bytes: 0,
            digest: 0,
            hashed_bytes: 0,
            record_bytes: 0,
            indexed: 0,
            index_bytes: 0,
            buffer: Vec::new(),
            extremes: Extremes::default(),
            flaw: None,
        }
    }

    /// The znode at `path`.
    #[must_use]
    pub fn get(&self, path: &str) -> Option<Znode<'_>> {
        self.find(path).map(|(_, znode)| znode)
    }

    /// The znode at `path`, and its position.
    pub(crate) fn find(&self, path: &str) -> Option<(ZnodePosition, Znode<'_>)> {
        self.znodes.find(path)
    }

    /// Whether the tree is too large for the processor's cache, so that `prefetch` is worthwhile.
    #[doc(hidden)]
    pub const fn is_cold(&self) -> bool {
        self.count() > 100_000
    }

    /// Prefetches a few znodes, so that their cache misses overlap.
    #[doc(hidden)]
    pub fn prefetch<'a>(&self, paths: impl Iterator<Item = &'a str>, is_write: bool) {
        let mut keys = Vec::with_capacity(Self::PREFETCH_BATCH);
        keys.extend(paths.take(Self::PREFETCH_BATCH).map(record::key));
        if keys.len() > 1 {
            self.znodes.prefetch(&keys, is_write);
        }
    }

    /// The children of the znode at `path`, in byte order of their names.
    pub fn children<'a>(&'a self, path: &str) -> impl Iterator<Item = Znode<'a>> + use<'a> {
        self.children_from(path, "")
    }

    /// The children whose names are `from` or greater.
    pub(crate) fn children_from<'a>(
        &'a self,
        path: &str,
        from: &str,
    ) -> impl Iterator<Item = Znode<'a>> + use<'a> {
        self.level(path, path::depth(path) as u64 + 1, from)
    }

    /// [`Tree::children_from`] with the bytes of each name, which need no search for a slash.
    #[inline]
    pub(crate) fn named_children<'a>(
        &'a self,
        path: &str,
        from: &str,
    ) -> impl Iterator<Item = (&'a [u8], Znode<'a>)> + use<'a> {
        let start = if path == "/" { 1 } else { path.len() + 1 };
        let children = self.children_from(path, from);
        children.map(move |child| (child.path_from(start), child))
    }

    /// The znodes of one depth below `path`, starting at the relative path `from`.
    fn level<'a>(
        &'a self,
        path: &str,
        depth: u64,
        from: &str,
    ) -> impl Iterator<Item = Znode<'a>> + use<'a> {
        let [start, end] = bounds(path);
        let all = self.znodes.range(key_at(depth, &(start + from)));
        // One comparison is enough for a block that is entirely inside the range.
        let mut is_block_inside = false;
        all.take_while(move |znode| {
            let end = key_at(depth, &end);
            if znode.slot == 0 {
                is_block_inside = znode.block.compare(znode.block.len() - 1, end).is_lt();
            }
            is_block_inside || znode.compare(end).is_lt()
        })
    }

    /// The number of znodes below the one at `path`. This costs two searches for each level of the
    /// subtree.
    #[must_use]
    pub fn count_below(&self, path: &str) -> u64 {
        self.weight_below(path).count as u64
    }

    fn weight_below(&self, path: &str) -> map::Weight {
        let [start, end] = bounds(path);
        self.weight_between(path::depth(path) as u64 + 1, &start, &end)
    }

    /// The weight of the znodes of this depth or deeper whose paths are in a range.
    fn weight_between(&self, depth: u64, start: &str, end: &str) -> map::Weight {
        let levels = (depth..).map(|depth| {
            self.znodes.weight_before(key_at(depth, end))
                - self.znodes.weight_before(key_at(depth, start))
        });
        // Each level of a subtree has a znode if a deeper level has one.
        levels
            .take_while(|level| level.count > 0)
            .fold(map::Weight::default(), |sum, level| sum + level)
    }

    /// All znodes, ordered by depth and then by path.
    pub fn iter(&self) -> impl Iterator<Item = Znode<'_>> {
        self.znodes.range(Key::least(0))
    }

    /// The number of znodes, including the four znodes of the system.
    #[must_use]
    pub const fn count(&self) -> u64 {
        self.znodes.len() as u64
    }

    /// The bytes of all paths and data.
    #[must_use]
    pub const fn data_bytes(&self) -> u64 {
        self.content_bytes
    }

    /// About the size of a snapshot before compression.
    pub(crate) const fn record_bytes(&self) -> u64 {
        self.record_bytes
    }

    /// The size that counts against the memory budget. It depends only on the contents, so all
    /// members agree on it, and a delete lowers it at once.
    #[must_use]
    pub const fn counted_bytes(&self) -> u64 {
        self.record_bytes + PER_ZNODE * self.count() + self.index_bytes + self.acls.bytes
    }

    /// A measure of the work that changes have caused. The simulator charges time for it.
    #[doc(hidden)]
    pub const fn hashed_bytes(&self) -> u64 {
        self.hashed_bytes
    }

    /// The contents of the subtree at `path`. This costs as much as [`Tree::count_below`].
    #[must_use]
    pub fn usage(&self, path: &str) -> Usage {
        let (own, below) = (self.get(path), self.weight_below(path));
        let own_bytes = own.and_then(|znode| znode.data()).map_or(0, <[u8]>::len);
        Usage {
            count: i64::from(own.is_some()) + below.count as i64,
            bytes: (own_bytes + below.bytes) as i64,
        }
    }

    /// The number of ephemeral znodes.
    #[must_use]
    pub const fn ephemeral_count(&self) -> u64 {
        self.ephemerals.len() as u64
    }

    /// About the memory of a list of all ephemeral znodes.
    pub(crate) fn ephemeral_bytes(&self) -> u64 {
        self.index_bytes / self.indexed.max(1) * self.ephemeral_count()
    }

    /// The number of a session's ephemeral znodes.
    #[must_use]
    pub(crate) fn ephemeral_count_of(&self, owner: SessionId) -> usize {
        let rank = |first| self.ephemerals.rank(Key::least(first));
        rank(owner.0.saturating_add(1)) - rank(owner.0)
    }

    /// The paths of a session's ephemeral znodes, in byte order.
    pub fn ephemerals(&self, owner: SessionId) -> impl Iterator<Item = &str> {
        self.ephemerals_from(owner, "")
    }

    /// The paths of a session's ephemeral znodes, from this path on.
    pub(crate) fn ephemerals_from(
        &self,
        owner: SessionId,
        from: &str,
    ) -> impl Iterator<Item = &str> + use<'_> {
        self.ephemerals
            .range(Key {
                first: owner.0,
                rest: from.as_bytes(),
            })
            .take_while(move |owned| owned.number() == owner.0)
            .map(Owned::path)
    }

    /// Whether the digest matches the znodes. This looks at all of them.
    pub(crate) fn is_digest_right(&self) -> bool {
        let mut buffer = Vec::new();
        let hashes = self
            .iter()
            .map(|znode| hash::of_bytes(znode.record(&mut buffer).bytes()));
        hashes.fold(0, u64::wrapping_add) == self.digest && self.acls.is_right()
    }

    /// Changes a znode without updating the digest, as bad memory would.
    pub(crate) fn corrupt(&mut self, path: &str) {
        let digest = self.digest;
        let facts = self.get(path).expect("the znode exists").open().0;
        self.put(Record::new(path, &facts, Some(b"corrupt")));
        self.digest = digest;
    }

    pub(crate) fn digest(&self) -> u64 {
        hash::of_words(&[self.digest, self.acls.digest()])
    }

    /// The access control list of a znode in this tree, without password hashes.
    #[must_use]
    pub fn acl_of(&self, znode: Znode<'_>) -> Vec<Acl> {
        let (facts, _) = znode.open();
        match self.acl(facts.acl) {
            Some(list) => acl::masked(list),
            None => vec![Acl::open()],
        }
    }

    /// The access control list with this number; `None` for the list that permits everything.
    pub(crate) fn acl(&self, number: u32) -> Option<&Arc<[Acl]>> {
        self.acls.list(number)
    }

    /// The entries of all long access control lists.
    pub(crate) const fn long_acl_entries(&self) -> u64 {
        self.acls.long_entries
    }

    /// The number of an access control list.
    pub(crate) fn acl_number(&mut self, list: &[Acl]) -> u32 {
        self.acls.number(list)
    }

    /// The number of the list that a client's new znode inherits from a parent with this one.
    pub(crate) fn inherited_acl(&mut self, parent: u32, ids: &[Identity]) -> Result<u32, Error> {
        self.acls.inherited(parent, ids)
    }

    /// The entries of all lists that inheritance has read so far. Members do not agree on this.
    pub(crate) const fn inherited_entries(&self) -> u64 {
        self.acls.inherited_entries
    }

    /// Removes the access control lists that no znode has. A transaction can only be undone before
    /// this.
    pub(crate) fn sweep_acls(&mut self) {
        self.acls.sweep();
    }

    /// The access control lists, from this number on.
    pub(crate) fn acls(&self, from: u32) -> impl Iterator<Item = (u32, &[Acl])> {
        self.acls.from(from)
    }

    /// Adds a list from a snapshot; returns `false` if the number or the list exists already.
    pub(crate) fn restore_acl(&mut self, number: u32, list: &[Acl]) -> bool {
        self.acls.restore(number, list)
    }

    /// Whether each list has a znode.
    pub(crate) fn has_no_idle_acl(&self) -> bool {
        self.acls.are_all_named()
    }

    /// Accounts for a znode of a snapshot, which a [`Loader`] stores. Returns `false` if its list
    /// is missing.
    pub(crate) fn restore(
        &mut self,
        record: Record<&[u8]>,
        facts: &Facts,
        data_len: usize,
    ) -> bool {
        let has_list = facts.acl == acls::OPEN || self.acl(facts.acl).is_some();
        if has_list {
            self.count_in(record, facts, data_len);
        }
        has_list
    }

    /// The znodes after the key `after`, or all of them.
    pub(crate) fn after(&self, after: Option<Key<'_>>) -> impl Iterator<Item = Znode<'_>> {
        let all = self.znodes.range(after.unwrap_or(Key::least(0)));
        all.skip_while(move |znode| after.is_some_and(|key| znode.compare(key).is_eq()))
    }

    pub(crate) fn record_at(&self, place: ZnodePosition) -> Option<Record> {
        self.znodes.at(place).map(Znode::to_record)
    }

    /// Inserts a record, and returns the earlier record of the same path. A znode never changes its
    /// owner.
    pub(crate) fn put(&mut self, record: Record) -> Option<Record> {
        let Some((place, znode)) = self.find(record.path()) else {
            let (facts, data) = record.open();
            self.put_new(&record, &facts, length(data));
            return None;
        };
        let (old, (facts, data)) = (znode.to_record(), record.open());
        let (old_facts, old_data) = old.open();
        self.acls.count_in(facts.acl);
        self.acls.count_out(old_facts.acl);
        self.change(
            place,
            &facts,
            Edit::Data {
                data,
                old_len: length(old_data),
            },
        );
        Some(old)
    }

    /// Changes the znode that `find` has found at `place`, but not its access control list.
    pub(crate) fn change(&mut self, place: ZnodePosition, facts: &Facts, edit: Edit<'_>) {
        if matches!(facts.lifetime(), Lifetime::Container | Lifetime::Ttl(_)) {
            self.update_expirable(place, facts);
        }
        let (slot, buffer) = (place.slot, &mut self.buffer);
        let (before, after, outgrown) = self.znodes.blocks.update(place.block, |block| {
            let kept = |block| Znode { block, slot }.data();
            let (data, old_len, new) = match edit {
                Edit::Metadata => {
                    let data = kept(block);
                    (data, length(data), None)
                }
                Edit::Data { data, old_len } => (data, old_len, Some(data)),
            };
            let numbers = record::numbers_of(facts, data);
            let old = block.record(slot, buffer);
            let (before, after) = match data {
                Some(data) if data.len() >= LONG_DATA => {
                    let [before, after] = measure_both(old, numbers.bytes(), data);
                    (before, Some(after))
                }
                _ => (measure(old), None),
            };
            if block.rewrite(
                slot,
                numbers.bytes(),
                old_len,
                new.map(Option::unwrap_or_default),
            ) {
                let after = after.unwrap_or_else(|| measure(block.record(slot, buffer)));
                return (before, after, None);
            }
            let znode = Znode { block, slot };
            let record = Record::new(&znode.to_path(), facts, new.unwrap_or(znode.data()));
            let after = after.unwrap_or_else(|| measure(record.borrow()));
            (before, after, Some((record, old_len)))
        });
        if let Some((record, old_len)) = outgrown {
            self.znodes.remove(place, old_len);
            self.znodes.insert(record.borrow(), length(record.data()));
        }
        self.buffer.clear();
        self.digest = self.digest.wrapping_sub(before.0).wrapping_add(after.0);
        self.record_bytes = self.record_bytes - before.1 + after.1;
        self.hashed_bytes += before.1 + after.1;
        if let Edit::Data { data, old_len } = edit {
            self.content_bytes = self.content_bytes - old_len as u64 + length(data) as u64;
        }
    }

    /// Updates the index for a container, or a znode with a TTL, that is about to get these facts.
    fn update_expirable(&mut self, place: ZnodePosition, new: &Facts) {
        let Some(znode) = self.znodes.at(place) else {
            return;
        };
        let key = |facts: &Facts| facts.may_expire().then(|| facts.index_key());
        let (before, after) = (key(&znode.open().0), key(new));
        if before == after {
            return;
        }
        let path = znode.to_path();
        if let Some(before) = before {
            self.expirables.remove(key_at(before, &path));
        }
        if let Some(after) = after {
            self.expirables.insert(Owned::new(after, &path));
            self.expirables_added += u64::from(before.is_none());
        }
    }

    /// Inserts the record of a new znode, which holds these facts and this much data.
    pub(crate) fn put_new(&mut self, record: &Record, facts: &Facts, data_len: usize) {
        debug_assert!(self.get(record.path()).is_none());
        debug_assert_eq!((record.facts(), length(record.data())), (*facts, data_len));
        self.count_in(record.borrow(), facts, data_len);
        self.index_by_owner(record.borrow(), facts);
        self.znodes.insert(record.borrow(), data_len);
    }

    pub(crate) fn index_by_owner(&mut self, record: Record<&[u8]>, facts: &Facts) {
        let owned = || Owned::new(facts.index_key(), record.path());
        match facts.lifetime() {
            Lifetime::Persistent => return,
            Lifetime::Ephemeral(_) => drop(self.ephemerals.insert(owned())),
            _ if facts.may_expire() => {
                self.expirables.insert(owned());
                self.expirables_added += 1;
            }
            _ => {}
        }
        // A znode that cannot expire yet counts too, so that deleting its children frees memory.
        self.indexed += 1;
        self.index_bytes += PER_INDEX_ENTRY + record.path().len() as u64;
    }

    /// Removes the record of `path`.
    pub(crate) fn take(&mut self, path: &str) -> Option<Taken> {
        let (place, znode) = self.find(path)?;
        let record = znode.to_record();
        let (facts, data) = znode.open();
        let data_len = length(data);
        self.znodes.remove(place, data_len);
        if let Some(list) = self.list(facts.lifetime()) {
            list.remove(key_at(facts.index_key(), path));
            self.indexed -= 1;
            self.index_bytes = self
                .index_bytes
                .saturating_sub(PER_INDEX_ENTRY + path.len() as u64);
        }
        self.count_out(record.borrow(), &facts, data_len);
        Some(Taken {
            record,
            facts,
            data_len,
        })
    }

    const fn list(&mut self, lifetime: Lifetime) -> Option<&mut Map<Owned>> {
        match lifetime {
            Lifetime::Persistent => None,
            Lifetime::Ephemeral(_) => Some(&mut self.ephemerals),
            Lifetime::Container | Lifetime::Ttl(_) => Some(&mut self.expirables),
        }
    }

    /// The number of containers and of znodes with a time to live.
    #[must_use]
    pub const fn expirable_count(&self) -> u64 {
        self.indexed - self.ephemeral_count()
    }

    /// Grows whenever a znode becomes able to expire. Only differences have a meaning.
    pub(crate) const fn expirables_added(&self) -> u64 {
        self.expirables_added
    }

    /// The znodes that may expire, from a key on.
    pub(crate) fn expirables(&self, from: Key<'_>) -> impl Iterator<Item = &Owned> {
        self.expirables.range(from)
    }

    pub(crate) fn retire(self) -> Retired {
        self.znodes.blocks.retire()
    }

    fn count_in(&mut self, new: Record<&[u8]>, facts: &Facts, data_len: usize) {
        self.record_bytes += new.bytes().len() as u64;
        self.acls.count_in(facts.acl);
        self.hashed_bytes += new.bytes().len() as u64;
        let depth = new.key().first as usize;
        self.extremes.depth = self.extremes.depth.max(depth);
        if holds_limits(new) {
            self.quotas += 1;
            // Its path has three more elements than that of the subtree.
            self.extremes.quota_depth = self.extremes.quota_depth.max(depth.saturating_sub(3));
        }
        self.content_bytes += (new.key().rest.len() + data_len) as u64;
        self.digest = self.digest.wrapping_add(hash::of_bytes(new.bytes()));
    }

    fn count_out(&mut self, old: Record<&[u8]>, facts: &Facts, data_len: usize) {
        self.record_bytes -= old.bytes().len() as u64;
        self.acls.count_out(facts.acl);
        self.hashed_bytes += old.bytes().len() as u64;
        self.quotas -= u64::from(holds_limits(old));
        self.content_bytes -= (old.key().rest.len() + data_len) as u64;
        self.digest = self.digest.wrapping_sub(hash::of_bytes(old.bytes()));
    }
}

/// The hash and the length of a record.
#[inline]
fn measure(record: Record<&[u8]>) -> (u64, u64) {
    (hash::of_bytes(record.0), record.0.len() as u64)
}

/// Measures a record, and the one that it becomes with these numbers and this data.
fn measure_both(old: Record<&[u8]>, numbers: &[u8], data: &[u8]) -> [(u64, u64); 2] {
    let key_len = old.0.len() - record::split(old.0).1.len();
    let head = [&old.0[..key_len], numbers].concat();
    let [before, after] = hash::of_two(old.0, [&head, data]);
    [
        (before, old.0.len() as u64),
        (after, (head.len() + data.len()) as u64),
    ]
}

/// Whether the znode holds the limits of a quota.
fn holds_limits(record: Record<&[u8]>) -> bool {
    record.key().rest.starts_with(path::QUOTA.as_bytes())
        && quota::of_limits(record.path()).is_some()
}

fn length(data: Option<&[u8]>) -> usize {
    data.map_or(0, <[u8]>::len)
}

const fn key_at(first: u64, path: &str) -> Key<'_> {
    Key {
        first,
        rest: path.as_bytes(),
    }
}

/// The paths below `path` sort between these two strings, because '0' is the byte after the slash.
fn bounds(path: &str) -> [String; 2] {
    let parent = if path == "/" { "" } else { path };
    ["/", "0"].map(|end| [parent, end].concat())
}
