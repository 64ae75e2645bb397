//! A cluster that mirrors a ZooKeeper: its znodes are those of ZooKeeper, with the same Stat, and
//! clients only read them.

use alloc::vec::Vec;

use super::Machine;
use crate::base::id::Index;
use crate::request::{Error, EventKind};
use crate::service::command::{Applied, Change, Mirror, MirroredChange, Origin};
use crate::service::path;
use crate::service::stored::StoredZnode;
use crate::service::tree::Znode;

/// The feature level of a cluster that began as a mirror. Its log has `LogCommand::Mirror`.
const MIRROR: u32 = 2;

impl Machine {
    /// Turns this state into the initial state of a mirror. `path::MIRROR` must be among its
    /// znodes.
    #[must_use]
    pub fn into_mirror(mut self) -> Self {
        if let Some(constants) = &mut self.constants {
            constants.features = constants.features.max(MIRROR);
        }
        self
    }

    /// Whether the znodes follow those of a ZooKeeper, so that clients may only read them.
    #[must_use]
    pub fn is_mirror(&self) -> bool {
        self.mirror_version().is_some()
    }

    /// The version of `path::MIRROR`, if that is the mark of a mirror: a client's znode of this
    /// path has a `czxid`.
    #[must_use]
    pub fn mirror_version(&self) -> Option<i32> {
        if self.features() < MIRROR {
            return None;
        }
        let (facts, _) = self.tree.get(path::MIRROR)?.open();
        (facts.czxid == Index(0)).then_some(facts.version)
    }

    /// Whether this is a mirror whose ZooKeeper serves only clients that have logged in. The ACL
    /// version of its mark says so.
    #[must_use]
    pub fn mirrors_login(&self) -> bool {
        let is_marked = |mark: Znode<'_>| mark.open().0.aversion > 0;
        self.tree.get(path::MIRROR).is_some_and(is_marked) && self.is_mirror()
    }

    pub(super) fn mirror(
        &mut self,
        origin: Origin,
        request: &Mirror,
        changes: &mut Vec<Change>,
    ) -> Applied {
        if !self.sessions.take_ticket(origin) {
            return Applied::Nothing;
        }
        let result = if self.mirror_version() == Some(request.version) {
            Ok(())
        } else {
            Err(Error::BadVersion)
        };
        if result.is_ok() {
            for change in &request.changes {
                if !self.import_mirrored_sessions(change) {
                    self.take_over(change, changes);
                }
            }
        }
        Applied::Mirrored { origin, result }
    }

    fn take_over(&mut self, change: &MirroredChange, changes: &mut Vec<Change>) {
        let path = &*change.path;
        let old = self.tree.take(path).map(|old| old.facts);
        let new = change.znode.as_ref().map(|znode| {
            let record = self.record(&StoredZnode {
                path,
                data: znode.data.as_deref(),
                acl: znode.acl.as_deref(),
                stat: znode.stat,
            });
            let facts = record.facts();
            self.tree.put(record);
            facts
        });
        let kind = match (&old, &new) {
            (None, Some(_)) => EventKind::NodeCreated,
            (Some(_), None) => EventKind::NodeDeleted,
            (Some(old), Some(new)) if old.mzxid != new.mzxid => EventKind::NodeDataChanged,
            _ => return,
        };
        let list = |number| self.tree.acl(number).cloned();
        let parent = path::parent(path);
        let parent_acl = || list(self.tree.get(parent)?.open().0.acl);
        changes.push(Change {
            kind,
            path: path.into(),
            acl: new.or(old).and_then(|facts| list(facts.acl)),
            parent_acl: new.is_none().then(parent_acl).flatten(),
            is_renewal: false,
        });
        if kind != EventKind::NodeDataChanged {
            changes.push(Change {
                kind: EventKind::NodeChildrenChanged,
                path: parent.into(),
                acl: parent_acl(),
                parent_acl: None,
                is_renewal: false,
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::*;
    use crate::base::id::NodeId;
    use crate::base::time::Time;
    use crate::service::command::{LogCommand, MirroredZnode};
    use crate::service::stored::StoredStat;

    const CZXID: Index = Index(0x1_0000_0007);

    fn mark(version: i32) -> MirroredChange {
        let znode = MirroredZnode {
            data: None,
            acl: None,
            stat: StoredStat {
                version,
                ..StoredStat::default()
            },
        };
        MirroredChange {
            path: path::MIRROR.into(),
            znode: Some(znode),
        }
    }

    fn created(path: &str, version: i32) -> MirroredChange {
        let mut change = mark(version);
        change.path = path.into();
        if let Some(znode) = &mut change.znode {
            (znode.stat.czxid, znode.stat.mzxid) = (CZXID, Index(CZXID.0 + version as u64));
        }
        change
    }

    fn begun() -> Machine {
        let mark = StoredZnode {
            path: path::MIRROR,
            data: None,
            acl: None,
            stat: StoredStat::default(),
        };
        Machine::of_stored([1; 32], 10, [mark]).into_mirror()
    }

    fn apply(
        machine: &mut Machine,
        ticket: u64,
        version: i32,
        changes: Vec<MirroredChange>,
    ) -> (Applied, Vec<EventKind>) {
        let origin = Origin {
            node: NodeId(1),
            incarnation: 1,
            ticket,
        };
        let request = Mirror { version, changes };
        let mut events = Vec::new();
        let command = LogCommand::Mirror { origin, request };
        let applied = machine.execute(Index(1 << 40 | ticket), Time(0), &command, &mut events);
        (applied, events.iter().map(|event| event.kind).collect())
    }

    fn result(applied: (Applied, Vec<EventKind>)) -> Result<Vec<EventKind>, Error> {
        match applied.0 {
            Applied::Mirrored { result, .. } => result.map(|()| applied.1),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn mirrored_znodes_keep_their_stat_until_the_cluster_stands_on_its_own() {
        let mut machine = begun();
        assert!(machine.is_mirror());
        let first = apply(&mut machine, 1, 0, vec![created("/a", 0), mark(1)]);
        let made = [EventKind::NodeCreated, EventKind::NodeChildrenChanged];
        assert_eq!(result(first), Ok(made.into()));
        assert_eq!(machine.tree().get("/a").unwrap().stat().czxid, CZXID);
        let again = apply(&mut machine, 1, 1, vec![created("/b", 0)]);
        assert_eq!(again.0, Applied::Nothing, "the ticket is used up");
        let other = apply(&mut machine, 2, 0, vec![created("/b", 0)]);
        assert_eq!(result(other), Err(Error::BadVersion));
        let set = apply(&mut machine, 3, 1, vec![created("/a", 1), mark(2)]);
        assert_eq!(result(set), Ok(vec![EventKind::NodeDataChanged]));

        let mut end = mark(0);
        end.znode = None;
        assert!(result(apply(&mut machine, 4, 2, vec![end])).is_ok());
        assert!(!machine.is_mirror() && machine.is_digest_right());
        assert!(machine.tree().get("/a").is_some());
        let late = apply(&mut machine, 5, 2, vec![created("/c", 0)]);
        assert_eq!(result(late), Err(Error::BadVersion));
    }

    #[test]
    fn a_client_cannot_make_a_mirror() {
        let mut machine = begun();
        let mut own = created(path::MIRROR, 0);
        assert!(result(apply(&mut machine, 1, 0, vec![own.clone()])).is_ok());
        assert!(!machine.is_mirror(), "the znode has a czxid");
        own.znode = None;
        assert!(result(apply(&mut machine, 2, 0, vec![own])).is_err());
        assert!(!Machine::new().is_mirror());
    }
}
