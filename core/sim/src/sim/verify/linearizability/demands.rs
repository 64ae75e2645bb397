//! What replies demand of the order. A version that only grows must not pass a value while an
//! operation that saw that value is still to be placed, and each version of such a key held one
//! value. These constraints let the search backtrack early, and never exclude a valid order.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::state::State;
use super::{Cell, History, Outcome, Start, Step};

/// A key, or the counter under the key if the first part is true.
type Slot = (bool, usize);
/// A version or a sequence number, or -1 for none.
type Height = i64;

/// The key holds no value.
const NOTHING: Height = -1;

/// The demands of the operations of one group that are not placed yet.
pub(super) struct Demands {
    /// Keys whose value cannot vanish, so that versions and numbers only grow.
    rising: BTreeSet<usize>,
    /// The value of each version of such a key, as far as replies show it.
    held: BTreeMap<(usize, u64), u64>,
    /// For each operation, the height that its slots may have at most when it is placed.
    of: Vec<Vec<(Slot, Height)>>,
    /// The heights that the open operations demand, with the number of operations that demand each.
    open: BTreeMap<Slot, BTreeMap<Height, u32>>,
}

impl Demands {
    pub(super) fn new(history: &History, start: &Start, group: &[usize]) -> Self {
        let all = || group.iter().map(|n| &history.operations[*n].what);
        let mut rising = BTreeSet::new();
        let mut falling = start.unsteady();
        let mut held = BTreeMap::new();
        for what in all() {
            if let Outcome::Look { key, .. } = what {
                rising.insert(*key);
            }
            if let Outcome::Read { key, seen } = what {
                rising.insert(*key);
                if let Some(Cell { value, version, .. }) = seen {
                    held.entry((*key, *version)).or_insert(*value);
                }
            }
            for step in what.steps() {
                let done = matches!(what, Outcome::Done(_));
                match *step {
                    Step::Create { key, value, mortal } => {
                        rising.insert(key);
                        if mortal {
                            falling.insert(key);
                        }
                        if done {
                            held.entry((key, 0)).or_insert(value);
                        }
                    }
                    Step::Set {
                        key, value, then, ..
                    } => {
                        rising.insert(key);
                        if let Some(version) = then.filter(|_| done) {
                            held.entry((key, version)).or_insert(value);
                        }
                    }
                    Step::Delete { key, .. } if !matches!(what, Outcome::Refused { .. }) => {
                        falling.insert(key);
                    }
                    Step::Next { parent, .. } => {
                        rising.insert(parent);
                    }
                    _ => {}
                }
            }
        }
        rising.retain(|key| !falling.contains(key));
        held.retain(|(key, _), _| rising.contains(key));
        let of = all().map(|what| demands(what, &rising)).collect();
        let mut demands = Self {
            rising,
            held,
            of,
            open: BTreeMap::new(),
        };
        (0..group.len()).for_each(|place| demands.put_back(place));
        demands
    }

    /// An operation is placed.
    pub(super) fn take(&mut self, place: usize) {
        for (slot, height) in &self.of[place] {
            let Some(open) = self.open.get_mut(slot) else {
                continue;
            };
            if let Some(count) = open.get_mut(height) {
                *count -= 1;
                if *count == 0 {
                    open.remove(height);
                }
            }
        }
    }

    /// Undoes the placement of an operation.
    pub(super) fn put_back(&mut self, place: usize) {
        for (slot, height) in &self.of[place] {
            let open = self.open.entry(*slot).or_default();
            *open.entry(*height).or_default() += 1;
        }
    }

    /// Whether all open operations can still follow this one, after what it wrote.
    pub(super) fn are_met(&self, what: &Outcome, state: &State<'_>) -> bool {
        let (Outcome::Done(steps) | Outcome::Unknown(steps)) = what else {
            return true;
        };
        steps.iter().all(|step| {
            let (slot, height) = match *step {
                Step::Create { key, .. } | Step::Set { key, .. } if self.rising.contains(&key) => {
                    let Some(cell) = state.cell(key) else {
                        return true;
                    };
                    let held = self.held.get(&(key, cell.version));
                    if held.is_some_and(|held| *held != cell.value) {
                        return false;
                    }
                    ((false, key), height(cell.version))
                }
                Step::Next {
                    parent,
                    number: Some(number),
                } if self.rising.contains(&parent) => ((true, parent), height(number)),
                _ => return true,
            };
            let lowest = self.open.get(&slot).and_then(|open| open.keys().next());
            lowest.is_none_or(|lowest| height <= *lowest)
        })
    }
}

/// The height that slots may have at most when this operation is placed.
fn demands(what: &Outcome, rising: &BTreeSet<usize>) -> Vec<(Slot, Height)> {
    let mut demands: Vec<(Slot, Height)> = Vec::new();
    let mut demand = |slot: Slot, height: Height| {
        // Only an operation's first step on a slot sees what other operations wrote.
        if demands.iter().all(|(other, _)| *other != slot) {
            demands.push((slot, height));
        }
    };
    match what {
        Outcome::Read { key, seen } if rising.contains(key) => {
            let seen = seen.map_or(NOTHING, |cell| height(cell.version));
            demand((false, *key), seen);
        }
        Outcome::Look { key, version, .. } if rising.contains(key) => {
            demand((false, *key), version.map_or(NOTHING, height));
        }
        Outcome::Done(steps) => {
            for step in steps {
                match *step {
                    Step::Create { key, .. } if rising.contains(&key) => {
                        demand((false, key), NOTHING);
                    }
                    Step::Set {
                        key,
                        then: Some(then),
                        ..
                    } if rising.contains(&key) => demand((false, key), height(then) - 1),
                    Step::Check {
                        key,
                        version: Some(version),
                    } if rising.contains(&key) => demand((false, key), height(version)),
                    Step::Next {
                        parent,
                        number: Some(number),
                    } if rising.contains(&parent) => demand((true, parent), height(number) - 1),
                    _ => {}
                }
            }
        }
        _ => {}
    }
    demands
}

fn height(number: u64) -> Height {
    Height::try_from(number).unwrap_or(Height::MAX)
}
