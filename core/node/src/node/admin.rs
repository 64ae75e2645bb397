//! Operator requests that complete in a later step.

use alloc::format;
use alloc::string::String;

use litemap::LiteMap;

use super::clients::Clients;
use super::io::NodeOutput;
use super::replica::Replica;
use crate::config::{Flaw, MAX_REQUEST_BYTES};
use crate::members::Change;
use crate::service::command::Mirror;

const CANCELLED: &str = "the change was cancelled or overridden by another one";
/// The prefix of the error for a request that may or may not take effect.
const OUTCOME_UNKNOWN: &str = "the outcome is unknown";

/// Whether the error of an operator's request leaves open if it takes effect.
#[must_use]
pub fn is_outcome_unknown(why: &str) -> bool {
    why.starts_with(OUTCOME_UNKNOWN)
}

fn unknown(cause: &str) -> Result<(), String> {
    Err(format!(
        "{OUTCOME_UNKNOWN}: {cause}, so this member cannot tell whether the request took effect"
    ))
}

/// The tags of requests that wait for `NodeOutput::Done`.
#[derive(Clone, Default)]
pub(super) struct PendingAdmin {
    /// The tags of membership changes and mirrored changes, by the ticket of their command.
    pub(super) changes: LiteMap<u64, u64>,
    /// What each membership change asks for, by its ticket.
    pub(super) requested_changes: LiteMap<u64, Change>,
}

impl PendingAdmin {
    /// Completes the requests whose outcome is visible in the state. A node with peers steps often
    /// enough that this needs no timer.
    pub(super) fn step(&mut self, clients: &mut Clients, replica: &mut Replica) {
        if self.requested_changes.is_empty() {
            return;
        }
        self.requested_changes
            .retain(|ticket, _| self.changes.contains_key(ticket));
        // Several requests can share the pending change, and each ends once its own part is met.
        for (ticket, requested) in &self.requested_changes {
            if !replica
                .machine
                .sessions
                .is_ticket_taken(clients.origin(*ticket, replica))
            {
                continue;
            }
            clients.settle_admin(*ticket, replica);
            let members = replica.machine.members();
            let result = if !members.wanted().meets(requested) {
                Err(CANCELLED.into())
            } else if members.settled().meets(requested) {
                Ok(())
            } else {
                continue;
            };
            let done = self
                .changes
                .remove(ticket)
                .map(|tag| NodeOutput::Done { tag, result });
            replica.out.extend(done);
        }
    }

    /// Ends the requests that were not applied before their leader was lost. This must precede
    /// `Clients::flush`, which would send them to the next one.
    pub(super) fn drop_orphans(&mut self, clients: &mut Clients, replica: &mut Replica) {
        if replica.config.has_planted_bug(Flaw::RequestOutlivesLeader) {
            return;
        }
        for ticket in clients.drop_orphans(replica) {
            if let Some(tag) = self.changes.remove(&ticket) {
                let result = unknown("the leader was lost");
                replica.out.push(NodeOutput::Done { tag, result });
            }
        }
    }

    /// Ends a request that nobody waits for, unless it has been applied or is a mirror's.
    pub(super) fn caller_gone(&mut self, tag: u64, clients: &mut Clients, replica: &mut Replica) {
        if replica.config.has_planted_bug(Flaw::RequestOutlivesCaller) {
            return;
        }
        self.changes.retain(|&ticket, &waiting| {
            let stays = waiting != tag || !clients.is_admin_bound(ticket);
            if !stays {
                clients.settle_admin(ticket, replica);
                let result = unknown("the caller has left");
                replica.out.push(NodeOutput::Done { tag, result });
            }
            stays
        });
    }

    /// Ends the changes whose entries a newly installed snapshot covers. Their results would never
    /// come.
    pub(super) fn end_covered_changes(&mut self, clients: &mut Clients, replica: &mut Replica) {
        self.changes.retain(|&ticket, &tag| {
            let origin = clients.origin(ticket, replica);
            if !replica.machine.sessions.is_ticket_taken(origin) {
                return true;
            }
            clients.settle_admin(ticket, replica);
            let members = replica.machine.members();
            // Another request may have amended the change since.
            let both = members.pending().zip(self.requested_changes.get(&ticket));
            let is_lasting =
                both.is_some_and(|(pending, requested)| pending.target.meets(requested));
            let is_pending = is_lasting || members.is_pending_for(origin);
            if !is_pending {
                let result = unknown("a snapshot has replaced the log");
                replica.out.push(NodeOutput::Done { tag, result });
            }
            is_pending
        });
    }
}

/// Why the members could not log a mirror's changes; `None` if they fit.
pub(super) fn too_large(request: &Mirror) -> Option<String> {
    let limit_mib = MAX_REQUEST_BYTES as usize >> 20;
    request.changes.iter().find_map(|change| {
        let data = change.znode.as_ref().and_then(|znode| znode.data.as_ref());
        let (path, bytes) = (&change.path, data.map_or(0, |data| data.len()));
        (limit_mib << 20 < path.len() + bytes).then(|| {
            format!(
                "{path} has {bytes} bytes, and the limit is {limit_mib} MiB: shrink it in ZooKeeper"
            )
        })
    })
}
