//! The changes that a mirror needs to match ZooKeeper's znodes.

use std::collections::BTreeSet;

use bytes::Bytes;
use otterkeeper_node::service::command::{Mirror, MirroredChange, MirroredZnode};
use otterkeeper_node::service::machine::Machine;
use otterkeeper_node::service::path;
use otterkeeper_node::service::stored::StoredStat;

use super::{List, Tree, Znode, is_ephemeral};

/// About how many bytes one request has, so that it holds up no others.
const REQUEST_BYTES: usize = 256 << 10;
/// Estimated bytes of a change in addition to its path and data.
const BESIDE_DATA: usize = 64;

/// The timeout of a session of which only the znodes are known: ZooKeeper's default maximum.
const ASSUMED_TIMEOUT_MS: u32 = 40_000;

impl Tree {
    /// What a mirror still has of a ZooKeeper that is lost.
    pub(crate) fn of_mirror(mirror: &Machine) -> Self {
        let mut tree = Self::default();
        for path in mirror.tree().iter().map(|znode| znode.to_path()) {
            let znode = mirror.stored_as(&path).expect("the path is from this tree");
            let acl = tree.list(znode.acl.unwrap_or_default().to_vec());
            let stat = StoredStat {
                num_children: 0,
                ..znode.stat
            };
            tree.add(
                znode.path,
                Znode {
                    data: znode.data.map(Box::from),
                    acl,
                    stat,
                },
            );
            if is_ephemeral(mirror, &znode) {
                tree.add_session(stat.owner, ASSUMED_TIMEOUT_MS);
            }
        }
        let mark = mirror
            .stored_at(path::MIRROR)
            .and_then(|znode| str::from_utf8(znode.data?).ok());
        let marked = mark.and_then(|text| u64::from_str_radix(text.strip_prefix("0x")?, 16).ok());
        tree.zxid = marked.unwrap_or(tree.last_write);
        tree
    }

    /// Adds the znode that marks a mirror.
    pub(crate) fn add_mark(&mut self) {
        self.add_system();
        self.add_missing(path::MIRROR, List::Open);
    }

    /// Notes in the mark that ZooKeeper demands a login. See [`Machine::mirrors_login`].
    pub(crate) fn mark_login(&mut self) {
        self.add_mark();
        if let Some(mark) = self.znodes.get_mut(path::MIRROR)
            && mark.stat.aversion == 0
        {
            mark.stat.aversion = 1;
            self.touch(path::MIRROR);
        }
    }

    /// Removes the znode that marks a mirror. The Stat of its parent is that of ZooKeeper again.
    pub(crate) fn remove_mark(&mut self) {
        if self.znodes.remove(path::MIRROR).is_some()
            && let Some(parent) = self.znodes.get_mut(path::ZOOKEEPER)
        {
            parent.stat.num_children -= 1;
        }
        self.touch(path::MIRROR);
        self.touch(path::ZOOKEEPER);
    }

    /// The paths of the znodes that differ between this tree and a mirror.
    pub(crate) fn differences(&self, mirror: &Machine) -> anyhow::Result<BTreeSet<Box<str>>> {
        let mut paths = BTreeSet::new();
        for (path, znode) in &self.znodes {
            if mirror.stored_as(path) != Some(znode.stored(path)?) {
                paths.insert(path.clone());
            }
        }
        let gone = mirror.tree().iter().map(|znode| znode.to_path());
        let gone = gone.filter(|path| !self.znodes.contains_key(&**path));
        paths.extend(gone.map(Box::from));
        Ok(paths)
    }

    /// The next request to a mirror whose mark has this version. It takes some of the changed
    /// paths.
    pub(crate) fn next_request(
        &mut self,
        changed: &mut BTreeSet<Box<str>>,
        version: i32,
    ) -> anyhow::Result<Mirror> {
        let zxid = format!("{:#x}", self.zxid).into_bytes();
        if let Some(mark) = self.znodes.get_mut(path::MIRROR) {
            mark.data = Some(zxid.into());
            mark.stat.version = version.wrapping_add(1);
            changed.insert(path::MIRROR.into());
        }
        let (mut changes, mut bytes) = (Vec::new(), 0);
        while let Some(path) = changed.pop_first() {
            // The mirror keeps its own member list.
            if &*path != path::CONFIG {
                let change = self.mirrored(path)?;
                let data = change.znode.as_ref().and_then(|znode| znode.data.as_ref());
                bytes += change.path.len() + data.map_or(0, Bytes::len) + BESIDE_DATA;
                changes.push(change);
            }
            if REQUEST_BYTES <= bytes && !changed.is_empty() {
                // Each request moves the mark.
                if changed.remove(path::MIRROR) {
                    changes.push(self.mirrored(path::MIRROR.into())?);
                }
                break;
            }
        }
        // The sessions come with the request that ends the mirror, so that none can expire or be
        // resumed before.
        let is_last =
            |change: &MirroredChange| change.path == path::MIRROR && change.znode.is_none();
        if !self.sessions.is_empty() && changes.iter().any(is_last) {
            changes.push(MirroredChange::sessions(&self.sessions()));
        }
        Ok(Mirror { version, changes })
    }

    fn mirrored(&self, path: Box<str>) -> anyhow::Result<MirroredChange> {
        let znode = match self.znodes.get(&path) {
            None => None,
            Some(znode) => {
                let stored = znode.stored(&path)?;
                Some(MirroredZnode {
                    data: stored.data.map(Bytes::copy_from_slice),
                    acl: stored.acl.map(<[_]>::to_vec),
                    stat: stored.stat,
                })
            }
        };
        Ok(MirroredChange {
            path: path.into(),
            znode,
        })
    }
}

#[cfg(test)]
mod tests {
    use otterkeeper_node::base::id::{Index, NodeId};
    use otterkeeper_node::base::time::Time;
    use otterkeeper_node::service::command::{Applied, LogCommand, Origin};

    use super::super::super::transaction::{Change, Create, Transaction};
    use super::*;

    fn create(path: &str, zxid: u64) -> Transaction {
        let create = Create {
            path: path.into(),
            data: Some(vec![7; 3_000].into()),
            acl: Vec::new(),
            owner: 0,
            cversion: -1,
        };
        Transaction {
            session: 1,
            zxid,
            time_ms: zxid,
            change: Change::Create(create),
        }
    }

    /// Sends all that has changed, and returns how many requests that took.
    fn bring_up(tree: &mut Tree, machine: &mut Machine, tickets: &mut u64) -> usize {
        let known = tree.take_changed();
        let mut changed = known.unwrap_or_else(|| tree.differences(machine).unwrap());
        let mut requests = 0;
        while !changed.is_empty() {
            let version = machine.mirror_version().unwrap();
            let request = tree.next_request(&mut changed, version).unwrap();
            *tickets += 1;
            let origin = Origin {
                node: NodeId(1),
                incarnation: 1,
                ticket: *tickets,
            };
            let command = LogCommand::Mirror { origin, request };
            let index = Index(1 << 40 | *tickets);
            let applied = machine.execute(index, Time(0), &command, &mut Vec::new());
            assert!(matches!(applied, Applied::Mirrored { result: Ok(()), .. }));
            requests += 1;
        }
        requests
    }

    #[test]
    fn a_znode_too_large_to_relay_is_refused_by_name() {
        let with_znode = |mib: usize| {
            let (mut tree, mut transaction) = (Tree::new(), create("/large", 1));
            if let Change::Create(create) = &mut transaction.change {
                create.data = Some(vec![7; mib << 20].into());
            }
            tree.add_mark();
            tree.apply(transaction);
            tree
        };
        assert!(with_znode(63).build_machine([1; 32]).is_ok());
        let refusal = with_znode(64).build_machine([1; 32]).err();
        let why = refusal.unwrap().to_string();
        assert!(
            why.starts_with("/large has") && why.contains("64 MiB"),
            "{why}"
        );
    }

    #[test]
    fn a_mirror_has_what_zookeeper_has() {
        let (mut tree, mut tickets) = (Tree::new(), 0);
        tree.add_mark();
        let (machine, ..) = tree.build_machine([1; 32]).unwrap();
        let mut machine = machine.into_mirror();
        assert_eq!(bring_up(&mut tree, &mut machine, &mut tickets), 0);
        for number in 1..=200 {
            tree.apply(create(&format!("/a{number}"), number));
        }
        assert_eq!(bring_up(&mut tree, &mut machine, &mut tickets), 3);
        let delete = Change::Delete { path: "/a7".into() };
        tree.apply(Transaction {
            change: delete,
            ..create("", 201)
        });
        assert_eq!(bring_up(&mut tree, &mut machine, &mut tickets), 1);
        assert_eq!(tree.differences(&machine).unwrap().len(), 0);
        assert_eq!(machine.tree().count(), tree.count() as u64);

        // A snapshot of another leader has a change that this copy has missed.
        tree.apply(create("/missed", 202));
        tree.forget_changed();
        assert_eq!(bring_up(&mut tree, &mut machine, &mut tickets), 1);
        assert!(machine.tree().get("/missed").is_some());
        tree.remove_mark();
        assert_eq!(bring_up(&mut tree, &mut machine, &mut tickets), 1);
        assert!(!machine.is_mirror());
        assert_eq!(tree.differences(&machine).unwrap().len(), 0);
    }
}
