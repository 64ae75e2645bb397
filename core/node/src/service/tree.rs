//! The znodes: one persistent map, ordered by depth and path, in which each znode is one packed record.
//! Beside the map stand lists of ephemeral znodes by owner and of expirable znodes, and the access control
//! lists.

use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;

use crate::base::hash;
use crate::base::id::SessionId;
use crate::base::map::{Item, Key, Map, Place, Retired};
use crate::config::Flaw;
use crate::request::{Acl, CreateMode, Stat};
use crate::service::acl;
use crate::service::path;
use crate::service::quota::{self, Limits, Usage};

mod acls;
mod guesses;
pub(crate) mod record;

pub(crate) use record::{Facts, Life, Owned, Record};

use acls::Acls;
use guesses::{Guess, Guesses};

/// The tree of znodes. A clone shares everything.
#[derive(Clone)]
pub struct Tree {
    znodes: Map<Record>,
    guesses: Guesses,
    ephemerals: Map<Owned>,
    acls: Acls,
    /// The number of znodes that hold limits of a quota.
    quotas: u64,
    /// Containers, and znodes with a time to live.
    expirables: Map<Owned>,
    /// The bytes of all paths and data.
    content_bytes: u64,
    /// The sum of the records' hashes.
    digest: u64,
    /// The bytes that were hashed for all changes so far.
    hashed_bytes: u64,
    pub(crate) flaw: Option<Flaw>,
}

/// A znode, borrowed from the tree.
#[derive(Clone, Copy)]
pub struct Znode<'a>(&'a Record);

impl<'a> Znode<'a> {
    /// The full path.
    #[must_use]
    pub fn path(&self) -> &'a str {
        self.0.path()
    }

    /// The last element of the path; empty for the root.
    #[must_use]
    pub fn name(&self) -> &'a str {
        path::name(self.0.path())
    }

    /// The data; `None` for null.
    #[must_use]
    pub fn data(&self) -> Option<&'a [u8]> {
        self.0.data()
    }

    /// The znode's Stat.
    #[must_use]
    pub fn stat(&self) -> Stat {
        let (facts, data) = self.0.open();
        facts.stat(data)
    }

    /// The kind of znode. The tree does not store whether the znode was created as a sequential one.
    #[must_use]
    pub fn mode(&self) -> CreateMode {
        match self.0.open().0.life() {
            Life::Persistent => CreateMode::Persistent,
            Life::Ephemeral(_) => CreateMode::Ephemeral,
            Life::Container => CreateMode::Container,
            Life::Ttl(ms) => CreateMode::Ttl { ms },
        }
    }

    /// A copy of the data, and the Stat.
    #[must_use]
    pub fn read(&self) -> (Option<Bytes>, Stat) {
        let (facts, data) = self.0.open();
        (data.map(Bytes::copy_from_slice), facts.stat(data))
    }

    pub(crate) fn open(&self) -> (Facts, Option<&'a [u8]>) {
        self.0.open()
    }
}

impl Tree {
    pub(crate) fn new() -> Self {
        Self {
            znodes: Map::new(),
            guesses: Guesses::default(),
            ephemerals: Map::new(),
            acls: Acls::new(),
            quotas: 0,
            expirables: Map::new(),
            content_bytes: 0,
            digest: 0,
            hashed_bytes: 0,
            flaw: None,
        }
    }

    /// The znode at `path`.
    #[must_use]
    pub fn get(&self, path: &str) -> Option<Znode<'_>> {
        self.find(path).map(|(_, znode)| znode)
    }

    /// The znode at `path`, and where it lies until a znode is created or deleted.
    pub(crate) fn find(&self, path: &str) -> Option<(Place, Znode<'_>)> {
        let guess = self.guesses.of(path);
        if let Some(place) = guess.as_ref().and_then(Guess::place)
            && let Some(record) = self.znodes.at(place)
            && record.key().rest == path.as_bytes()
        {
            return Some((place, Znode(record)));
        }
        let (place, record) = self.znodes.find(record::key(path))?;
        if let Some(guess) = guess {
            guess.keep(place);
        }
        Some((place, Znode(record)))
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
        let prefix = path::prefix(path).into_owned();
        let depth = path::depth(path) as u64 + 1;
        let from = alloc::format!("{prefix}{from}");
        self.znodes
            .range(Key {
                first: depth,
                rest: from.as_bytes(),
            })
            .take_while(move |record| {
                let key = record.key();
                key.first == depth && key.rest.starts_with(prefix.as_bytes())
            })
            .map(Znode)
    }

    /// The number of znodes below the one at `path`. This costs two searches for each level of the subtree.
    #[must_use]
    pub fn count_below(&self, path: &str) -> u64 {
        let prefix = path::prefix(path).into_owned();
        let end = match prefix.strip_suffix('/') {
            // '0' is the byte after the slash, so this key ends the subtree's part of the level.
            Some(own) if path != "/" => alloc::format!("{own}0"),
            _ => return self.count().saturating_sub(1),
        };
        let mut total = 0;
        for depth in path::depth(path) as u64 + 1.. {
            let rank = |rest: &str| {
                self.znodes.rank(Key {
                    first: depth,
                    rest: rest.as_bytes(),
                })
            };
            match rank(&end) - rank(&prefix) {
                // Each level of a subtree has a znode if a deeper level has one.
                0 => break,
                count => total += count as u64,
            }
        }
        total
    }

    /// All znodes, ordered by depth and then by path.
    pub fn iter(&self) -> impl Iterator<Item = Znode<'_>> {
        self.znodes.iter().map(Znode)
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

    /// A measure of the work that changes have caused. The simulator charges time for it.
    #[doc(hidden)]
    pub const fn hashed_bytes(&self) -> u64 {
        self.hashed_bytes
    }

    /// Whether any subtree has a quota.
    #[must_use]
    pub const fn has_quotas(&self) -> bool {
        self.quotas != 0
    }

    /// The contents of the subtree at `path`. This looks at all of its znodes.
    #[must_use]
    pub fn usage(&self, path: &str) -> Usage {
        let count = |usage: Usage, znode: Znode<'_>| {
            let bytes = znode.data().map_or(0, |data| data.len() as i64);
            usage.plus(Usage { count: 1, bytes })
        };
        let all = self.get(path).into_iter().chain(self.below(path));
        all.fold(Usage::default(), count)
    }

    /// All znodes below the one at `path`. The znodes of one depth lie together, so each depth is one range.
    fn below<'a>(&'a self, path: &str) -> impl Iterator<Item = Znode<'a>> + use<'a> {
        let prefix: Arc<str> = path::prefix(path).into();
        let top = path::depth(path) as u64;
        let level = move |depth| {
            let prefix = Arc::clone(&prefix);
            let from = Key {
                first: depth,
                rest: prefix.as_bytes(),
            };
            let mut level = self
                .znodes
                .range(from)
                .take_while(move |record| {
                    let key = record.key();
                    key.first == depth && key.rest.starts_with(prefix.as_bytes())
                })
                .peekable();
            level.peek().is_some().then_some(level)
        };
        (top + 1..).map_while(level).flatten().map(Znode)
    }

    /// All quotas: the subtree, its limits and its usage.
    pub fn quotas(&self) -> impl Iterator<Item = (&str, Limits, Usage)> {
        let all = self.has_quotas().then(|| self.below(path::QUOTA));
        all.into_iter().flatten().filter_map(|znode| {
            let subtree = quota::of_limits(znode.path())?;
            let stats = self.get(&quota::stats_path(subtree))?;
            let used = Usage::parse(stats.data().unwrap_or_default());
            let limits = Limits::parse(znode.data().unwrap_or_default());
            Some((subtree, limits, used))
        })
    }

    /// The number of ephemeral znodes.
    #[must_use]
    pub const fn ephemeral_count(&self) -> u64 {
        self.ephemerals.len() as u64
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

    /// The paths of a session's ephemeral znodes, from this text on.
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
            .take_while(move |owned| owned.owner() == owner)
            .map(Owned::path)
    }

    /// Whether the digest matches the znodes. This looks at all of them.
    pub(crate) fn is_digest_right(&self) -> bool {
        let add = |sum: u64, record: &Record| sum.wrapping_add(hash::of_bytes(record.bytes()));
        self.records(None).fold(0, add) == self.digest && self.acls.is_right()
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

    /// The number of an access control list.
    pub(crate) fn acl_number(&mut self, list: &[Acl]) -> u32 {
        self.acls.number(list)
    }

    /// Removes the access control lists that no znode has. A transaction can only be undone before this.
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

    /// Adds a znode from a snapshot; returns `false` if its path is taken or its list is missing.
    pub(crate) fn restore(&mut self, record: Record) -> bool {
        let acl = record.facts().acl;
        (acl == acls::OPEN || self.acl(acl).is_some()) && self.put(record).is_none()
    }

    /// The records after the key `after`, or all records.
    pub(crate) fn records(&self, after: Option<Key<'_>>) -> impl Iterator<Item = &Record> {
        let from = after.unwrap_or(Key::least(0));
        self.znodes
            .range(from)
            .skip_while(move |record| after == Some(record.key()))
    }

    /// Inserts a record, and returns the earlier record of the same path. A znode never changes its owner.
    pub(crate) fn put(&mut self, record: Record) -> Option<Record> {
        self.count_in(&record);
        if let Some(there) = self.znodes.get_mut(record.key()) {
            let old = mem::replace(there, record);
            self.count_out(&old);
            return Some(old);
        }
        self.insert(record);
        None
    }

    /// Changes the znode that `find` has found at `place`, but not its access control list. `grown` is the difference
    /// between the lengths of the data.
    pub(crate) fn change(&mut self, place: Place, grown: i64, change: impl FnOnce(&mut Record)) {
        let Some(record) = self.znodes.at_mut(place) else {
            return;
        };
        let before = hash::of_bytes(record.bytes());
        change(record);
        let after = hash::of_bytes(record.bytes());
        self.hashed_bytes += 2 * record.bytes().len() as u64;
        self.digest = self.digest.wrapping_sub(before).wrapping_add(after);
        self.content_bytes = self.content_bytes.wrapping_add_signed(grown);
    }

    /// Inserts the record of a new znode.
    pub(crate) fn put_new(&mut self, record: Record) {
        self.count_in(&record);
        self.insert(record);
    }

    fn insert(&mut self, record: Record) {
        let facts = record.facts();
        if let Some(list) = self.list(facts.life()) {
            list.insert(Owned::new(facts.owner, record.path()));
        }
        let old = self.znodes.insert(record);
        debug_assert!(old.is_none());
        self.guesses.grown(self.znodes.len());
    }

    /// Removes the record of `path`.
    pub(crate) fn take(&mut self, path: &str) -> Option<Record> {
        let old = self.znodes.remove(record::key(path))?;
        let facts = old.facts();
        if let Some(list) = self.list(facts.life()) {
            list.remove(Key {
                first: facts.owner.0,
                rest: path.as_bytes(),
            });
        }
        self.count_out(&old);
        Some(old)
    }

    const fn list(&mut self, life: Life) -> Option<&mut Map<Owned>> {
        match life {
            Life::Persistent => None,
            Life::Ephemeral(_) => Some(&mut self.ephemerals),
            Life::Container | Life::Ttl(_) => Some(&mut self.expirables),
        }
    }

    /// The number of containers and of znodes with a time to live.
    #[must_use]
    pub const fn expirable_count(&self) -> u64 {
        self.expirables.len() as u64
    }

    /// Containers and znodes with a time to live, from an owner and a path on.
    pub(crate) fn expirables(&self, from: Key<'_>) -> impl Iterator<Item = &Owned> {
        self.expirables.range(from)
    }

    pub(crate) fn retire(self) -> Retired<Record> {
        self.znodes.retire()
    }

    fn count_in(&mut self, new: &Record) {
        let (facts, data) = new.open();
        self.acls.count_in(facts.acl);
        self.hashed_bytes += new.bytes().len() as u64;
        self.quotas += u64::from(holds_limits(new));
        self.content_bytes += content_bytes(new, data);
        self.digest = self.digest.wrapping_add(hash::of_bytes(new.bytes()));
    }

    fn count_out(&mut self, old: &Record) {
        let (facts, data) = old.open();
        self.acls.count_out(facts.acl);
        self.hashed_bytes += old.bytes().len() as u64;
        self.quotas -= u64::from(holds_limits(old));
        self.content_bytes -= content_bytes(old, data);
        self.digest = self.digest.wrapping_sub(hash::of_bytes(old.bytes()));
    }
}

/// Whether the znode holds the limits of a quota.
fn holds_limits(record: &Record) -> bool {
    record.key().rest.starts_with(path::QUOTA.as_bytes())
        && quota::of_limits(record.path()).is_some()
}

fn content_bytes(record: &Record, data: Option<&[u8]>) -> u64 {
    (record.key().rest.len() + data.map_or(0, <[u8]>::len)) as u64
}
