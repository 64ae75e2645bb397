//! Chooses which pieces of a list to leave out, one after the other. This is delta debugging
//! (Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input").

use core::ops::Range;

/// The pieces to try removing from a list: first halves, then ever smaller ones.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Pieces {
    size: usize,
    from: usize,
}

impl Pieces {
    /// The pieces of a list of this length.
    #[must_use]
    pub fn new(length: usize) -> Self {
        Self {
            size: length.div_ceil(2),
            from: 0,
        }
    }

    /// The piece to leave out next. `length` is the present length of the list.
    pub fn next(&mut self, length: usize) -> Option<Range<usize>> {
        while length <= self.from && 0 < self.size {
            self.size /= 2;
            self.from = 0;
        }
        (0 < self.size && self.from < length)
            .then(|| self.from..(self.from + self.size).min(length))
    }

    /// Keeps the piece that was just tried, and moves on to the one after it.
    pub fn needed(&mut self) {
        self.from += self.size;
    }
}
