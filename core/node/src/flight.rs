//! What a server's flight recorder keeps: when which message was sent and received, and when the
//! member's role, its indexes and its own notes changed. A record has no payload, no credential and
//! no entropy.
//!
//! [`wire`] encodes the records, and the file that holds the records of several members.

#[doc(hidden)]
pub mod collection;
pub mod wire;

use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use strum::VariantArray;

use crate::base::id::{Index, LogId, NodeId, Term};
use crate::base::time::{Span, Time};
use crate::members::Configuration;
use crate::node::{Note, View};
use crate::raft::message::{Entry, Message as Raft, Payload, SnapshotMeta};
use crate::raft::note::{Note as RaftNote, Role};
use crate::wire::message::PeerMessage;

/// Something that happened at a member.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Record {
    /// When it happened, by the clock of the member.
    pub time: Time,
    /// What happened.
    pub what: What,
}

/// What happened at a member.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum What {
    /// A message arrived.
    Received {
        /// The sender.
        from: NodeId,
        /// The message without its payload.
        header: Header,
    },
    /// A message was sent.
    Sent {
        /// The receiver.
        to: NodeId,
        /// The message without its payload.
        header: Header,
    },
    /// A message was dropped at its sender, because there was no link or no room in its queue.
    Dropped {
        /// The receiver.
        to: NodeId,
        /// The message without its payload.
        header: Header,
    },
    /// Messages to a peer may have been lost, because a connection broke or refused one.
    PeerLost {
        /// The peer.
        peer: NodeId,
    },
    /// The member's status after a step that changed it.
    Status(MemberStatus),
    /// The indexes after a step that changed them.
    Progress(Progress),
    /// A note of the node about itself.
    Note(Note),
}

impl What {
    /// Whether it belongs to an election or a fault. Such records are few, and are kept longer than
    /// the others.
    #[must_use]
    pub fn is_rare(&self) -> bool {
        match self {
            Self::Received { header, .. }
            | Self::Sent { header, .. }
            | Self::Dropped { header, .. } => header.is_rare(),
            Self::PeerLost { .. } | Self::Status(_) => true,
            Self::Progress(_) => false,
            Self::Note(note) => is_rare(note),
        }
    }
}

/// Whether a note belongs to an election or a fault.
#[must_use]
pub const fn is_rare(note: &Note) -> bool {
    !matches!(
        note,
        Note::Applied { .. }
            | Note::ReadServed { .. }
            | Note::SessionOpened { .. }
            | Note::SessionClosed { expired: false, .. }
            | Note::Raft(RaftNote::Committed { .. } | RaftNote::ReadConfirmed { .. })
    )
}

/// The kind of a message between members. The order of the variants is part of the recording
/// format.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, VariantArray)]
#[repr(u8)]
pub enum Kind {
    /// `Message::PreVote` of Raft.
    PreVote,
    /// `Message::PreVoteReply` of Raft.
    PreVoteReply,
    /// `Message::Vote` of Raft.
    Vote,
    /// `Message::VoteReply` of Raft.
    VoteReply,
    /// `Message::Append` of Raft.
    Append,
    /// `Message::Appended` of Raft.
    Appended,
    /// `Message::Rejected` of Raft.
    Rejected,
    /// `Message::Heartbeat` of Raft.
    Heartbeat,
    /// `Message::HeartbeatReply` of Raft.
    HeartbeatReply,
    /// `Message::SnapshotOffer` of Raft.
    SnapshotOffer,
    /// `Message::SnapshotPull` of Raft.
    SnapshotPull,
    /// `Message::SnapshotPart` of Raft.
    SnapshotPart,
    /// `Message::TimeoutNow` of Raft.
    TimeoutNow,
    /// `Message::ReadIndex` of Raft.
    ReadIndex,
    /// `Message::ReadIndexReply` of Raft.
    ReadIndexReply,
    /// `PeerMessage::Forward`.
    Forward,
    /// `PeerMessage::Touch`.
    Touch,
    /// `PeerMessage::Digest`.
    Digest,
}

impl Kind {
    /// All kinds, in the order of their numbers.
    pub const ALL: &[Self] = Self::VARIANTS;
}

/// A message between members without its payload. A field that the kind does not have is 0.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Header {
    /// The kind.
    pub kind: Kind,
    /// Whether a vote is granted, a promise given, or an election part of a leadership transfer.
    pub yes: bool,
    /// The term of the message.
    pub term: Term,
    /// The entry that the message names: `last`, `prev` or `hint`.
    pub entry: LogId,
    /// The message's other index: `commit`, `matched`, `prev` of a rejection, or `index`.
    pub index: Index,
    /// The number that the message names: `round`, `number`, `at`, or the digest of a state.
    pub number: u64,
    /// How many entries, commands or sessions the message carries.
    pub count: u64,
    /// Bytes of the commands or of the part of a snapshot that the message carries.
    pub bytes: u64,
}

impl Header {
    const fn new(kind: Kind, term: Term) -> Self {
        Self {
            kind,
            yes: false,
            term,
            entry: LogId {
                term: Term(0),
                index: Index(0),
            },
            index: Index(0),
            number: 0,
            count: 0,
            bytes: 0,
        }
    }

    /// The header of a message.
    #[must_use]
    pub fn of_message(message: &PeerMessage) -> Self {
        match message {
            PeerMessage::Raft(message) => Self::of_raft(message),
            // Recordings of version 1 have no kind for these. Nearly all of them keep sessions
            // alive.
            PeerMessage::Renew { .. }
            | PeerMessage::Renewed { .. }
            | PeerMessage::AskLevel { .. }
            | PeerMessage::Level { .. }
            | PeerMessage::Gap { .. }
            | PeerMessage::LongRequest
            | PeerMessage::Unknown(_) => Self::new(Kind::Touch, Term(0)),
            PeerMessage::Forward { at, commands, .. } => Self {
                number: *at,
                count: commands.len() as u64,
                bytes: commands.iter().map(|bytes| bytes.len() as u64).sum(),
                ..Self::new(Kind::Forward, Term(0))
            },
            PeerMessage::Touch { sessions } => Self {
                count: sessions.len() as u64,
                ..Self::new(Kind::Touch, Term(0))
            },
            PeerMessage::Digest { index, digest } => Self {
                index: *index,
                number: *digest,
                ..Self::new(Kind::Digest, Term(0))
            },
        }
    }

    fn of_raft(message: &Raft) -> Self {
        let term = message.term();
        let named = |kind, entry| Self {
            entry,
            ..Self::new(kind, term)
        };
        let numbered = |kind, number, yes| Self {
            number,
            yes,
            ..Self::new(kind, term)
        };
        match *message {
            Raft::PreVote { last, round, .. } => Self {
                entry: last,
                ..numbered(Kind::PreVote, round, false)
            },
            Raft::PreVoteReply { granted, round, .. } => {
                numbered(Kind::PreVoteReply, round, granted)
            }
            Raft::Vote { last, transfer, .. } => Self {
                yes: transfer,
                ..named(Kind::Vote, last)
            },
            Raft::VoteReply { granted, .. } => numbered(Kind::VoteReply, 0, granted),
            Raft::Append {
                prev,
                ref entries,
                commit,
                ..
            } => Self {
                index: commit,
                count: entries.len() as u64,
                bytes: entries.iter().map(command_bytes).sum(),
                ..named(Kind::Append, prev)
            },
            Raft::Appended { matched, .. } => Self {
                index: matched,
                ..Self::new(Kind::Appended, term)
            },
            Raft::Rejected { prev, hint, .. } => Self {
                index: prev,
                ..named(Kind::Rejected, hint)
            },
            Raft::Heartbeat { commit, round, .. } => Self {
                index: commit,
                ..numbered(Kind::Heartbeat, round, false)
            },
            Raft::HeartbeatReply {
                round, promised, ..
            } => numbered(Kind::HeartbeatReply, round, promised),
            Raft::SnapshotOffer { ref meta, .. } => named(Kind::SnapshotOffer, meta.last),
            Raft::SnapshotPull { last, .. } => named(Kind::SnapshotPull, last),
            Raft::SnapshotPart {
                last, ref bytes, ..
            } => Self {
                bytes: bytes.len() as u64,
                ..named(Kind::SnapshotPart, last)
            },
            Raft::TimeoutNow { last, .. } => named(Kind::TimeoutNow, last),
            Raft::ReadIndex { number, .. } => numbered(Kind::ReadIndex, number, false),
            Raft::ReadIndexReply { number, index, .. } => Self {
                index,
                ..numbered(Kind::ReadIndexReply, number, false)
            },
        }
    }

    /// Whether the message belongs to an election, or to a follower whose log does not match.
    #[must_use]
    pub const fn is_rare(&self) -> bool {
        matches!(
            self.kind,
            Kind::PreVote
                | Kind::PreVoteReply
                | Kind::Vote
                | Kind::VoteReply
                | Kind::Rejected
                | Kind::SnapshotOffer
                | Kind::TimeoutNow
        )
    }

    /// A message with this header, whose entries and commands are empty. The entries have the term
    /// of the message, and there are at most `most`, because a header from a file may claim any
    /// number.
    #[must_use]
    pub fn to_message(&self, most: usize) -> PeerMessage {
        let Self {
            yes, term, number, ..
        } = *self;
        let (last, index) = (self.entry, self.index);
        let count = usize::try_from(self.count).map_or(most, |count| count.min(most));
        let raft = match self.kind {
            Kind::PreVote => Raft::PreVote {
                term,
                last,
                round: number,
            },
            Kind::PreVoteReply => Raft::PreVoteReply {
                term,
                granted: yes,
                round: number,
            },
            Kind::Vote => Raft::Vote {
                term,
                last,
                transfer: yes,
            },
            Kind::VoteReply => Raft::VoteReply { term, granted: yes },
            Kind::Append => Raft::Append {
                term,
                prev: last,
                entries: (1..=count as u64).map(|at| empty(term, last, at)).collect(),
                commit: index,
            },
            Kind::Appended => Raft::Appended {
                term,
                matched: index,
            },
            Kind::Rejected => Raft::Rejected {
                term,
                prev: index,
                hint: last,
            },
            Kind::Heartbeat => Raft::Heartbeat {
                term,
                commit: index,
                round: number,
            },
            Kind::HeartbeatReply => Raft::HeartbeatReply {
                term,
                round: number,
                promised: yes,
            },
            Kind::SnapshotOffer => Raft::SnapshotOffer {
                term,
                meta: SnapshotMeta {
                    last,
                    stamp: Time(0),
                    configuration: Configuration::default(),
                },
            },
            Kind::SnapshotPull => Raft::SnapshotPull {
                term,
                last,
                cursor: Bytes::new(),
            },
            Kind::SnapshotPart => Raft::SnapshotPart {
                term,
                last,
                cursor: Bytes::new(),
                next: None,
                bytes: Bytes::new(),
            },
            Kind::TimeoutNow => Raft::TimeoutNow { term, last },
            Kind::ReadIndex => Raft::ReadIndex { term, number },
            Kind::ReadIndexReply => Raft::ReadIndexReply {
                term,
                number,
                index,
            },
            Kind::Forward => {
                return PeerMessage::Forward {
                    stream: 0,
                    at: number,
                    commands: alloc::vec![Bytes::new(); count],
                };
            }
            Kind::Touch => {
                return PeerMessage::Touch {
                    sessions: Vec::new(),
                };
            }
            Kind::Digest => {
                return PeerMessage::Digest {
                    index,
                    digest: number,
                };
            }
        };
        PeerMessage::Raft(raft)
    }
}

const fn command_bytes(entry: &Entry) -> u64 {
    match &entry.payload {
        Payload::Command(bytes) => bytes.len() as u64,
        Payload::Noop | Payload::Membership(_) => 0,
    }
}

/// The entry at this offset after `prev`, without its command.
#[doc(hidden)]
pub const fn empty(term: Term, prev: LogId, at: u64) -> Entry {
    Entry {
        id: LogId {
            term,
            index: Index(prev.index.0.saturating_add(at)),
        },
        stamp: Time(0),
        payload: Payload::Command(Bytes::new()),
    }
}

/// A member's role and state in its cluster. It changes in elections, and with each snapshot.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct MemberStatus {
    /// The role.
    pub role: Role,
    /// The term.
    pub term: Term,
    /// The candidate that got the member's vote in this term.
    pub voted_for: Option<NodeId>,
    /// The leader that the member knows, itself included.
    pub leader: Option<NodeId>,
    /// Whether the member has halted.
    pub halted: bool,
    /// The first entry in memory.
    pub first: Index,
    /// The last index in the snapshot.
    pub snapshot: Option<Index>,
}

impl MemberStatus {
    /// The status of a node.
    #[must_use]
    #[inline]
    pub fn of(node: View<'_>) -> Self {
        Self {
            role: node.role(),
            term: node.term(),
            voted_for: node.voted_for(),
            leader: node.leader(),
            halted: node.is_halted(),
            first: node.first_index(),
            snapshot: node.snapshot().map(|meta| meta.last.index),
        }
    }
}

/// A member's log indexes.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Progress {
    /// The last entry.
    pub last: LogId,
    /// The durable index.
    pub durable: Index,
    /// The commit index.
    pub commit: Index,
    /// The applied index.
    pub applied: Index,
}

impl Progress {
    /// The progress of a node.
    #[must_use]
    #[inline]
    pub fn of(node: View<'_>) -> Self {
        Self {
            last: node.last(),
            durable: node.durable(),
            commit: node.commit(),
            applied: node.applied(),
        }
    }
}

/// The metadata of one member's recording.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Recorder {
    /// The member.
    pub id: NodeId,
    /// The version of the member's program.
    pub version: String,
    /// The members of the cluster that it knew when the recording was saved.
    pub members: Vec<NodeId>,
    /// When the member's process began to record, by the clock of the member.
    pub started: Time,
    /// When the recording was saved, by the same clock.
    pub saved: Time,
    /// The shortest and the longest election timeout.
    pub election: (Span, Span),
    /// The time between two heartbeats of a leader.
    pub heartbeat: Span,
}

/// A piece of a recording. A file is a sequence of pieces: those of one member after those of
/// another, and those of the state and the log at the end, if they were asked for.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Piece {
    /// Starts the pieces of a member.
    Recorder(Recorder),
    /// Records of elections and faults, which were kept longest.
    Rare(Bytes),
    /// All other records.
    Common(Bytes),
    /// A snapshot begins.
    Snapshot(SnapshotMeta),
    /// A part of the snapshot.
    Part(Bytes),
    /// Committed entries of the log, which follow the snapshot or are the first of all.
    Entries(Vec<Entry>),
    /// Ends the pieces of one response. A file without it is incomplete.
    End,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_header_gives_its_message_without_what_that_carries() {
        let at = |term, index| LogId {
            term: Term(term),
            index: Index(index),
        };
        for &kind in Kind::ALL {
            let message = Header {
                kind,
                yes: true,
                term: Term(7),
                entry: at(6, 50),
                index: Index(40),
                number: 9,
                count: 3,
                bytes: 300,
            }
            .to_message(10);
            let header = Header::of_message(&message);
            assert_eq!(header.kind, kind);
            assert_eq!(Header::of_message(&header.to_message(10)), header);
            assert_eq!(header.bytes, 0);
        }
        let entry = Entry {
            id: at(7, 51),
            stamp: Time(1),
            payload: Payload::Command(Bytes::from_static(b"secret")),
        };
        let append = PeerMessage::Raft(Raft::Append {
            term: Term(7),
            prev: at(6, 50),
            entries: alloc::vec![entry],
            commit: Index(49),
        });
        let header = Header::of_message(&append);
        assert_eq!((header.count, header.bytes), (1, 6));
        let claims = Header {
            count: u64::MAX,
            ..header
        };
        let PeerMessage::Raft(Raft::Append { entries, .. }) = claims.to_message(2) else {
            panic!("{claims:?}");
        };
        assert_eq!(entries.len(), 2);
    }
}
