//! How a trace stores a node's settings: in one group for each version of the format.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use crate::base::id::{NodeId, ReplicaId};
use crate::base::time::Span;
use crate::config::{Flaw, NodeConfig};
use crate::members::Configuration;

/// Some fields of [`NodeConfig`], in the order in which they are stored.
pub(super) trait Group: Sized {
    fn of(config: &NodeConfig) -> Self;
    fn apply(self, config: &mut NodeConfig);
}

/// Reads or sets a field of [`NodeConfig`], unless it is a retired setting with a fixed value.
macro_rules! field {
    (get $field:expr) => {
        $field.clone()
    };
    (get $field:expr, $fixed:expr) => {
        $fixed
    };
    (set $field:expr, $value:expr) => {
        $field = $value
    };
    (set $field:expr, $value:expr, $fixed:expr) => {};
}

macro_rules! groups {
    ($($(#[$meta:meta])* struct $name:ident { $($field:ident: $type:ty $(= $fixed:expr)?,)* })*) => {$(
        $(#[$meta])*
        #[derive(Serialize, Deserialize)]
        pub(super) struct $name { $($field: $type,)* }

        impl Group for $name {
            fn of(config: &NodeConfig) -> Self {
                Self { $($field: field!(get config.$field $(, $fixed)?),)* }
            }

            fn apply(self, config: &mut NodeConfig) {
                $(field!(set config.$field, self.$field $(, $fixed)?);)*
            }
        }
    )*};
}

// `Default` is what a group's settings mean in a trace of an earlier version. A field with a value
// only keeps the slot of a retired setting.
groups! {
    struct Version1 {
        id: NodeId,
        replica: ReplicaId,
        members: Configuration,
        election_min: Span,
        election_spread: Span,
        heartbeat: Span,
        disk_stall_limit: Span,
        leaderless_limit: Span,
        retry: Span,
        lease_reads: bool,
        clock_drift_per_mille: u32,
        stamp_ahead_limit: Span,
        inflight_messages: u32,
        catch_up_rounds: u32 = 10,
        change_limit: Span,
        farewell: Span,
        inflight_bytes: u64,
        append_bytes: u64,
        uncommitted_bytes: u64,
        unapplied_bytes: u64,
        withheld_bytes: u64,
        pending_bytes: u64,
        forward_streams: u32,
        waiting_reads: u32,
        snapshot_part_bytes: u64,
        compact_bytes: u64,
        compact_entries: u64,
        keep_entries: u64,
        keep_bytes: u64,
        session_min: Span,
        session_max: Span,
        read_only_mode: bool,
        container_check: Span,
        watch_history_bytes: u64,
        explain_bytes: u64,
        requests_per_connection: u32,
        connections: u32,
        request_bytes: u32,
        max_depth: u32,
        identity_bytes: u32,
        super_digest: Option<String>,
        reconfig: bool,
        enforce_auth: Vec<String>,
        digest_every: u64,
        notes: bool,
    }

    #[derive(Default)]
    struct Version2 {
        gives_way: bool,
        spares_messages: bool,
        batch_wait: Span,
        reserve_wait: Span,
        apply_later_from: u32,
        requests_per_second: u32,
        watches_per_connection: u32,
        ephemerals_per_session: u32,
    }

    #[derive(Default)]
    struct Version3 {
        server_mode: bool,
    }

    #[derive(Default)]
    struct Version4 {
        outage_grace: Span,
        waits_for_slow_disks: bool = true,
        prefers_near_successor: bool = true,
    }
}

/// The flaws that a boot can store, by their position in this list.
pub(super) fn boot_flaws() -> &'static [Flaw] {
    &Flaw::ALL[Flaw::WithheldAckSurvivesTruncation as usize..=Flaw::LostLogUnnoticed as usize]
}
