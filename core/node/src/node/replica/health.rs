//! The outages that a node's own state causes.

use super::Replica;
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::node::outage::Outage;

impl Replica {
    /// The outage that this node's own state causes, if any. A stalled disk and a lag count only
    /// once they have also lasted for `grace`.
    pub(in crate::node) fn own_outage(&self, grace: Span) -> Option<Outage> {
        if self.config.has_planted_bug(Flaw::StalledMemberServes) {
            None
        } else if self.is_corrupt {
            Some(Outage::CorruptMemory)
        } else if self.has_lost_directory {
            Some(Outage::LostDirectory)
        } else if self.barred.is_some() {
            self.barred
        } else if self.is_outsider() {
            Some(Outage::NotMember)
        } else if self.stalls_at(grace) <= self.now {
            Some(Outage::DiskStalled)
        } else if self.lag.receives_snapshot
            && !self.config.has_planted_bug(Flaw::ClientsOutliveInstall)
        {
            Some(Outage::Snapshot)
        } else if self.lags_at(grace) <= self.now {
            Some(Outage::Behind)
        } else {
            self.waits_for_old_locks().then_some(Outage::OldLocks)
        }
    }

    /// When an outage begins unless the disk or the leader makes progress.
    pub(in crate::node) fn outage_due(&self, grace: Span) -> Time {
        let due = self.stalls_at(grace).min(self.lags_at(grace));
        if self.now < due { due } else { Time::NEVER }
    }

    /// A removal counts once it is applied, so that the client that asked for it gets its reply.
    fn is_outsider(&self) -> bool {
        let id = self.config.id;
        self.raft.configuration().member(id).is_none()
            && self.machine.members().settled().member(id).is_none()
    }

    fn stalls_at(&self, grace: Span) -> Time {
        let since = self.raft.writing_since();
        since.unwrap_or(Time::NEVER) + self.config.stall_limit_max().max(grace)
    }

    fn lags_at(&self, grace: Span) -> Time {
        self.lag.since() + self.config.stall_limit_max().max(grace)
    }
}
