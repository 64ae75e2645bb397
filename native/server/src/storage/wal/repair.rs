//! Finds a damaged segment of a log that is in use, and frees it once a snapshot covers it.

use std::io::{self, ErrorKind, Read};

use otterkeeper_node::node::Records;

use super::layout::{self, LogPosition, SECTOR};
use super::segment::{length_of, segment_name};
use super::{Next, Wal, may_pass};
use crate::storage::files::{Files, lacks_descriptors};

/// The segments that a start would read.
#[derive(Clone, Copy, Debug)]
pub struct Extent {
    first: u64,
    synced: LogPosition,
    /// The segment after the current one, which may not exist yet.
    spare: u64,
    salt: u64,
    segment_bytes: u64,
}

/// A segment that cannot be read.
#[derive(Debug)]
pub struct DamagedSegment {
    pub generation: u64,
    pub message: String,
}

impl Extent {
    pub fn of<F: Files>(wal: &Wal<F>) -> Self {
        Self {
            first: wal
                .closed
                .get(wal.free)
                .map_or(wal.end.generation, |(generation, _)| *generation),
            synced: wal.synced,
            spare: wal.end.generation + 1,
            salt: wal.salt,
            segment_bytes: wal.segment_bytes,
        }
    }

    #[must_use]
    pub const fn includes(&self, generation: u64) -> bool {
        generation >= self.first
    }

    #[must_use]
    pub const fn is_spare(&self, generation: u64) -> bool {
        generation == self.spare
    }

    /// Reads every segment to its last byte, as a start does. Returns the spare segment if it is
    /// damaged, and then the newest damaged one in use; freeing that frees all older ones. The log
    /// moves on meanwhile, so a finding counts only if a later extent includes it. `open` gets a
    /// name and the number of synced bytes, and returns the file and its length.
    pub fn scan<R: Read>(
        &self,
        mut open: impl FnMut(&str, u64) -> io::Result<(R, u64)>,
    ) -> Vec<DamagedSegment> {
        let (mut found, mut synced) = (Vec::new(), self.synced);
        for generation in (self.first..=self.spare).rev() {
            // Each segment says where the previous one ends. Newer ones have nothing synced yet.
            let is_synced = generation == synced.generation;
            let offset = if is_synced { synced.offset } else { 0 };
            let (name, end) = (segment_name(generation), LogPosition { generation, offset });
            match open(&name, offset).and_then(|(file, length)| self.read(file, length, end)) {
                Ok(previous) if is_synced => synced = previous,
                Ok(_) => {}
                Err(error) if self.is_spare(generation) && error.kind() == ErrorKind::NotFound => {}
                Err(error) if lacks_descriptors(&error) => break,
                Err(error) => {
                    found.push(DamagedSegment {
                        generation,
                        message: format!("log/{name} cannot be read ({error})"),
                    });
                    if !self.is_spare(generation) {
                        break;
                    }
                }
            }
        }
        found
    }

    /// Reads a segment, verifies it up to `end`, and returns the end of the previous one.
    fn read(&self, mut file: impl Read, length: u64, end: LogPosition) -> io::Result<LogPosition> {
        let damaged = |at| {
            io::Error::new(
                ErrorKind::InvalidData,
                format!("it is damaged at byte {at}"),
            )
        };
        if length < self.segment_bytes {
            return Err(damaged(length));
        }
        let (mut at, mut previous, mut bytes) = (0, None, Vec::new());
        while at < end.offset {
            bytes.resize(SECTOR, 0);
            file.read_exact(&mut bytes)?;
            let claimed =
                layout::claimed_length(&bytes).filter(|length| at + *length as u64 <= end.offset);
            bytes.resize(
                claimed.ok_or_else(|| damaged(at))?.next_multiple_of(SECTOR),
                0,
            );
            file.read_exact(&mut bytes[SECTOR..])?;
            let group = layout::read_group(&bytes, self.salt, end.generation);
            previous.get_or_insert(group.ok_or_else(|| damaged(at))?.synced);
            at += bytes.len() as u64;
        }
        // The rest may hold anything, and may be written right now, but it must be readable.
        io::copy(&mut file, &mut io::sink())?;
        Ok(previous.unwrap_or_default())
    }
}

/// Restores the files that hold no entries: the mark and the prepared segment. Returns whether the
/// mark was damaged.
pub(crate) fn repair_spare_files<F: Files>(wal: &mut Wal<F>) -> bool {
    wal.collect_prepared();
    if matches!(wal.next, Next::Ready(_))
        && length_of(&wal.files, wal.end.generation + 1)
            .is_ok_and(|generation| generation < wal.segment_bytes)
    {
        wal.next = Next::Absent;
    }
    wal.mark.repair(wal.synced)
}

/// Stops writing to a damaged segment, and frees it if the snapshot covers its entries. Returns
/// whether a start can now do without it. If not, call this again after the next snapshot.
///
/// # Errors
/// As for [`Wal::append`].
pub fn abandon_segment<F: Files>(wal: &mut Wal<F>, generation: u64) -> io::Result<bool> {
    wal.collect_prepared();
    if generation > wal.end.generation {
        return Ok(remove_spare(wal));
    }
    wal.damaged = wal.damaged.max(generation);
    // Without a next segment the log would fail, so it stays where it is for as long as it can.
    let is_stuck = matches!(&wal.next, Next::Failed(_, error) if !may_pass(error));
    if generation == wal.end.generation && !is_stuck {
        wal.next_segment()?;
        wal.write_buffer()?;
    }
    // The node keeps older entries for slow followers, but a restart does not need them.
    let snapshot = wal.state.snapshot.as_ref();
    let after = snapshot.map(|meta| meta.last.index.next());
    wal.append([Records {
        keep_log_from: after.filter(|index| *index > wal.state.keep_from),
        sync: true,
        ..Records::default()
    }])?;
    Ok(!Extent::of(wal).includes(generation))
}

/// Deletes the spare segment, so that [`Wal::prepare`] makes a new one. Returns whether it is gone.
fn remove_spare<F: Files>(wal: &mut Wal<F>) -> bool {
    if matches!(wal.next, Next::Underway(_)) {
        return false;
    }
    match wal.files.remove(&segment_name(wal.end.generation + 1)) {
        Err(error) if error.kind() != ErrorKind::NotFound => return false,
        _ => {}
    }
    // A failed preparation remembers the freed segments that it has used up.
    if matches!(wal.next, Next::Ready(_)) {
        wal.next = Next::Absent;
    }
    true
}
