//! What the page claims about the cluster. The views only draw these values, so that the random
//! visitor in `visitor.rs` can check each of them against the simulator.

mod application;
pub(super) mod calls;
pub(super) mod cards;
pub(super) mod copies;
pub(super) mod election;
pub(super) mod headline;
pub(super) mod islands;
pub(super) mod label;
pub(super) mod log_table;
pub(super) mod messages;
pub(super) mod narration;
pub(super) mod speech;
pub(super) mod threads;
pub(super) mod votes;
