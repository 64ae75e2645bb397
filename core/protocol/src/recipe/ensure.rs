//! Creates the parents that a recipe's znodes need.

use bytes::Bytes;

use super::parents::Parents;
use super::requests::{Answer, answer, create};
use super::steps::Out;
use crate::client::Outcome;
use crate::request::{CreateMode, Error};

/// Creates a znode and its missing parents, from the top down.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Ensure {
    parents: Parents,
    /// The mode of the znode itself.
    mode: CreateMode,
}

/// The progress after an outcome.
pub(crate) enum Ensured {
    /// The next request was sent. Pass its outcome to this value.
    Going(Ensure),
    Done,
    Failed(Error),
    /// The request was not executed, and the session is about to end.
    Stopped,
}

impl Ensure {
    /// Creates it without sending a request. The caller has another request in flight, whose
    /// outcome triggers the first one.
    pub(crate) fn new(path: &str) -> Self {
        Self {
            parents: Parents::before(path),
            mode: CreateMode::Persistent,
        }
    }

    /// Starts at once.
    pub(crate) fn begin<T>(path: &str, out: &mut Out<T>) -> Self {
        Self::begin_as(path, CreateMode::Persistent, out)
    }

    pub(crate) fn begin_as<T>(path: &str, mode: CreateMode, out: &mut Out<T>) -> Self {
        let parents = Parents::new(path);
        let ensure = Self { parents, mode };
        ensure.make(out);
        ensure
    }

    fn make<T>(&self, out: &mut Out<T>) {
        let mode = if self.parents.is_last() {
            self.mode
        } else {
            CreateMode::Persistent
        };
        out.ask(create(self.parents.path().into(), Bytes::new(), mode));
    }

    pub(crate) fn answered<T>(mut self, outcome: &Outcome, out: &mut Out<T>) -> Ensured {
        let progress = match answer(outcome) {
            Answer::Yes(_) => self.parents.advance(None),
            Answer::No(error) => self.parents.advance(Some(error)),
            Answer::Unknown => Ok(false),
            Answer::Not => return Ensured::Stopped,
        };
        match progress {
            Ok(true) => Ensured::Done,
            Ok(false) => {
                self.make(out);
                Ensured::Going(self)
            }
            Err(error) => Ensured::Failed(error),
        }
    }
}
