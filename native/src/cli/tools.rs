//! The load generator, the simulator, and other tools.

pub(crate) mod bench;
pub(crate) mod completions;
pub(crate) mod man;
pub(crate) mod replay;
pub(crate) mod sim;
pub(crate) mod sync;
