//! The encoding of what a node writes to its log: entries, votes and configurations.

use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;

use super::codec::{decoded, encode, encoded};
use super::command::decode_log_command;
use super::{WireError, format};
use crate::members::Configuration;
use crate::raft::message::{Entry, Payload, SnapshotMeta, Vote};
use crate::service::machine::Machine;

/// Applies a log entry to a state that has no clients or watches.
#[doc(hidden)]
pub fn apply_entry(machine: &mut Machine, entry: &Entry) -> Result<(), WireError> {
    let (index, changes) = (entry.id.index, &mut Vec::new());
    match &entry.payload {
        Payload::Noop => {}
        Payload::Command(bytes) => {
            machine.execute(index, entry.stamp, &decode_log_command(bytes)?, changes);
        }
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

/// The inverse of `encode_entry`.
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

/// The inverse of `encode_meta`.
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

/// The inverse of `encode_configuration`.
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

/// The inverse of `encode_vote`.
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
