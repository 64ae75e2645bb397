//! Creates the parents that a recipe's znodes need.

use bytes::Bytes;

use super::parents::Parents;
use super::requests::{Answer, answer, create};
use super::steps::Out;
use crate::client::Outcome;
use crate::request::{CreateMode, Error};

/// Creates a persistent znode and its missing parents, from the top down.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Ensure(Parents);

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
        Self(Parents::before(path))
    }

    /// Starts at once.
    pub(super) fn begin<T>(path: &str, out: &mut Out<T>) -> Self {
        let ensure = Self(Parents::new(path));
        ensure.make(out);
        ensure
    }

    fn make<T>(&self, out: &mut Out<T>) {
        let path = self.0.path();
        let (data, mode) = (Bytes::new(), CreateMode::Persistent);
        out.ask(create(path.into(), data, mode));
    }

    pub(super) fn answered<T>(mut self, outcome: &Outcome, out: &mut Out<T>) -> Ensured {
        let progress = match answer(outcome) {
            Answer::Yes(_) => self.0.advance(None),
            Answer::No(error) => self.0.advance(Some(error)),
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
