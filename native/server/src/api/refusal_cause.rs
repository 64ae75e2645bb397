//! Messages that explain why the node refused a client, for protocols that can carry one.

use otterkeeper_node::node::{CloseCause, Outage, RefusalCause, View};

use super::memory;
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

/// Explains a refused request.
pub(crate) fn of_request(view: View<'_>, cause: RefusalCause) -> String {
    let config = view.settings();
    match cause {
        RefusalCause::DiskFull => {
            "the servers' disks are nearly full, so clients may only read and delete".into()
        }
        RefusalCause::MemoryFull => format!(
            "the tree has reached the limit of the servers' memory budget: {}; `otterkeeper \
                 doctor` shows the largest subtrees",
            memory::remedy(view)
        ),
        RefusalCause::EphemeralLimit => format!(
            "the session has {} ephemeral znodes, the limit set by --ephemerals-per-session",
            config.ephemerals_per_session
        ),
        RefusalCause::Quota => format!("the write would exceed a hard quota; {FIND_QUOTA}"),
        RefusalCause::ReplyTooLong => {
            "the results are too long for one reply: read fewer znodes at once, or raise \
                 --memory-bytes if they have less than 64 MiB"
                .into()
        }
        RefusalCause::WatchLimit => format!(
            "a connection may have {} watches, the limit set by --watches-per-connection",
            config.watches_per_connection
        ),
        RefusalCause::RateLimit => format!(
            "this client's identity or address may send {} requests per second, the limit \
                 set by --requests-per-second",
            config.requests_per_second
        ),
        RefusalCause::Busy => {
            "the server has too many writes waiting to be committed: try again later".into()
        }
        RefusalCause::Mirror => MIRROR.into(),
        RefusalCause::AclTooLong => {
            "each `auth` entry stands for all of this client's logins, and those of this write \
                 would take more than 4 MiB: use fewer entries or logins"
                .into()
        }
        RefusalCause::TooMuchWork => {
            "the request would hold up a member for too long: split it, or raise \
                 --request-bytes"
                .into()
        }
        RefusalCause::OldLevel => {
            "this condition needs feature level 7: run `otterkeeper cluster raise-level`".into()
        }
        RefusalCause::InheritedAcl => {
            "the new znode would inherit its parent's ACL, which would not let this client read \
                 it, or is too long: log in, or name an ACL"
                .into()
        }
    }
}

/// Explains a closed connection, if an election will not fix it.
pub(crate) fn of_close(cause: CloseCause) -> Option<&'static str> {
    match cause {
        CloseCause::Outage(Outage::Snapshot) => None,
        // The node sees only that its writes do not complete.
        CloseCause::Outage(_) if waits_for_room() => Some("this server's disk is full"),
        CloseCause::Outage(Outage::Provisional) => Some(PROVISIONAL),
        CloseCause::Outage(Outage::DiskStalled) => {
            Some("this server's disk is not completing writes")
        }
        CloseCause::Outage(Outage::Yielded) => {
            Some("this server's cluster has yielded to another one")
        }
        CloseCause::Outage(Outage::CorruptMemory) => Some("this server's memory is corrupt"),
        CloseCause::Outage(Outage::LostDirectory) => {
            Some("this server's data directory is gone or unreachable")
        }
        CloseCause::Outage(Outage::OldLocks) => Some(
            "this restored or recovered cluster serves once the old one's locks have expired: \
             `otterkeeper doctor` shows the time left",
        ),
        CloseCause::Outage(Outage::OldCopy) => Some("this server runs on an old copy of its data"),
        CloseCause::Outage(Outage::OldLevel) => Some(
            "this server serves clients once the feature level is raised: run `otterkeeper cluster raise-level`",
        ),
        CloseCause::Mirror => Some(MIRROR),
        _ => None,
    }
}
