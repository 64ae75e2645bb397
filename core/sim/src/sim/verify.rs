//! Everything that decides whether a run is correct.
//!
//! | Module | Sees | Checks |
//! |---|---|---|
//! | `check` | the members and their disks | Raft's safety, after every event |
//! | `oracle` | the calls and replies of clients | ZooKeeper's promises |
//! | `judge`, `linearizability` | the same, as a history | that one order explains all replies |
//! | `leases` | each member's messages and clock | the steps of session leases |
//! | `joint`, `log_share`, `reasons` | each member's steps | its members, log size and refusals |
//! | `outages` | the same | that a short outage disconnects no ZooKeeper client |
//! | `transfers` | each leader's steps | how long and how often a handover refuses writes |
//! | `monitor` | the cluster over time | the guarantees that span time |
//!
//! `property` names what is checked.

pub(super) mod check;
mod joint;
pub mod judge;
pub(super) mod leases;
pub mod linearizability;
mod log_share;
pub(super) mod monitor;
pub(super) mod oracle;
mod outages;
pub(super) mod property;
mod reasons;
mod transfers;

/// Whether each step is checked against the rules for leases, refusals, the log and membership
/// changes. A browser checks only their consequences, which keeps the page within its size budget.
pub(super) const CHECKS_RULES: bool = !cfg!(target_family = "wasm");
