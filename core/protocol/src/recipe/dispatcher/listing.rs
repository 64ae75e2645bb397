//! A client's copy of the head of a queue, which watch events keep up to date.

use alloc::collections::BTreeSet;
use alloc::string::String;

/// How many names are fetched at a time.
pub(super) const PAGE: u32 = 256;

#[derive(Debug)]
pub(super) struct Listing {
    entries: BTreeSet<String>,
    taken: BTreeSet<String>,
    /// Entries after this name are unknown. `None` if the listing is complete.
    horizon: Option<String>,
}

impl Listing {
    /// Starts with all claims, and no entries.
    pub(super) fn new(taken: &[String]) -> Self {
        let mut listing = Self {
            entries: BTreeSet::new(),
            taken: BTreeSet::new(),
            horizon: Some(String::new()),
        };
        listing.taken.extend(taken.iter().cloned());
        listing
    }

    pub(super) fn horizon(&self) -> Option<&String> {
        self.horizon.as_ref()
    }

    /// Adds the entries that follow the horizon.
    pub(super) fn add_page(&mut self, names: impl Iterator<Item = String>, has_more: bool) {
        self.entries.extend(names);
        self.horizon = has_more.then(|| self.entries.last().cloned().unwrap_or_default());
    }

    pub(super) fn set_entry(&mut self, name: &str, exists: bool) {
        if !exists {
            self.entries.remove(name);
        } else if self.horizon.as_deref().is_none_or(|last| name <= last) {
            self.entries.insert(name.into());
        }
    }

    pub(super) fn set_claim(&mut self, name: &str, exists: bool) {
        if exists {
            self.taken.insert(name.into());
        } else {
            self.taken.remove(name);
        }
    }

    /// Forgets the tail of a growing backlog. This moves the horizon, so no page may be in flight.
    pub(super) fn trim(&mut self) {
        while self.entries.len() > self.taken.len() + 8 * PAGE as usize {
            self.entries.pop_last();
            self.horizon = self.entries.last().cloned();
        }
    }

    /// The unclaimed entries, most urgent first.
    pub(super) fn free(&self) -> impl Iterator<Item = &String> {
        self.entries.iter().filter(|it| !self.taken.contains(*it))
    }

    pub(super) fn is_free(&self, name: &str) -> bool {
        self.entries.contains(name) && !self.taken.contains(name)
    }
}
