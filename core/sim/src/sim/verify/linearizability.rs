//! Is there one order of all operations that explains every reply, in which each operation lies
//! between its call and its return? That is linearizability (Herlihy and Wing). The search knows a
//! tree of registers with versions, transactions and sequential numbers. It knows nothing of
//! servers, sessions, zxids or Raft.
//!
//! The search is Wing and Gong's with Lowe's memoisation: it places one operation after the other,
//! and never tries a set of placed operations twice in the same state. It also backtracks where a
//! reply shows that the remaining operations cannot follow (`demands`).
//!
//! Linearizability is local, so independent keys are searched apart. A key depends on its parent
//! and its children while these change: a create needs its parent, and a delete needs that there
//! are no children (`kin`). Operations that share a changing key form a group, and a transaction
//! joins the groups of its keys. The root always exists, so trees below it meet only in
//! transactions.
//!
//! ```
//! use otterkeeper_sim::sim::linearizability::{BUDGET, Cell, History, Operation, Outcome, Step, Verdict};
//!
//! let before = Cell { value: 5, version: 0, mortal: false };
//! let set = Step::Set { key: 0, value: 7, version: None, then: Some(1) };
//! let history = History {
//!     cells: vec![Some(before)],
//!     parents: vec![None],
//!     operations: vec![
//!         Operation { called: 10, returned: 20, what: Outcome::Done(vec![set]) },
//!         // Called after the set had returned, and shows the value before it.
//!         Operation {
//!             called: 30,
//!             returned: 40,
//!             what: Outcome::Read { key: 0, seen: Some(before) },
//!         },
//!     ],
//! };
//! let Verdict::Broken(why) = history.check(BUDGET) else { panic!() };
//! assert_eq!(why.operation, 1);
//! ```

mod demands;
mod kin;
mod search;
mod state;
#[cfg(test)]
mod tests;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec;
use alloc::vec::Vec;

pub(crate) use self::search::are_alike;

use self::demands::Demands;
use self::kin::Kin;
use self::search::{Found, Search};

/// Placements that a check may try before it ends undecided. A history of the swarm needs about one
/// for each operation.
pub const BUDGET: u64 = 200_000;
/// States that a contradiction lists.
const FOUND: usize = 8;

/// The value of a key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Cell {
    /// A number for the value. Equal values have equal numbers.
    pub value: u64,
    /// 0 after a create, and one more after each set.
    pub version: u64,
    /// Whether the value can vanish without an operation, unless a key below it holds a value that
    /// cannot.
    pub mortal: bool,
}

impl Cell {
    /// Whether a reply that shows `seen` can come from this value. No reply shows `mortal`.
    const fn shows(self, seen: Self) -> bool {
        self.value == seen.value && self.version == seen.version
    }

    /// The same value, for when it is unknown whether it can vanish.
    const fn unsure(self) -> Self {
        let mortal = true;
        Self { mortal, ..self }
    }
}

/// A step of a transaction. A single write is a transaction of one step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Step {
    /// Fails unless the key holds a value, in this version if one is given.
    Check {
        /// The key.
        key: usize,
        /// The wanted version.
        version: Option<u64>,
    },
    /// Fails if the key holds a value, or if its parent holds none. Resets the key's sequence
    /// counter.
    Create {
        /// The key.
        key: usize,
        /// The new value.
        value: u64,
        /// Whether the new value can vanish without an operation.
        mortal: bool,
    },
    /// Fails as `Check` does.
    Set {
        /// The key.
        key: usize,
        /// The new value.
        value: u64,
        /// The wanted version.
        version: Option<u64>,
        /// The new version, if a reply reports it.
        then: Option<u64>,
    },
    /// Fails as `Check` does, or if a key below this one holds a value.
    Delete {
        /// The key.
        key: usize,
        /// The wanted version.
        version: Option<u64>,
    },
    /// Assigns the sequence number of a sequential create, above all that the parent has assigned.
    /// Fails if the parent holds no value.
    Next {
        /// The parent.
        parent: usize,
        /// The sequence number, if a reply reports it.
        number: Option<u64>,
    },
}

impl Step {
    pub(crate) const fn key(&self) -> usize {
        match *self {
            Self::Check { key, .. }
            | Self::Create { key, .. }
            | Self::Set { key, .. }
            | Self::Delete { key, .. }
            | Self::Next { parent: key, .. } => key,
        }
    }

    /// The step without the information from its reply.
    const fn without_reply(mut self) -> Self {
        if let Self::Set { then: shown, .. } | Self::Next { number: shown, .. } = &mut self {
            *shown = None;
        }
        self
    }

    /// The key that the step writes, and the value.
    pub(crate) const fn writes(&self) -> Option<(usize, u64)> {
        match *self {
            Self::Create { key, value, .. } | Self::Set { key, value, .. } => Some((key, value)),
            _ => None,
        }
    }
}

/// Why a step fails.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reason {
    /// The key holds no value, or for a create its parent holds none.
    Absent,
    /// The key holds a value already.
    There,
    /// The key's value has another version.
    Version,
    /// A key below this one holds a value.
    Children,
}

/// A request with its outcome.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// A read that showed the value.
    Read {
        /// The key.
        key: usize,
        /// The value that the key held. `None` for no value.
        seen: Option<Cell>,
    },
    /// A read that did not show the value.
    Look {
        /// The key.
        key: usize,
        /// The version of the value. `None` for no value.
        version: Option<u64>,
        /// The keys below this one that held values, in order, if the reply shows them.
        children: Option<Vec<usize>>,
    },
    /// All steps took effect at one moment.
    Done(Vec<Step>),
    /// No step took effect, because step `at` was the first to fail.
    Refused {
        /// The steps of the request.
        steps: Vec<Step>,
        /// The index of the step that failed.
        at: usize,
        /// Why that step failed.
        why: Reason,
    },
    /// The outcome is unknown: the steps took effect at some moment after the call, or never.
    Unknown(Vec<Step>),
}

impl Outcome {
    pub(crate) fn steps(&self) -> &[Step] {
        match self {
            Self::Read { .. } | Self::Look { .. } => &[],
            Self::Done(steps) | Self::Unknown(steps) | Self::Refused { steps, .. } => steps,
        }
    }
}

/// One operation. Its times are any numbers that increase with real time. Operations with equal
/// times count as concurrent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Operation {
    /// The moment of the call.
    pub called: u64,
    /// The moment of the return. Has no meaning for `Outcome::Unknown`.
    pub returned: u64,
    /// The request with its outcome.
    pub what: Outcome,
}

/// The operations to judge.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct History {
    /// The values at the beginning, by key. Keys beyond the end hold none.
    pub cells: Vec<Option<Cell>>,
    /// The parents of the keys. Keys without one, or beyond the end, lie directly below the root.
    pub parents: Vec<Option<usize>>,
    /// The operations, in any order.
    pub operations: Vec<Operation>,
}

/// The result of a check.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// This order explains all replies. It holds the indexes of the operations that took effect.
    Linearizable(Vec<usize>),
    /// No order explains all replies.
    Broken(Contradiction),
    /// The budget was spent before the search came to an end.
    Undecided,
}

/// The proof that no order exists: all operations that returned before this one can be placed, but
/// not this one with them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Contradiction {
    /// The index of the operation that no order can explain.
    pub operation: usize,
    /// The values of the operation's keys, in each possible order of those before it. At most 8.
    pub found: Vec<Vec<(usize, Option<Cell>)>>,
    /// The parents of the operation's sequential creates, with the highest sequence number that
    /// each had assigned.
    pub highest: Vec<(usize, Option<u64>)>,
}

/// A possible state at a moment, as far as it is known.
#[derive(Clone, PartialEq, Eq, Default)]
pub(crate) struct Start {
    /// The values, by key.
    pub(crate) cells: Vec<Option<Cell>>,
    /// The highest sequence number that each parent has assigned.
    pub(crate) counters: Vec<Option<u64>>,
    /// Keys whose values are not known.
    pub(crate) vague: BTreeSet<usize>,
    /// Operations of unknown outcome that have taken effect.
    pub(crate) gone: Vec<usize>,
}

impl Start {
    /// The keys that may change without an operation: their values are not known, or can vanish.
    fn unsteady(&self) -> BTreeSet<usize> {
        let is_mortal = |key: &usize| self.cells[*key].is_some_and(|cell| cell.mortal);
        let mortal = (0..self.cells.len()).filter(is_mortal);
        self.vague.iter().copied().chain(mortal).collect()
    }
}

/// The possible results of a history.
pub(crate) struct Outcomes {
    /// The possible states after the history: the first, or all of them if there was room.
    pub(crate) all: Vec<Start>,
    /// One order that leads to the first state.
    pub(crate) order: Vec<usize>,
}

/// Why a history has no result.
pub(crate) enum Failure {
    /// No order explains the replies.
    Broken(Contradiction),
    /// These operations are too hard to judge: the budget was spent, or there are too many possible
    /// states.
    Hard(Vec<usize>),
}

impl History {
    /// Searches for an order, with at most `budget` placements.
    #[must_use]
    pub fn check(&self, mut budget: u64) -> Verdict {
        let start = Start {
            cells: self.cells.clone(),
            ..Start::default()
        };
        match self.outcomes(start, 1, &mut budget) {
            Ok(outcomes) => Verdict::Linearizable(outcomes.order),
            Err(Failure::Broken(why)) => Verdict::Broken(why),
            Err(Failure::Hard(_)) => Verdict::Undecided,
        }
    }

    /// The possible states after all operations: the first, or at most `most` if that is above 1.
    pub(crate) fn outcomes(
        &self,
        start: Start,
        most: usize,
        budget: &mut u64,
    ) -> Result<Outcomes, Failure> {
        let kin = Kin::new(self);
        let groups = self.groups(&start, &kin);
        let mut order = Vec::with_capacity(self.operations.len());
        let mut all = vec![start];
        // Operations of groups that end in several possible states.
        let mut forked = Vec::new();
        for group in &groups {
            let mut next = Vec::new();
            let mut forks = false;
            for start in &all {
                let room = most - next.len();
                // A hard group leaves a part of the budget to the others.
                let left = *budget / 8;
                let mut share = *budget - left;
                let found = match room {
                    0 => Err(Verdict::Undecided),
                    room => self.search(&kin, start, group, room, &mut share),
                };
                *budget = left + share;
                let found = match found {
                    Err(Verdict::Broken(why)) => return Err(Failure::Broken(why)),
                    Ok(found) if found.complete || most == 1 => found,
                    Err(_) if room != 0 => return Err(Failure::Hard(group.clone())),
                    // The groups together leave too many possible states.
                    _ => {
                        forked.extend(group);
                        return Err(Failure::Hard(forked));
                    }
                };
                forks |= 1 < found.ways.len();
                for (way, placed) in found.ways {
                    if next.is_empty() {
                        self.date(&placed, &mut order);
                    }
                    next.push(way);
                }
            }
            if forks {
                forked.extend(group);
            }
            all = next;
        }
        // Each operation is timestamped with the latest call time up to it in its group's order,
        // which precedes its own return. Sorting by that merges the orders of all groups.
        order.sort_by_key(|(moment, _)| *moment);
        Ok(Outcomes {
            all,
            order: order.into_iter().map(|(_, operation)| operation).collect(),
        })
    }

    fn search(
        &self,
        kin: &Kin,
        start: &Start,
        group: &[usize],
        most: usize,
        budget: &mut u64,
    ) -> Result<Found, Verdict> {
        let demands = Demands::new(self, start, group);
        let found = Search::new((self, kin), start, group, Some(demands)).run(budget, most);
        match found {
            // A search without pruning gets further, and so finds a more informative contradiction.
            Err(Verdict::Broken(early)) => {
                match Search::new((self, kin), start, group, None).run(budget, 1) {
                    Err(Verdict::Broken(late)) => Err(Verdict::Broken(late)),
                    _ => Err(Verdict::Broken(early)),
                }
            }
            found => found,
        }
    }

    fn date(&self, placed: &[usize], order: &mut Vec<(u64, usize)>) {
        let mut moment = 0;
        for operation in placed {
            moment = moment.max(self.operations[*operation].called);
            order.push((moment, *operation));
        }
    }

    /// Groups the operations that share a changing key, directly or through others. Operations that
    /// have taken effect are left out, and so are groups without a reply.
    fn groups(&self, start: &Start, kin: &Kin) -> Vec<Vec<usize>> {
        let moving = Kin::moving(self, start);
        let mut owner: BTreeMap<usize, usize> = BTreeMap::new();
        let mut root: Vec<usize> = (0..self.operations.len()).collect();
        for (number, operation) in self.operations.iter().enumerate() {
            for key in kin.touched(&operation.what) {
                if moving.contains(&key) {
                    let first = *owner.entry(key).or_insert(number);
                    let (a, b) = (find(&mut root, first), find(&mut root, number));
                    root[a.max(b)] = a.min(b);
                }
            }
        }
        let gone = &start.gone;
        let mut groups: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for number in 0..self.operations.len() {
            if !gone.contains(&number) {
                let group = find(&mut root, number);
                groups.entry(group).or_default().push(number);
            }
        }
        let says = |number: &usize| !matches!(self.operations[*number].what, Outcome::Unknown(_));
        groups
            .into_values()
            .filter(|group| group.iter().any(says))
            .collect()
    }

    /// The moments by which operations must have taken effect. An unknown write must be done when a
    /// read shows a value that only this write can have written.
    fn dues(&self, start: &Start, group: &[usize]) -> Vec<u64> {
        let mut writers: BTreeMap<(usize, u64), (usize, u32)> = BTreeMap::new();
        for (place, number) in group.iter().enumerate() {
            for step in self.operations[*number].what.steps() {
                if let Some(wrote) = step.writes() {
                    let writer = writers.entry(wrote).or_insert((place, 0));
                    writer.1 += u32::from(writer.1 == 0 || writer.0 != place);
                }
            }
        }
        let mut dues: Vec<u64> = (group.iter())
            .map(|number| match self.operations[*number].what {
                Outcome::Unknown(_) => u64::MAX,
                _ => self.operations[*number].returned,
            })
            .collect();
        for number in group {
            let operation = &self.operations[*number];
            if let Outcome::Read {
                key,
                seen: Some(cell),
            } = operation.what
                && !start.vague.contains(&key)
                && get(&start.cells, key).map(|cell| cell.value) != Some(cell.value)
                && let Some((writer, 1)) = writers.get(&(key, cell.value))
            {
                dues[*writer] = dues[*writer].min(operation.returned);
            }
        }
        dues
    }

    /// The values that reads have shown, with their keys.
    pub(crate) fn shown(&self, group: &[usize]) -> Vec<(usize, u64)> {
        let shown = group
            .iter()
            .filter_map(|number| match self.operations[*number].what {
                Outcome::Read {
                    key,
                    seen: Some(cell),
                } => Some((key, cell.value)),
                _ => None,
            });
        shown.collect()
    }
}

pub(crate) fn get<T: Copy>(all: &[Option<T>], at: usize) -> Option<T> {
    all.get(at).copied().flatten()
}

pub(crate) fn put<T>(all: &mut Vec<Option<T>>, at: usize, one: Option<T>) {
    while all.len() <= at {
        all.push(None);
    }
    all[at] = one;
}

fn find(root: &mut [usize], mut number: usize) -> usize {
    while root[number] != number {
        root[number] = root[root[number]];
        number = root[number];
    }
    number
}
