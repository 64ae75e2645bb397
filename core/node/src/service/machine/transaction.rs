//! The operations on znodes, with ZooKeeper's order of errors. One transaction is one log entry:
//! all its changes share a zxid and a time.

mod extensions;

pub(super) use extensions::MAX_REMOVED;

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::cell::RefCell;
use core::mem;

use bytes::Bytes;

use crate::base::id::{Index, SessionId};

use crate::config::Flaw;
use crate::request::{
    Acl, Condition, CreateMode, Error, EventKind, Identity, MAX_TTL_MS, Op, Response, Stat,
    rolled_back,
};
use crate::service::acl::{self, Verdicts};
use crate::service::command::{Change, ExpiredZnode};
use crate::service::path;
use crate::service::quota::{self, Limits, Usage};
use crate::service::tree::{Edit, Facts, Lifetime, Record, Tree, ZnodePosition};
use crate::service::znode_write::{AskedAcl, ZnodeOp};

/// The changes of the tree by one log entry.
pub(super) struct Transaction<'a> {
    pub(super) tree: &'a mut Tree,
    /// The changes that may fire watches, in ZooKeeper's order.
    pub(super) changes: &'a mut Vec<Change>,
    pub(super) zxid: Index,
    pub(super) now_ms: u64,
    /// The session that owns new ephemeral znodes.
    pub(super) session: SessionId,
    /// The identities of the client.
    ids: &'a [Identity],
    verdicts: RefCell<Verdicts>,
    /// Whether a create may ask for another znode's ACL.
    inherits: bool,
    /// The greatest number of elements in a path.
    pub(super) max_depth: u32,
    /// The steps that undo a multi. A single operation needs none: it changes nothing before it is
    /// sure to succeed.
    journal: Option<Vec<Undo>>,
    /// New metadata by path, which a transaction of many operations writes at its end. Each write
    /// copies and hashes the znode's data, which a parent must not pay for every child.
    deferred: Option<BTreeMap<String, Facts>>,
    /// How many more znodes this transaction may remove, out of [`MAX_REMOVED`].
    removable: u32,
    /// A reused buffer for the path of the next change.
    pub(super) spare: String,
}

/// Where the ACL of a new znode comes from.
enum AclSource {
    Number(u32),
    List(Vec<Acl>),
    Parent,
}

/// A step that undoes one change.
enum Undo {
    /// Puts the earlier record back.
    Put(Record),
    /// Removes this new record.
    Take(Record),
}

impl<'a> Transaction<'a> {
    pub(super) fn new(
        tree: &'a mut Tree,
        changes: &'a mut Vec<Change>,
        (zxid, now_ms): (Index, u64),
        (session, ids): (SessionId, &'a [Identity]),
        max_depth: u32,
    ) -> Self {
        Self {
            tree,
            changes,
            zxid,
            now_ms,
            session,
            ids,
            verdicts: RefCell::default(),
            inherits: false,
            max_depth,
            journal: None,
            deferred: None,
            removable: MAX_REMOVED,
            spare: String::new(),
        }
    }

    pub(super) const fn inheriting(mut self, inherits: bool) -> Self {
        self.inherits = inherits;
        self
    }

    /// Runs one operation. A failed operation changes nothing.
    pub(super) fn op(mut self, op: &Op) -> Result<Response, Error> {
        // A parent must not be written again for each child that is deleted.
        if matches!(op, Op::RemoveRecursive { .. }) {
            return self.all(&[op.into()]).remove(0);
        }
        self.znode_op(&op.into())
    }

    /// Runs one operation of a write or a multi.
    pub(super) fn znode_op(&mut self, op: &ZnodeOp<'_>) -> Result<Response, Error> {
        match op {
            ZnodeOp::Create {
                path,
                data,
                acl,
                mode,
                stat,
            } => self.create(path, *data, acl, *mode, *stat),
            ZnodeOp::Delete { path, version } => self.delete(path, *version),
            ZnodeOp::SetData {
                path,
                data,
                version,
            } => self.set_data(path, *data, *version),
            ZnodeOp::SetAcl { path, acl, version } => {
                Ok(Response::Stat(self.set_acl(path, acl, *version)?))
            }
            ZnodeOp::Check { path, version } => {
                self.check(path, *version)?;
                Ok(Response::Checked)
            }
            ZnodeOp::Require { path, condition } => {
                self.require(path, *condition)?;
                Ok(Response::Checked)
            }
            ZnodeOp::RaiseCounter { path, next } => {
                self.raise_counter(path, *next)?;
                Ok(Response::Checked)
            }
            ZnodeOp::CreateIfNotExists {
                path,
                data,
                acl,
                mode,
                stat,
            } => self.create_if_not_exists(path, *data, acl, *mode, *stat),
            ZnodeOp::CheckNotExists { path, version } => self.check_not_exists(path, *version),
            ZnodeOp::RemoveRecursive { path, limit } => {
                self.removable -= self.remove_subtree(path, self.removable.min(*limit))?;
                Ok(Response::Deleted)
            }
            ZnodeOp::Invalid => Err(Error::BadArguments),
        }
    }

    /// Runs all operations or none; each sees the changes of those before. After a failure the
    /// results are errors: `Error::Ok` before the failed operation, `RuntimeInconsistency` after
    /// it.
    pub(super) fn multi(self, ops: &[Op]) -> Response {
        self.znode_multi(&Vec::from_iter(ops.iter().map(ZnodeOp::from)))
    }

    /// Runs all operations or none, as [`Transaction::multi`] does.
    pub(super) fn znode_multi(self, ops: &[ZnodeOp<'_>]) -> Response {
        Response::Multi(self.all(ops))
    }

    /// Runs the operations of a multi, and rolls them all back if one fails.
    fn all(mut self, ops: &[ZnodeOp<'_>]) -> Vec<Result<Response, Error>> {
        let changes_before = self.changes.len();
        self.journal = Some(Vec::with_capacity(ops.len()));
        self.deferred = Some(BTreeMap::new());
        let mut results = Vec::with_capacity(ops.len());
        for op in ops {
            let result = self.znode_op(op);
            let failed = result.is_err();
            results.push(result);
            if failed {
                break;
            }
        }
        if let Some(Err(reason)) = results.last() {
            let reason = *reason;
            self.roll_back();
            self.changes.truncate(changes_before);
            results = rolled_back(ops.len(), results.len() - 1, reason);
        }
        self.finish();
        results
    }

    /// Writes the members into `/zookeeper/config`, with version -1 as in ZooKeeper.
    pub(super) fn configure(&mut self, text: &str) -> Option<(Bytes, Stat)> {
        let (mut facts, _) = self.tree.get(path::CONFIG)?.open();
        facts.version = -1;
        facts.mzxid = self.zxid;
        facts.mtime_ms = self.now_ms;
        let data = Bytes::copy_from_slice(text.as_bytes());
        self.put(Record::new(path::CONFIG, &facts, Some(&data)));
        self.changed(EventKind::NodeDataChanged, path::CONFIG, facts.acl);
        let stat = facts.stat(Some(&data));
        Some((data, stat))
    }

    /// Deletes the ephemeral znodes of sessions that have ended, those of each in byte order of
    /// their paths.
    pub(super) fn end_sessions(mut self, sessions: &[SessionId]) {
        self.deferred = Some(BTreeMap::new());
        for session in sessions {
            let paths: Vec<String> = self.tree.ephemerals(*session).map(String::from).collect();
            for path in paths {
                self.remove(&path);
            }
        }
        self.finish();
    }

    fn create(
        &mut self,
        asked: &str,
        data: Option<&[u8]>,
        acl: &AskedAcl<'_>,
        mode: CreateMode,
        stat: bool,
    ) -> Result<Response, Error> {
        let lifetime = self.lifetime(mode)?;
        if !path::is_plausible(asked) {
            return Err(Error::BadArguments);
        }
        let acl = self.acl_source(acl)?;
        let parent_path = path::parent(asked);
        let (place, mut parent) = self.find(parent_path).ok_or(Error::NoNode)?;
        self.permit(&parent, Acl::CREATE)?;

        let path = if mode.is_sequential() {
            format!("{asked}{:010}", parent.counter)
        } else {
            String::from(asked)
        };
        let depth_limit = usize::try_from(self.max_depth).unwrap_or(usize::MAX);
        if !path::is_valid(&path) || depth_limit < path::depth(&path) {
            return Err(Error::BadArguments);
        }
        if self.tree.get(&path).is_some() {
            return Err(Error::NodeExists);
        }
        if matches!(parent.lifetime(), Lifetime::Ephemeral(_)) {
            return Err(Error::NoChildrenForEphemerals);
        }
        let more = Usage {
            count: 1,
            bytes: length(data),
        };
        self.admit(&path, more)?;
        let parent_acl = parent.acl;
        let acl = match acl {
            AclSource::Number(number) => number,
            AclSource::List(list) => self.tree.acl_number(&list),
            AclSource::Parent => self.tree.inherited_acl(parent_acl, self.ids)?,
        };

        parent.counter = parent.counter.wrapping_add(1);
        parent.num_children += 1;
        parent.pzxid = self.zxid;
        let facts = Facts {
            czxid: self.zxid,
            mzxid: self.zxid,
            pzxid: self.zxid,
            ctime_ms: self.now_ms,
            mtime_ms: self.now_ms,
            owner: lifetime.owner(),
            has_ttl_like_session: lifetime.is_ttl_like_session(),
            acl,
            ..Facts::default()
        };
        self.set_facts(parent_path, place, parent);
        self.put_new(&path, &facts, data);
        self.count(&path, more);
        self.begin_usage(&path);
        self.changed(EventKind::NodeCreated, &path, facts.acl);
        self.changed(EventKind::NodeChildrenChanged, parent_path, parent_acl);
        let stat = stat.then(|| facts.stat(data));
        Ok(Response::Created { path, stat })
    }

    fn acl_source(&self, asked: &AskedAcl<'_>) -> Result<AclSource, Error> {
        Ok(match asked {
            AskedAcl::Open => AclSource::Number(0),
            AskedAcl::Inherited if self.inherits => AclSource::Parent,
            AskedAcl::Inherited => return Err(Error::InvalidAcl),
            AskedAcl::Other(list) => match Acl::source(list).filter(|_| self.inherits) {
                Some(path) => {
                    let source = self.facts(path)?;
                    self.permit(&source, Acl::READ | Acl::ADMIN)?;
                    AclSource::Number(source.acl)
                }
                None => AclSource::List(acl::stored(list, self.ids)?),
            },
        })
    }

    fn lifetime(&self, mode: CreateMode) -> Result<Lifetime, Error> {
        Ok(match mode {
            CreateMode::Persistent | CreateMode::PersistentSequential => Lifetime::Persistent,
            CreateMode::Ephemeral | CreateMode::EphemeralSequential => {
                Lifetime::Ephemeral(self.session)
            }
            CreateMode::Container | CreateMode::ContainerSequential => Lifetime::Container,
            CreateMode::Ttl { ms } | CreateMode::TtlSequential { ms } => match ms {
                1..=MAX_TTL_MS => Lifetime::Ttl(ms),
                _ => return Err(Error::BadArguments),
            },
        })
    }

    /// Deletes expired znodes, except those that were replaced or changed since the leader found
    /// them.
    pub(super) fn clean(mut self, znodes: &[ExpiredZnode]) {
        self.deferred = Some(BTreeMap::new());
        znodes.iter().for_each(|znode| self.clean_one(znode));
        self.finish();
    }

    fn clean_one(&mut self, expired: &ExpiredZnode) {
        let Ok(facts) = self.facts(&expired.path) else {
            return;
        };
        let same = match facts.lifetime() {
            Lifetime::Container => facts.counter != 0,
            Lifetime::Ttl(_) => facts.mzxid == expired.mzxid,
            Lifetime::Persistent | Lifetime::Ephemeral(_) => false,
        };
        if same && facts.czxid == expired.czxid && facts.num_children == 0 {
            self.remove(&expired.path);
        }
    }

    fn delete(&mut self, path: &str, version: i32) -> Result<Response, Error> {
        if !path::is_plausible(path) || path::is_system(path) {
            return Err(Error::BadArguments);
        }
        let parent = self.find(path::parent(path)).ok_or(Error::NoNode)?;
        self.permit(&parent.1, Acl::DELETE)?;
        let facts = self.facts(path)?;
        expect(version, facts.version)?;
        if facts.num_children != 0 {
            return Err(Error::NotEmpty);
        }
        self.remove_child(path, Some(parent));
        Ok(Response::Deleted)
    }

    fn set_data(
        &mut self,
        path: &str,
        data: Option<&[u8]>,
        version: i32,
    ) -> Result<Response, Error> {
        if let Some(facts) = self.take_deferred(path) {
            self.write_facts(path, &facts);
        }
        // A path that is in the tree needs no other check.
        let (place, znode) = match self.tree.find(path) {
            Some(found) => found,
            None if path::is_valid(path) => return Err(Error::NoNode),
            None => return Err(Error::BadArguments),
        };
        let (mut facts, old) = znode.open();
        self.permit(&facts, Acl::WRITE)?;
        let old_len = old.map_or(0, <[u8]>::len);
        let is_renewal = matches!(facts.lifetime(), Lifetime::Ttl(_)) && old == data;
        let bytes = length(data) - length(old);
        let more = Usage { count: 0, bytes };
        self.admit(path, more)?;
        expect(version, facts.version)?;
        facts.version = next_version(facts.version);
        facts.mzxid = self.zxid;
        facts.mtime_ms = self.now_ms;
        self.change(place, &facts, Edit::Data { data, old_len });
        self.count(path, more);
        let change = self.changed(EventKind::NodeDataChanged, path, facts.acl);
        change.is_renewal = is_renewal;
        Ok(Response::Stat(facts.stat(data)))
    }

    fn set_acl(&mut self, path: &str, acl: &[Acl], version: i32) -> Result<Stat, Error> {
        if !path::is_valid(path) {
            return Err(Error::BadArguments);
        }
        let acl = acl::stored(acl, self.ids)?;
        let mut facts = self.facts(path)?;
        self.permit(&facts, Acl::ADMIN)?;
        expect(version, facts.aversion)?;
        facts.aversion = next_version(facts.aversion);
        facts.acl = self.tree.acl_number(&acl);
        match &mut self.deferred {
            Some(deferred) => drop(deferred.insert(path.into(), facts)),
            None => self.write_facts(path, &facts),
        }
        Ok(facts.stat(self.tree.get(path).and_then(|znode| znode.data())))
    }

    fn raise_counter(&mut self, path: &str, next: u32) -> Result<(), Error> {
        let next = i32::try_from(next).ok().filter(|_| path::is_valid(path));
        let next = next.ok_or(Error::BadArguments)?;
        let (place, mut facts) = self.find(path).ok_or(Error::NoNode)?;
        self.permit(&facts, Acl::CREATE)?;
        self.permit(&facts, Acl::DELETE)?;
        // A counter that has wrapped around is negative, and beyond every such number.
        if (0..next).contains(&facts.counter) {
            facts.counter = next;
            self.set_facts(path, place, facts);
        }
        Ok(())
    }

    fn check(&self, path: &str, version: i32) -> Result<(), Error> {
        if !path::is_valid(path) {
            return Err(Error::BadArguments);
        }
        let facts = self.facts(path)?;
        self.permit(&facts, Acl::READ)?;
        expect(version, facts.version)
    }

    fn require(&self, path: &str, condition: Condition) -> Result<(), Error> {
        if !path::is_valid(path) {
            return Err(Error::BadArguments);
        }
        let facts = self.facts(path)?;
        if condition == Condition::MayDeleteChildren {
            return self.permit(&facts, Acl::DELETE);
        }
        // A list of the parent shows the Stat too.
        if self.permit(&facts, Acl::READ).is_err() {
            self.permit(&self.facts(path::parent(path))?, Acl::READ)?;
        }
        let holds = condition.matches(&facts.stat(None));
        holds.then_some(()).ok_or(Error::BadVersion)
    }

    /// The metadata of a znode.
    fn facts(&self, path: &str) -> Result<Facts, Error> {
        Ok(self.find(path).ok_or(Error::NoNode)?.1)
    }

    /// A znode's metadata as this transaction has left it, and its position unless that is
    /// deferred.
    fn find(&self, path: &str) -> Option<(Option<ZnodePosition>, Facts)> {
        if let Some(facts) = self.deferred.as_ref().and_then(|all| all.get(path)) {
            return Some((None, *facts));
        }
        let (place, znode) = self.tree.find(path)?;
        Some((Some(place), znode.open().0))
    }

    /// Changes the metadata that `find` has returned, but not the access control list.
    fn set_facts(&mut self, path: &str, place: Option<ZnodePosition>, facts: Facts) {
        let is_flawed = Flaw::ParentCopiedPerChild.is(self.tree.flaw);
        match (place, &mut self.deferred) {
            (Some(_), Some(deferred)) if !is_flawed => drop(deferred.insert(path.into(), facts)),
            (Some(place), _) => self.change(place, &facts, Edit::Metadata),
            (None, deferred) => {
                if let Some(known) = deferred.as_mut().and_then(|all| all.get_mut(path)) {
                    *known = facts;
                }
            }
        }
    }

    fn take_deferred(&mut self, path: &str) -> Option<Facts> {
        self.deferred.as_mut()?.remove(path)
    }

    fn write_facts(&mut self, path: &str, facts: &Facts) {
        let Some((place, znode)) = self.tree.find(path) else {
            return;
        };
        let (old, data) = znode.open();
        if old.acl == facts.acl {
            self.change(place, facts, Edit::Metadata);
        } else {
            self.put(Record::new(path, facts, data));
        }
    }

    /// Writes the deferred metadata.
    fn finish(mut self) {
        self.journal = None;
        for (path, facts) in self.deferred.take().unwrap_or_default() {
            self.write_facts(&path, &facts);
        }
    }

    /// Checks that the client has any of these permissions.
    fn permit(&self, facts: &Facts, wanted: u32) -> Result<(), Error> {
        match self.tree.acl(facts.acl) {
            Some(list) if !self.verdicts.borrow_mut().permits(list, self.ids, wanted) => {
                Err(Error::NoAuth)
            }
            _ => Ok(()),
        }
    }

    /// Removes a znode that has no children.
    fn remove(&mut self, path: &str) {
        self.remove_child(path, self.find(path::parent(path)));
    }

    /// Like `remove`, given what `find` has returned for the parent.
    fn remove_child(&mut self, path: &str, parent: Option<(Option<ZnodePosition>, Facts)>) {
        let parent_path = path::parent(path);
        let mut parent_acl = 0;
        if let Some((place, mut parent)) = parent {
            parent_acl = parent.acl;
            parent.num_children = parent.num_children.saturating_sub(1);
            parent.pzxid = self.zxid;
            self.set_facts(parent_path, place, parent);
        }
        let old = self.tree.take(path);
        let (facts, data_len) = old
            .as_ref()
            .map(|old| (old.facts, old.data_len))
            .unwrap_or_default();
        let acl = self.take_deferred(path).unwrap_or(facts).acl;
        let less = Usage {
            count: -1,
            bytes: -(data_len as i64),
        };
        if let (Some(journal), Some(old)) = (&mut self.journal, old) {
            journal.push(Undo::Put(old.record));
        }
        self.count(path, less);
        self.changed(EventKind::NodeDeleted, path, acl).parent_acl =
            self.tree.acl(parent_acl).cloned();
        self.changed(EventKind::NodeChildrenChanged, parent_path, parent_acl);
    }

    /// The nearest quota above a path: its limits, the usage, and the path of the znode that holds
    /// the usage.
    fn quota(&self, path: &str) -> Option<(Limits, Usage, String)> {
        let (subtree, limits) = self.tree.nearest_quota(path)?;
        let limits = Limits::parse(limits.data().unwrap_or_default());
        let place = quota::stats_path(subtree);
        let used = Usage::parse(self.tree.get(&place)?.data().unwrap_or_default());
        Some((limits, used, place))
    }

    fn admit(&self, path: &str, more: Usage) -> Result<(), Error> {
        match self.quota(path) {
            Some((limits, used, _)) => limits.admit(used, more),
            None => Ok(()),
        }
    }

    /// Adds to the usage of the nearest quota. This changes no version and fires no watch.
    fn count(&mut self, path: &str, more: Usage) {
        if more != Usage::default()
            && let Some((_, used, place)) = self.quota(path)
        {
            self.set_usage(&place, used.plus(more));
        }
    }

    /// Counts the present usage of a subtree when the znode for its usage is created.
    fn begin_usage(&mut self, path: &str) {
        if let Some(subtree) = quota::of_stats(path) {
            let usage = self.tree.usage(subtree);
            self.set_usage(path, usage);
        }
    }

    fn set_usage(&mut self, place: &str, usage: Usage) {
        if let Some(stats) = self.tree.get(place) {
            let (facts, _) = stats.open();
            let text = format!("{usage}");
            self.put(Record::new(place, &facts, Some(text.as_bytes())));
        }
    }

    /// Changes a znode whose path and access control list stay.
    fn change(&mut self, place: ZnodePosition, facts: &Facts, edit: Edit<'_>) {
        if let Some(journal) = &mut self.journal {
            journal.extend(self.tree.record_at(place).map(Undo::Put));
        }
        self.tree.change(place, facts, edit);
    }

    fn put(&mut self, record: Record) {
        let old = self.tree.put(record);
        if let (Some(journal), Some(old)) = (&mut self.journal, old) {
            journal.push(Undo::Put(old));
        }
    }

    fn put_new(&mut self, path: &str, facts: &Facts, data: Option<&[u8]>) {
        let record = Record::new(path, facts, data);
        self.tree
            .put_new(&record, facts, data.map_or(0, <[u8]>::len));
        if let Some(journal) = &mut self.journal {
            journal.push(Undo::Take(record));
        }
    }

    fn roll_back(&mut self) {
        self.deferred = None;
        for undo in self.journal.take().unwrap_or_default().into_iter().rev() {
            match undo {
                Undo::Put(record) => drop(self.tree.put(record)),
                Undo::Take(record) => drop(self.tree.take(record.path())),
            }
        }
    }

    fn changed(&mut self, kind: EventKind, at: &str, acl: u32) -> &mut Change {
        let mut path = mem::take(&mut self.spare);
        path.push_str(at);
        let acl = self.tree.acl(acl).cloned();
        self.changes.push_mut(Change {
            kind,
            path,
            acl,
            parent_acl: None,
            is_renewal: false,
        })
    }
}

/// The length of the data; 0 for null.
fn length(data: Option<&[u8]>) -> i64 {
    data.map_or(0, |data| i64::try_from(data.len()).unwrap_or(i64::MAX))
}

/// Checks a znode's version against the expected version; -1 accepts any version.
const fn expect(asked: i32, version: i32) -> Result<(), Error> {
    if asked == -1 || asked == version {
        Ok(())
    } else {
        Err(Error::BadVersion)
    }
}

/// The next version. Versions wrap around and skip -1, which would mean "any" (ZOOKEEPER-4743).
const fn next_version(version: i32) -> i32 {
    match version.wrapping_add(1) {
        -1 => 0,
        next => next,
    }
}
