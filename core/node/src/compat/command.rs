//! Commands. `Command` has the bytes of version 1, and `Directive` those of version 2.

use alloc::boxed::Box;
use alloc::vec::Vec;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::convert::each;
use crate::base::id::{Index, NodeId, SessionId};
use crate::base::time::Time;
use crate::config::FEATURE_LEVEL;
use crate::frozen;
use crate::members::Configuration;
use crate::request::{Extension, Identity, Password};
use crate::service::command::{
    Applied, Change, ExpiredZnode, IdleSession, LogCommand, Mirror, Origin, Reconfigure,
    WriteRequest,
};
use crate::service::machine::Machine;
use crate::wire::codec::{decoded, encoded};
use crate::wire::command::extended_write;
use crate::wire::{WireError, format};

frozen! {
    #[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
    enum Command => LogCommand {
        Init { members: Configuration, secret: [u8; 32], features: u32, max_depth: u32 },
        Open { origin: Origin, timeout_ms: u32, replaces: Option<(SessionId, Password)> },
        Attach { origin: Origin, session: SessionId, password: Password, timeout_ms: u32 },
        Write {
            session: SessionId,
            epoch: Index,
            number: u64,
            ids: Vec<Identity>,
            request: WriteRequest,
        },
        Expire { sessions: Vec<IdleSession>, leader: NodeId },
        Clean { znodes: Vec<ExpiredZnode> },
        Reconfigure { origin: Origin, request: Reconfigure },
        Abandon { change: Index },
        Mirror { origin: Origin, request: Mirror },
    }
    lacks _
}

#[deprecated(note = "use `LogCommand`")]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Directive {
    RaiseLevel {
        level: u32,
    },
    ExtendedWrite {
        write: Box<Command>,
        extensions: Vec<Extension>,
    },
}

impl Machine {
    #[deprecated(note = "use `execute`")]
    pub fn apply(
        &mut self,
        index: Index,
        stamp: Time,
        command: &Command,
        changes: &mut Vec<Change>,
    ) -> Applied {
        self.execute(index, stamp, &command.clone().into(), changes)
    }

    #[deprecated(note = "use `execute`")]
    pub fn apply_extended(
        &mut self,
        index: Index,
        stamp: Time,
        write: &Command,
        extensions: &[Extension],
        changes: &mut Vec<Change>,
    ) -> Applied {
        let command = extended_write(write.clone().into(), each(extensions.iter().copied()));
        command.map_or(Applied::Nothing, |it| {
            self.execute(index, stamp, &it, changes)
        })
    }

    #[deprecated(note = "use `execute`")]
    pub fn direct(&mut self, directive: Directive) {
        if let Directive::RaiseLevel { level } = directive {
            self.raise_level(level);
        }
    }
}

#[deprecated(note = "use `encode_log_command`")]
pub fn encode_command(command: &Command) -> Bytes {
    encoded(format::COMMAND, command)
}

#[deprecated(note = "use `decode_log_command`")]
pub fn decode_command(bytes: &[u8]) -> Result<Command, WireError> {
    decoded(format::COMMAND, bytes)
}

#[deprecated(note = "use `encode_log_command`")]
pub fn encode_directive(directive: Directive) -> Bytes {
    encoded(format::DIRECTIVE, &directive)
}

#[deprecated(note = "use `decode_log_command`")]
pub fn decode_directive(bytes: &[u8]) -> Option<Directive> {
    let directive = decoded(format::DIRECTIVE, bytes).ok()?;
    let is_later = matches!(directive, Directive::RaiseLevel { level } if level > FEATURE_LEVEL);
    (!is_later).then_some(directive)
}
