//! The encoding of client frames, and the list of all formats.
//!
//! Every decoder is total: any input gives a value or an error, never a panic, and never an
//! allocation larger than the input allows.
//!
//! Each [`format`] starts with its own version, and the types behind a version are frozen.
// See docs/design-rules.md#format-versions.

pub mod client;
#[doc(hidden)]
pub mod codec;
pub mod format;
#[doc(hidden)]
pub mod modifier;

pub use format::WireError;
