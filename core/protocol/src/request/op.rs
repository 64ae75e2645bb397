//! The operations that a write or a transaction consists of.

use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::{Acl, Condition, CreateMode, Request};

/// An operation on one znode.
///
/// The last four are [extensions](Op::is_extension) of ZooKeeper's. Client frames cannot carry
/// them, so only ZooKeeper's port and a driver's own inputs bring them to a node.
// They have no derived encoding: `wire::modifier` gives them their stored form.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Op {
    /// Creates a znode.
    Create {
        /// The path of the new znode. For a sequential znode, the server appends a sequence number.
        path: String,
        /// The znode's data. `None` (null) differs from empty data.
        data: Option<Bytes>,
        /// The access control list of the new znode.
        acl: Vec<Acl>,
        /// The kind of znode.
        mode: CreateMode,
        /// Whether to include the Stat in the reply (ZooKeeper's `create2`).
        stat: bool,
    },
    /// Deletes a znode, which must have no children.
    Delete {
        /// The path of the znode.
        path: String,
        /// The expected data version, or -1 for any.
        version: i32,
    },
    /// Replaces a znode's data.
    SetData {
        /// The path of the znode.
        path: String,
        /// The new data.
        data: Option<Bytes>,
        /// The expected data version, or -1 for any.
        version: i32,
    },
    /// Replaces a znode's access control list.
    SetAcl {
        /// The path of the znode.
        path: String,
        /// The new list.
        acl: Vec<Acl>,
        /// The expected version of the old list (`aversion`), or -1 for any.
        version: i32,
    },
    /// Inside a multi: fails unless the znode exists and has this version.
    Check {
        /// The path of the znode.
        path: String,
        /// The expected data version, or -1 for any.
        version: i32,
    },
    /// Inside a multi: fails unless the znode exists and meets the condition. It needs feature
    /// level 7.
    Require {
        /// The path of the znode.
        path: String,
        /// What must hold.
        condition: Condition,
    },
    /// Makes a znode's next sequence number at least this high, as if children had come and gone.
    /// It needs the permissions for that, and feature level 7. It fires no watch.
    RaiseCounter {
        /// The path of the znode.
        path: String,
        /// The lowest number that its next sequential child may get.
        next: u32,
    },
    /// Creates a znode, or succeeds without a change if it exists.
    #[serde(skip)]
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
    #[serde(skip)]
    CheckNotExists {
        /// The path of the znode.
        path: String,
        /// The data version, or -1 for any.
        version: i32,
    },
    /// Deletes a whole subtree, regardless of versions. Succeeds if the znode is missing.
    #[serde(skip)]
    RemoveRecursive {
        /// The root of the subtree.
        path: String,
        /// The maximum number of znodes, including the root. More fail with `NotEmpty`.
        limit: u32,
    },
    /// An operation that was decoded but has no meaning. It fails with `BadArguments`.
    #[serde(skip)]
    Invalid,
}

impl Op {
    /// Creates a znode that is open to everyone. The reply has no Stat.
    pub fn create(path: impl Into<String>, data: Option<Bytes>, mode: CreateMode) -> Self {
        Self::Create {
            path: path.into(),
            data,
            acl: alloc::vec![Acl::open()],
            mode,
            stat: false,
        }
    }

    /// Makes a create ask for [its parent's ACL](Acl::inherited).
    #[must_use]
    pub fn inheriting(mut self) -> Self {
        if let Self::Create { acl, .. } = &mut self {
            *acl = Acl::inherited();
        }
        self
    }

    /// Replaces a znode's data. Version -1 matches any.
    pub fn set_data(path: impl Into<String>, data: Option<Bytes>, version: i32) -> Self {
        Self::SetData {
            path: path.into(),
            data,
            version,
        }
    }

    /// Deletes a znode. Version -1 matches any.
    pub fn delete(path: impl Into<String>, version: i32) -> Self {
        let path = path.into();
        Self::Delete { path, version }
    }

    /// Makes a transaction fail unless the znode meets the condition.
    pub fn require(path: impl Into<String>, condition: Condition) -> Self {
        let path = path.into();
        Self::Require { path, condition }
    }

    /// A transaction that runs this operation only if its znode meets the condition.
    /// [`Response::into_last`](super::Response::into_last) gives the operation's result.
    #[must_use]
    pub fn only_if(self, condition: Condition) -> Request {
        Request::Multi([Self::require(self.path(), condition), self].into())
    }

    /// Whether it is an [`Op::Require`] or an [`Op::RaiseCounter`].
    #[must_use]
    #[inline]
    pub const fn needs_level_7(&self) -> bool {
        matches!(self, Self::Require { .. } | Self::RaiseCounter { .. })
    }

    /// The path of the znode that the operation changes or checks.
    #[must_use]
    #[inline]
    pub fn path(&self) -> &str {
        match self {
            Self::Create { path, .. }
            | Self::Delete { path, .. }
            | Self::SetData { path, .. }
            | Self::SetAcl { path, .. }
            | Self::Check { path, .. }
            | Self::Require { path, .. }
            | Self::RaiseCounter { path, .. }
            | Self::CreateIfNotExists { path, .. }
            | Self::CheckNotExists { path, .. }
            | Self::RemoveRecursive { path, .. } => path,
            Self::Invalid => "",
        }
    }

    /// Whether it is one of ClickHouse Keeper's additions to ZooKeeper's protocol.
    #[must_use]
    #[inline]
    pub const fn is_extension(&self) -> bool {
        match self {
            Self::Create { .. }
            | Self::Delete { .. }
            | Self::SetData { .. }
            | Self::SetAcl { .. }
            | Self::Check { .. }
            | Self::Require { .. }
            | Self::RaiseCounter { .. } => false,
            Self::CreateIfNotExists { .. }
            | Self::CheckNotExists { .. }
            | Self::RemoveRecursive { .. }
            | Self::Invalid => true,
        }
    }

    /// The length of the data that the operation stores.
    #[must_use]
    #[inline]
    pub fn data_len(&self) -> usize {
        match self {
            Self::Create { data, .. }
            | Self::CreateIfNotExists { data, .. }
            | Self::SetData { data, .. } => data.as_ref().map_or(0, Bytes::len),
            Self::Delete { .. }
            | Self::SetAcl { .. }
            | Self::Check { .. }
            | Self::Require { .. }
            | Self::RaiseCounter { .. }
            | Self::CheckNotExists { .. }
            | Self::RemoveRecursive { .. }
            | Self::Invalid => 0,
        }
    }
}
