//! The mark beside the log's segments: a log that lost its end is refused, and the mark itself
//! never stops a start. The crashes of the parent module show that it raises no false alarm.

use otterkeeper_core::base::id::{Index, Term};
use otterkeeper_core::base::rng::Rng;
use otterkeeper_server::storage::files::{File, Files};
use otterkeeper_server::storage::wal::{Wal, WalError};

use super::disk::{Disk, below};
use super::{Member, Run, SALT, SEGMENT_BYTES, entry, segments, synced};

const MARK: &str = "synced.mark";
const RUN: Run = Run {
    writes: 25,
    reports_early: false,
};

fn read(disk: &Disk, name: &str) -> Vec<u8> {
    disk.open(name).unwrap().read_all().unwrap()
}

fn write(disk: &Disk, name: &str, bytes: &[u8]) {
    disk.create(name).unwrap().write_at(0, bytes).unwrap();
}

fn contents(disk: &Disk) -> Vec<(Vec<u8>, String)> {
    let names = disk.list().unwrap().into_iter();
    names.map(|name| (read(disk, &name), name)).collect()
}

/// Deletes the newest segments, or zeroes the log from some sector on.
fn lose_the_end(disk: &Disk, rng: &mut Rng) {
    let names = segments(disk);
    let lost = &names[below(rng, names.len())..];
    if below(rng, 2) == 0 {
        return lost.iter().for_each(|name| disk.remove(name).unwrap());
    }
    let mut from = 512 * below(rng, SEGMENT_BYTES as usize / 512);
    for name in lost {
        let mut bytes = read(disk, name);
        bytes[core::mem::take(&mut from)..].fill(0);
        write(disk, name, &bytes);
    }
}

/// Shortens logs that were left by `end`. Each one must be refused untouched, or hold every
/// reported write.
fn assert_a_lost_end_is_refused(end: impl Fn(&mut Member)) {
    let mut refused = 0;
    for seed in 0..300 {
        let mut member = Member::new(seed);
        member.live(RUN).unwrap();
        end(&mut member);
        lose_the_end(&member.log, &mut member.rng);
        let before = contents(&member.log);
        match Wal::open(member.log.clone(), SALT, SEGMENT_BYTES) {
            Ok((_, found)) => {
                let is_whole = member.possible.iter().any(|model| model.matches(&found));
                assert!(is_whole, "seed {seed}: reported writes are missing");
            }
            Err(WalError::Damaged(_)) => {
                assert!(contents(&member.log) == before, "seed {seed}: changed");
                refused += 1;
            }
            Err(error) => panic!("seed {seed}: {error}"),
        }
    }
    assert!(100 < refused, "{refused}");
}

#[test]
fn a_lost_end_is_refused_after_a_kill() {
    assert_a_lost_end_is_refused(|member| member.restart());
}

#[test]
fn a_lost_end_is_refused_after_an_orderly_stop_and_a_power_cut() {
    assert_a_lost_end_is_refused(|member| {
        // The mark's name must be durable too, when this run has created it.
        member.log.remove(MARK).unwrap();
        member.open().unwrap().0.seal().unwrap();
        member.crash();
    });
}

#[test]
fn a_prepared_segment_alone_is_not_a_new_log() {
    let disk = Disk::default();
    let (mut wal, _) = Wal::open(disk.clone(), SALT, SEGMENT_BYTES).unwrap();
    wal.prepare(|work| work());
    let first = segments(&disk).remove(0);
    disk.remove(&first).unwrap();
    let error = Wal::open(disk, SALT, SEGMENT_BYTES).map(drop).unwrap_err();
    assert!(error.to_string().contains(&format!("{first} is missing")));
}

#[test]
fn a_bad_mark_does_not_stop_the_start_and_is_replaced() {
    // The mark of another member, whose log is far longer.
    let other = Disk::default();
    let (mut wal, _) = Wal::open(other.clone(), SALT + 1, SEGMENT_BYTES).unwrap();
    let entries = (1..2_000).map(|index| entry(&mut Rng::new(index), Term(1), Index(index)));
    wal.append([synced(entries.collect())]).unwrap();

    for seed in 0..120 {
        let mut member = Member::new(seed);
        member.live(RUN).unwrap();
        let stale = read(&member.log, MARK);
        member.live(RUN).unwrap();
        let disk = member.log.clone();
        match seed % 6 {
            0 => disk.remove(MARK).unwrap(),
            1 => write(&disk, MARK, &stale[..below(&mut member.rng, stale.len())]),
            2 => write(&disk, MARK, &[0xFF; 100]),
            3 => write(&disk, MARK, &read(&other, MARK)),
            // What a release without the mark leaves behind.
            4 => write(&disk, MARK, &stale),
            _ => drop(disk.flip(&mut member.rng, MARK).unwrap()),
        }
        member.open().unwrap();
        for name in segments(&disk) {
            disk.remove(&name).unwrap();
        }
        let opened = Wal::open(disk, SALT, SEGMENT_BYTES).map(drop);
        assert!(matches!(opened, Err(WalError::Damaged(_))), "seed {seed}");
    }
}

#[test]
fn a_write_takes_one_sync_and_two_when_the_segment_changes() {
    let (disk, mut rng) = (Disk::default(), Rng::new(1));
    let (mut wal, _) = Wal::open(disk.clone(), SALT, SEGMENT_BYTES).unwrap();
    for index in 1..100 {
        wal.prepare(|work| work());
        let (syncs, size) = (disk.syncs(), wal.disk_bytes());
        let entries = vec![entry(&mut rng, Term(1), Index(index))];
        wal.append([synced(entries)]).unwrap();
        let most = 1 + u64::from(size < wal.disk_bytes());
        assert!(disk.syncs() - syncs <= most, "write {index}");
    }
    assert!(3 < segments(&disk).len());
}

#[test]
fn the_log_goes_on_without_room_for_the_mark() {
    let (disk, mut rng) = (Disk::default(), Rng::new(1));
    disk.limit(Some(SEGMENT_BYTES as usize));
    let (mut wal, _) = Wal::open(disk.clone(), SALT, SEGMENT_BYTES).unwrap();
    let mut append = |index| wal.append([synced(vec![entry(&mut rng, Term(1), Index(index))])]);
    append(1).unwrap();
    assert!(read(&disk, MARK).is_empty());
    disk.limit(None);
    append(2).unwrap();
    assert!(!read(&disk, MARK).is_empty());
}
