//! A disk that loses records in a crash: all synced ones survive, and any prefix of the rest. It
//! has two independent queues, the log with group commit and the snapshot files. The disk knows
//! records, not Raft.

use alloc::collections::VecDeque;
use alloc::string::{String, ToString};
use alloc::sync::Arc;

use otterkeeper_node::store::SnapshotFiles;

use crate::base::id::{Index, LogId, SaveId, Term, WriteId};
use crate::base::rng::Rng;
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::node::reaches_mark_with;
use crate::node::{Boot, Records, SavePart, SnapshotImage};
use crate::raft::message::{Entry, Payload, SnapshotMeta, Vote};
use crate::sim::cow_vec::CowVec;
use crate::sim::hash::{mix, mix_bytes};
use crate::sim::{DiskProfile, DiskView};

/// Latency of a group of writes that asks for no sync, and so only reaches the page cache.
const UNSYNCED_WRITE: Span = Span(50);

/// The records that a boot would find.
#[derive(Clone)]
struct Image {
    vote: Vote,
    commit_hint: Index,
    snapshot: Option<Arc<SnapshotImage>>,
    /// The entries, numbered by index.
    log: CowVec<Entry>,
    /// The position of the log's end, as the number of writes in it.
    end: u64,
}

#[derive(Clone)]
struct Queued {
    id: WriteId,
    since: Time,
    records: Arc<Records>,
    /// Whether the write was reported without a sync, because it asked for none.
    reported: bool,
}

#[derive(Clone)]
pub(crate) struct Disk {
    pub(crate) profile: DiskProfile,
    frozen: bool,
    synced: Image,
    /// The end of the log at the last sync, which is stored separately from the log.
    mark: u64,
    /// Writes that a crash may lose, in the order of their IDs.
    queue: VecDeque<Queued>,
    /// The last write of the group in progress, and when the group is done.
    syncing: Option<(WriteId, Time)>,
    saves: VecDeque<(SaveId, SavePart)>,
    saving: Option<(SaveId, Time)>,
    /// If set, a snapshot fails after this many parts, or at its last part if that comes first.
    pub(crate) sound_parts: Option<u32>,
    /// Whether the parts that come belong to a snapshot that has failed.
    is_discarding: bool,
    /// The last part that failed or was discarded, until that is reported.
    pub(crate) failed: Option<SaveId>,
    files: SnapshotFiles,
    /// The copy that `SimAction::CopyDisk` made.
    copy: Option<Image>,
}

impl Disk {
    pub(crate) fn new(profile: DiskProfile) -> Self {
        Self {
            profile,
            frozen: false,
            synced: Image {
                vote: Vote::default(),
                commit_hint: Index(0),
                snapshot: None,
                log: CowVec::new(1),
                end: 0,
            },
            mark: 0,
            queue: VecDeque::new(),
            syncing: None,
            saves: VecDeque::new(),
            saving: None,
            sound_parts: None,
            is_discarding: false,
            failed: None,
            files: SnapshotFiles::default(),
            copy: None,
        }
    }

    /// A disk that holds this snapshot, and a log that begins after it.
    pub(crate) fn restored(profile: DiskProfile, image: SnapshotImage) -> Self {
        let mut disk = Self::new(profile);
        let (last, snapshot) = (image.meta.last, Arc::new(image));
        disk.synced = Image {
            vote: Vote {
                term: last.term,
                voted_for: None,
            },
            commit_hint: last.index,
            snapshot: Some(Arc::clone(&snapshot)),
            log: CowVec::new(last.index.next().0),
            end: 0,
        };
        disk.files.finished.push(snapshot);
        disk
    }

    /// When the disk will report something. `Time::NEVER` while it is frozen.
    pub(crate) fn deadline(&self) -> Time {
        if self.frozen {
            return Time::NEVER;
        }
        let synced = self.syncing.map_or(Time::NEVER, |(_, done)| done);
        let saved = self.saving.map_or(Time::NEVER, |(_, done)| done);
        synced.min(saved)
    }

    pub(crate) fn write(&mut self, now: Time, id: WriteId, records: Records, rng: &mut Rng) {
        let records = Arc::new(records);
        self.queue.push_back(Queued {
            id,
            since: now,
            records,
            reported: false,
        });
        self.begin(now, rng);
    }

    pub(crate) fn save(&mut self, now: Time, id: SaveId, part: SavePart, rng: &mut Rng) {
        self.saves.push_back((id, part));
        self.begin_save(now, rng);
    }

    /// Completes what is due by `now`, and returns the IDs to report. Fails if the written records
    /// do not form a valid log.
    pub(crate) fn complete(
        &mut self,
        now: Time,
        rng: &mut Rng,
    ) -> Result<(Option<WriteId>, Option<SaveId>), String> {
        let mut written = None;
        let mut saved = None;
        if self.frozen {
            return Ok((None, None));
        }
        if let Some((id, done)) = self.syncing
            && done <= now
        {
            self.syncing = None;
            written = Some(id);
            if self
                .queue
                .iter()
                .any(|queued| queued.id <= id && queued.records.sync)
            {
                while let Some(queued) = self.queue.front()
                    && queued.id <= id
                {
                    let records = Arc::clone(&queued.records);
                    self.queue.pop_front();
                    self.synced.apply(&records, u32::MAX, &self.files)?;
                    self.sweep(&records);
                }
                self.mark = self.synced.end;
            } else {
                self.queue
                    .iter_mut()
                    .filter(|q| q.id <= id)
                    .for_each(|q| q.reported = true);
            }
            self.begin(now, rng);
        }
        if let Some((id, done)) = self.saving
            && done <= now
        {
            self.saving = None;
            while let Some((first, _)) = self.saves.front()
                && *first <= id
                && let Some((id, part)) = self.saves.pop_front()
            {
                let fails = |sound| part.last || part.number >= sound;
                self.is_discarding =
                    self.is_discarding && part.number > 0 || self.sound_parts.is_some_and(fails);
                if self.is_discarding {
                    self.files.unfinished = None;
                    self.failed = Some(id);
                } else {
                    self.files.add(part).map_err(|why| why.to_string())?;
                    saved = Some(id);
                }
            }
            self.begin_save(now, rng);
        }
        Ok((written, saved))
    }

    /// The process ends. Of the records that were not synced, `keep` survive; returns the number of
    /// the others.
    pub(crate) fn crash(&mut self, keep: u32) -> Result<u32, String> {
        let mut rest = keep;
        let mut lost = 0;
        for queued in core::mem::take(&mut self.queue) {
            let count = record_count(&queued.records);
            let kept = rest.min(count);
            self.synced.apply(&queued.records, kept, &self.files)?;
            rest -= kept;
            lost += count - kept;
            if kept < count {
                rest = 0;
            }
        }
        self.syncing = None;
        self.saving = None;
        self.saves.clear();
        self.files.unfinished = None;
        Ok(lost)
    }

    /// Copies the records that would surely survive a crash at this moment.
    pub(crate) fn copy(&mut self) {
        self.copy = Some(self.synced.clone());
    }

    /// Replaces the disk by its copy, after a crash. Returns false if there is no copy.
    pub(crate) fn put_back(&mut self) -> bool {
        let has_copy = self.lose_end();
        self.mark = self.synced.end;
        has_copy
    }

    /// Rolls the log back to its copy after a crash, but keeps `mark`, as if the log's end were
    /// lost. Returns false if there is no copy.
    pub(crate) fn lose_end(&mut self) -> bool {
        let Some(copy) = &self.copy else {
            return false;
        };
        self.synced = copy.clone();
        self.files.finished = self.synced.snapshot.iter().cloned().collect();
        true
    }

    /// Whether a member may start from this disk.
    pub(crate) fn is_whole(&self, flaw: Option<Flaw>) -> bool {
        reaches_mark_with(flaw, Some(self.synced.end), self.mark)
    }

    pub(crate) const fn has_copy(&self) -> bool {
        self.copy.is_some()
    }

    /// The number of records that a crash at this moment may lose.
    pub(crate) fn unsynced(&self) -> u32 {
        self.queue
            .iter()
            .map(|queued| record_count(&queued.records))
            .sum()
    }

    pub(crate) fn image(&self) -> Boot {
        Boot {
            vote: self.synced.vote,
            commit_hint: self.synced.commit_hint,
            snapshot: self.synced.snapshot.as_deref().cloned(),
            log: self.synced.log.iter().cloned().collect(),
        }
    }

    pub(crate) fn freeze(&mut self) {
        self.frozen = true;
        self.syncing = None;
        self.saving = None;
    }

    pub(crate) fn thaw(&mut self, now: Time, rng: &mut Rng) {
        self.frozen = false;
        self.begin(now, rng);
        self.begin_save(now, rng);
    }

    /// When the oldest write was handed over that is not reported yet.
    pub(crate) fn oldest(&self) -> Option<Time> {
        self.queue
            .iter()
            .find(|queued| !queued.reported)
            .map(|queued| queued.since)
    }

    pub(crate) fn view(&self) -> DiskView {
        DiskView {
            frozen: self.frozen,
            waiting: self.queue.iter().filter(|queued| !queued.reported).count(),
            oldest: self.oldest(),
            syncing_until: self.syncing.map(|(_, done)| done),
            vote: self.vote(),
            last: self.last(),
            snapshot: self.snapshot_last(),
            profile: self.profile,
        }
    }

    /// The vote that survives a crash at this moment.
    pub(crate) const fn vote(&self) -> Vote {
        self.synced.vote
    }

    /// The last index that surely survives a crash at this moment.
    pub(crate) fn last(&self) -> Index {
        let log = Index(self.synced.log.next() - 1);
        log.max(self.snapshot_last())
    }

    pub(crate) fn snapshot_bytes(&self) -> u64 {
        let parts = self.synced.snapshot.iter().flat_map(|image| &image.parts);
        parts.map(|part| part.len() as u64).sum()
    }

    fn snapshot_last(&self) -> Index {
        self.synced
            .snapshot
            .as_ref()
            .map_or(Index(0), |image| image.meta.last.index)
    }

    /// Whether an entry survives every crash that is possible at this moment.
    pub(crate) fn surely_has(&self, id: LogId) -> bool {
        if id.index <= self.snapshot_last() {
            return true;
        }
        let synced = self
            .synced
            .log
            .get(id.index.0)
            .is_some_and(|entry| entry.id == id);
        synced
            && !self.queue.iter().any(|queued| {
                let records = &queued.records;
                let first = records.entries.first().map(|entry| entry.id.index);
                first.is_some_and(|first| first <= id.index)
                    || (records.drop_log && records.keep_log_from.is_some_and(|k| k <= id.index))
            })
    }

    /// Whether every crash that is possible at this moment keeps an acknowledgement true: the log
    /// has the entries up to `index`, or the vote has a later term, in which the acknowledgement
    /// counts for nothing.
    pub(crate) fn attests(&self, index: Index, term: Term) -> bool {
        if index <= self.snapshot_last() {
            return true;
        }
        if self
            .synced
            .log
            .get(index.0)
            .is_none_or(|entry| term < entry.id.term)
        {
            return false;
        }
        for queued in &self.queue {
            let records = &queued.records;
            let covered = |meta: &SnapshotMeta| index <= meta.last.index;
            if records.vote.is_some_and(|vote| term < vote.term)
                || records.snapshot.as_ref().is_some_and(covered)
            {
                return true;
            }
            let first = records.entries.first().map(|entry| entry.id.index);
            if first.is_some_and(|first| first <= index) || records.drop_log {
                return false;
            }
        }
        true
    }

    pub(crate) fn digest(&self, mut hash: u64) -> u64 {
        hash = mix(hash, self.synced.vote.term.0);
        hash = mix(hash, self.synced.vote.voted_for.map_or(0, |id| id.0));
        hash = mix(hash, self.snapshot_last().0);
        hash = mix(hash, self.synced.log.first());
        hash = mix(hash, self.synced.log.last().map_or(0, entry_hash));
        hash = mix(hash, self.queue.back().map_or(0, |queued| queued.id.0));
        mix(hash, self.deadline().0)
    }

    /// Deletes the older snapshot files once a write puts a new snapshot in force.
    fn sweep(&mut self, records: &Records) {
        if let Some(meta) = &records.snapshot {
            self.files.remove_before(meta.last.index);
        }
    }

    fn begin(&mut self, now: Time, rng: &mut Rng) {
        if self.frozen || self.syncing.is_some() {
            return;
        }
        let Some(last) = self.queue.back() else {
            return;
        };
        if last.reported {
            return;
        }
        let sync = self.queue.iter().any(|queued| queued.records.sync);
        let latency = if sync {
            Span(rng.between(self.profile.min.0, self.profile.max.0))
        } else {
            UNSYNCED_WRITE
        };
        self.syncing = Some((last.id, now + latency));
    }

    fn begin_save(&mut self, now: Time, rng: &mut Rng) {
        if self.frozen || self.saving.is_some() {
            return;
        }
        let Some((last, _)) = self.saves.back() else {
            return;
        };
        let latency = Span(rng.between(self.profile.min.0, self.profile.max.0));
        self.saving = Some((*last, now + latency));
    }
}

impl Image {
    /// Applies the first `keep` records of a write.
    fn apply(
        &mut self,
        records: &Records,
        mut keep: u32,
        files: &SnapshotFiles,
    ) -> Result<(), String> {
        self.end += 1;
        let mut next = || {
            let go = 0 < keep;
            keep = keep.saturating_sub(1);
            go
        };
        if let Some(vote) = records.vote {
            if !next() {
                return Ok(());
            }
            self.vote = vote;
        }
        if marks(records) {
            if !next() {
                return Ok(());
            }
            if let Some(meta) = &records.snapshot {
                self.snapshot = Some(files.find(meta).map_err(|why| why.to_string())?);
            }
            if let Some(from) = records.keep_log_from {
                self.log.drop_before(from.0);
                if records.drop_log {
                    self.log.truncate(from.0);
                }
            }
        }
        for entry in &records.entries {
            if !next() {
                return Ok(());
            }
            let index = entry.id.index.0;
            if index < self.log.first() || self.log.next() < index {
                return Err("an entry was written that does not join the log".into());
            }
            self.log.truncate(index);
            self.log.push(entry.clone());
        }
        if let Some(hint) = records.commit_hint
            && next()
        {
            self.commit_hint = hint;
        }
        Ok(())
    }
}

/// Whether a write has a record about the snapshot or the beginning of the log.
const fn marks(records: &Records) -> bool {
    records.snapshot.is_some() || records.keep_log_from.is_some() || records.drop_log
}

fn record_count(records: &Records) -> u32 {
    u32::from(records.vote.is_some())
        + u32::from(marks(records))
        + records.entries.len() as u32
        + u32::from(records.commit_hint.is_some())
}

/// The hash of one entry, without those before it.
pub(crate) fn entry_hash(entry: &Entry) -> u64 {
    let hash = mix(mix(entry.id.index.0, entry.id.term.0), entry.stamp.0);
    match &entry.payload {
        Payload::Noop => mix(hash, 1),
        Payload::Command(bytes) => mix_bytes(mix(hash, 2), bytes),
        Payload::Membership(configuration) => {
            configuration
                .members()
                .iter()
                .fold(mix(hash, 3), |hash, member| {
                    let replica = member.replica.0;
                    let hash = mix(mix(hash, member.id.0), member.role as u64);
                    let hash = mix(mix(hash, replica as u64), (replica >> 64) as u64);
                    mix_bytes(hash, member.address.as_bytes())
                })
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use bytes::Bytes;

    use super::*;

    fn entry(term: u64, index: u64) -> Entry {
        Entry {
            id: LogId {
                term: Term(term),
                index: Index(index),
            },
            stamp: Time(0),
            payload: Payload::Command(Bytes::from_static(b"x")),
        }
    }

    fn write(vote: u64, entries: &[Entry]) -> Records {
        let vote = (vote != 0).then_some(Vote {
            term: Term(vote),
            voted_for: None,
        });
        Records {
            vote,
            entries: entries.to_vec(),
            sync: true,
            ..Records::default()
        }
    }

    #[test]
    fn a_crash_keeps_what_was_synced_and_a_prefix_of_the_rest() {
        let profile = DiskProfile {
            min: Span(1_000),
            max: Span(1_000),
        };
        for keep in 0..=4 {
            let mut rng = Rng::new(1);
            let mut disk = Disk::new(profile);
            disk.write(
                Time(0),
                WriteId(1),
                write(1, &[entry(1, 1), entry(1, 2)]),
                &mut rng,
            );
            assert_eq!(disk.deadline(), Time(1_000));
            // These two writes wait together for the next sync.
            disk.write(Time(10), WriteId(2), write(2, &[entry(2, 2)]), &mut rng);
            disk.write(Time(20), WriteId(3), write(0, &[entry(2, 3)]), &mut rng);
            let done = disk.complete(Time(1_000), &mut rng);
            assert_eq!(done, Ok((Some(WriteId(1)), None)));
            assert!(disk.surely_has(entry(1, 1).id));
            assert!(
                !disk.surely_has(entry(1, 2).id),
                "a write that replaces it is under way"
            );
            assert_eq!(disk.crash(keep), Ok(3_u32.saturating_sub(keep)));
            let boot = disk.image();
            let terms: Vec<u64> = boot.log.iter().map(|entry| entry.id.term.0).collect();
            let expected: (u64, &[u64]) = match keep {
                0 => (1, &[1, 1]),
                1 => (2, &[1, 1]),
                2 => (2, &[1, 2]),
                _ => (2, &[1, 2, 2]),
            };
            assert_eq!((boot.vote.term.0, &*terms), expected);
        }
    }

    #[test]
    fn a_frozen_disk_reports_after_it_thaws() {
        let mut rng = Rng::new(1);
        let mut disk = Disk::new(DiskProfile {
            min: Span(5),
            max: Span(5),
        });
        disk.write(Time(0), WriteId(1), write(1, &[]), &mut rng);
        disk.freeze();
        assert_eq!(disk.deadline(), Time::NEVER);
        assert_eq!(disk.oldest(), Some(Time(0)));
        disk.thaw(Time(100), &mut rng);
        assert_eq!(disk.deadline(), Time(105));
        assert_eq!(
            disk.complete(Time(105), &mut rng),
            Ok((Some(WriteId(1)), None))
        );
        assert_eq!(disk.oldest(), None);
    }
}
