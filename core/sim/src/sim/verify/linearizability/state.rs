//! The state after the operations that are placed, and whether one more fits there.
//!
//! A mortal value may have vanished at any moment without an operation, and an unknown value may be
//! any. The search makes no choice for either: both stay as they are until a reply shows more. That
//! excludes no order, because a mortal value can still vanish right before it has to be absent. It
//! may allow a few orders too many: of the children of a value that vanishes only the nearest are
//! considered, and values of one session may vanish at different moments.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use litemap::LiteMap;

use super::kin::Kin;
use super::{Cell, Outcome, Reason, Start, Step, get};
use crate::sim::hash::mix;

/// Values and counters, with what restores an earlier state.
pub(super) struct State<'a> {
    kin: &'a Kin,
    cells: LiteMap<usize, Cell>,
    counters: LiteMap<usize, u64>,
    vague: BTreeSet<usize>,
    undo: Vec<Undo>,
    /// Keys whose values must have vanished before the operation that is being placed.
    ended: Vec<usize>,
    /// A hash of values, counters and placed operations. Each part can be added or taken out alone.
    fingerprint: (u64, u64),
}

enum Undo {
    Cell(usize, Option<Cell>),
    Counter(usize, Option<u64>),
    Vague(usize),
}

impl<'a> State<'a> {
    /// The state of these keys and their children. The children matter because they keep a mortal
    /// value from vanishing.
    pub(super) fn new<'b>(
        kin: &'a Kin,
        start: &Start,
        keys: impl Iterator<Item = &'b usize>,
    ) -> Self {
        let mut state = Self {
            kin,
            cells: LiteMap::new(),
            counters: LiteMap::new(),
            vague: BTreeSet::new(),
            undo: Vec::new(),
            ended: Vec::new(),
            fingerprint: (0, 0),
        };
        for key in keys.flat_map(|key| kin.children(*key).iter().chain([key])) {
            let key = *key;
            if let Some(number) = get(&start.counters, key) {
                state.counters.insert(key, number);
            }
            if let Some(cell) = get(&start.cells, key) {
                state.cells.insert(key, cell);
            }
            if start.vague.contains(&key) {
                state.vague.insert(key);
            }
        }
        state
    }

    pub(super) fn cell(&self, key: usize) -> Option<Cell> {
        self.cells.get(&key).copied()
    }

    pub(super) fn counter(&self, parent: usize) -> Option<u64> {
        self.counters.get(&parent).copied()
    }

    pub(super) fn is_vague(&self, key: usize) -> bool {
        self.vague.contains(&key)
    }

    pub(super) const fn fingerprint(&self) -> (u64, u64) {
        self.fingerprint
    }

    /// The present state, for `take_back`.
    pub(super) fn mark(&self) -> usize {
        self.undo.len()
    }

    /// Places an operation if its outcome fits here. If not, the caller takes back the steps that
    /// were done.
    pub(super) fn place(&mut self, what: &Outcome) -> bool {
        match what {
            Outcome::Read { key, seen: None } => self.may_lack(*key),
            Outcome::Read {
                key,
                seen: Some(seen),
            } => {
                if self.vague.contains(key) {
                    self.put(*key, Some(seen.unsure()));
                    return true;
                }
                self.cell(*key).is_some_and(|cell| cell.shows(*seen))
            }
            Outcome::Look {
                key,
                version,
                children,
            } => self.look(*key, *version, children.as_deref()),
            Outcome::Done(steps) | Outcome::Unknown(steps) => {
                steps.iter().all(|step| self.step(step, None))
            }
            Outcome::Refused { steps, at, why } => {
                let undo = self.mark();
                self.ended.clear();
                let last = steps.get(*at);
                let mut before = steps.iter().take(*at);
                let fits = before.all(|step| self.step(&step.without_reply(), None))
                    && last.is_some_and(|step| self.step(step, Some(*why)));
                // No step took effect, but values that had vanished stay absent.
                self.take_back(undo);
                for key in core::mem::take(&mut self.ended) {
                    if fits && self.may_end(key) {
                        self.end(key);
                    }
                }
                fits
            }
        }
    }

    fn look(&mut self, key: usize, version: Option<u64>, children: Option<&[usize]>) -> bool {
        let Some(version) = version else {
            return self.may_lack(key);
        };
        if !self.vague.contains(&key) && self.cell(key).is_none_or(|cell| cell.version != version) {
            return false;
        }
        let Some(names) = children else {
            return true;
        };
        let kin = self.kin;
        kin.children(key).iter().all(|child| {
            if names.binary_search(child).is_ok() {
                self.may_hold(*child)
            } else {
                self.may_lack(*child)
            }
        })
    }

    /// Executes a step if it fits here, or checks that it can have failed for this reason.
    fn step(&mut self, step: &Step, refused: Option<Reason>) -> bool {
        let key = step.key();
        match (*step, refused) {
            (Step::Create { .. }, Some(Reason::Absent)) => {
                let parent = self.kin.parent(key);
                parent.is_some_and(|parent| self.may_lack(parent))
            }
            (Step::Create { .. }, Some(Reason::There)) => self.may_hold(key),
            (Step::Create { value, mortal, .. }, None) => {
                let parent = self.kin.parent(key);
                if parent.is_some_and(|parent| !self.may_hold(parent)) || !self.may_lack(key) {
                    return false;
                }
                let version = 0;
                self.put(
                    key,
                    Some(Cell {
                        value,
                        version,
                        mortal,
                    }),
                );
                self.begin_count(key);
                true
            }
            (_, Some(Reason::Absent)) => self.may_lack(key),
            (
                Step::Check { version, .. }
                | Step::Set { version, .. }
                | Step::Delete { version, .. },
                Some(Reason::Version),
            ) => {
                version.is_some() && self.may_hold(key) && !self.is_in(key, version)
                    || version.is_some() && self.vague.contains(&key)
            }
            (Step::Delete { version, .. }, Some(Reason::Children)) => {
                let children = self.kin.children(key);
                self.is_in(key, version) && children.iter().any(|child| self.may_hold(*child))
            }
            (Step::Check { version, .. }, None) => self.is_in(key, version),
            (
                Step::Set {
                    value,
                    version,
                    then,
                    ..
                },
                None,
            ) => self.set(key, value, version, then),
            (Step::Delete { version, .. }, None) => {
                let kin = self.kin;
                let mut children = kin.children(key).iter();
                if !self.is_in(key, version) || !children.all(|child| self.may_lack(*child)) {
                    return false;
                }
                self.put(key, None);
                self.begin_count(key);
                true
            }
            (Step::Next { number, .. }, None) => {
                if !self.may_hold(key) {
                    return false;
                }
                // An unknown number can always lie between two others.
                let Some(number) = number else { return true };
                let before = self.counter(key);
                if before.is_some_and(|before| number <= before) {
                    return false;
                }
                self.undo.push(Undo::Counter(key, before));
                self.count(key, Some(number));
                true
            }
            (_, Some(_)) => false,
        }
    }

    fn set(&mut self, key: usize, value: u64, version: Option<u64>, then: Option<u64>) -> bool {
        if !self.is_in(key, version) {
            return false;
        }
        let cell = match self.cell(key) {
            Some(cell) => Cell {
                value,
                version: cell.version + 1,
                ..cell
            },
            // Only the reply or the wanted version tells the version.
            None => match then.or_else(|| version.map(|version| version + 1)) {
                Some(version) => Cell {
                    value,
                    version,
                    mortal: true,
                },
                None => return true,
            },
        };
        self.put(key, Some(cell));
        then.is_none_or(|then| then == cell.version)
    }

    /// Whether the key may currently hold a value.
    fn may_hold(&self, key: usize) -> bool {
        self.cells.contains_key(&key) || self.vague.contains(&key)
    }

    /// Whether the key can hold a value in this version, if one is given.
    fn is_in(&self, key: usize, version: Option<u64>) -> bool {
        match self.cell(key) {
            Some(cell) => version.is_none_or(|version| version == cell.version),
            None => self.vague.contains(&key),
        }
    }

    /// Whether the key may currently be absent. If so, it is absent from here on.
    fn may_lack(&mut self, key: usize) -> bool {
        if !self.may_hold(key) {
            return true;
        }
        if !self.may_end(key) {
            return false;
        }
        self.end(key);
        true
    }

    /// Whether the value can have vanished. A child that cannot vanish keeps it.
    fn may_end(&self, key: usize) -> bool {
        let ends = |key: &usize| self.cells.get(key).is_none_or(|cell| cell.mortal);
        ends(&key) && self.kin.children(key).iter().all(ends)
    }

    /// The value has vanished, and with it those directly below.
    fn end(&mut self, key: usize) {
        let kin = self.kin;
        for key in kin.children(key).iter().chain([&key]) {
            if self.may_hold(*key) {
                self.put(*key, None);
                self.begin_count(*key);
                self.ended.push(*key);
            }
        }
    }

    /// Resets the key's sequence counter.
    fn begin_count(&mut self, key: usize) {
        if let Some(before) = self.counter(key) {
            self.undo.push(Undo::Counter(key, Some(before)));
            self.count(key, None);
        }
    }

    /// The value of the key is known from here on.
    fn put(&mut self, key: usize, cell: Option<Cell>) {
        if self.vague.remove(&key) {
            self.mix_in([4, key as u64, 0, 0]);
            self.undo.push(Undo::Vague(key));
        }
        self.undo.push(Undo::Cell(key, self.cell(key)));
        self.hold(key, cell);
    }

    fn hold(&mut self, key: usize, cell: Option<Cell>) {
        let part = |cell: Cell| {
            let kind = if cell.mortal { 5 } else { 1 };
            [kind, key as u64, cell.value, cell.version]
        };
        let old = match cell {
            Some(cell) => self.cells.insert(key, cell),
            None => self.cells.remove(&key),
        };
        for cell in old.into_iter().chain(cell) {
            self.mix_in(part(cell));
        }
    }

    fn count(&mut self, parent: usize, number: Option<u64>) {
        let old = match number {
            Some(number) => self.counters.insert(parent, number),
            None => self.counters.remove(&parent),
        };
        for number in old.into_iter().chain(number) {
            self.mix_in([2, parent as u64, number, 0]);
        }
    }

    /// Adds an operation to the fingerprint, or takes it out.
    pub(super) fn toggle(&mut self, place: usize) {
        self.mix_in([3, place as u64, 0, 0]);
    }

    /// Adds a part to the fingerprint, or takes it out.
    fn mix_in(&mut self, part: [u64; 4]) {
        let of = |seed| part.iter().fold(seed, |hash, word| mix(hash, *word));
        self.fingerprint.0 ^= of(0x6f74_7465_726b_6565);
        self.fingerprint.1 ^= of(0x6c69_6e65_6172_697a);
    }

    pub(super) fn take_back(&mut self, undo: usize) {
        while undo < self.undo.len() {
            match self.undo.pop() {
                Some(Undo::Cell(key, cell)) => self.hold(key, cell),
                Some(Undo::Counter(parent, number)) => self.count(parent, number),
                Some(Undo::Vague(key)) => {
                    self.vague.insert(key);
                    self.mix_in([4, key as u64, 0, 0]);
                }
                None => return,
            }
        }
    }
}
