//! Estimates the work of commands and requests. One unit takes about as long as changing a znode.
// See docs/design-rules.md#cost.

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;

use super::Machine;
use super::transaction::MAX_REMOVED;
use crate::base::id::SessionId;
use crate::request::{
    Acl, Batch, List, NodeRequest, Op, Query, Read, ReadKind, Request, Response, Subject,
};
use crate::service::acl::{self, ENTRIES_PER_COST};
use crate::service::command::{LogCommand, WriteRequest};
use crate::service::path;
use crate::service::znode_write::ZnodeOp;

/// Hashing this many bytes counts as much as changing a znode.
const BYTES_PER_COST: u64 = 16 << 10;
/// A path is copied, checked, compared and hashed several times.
const PATH_BYTES_PER_COST: usize = 256;
const LONG_PATH_BYTES: usize = 4 << 10;
/// An operation that costs this much at most is ordinary. That covers a path of 1 KiB below a quota
/// that is 16 levels deep, with an ACL of 16 entries.
const ORDINARY: u64 = 68;
/// Reads that cost this much, not counting their replies, are left to another thread.
const COSTLY: u64 = 32;
/// So is a multi-read with this many parts.
const MANY_READS: usize = 2_000;
/// The parents of at most this many znodes are looked up, to estimate those of a whole command.
const SAMPLE: usize = 1_000;
/// A command with fewer znodes cannot stall a member, even if their parents are large.
const FEW: usize = 8;

impl Machine {
    /// The work of a command, where 1 stands for changing a znode without a quota.
    pub(crate) fn cost(&self, command: &LogCommand) -> u64 {
        match command.operations() {
            [] => self.touched_znodes(command).max(1) * self.most_cost_per_znode(),
            ops => {
                let removed: u64 = ops.iter().map(|op| self.cost_of_removal(op)).sum();
                let most = 2 * u64::from(MAX_REMOVED) * self.most_cost_per_znode();
                self.cost_of_ops(&Vec::from_iter(ops.iter().map(ZnodeOp::from))) + removed.min(most)
            }
        }
    }

    /// Like [`Self::cost`], for a write of these operations.
    pub(crate) fn cost_of_ops(&self, ops: &[ZnodeOp<'_>]) -> u64 {
        let touched = self.with_parents(ops.len(), ops.iter().filter_map(ZnodeOp::child));
        let extra =
            |op: &ZnodeOp<'_>| self.cost_per_znode(op.path()) - 1 + op.acl_entries() as u64 / 2;
        touched.max(1) + ops.iter().map(extra).sum::<u64>()
    }

    /// A change searches the ancestors that `/zookeeper/quota` repeats. Below a quota, it also
    /// updates the usage.
    fn cost_per_znode(&self, path: &str) -> u64 {
        if !self.tree.has_quotas() {
            return 1;
        }
        let prefix = self.tree.quota_prefix(path);
        let has_quota = self.tree.nearest_quota(prefix).is_some();
        (if has_quota { 4 } else { 1 }) + path::depth(prefix) as u64 / 2
    }

    /// The most that [`Self::cost_per_znode`] can be. It paces work, but refuses none elsewhere.
    pub(crate) const fn most_cost_per_znode(&self) -> u64 {
        if self.tree.has_quotas() {
            4 + self.tree.extremes.quota_depth as u64 / 2
        } else {
            1
        }
    }

    /// The unusual work that a client's write asks for. Ordinary operations do not count, because
    /// ZooKeeper accepts as many as fit into a request. Nor does the data that it replaces or
    /// deletes, because refusing that would keep a tree from shrinking.
    pub(crate) fn cost_of_write(&self, ops: &[Op]) -> u64 {
        let unusual = |op: &Op| {
            let path = op.path();
            let own = cost_of_path(path) * self.cost_per_znode(path) + cost_of_named_acl(op);
            self.cost_of_removal(op) + if own > ORDINARY { own } else { 0 }
        };
        ops.iter().map(unusual).sum::<u64>() + self.cost_of_acls(ops)
    }

    /// The work of handling a request, and of finding what it reads. Replies and restored watches
    /// are counted when they are made.
    pub(crate) fn cost_of_request(&self, request: &NodeRequest) -> u64 {
        let request = match request {
            NodeRequest::Standard(request)
            | NodeRequest::Resume { request, .. }
            | NodeRequest::Sessionless { request, .. } => request,
            NodeRequest::Read(Batch::One(query)) => {
                return self.cost_of_one_read(&query.unfiltered());
            }
            NodeRequest::Read(queries) => {
                let cost = |query: &Query| self.cost_of_read(&query.unfiltered());
                return queries
                    .parts()
                    .iter()
                    .take(MANY_READS)
                    .map(cost)
                    .sum::<u64>()
                    + queries.parts().len() as u64 / 4;
            }
        };
        let of_op = |op: &Op| {
            cost_of_path(op.path()) + op.data_len() as u64 / BYTES_PER_COST + cost_of_named_acl(op)
        };
        match request {
            Request::Write(op) => of_op(op),
            Request::Multi(ops) => 1 + ops.iter().map(of_op).sum::<u64>(),
            Request::Once(once) => once.change.ops().iter().map(of_op).sum::<u64>().max(1),
            Request::Read(read) | Request::Latest(read) => self.cost_of_one_read(read),
            Request::MultiRead(reads) if reads.len() >= MANY_READS => reads.len() as u64 / 4,
            Request::MultiRead(reads) => {
                1 + reads
                    .iter()
                    .map(|read| self.cost_of_read(read))
                    .sum::<u64>()
            }
            Request::List(List { path, .. }) => {
                cost_of_path(path) + self.cost_of_acl(path) + self.cost_of_listing(path)
            }
            Request::Explain(Subject::Znode(path)) => {
                4 * cost_of_path(path) + self.tree.long_acl_entries() / ENTRIES_PER_COST
            }
            Request::AddWatch { path, .. }
            | Request::CheckWatches { path, .. }
            | Request::RemoveWatches { path, .. }
            | Request::Sync { path } => cost_of_path(path),
            // The connection's identities are copied and encoded again.
            Request::Auth { proof, .. } => COSTLY + (proof.len() / PATH_BYTES_PER_COST) as u64,
            Request::WhoAmI => COSTLY,
            _ => 1,
        }
    }

    /// Whether reads take long for another reason than the size of their replies.
    pub(crate) fn are_costly(&self, reads: &[Read]) -> bool {
        let beside_path = |read: &Read| self.cost_of_read(read) - cost_of_path(&read.path);
        reads.len() >= MANY_READS || reads.iter().map(beside_path).sum::<u64>() >= COSTLY
    }

    pub(crate) const fn has_long_acls(&self) -> bool {
        self.tree.long_acl_entries() > 0
    }

    pub(crate) fn has_costly_acl(&self, path: &str) -> bool {
        self.cost_of_acl(path) >= COSTLY
    }

    fn cost_of_one_read(&self, read: &Read) -> u64 {
        let lists = read.kind == ReadKind::Children;
        self.cost_of_read(read)
            + if lists {
                self.cost_of_listing(&read.path)
            } else {
                0
            }
    }

    /// Long paths share no block, so listing them compares each one in full.
    fn cost_of_listing(&self, path: &str) -> u64 {
        if path.len() < LONG_PATH_BYTES {
            return 0;
        }
        let children = self
            .tree
            .get(path)
            .map_or(0, |znode| znode.stat().num_children);
        children as u64 * path.len() as u64 / BYTES_PER_COST
    }

    fn cost_of_read(&self, read: &Read) -> u64 {
        // Descendants are counted level by level.
        let levels = match read.kind {
            ReadKind::Descendants => self
                .tree
                .extremes
                .depth
                .saturating_sub(path::depth(&read.path)),
            _ => 0,
        };
        cost_of_path(&read.path) * (1 + levels as u64) + self.cost_of_acl(&read.path)
    }

    fn cost_of_acl(&self, path: &str) -> u64 {
        self.long_acl(path).map_or(0, |(_, cost)| cost)
    }

    /// A transaction checks each long list once, of its znodes and of their parents.
    fn cost_of_acls(&self, ops: &[Op]) -> u64 {
        if !self.has_long_acls() {
            return 0;
        }
        let (mut seen, mut sum) = (BTreeSet::new(), 0);
        for op in ops {
            let source = match op {
                Op::Create { acl, .. } => Acl::source(acl),
                _ => None,
            };
            for path in [op.path(), path::parent(op.path())]
                .into_iter()
                .chain(source)
            {
                if let Some((number, cost)) = self.long_acl(path)
                    && seen.insert(u64::from(number))
                {
                    sum += cost;
                }
            }
        }
        sum
    }

    /// The number of a znode's list and the cost of checking it, if the list is long.
    fn long_acl(&self, path: &str) -> Option<(u32, u64)> {
        if !self.has_long_acls() {
            return None;
        }
        let number = self.tree.get(path)?.open().0.acl;
        let entries = self.tree.acl(number)?.len();
        acl::is_long(entries).then_some((number, entries as u64 / ENTRIES_PER_COST))
    }

    /// The znodes of a recursive removal count twice, because each is also checked and can be
    /// undone. Beyond its limit, it fails at once.
    fn cost_of_removal(&self, op: &Op) -> u64 {
        let Op::RemoveRecursive { path, limit } = op else {
            return 0;
        };
        let below = self.tree.count_below(path);
        if below >= MAX_REMOVED.min(*limit).into() {
            return 0;
        }
        let may_contain_quotas = self.tree.has_quotas() && self.tree.quota_prefix(path) == path;
        let per_znode = if may_contain_quotas {
            self.most_cost_per_znode()
        } else {
            self.cost_per_znode(path)
        };
        2 * below * cost_of_path(path) * per_znode
    }

    /// The work of all hashing and inheriting so far. A change hashes the whole record, so a child
    /// costs as much as its parent's data.
    pub(crate) const fn hashing_cost(&self) -> u64 {
        self.tree.hashed_bytes() / BYTES_PER_COST + self.tree.inherited_entries() / 2
    }

    /// The work of changing `count` znodes. The parent of each of `children` is hashed twice.
    fn with_parents<'a>(&self, count: usize, children: impl Iterator<Item = &'a str>) -> u64 {
        if count < FEW {
            return count as u64;
        }
        let (mut bytes, mut sampled, mut last) = (0, 0, ("", 0));
        for parent in children.take(SAMPLE).map(path::parent) {
            if parent != last.0 {
                let data = self.tree.get(parent).and_then(|znode| znode.data());
                last = (parent, data.map_or(0, |data| data.len() as u64));
            }
            bytes += 2 * last.1;
            sampled += 1;
        }
        if sampled == SAMPLE {
            bytes = bytes / SAMPLE as u64 * count as u64;
        }
        count as u64 + bytes / BYTES_PER_COST
    }

    /// At most how many znodes a command without operations touches.
    fn touched_znodes(&self, command: &LogCommand) -> u64 {
        let owned = |session: SessionId| {
            self.with_parents(
                self.tree.ephemeral_count_of(session),
                self.tree.ephemerals(session),
            )
        };
        match command {
            LogCommand::Write {
                session,
                request: WriteRequest::Close,
                ..
            }
            | LogCommand::Open {
                replaces: Some((session, _)),
                ..
            }
            | LogCommand::EndSession {
                session,
                at_once: true,
                ..
            } => owned(*session),
            LogCommand::Expire { sessions, .. } => {
                sessions.iter().map(|ending| owned(ending.session)).sum()
            }
            LogCommand::Clean { znodes } => znodes.len() as u64,
            LogCommand::MarkSilent { sessions, .. } => sessions.len() as u64,
            LogCommand::MarkHeard { sessions } => sessions.len() as u64,
            _ => 0,
        }
    }
}

/// The work of having built a reply, and of encoding it.
pub(crate) fn cost_of_reply(response: &Response) -> u64 {
    let of_data = |data: &Option<Bytes>| data.as_ref().map_or(0, Bytes::len);
    let (items, bytes) = match response {
        Response::Data { data, .. } => (0, of_data(data)),
        Response::Children { names, .. } | Response::Paths(names) => {
            (names.len(), names.iter().map(String::len).sum())
        }
        Response::Page { znodes, .. } => (
            2 * znodes.len(),
            znodes
                .iter()
                .map(|znode| znode.name.len() + of_data(&znode.data))
                .sum(),
        ),
        Response::Acl { acl, .. } => (2 * acl.len(), 0),
        Response::Multi(results) => return results.iter().flatten().map(cost_of_reply).sum(),
        _ => (0, 0),
    };
    (items / 4 + bytes / 4_096) as u64
}

/// The work of checking, ordering and storing the ACL that an operation names.
fn cost_of_named_acl(op: &Op) -> u64 {
    match op {
        Op::Create { acl, .. } | Op::CreateIfNotExists { acl, .. } | Op::SetAcl { acl, .. } => {
            acl.len() as u64 / 2
        }
        _ => 0,
    }
}

pub(crate) const fn cost_of_path(path: &str) -> u64 {
    1 + (path.len() / PATH_BYTES_PER_COST) as u64
}
