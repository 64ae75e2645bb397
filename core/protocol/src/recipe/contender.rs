//! What the name of a [lock](super::lock)'s znode says, and which predecessors block it.

use alloc::collections::BinaryHeap;
use alloc::string::String;
use alloc::vec::Vec;
use core::cmp::Reverse;
use core::iter;

pub(super) const WRITER: &str = "__lock__";
pub(super) const READER: &str = "__rlock__";
/// The marker in the names of other libraries' contenders: Go's `zk` and Curator name their znodes
/// `_c_ID-lock-NUMBER`. Go's waits for lower numbers of all kinds. Curator's waits only for its own
/// kind, whatever name another contender has, so it does not wait for this one.
const FOREIGN: &str = "-lock-";
/// The marker of clients that wait for their turn at a counter. They ignore a lock on its path.
pub(super) const TURN: &str = "__turn__";
/// What precedes the limit in the name of a semaphore's contender.
pub(super) const LIMIT: &str = "__limit";

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Contender {
    pub(super) name: String,
    pub(super) number: i32,
    pub(super) is_reader: bool,
    limit: u32,
}

impl Contender {
    /// Returns `None` unless the name is that of a lock's contender, or else of a turn.
    pub(super) fn parse(name: &str, is_turn: bool) -> Option<Self> {
        let marks: &[&str] = if is_turn {
            &[TURN]
        } else {
            &[WRITER, FOREIGN, READER]
        };
        let split = |mark: &&'static str| Some((*mark, name.rsplit_once(mark)?));
        let (mark, (before, digits)) = marks.iter().find_map(split)?;
        let limit = before.rsplit_once(LIMIT).filter(|_| mark == WRITER);
        Some(Self {
            name: name.into(),
            number: digits.parse().ok().filter(|_| digits.len() >= 10)?,
            is_reader: mark == READER,
            limit: limit.and_then(|(_, limit)| limit.parse().ok()).unwrap_or(1),
        })
    }
}

/// The contenders among these names, in order of arrival. The parent's counter goes from 2147483647
/// to -2147483648, so the numbers are compared by their distance from a recent one, `origin`.
pub(super) fn in_order(
    names: &[String],
    are_turns: bool,
    origin: i32,
) -> impl Iterator<Item = Contender> {
    sorted(names, are_turns, origin).filter_map(move |name| Contender::parse(name, are_turns))
}

fn sorted(names: &[String], are_turns: bool, origin: i32) -> impl Iterator<Item = &String> {
    let ranked = names.iter().filter_map(|name| {
        let number = Contender::parse(name, are_turns)?.number;
        Some(Reverse((number.wrapping_sub(origin), name)))
    });
    // A heap takes much less WebAssembly than a sort.
    let mut heap = BinaryHeap::from_iter(ranked);
    iter::from_fn(move || Some(heap.pop()?.0.1))
}

/// The positions of the fewest nearest predecessors that block `own`. It cannot get the lock until
/// one of them has left.
pub(super) fn blockers<'a>(
    own: &Contender,
    nearest_first: impl Iterator<Item = &'a Contender>,
) -> Vec<usize> {
    let (mut blockers, mut limit) = (Vec::new(), own.limit);
    for (position, other) in nearest_first.enumerate() {
        if own.is_reader && other.is_reader {
            continue;
        }
        blockers.push(position);
        limit = limit.min(other.limit);
        if blockers.len() >= limit as usize {
            return blockers;
        }
    }
    Vec::new()
}

/// The contenders among the children of a lock, in order of arrival.
#[must_use]
pub fn contenders(names: &[String]) -> Vec<&String> {
    let any = names.iter().find_map(|name| Contender::parse(name, false));
    sorted(names, false, any.map_or(0, |any| any.number)).collect()
}

/// Whether the contender with this name holds a lock that has these children.
#[must_use]
pub fn holds(names: &[String], name: &str) -> bool {
    let is_turn = name.contains(TURN);
    Contender::parse(name, is_turn).is_some_and(|own| {
        let all = in_order(names, is_turn, own.number);
        let before =
            Vec::from_iter(all.take_while(|other| other.number.wrapping_sub(own.number) < 0));
        blockers(&own, before.iter().rev()).is_empty()
    })
}

#[cfg(test)]
mod tests;
