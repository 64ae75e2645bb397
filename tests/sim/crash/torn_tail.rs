//! A torn write at the end of the log is dropped for good, whatever bytes it left behind.

use otterkeeper_server::storage::files::{File, Files};

use super::*;

#[test]
fn client_data_cannot_pass_for_a_group() {
    // The data of one entry is a whole segment of another log.
    let source = Disk::default();
    let (mut wal, _) = Wal::open(source.clone(), SALT + 1, SEGMENT_BYTES).unwrap();
    let vote = Some(Vote {
        term: Term(9),
        voted_for: None,
    });
    wal.append([Records {
        vote,
        sync: true,
        ..Records::default()
    }])
    .unwrap();
    let forged = source
        .open("0000000000000001.wal")
        .unwrap()
        .read_all()
        .unwrap();

    let target = Disk::default();
    let (mut wal, _) = Wal::open(target.clone(), SALT, SEGMENT_BYTES).unwrap();
    // The data begins at a sector of its own.
    let mut data = vec![0; 512 - 32 - 4 - 25];
    data.extend_from_slice(&forged[..2_048]);
    let id = LogId {
        term: Term(0),
        index: Index(1),
    };
    let entries = vec![Entry {
        id,
        stamp: Time(1),
        payload: Payload::Command(data.into()),
    }];
    wal.append([Records {
        entries,
        sync: false,
        ..Records::default()
    }])
    .unwrap();
    drop(wal);
    let mut torn = target.open("0000000000000001.wal").unwrap();
    torn.write_at(512, &[0xFF]).unwrap();
    let (_, found) = Wal::open(target, SALT, SEGMENT_BYTES).unwrap();
    assert!(found.torn && found.log.is_empty());
}

/// Two unsynced groups are both damaged. The next write fills exactly the place of the first group;
/// the second one must not be mistaken for the torn tail of another crash.
#[test]
fn a_torn_tail_is_told_once() {
    let disk = Disk::default();
    let entry = |index| {
        let id = id(1, index);
        let (stamp, payload) = (Time(index), Payload::Noop);
        Entry { id, stamp, payload }
    };
    let unsynced = |index| Records {
        sync: false,
        ..synced(vec![entry(index)])
    };
    let open = || Wal::open(disk.clone(), SALT, SEGMENT_BYTES).unwrap();
    let (mut wal, _) = open();
    let vote = Vote {
        term: Term(1),
        voted_for: None,
    };
    let vote = Records {
        vote: Some(vote),
        ..synced(Vec::new())
    };
    wal.append([vote]).unwrap();
    // The opening record and the vote are in the two sectors before these groups.
    wal.append([unsynced(1)]).unwrap();
    wal.append([unsynced(2)]).unwrap();
    drop(wal);
    let mut segment = disk.open("0000000000000001.wal").unwrap();
    for sector in [2, 3] {
        segment.write_at(sector * 512, &[0xFF]).unwrap();
    }
    let (mut wal, found) = open();
    assert!(found.torn && found.log.is_empty());
    wal.append([synced(vec![entry(1)])]).unwrap();
    drop(wal);
    let (_, found) = open();
    assert_eq!(found.log, [entry(1)]);
    assert!(!found.torn, "nothing was torn this time");
}

/// The zeroes over a torn tail do not reach the disk, because their sync fails. The server that
/// starts next reads them, and what they should have removed must not come back after its writes.
#[test]
fn a_torn_tail_stays_away_after_a_failed_recovery() {
    let disk = Disk::default();
    let write = |index| {
        let (stamp, payload) = (Time(index), Payload::Noop);
        let id = id(1, index);
        synced(vec![Entry { id, stamp, payload }])
    };
    let unsynced = |index| Records {
        sync: false,
        ..write(index)
    };
    let open = || Wal::open(disk.clone(), SALT, SEGMENT_BYTES);
    let (mut wal, _) = open().unwrap();
    // The opening record is in the sector before these groups, and the first of them is torn.
    wal.append([unsynced(1)]).unwrap();
    wal.append([unsynced(2)]).unwrap();
    drop(wal);
    let mut segment = disk.open("0000000000000001.wal").unwrap();
    segment.write_at(512, &[0xFF]).unwrap();
    segment.sync().unwrap();
    disk.fail_sync_after(0);
    assert!(open().is_err(), "the recovery cannot sync");
    disk.restart();
    let (mut wal, _) = open().unwrap();
    wal.append([write(1)]).unwrap();
    drop(wal);
    let (_, found) = Wal::open(disk.crash(&mut Rng::new(1)), SALT, SEGMENT_BYTES).unwrap();
    assert_eq!(found.log, write(1).entries);
}
