//! The special cases of a start: a new cluster from existing data, and a log that has lost what it
//! once synced.

pub(super) mod inheritance;
pub(super) mod sync_mark;
