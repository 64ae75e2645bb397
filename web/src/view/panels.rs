//! The panels, each of which shows one aspect of the simulated cluster.

pub(crate) mod clients;
pub(crate) mod history;
pub(crate) mod inspect;
pub(crate) mod logs;
pub(crate) mod network;
pub(crate) mod runs;
pub(crate) mod spacetime;
pub(crate) mod story;
mod values;
pub(crate) mod verdicts;
pub(crate) mod znodes;
