//! Bytes of the commands in the log. Each is written in the oldest version that has it, so that
//! members of an earlier release can read it.

#![allow(deprecated, reason = "`Directive` defines version 2")]

use bytes::Bytes;

use super::codec::{decoded, encoded};
use super::{WireError, format};
use crate::config::FEATURE_LEVEL;
use crate::service::command::{Directive, LogCommand};

/// A command, as the payload of a log entry.
#[must_use]
pub fn encode_log_command(command: &LogCommand) -> Bytes {
    match Directive::of(command) {
        Some(directive) => encoded(format::DIRECTIVE, &directive),
        None => encoded(format::COMMAND, command),
    }
}

/// The opposite of [`encode_log_command`].
///
/// # Errors
/// If the bytes are not a command, or raise the feature level beyond what this version supports.
pub fn decode_log_command(bytes: &[u8]) -> Result<LogCommand, WireError> {
    if bytes.first() != Some(&format::DIRECTIVE.version) {
        return decoded(format::COMMAND, bytes);
    }
    let command = decode_version_2(bytes).and_then(Directive::into_command);
    command.ok_or(WireError::Version(format::DIRECTIVE.version))
}

pub(crate) fn decode_version_2(bytes: &[u8]) -> Option<Directive> {
    let directive = decoded(format::DIRECTIVE, bytes).ok()?;
    let is_later = matches!(directive, Directive::RaiseLevel { level } if level > FEATURE_LEVEL);
    (!is_later).then_some(directive)
}
