//! Finds the znodes that have escaped a recursive change of ACLs: those that were created after the
//! walk had listed their parent, but before that parent got its new ACL.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;

use super::Found;
use crate::base::id::Index;
use crate::service::path;

#[derive(Clone, Default, Debug)]
pub(super) struct Escapes {
    /// The `pzxid` that the walk saw, of each znode that is yet to get the ACL.
    listed: BTreeMap<String, Index>,
    /// The znodes whose children changed meanwhile, each with its `pzxid` before and afterwards.
    changed: BTreeMap<String, (Index, Index)>,
}

impl Escapes {
    /// Whether no znode can have escaped.
    pub(super) fn is_empty(&self) -> bool {
        self.changed.is_empty()
    }

    /// Chooses the znodes of a walk that need the ACL: all of the first, and later those that have
    /// escaped, with their subtrees.
    pub(super) fn select(&mut self, mut found: Vec<Found>) -> Vec<Found> {
        if !self.is_empty() {
            let mut escaped = BTreeSet::new();
            found.retain(|znode| {
                let (parent, czxid) = (path::parent(&znode.path), znode.stat.czxid);
                let has_escaped = escaped.contains(parent)
                    || (self.changed.get(parent))
                        .is_some_and(|(listed, set)| *listed < czxid && czxid <= *set);
                has_escaped && escaped.insert(znode.path.clone())
            });
            self.changed.clear();
        }
        let pzxid = |znode: &Found| (znode.path.clone(), znode.stat.pzxid);
        self.listed = found.iter().map(pzxid).collect();
        found
    }

    /// A znode had this `pzxid` when it got the ACL.
    pub(super) fn note_set(&mut self, path: &str, pzxid: Index) {
        if let Some((path, listed)) = self.listed.remove_entry(path)
            && listed != pzxid
        {
            self.changed.insert(path, (listed, pzxid));
        }
    }
}
