//! Bytes of the commands in the log. Each is written in the oldest version that has it, so that
//! members of an earlier release can read it.

use alloc::vec::Vec;

use bytes::Bytes;
use otterkeeper_protocol::wire::modifier::{self, Modifier};
use serde::{Deserialize, Serialize};

use super::codec::{decoded, encoded};
use super::{WireError, format};
use crate::base::id::SessionId;
use crate::config::FEATURE_LEVEL;
use crate::request::{Batch, NodeRequest, Operation, Request};
use crate::service::command::{LogCommand, Origin, WriteRequest};

/// The commands that version 2 adds.
#[derive(Serialize, Deserialize)]
enum Version2 {
    RaiseLevel(u32),
    /// A `LogCommand::Write`, and the modifiers of its operations.
    ExtendedWrite(LogCommand, Vec<Modifier>),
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

/// A command, as the payload of a log entry.
#[must_use]
pub fn encode_log_command(command: &LogCommand) -> Bytes {
    let stored = match *command {
        LogCommand::RaiseLevel { level } => Version2::RaiseLevel(level),
        LogCommand::ExtendedWrite {
            session,
            epoch,
            number,
            ref ids,
            ref operations,
        } => {
            let (request, modifiers) = modifier::split(NodeRequest::Write(operations.clone()));
            let request = match request {
                Request::Write(op) => WriteRequest::Op(op),
                Request::Multi(ops) => WriteRequest::Multi(ops),
                _ => unreachable!("a write is stored as a write"),
            };
            let write = LogCommand::Write {
                session,
                epoch,
                number,
                ids: ids.clone(),
                request,
            };
            Version2::ExtendedWrite(write, modifiers)
        }
        LogCommand::EndSession {
            origin,
            session,
            at_once,
        } => {
            return encoded(VERSION_3, &Version3::EndSession(origin, session, at_once));
        }
        _ => return encoded(format::COMMAND, command),
    };
    encoded(format::DIRECTIVE, &stored)
}

/// The opposite of [`encode_log_command`].
///
/// # Errors
/// If the bytes are not a command, or raise the feature level beyond what this version supports.
pub fn decode_log_command(bytes: &[u8]) -> Result<LogCommand, WireError> {
    if let Ok(Version3::EndSession(origin, session, at_once)) = decoded(VERSION_3, bytes) {
        return Ok(LogCommand::EndSession {
            origin,
            session,
            at_once,
        });
    }
    if bytes.first() != Some(&format::DIRECTIVE.version) {
        return decoded(format::COMMAND, bytes);
    }
    let command = match decoded(format::DIRECTIVE, bytes) {
        Ok(Version2::RaiseLevel(level @ ..=FEATURE_LEVEL)) => {
            Some(LogCommand::RaiseLevel { level })
        }
        Ok(Version2::ExtendedWrite(write, modifiers)) => extended_write(write, modifiers),
        _ => None,
    };
    // A later release may have written it, so it is not reported as damage.
    command.ok_or(WireError::Version(format::DIRECTIVE.version))
}

/// Joins a stored write and its modifiers. Returns `None` if the command is not a write.
pub(crate) fn extended_write(
    write: LogCommand,
    mut modifiers: Vec<Modifier>,
) -> Option<LogCommand> {
    let LogCommand::Write {
        session,
        epoch,
        number,
        ids,
        request,
    } = write
    else {
        return None;
    };
    // With no modifiers at all, the request would count as standard.
    modifiers.push(Modifier::Plain);
    let request = match request {
        WriteRequest::Op(op) => Some(modifier::join(Request::Write(op), modifiers)),
        WriteRequest::Multi(ops) => Some(modifier::join(Request::Multi(ops), modifiers)),
        _ => None,
    };
    let operations = match request {
        Some(NodeRequest::Write(operations)) => operations,
        _ => Batch::One(Operation::Invalid),
    };
    Some(LogCommand::ExtendedWrite {
        session,
        epoch,
        number,
        ids,
        operations,
    })
}
