//! A node's settings, and the limits that are the same everywhere. Every queue and every message
//! has a limit.
// See docs/design-rules.md#limits.

use alloc::string::String;
use alloc::vec::Vec;

use crate::base::id::{NodeId, ReplicaId};
use crate::base::time::Span;
use crate::members::Configuration;

pub(crate) mod budget;
mod flaw;

pub use self::flaw::Flaw;

/// Upper bound of terms, indexes, timestamps and rounds. A message with a higher number comes from
/// a faulty peer and is dropped, so that counting up never overflows and every zxid fits into
/// Java's `long`.
pub const MAX_COUNTER: u64 = 1 << 62;

/// The default of [`NodeConfig::batch_wait`] on a server.
pub const BATCH_WAIT: Span = Span::from_ms(2);

/// The default of [`NodeConfig::reserve_wait`] on a server.
pub const RESERVE_WAIT: Span = Span::from_ms(10);

/// The value of [`NodeConfig::apply_later_from`] on a server. Fewer entries take less time than
/// another step.
pub const APPLY_LATER_FROM: u32 = 32;

/// The default of [`NodeConfig::outage_grace`]: ZooKeeper's usual `syncLimit`.
const OUTAGE_GRACE: Span = Span::from_ms(10_000);

/// The newest feature level that this version supports.
// See docs/design-rules.md#feature-levels.
pub const FEATURE_LEVEL: u32 = 7;

/// The feature level to which a leader raises older data by itself: the [`FEATURE_LEVEL`] of the
/// previous release. Every peer must support it, and no cluster is founded below it.
pub const OLDEST_LEVEL: u32 = 6;

/// The feature level from which a leader ignores a forwarded write that arrives after its deadline.
pub(crate) const DEADLINE_LEVEL: u32 = 7;

/// The feature level from which a session's silence carries over to the next leader.
pub(crate) const SILENCE_LEVEL: u32 = 6;

/// The feature level from which a session keeps more replies.
pub(crate) const LARGE_REPLY_CACHE_LEVEL: u32 = 6;

/// The feature level from which a write needs no session.
pub(crate) const SESSIONLESS_LEVEL: u32 = 6;
/// The level from which the default memory budget holds, and founders on loopback authenticate
/// each other.
pub(crate) const SAFE_DEFAULTS_LEVEL: u32 = 7;

/// The feature level from which new sessions get passwords that a copy of the data does not repeat.
pub(crate) const SALTED_PASSWORDS_LEVEL: u32 = 5;

/// The feature level from which a membership change lasts until it completes or is cancelled.
pub(crate) const LASTING_CHANGES_LEVEL: u32 = 4;

/// The feature level from which every leader honours session leases. Below it, a member serves no
/// session.
#[doc(hidden)]
pub const LEASE_LEVEL: u32 = 3;

/// The feature level from which the state remembers which members were removed.
pub(crate) const REMOVALS_LEVEL: u32 = 3;

/// The feature level from which a cluster can take over ZooKeeper's sessions.
pub(crate) const IMPORTED_SESSIONS_LEVEL: u32 = 3;

/// The feature level from which a member may have server id 0, or one above 255.
pub(crate) const ANY_ID_LEVEL: u32 = 3;

/// Upper bound of [`NodeConfig::request_bytes`].
pub const MAX_REQUEST_BYTES: u32 = 64 << 20;

/// Upper bound of everything in a request but znode data.
pub const SHORT_REQUEST_BYTES: u32 = 8 << 20;

/// Lower bound of [`NodeConfig::stall_limit_max`]. A write can wait for one sync and then need
/// another, of up to 2 s each.
const STALL_LIMIT_MAX: Span = Span::from_ms(6_000);

/// Lower bound of the default [`NodeConfig::leaderless_limit`], so that an election of 1 s
/// disconnects no client.
const LEADERLESS_LIMIT: Span = Span::from_ms(1_200);

/// A node's settings. `NodeConfig::new` gives the defaults.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct NodeConfig {
    /// This member's ID.
    pub id: NodeId,
    /// The random ID of this member's data directory.
    pub replica: ReplicaId,
    /// The members at the first start of the cluster, this node included. A configuration in the
    /// log or in a snapshot replaces them. Empty for a node that will be added to an existing
    /// cluster.
    pub members: Configuration,

    /// Shortest election timeout.
    pub election_min: Span,
    /// Upper bound of the random part that is added to each election timeout.
    pub election_spread: Span,
    /// Whether a pre-candidate yields to one with a lower ID, so that the two do not split the
    /// vote. Servers enable this; simulated clusters show Raft as in the paper.
    pub gives_way: bool,
    /// Whether a new commit index is piggybacked on the next entries if they follow soon, and is
    /// otherwise sent without expecting a reply. Servers enable this; simulated clusters show each
    /// message.
    pub spares_messages: bool,
    /// Longest time for which commands wait for those of other clients, to share their messages and
    /// syncs. Servers have [`BATCH_WAIT`]; with zero, each command is sent at once.
    // See docs/design-rules.md#batches.
    pub batch_wait: Span,
    /// Longest time for which a follower in reserve postpones a write, and for which a commit may
    /// be pending before such followers are sent the entries too. Servers have [`RESERVE_WAIT`].
    /// With zero, a leader keeps no reserve, and a node applies only what is on its own disk.
    // See docs/design-rules.md#reserve.
    pub reserve_wait: Span,
    /// With at least this many committed entries to apply, a step defers them to the next step,
    /// which is due at once. Peers and the disk then get their work first, and do it while this
    /// node applies. Servers have [`APPLY_LATER_FROM`]; 0 turns it off.
    pub apply_later_from: u32,
    /// Time between two heartbeats of a leader.
    pub heartbeat: Span,
    /// How long a leader's disk may lag behind the commits of the others before it gives up its
    /// leadership. The limit backs off to [`NodeConfig::stall_limit_max`] while the disk is known
    /// to be slow.
    pub disk_stall_limit: Span,
    /// Time without a leader after which a server closes its client connections, so that clients
    /// look for a server that has a leader.
    pub leaderless_limit: Span,
    /// Longest time for which a ZooKeeper client stays connected during an outage that may pass by
    /// itself. No client stays for more than a third of its session timeout, unless the limit that
    /// defines the outage is longer. With zero, only those limits apply.
    // See docs/design-rules.md#outages.
    pub outage_grace: Span,
    /// Time after which an unanswered message between members is sent again: a snapshot part, a
    /// probe, a read index request or a forwarded command.
    pub retry: Span,

    /// Whether this node takes part in lease reads: a leader with a lease answers linearizable
    /// reads without a round trip. A lease needs this setting on the leader and on a quorum of
    /// voters. Clocks that drift apart by more than `clock_drift_per_mille` make a leader answer
    /// with old data.
    pub lease_reads: bool,
    /// By how much one member's clock may run faster than another's. A lease ends that much earlier
    /// than the shortest election timeout.
    pub clock_drift_per_mille: u32,

    /// How far the timestamps in the log may be ahead of the leader's clock before the leader
    /// raises an alarm.
    pub stamp_ahead_limit: Span,

    /// Appends in flight to one peer.
    pub inflight_messages: u32,
    /// Time without progress after which a client's membership change is given up. An operator's
    /// change lasts until it completes or is cancelled.
    pub change_limit: Span,
    /// How long a leader keeps sending to a removed member, so that the member learns of its
    /// removal.
    pub farewell: Span,
    /// Encoded bytes in flight to one peer: of entries, of forwarded commands, or of snapshot
    /// parts.
    pub inflight_bytes: u64,
    /// Encoded bytes of the entries in one append.
    pub append_bytes: u64,
    /// Encoded bytes of uncommitted entries in a leader's log. Beyond this limit the leader refuses
    /// proposals as busy.
    pub uncommitted_bytes: u64,
    /// Encoded bytes of committed entries that a leader has not applied because they are not on its
    /// disk yet. Beyond this limit the leader refuses proposals as busy.
    pub unapplied_bytes: u64,
    /// Encoded bytes of messages that wait until the facts in them are durable. Beyond this limit
    /// the oldest are dropped, as if the network had lost them.
    pub withheld_bytes: u64,
    /// Encoded bytes of commands of this node's clients that wait to be applied. Beyond this limit
    /// writes are refused as busy.
    pub pending_bytes: u64,
    /// Streams of forwarded commands that a leader keeps track of. Beyond this limit the stream
    /// that was silent longest starts again.
    pub forward_streams: u32,
    /// Read index requests that wait at a leader. Further requests are dropped, and their senders
    /// repeat them.
    pub waiting_reads: u32,
    /// Bytes of one snapshot part.
    pub snapshot_part_bytes: u64,
    /// Encoded bytes of the log in memory at which a snapshot is taken. It must also exceed twice
    /// `keep_bytes`, and be in proportion to the tree.
    // See docs/design-rules.md#snapshots.
    pub compact_bytes: u64,
    /// Entries of the log in memory at which a snapshot is taken. A large tree waits for more.
    // See docs/design-rules.md#snapshots.
    pub compact_entries: u64,
    /// Entries that stay in the log although a snapshot covers them, so that slow followers do not
    /// need the snapshot.
    pub keep_entries: u64,
    /// Encoded bytes of the entries that stay in the log although a snapshot covers them.
    pub keep_bytes: u64,

    /// Shortest session timeout that a client can have.
    pub session_min: Span,
    /// Longest session timeout that a client can have.
    pub session_max: Span,
    /// Whether this server answers reads while it has no leader, to clients that accept read-only
    /// servers.
    pub read_only_mode: bool,
    /// Time between a leader's searches for empty containers.
    pub container_check: Span,
    /// Bytes of past changes that are kept, so that clients which reconnect get the watch events
    /// they missed.
    pub watch_history_bytes: u64,
    /// Bytes of this server's history of recent changes and ended sessions, for `explain`.
    pub explain_bytes: u64,
    /// Unanswered requests of one connection. Beyond this limit the connection is closed.
    pub requests_per_connection: u32,
    /// Client connections of this node.
    pub connections: u32,
    /// The most requests per second of one identity, or 0 for no limit. Further requests are
    /// refused.
    pub requests_per_second: u32,
    /// Watches of one connection, or 0 for any number.
    pub watches_per_connection: u32,
    /// Ephemeral znodes of one session, or 0 for any number.
    pub ephemerals_per_session: u32,
    /// Bytes of one client request, and so of one command in the log (ZooKeeper's
    /// `jute.maxbuffer`). See [`NodeConfig::request_limit`].
    pub request_bytes: u32,
    /// Elements of one path.
    pub max_depth: u32,
    /// Bytes of the identities of one connection. All of them travel with every write.
    pub identity_bytes: u32,

    /// The superuser, with all permissions: `user:` and the hash of `user:password`, as in the id
    /// of a digest.
    pub super_digest: Option<String>,
    /// Whether clients may change the members through this server. The access control list of
    /// `/zookeeper/config` must allow it too.
    pub reconfig: bool,
    /// Each connection must authenticate with one of these schemes before it is served. Empty to
    /// serve every connection.
    pub enforce_auth: Vec<String>,

    /// Applied entries between two comparisons of the members' states.
    // See docs/design-rules.md#consistency-check.
    pub digest_every: u64,

    /// Whether the node emits `Note`s.
    pub notes: bool,
    /// Whether the node behaves as on a server, not as in a lesson. It then emits no note per
    /// request, leaves the log's hash out of `Node::digest`, paces its snapshots by the size of the
    /// tree, frees old entries and snapshots early, and marks silent sessions in the log.
    pub server_mode: bool,
    /// The planted bug of this node. It has no effect without the feature `planted`.
    pub planted: Option<Flaw>,
    /// A second bug, planted while the node runs.
    pub(crate) planted_later: Option<Flaw>,
}

impl NodeConfig {
    /// The default settings of member `id` in a cluster of `members`.
    #[must_use]
    pub fn new(id: NodeId, members: Vec<NodeId>) -> Self {
        Self {
            id,
            replica: ReplicaId(0),
            members: Configuration::of_voters(members),
            election_min: Span::from_ms(200),
            election_spread: Span::from_ms(200),
            gives_way: false,
            spares_messages: false,
            batch_wait: Span(0),
            reserve_wait: Span(0),
            apply_later_from: 0,
            heartbeat: Span::from_ms(50),
            disk_stall_limit: Span::from_ms(800),
            leaderless_limit: LEADERLESS_LIMIT,
            outage_grace: OUTAGE_GRACE,
            retry: Span::from_ms(200),
            change_limit: Span::from_ms(60_000),
            farewell: Span::from_ms(2_000),
            lease_reads: false,
            clock_drift_per_mille: 100,
            stamp_ahead_limit: Span::from_ms(60_000),
            inflight_messages: 64,
            inflight_bytes: 8 << 20,
            append_bytes: 1 << 20,
            uncommitted_bytes: 64 << 20,
            unapplied_bytes: 64 << 20,
            withheld_bytes: 256 << 10,
            pending_bytes: 64 << 20,
            forward_streams: 1_024,
            waiting_reads: 4_096,
            snapshot_part_bytes: 256 << 10,
            // On a node with many small znodes, the log and the watch history are most of the
            // memory apart from the tree.
            compact_bytes: 32 << 20,
            compact_entries: 1_000_000,
            keep_entries: 10_000,
            keep_bytes: 12 << 20,
            session_min: Span::from_ms(4_000),
            session_max: Span::from_ms(40_000),
            read_only_mode: false,
            container_check: Span::from_ms(60_000),
            watch_history_bytes: 16 << 20,
            explain_bytes: 8 << 20,
            requests_per_connection: 10_000,
            connections: 20_000,
            requests_per_second: 0,
            watches_per_connection: 1_000_000,
            ephemerals_per_session: 100_000,
            request_bytes: 0xF_FFFF,
            max_depth: 1_024,
            identity_bytes: 8 << 10,
            super_digest: None,
            reconfig: false,
            enforce_auth: Vec::new(),
            digest_every: 256,
            notes: false,
            server_mode: false,
            planted: None,
            planted_later: None,
        }
    }

    /// These settings with the optimisations that servers turn on. Without them, a node runs Raft
    /// as the paper has it, which is as safe but slower.
    #[must_use]
    pub fn for_server(self) -> Self {
        let mut config = Self {
            gives_way: true,
            spares_messages: true,
            batch_wait: BATCH_WAIT,
            reserve_wait: RESERVE_WAIT,
            apply_later_from: APPLY_LATER_FROM,
            // The flight recorder keeps the notes.
            notes: true,
            server_mode: true,
            ..self
        };
        config.derive_limits();
        config
    }

    /// Sets the limits that a server derives from its election timeout and its longest request.
    pub fn derive_limits(&mut self) {
        self.disk_stall_limit = self.election_max().times(2);
        self.leaderless_limit = self.election_max().times(2).max(LEADERLESS_LIMIT);
        self.pending_bytes = self.pending_bytes.max(2 * u64::from(self.request_bytes));
    }

    /// The limit on a request that is in force.
    #[must_use]
    pub fn request_limit(&self) -> u32 {
        self.request_bytes.min(MAX_REQUEST_BYTES)
    }

    /// The work after which one part of a step leaves the rest to the next step.
    // See docs/design-rules.md#cost.
    pub(crate) fn slice_cost(&self) -> u64 {
        (self.append_bytes / 512).clamp(1, 2_048)
    }

    /// The most unusual work for a client's write, which cannot be split. It grows with the longest
    /// request.
    pub(crate) fn write_cost(&self) -> u64 {
        16_000 * u64::from(self.request_limit()).div_ceil(1 << 20).max(1)
    }

    /// The longest time between a client's request and its member's report to the leader.
    pub(crate) const fn report_interval(&self) -> Span {
        Span(self.session_min.0 / 8)
    }

    /// How long a member may go without writing or applying what it should. After that it gives up
    /// any leadership and disconnects its clients.
    #[must_use]
    pub fn stall_limit_max(&self) -> Span {
        self.disk_stall_limit.max(STALL_LIMIT_MAX)
    }

    /// For how long other members can rely on this one's promise not to vote, however its clock
    /// drifts. Zero without lease reads. See [`NodeInput::PeerPromise`](crate::node::NodeInput).
    #[must_use]
    pub fn promise(&self) -> Span {
        if self.lease_reads {
            without_drift(self.election_min, self.clock_drift_per_mille)
        } else {
            Span(0)
        }
    }

    /// The longest election timeout, before any back-off.
    #[must_use]
    pub fn election_max(&self) -> Span {
        self.election_min + self.election_spread
    }

    /// Whether this node has this planted bug. The server is built without planted bugs, and there
    /// the answer is constant.
    // See docs/design-rules.md#planted-bugs.
    #[must_use]
    #[inline]
    pub fn has_planted_bug(&self, bug: Flaw) -> bool {
        bug.is(self.planted) || bug.is(self.planted_later)
    }
}

/// The least time that passes while a fast clock measures `span`.
pub(crate) fn without_drift(span: Span, drift_per_mille: u32) -> Span {
    Span(span.0.saturating_mul(1_000) / (1_000 + u64::from(drift_per_mille)))
}

/// How much longer than `retry` the answer to a message of this length may take before the message
/// counts as lost.
pub(crate) const fn transfer_time(retry: Span, bytes: u64) -> Span {
    retry.times(bytes >> 20)
}
