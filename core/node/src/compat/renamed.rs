//! Methods and variants that were renamed, or whose successors only take another argument.

use alloc::string::String;
use alloc::vec::Vec;

use crate::base::id::{ConnId, NodeId};
use crate::members::BadChange;
use crate::node::{DataNow, Node, ReadNow, View};
use crate::raft::message::Payload;
use crate::raft::note::{RoleReason, TransferStage};
use crate::raft::{Raft, Refusal};
use crate::request::{Reconfig, Request, WatchMode};
use crate::service::command::ExpiredZnode;
use crate::service::machine::{Cursor, Machine, Members};
use crate::service::tree::Tree;
use crate::service::watch::Watches;

impl BadChange {
    #[deprecated(note = "renamed to `Invalid`")]
    pub const Nonsense: Self = Self::Invalid;

    #[deprecated(note = "renamed to `UnknownReplica`")]
    pub const Stranger: Self = Self::UnknownReplica;
}

impl Node {
    #[deprecated(note = "renamed to `fingerprint`")]
    pub fn shape(&self) -> u64 {
        self.fingerprint()
    }

    /// [`Node::read_at`] at the time of the last step.
    #[deprecated(note = "use `read_at`: the lease may have ended since the last step")]
    #[must_use]
    pub fn read(&self, conn: ConnId, request: &Request) -> ReadNow {
        self.read_at(self.view().now(), conn, request)
    }

    /// [`Node::data_at`] at the time of the last step.
    #[deprecated(note = "use `data_at`: the lease may have ended since the last step")]
    #[must_use]
    pub fn data(&self, conn: ConnId, path: &str) -> Option<DataNow<'_>> {
        self.data_at(self.view().now(), conn, path)
    }
}

impl View<'_> {
    #[deprecated(note = "renamed to `new_members`")]
    #[must_use]
    pub fn strangers(&self, conn: ConnId, request: &Reconfig) -> Vec<(NodeId, String)> {
        self.new_members(conn, request)
    }
}

impl Refusal {
    #[deprecated(note = "renamed to `TransferringLeadership`")]
    pub const HandingOver: Self = Self::TransferringLeadership;
}

impl Payload {
    #[deprecated(note = "renamed to `Noop`")]
    pub const Blank: Self = Self::Noop;
}

impl TransferStage {
    #[deprecated(note = "renamed to `Requested`")]
    pub const Told: Self = Self::Requested;
}

impl RoleReason {
    #[deprecated(note = "renamed to `LeadershipTransferred`")]
    pub const HandedOver: Self = Self::LeadershipTransferred;
}

impl Raft {
    #[deprecated(note = "renamed to `fingerprint`")]
    pub fn shape(&self, into: &mut impl FnMut(u64)) {
        self.fingerprint(into);
    }
}

impl Machine {
    #[deprecated(note = "renamed to `expired_znodes`")]
    #[must_use]
    pub fn worn_out(
        &self,
        from: Option<Cursor>,
        many: usize,
        now_ms: u64,
    ) -> (Vec<ExpiredZnode>, Option<Cursor>) {
        self.expired_znodes(from, many, now_ms)
    }
}

impl Members {
    #[deprecated(note = "renamed to `new_members`")]
    #[must_use]
    pub fn strangers(&self, request: &Reconfig) -> Vec<(NodeId, String)> {
        self.new_members(request)
    }
}

impl Tree {
    #[deprecated(note = "renamed to `expirable_count`")]
    pub const fn mortal_count(&self) -> u64 {
        self.expirable_count()
    }
}

impl Watches {
    #[deprecated(note = "renamed to `add_persistent`")]
    pub fn add_lasting(&mut self, conn: ConnId, mode: WatchMode, path: &str) {
        self.add_persistent(conn, mode, path);
    }
}
