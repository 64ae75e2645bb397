//! Bytes of what a node sends to its peers and writes to its log: messages, commands, entries, votes and
//! configurations.

use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;

use super::codec::{decoded, encode, encoded};
use super::{WireError, bulk, format};
use crate::config::FEATURE_LEVEL;
use crate::members::Configuration;
use crate::raft::message::{Entry, Payload, SnapshotMeta, Vote};
use crate::service::command::{Command, Directive};
use crate::service::machine::Machine;
use crate::wire::message::Message;

/// A message to another member, as bytes.
#[must_use]
pub fn encode_message(message: &Message) -> Bytes {
    encoded(format::MESSAGE, message)
}

/// The opposite of `encode_message`.
///
/// # Errors
/// If the bytes hold no message.
pub fn decode_message(bytes: &[u8]) -> Result<Message, WireError> {
    bulk::read(bytes, Bytes::copy_from_slice).map_or_else(|| decoded(format::MESSAGE, bytes), Ok)
}

/// As [`decode_message`], but commands share the memory of `bytes`, and keep all of it alive.
///
/// # Errors
/// If the bytes are no message of a known version.
pub fn decode_message_shared(bytes: &Bytes) -> Result<Message, WireError> {
    let shared = bulk::read(bytes, |rest| bytes.slice_ref(rest));
    shared.map_or_else(|| decoded(format::MESSAGE, bytes), Ok)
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

/// A directive, as the payload of a log entry.
#[must_use]
pub fn encode_directive(directive: Directive) -> Bytes {
    encoded(format::DIRECTIVE, &directive)
}

/// The directive in the payload of a log entry. `None` for a command, and for a directive of a later version.
#[must_use]
pub fn decode_directive(bytes: &[u8]) -> Option<Directive> {
    let directive = decoded(format::DIRECTIVE, bytes).ok()?;
    let is_later = matches!(directive, Directive::RaiseLevel { level } if FEATURE_LEVEL < level);
    (!is_later).then_some(directive)
}

/// As [`decode_command`], but it also reads a write with extensions, and leaves those out.
pub(crate) fn decode_plain_command(bytes: &[u8]) -> Result<Command, WireError> {
    match decode_directive(bytes) {
        Some(Directive::ExtendedWrite { write, .. }) => Ok(*write),
        _ => decode_command(bytes),
    }
}

/// Applies a log entry to a state that has no clients or watches.
#[doc(hidden)]
pub fn apply_entry(machine: &mut Machine, entry: &Entry) -> Result<(), WireError> {
    let (index, changes) = (entry.id.index, &mut Vec::new());
    match &entry.payload {
        Payload::Noop => {}
        Payload::Command(bytes) => match decode_directive(bytes) {
            Some(Directive::ExtendedWrite { write, extensions }) => {
                machine.apply_extended(index, entry.stamp, &write, &extensions, changes);
            }
            Some(directive) => machine.direct(directive),
            None => drop(machine.apply(index, entry.stamp, &decode_command(bytes)?, changes)),
        },
        Payload::Membership(members) => {
            machine.configured((index, entry.stamp.as_ms()), members, changes);
        }
    }
    Ok(())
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
