//! Builds the znodes of a snapshot from its sorted records, without searching.
//!
//! A member that receives a snapshot needs its old tree until the transfer has succeeded. To avoid
//! holding two trees, the loader stores only the records that differ, and merges the rest in at the
//! end.

use alloc::vec::Vec;

use super::block::{Block, SLOTS};
use super::record::Record;
use super::znodes::Znodes;
use super::{Retired, Tree};
use crate::base::map::{Item, Key, Map};

/// The bytes that are repacked at once: about a millisecond of work.
const REPACK_BYTES: usize = 512 << 10;

#[derive(Clone, Default)]
pub(crate) struct Loader {
    new: Packer,
    old: Map<Block>,
    /// The first old znode that no record has passed yet.
    cursor: Option<(Block, usize)>,
    /// For each old block up to the cursor, which znodes are unchanged.
    kept: Vec<[bool; SLOTS]>,
    buffer: Vec<u8>,
}

impl Loader {
    /// A loader that takes unchanged znodes from this tree.
    pub(crate) fn over(tree: &Tree) -> Self {
        let old = tree.znodes.blocks.clone();
        Self {
            cursor: old.iter().next().map(|block| (block.clone(), 0)),
            kept: Vec::from([[false; SLOTS]]),
            old,
            ..Self::default()
        }
    }

    /// Adds a record, whose key must be greater than all earlier ones.
    pub(crate) fn push(&mut self, record: Record<&[u8]>, data_len: usize) {
        if !self.keep_old(record) {
            self.new.push(record, data_len);
        }
    }

    /// Moves the cursor past this record's key. Returns whether the old tree has the same record.
    fn keep_old(&mut self, record: Record<&[u8]>) -> bool {
        while let (Some((block, slot)), Some(kept)) = (&mut self.cursor, self.kept.last_mut()) {
            if *slot == block.len() {
                self.cursor = self
                    .old
                    .range(block.key())
                    .nth(1)
                    .map(|next| (next.clone(), 0));
                self.kept.push([false; SLOTS]);
                continue;
            }
            let old = block.record(*slot, &mut self.buffer);
            if old.key() > record.key() {
                break;
            }
            let is_same = old == record;
            kept[*slot] = is_same;
            *slot += 1;
            if is_same {
                return true;
            }
        }
        false
    }

    /// Gives `tree` its znodes. If nothing else holds the old tree, it shrinks as the new one
    /// grows.
    pub(crate) fn finish(mut self, tree: &mut Tree) {
        let new = self.new.finish();
        if self.old.is_empty() {
            tree.znodes = new;
            return;
        }
        let mut merged = Packer::default();
        let mut new = new.blocks.into_items().peekable();
        let (mut next, mut buffer) = (0, Vec::new());
        // Adds the new records before an old one and then that, or else all that are left.
        let mut add = |old: Option<(Record<&[u8]>, usize)>| {
            while let Some(block) = new.peek()
                && old.is_none_or(|(old, _)| block.compare(next, old.key()).is_lt())
            {
                merged.push(
                    block.record(next, &mut buffer),
                    block.entry(next).data_len(),
                );
                next += 1;
                if next == block.len() {
                    new.next();
                    next = 0;
                }
            }
            if let Some((old, data_len)) = old {
                merged.push(old, data_len);
            }
        };
        for (block, kept) in self.old.into_items().zip(self.kept) {
            for slot in (0..SLOTS).filter(|slot| kept[*slot]) {
                add(Some((
                    block.record(slot, &mut self.buffer),
                    block.entry(slot).data_len(),
                )));
            }
        }
        add(None);
        tree.znodes = merged.finish();
    }

    pub(crate) fn retire(self) -> Retired {
        self.new.znodes.blocks.retire()
    }
}

/// The key of the block at which repacking continues.
#[doc(hidden)]
#[derive(Default)]
pub struct RepackCursor(u64, Vec<u8>);

impl Tree {
    /// Replaces some blocks by full ones, which changes nothing but the memory that they need.
    pub(crate) fn repack(
        &mut self,
        RepackCursor(first, rest): RepackCursor,
    ) -> Option<RepackCursor> {
        let blocks = &mut self.znodes.blocks;
        let (mut packer, mut buffer, mut old) = (Packer::default(), Vec::new(), Vec::new());
        let (mut rest, mut bytes) = (blocks.range(Key { first, rest: &rest }), 0);
        while bytes < REPACK_BYTES
            && let Some(block) = rest.next()
        {
            for slot in 0..block.len() {
                let record = block.record(slot, &mut buffer);
                bytes += record.0.len();
                packer.push(record, block.entry(slot).data_len());
            }
            old.push(block.clone());
        }
        let next = rest
            .next()
            .map(|it| RepackCursor(it.key().first, it.key().rest.into()));
        for block in old {
            blocks.remove(block.key());
        }
        for block in packer.finish().blocks.into_items() {
            blocks.insert(block);
        }
        next
    }
}

/// Fills one block after the other.
#[derive(Clone, Default)]
struct Packer {
    znodes: Znodes,
    open: Option<Block>,
}

impl Packer {
    fn push(&mut self, record: Record<&[u8]>, data_len: usize) {
        let key = record.key();
        if let Some(full) = self
            .open
            .take_if(|it| it.key().first != key.first || !it.has_room(record))
        {
            self.znodes.push(full);
        }
        let block = self
            .open
            .get_or_insert_with(|| Block::new(key, SLOTS * record.0.len()));
        block.insert(block.len(), record, data_len);
    }

    fn finish(mut self) -> Znodes {
        if let Some(last) = self.open {
            self.znodes.push(last);
        }
        self.znodes
    }
}
