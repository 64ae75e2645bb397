//! A copy of a node's znodes, for checks and for comparing states.

use core::fmt;
use std::collections::BTreeMap;

use otterkeeper_core::base::id::SessionId;
use otterkeeper_core::request::Stat;
use otterkeeper_core::service::path;

#[derive(Clone)]
pub(super) struct Znode {
    pub(super) path: String,
    pub(super) data: String,
    pub(super) stat: Stat,
}

impl Znode {
    pub(super) fn name(&self) -> &str {
        path::name(&self.path)
    }

    pub(super) fn parent(&self) -> &str {
        path::parent(&self.path)
    }

    pub(super) fn is_persistent(&self) -> bool {
        self.stat.ephemeral_owner == SessionId(0)
    }
}

/// All znodes but the root and the system's, by path.
pub(super) struct Tree(pub(super) BTreeMap<String, Znode>);

impl Tree {
    pub(super) fn get(&self, path: &str) -> Option<&Znode> {
        self.0.get(path)
    }

    /// Parents come before their children.
    pub(super) fn znodes(&self) -> impl DoubleEndedIterator<Item = &Znode> {
        self.0.values()
    }

    pub(super) fn children(&self, parent: &str) -> impl Iterator<Item = &Znode> {
        self.znodes().filter(move |znode| znode.parent() == parent)
    }

    /// The znode at this path, and all below it.
    pub(super) fn subtree(&self, top: &str) -> impl DoubleEndedIterator<Item = &Znode> {
        self.znodes().filter(move |znode| {
            let rest = znode.path.strip_prefix(top);
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        })
    }

    /// The data of each child, by name.
    pub(super) fn values(&self, parent: &str) -> BTreeMap<String, String> {
        let children = self.children(parent);
        children
            .map(|znode| (znode.name().into(), znode.data.clone()))
            .collect()
    }

    pub(super) fn owned_by(&self, session: SessionId) -> impl Iterator<Item = &Znode> {
        self.znodes()
            .filter(move |znode| znode.stat.ephemeral_owner == session)
    }

    /// Whether it has this very znode, and not just one with the same path.
    pub(super) fn contains(&self, znode: &Znode) -> bool {
        self.get(&znode.path)
            .is_some_and(|own| own.stat.czxid == znode.stat.czxid)
    }
}

/// Shows only what recipes use, so that more states are equal.
impl fmt::Debug for Tree {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for Znode { path, data, stat } in self.znodes() {
            let zxids = (stat.czxid, stat.mzxid, stat.pzxid > stat.mzxid);
            let versions = [stat.version, stat.cversion, stat.aversion];
            let owner = stat.ephemeral_owner.0;
            writeln!(f, "{path} {data:?} {zxids:?} {versions:?} {owner}")?;
        }
        Ok(())
    }
}
