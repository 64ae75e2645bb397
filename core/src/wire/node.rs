//! Bytes of what a node sends to its peers and writes to its log: messages, commands, entries, votes and
//! configurations.

use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;

use super::{WireError, bulk, decoded, encode, encoded, format};
use crate::raft::configuration::Configuration;
use crate::raft::message::{Entry, SnapshotMeta, Vote};
use crate::service::command::Command;
use crate::wire::message::Message;

/// A message to another member, as bytes.
#[must_use]
pub fn encode_message(message: &Message) -> Bytes {
    bulk::write(message).unwrap_or_else(|| encoded(format::MESSAGE, message))
}

/// The opposite of `encode_message`.
///
/// # Errors
/// If the bytes hold no message.
pub fn decode_message(bytes: &[u8]) -> Result<Message, WireError> {
    bulk::read(bytes).map_or_else(|| decoded(format::MESSAGE, bytes), Ok)
}

/// A command, as the payload of a log entry.
#[must_use]
pub fn encode_command(command: &Command) -> Bytes {
    encoded(format::COMMAND, command)
}

/// The opposite of `encode_command`.
///
/// # Errors
/// If the bytes hold no command.
pub fn decode_command(bytes: &[u8]) -> Result<Command, WireError> {
    decoded(format::COMMAND, bytes)
}

/// Appends a log entry.
pub fn encode_entry(entry: &Entry, out: &mut Vec<u8>) {
    encode(format::LOG, entry, out);
}

/// The opposite of `encode_entry`.
///
/// # Errors
/// If the bytes hold no entry.
pub fn decode_entry(bytes: &[u8]) -> Result<Entry, WireError> {
    decoded(format::LOG, bytes)
}

/// Appends the description of a snapshot.
pub fn encode_meta(meta: &SnapshotMeta, out: &mut Vec<u8>) {
    encode(format::LOG, meta, out);
}

/// The opposite of `encode_meta`.
///
/// # Errors
/// If the bytes hold no description of a snapshot.
pub fn decode_meta(bytes: &[u8]) -> Result<SnapshotMeta, WireError> {
    decoded(format::LOG, bytes)
}

/// A configuration of the cluster, as the write-ahead log and snapshot files hold it.
#[must_use]
pub fn encode_configuration(configuration: &Configuration) -> Bytes {
    encoded(format::LOG, configuration)
}

/// The opposite of `encode_configuration`.
///
/// # Errors
/// If the bytes hold no configuration.
pub fn decode_configuration(bytes: &[u8]) -> Result<Configuration, WireError> {
    decoded(format::LOG, bytes)
}

/// Appends a term and the vote in it.
pub fn encode_vote(vote: &Vote, out: &mut Vec<u8>) {
    encode(format::LOG, vote, out);
}

/// The opposite of `encode_vote`.
///
/// # Errors
/// If the bytes hold no vote.
pub fn decode_vote(bytes: &[u8]) -> Result<Vote, WireError> {
    decoded(format::LOG, bytes)
}

/// Base64, in which the ids of the scheme `digest` hold the hash of a password.
pub(crate) fn to_text(bytes: &[u8]) -> String {
    use base64::Engine;
    base64::engine::general_purpose::STANDARD.encode(bytes)
}
