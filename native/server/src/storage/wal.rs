//! The write-ahead log of a node: votes, entries, and descriptions of snapshots. `Wal::append`
//! writes a batch with one write and one sync. This module knows the order and the encoding of
//! records, not their meaning to Raft.
//!
//! The log consists of segment files, which are filled with zeroes before they are used, and reused
//! afterwards. A segment that has grown for one very long record is deleted instead. A segment that
//! is free for reuse is not part of the log, so its contents do not matter.
//!
//! ```text
//! 0000000000000007.wal  0000000000000008.wal  0000000000000009.wal      one segment each, by generation
//!       closed                current              prepared             (16 MiB)
//!
//! segment  = group group ... group, then zeroes or data of an older generation
//! group    = checksum 4 | length 4 | generation 8 | end of the last synced group 8 + 8 | record ...
//!            begins at a multiple of 512; the checksum (CRC-32C, salted) covers everything after it
//! record   = length 4 | kind 1 | body
//!   opening     0   version 4 | vote | keep from 8 | commit hint 8 | last index 8 | snapshot?
//!   vote        1   vote
//!   cut         2   drop log 1 | has keep-from 1 | keep from 8 | snapshot?
//!   no-op       3   term 8 | index 8 | timestamp 8
//!   command     4   term 8 | index 8 | timestamp 8 | command
//!   commit hint 5   index 8
//!   membership  6   term 8 | index 8 | timestamp 8 | configuration
//! vote       = term 8 | voted for 8 (0 = no vote)
//! snapshot?  = 0 | 1, term 8 | index 8 | timestamp 8 | length 8 | configuration
//!
//! Numbers are little-endian. `wire::encode_configuration` of the core encodes configurations.
//! ```
//!
//! The first record of a segment is its opening, which repeats the state of the log so far, so that
//! older segments can be deleted. Each group names the end of the last group that was synced before
//! it. An unreadable group is therefore *damage* if a later group names a position after it: the
//! server refuses to start. Otherwise it is a *torn tail*: zeroes overwrite it before anything is
//! appended. A log that ends before the position in its `mark`, a file beside the segments, is
//! refused too.
//!
//! After a failed sync Linux keeps the data in memory and never writes it. A server that starts
//! again still reads it. So recovery writes everything again that no group names as synced, zeroes
//! included, unless the last server has closed the log. An entry at index i replaces all entries
//! from i on that were written before it.

use core::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::collections::VecDeque;
use std::io;
use std::sync::mpsc;

use otterkeeper_node::base::id::Index;
use otterkeeper_node::node::Records;
use otterkeeper_node::raft::message::{Entry, SnapshotMeta, Vote};

use super::files::{File, Files, is_full, lacks_descriptors, patiently};

mod freed;
pub(crate) mod layout;
mod mark;
mod recover;
pub(crate) mod repair;
pub(super) mod salvage;
mod segment;

pub use self::recover::WalError;

use self::layout::{HEADER, LogPosition, Record, SECTOR, State};
use self::mark::Mark;
use self::segment::{Attempt, FREE_SEGMENTS, Preparation, Prepared};

/// Bytes of the segments that hold no needed entry. The log writes there before it takes more of
/// the disk.
static REUSABLE_BYTES: AtomicU64 = AtomicU64::new(0);
static WAITS_FOR_ROOM: AtomicBool = AtomicBool::new(false);

/// Bytes on the disk that this process's log can write to again.
pub(crate) fn reusable_bytes() -> u64 {
    REUSABLE_BYTES.load(Ordering::Relaxed)
}

/// Whether this process's log waits for room on its disk.
pub(crate) fn waits_for_room() -> bool {
    WAITS_FOR_ROOM.load(Ordering::Relaxed)
}

/// Runs `work` with retries, and records meanwhile whether it waits for disk space.
fn with_room<F: Files, T>(files: &F, mut work: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    patiently(files, || {
        let outcome = work();
        WAITS_FOR_ROOM.store(outcome.as_ref().is_err_and(is_full), Ordering::Relaxed);
        outcome
    })
}

/// Whether the next attempt to prepare a segment may succeed. The scrubber recreates a lost folder.
fn may_pass(error: &io::Error) -> bool {
    is_full(error) || lacks_descriptors(error) || error.kind() == io::ErrorKind::NotFound
}

/// Length of a segment file. Tests use shorter segments.
pub const SEGMENT_BYTES: u64 = 16 << 20;

/// The log, open for appending.
pub struct Wal<F: Files> {
    files: F,
    salt: u64,
    segment_bytes: u64,
    /// Segments before the current one, oldest first, with the highest index of an entry in each.
    closed: VecDeque<(u64, Index)>,
    current: F::File,
    /// End of the last group, where the next one is written.
    end: LogPosition,
    /// Length of the current segment in bytes.
    capacity: u64,
    /// Highest index of an entry in the current segment.
    highest: Index,
    /// End of the last group that has been synced.
    synced: LogPosition,
    mark: Mark<F>,
    state: State,
    /// Number of segments at the front of `closed` that hold no needed entry.
    free: usize,
    /// The newest segment that was found damaged, or 0.
    damaged: u64,
    next: Next<F>,
    buffer: Vec<u8>,
}

/// The segment after the current one.
enum Next<F: Files> {
    Absent,
    /// The segment is being created, usually by another thread.
    Underway(mpsc::Receiver<Attempt<F>>),
    Failed(Preparation<F>, io::Error),
    Ready(F::File),
}

/// What to do when there is no log to open.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum IfAbsent {
    Create,
    /// Fail before anything is written, so that the next attempt fails too.
    Refuse,
}

/// Contents of a log that has been opened.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Recovered {
    /// Whether there was no log, as at the very first start.
    pub fresh: bool,
    /// The last term and vote.
    pub vote: Vote,
    /// The last commit index that was recorded, or 0.
    pub commit_hint: Index,
    /// Description of the snapshot that replaces the beginning of the log.
    pub snapshot: Option<SnapshotMeta>,
    /// The entries after the snapshot, without gaps, and those kept before it for slow followers.
    pub log: Vec<Entry>,
    /// Whether a torn tail was truncated.
    pub torn: bool,
}

impl<F: Files> Wal<F> {
    /// Opens the log in `files`, or creates one. `salt` must be the same at every start and unknown
    /// to clients.
    ///
    /// # Errors
    /// If the files cannot be read or written, or if synced data is missing.
    pub fn open(files: F, salt: u64, segment_bytes: u64) -> Result<(Self, Recovered), WalError> {
        Self::open_or(IfAbsent::Create, files, salt, segment_bytes)
    }

    /// As `open`, but the caller decides whether a log may be created.
    pub(crate) fn open_or(
        if_absent: IfAbsent,
        files: F,
        salt: u64,
        segment_bytes: u64,
    ) -> Result<(Self, Recovered), WalError> {
        let found = recover::open(&files, salt, segment_bytes, if_absent)?;
        let mut wal = Self {
            mark: Mark::new(files.clone(), salt),
            files,
            salt,
            segment_bytes,
            closed: found.closed,
            capacity: found.current.length()?,
            current: found.current,
            end: found.end,
            highest: found.highest,
            synced: found.end,
            state: found.state,
            free: 0,
            damaged: 0,
            next: found.next.map_or(Next::Absent, Next::Ready),
            buffer: Vec::new(),
        };
        if found.fresh {
            wal.put_opening();
            wal.write_buffer()?;
        }
        wal.sync()?;
        // Recovery has synced everything it found, which may be more than the mark says.
        wal.mark.set(wal.synced);
        let recovered = Recovered {
            fresh: found.fresh,
            vote: wal.state.vote,
            commit_hint: wal.state.commit_hint,
            snapshot: wal.state.snapshot.clone(),
            log: found.log,
            torn: found.torn,
        };
        Ok((wal, recovered))
    }

    /// Appends the batch in order, with one write and at most one sync. After `Ok` the records are
    /// written, and durable if one of them asked for a sync. After an error the log must not be
    /// used again.
    ///
    /// # Errors
    /// If the operating system reports an error. A failed sync is never repeated: its success would
    /// not prove that the data is on the disk.
    pub fn append(&mut self, batch: impl IntoIterator<Item = Records>) -> io::Result<()> {
        let mut sync = false;
        let mut group = layout::begin_group(&mut self.buffer);
        for records in batch {
            // The caller deletes the files that a snapshot replaces once this function returns.
            sync |= records.sync || records.snapshot.is_some();
            for record in layout::records_of(records) {
                let before = self.buffer.len();
                layout::put_record(&mut self.buffer, &record);
                if self.room() < self.buffer.len().next_multiple_of(SECTOR) {
                    let moved = self.buffer.split_off(before);
                    self.write_group(group)?;
                    self.next_segment()?;
                    group = layout::begin_group(&mut self.buffer);
                    self.buffer.extend_from_slice(&moved);
                    // A record that is longer than a segment makes this one grow.
                    let needed = self.buffer.len().next_multiple_of(SECTOR) as u64;
                    self.capacity = self.capacity.max(needed);
                }
                self.note(&record);
            }
        }
        self.write_group(group)?;
        self.buffer.shrink_to(2 * SEGMENT_BYTES as usize);
        if sync {
            self.sync()?;
        }
        Ok(())
    }

    /// Prepares the next segment unless that has been done, so that a change of segments need not
    /// wait. `run` decides where the work is done, usually on another thread. Without this call,
    /// the segment is created when it is needed. Surplus freed segments are deleted in the same
    /// way.
    pub fn prepare(&mut self, run: impl FnOnce(Box<dyn FnOnce() + Send>)) {
        self.collect_prepared();
        let has_surplus =
            self.free > FREE_SEGMENTS || self.free > 0 && self.closed[0].0 <= self.damaged;
        let is_ready = matches!(self.next, Next::Ready(_));
        if matches!(self.next, Next::Absent) || is_ready && has_surplus {
            let mut preparation = self.preparation();
            preparation.has_name = is_ready;
            let (sender, receiver) = mpsc::sync_channel(1);
            self.next = Next::Underway(receiver);
            run(Box::new(move || {
                // The receiver is dropped only if the log is closed meanwhile.
                let _ = sender.send(preparation.run());
            }));
        }
    }

    fn collect_prepared(&mut self) {
        if let Next::Underway(receiver) = &self.next
            && let Ok(attempt) = receiver.try_recv()
        {
            self.next = match attempt {
                Ok(prepared) => Next::Ready(self.adopt(prepared)),
                Err((rest, error)) => Next::Failed(rest, error),
            };
        }
    }

    fn adopt(&mut self, prepared: Prepared<F>) -> F::File {
        self.closed.drain(..prepared.used);
        self.free -= prepared.used;
        prepared.file
    }

    /// Records the end of the log as synced, so that damage to the last group is noticed too, and
    /// makes the mark durable. Call it at a clean stop.
    ///
    /// # Errors
    /// If the operating system reports an error.
    pub fn seal(&mut self) -> io::Result<()> {
        self.sync()?;
        if self.room() < SECTOR {
            self.next_segment()?;
        } else {
            let group = layout::begin_group(&mut self.buffer);
            let LogPosition { generation, .. } = self.end;
            layout::end_group(&mut self.buffer, group, self.salt, generation, self.synced);
        }
        self.write_buffer()?;
        self.sync()?;
        self.mark.sync();
        Ok(())
    }

    /// Size of the log's files in bytes, the prepared segment included.
    #[must_use]
    pub fn disk_bytes(&self) -> u64 {
        (self.closed.len() as u64 + 2) * self.segment_bytes
    }

    /// Number of bytes that still fit into the current segment.
    fn room(&self) -> usize {
        usize::try_from(self.capacity - self.end.offset).expect("a segment fits into memory")
    }

    /// Ends the group, or drops it if it has no records, and writes the buffer to the file.
    fn write_group(&mut self, group: usize) -> io::Result<()> {
        if self.buffer.len() == group + HEADER {
            self.buffer.truncate(group);
        } else {
            layout::end_group(
                &mut self.buffer,
                group,
                self.salt,
                self.end.generation,
                self.synced,
            );
        }
        self.write_buffer()
    }

    fn write_buffer(&mut self) -> io::Result<()> {
        if !self.buffer.is_empty() {
            // A file system that never overwrites needs room for these bytes although the segment
            // has them.
            let (current, offset) = (&mut self.current, self.end.offset);
            with_room(&self.files, || current.write_at(offset, &self.buffer))?;
            self.end.offset += self.buffer.len() as u64;
            self.buffer.clear();
        }
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        if self.synced != self.end {
            self.current.sync()?;
            self.synced = self.end;
            self.mark.set(self.synced);
        }
        self.free = self
            .closed
            .iter()
            .take_while(|(_, highest)| *highest < self.state.keep_from)
            .count();
        let reusable = self.free as u64 * self.segment_bytes;
        REUSABLE_BYTES.store(reusable, Ordering::Relaxed);
        Ok(())
    }

    /// Closes the current segment and puts the opening of the next one into the buffer. The old
    /// segment is synced first, so that only the last segment can have a torn tail.
    fn next_segment(&mut self) -> io::Result<()> {
        self.sync()?;
        let attempt = match core::mem::replace(&mut self.next, Next::Absent) {
            Next::Ready(file) => Ok(Prepared { file, used: 0 }),
            Next::Underway(receiver) => receiver.recv().map_err(io::Error::other)?,
            Next::Failed(rest, error) => Err((rest, error)),
            Next::Absent => Ok(self.preparation().finish()?),
        };
        let next = self.adopt(match attempt {
            Ok(prepared) => prepared,
            // Nothing is lost yet, and the missing resource may be available by now.
            Err((rest, error)) if may_pass(&error) => rest.finish()?,
            Err((_, error)) => return Err(error),
        });
        self.closed.push_back((self.end.generation, self.highest));
        self.capacity = next.length()?;
        self.current = next;
        self.end = LogPosition {
            generation: self.end.generation + 1,
            offset: 0,
        };
        self.highest = Index(0);
        self.put_opening();
        Ok(())
    }

    fn put_opening(&mut self) {
        let group = layout::begin_group(&mut self.buffer);
        layout::put_record(&mut self.buffer, &Record::Opening(self.state.clone()));
        layout::end_group(
            &mut self.buffer,
            group,
            self.salt,
            self.end.generation,
            self.synced,
        );
    }

    /// Updates `highest` and `state` for a record that is being appended.
    fn note(&mut self, record: &Record) {
        if let Record::Entry(entry) = record {
            self.highest = self.highest.max(entry.id.index);
        }
        self.state.apply(record);
    }

    fn preparation(&self) -> Preparation<F> {
        let free = self.closed.iter().take(self.free);
        let mut preparation = Preparation::new(
            self.files.clone(),
            self.end.generation + 1,
            self.segment_bytes,
            free.map(|(generation, _)| *generation).collect(),
        );
        preparation.damaged = self.damaged;
        preparation
    }
}
