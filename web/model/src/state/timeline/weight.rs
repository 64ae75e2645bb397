//! How important events are.

use otterkeeper_sim::base::id::{NodeId, Term};
use otterkeeper_sim::node::Note;
use otterkeeper_sim::raft::note::{Note as RaftNote, Role};
use otterkeeper_sim::request::Request;
use otterkeeper_sim::sim::{ClientEvent, ClientId, EventDetail, LossReason, PacketBody, SimAction};

use crate::clusters::WORKLOAD;

pub(crate) fn is_in_journal(what: &EventDetail) -> bool {
    let detail = match what {
        EventDetail::Note { note, .. } => matches!(
            note,
            Note::Raft(
                RaftNote::Committed { .. } | RaftNote::Rewound { .. } | RaftNote::Stream { .. }
            )
        ),
        EventDetail::Client { client, event } => {
            client.0 < WORKLOAD && matches!(event, ClientEvent::Called { .. })
        }
        EventDetail::Lost { .. } => true,
        _ => false,
    };
    detail || weight(what) > 0
}

/// How important an event is: 2 for a turning point, 1 for a step towards it, 0 for a detail.
pub fn weight(what: &EventDetail) -> u8 {
    match what {
        EventDetail::Note { note, .. } => match note {
            Note::Raft(note) => match note {
                RaftNote::Role {
                    role: Role::Leader, ..
                }
                | RaftNote::Truncated { .. }
                | RaftNote::Configured { .. }
                | RaftNote::ClockBehind { .. } => 2,
                RaftNote::Role { .. }
                | RaftNote::Voted { .. }
                | RaftNote::Refused { .. }
                | RaftNote::Transfer { .. } => 1,
                RaftNote::Committed { .. }
                | RaftNote::Rewound { .. }
                | RaftNote::Stream { .. }
                | RaftNote::ReadConfirmed { .. }
                | RaftNote::ReadsLost { .. } => 0,
            },
            Note::SessionClosed { expired: true, .. } | Note::Snapshot { .. } => 1,
            Note::StallForgiven { .. } => 1,
            _ => 0,
        },
        EventDetail::Lost { why, .. } => u8::from(*why == LossReason::Dropped),
        EventDetail::Booted { .. } | EventDetail::Synced { .. } | EventDetail::Delivered { .. } => {
            0
        }
        EventDetail::Died { .. } | EventDetail::Halted { .. } | EventDetail::Violated(_) => 2,
        EventDetail::Client { client, event } => match event {
            _ if client.0 >= WORKLOAD => 0,
            ClientEvent::Called { .. } | ClientEvent::Connecting { .. } => 0,
            _ => 1,
        },
        EventDetail::Intervened(intervention) => match intervention {
            SimAction::Client { .. }
            | SimAction::OpenClient { .. }
            | SimAction::OpenClientWith { .. }
            | SimAction::CloseClient(_) => 1,
            SimAction::DropFlight(_) => 0,
            _ => 2,
        },
    }
}

pub const fn raft_note(what: &EventDetail) -> Option<(NodeId, &RaftNote)> {
    match what {
        EventDetail::Note {
            node,
            note: Note::Raft(note),
        } => Some((*node, note)),
        _ => None,
    }
}

pub const fn client_event(what: &EventDetail) -> Option<(ClientId, &ClientEvent)> {
    match what {
        EventDetail::Client { client, event } => Some((*client, event)),
        _ => None,
    }
}

/// The node, its new role and its term, if an event is a change of roles.
pub fn new_role(what: &EventDetail) -> Option<(NodeId, Role, Term)> {
    match raft_note(what)? {
        (node, &RaftNote::Role { role, term, .. }) => Some((node, role, term)),
        _ => None,
    }
}

/// Whether a message only shows that its sender or a session is alive.
pub fn is_heartbeat(body: &PacketBody) -> bool {
    use otterkeeper_sim::raft::message::Message as Raft;
    use otterkeeper_sim::wire::message::PeerMessage;
    match body {
        PacketBody::Peer(message) => {
            matches!(
                &**message,
                PeerMessage::Raft(Raft::Heartbeat { .. } | Raft::HeartbeatReply { .. })
                    | PeerMessage::Digest { .. }
                    | PeerMessage::Touch { .. }
            )
        }
        PacketBody::Request { request, .. } => matches!(request, Request::Ping),
        _ => false,
    }
}
