//! Replies to reads, from the replicated state as it is.

use alloc::vec::Vec;

use super::Replica;
use crate::base::id::{Index, SessionId};
use crate::config::Flaw;
use crate::node::cause::Failure;
use crate::request::{
    Acl, Error, Explained, Identity, List, Read, ReadKind, Response, SessionStatus, Subject,
};
use crate::service::acl::SUPER;
use crate::service::command::{IdleSession, LogCommand};
use crate::service::path;

impl Replica {
    pub(in crate::node) fn read(
        &self,
        session: SessionId,
        read: &Read,
        ids: &[Identity],
    ) -> Result<Response, Error> {
        if self.config.has_planted_bug(Flaw::ListsShownToAll) && read.kind == ReadKind::Acl {
            let superuser = Identity {
                scheme: SUPER.into(),
                id: "".into(),
            };
            return self.machine.read(session, read, &[superuser]);
        }
        self.machine.read(session, read, ids)
    }

    pub(in crate::node) fn multi_read(
        &self,
        session: SessionId,
        reads: &[Read],
        ids: &[Identity],
    ) -> Result<Response, Failure> {
        self.reply_limit
            .multi_read(reads, |read| self.read(session, read, ids))
    }

    pub(in crate::node) fn list(&self, list: &List, ids: &[Identity]) -> Result<Response, Error> {
        check_path(&list.path)?;
        self.machine.list(list, ids, self.own_bytes() as u64)
    }

    /// Explains the last change of a znode, or the state of a session. A znode is explained to
    /// clients that may read it; one that is gone, to clients that may read its nearest ancestor.
    pub(in crate::node) fn explain(
        &self,
        subject: &Subject,
        ids: &[Identity],
    ) -> Result<Response, Error> {
        let since = self.recent_changes.start();
        Ok(Response::Explained(match subject {
            Subject::Znode(path) => {
                if !path::is_valid(path) {
                    return Err(Error::BadArguments);
                }
                self.may_explain(path, ids)?;
                let znode = self.machine.tree().get(path);
                Explained::Znode {
                    mode: znode.map(|znode| znode.mode()),
                    last: self.recent_changes.last_change(path),
                    since,
                }
            }
            Subject::Session(id) => Explained::Session {
                status: self.session_status(*id),
                since,
            },
        }))
    }

    fn may_explain(&self, path: &str, ids: &[Identity]) -> Result<(), Error> {
        // A lookup reads the whole path, so trying each ancestor would take quadratic time.
        let ends = path.match_indices('/').map(|(end, _)| end.max(1));
        let ends = Vec::from_iter(ends.chain([path.len()]));
        let existing = ends.partition_point(|end| self.machine.tree().get(&path[..*end]).is_some());
        let Some(end) = ends[..existing].last() else {
            return Ok(());
        };
        self.machine
            .open_znode(&path[..*end], Acl::READ, ids)
            .map(drop)
    }

    fn session_status(&self, id: SessionId) -> SessionStatus {
        let Some(session) = self.machine.session(id) else {
            let end = self.recent_changes.end_of(id);
            return end.unwrap_or(SessionStatus::Unknown);
        };
        let idle = self.leads.and_then(|_| self.deadlines.silent(self.now, id));
        let ephemerals = self.machine.tree().ephemeral_count_of(id);
        SessionStatus::Alive {
            member: session.origin.node,
            timeout_ms: session.timeout_ms,
            ephemerals: u32::try_from(ephemerals).unwrap_or(u32::MAX),
            silent_ms: idle.map(|idle| idle.as_ms()),
        }
    }

    /// The command that lets these sessions expire, each in its epoch.
    pub(in crate::node) fn expire(&self, sessions: &[(SessionId, Index)]) -> LogCommand {
        let idle = |&(session, epoch): &(SessionId, Index)| {
            let idle = self.deadlines.silent(self.now, session);
            IdleSession {
                session,
                epoch,
                ms: idle.map_or(0, |idle| idle.as_ms()),
            }
        };
        let sessions: Vec<_> = sessions.iter().map(idle).collect();
        LogCommand::Expire {
            sessions,
            leader: self.config.id,
        }
    }
}

/// Refuses a string that cannot be a path, not even of a znode that does not exist.
pub(in crate::node) fn check_path(path: &str) -> Result<(), Error> {
    if path.is_empty() || path.contains('\0') {
        return Err(Error::BadArguments);
    }
    Ok(())
}
