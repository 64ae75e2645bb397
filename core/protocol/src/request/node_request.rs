//! Everything that a node can be asked, including the reads that client frames cannot carry.

use alloc::string::String;
use alloc::vec::Vec;
use core::slice;

use serde::{Deserialize, Serialize};

use super::{Read, ReadKind, Request, Stat};
use crate::base::id::Index;

/// A client's request, as a node receives it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NodeRequest {
    /// A request that needs nothing more.
    Standard(Request),
    /// A read or a multi-read that may contain any query.
    Read(Batch<Query>),
    /// An `AddWatch` or `SetWatches` that resumes inside the transaction that it names.
    Resume {
        /// The request.
        request: Request,
        /// How many changes of that transaction to skip.
        seen: u32,
    },
    /// A request on a connection that opens no session, such as one for an HTTP request. It may be
    /// an `Auth`, a `Sync`, an `AddWatch` or, from feature level 6, a `Write`.
    Sessionless {
        /// The request.
        request: Request,
        /// The only znode that a write may replace or delete.
        expected: Option<Expected>,
    },
}

/// Identifies a znode better than its version, which starts again when the znode is recreated.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Expected {
    /// The zxid that created it.
    pub czxid: Index,
    /// The zxid of the last change to its list of children, if that matters.
    pub pzxid: Option<Index>,
}

impl Expected {
    /// Whether this is the Stat of the expected znode.
    #[must_use]
    pub fn matches(self, stat: &Stat) -> bool {
        self.czxid == stat.czxid && self.pzxid.is_none_or(|pzxid| pzxid == stat.pzxid)
    }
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
