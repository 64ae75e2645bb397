//! Requests that are in flight together.

use alloc::vec::Vec;
use core::mem;

use crate::client::Outcome;
use crate::recipe::steps::Out;
use crate::request::Request;

/// Each request comes with a note on what it is for.
#[derive(Clone, Debug)]
pub(super) struct Round<T> {
    notes: Vec<T>,
    outcomes: Vec<(u64, Outcome)>,
}

impl<T> Round<T> {
    pub(super) const fn new() -> Self {
        Self {
            notes: Vec::new(),
            outcomes: Vec::new(),
        }
    }

    pub(super) const fn len(&self) -> usize {
        self.notes.len()
    }

    pub(super) fn ask<E>(&mut self, note: T, request: Request, out: &mut Out<E>) {
        self.notes.push(note);
        out.ask(request);
    }

    /// Takes the outcome of the request with this ID. After the last one, returns them all, in the
    /// order of the requests.
    pub(super) fn answered(&mut self, id: u64, outcome: &Outcome) -> Option<Vec<(T, Outcome)>> {
        // A throttled request is repeated, and then answered after later ones.
        let position = self.outcomes.partition_point(|(other, _)| *other < id);
        self.outcomes.insert(position, (id, outcome.clone()));
        (self.outcomes.len() == self.notes.len()).then(|| {
            let outcomes = self.outcomes.drain(..).map(|(_, outcome)| outcome);
            mem::take(&mut self.notes)
                .into_iter()
                .zip(outcomes)
                .collect()
        })
    }
}
