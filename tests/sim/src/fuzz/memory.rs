//! Bounds on what a decoder allocates. They hold only where `Counting` is the global allocator.

use crate::counting::{live_bytes, peak_bytes};

/// A decoder may hold `room` bytes, and `per_byte` more for each byte of its input.
///
/// A growing list counts three times: its old buffer, and a new one of twice the size. So a factor
/// is three times the size of a list's item, divided by the length of its shortest encoding.
#[derive(Clone, Copy)]
pub(super) struct Bound {
    /// Bytes for any input.
    pub(super) room: usize,
    /// Bytes for each byte of input.
    pub(super) per_byte: usize,
}

impl Bound {
    /// A bound with little room.
    pub(super) const fn per_byte(per_byte: usize) -> Self {
        Self {
            room: 4 << 10,
            per_byte,
        }
    }

    /// Runs a decoder on `length` bytes.
    ///
    /// # Panics
    /// If it exceeds the bound.
    pub(super) fn check<R>(self, length: usize, decode: impl FnOnce() -> R) -> R {
        let (result, peak) = peak_bytes(decode);
        let most = self.room + self.per_byte * length;
        assert!(peak <= most, "{length} bytes took {peak}, above {most}");
        result
    }

    /// Like [`Self::check`]. In addition, a valid input may take only a few copies of itself, and
    /// three times what its result keeps.
    pub(super) fn check_kept<T, E>(
        self,
        length: usize,
        decode: impl FnOnce() -> Result<T, E>,
    ) -> Result<T, E> {
        let before = live_bytes();
        let (result, peak) = self.check(length, || peak_bytes(decode));
        let kept = live_bytes().abs_diff(before);
        assert!(
            result.is_err() || peak <= self.room + 4 * length + 3 * kept,
            "{length} bytes took {peak}, and kept {kept}"
        );
        result
    }
}
