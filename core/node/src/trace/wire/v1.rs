//! Version 1 of a trace: what its bytes hold, in their order.
//!
//! serde reads and writes the types of the program by the definitions here, so that a program can give
//! [`Config`] a new field and still open every old trace. The definition then gets the field with
//! `#[serde(skip, default = "..")]`, and the default is the value at which a node acts as it did without the
//! field. A new variant of [`Input`] is appended to its definition, which leaves the bytes of all others as they
//! are; traces that hold the variant get the next version, as `ReadyReply`, `Identified` and `Room` are of version 2.
//! Nothing else here ever changes.
//!
//! Messages, entries, requests and commands inside a trace have the bytes that they have between members, in
//! the log and from clients; `tests/released/golden` holds samples of them.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::base::id::{ConnId, Index, NodeId, ReplicaId, SaveId, WriteId};
use crate::base::time::{Span, Time};
use crate::config::{Bug, Config};
use crate::members::Configuration;
use crate::node::{Admin, Boot, Input, SnapshotImage};
use crate::raft::message::{Entry, Vote};
use crate::request::{CloseReason, Identity, Request};
use crate::trace::{Step, Trace};
use crate::wire::message::Message;

#[derive(Serialize, Deserialize)]
#[serde(remote = "Trace")]
struct TraceV1 {
    #[serde(with = "each")]
    steps: Vec<Step>,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Step")]
enum StepV1 {
    Boot {
        #[serde(with = "boxed")]
        config: Box<Config>,
        planted: Option<Bug>,
        #[serde(with = "BootV1")]
        boot: Boot,
        entropy: [u8; 32],
        now: Time,
    },
    Call {
        node: NodeId,
        now: Time,
        #[serde(with = "each")]
        inputs: Vec<Input>,
        digest: Option<u64>,
    },
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Config")]
struct ConfigV1 {
    id: NodeId,
    replica: ReplicaId,
    members: Configuration,
    election_min: Span,
    election_spread: Span,
    #[serde(skip)]
    gives_way: bool,
    #[serde(skip)]
    spares_messages: bool,
    #[serde(skip)]
    batch_wait: Span,
    #[serde(skip)]
    reserve_wait: Span,
    #[serde(skip)]
    apply_later_from: u32,
    heartbeat: Span,
    disk_stall_limit: Span,
    leaderless_limit: Span,
    retry: Span,
    lease_reads: bool,
    clock_drift_per_mille: u32,
    stamp_ahead_limit: Span,
    inflight_messages: u32,
    catch_up_rounds: u32,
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
    #[serde(skip)]
    requests_per_second: u32,
    #[serde(skip)]
    watches_per_connection: u32,
    #[serde(skip)]
    ephemerals_per_session: u32,
    request_bytes: u32,
    max_depth: u32,
    identity_bytes: u32,
    super_digest: Option<String>,
    reconfig: bool,
    enforce_auth: Vec<String>,
    digest_every: u64,
    notes: bool,
    #[serde(skip)]
    lean: bool,
    #[cfg(feature = "planted")]
    #[serde(skip)]
    planted: Option<Bug>,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Boot")]
struct BootV1 {
    vote: Vote,
    commit_hint: Index,
    snapshot: Option<SnapshotImage>,
    log: Vec<Entry>,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Input")]
enum InputV1 {
    Peer {
        from: NodeId,
        message: Message,
    },
    PeerLost {
        peer: NodeId,
    },
    ClientOpened {
        conn: ConnId,
        address: String,
    },
    ClientIdentified {
        conn: ConnId,
        identity: Identity,
    },
    Client {
        conn: ConnId,
        tag: u64,
        request: Request,
    },
    ClientGone {
        conn: ConnId,
    },
    Touched {
        conns: Vec<ConnId>,
    },
    Written(WriteId),
    Saved(SaveId),
    Admin {
        tag: u64,
        wish: Admin,
    },
    ReadyReply {
        conn: ConnId,
        tag: u64,
        reply: Bytes,
        close: Option<CloseReason>,
    },
    Identified {
        question: u64,
        replica: Option<ReplicaId>,
    },
    Room {
        is_left: bool,
    },
}

/// A value that is read and written by its definition in this file.
pub(super) struct V1<T>(pub(super) T);

/// Lets serde treat a type of the program as its definition says.
macro_rules! defined {
    ($($live:ty => $definition:ty),* $(,)?) => {$(
        impl Serialize for V1<&$live> {
            fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                <$definition>::serialize(self.0, to)
            }
        }

        impl<'de> Deserialize<'de> for V1<$live> {
            fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                <$definition>::deserialize(from).map(Self)
            }
        }
    )*};
}

defined! {
    Trace => TraceV1,
    Step => StepV1,
    Config => ConfigV1,
    Input => InputV1,
}

/// A sequence of such values.
mod each {
    use super::{Deserialize, Deserializer, Serialize, Serializer, V1, Vec};

    pub(super) fn serialize<'a, T, S>(items: &'a [T], to: S) -> Result<S::Ok, S::Error>
    where
        V1<&'a T>: Serialize,
        S: Serializer,
    {
        to.collect_seq(items.iter().map(V1))
    }

    pub(super) fn deserialize<'de, T, D>(from: D) -> Result<Vec<T>, D::Error>
    where
        V1<T>: Deserialize<'de>,
        D: Deserializer<'de>,
    {
        let items = Vec::<V1<T>>::deserialize(from)?;
        Ok(items.into_iter().map(|V1(item)| item).collect())
    }
}

/// Such a value in a box.
mod boxed {
    use super::{Box, Deserialize, Deserializer, Serialize, Serializer, V1};

    // serde passes a reference to the field, which is a box.
    #[allow(clippy::borrowed_box)]
    pub(super) fn serialize<'a, T, S>(item: &'a Box<T>, to: S) -> Result<S::Ok, S::Error>
    where
        V1<&'a T>: Serialize,
        S: Serializer,
    {
        V1(&**item).serialize(to)
    }

    pub(super) fn deserialize<'de, T, D>(from: D) -> Result<Box<T>, D::Error>
    where
        V1<T>: Deserialize<'de>,
        D: Deserializer<'de>,
    {
        V1::<T>::deserialize(from).map(|V1(item)| Box::new(item))
    }
}
