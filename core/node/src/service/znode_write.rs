//! A `LogCommand::Write` that changes znodes, borrowed from the log. It is only another way to
//! decode the command: `Transaction` runs the operations of both forms as a [`ZnodeOp`].

use alloc::borrow::Cow;
use alloc::vec::Vec;
use core::{fmt, slice};

use serde::de::{SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

use crate::base::id::{Index, SessionId};
use crate::request::{Acl, Condition, CreateMode, Op};
use crate::service::acl;

/// A write to znodes, as stored in the log.
pub(crate) struct ZnodeWrite<'a> {
    pub(crate) session: SessionId,
    pub(crate) epoch: Index,
    pub(crate) number: u64,
    /// The encoded identities of the client.
    pub(crate) ids: &'a [u8],
    pub(crate) once: Option<Numbers>,
    pub(crate) ops: ZnodeOps<'a>,
    pub(crate) inherits: bool,
}

/// A `Once` without its change.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Numbers {
    pub(crate) number: u64,
    pub(crate) answered: u64,
}

/// The first two variants of `WriteRequest`, or the change of a `Once`, borrowed.
#[derive(Deserialize, PartialEq, Debug)]
pub(crate) enum ZnodeOps<'a> {
    One(#[serde(borrow)] ZnodeOp<'a>),
    Multi(#[serde(borrow)] Vec<ZnodeOp<'a>>),
}

/// An [`Op`], borrowed.
#[derive(Deserialize, PartialEq, Debug)]
pub(crate) enum ZnodeOp<'a> {
    Create {
        path: &'a str,
        data: Option<&'a [u8]>,
        acl: AskedAcl<'a>,
        mode: CreateMode,
        stat: bool,
    },
    Delete {
        path: &'a str,
        version: i32,
    },
    SetData {
        path: &'a str,
        data: Option<&'a [u8]>,
        version: i32,
    },
    SetAcl {
        path: &'a str,
        acl: Cow<'a, [Acl]>,
        version: i32,
    },
    Check {
        path: &'a str,
        version: i32,
    },
    Require {
        path: &'a str,
        condition: Condition,
    },
    RaiseCounter {
        path: &'a str,
        next: u32,
    },
    #[serde(skip)]
    CreateIfNotExists {
        path: &'a str,
        data: Option<&'a [u8]>,
        acl: AskedAcl<'a>,
        mode: CreateMode,
        stat: bool,
    },
    #[serde(skip)]
    CheckNotExists {
        path: &'a str,
        version: i32,
    },
    #[serde(skip)]
    RemoveRecursive {
        path: &'a str,
        limit: u32,
    },
    #[serde(skip)]
    Invalid,
}

/// The ACL of a create. Most are open or inherited, which takes no allocation to decode.
#[derive(PartialEq, Debug)]
pub(crate) enum AskedAcl<'a> {
    Open,
    Inherited,
    Other(Cow<'a, [Acl]>),
}

impl<'a> ZnodeOps<'a> {
    pub(crate) fn all(&self) -> &[ZnodeOp<'a>] {
        match self {
            Self::One(op) => slice::from_ref(op),
            Self::Multi(ops) => ops,
        }
    }
}

impl ZnodeOp<'_> {
    pub(crate) const fn path(&self) -> &str {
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

    /// The path, if the operation changes its parent too.
    pub(crate) const fn child(&self) -> Option<&str> {
        match self {
            Self::Create { path, .. }
            | Self::CreateIfNotExists { path, .. }
            | Self::Delete { path, .. } => Some(path),
            _ => None,
        }
    }

    /// The entries of the ACL that it names, unless that is the open one.
    pub(crate) fn acl_entries(&self) -> usize {
        match self {
            Self::Create {
                acl: AskedAcl::Other(acl),
                ..
            } => acl.len(),
            Self::SetAcl { acl, .. } => acl.len(),
            _ => 0,
        }
    }
}

impl<'a> From<&'a Op> for ZnodeOp<'a> {
    fn from(op: &'a Op) -> Self {
        match op {
            Op::Create {
                path,
                data,
                acl,
                mode,
                stat,
            } => Self::Create {
                path,
                data: data.as_deref(),
                acl: AskedAcl::of(acl),
                mode: *mode,
                stat: *stat,
            },
            &Op::Delete { ref path, version } => Self::Delete { path, version },
            Op::SetData {
                path,
                data,
                version,
            } => Self::SetData {
                path,
                data: data.as_deref(),
                version: *version,
            },
            Op::SetAcl { path, acl, version } => Self::SetAcl {
                path,
                acl: acl.into(),
                version: *version,
            },
            &Op::Check { ref path, version } => Self::Check { path, version },
            &Op::Require {
                ref path,
                condition,
            } => Self::Require { path, condition },
            &Op::RaiseCounter { ref path, next } => Self::RaiseCounter { path, next },
            Op::CreateIfNotExists {
                path,
                data,
                acl,
                mode,
                stat,
            } => Self::CreateIfNotExists {
                path,
                data: data.as_deref(),
                acl: AskedAcl::of(acl),
                mode: *mode,
                stat: *stat,
            },
            &Op::CheckNotExists { ref path, version } => Self::CheckNotExists { path, version },
            &Op::RemoveRecursive { ref path, limit } => Self::RemoveRecursive { path, limit },
            Op::Invalid => Self::Invalid,
        }
    }
}

impl<'a> AskedAcl<'a> {
    pub(crate) fn of(list: &'a [Acl]) -> Self {
        match list {
            [only] if let Some(asked) = Self::of_single(only.perms, &only.scheme, &only.id) => {
                asked
            }
            _ => Self::Other(list.into()),
        }
    }

    /// The meaning of a list with only this entry, if it has a variant of its own.
    fn of_single(perms: u32, scheme: &str, id: &str) -> Option<Self> {
        if Acl::is_parent_marker(perms, scheme, id) {
            Some(Self::Inherited)
        } else {
            acl::is_open_entry(perms, scheme, id).then_some(Self::Open)
        }
    }
}

impl<'de> Deserialize<'de> for AskedAcl<'_> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_seq(AclVisitor)
    }
}

struct AclVisitor;

impl<'de> Visitor<'de> for AclVisitor {
    type Value = AskedAcl<'static>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an ACL")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut entries: A) -> Result<Self::Value, A::Error> {
        let is_single = entries.size_hint() == Some(1);
        let mut list = Vec::new();
        while let Some((perms, scheme, id)) = entries.next_element::<(u32, &str, &str)>()? {
            if is_single && let Some(asked) = AskedAcl::of_single(perms, scheme, id) {
                return Ok(asked);
            }
            let (scheme, id) = (scheme.into(), id.into());
            list.push(Acl { perms, scheme, id });
        }
        Ok(AskedAcl::Other(list.into()))
    }
}
