//! Creates the parents that a recipe's znodes need.

use alloc::string::String;

use bytes::Bytes;

use super::requests::{Answer, answer, create};
use super::steps::Out;
use crate::client::Outcome;
use crate::request::{CreateMode, Error};

/// Creates a persistent znode and its missing parents, from the top down.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Ensure {
    path: String,
    /// Length of the part of the path that exists or is being created.
    made: usize,
}

/// The progress after an outcome.
pub(super) enum Ensured {
    /// The next request is sent; its outcome belongs to this value.
    Going(Ensure),
    Done,
    Failed(Error),
    /// The request was not executed, and the session is about to end.
    Stopped,
}

impl Ensure {
    /// Starts with the next outcome. The caller has sent another request, which must be answered first.
    pub(super) fn new(path: &str) -> Self {
        Self {
            path: path.into(),
            made: 0,
        }
    }

    /// Starts at once.
    pub(super) fn begin<T>(path: &str, out: &mut Out<T>) -> Self {
        let mut ensure = Self::new(path);
        ensure.next(out);
        ensure
    }

    fn next<T>(&mut self, out: &mut Out<T>) {
        let rest = self.path.get(self.made + 1..).unwrap_or_default();
        let length = rest.find('/').unwrap_or(rest.len());
        self.made = (self.made + 1 + length).min(self.path.len());
        self.make(out);
    }

    fn make<T>(&self, out: &mut Out<T>) {
        let path = self.path.get(..self.made).unwrap_or_default();
        let (data, mode) = (Bytes::new(), CreateMode::Persistent);
        out.ask(create(path.into(), data, mode));
    }

    pub(super) fn answered<T>(mut self, outcome: &Outcome, out: &mut Out<T>) -> Ensured {
        match answer(outcome) {
            Answer::Yes(_) | Answer::No(Error::NodeExists) => {
                if self.path.len() <= self.made {
                    return Ensured::Done;
                }
                self.next(out);
            }
            // Another client has deleted a parent meanwhile: start again from the top.
            Answer::No(Error::NoNode) => {
                self.made = 0;
                self.next(out);
            }
            Answer::No(error) => return Ensured::Failed(error),
            Answer::Unknown => self.make(out),
            Answer::Not => return Ensured::Stopped,
        }
        Ensured::Going(self)
    }
}
