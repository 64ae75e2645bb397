//! The state machine of the service: applies commands to znodes and sessions, and answers reads.
//! Members that apply the same commands at the same indexes are in the same state.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::num::NonZeroU64;

use bytes::Bytes;
use hmac::{Hmac, Mac};
use sha2::Sha256;

use crate::base::hash;
use crate::base::id::{Index, SessionId};
use crate::base::time::Time;
use crate::config::{Flaw, LARGE_REPLY_CACHE_LEVEL, SALTED_PASSWORDS_LEVEL, SESSIONLESS_LEVEL};
use crate::members::Configuration;
use crate::request::{
    self, Acl, Error, Expected, Identity, List, Listed, Op, Password, Read, ReadKind, ReplyCache,
    Response,
};
use crate::service::acl;
use crate::service::command::{
    Applied, Asker, Change, IdleSession, LogCommand, Origin, WriteRequest,
};
use crate::service::path;
use crate::service::session::{Recall, Session, Sessions};
pub use crate::service::stored::{StoredStat, StoredZnode};
use crate::service::tree::{self, Facts, Record, Tree};
use crate::service::znode_write::{Numbers, ZnodeOps, ZnodeWrite};

mod cleaning;
mod cost;
mod filter;
pub(crate) mod imported;
mod members;
mod mirror;
mod reconfig;
mod stored;
mod transaction;

pub use cleaning::Cursor;
pub(crate) use cleaning::{Search, Slice};
pub(crate) use cost::{cost_of_path, cost_of_reply};
pub use imported::ImportedSession;
pub use members::{Members, Pending};
use transaction::Transaction;

/// The feature level of data that no entry has raised.
pub(crate) const FIRST_LEVEL: u32 = 1;
/// Estimated bytes of a listed child in addition to its name and data.
const LISTED: u64 = 80;

/// The replicated state. A clone shares everything and costs next to nothing.
#[derive(Clone)]
#[doc(alias = "StateMachine")]
pub struct Machine {
    pub(crate) constants: Option<Constants>,
    pub(crate) sessions: Sessions,
    pub(crate) tree: Tree,
    pub(crate) members: Arc<Members>,
}

/// An abandoned version of the state, which drops its memory a few pages at a time.
#[derive(Clone)]
pub struct Retired(pub(crate) tree::Retired);

impl Retired {
    /// Drops up to `pages` pages of 64 znodes, and returns whether more are left. The number is
    /// rounded up to a multiple of 16.
    pub fn drop_pages(&mut self, pages: usize) -> bool {
        self.0.drop_pages(pages.div_ceil(tree::SLOTS))
    }
}

/// The constants of the cluster, set by `LogCommand::Init`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
pub(crate) struct Constants {
    /// The key of the session passwords.
    pub(crate) secret: [u8; 32],
    /// The feature level of the replicated state.
    pub(crate) features: u32,
    /// The greatest number of elements in a path.
    pub(crate) max_depth: u32,
}

/// A client's write, in each form that a log entry can give it.
enum Write<'a> {
    /// A request, and whether its creates may inherit.
    Plain(&'a WriteRequest, bool),
    /// Operations borrowed from the log, and memory for the path of their first change.
    Borrowed(&'a ZnodeWrite<'a>, String),
}

impl Machine {
    /// The state before the first command: the four znodes of the system.
    #[must_use]
    #[allow(clippy::new_without_default)]
    pub fn new() -> Self {
        let mut machine = Self::empty();
        let mut put = |path, facts| {
            machine.tree.put(Record::new(path, &facts, Some(&[])));
        };
        let plain = |num_children| Facts {
            num_children,
            ..Facts::default()
        };
        put("/", plain(1));
        put(path::ZOOKEEPER, plain(2));
        put(path::QUOTA, plain(0));
        let config = Facts {
            acl: machine.tree.acl_number(&acl::read_only()),
            aversion: -1,
            ..Facts::default()
        };
        machine
            .tree
            .put(Record::new(path::CONFIG, &config, Some(&[])));
        machine.tree.sweep_acls();
        machine
    }

    /// A state without any znode, which a snapshot then fills.
    pub(crate) fn empty() -> Self {
        Self {
            constants: None,
            sessions: Sessions::new(),
            tree: Tree::new(),
            members: Arc::default(),
        }
    }

    /// Applies the command of the log entry at `index`, with the entry's timestamp. Every command
    /// gives a result, also an invalid one. Changes of the tree are appended to `changes`.
    pub fn execute(
        &mut self,
        index: Index,
        stamp: Time,
        command: &LogCommand,
        changes: &mut Vec<Change>,
    ) -> Applied {
        let applied = self.run(index, stamp, command, changes);
        self.tree.sweep_acls();
        applied
    }

    /// Applies the command of the log entry at `index`, as `apply` does, if it writes znodes. `ids`
    /// are the client's identities, and `spare` is memory for the path of the first change.
    pub(crate) fn apply_znode_write(
        &mut self,
        moment: (Index, u64),
        write: &ZnodeWrite<'_>,
        ids: &[Identity],
        changes: &mut Vec<Change>,
        spare: String,
    ) -> Applied {
        let attachment = (write.session, write.epoch, write.number);
        let write = Write::Borrowed(write, spare);
        self.write(moment, attachment, ids, write, changes)
    }

    fn run(
        &mut self,
        index: Index,
        stamp: Time,
        command: &LogCommand,
        changes: &mut Vec<Change>,
    ) -> Applied {
        let moment = (index, stamp.as_ms());
        match command {
            &LogCommand::Init {
                secret,
                features,
                max_depth,
                ref members,
            } => {
                let constants = Constants {
                    secret,
                    features,
                    max_depth,
                };
                self.initialise(moment, constants, members, changes);
                Applied::Nothing
            }
            &LogCommand::Open {
                origin,
                timeout_ms,
                ref replaces,
            } => self.open(moment, origin, timeout_ms, replaces, changes),
            &LogCommand::Attach {
                origin,
                session,
                password,
                timeout_ms,
            } => self.attach(index, origin, session, &password, timeout_ms),
            &LogCommand::Write {
                session,
                epoch,
                number,
                ref ids,
                ref request,
                inherits,
            } => {
                let (attachment, write) =
                    ((session, epoch, number), Write::Plain(request, inherits));
                self.write(moment, attachment, ids, write, changes)
            }
            &LogCommand::SessionlessWrite {
                origin,
                ref ids,
                ref op,
                expected,
                inherits,
            } => {
                if !self.sessions.take_ticket(origin) {
                    return Applied::Nothing;
                }
                let op = self.expecting(op.clone(), expected);
                let transaction = self.transaction(moment, SessionId(0), ids, changes);
                let result = transaction.inheriting(inherits).op(&op);
                Applied::WroteSessionless { origin, result }
            }
            &LogCommand::RaiseLevel { level } => {
                self.raise_level(level);
                Applied::Nothing
            }
            LogCommand::Reconfigure { origin, request } => self.operate(index, *origin, request),
            &LogCommand::EndSession {
                origin,
                session,
                at_once,
            } => self.revoke(moment, origin, session, at_once, changes),
            LogCommand::MarkSilent { sessions, .. } => {
                for idle in sessions {
                    if self.is_in_epoch(idle) {
                        self.sessions.set_silent_ms(idle.session, Some(idle.ms));
                    }
                }
                Applied::Nothing
            }
            LogCommand::MarkHeard { sessions } => {
                for session in sessions {
                    self.sessions.set_silent_ms(*session, None);
                }
                Applied::Nothing
            }
            &LogCommand::Abandon { change } => self.abandon(change),
            LogCommand::Clean { znodes } => {
                self.transaction(moment, SessionId(0), &[], changes)
                    .clean(znodes);
                Applied::Nothing
            }
            LogCommand::Expire { sessions, .. } => self.expire(moment, sessions, changes),
            LogCommand::Mirror { origin, request } => self.mirror(*origin, request, changes),
        }
    }

    /// Raises the feature level. It never falls.
    pub(crate) fn raise_level(&mut self, level: u32) {
        if let Some(constants) = &mut self.constants {
            constants.features = constants.features.max(level);
        }
    }

    /// Replaces the key of the session passwords, so that no existing session can be attached
    /// again.
    pub(crate) fn replace_secret(&mut self, secret: [u8; 32]) {
        if let Some(constants) = &mut self.constants {
            constants.secret = secret;
        }
        self.revoke_imported_passwords();
        // The sessions' marks are redundant now.
        self.sessions.clear_marks();
    }

    /// Whether `LogCommand::Init` has been applied. Sessions can only be opened after it.
    #[must_use]
    pub const fn initialised(&self) -> bool {
        self.constants.is_some()
    }

    /// The feature level of the replicated state; 0 before `LogCommand::Init`.
    #[must_use]
    pub fn features(&self) -> u32 {
        self.constants.map_or(0, |constants| constants.features)
    }

    /// How many replies a session keeps. A server announces this to its clients.
    #[must_use]
    pub fn reply_cache(&self) -> ReplyCache {
        if self.features() >= LARGE_REPLY_CACHE_LEVEL {
            ReplyCache::LARGE
        } else {
            ReplyCache::SMALL
        }
    }

    /// Whether a client can write without a session.
    #[must_use]
    pub fn accepts_sessionless_writes(&self) -> bool {
        self.features() >= SESSIONLESS_LEVEL
    }

    /// Whether the log may have conditions, and creates that inherit their ACL.
    #[must_use]
    pub fn has_conditions(&self) -> bool {
        self.features() >= request::CONDITIONS_LEVEL
    }

    /// Gives an operation the wrong version if its znode is not the expected one. It then fails
    /// with `BadVersion`, and as usual only after its permission has been checked.
    fn expecting(&self, mut op: Op, expected: Option<Expected>) -> Op {
        if let Op::SetData { path, version, .. } | Op::Delete { path, version } = &mut op
            && let Some(expected) = expected
            && let Some(stat) = self.tree.get(path).map(|znode| znode.stat())
            && !expected.matches(&stat)
        {
            *version = if stat.version < 0 { 0 } else { i32::MIN };
        }
        op
    }

    /// Answers a read from this state, for a session with these identities. The caller registers
    /// the watch: after a successful read, and after an `exists` that fails with `NoNode`.
    ///
    /// # Errors
    /// `NoNode`, `NoAuth`, or `BadArguments` for an empty path, and for an `exists` with a NUL in
    /// its path.
    pub fn read(
        &self,
        session: SessionId,
        read: &Read,
        ids: &[Identity],
    ) -> Result<Response, Error> {
        let path = &*read.path;
        if read.kind == ReadKind::Ephemerals {
            return Ok(Response::Paths(self.own_ephemerals(session, path)));
        }
        // ZooKeeper checks the path of an `exists` only; other reads of such a path find no znode.
        let is_odd = read.kind == ReadKind::Exists && path.contains('\0');
        if path.is_empty() || is_odd {
            return Err(Error::BadArguments);
        }
        let wanted = match read.kind {
            ReadKind::Acl => Acl::READ | Acl::ADMIN,
            _ => Acl::READ,
        };
        let (facts, data) = self.open_znode(path, wanted, ids)?;
        let stat = facts.stat(data);
        Ok(match read.kind {
            ReadKind::Exists => Response::Stat(stat),
            ReadKind::Data => Response::Data {
                data: data.map(Bytes::copy_from_slice),
                stat,
            },
            ReadKind::Acl => Response::Acl {
                acl: match self.tree.acl(facts.acl) {
                    None => [Acl::open()].into(),
                    Some(list) if acl::permits(list, ids, Acl::ADMIN) => list.to_vec(),
                    Some(list) => acl::masked(list),
                },
                stat,
            },
            ReadKind::Children => {
                let mut names = Vec::with_capacity(stat.num_children as usize);
                let children = self.tree.named_children(path, "");
                children.for_each(|(name, _)| names.push(text(name).into()));
                Response::Children { names, stat }
            }
            ReadKind::Descendants => {
                let count = self.tree.count_below(path);
                Response::Count(u32::try_from(count).unwrap_or(u32::MAX))
            }
            ReadKind::Ephemerals => Response::Paths(Vec::new()),
        })
    }

    /// Metadata and data of the znode at `path`, for a client with these identities that wants any
    /// of these permissions.
    pub(crate) fn open_znode(
        &self,
        path: &str,
        wanted: u32,
        ids: &[Identity],
    ) -> Result<(Facts, Option<&[u8]>), Error> {
        let (facts, data) = self.tree.get(path).ok_or(Error::NoNode)?.open();
        match self.tree.acl(facts.acl) {
            Some(list) if !acl::permits(list, ids, wanted) => Err(Error::NoAuth),
            _ => Ok((facts, data)),
        }
    }

    /// Answers a list from this state, with a page of about `most_bytes`. Children that these
    /// identities may not read come without data.
    ///
    /// # Errors
    /// `NoNode` if the parent does not exist, `NoAuth` if the client may not read it.
    pub fn list(&self, list: &List, ids: &[Identity], most_bytes: u64) -> Result<Response, Error> {
        let mut verdicts = acl::Verdicts::default();
        let mut may_read = |facts: &Facts| {
            let acl = self.tree.acl(facts.acl);
            acl.is_none_or(|acl| verdicts.permits(acl, ids, Acl::READ))
        };
        let (parent, data) = self.open_znode(&list.path, Acl::READ, ids)?;
        let stat = parent.stat(data);
        let from = list.after.as_str().max(&list.prefix);
        let mut children = self
            .tree
            .named_children(&list.path, from)
            .skip_while(|(name, _)| *name == list.after.as_bytes())
            .take_while(|(name, _)| name.starts_with(list.prefix.as_bytes()))
            .peekable();
        let (mut znodes, mut bytes) = (Vec::new(), 0);
        while znodes.len() < list.limit as usize
            && bytes < most_bytes
            && let Some((name, child)) = children.next()
        {
            let (facts, data) = child.open();
            let stat = facts.stat(data);
            let data = data.filter(|_| list.data && may_read(&facts));
            bytes += (name.len() + data.map_or(0, <[u8]>::len)) as u64 + LISTED;
            let (name, data) = (text(name).into(), data.map(Bytes::copy_from_slice));
            znodes.push(Listed { name, stat, data });
        }
        let more = children.peek().is_some();
        Ok(Response::Page { znodes, stat, more })
    }

    /// The session's own ephemeral znodes whose paths start with this prefix. As in ZooKeeper, the
    /// prefix may end within a path element, and a blank prefix matches every path.
    fn own_ephemerals(&self, session: SessionId, prefix: &str) -> Vec<String> {
        let prefix = match prefix.trim() {
            "" | "/" => "",
            _ => prefix,
        };
        self.tree
            .ephemerals_from(session, prefix)
            .take_while(|path| path.starts_with(prefix))
            .map(String::from)
            .collect()
    }

    /// The live sessions, ordered by id.
    pub fn sessions(&self) -> impl Iterator<Item = (SessionId, &Session)> {
        self.sessions.iter()
    }

    /// The sessions that are marked as silent, with the milliseconds that their marks record.
    #[doc(hidden)]
    pub fn silent_sessions(&self) -> impl Iterator<Item = (SessionId, u64)> {
        self.sessions.silent()
    }

    /// The number of live sessions.
    #[must_use]
    pub const fn session_count(&self) -> u64 {
        self.sessions.count()
    }

    /// The live session with this id.
    #[must_use]
    pub fn session(&self, id: SessionId) -> Option<&Session> {
        self.sessions.get(id)
    }

    /// The paths of a session's ephemeral znodes, in byte order.
    pub fn ephemerals(&self, id: SessionId) -> impl Iterator<Item = &str> {
        self.tree.ephemerals(id)
    }

    /// Whether all clients may read everything, and no list names a user.
    #[must_use]
    pub fn hides_nothing(&self) -> bool {
        self.tree.acls(0).all(|(_, list)| {
            let names_no_user = list.iter().all(|entry| entry.scheme == "world");
            names_no_user && acl::permits(list, &[], Acl::READ)
        })
    }

    /// The znodes.
    #[must_use]
    pub const fn tree(&self) -> &Tree {
        &self.tree
    }

    /// Abandons this version of the state. The caller drops its pages with `Retired::drop_pages`, a
    /// few at a time, so that the end of a snapshot does not stall the node.
    #[must_use]
    pub fn retire(self) -> Retired {
        Retired(self.tree.retire())
    }

    /// Whether the incremental digests match the state. This looks at everything, so only debug
    /// builds check it now and then.
    #[must_use]
    pub fn is_digest_right(&self) -> bool {
        self.tree.is_digest_right() && self.sessions.is_digest_right()
    }

    /// The digest of the whole replicated state. `apply` keeps it up to date.
    #[must_use]
    pub fn digest(&self) -> u64 {
        let constants = self.constants.map_or(0, |constants| {
            let numbers = [constants.features.into(), constants.max_depth.into()];
            hash::of_bytes(&constants.secret) ^ hash::of_words(&numbers)
        });
        let (sessions, tree) = (self.sessions.digest(), self.tree.digest());
        hash::of_words(&[constants, sessions, tree, self.members.digest()])
    }

    /// Sets the constants and the first members. Only the first `Init` of the log counts.
    fn initialise(
        &mut self,
        moment: (Index, u64),
        constants: Constants,
        members: &Configuration,
        changes: &mut Vec<Change>,
    ) {
        if self.constants.is_some() {
            return;
        }
        self.constants = Some(constants);
        if !members.members().is_empty() {
            // No client waits for this result.
            let _ = self.settle_members(moment, members.clone(), changes);
        }
    }

    fn open(
        &mut self,
        moment: (Index, u64),
        origin: Origin,
        timeout_ms: u32,
        replaces: &Option<(SessionId, Password)>,
        changes: &mut Vec<Change>,
    ) -> Applied {
        let epoch = moment.0;
        let session = self.free_id(epoch);
        // A copy of the data repeats the index, but neither the time nor the node's incarnation.
        let salt = NonZeroU64::new(hash::of_words(&[moment.1, origin.incarnation]))
            .filter(|_| self.features() >= SALTED_PASSWORDS_LEVEL);
        let Some(password) = self.password(session, salt) else {
            return Applied::Nothing;
        };
        if !self.sessions.take_ticket(origin) {
            return Applied::Nothing;
        }
        let own = |(old, password): &(SessionId, Password)| {
            let own = self.session(*old).is_some() && self.is_password(*old, password);
            own.then_some(*old)
        };
        let replaced = replaces.as_ref().and_then(own);
        if let Some(old) = replaced {
            self.end(moment, old, changes);
        }
        self.sessions.insert(
            session,
            Session {
                timeout_ms,
                epoch,
                origin,
                next_number: 1,
            },
            None,
        );
        if let Some(salt) = salt {
            self.sessions.set_salt(session, salt);
        }
        Applied::Attached {
            origin,
            session,
            epoch,
            timeout_ms,
            password,
            moved_from: None,
            replaced,
        }
    }

    fn attach(
        &mut self,
        epoch: Index,
        origin: Origin,
        session: SessionId,
        password: &Password,
        timeout_ms: u32,
    ) -> Applied {
        if !self.initialised() || !self.sessions.take_ticket(origin) {
            return Applied::Nothing;
        }
        if self.session(session).is_none()
            || self.sessions.is_revoked(session)
            || !self.is_password(session, password)
        {
            return Applied::Refused { origin };
        }
        let moved_from = self.sessions.attach(session, epoch, origin, timeout_ms);
        let password = *password;
        Applied::Attached {
            origin,
            session,
            epoch,
            timeout_ms,
            password,
            moved_from,
            replaced: None,
        }
    }

    /// Runs a client's write, named by its session, its epoch and its number. Every write passes
    /// through here.
    fn write(
        &mut self,
        moment: (Index, u64),
        (session, epoch, number): (SessionId, Index, u64),
        ids: &[Identity],
        write: Write<'_>,
        changes: &mut Vec<Change>,
    ) -> Applied {
        if !self.sessions.begin_write(session, epoch, number) {
            return Applied::Nothing;
        }
        let result = match write {
            Write::Borrowed(write, spare) => self.once(session, write.once, |machine| {
                let transaction = machine.transaction(moment, session, ids, changes);
                let mut transaction = transaction.inheriting(write.inherits);
                transaction.spare = spare;
                match &write.ops {
                    ZnodeOps::One(op) => transaction.znode_op(op),
                    ZnodeOps::Multi(ops) => Ok(transaction.znode_multi(ops)),
                }
            }),
            Write::Plain(WriteRequest::Op(op), inherits) => {
                let transaction = self.transaction(moment, session, ids, changes);
                transaction.inheriting(inherits).op(op)
            }
            Write::Plain(WriteRequest::Multi(ops), inherits) => {
                let transaction = self.transaction(moment, session, ids, changes);
                Ok(transaction.inheriting(inherits).multi(ops))
            }
            Write::Plain(WriteRequest::Once(once), inherits) => {
                let (number, answered) = (once.number, once.answered);
                self.once(session, Some(Numbers { number, answered }), |machine| {
                    let transaction = machine.transaction(moment, session, ids, changes);
                    let transaction = transaction.inheriting(inherits);
                    match &once.change {
                        request::Change::One(op) => transaction.op(op),
                        request::Change::All(ops) => Ok(transaction.multi(ops)),
                    }
                })
            }
            Write::Plain(WriteRequest::Close, _) => {
                self.end(moment, session, changes);
                Ok(Response::Closed)
            }
            Write::Plain(WriteRequest::Reconfig(request), _) => {
                let asker = Asker::Client {
                    session,
                    epoch,
                    number,
                };
                return self.reconfig(moment.0, asker, ids, request);
            }
        };
        self.tree.sweep_acls();
        Applied::Wrote {
            session,
            epoch,
            number,
            result,
        }
    }

    /// Whether a session still has the epoch in which the leader found it silent.
    pub(crate) fn is_in_epoch(&self, idle: &IdleSession) -> bool {
        self.session(idle.session)
            .is_some_and(|known| known.epoch == idle.epoch)
    }

    fn expire(
        &mut self,
        moment: (Index, u64),
        sessions: &[IdleSession],
        changes: &mut Vec<Change>,
    ) -> Applied {
        let mut ended = Vec::new();
        for idle in sessions {
            if self.is_in_epoch(idle) {
                self.sessions.close(idle.session);
                ended.push(idle.session);
            }
        }
        self.transaction(moment, SessionId(0), &[], changes)
            .end_sessions(&ended);
        Applied::Expired { sessions: ended }
    }

    fn revoke(
        &mut self,
        moment: (Index, u64),
        origin: Origin,
        session: SessionId,
        at_once: bool,
        changes: &mut Vec<Change>,
    ) -> Applied {
        if self.sessions.take_ticket(origin) && self.session(session).is_some() {
            if at_once {
                self.end(moment, session, changes);
                return Applied::Expired {
                    sessions: [session].into(),
                };
            }
            self.sessions.set_revoked(session, true);
        }
        Applied::Nothing
    }

    /// Runs a change. If it is numbered and has run before, repeats its first result instead.
    fn once(
        &mut self,
        session: SessionId,
        numbers: Option<Numbers>,
        run: impl FnOnce(&mut Self) -> Result<Response, Error>,
    ) -> Result<Response, Error> {
        let Some(Numbers { number, answered }) = numbers else {
            return run(self);
        };
        match self.sessions.recall(session, number, answered) {
            Recall::Answered(result) => result,
            Recall::Forgotten => Err(Error::OutcomeUnknown),
            Recall::New => {
                let result = run(self);
                let cache = if Flaw::WritesOutrunReplies.is(self.tree.flaw) {
                    ReplyCache::SMALL
                } else {
                    self.reply_cache()
                };
                self.sessions.keep(session, &result, cache);
                result
            }
        }
    }

    fn end(&mut self, moment: (Index, u64), session: SessionId, changes: &mut Vec<Change>) {
        self.transaction(moment, session, &[], changes)
            .end_sessions(&[session]);
        self.sessions.close(session);
    }

    fn transaction<'a>(
        &'a mut self,
        moment: (Index, u64),
        session: SessionId,
        ids: &'a [Identity],
        changes: &'a mut Vec<Change>,
    ) -> Transaction<'a> {
        let max_depth = self.constants.map_or(0, |constants| constants.max_depth);
        Transaction::new(&mut self.tree, changes, moment, (session, ids), max_depth)
    }

    /// The session's password: a keyed hash of its id, which every member can check and no client
    /// can forge. `None` before `LogCommand::Init`.
    fn password(&self, session: SessionId, salt: Option<NonZeroU64>) -> Option<Password> {
        self.keyed(session, salt)?
            .finalize()
            .into_bytes()
            .first_chunk()
            .copied()
    }

    /// Compares in constant time.
    pub(crate) fn is_password(&self, session: SessionId, password: &Password) -> bool {
        if self.sessions.is_imported(session) {
            // Anyone can compute this password, so timing gives nothing away.
            return *password == imported::password(session);
        }
        self.keyed(session, self.sessions.salt(session))
            .is_some_and(|hash| hash.verify_truncated_left(password).is_ok())
    }

    fn keyed(&self, session: SessionId, salt: Option<NonZeroU64>) -> Option<Hmac<Sha256>> {
        let mut hash = Hmac::<Sha256>::new_from_slice(&self.constants?.secret).ok()?;
        hash.update(&session.0.to_be_bytes());
        if let Some(salt) = salt {
            hash.update(&salt.get().to_be_bytes());
        }
        Some(hash)
    }
}

/// A name from the tree, which holds only valid paths.
fn text(name: &[u8]) -> &str {
    str::from_utf8(name).unwrap_or_default()
}

#[cfg(test)]
mod tests;
