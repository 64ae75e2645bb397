//! A list of children that a driver encodes straight from the tree.

use crate::base::id::Index;
use crate::request::{Acl, Identity, Read, ReadKind, Stat};
use crate::service::machine::Machine;
use crate::service::tree::Tree;

/// The successful reply to a read of children, without a copy of each name.
#[doc(hidden)]
pub struct Listing<'a> {
    /// The last transaction that the reply may reflect.
    pub zxid: Index,
    /// The Stat of the parent.
    pub stat: Stat,
    tree: &'a Tree,
    path: &'a str,
}

impl<'a> Listing<'a> {
    /// `None` for any other read, and for one that fails.
    pub(super) fn of(
        (machine, zxid): (&'a Machine, Index),
        read: &'a Read,
        ids: &[Identity],
    ) -> Option<Self> {
        if read.kind != ReadKind::Children {
            return None;
        }
        let (facts, data) = machine.open_znode(&read.path, Acl::READ, ids).ok()?;
        Some(Self {
            zxid,
            stat: facts.stat(data),
            tree: machine.tree(),
            path: &read.path,
        })
    }

    /// The names in UTF-8, in byte order.
    #[inline]
    pub fn names(&self) -> impl Iterator<Item = &'a [u8]> + use<'a> {
        self.tree
            .named_children(self.path, "")
            .map(|(name, _)| name)
    }
}
