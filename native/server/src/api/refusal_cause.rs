//! Why the node refused a client. The protocol has one error for several limits, and one reason for several outages; the
//! server knows which applies, and says so where a protocol has room for a sentence.

use otterkeeper_node::node::Outage;
use otterkeeper_node::request::{Change, CloseReason, CreateMode, Error, Op, Request};

use crate::driver::NodeHandle;
use crate::storage::wal::waits_for_room;

/// Why a connection beyond the limit is refused.
pub(crate) const TOO_MANY_CLIENTS: &str = "this server has reached its --connections limit";

/// Why a mirror refuses clients that may write.
const MIRROR: &str =
    "this cluster mirrors a ZooKeeper ensemble and serves only reads until it takes over";

const FIND_QUOTA: &str = "run `otterkeeper quota get` on the znode's ancestors";

/// Why a restored, recovered or imported cluster refuses clients.
const PROVISIONAL: &str = "this new cluster serves clients once a majority of its peer list has joined; after a restore, a recovery or a manual import, run \
     `otterkeeper cluster add`";

/// What must be remembered of a request to explain its refusal.
#[derive(Clone, Copy)]
pub(crate) struct Asked {
    kind: Kind,
    /// The node's count of requests beyond the rate limit, before this request.
    refused_by_rate: u64,
}

#[derive(Clone, Copy)]
enum Kind {
    Write { is_ephemeral: bool },
    MultiRead,
    Other,
}

impl Asked {
    pub(crate) fn new(hub: &NodeHandle, request: &Request) -> Self {
        let write = |ops: &[Op]| Kind::Write {
            is_ephemeral: ops.iter().any(creates_ephemeral),
        };
        let kind = match request {
            Request::Write(op) => write(core::slice::from_ref(op)),
            Request::Multi(ops) => write(ops),
            Request::Once(once) => match &once.change {
                Change::One(op) => write(core::slice::from_ref(op)),
                Change::All(ops) => write(ops),
            },
            Request::MultiRead(_) => Kind::MultiRead,
            _ => Kind::Other,
        };
        Self {
            kind,
            refused_by_rate: hub.with_view(|view| view.refused_by_rate()),
        }
    }

    /// The cause of an error that has several. The limits are tried in the order in which the node checks them.
    pub(crate) fn cause(self, hub: &NodeHandle, error: Error) -> Option<String> {
        hub.with_view(|view| {
            let (config, tree) = (view.config(), view.machine().tree());
            let ephemerals = config.ephemerals_per_session;
            Some(match (error, self.kind) {
                (Error::QuotaExceeded, Kind::Write { .. }) if !hub.has_room() => {
                    "the servers' disks are nearly full, so clients may only read and delete".into()
                }
                (Error::QuotaExceeded, Kind::Write { is_ephemeral: true })
                    if (1..=tree.ephemeral_count()).contains(&ephemerals.into()) =>
                {
                    // Counting the session's znodes for each refusal would let one client stall the node.
                    let or_quota = tree.quotas().next().map(|_| format!(", or a hard quota is reached; {FIND_QUOTA}"));
                    format!(
                        "the session has {ephemerals} ephemeral znodes, the limit set by --ephemerals-per-session{}",
                        or_quota.unwrap_or_default()
                    )
                }
                (Error::QuotaExceeded, Kind::Write { .. }) => {
                    format!("the write would exceed a hard quota; {FIND_QUOTA}")
                }
                (Error::QuotaExceeded, Kind::MultiRead) => {
                    "the results are too long for one reply: read fewer znodes at once".into()
                }
                (Error::QuotaExceeded, Kind::Other) => format!(
                    "a connection may have {} watches, the limit set by --watches-per-connection",
                    config.watches_per_connection
                ),
                (Error::ThrottledOp, _) if self.refused_by_rate < view.refused_by_rate() => format!(
                    "this client's identity or address may send {} requests per second, the limit set by --requests-per-second",
                    config.requests_per_second
                ),
                (Error::ThrottledOp, _) => {
                    "the server has too many writes waiting to be committed: try again later".into()
                }
                (Error::NotReadOnly, _) if view.machine().is_mirror() => MIRROR.into(),
                _ => return None,
            })
        })
    }
}

const fn creates_ephemeral(op: &Op) -> bool {
    matches!(
        op,
        Op::Create {
            mode: CreateMode::Ephemeral | CreateMode::EphemeralSequential,
            ..
        }
    )
}

/// Why the node closed a connection, if an election will not fix it.
pub(crate) fn of_close(hub: &NodeHandle, reason: CloseReason) -> Option<&'static str> {
    if !matches!(reason, CloseReason::Leaderless | CloseReason::Behind) {
        return None;
    }
    hub.with_view(|view| match view.outage() {
        Some(_) if waits_for_room() => Some("this server's disk is full"),
        Some(Outage::Provisional) => Some(PROVISIONAL),
        Some(Outage::DiskStalled) => Some("this server's disk is not completing writes"),
        _ if reason == CloseReason::Leaderless && view.machine().is_mirror() => Some(MIRROR),
        _ => None,
    })
}
