//! Recovery of the log when a server starts: replays the segments, distinguishes a torn tail from
//! damage, overwrites the tail, and writes again what may be in memory only.

use core::fmt;
use std::collections::VecDeque;
use std::io;

use bytes::Bytes;
use otterkeeper_node::base::id::Index;
use otterkeeper_node::node::reaches_mark;
use otterkeeper_node::raft::message::Entry;

use super::layout::{self, LogPosition, Record, SECTOR, State};
use super::segment::{FILLING, Preparation, generations, segment_name};
use super::{IfAbsent, freed, mark};
use crate::storage::files::{File, Files, is_bad_block};
use crate::storage::identity::start_anew;

/// Why the log cannot be opened.
#[derive(Debug)]
pub enum WalError {
    /// The operating system reports an error.
    Io(io::Error),
    /// Synced data is missing or unreadable. The message says where and why.
    Damaged(String),
}

impl fmt::Display for WalError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Io(error) => write!(f, "the log cannot be read: {error}"),
            Self::Damaged(what) => write!(
                f,
                "the log is damaged ({what}); nothing was changed. Do not delete individual \
                 files: this member could forget a vote or an entry that it acknowledged. To \
                 replace this member, {}",
                start_anew()
            ),
        }
    }
}

impl WalError {
    /// An error in opening or reading a segment. Even the spare one may hold entries: only its
    /// contents could prove that it does not.
    pub(super) fn of_segment(generation: u64, error: &io::Error) -> Self {
        let name = segment_name(generation);
        if is_bad_block(error) {
            Self::Damaged(format!("segment {name} cannot be read: {error}"))
        } else {
            Self::Io(io::Error::new(
                error.kind(),
                format!("segment {name}: {error}"),
            ))
        }
    }
}

impl core::error::Error for WalError {}

impl From<io::Error> for WalError {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

/// A segment file and its contents.
struct Segment<F> {
    generation: u64,
    file: F,
    bytes: Vec<u8>,
}

/// The segments of a log, divided at its end.
struct Segments<F> {
    /// Segments before `last`, with the highest index of an entry in each.
    closed: VecDeque<(u64, Index)>,
    /// The last segment with a readable group.
    last: Option<Segment<F>>,
    /// Segments after `last`: prepared ones, or the rest of a torn tail.
    unused: Vec<Segment<F>>,
    /// End of the last readable group.
    end: LogPosition,
}

/// What recovery finds, and the files to continue with.
pub(super) struct Opened<F: Files> {
    /// Segments before the current one, with the highest index of an entry in each.
    pub(super) closed: VecDeque<(u64, Index)>,
    pub(super) current: F::File,
    /// A prepared segment, if there is one.
    pub(super) next: Option<F::File>,
    /// End of the last group.
    pub(super) end: LogPosition,
    /// Highest index of an entry in the current segment.
    pub(super) highest: Index,
    pub(super) state: State,
    pub(super) log: Vec<Entry>,
    /// Whether there was no log.
    pub(super) fresh: bool,
    /// Whether a torn tail was overwritten.
    pub(super) torn: bool,
}

pub(super) fn open<F: Files>(
    files: &F,
    salt: u64,
    segment_bytes: u64,
    if_absent: IfAbsent,
) -> Result<Opened<F>, WalError> {
    let mut replay = Replay::default();
    let mut segments = read_segments(files, salt, segment_bytes, &mut replay)?;
    // All checks come before the first change to a file.
    let survivors = segments.survivors(salt)?;
    replay.check()?;
    if let Some(mark) = mark::read(files, salt) {
        segments.check_mark(mark)?;
    }
    let fresh = segments.last.is_none();
    if fresh && if_absent == IfAbsent::Refuse {
        return Err(WalError::Damaged(
            "all segments are missing or empty, but this member belongs to a cluster".into(),
        ));
    }
    let torn = segments.cut_tail(&survivors);
    segments.write_again(&replay, torn)?;

    if files.list()?.iter().any(|name| name == FILLING) {
        files.remove(FILLING)?;
    }
    let mut usable = segments.last.into_iter().chain(segments.unused);
    let (current, next) = (usable.next(), usable.next().map(|segment| segment.file));
    for segment in usable {
        files.remove(&segment_name(segment.generation))?;
    }
    // Both cases sync the names: the last server may have ended between a change and its sync.
    let current = match current {
        Some(segment) => files.sync_names().map(|()| segment.file)?,
        None => {
            let (files, generation) = (files.clone(), segments.end.generation);
            let preparation = Preparation::new(files, generation, segment_bytes, VecDeque::new());
            preparation.finish()?.file
        }
    };
    Ok(Opened {
        closed: segments.closed,
        current,
        next,
        end: segments.end,
        highest: replay.highest,
        state: replay.state,
        log: replay.log.into(),
        fresh,
        torn,
    })
}

/// Loads all segments and replays their readable groups.
fn read_segments<F: Files>(
    files: &F,
    salt: u64,
    segment_bytes: u64,
    replay: &mut Replay,
) -> Result<Segments<F::File>, WalError> {
    let all = generations(files)?;
    let (freed, generations) = all.split_at(freed::count(files, &all, salt)?);
    check_no_gap(generations)?;
    let mut segments = Segments {
        closed: freed
            .iter()
            .map(|generation| (*generation, Index(0)))
            .collect(),
        last: None,
        unused: Vec::new(),
        end: LogPosition {
            generation: generations.first().copied().unwrap_or(1),
            offset: 0,
        },
    };
    for &generation in generations {
        let segment = load(files, generation)?;
        let length = segment.bytes.len() as u64;
        // A segment gets its name only once its whole length is on disk.
        if length < segment_bytes {
            return Err(WalError::Damaged(format!(
                "segment {} is shorter than its original size: {length} of {segment_bytes} bytes",
                segment_name(generation)
            )));
        }
        if !segments.unused.is_empty() {
            segments.unused.push(segment);
            continue;
        }
        let end_before = segments.last.as_ref().map(|_| segments.end);
        let end = replay.segment(&segment, salt, end_before)?;
        if end.offset == 0 {
            segments.unused.push(segment);
            continue;
        }
        segments.end = end;
        if let Some(before) = segments.last.replace(segment) {
            let highest = core::mem::take(&mut replay.highest_before);
            segments.closed.push_back((before.generation, highest));
        }
    }
    Ok(segments)
}

impl<F: File> Segments<F> {
    /// The segments after the end of the log, with the offset at which the rest of each begins.
    fn after_end(&mut self) -> impl Iterator<Item = (&mut Segment<F>, u64)> {
        let offset = self.end.offset;
        let last = self.last.iter_mut().map(move |segment| (segment, offset));
        last.chain(self.unused.iter_mut().map(|segment| (segment, 0)))
    }

    /// Searches each segment after the end of the log for groups.
    ///
    /// # Errors
    /// If a group names a synced position after the end: the log is damaged there.
    fn survivors(&mut self, salt: u64) -> Result<Vec<Survivors>, WalError> {
        let end = self.end;
        let checked = self.after_end().map(|(segment, from)| {
            let survivors = survivors(segment, from, salt);
            if survivors.synced <= end {
                return Ok(survivors);
            }
            Err(WalError::Damaged(format!(
                "segment {} cannot be read at byte {}, but segment {} at byte {} was written after it was synced",
                segment_name(end.generation),
                end.offset,
                segment_name(segment.generation),
                survivors.at,
            )))
        });
        checked.collect()
    }

    /// Checks that the log reaches the position up to which it was once synced.
    fn check_mark(&self, mark: LogPosition) -> Result<(), WalError> {
        // Without a readable group, `end` is only where a new log would begin.
        if reaches_mark(self.last.as_ref().map(|_| self.end), mark) {
            return Ok(());
        }
        let name = segment_name(mark.generation);
        let mut present = self.last.iter().chain(&self.unused);
        let what = if present.any(|segment| segment.generation == mark.generation) {
            format!(
                "it ends at byte {} of segment {}, but it was synced up to byte {} of segment {name}",
                self.end.offset,
                segment_name(self.end.generation),
                mark.offset
            )
        } else {
            format!("segment {name} is missing")
        };
        Err(WalError::Damaged(what))
    }

    /// Zeroes the torn tail, in memory only, and returns whether there was one.
    fn cut_tail(&mut self, survivors: &[Survivors]) -> bool {
        let mut torn = false;
        for ((segment, from), survivors) in self.after_end().zip(survivors) {
            torn |= cut(segment, from, survivors);
        }
        torn
    }

    /// Writes and syncs everything that no group names as synced. A sync that failed may have left
    /// it in memory, where it looks written, and so may one that failed in an earlier recovery and
    /// should have cut a tail. Only a log that was closed has nothing of this kind past its end.
    fn write_again(&mut self, replay: &Replay, torn: bool) -> io::Result<()> {
        let end = self.end;
        let known = match replay.synced {
            synced if synced.generation == end.generation => synced.offset.min(end.offset),
            _ => 0,
        };
        let is_closed = replay.is_closed && !torn;
        if let Some(last) = &mut self.last {
            let to = if is_closed {
                end.offset
            } else {
                last.bytes.len() as u64
            };
            last.write_again(known, to)?;
        }
        if !is_closed {
            for unused in &mut self.unused {
                unused.write_again(0, unused.bytes.len() as u64)?;
            }
        }
        Ok(())
    }
}

impl<F: File> Segment<F> {
    /// Writes a part of the segment as it is in memory, and syncs it.
    fn write_again(&mut self, from: u64, to: u64) -> io::Result<()> {
        let place = |offset| usize::try_from(offset).map_err(io::Error::other);
        let bytes = self.bytes.get(place(from)?..place(to)?);
        self.file.write_at(from, bytes.unwrap_or_default())?;
        self.file.sync()
    }
}

fn check_no_gap(generations: &[u64]) -> Result<(), WalError> {
    for pair in generations.windows(2) {
        if pair[0] + 1 != pair[1] {
            let missing = segment_name(pair[0] + 1);
            return Err(WalError::Damaged(format!("segment {missing} is missing")));
        }
    }
    Ok(())
}

fn load<F: Files>(files: &F, generation: u64) -> Result<Segment<F::File>, WalError> {
    let unreadable = |error| WalError::of_segment(generation, &error);
    let file = files.open(&segment_name(generation)).map_err(unreadable)?;
    let bytes = file.read_all().map_err(unreadable)?;
    Ok(Segment {
        generation,
        file,
        bytes,
    })
}

/// Groups that a segment holds after its first unreadable one, which is at `from`.
struct Survivors {
    /// The highest synced position that one of the groups names.
    synced: LogPosition,
    /// Offset of the group that names this position.
    at: usize,
    /// End of the last group, or `from` if there is none.
    end: u64,
    /// End of the last sector that begins with a header of this generation, or `from` if there is
    /// none. The group of that header may be damaged.
    claimed: u64,
}

fn survivors<F>(segment: &Segment<F>, from: u64, salt: u64) -> Survivors {
    let mut found = Survivors {
        synced: LogPosition {
            generation: 0,
            offset: 0,
        },
        at: 0,
        end: from,
        claimed: from,
    };
    let mut offset = usize::try_from(from).unwrap_or(usize::MAX);
    while let Some(rest) = segment.bytes.get(offset..).filter(|rest| !rest.is_empty()) {
        let group = layout::read_group(rest, salt, segment.generation);
        let padded = group.as_ref().map_or(SECTOR, |group| group.padded);
        if layout::claims_generation(rest, segment.generation) {
            found.claimed = (offset + SECTOR) as u64;
        }
        if let Some(group) = group {
            found.end = (offset + padded) as u64;
            if found.synced < group.synced {
                found.synced = group.synced;
                found.at = offset;
            }
        }
        offset += padded;
    }
    found
}

/// Zeroes the torn tail after `from` and returns whether there was one. Otherwise a group of the
/// tail could be mistaken for a part of the log after later writes. Data of an older generation is
/// not a tail.
fn cut<F>(segment: &mut Segment<F>, from: u64, survivors: &Survivors) -> bool {
    let rest = usize::try_from(from)
        .ok()
        .and_then(|from| segment.bytes.get_mut(from..))
        .unwrap_or_default();
    let begun = layout::claims_generation(rest, segment.generation);
    if !begun && survivors.end <= from {
        return false;
    }
    let bytes = survivors.end.max(survivors.claimed) - from;
    let length = usize::try_from(bytes).unwrap_or(usize::MAX).min(rest.len());
    rest[..length].fill(0);
    tracing::warn!(
        "truncated {bytes} bytes from the end of the log, at byte {from} of {}: the last write \
         there is incomplete or damaged. This is expected after a power failure; otherwise, check \
         the disk",
        segment_name(segment.generation)
    );
    true
}

/// The state and the entries that the records read so far result in.
#[derive(Default)]
struct Replay {
    state: State,
    log: VecDeque<Entry>,
    /// Highest index of an entry in the current segment.
    highest: Index,
    /// Highest index of an entry in the segment before it.
    highest_before: Index,
    /// Whether an opening has been read.
    begun: bool,
    /// The last synced position that a group names.
    synced: LogPosition,
    /// Whether the last group is the one that closes a log.
    is_closed: bool,
}

impl Replay {
    /// Applies the readable groups of a segment and returns the end of the last one.
    fn segment<F>(
        &mut self,
        segment: &Segment<F>,
        salt: u64,
        end_before: Option<LogPosition>,
    ) -> Result<LogPosition, WalError> {
        let mut end = LogPosition {
            generation: segment.generation,
            offset: 0,
        };
        while let Some(rest) = usize::try_from(end.offset)
            .ok()
            .and_then(|at| segment.bytes.get(at..))
        {
            let Some(group) = layout::read_group(rest, salt, segment.generation) else {
                break;
            };
            let damaged = |what: &str| {
                let name = segment_name(segment.generation);
                WalError::Damaged(format!("segment {name}, byte {}: {what}", end.offset))
            };
            if end.offset == 0 {
                if let Some(before) = end_before
                    && before != group.synced
                {
                    return Err(WalError::Damaged(format!(
                        "segment {} is readable up to byte {}, but it ended at byte {}",
                        segment_name(before.generation),
                        before.offset,
                        group.synced.offset
                    )));
                }
                self.highest_before = core::mem::take(&mut self.highest);
            }
            if let Some(version) = layout::version_of(group.records)
                && version != layout::VERSION
            {
                return Err(WalError::Io(io::Error::other(format!(
                    "it has format version {version}, but this program reads version {}",
                    layout::VERSION
                ))));
            }
            self.synced = self.synced.max(group.synced);
            self.is_closed = group.records.is_empty() && group.synced == end;
            for record in layout::read_records(&Bytes::copy_from_slice(group.records)) {
                let record = record.ok_or_else(|| damaged("a record is malformed"))?;
                self.record(record).map_err(|what| damaged(&what))?;
            }
            end.offset += group.padded as u64;
        }
        Ok(end)
    }

    fn record(&mut self, record: Record) -> Result<(), String> {
        match &record {
            Record::Opening(state) => {
                if self.begun && *state != self.state {
                    return Err("the segment does not continue from the previous one".into());
                }
                self.begun = true;
            }
            _ if !self.begun => return Err("the segment's opening record is missing".into()),
            Record::Entry(entry) => {
                let index = entry.id.index;
                self.highest = self.highest.max(index);
                if self.state.last.next() < index {
                    return Err(format!("entry {index} follows entry {}", self.state.last));
                }
                match self.log.front().map(|first| first.id.index) {
                    Some(first) if first < index => {
                        let kept = usize::try_from(index.0 - first.0).unwrap_or(usize::MAX);
                        if self.log.len() < kept {
                            return Err(format!("entry {index} leaves a gap"));
                        }
                        self.log.truncate(kept);
                    }
                    _ => self.log.clear(),
                }
                self.log.push_back(entry.clone());
            }
            Record::Cut {
                keep_from,
                drop_log,
                ..
            } => {
                if *drop_log || keep_from.is_some_and(|keep_from| self.state.last < keep_from) {
                    self.log.clear();
                }
            }
            Record::Vote(_) | Record::CommitHint(_) => {}
        }
        self.state.apply(&record);
        Ok(())
    }

    /// Drops entries that are not needed, and checks that none of the others is missing.
    fn check(&mut self) -> Result<(), WalError> {
        let keep_from = self.state.keep_from.max(Index(1));
        while self
            .log
            .front()
            .is_some_and(|first| first.id.index < keep_from)
        {
            self.log.pop_front();
        }
        let first = self
            .log
            .front()
            .map_or(self.state.last.next(), |first| first.id.index);
        if keep_from < first {
            return Err(WalError::Damaged(format!(
                "entries {keep_from} to {} are missing",
                first.prev()
            )));
        }
        Ok(())
    }
}
