//! A state made of stored znodes, and the stored znodes of a state, for programs that read or write
//! ZooKeeper's files.

use crate::base::id::SessionId;
use crate::service::machine::{Constants, FIRST_LEVEL, Machine};
use crate::service::stored::{StoredStat, StoredZnode};
use crate::service::tree::{Facts, Record, Znode};

impl Machine {
    /// The state of a cluster that begins with these znodes. The system znodes are added
    /// implicitly. `secret` is the key of session passwords, and `max_depth` limits the paths of
    /// later znodes.
    pub fn of_stored<'a>(
        secret: [u8; 32],
        max_depth: u32,
        znodes: impl IntoIterator<Item = StoredZnode<'a>>,
    ) -> Self {
        let mut machine = Self::new();
        machine.constants = Some(Constants {
            secret,
            features: FIRST_LEVEL,
            max_depth,
        });
        machine.extend_stored(znodes);
        machine
    }

    /// Continues [`Machine::of_stored`], so that the caller can free its znodes batch by batch.
    #[doc(hidden)]
    pub fn extend_stored<'a>(&mut self, znodes: impl IntoIterator<Item = StoredZnode<'a>>) {
        for znode in znodes {
            let record = self.record(&znode);
            self.tree.put(record);
        }
        self.tree.sweep_acls();
    }

    /// The record of a stored znode.
    pub(super) fn record(&mut self, znode: &StoredZnode<'_>) -> Record {
        let stat = znode.stat;
        let facts = Facts {
            czxid: stat.czxid,
            mzxid: stat.mzxid,
            pzxid: stat.pzxid,
            ctime_ms: stat.ctime_ms,
            mtime_ms: stat.mtime_ms,
            version: stat.version,
            counter: stat.cversion,
            num_children: stat.num_children,
            aversion: stat.aversion,
            owner: SessionId(stat.owner),
            // `import_session` sets this, because only the list of sessions shows it.
            has_ttl_like_session: false,
            acl: znode.acl.map_or(0, |list| self.tree.acl_number(list)),
        };
        Record::new(znode.path, &facts, znode.data)
    }

    /// The stored form of the znode at this path.
    #[must_use]
    pub fn stored_at(&self, path: &str) -> Option<StoredZnode<'_>> {
        self.tree
            .get(path)
            .map(|znode| self.stored_form(znode.path(), znode))
    }

    /// Like [`Machine::stored_at`], without the memory that [`Znode::path`] needs.
    #[doc(hidden)]
    #[must_use]
    pub fn stored_as<'a>(&'a self, path: &'a str) -> Option<StoredZnode<'a>> {
        Some(self.stored_form(path, self.tree.get(path)?))
    }

    /// All znodes, parents before their children. Their paths need memory: see [`Znode::path`].
    pub fn stored(&self) -> impl Iterator<Item = StoredZnode<'_>> {
        self.tree
            .iter()
            .map(|znode| self.stored_form(znode.path(), znode))
    }

    fn stored_form<'a>(&'a self, path: &'a str, znode: Znode<'a>) -> StoredZnode<'a> {
        let (facts, data) = znode.open();
        StoredZnode {
            path,
            data,
            acl: self.tree.acl(facts.acl).map(|list| &**list),
            stat: StoredStat {
                czxid: facts.czxid,
                mzxid: facts.mzxid,
                pzxid: facts.pzxid,
                ctime_ms: facts.ctime_ms,
                mtime_ms: facts.mtime_ms,
                version: facts.version,
                cversion: facts.counter,
                aversion: facts.aversion,
                owner: facts.owner.0,
                num_children: facts.num_children,
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;
    use crate::base::id::Index;
    use crate::request::Acl;

    #[test]
    fn znodes_come_back_as_they_were_stored() {
        let list = [Acl {
            perms: Acl::READ,
            ..Acl::open()
        }];
        let znode = |path, num_children| StoredZnode {
            path,
            data: None,
            acl: Some(&list),
            stat: StoredStat {
                czxid: Index(1 << 33),
                cversion: 7,
                owner: 1 << 63,
                num_children,
                ..StoredStat::default()
            },
        };
        let mut top = znode("/", 2);
        (top.acl, top.stat.owner) = (None, 0);
        let all = [top, znode("/a", 1), znode("/a/b", 0)];
        let machine = Machine::of_stored([1; 32], 10, all);
        let stored: Vec<_> = machine.stored().collect();
        assert_eq!(stored.len(), 6, "the system has three more");
        assert!(all.iter().all(|znode| stored.contains(znode)));
        assert!(machine.initialised() && machine.is_digest_right());
        assert_eq!(machine.tree().expirable_count(), 2);
    }
}
