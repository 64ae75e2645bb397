//! Checks of the repository itself: its sources and its documentation.

pub(crate) mod documentation;
mod tidy;
