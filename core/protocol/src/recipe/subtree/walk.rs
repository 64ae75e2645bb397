//! Finds the znodes of a subtree. It lists many parents at once and skips the leaves, so it takes
//! about one round trip per level.

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec::Vec;
use core::mem;

use crate::client::Outcome;
use crate::recipe::requests::{Answer, answer, join};
use crate::recipe::steps::Out;
use crate::request::{Error, List, Request, Response, Stat};

/// The most listings in flight. The client allows twice as many, so other calls still have room.
const LISTINGS: usize = 500;

/// The part of a subtree to find.
#[derive(Clone, Debug)]
pub struct Walk {
    /// The most levels below the root.
    pub depth: usize,
    /// Leaves out the root's children whose names do not start with this.
    pub prefix: String,
    /// Whether the result must reflect every earlier write.
    pub latest: bool,
}

impl Walk {
    /// The whole subtree, with every earlier write.
    pub const ALL: Self = Self {
        depth: usize::MAX,
        prefix: String::new(),
        latest: true,
    };
}

/// A znode of a subtree.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Found {
    /// Its path.
    pub path: String,
    /// Its level below the root.
    pub depth: usize,
    /// Its Stat.
    pub stat: Stat,
    /// Whether it has children that this client may not list.
    pub is_closed: bool,
}

/// The znodes, or an error and the path that it is about.
pub(super) type Walked = Result<Vec<Found>, (Error, String)>;

#[derive(Clone, Debug)]
pub(super) struct Walker {
    walk: Walk,
    /// The root is first. Each znode has the indexes of its children, and is `None` once deleted.
    znodes: Vec<(Option<Found>, Vec<usize>)>,
    /// The parents that are yet to be listed, each with the last name of its previous page.
    ahead: VecDeque<(usize, String)>,
    /// The parent of each listing from the oldest open one on, or `None` once it is answered.
    asked: VecDeque<Option<usize>>,
    /// The request ID of the oldest open listing. The first listing is sent alone, so its outcome
    /// reveals its ID.
    oldest: Option<u64>,
}

impl Walker {
    pub(super) fn start<E>(root: &str, walk: Walk, out: &mut Out<E>) -> Self {
        let root = Found {
            path: root.into(),
            depth: 0,
            stat: Stat::default(),
            is_closed: false,
        };
        let mut walker = Self {
            walk,
            znodes: [(Some(root), Vec::new())].into(),
            ahead: [(0, String::new())].into(),
            asked: VecDeque::new(),
            oldest: None,
        };
        walker.ask(out);
        walker
    }

    fn ask<E>(&mut self, out: &mut Out<E>) {
        while self.asked.len() < LISTINGS
            && let Some((index, after)) = self.ahead.pop_front()
            && let Some(parent) = &self.znodes[index].0
        {
            let list = List {
                path: parent.path.clone(),
                after,
                prefix: if index == 0 {
                    self.walk.prefix.clone()
                } else {
                    String::new()
                },
                limit: if self.walk.depth == 0 { 1 } else { u32::MAX },
                data: false,
                // A session never sees an older state, so only the first read needs this.
                latest: mem::take(&mut self.walk.latest),
            };
            self.asked.push_back(Some(index));
            out.ask(Request::List(list));
        }
    }

    /// Takes an outcome. After the last one, returns the znodes: parents before their children, and
    /// siblings in order. Those that were deleted meanwhile may be left out.
    pub(super) fn answered<E>(
        &mut self,
        id: u64,
        outcome: &Outcome,
        out: &mut Out<E>,
    ) -> Option<Walked> {
        let oldest = self.oldest.get_or_insert(id);
        // A throttled request is repeated, and then answered after later ones.
        let position = usize::try_from(id.checked_sub(*oldest)?).ok()?;
        let index = self.asked.get_mut(position)?.take()?;
        while self.asked.pop_front_if(|parent| parent.is_none()).is_some() {
            *oldest += 1;
        }
        if let Err(failure) = self.listed(index, outcome) {
            return Some(Err(failure));
        }
        // The server works on one half while the client reads the replies to the other.
        if self.asked.len() <= LISTINGS / 2 {
            self.ask(out);
        }
        self.asked.is_empty().then(|| Ok(self.in_order()))
    }

    fn listed(&mut self, index: usize, outcome: &Outcome) -> Result<(), (Error, String)> {
        let Some(mut parent) = self.znodes[index].0.take() else {
            return Ok(());
        };
        match answer(outcome) {
            Answer::Yes(Response::Page { znodes, stat, more }) => {
                // Only the first page's Stat precedes all children that the walk misses.
                if self.znodes[index].1.is_empty() {
                    parent.stat = *stat;
                }
                let depth = parent.depth + 1;
                let children = if depth <= self.walk.depth {
                    &znodes[..]
                } else {
                    &[]
                };
                if let Some(last) = children.last().filter(|_| *more) {
                    self.ahead.push_back((index, last.name.clone()));
                }
                for child in children {
                    let position = self.znodes.len();
                    if child.stat.num_children > 0 && depth < self.walk.depth {
                        self.ahead.push_back((position, String::new()));
                    }
                    let found = Found {
                        path: join(&parent.path, &child.name),
                        depth,
                        stat: child.stat,
                        is_closed: false,
                    };
                    self.znodes.push((Some(found), Vec::new()));
                    self.znodes[index].1.push(position);
                }
            }
            Answer::No(Error::NoNode) if index != 0 => return Ok(()),
            Answer::No(Error::NoAuth) if index != 0 => parent.is_closed = true,
            Answer::No(error) => return Err((error, parent.path)),
            Answer::Yes(_) => return Err((Error::Unimplemented, parent.path)),
            Answer::Not | Answer::Unknown => return Err((Error::OutcomeUnknown, parent.path)),
        }
        self.znodes[index].0 = Some(parent);
        Ok(())
    }

    fn in_order(&mut self) -> Vec<Found> {
        let (mut ordered, mut stack) = (Vec::with_capacity(self.znodes.len()), Vec::from([0]));
        while let Some(index) = stack.pop() {
            if let (Some(found), children) = mem::take(&mut self.znodes[index]) {
                ordered.push(found);
                stack.extend(children.into_iter().rev());
            }
        }
        ordered
    }
}
