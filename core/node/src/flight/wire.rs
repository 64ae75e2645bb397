//! The encoding of flight recordings. Files are untrusted, so decoding any input returns pieces and
//! records, or an error.
//!
//! ```text
//! file   = "OTTERFR" | version | piece ...      pieces are values of `flight::Piece`
//! record = tag | time since the record before | fields
//! ```
//!
//! A server writes a record for each message that it sends or receives. So a record of a message
//! consists of varints, and a bit mask shows which of its fields are not 0.

use alloc::vec::Vec;

use crate::base::id::{Index, LogId, NodeId, Term};
use crate::base::time::{Span, Time};
use crate::base::varint::{self, Reader};
use crate::flight::{Header, Kind, Piece, Progress, Record, What};
use crate::wire::codec::{append, body};
use crate::wire::{WireError, format};

/// The upper two bits of a tag say what a record is. Those of a message have the kind in the lower
/// five bits, and `yes` in the one between.
const RECEIVED: u8 = 0;
const SENT: u8 = 1 << 6;
const DROPPED: u8 = 2 << 6;
const OTHER: u8 = 3 << 6;
const YES: u8 = 1 << 5;

const PEER_LOST: u8 = OTHER;
const STATUS: u8 = OTHER | 1;
const PROGRESS: u8 = OTHER | 2;
const NOTE: u8 = OTHER | 3;

/// The magic bytes at the start of each file.
pub const MAGIC: &[u8; 7] = b"OTTERFR";

/// The maximum length of a record in bytes.
pub const LONGEST_RECORD: usize = 256;

/// Appends a record. `elapsed` is the time since the record before, and for the first one of a
/// block since 0.
pub fn put_record(what: &What, elapsed: Span, out: &mut Vec<u8>) {
    match what {
        What::Received { from, header } => put_message(RECEIVED, *from, header, elapsed, out),
        What::Sent { to, header } => put_message(SENT, *to, header, elapsed, out),
        What::Dropped { to, header } => put_message(DROPPED, *to, header, elapsed, out),
        What::PeerLost { peer } => put_numbers(PEER_LOST, &[elapsed.0, peer.0], out),
        What::Status(status) => {
            put_numbers(STATUS, &[elapsed.0], out);
            append(status, out);
        }
        What::Progress(progress) => {
            let Progress {
                last,
                durable,
                commit,
                applied,
            } = *progress;
            // The indexes are close to each other, and mostly in this order.
            let numbers = [
                elapsed.0,
                last.term.0,
                last.index.0,
                last.index.0.wrapping_sub(durable.0),
                last.index.0.wrapping_sub(commit.0),
                commit.0.wrapping_sub(applied.0),
            ];
            put_numbers(PROGRESS, &numbers, out);
        }
        What::Note(note) => {
            put_numbers(NOTE, &[elapsed.0], out);
            append(note, out);
        }
    }
}

fn put_numbers(tag: u8, numbers: &[u64], out: &mut Vec<u8>) {
    out.push(tag);
    numbers.iter().for_each(|number| varint::put(*number, out));
}

fn put_message(way: u8, peer: NodeId, header: &Header, elapsed: Span, out: &mut Vec<u8>) {
    let yes = if header.yes { YES } else { 0 };
    out.push(way | yes | header.kind as u8);
    varint::put(elapsed.0, out);
    varint::put(peer.0, out);
    let place = out.len();
    out.push(0);
    let mut present = 0;
    for (bit, number) in numbers(header).into_iter().enumerate() {
        if number != 0 {
            present |= 1 << bit;
            varint::put(number, out);
        }
    }
    out[place] = present;
}

const fn numbers(header: &Header) -> [u64; 7] {
    [
        header.term.0,
        header.entry.term.0,
        header.entry.index.0,
        header.index.0,
        header.number,
        header.count,
        header.bytes,
    ]
}

/// The records of one block.
pub struct Records<'a> {
    reader: Reader<'a>,
    time: Time,
}

impl<'a> Records<'a> {
    /// The records in these bytes.
    #[must_use]
    pub const fn new(block: &'a [u8]) -> Self {
        Self {
            reader: Reader(block),
            time: Time(0),
        }
    }

    fn read(&mut self) -> Option<Record> {
        let &[tag] = self.reader.bytes(1)?.first_chunk::<1>()?;
        let elapsed = self.reader.number()?;
        self.time = Time(self.time.0.checked_add(elapsed)?);
        let what = match tag {
            PEER_LOST => What::PeerLost {
                peer: NodeId(self.reader.number()?),
            },
            STATUS => What::Status(self.value()?),
            PROGRESS => What::Progress(self.progress()?),
            NOTE => What::Note(self.value()?),
            _ if tag & OTHER == OTHER => return None,
            _ => {
                let peer = NodeId(self.reader.number()?);
                let header = self.header(tag)?;
                match tag & OTHER {
                    RECEIVED => What::Received { from: peer, header },
                    SENT => What::Sent { to: peer, header },
                    _ => What::Dropped { to: peer, header },
                }
            }
        };
        Some(Record {
            time: self.time,
            what,
        })
    }

    fn header(&mut self, tag: u8) -> Option<Header> {
        let kind = *Kind::ALL.get(usize::from(tag & (YES - 1)))?;
        let &[present] = self.reader.bytes(1)?.first_chunk::<1>()?;
        let mut numbers = [0; 7];
        for (bit, number) in numbers.iter_mut().enumerate() {
            if present & 1 << bit != 0 {
                *number = self.reader.number()?;
            }
        }
        let [term, entry_term, entry_index, index, number, count, bytes] = numbers;
        Some(Header {
            kind,
            yes: tag & YES != 0,
            term: Term(term),
            entry: log_id(entry_term, entry_index),
            index: Index(index),
            number,
            count,
            bytes,
        })
    }

    fn progress(&mut self) -> Option<Progress> {
        let (term, last) = (self.reader.number()?, self.reader.number()?);
        let durable = last.wrapping_sub(self.reader.number()?);
        let commit = last.wrapping_sub(self.reader.number()?);
        let applied = commit.wrapping_sub(self.reader.number()?);
        Some(Progress {
            last: log_id(term, last),
            durable: Index(durable),
            commit: Index(commit),
            applied: Index(applied),
        })
    }

    fn value<T: serde::Deserialize<'a>>(&mut self) -> Option<T> {
        let (value, rest) = postcard::take_from_bytes(self.reader.0).ok()?;
        self.reader = Reader(rest);
        Some(value)
    }
}

impl Iterator for Records<'_> {
    type Item = Result<Record, WireError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.reader.0.is_empty() {
            return None;
        }
        let record = self.read();
        if record.is_none() {
            self.reader = Reader(&[]);
        }
        Some(record.ok_or(WireError::Malformed))
    }
}

const fn log_id(term: u64, index: u64) -> LogId {
    LogId {
        term: Term(term),
        index: Index(index),
    }
}

/// Begins a file.
#[must_use]
pub fn begin() -> Vec<u8> {
    let mut out = MAGIC.to_vec();
    out.push(format::FLIGHT.version);
    out
}

/// Appends a piece to a file.
pub fn put_piece(piece: &Piece, out: &mut Vec<u8>) {
    append(piece, out);
}

/// The pieces of a file.
pub struct Pieces<'a>(&'a [u8]);

impl<'a> Pieces<'a> {
    /// The pieces of these bytes.
    ///
    /// # Errors
    /// If the bytes are something else or have an unknown version.
    pub fn new(file: &'a [u8]) -> Result<Self, WireError> {
        if file.is_empty() {
            return Err(WireError::Empty);
        }
        let rest = file.strip_prefix(MAGIC).ok_or(WireError::Malformed)?;
        body(format::FLIGHT, rest).map(Self)
    }
}

impl Iterator for Pieces<'_> {
    type Item = Result<Piece, WireError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.0.is_empty() {
            return None;
        }
        match postcard::take_from_bytes(self.0) {
            Ok((piece, rest)) => {
                self.0 = rest;
                Some(Ok(piece))
            }
            Err(_) => {
                self.0 = &[];
                Some(Err(WireError::Malformed))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::flight::MemberStatus;
    use crate::node::Note;
    use crate::raft::note::{Note as RaftNote, Role, RoleReason};

    fn header(number: u64) -> Header {
        Header {
            kind: Kind::ALL[number as usize % Kind::ALL.len()],
            yes: number.is_multiple_of(2),
            term: Term(number),
            entry: log_id(number / 3, number),
            index: Index(number % 5),
            number,
            count: number % 2,
            bytes: 0,
        }
    }

    fn records() -> Vec<Record> {
        let node = NodeId(255);
        let progress = Progress {
            last: log_id(3, 100),
            durable: Index(101),
            commit: Index(90),
            applied: Index(89),
        };
        let status = MemberStatus {
            role: Role::Leader,
            term: Term(u64::MAX),
            voted_for: Some(node),
            leader: Some(node),
            halted: false,
            first: Index(u64::MAX),
            snapshot: Some(Index(7)),
        };
        let note = RaftNote::Role {
            role: Role::Candidate,
            term: Term(4),
            why: RoleReason::ElectionTimeout,
        };
        let headers = (0..20).chain([u64::MAX]).map(header);
        let messages = headers.flat_map(|header| {
            [
                What::Received { from: node, header },
                What::Sent { to: node, header },
                What::Dropped { to: node, header },
            ]
        });
        let others = [
            What::PeerLost { peer: node },
            What::Progress(progress),
            What::Status(status),
            What::Note(Note::Raft(note)),
        ];
        let times = (1_700_000_000_000_000..).step_by(77).map(Time);
        let whats = messages.chain(others);
        times
            .zip(whats)
            .map(|(time, what)| Record { time, what })
            .collect()
    }

    #[test]
    fn records_come_back_and_are_short() {
        let (mut block, mut before) = (Vec::new(), Time(0));
        let records = records();
        for record in &records {
            let start = block.len();
            put_record(&record.what, record.time.since(before), &mut block);
            assert!(block.len() - start <= LONGEST_RECORD / 2, "{record:?}");
            before = record.time;
        }
        let read: Result<Vec<Record>, _> = Records::new(&block).collect();
        assert_eq!(read.as_ref(), Ok(&records));
        let cut: Result<Vec<Record>, _> = Records::new(&block[..block.len() - 1]).collect();
        assert_eq!(cut, Err(WireError::Malformed));
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(3_000))]

        #[test]
        fn any_bytes_end(bytes in prop::collection::vec(any::<u8>(), 0..100)) {
            prop_assert!(Records::new(&bytes).count() <= bytes.len());
            let mut file = begin();
            file.extend(&bytes);
            let pieces = Pieces::new(&file);
            prop_assert!(pieces.is_ok_and(|pieces| pieces.count() <= bytes.len()));
        }
    }
}
