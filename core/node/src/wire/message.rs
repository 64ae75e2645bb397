//! Messages between members: those of Raft, and those with which a follower passes its clients'
//! requests to the leader.

use alloc::vec::Vec;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::base::id::{Index, SessionId};
use crate::raft::message as raft;

/// A message from one member to another.
///
/// The fields and the order of the variants are frozen, because members of two versions talk to
/// each other during an upgrade. `tests/released/golden` holds their bytes.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum PeerMessage {
    /// A message of Raft.
    Raft(raft::Message),
    /// Commands of a follower's clients, in order, which the leader proposes. The follower sends
    /// them again until they are applied; the numbers in the commands make each take effect once.
    Forward {
        /// The number of this attempt. It grows when the follower starts again from its oldest
        /// command.
        stream: u64,
        /// The number of commands that this attempt sent before.
        at: u64,
        /// The encoded commands.
        commands: Vec<Bytes>,
    },
    /// Sessions whose clients a follower has heard from. Only old traces and flight recordings have
    /// it.
    Touch {
        /// The sessions in ascending order.
        sessions: Vec<SessionId>,
    },
    /// The digest of the sender's state, which the receiver compares with its own.
    Digest {
        /// The index that the sender had applied.
        index: Index,
        /// The digest of the state at that index.
        digest: u64,
    },
    /// Asks a member which feature level it supports.
    AskLevel {
        /// A number that the answer repeats.
        number: u64,
    },
    /// The answer to `AskLevel`.
    Level {
        /// The number of the question.
        number: u64,
        /// The newest level that the sender supports.
        level: u32,
    },
    /// Reports sessions as alive and asks the leader to confirm that.
    Renew {
        /// A number that the answer repeats.
        number: u64,
        /// The sessions, in ascending order.
        sessions: Vec<SessionId>,
    },
    /// The answer to `Renew`, sent once a quorum has confirmed the leader.
    Renewed {
        /// The number of the request.
        number: u64,
        /// The sessions that were not renewed, in ascending order.
        refused: Vec<SessionId>,
        /// The leader's commit index.
        commit: Index,
    },
    /// The answer to a `Forward` without commands, if the leader lacks some of those before it.
    Gap {
        /// The number of the stream.
        stream: u64,
        /// How many of its commands the leader has accepted.
        taken: u64,
    },
    /// The sender is receiving a very long request from a client, and may be silent for a moment
    /// while it copies that.
    LongRequest,
    /// A message of a later version, which this one ignores. New variants go above it.
    #[serde(skip)]
    Unknown(Bytes),
}

impl PeerMessage {
    /// Whether it uses the bulk connection. The control connection carries the messages that
    /// must never queue behind data.
    #[doc(hidden)]
    #[must_use]
    pub const fn is_bulk(&self) -> bool {
        match self {
            Self::Forward { .. } => true,
            Self::Raft(message) => matches!(
                message,
                raft::Message::Append { .. }
                    | raft::Message::Appended { .. }
                    | raft::Message::Rejected { .. }
                    | raft::Message::SnapshotPart { .. }
            ),
            _ => false,
        }
    }

    /// The feature level from which a member understands this message. Older members ignore it.
    #[must_use]
    pub const fn level(&self) -> u32 {
        match self {
            Self::Raft(_) | Self::Forward { .. } | Self::Touch { .. } | Self::Digest { .. } => 1,
            Self::AskLevel { .. }
            | Self::Level { .. }
            | Self::Renew { .. }
            | Self::Renewed { .. }
            | Self::Gap { .. }
            | Self::LongRequest => 3,
            Self::Unknown(_) => u32::MAX,
        }
    }
}
