//! Commands. `Command` has the bytes of version 1, and `Directive` those of version 2.

use alloc::boxed::Box;
use alloc::vec::Vec;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::base::id::{Index, NodeId, SessionId};
use crate::base::time::Time;
use crate::frozen;
use crate::members::Configuration;
use crate::request::{
    Batch, Extended, Extension, Identity, NodeRequest, Operation, Password, Request,
};
use crate::service::command::{
    Applied, Change, ExpiredZnode, IdleSession, LogCommand, Mirror, Origin, Reconfigure,
    WriteRequest,
};
use crate::service::machine::Machine;
use crate::wire::codec::{decoded, encoded};
use crate::wire::command::decode_version_2;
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
    lacks LogCommand::RaiseLevel { .. } | LogCommand::ExtendedWrite { .. }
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

impl Directive {
    /// The directive for a command that version 1 lacks.
    pub(crate) fn of(command: &LogCommand) -> Option<Self> {
        match *command {
            LogCommand::RaiseLevel { level } => Some(Self::RaiseLevel { level }),
            LogCommand::ExtendedWrite {
                session,
                epoch,
                number,
                ref ids,
                ref operations,
            } => {
                let Extended {
                    request,
                    extensions,
                } = NodeRequest::Write(operations.clone()).into();
                let request = match request {
                    Request::Write(op) => WriteRequest::Op(op),
                    Request::Multi(ops) => WriteRequest::Multi(ops),
                    _ => unreachable!("a write converts into a write"),
                };
                let write = Box::new(Command::Write {
                    session,
                    epoch,
                    number,
                    ids: ids.clone(),
                    request,
                });
                Some(Self::ExtendedWrite { write, extensions })
            }
            _ => None,
        }
    }

    /// `None` if an `ExtendedWrite` does not contain a write.
    pub(crate) fn into_command(self) -> Option<LogCommand> {
        let (write, mut extensions) = match self {
            Self::RaiseLevel { level } => return Some(LogCommand::RaiseLevel { level }),
            Self::ExtendedWrite { write, extensions } => (*write, extensions),
        };
        let Command::Write {
            session,
            epoch,
            number,
            ids,
            request,
        } = write
        else {
            return None;
        };
        let request = match request {
            WriteRequest::Op(op) => Some(Request::Write(op)),
            WriteRequest::Multi(ops) => Some(Request::Multi(ops)),
            _ => None,
        };
        // Missing modifiers count as plain, but with none at all the request would be standard.
        extensions.push(Extension::Plain);
        let operations = match request.map(|request| {
            Extended {
                request,
                extensions,
            }
            .into()
        }) {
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
        let (write, extensions) = (Box::new(write.clone()), extensions.to_vec());
        let command = Directive::ExtendedWrite { write, extensions }.into_command();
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
    decode_version_2(bytes)
}
