//! The operations of the workload beside registers, toggles and the queue: authentication and
//! access control lists, persistent watches, expirable znodes, and several reads in one request.

use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;

use super::{create, set};
use crate::base::rng::Rng;
use crate::node::digest_id;
use crate::request::{
    Acl, CreateMode, Error, Op, Read, ReadKind, Reply, Request, WatchKind, WatchMode,
};
use crate::sim::verify::oracle::{
    EXPIRABLES, GUARDED, QUEUE, REGISTERS, TOGGLES, USERS, user_name,
};

/// Expirable znodes that a client has at a time.
const AT_A_TIME: usize = 3;
/// The range of times to live, in milliseconds.
const TTL_MS: (u64, u64) = (300, 2_500);

/// An expirable znode of this client.
#[derive(Clone)]
struct Expirable {
    path: String,
    is_container: bool,
    /// Whether the container has a child, as far as the client knows.
    has_child: bool,
}

impl Expirable {
    fn child(&self) -> String {
        format!("{}/c", self.path)
    }
}

#[derive(Clone)]
pub(super) struct Service {
    user: u64,
    /// Whether the client has authenticated, which the core's client repeats on each connection.
    proved: bool,
    expirables: VecDeque<Expirable>,
}

impl Service {
    pub(super) const fn new(number: u64) -> Self {
        Self {
            user: number % USERS,
            proved: false,
            expirables: VecDeque::new(),
        }
    }

    /// The user that the client has authenticated as.
    pub(super) fn who(&self) -> Option<u64> {
        self.proved.then_some(self.user)
    }

    /// Resets the worker for a new session, in which it must authenticate again.
    pub(super) const fn begin_anew(&mut self) {
        self.proved = false;
    }

    pub(super) fn draw(
        &mut self,
        rng: &mut Rng,
        mark: String,
        stays: Option<(&str, WatchMode)>,
    ) -> Request {
        let guarded = format!("/a{}", rng.below(GUARDED));
        match rng.below(100) {
            0..14 if !self.proved => Request::Auth {
                scheme: "digest".into(),
                proof: Bytes::from(proof(self.user)),
            },
            0..3 => Request::WhoAmI,
            3..20 => Request::Read(Read::new(ReadKind::Data, guarded)),
            20..24 => Request::Latest(Read::new(ReadKind::Data, guarded)),
            24..38 => Request::Write(set(guarded, mark, -1)),
            38..46 => Request::Write(Op::SetAcl {
                path: guarded,
                acl: guard(rng, &mark),
                version: -1,
            }),
            46..54 => Request::Read(Read::new(ReadKind::Acl, guarded)),
            54..78 => self.expirable(rng, mark),
            78..88 => Request::MultiRead(vec![
                Read::new(ReadKind::Data, format!("/k{}", rng.below(REGISTERS))),
                Read::new(ReadKind::Data, format!("/k{}", rng.below(REGISTERS))),
                Read::new(ReadKind::Exists, format!("/t{}", rng.below(TOGGLES))),
                Read::new(ReadKind::Data, guarded),
                Read::new(ReadKind::Children, QUEUE),
            ]),
            _ => persistent(rng, stays),
        }
    }

    /// An operation on an expirable znode.
    fn expirable(&mut self, rng: &mut Rng, mark: String) -> Request {
        if self.expirables.len() < AT_A_TIME && (self.expirables.is_empty() || rng.chance(300)) {
            let ttl = CreateMode::Ttl {
                ms: rng.between(TTL_MS.0, TTL_MS.1),
            };
            let mode = if rng.chance(500) {
                CreateMode::Container
            } else {
                ttl
            };
            return Request::Write(create(format!("{EXPIRABLES}/{mark}"), mark, mode));
        }
        let pick = rng.below(self.expirables.len() as u64) as usize;
        let znode = &mut self.expirables[pick];
        let path = znode.path.clone();
        match rng.below(100) {
            0..35 => Request::Read(Read::new(ReadKind::Exists, path)),
            35..60 if !znode.is_container => Request::Write(set(path, mark, -1)),
            _ if !znode.is_container => Request::Latest(Read::new(ReadKind::Exists, path)),
            _ if znode.has_child => Request::Write(Op::delete(znode.child(), -1)),
            _ => Request::Write(create(znode.child(), mark, CreateMode::Persistent)),
        }
    }

    /// Learns from a reply.
    pub(super) fn answer(&mut self, request: &Request, reply: &Reply) {
        match (request, &reply.result) {
            (Request::Auth { .. }, Ok(_)) => self.proved = true,
            (Request::Write(Op::Create { path, mode, .. }), Ok(_))
                if matches!(mode, CreateMode::Container | CreateMode::Ttl { .. }) =>
            {
                self.expirables.push_back(Expirable {
                    path: path.clone(),
                    is_container: *mode == CreateMode::Container,
                    has_child: false,
                });
            }
            (Request::Write(Op::Create { path, .. }), Ok(_) | Err(Error::NodeExists)) => {
                self.parent(path, true);
            }
            (Request::Write(Op::Delete { path, .. }), Ok(_) | Err(Error::NoNode)) => {
                self.parent(path, false);
            }
            (
                Request::Write(Op::Create { path, .. } | Op::SetData { path, .. })
                | Request::Read(Read { path, .. })
                | Request::Latest(Read { path, .. }),
                Err(Error::NoNode),
            ) => self
                .expirables
                .retain(|znode| znode.path != *path && znode.child() != *path),
            _ => {}
        }
    }

    fn parent(&mut self, child: &str, has_child: bool) {
        let mut expirables = self.expirables.iter_mut();
        if let Some(znode) = expirables.find(|znode| znode.child() == child) {
            znode.has_child = has_child;
        }
    }
}

/// Adds, checks or removes a persistent watch, or reads what the watch is about.
fn persistent(rng: &mut Rng, stays: Option<(&str, WatchMode)>) -> Request {
    let Some((path, mode)) = stays else {
        let (path, mode) = match rng.below(10) {
            0..3 => ("/".into(), WatchMode::Recursive),
            3..5 => (QUEUE.into(), WatchMode::Recursive),
            5 => (QUEUE.into(), WatchMode::Persistent),
            6..8 => (format!("/k{}", rng.below(REGISTERS)), WatchMode::Persistent),
            _ => (format!("/t{}", rng.below(TOGGLES)), WatchMode::Persistent),
        };
        let since = None;
        return Request::AddWatch { path, mode, since };
    };
    let path = String::from(path);
    let kind = match mode {
        WatchMode::Persistent => WatchKind::Persistent,
        WatchMode::Recursive => WatchKind::Recursive,
    };
    match rng.below(12) {
        0 => Request::RemoveWatches { path, kind },
        1..3 => Request::CheckWatches { path, kind },
        3 => Request::Read(Read::new(ReadKind::Children, QUEUE)),
        _ if path == "/" || path == QUEUE => Request::Read(Read::new(ReadKind::Children, QUEUE)),
        _ => Request::Read(Read::new(ReadKind::Exists, path)),
    }
}

/// The credentials of a user.
fn proof(user: u64) -> String {
    format!("{}:raft", user_name(user))
}

/// An access control list with its mark. One user may do everything, and the others get random
/// permissions.
pub(super) fn guard(rng: &mut Rng, mark: &str) -> Vec<Acl> {
    let owner = rng.below(USERS);
    let entry = |perms, scheme: &str, id| Acl {
        perms,
        scheme: scheme.into(),
        id,
    };
    // This entry permits nothing, and is shown with the list.
    let mut list = vec![entry(0, "sasl", mark.into())];
    for user in 0..USERS {
        let perms = if user == owner {
            Acl::ALL
        } else {
            rng.below(u64::from(Acl::ALL) + 1) as u32
        };
        list.push(entry(perms, "digest", digest_id(&proof(user))));
    }
    if rng.chance(600) {
        let perms = rng.below(4) as u32;
        list.push(entry(perms, "world", "anyone".into()));
    }
    list
}
