//! Messages between members. A `Message` shows the envelope that a `Signal` travels in.

use alloc::vec::Vec;
use core::fmt;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::base::id::{Index, SessionId};
use crate::flight::Header;
use crate::frozen;
use crate::raft::message as raft;
use crate::wire::message::PeerMessage;
use crate::wire::peer::{self, ENVELOPE};
use crate::wire::{WireError, codec, format};

#[deprecated(note = "use `PeerMessage`")]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Message {
    Raft(raft::Message),
    Forward {
        stream: u64,
        at: u64,
        commands: Vec<Bytes>,
    },
    Touch {
        sessions: Vec<SessionId>,
    },
    Digest {
        index: Index,
        digest: u64,
    },
}

impl From<Message> for PeerMessage {
    fn from(message: Message) -> Self {
        match message {
            Message::Raft(message) => Self::Raft(message),
            Message::Forward {
                at: ENVELOPE,
                commands,
                ..
            } => peer::open(commands),
            Message::Forward {
                stream,
                at,
                commands,
            } => Self::Forward {
                stream,
                at,
                commands,
            },
            Message::Touch { sessions } => Self::Touch { sessions },
            Message::Digest { index, digest } => Self::Digest { index, digest },
        }
    }
}

impl From<PeerMessage> for Message {
    fn from(message: PeerMessage) -> Self {
        match message {
            PeerMessage::Raft(message) => Self::Raft(message),
            PeerMessage::Forward {
                stream,
                at,
                commands,
            } => Self::Forward {
                stream,
                at,
                commands,
            },
            PeerMessage::Touch { sessions } => Self::Touch { sessions },
            PeerMessage::Digest { index, digest } => Self::Digest { index, digest },
            later => Self::envelope(peer::seal(&later)),
        }
    }
}

impl Message {
    pub(super) fn envelope(contents: Bytes) -> Self {
        Self::Forward {
            stream: 0,
            at: ENVELOPE,
            commands: [contents].into(),
        }
    }

    pub const fn is_signal(&self) -> bool {
        matches!(self, Self::Forward { at: ENVELOPE, .. })
    }

    pub fn signal(&self) -> Option<Signal> {
        let envelope = self.is_signal().then(|| self.clone())?;
        PeerMessage::from(envelope).try_into().ok()
    }
}

frozen! {
    #[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
    #[non_exhaustive]
    enum Signal => PeerMessage {
        AskLevel { number: u64 },
        Level { number: u64, level: u32 },
        Renew { number: u64, sessions: Vec<SessionId> },
        Renewed { number: u64, refused: Vec<SessionId>, commit: Index },
        Gap { stream: u64, taken: u64 },
        LongRequest,
    }
    lacks _
}

impl From<Signal> for Message {
    fn from(signal: Signal) -> Self {
        PeerMessage::from(signal).into()
    }
}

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

#[deprecated(note = "use `encode_peer_message`")]
pub fn encode_message(message: &Message) -> Bytes {
    codec::encoded(format::MESSAGE, message)
}

#[deprecated(note = "use `decode_peer_message`")]
pub fn decode_message(bytes: &[u8]) -> Result<Message, WireError> {
    codec::decoded(format::MESSAGE, bytes)
}

#[deprecated(note = "use `decode_peer_message_shared`")]
pub fn decode_message_shared(bytes: &Bytes) -> Result<Message, WireError> {
    peer::decode_peer_message_shared(bytes).map(Message::from)
}

impl Header {
    #[deprecated(note = "use `of_message`")]
    pub fn of(message: &Message) -> Self {
        Self::of_message(&message.clone().into())
    }

    #[deprecated(note = "use `to_message`")]
    pub fn message(&self, most: usize) -> Message {
        self.to_message(most).into()
    }
}
