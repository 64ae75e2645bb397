//! One znode, packed into one piece of shared memory: its key, its counters and its data.
//!
//! A snapshot carries the same bytes, and the digest hashes them, so the layout is frozen with the snapshot
//! format.
//!
//! ```text
//! depth  path length  path  czxid  mzxid-czxid  pzxid-czxid  ctime  mtime-ctime
//! version  counter  children  aversion  owner  acl  data length + 1, or 0 for null  data
//! ```
//!
//! All numbers are LEB128. Differences wrap around, and 32-bit numbers are taken as unsigned. From feature level 3 on, bit 32
//! of `acl` is [`Facts::has_ttl_like_session`].

use alloc::sync::Arc;
use core::iter;
use core::str;

use crate::base::id::{Index, SessionId};
use crate::base::map::{Item, Key};
use crate::base::varint::{self, Reader};
use crate::request::{MAX_TTL_MS, Stat};
use crate::service::path;

/// The twelve numbers after the path.
type Numbers = varint::Numbers<{ 12 * varint::LONGEST }>;

/// A znode. A change makes a new record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Record(Arc<[u8]>);

/// The metadata of a znode, without path and data.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct Facts {
    pub(crate) czxid: Index,
    pub(crate) mzxid: Index,
    pub(crate) pzxid: Index,
    pub(crate) ctime_ms: u64,
    pub(crate) mtime_ms: u64,
    pub(crate) version: i32,
    /// The number of children that were ever created below the znode: the source of sequence numbers.
    pub(crate) counter: i32,
    pub(crate) num_children: u32,
    pub(crate) aversion: i32,
    /// The owner in ZooKeeper's form, which also says when the znode is deleted: 0, the session of an
    /// ephemeral znode, 2^63 for a container, or 0xFF0000 followed by the 40 bits of a
    /// time to live.
    pub(crate) owner: SessionId,
    /// Whether `owner` is a session although it has the form of a time to live. Only imported sessions have such ids.
    pub(crate) has_ttl_like_session: bool,
    /// The number of the access control list; 0 is `world:anyone` with all permissions.
    pub(crate) acl: u32,
}

/// The event that ends a znode.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Life {
    /// The znode stays until a client deletes it.
    Persistent,
    /// The znode is deleted with this session.
    Ephemeral(SessionId),
    /// The znode is deleted after its last child.
    Container,
    /// The znode is deleted when it has no children and its data is older than this, in milliseconds.
    Ttl(u64),
}

const CONTAINER: u64 = 1 << 63;
const TTL: u64 = 0xFF << 56;
const TTL_LIKE_SESSION: u64 = 1 << 32;
/// The lowest id that has the form of a time to live.
pub(crate) const FIRST_TTL_LIKE: SessionId = SessionId(TTL);

/// Whether this id has the form of a time to live.
pub(crate) const fn is_ttl_like(id: SessionId) -> bool {
    id.0 & !MAX_TTL_MS == TTL
}

impl Life {
    pub(crate) const fn owner(self) -> SessionId {
        SessionId(match self {
            Self::Persistent => 0,
            Self::Ephemeral(session) => session.0,
            Self::Container => CONTAINER,
            Self::Ttl(ms) => TTL | ms,
        })
    }

    /// Whether this is a session that `owner` alone would turn into a time to live.
    pub(crate) const fn is_ttl_like_session(self) -> bool {
        matches!(self, Self::Ephemeral(session) if is_ttl_like(session))
    }

    const fn of(owner: SessionId) -> Self {
        match owner.0 {
            0 => Self::Persistent,
            CONTAINER => Self::Container,
            ttl if is_ttl_like(owner) => Self::Ttl(ttl & MAX_TTL_MS),
            _ => Self::Ephemeral(owner),
        }
    }
}

impl Facts {
    pub(crate) const fn life(&self) -> Life {
        match self.has_ttl_like_session {
            true => Life::Ephemeral(self.owner),
            false => Life::of(self.owner),
        }
    }

    /// The Stat, as ZooKeeper shows it. `cversion` counts creates and deletes of children; only creates are
    /// stored, and the deletes follow from the number of children.
    pub(crate) fn stat(&self, data: Option<&[u8]>) -> Stat {
        let num_children = self.num_children as i32;
        Stat {
            czxid: self.czxid,
            mzxid: self.mzxid,
            ctime_ms: self.ctime_ms,
            mtime_ms: self.mtime_ms,
            version: self.version,
            cversion: self.counter.wrapping_mul(2).wrapping_sub(num_children),
            aversion: self.aversion,
            ephemeral_owner: match self.life() {
                Life::Ephemeral(session) => session,
                // Clients see no owner: the mark of a container would be taken for a session (ClickHouse PR
                // 108908).
                _ => SessionId(0),
            },
            data_length: data.map_or(0, |data| i32::try_from(data.len()).unwrap_or(i32::MAX)),
            num_children,
            pzxid: self.pzxid,
        }
    }
}

impl Record {
    pub(crate) fn new(path: &str, facts: &Facts, data: Option<&[u8]>) -> Self {
        let (front, numbers) = (numbers_before(path), numbers_of(facts, data));
        Self::joined([
            front.bytes(),
            path.as_bytes(),
            numbers.bytes(),
            data.unwrap_or_default(),
        ])
    }

    fn joined(pieces: [&[u8]; 4]) -> Self {
        let len = pieces.iter().map(|piece| piece.len()).sum();
        let mut bytes: Arc<[u8]> = iter::repeat_n(0, len).collect();
        if let Some(bytes) = Arc::get_mut(&mut bytes) {
            fill(bytes, &pieces);
        }
        Self(bytes)
    }

    /// Changes the metadata and the data. Mostly the length stays, and no snapshot shares the memory: then the record
    /// stays where it is.
    pub(crate) fn set(&mut self, facts: &Facts, data: Option<&[u8]>) {
        let numbers = numbers_of(facts, data);
        let pieces = [numbers.bytes(), data.unwrap_or_default()];
        let kept = self.front().len();
        let len = kept + pieces[0].len() + pieces[1].len();
        match Arc::get_mut(&mut self.0) {
            Some(bytes) if bytes.len() == len => fill(&mut bytes[kept..], &pieces),
            _ => *self = Self::joined([self.front(), pieces[0], pieces[1], &[]]),
        }
    }

    /// As `set`, but the data stays.
    pub(crate) fn set_facts(&mut self, facts: &Facts) {
        let data = self.data();
        let numbers = numbers_of(facts, data);
        let data = data.unwrap_or_default();
        let (kept, data_at) = (self.front().len(), self.0.len() - data.len());
        match Arc::get_mut(&mut self.0) {
            Some(bytes) if data_at - kept == numbers.bytes().len() => {
                fill(&mut bytes[kept..data_at], &[numbers.bytes()]);
            }
            _ => {
                let data = &self.0[data_at..];
                *self = Self::joined([self.front(), numbers.bytes(), data, &[]]);
            }
        }
    }

    /// The bytes up to the end of the path.
    fn front(&self) -> &[u8] {
        let mut fields = Fields(Reader(&self.0));
        fields.number();
        let path_len = fields.number();
        fields.bytes(path_len);
        &self.0[..self.0.len() - fields.0.0.len()]
    }

    /// Reads a record from a snapshot; `None` unless `new` could have made these bytes.
    pub(crate) fn parse(bytes: &[u8]) -> Option<Self> {
        let record = Self(bytes.into());
        let (path, (facts, data)) = (record.path(), record.open());
        let (front, numbers) = (numbers_before(path), numbers_of(&facts, data));
        let pieces = [front.bytes(), path.as_bytes(), numbers.bytes()];
        let rest = pieces.into_iter().try_fold(bytes, <[u8]>::strip_prefix)?;
        (rest == data.unwrap_or_default() && path.starts_with('/')).then_some(record)
    }

    pub(crate) fn bytes(&self) -> &[u8] {
        &self.0
    }

    pub(crate) fn path(&self) -> &str {
        str::from_utf8(self.key().rest).unwrap_or_default()
    }

    pub(crate) fn facts(&self) -> Facts {
        self.open().0
    }

    pub(crate) fn data(&self) -> Option<&[u8]> {
        self.open().1
    }

    /// The metadata and the data.
    pub(crate) fn open(&self) -> (Facts, Option<&[u8]>) {
        let mut fields = Fields(Reader(&self.0));
        fields.number();
        let path_len = fields.number();
        fields.bytes(path_len);
        let czxid = fields.number();
        let mzxid = czxid.wrapping_add(fields.number());
        let pzxid = czxid.wrapping_add(fields.number());
        let ctime_ms = fields.number();
        let mut facts = Facts {
            czxid: Index(czxid),
            mzxid: Index(mzxid),
            pzxid: Index(pzxid),
            ctime_ms,
            mtime_ms: ctime_ms.wrapping_add(fields.number()),
            version: (fields.number() as u32).cast_signed(),
            counter: (fields.number() as u32).cast_signed(),
            num_children: fields.number() as u32,
            aversion: (fields.number() as u32).cast_signed(),
            owner: SessionId(fields.number()),
            ..Facts::default()
        };
        let acl = fields.number();
        facts.acl = acl as u32;
        facts.has_ttl_like_session = acl & TTL_LIKE_SESSION != 0 && is_ttl_like(facts.owner);
        let data = fields.number().checked_sub(1).map(|len| fields.bytes(len));
        (facts, data)
    }
}

/// Orders znodes by depth and then by path, so that the children of a znode lie together.
impl Item for Record {
    fn key(&self) -> Key<'_> {
        let mut fields = Fields(Reader(&self.0));
        let first = fields.number();
        let len = fields.number();
        Key {
            first,
            rest: fields.bytes(len),
        }
    }
}

/// The key of the znode at this path.
pub(crate) fn key(path: &str) -> Key<'_> {
    Key {
        first: path::depth(path) as u64,
        rest: path.as_bytes(),
    }
}

/// A znode in the list of znodes with one owner: a session, the mark of containers, or a time to live.
#[derive(Clone, Debug)]
pub(crate) struct Owned {
    owner: SessionId,
    path: Arc<str>,
}

impl Owned {
    pub(crate) fn new(owner: SessionId, path: &str) -> Self {
        Self {
            owner,
            path: path.into(),
        }
    }

    pub(crate) const fn owner(&self) -> SessionId {
        self.owner
    }

    pub(crate) fn path(&self) -> &str {
        &self.path
    }
}

impl Item for Owned {
    fn key(&self) -> Key<'_> {
        Key {
            first: self.owner.0,
            rest: self.path.as_bytes(),
        }
    }
}

/// Writes the pieces one after another. They are as long as `bytes`.
fn fill(mut bytes: &mut [u8], pieces: &[&[u8]]) {
    for piece in pieces {
        let (place, rest) = bytes.split_at_mut(piece.len());
        place.copy_from_slice(piece);
        bytes = rest;
    }
}

/// The numbers before the path.
fn numbers_before(path: &str) -> Numbers {
    let mut numbers = Numbers::new();
    numbers.put(path::depth(path) as u64);
    numbers.put(path.len() as u64);
    numbers
}

/// The numbers between the path and the data.
fn numbers_of(facts: &Facts, data: Option<&[u8]>) -> Numbers {
    let mut numbers = Numbers::new();
    numbers.put(facts.czxid.0);
    numbers.put(facts.mzxid.0.wrapping_sub(facts.czxid.0));
    numbers.put(facts.pzxid.0.wrapping_sub(facts.czxid.0));
    numbers.put(facts.ctime_ms);
    numbers.put(facts.mtime_ms.wrapping_sub(facts.ctime_ms));
    numbers.put(u64::from(facts.version.cast_unsigned()));
    numbers.put(u64::from(facts.counter.cast_unsigned()));
    numbers.put(u64::from(facts.num_children));
    numbers.put(u64::from(facts.aversion.cast_unsigned()));
    numbers.put(facts.owner.0);
    numbers.put(u64::from(facts.acl) | (u64::from(facts.has_ttl_like_session) * TTL_LIKE_SESSION));
    numbers.put(data.map_or(0, |data| data.len() as u64 + 1));
    numbers
}

/// Reads what `numbers_of` wrote; beyond the end come zeroes and empty bytes.
struct Fields<'a>(Reader<'a>);

impl<'a> Fields<'a> {
    fn number(&mut self) -> u64 {
        self.0.number().unwrap_or(0)
    }

    fn bytes(&mut self, len: u64) -> &'a [u8] {
        self.0.bytes(len).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_bytes_that_new_makes_are_parsed() {
        let record = Record::new("/a/b", &Facts::default(), Some(b"xyz"));
        let bytes = record.bytes();
        assert_eq!(Record::parse(bytes).as_ref(), Some(&record));
        assert_eq!(Record::parse(&[bytes, &[0]].concat()), None);
        for at in 0..bytes.len() {
            assert_eq!(Record::parse(&bytes[..at]), None);
            for byte in 0..=u8::MAX {
                let damaged = [&bytes[..at], &[byte], &bytes[at + 1..]].concat();
                if let Some(read) = Record::parse(&damaged) {
                    assert_eq!(read, Record::new(read.path(), &read.facts(), read.data()));
                }
            }
        }
    }
}
