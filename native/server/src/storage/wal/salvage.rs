//! The readable entries of a damaged log. Freed segments count too, because they may make up for a
//! damaged snapshot.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use bytes::Bytes;
use otterkeeper_node::base::id::Index;
use otterkeeper_node::raft::message::Entry;

use super::layout::{self, LogPosition, Reader, Record, SECTOR, State};
use super::mark;
use super::segment::{generations, segment_name};
use crate::storage::bit_flip;
use crate::storage::files::read_around_errors;
use crate::storage::files::untouched::Untouched;

#[derive(Default)]
pub(in crate::storage) struct Remains {
    pub(in crate::storage) entries: BTreeMap<Index, Entry>,
    /// Whether it is certain that no entry was written after the last readable one.
    pub(in crate::storage) has_its_end: bool,
    pub(in crate::storage) notes: Vec<String>,
    state: State,
    end: LogPosition,
    /// Whether something is unreadable since the last entry.
    follows_gap: bool,
    /// Whether the last group is the one that a clean stop writes.
    is_sealed: bool,
}

impl Remains {
    pub(in crate::storage) fn read(folder: &Path, salt: u64) -> io::Result<Self> {
        let (mut this, files) = (Self::default(), Untouched(folder.into()));
        for generation in generations(&files)? {
            let mut bytes = read_around_errors(&folder.join(segment_name(generation)))?;
            this.read_segment(&mut bytes, salt, generation);
        }
        // Only a clean stop syncs the mark, and only a later entry shows what was lost in a gap.
        let reaches_mark = mark::read(&files, salt).is_some_and(|mark| this.end >= mark);
        this.has_its_end = reaches_mark && this.is_sealed && !this.follows_gap;
        Ok(this)
    }

    /// The last index that the log is known to have reached.
    pub(in crate::storage) fn last(&self) -> Index {
        self.state.last.max(self.state.commit_hint)
    }

    fn read_segment(&mut self, bytes: &mut [u8], salt: u64, generation: u64) {
        let (mut at, name) = (0, segment_name(generation));
        while at < bytes.len() {
            let place = LogPosition {
                generation,
                offset: at as u64,
            };
            if (at == 0 || place == self.end)
                && correct(&mut bytes[at..], salt, generation).is_some()
            {
                self.notes.push(format!(
                    "corrected a flipped bit in log/{name}, after byte {at}"
                ));
            }
            let Some(group) = layout::read_group(&bytes[at..], salt, generation) else {
                self.is_sealed &= !layout::claims_generation(&bytes[at..], generation);
                at += SECTOR;
                continue;
            };
            let previous = if at == 0 { group.synced } else { place };
            if previous != self.end && (at > 0 || self.end != LogPosition::default()) {
                self.follows_gap = true;
                self.notes
                    .push(format!("the log has a gap before byte {at} of log/{name}"));
            }
            self.is_sealed = group.records.is_empty();
            for record in layout::read_records(&Bytes::copy_from_slice(group.records)) {
                match record {
                    Some(record) => self.add(record),
                    None => self.follows_gap = true,
                }
            }
            at += group.padded;
            self.end = LogPosition {
                generation,
                offset: at as u64,
            };
        }
    }

    fn add(&mut self, record: Record) {
        self.state.apply(&record);
        match record {
            Record::Entry(entry) => {
                let mut replaced = entry.id.index;
                let before = self.entries.get(&replaced.prev());
                // A new leader may have replaced the previous entry within the gap.
                if self.follows_gap
                    && before.is_some_and(|previous| previous.id.term != entry.id.term)
                {
                    replaced = replaced.prev();
                }
                self.follows_gap = false;
                while let Some(last) = self.entries.last_entry()
                    && *last.key() >= replaced
                {
                    last.remove();
                }
                self.entries.insert(entry.id.index, entry);
            }
            Record::Cut { drop_log: true, .. } => self.entries.clear(),
            _ => {}
        }
    }
}

/// Corrects the group at the start of `bytes`, if it has exactly one flipped bit.
fn correct(bytes: &mut [u8], salt: u64, generation: u64) -> Option<()> {
    let claimed = Reader(bytes.get(8..)?).u64()?;
    if (claimed ^ generation).count_ones() > 1
        || layout::read_group(bytes, salt, generation).is_some()
    {
        return None;
    }
    // The checksum and the length come first, and cannot be located by the checksum.
    for bit in 0..64 {
        bytes[bit / 8] ^= 1 << (bit % 8);
        if layout::read_group(bytes, salt, generation).is_some() {
            return Some(());
        }
        bytes[bit / 8] ^= 1 << (bit % 8);
    }
    let (stored, length) = (Reader(bytes).u32()?, layout::claimed_length(bytes)?);
    let covered = bytes.get_mut(4..length)?;
    let difference = layout::checksum(salt, covered) ^ stored;
    bit_flip::correct(covered, difference).then_some(())
}
