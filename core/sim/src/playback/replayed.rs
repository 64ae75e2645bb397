//! Replays the log of a recording. The same core that ran on the servers rebuilds the state, whose
//! digests must match those that the members exchanged.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use bytes::Bytes;

use crate::base::id::Index;
use crate::flight::{Kind, Record, What};
use crate::raft::message::{Entry, SnapshotMeta};
use crate::service::machine::Machine;
use crate::wire::{Rebuild, WireError, apply_entry};

/// A snapshot and the committed entries after it.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Data {
    /// The snapshot with its parts. Without one, the entries start at index 1.
    pub snapshot: Option<(SnapshotMeta, Vec<Bytes>)>,
    /// The entries in order.
    pub entries: Vec<Entry>,
}

/// The digests that members have exchanged, by the index of the state.
pub type Digests = BTreeMap<Index, u64>;

/// The outcome of applying a log again.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Replayed {
    /// The first and the last index that was applied.
    pub applied: (Index, Index),
    /// How many digests were equal.
    pub equal: u64,
    /// The first mismatch: its index, the members' digest and the replayed digest.
    pub differs: Option<(Index, u64, u64)>,
}

impl Data {
    /// The entry at an index.
    #[must_use]
    pub fn entry(&self, index: Index) -> Option<&Entry> {
        let first = self.entries.first()?.id.index.0;
        let place = index.0.checked_sub(first)?;
        self.entries.get(usize::try_from(place).ok()?)
    }

    /// Applies all entries, and compares the state with the digests of the members on the way.
    ///
    /// # Errors
    /// If the snapshot or an entry cannot be read, or an entry is missing.
    pub fn replay(&self, digests: &Digests) -> Result<Replayed, WireError> {
        let (mut machine, mut last) = match &self.snapshot {
            None => (Machine::new(), Index(0)),
            Some((meta, parts)) => {
                let mut rebuild = Rebuild::new();
                parts.iter().try_for_each(|part| rebuild.add(part))?;
                (rebuild.finish()?, meta.last.index)
            }
        };
        let mut replayed = Replayed {
            applied: (last.next(), last),
            equal: 0,
            differs: None,
        };
        for entry in &self.entries {
            let index = entry.id.index;
            if index != last.next() {
                return Err(WireError::Malformed);
            }
            apply_entry(&mut machine, entry)?;
            last = index;
            replayed.applied.1 = index;
            let Some(theirs) = digests.get(&index) else {
                continue;
            };
            let ours = machine.digest();
            if ours != *theirs {
                replayed.differs = Some((index, *theirs, ours));
                break;
            }
            replayed.equal += 1;
        }
        Ok(replayed)
    }
}

/// Takes the digests from the records of members.
pub(super) fn take_digests<'a>(records: impl Iterator<Item = &'a Record>, digests: &mut Digests) {
    for record in records {
        if let What::Received { header, .. } | What::Sent { header, .. } = &record.what
            && header.kind == Kind::Digest
        {
            digests.insert(header.index, header.number);
        }
    }
}
