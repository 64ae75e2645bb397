//! Compares everything that a connection receives with the model. A reply's zxid names the state
//! that it must show, and all events up to that state must have arrived before it.

use alloc::format;
use alloc::vec::Vec;
use core::mem;

use super::members::{is_same_change, parse};
use super::model::{Answer, Model};
use super::tree::{Outcome, parent};
use super::user::User;
use super::watches::{Position, Watches, kind_of};
use crate::base::id::{Index, SessionId};
use crate::request::{
    Acl, Batch, Connect, Error, Explained, NodeRequest, Query, Read, ReadKind, Reply, Request,
    Response, SessionStatus, SetWatches, Subject, WatchEvent, WatchKind,
};
use crate::sim::verify::oracle::{Verdict, broken};
use crate::sim::{HardPaths, Property};

/// A request without a reply.
pub(super) struct Call {
    pub(super) request: NodeRequest,
    /// The latest zxid that any client had seen when it was sent.
    pub(super) after: Index,
}

/// The check of one connection that has a session.
pub(super) struct Check {
    user: User,
    session: SessionId,
    is_read_only: bool,
    /// Whether `setWatches` replays the events that persistent watches have missed.
    replays: bool,
    watches: Watches,
    /// The events since the last reply.
    received: Vec<WatchEvent>,
}

/// Checks that a reply shows a committed state, and none before `seen`.
fn check_zxid(model: &Model, seen: Index, reply: &Reply) -> Verdict {
    if reply.zxid > model.zxid() {
        let text = format!("a reply shows {}, which is not committed", reply.zxid);
        return broken(Property::DurableBeforeSent, text);
    }
    if reply.zxid < seen {
        let text = format!("a reply shows {} after {seen} was seen", reply.zxid);
        return broken(Property::MonotonicClients, text);
    }
    Ok(())
}

/// Checks the reply to a connect.
pub(super) fn check_connect(model: &Model, connect: &Connect, reply: &Reply) -> Verdict {
    check_zxid(model, connect.last_zxid, reply)?;
    let sessions = &model.at(reply.zxid).sessions;
    let is_new = connect.session == SessionId(0);
    let is_right = match reply.result {
        Ok(Response::Connected {
            session,
            read_only: true,
            ..
        }) => connect.read_only && is_new && !sessions.contains_key(&session),
        Ok(Response::Connected { session, .. }) => {
            (is_new || session == connect.session) && sessions.get(&session) == Some(&reply.zxid)
        }
        Ok(Response::Expired) => !is_new && !sessions.contains_key(&connect.session),
        _ => false,
    };
    if is_right {
        return Ok(());
    }
    let text = format!("{connect:?} got {reply:?}, and the sessions are {sessions:?}");
    broken(Property::Answers, text)
}

impl Check {
    pub(super) fn new(
        user: User,
        (session, is_read_only): (SessionId, bool),
        replays: bool,
        zxid: Index,
    ) -> Self {
        Self {
            user,
            session,
            is_read_only,
            replays,
            watches: Watches::new(user, replays, session == SessionId(0), zxid),
            received: Vec::new(),
        }
    }

    pub(super) fn event(&mut self, event: WatchEvent) {
        self.received.push(event);
    }

    /// The server has closed the connection because the session has ended.
    pub(super) fn expired(&self, model: &Model) -> Verdict {
        if !model.latest().sessions.contains_key(&self.session) {
            return Ok(());
        }
        let text = format!("session {} is reported as expired, but lives", self.session);
        broken(Property::NoEarlyExpiry, text)
    }

    pub(super) fn reply(
        &mut self,
        model: &Model,
        call: &Call,
        reply: &Reply,
        hard_paths: &mut HardPaths,
    ) -> Verdict {
        check_zxid(model, self.watches.zxid, reply)?;
        self.watches.advance(model, reply.zxid, hard_paths);
        let (request, zxid) = (&call.request, reply.zxid);
        let needs_leader = needs_leader(request);
        let expected = if self.may_refuse_at_once(request) && is_denied(&reply.result) {
            Err(Error::NoAuth)
        } else if !self.is_read_only && needs_leader && zxid < call.after {
            let text = format!(
                "{request:?} shows {zxid}, but was sent after {}",
                call.after
            );
            return broken(Property::NoStaleReads, text);
        } else if self.is_read_only && needs_leader {
            hard_paths.refusals_in_read_only_sessions += 1;
            Err(Error::NotReadOnly)
        } else {
            hard_paths.reads_in_read_only_sessions += u64::from(self.is_read_only);
            self.expected(model, request, reply, hard_paths)?
        };
        if reply.result != expected {
            let (user, got) = (self.user, &reply.result);
            let text = format!("{request:?} by {user:?} at {zxid} got {got:?}, not {expected:?}");
            let is_about_permission = is_denied(got) != is_denied(&expected);
            let property = if is_about_permission {
                Property::Permissions
            } else {
                Property::NoLostWrite
            };
            return broken(property, text);
        }
        self.check_events(call)
    }

    /// Whether this is a `reconfig` without the permission, which a server need not log.
    fn may_refuse_at_once(&self, request: &NodeRequest) -> bool {
        matches!(request, NodeRequest::Standard(Request::Reconfig(_)))
            && self.user != User::SUPER
            && !self.is_read_only
    }

    fn check_events(&mut self, call: &Call) -> Verdict {
        let received = mem::take(&mut self.received);
        let due = mem::take(&mut self.watches.due);
        if received == due {
            return Ok(());
        }
        let property = if due.iter().all(|event| received.contains(event)) {
            Property::WatchesOnce
        } else {
            Property::WatchBeforeNewData
        };
        let text = format!(
            "before the reply to {:?} at {} came the events {received:?}, not {due:?}",
            call.request, self.watches.zxid
        );
        broken(property, text)
    }

    /// The right result of a request. Where the server has a choice, it is taken from the reply.
    fn expected(
        &mut self,
        model: &Model,
        request: &NodeRequest,
        reply: &Reply,
        hard_paths: &mut HardPaths,
    ) -> Verdict<Outcome> {
        let (tree, user, session) = (&model.at(reply.zxid).tree, self.user, self.session);
        let (plain, seen) = match request {
            NodeRequest::Standard(plain) | NodeRequest::Sessionless { request: plain, .. } => {
                (plain, None)
            }
            NodeRequest::Resume { request, seen } => (request, Some(*seen)),
            NodeRequest::Read(Batch::One(query)) => {
                let outcome = tree.query(query, user, session);
                return Ok(self.watch(&query.unfiltered(), outcome));
            }
            NodeRequest::Read(Batch::Multi(queries)) => {
                let query = |query: &Query| tree.query(query, user, session);
                return Ok(Ok(Response::Multi(queries.iter().map(query).collect())));
            }
        };
        let is_complete = matches!(
            reply.result,
            Ok(Response::Watching { complete: true } | Response::WatchesSet { complete: true })
        );
        Ok(match plain {
            Request::Read(read) | Request::Latest(read) => {
                self.watch(read, tree.read(read, user, session))
            }
            Request::MultiRead(reads) => {
                let read = |read: &Read| tree.read(read, user, session);
                Ok(Response::Multi(reads.iter().map(read).collect()))
            }
            Request::List(list) => tree.list(list, user),
            Request::Explain(subject) => return self.expect_explanation(model, subject, reply),
            Request::Sync { path } => Ok(Response::Synced { path: path.clone() }),
            Request::Ping => Ok(Response::Pong),
            Request::Auth { .. } => Ok(Response::Authenticated),
            Request::WhoAmI => Ok(Response::Identities(user.identities())),
            Request::AddWatch { path, mode, since } => {
                if let Some(zxid) = since.filter(|_| is_complete) {
                    let (watch, since) = ((kind_of(*mode), &**path), Position { zxid, seen });
                    self.watches.replay(model, &[watch], since, hard_paths);
                }
                self.watches.add(kind_of(*mode), path);
                let complete = is_complete || since.is_none();
                Ok(Response::Watching { complete })
            }
            Request::SetWatches(had) => {
                let zxid = had.zxid;
                let since = Position { zxid, seen };
                self.watches.restore_one_shot(model, had, since, hard_paths);
                let complete = self.restore_persistent(model, had, since, is_complete, hard_paths);
                Ok(Response::WatchesSet { complete })
            }
            Request::CheckWatches { path, kind } => {
                let found = self.watches.has(*kind, path);
                found
                    .then_some(Response::WatchesFound)
                    .ok_or(Error::NoWatcher)
            }
            Request::RemoveWatches { path, kind } => {
                let found = self.watches.remove(*kind, path);
                found
                    .then_some(Response::WatchesRemoved)
                    .ok_or(Error::NoWatcher)
            }
            Request::Close if self.is_read_only => Ok(Response::Closed),
            Request::Write(_)
            | Request::Multi(_)
            | Request::Once(_)
            | Request::Reconfig(_)
            | Request::Close
            | Request::Connect(_) => return self.expect_write(model, request, reply),
        })
    }

    /// Registers the watch of a read with this outcome, if that leaves one.
    fn watch(&mut self, read: &Read, outcome: Outcome) -> Outcome {
        match (read.kind, &outcome) {
            _ if !read.watch => {}
            (ReadKind::Exists, Ok(_) | Err(Error::NoNode)) | (ReadKind::Data, Ok(_)) => {
                self.watches.add(WatchKind::Data, &read.path);
            }
            (ReadKind::Children, Ok(_)) => self.watches.add(WatchKind::Children, &read.path),
            _ => {}
        }
        outcome
    }

    /// Returns whether no event is lost. `has_history` is what the server claims about that.
    fn restore_persistent(
        &mut self,
        model: &Model,
        had: &SetWatches,
        since: Position,
        has_history: bool,
        hard_paths: &mut HardPaths,
    ) -> bool {
        let persistent = had.persistent.iter();
        let persistent = persistent.map(|path| (WatchKind::Persistent, &**path));
        let recursive = had.recursive.iter();
        let recursive = recursive.map(|path| (WatchKind::Recursive, &**path));
        let all = Vec::from_iter(persistent.chain(recursive));
        for &(kind, path) in &all {
            self.watches.add(kind, path);
            if self.replays && !has_history {
                self.watches.summarize(model, (kind, path), since);
            }
        }
        if self.replays && has_history {
            self.watches.replay(model, &all, since, hard_paths);
        }
        all.is_empty() || self.replays && has_history
    }

    /// A write must be the one that the model has executed at the reply's zxid.
    fn expect_write(
        &self,
        model: &Model,
        request: &NodeRequest,
        reply: &Reply,
    ) -> Verdict<Outcome> {
        let is_same = |logged: &NodeRequest| match (logged, request) {
            (
                NodeRequest::Standard(Request::Reconfig(logged)),
                NodeRequest::Standard(Request::Reconfig(sent)),
            ) => is_same_change(logged, sent),
            _ => logged == request,
        };
        let write = model.at(reply.zxid).write.as_ref().filter(|write| {
            (write.session, write.user) == (self.session, self.user) && is_same(&write.request)
        });
        let roles = match write.map(|write| &write.answer) {
            Some(Answer::Outcome(outcome)) => return Ok(outcome.clone()),
            Some(Answer::Members(roles)) => roles,
            None => {
                let text = format!("{request:?} got {reply:?}, but did not end at that zxid");
                return broken(Property::ExactlyOnce, text);
            }
        };
        if let Ok(Response::Data { data, stat }) = &reply.result
            && let Some(Ok(text)) = data.as_deref().map(str::from_utf8)
            && parse(text) == *roles
            && stat.mzxid == reply.zxid
        {
            return Ok(reply.result.clone());
        }
        let text = format!("{request:?} got {reply:?}, but the members are {roles:?}");
        broken(Property::OneChange, text)
    }

    /// The server decides how much history it keeps, but what it reports must be true.
    fn expect_explanation(
        &self,
        model: &Model,
        subject: &Subject,
        reply: &Reply,
    ) -> Verdict<Outcome> {
        let step = model.at(reply.zxid);
        if let Subject::Znode(path) = subject {
            let mut nearest = &**path;
            while step.tree.get(nearest).is_none() {
                nearest = parent(nearest);
            }
            if let Err(error) = step.tree.open(nearest, self.user, Acl::READ) {
                return Ok(Err(error));
            }
        }
        let is_true = match (subject, &reply.result) {
            (
                Subject::Znode(path),
                Ok(Response::Explained(Explained::Znode { mode, last, since })),
            ) => {
                let expected = model.last_change(path, reply.zxid);
                let is_last = match last {
                    Some(last) => expected == Some((last.zxid, last.what)),
                    None => expected.is_none_or(|(zxid, _)| zxid <= *since),
                };
                is_last && mode.is_some() == step.tree.get(path).is_some()
            }
            (Subject::Session(id), Ok(Response::Explained(Explained::Session { status, .. }))) => {
                let owned = step.tree.ephemerals(*id).count() as u32;
                let expected = step.sessions.contains_key(id).then_some(owned);
                match status {
                    SessionStatus::Alive { ephemerals, .. } => expected == Some(*ephemerals),
                    _ => expected.is_none(),
                }
            }
            _ => false,
        };
        if is_true {
            return Ok(reply.result.clone());
        }
        let text = format!("{subject:?} is wrongly explained by {reply:?}");
        broken(Property::NoLostWrite, text)
    }
}

/// Whether a request is a write or a linearizable read.
fn needs_leader(request: &NodeRequest) -> bool {
    match request {
        NodeRequest::Standard(Request::List(list)) => list.latest,
        NodeRequest::Standard(request) | NodeRequest::Sessionless { request, .. } => matches!(
            request,
            Request::Write(_)
                | Request::Multi(_)
                | Request::Once(_)
                | Request::Reconfig(_)
                | Request::Sync { .. }
                | Request::Latest(_)
        ),
        NodeRequest::Read(_) | NodeRequest::Resume { .. } => false,
    }
}

/// Whether a request, or any part of it, was denied for lack of permission.
fn is_denied(outcome: &Outcome) -> bool {
    match outcome {
        Ok(Response::Multi(outcomes)) => outcomes.iter().any(is_denied),
        outcome => *outcome == Err(Error::NoAuth),
    }
}
