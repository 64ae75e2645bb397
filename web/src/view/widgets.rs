//! Small building blocks that many components share.

pub(super) mod field;
pub(super) mod filter;
pub(crate) mod icon;
pub(crate) mod tabs;
pub(super) mod term;
