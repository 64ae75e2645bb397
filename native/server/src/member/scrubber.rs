//! Looks for damaged files while the data is still in memory, and replaces them.
// See docs/design-rules.md#scrubbing.

use core::cell::Cell;
use core::time::Duration;
use std::path::Path;
use std::rc::Rc;

use otterkeeper_node::node::{self, NodeInput};
use tokio::time::{sleep, timeout};

use super::facts::Host;
use crate::driver::disk::LogInspector;
use crate::lifecycle::LifecycleDriver;
use crate::os::background;
use crate::storage::files::create_folders;
use crate::storage::scrub::{self, DamagedSegment};
use crate::telemetry::damage::Damage;

/// After this time, a repair is left to the next pass.
const TIMEOUT: Duration = Duration::from_secs(30);
const POLL_EVERY: Duration = Duration::from_millis(20);
const WATCH_EVERY: Duration = Duration::from_secs(1);

pub(super) struct Scrubber {
    pub(super) host: Rc<Host>,
    pub(super) lifecycle: LifecycleDriver,
    pub(super) log: LogInspector,
    pub(super) reported: Cell<node::Damage>,
}

impl Scrubber {
    /// `may-stop` must not count on a member without its directory until the next pass.
    pub(super) async fn watch_directory(self: Rc<Self>) {
        loop {
            sleep(WATCH_EVERY).await;
            let is_gone = !self.has_directory().await;
            if is_gone != self.reported.get().directory {
                self.report().await;
            }
        }
    }

    pub(super) async fn run(self: Rc<Self>, pause: Duration) {
        loop {
            sleep(pause).await;
            if self.has_directory().await {
                self.lifecycle.repair_files().await;
                self.check_log(pause).await;
                self.check_snapshot().await;
            }
            if found() != self.reported.get() {
                self.report().await;
            }
        }
    }

    /// Reads all files now, and reports to the node. Returns whether it could check them.
    pub(super) async fn check_files(&self) -> bool {
        let mut is_checked = self.has_directory().await;
        if is_checked {
            self.lifecycle.repair_files().await;
            let has_snapshot = self.host.node.with_view(|view| view.snapshot().is_some());
            is_checked = self.check_log(Duration::ZERO).await.is_some()
                && (!has_snapshot || self.check_snapshot().await.is_some());
        }
        self.report().await;
        is_checked
    }

    /// Tells the node what is damaged. It repairs damaged data by taking a new snapshot.
    async fn report(&self) {
        self.host.report_disk_space().await;
        let damage = found();
        self.reported.set(damage);
        self.host.node.hear(NodeInput::Damage(damage));
    }

    async fn has_directory(&self) -> bool {
        if let Some(is_in_place) = self.lifecycle.has_directory().await {
            let path = self.host.data.display();
            Damage::Directory.set(match is_in_place {
                Ok(true) => None,
                Ok(false) => Some(format!(
                    "the data directory {path} is gone, or a copy has replaced it"
                )),
                Err(error) => Some(format!(
                    "the data directory {path} cannot be reached: {error}"
                )),
            });
        }
        !Damage::Directory.is_open()
    }

    async fn check_log(&self, interval: Duration) -> Option<()> {
        let extent = self.log.extent().await?;
        let scan = move |data: &Path| scrub::log(data, &extent, interval);
        let mut damaged = self.in_background(scan).await?;
        if !damaged.is_empty() {
            let extent = self.log.extent().await?;
            damaged.retain(|damage| extent.includes(damage.generation));
            if !damaged.is_empty() {
                let messages = Vec::from_iter(damaged.iter().map(|damage| &*damage.message));
                Damage::Log.found(&messages.join(", and "));
            }
            for DamagedSegment { generation, .. } in damaged {
                if extent.is_spare(generation) {
                    self.log.abandon(generation).await?.then_some(())?;
                } else {
                    self.replace_segment(generation).await?;
                }
            }
        }
        Damage::Log.repaired();
        Some(())
    }

    /// A failed write to the log stops the server and a failed repairing snapshot does not, so the
    /// snapshot comes first. A second one covers what the segment has received meanwhile.
    async fn replace_segment(&self, generation: u64) -> Option<()> {
        for _ in 0..2 {
            self.await_repair().await?;
            if self.log.abandon(generation).await? {
                return Some(());
            }
        }
        None
    }

    async fn check_snapshot(&self) -> Option<()> {
        let in_force = || self.host.node.with_view(|view| view.snapshot().cloned());
        let meta = in_force()?;
        let last = meta.last;
        if let Some(message) = self
            .in_background(move |data| scrub::snapshot(data, &meta))
            .await?
        {
            // The disk deletes a replaced file just before the node learns of that.
            sleep(10 * POLL_EVERY).await;
            (in_force()?.last == last).then_some(())?;
            Damage::Snapshot.found(&message);
            self.await_repair().await?;
        }
        Damage::Snapshot.repaired();
        Some(())
    }

    /// Reports the damage, and waits until a new snapshot is in force. Returns `None` if there is
    /// no room for it, or if the disk fails to store it.
    async fn await_repair(&self) -> Option<()> {
        let node = &self.host.node;
        self.has_directory().await.then_some(())?;
        let restore_folders = |data: &Path| create_folders(data, &["log", "snapshots"]);
        self.in_background(restore_folders).await?.ok()?;

        let (applied, before) = node.with_view(|view| (view.applied(), view.snapshot_health()));
        self.report().await;
        let is_done = || {
            node.with_view(|view| {
                view.snapshot_health().saved > before.saved
                    && view
                        .snapshot()
                        .is_some_and(|snapshot| snapshot.last.index >= applied)
            })
        };
        until(|| {
            is_done() || node.with_view(|view| view.snapshot_health()).failures > before.failures
        })
        .await;
        is_done().then_some(())
    }

    async fn in_background<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Path) -> T + Send + 'static,
    ) -> Option<T> {
        let data = self.host.data.clone();
        let done = background::run_at_low_priority("scrub", move || work(&data));
        done.await.ok()
    }
}

fn found() -> node::Damage {
    let mut damage = node::Damage::default();
    damage.directory = Damage::Directory.is_open();
    // If the directory disappears during a pass, its files look damaged too.
    damage.data = Damage::is_repairing() && !damage.directory;
    damage.metadata = Damage::Identity.is_open() && !damage.directory;
    damage
}

async fn until(holds: impl Fn() -> bool) -> Option<()> {
    let poll = async {
        while !holds() {
            sleep(POLL_EVERY).await;
        }
    };
    timeout(TIMEOUT, poll).await.ok()
}
