//! The dimensions and the inputs of each action. A new kind of request does not compile until it
//! has both.

use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use super::scene::{CLIENT, REQUEST_BYTES, Scene, TIMEOUT_MS};
use super::{Action, Dimension, RequestKind};
use crate::base::id::ConnId;
use crate::base::time::Span;
use crate::node::NodeInput;
use crate::request::{
    Acl, Batch, Change, Condition, Connect, CreateMode, List, NodeRequest, Once, Op, Query, Read,
    ReadKind, Reconfig, Request, SetWatches, Subject, WatchKind, WatchMode,
};

/// The requests that a server accepts from one connection before it has answered any.
const PIPELINE: usize = 1_000;
/// The bytes of a part of a request in addition to its path, data and ACL.
const PART_BYTES: usize = 8;

/// The dimensions that an action has, and whether it is run in pairs of them. Kinds that share
/// their code with another are run in single dimensions only.
pub(super) const fn dimensions(action: Action) -> (&'static [Dimension], bool) {
    use Dimension::*;
    use RequestKind as Kind;
    const WRITE: &[Dimension] = &[
        Data, Name, Depth, Children, Operations, AclEntries, Identities, Quotas, Watches, Watchers,
    ];
    const END: &[Dimension] = &[
        Data, Name, Depth, AclEntries, Quotas, Ephemerals, Watches, Watchers,
    ];
    const READ: &[Dimension] = &[
        Data, Name, Depth, Children, Operations, AclEntries, Identities,
    ];
    const WATCH: &[Dimension] = &[Name, Depth, Operations, AclEntries, Watches];
    let Action::Request(kind) = action else {
        return (END, true);
    };
    match kind {
        Kind::CreatePersistent
        | Kind::CreateInheriting
        | Kind::Delete
        | Kind::SetData
        | Kind::SetAcl
        | Kind::RemoveRecursive => (WRITE, true),
        Kind::CreateEphemeral
        | Kind::CreateContainer
        | Kind::CreateTtl
        | Kind::CreatePersistentSequential
        | Kind::CreateEphemeralSequential
        | Kind::CreateContainerSequential
        | Kind::CreateTtlSequential
        | Kind::Check
        | Kind::Require
        | Kind::RaiseCounter
        | Kind::Multi
        | Kind::Once
        | Kind::CreateIfNotExists
        | Kind::CheckNotExists
        | Kind::InvalidOperation
        | Kind::Sessionless
        | Kind::ExtendedMulti => (WRITE, false),
        Kind::Close | Kind::ReplaceSession => (END, false),
        Kind::GetData
        | Kind::GetChildren
        | Kind::Descendants
        | Kind::MultiRead
        | Kind::List
        | Kind::ExplainZnode
        | Kind::FilteredList
        | Kind::DataWatch
        | Kind::GetAcl => (READ, true),
        Kind::Exists
        | Kind::Latest
        | Kind::LatestList
        | Kind::ChildWatch
        | Kind::ExtendedMultiRead => (READ, false),
        Kind::Ephemerals | Kind::ExplainSession => (&[Name, Operations, Ephemerals], true),
        Kind::WatchSince | Kind::SetDataWatches | Kind::SetRecursiveWatches => (WATCH, true),
        Kind::PersistentWatch
        | Kind::RecursiveWatch
        | Kind::CheckWatches
        | Kind::RemoveWatches
        | Kind::SetExistWatches
        | Kind::SetChildWatches
        | Kind::SetPersistentWatches
        | Kind::ResumeInTransaction => (WATCH, false),
        Kind::OpenSession | Kind::ResumeSession | Kind::ReadOnlyConnect => {
            (&[Watches, Watchers], false)
        }
        Kind::Auth
        | Kind::WhoAmI
        | Kind::Ping
        | Kind::Sync
        | Kind::ReconfigJoining
        | Kind::ReconfigLeaving
        | Kind::ReconfigMembers
        | Kind::ReconfigWithVersion => (&[Name, Operations, Identities], true),
    }
}

/// The inputs of an action. For a timer, this lets the time pass until it is nearly due.
pub(super) fn inputs(action: Action, scene: &mut Scene) -> Vec<NodeInput> {
    let kind = match action {
        Action::Request(kind) => kind,
        timer => {
            let ms = if timer == Action::Expiry {
                u64::from(TIMEOUT_MS) * 4 / 3
            } else {
                1_000
            };
            scene.cluster.pass(ms - 100);
            scene.ends_at = scene.cluster.now + Span::from_ms(700);
            return Vec::new();
        }
    };
    match request(kind, scene) {
        first @ (NodeRequest::Standard(Request::Connect(_)) | NodeRequest::Sessionless { .. }) => {
            let (conn, address) = (ConnId(u64::from(u32::MAX)), String::new());
            vec![
                NodeInput::ClientOpened { conn, address },
                NodeInput::client(conn, 0, first),
            ]
        }
        request => {
            let has_parts = matches!(
                &request,
                NodeRequest::Read(Batch::Multi(_))
                    | NodeRequest::Resume { .. }
                    | NodeRequest::Standard(
                        Request::Multi(_)
                            | Request::Once(_)
                            | Request::MultiRead(_)
                            | Request::SetWatches(_)
                    )
            );
            let fitting = 4 * REQUEST_BYTES / scene.parent.len();
            let count = if has_parts {
                1
            } else {
                scene.operations.min(PIPELINE).min(fitting)
            };
            vec![NodeInput::client(CLIENT, 0, request); count]
        }
    }
}

fn request(kind: RequestKind, scene: &Scene) -> NodeRequest {
    use RequestKind as Kind;
    let (parent, first, version) = (scene.parent.clone(), scene.paths[0].clone(), -1);
    let data = || Some(scene.data.clone());
    let create = |mode| write(scene, |path| Op::create(format!("{path}-"), data(), mode));
    let set_data = |path| Op::set_data(path, data(), version);
    let read = |kind, path: &str, watch| Read {
        watch,
        ..Read::new(kind, path)
    };
    let list = |latest| List {
        path: parent.clone(),
        limit: u32::MAX,
        data: true,
        latest,
        ..List::default()
    };
    let add_watch = |mode, since| Request::AddWatch {
        path: parent.clone(),
        mode,
        since,
    };
    let restore = |list: fn(&mut SetWatches) -> &mut Vec<String>| {
        let mut had = SetWatches {
            zxid: scene.before,
            ..SetWatches::default()
        };
        *list(&mut had) = scene.children("", parts(scene, 0), 0);
        Request::SetWatches(had)
    };
    let reconfig = |field: fn(&mut Reconfig) -> &mut String, version| {
        let (joining, leaving, members, met) = Default::default();
        let mut request = Reconfig {
            joining,
            leaving,
            members,
            version,
            met,
        };
        field(&mut request).clone_from(&parent);
        Request::Reconfig(request)
    };
    let reads = || {
        scene
            .paths
            .iter()
            .cycle()
            .take(parts(scene, 0))
            .map(|path| read(ReadKind::Data, path, false))
    };
    let new_session = Connect::new(TIMEOUT_MS);
    NodeRequest::Standard(match kind {
        Kind::OpenSession => Request::Connect(new_session),
        Kind::ResumeSession => Request::Connect(scene.resume.clone()),
        Kind::ReplaceSession => Request::Connect(Connect {
            replaces: Some((scene.resume.session, scene.resume.password)),
            ..new_session
        }),
        Kind::ReadOnlyConnect => Request::Connect(Connect {
            read_only: true,
            ..new_session
        }),
        Kind::Auth => Request::Auth {
            scheme: "digest".into(),
            proof: format!("0:{parent}").into(),
        },
        Kind::WhoAmI => Request::WhoAmI,
        Kind::Ping => Request::Ping,
        Kind::Close => Request::Close,
        Kind::CreatePersistent | Kind::Multi => create(CreateMode::Persistent),
        Kind::CreateEphemeral => create(CreateMode::Ephemeral),
        Kind::CreateContainer => create(CreateMode::Container),
        Kind::CreateTtl => create(CreateMode::Ttl { ms: 9_000 }),
        Kind::CreatePersistentSequential => create(CreateMode::PersistentSequential),
        Kind::CreateEphemeralSequential => create(CreateMode::EphemeralSequential),
        Kind::CreateContainerSequential => create(CreateMode::ContainerSequential),
        Kind::CreateTtlSequential => create(CreateMode::TtlSequential { ms: 9_000 }),
        Kind::Delete => write(scene, |path| Op::delete(path, version)),
        Kind::SetData => write(scene, set_data),
        Kind::SetAcl => write(scene, |path| Op::SetAcl {
            path,
            acl: scene.acl[..scene.acl.len() / 2 + 1].to_vec(),
            version,
        }),
        Kind::Check => write(scene, |path| Op::Check { path, version }),
        Kind::Require => write(scene, |path| {
            Op::require(path, Condition::MayDeleteChildren)
        }),
        Kind::RaiseCounter => write(scene, |path| Op::RaiseCounter {
            path,
            next: 1 << 30,
        }),
        Kind::CreateInheriting => write(scene, |path| {
            Op::create(format!("{path}-"), data(), CreateMode::Persistent).inheriting()
        }),
        Kind::Once => {
            let ops = write(scene, set_data).ops().unwrap_or_default().to_vec();
            Request::Once(Once {
                number: 1,
                answered: 0,
                change: Change::All(ops),
            })
        }
        Kind::CreateIfNotExists => write(scene, |path| Op::CreateIfNotExists {
            path,
            data: data(),
            acl: vec![Acl::open()],
            mode: CreateMode::Persistent,
            stat: true,
        }),
        Kind::CheckNotExists | Kind::ExtendedMulti => write(scene, |path| Op::CheckNotExists {
            path: path + "-",
            version,
        }),
        Kind::RemoveRecursive => Request::Write(Op::RemoveRecursive {
            path: parent,
            limit: u32::MAX,
        }),
        Kind::InvalidOperation => write(scene, |_| Op::Invalid),
        Kind::Exists => Request::Read(read(ReadKind::Exists, &first, false)),
        Kind::GetData => Request::Read(read(ReadKind::Data, &first, false)),
        Kind::GetAcl => Request::Read(read(ReadKind::Acl, &first, false)),
        Kind::GetChildren => Request::Read(read(ReadKind::Children, &parent, false)),
        Kind::Descendants => Request::Read(read(ReadKind::Descendants, "/", false)),
        Kind::Ephemerals => Request::Read(read(ReadKind::Ephemerals, "/", false)),
        Kind::DataWatch => Request::Read(read(ReadKind::Data, &first, true)),
        Kind::ChildWatch => Request::Read(read(ReadKind::Children, &parent, true)),
        Kind::Latest => Request::Latest(read(ReadKind::Data, &first, false)),
        Kind::MultiRead => Request::MultiRead(reads().collect()),
        Kind::Sync => Request::Sync { path: first },
        Kind::List => Request::List(list(false)),
        Kind::LatestList => Request::List(list(true)),
        Kind::ExplainZnode => Request::Explain(Subject::Znode(first)),
        Kind::ExplainSession => Request::Explain(Subject::Session(scene.resume.session)),
        Kind::PersistentWatch => add_watch(WatchMode::Persistent, None),
        Kind::RecursiveWatch => add_watch(WatchMode::Recursive, None),
        Kind::WatchSince => add_watch(WatchMode::Recursive, Some(scene.before)),
        Kind::CheckWatches => Request::CheckWatches {
            path: first,
            kind: WatchKind::Any,
        },
        Kind::RemoveWatches => Request::RemoveWatches {
            path: first,
            kind: WatchKind::Any,
        },
        Kind::SetDataWatches => restore(|had| &mut had.data),
        Kind::SetExistWatches => restore(|had| &mut had.exist),
        Kind::SetChildWatches => restore(|had| &mut had.child),
        Kind::SetPersistentWatches => restore(|had| &mut had.persistent),
        Kind::SetRecursiveWatches => restore(|had| &mut had.recursive),
        Kind::ResumeInTransaction => {
            return NodeRequest::Resume {
                request: restore(|had| &mut had.recursive),
                seen: 1,
            };
        }
        Kind::Sessionless => {
            return NodeRequest::Sessionless {
                request: Request::Write(set_data(first)),
                expected: None,
            };
        }
        Kind::ReconfigJoining => reconfig(|request| &mut request.joining, None),
        Kind::ReconfigLeaving => reconfig(|request| &mut request.leaving, None),
        Kind::ReconfigMembers => reconfig(|request| &mut request.members, None),
        Kind::ReconfigWithVersion => reconfig(|request| &mut request.members, Some(scene.before)),
        Kind::FilteredList => {
            return NodeRequest::Read(Batch::One(Query::FilteredList {
                path: parent,
                watch: false,
                ephemeral: false,
            }));
        }
        Kind::ExtendedMultiRead => {
            return NodeRequest::Read(Batch::Multi(reads().map(Query::Standard).collect()));
        }
    })
}

/// How many parts of this length a request gets.
fn parts(scene: &Scene, bytes: usize) -> usize {
    let each = PART_BYTES + scene.paths[scene.paths.len() - 1].len() + bytes;
    scene.operations.min(REQUEST_BYTES / each).max(1)
}

/// The largest transaction of these operations that the member accepts.
fn write(scene: &Scene, op: impl Fn(String) -> Op) -> Request {
    let sample = op(scene.paths[0].clone());
    let entries = match &sample {
        Op::Create { acl, .. } | Op::CreateIfNotExists { acl, .. } | Op::SetAcl { acl, .. } => {
            acl.len()
        }
        _ => 0,
    };
    let paths = scene
        .paths
        .iter()
        .take(parts(scene, sample.data_len() + 16 * entries));
    let mut ops = Vec::from_iter(paths.cloned().map(op));
    let view = scene.cluster.nodes[0].view();
    while ops.len() > 1 && view.machine().cost_of_write(&ops) > view.settings().write_cost() {
        ops.truncate(ops.len() * 9 / 10);
    }
    Request::Multi(ops)
}
