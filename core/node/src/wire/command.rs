//! The encoding of the commands in the log. Each is written in the oldest version that has it, so
//! that members of an earlier release can read it.

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::slice;

use bytes::Bytes;
use otterkeeper_protocol::wire::modifier::{self, Modifier};
use serde::{Deserialize, Serialize};

use super::codec::{decoded, encode, encoded};
use super::{WireError, format};
use crate::base::id::{Index, SessionId, Term};
use crate::base::time::Span;
use crate::config::FEATURE_LEVEL;
use crate::request::{Expected, Identity, Op};
use crate::service::command::{IdleSession, LogCommand, Origin, WriteRequest};

/// The commands that version 2 adds.
#[derive(Serialize, Deserialize)]
enum Version2 {
    RaiseLevel(u32),
    /// A `LogCommand::Write`, and the modifiers of its operations.
    ExtendedWrite(Box<LogCommand>, Vec<Modifier>),
}

/// The commands that version 3 adds.
#[derive(Serialize, Deserialize)]
enum Version3 {
    EndSession(Origin, SessionId, bool),
}

const VERSION_3: format::Format = format::Format {
    version: 3,
    ..format::COMMAND
};

/// The commands that version 4 adds.
#[derive(Serialize, Deserialize)]
enum Version4 {
    MarkSilent(Vec<IdleSession>, u64),
    MarkHeard(Vec<SessionId>),
    SessionlessWrite(Origin, Vec<Identity>, Op, Option<Expected>),
}

const VERSION_4: format::Format = format::Format {
    version: 4,
    ..format::COMMAND
};

/// The commands that version 5 adds. Their creates may inherit, and they may have conditions.
#[derive(Serialize, Deserialize)]
enum Version5 {
    Write(SessionId, Index, u64, Vec<Identity>, WriteRequest),
    SessionlessWrite(Origin, Vec<Identity>, Op, Option<Expected>),
    /// Precedes a forwarded command. The leader removes it, so no log has it.
    Deadline(Deadline),
}

pub(super) const VERSION_5: format::Format = format::Format {
    version: 5,
    ..format::COMMAND
};
/// The version and the variant index of `Version5::Deadline`.
const DEADLINE: [u8; 2] = [VERSION_5.version, 2];

/// When a forwarded command is too late for the log. It counts from one of the leader's heartbeats,
/// so the clocks need not agree.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Deadline {
    pub(crate) term: Term,
    pub(crate) round: u64,
    pub(crate) after: Span,
}

/// A command as it is forwarded with a deadline.
pub(crate) fn with_deadline(command: &[u8], deadline: Deadline) -> Bytes {
    let mut bytes = Vec::new();
    encode(VERSION_5, &Version5::Deadline(deadline), &mut bytes);
    [&bytes, command].concat().into()
}

/// Separates a forwarded command from its deadline, if it has one.
pub(crate) fn split_deadline(forwarded: Bytes) -> (Bytes, Option<Deadline>) {
    match forwarded
        .strip_prefix(&DEADLINE)
        .map(postcard::take_from_bytes)
    {
        Some(Ok((deadline, command))) => (forwarded.slice_ref(command), Some(deadline)),
        _ => (forwarded, None),
    }
}

/// A command, as the payload of a log entry.
#[must_use]
pub fn encode_log_command(command: &LogCommand) -> Bytes {
    let stored = match *command {
        LogCommand::RaiseLevel { level } => Version2::RaiseLevel(level),
        LogCommand::Write {
            session,
            epoch,
            number,
            ref ids,
            ref request,
            inherits: true,
        } => {
            let write = Version5::Write(session, epoch, number, ids.clone(), request.clone());
            return encoded(VERSION_5, &write);
        }
        LogCommand::Write { ref request, .. } if request.has_extension() => {
            let mut write = command.clone();
            let modifiers = modified_ops(&mut write).map(modifier::split_ops);
            Version2::ExtendedWrite(write.into(), modifiers.unwrap_or_default())
        }
        LogCommand::EndSession {
            origin,
            session,
            at_once,
        } => {
            return encoded(VERSION_3, &Version3::EndSession(origin, session, at_once));
        }
        LogCommand::MarkSilent {
            ref sessions,
            calm_ms,
        } => {
            return encoded(VERSION_4, &Version4::MarkSilent(sessions.clone(), calm_ms));
        }
        LogCommand::MarkHeard { ref sessions } => {
            return encoded(VERSION_4, &Version4::MarkHeard(sessions.clone()));
        }
        LogCommand::SessionlessWrite {
            origin,
            ref ids,
            ref op,
            expected,
            inherits,
        } => {
            let (ids, op) = (ids.clone(), op.clone());
            return if inherits {
                encoded(
                    VERSION_5,
                    &Version5::SessionlessWrite(origin, ids, op, expected),
                )
            } else {
                encoded(
                    VERSION_4,
                    &Version4::SessionlessWrite(origin, ids, op, expected),
                )
            };
        }
        _ => return encoded(format::COMMAND, command),
    };
    encoded(format::DIRECTIVE, &stored)
}

/// The inverse of [`encode_log_command`].
///
/// # Errors
/// If the bytes are not a command, or raise the feature level beyond what this version supports.
pub fn decode_log_command(bytes: &[u8]) -> Result<LogCommand, WireError> {
    match decoded(VERSION_5, bytes) {
        Ok(Version5::Write(session, epoch, number, ids, request)) => Ok(LogCommand::Write {
            session,
            epoch,
            number,
            ids,
            request,
            inherits: true,
        }),
        Ok(Version5::SessionlessWrite(origin, ids, op, expected)) => {
            Ok(LogCommand::SessionlessWrite {
                origin,
                ids,
                op,
                expected,
                inherits: true,
            })
        }
        _ => match decode_older(bytes)? {
            command if command.operations().iter().any(Op::needs_level_7) => {
                Err(WireError::Malformed)
            }
            command => Ok(command),
        },
    }
}

/// Reads the versions before 5.
fn decode_older(bytes: &[u8]) -> Result<LogCommand, WireError> {
    if let Ok(Version3::EndSession(origin, session, at_once)) = decoded(VERSION_3, bytes) {
        return Ok(LogCommand::EndSession {
            origin,
            session,
            at_once,
        });
    }
    match decoded(VERSION_4, bytes) {
        Ok(Version4::MarkSilent(sessions, calm_ms)) => {
            return Ok(LogCommand::MarkSilent { sessions, calm_ms });
        }
        Ok(Version4::MarkHeard(sessions)) => return Ok(LogCommand::MarkHeard { sessions }),
        Ok(Version4::SessionlessWrite(origin, ids, op, expected)) => {
            return Ok(LogCommand::SessionlessWrite {
                origin,
                ids,
                op,
                expected,
                inherits: false,
            });
        }
        Err(_) => {}
    }
    if bytes.first() != Some(&format::DIRECTIVE.version) {
        return decoded(format::COMMAND, bytes);
    }
    let command = match decoded(format::DIRECTIVE, bytes) {
        Ok(Version2::RaiseLevel(level @ ..=FEATURE_LEVEL)) => {
            Some(LogCommand::RaiseLevel { level })
        }
        Ok(Version2::ExtendedWrite(mut write, modifiers)) => {
            let joined = modified_ops(&mut write).map(|ops| modifier::join_ops(ops, &modifiers));
            joined.map(|()| *write)
        }
        _ => None,
    };
    // A later release may have written it, so it is not reported as damage.
    command.ok_or(WireError::Version(format::DIRECTIVE.version))
}

/// The operations that the modifiers of a write belong to. `None` if the command is not a write.
///
/// Version 2 defines modifiers only for plain writes and transactions, and every member reads any
/// other request as an invalid operation. The request is therefore replaced by one.
fn modified_ops(command: &mut LogCommand) -> Option<&mut [Op]> {
    let LogCommand::Write { request, .. } = command else {
        return None;
    };
    if !matches!(request, WriteRequest::Op(_) | WriteRequest::Multi(_)) {
        *request = WriteRequest::Op(Op::Invalid);
    }
    match request {
        WriteRequest::Op(op) => Some(slice::from_mut(op)),
        WriteRequest::Multi(ops) => Some(ops),
        WriteRequest::Close | WriteRequest::Reconfig(_) | WriteRequest::Once(_) => None,
    }
}
