//! What a request asks of the resources that a member limits.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::node::View;
use crate::request::{Acl, Batch, Change, CreateMode, NodeRequest, Op, Read, Request, SetWatches};

/// Upper bounds on what the encoding adds to a command, and to each operation or ACL entry in it.
const PER_COMMAND: u64 = 128;
const PER_PART: usize = 24;

#[derive(Default)]
pub(super) struct Demand {
    /// Whether it counts for the rate limit.
    pub(super) is_load: bool,
    /// Whether it is a write other than the end of its session.
    pub(super) is_write: bool,
    pub(super) is_multi_read: bool,
    /// Whether it does more than check and delete.
    pub(super) stores_data: bool,
    pub(super) grows_tree: bool,
    pub(super) creates_ephemeral: bool,
    pub(super) watches: u64,
    /// An upper bound on its command, without the client's identities.
    pub(super) bytes: u64,
}

impl Demand {
    pub(super) fn of(request: &NodeRequest, view: View<'_>) -> Self {
        let mut demand = Self {
            is_load: true,
            bytes: PER_COMMAND,
            ..Self::default()
        };
        match request {
            NodeRequest::Standard(request) => demand.add_request(request, view),
            NodeRequest::Resume { request, .. } => {
                demand.add_request(request, view);
                demand.is_load = true;
            }
            NodeRequest::Sessionless { request, .. } => {
                demand.add_request(request, view);
                // These do not count here, because the driver limits their rate.
                demand.is_load = false;
            }
            NodeRequest::Read(batch) => {
                demand.is_multi_read = matches!(batch, Batch::Multi(_));
                for query in batch.parts() {
                    demand.add_read(&query.unfiltered());
                }
            }
        }
        demand
    }

    fn add_request(&mut self, request: &Request, view: View<'_>) {
        match request {
            Request::Write(op) => self.add_ops(core::slice::from_ref(op), view),
            Request::Multi(ops) => self.add_ops(ops, view),
            Request::Once(once) => match &once.change {
                Change::One(op) => self.add_ops(core::slice::from_ref(op), view),
                Change::All(ops) => self.add_ops(ops, view),
            },
            Request::Reconfig(change) => {
                self.is_write = true;
                // The member completes the addresses, and adds the servers' replica IDs.
                let text = change.joining.len() + change.leaving.len() + change.members.len();
                self.bytes += 4 * text as u64;
            }
            Request::Read(read) | Request::Latest(read) => self.add_read(read),
            Request::MultiRead(reads) => {
                self.is_multi_read = true;
                reads.iter().for_each(|read| self.add_read(read));
            }
            Request::AddWatch { .. } => self.watches = 1,
            Request::SetWatches(SetWatches {
                data,
                exist,
                child,
                persistent,
                recursive,
                ..
            }) => {
                let lists = [data, exist, child, persistent, recursive];
                self.watches = lists.map(Vec::len).iter().sum::<usize>() as u64;
                self.is_load = false;
            }
            Request::Connect(_) | Request::Auth { .. } | Request::Ping | Request::Close => {
                self.is_load = false;
            }
            _ => {}
        }
    }

    fn add_read(&mut self, read: &Read) {
        self.watches += u64::from(read.watch);
    }

    fn add_ops(&mut self, ops: &[Op], view: View<'_>) {
        self.is_write = true;
        for op in ops {
            self.add_bytes(op.path().len());
            match op {
                Op::Create {
                    data, acl, mode, ..
                }
                | Op::CreateIfNotExists {
                    data, acl, mode, ..
                } => self.add_create(data.as_ref(), acl, *mode),
                Op::SetData { path, data, .. } => {
                    let old = view
                        .machine()
                        .tree()
                        .get(path)
                        .and_then(|znode| znode.data());
                    let length = data.as_ref().map_or(0, Bytes::len);
                    self.add_bytes(length);
                    self.stores_data = true;
                    self.grows_tree |= length > old.map_or(0, <[u8]>::len);
                }
                Op::SetAcl { acl, .. } => self.add_acl(acl),
                Op::Delete { .. }
                | Op::Check { .. }
                | Op::Require { .. }
                | Op::RaiseCounter { .. }
                | Op::CheckNotExists { .. }
                | Op::RemoveRecursive { .. }
                | Op::Invalid => {}
            }
        }
    }

    fn add_create(&mut self, data: Option<&Bytes>, acl: &[Acl], mode: CreateMode) {
        self.add_bytes(data.map_or(0, Bytes::len));
        self.add_acl(acl);
        self.creates_ephemeral |= mode.is_ephemeral();
    }

    fn add_acl(&mut self, acl: &[Acl]) {
        (self.stores_data, self.grows_tree) = (true, true);
        for entry in acl {
            self.add_bytes(entry.scheme.len() + entry.id.len());
        }
    }

    fn add_bytes(&mut self, bytes: usize) {
        self.bytes += (bytes + PER_PART) as u64;
    }
}
