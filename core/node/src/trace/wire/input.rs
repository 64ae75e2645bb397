//! How a trace stores inputs. Those that 0.1.1 cannot decode go into an envelope, as later messages
//! between members do.

use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;
use otterkeeper_protocol::wire::modifier::{self, Modifier};
use serde::{Deserialize, Serialize};

use crate::base::id::{ConnId, NodeId, ReplicaId, SaveId, SessionId, WriteId};
use crate::base::time::Span;
use crate::config::Flaw;
use crate::node::{Admin, Candidacy, Damage, DiskSpace, NodeInput, PeerReport};
use crate::request::{CloseReason, Identity, NodeRequest, Request};
use crate::wire::WireError;
use crate::wire::codec::{decoded, encoded};
use crate::wire::message::PeerMessage;
use crate::wire::peer::{self, CONTENTS, ENVELOPE};

/// The sender of an envelope that contains an input. No member has this ID.
const DRIVER: NodeId = NodeId(0);

#[derive(Serialize, Deserialize)]
pub(super) enum StoredInput {
    Peer(NodeId, PeerMessage),
    PeerLost(NodeId),
    ClientOpened(ConnId, String),
    ClientIdentified(ConnId, Identity),
    Client(ConnId, u64, Request),
    ClientGone(ConnId),
    Touched(Vec<ConnId>),
    Written(WriteId),
    Saved(SaveId),
    Admin(u64, Admin),
    ReadyReply(ConnId, u64, Bytes, Option<CloseReason>),
    Identified(u64, Option<ReplicaId>),
    Room(bool),
}

/// The contents of an envelope. Variants are stored by position, so new ones go last.
#[derive(Serialize, Deserialize)]
enum Enclosed {
    FoundingLevel(u32),
    RaiseLevel(u64, u32),
    WrongClocks(Vec<(NodeId, i64)>),
    ZooKeeperClient(ConnId),
    ProbeLeader,
    Plant(Flaw),
    DeferRepliesFrom(u32),
    LongRequest,
    Provisional(bool),
    Client(ConnId, u64, Request, Vec<Modifier>),
    Yield,
    PeerPromise(NodeId, Span),
    EarlierPromise(Span),
    EndSession(u64, SessionId, bool),
    MemoryBudget(u64, u64),
    RewriteSnapshot,
    OldCopy,
    SaveFailed(SaveId),
    CallerGone(u64),
    DiskSpace(DiskSpace),
    MemoryShare(Option<u64>),
    Damage(Damage),
    PeerReports(Vec<PeerReport>),
    RateLimit(u32),
    LeaderPriority(u32),
    Candidacy(NodeId, Candidacy),
    AskingPeers(bool),
}

impl StoredInput {
    pub(super) fn of(input: NodeInput) -> Self {
        match input {
            NodeInput::Peer { from, message } if message.level() == 1 => Self::Peer(from, message),
            NodeInput::Peer { from, message } => {
                Self::Peer(from, peer::envelope(peer::seal(&message)))
            }
            NodeInput::PeerLost { peer } => Self::PeerLost(peer),
            NodeInput::ClientOpened { conn, address } => Self::ClientOpened(conn, address),
            NodeInput::ClientIdentified { conn, identity } => {
                Self::ClientIdentified(conn, identity)
            }
            NodeInput::Client { conn, tag, request } => match request {
                NodeRequest::Standard(request)
                    if !request.has_extension() && !request.needs_level_7() =>
                {
                    Self::Client(conn, tag, request)
                }
                request => {
                    let (request, modifiers) = modifier::split(request);
                    Enclosed::Client(conn, tag, request, modifiers).seal()
                }
            },
            NodeInput::ClientGone { conn } => Self::ClientGone(conn),
            NodeInput::Touched { conns } => Self::Touched(conns),
            NodeInput::Written(id) => Self::Written(id),
            NodeInput::Saved(id) => Self::Saved(id),
            NodeInput::Admin { tag, wish: request } => Self::Admin(tag, request),
            NodeInput::ReadyReply {
                conn,
                tag,
                reply,
                close,
            } => Self::ReadyReply(conn, tag, reply, close.map(Into::into)),
            NodeInput::Identified { question, replica } => Self::Identified(question, replica),
            NodeInput::Room { is_left } => Self::Room(is_left),
            NodeInput::FoundingLevel(level) => Enclosed::FoundingLevel(level).seal(),
            NodeInput::RaiseLevel { tag, level } => Enclosed::RaiseLevel(tag, level).seal(),
            NodeInput::WrongClocks(clocks) => Enclosed::WrongClocks(clocks).seal(),
            NodeInput::ZooKeeperClient(conn) => Enclosed::ZooKeeperClient(conn).seal(),
            NodeInput::ProbeLeader => Enclosed::ProbeLeader.seal(),
            NodeInput::Plant(flaw) => Enclosed::Plant(flaw).seal(),
            NodeInput::DeferRepliesFrom(bytes) => Enclosed::DeferRepliesFrom(bytes).seal(),
            NodeInput::EndSession {
                tag,
                session,
                at_once,
            } => Enclosed::EndSession(tag, session, at_once).seal(),
            NodeInput::MemoryBudget {
                tree_bytes,
                log_bytes,
            } => Enclosed::MemoryBudget(tree_bytes, log_bytes).seal(),
            NodeInput::RewriteSnapshot => Enclosed::RewriteSnapshot.seal(),
            NodeInput::OldCopy => Enclosed::OldCopy.seal(),
            NodeInput::SaveFailed(id) => Enclosed::SaveFailed(id).seal(),
            NodeInput::CallerGone { tag } => Enclosed::CallerGone(tag).seal(),
            NodeInput::DiskSpace(space) => Enclosed::DiskSpace(space).seal(),
            NodeInput::MemoryShare(share) => Enclosed::MemoryShare(share).seal(),
            NodeInput::Damage(damage) => Enclosed::Damage(damage).seal(),
            NodeInput::PeerReports(peers) => Enclosed::PeerReports(peers).seal(),
            NodeInput::RateLimit(limit) => Enclosed::RateLimit(limit).seal(),
            NodeInput::LeaderPriority(priority) => Enclosed::LeaderPriority(priority).seal(),
            NodeInput::Candidacy { from, candidacy } => Enclosed::Candidacy(from, candidacy).seal(),
            NodeInput::AskingPeers(is_on) => Enclosed::AskingPeers(is_on).seal(),
            NodeInput::Yield => Enclosed::Yield.seal(),
            NodeInput::PeerPromise { peer, length } => Enclosed::PeerPromise(peer, length).seal(),
            NodeInput::EarlierPromise(length) => Enclosed::EarlierPromise(length).seal(),
            NodeInput::LongRequest => Enclosed::LongRequest.seal(),
            NodeInput::Provisional(is_on) => Enclosed::Provisional(is_on).seal(),
        }
    }

    pub(super) fn restore(self) -> Result<NodeInput, WireError> {
        Ok(match self {
            Self::Peer(
                DRIVER,
                PeerMessage::Forward {
                    at: ENVELOPE,
                    commands,
                    ..
                },
            ) => open(commands),
            Self::Peer(from, message) => NodeInput::Peer {
                from,
                message: peer::from_wire(message)?,
            },
            Self::PeerLost(peer) => NodeInput::PeerLost { peer },
            Self::ClientOpened(conn, address) => NodeInput::ClientOpened { conn, address },
            Self::ClientIdentified(conn, identity) => {
                NodeInput::ClientIdentified { conn, identity }
            }
            Self::Client(conn, tag, request) => NodeInput::client(conn, tag, request),
            Self::ClientGone(conn) => NodeInput::ClientGone { conn },
            Self::Touched(conns) => NodeInput::Touched { conns },
            Self::Written(id) => NodeInput::Written(id),
            Self::Saved(id) => NodeInput::Saved(id),
            Self::Admin(tag, request) => NodeInput::admin(tag, request),
            Self::ReadyReply(conn, tag, reply, close) => NodeInput::ReadyReply {
                conn,
                tag,
                reply,
                close: close.map(Into::into),
            },
            Self::Identified(question, replica) => NodeInput::Identified { question, replica },
            Self::Room(is_left) => NodeInput::Room { is_left },
        })
    }
}

impl Enclosed {
    fn seal(self) -> StoredInput {
        StoredInput::Peer(DRIVER, peer::envelope(encoded(CONTENTS, &self)))
    }
}

/// Unwraps the input in an envelope. An input from a later release becomes a message that the node
/// ignores.
fn open(commands: Vec<Bytes>) -> NodeInput {
    let contents = commands.into_iter().next().unwrap_or_default();
    let Ok(enclosed) = decoded(CONTENTS, &contents) else {
        return NodeInput::Peer {
            from: DRIVER,
            message: PeerMessage::Unknown(contents),
        };
    };
    match enclosed {
        Enclosed::FoundingLevel(level) => NodeInput::FoundingLevel(level),
        Enclosed::RaiseLevel(tag, level) => NodeInput::RaiseLevel { tag, level },
        Enclosed::WrongClocks(clocks) => NodeInput::WrongClocks(clocks),
        Enclosed::ZooKeeperClient(conn) => NodeInput::ZooKeeperClient(conn),
        Enclosed::ProbeLeader => NodeInput::ProbeLeader,
        Enclosed::Plant(flaw) => NodeInput::Plant(flaw),
        Enclosed::DeferRepliesFrom(bytes) => NodeInput::DeferRepliesFrom(bytes),
        Enclosed::EndSession(tag, session, at_once) => NodeInput::EndSession {
            tag,
            session,
            at_once,
        },
        Enclosed::MemoryBudget(tree_bytes, log_bytes) => NodeInput::MemoryBudget {
            tree_bytes,
            log_bytes,
        },
        Enclosed::RewriteSnapshot => NodeInput::RewriteSnapshot,
        Enclosed::OldCopy => NodeInput::OldCopy,
        Enclosed::SaveFailed(id) => NodeInput::SaveFailed(id),
        Enclosed::CallerGone(tag) => NodeInput::CallerGone { tag },
        Enclosed::DiskSpace(space) => NodeInput::DiskSpace(space),
        Enclosed::MemoryShare(share) => NodeInput::MemoryShare(share),
        Enclosed::Damage(damage) => NodeInput::Damage(damage),
        Enclosed::PeerReports(peers) => NodeInput::PeerReports(peers),
        Enclosed::RateLimit(limit) => NodeInput::RateLimit(limit),
        Enclosed::LeaderPriority(priority) => NodeInput::LeaderPriority(priority),
        Enclosed::Candidacy(from, candidacy) => NodeInput::Candidacy { from, candidacy },
        Enclosed::AskingPeers(is_on) => NodeInput::AskingPeers(is_on),
        Enclosed::Yield => NodeInput::Yield,
        Enclosed::PeerPromise(peer, length) => NodeInput::PeerPromise { peer, length },
        Enclosed::EarlierPromise(length) => NodeInput::EarlierPromise(length),
        Enclosed::LongRequest => NodeInput::LongRequest,
        Enclosed::Provisional(is_on) => NodeInput::Provisional(is_on),
        Enclosed::Client(conn, tag, request, modifiers) => {
            NodeInput::client(conn, tag, modifier::join(request, &modifiers))
        }
    }
}
