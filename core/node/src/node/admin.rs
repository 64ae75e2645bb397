//! Requests of operators whose end comes in a later step.

use alloc::format;
use alloc::string::String;

use litemap::LiteMap;

use super::clients::Clients;
use super::io::NodeOutput;
use super::replica::Replica;
use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::config::{LONG_REQUEST_LEVEL, MAX_REQUEST_BYTES};
use crate::raft::note::TransferEnd;
use crate::service::command::Mirror;

/// The tags of requests that wait for `NodeOutput::Done`.
#[derive(Clone, Default)]
pub(super) struct PendingAdmin {
    /// Changes of the members, and of a mirrored ZooKeeper, by the ticket of their command.
    pub(super) changes: LiteMap<u64, u64>,
    /// The leadership transfer under way.
    pub(super) transfer: Option<u64>,
}

impl PendingAdmin {
    /// Ends the changes whose entries a newly installed snapshot covers. Their results would never come.
    pub(super) fn end_covered_changes(&mut self, clients: &mut Clients, replica: &mut Replica) {
        const WHY: &str =
            "this member caught up from a snapshot, and cannot tell whether the change took effect";
        self.changes.retain(|&ticket, &tag| {
            let origin = clients.origin(ticket, replica);
            if !replica.machine.sessions.is_ticket_taken(origin) {
                return true;
            }
            clients.settle_admin(ticket, replica);
            let is_pending = replica.machine.members().is_pending_for(origin);
            if !is_pending {
                let result = Err(WHY.into());
                replica.out.push(NodeOutput::Done { tag, result });
            }
            is_pending
        });
    }
}

/// The result of a leadership transfer to this member, for the operator that asked for it.
pub(super) fn transfer_result(to: NodeId, end: TransferEnd, limit: Span) -> Result<(), String> {
    match end {
        TransferEnd::Done => Ok(()),
        TransferEnd::TimedOut => Err(format!(
            "member {to} did not take over within {} ms",
            limit.as_ms()
        )),
        TransferEnd::Cancelled => Err("the transfer was cancelled".into()),
        TransferEnd::Overtaken(leader) => Err(format!(
            "member {leader} became the leader instead of member {to}"
        )),
    }
}

/// Why members at this feature level could not log the changes of a mirror, if that is so.
pub(super) fn too_large(request: &Mirror, level: u32) -> Option<String> {
    // Earlier versions need an entry to fit into a segment of 16 MiB.
    let (limit_mib, remedy) = match level {
        LONG_REQUEST_LEVEL.. => (MAX_REQUEST_BYTES as usize >> 20, "shrink it in ZooKeeper"),
        _ => (15, "raise the feature level"),
    };
    request.changes.iter().find_map(|change| {
        let data = change.znode.as_ref().and_then(|znode| znode.data.as_ref());
        let (path, bytes) = (&change.path, data.map_or(0, |data| data.len()));
        (limit_mib << 20 < path.len() + bytes).then(|| {
            format!("{path} has {bytes} bytes, and the limit is {limit_mib} MiB: {remedy}")
        })
    })
}
