//! Finds the keys with the most requests and the most bytes in fixed memory, with the Space-Saving
//! algorithm (Metwally, Agrawal and El Abbadi, 2005).

use std::collections::BTreeMap;

use super::recent::{Counts, Recent};

/// A key with more than this share of the total weight stays in its table.
const SLOTS: usize = 64;

#[derive(Default)]
pub(super) struct HeavyHitters {
    by_requests: Table,
    by_bytes: Table,
}

#[derive(Default)]
struct Table(Vec<Slot>);

#[derive(Default)]
struct Slot {
    key: String,
    /// Decides which slot is reused. It includes the weight of the slot's earlier keys.
    weight: u64,
    /// Only this key's own counts, so that a rare key never looks busy.
    recent: Recent,
}

impl HeavyHitters {
    pub(super) fn add(&mut self, key: &str, counts: Counts, period: u32) {
        let mut recent = Recent::default();
        recent.add(counts, period);
        self.merge(key, recent, period);
    }

    pub(super) fn merge(&mut self, key: &str, recent: Recent, period: u32) {
        let counts = recent.sum(period);
        for (table, weight) in [
            (&mut self.by_requests, counts.requests),
            (&mut self.by_bytes, counts.bytes),
        ] {
            if weight > 0
                && let Some(slot) = table.slot_for(key)
            {
                slot.weight += weight;
                slot.recent.merge(recent, period);
            }
        }
    }

    /// Lets the keys of past periods make way for new ones.
    pub(super) fn age(&mut self) {
        for slot in self.by_requests.0.iter_mut().chain(&mut self.by_bytes.0) {
            slot.weight /= 4;
        }
    }

    /// Each key, with the counts of the table that has held it longer.
    pub(super) fn entries(&self, period: u32) -> BTreeMap<&str, Recent> {
        let mut slots = Vec::from_iter(self.by_requests.0.iter().chain(&self.by_bytes.0));
        slots.sort_by_key(|slot| slot.recent.sum(period).requests);
        slots
            .into_iter()
            .map(|slot| (&*slot.key, slot.recent))
            .collect()
    }
}

impl Table {
    fn slot_for(&mut self, key: &str) -> Option<&mut Slot> {
        if let Some(position) = self.0.iter().position(|slot| slot.key == key) {
            return self.0.get_mut(position);
        }
        if self.0.len() < SLOTS {
            self.0.push(Slot::default());
        }
        let slot = self.0.iter_mut().min_by_key(|slot| slot.weight)?;
        key.clone_into(&mut slot.key);
        slot.recent = Recent::default();
        Some(slot)
    }
}
