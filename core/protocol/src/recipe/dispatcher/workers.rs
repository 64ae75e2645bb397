//! A dispatcher's workers, indexed so that an event or a request does not visit all of them.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;
use litemap::LiteMap;

use super::{JobEvent, Verdict};
use crate::base::id::Index;

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct Worker {
    /// A random ID, which names its receipts.
    pub(super) unique: String,
    /// The data of its claim, which no other claim has.
    pub(super) label: Bytes,
    /// The entry that it has claimed, or may have.
    pub(super) entry: Option<String>,
    /// The zxid that created its claim, once known. It identifies a claim whose data was replaced.
    pub(super) token: Index,
    pub(super) claim_version: i32,
    /// The zxid that created the entry that `job` was read from, and its version.
    pub(super) entry_czxid: Index,
    pub(super) entry_version: i32,
    /// Whether its claim was made with a receipt, which is not known to be gone.
    pub(super) has_receipt: bool,
    /// The receipts that others have created for its entry since it sent its claim. That claim
    /// cannot have deleted them.
    pub(super) rival_receipts: Vec<String>,
    /// Whether the claim was its own when it was last read, and no event has put that in doubt.
    pub(super) is_verified: bool,
    /// The entry's value as last read, once the worker has received it.
    pub(super) job: Option<Bytes>,
    pub(super) verdict: Option<Verdict>,
    /// Whether its entry was deleted or skipped before it received the job, so that it drops the
    /// claim and keeps waiting.
    pub(super) is_orphaned: bool,
    /// Whether the outcome of its last write is unknown.
    pub(super) is_in_doubt: bool,
    /// What to report once the claim has been given back.
    pub(super) failure: Option<JobEvent>,
}

/// The request that a worker is waiting for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Need {
    Claim,
    Verification,
    Release,
}

impl Worker {
    pub(super) const fn need(&self) -> Option<Need> {
        match (&self.entry, self.is_verified) {
            (None, _) => Some(Need::Claim),
            (_, false) => Some(Need::Verification),
            _ if self.verdict.is_some() || self.is_orphaned => Some(Need::Release),
            _ => None,
        }
    }
}

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct Workers {
    all: LiteMap<u64, Box<Worker>>,
    /// The sorted IDs of the workers with each [`Need`].
    needy: [Vec<u64>; 3],
    /// The workers that may have changed since `needy` was last brought up to date.
    changed: Vec<u64>,
    /// Which worker has each entry.
    holders: LiteMap<String, u64>,
}

impl Workers {
    pub(super) fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    pub(super) fn insert(&mut self, id: u64, worker: Worker) {
        self.changed.push(id);
        self.all.insert(id, Box::new(worker));
    }

    pub(super) fn remove(&mut self, id: u64) -> Option<Box<Worker>> {
        self.assign(id, None);
        self.all.remove(&id)
    }

    pub(super) fn get(&self, id: u64) -> Option<&Worker> {
        self.all.get(&id).map(|worker| &**worker)
    }

    /// The caller must leave [`Worker::entry`] to [`Workers::assign`].
    pub(super) fn get_mut(&mut self, id: u64) -> Option<&mut Worker> {
        self.changed.push(id);
        self.all.get_mut(&id).map(|worker| &mut **worker)
    }

    pub(super) fn assign(&mut self, id: u64, entry: Option<&str>) {
        let Some(worker) = self.get_mut(id) else {
            return;
        };
        let old = core::mem::replace(&mut worker.entry, entry.map(String::from));
        if let Some(old) = old.filter(|old| self.holder(old) == Some(id)) {
            self.holders.remove(&old);
        }
        if let Some(entry) = entry {
            self.holders.insert(entry.into(), id);
        }
    }

    pub(super) fn holder(&self, entry: &str) -> Option<u64> {
        self.holders.get(entry).copied()
    }

    /// The first workers with this need.
    pub(super) fn needing(&mut self, need: Need, limit: usize) -> Vec<u64> {
        while let Some(id) = self.changed.pop() {
            let wanted = self
                .get(id)
                .and_then(Worker::need)
                .map(|need| need as usize);
            for (index, ids) in self.needy.iter_mut().enumerate() {
                match (ids.binary_search(&id), wanted == Some(index)) {
                    (Ok(position), false) => drop(ids.remove(position)),
                    (Err(position), true) => ids.insert(position, id),
                    _ => {}
                }
            }
        }
        let ids = &self.needy[need as usize];
        ids[..ids.len().min(limit)].to_vec()
    }

    /// Visits all workers, so it is for rare events.
    pub(super) fn select(&self, wanted: fn(&Worker) -> bool) -> Vec<u64> {
        let workers = self.all.iter().filter(|(_, worker)| wanted(worker));
        workers.map(|(id, _)| *id).collect()
    }
}
