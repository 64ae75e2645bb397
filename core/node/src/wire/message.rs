//! Messages between members: those of Raft, and those with which a follower passes its clients' requests to
//! the leader.

use alloc::vec::Vec;
use core::fmt;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::base::id::{Index, SessionId};
use crate::raft::message as raft;

/// A message from one member to another.
///
/// The types in a message are frozen, because members of two versions talk to each other during an upgrade.
/// `tests/released/golden` holds their bytes.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Message {
    /// A message of Raft.
    Raft(raft::Message),
    /// Commands of a follower's clients, in order, which the leader proposes. The follower sends them again
    /// until they are applied; the numbers in the commands make each take effect once.
    Forward {
        /// The number of this attempt. It grows when the follower starts again from its oldest command.
        stream: u64,
        /// The number of commands that this attempt sent before.
        at: u64,
        /// The encoded commands.
        commands: Vec<Bytes>,
    },
    /// Sessions whose clients a follower has heard from.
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
}

/// The successor of [`Message`], which takes no new variants.
///
/// A signal travels inside a `Message::Forward` that continues no stream. Versions before 0.1.2 ignore such a message,
/// and drivers that know only `Message` deliver it like any other.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Signal {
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
    /// Reports sessions as alive and asks the leader to confirm that. Replaces `Message::Touch` from feature level 3 on.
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
    /// The answer to a `Message::Forward` without commands, if the leader lacks some of those before it.
    Gap {
        /// The number of the stream.
        stream: u64,
        /// How many of its commands the leader has taken.
        taken: u64,
    },
    /// The sender is taking a very long request from a client, and may be silent for a moment while it copies that.
    LongRequest,
}

/// The signal as scripts and the page name it.
impl fmt::Display for Signal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Renew { sessions, .. } => write!(f, "touch {} sessions", sessions.len()),
            Self::Renewed { .. } => f.write_str("touch-reply"),
            Self::AskLevel { .. } => f.write_str("ask-level"),
            Self::Level { level, .. } => write!(f, "level {level}"),
            Self::LongRequest => f.write_str("long-request"),
            Self::Gap { taken, .. } => write!(f, "gap after {taken} commands"),
        }
    }
}

/// The position in a stream that marks a `Message::Forward` as an envelope.
const ENVELOPE: u64 = u64::MAX;
/// The first byte in an envelope.
const ENVELOPE_VERSION: u8 = 2;

impl Message {
    /// An envelope with this value in it.
    pub(crate) fn sealing<T: Serialize>(value: &T) -> Self {
        // Encoding fails only for sequences of unknown length.
        let bytes = postcard::to_extend(value, Vec::from([ENVELOPE_VERSION])).unwrap_or_default();
        Self::Forward {
            stream: 0,
            at: ENVELOPE,
            commands: Vec::from([bytes.into()]),
        }
    }

    /// The value in this message, if it is an envelope with a value of this type.
    pub(crate) fn unsealed<T: DeserializeOwned>(&self) -> Option<T> {
        let Self::Forward {
            at: ENVELOPE,
            commands,
            ..
        } = self
        else {
            return None;
        };
        let body = commands.first()?.strip_prefix(&[ENVELOPE_VERSION])?;
        postcard::from_bytes(body).ok()
    }

    /// Whether this message carries a [`Signal`], possibly of a later version.
    #[must_use]
    pub const fn is_signal(&self) -> bool {
        matches!(self, Self::Forward { at: ENVELOPE, .. })
    }

    /// The signal in this message, if this version knows it.
    #[must_use]
    pub fn signal(&self) -> Option<Signal> {
        self.unsealed()
    }
}

impl From<Signal> for Message {
    fn from(signal: Signal) -> Self {
        Self::sealing(&signal)
    }
}
