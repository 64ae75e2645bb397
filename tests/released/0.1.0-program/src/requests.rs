//! One request of every kind, with every operation and mode in them.

use bytes::Bytes;
use otterkeeper_core::id::{Index, NodeId, ReplicaId, SessionId};
use otterkeeper_core::request::{
    Acl, Change, Connect, CreateMode, List, MAX_TTL_MS, Once, Op, Read, ReadKind, Reconfig, Request, SetWatches,
    Subject, WatchKind, WatchMode,
};

/// Opens a session.
pub fn connect() -> Request {
    Request::Connect(Connect {
        session: SessionId(0),
        password: [0; 16],
        timeout_ms: 10_000,
        last_zxid: Index(0),
        read_only: false,
        replaces: None,
    })
}

pub fn create(path: &str, mode: CreateMode) -> Op {
    Op::Create {
        path: path.into(),
        data: Some(Bytes::from_static(b"here")),
        acl: vec![Acl::open()],
        mode,
        stat: true,
    }
}

pub fn read(kind: ReadKind, path: &str, watch: bool) -> Read {
    Read { kind, path: path.into(), watch }
}

/// Everything between the first request of a connection and the last.
pub fn all() -> Vec<Request> {
    let modes = [
        ("/a", CreateMode::Persistent),
        ("/a/e", CreateMode::Ephemeral),
        ("/a/p-", CreateMode::PersistentSequential),
        ("/a/e-", CreateMode::EphemeralSequential),
        ("/c", CreateMode::Container),
        ("/t", CreateMode::Ttl { ms: MAX_TTL_MS }),
        ("/a/t-", CreateMode::TtlSequential { ms: MAX_TTL_MS }),
        ("/a/c-", CreateMode::ContainerSequential),
    ];
    let mut requests = vec![Request::Auth { scheme: "digest".into(), proof: Bytes::from_static(b"ann:secret") }];
    requests.extend(modes.map(|(path, mode)| Request::Write(create(path, mode))));
    let closed = vec![Acl { perms: Acl::ALL, scheme: "auth".into(), id: String::new() }];
    requests.extend([
        Request::Write(Op::SetData { path: "/a".into(), data: None, version: 0 }),
        Request::Write(Op::SetAcl { path: "/a".into(), acl: closed, version: -1 }),
        Request::Write(Op::Delete { path: "/t".into(), version: -1 }),
        Request::Multi(vec![Op::Check { path: "/a".into(), version: 1 }, create("/m", CreateMode::Persistent)]),
        Request::Multi(vec![create("/n", CreateMode::Persistent), Op::Check { path: "/a".into(), version: 7 }]),
        Request::Once(Once { number: 1, answered: 0, change: Change::One(create("/o", CreateMode::Persistent)) }),
        Request::Once(Once { number: 2, answered: 1, change: Change::All(vec![create("/o/o", CreateMode::Persistent)]) }),
    ]);
    for kind in
        [ReadKind::Exists, ReadKind::Data, ReadKind::Acl, ReadKind::Children, ReadKind::Descendants, ReadKind::Ephemerals]
    {
        requests.push(Request::Read(read(kind, "/a", true)));
    }
    requests.extend([
        Request::Latest(read(ReadKind::Data, "/a", false)),
        Request::MultiRead(vec![read(ReadKind::Data, "/a", false), read(ReadKind::Children, "/none", false)]),
        Request::List(List { path: "/a".into(), limit: 2, data: true, ..List::default() }),
        Request::Sync { path: "/".into() },
        Request::AddWatch { path: "/a".into(), mode: WatchMode::Persistent, since: None },
        Request::AddWatch { path: "/".into(), mode: WatchMode::Recursive, since: Some(Index(3)) },
        Request::SetWatches(SetWatches { zxid: Index(3), data: vec!["/a".into()], ..SetWatches::default() }),
        Request::Explain(Subject::Znode("/a".into())),
        Request::Explain(Subject::Session(SessionId(3))),
        Request::WhoAmI,
        Request::Ping,
        Request::Reconfig(Reconfig {
            joining: "server.2=127.0.0.1:1:1:participant".into(),
            leaving: String::new(),
            members: String::new(),
            version: None,
            met: vec![(NodeId(2), ReplicaId(2))],
        }),
    ]);
    for kind in [WatchKind::Children, WatchKind::Data, WatchKind::Any, WatchKind::Persistent, WatchKind::Recursive] {
        requests.push(Request::CheckWatches { path: "/a".into(), kind });
        requests.push(Request::RemoveWatches { path: "/a".into(), kind });
    }
    requests.push(Request::Close);
    requests
}
