//! The requests that scripts, workloads and checks build, and a look into them.

use alloc::string::String;
use alloc::vec;

use bytes::Bytes;

use crate::request::{Acl, CreateMode, Op, Read, ReadKind, Request};

/// A read without a watch.
pub(crate) fn read(kind: ReadKind, path: impl Into<String>) -> Read {
    let (path, watch) = (path.into(), false);
    Read { kind, path, watch }
}

/// Creates a znode that is open to all. The reply has no Stat.
pub(crate) fn create(path: impl Into<String>, data: Option<Bytes>, mode: CreateMode) -> Op {
    Op::Create {
        path: path.into(),
        data,
        acl: vec![Acl::open()],
        mode,
        stat: false,
    }
}

pub(crate) fn set(path: impl Into<String>, data: Option<Bytes>, version: i32) -> Op {
    Op::SetData {
        path: path.into(),
        data,
        version,
    }
}

/// The operations of a request that may change something.
pub(crate) fn changes(request: &Request) -> Option<&[Op]> {
    match request {
        Request::Write(op) => Some(core::slice::from_ref(op)),
        Request::Multi(ops) => Some(ops),
        _ => None,
    }
}
