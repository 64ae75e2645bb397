//! The settings that Raft reads. No other part of Raft sees the node's [`NodeConfig`].

use alloc::string::String;
use alloc::vec::Vec;

use super::Raft;
use super::message::{Entry, SnapshotMeta, Vote};
use crate::base::id::{Index, NodeId, ReplicaId};
use crate::base::time::{Span, Time};
use crate::config::{Flaw, NodeConfig, transfer_time};
use crate::members::Configuration;

/// Raft's settings. Each is documented where [`NodeConfig`] has the field or method of the same
/// name.
#[derive(Clone)]
pub(super) struct RaftConfig {
    pub(super) id: NodeId,
    pub(super) replica: ReplicaId,
    pub(super) members: Configuration,

    // Elections and timeouts.
    pub(super) election_min: Span,
    pub(super) election_spread: Span,
    pub(super) election_max: Span,
    pub(super) gives_way: bool,
    pub(super) heartbeat: Span,
    pub(super) retry: Span,
    pub(super) disk_stall_limit: Span,
    pub(super) stall_limit_max: Span,

    // Reads and clocks.
    pub(super) lease_reads: bool,
    pub(super) clock_drift_per_mille: u32,
    pub(super) stamp_ahead_limit: Span,
    pub(super) waiting_reads: u32,

    // Replication and its limits.
    pub(super) spares_messages: bool,
    pub(super) batch_wait: Span,
    pub(super) reserve_wait: Span,
    pub(super) inflight_messages: u32,
    pub(super) inflight_bytes: u64,
    pub(super) append_bytes: u64,
    pub(super) uncommitted_bytes: u64,
    pub(super) unapplied_bytes: u64,
    pub(super) withheld_bytes: u64,

    // Membership changes.
    pub(super) farewell: Span,

    // Simulation.
    pub(super) notes: bool,
    pub(super) server_mode: bool,
    planted: Option<Flaw>,
    pub(super) planted_later: Option<Flaw>,
}

impl RaftConfig {
    fn of(config: &NodeConfig) -> Self {
        Self {
            id: config.id,
            replica: config.replica,
            members: config.members.clone(),
            election_min: config.election_min,
            election_spread: config.election_spread,
            election_max: config.election_max(),
            gives_way: config.gives_way,
            heartbeat: config.heartbeat,
            retry: config.retry,
            disk_stall_limit: config.disk_stall_limit,
            stall_limit_max: config.stall_limit_max(),
            lease_reads: config.lease_reads,
            clock_drift_per_mille: config.clock_drift_per_mille,
            stamp_ahead_limit: config.stamp_ahead_limit,
            waiting_reads: config.waiting_reads,
            spares_messages: config.spares_messages,
            batch_wait: config.batch_wait,
            reserve_wait: config.reserve_wait,
            inflight_messages: config.inflight_messages,
            inflight_bytes: config.inflight_bytes,
            append_bytes: config.append_bytes,
            uncommitted_bytes: config.uncommitted_bytes,
            unapplied_bytes: config.unapplied_bytes,
            withheld_bytes: config.withheld_bytes,
            farewell: config.farewell,
            notes: config.notes,
            server_mode: config.server_mode,
            planted: config.planted,
            planted_later: config.planted_later,
        }
    }

    pub(super) const fn transfer_time(&self, bytes: u64) -> Span {
        transfer_time(self.retry, bytes)
    }

    /// Whether this node has this planted bug. Constant false in the server, which is built without
    /// them.
    #[inline]
    pub(super) fn has_planted_bug(&self, bug: Flaw) -> bool {
        bug.is(self.planted) || bug.is(self.planted_later)
    }
}

impl Raft {
    /// Starts a node as a follower with the state that its disk held. `seed` feeds the election
    /// timeouts.
    ///
    /// # Errors
    /// If no correct run could produce this state: entries are missing, terms decrease, or a term
    /// is above the vote's. The message says what to do.
    pub fn new(
        config: &NodeConfig,
        vote: Vote,
        commit_hint: Index,
        snapshot: Option<SnapshotMeta>,
        log: Vec<Entry>,
        seed: u64,
        now: Time,
    ) -> Result<Self, String> {
        let config = RaftConfig::of(config);
        Self::start(&config, vote, commit_hint, snapshot, log, seed, now)
    }
}
