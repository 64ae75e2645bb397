//! The replicated state of sessions. The deadlines of sessions are the leader's own, see
//! [`Deadlines`].

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::mem;
use core::num::NonZeroU64;

use serde::{Deserialize, Serialize};

use crate::base::hash;
use crate::base::id::{Index, SessionId};
use crate::base::map::{Item, Key, Map, Position};
use crate::request::{Error, ReplyCache, Response};
use crate::service::command::Origin;

mod answers;
mod deadlines;

pub(crate) use answers::{Answers, Recall};

pub use deadlines::Deadlines;
pub(crate) use deadlines::with_grace;

/// Incarnations of a node whose last ticket is remembered. A delayed command comes from one of the
/// last two.
const INCARNATIONS: usize = 4;

/// The replicated state of one session.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Session {
    /// The agreed timeout in milliseconds.
    pub timeout_ms: u32,
    /// The index of the log entry that attached the present connection.
    pub epoch: Index,
    /// The present connection.
    pub origin: Origin,
    /// The number of the write that may run next, from 1.
    pub next_number: u64,
}

/// All live sessions, and the last ticket of each incarnation of a node. A clone shares everything.
#[derive(Clone)]
pub(crate) struct Sessions {
    live: Map<Live>,
    /// Where the session of the last write was found. The next write is often of the same session.
    last_found: Position,
    /// The last ticket of each incarnation of each node, in order of appearance. There are a few
    /// for each member, so a change copies them all.
    incarnations: Arc<Vec<Origin>>,
    /// The sessions that an administrator has ended, until they expire. There are rarely any.
    revoked: Arc<Vec<SessionId>>,
    /// The estimated size of all kept replies.
    reply_bytes: u64,
    /// The sum of the sessions' hashes.
    digest: u64,
    /// Whether the hash of the session at `last_found` is stale. Consecutive writes of one session
    /// are then hashed only once.
    is_hash_old: bool,
}

#[derive(Clone)]
struct Live {
    id: SessionId,
    session: Session,
    /// The kept replies; `None` until the session makes a numbered change.
    answers: Option<Arc<Answers>>,
    /// Whether the session came from ZooKeeper, and has ZooKeeper's password.
    is_imported: bool,
    /// Goes into the password, from feature level 5 on.
    salt: Option<NonZeroU64>,
    /// How long the session had been silent when a leader marked it, from feature level 6 on.
    silent_ms: Option<u64>,
    /// The hash of all fields above.
    hash: u64,
}

impl Sessions {
    pub(crate) fn new() -> Self {
        Self {
            live: Map::new(),
            last_found: Position::default(),
            incarnations: Arc::default(),
            revoked: Arc::default(),
            reply_bytes: 0,
            digest: 0,
            is_hash_old: false,
        }
    }

    /// No sessions, with the incarnations that a snapshot names.
    pub(crate) fn with_incarnations(incarnations: Vec<Origin>) -> Self {
        Self {
            incarnations: incarnations.into(),
            ..Self::new()
        }
    }

    pub(crate) fn incarnations(&self) -> &[Origin] {
        &self.incarnations
    }

    /// Forgets the tickets of all incarnations: a planted bug.
    pub(crate) fn forget_incarnations(&mut self) {
        self.incarnations = Arc::default();
    }

    /// Sets the number of the write that may run next: a planted bug.
    pub(crate) fn expect_number(&mut self, id: SessionId, number: u64) {
        let _ = self.change_live(id, |live| live.session.next_number = number);
    }

    /// Whether the attachment with this ticket may run. Each attachment runs once, and never after
    /// a later one of the same incarnation (see `Origin::ticket`).
    pub(crate) fn take_ticket(&mut self, origin: Origin) -> bool {
        let same =
            |last: &Origin| (last.node, last.incarnation) == (origin.node, origin.incarnation);
        let incarnations = Arc::make_mut(&mut self.incarnations);
        if let Some(last) = incarnations.iter_mut().find(|last| same(last)) {
            let new = last.ticket < origin.ticket;
            last.ticket = last.ticket.max(origin.ticket);
            return new;
        }
        let of_node = |last: &Origin| last.node == origin.node;
        if incarnations.iter().filter(|last| of_node(last)).count() == INCARNATIONS
            && let Some(oldest) = incarnations.iter().position(of_node)
        {
            incarnations.remove(oldest);
        }
        incarnations.push(origin);
        true
    }

    /// Whether `take_ticket` would refuse this ticket.
    pub(crate) fn is_ticket_taken(&self, origin: Origin) -> bool {
        self.incarnations.iter().any(|last| {
            (last.node, last.incarnation) == (origin.node, origin.incarnation)
                && origin.ticket <= last.ticket
        })
    }

    pub(crate) const fn count(&self) -> u64 {
        self.live.len() as u64
    }

    pub(crate) const fn reply_bytes(&self) -> u64 {
        self.reply_bytes
    }

    /// Whether the digest matches the sessions. This looks at all of them.
    pub(crate) fn is_digest_right(&self) -> bool {
        let add = |sum: u64, live: &Live| sum.wrapping_add(digest(live));
        let answers = self.live.iter().filter_map(|live| live.answers.as_ref());
        self.live.iter().fold(0, add) == self.sum()
            && answers.into_iter().all(|answers| answers.is_digest_right())
    }

    pub(crate) fn digest(&self) -> u64 {
        let sum = self
            .revoked
            .iter()
            .fold(self.sum(), |sum, id| hash::of_words(&[sum, id.0]));
        self.incarnations.iter().fold(sum, |digest, &lifetime| {
            hash::of_words(&words(digest, lifetime))
        })
    }

    /// The sum of the hashes of all sessions as they are.
    fn sum(&self) -> u64 {
        match self.live.at(self.last_found) {
            Some(last) if self.is_hash_old => last.hashed_again(self.digest),
            _ => self.digest,
        }
    }

    /// Brings the hash of the last changed session up to date, before the sessions change in
    /// another way.
    fn hash_last(&mut self) {
        if mem::take(&mut self.is_hash_old) {
            self.live.update(self.last_found, |last| {
                self.digest = last.hashed_again(self.digest);
                last.hash = digest(last);
            });
        }
    }

    pub(crate) fn get(&self, id: SessionId) -> Option<&Session> {
        self.live.get(key(id)).map(|live| &live.session)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (SessionId, &Session)> {
        self.live.iter().map(|live| (live.id, &live.session))
    }

    /// The sessions from this id on, with their kept replies.
    pub(crate) fn from(
        &self,
        id: SessionId,
    ) -> impl Iterator<Item = (SessionId, &Session, Option<&Answers>)> {
        self.live
            .range(key(id))
            .map(|live| (live.id, &live.session, live.answers.as_deref()))
    }

    /// Adds a new session, or one from a snapshot; returns `false` if the id is taken.
    pub(crate) fn insert(
        &mut self,
        id: SessionId,
        session: Session,
        answers: Option<Answers>,
    ) -> bool {
        if self.get(id).is_some() {
            return false;
        }
        self.hash_last();
        let mut live = Live {
            id,
            session,
            answers: answers.map(Arc::new),
            is_imported: false,
            salt: None,
            silent_ms: None,
            hash: 0,
        };
        live.hash = digest(&live);
        self.digest = self.digest.wrapping_add(live.hash);
        self.reply_bytes += live.reply_bytes();
        self.live.insert(live);
        true
    }

    pub(crate) fn is_revoked(&self, id: SessionId) -> bool {
        self.revoked.binary_search(&id).is_ok()
    }

    pub(crate) fn set_revoked(&mut self, id: SessionId, is_revoked: bool) {
        match self.revoked.binary_search(&id) {
            Err(at) if is_revoked && self.get(id).is_some() => {
                Arc::make_mut(&mut self.revoked).insert(at, id)
            }
            Ok(at) if !is_revoked => {
                Arc::make_mut(&mut self.revoked).remove(at);
            }
            _ => {}
        }
    }

    /// Removes the marks of revoked and of silent sessions.
    pub(crate) fn clear_marks(&mut self) {
        self.revoked = Arc::default();
        for (id, _) in Vec::from_iter(self.silent()) {
            self.set_silent_ms(id, None);
        }
    }

    /// The sessions that are marked as silent, with the milliseconds that their marks record.
    pub(crate) fn silent(&self) -> impl Iterator<Item = (SessionId, u64)> {
        self.live
            .iter()
            .filter_map(|live| Some((live.id, live.silent_ms?)))
    }

    pub(crate) fn silent_ms(&self, id: SessionId) -> Option<u64> {
        self.live.get(key(id))?.silent_ms
    }

    pub(crate) fn set_silent_ms(&mut self, id: SessionId, ms: Option<u64>) {
        let _ = self.change_live(id, |live| live.silent_ms = ms);
    }

    pub(crate) fn is_imported(&self, id: SessionId) -> bool {
        self.live.get(key(id)).is_some_and(|live| live.is_imported)
    }

    pub(crate) fn set_imported(&mut self, id: SessionId, is_imported: bool) {
        let _ = self.change_live(id, |live| live.is_imported = is_imported);
    }

    pub(crate) fn salt(&self, id: SessionId) -> Option<NonZeroU64> {
        self.live.get(key(id))?.salt
    }

    pub(crate) fn set_salt(&mut self, id: SessionId, salt: NonZeroU64) {
        let _ = self.change_live(id, |live| live.salt = Some(salt));
    }

    /// Looks a numbered change up, and drops the replies up to `answered`.
    pub(crate) fn recall(&mut self, id: SessionId, number: u64, answered: u64) -> Recall {
        let recall = self.change_live(id, |live| {
            Arc::make_mut(live.answers.get_or_insert_default()).recall(number, answered)
        });
        recall.unwrap_or(Recall::Forgotten)
    }

    /// The result of a numbered change that the session has made before; `None` for a new one.
    pub(crate) fn earlier_result(
        &self,
        id: SessionId,
        number: u64,
    ) -> Option<Result<Response, Error>> {
        match self.live.get(key(id))?.answers.as_ref()?.look_up(number) {
            Recall::New => None,
            Recall::Answered(result) => Some(result),
            Recall::Forgotten => Some(Err(Error::OutcomeUnknown)),
        }
    }

    /// Keeps the reply to the numbered change that has just run.
    pub(crate) fn keep(
        &mut self,
        id: SessionId,
        result: &Result<Response, Error>,
        cache: ReplyCache,
    ) {
        let _ = self.change_live(id, |live| {
            Arc::make_mut(live.answers.get_or_insert_default()).keep(result, cache);
        });
    }

    /// Forgets a session's kept replies: a planted bug.
    pub(crate) fn forget_answers(&mut self, id: SessionId) {
        let _ = self.change_live(id, |live| live.answers = None);
    }

    /// Moves a session to another connection, and returns the earlier connection.
    pub(crate) fn attach(
        &mut self,
        id: SessionId,
        epoch: Index,
        origin: Origin,
        timeout_ms: u32,
    ) -> Option<Origin> {
        let attached = Session {
            timeout_ms,
            epoch,
            origin,
            next_number: 1,
        };
        self.change_live(id, |live| {
            live.silent_ms = None;
            mem::replace(&mut live.session, attached).origin
        })
    }

    /// Whether the write with this number may run. If so, the next write must have the next number.
    pub(crate) fn begin_write(&mut self, id: SessionId, epoch: Index, number: u64) -> bool {
        let Some((position, live)) = self.find(id) else {
            return false;
        };
        if live.session.epoch != epoch || live.session.next_number != number || self.is_revoked(id)
        {
            return false;
        }
        self.change_at(position, |live| live.session.next_number += 1);
        true
    }

    pub(crate) fn close(&mut self, id: SessionId) {
        self.set_revoked(id, false);
        self.hash_last();
        let Some(live) = self.live.remove(key(id)) else {
            return;
        };
        self.digest = self.digest.wrapping_sub(live.hash);
        self.reply_bytes -= live.reply_bytes();
    }

    fn find(&self, id: SessionId) -> Option<(Position, &Live)> {
        match self.live.at(self.last_found) {
            Some(last) if last.id == id => Some((self.last_found, last)),
            _ => self.live.find(key(id)),
        }
    }

    fn change_live<R>(&mut self, id: SessionId, change: impl FnOnce(&mut Live) -> R) -> Option<R> {
        let (position, live) = self.find(id)?;
        let before = live.reply_bytes();
        let (result, after) = self.change_at(position, |live| (change(live), live.reply_bytes()));
        self.reply_bytes = self.reply_bytes - before + after;
        Some(result)
    }

    /// Changes a session, and leaves its hash stale until another one changes.
    fn change_at<R>(&mut self, position: Position, change: impl FnOnce(&mut Live) -> R) -> R {
        if position != self.last_found {
            self.hash_last();
        }
        (self.last_found, self.is_hash_old) = (position, true);
        self.live.update(position, change)
    }
}

impl Live {
    fn reply_bytes(&self) -> u64 {
        self.answers.as_ref().map_or(0, |answers| answers.bytes())
    }

    /// The sum of all sessions' hashes, with this session's current hash replacing its stored
    /// `hash`.
    fn hashed_again(&self, sum: u64) -> u64 {
        sum.wrapping_sub(self.hash).wrapping_add(digest(self))
    }
}

fn digest(live: &Live) -> u64 {
    let session = &live.session;
    let answers = live.answers.as_ref();
    let numbers = [
        live.id.0,
        session.timeout_ms.into(),
        session.epoch.0,
        session.next_number,
        answers.map_or(0, |answers| answers.digest()),
    ];
    let digest = hash::of_words(&words(hash::of_words(&numbers), session.origin));
    let digest = digest ^ live.salt.map_or(0, NonZeroU64::get);
    let digest = live
        .silent_ms
        .map_or(digest, |ms| hash::of_words(&[digest, ms]));
    if live.is_imported { !digest } else { digest }
}

const fn words(before: u64, origin: Origin) -> [u64; 4] {
    [before, origin.node.0, origin.incarnation, origin.ticket]
}

const fn key(id: SessionId) -> Key<'static> {
    Key::least(id.0)
}

impl Item for Live {
    fn key(&self) -> Key<'_> {
        key(self.id)
    }
}

#[cfg(test)]
mod tests;
