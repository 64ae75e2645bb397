//! Creates a path with its parents, or deletes a subtree. Neither is atomic.

use alloc::string::String;
use alloc::vec::Vec;
use core::mem;

use super::ensure::{Ensure, Ensured};
use super::requests::{Answer, answer, delete, first_failure, join};
use super::steps::{Out, Recipe, RecipeStatus};
use crate::client::{Event, Outcome};
use crate::request::{Error, List, Listed, Op, Read, ReadKind, Request, Response};
use crate::service::path;

/// Limits of one transaction of deletes.
const BATCH: u32 = 256;
const BATCH_BYTES: usize = 128 << 10;
/// How often a deletion may find new children before it gives up.
const ATTEMPTS: u32 = 100;

/// The result, and for an error the path that it is about.
pub type SubtreeEvent = Result<(), (Error, String)>;

#[derive(Debug)]
enum State {
    Idle,
    Probing,
    Creating(Ensure),
    Deleting,
}

/// One operation on a subtree. It fails if the session ends, and can safely be repeated.
#[derive(Debug)]
pub struct Subtree {
    root: String,
    /// The znode that is being emptied.
    current: String,
    attempts: u32,
    state: State,
}

impl Subtree {
    /// Prepares an operation on the znode at `path`.
    #[must_use]
    pub fn new(path: &str) -> Self {
        Self {
            root: path.into(),
            current: path.into(),
            attempts: 0,
            state: State::Idle,
        }
    }

    /// Creates the znode and its parents, where they are missing.
    pub fn create(&mut self, out: &mut Out<SubtreeEvent>) {
        if !path::is_valid(&self.root) {
            return self.fail(Error::BadArguments, out);
        }
        out.ask(Request::Latest(Read::new(ReadKind::Exists, &self.root)));
        self.state = State::Probing;
    }

    /// Deletes the znode and everything under it, if it exists.
    pub fn delete(&mut self, out: &mut Out<SubtreeEvent>) {
        if self.root == "/" || !path::is_valid(&self.root) || path::is_system(&self.root) {
            return self.fail(Error::BadArguments, out);
        }
        self.list(out);
    }

    fn fail(&self, error: Error, out: &mut Out<SubtreeEvent>) {
        out.emit(Err((error, self.current.clone())));
    }

    fn list(&mut self, out: &mut Out<SubtreeEvent>) {
        out.ask(Request::List(List {
            path: self.current.clone(),
            limit: BATCH,
            latest: true,
            ..List::default()
        }));
        self.state = State::Deleting;
    }

    fn listed(&mut self, children: &[Listed], out: &mut Out<SubtreeEvent>) {
        let (mut ops, mut bytes) = (Vec::new(), 0);
        for leaf in children.iter().filter(|it| it.stat.num_children == 0) {
            let path = join(&self.current, &leaf.name);
            bytes += path.len();
            if bytes > BATCH_BYTES && !ops.is_empty() {
                break;
            }
            ops.push(Op::delete(path, -1));
        }
        if !ops.is_empty() {
            out.ask(Request::Multi(ops));
            self.state = State::Deleting;
        } else if let Some(child) = children.first() {
            self.current = join(&self.current, &child.name);
            self.list(out);
        } else {
            out.ask(delete(self.current.clone()));
            self.state = State::Deleting;
        }
    }

    fn list_again(&mut self, error: Option<Error>, out: &mut Out<SubtreeEvent>) {
        self.attempts += u32::from(error == Some(Error::NotEmpty));
        match error {
            None | Some(Error::NoNode) => self.list(out),
            Some(Error::NotEmpty) if self.attempts < ATTEMPTS => self.list(out),
            Some(error) => self.fail(error, out),
        }
    }

    fn answered(&mut self, outcome: &Outcome, out: &mut Out<SubtreeEvent>) {
        match (mem::replace(&mut self.state, State::Idle), answer(outcome)) {
            // Going on in a new session could outlive the lock that the caller relies on.
            (_, Answer::Not | Answer::Unknown) => self.fail(Error::OutcomeUnknown, out),
            // Only a znode that exists has an ACL.
            (State::Probing, Answer::Yes(_) | Answer::No(Error::NoAuth)) => out.emit(Ok(())),
            (State::Probing, Answer::No(Error::NoNode)) => {
                self.state = State::Creating(Ensure::begin(&self.root, out));
            }
            (State::Creating(ensure), _) => match ensure.answered(outcome, out) {
                Ensured::Going(ensure) => self.state = State::Creating(ensure),
                Ensured::Done => out.emit(Ok(())),
                Ensured::Failed(error) => self.fail(error, out),
                Ensured::Stopped => self.fail(Error::OutcomeUnknown, out),
            },
            (_, Answer::Yes(Response::Page { znodes, .. })) => self.listed(znodes, out),
            (_, Answer::Yes(Response::Multi(results))) => {
                self.list_again(first_failure(results).map(|(_, error)| error), out);
            }
            (_, Answer::Yes(_) | Answer::No(Error::NoNode)) => {
                if self.current == self.root {
                    return out.emit(Ok(()));
                }
                self.current = path::parent(&self.current).into();
                self.list(out);
            }
            (_, Answer::No(error)) => self.list_again(Some(error), out),
        }
    }
}

impl Recipe for Subtree {
    type Event = SubtreeEvent;

    fn status(&self) -> RecipeStatus {
        match self.state {
            State::Idle => RecipeStatus::Idle,
            _ => RecipeStatus::Busy,
        }
    }

    fn watched_paths(&self) -> Option<Vec<String>> {
        Some(Vec::new())
    }

    fn handle(&mut self, event: &Event, out: &mut Out<SubtreeEvent>) {
        if let Event::Done { outcome, .. } = event {
            self.answered(outcome, out);
        }
    }
}
