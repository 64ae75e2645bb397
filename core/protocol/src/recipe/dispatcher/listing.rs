//! A client's copy of the head of a queue, which watch events keep up to date.

use alloc::borrow::Cow;
use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use core::mem;

use super::names::{is_receipt, receipt, split};
use crate::service::path;

/// How many names are fetched at a time.
pub(super) const PAGE: u32 = 256;

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct Listing {
    entries: BTreeSet<String>,
    /// The claims and their receipts.
    taken: BTreeSet<String>,
    /// The [sort keys](Listing::key) of the unclaimed entries.
    free: BTreeSet<String>,
    /// Entries after this name are unknown. `None` if the listing is complete.
    horizon: Option<String>,
    /// A negative sequence number, if the counter has wrapped. Servers sort names as strings, which
    /// then differs from the queue's order, so the listing must be complete.
    wrapped: Option<i32>,
}

impl Listing {
    /// Starts with all claims, and no entries.
    pub(super) fn new(taken: &[String]) -> Self {
        let mut listing = Self {
            horizon: Some(String::new()),
            ..Self::default()
        };
        taken.iter().for_each(|name| listing.set_claim(name, true));
        listing
    }

    pub(super) fn horizon(&self) -> Option<&String> {
        self.horizon.as_ref()
    }

    /// Adds the entries that follow the horizon.
    pub(super) fn add_page<'a>(&mut self, names: impl Iterator<Item = &'a str>, has_more: bool) {
        self.horizon = None;
        names.for_each(|name| self.set_entry(name, true));
        self.horizon = has_more.then(|| self.entries.last().cloned().unwrap_or_default());
    }

    pub(super) fn set_entry(&mut self, name: &str, exists: bool) {
        if !exists {
            self.entries.remove(name);
        } else if self.horizon.as_deref().is_none_or(|last| name <= last) {
            self.entries.insert(name.into());
            if let (None, number @ Some(..0)) = (self.wrapped, split(name).1) {
                self.wrapped = number;
                for name in &mem::take(&mut self.free) {
                    self.update(name);
                }
            }
        }
        self.update(name);
    }

    pub(super) fn set_claim(&mut self, name: &str, exists: bool) {
        if exists {
            self.taken.insert(name.into());
        } else {
            self.taken.remove(name);
        }
        if !is_receipt(name) {
            self.update(name);
        }
    }

    fn update(&mut self, name: &str) {
        let key = self.key(name);
        if self.is_free(name) {
            self.free.insert(key.into_owned());
        } else {
            self.free.remove(&*key);
        }
    }

    /// A string that sorts by priority and age, and has the name as its last element.
    fn key<'a>(&self, name: &'a str) -> Cow<'a, str> {
        match self.wrapped.map(|origin| (origin, split(name))) {
            Some((origin, (prefix, Some(number)))) => {
                let rank = number.wrapping_sub(origin).abs_diff(i32::MIN);
                format!("{prefix}{rank:010}/{name}").into()
            }
            _ => name.into(),
        }
    }

    /// Forgets the tail of a growing backlog. This moves the horizon, so no page may be in flight.
    pub(super) fn trim(&mut self) {
        while self.wrapped.is_none() && self.free.len() > 8 * PAGE as usize {
            let last = self.entries.last().cloned().unwrap_or_default();
            self.set_entry(&last, false);
            self.horizon = self.entries.last().cloned();
        }
    }

    /// The unclaimed entries that are known to come first, most urgent first.
    pub(super) fn free(&self) -> impl Iterator<Item = &str> {
        let is_ordered = self.wrapped.is_none() || self.horizon.is_none();
        let keys = self.free.iter().take_while(move |_| is_ordered);
        keys.map(|key| path::name(key))
    }

    pub(super) fn is_free(&self, name: &str) -> bool {
        !self.taken.contains(name) && self.entries.contains(name)
    }

    pub(super) fn has_claims(&self) -> bool {
        self.taken.iter().any(|name| !is_receipt(name))
    }

    /// The receipts for an entry of this name.
    pub(super) fn receipts(&self, name: &str) -> impl Iterator<Item = &String> {
        let prefix = receipt(name, "");
        let later = self.taken.range(prefix.clone()..);
        later.take_while(move |name| name.starts_with(&prefix))
    }
}
