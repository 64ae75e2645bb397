//! Draws requests. All clients share a few paths, so that they keep running into each other's
//! changes. Requests are based on the model's latest state, or most of them would just fail.

use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;

use super::members::line;
use super::model::Model;
use super::tree::parent;
use super::user::User;
use crate::base::id::{Index, NodeId, SessionId};
use crate::base::rng::Rng;
use crate::request::{
    Acl, Batch, Change, Condition, CreateMode, Expected, List, NodeRequest, Op, Query, Read,
    ReadKind, Reconfig, Request, Subject, WatchKind, WatchMode,
};

const PATHS: [&str; 8] = [
    "/a", "/a/x", "/a/y", "/a/x/z", "/b", "/b/x", "/b/y", "/b/x/z",
];
const PERMISSIONS: [u32; 5] = [Acl::READ, Acl::WRITE, Acl::CREATE, Acl::DELETE, Acl::ADMIN];
const LONG_TRANSACTION: usize = 150;
/// Longer than a run, because the model has no clock.
const TTL_MS: u64 = 3_600_000;

pub(super) struct Requests<'a> {
    pub(super) rng: &'a mut Rng,
    pub(super) model: &'a Model,
}

impl Requests<'_> {
    /// A request that ZooKeeper's Java client can send, or ClickHouse.
    pub(super) fn zookeeper(&mut self) -> NodeRequest {
        let request = match self.rng.below(100) {
            0..36 => self.change().request(),
            36..44 => match self.batch(Self::extended_op) {
                Batch::One(op) => Request::Write(op),
                Batch::Multi(ops) => Request::Multi(ops),
            },
            44..50 => return NodeRequest::Read(self.batch(Self::query)),
            50..86 => Request::Read(self.read()),
            86..88 => Request::MultiRead(self.several(Self::read)),
            88..90 => Request::Sync { path: self.path() },
            90..92 => self.add_watch(None),
            92..95 => {
                let (path, kind) = (self.path(), self.watch_kind());
                Request::CheckWatches { path, kind }
            }
            95..98 => {
                let (path, kind) = (self.path(), self.watch_kind());
                Request::RemoveWatches { path, kind }
            }
            98 => Request::WhoAmI,
            _ => Request::Ping,
        };
        request.into()
    }

    /// A read that only Otterkeeper has. The server has reached `seen`.
    pub(super) fn native_read(&mut self, seen: Index) -> NodeRequest {
        let request = match self.rng.below(10) {
            0..2 => Request::Latest(self.read()),
            2..4 => Request::List(List {
                path: self.existing_path(),
                after: self.pick(&["", "", "x"]).into(),
                prefix: self.pick(&["", "", "x", "y"]).into(),
                limit: self.rng.between(1, 3) as u32,
                data: self.rng.chance(500),
                latest: self.rng.chance(300),
            }),
            4..7 => Request::Explain(Subject::Znode(self.path())),
            7 => {
                let past = Index(self.rng.below(self.model.zxid().0));
                let sessions = self.model.at(past).sessions.keys();
                let session = sessions.max().copied().unwrap_or(SessionId(1));
                Request::Explain(Subject::Session(session))
            }
            _ => {
                let since = Index(seen.0.saturating_sub(self.rng.below(20)));
                let request = self.add_watch(Some(since));
                return self.perhaps_inside_transaction(request);
            }
        };
        request.into()
    }

    /// A request that needs no session.
    pub(super) fn sessionless(&mut self) -> Request {
        match self.rng.below(10) {
            0..3 => Request::Sync { path: self.path() },
            3 => self.add_watch(None),
            _ => loop {
                match self.op() {
                    Op::Check { .. } => {}
                    Op::Create { mode, .. } if mode.is_ephemeral() => {}
                    op => break Request::Write(op),
                }
            },
        }
    }

    /// The znode that a write's path had a while ago, if there was one.
    pub(super) fn expected(&mut self, request: &Request) -> Option<Expected> {
        let past = Index(self.model.zxid().0.saturating_sub(self.rng.below(60)));
        let stat = self
            .model
            .at(past)
            .tree
            .get(request.ops()?.first()?.path())?
            .stat;
        Some(Expected {
            czxid: stat.czxid,
            pzxid: self.rng.chance(500).then_some(stat.pzxid),
        })
    }

    /// Half of the time, makes a watch resume after only some changes of its transaction.
    pub(super) fn perhaps_inside_transaction(&mut self, request: Request) -> NodeRequest {
        if self.rng.chance(500) {
            return request.into();
        }
        let seen = self.rng.below(4) as u32;
        NodeRequest::Resume { request, seen }
    }

    /// A change that may depend on a znode as it was a while ago, copy its ACL, or skip numbers.
    pub(super) fn native_change(&mut self) -> Change {
        if self.rng.chance(500) {
            return self.change();
        }
        let (path, mut op) = (self.existing_path(), self.op());
        if self.rng.chance(200) {
            let next = self.rng.below(20) as u32;
            return Change::All(vec![Op::RaiseCounter { path, next }, op]);
        }
        let past = Index(self.model.zxid().0.saturating_sub(self.rng.below(40)));
        let znode = self.model.at(past).tree.get(&path);
        let stat = znode.map(|znode| znode.stat).unwrap_or_default();
        let condition = self.pick(&[
            Condition::Czxid(stat.czxid),
            Condition::Mzxid(stat.mzxid),
            Condition::Pzxid(stat.pzxid),
            Condition::MayDeleteChildren,
        ]);
        if let Op::Create { acl, .. } = &mut op {
            *acl = Acl::copied_from(&self.existing_path());
        }
        Change::All(vec![Op::require(path, condition), op])
    }

    fn change(&mut self) -> Change {
        match self.rng.below(10) {
            // The events of a long transaction are made later, as connections drain.
            0 if self.rng.chance(100) => {
                let set = Op::set_data(self.existing_path(), None, -1);
                Change::All([vec![set; LONG_TRANSACTION], self.several(Self::op)].concat())
            }
            0..2 => Change::All(self.several(Self::op)),
            2 => Change::One(Op::SetAcl {
                path: self.existing_path(),
                acl: self.acl(),
                version: self.version(),
            }),
            _ => loop {
                match self.op() {
                    Op::Check { .. } => {}
                    op => break Change::One(op),
                }
            },
        }
    }

    /// Adds, removes, promotes or demotes some of the servers from 1 to `servers`.
    pub(super) fn reconfig(&mut self, servers: u64) -> Request {
        let current = self.model.membership.version;
        let mut reconfig = Reconfig {
            joining: String::new(),
            leaving: String::new(),
            members: String::new(),
            version: self.pick(&[None, None, Some(current), Some(current), Some(Index(0))]),
            met: Vec::new(),
        };
        let server = NodeId(self.rng.between(1, servers));
        match self.rng.below(4) {
            0 => reconfig.leaving = format!("{server}"),
            1 => {
                let mut lines = vec![line(server, true)];
                for other in (1..=servers).map(NodeId).filter(|id| *id != server) {
                    if self.rng.chance(750) {
                        lines.push(line(other, self.rng.chance(800)));
                    }
                }
                reconfig.members = lines.join(",");
            }
            _ => reconfig.joining = line(server, self.rng.chance(700)),
        }
        Request::Reconfig(reconfig)
    }

    fn op(&mut self) -> Op {
        match self.rng.below(10) {
            0..4 => Op::Create {
                path: self.missing_path(),
                data: self.data(),
                acl: self.acl(),
                mode: self.mode(),
                stat: self.rng.chance(500),
            },
            4..7 => Op::delete(self.existing_path(), self.version()),
            7..9 => Op::set_data(self.existing_path(), self.data(), self.version()),
            _ => Op::Check {
                path: self.existing_path(),
                version: self.version(),
            },
        }
    }

    fn extended_op(&mut self) -> Op {
        match self.rng.below(20) {
            0..6 => Op::CreateIfNotExists {
                path: self.path(),
                data: self.data(),
                acl: self.acl(),
                mode: self.mode(),
                stat: self.rng.chance(500),
            },
            6..10 => Op::CheckNotExists {
                path: self.path(),
                version: self.version(),
            },
            10..15 => Op::RemoveRecursive {
                path: self.path(),
                limit: self.rng.between(1, 6) as u32,
            },
            15 => Op::Invalid,
            _ => self.op(),
        }
    }

    fn read(&mut self) -> Read {
        let (kind, path) = match self.rng.below(20) {
            0..6 => (ReadKind::Exists, self.path()),
            6..11 => (ReadKind::Data, self.existing_path()),
            11..17 => (ReadKind::Children, self.existing_path()),
            17 => (ReadKind::Acl, self.existing_path()),
            18 => (ReadKind::Descendants, self.existing_path()),
            _ => (ReadKind::Ephemerals, self.path()),
        };
        let watch = self.rng.chance(700);
        Read { kind, path, watch }
    }

    fn query(&mut self) -> Query {
        if self.rng.chance(200) {
            return Query::Standard(self.read());
        }
        Query::FilteredList {
            path: self.existing_path(),
            watch: self.rng.chance(500),
            ephemeral: self.rng.chance(500),
        }
    }

    fn add_watch(&mut self, since: Option<Index>) -> Request {
        let path = self.path();
        let mode = self.pick(&[WatchMode::Persistent, WatchMode::Recursive]);
        Request::AddWatch { path, mode, since }
    }

    fn watch_kind(&mut self) -> WatchKind {
        use WatchKind::{Any, Children, Data, Persistent, Recursive};
        self.pick(&[Any, Children, Data, Persistent, Recursive])
    }

    fn mode(&mut self) -> CreateMode {
        match self.rng.below(60) {
            0 => CreateMode::PersistentSequential,
            1 => CreateMode::EphemeralSequential,
            2 => CreateMode::ContainerSequential,
            3 => CreateMode::TtlSequential { ms: TTL_MS },
            4..14 => CreateMode::Ephemeral,
            _ => CreateMode::Persistent,
        }
    }

    /// An open ACL, or one that gives most users a single permission.
    fn acl(&mut self) -> Vec<Acl> {
        if self.rng.chance(550) {
            return vec![Acl::open()];
        }
        let mut acl = Vec::from([User::ALICE, User::BOB].map(|user| Acl {
            perms: self.permissions(),
            scheme: "digest".into(),
            id: user.digest(),
        }));
        if self.rng.chance(300) {
            let perms = self.pick(&PERMISSIONS);
            acl.push(Acl {
                perms,
                ..Acl::open()
            });
        }
        acl
    }

    fn permissions(&mut self) -> u32 {
        let single = self.pick(&PERMISSIONS);
        self.pick(&[single, single, single, Acl::ALL - single])
    }

    fn data(&mut self) -> Option<Bytes> {
        let data = format!("{}", self.rng.below(10_000));
        self.rng.chance(900).then(|| data.into())
    }

    fn version(&mut self) -> i32 {
        self.pick(&[-1, -1, -1, -1, -1, -1, 0, 1])
    }

    fn path(&mut self) -> String {
        self.pick(&PATHS).into()
    }

    /// Usually the path of a znode, which may be a sequential one.
    fn existing_path(&mut self) -> String {
        // The first path is the root's.
        let paths = Vec::from_iter(self.model.latest().tree.paths().skip(1));
        if paths.is_empty() || self.rng.chance(100) {
            return self.path();
        }
        self.pick(&paths).into()
    }

    /// Usually a path at which a znode can be created.
    fn missing_path(&mut self) -> String {
        let tree = &self.model.latest().tree;
        let is_free = |path: &&str| tree.get(path).is_none() && tree.get(parent(path)).is_some();
        let paths = Vec::from_iter(PATHS.into_iter().filter(is_free));
        if paths.is_empty() || self.rng.chance(200) {
            return self.path();
        }
        self.pick(&paths).into()
    }

    fn batch<T>(&mut self, draw: fn(&mut Self) -> T) -> Batch<T> {
        if self.rng.chance(650) {
            Batch::One(draw(self))
        } else {
            Batch::Multi(self.several(draw))
        }
    }

    fn several<T>(&mut self, draw: fn(&mut Self) -> T) -> Vec<T> {
        (0..self.rng.between(1, 3)).map(|_| draw(self)).collect()
    }

    fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.rng.below(items.len() as u64) as usize]
    }
}
