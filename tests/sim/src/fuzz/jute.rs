//! The formats that the server reads beside the core's: ZooKeeper's packets, segments of the
//! write-ahead log, and snapshot files. Any bytes give a value or an error, and a log that opens
//! opens again with the same content.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use otterkeeper_core::base::id::{Index, LogId, NodeId, Term};
use otterkeeper_core::base::time::Time;
use otterkeeper_core::members::Configuration;
use otterkeeper_core::raft::message::SnapshotMeta;
use otterkeeper_core::request::{Error, Reply};
use otterkeeper_core::wire;
use otterkeeper_server::api::zookeeper::decode::{hello, packet};
use otterkeeper_server::api::zookeeper::keeper::Dialect;
use otterkeeper_server::storage::files::{File, Files};
use otterkeeper_server::storage::snapshots::Snapshots;
use otterkeeper_server::storage::wal::Wal;

use super::Draw;
use super::memory::Bound;

/// The log's salt in these runs.
const SALT: u64 = 7;
/// Length of a segment in these runs.
const SEGMENT: u64 = 64 << 10;
/// Groups begin at multiples of this.
const SECTOR: usize = 512;
/// The densest lists have a `String` for every 4 bytes, or an operation for every 17.
pub(super) const PACKET: Bound = Bound::per_byte(24);

/// Feeds one reader.
pub fn jute(bytes: &[u8]) {
    let mut draw = Draw::new(bytes);
    match draw.below(5) {
        0 => {
            let frame = Bytes::copy_from_slice(draw.rest());
            let _ = PACKET.check(frame.len(), || hello(&frame));
        }
        1 => packet_of(draw.rest()),
        2 if draw.is_one_in(2) => packet_of(draw.rest()),
        2 => keeper_packet(&mut draw),
        3 => segments(&mut draw),
        _ => snapshot_file(&mut draw),
    }
}

/// A packet's request fits into the log and into the other protocols.
fn packet_of(bytes: &[u8]) {
    let frame = Bytes::copy_from_slice(bytes);
    let Ok(packet) = PACKET.check(frame.len(), || packet(&frame)) else {
        return;
    };
    if let Ok(request) = packet.body {
        let frame = wire::client::ClientFrame { id: 1, request };
        let again = wire::client::decode_client(&wire::client::encode_client(&frame));
        assert_eq!(again, Ok(frame));
    }
}

/// A packet with ClickHouse Keeper's operations, alone or in a multi, has an extension for each
/// operation or for none.
fn keeper_packet(draw: &mut Draw<'_>) {
    const OPS: [i32; 10] = [500, 501, 502, 503, 14, 22, 2, 3, 4, 8];
    let op = |draw: &mut Draw<'_>| OPS[usize::from(draw.below(10))].to_be_bytes();
    // Random bytes alone would hardly ever make a record.
    let record = |draw: &mut Draw<'_>| {
        let rest: &[u8] = match draw.below(5) {
            0 => &[0],
            1 => &[1, draw.below(4)],
            2 => &[0, 0, 0, draw.byte()],
            3 => &[0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, draw.below(8)],
            _ => draw.some(),
        };
        [b"\0\0\0\x02/a", rest].concat()
    };
    let mut frame = [[0; 4], op(draw)].concat();
    if matches!(frame[6..], [0, 14 | 22]) {
        for _ in 0..draw.below(4) {
            frame.extend(op(draw).into_iter().chain([0; 5]).chain(record(draw)));
        }
        frame.extend([1; 9]);
    } else {
        frame.extend(record(draw));
    }

    // Only a client that has read the feature flags gets Keeper's multi-read.
    let mut dialect = Dialect::default();
    let flags = Bytes::from_static(b"\0\0\0\0\0\0\0\x04\0\0\0\x15/keeper/feature_flags\0");
    assert!(matches!(dialect.decode(&flags), Ok((_, _, Ok(_)))));
    let (zxid, result) = (Index(1), Err(Error::NoNode));
    dialect.reply(&mut Vec::new(), 0, 4, &Reply { zxid, result });

    assert!(dialect.decode(&frame.into()).is_ok(), "it has a header");
}

/// Appends zeros up to `length`. In a test build, `resize` writes them one at a time.
fn pad(bytes: &mut Vec<u8>, length: usize) {
    bytes.append(&mut vec![0; length.saturating_sub(bytes.len())]);
}

/// Segments of groups with any records, most with right checksums.
fn segments(draw: &mut Draw<'_>) {
    let disk = Memory::default();
    let count = draw.below(3) + 1;
    let mut generation = 1;
    for _ in 0..count {
        let mut bytes = Vec::new();
        for _ in 0..=draw.below(3) {
            group(draw, generation, &mut bytes);
        }
        pad(&mut bytes, SEGMENT as usize);
        disk.put(format!("{generation:016x}.wal"), bytes);
        generation += 1 + u64::from(draw.is_one_in(8));
    }
    let Ok((log, first)) = Wal::open(disk.clone(), SALT, SEGMENT) else {
        return;
    };
    drop(log);
    let (_, second) = Wal::open(disk, SALT, SEGMENT).expect("what opened once opens again");
    assert_eq!(first.log, second.log);
    assert_eq!(first.vote, second.vote);
    assert_eq!(first.snapshot, second.snapshot);
}

/// Appends a group in the log's layout, around arbitrary records.
fn group(draw: &mut Draw<'_>, generation: u64, out: &mut Vec<u8>) {
    let is_sealed = !draw.is_one_in(8);
    let mut body = Vec::new();
    let named = if draw.is_one_in(4) {
        draw.number()
    } else {
        generation
    };
    body.extend(named.to_le_bytes());
    body.extend(draw.near(generation).to_le_bytes());
    let synced = if draw.is_one_in(4) {
        draw.number()
    } else {
        out.len() as u64
    };
    body.extend(synced.to_le_bytes());
    if !draw.is_one_in(4) {
        opening(draw, &mut body);
    }
    for _ in 0..draw.below(4) {
        let record = draw.some();
        body.extend((record.len() as u32).to_le_bytes());
        body.extend_from_slice(record);
    }
    if draw.is_one_in(8) {
        body.extend_from_slice(draw.some());
    }
    let length = (body.len() + 8) as u32;
    let mut sealed = length.to_le_bytes().to_vec();
    sealed.extend(body);
    let checksum = if is_sealed {
        crc32c::crc32c_append(crc32c::crc32c(&SALT.to_le_bytes()), &sealed)
    } else {
        0
    };
    out.extend(checksum.to_le_bytes());
    out.extend(sealed);
    out.resize(out.len().next_multiple_of(SECTOR), 0);
}

/// The record that begins a segment, with any numbers.
fn opening(draw: &mut Draw<'_>, out: &mut Vec<u8>) {
    let mut record = vec![0];
    record.extend(1_u32.to_le_bytes());
    for _ in 0..5 {
        let number = if draw.is_one_in(4) {
            draw.number()
        } else {
            u64::from(draw.below(4))
        };
        record.extend(number.to_le_bytes());
    }
    record.push(0);
    out.extend((record.len() as u32).to_le_bytes());
    out.extend(record);
}

/// A snapshot file whose pieces are sealed or not.
fn snapshot_file(draw: &mut Draw<'_>) {
    let last = LogId {
        term: Term(2),
        index: Index(9),
    };
    let meta = SnapshotMeta {
        last,
        stamp: Time(5),
        configuration: Configuration::of_voters([NodeId(1)]),
    };
    let disk = Memory::default();
    let mut snapshots = Snapshots::open(disk.clone(), Some(last)).expect("memory does not refuse");
    for number in 0..=u32::from(draw.below(3)) {
        let part = otterkeeper_core::node::SavePart {
            meta: meta.clone(),
            number,
            bytes: Bytes::copy_from_slice(draw.some()),
            last: draw.is_one_in(2),
        };
        snapshots.save(&part).expect("memory does not refuse");
        if part.last {
            break;
        }
    }
    let name = format!("{:016x}-{:016x}.snap", last.index.0, last.term.0);
    let mut bytes = disk.get(&name).unwrap_or_default();
    while !draw.is_empty() {
        match draw.below(3) {
            0 => bytes.truncate(draw.byte().into()),
            1 => bytes.extend_from_slice(draw.some()),
            _ => {
                let (at, new) = (usize::from(draw.byte()), draw.byte());
                if let Some(byte) = bytes.get_mut(at) {
                    *byte = new;
                }
            }
        }
    }
    disk.put(name, bytes);
    let _ = snapshots.load(&meta);
}

/// Files in memory. Clones share them.
#[derive(Clone, Default)]
struct Memory(Arc<Mutex<BTreeMap<String, Vec<u8>>>>);

impl Memory {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Vec<u8>>> {
        self.0.lock().expect("nobody panics while holding it")
    }

    fn put(&self, name: String, bytes: Vec<u8>) {
        self.lock().insert(name, bytes);
    }

    fn get(&self, name: &str) -> Option<Vec<u8>> {
        self.lock().get(name).cloned()
    }
}

impl Files for Memory {
    type File = Open;

    fn list(&self) -> io::Result<Vec<String>> {
        Ok(self.lock().keys().cloned().collect())
    }

    fn open(&self, name: &str) -> io::Result<Open> {
        if self.lock().contains_key(name) {
            Ok(Open(self.clone(), name.into()))
        } else {
            Err(io::ErrorKind::NotFound.into())
        }
    }

    fn create(&self, name: &str) -> io::Result<Open> {
        self.put(name.into(), Vec::new());
        self.open(name)
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let mut files = self.lock();
        let bytes = files.remove(from);
        let bytes = bytes.ok_or_else(|| io::Error::from(io::ErrorKind::NotFound))?;
        files.insert(to.into(), bytes);
        Ok(())
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        self.lock().remove(name);
        Ok(())
    }

    fn sync_names(&self) -> io::Result<()> {
        Ok(())
    }
}

/// An open file. It refers to the file by name, not by inode: these runs rename no file in use
/// except the log's next segment, which is opened anew.
struct Open(Memory, String);

impl File for Open {
    fn length(&self) -> io::Result<u64> {
        Ok(self.read_all()?.len() as u64)
    }

    fn read_all(&self) -> io::Result<Vec<u8>> {
        Ok(self.0.get(&self.1).unwrap_or_default())
    }

    fn write_at(&mut self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let start = usize::try_from(offset).map_err(io::Error::other)?;
        let mut files = self.0.lock();
        let file = files.entry(self.1.clone()).or_default();
        pad(file, start + bytes.len());
        file[start..start + bytes.len()].copy_from_slice(bytes);
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        Ok(())
    }
}
