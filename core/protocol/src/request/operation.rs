//! Everything that a node can be asked, including the operations that ZooKeeper lacks.

use alloc::string::String;
use alloc::vec::Vec;
use core::slice;

use bytes::Bytes;

use super::{Acl, CreateMode, Op, Read, ReadKind, Request};

/// A client's request, as a node receives it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NodeRequest {
    /// A request that every feature level supports.
    Standard(Request),
    /// A write or a transaction that may contain any operation. It needs feature level 3.
    Write(Batch<Operation>),
    /// A read or a multi-read that may contain any query.
    Read(Batch<Query>),
    /// An `AddWatch` or `SetWatches` that resumes inside the transaction that it names.
    Resume {
        /// The request.
        request: Request,
        /// How many changes of that transaction to skip.
        seen: u32,
    },
}

impl From<Request> for NodeRequest {
    fn from(request: Request) -> Self {
        Self::Standard(request)
    }
}

/// The parts of a request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Batch<T> {
    /// One part, whose result is the reply.
    One(T),
    /// Any number of parts. The reply is a `Response::Multi`.
    Multi(Vec<T>),
}

impl<T> Batch<T> {
    /// The parts in order.
    pub fn parts(&self) -> &[T] {
        match self {
            Self::One(part) => slice::from_ref(part),
            Self::Multi(parts) => parts,
        }
    }
}

/// An operation in a write.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Operation {
    /// One of ZooKeeper's operations.
    Standard(Op),
    /// Creates a znode, or succeeds without a change if it exists.
    CreateIfNotExists {
        /// The path of the znode.
        path: String,
        /// The znode's data.
        data: Option<Bytes>,
        /// The znode's access control list.
        acl: Vec<Acl>,
        /// The kind of znode, which must not be sequential.
        mode: CreateMode,
        /// Whether to include the new znode's Stat in the reply.
        stat: bool,
    },
    /// Fails with `NodeExists` if the znode exists and has this version.
    CheckNotExists {
        /// The path of the znode.
        path: String,
        /// The data version, or -1 for any.
        version: i32,
    },
    /// Deletes a whole subtree, regardless of versions. Succeeds if the znode is missing.
    RemoveRecursive {
        /// The root of the subtree.
        path: String,
        /// The maximum number of znodes, including the root. More fail with `NotEmpty`.
        limit: u32,
    },
    /// An operation that was decoded but has no meaning. It fails with `BadArguments`.
    Invalid,
}

/// A query in a read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Query {
    /// One of ZooKeeper's reads.
    Standard(Read),
    /// Lists only the ephemeral, or only the other children.
    FilteredList {
        /// The path of the parent.
        path: String,
        /// Whether to register a one-shot watch on all children.
        watch: bool,
        /// Which children to list.
        ephemeral: bool,
    },
}

impl Query {
    /// The read whose result this query narrows down.
    #[must_use]
    pub fn unfiltered(&self) -> Read {
        match self {
            Self::Standard(read) => read.clone(),
            Self::FilteredList { path, watch, .. } => Read {
                watch: *watch,
                ..Read::new(ReadKind::Children, path)
            },
        }
    }
}
