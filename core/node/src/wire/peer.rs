//! The encoding of the messages between members.
//!
//! A member of feature level 1 or 2 cannot decode a new variant. Later messages therefore travel in
//! an envelope: a `Forward` that continues no stream, which such a member ignores.

use alloc::vec::Vec;

use bytes::Bytes;

use super::codec::{decoded, encode, encoded};
use super::format::{Format, MESSAGE};
use super::message::PeerMessage;
use super::{WireError, bulk};

/// The position in a stream that marks a `Forward` as an envelope.
pub(crate) const ENVELOPE: u64 = u64::MAX;
/// The format of an envelope's contents.
pub(crate) const CONTENTS: Format = Format {
    version: 2,
    ..MESSAGE
};
/// The number of variants that need no envelope. Inside one, the others are numbered from zero.
const BARE_VARIANTS: u8 = 4;

/// A message to another member, as bytes.
#[must_use]
pub fn encode_peer_message(message: &PeerMessage) -> Bytes {
    if message.level() == 1 {
        return encoded(MESSAGE, message);
    }
    encoded(MESSAGE, &envelope(seal(message)))
}

/// The inverse of [`encode_peer_message`].
///
/// # Errors
/// If the bytes are not a message of a known version.
pub fn decode_peer_message(bytes: &[u8]) -> Result<PeerMessage, WireError> {
    decode(bytes, Bytes::copy_from_slice)
}

/// Like [`decode_peer_message`], but commands share the memory of `bytes`, and keep it all alive.
///
/// # Errors
/// If the bytes are not a message of a known version.
pub fn decode_peer_message_shared(bytes: &Bytes) -> Result<PeerMessage, WireError> {
    decode(bytes, |rest| bytes.slice_ref(rest))
}

fn decode(bytes: &[u8], keep: impl Fn(&[u8]) -> Bytes) -> Result<PeerMessage, WireError> {
    from_wire(bulk::read(bytes, keep).map_or_else(|| decoded(MESSAGE, bytes), Ok)?)
}

/// Takes a deserialised message out of its envelope, if it has one.
#[inline]
pub(crate) fn from_wire(message: PeerMessage) -> Result<PeerMessage, WireError> {
    match message {
        PeerMessage::Forward {
            at: ENVELOPE,
            commands,
            ..
        } => Ok(open(commands)),
        message if message.level() == 1 => Ok(message),
        _ => Err(WireError::Malformed),
    }
}

pub(crate) fn envelope(contents: Bytes) -> PeerMessage {
    PeerMessage::Forward {
        stream: 0,
        at: ENVELOPE,
        commands: [contents].into(),
    }
}

/// The contents of the envelope for a message above feature level 1.
pub(crate) fn seal(message: &PeerMessage) -> Bytes {
    if let PeerMessage::Unknown(contents) = message {
        return contents.clone();
    }
    let mut bytes = Vec::new();
    encode(CONTENTS, message, &mut bytes);
    bytes[1] -= BARE_VARIANTS;
    bytes.into()
}

/// The message in an envelope.
pub(crate) fn open(commands: Vec<Bytes>) -> PeerMessage {
    let contents = commands.into_iter().next().unwrap_or_default();
    if let [version, variant @ ..100, fields @ ..] = &*contents
        && *version == CONTENTS.version
        && let Ok(message) = postcard::from_bytes(&[&[variant + BARE_VARIANTS], fields].concat())
    {
        return message;
    }
    PeerMessage::Unknown(contents)
}
