//! A node's inputs and outputs. An `Input` carries a `Notice` as a message from peer 0.

use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::convert::{each, maybe};
use super::message::Message;
use crate::base::id::{ConnId, NodeId, ReplicaId, SaveId, WriteId};
use crate::base::time::Time;
use crate::config::Flaw;
use crate::frozen;
use crate::node::{Admin, Node, NodeInput, NodeOutput, Note, Records, SavePart};
use crate::raft::halt::Halt;
use crate::request::{CloseReason, Extended, Identity, NodeRequest, Reply, Request, WatchEvent};
use crate::trace::wire::input::{self, DRIVER};
use crate::wire::codec::encoded;
use crate::wire::peer::{CONTENTS, ENVELOPE};

impl Node {
    #[deprecated(note = "use `handle`")]
    pub fn step(
        &mut self,
        now: Time,
        inputs: impl IntoIterator<Item = Input>,
        out: &mut Vec<Output>,
    ) {
        let mut outputs = Vec::new();
        self.handle(now, inputs.into_iter().map(NodeInput::from), &mut outputs);
        out.append(&mut each(outputs));
    }
}

frozen! {
    #[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
    enum Input => NodeInput {
        Peer { from: NodeId, message: Message },
        PeerLost { peer: NodeId },
        ClientOpened { conn: ConnId, address: String },
        ClientIdentified { conn: ConnId, identity: Identity },
        Client { conn: ConnId, tag: u64, request: Request },
        ClientGone { conn: ConnId },
        Touched { conns: Vec<ConnId> },
        Written(WriteId),
        Saved(SaveId),
        Admin { tag: u64, wish: Admin },
        ReadyReply { conn: ConnId, tag: u64, reply: Bytes, close: Option<CloseReason> as maybe },
        Identified { question: u64, replica: Option<ReplicaId> },
        Room { is_left: bool },
    }
    upgrade {
        Input::Peer { from: DRIVER, message } => open_notice(message),
    }
    downgrade {
        notice @ (NodeInput::FoundingLevel(_)
        | NodeInput::RaiseLevel { .. }
        | NodeInput::WrongClocks(_)
        | NodeInput::ZooKeeperClient(_)
        | NodeInput::ProbeLeader
        | NodeInput::Plant(_)
        | NodeInput::DeferRepliesFrom(_)
        | NodeInput::LongRequest
        | NodeInput::Provisional(_)
        | NodeInput::Client { request: NodeRequest::Write(_) | NodeRequest::Read(_), .. }) => {
            Notice::try_from(notice)?.into()
        }
        // Random runs have these, so their traces would not replay without them.
        later @ (NodeInput::SaveFailed(_)
        | NodeInput::CallerGone { .. }
        | NodeInput::DiskSpace(_)
        | NodeInput::MemoryShare(_)
        | NodeInput::Damage(_)
        | NodeInput::PeerReports(_)) => {
            Self::Peer { from: DRIVER, message: Message::envelope(input::enclose(later)) }
        }
    }
    lacks _
}

frozen! {
    #[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
    #[non_exhaustive]
    enum Notice => NodeInput {
        FoundingLevel(u32),
        RaiseLevel { tag: u64, level: u32 },
        WrongClocks(Vec<(NodeId, i64)>),
        ZooKeeperClient(ConnId),
        ProbeLeader,
        Plant(Flaw),
        DeferRepliesFrom(u32),
        LongRequest,
        Provisional(bool),
    }
    also {
        ExtendedRequest { conn: ConnId, tag: u64, extended: Extended },
    }
    upgrade {
        Notice::ExtendedRequest { conn, tag, extended } => Self::client(conn, tag, extended),
    }
    downgrade {
        NodeInput::Client { conn, tag, request } => {
            Self::ExtendedRequest { conn, tag, extended: request.try_into()? }
        }
    }
    lacks _
}

impl From<Notice> for Input {
    fn from(notice: Notice) -> Self {
        Self::Peer {
            from: DRIVER,
            message: Message::envelope(encoded(CONTENTS, &notice)),
        }
    }
}

fn open_notice(message: Message) -> NodeInput {
    input::open(match message {
        Message::Forward {
            at: ENVELOPE,
            commands,
            ..
        } => commands,
        _ => Vec::new(),
    })
}

impl Input {
    pub const fn is_notice(&self) -> bool {
        matches!(self, Self::Peer { from: DRIVER, .. })
    }
}

frozen! {
    #[derive(Clone, PartialEq, Eq, Debug)]
    enum Output => NodeOutput {
        Write { id: WriteId, records: Records },
        Save { id: SaveId, part: SavePart },
        Send { to: NodeId, message: Message },
        Hangup { conn: ConnId, reason: CloseReason },
        Done { tag: u64, result: Result<(), String> },
        Note(Note),
        Halt(Halt),
        ReadyReply { conn: ConnId, tag: u64, reply: Bytes },
        Identify { question: u64, id: NodeId, address: String },
    }
    also {
        Reply { conn: ConnId, tag: u64, reply: Reply },
        Notify { conn: ConnId, event: WatchEvent },
    }
    upgrade {
        Output::Reply { conn, tag, reply } => Self::Reply { conn, tag, reply, cause: None },
        Output::Notify { conn, event } => {
            Self::Notify { conn, cursor: crate::request::WatchCursor::new(event.zxid, 0), event }
        }
    }
    downgrade {
        NodeOutput::Reply { conn, tag, reply, .. } => Self::Reply { conn, tag, reply },
        NodeOutput::Notify { conn, event, .. } => Self::Notify { conn, event },
        NodeOutput::DeferredReply { conn, tag } => {
            Self::ReadyReply { conn, tag, reply: Bytes::new() }
        }
    }
}
