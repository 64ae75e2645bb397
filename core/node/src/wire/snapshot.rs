//! Snapshots: the state of the service in parts. A snapshot is a clone of the state machine, and
//! makes each part when it is asked for. The same state gives the same parts on every member.
//!
//! A part is a sequence of items, each with its kind before it: the totals, the removed members if
//! there are any, the sessions by id, the access control lists by number, and the znodes by depth
//! and path. A cursor names the last item of a part.

pub(crate) mod salvage;

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;
use serde::{Deserialize, Serialize, Serializer};

use super::codec::append;
use super::{WireError, format};
use crate::base::id::SessionId;
use crate::base::map::Key;
use crate::request::Acl;
use crate::service::command::Origin;
use crate::service::machine::{Constants, Machine, Members, Retired};
use crate::service::path;
use crate::service::session::{Answers, Session, Sessions};
use crate::service::tree::record::FIRST_TTL_LIKE;
use crate::service::tree::{Loader, Record};

const TOTALS: u8 = 0;
const SESSION: u8 = 1;
const ZNODE: u8 = 2;
const ACL: u8 = 3;
const REMOVED: u8 = 4;
const IMPORTED_SESSION: u8 = 5;
/// An ephemeral znode of an imported session whose id looks like a time to live.
const MARKED_ZNODE: u8 = 6;
/// Follows a session that an administrator has ended.
const REVOKED: u8 = 7;
/// Follows a session whose password is salted.
const SALT: u8 = 8;
/// Follows a session that is marked as silent.
const SILENCE: u8 = 9;

/// The newest format of parts. Each part has the oldest version that can hold its items.
pub(crate) const NEWEST_PART: format::Format = format::Format {
    version: version_of(SILENCE),
    ..format::SNAPSHOT
};

const fn version_of(kind: u8) -> u8 {
    match kind {
        SILENCE => 5,
        SALT => 4,
        REVOKED => 3,
        REMOVED | IMPORTED_SESSION | MARKED_ZNODE => format::SNAPSHOT_OF_LEVEL_3.version,
        _ => format::SNAPSHOT.version,
    }
}

/// Constants, members and checksums of the whole snapshot.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Totals {
    constants: Option<Constants>,
    members: Members,
    incarnations: Vec<Origin>,
    sessions: u64,
    znodes: u64,
    digest: u64,
}

/// The last item of a part, after which the next part begins.
enum Cursor<'a> {
    /// Before the totals.
    Begin,
    Session(SessionId),
    Acl(u32),
    Znode(Key<'a>),
}

impl Machine {
    /// All parts in order, each with whether it is the last one.
    pub fn parts(&self, limit_bytes: u64) -> impl Iterator<Item = (Bytes, bool)> {
        let mut cursor = Some(Bytes::new());
        core::iter::from_fn(move || {
            let (bytes, next) = self.part(&cursor.take()?, limit_bytes);
            cursor = next;
            Some((bytes, cursor.is_none()))
        })
    }

    /// The part after `cursor`, of about `limit_bytes`, and the cursor of the next part; `None`
    /// after the last part. An empty cursor gives the first part, and an invalid cursor a part
    /// without items.
    #[must_use]
    pub fn part(&self, cursor: &[u8], limit_bytes: u64) -> (Bytes, Option<Bytes>) {
        let limit = usize::try_from(limit_bytes).unwrap_or(usize::MAX);
        // The last item goes beyond the limit, and a buffer that grows would be copied.
        let mut out = Vec::with_capacity(limit.min(1 << 20) / 4 * 5 + 1_024);
        out.push(format::SNAPSHOT.version);
        let Some(cursor) = Cursor::read(cursor) else {
            return (out.into(), None);
        };

        if matches!(cursor, Cursor::Begin) {
            let totals = Totals {
                constants: self.constants,
                members: self.members().clone(),
                incarnations: self.sessions.incarnations().into(),
                sessions: self.session_count(),
                znodes: self.tree.count(),
                digest: self.digest(),
            };
            put(TOTALS, &totals, &mut out);
            if !self.members.removed.is_empty() {
                put(REMOVED, &self.members.removed, &mut out);
            }
        }
        let next_session = match cursor {
            Cursor::Begin => Some(SessionId(0)),
            Cursor::Session(last) => Some(SessionId(last.0.saturating_add(1))),
            Cursor::Acl(_) | Cursor::Znode(_) => None,
        };
        for (id, session, answers) in next_session
            .into_iter()
            .flat_map(|id| self.sessions.from(id))
        {
            let mut kind = SESSION;
            if self.sessions.is_imported(id) {
                kind = IMPORTED_SESSION;
            }
            put(kind, &(id, session, answers), &mut out);
            if let Some(salt) = self.sessions.salt(id) {
                put(SALT, &salt, &mut out);
            }
            if let Some(ms) = self.sessions.silent_ms(id) {
                put(SILENCE, &ms, &mut out);
            }
            if self.sessions.is_revoked(id) {
                put(REVOKED, &(), &mut out);
            }
            if limit <= out.len() {
                return (out.into(), Some(Cursor::Session(id).write()));
            }
        }
        let next_acl = match cursor {
            Cursor::Begin | Cursor::Session(_) => Some(0),
            Cursor::Acl(last) => last.checked_add(1),
            Cursor::Znode(_) => None,
        };
        for (number, list) in next_acl.into_iter().flat_map(|from| self.tree.acls(from)) {
            put(ACL, &(number, list), &mut out);
            if limit <= out.len() {
                return (out.into(), Some(Cursor::Acl(number).write()));
            }
        }
        let behind = match cursor {
            Cursor::Znode(key) => Some(key),
            _ => None,
        };
        // Nearly all states have no such session, which avoids decoding each record.
        let has_marked = self.sessions.from(FIRST_TTL_LIKE).next().is_some();
        let (mut znodes, mut buffer) = (self.tree.after(behind).peekable(), Vec::new());
        while let Some(znode) = znodes.next() {
            let record = znode.record(&mut buffer);
            let mut kind = ZNODE;
            if has_marked && record.facts().has_ttl_like_session {
                kind = MARKED_ZNODE;
            }
            put(kind, &Raw(record.bytes()), &mut out);
            if limit <= out.len() && znodes.peek().is_some() {
                return (out.into(), Some(Cursor::Znode(record.key()).write()));
            }
        }
        (out.into(), None)
    }
}

/// Bytes in one piece. serde would write a slice as a sequence of numbers.
struct Raw<'a>(&'a [u8]);

impl Serialize for Raw<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_bytes(self.0)
    }
}

fn put<T: Serialize>(kind: u8, item: &T, out: &mut Vec<u8>) {
    out[0] = out[0].max(version_of(kind));
    out.push(kind);
    append(item, out);
}

impl<'a> Cursor<'a> {
    fn read(bytes: &'a [u8]) -> Option<Self> {
        let Some((kind, rest)) = bytes.split_first() else {
            return Some(Self::Begin);
        };
        let (&number, rest) = rest.split_first_chunk::<8>()?;
        let first = u64::from_be_bytes(number);
        match (*kind, rest) {
            (SESSION, []) => Some(Self::Session(SessionId(first))),
            (ACL, []) => Some(Self::Acl(first.try_into().ok()?)),
            (ZNODE, rest) => Some(Self::Znode(Key { first, rest })),
            _ => None,
        }
    }

    fn write(&self) -> Bytes {
        let (kind, first, rest): (u8, u64, &[u8]) = match self {
            Self::Begin => return Bytes::new(),
            Self::Session(id) => (SESSION, id.0, &[]),
            Self::Acl(number) => (ACL, u64::from(*number), &[]),
            Self::Znode(key) => (ZNODE, key.first, key.rest),
        };
        [&[kind], &first.to_be_bytes()[..], rest].concat().into()
    }
}

/// A state machine that is being built from the parts of a snapshot.
#[derive(Clone)]
pub struct Rebuild {
    machine: Machine,
    totals: Option<Totals>,
    last_session: SessionId,
    /// Absent if the snapshot is only checked.
    loader: Option<Loader>,
    /// If present, only this subtree and the quotas are loaded.
    subtree: Option<String>,
    znodes: u64,
    /// The depth and the path of the last znode.
    last_key: (u64, Vec<u8>),
}

/// Checks a snapshot as [`Rebuild`] does, but keeps none of its znodes.
#[doc(hidden)]
pub fn check(parts: impl Iterator<Item = Bytes>) -> Result<Counts, WireError> {
    let mut rebuild = Rebuild::checker();
    for part in parts {
        rebuild.add(&part)?;
    }
    rebuild.check_totals()?;
    Ok(Counts {
        znodes: rebuild.znodes,
        sessions: rebuild.machine.session_count(),
    })
}

/// Checks a whole snapshot, but keeps only the subtree at `root` and the quotas. The result is good
/// only for reading those.
#[doc(hidden)]
pub fn subtree(parts: impl Iterator<Item = Bytes>, root: &str) -> Result<Machine, WireError> {
    let mut rebuild = Rebuild::new();
    rebuild.subtree = Some(root.into());
    for part in parts {
        rebuild.add(&part)?;
    }
    rebuild.finish()
}

/// What a snapshot holds.
#[doc(hidden)]
pub struct Counts {
    pub znodes: u64,
    pub sessions: u64,
}

impl Rebuild {
    /// A state machine before its first part.
    #[must_use]
    #[allow(clippy::new_without_default)]
    pub fn new() -> Self {
        Self {
            machine: Machine::empty(),
            totals: None,
            last_session: SessionId(0),
            loader: Some(Loader::default()),
            subtree: None,
            znodes: 0,
            last_key: (0, Vec::new()),
        }
    }

    /// Like [`Rebuild::new`], but keeps no znodes.
    pub(crate) fn checker() -> Self {
        Self {
            loader: None,
            ..Self::new()
        }
    }

    /// Like [`Rebuild::new`], but needs no memory for the znodes that `old` has too.
    pub(crate) fn over(old: &Machine) -> Self {
        Self {
            loader: Some(Loader::over(&old.tree)),
            ..Self::new()
        }
    }

    /// Adds the next part.
    ///
    /// # Errors
    /// If the bytes are damaged, or the part cannot follow the previous one.
    pub fn add(&mut self, part: &[u8]) -> Result<(), WireError> {
        let (&version, mut rest) = part.split_first().ok_or(WireError::Empty)?;
        let mut needed = format::SNAPSHOT.version;
        if !(needed..=NEWEST_PART.version).contains(&version) {
            return Err(WireError::Version(version));
        }
        while let Some((&kind, item)) = rest.split_first() {
            needed = needed.max(version_of(kind));
            rest = self.item(kind, item)?;
        }
        if version == needed {
            Ok(())
        } else {
            Err(WireError::Malformed)
        }
    }

    /// The state machine after the last part.
    ///
    /// # Errors
    /// If a part is missing or the digest differs.
    pub fn finish(self) -> Result<Machine, WireError> {
        self.check_totals()?;
        Ok(self.into_machine().0)
    }

    /// The new state, and what is left of the old one. `check_totals` must have succeeded.
    pub(crate) fn into_machine(mut self) -> (Machine, Retired) {
        let old = self
            .loader
            .unwrap_or_default()
            .finish(&mut self.machine.tree);
        (self.machine, Retired(old))
    }

    pub(crate) fn check_totals(&self) -> Result<(), WireError> {
        let machine = &self.machine;
        let totals = self.totals.as_ref().ok_or(WireError::Malformed)?;
        let whole = totals.sessions == machine.session_count()
            && totals.znodes == self.znodes
            && machine.tree.has_no_idle_acl()
            && totals.digest == machine.digest();
        if whole {
            Ok(())
        } else {
            Err(WireError::Malformed)
        }
    }

    /// Abandons the state machine, whose memory the caller drops a few pages at a time.
    #[must_use]
    pub fn retire(self) -> Retired {
        Retired(self.loader.unwrap_or_default().retire())
    }

    fn add_znode(&mut self, kind: u8, bytes: &[u8]) -> Option<()> {
        let (record, facts, data) = Record::parse(bytes)?;
        let (key, data_len) = (record.key(), data.map_or(0, <[u8]>::len));
        let (depth, last) = &mut self.last_key;
        let tree = &mut self.machine.tree;
        // Ascending keys also rule out duplicates.
        if (key.first, key.rest) <= (*depth, last)
            || facts.has_ttl_like_session != (kind == MARKED_ZNODE)
            || !tree.restore(record, &facts, data_len)
        {
            return None;
        }
        *depth = key.first;
        last.clear();
        last.extend_from_slice(key.rest);
        self.znodes += 1;
        let is_within = |root: &str| {
            let rest = record.path().strip_prefix(root);
            rest.is_some_and(|rest| root == "/" || rest.is_empty() || rest.starts_with('/'))
        };
        let is_wanted = |root| is_within(root) || is_within(path::QUOTA);
        if let Some(loader) = &mut self.loader
            && self.subtree.as_deref().is_none_or(is_wanted)
        {
            tree.index_by_owner(record, &facts);
            loader.push(record, data_len);
        }
        Some(())
    }

    /// Adds one item, and returns the bytes after it.
    fn item<'a>(&mut self, kind: u8, bytes: &'a [u8]) -> Result<&'a [u8], WireError> {
        let machine = &mut self.machine;
        match (kind, &self.totals) {
            (TOTALS, None) => {
                let (mut totals, rest) = take::<Totals>(bytes)?;
                machine.constants = totals.constants;
                machine.members = Arc::new(mem::take(&mut totals.members));
                machine.sessions = Sessions::with_incarnations(mem::take(&mut totals.incarnations));
                self.totals = Some(totals);
                Ok(rest)
            }
            (REMOVED, Some(_)) if self.znodes == 0 => {
                let (removed, rest) = take::<Vec<_>>(bytes)?;
                if removed.is_empty() {
                    return Err(WireError::Malformed);
                }
                Arc::make_mut(&mut machine.members).removed = removed;
                Ok(rest)
            }
            (SESSION | IMPORTED_SESSION, Some(_)) if self.znodes == 0 => {
                let ((id, session, kept), rest) =
                    take::<(SessionId, Session, Option<Answers>)>(bytes)?;
                let answers = match kept {
                    Some(kept) => Some(kept.restored().ok_or(WireError::Malformed)?),
                    None => None,
                };
                if id <= self.last_session || !machine.sessions.insert(id, session, answers) {
                    return Err(WireError::Malformed);
                }
                if kind == IMPORTED_SESSION {
                    machine.sessions.set_imported(id, true);
                }
                self.last_session = id;
                Ok(rest)
            }
            (REVOKED, Some(_)) if self.znodes == 0 => {
                machine.sessions.set_revoked(self.last_session, true);
                Ok(bytes)
            }
            (SALT, Some(_)) if self.znodes == 0 => {
                let (salt, rest) = take(bytes)?;
                machine.sessions.set_salt(self.last_session, salt);
                Ok(rest)
            }
            (SILENCE, Some(_)) if self.znodes == 0 => {
                let (ms, rest) = take(bytes)?;
                machine.sessions.set_silent_ms(self.last_session, Some(ms));
                Ok(rest)
            }
            (ACL, Some(_)) if self.znodes == 0 => {
                let ((number, list), rest) = take::<(u32, Vec<Acl>)>(bytes)?;
                if machine.tree.restore_acl(number, &list) {
                    Ok(rest)
                } else {
                    Err(WireError::Malformed)
                }
            }
            (ZNODE | MARKED_ZNODE, Some(_)) => {
                let (bytes, rest) = take::<&[u8]>(bytes)?;
                self.add_znode(kind, bytes).ok_or(WireError::Malformed)?;
                Ok(rest)
            }
            _ => Err(WireError::Malformed),
        }
    }
}

fn take<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<(T, &'a [u8]), WireError> {
    postcard::take_from_bytes(bytes).map_err(|_| WireError::Malformed)
}
