//! Looks for damaged files while the data is still in memory, and replaces them.
// See docs/design-rules.md#scrubbing.

use core::time::Duration;
use std::path::{Path, PathBuf};
use std::thread;

use otterkeeper_node::internal::{snapshot_gain, snapshot_health};
use otterkeeper_node::lifecycle::Lifecycle;
use otterkeeper_node::node::NodeInput;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use crate::driver::NodeHandle;
use crate::driver::disk::LogInspector;
use crate::os;
use crate::peer::Peers;
use crate::storage::files::create_directory;
use crate::storage::markers;
use crate::storage::scrub::{self, DamagedSegment};
use crate::telemetry::damage::Damage;

/// After this time, a repair is left to the next pass.
const PATIENCE: Duration = Duration::from_secs(30);
const POLL_EVERY: Duration = Duration::from_millis(20);

pub(super) struct Scrubber {
    pub(super) data: PathBuf,
    pub(super) hub: NodeHandle,
    pub(super) peers: Peers,
    pub(super) log: LogInspector,
}

impl Scrubber {
    pub(super) async fn run(self, pause: Duration) {
        loop {
            sleep(pause).await;
            if self.has_directory() {
                self.peers.mend_identity();
                self.check_markers();
                self.check_log(pause).await;
                self.check_snapshot().await;
            }
        }
    }

    fn has_directory(&self) -> bool {
        let is_gone = !self.peers.data().is_in_place();
        let sentence = || format!("the data directory {} is gone", self.data.display());
        Damage::Directory.set(is_gone.then(sentence));
        !is_gone
    }

    fn check_markers(&self) {
        let mend = |life: &Lifecycle| markers::mend(&self.data, life.record().history()?);
        if let Some((name, outcome)) = self.peers.life(|life, _| mend(life)) {
            Damage::Identity.found(&format!("the file {name} cannot be read"));
            if outcome.is_ok() {
                Damage::Identity.repaired();
            }
        }
    }

    async fn check_log(&self, interval: Duration) -> Option<()> {
        let extent = self.log.extent().await?;
        let scan = move |data: &Path| scrub::log(data, &extent, interval);
        let mut damaged = self.in_background(scan).await?;
        if !damaged.is_empty() {
            let extent = self.log.extent().await?;
            damaged.retain(|it| extent.includes(it.generation));
            if !damaged.is_empty() {
                let sentences = Vec::from_iter(damaged.iter().map(|it| &*it.sentence));
                Damage::Log.found(&sentences.join(", and "));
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
            self.rewrite_snapshot().await?;
            if self.log.abandon(generation).await? {
                return Some(());
            }
        }
        None
    }

    async fn check_snapshot(&self) -> Option<()> {
        let in_force = || self.hub.with_view(|view| view.snapshot().cloned());
        let meta = in_force()?;
        let last = meta.last;
        if let Some(sentence) = self
            .in_background(move |data| scrub::snapshot(data, &meta))
            .await?
        {
            // The disk deletes a replaced file just before the node learns of that.
            sleep(10 * POLL_EVERY).await;
            (in_force()?.last == last).then_some(())?;
            Damage::Snapshot.found(&sentence);
            self.rewrite_snapshot().await?;
        }
        Damage::Snapshot.repaired();
        Some(())
    }

    /// Waits until a new snapshot is in force, which covers the present log if that gets committed.
    /// Returns `None` if there is no room for it, or if the disk fails to store it.
    async fn rewrite_snapshot(&self) -> Option<()> {
        let hub = &self.hub;
        let free = os::free_bytes(&self.data).unwrap_or(u64::MAX);
        (self.has_directory() && hub.with_view(snapshot_gain).fits(free)).then_some(())?;
        let restore_folders = |data: &Path| {
            let mut names = ["log", "snapshots"].into_iter();
            names.try_for_each(|name| create_directory(&data.join(name)))
        };
        self.in_background(restore_folders).await?.ok()?;

        let last = hub.with_view(|view| view.last().index);
        until(|| hub.with_view(|view| view.applied() >= last || view.leader().is_none())).await;
        let (applied, before) = hub.with_view(|view| (view.applied(), snapshot_health(view)));
        hub.notify(NodeInput::RewriteSnapshot);
        let is_done = || {
            hub.with_view(|view| {
                snapshot_health(view).saved > before.saved
                    && view.snapshot().is_some_and(|it| it.last.index >= applied)
            })
        };
        until(|| is_done() || hub.with_view(snapshot_health).failures > before.failures).await;
        is_done().then_some(())
    }

    /// A task of the runtime would keep a stopped server from exiting.
    async fn in_background<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Path) -> T + Send + 'static,
    ) -> Option<T> {
        let ((sender, result), data) = (oneshot::channel(), self.data.clone());
        let run = move || {
            os::lower_priority();
            drop(sender.send(work(&data)));
        };
        thread::Builder::new()
            .name("scrub".into())
            .spawn(run)
            .ok()?;
        result.await.ok()
    }
}

async fn until(holds: impl Fn() -> bool) -> Option<()> {
    let poll = async {
        while !holds() {
            sleep(POLL_EVERY).await;
        }
    };
    timeout(PATIENCE, poll).await.ok()
}
