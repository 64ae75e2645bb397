//! The entries in memory, in chunks that clones share. Every entry carries the number of bytes and
//! the rolling hash up to it. Limits and the digest therefore need no pass over the log, and a
//! truncation restores them. In server mode, there is no such hash.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::message::{Entry, Payload, SnapshotMeta};
use crate::base::cow_deque::CowDeque;
use crate::base::id::{Index, LogId, Term};
use crate::base::time::Time;
use crate::members::Configuration;

/// Entries in a chunk, and so the most that are copied when a clone and its original diverge.
const CHUNK: u64 = 32;
/// A server's chunks are larger than the tree's blocks. In the same size class, they would share
/// memory pages with long-lived data, and compaction would leave holes that cannot be returned to
/// the operating system.
const LEAN_CHUNK: u64 = 128;
/// Entries freed per step beyond those that were added, so that no step stalls after a large
/// compaction.
const FREED_AT_ONCE: u64 = 2_048;

#[derive(Clone)]
struct Slot {
    entry: Entry,
    /// The totals of the log up to and including this entry.
    sum: Sum,
}

/// The totals of a prefix of the log.
#[derive(Clone, Copy, Default)]
struct Sum {
    bytes: u64,
    hash: u64,
}

impl Sum {
    fn with(self, entry: &Entry, is_hashed: bool) -> Self {
        Self {
            bytes: self.bytes + entry.encoded_bytes(),
            hash: if is_hashed { hash(self.hash, entry) } else { 0 },
        }
    }
}

#[derive(Clone)]
struct Chunk {
    first: Index,
    slots: Vec<Slot>,
}

/// A chunk of the log, as far as it was filled when it was taken.
#[derive(Default)]
pub(crate) struct SharedEntries(Option<Arc<Chunk>>);

impl SharedEntries {
    pub(crate) fn end(&self) -> Option<Index> {
        Some(self.0.as_ref()?.slots.last()?.entry.id.index.next())
    }

    pub(crate) fn into_entries(self, from: Index) -> impl Iterator<Item = Entry> {
        (from.0..).map_while(move |index| self.get(Index(index)).cloned())
    }
    /// The entry at `index`, if it is one of these.
    pub(crate) fn get(&self, index: Index) -> Option<&Entry> {
        let chunk = self.0.as_ref()?;
        let place = index.0.checked_sub(chunk.first.0)?;
        chunk.slots.get(place as usize).map(|slot| &slot.entry)
    }
}

/// The log after `base`. Entries at or below `base` are in a snapshot, or before the first.
#[derive(Clone)]
pub(super) struct Log {
    is_hashed: bool,
    base: LogId,
    base_stamp: Time,
    base_sum: Sum,
    /// With a `chunk_len` of n, chunk k holds indexes k * n + 1 ..= (k + 1) * n. The first may lack
    /// its beginning.
    chunks: CowDeque<Chunk>,
    /// Dropped chunks that are not freed yet.
    stale: Vec<Arc<Chunk>>,
    /// The last index of the log when chunks were last freed.
    freed_at: Index,
    last: LogId,
    last_stamp: Time,
    last_sum: Sum,
}

impl Log {
    /// An empty log that continues a snapshot, or begins at index 1.
    pub(super) fn after(snapshot: Option<&SnapshotMeta>, is_hashed: bool) -> Self {
        let (base, stamp) = snapshot.map_or_else(Default::default, |meta| (meta.last, meta.stamp));
        Self::empty_after(base, stamp, is_hashed)
    }

    /// The log that the disk held. `true` if its entries were dropped, because they end before the
    /// snapshot or differ from it at its index (compare hashicorp/raft#697).
    pub(super) fn boot(
        snapshot: Option<&SnapshotMeta>,
        entries: Vec<Entry>,
        is_hashed: bool,
    ) -> Result<(Self, bool), String> {
        let mut log = Self::after(snapshot, is_hashed);
        let covered = log.base;
        let (Some(first), Some(last)) = (entries.first(), entries.last()) else {
            return Ok((log, false));
        };
        if covered.index.next() < first.id.index {
            return Err(format!(
                "the log starts at {}, but the snapshot covers entries only up to {covered}",
                first.id
            ));
        }
        for pair in entries.windows(2) {
            let follows = pair[1].id.index == pair[0].id.index.next();
            if !follows || pair[1].id.term < pair[0].id.term {
                return Err(format!("entry {} follows {}", pair[1].id, pair[0].id));
            }
        }
        if last.id.index < covered.index {
            return Ok((log, true));
        }
        let at = |index: Index| &entries[(index.0 - first.id.index.0) as usize];
        if first.id.index <= covered.index && at(covered.index).id != covered {
            return Ok((log, true));
        }
        if covered.index < first.id.index && first.id.term < covered.term {
            return Err(format!("entry {} follows snapshot {covered}", first.id));
        }
        if first.id.index == Index(1) {
            log = Self::empty_after(LogId::default(), Time(0), is_hashed);
        } else if first.id.index <= covered.index {
            // The entry before the first is unknown, so the first one becomes the base.
            log = Self::empty_after(first.id, first.stamp, is_hashed);
        }
        for entry in entries {
            if log.last.index < entry.id.index {
                log.push(entry);
            }
        }
        Ok((log, false))
    }

    fn empty_after(base: LogId, stamp: Time, is_hashed: bool) -> Self {
        let sum = Sum {
            bytes: 0,
            hash: mix(base.term.0, base.index.0),
        };
        Self {
            is_hashed,
            base,
            base_stamp: stamp,
            base_sum: sum,
            chunks: CowDeque::new(),
            stale: Vec::new(),
            freed_at: base.index,
            last: base,
            last_stamp: stamp,
            last_sum: sum,
        }
    }

    /// The entry before the first one in memory, of which only index, term and timestamp are known.
    pub(super) fn base(&self) -> LogId {
        self.base
    }

    pub(super) fn last(&self) -> LogId {
        self.last
    }

    /// The timestamp of the last entry.
    pub(super) fn last_stamp(&self) -> Time {
        self.last_stamp
    }

    /// Encoded bytes of all entries.
    pub(super) fn bytes(&self) -> u64 {
        self.last_sum.bytes - self.base_sum.bytes
    }

    /// Encoded bytes of the entries after `index`.
    pub(super) fn bytes_after(&self, index: Index) -> u64 {
        self.last_sum.bytes - self.sum_at(index).bytes
    }

    /// The first entry of the longest tail up to `last` that fits into this many bytes; the index
    /// after `last` if that entry alone does not fit.
    pub(super) fn tail(&self, last: Index, limit_bytes: u64) -> Index {
        let end = self.sum_at(last).bytes;
        let (mut low, mut high) = (self.base.index.0, last.min(self.last.index).0);
        while low < high {
            let middle = low + (high - low) / 2;
            if end - self.sum_at(Index(middle)).bytes <= limit_bytes {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
        Index(low).next()
    }

    /// Rolling hash of the log from its base on.
    pub(super) fn hash(&self) -> u64 {
        self.last_sum.hash
    }

    /// The entries that change the configuration, from the first in memory on.
    pub(super) fn configurations(&self) -> impl Iterator<Item = (Index, &Configuration)> {
        let slots = self.chunks.iter().flat_map(|chunk| &chunk.slots);
        slots.filter_map(|slot| match &slot.entry.payload {
            Payload::Membership(configuration) => Some((slot.entry.id.index, configuration)),
            Payload::Noop | Payload::Command(_) => None,
        })
    }

    pub(super) fn entry(&self, index: Index) -> Option<&Entry> {
        self.slot(index).map(|slot| &slot.entry)
    }

    /// Term and index at `index`; known for the base, too.
    pub(super) fn id_at(&self, index: Index) -> Option<LogId> {
        if index == self.base.index {
            return Some(self.base);
        }
        self.entry(index).map(|entry| entry.id)
    }

    pub(super) fn contains(&self, id: LogId) -> bool {
        self.id_at(id.index) == Some(id)
    }

    /// The last entry at or below `index` whose term is at most `term`: the last one that a log can
    /// share with another in which the entry at `index` is of `term`. The base, if no entry
    /// qualifies.
    pub(super) fn last_common(&self, index: Index, term: Term) -> LogId {
        // Terms never fall along the log, so the qualifying entries are a prefix.
        let (mut low, mut high) = (self.base.index.0, index.min(self.last.index).0);
        while low < high {
            let middle = low + (high - low).div_ceil(2);
            match self.id_at(Index(middle)) {
                Some(id) if id.term <= term => low = middle,
                _ => high = middle - 1,
            }
        }
        self.id_at(Index(low)).unwrap_or(self.base)
    }

    /// The entries from `from` to `to`, as many as fit into `limit_bytes`, but at least one.
    pub(super) fn entries(&self, from: Index, to: Index, limit_bytes: u64) -> Vec<Entry> {
        let to = to.min(self.last.index);
        if to < from || from <= self.base.index {
            return Vec::new();
        }
        let limit = self.sum_at(from.prev()).bytes.saturating_add(limit_bytes);
        let (mut low, mut high) = (from.0, to.0);
        if self.sum_at(to).bytes <= limit {
            low = high; // The usual case needs no search.
        }
        while low < high {
            let middle = low + (high - low).div_ceil(2);
            if self.sum_at(Index(middle)).bytes <= limit {
                low = middle;
            } else {
                high = middle - 1;
            }
        }
        let mut entries = Vec::with_capacity((low - from.0 + 1) as usize);
        let mut next = from;
        while next.0 <= low
            && let Some(slots) = self.slots_from(next)
        {
            let slots = &slots[..slots.len().min((low - next.0 + 1) as usize)];
            entries.extend(slots.iter().map(|slot| slot.entry.clone()));
            next.0 += slots.len() as u64;
        }
        entries
    }

    /// Adds the next entry.
    pub(super) fn push(&mut self, entry: Entry) {
        debug_assert!(entry.id.index == self.last.index.next());
        debug_assert!(self.last.term <= entry.id.term);
        self.last = entry.id;
        self.last_stamp = entry.stamp;
        self.last_sum = self.last_sum.with(&entry, self.is_hashed);
        let chunk_len = self.chunk_len();
        let begins_chunk = (entry.id.index.0 - 1).is_multiple_of(chunk_len);
        let first = entry.id.index;
        let slot = Slot {
            entry,
            sum: self.last_sum,
        };
        match self.chunks.back_mut() {
            Some(chunk) if !begins_chunk => match Arc::get_mut(chunk) {
                Some(chunk) => chunk.slots.push(slot),
                None => {
                    // Reserve the whole chunk, because a cloned vector would have no spare
                    // capacity.
                    let mut slots = Vec::with_capacity(chunk_len as usize);
                    slots.extend_from_slice(&chunk.slots);
                    slots.push(slot);
                    let first = chunk.first;
                    *chunk = Arc::new(Chunk { first, slots });
                }
            },
            _ => {
                // A simulation keeps many clones whose last chunk stays short.
                let room = if self.is_hashed { 8 } else { chunk_len };
                let mut slots = Vec::with_capacity(room as usize);
                slots.push(slot);
                self.chunks.push_back(Arc::new(Chunk { first, slots }));
            }
        }
    }

    /// Drops the entries from `from` on, which must be above the base.
    pub(super) fn truncate(&mut self, from: Index) {
        debug_assert!(self.base.index < from);
        while self.chunks.back().is_some_and(|chunk| from <= chunk.first) {
            self.stale.extend(self.chunks.pop_back());
        }
        if let Some(chunk) = self.chunks.back_mut() {
            let keep = (from.0 - chunk.first.0) as usize;
            if keep < chunk.slots.len() {
                Arc::make_mut(chunk).slots.truncate(keep);
            }
        }
        let last = from.prev().min(self.last.index);
        (self.last, self.last_stamp, self.last_sum) = self.totals_at(last);
    }

    /// Drops the entries before `from`, which is at most the index after the last.
    pub(super) fn cut(&mut self, from: Index) {
        let base = from.prev().min(self.last.index);
        if base <= self.base.index {
            return;
        }
        (self.base, self.base_stamp, self.base_sum) = self.totals_at(base);
        let ends_before =
            |chunk: &Arc<Chunk>| chunk.first.0 + chunk.slots.len() as u64 - 1 <= base.0;
        while self.chunks.front().is_some_and(ends_before) {
            self.stale.extend(self.chunks.pop_front());
        }
        // Also drop the compacted entries in the first chunk. They can be large, and a quiet node
        // would keep them forever.
        if let Some(chunk) = self.chunks.get_mut(0)
            && chunk.first <= base
        {
            let chunk = Arc::make_mut(chunk);
            chunk.slots.drain(..=(base.0 - chunk.first.0) as usize);
            chunk.first = base.next();
        }
    }

    /// Drops all entries and continues after the snapshot.
    pub(super) fn replace(&mut self, snapshot: &SnapshotMeta) {
        let mut stale = core::mem::take(&mut self.stale);
        stale.extend(self.chunks.iter().cloned());
        *self = Self::after(Some(snapshot), self.is_hashed);
        self.stale = stale;
    }

    /// Whether dropped chunks wait to be freed.
    pub(super) fn is_freeing(&self) -> bool {
        !self.stale.is_empty()
    }

    /// Frees some of the dropped chunks: more than have been added since, or overload would pile
    /// them up.
    pub(super) fn free_some(&mut self) {
        let added = self.last.index.0.saturating_sub(self.freed_at.0);
        self.freed_at = self.last.index;
        let chunks = (FREED_AT_ONCE + added) / self.chunk_len();
        let keep = self.stale.len().saturating_sub(chunks as usize);
        self.stale.truncate(keep);
    }

    /// Whether the totals of the last entry follow from those of the entry before it.
    pub(super) fn is_consistent(&self) -> bool {
        let Some(slot) = self.slot(self.last.index) else {
            return self.last == self.base && self.last_sum.hash == self.base_sum.hash;
        };
        let before = self.sum_at(self.last.index.prev());
        let sum = before.with(&slot.entry, self.is_hashed);
        slot.entry.id == self.last
            && sum.hash == self.last_sum.hash
            && sum.bytes == self.last_sum.bytes
    }

    const fn chunk_len(&self) -> u64 {
        if self.is_hashed { CHUNK } else { LEAN_CHUNK }
    }

    fn totals_at(&self, index: Index) -> (LogId, Time, Sum) {
        match self.slot(index) {
            Some(slot) => (slot.entry.id, slot.entry.stamp, slot.sum),
            None => (self.base, self.base_stamp, self.base_sum),
        }
    }

    fn sum_at(&self, index: Index) -> Sum {
        self.slot(index).map_or(self.base_sum, |slot| slot.sum)
    }

    fn slot(&self, index: Index) -> Option<&Slot> {
        self.slots_from(index)?.first()
    }

    /// The chunk that contains the entry at `index`.
    pub(super) fn shared_entries(&self, index: Index) -> SharedEntries {
        SharedEntries(self.chunk_of(index).cloned())
    }

    /// The entries from this index on, as far as they are in the same chunk.
    fn slots_from(&self, index: Index) -> Option<&[Slot]> {
        let chunk = self.chunk_of(index)?;
        let slots = chunk.slots.get((index.0 - chunk.first.0) as usize..);
        slots.filter(|slots| !slots.is_empty())
    }

    fn chunk_of(&self, index: Index) -> Option<&Arc<Chunk>> {
        if index <= self.base.index || self.last.index < index {
            return None;
        }
        let number = |index: Index| (index.0 - 1) / self.chunk_len();
        let front = self.chunks.front()?;
        let place = number(index) - number(front.first);
        self.chunks.get(place as usize)
    }
}

fn hash(before: u64, entry: &Entry) -> u64 {
    let mut state = mix(before, entry.id.term.0);
    state = mix(state, entry.id.index.0);
    state = mix(state, entry.stamp.0);
    let bytes = match &entry.payload {
        Payload::Noop => return state,
        Payload::Command(bytes) => bytes,
        Payload::Membership(configuration) => {
            return configuration.members().iter().fold(state, |state, member| {
                let state = mix(mix(state, member.id.0), member.role as u64);
                let replica = member.replica.0;
                let state = mix(mix(state, replica as u64), (replica >> 64) as u64);
                member
                    .address
                    .bytes()
                    .fold(state, |state, byte| mix(state, byte.into()))
            });
        }
    };
    state = mix(state, 1 + bytes.len() as u64);
    let mut words = bytes.chunks_exact(8);
    for word in &mut words {
        let word = <[u8; 8]>::try_from(word).expect("chunks_exact gives eight bytes");
        state = mix(state, u64::from_le_bytes(word));
    }
    words
        .remainder()
        .iter()
        .fold(state, |state, byte| mix(state, u64::from(*byte)))
}

/// Adds a word to a rolling hash. One multiplication a word is enough, because `Node::digest` mixes
/// the result again.
const fn mix(state: u64, word: u64) -> u64 {
    let mixed = (state ^ word).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    mixed ^ (mixed >> 29)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::rng::Rng;

    fn entry(term: u64, index: u64) -> Entry {
        Entry {
            id: LogId {
                term: Term(term),
                index: Index(index),
            },
            stamp: Time(index),
            payload: Payload::Command(alloc::vec![0; index as usize % 7].into()),
        }
    }

    #[test]
    fn cut_entries_are_freed_as_fast_as_large_steps_add_them() {
        let mut log = Log::after(None, false);
        for step in 0..20 {
            let next = log.last().index.0 + 1;
            (next..next + 8_192).for_each(|index| log.push(entry(1, index)));
            log.cut(Index(next));
            log.free_some();
            assert!(!log.is_freeing(), "step {step}");
        }
    }

    #[test]
    fn a_log_behaves_like_a_plain_vector() {
        let mut rng = Rng::new(3);
        for round in 0..20 {
            let (mut log, mut plain) = (Log::after(None, round % 2 == 0), Vec::<Entry>::new());
            let (mut base, mut clones) = (0_u64, Vec::new());
            for _ in 0..200 {
                let last = base + plain.len() as u64;
                match rng.below(10) {
                    0 if last > base => {
                        let from = rng.between(base + 1, last);
                        log.truncate(Index(from));
                        plain.truncate((from - base - 1) as usize);
                    }
                    1 if last > base => {
                        let from = rng.between(base + 1, last + 1);
                        log.cut(Index(from));
                        plain.drain(..(from - base - 1) as usize);
                        base = from - 1;
                    }
                    2 => clones.push((log.clone(), plain.clone(), base)),
                    _ => {
                        let term = log.last().term.0 + rng.below(2);
                        for index in last + 1..=last + rng.below(150) {
                            log.push(entry(term, index));
                            plain.push(entry(term, index));
                        }
                    }
                }
                log.free_some();
                check(&log, &plain, base, &mut rng);
            }
            for (log, plain, base) in &clones {
                check(log, plain, *base, &mut rng);
            }
        }
    }

    fn check(log: &Log, plain: &[Entry], base: u64, rng: &mut Rng) {
        assert_eq!(log.base().index.0, base);
        assert_eq!(log.last().index.0, base + plain.len() as u64);
        assert!(log.is_consistent());
        let held: usize = log.chunks.iter().map(|chunk| chunk.slots.len()).sum();
        assert_eq!(held, plain.len(), "no entry outlives its cut");
        let bytes = |entries: &[Entry]| entries.iter().map(Entry::encoded_bytes).sum();
        assert_eq!(log.bytes(), bytes(plain));
        assert_eq!(log.entry(Index(base)), None);
        let Some(last) = plain.last() else { return };
        let at = rng.below(plain.len() as u64) as usize;
        let index = Index(base + 1 + at as u64);
        assert_eq!(log.entry(index), plain.get(at));
        assert_eq!(log.bytes_after(index), bytes(&plain[at + 1..]));
        let limit = rng.below(400);
        let tail = log.tail(index, limit);
        let kept = &plain[(tail.0 - base - 1) as usize..=at];
        assert!(bytes(kept) <= limit);
        if let Some(more) = plain[..=at].len().checked_sub(kept.len() + 1) {
            assert!(limit < bytes(&plain[more..=at]));
        }
        let some = log.entries(index, log.last().index, limit);
        assert_eq!(some, plain[at..at + some.len()]);
        assert!(some.len() == 1 || bytes(&some) <= limit);
        assert!(at + some.len() == plain.len() || limit < bytes(&plain[at..=at + some.len()]));
        let term = Term(rng.below(last.id.term.0 + 2));
        let agreed = plain[..=at].iter().rev().find(|e| e.id.term <= term);
        assert_eq!(
            log.last_common(index, term),
            agreed.map_or(log.base(), |e| e.id)
        );
    }

    #[test]
    fn the_hash_depends_on_entries_and_not_on_the_way_there() {
        let mut one = Log::after(None, true);
        (1..=600).for_each(|index| one.push(entry(1, index)));
        let mut two = one.clone();
        (601..=900).for_each(|index| two.push(entry(2, index)));
        assert_ne!(one.hash(), two.hash());
        two.truncate(Index(601));
        assert_eq!(one.hash(), two.hash());
        two.cut(Index(300));
        assert_eq!(one.hash(), two.hash());
    }

    #[test]
    fn a_booted_log_goes_when_it_does_not_fit_the_snapshot() {
        let meta = |term, index| SnapshotMeta {
            last: entry(term, index).id,
            stamp: Time(0),
            configuration: Configuration::default(),
        };
        let boot = |snapshot: Option<SnapshotMeta>, ids: &[(u64, u64)]| {
            let entries = ids.iter().map(|(term, index)| entry(*term, *index));
            Log::boot(snapshot.as_ref(), entries.collect(), true).map(|(log, dropped)| {
                let from = log.base().index.0;
                (from, log.last().index.0, dropped)
            })
        };
        assert_eq!(boot(None, &[]), Ok((0, 0, false)));
        assert_eq!(boot(None, &[(1, 1), (1, 2)]), Ok((0, 2, false)));
        assert!(boot(None, &[(1, 2)]).is_err(), "a gap at the start");
        assert!(boot(None, &[(1, 1), (1, 3)]).is_err(), "a gap");
        assert!(boot(None, &[(2, 1), (1, 2)]).is_err(), "a term that falls");
        assert_eq!(boot(Some(meta(1, 5)), &[]), Ok((5, 5, false)));
        assert_eq!(boot(Some(meta(1, 5)), &[(1, 6)]), Ok((5, 6, false)));
        assert!(boot(Some(meta(1, 5)), &[(1, 7)]).is_err(), "a gap after it");
        assert_eq!(
            boot(Some(meta(1, 5)), &[(1, 3), (1, 4), (1, 5), (2, 6)]),
            Ok((3, 6, false))
        );
        assert_eq!(
            boot(Some(meta(1, 2)), &[(1, 1), (1, 2), (2, 3)]),
            Ok((0, 3, false))
        );
        assert_eq!(
            boot(Some(meta(2, 5)), &[(1, 4), (1, 5), (1, 6)]),
            Ok((5, 5, true))
        );
        assert_eq!(boot(Some(meta(1, 5)), &[(1, 3), (1, 4)]), Ok((5, 5, true)));
    }
}
