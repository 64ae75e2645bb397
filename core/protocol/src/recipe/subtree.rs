//! Creates a path with its parents, or finds, deletes or protects a whole subtree. None of that is
//! atomic.

mod edit;
mod escapes;
mod round;
#[cfg(test)]
mod tests;
mod walk;

use alloc::string::String;
use alloc::vec::Vec;
use core::mem;

pub use self::edit::Edit;
use self::edit::Editor;
use self::escapes::Escapes;
pub use self::walk::{Found, Walk};
use self::walk::{Walked, Walker};
use super::ensure::{Ensure, Ensured};
use super::requests::{Answer, answer};
use super::steps::{Out, Recipe, RecipeStatus};
use crate::client::{Event, Outcome};
use crate::request::{Error, Read, ReadKind, Reply, Request};
use crate::service::path;

/// How often an edit may find that others have changed the subtree, before it gives up.
const ATTEMPTS: u32 = 100;

/// An event from a [`Subtree`]. The last one is `Done` or `Failed`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum SubtreeEvent {
    /// The result of a walk: parents before their children, and siblings in order.
    Found(Vec<Found>),
    /// A transaction of an edit has succeeded.
    Changed(Reply),
    /// The operation has succeeded.
    Done,
    /// A request about this path has failed.
    Failed(Error, String),
}

#[derive(Clone, Debug)]
enum State {
    Idle,
    Probing,
    Creating(Ensure),
    Walking(Walker),
    Editing(Editor),
}

/// One operation on a subtree. It fails if the session ends, because it could otherwise outlive a
/// lock that the caller relies on. It can safely be repeated.
///
/// It has many requests in flight, so their IDs must be consecutive, as a `Runner`'s do.
#[derive(Clone, Debug)]
pub struct Subtree {
    root: String,
    edit: Option<Edit>,
    attempts: u32,
    escapes: Escapes,
    state: State,
}

impl Subtree {
    /// Prepares an operation on the znode at `path`.
    #[must_use]
    pub fn new(path: &str) -> Self {
        Self {
            root: path.into(),
            edit: None,
            attempts: 0,
            escapes: Escapes::default(),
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

    /// Finds the znode and those below it.
    pub fn walk(&mut self, walk: Walk, out: &mut Out<SubtreeEvent>) {
        self.state = State::Walking(Walker::start(&self.root, walk, out));
    }

    /// Deletes the znode and everything under it, if it exists.
    pub fn delete(&mut self, out: &mut Out<SubtreeEvent>) {
        self.edit(Edit::DELETE, out);
    }

    /// Changes the znode and everything under it, children first. Nothing is changed if a part of
    /// the subtree cannot be listed. Znodes that are created meanwhile are changed too. Deleting a
    /// missing znode succeeds without a transaction.
    pub fn edit(&mut self, edit: Edit, out: &mut Out<SubtreeEvent>) {
        let is_permanent = self.root == "/" || path::is_system(&self.root);
        if !path::is_valid(&self.root) || is_permanent && matches!(edit, Edit::Delete(_)) {
            return self.fail(Error::BadArguments, out);
        }
        (self.edit, self.escapes) = (Some(edit), Escapes::default());
        self.walk(Walk::ALL, out);
    }

    fn fail(&self, error: Error, out: &mut Out<SubtreeEvent>) {
        out.emit(SubtreeEvent::Failed(error, self.root.clone()));
    }

    fn walked(&mut self, walked: Walked, out: &mut Out<SubtreeEvent>) {
        match (walked, &self.edit) {
            (Ok(found), None) => out
                .events
                .extend([SubtreeEvent::Found(found), SubtreeEvent::Done]),
            (Ok(mut found), Some(edit)) => {
                if let Some(closed) = found.iter().find(|znode| znode.is_closed) {
                    return out.emit(SubtreeEvent::Failed(Error::NoAuth, closed.path.clone()));
                }
                if matches!(edit, Edit::SetAcl(_)) {
                    found = self.escapes.select(found);
                }
                if found.is_empty() {
                    return out.emit(SubtreeEvent::Done);
                }
                let paths = found.into_iter().map(|znode| znode.path).collect();
                self.state = State::Editing(Editor::start(edit.clone(), paths, out));
            }
            (Err((Error::NoNode, _)), Some(Edit::Delete(_))) => out.emit(SubtreeEvent::Done),
            (Err((error, path)), _) => out.emit(SubtreeEvent::Failed(error, path)),
        }
    }

    fn edited(&mut self, result: Result<(), (Error, String)>, out: &mut Out<SubtreeEvent>) {
        match result {
            Ok(()) if self.escapes.is_empty() => out.emit(SubtreeEvent::Done),
            Ok(()) | Err((Error::NoNode | Error::NotEmpty, _)) if self.attempts < ATTEMPTS => {
                self.attempts += 1;
                self.walk(Walk::ALL, out);
            }
            Ok(()) | Err((Error::NoNode, _)) => self.fail(Error::NotEmpty, out),
            Err((error, path)) => out.emit(SubtreeEvent::Failed(error, path)),
        }
    }

    fn answered(&mut self, id: u64, outcome: &Outcome, out: &mut Out<SubtreeEvent>) {
        match (mem::replace(&mut self.state, State::Idle), answer(outcome)) {
            (State::Idle, _) => {}
            (State::Walking(mut walker), _) => match walker.answered(id, outcome, out) {
                Some(walked) => self.walked(walked, out),
                None => self.state = State::Walking(walker),
            },
            (State::Editing(mut editor), _) => {
                match editor.answered(id, outcome, &mut self.escapes, out) {
                    Some(result) => self.edited(result, out),
                    None => self.state = State::Editing(editor),
                }
            }
            (_, Answer::Not | Answer::Unknown) => self.fail(Error::OutcomeUnknown, out),
            // Only a znode that exists has an ACL.
            (State::Probing, Answer::Yes(_) | Answer::No(Error::NoAuth)) => {
                out.emit(SubtreeEvent::Done);
            }
            (State::Probing, Answer::No(Error::NoNode)) => {
                self.state = State::Creating(Ensure::begin(&self.root, out));
            }
            (State::Probing, Answer::No(error)) => self.fail(error, out),
            (State::Creating(ensure), _) => match ensure.answered(outcome, out) {
                Ensured::Going(ensure) => self.state = State::Creating(ensure),
                Ensured::Done => out.emit(SubtreeEvent::Done),
                Ensured::Failed(error) => self.fail(error, out),
                Ensured::Stopped => self.fail(Error::OutcomeUnknown, out),
            },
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
        if let Event::Done { id, outcome } = event {
            self.answered(*id, outcome, out);
        }
    }
}
