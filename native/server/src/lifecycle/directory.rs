//! The data directory of a running server. Other threads do its file calls, one change at a time.

use core::cell::{Ref, RefCell};
use std::io;
use std::sync::Arc;

use anyhow::Context;
use otterkeeper_node::lifecycle::{History, Record};
use tokio::sync::Mutex;

use crate::os::background;
use crate::storage::files::lacks_descriptors;
use crate::storage::identity::{DataDir, Identity};
use crate::storage::markers;
use crate::telemetry::damage::Damage;

pub(super) struct Directory {
    data: Arc<DataDir>,
    /// The file that holds the lifecycle's record, as it is on disk.
    identity: RefCell<Identity>,
    /// Held during a change. Waiters get it in the order in which they asked.
    lock: Mutex<()>,
}

impl Directory {
    pub(super) fn new(data: DataDir, identity: Identity) -> Self {
        Self {
            data: Arc::new(data),
            identity: RefCell::new(identity),
            lock: Mutex::default(),
        }
    }

    pub(super) fn identity(&self) -> Ref<'_, Identity> {
        self.identity.borrow()
    }

    /// Runs `work` after all earlier changes. It must keep the identity equal to the file.
    pub(super) async fn change<T: Send + 'static>(
        &self,
        work: impl FnOnce(&DataDir, &mut Identity) -> T + Send + 'static,
    ) -> io::Result<T> {
        let _lock = self.lock.lock().await;
        let (data, mut identity) = (Arc::clone(&self.data), self.identity().clone());
        let work = move || (work(&data, &mut identity), identity);
        let (outcome, identity) = background::run("identity", work).await?;
        self.identity.replace(identity);
        Ok(outcome)
    }

    /// Waits for the changes that have been started.
    pub(super) async fn wait_until_idle(&self) {
        drop(self.lock.lock().await);
    }

    pub(super) async fn save(&self, record: Record) -> anyhow::Result<()> {
        let saved = self.change(move |data, identity| data.save(identity, &record));
        let saved = saved.await.flatten();
        saved.context("cannot store the member's identity")
    }

    pub(super) async fn save_clients(&self, clients: String) -> io::Result<()> {
        let save = move |data: &DataDir, identity: &mut Identity| {
            let mut new = identity.clone();
            new.clients = Some(clients);
            if new != *identity {
                data.store(&new)?;
                *identity = new;
            }
            Ok(())
        };
        self.change(save).await?
    }

    /// See [`DataDir::is_in_place`]. Returns `None` if that cannot be checked now.
    pub(super) async fn is_in_place(&self) -> Option<io::Result<bool>> {
        let data = Arc::clone(&self.data);
        let check = background::run("directory", move || data.is_in_place());
        check.await.ok()
    }

    /// Rewrites the file `identity` and the markers if they are damaged.
    pub(super) async fn repair(&self, record: Record) {
        let repair = move |data: &DataDir, identity: &mut Identity| {
            repair_identity(data, identity);
            if let Some(history) = record.history() {
                repair_markers(data, history);
            }
        };
        // If there is no thread for it, the next pass tries again.
        let _ = self.change(repair).await;
    }
}

/// Also rewrites the file if an older release left out the checksum.
fn repair_identity(data: &DataDir, identity: &Identity) {
    let (is_equal, has_checksum) = match data.compare(identity) {
        Err(error) if lacks_descriptors(&error) => return,
        compared => compared.unwrap_or_default(),
    };
    if !is_equal {
        Damage::Identity.found("the identity file is damaged or missing");
    }
    if is_equal && has_checksum || data.store(identity).is_ok() {
        Damage::Identity.repaired();
    }
}

fn repair_markers(data: &DataDir, history: &History) {
    if let Some((name, outcome)) = markers::repair(data.path(), history) {
        Damage::Identity.found(&format!("the file {name} cannot be read"));
        if outcome.is_ok() {
            Damage::Identity.repaired();
        }
    }
}
