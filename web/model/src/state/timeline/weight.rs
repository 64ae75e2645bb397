//! How important events are.

use otterkeeper_sim::base::id::{NodeId, Term};
use otterkeeper_sim::node::Note;
use otterkeeper_sim::raft::note::{Note as RaftNote, Role};
use otterkeeper_sim::request::Request;
use otterkeeper_sim::sim::{Cargo, ClientEvent, Intervention, LossReason, SimEventKind};

use crate::clusters::WORKLOAD;

/// Whether the journal keeps an event.
pub(crate) fn is_in_journal(what: &SimEventKind) -> bool {
    let detail = match what {
        SimEventKind::Note { note, .. } => matches!(
            note,
            Note::Raft(
                RaftNote::Committed { .. } | RaftNote::Rewound { .. } | RaftNote::Stream { .. }
            )
        ),
        SimEventKind::Client { client, event } => {
            client.0 < WORKLOAD && matches!(event, ClientEvent::Called { .. })
        }
        SimEventKind::Lost { .. } => true,
        _ => false,
    };
    detail || weight(what) > 0
}

/// How important an event is: 2 for a turn, 1 for a step towards it, 0 for a detail.
pub fn weight(what: &SimEventKind) -> u8 {
    match what {
        SimEventKind::Note { note, .. } => match note {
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
        SimEventKind::Lost { why, .. } => u8::from(*why == LossReason::Dropped),
        SimEventKind::Booted { .. }
        | SimEventKind::Synced { .. }
        | SimEventKind::Delivered { .. } => 0,
        SimEventKind::Died { .. } | SimEventKind::Halted { .. } | SimEventKind::Violated(_) => 2,
        SimEventKind::Client { client, event } => match event {
            _ if client.0 >= WORKLOAD => 0,
            ClientEvent::Called { .. } | ClientEvent::Connecting { .. } => 0,
            _ => 1,
        },
        SimEventKind::Intervened(intervention) => match intervention {
            Intervention::Client { .. }
            | Intervention::OpenClient { .. }
            | Intervention::OpenClientWith { .. }
            | Intervention::CloseClient(_) => 1,
            Intervention::DropFlight(_) => 0,
            _ => 2,
        },
    }
}

/// The node, its new role and its term, if an event is a change of roles.
pub(crate) const fn new_role(what: &SimEventKind) -> Option<(NodeId, Role, Term)> {
    match *what {
        SimEventKind::Note {
            node,
            note: Note::Raft(RaftNote::Role { role, term, .. }),
        } => Some((node, role, term)),
        _ => None,
    }
}

/// Whether a message only shows that its sender or a session is alive.
pub fn is_heartbeat(cargo: &Cargo) -> bool {
    use otterkeeper_sim::raft::message::Message as Raft;
    use otterkeeper_sim::wire::message::Message;
    match cargo {
        Cargo::Peer(message) => {
            matches!(
                &**message,
                Message::Raft(Raft::Heartbeat { .. } | Raft::HeartbeatReply { .. })
                    | Message::Digest { .. }
                    | Message::Touch { .. }
            )
        }
        Cargo::Request {
            request: Request::Ping,
            ..
        } => true,
        _ => false,
    }
}
