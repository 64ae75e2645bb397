//! Why a member cannot serve clients. The same answer closes their connections and fails the readiness check.

use core::fmt;

use super::replica::Replica;
use crate::base::time::Time;
use crate::config::Flaw;
use crate::request::CloseReason;

/// Why a member cannot serve clients.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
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
}

impl Outage {
    pub(super) const fn close_reason(self) -> CloseReason {
        match self {
            Self::NotMember | Self::NoLeader | Self::Unconfirmed | Self::Provisional => {
                CloseReason::Leaderless
            }
            Self::DiskStalled | Self::Behind => CloseReason::Behind,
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

impl Replica {
    /// The outage that this node's own state causes, if any.
    pub(super) fn own_outage(&self) -> Option<Outage> {
        if self.config.has(Flaw::StalledMemberServes) {
            None
        } else if self.is_provisional {
            Some(Outage::Provisional)
        } else if self.is_outsider() {
            Some(Outage::NotMember)
        } else if self.stalls_at() <= self.now {
            Some(Outage::DiskStalled)
        } else if self.lag.receives_snapshot && !self.config.has(Flaw::ClientsOutliveInstall) {
            Some(Outage::Snapshot)
        } else {
            (self.lags_at() <= self.now).then_some(Outage::Behind)
        }
    }

    /// When an outage begins unless the disk or the leader makes progress.
    pub(super) fn outage_due(&self) -> Time {
        let due = self.stalls_at().min(self.lags_at());
        if self.now < due { due } else { Time::NEVER }
    }

    /// A removal counts once it is applied, so that the client that asked for it gets its reply.
    fn is_outsider(&self) -> bool {
        let id = self.config.id;
        self.raft.configuration().member(id).is_none()
            && self.machine.members().settled().member(id).is_none()
    }

    fn stalls_at(&self) -> Time {
        let since = self.raft.writing_since();
        since.unwrap_or(Time::NEVER) + self.config.stall_limit_max()
    }

    fn lags_at(&self) -> Time {
        self.lag.since() + self.config.stall_limit_max()
    }
}
