//! Arguments that several commands take, and the errors for invalid ones.

pub(crate) mod lock_wait;
pub(crate) mod misused;
pub(crate) mod payload;
pub(crate) mod place;
pub(crate) mod secrets;
pub(crate) mod time_spans;
pub(crate) mod values;
