//! The kinds of requests, so that a test can demand that random runs send each of them. Only this
//! crate can match requests exhaustively: a new variant does not compile until it has a kind here.

use crate::base::id::SessionId;
use crate::request::{
    Acl, Batch, Change, Connect, CreateMode, NodeRequest, Op, Query, Read, ReadKind, Reconfig,
    Request, SetWatches, Subject, WatchMode,
};

macro_rules! kinds {
    ($($name:ident),* $(,)?) => {
        /// A request, or a part or an option of one, that a node handles in its own way.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum RequestKind {
            $(#[doc = stringify!($name)] $name,)*
        }

        impl RequestKind {
            /// Each kind with its name.
            pub const ALL: &[(Self, &str)] = &[$((Self::$name, stringify!($name))),*];
        }
    };
}

kinds! {
    OpenSession, ResumeSession, ReplaceSession, ReadOnlyConnect, Auth, WhoAmI, Ping, Close,
    CreatePersistent, CreateEphemeral, CreateContainer, CreateTtl, CreatePersistentSequential,
    CreateEphemeralSequential, CreateContainerSequential, CreateTtlSequential,
    Delete, SetData, SetAcl, Check, Multi, Once,
    Exists, GetData, GetAcl, GetChildren, Descendants, Ephemerals, MultiRead, Latest, Sync,
    List, LatestList, ExplainZnode, ExplainSession,
    DataWatch, ChildWatch, PersistentWatch, RecursiveWatch, WatchSince, CheckWatches, RemoveWatches,
    SetDataWatches, SetExistWatches, SetChildWatches, SetPersistentWatches, SetRecursiveWatches,
    ResumeInTransaction,
    ReconfigJoining, ReconfigLeaving, ReconfigMembers, ReconfigWithVersion,
    CreateIfNotExists, CheckNotExists, RemoveRecursive, InvalidOperation, ExtendedMulti,
    FilteredList, ExtendedMultiRead,
    Sessionless, Require, CreateInheriting, RaiseCounter,
}

/// A set of kinds of requests.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct RequestKinds(u128);

const _: () = assert!(RequestKind::ALL.len() <= u128::BITS as usize);

impl RequestKinds {
    /// Whether the set has this kind.
    #[must_use]
    pub const fn contains(self, kind: RequestKind) -> bool {
        self.0 >> kind as u32 & 1 == 1
    }

    /// Adds all kinds of another set.
    pub const fn add(&mut self, other: Self) {
        self.0 |= other.0;
    }

    /// Adds the kinds of a request and of all its parts.
    pub fn insert(&mut self, request: &NodeRequest) {
        match request {
            NodeRequest::Standard(request) => self.request(request),
            NodeRequest::Read(batch) => {
                let is_multi = matches!(batch, Batch::Multi(_));
                self.set_if(is_multi, RequestKind::ExtendedMultiRead);
                batch.parts().iter().for_each(|part| self.query(part));
            }
            NodeRequest::Sessionless {
                request,
                expected: _,
            } => {
                self.set(RequestKind::Sessionless);
                self.request(request);
            }
            NodeRequest::Resume { request, seen: _ } => {
                self.set(RequestKind::ResumeInTransaction);
                self.request(request);
            }
        }
    }

    const fn set(&mut self, kind: RequestKind) {
        self.set_if(true, kind);
    }

    const fn set_if(&mut self, applies: bool, kind: RequestKind) {
        self.0 |= (applies as u128) << kind as u32;
    }

    fn request(&mut self, request: &Request) {
        match request {
            Request::Connect(connect) => self.connect(connect),
            Request::Write(op) => self.op(op),
            Request::Multi(ops) => self.multi(ops),
            Request::Once(once) => {
                self.set(RequestKind::Once);
                match &once.change {
                    Change::One(op) => self.op(op),
                    Change::All(ops) => self.multi(ops),
                }
            }
            Request::Read(read) => self.read(read),
            Request::Latest(read) => {
                self.set(RequestKind::Latest);
                self.read(read);
            }
            Request::MultiRead(_) => self.set(RequestKind::MultiRead),
            Request::List(list) if list.latest => self.set(RequestKind::LatestList),
            Request::List(_) => self.set(RequestKind::List),
            Request::Explain(Subject::Znode(_)) => self.set(RequestKind::ExplainZnode),
            Request::Explain(Subject::Session(_)) => self.set(RequestKind::ExplainSession),
            Request::AddWatch { mode, since, .. } => {
                self.set_if(since.is_some(), RequestKind::WatchSince);
                self.set(match mode {
                    WatchMode::Persistent => RequestKind::PersistentWatch,
                    WatchMode::Recursive => RequestKind::RecursiveWatch,
                });
            }
            Request::SetWatches(watches) => self.set_watches(watches),
            Request::CheckWatches { .. } => self.set(RequestKind::CheckWatches),
            Request::RemoveWatches { .. } => self.set(RequestKind::RemoveWatches),
            Request::Reconfig(reconfig) => self.reconfig(reconfig),
            Request::Sync { .. } => self.set(RequestKind::Sync),
            Request::Auth { .. } => self.set(RequestKind::Auth),
            Request::WhoAmI => self.set(RequestKind::WhoAmI),
            Request::Ping => self.set(RequestKind::Ping),
            Request::Close => self.set(RequestKind::Close),
        }
    }

    fn connect(&mut self, connect: &Connect) {
        self.set_if(connect.session == SessionId(0), RequestKind::OpenSession);
        self.set_if(connect.session != SessionId(0), RequestKind::ResumeSession);
        self.set_if(connect.replaces.is_some(), RequestKind::ReplaceSession);
        self.set_if(connect.read_only, RequestKind::ReadOnlyConnect);
    }

    fn multi(&mut self, ops: &[Op]) {
        let is_extended = ops.iter().any(Op::is_extension);
        self.set_if(!is_extended, RequestKind::Multi);
        self.set_if(is_extended, RequestKind::ExtendedMulti);
        ops.iter().for_each(|op| self.op(op));
    }

    fn op(&mut self, op: &Op) {
        let inherits = matches!(op, Op::Create { acl, .. } if Acl::is_inherited(acl));
        self.set_if(inherits, RequestKind::CreateInheriting);
        self.set(match op {
            Op::Create { mode, .. } => match mode {
                CreateMode::Persistent => RequestKind::CreatePersistent,
                CreateMode::Ephemeral => RequestKind::CreateEphemeral,
                CreateMode::Container => RequestKind::CreateContainer,
                CreateMode::Ttl { .. } => RequestKind::CreateTtl,
                CreateMode::PersistentSequential => RequestKind::CreatePersistentSequential,
                CreateMode::EphemeralSequential => RequestKind::CreateEphemeralSequential,
                CreateMode::ContainerSequential => RequestKind::CreateContainerSequential,
                CreateMode::TtlSequential { .. } => RequestKind::CreateTtlSequential,
            },
            Op::Delete { .. } => RequestKind::Delete,
            Op::SetData { .. } => RequestKind::SetData,
            Op::SetAcl { .. } => RequestKind::SetAcl,
            Op::Check { .. } => RequestKind::Check,
            Op::Require { .. } => RequestKind::Require,
            Op::RaiseCounter { .. } => RequestKind::RaiseCounter,
            Op::CreateIfNotExists { .. } => RequestKind::CreateIfNotExists,
            Op::CheckNotExists { .. } => RequestKind::CheckNotExists,
            Op::RemoveRecursive { .. } => RequestKind::RemoveRecursive,
            Op::Invalid => RequestKind::InvalidOperation,
        });
    }

    const fn read(&mut self, read: &Read) {
        let (kind, watch) = match read.kind {
            ReadKind::Exists => (RequestKind::Exists, Some(RequestKind::DataWatch)),
            ReadKind::Data => (RequestKind::GetData, Some(RequestKind::DataWatch)),
            ReadKind::Children => (RequestKind::GetChildren, Some(RequestKind::ChildWatch)),
            ReadKind::Acl => (RequestKind::GetAcl, None),
            ReadKind::Descendants => (RequestKind::Descendants, None),
            ReadKind::Ephemerals => (RequestKind::Ephemerals, None),
        };
        self.set(kind);
        if let Some(watch) = watch {
            self.set_if(read.watch, watch);
        }
    }

    const fn query(&mut self, query: &Query) {
        match query {
            Query::Standard(read) => self.read(read),
            Query::FilteredList { .. } => self.set(RequestKind::FilteredList),
        }
    }

    fn set_watches(&mut self, watches: &SetWatches) {
        for (paths, kind) in [
            (&watches.data, RequestKind::SetDataWatches),
            (&watches.exist, RequestKind::SetExistWatches),
            (&watches.child, RequestKind::SetChildWatches),
            (&watches.persistent, RequestKind::SetPersistentWatches),
            (&watches.recursive, RequestKind::SetRecursiveWatches),
        ] {
            self.set_if(!paths.is_empty(), kind);
        }
    }

    const fn reconfig(&mut self, reconfig: &Reconfig) {
        self.set_if(!reconfig.joining.is_empty(), RequestKind::ReconfigJoining);
        self.set_if(!reconfig.leaving.is_empty(), RequestKind::ReconfigLeaving);
        self.set_if(!reconfig.members.is_empty(), RequestKind::ReconfigMembers);
        self.set_if(reconfig.version.is_some(), RequestKind::ReconfigWithVersion);
    }
}
