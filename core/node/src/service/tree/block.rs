//! A few adjacent znodes of one depth in one allocation, without the prefixes that their paths
//! share.
//!
//! ```text
//! block = base | entry ... | spare room
//! entry = shared | record without the first `shared` bytes of its path
//! ```
//!
//! The base is the block's key: no path in the block is smaller, and all paths in earlier blocks
//! are. Entries refer only to the base, so each can be read, inserted or removed on its own. Names
//! are never shortened, so that they can be borrowed.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cmp::Ordering;
use core::hint::black_box;
use core::iter;
use core::ops::Range;

use once_cell::race::OnceBox;

use super::record::{self, Record};
use crate::base::map::{Item, Key, Weight};
use crate::base::{hash, prefix, varint};

/// The most znodes in a block.
pub(crate) const SLOTS: usize = 16;
/// The most bytes of a block's entries, which a write may have to copy. A larger record gets its
/// own block.
const BYTES: usize = 4_096;
/// A shorter prefix saves too little memory to justify reassembling records.
const WORTH_SHARING: usize = 16;
/// The reference counts at the start of an allocation.
const ARC_HEADER: usize = 2 * size_of::<usize>();

#[derive(Clone)]
pub(crate) struct Block {
    bytes: Arc<[u8]>,
    /// One byte of each path's hash, so that a lookup rarely reads another znode.
    tags: [u8; SLOTS],
    /// Where each entry starts, counted from the end of the base.
    starts: [u16; SLOTS],
    len: u8,
    depth: u32,
    base_len: u32,
    entry_bytes: u32,
    data_bytes: u32,
    paths: Paths,
}

/// The full paths, which are assembled only if someone borrows one. Clones start without them.
#[derive(Default)]
struct Paths(OnceBox<Vec<String>>);

impl Clone for Paths {
    fn clone(&self) -> Self {
        Self::default()
    }
}

/// The pieces of a record, in order.
#[derive(Clone, Copy)]
pub(super) struct Entry<'a> {
    front: &'a [u8],
    prefix: &'a [u8],
    pub(super) suffix: &'a [u8],
    /// The metadata and the data.
    pub(super) tail: &'a [u8],
}

impl<'a> Entry<'a> {
    /// A record that shares nothing yet.
    #[inline]
    fn whole(record: Record<&'a [u8]>) -> Self {
        let (key, tail) = record::split(record.0);
        Self {
            front: &record.0[..record.0.len() - tail.len() - key.rest.len()],
            prefix: &[],
            suffix: key.rest,
            tail,
        }
    }

    const fn record_len(self) -> usize {
        self.front.len() + self.prefix.len() + self.suffix.len() + self.tail.len()
    }

    #[inline]
    pub(super) fn path_from(self, start: usize) -> &'a [u8] {
        &self.suffix[start - self.prefix.len()..]
    }

    pub(super) fn path(self) -> String {
        String::from_utf8([self.prefix, self.suffix].concat()).unwrap_or_default()
    }

    pub(super) fn to_record(self) -> Record {
        Record([self.front, self.prefix, self.suffix, self.tail].concat())
    }

    #[inline]
    fn compare(self, path: &[u8]) -> Ordering {
        if self.prefix.is_empty() {
            return self.suffix.cmp(path);
        }
        let (start, end) = path.split_at(self.prefix.len().min(path.len()));
        self.prefix.cmp(start).then_with(|| self.suffix.cmp(end))
    }

    pub(super) fn data_len(self) -> usize {
        record::open(self.tail).1.map_or(0, <[u8]>::len)
    }
}

impl Item for Block {
    #[inline]
    fn key(&self) -> Key<'_> {
        Key {
            first: self.depth.into(),
            rest: &self.bytes[..self.base_len as usize],
        }
    }

    fn weight(&self) -> Weight {
        Weight {
            count: self.len(),
            bytes: self.data_bytes as usize,
        }
    }
}

impl Block {
    /// An empty block, with room for entries of this size.
    pub(super) fn new(base: Key<'_>, room: usize) -> Self {
        Self {
            bytes: allocate(base.rest.len() + room.min(BYTES), [base.rest]),
            tags: [0; SLOTS],
            starts: [0; SLOTS],
            len: 0,
            depth: base.first as u32,
            base_len: base.rest.len() as u32,
            entry_bytes: 0,
            data_bytes: 0,
            paths: Paths::default(),
        }
    }

    pub(super) const fn len(&self) -> usize {
        self.len as usize
    }

    const fn used(&self) -> usize {
        (self.base_len + self.entry_bytes) as usize
    }

    /// Where an entry starts, or would start.
    #[inline]
    fn start(&self, slot: usize) -> usize {
        if slot < self.len() {
            self.base_len as usize + usize::from(self.starts[slot])
        } else {
            self.used()
        }
    }

    #[inline(always)]
    pub(super) fn entry(&self, slot: usize) -> Entry<'_> {
        let mut reader = varint::Reader(&self.bytes[self.start(slot)..self.start(slot + 1)]);
        let shared = reader.number().unwrap_or(0) as usize;
        let record = reader.0;
        let _depth = reader.number();
        let path_len = reader.number().unwrap_or(0) as usize;
        let (suffix, tail) = reader.0.split_at(path_len - shared);
        let front = &record[..record.len() - reader.0.len()];
        Entry {
            front,
            prefix: &self.bytes[..shared],
            suffix,
            tail,
        }
    }

    /// The whole record. It is assembled in `buffer`, unless the block has it in one piece.
    #[inline]
    pub(super) fn record<'a>(&'a self, slot: usize, buffer: &'a mut Vec<u8>) -> Record<&'a [u8]> {
        let (entry, end) = (self.entry(slot), self.start(slot + 1));
        let rest = end - entry.tail.len() - entry.suffix.len();
        if entry.prefix.is_empty() {
            return Record(&self.bytes[rest - entry.front.len()..end]);
        }
        buffer.clear();
        for piece in [entry.front, entry.prefix, &self.bytes[rest..end]] {
            buffer.extend_from_slice(piece);
        }
        Record(buffer)
    }

    pub(super) fn path(&self, slot: usize) -> &str {
        let all = || {
            Box::new(
                (0..self.len())
                    .map(|slot| self.entry(slot).path())
                    .collect(),
            )
        };
        &self.paths.0.get_or_init(all)[slot]
    }

    /// Compares the key of an entry with `key`.
    pub(super) fn compare(&self, slot: usize, key: Key<'_>) -> Ordering {
        u64::from(self.depth)
            .cmp(&key.first)
            .then_with(|| self.entry(slot).compare(key.rest))
    }

    /// The slot of a path with this hash.
    #[inline]
    pub(super) fn find(&self, path: &[u8], hash: u64) -> Option<usize> {
        self.candidates(hash)
            .find(|&slot| self.entry(slot).compare(path).is_eq())
    }

    /// The slots that may have a path with this hash.
    #[inline]
    fn candidates(&self, hash: u64) -> impl Iterator<Item = usize> {
        // Comparing all tags at once avoids a branch that the processor cannot predict.
        let matches = self.tags.map(|other| u8::from(other == tag(hash)));
        let (mut left, len) = (u128::from_le_bytes(matches), self.len());
        iter::from_fn(move || {
            let slot = left.trailing_zeros() as usize / 8;
            left &= left.wrapping_sub(1);
            (slot < len).then_some(slot)
        })
    }

    /// Loads this value, but not its bytes, into the cache.
    pub(super) fn touch(&self) {
        black_box((self.bytes.len(), self.len, self.tags[0], self.starts[0]));
    }

    /// The bytes that an access to the path with this hash will need. A write moves later entries.
    pub(super) fn needed(&self, hash: u64, is_write: bool) -> [&[u8]; 2] {
        let slot = self.candidates(hash).next().unwrap_or(0);
        let (start, end) = (
            self.start(slot),
            self.start(if is_write { SLOTS } else { slot + 1 }),
        );
        [self.key().rest, &self.bytes[start..end.min(start + BYTES)]]
    }

    /// The number of entries before `key`.
    pub(super) fn rank(&self, key: Key<'_>) -> usize {
        // Sequential znodes go to the end.
        if self.len == 0 || self.compare(self.len() - 1, key).is_lt() {
            return self.len();
        }
        let slots: [usize; SLOTS] = core::array::from_fn(|slot| slot);
        slots[..self.len() - 1].partition_point(|&slot| self.compare(slot, key).is_lt())
    }

    /// Whether `key` lies between the base and the last entry, so that no other block can have it.
    #[inline]
    pub(super) fn spans(&self, key: Key<'_>) -> bool {
        self.len > 0 && self.key() <= key && self.compare(self.len() - 1, key).is_ge()
    }

    pub(super) fn has_room(&self, record: Record<&[u8]>) -> bool {
        self.len == 0 || self.len() < SLOTS && self.entry_bytes as usize + record.0.len() < BYTES
    }

    /// Whether both blocks together would still leave room.
    pub(super) fn can_absorb(&self, next: &Self) -> bool {
        self.depth == next.depth
            && self.len() + next.len() <= SLOTS / 4 * 3
            && self.used() + next.used() <= BYTES / 2
    }

    /// Inserts a record, for which there must be room.
    pub(super) fn insert(&mut self, slot: usize, record: Record<&[u8]>, data_len: usize) {
        let entry = Entry::whole(record);
        self.put(slot, entry, tag(hash::of_bytes(entry.suffix)), data_len);
    }

    /// Inserts an entry whose prefix is also one of the base.
    fn put(&mut self, slot: usize, entry: Entry<'_>, tag: u8, data_len: usize) {
        // A large record stays in one piece, so that hashing it needs no copy.
        let shareable = if entry.record_len() < BYTES {
            directory(entry.suffix)
        } else {
            &[]
        };
        let known = entry.prefix.len();
        let shared = known + prefix::shared(shareable, &self.key().rest[known..]);
        let shared = if shared < WORTH_SHARING { 0 } else { shared };
        let mut number = varint::Numbers::<{ varint::LONGEST }>::new();
        number.put(shared as u64);

        let (at, len) = (self.start(slot), self.len());
        let suffix = entry.path_from(shared);
        self.splice(
            slot,
            at..at,
            &[number.bytes(), entry.front, suffix, entry.tail],
        );
        self.tags.copy_within(slot..len, slot + 1);
        self.starts.copy_within(slot..len, slot + 1);
        self.tags[slot] = tag;
        self.starts[slot] = (at - self.base_len as usize) as u16;
        self.len += 1;
        self.data_bytes += data_len as u32;
        self.paths = Paths::default();
    }

    /// Moves the entries from slot `middle` on into a new block, whose base is the first of them.
    /// They share at least as much with that path as with the old base, so they always fit.
    pub(super) fn split_off(&mut self, middle: usize) -> Self {
        let first = self.entry(middle);
        let base = Key {
            first: self.depth.into(),
            rest: &[first.prefix, first.suffix].concat(),
        };
        let mut right = Self::new(base, self.used() - self.start(middle));
        for slot in middle..self.len() {
            let entry = self.entry(slot);
            right.put(right.len(), entry, self.tags[slot], entry.data_len());
        }
        right.shrink();
        self.remove(middle..self.len(), right.data_bytes as usize);
        self.shrink();
        right
    }

    /// Removes entries that have this much data together.
    pub(super) fn remove(&mut self, slots: Range<usize>, data_len: usize) {
        self.splice(
            slots.end,
            self.start(slots.start)..self.start(slots.end),
            &[],
        );
        self.tags.copy_within(slots.end.., slots.start);
        self.starts.copy_within(slots.end.., slots.start);
        self.len -= slots.len() as u8;
        self.data_bytes -= data_len as u32;
        self.paths = Paths::default();
        self.shrink_if_sparse();
    }

    /// Replaces an entry's metadata, and its data of `old_len` bytes unless `data` is `None`.
    /// Returns false, and changes nothing, if the entry would no longer fit.
    #[inline]
    pub(super) fn rewrite(
        &mut self,
        slot: usize,
        numbers: &[u8],
        old_len: usize,
        data: Option<&[u8]>,
    ) -> bool {
        let (entry, end) = (self.entry(slot), self.start(slot + 1));
        let (kept, data) = data.map_or((old_len, &[][..]), |data| (0, data));
        let replaced = end - entry.tail.len()..end - kept;
        let size = self.entry_bytes as usize - replaced.len() + numbers.len() + data.len();
        if size > BYTES && (self.len > 1 || !entry.prefix.is_empty()) {
            return false;
        }
        self.splice(slot + 1, replaced, &[numbers, data]);
        self.data_bytes = self.data_bytes - old_len as u32 + (kept + data.len()) as u32;
        self.shrink_if_sparse();
        true
    }

    /// Replaces a range of the bytes, and moves the entries from slot `next` on.
    #[inline]
    fn splice(&mut self, next: usize, range: Range<usize>, pieces: &[&[u8]]) {
        let (added, used) = (
            pieces.iter().map(|piece| piece.len()).sum::<usize>(),
            self.used(),
        );
        let size = used - range.len() + added;
        match Arc::get_mut(&mut self.bytes) {
            Some(bytes) if size <= bytes.len() => {
                if size != used && range.end < used {
                    bytes.copy_within(range.end..used, range.start + added);
                }
                fill(&mut bytes[range.start..], pieces.iter().copied());
            }
            _ => {
                let (before, after) = (&self.bytes[..range.start], &self.bytes[range.end..used]);
                self.bytes = allocate(
                    size,
                    iter::once(before)
                        .chain(pieces.iter().copied())
                        .chain([after]),
                );
            }
        }
        if size != used {
            for start in &mut self.starts[next..self.len.into()] {
                *start = (usize::from(*start) + size - used) as u16;
            }
            self.entry_bytes = size as u32 - self.base_len;
        }
    }

    fn shrink_if_sparse(&mut self) {
        if self.used() < self.bytes.len() / 2 {
            self.shrink();
        }
    }

    /// Frees the spare capacity.
    pub(super) fn shrink(&mut self) {
        if capacity(self.used()) < self.bytes.len() {
            self.bytes = allocate(self.used(), [&self.bytes[..self.used()]]);
        }
    }
}

/// A path up to its last slash.
pub(super) fn directory(path: &[u8]) -> &[u8] {
    let slash = path.iter().rposition(|byte| *byte == b'/');
    &path[..slash.map_or(0, |at| at + 1)]
}

/// The byte of a path's hash that a block stores. `guesses` uses the other bits.
const fn tag(hash: u64) -> u8 {
    (hash >> 16) as u8
}

/// Allocators have about four size classes per power of two, so this much room to grow is free.
fn capacity(size: usize) -> usize {
    let whole = size + ARC_HEADER;
    let step = (whole.next_power_of_two() / 8).clamp(16, BYTES / 4);
    whole.next_multiple_of(step) - ARC_HEADER
}

fn allocate<'a>(size: usize, pieces: impl IntoIterator<Item = &'a [u8]>) -> Arc<[u8]> {
    let mut bytes: Arc<[u8]> = iter::repeat_n(0, capacity(size)).collect();
    fill(Arc::get_mut(&mut bytes).expect("it is new"), pieces);
    bytes
}

#[inline]
fn fill<'a>(mut bytes: &mut [u8], pieces: impl IntoIterator<Item = &'a [u8]>) {
    for piece in pieces {
        let (place, rest) = bytes.split_at_mut(piece.len());
        place.copy_from_slice(piece);
        bytes = rest;
    }
}
