//! A sample of each record and each piece of a flight recording, and how one is written and read
//! alone.

use bytes::Bytes;
use otterkeeper_core::base::id::{Index, NodeId, SessionId, Term};
use otterkeeper_core::base::time::{Span, Time};
use otterkeeper_core::node::{Note, SnapshotStage};
use otterkeeper_core::raft::note::{
    Note as RaftNote, PeerState, Role, RoleReason, StreamReason, TransferEnd, TransferStage,
    VoteRefusal,
};
use otterkeeper_core::wire::WireError;
use otterkeeper_node::flight::wire::{MAGIC, Pieces, Records, begin, put_piece, put_record};
use otterkeeper_node::flight::{
    Header, Kind, MemberStatus, Piece, Progress, Record, Recorder, What,
};

use super::samples::{entries, log_id, meta};

pub(super) fn records() -> Vec<Record> {
    let (two, term) = (NodeId(2), Term(7));
    let headers = Kind::ALL
        .iter()
        .copied()
        .zip(1..)
        .map(|(kind, number)| Header {
            kind,
            yes: number % 2 == 0,
            term,
            entry: log_id(6, 300),
            index: Index(if number % 3 == 0 { 0 } else { 299 }),
            number,
            count: 2,
            bytes: 1_000,
        });
    let messages = headers.map(|header| What::Received { from: two, header });
    let header = Header::of_message(&super::samples::messages()[0]);
    let others = [
        What::Sent { to: two, header },
        What::Dropped { to: two, header },
        What::PeerLost { peer: two },
        What::Status(MemberStatus {
            role: Role::Candidate,
            term,
            voted_for: Some(two),
            leader: None,
            halted: true,
            first: Index(200),
            snapshot: Some(Index(250)),
        }),
        What::Progress(Progress {
            last: log_id(7, 300),
            durable: Index(299),
            commit: Index(290),
            applied: Index(280),
        }),
    ];
    let notes = notes().into_iter().map(What::Note);
    let whats = messages.chain(others).chain(notes);
    let time = Time(1_700_000_000_000_001);
    whats.map(|what| Record { time, what }).collect()
}

fn notes() -> Vec<Note> {
    let (two, term, index) = (NodeId(2), Term(7), Index(300));
    let (session, own) = (SessionId(9), log_id(7, 300));
    let voted = |refused| RaftNote::Voted {
        candidate: two,
        term,
        pre: true,
        refused,
    };
    let transfer = |stage| RaftNote::Transfer { to: two, stage };
    let raft = [
        RaftNote::Role {
            role: Role::Leader,
            term,
            why: RoleReason::LeadershipTransferred,
        },
        voted(None),
        voted(Some(VoteRefusal::OldTerm { own: term })),
        voted(Some(VoteRefusal::VotedFor { other: two })),
        voted(Some(VoteRefusal::LogBehind { own, theirs: own })),
        voted(Some(VoteRefusal::LeaderAlive { leader: two })),
        voted(Some(VoteRefusal::Promised { to: None })),
        RaftNote::Truncated {
            from: index,
            to: index,
            leader: two,
        },
        RaftNote::Committed { index },
        RaftNote::Refused {
            leader: two,
            prev: own,
            hint: own,
        },
        RaftNote::Configured { index, joint: true },
        RaftNote::Stream {
            peer: two,
            state: PeerState::Snapshot,
            why: StreamReason::Compacted,
        },
        RaftNote::Rewound {
            peer: two,
            next: index,
        },
        RaftNote::ClockBehind { by: Span(5) },
        RaftNote::ReadConfirmed { number: 1, index },
        RaftNote::ReadsLost { count: 3 },
        transfer(TransferStage::Begun),
        transfer(TransferStage::Requested),
        transfer(TransferStage::Ended(TransferEnd::Overtaken(two))),
    ];
    let others = [
        Note::Applied { index },
        Note::SessionOpened { session },
        Note::SessionExpiring { session },
        Note::SessionClosed {
            session,
            expired: true,
        },
        Note::StallForgiven { us: 7 },
        Note::Snapshot {
            last: index,
            stage: SnapshotStage::Installed,
        },
    ];
    raft.map(Note::Raft).into_iter().chain(others).collect()
}

pub(super) fn pieces() -> Vec<Piece> {
    let bytes = Bytes::from_static(&[1, 2, 3]);
    vec![
        Piece::Recorder(Recorder {
            id: NodeId(2),
            version: "0.1.0".to_owned(),
            members: vec![NodeId(1), NodeId(2)],
            started: Time(5),
            saved: Time(1_700_000_000_000_001),
            election: (Span(200_000), Span(400_000)),
            heartbeat: Span(50_000),
        }),
        Piece::Rare(bytes.clone()),
        Piece::Common(bytes.clone()),
        Piece::Snapshot(meta()),
        Piece::Part(bytes),
        Piece::Entries(entries()),
        Piece::End,
    ]
}

pub(super) fn write_record(record: &Record) -> Bytes {
    let mut out = begin();
    put_record(&record.what, Span(record.time.0), &mut out);
    Bytes::from(out).slice(MAGIC.len()..)
}

pub(super) fn read_record(bytes: &[u8]) -> Result<Record, WireError> {
    Pieces::new(&file(bytes))?;
    only(Records::new(&bytes[1..]))
}

pub(super) fn write_piece(piece: &Piece) -> Bytes {
    let mut out = begin();
    put_piece(piece, &mut out);
    Bytes::from(out).slice(MAGIC.len()..)
}

/// A file from its version on, as all samples are, with what stands before.
fn file(bytes: &[u8]) -> Vec<u8> {
    [MAGIC, bytes].concat()
}

pub(super) fn read_piece(bytes: &[u8]) -> Result<Piece, WireError> {
    only(Pieces::new(&file(bytes))?)
}

fn only<T>(mut all: impl Iterator<Item = Result<T, WireError>>) -> Result<T, WireError> {
    let one = all.next().ok_or(WireError::Malformed)??;
    match all.next() {
        None => Ok(one),
        Some(_) => Err(WireError::Trailing),
    }
}
