//! A `Command::Write` that creates, changes or deletes one znode, borrowed from the log. It is only another way to
//! decode the command: `Machine::write` and `Transaction` apply the same rules to both forms.

use alloc::vec::Vec;

use serde::Deserialize;

use crate::base::id::{Index, SessionId};
use crate::request::{Acl, CreateMode};

/// A write of one znode, as it lies in the log.
pub(crate) struct ZnodeWrite<'a> {
    pub(crate) session: SessionId,
    pub(crate) epoch: Index,
    pub(crate) number: u64,
    /// The encoded identities of the client.
    pub(crate) ids: &'a [u8],
    pub(crate) op: ZnodeOp<'a>,
}

/// The first three variants of `request::Op`, borrowed.
#[derive(Deserialize)]
pub(crate) enum ZnodeOp<'a> {
    Create {
        path: &'a str,
        data: Option<&'a [u8]>,
        acl: Vec<Acl>,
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
}
