//! A bit flips in the log of a running member. Either it does no harm, or the scrubber finds it and
//! frees its segment, which loses nothing even if the power fails meanwhile.

use std::io::{self, Cursor, Read};

use otterkeeper_server::storage::files::{File, Files};
use otterkeeper_server::storage::scrub::{Extent, abandon_segment};

use super::*;

fn running(seed: u64) -> (Member, Wal<Disk>) {
    let mut member = Member::new(seed);
    member
        .live(Run {
            writes: 40,
            reports_early: false,
        })
        .unwrap();
    let (wal, _) = member.open().unwrap();
    (member, wal)
}

fn scan(wal: &Wal<Disk>, disk: &Disk) -> Option<u64> {
    let open = |name: &str, _| {
        let file = disk.open(name)?;
        Ok((Cursor::new(file.read_all()?), file.length()?))
    };
    Some(Extent::of(wal).scan(open).last()?.generation)
}

/// What the scrubber does, with a snapshot up to a new entry.
fn repair(member: &mut Member, wal: &mut Wal<Disk>, generation: u64) -> io::Result<()> {
    abandon_segment(wal, generation)?;
    let (term, last) = (member.model.vote.term, member.model.last().0);
    // These overwrite the indexes of any entries that were truncated.
    let entries = (last + 1..=last + 200).map(|index| Entry {
        id: id(term.0, index),
        stamp: Time(0),
        payload: Payload::Noop,
    });
    wal.append([synced(entries.collect())])?;
    let snapshot = Some(
        snapshot(&mut member.rng, id(term.0, last + 200))
            .remove(0)
            .meta,
    );
    wal.append([Records {
        snapshot,
        ..synced(Vec::new())
    }])?;
    abandon_segment(wal, generation)?;
    wal.prepare(|work| work());
    Ok(())
}

/// Each entry must be in the log or in the snapshot.
fn assert_nothing_is_lost(member: &Member, found: &Recovered) {
    let covered = found.snapshot.as_ref().map(|meta| meta.last.index);
    assert_eq!(found.vote, member.model.vote);
    for entry in &member.model.log {
        assert!(Some(entry.id.index) <= covered || found.log.contains(entry));
    }
}

#[test]
fn a_flipped_bit_is_repaired_or_does_no_harm() {
    let (mut repaired, mut harmless) = (0, 0);
    for seed in 0..400 {
        let (mut member, mut wal) = running(seed);
        assert_eq!(scan(&wal, &member.log), None, "seed {seed}");
        let what = member.log.flip(&mut member.rng, ".wal").unwrap();
        if let Some(generation) = scan(&wal, &member.log) {
            repair(&mut member, &mut wal, generation).unwrap();
            assert!(
                !segments(&member.log).contains(&format!("{generation:016x}.wal")),
                "seed {seed}"
            );
            repaired += 1;
        } else {
            harmless += 1;
        }
        let opened = Wal::open(member.log.clone(), SALT, SEGMENT_BYTES);
        let (_, found) = opened.unwrap_or_else(|error| panic!("seed {seed}, {what}: {error}"));
        assert_nothing_is_lost(&member, &found);
    }
    assert!(repaired > 40 && harmless > 40, "{repaired} {harmless}");
}

#[test]
fn a_crash_at_each_operation_of_a_repair_loses_nothing() {
    for seed in 0..5 {
        for stop in 0.. {
            let (mut member, mut wal) = running(seed);
            wal.prepare(|work| work());
            let names = segments(&member.log);
            let current = u64::from_str_radix(&names[names.len() - 2][..16], 16).unwrap();
            member.log.stop_after(stop);
            let is_done =
                repair(&mut member, &mut wal, current).is_ok() && !member.log.has_failed();
            member.crash();
            let (_, found) = Wal::open(member.log.clone(), SALT, SEGMENT_BYTES).unwrap();
            assert_nothing_is_lost(&member, &found);
            if is_done {
                assert!(stop > 5);
                break;
            }
            assert!(stop < 1_000);
        }
    }
}

#[test]
fn freed_segments_may_be_missing_or_hold_anything() {
    let mut ruined = 0;
    for seed in 0..100 {
        let (mut member, wal) = running(seed);
        let is_freed = |name: &&String| {
            !Extent::of(&wal).includes(u64::from_str_radix(&name[..16], 16).unwrap())
        };
        for name in segments(&member.log).iter().filter(is_freed) {
            member.log.remove(name).unwrap();
            if member.rng.chance(500) {
                member
                    .log
                    .create(name)
                    .unwrap()
                    .write_at(0, b"rubbish")
                    .unwrap();
            }
            ruined += 1;
        }
        member
            .live(Run {
                writes: 40,
                reports_early: false,
            })
            .unwrap();
        member.open().unwrap();
    }
    assert!(ruined > 50, "{ruined}");
}

/// Fails like a bad block.
struct BadBlock;

impl Read for BadBlock {
    fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
        Err(io::Error::other("bad block"))
    }
}

#[test]
fn the_last_byte_of_each_segment_that_a_start_reads_is_scanned() {
    for seed in 0..20 {
        let (member, mut wal) = running(seed);
        wal.prepare(|work| work());
        for bad in segments(&member.log) {
            let open = |name: &str, _| {
                let file = member.log.open(name)?;
                let (bytes, length) = (Cursor::new(file.read_all()?), file.length()?);
                let reader: Box<dyn Read> = if name == bad {
                    Box::new(bytes.take(length - 1).chain(BadBlock))
                } else {
                    Box::new(bytes)
                };
                Ok((reader, length))
            };
            let extent = Extent::of(&wal);
            let generation = u64::from_str_radix(&bad[..16], 16).unwrap();
            let found = extent.scan(open).pop().map(|damage| damage.generation);
            let expected = extent.includes(generation).then_some(generation);
            assert_eq!(found, expected, "seed {seed}");
        }
    }
}

#[test]
fn a_crash_while_the_spare_segment_is_replaced_loses_nothing() {
    for stop in 0..10 {
        let (mut member, mut wal) = running(stop);
        wal.prepare(|work| work());
        let name = segments(&member.log).pop().unwrap();
        let spare = u64::from_str_radix(&name[..16], 16).unwrap();
        member.log.stop_after(stop);
        assert_eq!(abandon_segment(&mut wal, spare).unwrap(), stop > 0);
        assert_eq!(segments(&member.log).contains(&name), stop == 0);
        wal.prepare(|work| work());
        assert!(member.log.has_failed() || segments(&member.log).contains(&name));
        member.crash();
        let (_, found) = Wal::open(member.log.clone(), SALT, SEGMENT_BYTES).unwrap();
        assert_nothing_is_lost(&member, &found);
    }
}
