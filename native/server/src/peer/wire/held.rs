//! Counts the memory that the connections between members hold.

use core::cell::Cell;
use std::rc::Rc;

/// The bytes that all connections hold. Clones share it.
#[derive(Clone, Default)]
pub(in crate::peer) struct Total(Rc<Cell<usize>>);

impl Total {
    pub(in crate::peer) fn get(&self) -> usize {
        self.0.get()
    }

    pub(in crate::peer) fn hold(&self, bytes: usize) -> Held {
        self.0.set(self.get() + bytes);
        Held {
            total: self.clone(),
            bytes,
        }
    }
}

/// A part of the total, until it is dropped.
pub(in crate::peer) struct Held {
    total: Total,
    bytes: usize,
}

impl Held {
    pub(in crate::peer) fn set(&mut self, bytes: usize) {
        self.total.0.set(self.total.get() - self.bytes + bytes);
        self.bytes = bytes;
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        self.set(0);
    }
}
