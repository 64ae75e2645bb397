//! The settings of a run: the cluster, and how unreliable its environment is. All probabilities are
//! per mille.

use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use crate::base::id::{Index, NodeId};
use crate::base::time::{Span, Time};
use crate::config::{FEATURE_LEVEL, Flaw, NodeConfig};

/// Everything that determines a run, apart from its seed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SimSettings {
    /// The number of members, 1 to 9. Members are numbered from 1.
    pub nodes: u8,
    /// The first configuration of the cluster has the members from 1 up to this one; `None` means
    /// all. The others boot empty and wait until they are added.
    pub voters: Option<u8>,
    /// The settings of every node. The simulator fills in `id`, `members` and `planted`.
    pub node: NodeConfig,
    /// The feature level of the data with `begins_after`. Without it, the cluster is founded at
    /// this level, but never below [`OLDEST_LEVEL`](crate::config::OLDEST_LEVEL).
    pub level: u32,
    /// The state of every link at the start.
    pub link: LinkProfile,
    /// The state of the links between clients and members.
    pub client_link: LinkProfile,
    /// The state of every disk at the start.
    pub disk: DiskProfile,
    /// The clients that send random requests. `None` for no such clients.
    pub workload: Option<Workload>,
    /// The random faults. `None` for no such faults.
    pub faults: Option<Faults>,
    /// A planted bug of every member. It has no effect without the feature `planted`.
    pub planted: Option<Flaw>,
    /// The cluster begins after this entry, as one that was restored from a backup: all that comes
    /// before is in a snapshot. With 0, the disks are empty.
    pub begins_after: Index,
    /// Virtual time at the start.
    pub start: Time,
    /// Whether invariants are checked after every event.
    pub checks: bool,
    /// Whether events are kept for `Sim::take_events`.
    pub log: bool,
    /// Whether the calls of nodes are recorded for `Sim::call_trace`.
    pub record: bool,
    /// What each member's memory budget allows the tree and the log. The last value also applies to
    /// further members. With none, members have no budget and report no facts.
    pub(crate) shares: Vec<u64>,
    /// Whether disks randomly fill up, and files and snapshots get damaged, until
    /// `SimAction::Faults(false)`.
    pub(crate) mishaps: bool,
}

impl SimSettings {
    /// A fault-free cluster with the settings of a real server.
    #[must_use]
    pub fn as_shipped(nodes: u8) -> Self {
        let paper = Self::new(nodes);
        Self {
            node: paper.node.for_server(),
            ..paper
        }
    }

    /// Whether the nodes use all of a server's optimisations. Sizes and timeouts may differ.
    pub(crate) fn has_server_options(&self) -> bool {
        let options = |config: &NodeConfig| {
            let switches = [config.gives_way, config.spares_messages, config.server_mode];
            (
                switches,
                config.batch_wait,
                config.reserve_wait,
                config.apply_later_from,
            )
        };
        options(&self.node) == options(&self.node.clone().for_server())
    }

    /// A calm cluster for teaching: Raft as the paper has it, without a server's optimisations.
    /// Checks and log are on, and there are no clients.
    #[must_use]
    pub fn new(nodes: u8) -> Self {
        let nodes = nodes.clamp(1, 9);
        let mut node = NodeConfig::new(NodeId(1), (1..=u64::from(nodes)).map(NodeId).collect());
        node.notes = true;
        Self {
            nodes,
            voters: None,
            node,
            level: FEATURE_LEVEL,
            link: LinkProfile::new(5, 15),
            client_link: LinkProfile::new(1, 2),
            disk: DiskProfile {
                min: Span::from_ms(1),
                max: Span::from_ms(3),
            },
            workload: None,
            faults: None,
            planted: None,
            begins_after: Index(0),
            // 2026-01-01 00:00 UTC, a date that a znode's Stat can show.
            start: Time(1_767_225_600_000_000),
            checks: true,
            log: true,
            record: false,
            shares: Vec::new(),
            mishaps: false,
        }
    }
}

/// The quality of one direction of a link.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct LinkProfile {
    /// Shortest delay.
    pub delay_min: Span,
    /// Longest delay.
    pub delay_max: Span,
    /// Chance that a message is lost.
    pub loss_per_mille: u32,
    /// Chance that a message arrives twice.
    pub duplicate_per_mille: u32,
    /// Chance that a message may overtake earlier ones. All others keep their order.
    pub reorder_per_mille: u32,
}

impl LinkProfile {
    /// A link with delays of `min_ms` to `max_ms` milliseconds that neither loses, repeats nor
    /// reorders messages.
    #[must_use]
    pub const fn new(min_ms: u64, max_ms: u64) -> Self {
        Self {
            delay_min: Span::from_ms(min_ms),
            delay_max: Span::from_ms(max_ms),
            loss_per_mille: 0,
            duplicate_per_mille: 0,
            reorder_per_mille: 0,
        }
    }
}

/// Latency of a sync. One sync covers all writes that wait when it begins (group commit).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DiskProfile {
    /// Shortest latency.
    pub min: Span,
    /// Longest latency.
    pub max: Span,
}

/// Clients that send random requests, one at a time, and check each reply.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Workload {
    /// The number of clients.
    pub clients: u32,
    /// Operations per virtual second of all clients together, as long as the cluster keeps up. With
    /// 0, the clients are added by the first `SimAction::Workload` with a higher rate.
    pub ops_per_second: u32,
    /// Writes among a thousand operations.
    pub write_per_mille: u32,
    /// The session timeout that the clients ask for.
    pub timeout_ms: u32,
    /// The random faults of a run. Each fault's kind is drawn by these weights; a kind with weight
    /// 0 never occurs.
    pub repeat: bool,
}

impl Default for Workload {
    fn default() -> Self {
        Self {
            clients: 5,
            ops_per_second: 50,
            write_per_mille: 500,
            timeout_ms: 4_000,
            repeat: false,
        }
    }
}

/// Which faults come by themselves. The kind of each fault is drawn by these weights, and a kind of
/// weight 0 never comes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Faults {
    /// Mean time between two faults.
    pub every: Span,
    /// Mean time until a fault is repaired.
    pub repair: Span,
    /// A member's process ends, and may lose records that were not synced.
    pub crash: u32,
    /// All processes end at once.
    pub crash_all: u32,
    /// A member's process is paused.
    pub pause: u32,
    /// The members are partitioned into two groups.
    pub halves: u32,
    /// The members are partitioned into two groups, and one member reaches both.
    pub bridge: u32,
    /// One direction of one link is cut.
    pub one_way: u32,
    /// All links to a member are cut, or all links from it.
    pub blind: u32,
    /// A member is isolated and rejoins, several times.
    pub flap: u32,
    /// The leader is isolated.
    pub isolate_leader: u32,
    /// One direction, or all directions of a member, are clogged.
    pub clog: u32,
    /// One direction becomes slow.
    pub detour: u32,
    /// A member's clock runs at another rate.
    pub drift: u32,
    /// A member's clock jumps forward.
    pub jump: u32,
    /// A disk stops answering.
    pub freeze: u32,
    /// A disk becomes slow.
    pub slow: u32,
    /// One client loses its connection, or all clients do.
    pub drop_client: u32,
    /// A member takes a snapshot.
    pub snapshot: u32,
    /// A member campaigns.
    pub campaign: u32,
    /// The leader transfers its leadership to a random member.
    pub transfer: u32,
    /// An operator asks for another configuration.
    pub members: u32,
    /// The fewest voters that such an operator asks for.
    pub least_voters: u8,
    /// A member loses its disk and is added again later. This happens only while all other members
    /// have kept theirs.
    pub wipe: u32,
    /// Members crash and restart in quick succession, during the elections that this causes.
    pub bounce: u32,
}
