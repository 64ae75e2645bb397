//! The controls around the stage and the panels.

pub(crate) mod dock;
pub(super) mod export;
pub(crate) mod header;
pub(crate) mod help;
pub(crate) mod play_bar;
pub(crate) mod scenes;
