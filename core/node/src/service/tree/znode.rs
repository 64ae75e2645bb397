//! What readers see of one znode.

use alloc::string::String;
use alloc::vec::Vec;
use core::cmp::Ordering;

use bytes::Bytes;

use super::block::{self, Block};
use super::record::{self, Facts, Lifetime, Record};
use crate::base::map::Key;
use crate::request::{CreateMode, Stat};

/// A znode, borrowed from the tree.
#[derive(Clone, Copy)]
pub struct Znode<'a> {
    pub(super) block: &'a Block,
    pub(super) slot: usize,
}

impl<'a> Znode<'a> {
    /// The full path. The tree stores paths in pieces, so this caches those of a few znodes. To
    /// walk a large tree, use [`Znode::to_path`].
    #[must_use]
    pub fn path(&self) -> &'a str {
        self.block.path(self.slot)
    }

    /// A copy of the full path.
    #[must_use]
    pub fn to_path(&self) -> String {
        self.block.entry(self.slot).path()
    }

    /// The last element of the path; empty for the root.
    #[must_use]
    pub fn name(&self) -> &'a str {
        let suffix = self.block.entry(self.slot).suffix;
        str::from_utf8(&suffix[block::directory(suffix).len()..]).unwrap_or_default()
    }

    /// The path from this byte on, which must not come before the name.
    #[inline]
    pub(super) fn path_from(&self, start: usize) -> &'a [u8] {
        self.block.entry(self.slot).path_from(start)
    }

    /// The data; `None` for null.
    #[must_use]
    pub fn data(&self) -> Option<&'a [u8]> {
        self.open().1
    }

    /// The znode's Stat.
    #[must_use]
    pub fn stat(&self) -> Stat {
        let (facts, data) = self.open();
        facts.stat(data)
    }

    /// The kind of znode. The tree does not store whether the znode was created as a sequential
    /// one.
    #[must_use]
    pub fn mode(&self) -> CreateMode {
        match self.open().0.lifetime() {
            Lifetime::Persistent => CreateMode::Persistent,
            Lifetime::Ephemeral(_) => CreateMode::Ephemeral,
            Lifetime::Container => CreateMode::Container,
            Lifetime::Ttl(ms) => CreateMode::Ttl { ms },
        }
    }

    /// A copy of the data, and the Stat.
    #[must_use]
    pub fn read(&self) -> (Option<Bytes>, Stat) {
        let (facts, data) = self.open();
        (data.map(Bytes::copy_from_slice), facts.stat(data))
    }

    pub(crate) fn open(&self) -> (Facts, Option<&'a [u8]>) {
        record::open(self.block.entry(self.slot).tail)
    }

    pub(super) fn all_in(block: &'a Block) -> impl Iterator<Item = Self> {
        (0..block.len()).map(move |slot| Self { block, slot })
    }

    pub(super) fn compare(self, key: Key<'_>) -> Ordering {
        self.block.compare(self.slot, key)
    }

    /// The record, which may be assembled in `buffer`.
    pub(crate) fn record(self, buffer: &'a mut Vec<u8>) -> Record<&'a [u8]> {
        self.block.record(self.slot, buffer)
    }

    pub(super) fn to_record(self) -> Record {
        self.block.entry(self.slot).to_record()
    }
}
