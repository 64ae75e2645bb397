//! The recent znode changes and session ends that this node has applied, for the replies to
//! `explain`. It is a ring buffer with a limit in bytes, filled from the log alone, so that a
//! restart fills it again as far as the log reaches. No decision depends on it.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use crate::base::cow_deque::CowDeque;
use crate::base::hash;
use crate::base::id::{Index, SessionId};
use crate::request::{
    ChangeKind, ChangeRecord, Error, EventKind, Identity, Moment, Op, Response, SessionStatus,
};
use crate::service::acl;
use crate::service::command::{Applied, Change, IdleSession, LogCommand, WriteRequest};

/// Entries in one chunk. Clones share chunks, and a chunk is freed as a whole. The first entry
/// after a clone copies the last chunk with all its paths, so a chunk is small.
const CHUNK: usize = 32;
/// The bits in a chunk's Bloom filter. With eight bits per entry, one chunk in nine is a false
/// positive.
const BITS: usize = 8 * CHUNK;
/// The bytes that an entry counts in addition to its path and its identities.
const OVERHEAD: u64 = 96;

/// The last entries, oldest first.
#[derive(Clone)]
pub(in crate::node) struct RecentChanges {
    limit: u64,
    bytes: u64,
    /// All entries after this index are here.
    start: Index,
    chunks: CowDeque<Chunk>,
}

/// Consecutive entries.
#[derive(Clone)]
struct Chunk {
    entries: Vec<AuditEntry>,
    /// The paths of the entries, one after the other.
    paths: String,
    /// The identities of their clients. Neighbours often share a list.
    authors: Vec<Arc<[Identity]>>,
    /// What the entries count towards the limit.
    bytes: u64,
    /// A Bloom filter with one bit set for each entry's key.
    keys: [u64; BITS / 64],
}

#[derive(Clone)]
struct AuditEntry {
    at: Moment,
    event: AuditEvent,
}

#[derive(Clone)]
enum AuditEvent {
    Znode {
        /// Where the path is in `Chunk::paths`.
        path: Range<usize>,
        kind: ChangeKind,
        session: SessionId,
        /// The index of the client's identities in `Chunk::authors`.
        author: usize,
    },
    SessionEnded(SessionId, SessionStatus),
}

impl RecentChanges {
    /// An empty log of what comes after `start`.
    pub(in crate::node) const fn new(start: Index, limit: u64) -> Self {
        Self {
            limit,
            bytes: 0,
            start,
            chunks: CowDeque::new(),
        }
    }

    /// Starts again at this index: a snapshot has replaced the entries before it.
    pub(in crate::node) fn jump(&mut self, to: Index) {
        *self = Self::new(to, self.limit);
    }

    /// All changes after this index are known.
    pub(in crate::node) const fn start(&self) -> Index {
        self.start
    }

    /// Records the effects of a command that was just applied.
    pub(in crate::node) fn record(
        &mut self,
        at: Moment,
        command: &LogCommand,
        applied: &Applied,
        changes: &[Change],
    ) {
        let (session, ids) = match command {
            LogCommand::Write { session, ids, .. } => (*session, ids.as_slice()),
            LogCommand::SessionlessWrite { ids, .. } => (SessionId(0), ids.as_slice()),
            _ => (SessionId(0), &[][..]),
        };
        let ids: Arc<[Identity]> = ids.iter().map(acl::named).collect();
        for (session, status) in ended_sessions(at, command, applied) {
            let event = AuditEvent::SessionEnded(session, status);
            self.push(key_of_session(session), 0, |_| AuditEntry { at, event });
        }
        let deleted = match command {
            LogCommand::Clean { .. } => ChangeKind::Cleaned,
            command if !is_request(command) => ChangeKind::Ended,
            _ => ChangeKind::Deleted,
        };
        self.record_changes(at, (session, &ids), changes, deleted);
        if let Applied::Wrote { result, .. } | Applied::WroteSessionless { result, .. } = applied {
            acls_set(command, result, |path| {
                self.push_znode(at, (session, &ids), path, ChangeKind::AclSet);
            });
        }
    }

    /// Records the effects of a znode write that was just applied.
    pub(in crate::node) fn record_write(
        &mut self,
        at: Moment,
        author: (SessionId, &Arc<[Identity]>),
        changes: &[Change],
    ) {
        self.record_changes(at, author, changes, ChangeKind::Deleted);
    }

    fn record_changes(
        &mut self,
        at: Moment,
        author: (SessionId, &Arc<[Identity]>),
        changes: &[Change],
        deleted: ChangeKind,
    ) {
        for change in changes {
            let kind = match change.kind {
                EventKind::NodeChildrenChanged => continue,
                EventKind::NodeCreated => ChangeKind::Created,
                EventKind::NodeDataChanged => ChangeKind::DataSet,
                EventKind::NodeDeleted => deleted,
            };
            self.push_znode(at, author, &change.path, kind);
        }
    }

    fn push_znode(
        &mut self,
        at: Moment,
        (session, ids): (SessionId, &Arc<[Identity]>),
        path: &str,
        kind: ChangeKind,
    ) {
        let names = ids.iter().map(|id| id.id.len() + id.scheme.len());
        let texts = path.len() + names.sum::<usize>();
        self.push(key_of_path(path), texts, |chunk| {
            let start = chunk.paths.len();
            chunk.paths.push_str(path);
            if !matches!(chunk.authors.last(), Some(last) if Arc::ptr_eq(last, ids)) {
                chunk.authors.push(Arc::clone(ids));
            }
            let event = AuditEvent::Znode {
                path: start..chunk.paths.len(),
                kind,
                session,
                author: chunk.authors.len() - 1,
            };
            AuditEntry { at, event }
        });
    }

    /// The last change of a znode.
    pub(in crate::node) fn last_change(&self, of: &str) -> Option<ChangeRecord> {
        self.find(key_of_path(of), |chunk, entry| match &entry.event {
            AuditEvent::Znode {
                path,
                kind,
                session,
                author,
            } if chunk.paths.get(path.clone()) == Some(of) => Some(ChangeRecord {
                zxid: entry.at.zxid,
                at_ms: entry.at.ms,
                what: *kind,
                session: *session,
                ids: chunk
                    .authors
                    .get(*author)
                    .map_or_else(Vec::new, |ids| ids.to_vec()),
            }),
            _ => None,
        })
    }

    /// How a session ended.
    pub(in crate::node) fn end_of(&self, id: SessionId) -> Option<SessionStatus> {
        self.find(key_of_session(id), |_, entry| match entry.event {
            AuditEvent::SessionEnded(session, status) if session == id => Some(status),
            _ => None,
        })
    }

    /// Adds an entry with this key, whose strings have `texts` bytes.
    fn push(&mut self, key: u64, texts: usize, add: impl FnOnce(&mut Chunk) -> AuditEntry) {
        let is_full = |last: &Arc<Chunk>| last.entries.len() == CHUNK;
        if self.chunks.back().is_none_or(is_full) {
            // The paths will need about as much room as those before.
            let room = self.chunks.back().map_or(0, |last| last.paths.len());
            self.chunks.push_back(Arc::new(Chunk {
                entries: Vec::with_capacity(CHUNK),
                paths: String::with_capacity(room + room / 8),
                authors: Vec::new(),
                bytes: 0,
                keys: [0; BITS / 64],
            }));
        }
        let bytes = OVERHEAD + texts as u64;
        self.bytes += bytes;
        if let Some(last) = self.chunks.back_mut() {
            let last = Arc::make_mut(last);
            let (word, bit) = place(key);
            last.keys[word] |= bit;
            last.bytes += bytes;
            let entry = add(last);
            last.entries.push(entry);
        }
        while self.limit < self.bytes
            && let Some(oldest) = self.chunks.pop_front()
        {
            self.bytes -= oldest.bytes;
            let last = oldest.entries.last();
            self.start = last.map_or(self.start, |entry| entry.at.zxid);
        }
    }

    /// Searches the entries that may have this key, the newest first.
    fn find<T>(&self, key: u64, found: impl Fn(&Chunk, &AuditEntry) -> Option<T>) -> Option<T> {
        let (word, bit) = place(key);
        self.chunks
            .iter()
            .rev()
            .filter(|chunk| chunk.keys[word] & bit != 0)
            .find_map(|chunk| {
                let mut entries = chunk.entries.iter().rev();
                entries.find_map(|entry| found(chunk, entry))
            })
    }
}

/// The word and the bit of a key in a chunk's filter.
fn place(key: u64) -> (usize, u64) {
    let at = usize::try_from(key % BITS as u64).unwrap_or(0);
    (at / 64, 1 << (at % 64))
}

fn key_of_path(path: &str) -> u64 {
    hash::of_bytes(path.as_bytes())
}

fn key_of_session(session: SessionId) -> u64 {
    hash::of_words(&[session.0])
}

/// The sessions that a command ended.
fn ended_sessions(
    at: Moment,
    command: &LogCommand,
    applied: &Applied,
) -> Vec<(SessionId, SessionStatus)> {
    match (command, applied) {
        (
            LogCommand::EndSession {
                origin, session, ..
            },
            Applied::Expired { .. },
        ) => {
            let (leader, silent_ms) = (origin.node, 0);
            [(
                *session,
                SessionStatus::Expired {
                    at,
                    leader,
                    silent_ms,
                },
            )]
            .into()
        }
        (LogCommand::Expire { sessions, leader }, Applied::Expired { sessions: ended }) => {
            let has_ended = |idle: &&IdleSession| ended.contains(&idle.session);
            let expired = |idle: &IdleSession| {
                let status = SessionStatus::Expired {
                    at,
                    leader: *leader,
                    silent_ms: idle.ms,
                };
                (idle.session, status)
            };
            sessions.iter().filter(has_ended).map(expired).collect()
        }
        (
            _,
            Applied::Wrote {
                session,
                result: Ok(Response::Closed),
                ..
            },
        ) => alloc::vec![(*session, SessionStatus::Closed(at))],
        (
            _,
            Applied::Attached {
                session,
                replaced: Some(old),
                ..
            },
        ) => alloc::vec![(*old, SessionStatus::Replaced(at, *session))],
        _ => Vec::new(),
    }
}

/// Whether a client asked for the changes of this command; they may also come with the end of its
/// session.
fn is_request(command: &LogCommand) -> bool {
    match command {
        LogCommand::Write { request, .. } => !matches!(request, WriteRequest::Close),
        LogCommand::SessionlessWrite { .. } => true,
        _ => false,
    }
}

/// Calls `set` with the path of each access control list that a command has set: no event reports
/// them.
fn acls_set(command: &LogCommand, result: &Result<Response, Error>, mut set: impl FnMut(&str)) {
    let succeeded = match result {
        Ok(Response::Multi(results)) => results.iter().all(Result::is_ok),
        result => result.is_ok(),
    };
    if succeeded {
        for op in command.operations() {
            if let Op::SetAcl { path, .. } = op {
                set(path);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString;

    use super::*;
    use crate::base::id::ConnId;
    use crate::node::tests::{Alone, hello, op, write};
    use crate::request::{self, Acl, Connect, CreateMode, Explained, Once, Request, Subject};

    fn explain(alone: &mut Alone, conn: ConnId, subject: Subject) -> Explained {
        match alone.ask(conn, Request::Explain(subject)) {
            Ok(Response::Explained(explained)) => explained,
            other => panic!("{other:?}"),
        }
    }

    fn znode(
        alone: &mut Alone,
        conn: ConnId,
        path: &str,
    ) -> (Option<CreateMode>, Option<ChangeRecord>) {
        match explain(alone, conn, Subject::Znode(path.into())) {
            Explained::Znode { mode, last, .. } => (mode, last),
            other @ Explained::Session { .. } => panic!("{other:?}"),
        }
    }

    fn status(alone: &mut Alone, conn: ConnId, id: SessionId) -> SessionStatus {
        match explain(alone, conn, Subject::Session(id)) {
            Explained::Session { status, .. } => status,
            other @ Explained::Znode { .. } => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_repeated_write_is_not_a_change() {
        let mut alone = Alone::new();
        let (conn, ..) = alone.open();
        alone.ask(conn, write("create /a")).unwrap();
        let set_acl = Request::Once(Once {
            number: 1,
            answered: 0,
            change: request::Change::One(Op::SetAcl {
                path: "/a".into(),
                acl: alloc::vec![Acl::open()],
                version: -1,
            }),
        });
        alone.ask(conn, set_acl.clone()).unwrap();
        let first = znode(&mut alone, conn, "/a");
        assert_eq!(first.1.as_ref().unwrap().what, ChangeKind::AclSet);
        alone.ask(conn, set_acl).unwrap();
        assert_eq!(znode(&mut alone, conn, "/a"), first);
    }

    #[test]
    fn a_znode_is_explained_by_its_last_change() {
        let mut alone = Alone::new();
        let (conn, session, _) = alone.open();
        let check = |alone: &mut Alone, request: Option<Request>, what: Option<ChangeKind>| {
            let is_there = request.is_some();
            if let Some(request) = request {
                alone.ask(conn, request).unwrap();
            }
            let zxid = alone.zxid();
            let (mode, last) = znode(alone, conn, "/a");
            assert_eq!(mode.is_some(), is_there, "{what:?}");
            assert_eq!(last.as_ref().map(|change| change.what), what);
            if let Some(change) = last {
                assert_eq!((change.zxid, change.session), (zxid, session));
                assert!(0 < change.at_ms);
                let digests = change.ids.iter().filter(|id| id.scheme == "digest");
                let names: Vec<&str> = digests.map(|id| &*id.id).collect();
                assert_eq!(names, ["ann"], "without the hash of the password");
            }
        };
        let auth = Request::Auth {
            scheme: "digest".into(),
            proof: "ann:secret".into(),
        };
        alone.ask(conn, auth).unwrap();
        check(&mut alone, None, None);
        check(
            &mut alone,
            Some(write("create /a")),
            Some(ChangeKind::Created),
        );
        check(
            &mut alone,
            Some(write("set /a x")),
            Some(ChangeKind::DataSet),
        );
        let list = Op::SetAcl {
            path: "/a".into(),
            acl: alloc::vec![Acl::open()],
            version: -1,
        };
        let multi = Request::Multi(alloc::vec![op("create /b"), list]);
        check(&mut alone, Some(multi), Some(ChangeKind::AclSet));
        // A change that failed is not kept.
        let failed = Request::Multi(alloc::vec![op("set /a y"), op("create /b")]);
        alone.ask(conn, failed).unwrap();
        let (_, last) = znode(&mut alone, conn, "/a");
        assert_eq!(last.map(|change| change.what), Some(ChangeKind::AclSet));
        alone.ask(conn, write("delete /a")).unwrap();
        let (mode, last) = znode(&mut alone, conn, "/a");
        assert_eq!(
            (mode, last.map(|change| change.what)),
            (None, Some(ChangeKind::Deleted))
        );
    }

    #[test]
    fn a_session_is_explained_by_its_end() {
        let mut alone = Alone::new();
        let (conn, mine, _) = alone.open();
        let (other, closed, _) = alone.open();
        alone.ask(other, write("create -e /ephemeral")).unwrap();
        let SessionStatus::Alive {
            ephemerals: 1,
            silent_ms: Some(_),
            ..
        } = status(&mut alone, conn, closed)
        else {
            panic!("it lives")
        };
        alone.ask(other, Request::Close).unwrap();
        assert!(matches!(
            status(&mut alone, conn, closed),
            SessionStatus::Closed(_)
        ));
        let (mode, last) = znode(&mut alone, conn, "/ephemeral");
        assert_eq!(
            (mode, last.map(|change| change.what)),
            (None, Some(ChangeKind::Ended))
        );

        let (old, replaced, password) = alone.open();
        alone.gone(old);
        let next = alone.dial();
        let connect = Connect {
            replaces: Some((replaced, password)),
            ..hello()
        };
        alone.ask(next, Request::Connect(connect)).unwrap();
        let ended = status(&mut alone, conn, replaced);
        assert!(
            matches!(ended, SessionStatus::Replaced(_, by) if replaced < by),
            "{ended:?}"
        );

        let (silent, expired, _) = alone.open();
        alone.gone(silent);
        for _ in 0..60 {
            alone.pass(500);
            alone.ask(conn, Request::Ping).unwrap();
        }
        let ended = status(&mut alone, conn, expired);
        let SessionStatus::Expired {
            leader, silent_ms, ..
        } = ended
        else {
            panic!("{ended:?}")
        };
        assert_eq!(leader.to_string(), "1");
        assert!((4_000..60_000).contains(&silent_ms), "{silent_ms}");
        assert_eq!(
            status(&mut alone, conn, SessionId(9_999)),
            SessionStatus::Unknown
        );
        assert!(matches!(
            status(&mut alone, conn, mine),
            SessionStatus::Alive { .. }
        ));
    }

    #[test]
    fn only_the_last_changes_are_kept() {
        let mut alone = Alone::with(|config| config.explain_bytes = 40_000);
        let (conn, ..) = alone.open();
        alone.ask(conn, write("create /a")).unwrap();
        for _ in 0..600 {
            alone.ask(conn, write("set / x")).unwrap();
        }
        let Explained::Znode {
            last: None, since, ..
        } = explain(&mut alone, conn, Subject::Znode("/a".into()))
        else {
            panic!("the limit is too small for this change")
        };
        assert!(Index(0) < since && since < alone.zxid());
        let (_, last) = znode(&mut alone, conn, "/");
        assert_eq!(last.map(|change| change.zxid), Some(alone.zxid()));
    }
}
