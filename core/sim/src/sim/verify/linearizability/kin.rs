//! Parents and children of keys, and the keys that an operation touches because of them.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::{History, Outcome, Start, Step, get};

/// Parents and children of keys.
pub(super) struct Kin {
    parents: Vec<Option<usize>>,
    children: Vec<Vec<usize>>,
}

impl Kin {
    pub(super) fn new(history: &History) -> Self {
        let parents = history.parents.clone();
        let count = parents.iter().flatten().max().map_or(0, |most| most + 1);
        let mut children = alloc::vec![Vec::new(); count];
        for (key, parent) in parents.iter().enumerate() {
            if let Some(parent) = *parent {
                children[parent].push(key);
            }
        }
        Self { parents, children }
    }

    /// The parent of a key. `None` directly below the root, which always exists.
    pub(super) fn parent(&self, key: usize) -> Option<usize> {
        get(&self.parents, key)
    }

    /// The children of a key, in order.
    pub(super) fn children(&self, key: usize) -> &[usize] {
        self.children.get(key).map_or(&[], Vec::as_slice)
    }

    /// The keys that an operation depends on or changes.
    pub(super) fn touched(&self, what: &Outcome) -> Vec<usize> {
        let mut touched = self.named(what);
        let list = |touched: &mut Vec<usize>, key| touched.extend(self.children(key));
        if let Outcome::Look {
            key,
            children: Some(_),
            ..
        } = what
        {
            list(&mut touched, *key);
        }
        for step in what.steps() {
            if let Step::Delete { key, .. } = step {
                list(&mut touched, *key);
            }
        }
        touched.sort_unstable();
        touched.dedup();
        touched
    }

    /// The keys that an operation names, with the parents of those that it creates or deletes.
    pub(super) fn named(&self, what: &Outcome) -> Vec<usize> {
        if let Outcome::Read { key, .. } | Outcome::Look { key, .. } = what {
            return alloc::vec![*key];
        }
        let mut named = Vec::new();
        for step in what.steps() {
            let key = step.key();
            named.push(key);
            if let Step::Create { .. } | Step::Delete { .. } = step {
                named.extend(self.parent(key));
            }
        }
        named
    }

    /// The keys that may change. Operations that only read the same unchanging key are independent.
    pub(super) fn moving(history: &History, start: &Start) -> BTreeSet<usize> {
        let mut moving = start.unsteady();
        for operation in &history.operations {
            if let Outcome::Done(steps) | Outcome::Unknown(steps) = &operation.what {
                let writes = steps
                    .iter()
                    .filter(|step| !matches!(step, Step::Check { .. }));
                moving.extend(writes.map(Step::key));
            }
        }
        moving
    }
}
