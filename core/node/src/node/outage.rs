//! Why a member cannot serve clients. The same answer fails the readiness check, and closes
//! their connections at once or after a grace period.

use core::fmt;

use crate::request::CloseReason;

/// Why a member cannot serve clients.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outage {
    /// The member is not, or no longer, in the cluster.
    NotMember,
    /// The member's disk has not completed a write within `NodeConfig::stall_limit_max`.
    DiskStalled,
    /// The member is receiving a snapshot.
    Snapshot,
    /// The member knows no leader.
    NoLeader,
    /// The member has not applied entries that are known to be committed.
    Behind,
    /// The leader does not confirm the keepalives of this member's sessions.
    Unconfirmed,
    /// The cluster was made from existing data, and too few of its intended members have joined it.
    Provisional,
    /// The cluster was founded by mistake or has been superseded, and has given way to another.
    Yielded,
    /// The member runs on an old copy of its data directory.
    OldCopy,
    /// The cluster's feature level has no session leases, and its leader has not raised it.
    OldLevel,
    /// The member has just started, and asks the others whether its cluster has been superseded.
    AskingPeers,
    /// The member's data in memory does not match its digest.
    CorruptMemory,
    /// The member's data directory is gone.
    LostDirectory,
    /// The cluster was restored or recovered, and clients of the lost one may still hold locks.
    OldLocks,
}

impl Outage {
    pub(super) const fn close_reason(self) -> CloseReason {
        match self {
            Self::NotMember
            | Self::NoLeader
            | Self::Unconfirmed
            | Self::Provisional
            | Self::OldCopy
            | Self::OldLevel
            | Self::AskingPeers
            | Self::OldLocks
            | Self::Yielded => CloseReason::Leaderless,
            Self::DiskStalled | Self::Behind | Self::CorruptMemory | Self::LostDirectory => {
                CloseReason::Behind
            }
            Self::Snapshot => CloseReason::SnapshotInstalled,
        }
    }
}

impl fmt::Display for Outage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NotMember => "this server is not a member of the cluster",
            Self::DiskStalled => "the disk is not completing writes",
            Self::Snapshot => "this member is receiving a snapshot",
            Self::Yielded => "this cluster has yielded to another one",
            Self::AskingPeers => "this member has just started, and has yet to hear from the others",
            Self::CorruptMemory => "this member's data in memory is corrupt",
            Self::LostDirectory => "this member's data directory is gone or unreachable",
            Self::OldLocks => {
                "this restored or recovered cluster waits until clients of the lost one have given \
                 up their locks"
            }
            Self::OldCopy => "its data directory is an old copy",
            Self::OldLevel => {
                "the cluster's feature level is too old for exclusive locks: run `otterkeeper cluster raise-level`"
            }
            Self::NoLeader => "no leader is known",
            Self::Behind => "this member has not caught up with the leader",
            Self::Unconfirmed => "the leader is not confirming this member's keepalives",
            Self::Provisional => {
                "this new cluster waits until a majority of its peer list has joined; after a restore, a recovery or a manual \
                 import, run `otterkeeper cluster add`"
            }
        })
    }
}
