//! A member with the znodes, logins and watchers that a row needs. Where two limits exclude each
//! other, there are fewer znodes.
//!
//! This is test code, so it panics if the member refuses a part of the scene.

use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use bytes::Bytes;

use super::{Action, Dimension, RequestKind};
use crate::base::id::{ConnId, Index};
use crate::base::time::{Span, Time};
use crate::internal::test_cluster::TestCluster;
use crate::node::NodeInput;
use crate::request::{Acl, Connect, CreateMode, Op, Request, Response, SetWatches, WatchMode};

pub(super) const CLIENT: ConnId = ConnId(0);
pub(super) const TIMEOUT_MS: u32 = 4_000;
/// What fits into a request.
pub(super) const REQUEST_BYTES: usize = 1_040_000;
/// The most bytes that one dimension adds to the member.
const SCENE_BYTES: usize = 16 << 20;

pub(super) struct Scene {
    pub(super) cluster: TestCluster,
    /// The request that resumes the client's session.
    pub(super) resume: Connect,
    pub(super) parent: String,
    /// Existing children of `parent`.
    pub(super) paths: Vec<String>,
    pub(super) data: Bytes,
    pub(super) acl: Vec<Acl>,
    /// How many parts or pipelined requests are wanted.
    pub(super) operations: usize,
    /// The last entry before `paths` were created.
    pub(super) before: Index,
    /// Timers after this time are not part of the row.
    pub(super) ends_at: Time,
}

impl Scene {
    pub(super) fn new(action: Action, size: &dyn Fn(Dimension) -> usize) -> Self {
        let mut cluster = TestCluster::new(1, |_| {});
        cluster.tell(0, NodeInput::DeferRepliesFrom(1 << 20));
        let address = "127.0.0.1:1".into();
        cluster.tell(
            0,
            NodeInput::ClientOpened {
                conn: CLIENT,
                address,
            },
        );
        let opened = cluster.ask(0, CLIENT, Request::Connect(Connect::new(TIMEOUT_MS)));
        let Ok(Response::Connected {
            session, password, ..
        }) = opened
        else {
            panic!("{opened:?}");
        };
        let mut scene = Self {
            ends_at: cluster.now,
            cluster,
            resume: Connect {
                session,
                password,
                ..Connect::new(TIMEOUT_MS)
            },
            parent: String::new(),
            paths: Vec::new(),
            data: Bytes::new(),
            acl: long_acl(size(Dimension::AclEntries)),
            operations: size(Dimension::Operations).max(1),
            before: Index(0),
        };
        scene.log_in(size(Dimension::Identities));
        // These need most of a request.
        let is_shared =
            size(Dimension::Data) + size(Dimension::AclEntries) + size(Dimension::Operations) > 0;
        let name = size(Dimension::Name) / if is_shared { 16 } else { 1 };
        scene.create_parent(size(Dimension::Depth), name);
        scene.set_quotas(size(Dimension::Quotas));
        scene.data =
            vec![1; size(Dimension::Data).min(REQUEST_BYTES - scene.parent.len() - 100)].into();
        let others = scene.children("other", size(Dimension::Children), 0);
        scene.write(
            others
                .iter()
                .map(|path| Op::create(path, None, CreateMode::Persistent)),
        );
        scene.before = scene.cluster.nodes[0].view().applied();
        // More operations than this are refused, or repeat a znode.
        let count = scene
            .operations
            .min(16_000)
            .max(size(Dimension::Ephemerals));
        scene.create_znodes(action, count);
        scene.protect();
        scene.add_watchers(size(Dimension::Watchers), size(Dimension::Watches));
        scene.cluster.outputs.clear();
        scene.ends_at = scene.cluster.now + Span::from_ms(20);
        scene
    }

    fn ask(&mut self, conn: ConnId, request: Request) -> Response {
        self.cluster
            .ask(0, conn, request)
            .expect("the scene is within all limits")
    }

    fn write(&mut self, ops: impl IntoIterator<Item = Op>) {
        let (mut ops, mut batch, mut bytes) = (ops.into_iter().peekable(), Vec::new(), 0);
        while let Some(op) = ops.next() {
            bytes += op.path().len() + op.data_len();
            batch.push(op);
            let next = ops
                .peek()
                .map_or(REQUEST_BYTES, |op| op.path().len() + op.data_len());
            if batch.len() == 200 || bytes + next >= 50_000 {
                let response = self.ask(CLIENT, Request::Multi(core::mem::take(&mut batch)));
                assert!(matches!(&response, Response::Multi(results) if results[0].is_ok()));
                bytes = 0;
            }
        }
    }

    fn log_in(&mut self, identities: usize) {
        for number in 0..identities {
            let (scheme, proof) = ("digest".into(), format!("{number}:secret").into());
            self.ask(CLIENT, Request::Auth { scheme, proof });
        }
    }

    fn create_parent(&mut self, depth: usize, bytes: usize) {
        let depth = depth.max(1);
        let name = "n".repeat((bytes.min(SCENE_BYTES / depth) / depth).max(1));
        for _ in 0..depth {
            self.parent += &format!("/{name}");
            self.write([Op::create(&self.parent, None, CreateMode::Persistent)]);
        }
    }

    /// Gives the first ancestors a quota each.
    fn set_quotas(&mut self, count: usize) {
        let mut subtree = String::from("/zookeeper/quota");
        for name in self.parent.clone().split('/').skip(1).take(count) {
            subtree += &format!("/{name}");
            let limits = Some(Bytes::from_static(b"count=1000000,bytes=-1"));
            self.write([
                Op::create(&subtree, None, CreateMode::Persistent),
                Op::create(
                    format!("{subtree}/zookeeper_limits"),
                    limits,
                    CreateMode::Persistent,
                ),
                Op::create(
                    format!("{subtree}/zookeeper_stats"),
                    None,
                    CreateMode::Persistent,
                ),
            ]);
        }
    }

    /// Up to `count` paths below the parent, for znodes with this much data.
    pub(super) fn children(&self, prefix: &str, count: usize, data: usize) -> Vec<String> {
        let count = count.min(SCENE_BYTES / (self.parent.len() + data));
        (0..count)
            .map(|number| format!("{}/{prefix}{number}", self.parent))
            .collect()
    }

    fn create_znodes(&mut self, action: Action, count: usize) {
        use RequestKind::{Close, Ephemerals, ExplainSession, ReplaceSession};
        let mode = match action {
            Action::Expiry
            | Action::Request(Close | Ephemerals | ExplainSession | ReplaceSession) => {
                CreateMode::Ephemeral
            }
            Action::Cleaning => CreateMode::Ttl { ms: 1_000 },
            Action::Request(_) => CreateMode::Persistent,
        };
        self.paths = self.children("", count, self.data.len());
        let data = Some(self.data.clone());
        self.write(
            self.paths
                .clone()
                .into_iter()
                .map(|path| Op::create(path, data.clone(), mode)),
        );
    }

    fn protect(&mut self) {
        for path in [self.parent.clone(), self.paths[0].clone()] {
            let (acl, version) = (self.acl.clone(), -1);
            self.ask(CLIENT, Request::Write(Op::SetAcl { path, acl, version }));
        }
    }

    /// With few znodes, many one-shot watches need many connections.
    fn add_watchers(&mut self, watchers: usize, watches: usize) {
        let fitting = SCENE_BYTES / self.parent.len();
        let (watchers, watches) = (watchers.min(fitting), watches.min(fitting));
        let conns = watchers.max(
            watches
                .div_ceil(self.paths.len())
                .min(Dimension::Watchers.limit()),
        );
        for number in 1..=conns {
            let conn = ConnId(number as u64);
            self.cluster.connect(0, conn, "127.0.0.1:2");
            if number <= watchers {
                let (path, mode) = (self.parent.clone(), WatchMode::Recursive);
                self.ask(
                    conn,
                    Request::AddWatch {
                        path,
                        mode,
                        since: None,
                    },
                );
            }
            let own = watches.div_ceil(conns).min(self.paths.len());
            for paths in self.paths[..own].to_vec().chunks(1_000) {
                let (zxid, data) = (self.cluster.nodes[0].view().applied(), paths.to_vec());
                self.ask(
                    conn,
                    Request::SetWatches(SetWatches {
                        zxid,
                        data,
                        ..SetWatches::default()
                    }),
                );
            }
        }
    }
}

/// A list whose last entry is the only one that matches.
fn long_acl(entries: usize) -> Vec<Acl> {
    let network = |number: usize| Acl {
        perms: Acl::ALL,
        scheme: "ip".into(),
        id: format!("10.0.{}.{}", number / 256, number % 256),
    };
    (0..entries).map(network).chain([Acl::open()]).collect()
}
