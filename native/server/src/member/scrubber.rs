//! Looks for damaged files while the data is still in memory, and replaces them.
// See docs/design-rules.md#scrubbing.

use core::time::Duration;
use std::path::{Path, PathBuf};
use std::thread;

use otterkeeper_node::internal::{snapshot_gain, snapshot_health};
use otterkeeper_node::node::NodeInput;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use crate::driver::NodeHandle;
use crate::driver::disk::LogInspector;
use crate::os;
use crate::peer::Peers;
use crate::storage::files::create_directory;
use crate::storage::scrub;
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
                self.check_log().await;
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

    /// A write that fails stops the server, so a repair must not be the one to try.
    async fn can_write(&self) -> Option<()> {
        let free = os::free_bytes(&self.data).unwrap_or(u64::MAX);
        (self.has_directory() && self.hub.with_view(snapshot_gain).fits(free)).then_some(())?;
        let probe = |data: &Path| {
            ["log", "snapshots"].into_iter().try_for_each(|name| {
                create_directory(&data.join(name))?;
                tempfile::tempfile_in(data.join(name))?.sync_all()
            })
        };
        self.in_background(probe).await?.ok()
    }

    async fn check_log(&self) -> Option<()> {
        let extent = self.log.extent().await?;
        if let Some(damaged) = self
            .in_background(move |data| scrub::log(data, &extent))
            .await?
            && self.log.extent().await?.includes(damaged.generation)
        {
            Damage::Log.found(&damaged.sentence);
            self.can_write().await?;
            if !self.log.abandon(damaged.generation).await? {
                self.rewrite_snapshot().await?;
                self.log.abandon(damaged.generation).await?.then_some(())?;
            }
        }
        Damage::Log.repaired();
        Some(())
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
            self.can_write().await?;
            self.rewrite_snapshot().await?;
        }
        Damage::Snapshot.repaired();
        Some(())
    }

    /// Waits until a new snapshot is in force, which covers the present log if that gets committed.
    async fn rewrite_snapshot(&self) -> Option<()> {
        let hub = &self.hub;
        let last = hub.with_view(|view| view.last().index);
        until(|| hub.with_view(|view| view.applied() >= last || view.leader().is_none())).await;
        let (applied, saved) = hub.with_view(|view| (view.applied(), snapshot_health(view).saved));
        hub.notify(NodeInput::RewriteSnapshot);
        until(|| {
            hub.with_view(|view| {
                snapshot_health(view).saved > saved
                    && view.snapshot().is_some_and(|it| it.last.index >= applied)
            })
        })
        .await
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
