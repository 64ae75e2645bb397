//! Faults while one of three voters copies a snapshot. If another member fails, nothing is
//! committed until the copy is complete.

use alloc::string::String;
use alloc::vec::Vec;

use super::fault::Fault;
use super::{Cluster, Operation, Stage, is_in_flight, is_syncing, settings, shows, try_faults};
use crate::base::id::{Index, NodeId};
use crate::base::time::Span;
use crate::raft::message::Message;
use crate::sim::{Sim, SimAction};

struct Transfer {
    leader: NodeId,
    receiver: NodeId,
    voter: NodeId,
}

const STAGES: [Stage<Transfer>; 7] = [
    ("the snapshot is offered", |transfer, sim| {
        is_in_flight(sim, transfer.leader, transfer.receiver, |message| {
            matches!(message, Message::SnapshotOffer { .. })
        })
    }),
    ("the first part is requested", |transfer, sim| {
        is_in_flight(
            sim,
            transfer.receiver,
            transfer.leader,
            |message| matches!(message, Message::SnapshotPull { cursor, .. } if cursor.is_empty()),
        )
    }),
    ("a middle part is in flight", |transfer, sim| {
        is_in_flight(sim, transfer.leader, transfer.receiver, |message| {
            matches!(message, Message::SnapshotPart { cursor, next: Some(_), .. }
                if !cursor.is_empty())
        })
    }),
    ("the last part is in flight", |transfer, sim| {
        transfer.sends_last_part(sim)
    }),
    ("the last part is being saved", |transfer, sim| {
        !transfer.sends_last_part(sim)
            && !is_syncing(sim, transfer.receiver)
            && !transfer.is_installed(sim)
    }),
    ("the snapshot is being installed", |transfer, sim| {
        is_syncing(sim, transfer.receiver) && !transfer.is_installed(sim)
    }),
    ("the snapshot is acknowledged", |transfer, sim| {
        transfer.is_installed(sim)
            && is_in_flight(sim, transfer.receiver, transfer.leader, |message| {
                matches!(message, Message::Appended { .. })
            })
    }),
];

impl Transfer {
    fn sends_last_part(&self, sim: &Sim) -> bool {
        is_in_flight(sim, self.leader, self.receiver, |message| {
            matches!(message, Message::SnapshotPart { next: None, .. })
        })
    }

    fn is_installed(&self, sim: &Sim) -> bool {
        let disk = sim.disk(self.receiver);
        disk.is_some_and(|disk| disk.snapshot > Index(0))
    }
}

impl Operation for Transfer {
    fn members(&self) -> Vec<(&'static str, NodeId)> {
        Vec::from([
            ("leader", self.leader),
            ("receiver", self.receiver),
            ("other voter", self.voter),
        ])
    }

    fn is_finished(&self, sim: &Sim, fault: Fault) -> bool {
        fault.affects(self.receiver) || self.is_installed(sim)
    }
}

fn start(seed: u64) -> Result<(Cluster, Transfer), String> {
    // With these sizes, a small tree needs a snapshot of several parts.
    let mut settings = settings(3);
    (settings.node.keep_entries, settings.node.keep_bytes) = (0, 0);
    settings.node.snapshot_part_bytes = 128;
    let mut cluster = Cluster::busy(settings, seed);
    let (leader, others) = cluster.roles();
    let (receiver, voter) = (others[0], others[1]);
    cluster.sim.intervene(&SimAction::Kill(receiver));
    // A leader keeps its log for a while for a member that may come back.
    cluster.run_for(Span::from_ms(7_000));
    for id in [leader, voter] {
        cluster.sim.intervene(&SimAction::TakeSnapshot(id));
        cluster.reach("a compacted log", |sim| {
            shows(sim, id, |view| view.snapshot().is_some())
        })?;
    }
    cluster.sim.intervene(&SimAction::Restart(receiver));
    let transfer = Transfer {
        leader,
        receiver,
        voter,
    };
    Ok((cluster, transfer))
}

#[test]
fn a_snapshot_transfer_survives_every_fault() {
    try_faults(&STAGES, start);
}
