//! The changes of the workload's znodes, as replies have shown them, and how long each state is
//! known to have lasted. A reply with a given zxid must show the latest change up to that zxid. A
//! lost write, a write that took effect twice and a stale reply are contradictions to that.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;

use super::marks::{Mark, Target, of_zxid};
use super::{Verdict, broken};
use crate::base::id::Index;
use crate::base::map::{Item, Key, Map};
use crate::sim::Property;

/// Changes that are kept of each znode. No seed of the usual length makes more.
const CHANGES: usize = 4_096;

/// The state of a znode after a change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum State {
    There {
        version: Option<i32>,
        czxid: Option<Index>,
        mark: Option<Mark>,
    },
    Gone,
}

#[derive(Clone, Copy, Debug)]
struct Fact {
    at: Index,
    state: State,
    /// The next change came after this zxid.
    until: Index,
}

impl Item for Fact {
    fn key(&self) -> Key<'_> {
        of_zxid(self.at)
    }
}

#[derive(Clone, Default)]
struct History {
    facts: Map<Fact>,
    /// Changes before this zxid are not kept.
    kept_from: Index,
    /// An acknowledged delete. From the second zxid on, only a znode that was created after the
    /// first can exist.
    deleted: Option<(Index, Index)>,
    /// The number of writes that were sent.
    writes: u64,
    /// Whether a scripted or interactive client changed the znode, so that it is not checked.
    wild: bool,
}

impl History {
    /// The latest known change up to a zxid.
    fn newest(&self, zxid: Index) -> Option<Fact> {
        self.facts.range(of_zxid(zxid)).next().copied()
    }

    /// Keeps a change. Returns whether the oldest one was dropped for it.
    fn learn(&mut self, fact: Fact) -> bool {
        if fact.at < self.kept_from {
            return false;
        }
        self.facts.insert(fact);
        if self.facts.len() <= CHANGES {
            return false;
        }
        let newer = self.facts.iter().take(CHANGES).last().copied();
        let oldest = self.facts.iter().last().map(|fact| fact.at);
        if let (Some(newer), Some(oldest)) = (newer, oldest) {
            self.facts.remove(of_zxid(oldest));
            self.kept_from = newer.at;
        }
        true
    }
}

#[derive(Clone, Default)]
pub(super) struct Znodes {
    histories: BTreeMap<Target, History>,
    /// The number of changes that were dropped.
    pub(super) forgotten: u64,
}

impl Znodes {
    fn of(&mut self, place: Target) -> &mut History {
        self.histories.entry(place).or_default()
    }

    /// A write was sent.
    pub(super) fn sent(&mut self, place: Target) {
        self.of(place).writes += 1;
    }

    /// The znode is not checked from here on.
    pub(super) fn wild(&mut self, place: Target) {
        self.of(place).wild = true;
    }

    /// A delete was acknowledged at `zxid`. The request was sent when `after` had been seen.
    pub(super) fn deleted(&mut self, place: Target, after: Index, zxid: Index) {
        self.of(place).deleted = Some((after, zxid));
    }

    /// Whether the znode surely existed at or before a zxid.
    pub(super) fn was_there(&self, place: Target, zxid: Index) -> bool {
        self.histories.get(&place).is_some_and(|history| {
            let mut facts = history.facts.range(of_zxid(zxid));
            !history.wild && facts.any(|fact| fact.state != State::Gone)
        })
    }

    /// The znode holds data that no client of the workload wrote.
    pub(super) fn phantom(&self, place: Target, what: &str) -> Verdict {
        if self
            .histories
            .get(&place)
            .is_some_and(|history| history.wild)
        {
            return Ok(());
        }
        lost(format!("{place:?} holds {what}, which no client wrote"))
    }

    /// The change at `changed` was still the latest one at `zxid`. Returns whether the znode is
    /// checked.
    pub(super) fn observe(
        &mut self,
        place: Target,
        changed: Index,
        zxid: Index,
        state: State,
    ) -> Verdict<bool> {
        let history = self.of(place);
        let State::There { version, czxid, .. } = state else {
            return Ok(false);
        };
        if history.wild {
            return Ok(false);
        }
        if let (Some(czxid), Some((low, high))) = (czxid, history.deleted)
            && high <= zxid
            && czxid <= low
        {
            return lost(format!(
                "{place:?} created at {czxid} exists at {zxid}, but it was deleted by {high}"
            ));
        }
        if version.is_some_and(|version| history.writes < version as u64) {
            return lost(format!(
                "{place:?} has version {version:?} after {} writes",
                history.writes
            ));
        }
        if let Some(later) = history.newest(zxid).filter(|fact| changed < fact.at) {
            return lost(format!(
                "{place:?} is shown at {zxid} as it was at {changed}; it was changed at {}",
                later.at
            ));
        }
        if let Some(before) = history.newest(changed.prev()) {
            if changed <= before.until {
                return lost(format!(
                    "{place:?} was changed at {changed}; at {} it was shown as created at {}",
                    before.until, before.at
                ));
            }
            if let State::There {
                version: Some(old),
                czxid: made,
                ..
            } = before.state
                && let Some(new) = version
                && made == czxid
                && new <= old
            {
                return lost(format!(
                    "{place:?} has version {new} at {changed} and {old} at {}",
                    before.at
                ));
            }
        }
        match history.facts.get_mut(of_zxid(changed)) {
            Some(fact) => {
                fact.until = fact.until.max(zxid);
                merge(place, changed, &mut fact.state, state)?;
            }
            None => {
                let forgot = history.learn(Fact {
                    at: changed,
                    state,
                    until: zxid,
                });
                self.forgotten += u64::from(forgot);
            }
        }
        Ok(true)
    }

    /// The znode did not exist at `zxid`.
    pub(super) fn absent(&mut self, place: Target, zxid: Index) -> Verdict {
        let history = self.of(place);
        if history.wild {
            return Ok(());
        }
        // A znode that is absent in two states may have existed between them.
        if let Some(fact) = history.newest(zxid)
            && fact.state != State::Gone
        {
            if place.stays() {
                return lost(format!(
                    "{place:?} made by {} is gone at {zxid}; no client deletes it",
                    fact.at
                ));
            }
            if zxid <= fact.until {
                return lost(format!(
                    "{place:?} is gone at {zxid}, but it existed from {} to {}",
                    fact.at, fact.until
                ));
            }
        }
        if history.facts.get(of_zxid(zxid)).is_none() {
            let forgot = history.learn(Fact {
                at: zxid,
                state: State::Gone,
                until: zxid,
            });
            self.forgotten += u64::from(forgot);
        }
        Ok(())
    }
}

/// Checks that two replies show the same change.
fn merge(place: Target, at: Index, old: &mut State, new: State) -> Verdict {
    let (
        State::There {
            version,
            czxid,
            mark,
        },
        State::There {
            version: new_version,
            czxid: new_czxid,
            mark: new_mark,
        },
    ) = (old, new)
    else {
        return lost(format!("{place:?} both exists and does not exist at {at}"));
    };
    if agree(version, new_version) & agree(czxid, new_czxid) & agree(mark, new_mark) {
        Ok(())
    } else {
        lost(format!("{place:?} has two different states at {at}"))
    }
}

fn agree<T: PartialEq + Copy>(old: &mut Option<T>, new: Option<T>) -> bool {
    match (*old, new) {
        (Some(old), Some(new)) => old == new,
        (None, Some(_)) => {
            *old = new;
            true
        }
        _ => true,
    }
}

fn lost<T>(text: String) -> Verdict<T> {
    broken(Property::NoLostWrite, text)
}
