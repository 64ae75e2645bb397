//! Crash tests of the log and the snapshots. A random history is written to a disk that loses what
//! was not synced, and the power fails at every single operation. The recovered state must be the
//! history up to some point at or after the last reported write. Damage must be refused, or do no
//! harm. The model is a list of states.

mod disk;
mod mark;
mod repair;
mod torn_tail;

use core::time::Duration;
use std::sync::Arc;
use std::thread;

use bytes::Bytes;
use disk::{Disk, below};
use otterkeeper_core::base::id::{Index, LogId, NodeId, Term, WriteId};
use otterkeeper_core::base::rng::Rng;
use otterkeeper_core::base::time::Time;
use otterkeeper_core::members::Configuration;
use otterkeeper_core::node::{Records, SavePart};
use otterkeeper_core::raft::message::{Entry, Payload, SnapshotMeta, Vote};
use otterkeeper_server::driver::{DiskStatus, Storage as _};
use otterkeeper_server::storage::snapshots::Snapshots;
use otterkeeper_server::storage::wal::{Recovered, Wal, WalError};

/// Small segments, so that they are changed and reused all the time.
const SEGMENT_BYTES: u64 = 8 << 10;
const SALT: u64 = 0x5EED;

/// The expected content of the log.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
struct Model {
    vote: Vote,
    commit_hint: Index,
    snapshot: Option<SnapshotMeta>,
    keep_from: Index,
    log: Vec<Entry>,
}

impl Model {
    /// Adds the states after each record of a write; a torn write may leave any of them.
    fn apply(&mut self, records: &Records, states: &mut Vec<Self>) {
        if let Some(vote) = records.vote {
            self.vote = vote;
            states.push(self.clone());
        }
        if records.snapshot.is_some() || records.keep_log_from.is_some() {
            self.snapshot = records.snapshot.clone().or(self.snapshot.take());
            self.keep_from = self
                .keep_from
                .max(records.keep_log_from.unwrap_or_default());
            let keep_from = self.keep_from;
            self.log
                .retain(|entry| keep_from <= entry.id.index && !records.drop_log);
            states.push(self.clone());
        }
        for entry in &records.entries {
            self.log.retain(|old| old.id.index < entry.id.index);
            self.log.push(entry.clone());
            states.push(self.clone());
        }
        if let Some(hint) = records.commit_hint {
            self.commit_hint = hint;
            states.push(self.clone());
        }
    }

    fn matches(&self, found: &Recovered) -> bool {
        self.vote == found.vote
            && self.commit_hint == found.commit_hint
            && self.snapshot == found.snapshot
            && self.log == found.log
    }

    fn last(&self) -> Index {
        self.log
            .last()
            .map_or(self.keep_from.prev(), |entry| entry.id.index)
    }
}

/// The next write of a member. Only entries after the commit hint are ever overwritten.
fn next_write(rng: &mut Rng, model: &Model) -> (Records, Vec<SavePart>) {
    let mut records = Records {
        sync: below(rng, 4) != 0,
        ..Records::default()
    };
    let mut parts = Vec::new();
    let (last, commit) = (model.last(), model.commit_hint);
    if below(rng, 6) == 0 {
        let term = model.vote.term.next();
        let voted_for = (below(rng, 2) == 0).then_some(NodeId(1 + rng.below(3)));
        records.vote = Some(Vote { term, voted_for });
    }
    match below(rng, 12) {
        // A snapshot that the member took itself.
        0 if model
            .snapshot
            .as_ref()
            .map_or(Index(0), |meta| meta.last.index)
            < commit =>
        {
            let at = model.log.iter().find(|entry| entry.id.index == commit);
            if let Some(at) = at.map(|entry| entry.id) {
                parts = snapshot(rng, at);
                records.snapshot = Some(parts[0].meta.clone());
                records.keep_log_from =
                    Some(Index(at.index.0.saturating_sub(rng.below(5))).max(Index(1)));
            }
        }
        // A received snapshot, which conflicts with the log or lies beyond its end.
        1 if below(rng, 3) == 0 => {
            let at = LogId {
                term: model.vote.term,
                index: Index(last.0 + 1 + rng.below(20)),
            };
            parts = snapshot(rng, at);
            records.snapshot = Some(parts[0].meta.clone());
            records.keep_log_from = Some(at.index.next());
            records.drop_log = true;
            records.commit_hint = Some(at.index);
        }
        2 => {
            records.commit_hint = Some(Index(
                commit.0 + rng.below(last.0.saturating_sub(commit.0) + 1),
            ))
        }
        _ => {
            let term = records.vote.map_or(model.vote.term, |vote| vote.term);
            let uncommitted = last
                .0
                .saturating_sub(commit.0.max(model.keep_from.prev().0));
            let back = if below(rng, 5) == 0 {
                rng.below(uncommitted + 1)
            } else {
                0
            };
            let first = last.0 - back + 1;
            records.entries = (first..=first + rng.below(8))
                .map(|index| entry(rng, term, Index(index)))
                .collect();
        }
    }
    (records, parts)
}

fn entry(rng: &mut Rng, term: Term, index: Index) -> Entry {
    let length = match below(rng, 200) {
        // Often longer than a segment.
        0 => below(rng, 20_000),
        1..10 => below(rng, 3_000),
        _ => below(rng, 200),
    };
    let payload = match length {
        0 => Payload::Noop,
        1 => Payload::Membership(Configuration::of_voters([NodeId(1), NodeId(7)])),
        _ => Payload::Command(bytes(rng, length)),
    };
    Entry {
        id: LogId { term, index },
        stamp: Time(rng.below(1 << 40)),
        payload,
    }
}

fn bytes(rng: &mut Rng, length: usize) -> Bytes {
    (0..length).map(|_| rng.below(256) as u8).collect()
}

fn snapshot(rng: &mut Rng, last: LogId) -> Vec<SavePart> {
    let meta = SnapshotMeta {
        last,
        stamp: Time(last.index.0),
        configuration: Configuration::of_voters([NodeId(1), NodeId(2)]),
    };
    let count = 1 + below(rng, 3);
    let part = |number| {
        let length = below(rng, 1_500);
        SavePart {
            meta: meta.clone(),
            number: number as u32,
            bytes: bytes(rng, length),
            last: number + 1 == count,
        }
    };
    (0..count).map(part).collect()
}

/// The plan for one run of a member, from start to crash.
#[derive(Clone, Copy)]
struct Run {
    writes: usize,
    /// Plants the bug that these tests must catch: writes are reported before the sync.
    reports_early: bool,
}

/// A member's disk, and the states that it may hold.
struct Member {
    log: Disk,
    snapshots: Disk,
    rng: Rng,
    model: Model,
    /// The states since the last report, that one first. A crash leaves one of them.
    possible: Vec<Model>,
    /// The parts of the snapshots that may be in force.
    saved: Vec<Vec<SavePart>>,
}

impl Member {
    fn new(seed: u64) -> Self {
        let model = Model::default();
        let possible = vec![model.clone()];
        let (log, snapshots) = (Disk::default(), Disk::default());
        Self {
            log,
            snapshots,
            rng: Rng::new(seed),
            model,
            possible,
            saved: Vec::new(),
        }
    }

    /// Opens the disk's content and compares it with the model.
    fn open(&mut self) -> Result<(Wal<Disk>, Snapshots<Disk>), String> {
        let (wal, found) =
            Wal::open(self.log.clone(), SALT, SEGMENT_BYTES).map_err(|error| error.to_string())?;
        let Some(model) = self.possible.iter().find(|model| model.matches(&found)) else {
            return Err(format!(
                "found {found:?}\nwanted one of {:?}",
                self.possible
            ));
        };
        self.model = model.clone();
        self.possible = vec![model.clone()];
        let last = found.snapshot.as_ref().map(|meta| meta.last);
        let snapshots =
            Snapshots::open(self.snapshots.clone(), last).map_err(|error| error.to_string())?;
        if let Some(meta) = &found.snapshot {
            let image = snapshots.load(meta)?;
            let parts = self
                .saved
                .iter()
                .rev()
                .find(|parts| parts[0].meta == *meta)
                .unwrap();
            let same = image.parts.iter().eq(parts.iter().map(|part| &part.bytes));
            same.then_some(()).ok_or("the snapshot has other parts")?;
        }
        Ok((wal, snapshots))
    }

    /// Writes until the planned writes are done or the disk refuses.
    fn live(&mut self, run: Run) -> Result<(), String> {
        let (mut wal, mut snapshots) = self.open()?;
        for _ in 0..run.writes {
            let mut batch = Vec::new();
            for _ in 0..=below(&mut self.rng, 3) {
                let (mut records, parts) = next_write(&mut self.rng, &self.model);
                if !parts.is_empty() {
                    self.saved.push(parts.clone());
                    if !parts.iter().all(|part| snapshots.save(part).is_ok()) {
                        return Ok(());
                    }
                }
                self.model.apply(&records, &mut self.possible);
                if run.reports_early {
                    records.sync = false;
                }
                batch.push(records);
            }
            let sync = run.reports_early || batch.iter().any(|records| records.sync);
            let in_force = batch
                .iter()
                .rev()
                .find_map(|records| Some(records.snapshot.as_ref()?.last));
            if wal.append(batch).is_err() {
                return Ok(());
            }
            if below(&mut self.rng, 3) == 0 {
                // A failure shows when the segment is needed.
                wal.prepare(|work| work());
            }
            if sync {
                self.possible = vec![self.model.clone()];
            }
            if let Some(last) = in_force.filter(|_| sync)
                && snapshots.in_force(last).is_err()
            {
                return Ok(());
            }
        }
        // Some runs end with an orderly stop, which the power may cut short too.
        if !run.reports_early && below(&mut self.rng, 3) == 0 && wal.seal().is_ok() {
            self.possible = vec![self.model.clone()];
        }
        Ok(())
    }

    fn restart(&self) {
        self.log.restart();
        self.snapshots.restart();
    }

    fn crash(&mut self) {
        self.log = self.log.crash(&mut self.rng);
        self.snapshots = self.snapshots.crash(&mut self.rng);
    }
}

/// Three runs. The first two end at an operation drawn from the seed, or at `stop`. Some end by a
/// failed sync, and after some the machine runs on and starts the program again.
fn three_runs(seed: u64, stop: Option<u64>, reports_early: bool) -> Result<u64, String> {
    let mut member = Member::new(seed);
    let run = Run {
        writes: 25,
        reports_early,
    };
    let mut operations = 0;
    for number in 0..3 {
        let drawn = member.rng.below(200);
        let power = stop.filter(|_| number == 0).unwrap_or(drawn);
        member.log.stop_after(power);
        member.snapshots.stop_after(power);
        let is_planned = number == 0 && stop.is_some();
        if !is_planned && below(&mut member.rng, 2) == 0 {
            let syncs = member.rng.below(30);
            member.log.fail_sync_after(syncs);
            member.snapshots.fail_sync_after(syncs);
        }
        match member.live(run) {
            Err(_) if member.log.has_failed() || member.snapshots.has_failed() => {}
            outcome => outcome
                .map_err(|error| format!("seed {seed}, stop {stop:?}, life {number}: {error}"))?,
        }
        if number == 0 {
            operations = member.log.operations();
        }
        match below(&mut member.rng, 3) {
            0 => member.restart(),
            _ => member.crash(),
        }
    }
    member.restart();
    let read = member.open().map(drop);
    read.map_err(|error| format!("seed {seed}, stop {stop:?}, after a restart: {error}"))?;
    member.crash();
    let end = member.open().map(drop);
    end.map_err(|error| format!("seed {seed}, stop {stop:?}, at the end: {error}"))?;
    Ok(operations)
}

#[test]
fn what_was_reported_survives_a_crash_at_each_operation() {
    for seed in 0..6 {
        let operations = three_runs(seed, Some(u64::MAX / 2), false).unwrap();
        assert!(operations > 50, "the history is too short to mean anything");
        for stop in 0..operations {
            three_runs(seed, Some(stop), false).unwrap();
        }
    }
}

#[test]
fn what_was_reported_survives_random_crashes() {
    for seed in 1_000..2_000 {
        three_runs(seed, None, false).unwrap();
    }
}

#[test]
fn reporting_before_the_sync_is_caught() {
    let caught = (0..50)
        .filter(|seed| three_runs(*seed, None, true).is_err())
        .count();
    assert!(25 < caught, "only {caught} of 50 seeds noticed");
}

#[test]
fn damage_is_refused_or_does_no_harm() {
    let (mut refused, mut harmless) = (0, 0);
    for seed in 0..400 {
        let mut member = Member::new(seed);
        member
            .live(Run {
                writes: 25,
                reports_early: false,
            })
            .unwrap();
        // After a clean stop the seal names the last group.
        member.open().unwrap().0.seal().unwrap();
        let before = member.model.clone();
        let what = member.log.flip(&mut member.rng, ".wal").unwrap();
        match Wal::open(member.log.clone(), SALT, SEGMENT_BYTES) {
            Err(WalError::Damaged(_)) => refused += 1,
            Err(WalError::Io(error)) => panic!("seed {seed}, {what}: {error}"),
            Ok((_, found)) => {
                assert!(
                    before.matches(&found),
                    "seed {seed}: {what} changed what was found"
                );
                harmless += 1;
            }
        }
    }
    assert!(
        50 < refused && 0 < harmless,
        "{refused} refused, {harmless} harmless"
    );
}

#[test]
fn trap_17_a_missing_segment_is_noticed() {
    use otterkeeper_server::storage::files::Files;
    let mut noticed = 0;
    for seed in 0..100 {
        let mut member = Member::new(seed);
        member
            .live(Run {
                writes: 25,
                reports_early: false,
            })
            .unwrap();
        member.open().unwrap().0.seal().unwrap();
        let before = member.model.clone();
        let names = segments(&member.log);
        let name = &names[below(&mut member.rng, names.len())];
        member.log.remove(name).unwrap();
        match Wal::open(member.log.clone(), SALT, SEGMENT_BYTES) {
            Err(_) => noticed += 1,
            Ok((_, found)) => {
                // The damaged segment may have been a free one.
                assert!(
                    before.matches(&found),
                    "seed {seed}: without {name} something else is found"
                );
            }
        }
    }
    assert!(10 < noticed, "{noticed}");
}

#[test]
fn a_damaged_snapshot_is_refused() {
    let mut refused = 0;
    for seed in 0..100 {
        let mut member = Member::new(seed);
        member
            .live(Run {
                writes: 25,
                reports_early: false,
            })
            .unwrap();
        let (_, snapshots) = member.open().unwrap();
        let Some(meta) = member.model.snapshot.clone() else {
            continue;
        };
        let what = member.snapshots.flip(&mut member.rng, ".snap").unwrap();
        assert!(
            snapshots.load(&meta).is_err(),
            "seed {seed}: {what} went unnoticed"
        );
        refused += 1;
    }
    assert!(20 < refused, "{refused}");
}

#[test]
fn a_full_disk_loses_nothing() {
    let mut filled = 0;
    for seed in 0..60 {
        let mut member = Member::new(seed);
        let space = 12_000 + below(&mut member.rng, 60_000);
        member.log.limit(Some(space));
        let run = Run {
            writes: 40,
            reports_early: false,
        };
        let before = member.live(run).is_err() || member.possible.len() > 1;
        filled += usize::from(before);
        member.crash();
        member.log.limit(None);
        member.live(run).unwrap();
        member.crash();
        member.open().unwrap();
    }
    assert!(20 < filled, "the disk was never full: {filled}");
}

/// The log needs another segment, or another copy of a sector, while the disk is full. Nothing is
/// lost yet, so it waits.
#[test]
fn the_log_waits_for_room() {
    let open = |pauses, copies| {
        let files = Disk::default();
        let (wal, _) = Wal::open(files.clone(), SALT, SEGMENT_BYTES).unwrap();
        files.limit(Some(SEGMENT_BYTES as usize));
        files.make_room_after(pauses);
        if copies {
            files.copy_on_write();
        }
        wal
    };
    let fill = |mut wal: Wal<Disk>| {
        let mut rng = Rng::new(1);
        (1..200).try_for_each(|index| {
            // The attempt in the background fails, and the log tries again when it needs the
            // segment.
            wal.prepare(|work| work());
            wal.append([synced(vec![entry(&mut rng, Term(1), Index(index))])])
        })
    };
    for copies in [false, true] {
        let filled = fill(open(3, copies));
        assert!(filled.is_ok(), "there is room after the third pause");
        let error = fill(open(0, copies)).unwrap_err();
        assert_eq!(error.kind(), std::io::ErrorKind::StorageFull);
    }
}

/// Segments have one length, so a shorter one has lost its end, whatever its beginning says.
#[test]
fn a_shortened_segment_is_refused() {
    use otterkeeper_server::storage::files::{File, Files};
    for (length, segment) in [(0, 1), (1_024, 1), (SEGMENT_BYTES - 512, 1), (512, 2)] {
        let files = Disk::default();
        let (mut wal, _) = Wal::open(files.clone(), SALT, SEGMENT_BYTES).unwrap();
        wal.append([synced(vec![entry(&mut Rng::new(1), Term(1), Index(1))])])
            .unwrap();
        wal.prepare(|work| work());
        wal.seal().unwrap();
        let name = format!("{segment:016x}.wal");
        let mut bytes = files.open(&name).unwrap().read_all().unwrap();
        bytes.truncate(length as usize);
        files.create(&name).unwrap().write_at(0, &bytes).unwrap();
        let error = Wal::open(files, SALT, SEGMENT_BYTES).map(drop).unwrap_err();
        let output = error.to_string();
        assert!(matches!(error, WalError::Damaged(_)), "{output}");
        assert!(
            output.contains(&name) && output.contains("shorter"),
            "{output}"
        );
    }
}

/// After a failed sync the next one can succeed and still prove nothing (cockroach#37102). So no
/// write is tried again, none is reported, and the driver is told to stop.
#[test]
fn a_failed_sync_is_terminal() {
    use otterkeeper_server::storage::files::Files;
    let (files, mut rng) = (Disk::default(), Rng::new(1));
    let (wal, _) = Wal::open(files.clone(), SALT, SEGMENT_BYTES).unwrap();
    let snapshots = Snapshots::open(Disk::default(), None).unwrap();
    let signals = Arc::new(DiskStatus::default());
    let mut threads =
        otterkeeper_server::driver::disk::Disk::start(wal, snapshots, &signals).unwrap();
    let mut write = |number: u64| {
        let entries = vec![entry(&mut rng, Term(1), Index(number))];
        threads.write(WriteId(number), synced(entries));
        threads.flush();
    };
    let wait = |done: &dyn Fn() -> bool| {
        for _ in 0..2_000 {
            if done() {
                return;
            }
            thread::sleep(Duration::from_millis(5));
        }
        panic!("the log's thread is silent");
    };
    write(1);
    wait(&|| signals.last_written() == WriteId(1));
    // Another thread prepares the next segment with a sync of its own.
    wait(&|| files.list().unwrap().contains(&format!("{:016x}.wal", 2)));
    files.fail_sync_after(0);
    write(2);
    wait(&|| signals.failure().is_some());
    let syncs = files.syncs();
    write(3);
    drop(threads);
    assert_eq!(signals.last_written(), WriteId(1));
    assert_eq!(files.syncs(), syncs, "nothing is tried again");
    let mut rng = Rng::new(2);
    let (_, found) = Wal::open(files.crash(&mut rng), SALT, SEGMENT_BYTES).unwrap();
    assert_eq!(
        found.log.first().map(|entry| entry.id.index),
        Some(Index(1))
    );
}

/// Entries that were truncated or replaced by a received snapshot do not come back
/// (etcd-io/etcd#22442).
#[test]
fn replay_redoes_truncations() {
    let (files, mut rng) = (Disk::default(), Rng::new(1));
    let reopen = || Wal::open(files.clone(), SALT, SEGMENT_BYTES).unwrap();
    let ids = |found: &Recovered| -> Vec<(u64, u64)> {
        let ids = found.log.iter().map(|entry| entry.id);
        ids.map(|id| (id.term.0, id.index.0)).collect()
    };
    let (mut wal, _) = reopen();
    let mut entries = |term, indexes: core::ops::RangeInclusive<u64>| -> Vec<Entry> {
        indexes
            .map(|index| entry(&mut rng, Term(term), Index(index)))
            .collect()
    };
    wal.append([synced(entries(1, 1..=5))]).unwrap();
    wal.append([synced(entries(2, 3..=3))]).unwrap();
    drop(wal);
    let (mut wal, found) = reopen();
    assert_eq!(ids(&found), [(1, 1), (1, 2), (2, 3)]);
    // A snapshot of entry 4 from a leader of term 3, and the entries after it.
    let meta = snapshot(&mut Rng::new(3), id(3, 4)).remove(0).meta;
    wal.append([synced(entries(2, 4..=6))]).unwrap();
    wal.append([Records {
        snapshot: Some(meta),
        keep_log_from: Some(Index(5)),
        drop_log: true,
        ..synced(Vec::new())
    }])
    .unwrap();
    drop(wal);
    let (mut wal, found) = reopen();
    assert_eq!(ids(&found), []);
    wal.append([synced(entries(3, 5..=5))]).unwrap();
    drop(wal);
    assert_eq!(ids(&reopen().1), [(3, 5)]);
}

#[test]
fn a_segment_grows_for_a_long_entry_and_is_not_reused() {
    use otterkeeper_server::storage::files::{File as _, Files as _};
    let (files, mut rng) = (Disk::default(), Rng::new(1));
    let reopen = || Wal::open(files.clone(), SALT, SEGMENT_BYTES).unwrap();
    let longest = || {
        let length = |name: String| files.open(&name).unwrap().length().unwrap();
        segments(&files).into_iter().map(length).max().unwrap()
    };
    let mut of = |index, length| Entry {
        id: id(1, index),
        stamp: Time(0),
        payload: Payload::Command(bytes(&mut rng, length)),
    };
    let written = vec![of(1, 100), of(2, 30_000), of(3, 100)];
    reopen().0.append([synced(written.clone())]).unwrap();
    let (mut wal, found) = reopen();
    assert_eq!(found.log, written);
    assert!(30_000 < longest());
    for index in 4..20 {
        let keep_log_from = Some(Index(index));
        let records = synced(vec![of(index, 5_000)]);
        wal.append([Records {
            keep_log_from,
            ..records
        }])
        .unwrap();
    }
    assert_eq!(longest(), SEGMENT_BYTES);
}

/// Names of the segment files, oldest first.
fn segments(disk: &Disk) -> Vec<String> {
    let mut names = otterkeeper_server::storage::files::Files::list(disk).unwrap();
    names.retain(|name| name.ends_with(".wal"));
    names
}

fn id(term: u64, index: u64) -> LogId {
    LogId {
        term: Term(term),
        index: Index(index),
    }
}

fn synced(entries: Vec<Entry>) -> Records {
    Records {
        entries,
        sync: true,
        ..Records::default()
    }
}
