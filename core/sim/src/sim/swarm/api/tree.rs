//! The model's znodes, and ZooKeeper's rules for reading and changing them, written as plainly as
//! possible. Clients use valid paths only, and do not read the root.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::rc::Rc;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;

use super::inheritance::inherit;
use super::user::User;
use crate::base::id::{Index, SessionId};
use crate::request::{
    Acl, Condition, CreateMode, Error, EventKind, List, Listed, Op, Query, Read, ReadKind, Request,
    Response, Stat,
};

pub(super) type Outcome = Result<Response, Error>;

#[derive(Clone)]
pub(super) struct Znode {
    data: Option<Bytes>,
    pub(super) acl: Rc<[Acl]>,
    pub(super) stat: Stat,
    /// How many children it has ever had, which is the next sequence number.
    children_created: u32,
    has_ttl: bool,
}

/// A change that watches can fire for, with the ACL that decides who may learn of it.
pub(super) struct Change {
    pub(super) kind: EventKind,
    pub(super) path: String,
    pub(super) acl: Rc<[Acl]>,
    /// The parent's ACL, if a znode was deleted.
    pub(super) parent_acl: Option<Rc<[Acl]>>,
    /// Whether a write has left the data of a TTL znode as it was.
    pub(super) is_renewal: bool,
}

#[derive(Clone)]
pub(super) struct Tree(BTreeMap<Rc<str>, Rc<Znode>>);

pub(super) fn parent(path: &str) -> &str {
    match path.rsplit_once('/') {
        Some(("", _)) | None => "/",
        Some((parent, _)) => parent,
    }
}

pub(super) fn is_below(path: &str, ancestor: &str) -> bool {
    path.strip_prefix(ancestor)
        .is_some_and(|rest| rest.starts_with('/'))
}

impl Tree {
    pub(super) fn new() -> Self {
        let root = Znode {
            data: None,
            acl: [Acl::open()].into(),
            stat: Stat::default(),
            children_created: 0,
            has_ttl: false,
        };
        Self(BTreeMap::from([("/".into(), Rc::new(root))]))
    }

    pub(super) fn get(&self, path: &str) -> Option<&Znode> {
        self.0.get(path).map(|znode| &**znode)
    }

    pub(super) fn paths(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(|path| &**path)
    }

    /// The znode, if the user has any of the wanted permissions on it.
    pub(super) fn open(&self, path: &str, user: User, wanted: u32) -> Result<&Znode, Error> {
        let znode = self.get(path).ok_or(Error::NoNode)?;
        let is_allowed = user.may(wanted, &znode.acl);
        is_allowed.then_some(znode).ok_or(Error::NoAuth)
    }

    /// The names and the znodes of the children, in order.
    fn children<'a>(&'a self, path: &'a str) -> impl Iterator<Item = (&'a str, &'a Znode)> {
        let children = self
            .0
            .iter()
            .filter(move |(child, _)| parent(child) == path);
        children.map(move |(child, znode)| (&child[path.len() + 1..], &**znode))
    }

    pub(super) fn ephemerals(&self, session: SessionId) -> impl Iterator<Item = &str> {
        let all = self.0.iter();
        let owned = all.filter(move |(_, znode)| znode.stat.ephemeral_owner == session);
        owned.map(|(path, _)| &**path)
    }

    pub(super) fn read(&self, read: &Read, user: User, session: SessionId) -> Outcome {
        let path = &*read.path;
        let open = |wanted| self.open(path, user, wanted);
        Ok(match read.kind {
            ReadKind::Exists => Response::Stat(open(Acl::READ)?.stat),
            ReadKind::Data => {
                let znode = open(Acl::READ)?;
                let (data, stat) = (znode.data.clone(), znode.stat);
                Response::Data { data, stat }
            }
            ReadKind::Acl => {
                let znode = open(Acl::READ | Acl::ADMIN)?;
                let (mut acl, stat) = (znode.acl.to_vec(), znode.stat);
                for entry in &mut acl {
                    if let Some((name, _hash)) = entry.id.split_once(':')
                        && !user.may(Acl::ADMIN, &znode.acl)
                    {
                        entry.id = format!("{name}:x");
                    }
                }
                Response::Acl { acl, stat }
            }
            ReadKind::Children => {
                let stat = open(Acl::READ)?.stat;
                let names = self.children(path).map(|(name, _)| name.into()).collect();
                Response::Children { names, stat }
            }
            ReadKind::Descendants => {
                open(Acl::READ)?;
                let below = self.paths().filter(|other| is_below(other, path));
                Response::Count(below.count() as u32)
            }
            ReadKind::Ephemerals => {
                let matching = self.ephemerals(session).filter(|own| own.starts_with(path));
                Response::Paths(matching.map(String::from).collect())
            }
        })
    }

    pub(super) fn query(&self, query: &Query, user: User, session: SessionId) -> Outcome {
        match query {
            Query::Standard(read) => self.read(read, user, session),
            Query::FilteredList {
                path, ephemeral, ..
            } => {
                let stat = self.open(path, user, Acl::READ)?.stat;
                let mut names = Vec::new();
                for (name, child) in self.children(path) {
                    if (child.stat.ephemeral_owner != SessionId(0)) == *ephemeral {
                        self.open(&format!("{path}/{name}"), user, Acl::READ)?;
                        names.push(name.into());
                    }
                }
                Ok(Response::Children { names, stat })
            }
        }
    }

    pub(super) fn list(&self, list: &List, user: User) -> Outcome {
        let stat = self.open(&list.path, user, Acl::READ)?.stat;
        let is_wanted = |name: &str| name > &*list.after && name.starts_with(&list.prefix);
        let children = self.children(&list.path);
        let mut wanted = children.filter(|(name, _)| is_wanted(name));
        let page = wanted.by_ref().take(list.limit as usize);
        let znodes = Vec::from_iter(page.map(|(name, child)| {
            let shows_data = list.data && user.may(Acl::READ, &child.acl);
            Listed {
                name: name.into(),
                stat: child.stat,
                data: child.data.clone().filter(|_| shows_data),
            }
        }));
        let more = wanted.next().is_some();
        Ok(Response::Page { znodes, stat, more })
    }
}

/// The changes that one log entry makes to a copy of the tree.
pub(super) struct Transaction {
    pub(super) tree: Tree,
    pub(super) changes: Vec<Change>,
    pub(super) zxid: Index,
    pub(super) time_ms: u64,
    pub(super) user: User,
    pub(super) session: SessionId,
}

impl Transaction {
    /// Executes all operations or none.
    pub(super) fn write(&mut self, write: &Request) -> Outcome {
        let ops = write.ops().unwrap_or_default();
        let before = self.tree.clone();
        let mut results = Vec::new();
        for op in ops {
            let result = self.op(op);
            if let Err(error) = result {
                self.tree = before;
                self.changes.clear();
                results.fill(Err(Error::Ok));
                results.push(Err(error));
                results.resize(ops.len(), Err(Error::RuntimeInconsistency));
                break;
            }
            results.push(result);
        }
        match write {
            Request::Write(_) => results.remove(0),
            _ => Ok(Response::Multi(results)),
        }
    }

    pub(super) fn remove_ephemerals(&mut self, session: SessionId) {
        for path in Vec::from_iter(self.tree.ephemerals(session).map(String::from)) {
            self.remove(&path);
        }
    }

    fn op(&mut self, op: &Op) -> Outcome {
        match op {
            Op::Create {
                path,
                data,
                acl,
                mode,
                stat,
            } => self.create(path, data, acl, *mode, *stat),
            Op::Delete { path, version } => {
                self.open(parent(path), Acl::DELETE)?;
                let znode = self.tree.get(path).ok_or(Error::NoNode)?;
                check_version(*version, znode.stat.version)?;
                if self.tree.children(path).next().is_some() {
                    return Err(Error::NotEmpty);
                }
                self.remove(path);
                Ok(Response::Deleted)
            }
            Op::SetData {
                path,
                data,
                version,
            } => {
                let mut znode = self.open(path, Acl::WRITE)?.clone();
                check_version(*version, znode.stat.version)?;
                znode.data.clone_from(data);
                znode.stat.version += 1;
                (znode.stat.mzxid, znode.stat.mtime_ms) = (self.zxid, self.time_ms);
                znode.stat.data_length = length(data);
                self.notify(EventKind::NodeDataChanged, path, &znode);
                Ok(Response::Stat(self.put(path, znode)))
            }
            Op::SetAcl { path, acl, version } => {
                let mut znode = self.open(path, Acl::ADMIN)?.clone();
                check_version(*version, znode.stat.aversion)?;
                znode.acl = acl.as_slice().into();
                znode.stat.aversion += 1;
                Ok(Response::Stat(self.put(path, znode)))
            }
            Op::Check { path, version } => {
                check_version(*version, self.open(path, Acl::READ)?.stat.version)?;
                Ok(Response::Checked)
            }
            Op::Require { path, condition } => self.require(path, *condition),
            Op::RaiseCounter { path, next } => {
                self.open(path, Acl::CREATE)?;
                let mut znode = self.open(path, Acl::DELETE)?.clone();
                let skipped = next.saturating_sub(znode.children_created);
                znode.children_created += skipped;
                znode.stat.cversion += 2 * skipped as i32;
                self.put(path, znode);
                Ok(Response::Checked)
            }
            Op::CreateIfNotExists {
                path,
                data,
                acl,
                mode,
                stat,
            } if !mode.is_sequential() => match self.create(path, data, acl, *mode, *stat) {
                Err(Error::NodeExists) => {
                    let (path, stat) = (path.clone(), None);
                    Ok(Response::Created { path, stat })
                }
                outcome => outcome,
            },
            Op::CheckNotExists { path, version } => match self.open(path, Acl::READ) {
                Ok(znode) if check_version(*version, znode.stat.version).is_ok() => {
                    Err(Error::NodeExists)
                }
                Ok(_) | Err(Error::NoNode) => Ok(Response::Checked),
                Err(error) => Err(error),
            },
            Op::RemoveRecursive { path, limit } => self.remove_recursive(path, *limit),
            Op::CreateIfNotExists { .. } | Op::Invalid => Err(Error::BadArguments),
        }
    }

    fn require(&self, path: &str, condition: Condition) -> Outcome {
        let stat = self.tree.get(path).ok_or(Error::NoNode)?.stat;
        let (wanted, found) = match condition {
            Condition::Czxid(zxid) => (zxid, stat.czxid),
            Condition::Mzxid(zxid) => (zxid, stat.mzxid),
            Condition::Pzxid(zxid) => (zxid, stat.pzxid),
            Condition::MayDeleteChildren => {
                return self.open(path, Acl::DELETE).and(Ok(Response::Checked));
            }
        };
        self.open(path, Acl::READ)
            .or(self.open(parent(path), Acl::READ))?;
        (wanted == found)
            .then_some(Response::Checked)
            .ok_or(Error::BadVersion)
    }

    fn create(
        &mut self,
        path: &str,
        data: &Option<Bytes>,
        acl: &[Acl],
        mode: CreateMode,
        wants_stat: bool,
    ) -> Outcome {
        let copied = match acl {
            [only] if only.scheme == "copy" => Some(self.open(&only.id, Acl::READ | Acl::ADMIN)?),
            _ => None,
        };
        let parent = self.open(parent(path), Acl::CREATE)?;
        let mut path = String::from(path);
        if mode.is_sequential() {
            path += &format!("{:010}", parent.children_created);
        }
        if self.tree.get(&path).is_some() {
            return Err(Error::NodeExists);
        }
        if parent.stat.ephemeral_owner != SessionId(0) {
            return Err(Error::NoChildrenForEphemerals);
        }
        let acl = match copied {
            Some(source) => source.acl.clone(),
            None if acl == Acl::inherited() => inherit(&parent.acl, self.user)?.into(),
            None => acl.into(),
        };
        let owner = mode.is_ephemeral().then_some(self.session);
        let znode = Znode {
            has_ttl: matches!(
                mode,
                CreateMode::Ttl { .. } | CreateMode::TtlSequential { .. }
            ),
            data: data.clone(),
            acl,
            stat: Stat {
                czxid: self.zxid,
                mzxid: self.zxid,
                pzxid: self.zxid,
                ctime_ms: self.time_ms,
                mtime_ms: self.time_ms,
                ephemeral_owner: owner.unwrap_or_default(),
                data_length: length(data),
                ..Stat::default()
            },
            children_created: 0,
        };
        self.notify(EventKind::NodeCreated, &path, &znode);
        let stat = Some(self.put(&path, znode)).filter(|_| wants_stat);
        self.count_child(&path, 1);
        Ok(Response::Created { path, stat })
    }

    fn remove_recursive(&mut self, root: &str, limit: u32) -> Outcome {
        for path in [parent(root), root] {
            match self.open(path, Acl::DELETE) {
                Err(Error::NoNode) => return Ok(Response::Deleted),
                found => found?,
            };
        }
        let subtree = self.tree.paths();
        let subtree = subtree.filter(|path| *path == root || is_below(path, root));
        let mut paths = Vec::from_iter(subtree.map(String::from));
        if paths.len() > limit as usize {
            return Err(Error::NotEmpty);
        }
        // Children are deleted before their parents.
        paths.sort_by_key(|path| path.matches('/').count());
        for path in paths.iter().rev() {
            self.open(path, Acl::DELETE)?;
            self.remove(path);
        }
        Ok(Response::Deleted)
    }

    fn open(&self, path: &str, wanted: u32) -> Result<&Znode, Error> {
        self.tree.open(path, self.user, wanted)
    }

    fn put(&mut self, path: &str, znode: Znode) -> Stat {
        let stat = znode.stat;
        self.tree.0.insert(path.into(), Rc::new(znode));
        stat
    }

    fn remove(&mut self, path: &str) {
        if let Some(znode) = self.tree.0.remove(path) {
            self.notify(EventKind::NodeDeleted, path, &znode);
            self.count_child(path, -1);
        }
    }

    /// Updates the parent of a znode that was created (1) or deleted (-1).
    fn count_child(&mut self, child: &str, difference: i32) {
        let path = parent(child);
        if let Some(mut znode) = self.tree.get(path).cloned() {
            znode.children_created += u32::from(difference > 0);
            znode.stat.num_children += difference;
            znode.stat.cversion += 1;
            znode.stat.pzxid = self.zxid;
            self.notify(EventKind::NodeChildrenChanged, path, &znode);
            self.put(path, znode);
        }
    }

    fn notify(&mut self, kind: EventKind, path: &str, znode: &Znode) {
        let parent = self
            .tree
            .get(parent(path))
            .filter(|_| kind == EventKind::NodeDeleted);
        let parent_acl = parent.map(|parent| parent.acl.clone());
        let is_renewal = kind == EventKind::NodeDataChanged
            && znode.has_ttl
            && self
                .tree
                .get(path)
                .is_some_and(|old| old.data == znode.data);
        let (path, acl) = (path.into(), znode.acl.clone());
        self.changes.push(Change {
            kind,
            path,
            acl,
            parent_acl,
            is_renewal,
        });
    }
}

fn check_version(expected: i32, version: i32) -> Result<(), Error> {
    let matches = expected == -1 || expected == version;
    matches.then_some(()).ok_or(Error::BadVersion)
}

fn length(data: &Option<Bytes>) -> i32 {
    data.as_ref().map_or(0, |data| data.len() as i32)
}
