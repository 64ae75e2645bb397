//! The znodes in the order of their keys, as a persistent map of blocks.

use alloc::vec::Vec;
use core::cmp::Ordering;
use core::hint::black_box;

use super::block::{self, Block, SLOTS};
use super::guesses::{Guess, Guesses};
use super::record::{self, Record};
use super::znode::Znode;
use crate::base::hash;
use crate::base::map::{self, Item, Key, Map, Weight};

/// A block with no more znodes than this is merged into the previous one, if that has room.
const SPARSE: usize = SLOTS / 4 - 1;
const CACHE_LINE: usize = 64;

#[derive(Clone, Default)]
pub(super) struct Znodes {
    pub(super) blocks: Map<Block>,
    len: usize,
    guesses: Guesses,
    /// The block of the last insert or removal. The next one is often there too.
    recent: map::Position,
}

/// Where a znode is, until the tree changes. It saves a second search.
#[derive(Clone, Copy)]
pub(crate) struct ZnodePosition {
    pub(super) block: map::Position,
    pub(super) slot: usize,
}

impl Znodes {
    pub(super) const fn len(&self) -> usize {
        self.len
    }

    pub(super) fn find(&self, path: &str) -> Option<(ZnodePosition, Znode<'_>)> {
        let hash = hash::of_bytes(path.as_bytes());
        let within = |place, block| {
            let slot = Block::find(block, path.as_bytes(), hash)?;
            Some((ZnodePosition { block: place, slot }, Znode { block, slot }))
        };
        let guess = self.guesses.of(hash);
        let guessed = guess.as_ref().and_then(Guess::place);
        let within_hint = |place| within(place, self.blocks.at(place)?);
        if let Some(found) = guessed.and_then(within_hint) {
            return Some(found);
        }
        if let Some(found) = within_hint(self.recent) {
            return Some(found);
        }
        let (place, block) = self.block_near(guessed, record::key(path))?;
        if let Some(guess) = guess {
            guess.keep(place);
        }
        within(place, block)
    }

    /// Loads these znodes into the processor's cache, and remembers their positions.
    pub(super) fn prefetch(&self, keys: &[Key<'_>], is_write: bool) {
        let found = self.blocks.guess_all(keys);
        found.iter().flatten().for_each(|(_, block)| block.touch());
        let mut needed = Vec::with_capacity(2 * keys.len());
        for (key, found) in keys.iter().zip(found) {
            let hash = hash::of_bytes(key.rest);
            if let (Some((place, block)), Some(guess)) = (found, self.guesses.of(hash)) {
                guess.keep(place);
                needed.extend(block.needed(hash, is_write));
            }
        }
        for bytes in &needed {
            black_box((bytes.first().copied(), bytes.last().copied()));
        }
        for bytes in needed {
            black_box(
                bytes
                    .iter()
                    .step_by(CACHE_LINE)
                    .fold(0, |all, byte| all ^ byte),
            );
        }
    }

    pub(super) fn at(&self, place: ZnodePosition) -> Option<Znode<'_>> {
        Some(Znode {
            block: self.blocks.at(place.block)?,
            slot: place.slot,
        })
    }

    /// The block in which this key belongs.
    fn block_for(&self, key: Key<'_>) -> Option<(map::Position, &Block)> {
        let found = self.blocks.last(key, Ordering::is_le);
        found.filter(|(_, block)| block.key().first == key.first)
    }

    /// Like [`Self::block_for`], but without a search if the guessed or the recent block is right.
    fn block_near(
        &self,
        guessed: Option<map::Position>,
        key: Key<'_>,
    ) -> Option<(map::Position, &Block)> {
        let spanning = |place| {
            Some((
                place,
                self.blocks.at(place).filter(|block| block.spans(key))?,
            ))
        };
        guessed
            .and_then(spanning)
            .or_else(|| spanning(self.recent))
            .or_else(|| self.block_for(key))
    }

    /// The znodes from `key` on.
    pub(super) fn range<'a>(&'a self, key: Key<'_>) -> impl Iterator<Item = Znode<'a>> + use<'a> {
        let (from, before) = self
            .block_for(key)
            .map_or((key, 0), |(_, block)| (block.key(), block.rank(key)));
        self.blocks.range(from).flat_map(Znode::all_in).skip(before)
    }

    /// The number and the data bytes of the znodes before `key`.
    pub(super) fn weight_before(&self, key: Key<'_>) -> Weight {
        let Some((_, block)) = self.block_for(key) else {
            return self.blocks.weight_before(key);
        };
        let count = block.rank(key);
        let bytes = (0..count).map(|slot| block.entry(slot).data_len()).sum();
        self.blocks.weight_before(block.key()) + Weight { count, bytes }
    }

    /// Inserts the record of a new znode.
    pub(super) fn insert(&mut self, record: Record<&[u8]>, data_len: usize) {
        let key = record.key();
        let guess = self.guesses.of(hash::of_bytes(key.rest));
        let Some((place, block)) = self.block_near(guess.and_then(|guess| guess.place()), key)
        else {
            // This base leaves room for siblings with smaller names.
            return self.start_block(
                Key {
                    rest: block::directory(key.rest),
                    ..key
                },
                record,
                data_len,
            );
        };
        let (slot, len) = (block.rank(key), block.len());
        if block.has_room(record) {
            self.blocks
                .update(place, |block| block.insert(slot, record, data_len));
            self.len += 1;
            self.recent = place;
        } else if slot == len && len < SLOTS {
            self.start_block(key, record, data_len);
        } else {
            let middle = if len < SLOTS {
                slot
            } else if slot == len {
                // Ascending inserts leave nearly full blocks.
                len - 1
            } else {
                len / 2
            };
            let right = self.blocks.update(place, |block| block.split_off(middle));
            self.blocks.insert(right);
            self.guesses.grown(self.len);
            self.insert(record, data_len);
        }
    }

    fn start_block(&mut self, base: Key<'_>, record: Record<&[u8]>, data_len: usize) {
        let mut block = Block::new(base, record.0.len());
        block.insert(0, record, data_len);
        self.blocks.insert(block);
        self.len += 1;
        self.guesses.grown(self.len);
    }

    pub(super) fn remove(
        &mut self,
        ZnodePosition { block: place, slot }: ZnodePosition,
        data_len: usize,
    ) {
        self.blocks
            .update(place, |block| block.remove(slot..slot + 1, data_len));
        self.len -= 1;
        self.recent = place;
        let Some(block) = self.blocks.at(place).filter(|block| block.len() <= SPARSE) else {
            return;
        };
        let previous = || self.blocks.last(block.key(), Ordering::is_lt);
        // A block that is emptied from the front, as a queue is, will soon be gone anyway.
        if block.len() == 0
            || slot > 0 && previous().is_some_and(|(_, before)| before.can_absorb(block))
        {
            let block = block.clone();
            self.blocks.remove(block.key());
            self.len -= block.len();
            // Under another base, the records may need more room, and so further blocks.
            let mut buffer = Vec::new();
            for slot in 0..block.len() {
                self.insert(
                    block.record(slot, &mut buffer),
                    block.entry(slot).data_len(),
                );
            }
        }
    }

    /// Appends a block that comes after all others.
    pub(super) fn push(&mut self, block: Block) {
        self.len += block.len();
        self.blocks.push(block);
        self.guesses.grown(self.len);
    }
}
