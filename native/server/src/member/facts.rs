//! Reports the facts about this machine to the node once a second, and logs what the node
//! concludes.
// See docs/design-rules.md#facts.

use core::cell::Cell;
use core::time::Duration;
use std::path::PathBuf;
use std::rc::Rc;

use otterkeeper_node::base::id::LogId;
use otterkeeper_node::internal::{FailedTransfer, SnapshotHealth, Unfit, Verdicts, WrongClock};
use otterkeeper_node::node::{DiskSpace, NodeInput, Outage, View};
use tokio::task::yield_now;

use crate::api;
use crate::api::warnings::explain_outage;
use crate::driver::NodeHandle;
use crate::maintenance::memory;
use crate::os::{background, free_bytes};
use crate::peer::Peers;
use crate::storage::snapshots::name_of;
use crate::storage::wal::reusable_bytes;
use crate::telemetry::damage::Damage;
use crate::telemetry::log_limit::Warnings;

const REPORT_EVERY: Duration = Duration::from_secs(1);

pub(super) struct Host {
    pub(super) node: NodeHandle,
    pub(super) data: PathBuf,
    pub(super) disk_reserve: u64,
    pub(super) peers: Peers,
    /// The snapshot that was measured last, and the length of its file.
    pub(super) snapshot: Cell<(Option<LogId>, u64)>,
}

/// What was logged last.
#[derive(Default)]
struct Logged {
    verdicts: Verdicts,
    failed_transfer: Option<FailedTransfer>,
    health: SnapshotHealth,
    outage: Option<Outage>,
    warnings: Warnings,
}

impl Host {
    pub(super) async fn report(self: Rc<Self>) {
        let mut logged = Logged::default();
        let mut budget = self.peers.budget();
        loop {
            // A raise of the feature level turns the default budget on.
            if budget != self.peers.budget() {
                budget = self.peers.budget();
                self.node
                    .hear(NodeInput::MemoryShare(budget.enforced_share()));
            }
            self.report_disk_space().await;
            // Lets the node process the report.
            yield_now().await;
            self.node.with_view(|view| {
                logged.log_failed_transfer(view);
                logged.log_verdicts(&self, view);
                logged.log_snapshots(view);
                logged.log_outage(view, &self.node);
            });
            memory::release_when_tight(budget, REPORT_EVERY).await;
        }
    }

    pub(super) async fn report_disk_space(&self) {
        let in_force = self.node.with_view(|view| Some(view.snapshot()?.last));
        let (data, (measured, length)) = (self.data.clone(), self.snapshot.get());
        let measure = move || {
            let length = if measured == in_force {
                Some(length)
            } else {
                let file = in_force.map(|last| data.join("snapshots").join(name_of(last)));
                file.and_then(|file| Some(file.metadata().ok()?.len()))
            };
            (free_bytes(&data), length.unwrap_or(0))
        };
        let Ok((free, length)) = background::run("disk-space", measure).await else {
            return;
        };
        self.snapshot.set((in_force, length));
        let mut space = DiskSpace::default();
        // If the free space is unknown, assume that there is room.
        space.free = free.unwrap_or(u64::MAX);
        space.reusable = reusable_bytes();
        space.reserve = self.disk_reserve;
        space.snapshot_file = length;
        self.node.hear(NodeInput::DiskSpace(space));
    }
}

impl Logged {
    fn log_failed_transfer(&mut self, view: View<'_>) {
        let before = core::mem::replace(&mut self.failed_transfer, view.failed_transfer());
        if let Some(failed) = &self.failed_transfer
            && self.failed_transfer != before
        {
            tracing::warn!("leadership transfer failed: {}", failed.why);
        }
    }

    fn log_verdicts(&mut self, machine: &Host, view: View<'_>) {
        let now = view.verdicts();
        let before = core::mem::replace(&mut self.verdicts, now.clone());
        if now.is_disk_nearly_full && !before.is_disk_nearly_full {
            tracing::warn!(
                "the disk that holds {} has less free space than --disk-reserve-bytes: free up space",
                machine.data.display()
            );
        } else if before.is_disk_nearly_full && !now.is_disk_nearly_full {
            tracing::info!("the disk has enough free space again");
        }
        if now.only_deletes && !before.only_deletes {
            tracing::error!(
                "clients may only delete, because the disks of too many members are nearly full"
            );
        } else if before.only_deletes && !now.only_deletes {
            tracing::info!("clients may write again");
        }
        if let Some(handover) = now.handover.filter(|_| now.handover != before.handover) {
            let trouble = match handover.why {
                Unfit::FullDisk => "disk is nearly full",
                Unfit::LostDirectory => "data directory is gone or unreachable",
                _ => "data is corrupt",
            };
            let to = handover.to;
            tracing::warn!("this leader's {trouble}: transferring leadership to member {to}");
        }
        if let Some((_, to)) = now.priority_handover
            && now.priority_handover != before.priority_handover
        {
            tracing::info!(
                "transferring leadership to member {to}, whose leader-priority is higher"
            );
        }
        for clock in &now.wrong_clocks {
            let subject = format!("the clock of member {}", clock.member);
            let message = format!("{subject} is {}", describe(clock));
            self.warnings.warn_of(&subject, &message);
        }
        if let Some(warning) = api::memory::warning(machine.peers.budget(), view) {
            self.warnings.warn_of(&warning.kind, &warning.message);
        }
    }

    fn log_snapshots(&mut self, view: View<'_>) {
        let health = view.snapshot_health();
        let before = core::mem::replace(&mut self.health, health);
        if health.stalls > before.stalls {
            tracing::warn!(
                "the log has filled its share of memory-bytes and the snapshot is stuck, so this \
                 member takes no writes and gives up any leadership: check its disk"
            );
        }
        if health.long_holds > before.long_holds {
            self.warnings.warn(
                "writes were held back for more than a second, because the log filled its share of \
                 memory-bytes before the snapshot was saved: use a faster disk, or raise \
                 --memory-bytes",
            );
        }
        Damage::Memory.set(health.mismatch.map(|index| {
            format!("this member's data in memory does not match its digest at entry {index}")
        }));
        Damage::ReceivedSnapshot.set(view.rejected_snapshot().map(|(from, index)| {
            format!("rejected the snapshot of member {from} at entry {index} as corrupt")
        }));
        Damage::SentSnapshot.set(view.verdicts().complaint.map(|(id, index)| {
            format!("member {id} rejected this member's snapshot at entry {index} as corrupt")
        }));
    }

    fn log_outage(&mut self, view: View<'_>, node: &NodeHandle) {
        let before = core::mem::replace(&mut self.outage, view.outage());
        if let Some(outage) = self.outage
            && self.outage != before
            && !matches!(outage, Outage::NoLeader | Outage::AskingPeers)
        {
            let why = explain_outage(outage, view, node.now());
            tracing::warn!("this member is not serving clients: {why}");
        }
    }
}

fn describe(clock: &WrongClock) -> String {
    let seconds = clock.ahead.unsigned_abs() / 1_000_000;
    let side = if clock.ahead < 0 {
        "behind"
    } else {
        "ahead of"
    };
    if clock.is_outvoted {
        format!("{seconds} s {side} the other members' clocks: correct the time on its machine")
    } else {
        format!("{seconds} s {side} that of another member: correct whichever is wrong")
    }
}
