//! Builds the znodes of a snapshot from its sorted records, without searching.
//!
//! A member that receives a snapshot needs its old tree until the transfer has succeeded. The new
//! tree shares the blocks that have not changed. If changes are so scattered that this would come
//! close to holding two trees, the loader stores only the records that differ from then on, and
//! merges the rest in at the end, in one step.

use alloc::vec::Vec;

use super::block::{Block, SLOTS};
use super::record::Record;
use super::znodes::Znodes;
use super::{Retired, Tree};
use crate::base::map::{Item, Key, Map};

/// The bytes that are repacked at once: about a millisecond of work.
const REPACK_BYTES: usize = 512 << 10;
/// The znodes of a packed block. With no slot to spare, the first create in each would split it.
const PACKED_SLOTS: usize = SLOTS - 1;
/// The share of the old znodes that may be in memory twice, as a divisor.
const COPIED_SHARE: usize = 8;
/// The znodes of an empty tree, which are never worth a merge.
const SYSTEM_ZNODES: usize = 4;

#[derive(Clone, Default)]
pub(crate) struct Loader {
    new: Packer,
    /// The old block that the latest records have matched from its start, and their number.
    run: Option<(Block, usize)>,
    /// How many more unchanged znodes may be copied into `new`.
    allowance: usize,
    /// The records that differ, once the allowance is used up.
    changed: Option<Packer>,
    old: Map<Block>,
    /// The first old znode that no record has passed yet.
    cursor: Option<(Block, usize)>,
    /// For each old block up to the cursor, which znodes are left for the merge.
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
            allowance: tree.znodes.len() / COPIED_SHARE + SYSTEM_ZNODES,
            old,
            ..Self::default()
        }
    }

    /// Adds a record, whose key must be greater than all earlier ones.
    pub(crate) fn push(&mut self, record: Record<&[u8]>, data_len: usize) {
        let slot = self.find_old(record);
        if !self.extends_run(slot) {
            self.copy_run();
            if slot.is_some() && self.allowance == 0 {
                self.changed.get_or_insert_default();
            }
            if slot == Some(0)
                && self.changed.is_none()
                && let Some((block, _)) = &self.cursor
                && self.new.ends_before(block.key())
            {
                self.run = Some((block.clone(), 0));
            }
        }
        if let Some((block, len)) = self.run.take() {
            if len + 1 == block.len() {
                self.new.share(block);
            } else {
                self.run = Some((block, len + 1));
            }
        } else if let Some(changed) = &mut self.changed {
            match slot.zip(self.kept.last_mut()) {
                Some((slot, kept)) => kept[slot] = true,
                None => changed.push(record, data_len),
            }
        } else {
            self.allowance -= usize::from(slot.is_some());
            self.new.push(record, data_len);
        }
    }

    fn extends_run(&self, slot: Option<usize>) -> bool {
        let both = self.run.as_ref().zip(self.cursor.as_ref());
        both.is_some_and(|((run, len), (block, _))| slot == Some(*len) && run.key() == block.key())
    }

    /// Copies the start of a block that has turned out to differ.
    fn copy_run(&mut self) {
        if let Some((block, len)) = self.run.take() {
            for slot in 0..len {
                let record = block.record(slot, &mut self.buffer);
                self.new.push(record, block.entry(slot).data_len());
            }
            self.allowance = self.allowance.saturating_sub(len);
        }
    }

    /// Moves the cursor past this record's key. If the old tree has the same record, returns its
    /// slot in the cursor's block.
    fn find_old(&mut self, record: Record<&[u8]>) -> Option<usize> {
        while let Some((block, slot)) = &mut self.cursor {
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
            *slot += 1;
            if old == record {
                return Some(*slot - 1);
            }
        }
        None
    }

    /// Gives `tree` its znodes, and returns what is left of the old tree. If nothing else holds
    /// that, it shrinks during a merge as the new one grows.
    pub(crate) fn finish(mut self, tree: &mut Tree) -> Retired {
        self.copy_run();
        let Some(changed) = self.changed else {
            tree.znodes = self.new.finish();
            return self.old.retire();
        };
        let mut merged = self.new;
        let mut new = changed.finish().blocks.into_items().peekable();
        let (mut next, mut buffer) = (0, Vec::new());
        // Adds the new records that precede `old`, and then `old` itself. With `None`, adds all
        // that are left.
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
        Map::default().retire()
    }

    pub(crate) fn retire(self) -> Retired {
        let changed = self.changed.unwrap_or_default().znodes.blocks;
        self.new.znodes.blocks.retire().and(changed)
    }
}

/// The key of the block at which repacking continues.
#[doc(hidden)]
#[derive(Default)]
pub struct RepackCursor(u64, Vec<u8>);

impl Tree {
    /// Replaces some blocks by nearly full ones, which changes only the memory that they need.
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
            .map(|block| RepackCursor(block.key().first, block.key().rest.into()));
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
        let is_full = |block: &Block| {
            block.key().first != key.first || block.len() == PACKED_SLOTS || !block.has_room(record)
        };
        if self.open.as_ref().is_some_and(is_full) {
            self.close();
        }
        let block = self
            .open
            .get_or_insert_with(|| Block::new(key, PACKED_SLOTS * record.0.len()));
        block.insert(block.len(), record, data_len);
    }

    /// A block's key can be less than that of its first znode, so a new znode may lie in between.
    fn ends_before(&self, key: Key<'_>) -> bool {
        self.open
            .as_ref()
            .is_none_or(|block| block.compare(block.len() - 1, key).is_lt())
    }

    fn share(&mut self, block: Block) {
        self.close();
        self.znodes.push(block);
    }

    fn close(&mut self) {
        if let Some(mut block) = self.open.take() {
            block.shrink();
            self.znodes.push(block);
        }
    }

    fn finish(mut self) -> Znodes {
        self.close();
        self.znodes
    }
}
