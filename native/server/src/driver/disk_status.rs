//! What the disk threads report to the driver.

use core::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::Arc;
use std::task::Wake;

use otterkeeper_node::base::id::{SaveId, WriteId};
use tokio::sync::Notify;

/// The progress of the disk threads. Each report wakes the driver.
#[derive(Default)]
pub struct DiskStatus {
    written: AtomicU64,
    saved: AtomicU64,
    discarded: AtomicU64,
    failed: AtomicBool,
    failure: std::sync::Mutex<String>,
    /// Wakes the driver, for reports of the disk and for whatever else waits for a step.
    pub(super) wakeup: Notify,
}

impl Wake for DiskStatus {
    fn wake(self: Arc<Self>) {
        self.wakeup.notify_one();
    }
}

impl DiskStatus {
    /// Reports all writes up to this one as durable.
    pub fn written(&self, id: WriteId) {
        self.written.store(id.0, Ordering::Release);
        self.wakeup.notify_one();
    }

    /// Reports all snapshot parts up to this one as durable.
    pub fn saved(&self, id: SaveId) {
        self.saved.store(id.0, Ordering::Release);
        self.wakeup.notify_one();
    }

    /// Reports that this part was not saved, and that its snapshot is lost.
    pub(super) fn discarded(&self, id: SaveId) {
        self.discarded.store(id.0, Ordering::Release);
        self.wakeup.notify_one();
    }

    /// Reports that the disk failed. The process must stop with this message.
    pub fn fail(&self, message: String) {
        if let Ok(mut failure) = self.failure.lock() {
            *failure = message;
        }
        self.failed.store(true, Ordering::Release);
        self.wakeup.notify_one();
    }

    /// The last durable write.
    #[must_use]
    pub fn last_written(&self) -> WriteId {
        WriteId(self.written.load(Ordering::Acquire))
    }

    /// The last durable part of a snapshot.
    pub(super) fn last_saved(&self) -> SaveId {
        SaveId(self.saved.load(Ordering::Acquire))
    }

    /// The last part of a snapshot that was not saved.
    pub(super) fn last_discarded(&self) -> SaveId {
        SaveId(self.discarded.load(Ordering::Acquire))
    }

    /// The message with which the process must stop, if the disk failed.
    #[must_use]
    pub fn failure(&self) -> Option<String> {
        if !self.failed.load(Ordering::Acquire) {
            return None;
        }
        let failure = self.failure.lock();
        Some(failure.map_or_else(|_| String::new(), |text| text.clone()))
    }
}
