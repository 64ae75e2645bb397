//! Compares what two servers said, part by part. Zxids and session ids count as equal if they have
//! always corresponded to each other. The list of intended differences is here too.

use std::collections::BTreeMap;

use super::action::Action;
use super::side::{Received, SLOTS};
use crate::zookeeper::answer::{Answer, Part, Value, op};

/// What both servers said on one connection in one step.
pub(super) struct Pair<'a> {
    pub(super) action: &'a Action,
    pub(super) slot: usize,
    pub(super) zookeeper: &'a [Received],
    pub(super) ours: &'a [Received],
}

/// The result of a comparison.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Verdict {
    Same,
    /// An intended difference: an index into [`DIFFERENCES`].
    Meant(usize),
    Different(String),
}

/// An intended difference. `docs/zookeeper-differences.md` lists it in the same words.
pub(crate) struct Difference {
    pub(crate) what: &'static str,
    pub(crate) reason: &'static str,
}

/// All intended differences. Any other difference fails the test.
pub(crate) const DIFFERENCES: &[Difference] = &[
    Difference {
        what: "The zxid in a reply header",
        reason: "The zxid also counts entries that change no znode, and these differ. \
                 Otterkeeper logs session moves and new terms, but not requests that are \
                 rejected before being proposed. The last change at or before the zxid is the \
                 same.",
    },
    Difference {
        what: "The empty path, and watches on a path that contains NUL",
        reason: "Otterkeeper rejects both as bad arguments. ZooKeeper treats the empty path as \
                 the root in reads but as a different path in watches, and accepts watches that \
                 can never fire.",
    },
    Difference {
        what: "A `multiRead` that contains a write",
        reason: "Both reject it. ZooKeeper sends an empty list after the error, where no client \
                 expects a body.",
    },
    Difference {
        what: "A `reconfig` that removes a non-numeric member ID",
        reason: "Otterkeeper returns bad arguments (-8); ZooKeeper returns a marshalling error \
                 (-5).",
    },
    Difference {
        what: "A `reconfig` without the required permission",
        reason: "Otterkeeper checks the permission (-102) before it parses the member list; \
                 ZooKeeper checks it last.",
    },
    Difference {
        what: "A `sync` on a path with a character above U+FFFF",
        reason: "Otterkeeper returns the path unchanged. ZooKeeper encodes each half of the \
                 surrogate pair separately, which is not valid UTF-8.",
    },
    Difference {
        what: "The order in which ephemeral znodes are deleted when a session ends",
        reason: "Otterkeeper deletes them in path order, ZooKeeper in hash set order. All the \
                 deletions share one zxid, and each znode's events stay in order.",
    },
    Difference {
        what: "The old connection after a session moves to another member",
        reason: "Otterkeeper closes it as soon as the old member applies the move. ZooKeeper \
                 serves stale data on it until its next request to the leader, and only then \
                 closes it.",
    },
    Difference {
        what: "A wrong password for a session with a live connection",
        reason: "Otterkeeper rejects only the new connection. ZooKeeper closes the existing one \
                 before it checks the password, so anyone who knows a session ID can disconnect \
                 its client.",
    },
];

/// Indexes into [`DIFFERENCES`].
const APPLIED: usize = 0;
const EMPTY_PATH: usize = 1;
const WRITE_IN_READ: usize = 2;
const NO_NUMBER: usize = 3;
const NOT_ALLOWED: usize = 4;
const HALVES: usize = 5;
const SESSION_END: usize = 6;
const MOVED: usize = 7;
const THIEF: usize = 8;

/// Maps ZooKeeper's zxids and sessions to ours.
#[derive(Default)]
pub(super) struct Pairing {
    zxids: Names,
    sessions: Names,
    /// Connections that Otterkeeper has closed and ZooKeeper has not yet, because their session has
    /// moved.
    moved: [bool; SLOTS],
}

/// A one-to-one mapping between their numbers and ours.
#[derive(Default)]
struct Names {
    ours: BTreeMap<i64, i64>,
    theirs: BTreeMap<i64, i64>,
}

impl Names {
    /// Whether two numbers correspond to each other. Two numbers that are both new become a pair.
    fn pair(&mut self, theirs: i64, ours: i64) -> bool {
        match (self.ours.get(&theirs), self.theirs.get(&ours)) {
            (None, None) => {
                self.ours.insert(theirs, ours);
                self.theirs.insert(ours, theirs);
                true
            }
            (Some(&known), _) => known == ours,
            _ => false,
        }
    }

    /// Whether two new numbers lie between the same neighbours.
    fn is_in_order(&self, theirs: i64, ours: i64) -> bool {
        let below = self.ours.range(..theirs).next_back();
        let above = self.ours.range(theirs + 1..).next();
        below.is_none_or(|(_, &below)| below < ours) && above.is_none_or(|(_, &above)| ours < above)
    }

    /// Whether the last pairs at or before these numbers are the same.
    fn is_same_floor(&self, theirs: i64, ours: i64) -> bool {
        let below = self.ours.range(..=theirs).next_back();
        let floor = self.theirs.range(..=ours).next_back();
        below.map(|(&theirs, _)| theirs) == floor.map(|(_, &theirs)| theirs)
    }
}

impl Pairing {
    pub(super) fn compare(&mut self, pair: &Pair<'_>) -> Verdict {
        if let Some(verdict) = self.old_connection(pair) {
            return verdict;
        }
        let mut meant = None;
        let (mut theirs, mut ours) = (pair.zookeeper.to_vec(), pair.ours.to_vec());
        if pair.action.ends_session() && sort_events(&mut theirs) | sort_events(&mut ours) {
            meant = Some(SESSION_END);
        }
        for (theirs, ours) in theirs.iter().zip(&ours) {
            let verdict = match (theirs, ours) {
                (Received::Closed, Received::Closed) => Verdict::Same,
                (Received::Answer(theirs), Received::Answer(ours)) => self.answers(theirs, ours),
                _ => Verdict::Different("one closes, the other speaks".into()),
            };
            match verdict {
                Verdict::Same => {}
                Verdict::Meant(which) => meant = Some(which),
                Verdict::Different(_) if pair.action.names_no_path() => {
                    return Verdict::Meant(EMPTY_PATH);
                }
                different @ Verdict::Different(_) => return different,
            }
        }
        if pair.zookeeper.len() != ours.len() {
            return Verdict::Different("one says more than the other".into());
        }
        meant.map_or(Verdict::Same, Verdict::Meant)
    }

    /// Whether one side only closes the old connection of a session that another connection has
    /// taken over, or was refused.
    fn old_connection(&mut self, pair: &Pair<'_>) -> Option<Verdict> {
        let moved = &mut self.moved[pair.slot];
        match (pair.zookeeper, pair.ours) {
            ([], [Received::Closed]) => {
                let (taker, hello) = pair.action.takes_over()?;
                *moved = taker != pair.slot && !hello.wrong_password;
                moved.then_some(Verdict::Meant(MOVED))
            }
            ([Received::Closed], []) if *moved => {
                *moved = false;
                Some(Verdict::Meant(MOVED))
            }
            ([Received::Closed], []) => {
                let (taker, hello) = pair.action.takes_over()?;
                let is_thief = taker != pair.slot && hello.wrong_password;
                is_thief.then_some(Verdict::Meant(THIEF))
            }
            _ => None,
        }
    }

    fn answers(&mut self, theirs: &Answer, ours: &Answer) -> Verdict {
        let end = [0xff, 0xff, 0xff, 0xff, 1, 0xff, 0xff, 0xff, 0xff];
        if theirs.op == op::MULTI_READ
            && theirs.error != 0
            && let Some((rest, head)) = theirs.parts.split_last()
            && rest.value == Value::Rest(end.to_vec())
            && head.len() == ours.parts.len()
            && theirs.error == ours.error
        {
            return Verdict::Meant(WRITE_IN_READ);
        }
        let is_long = |part: &Part| match &part.value {
            Value::Bytes(Some(bytes)) => bytes.iter().any(|&byte| 0xf0 <= byte),
            _ => false,
        };
        if theirs.op == op::SYNC && theirs.error == ours.error && ours.parts.iter().any(is_long) {
            return Verdict::Meant(HALVES);
        }
        if theirs.op == op::RECONFIG && ours.error == -102 && theirs.error != 0 {
            return Verdict::Meant(NOT_ALLOWED);
        }
        if theirs.op == op::RECONFIG && (theirs.error, ours.error) == (-5, -8) {
            return Verdict::Meant(NO_NUMBER);
        }
        if theirs.parts.len() != ours.parts.len() {
            return Verdict::Different("another shape".into());
        }
        let mut meant = None;
        // Parts with a certain partner are compared first, because the header's zxid is judged by
        // them.
        let (applied, certain): (Vec<_>, Vec<_>) = theirs
            .parts
            .iter()
            .zip(&ours.parts)
            .partition(|(theirs, _)| matches!(theirs.value, Value::Applied(_)));
        for (theirs, ours) in certain.into_iter().chain(applied) {
            match self.parts(theirs, ours) {
                Verdict::Same => {}
                Verdict::Meant(which) => meant = Some(which),
                different @ Verdict::Different(_) => return different,
            }
        }
        meant.map_or(Verdict::Same, Verdict::Meant)
    }

    fn parts(&mut self, theirs: &Part, ours: &Part) -> Verdict {
        let different = || Verdict::Different(format!("{} differs", theirs.name));
        let same = match (&theirs.value, &ours.value) {
            (&Value::Zxid(theirs), &Value::Zxid(ours)) => match (theirs, ours) {
                (0, 0) => true,
                (0, _) | (_, 0) => false,
                _ => {
                    let known = self.zxids.ours.contains_key(&theirs);
                    (known || self.zxids.is_in_order(theirs, ours)) && self.zxids.pair(theirs, ours)
                }
            },
            (&Value::Applied(theirs), &Value::Applied(ours)) => {
                return self.applied(theirs, ours).unwrap_or_else(different);
            }
            (&Value::Session(theirs), &Value::Session(ours)) => match (theirs, ours) {
                (0, 0) => true,
                (0, _) | (_, 0) => false,
                _ => self.sessions.pair(theirs, ours),
            },
            (theirs, ours) => theirs == ours,
        };
        if theirs.name == ours.name && same {
            Verdict::Same
        } else {
            different()
        }
    }

    fn applied(&mut self, theirs: i64, ours: i64) -> Option<Verdict> {
        let known = (self.zxids.ours.get(&theirs), self.zxids.theirs.get(&ours));
        let new = known == (None, None) && self.zxids.is_in_order(theirs, ours);
        if known.0 == Some(&ours) || (new && self.zxids.pair(theirs, ours)) {
            return Some(Verdict::Same);
        }
        let floor = self.zxids.is_same_floor(theirs, ours);
        floor.then_some(Verdict::Meant(APPLIED))
    }
}

/// Sorts the events of one transaction by path, as far as they concern different znodes. Returns
/// whether the order changed.
fn sort_events(received: &mut [Received]) -> bool {
    let path = |received: &Received| match received {
        Received::Answer(answer) if answer.is_event() => {
            answer.parts.get(5).map(|part| match &part.value {
                Value::Bytes(Some(path)) => path.clone(),
                _ => Vec::new(),
            })
        }
        _ => None,
    };
    let mut moved = false;
    for run in received.chunk_by_mut(|one, next| path(one).is_some() && path(next).is_some()) {
        moved |= !run.is_sorted_by_key(path);
        run.sort_by_key(path);
    }
    moved
}
