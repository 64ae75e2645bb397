//! The check at a start that a log has kept everything that it once synced.

use crate::config::Flaw;

/// Whether a member may start with a log that ends at `end`, or has no records at all.
///
/// `mark` is the position up to which the log was once synced, kept outside the log. Every prefix
/// of a log is a valid log, so only the mark can show that acknowledged records are gone. Positions
/// are the driver's own, and only grow.
#[must_use]
pub fn reaches_mark<P: Ord>(end: Option<P>, mark: P) -> bool {
    reaches_mark_with(None, end, mark)
}

/// Like [`reaches_mark`], with a flaw that the simulator has planted.
#[doc(hidden)]
pub fn reaches_mark_with<P: Ord>(flaw: Option<Flaw>, end: Option<P>, mark: P) -> bool {
    Some(mark) <= end || Flaw::ShortLogStarts.is(flaw)
}
