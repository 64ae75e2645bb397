//! One znode, packed into bytes: its key, its counters and its data.
//!
//! A snapshot carries the same bytes, and the digest hashes them, so the layout is frozen with the
//! snapshot format.
//!
//! ```text
//! depth  path length  path  czxid  mzxid-czxid  pzxid-czxid  ctime  mtime-ctime
//! version  counter  children  aversion  owner  acl  data length + 1, or 0 for null  data
//! ```
//!
//! All numbers are LEB128. Differences wrap around, and 32-bit numbers are taken as unsigned. From
//! feature level 3 on, bit 32 of `acl` is [`Facts::has_ttl_like_session`].

use alloc::sync::Arc;

use alloc::vec::Vec;
use core::str;

use crate::base::id::{Index, SessionId};
use crate::base::map::{Item, Key};
use crate::base::varint::{self, Reader};
use crate::request::{MAX_TTL_MS, Stat};
use crate::service::path;

/// The twelve numbers after the path.
type Numbers = varint::Numbers<{ 12 * varint::LONGEST }>;

/// An encoded znode outside the tree, before it is inserted or after it is removed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Record<B = Vec<u8>>(pub(super) B);

/// The metadata of a znode, without path and data.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct Facts {
    pub(crate) czxid: Index,
    pub(crate) mzxid: Index,
    pub(crate) pzxid: Index,
    pub(crate) ctime_ms: u64,
    pub(crate) mtime_ms: u64,
    pub(crate) version: i32,
    /// The number of children that were ever created below the znode: the source of sequence
    /// numbers.
    pub(crate) counter: i32,
    pub(crate) num_children: u32,
    pub(crate) aversion: i32,
    /// The owner in ZooKeeper's form, which also determines when the znode is deleted: 0, the
    /// session of an ephemeral znode, 2^63 for a container, or 0xFF0000 followed by the 40 bits of
    /// a time to live.
    pub(crate) owner: SessionId,
    /// Whether `owner` is a session although it has the form of a time to live. Only imported
    /// sessions have such ids.
    pub(crate) has_ttl_like_session: bool,
    /// The number of the access control list; 0 is `world:anyone` with all permissions.
    pub(crate) acl: u32,
}

/// The event that ends a znode.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Lifetime {
    /// The znode stays until a client deletes it.
    Persistent,
    /// The znode is deleted with this session.
    Ephemeral(SessionId),
    /// The znode is deleted after its last child.
    Container,
    /// The znode is deleted when it has no children and its data is older than this, in
    /// milliseconds.
    Ttl(u64),
}

pub(crate) const CONTAINER: u64 = 1 << 63;
const TTL: u64 = 0xFF << 56;
const TTL_LIKE_SESSION: u64 = 1 << 32;
/// The lowest id that has the form of a time to live.
pub(crate) const FIRST_TTL_LIKE: SessionId = SessionId(TTL);

/// Whether this id has the form of a time to live.
pub(crate) const fn is_ttl_like(id: SessionId) -> bool {
    id.0 & !MAX_TTL_MS == TTL
}

impl Lifetime {
    pub(crate) const fn owner(self) -> SessionId {
        SessionId(match self {
            Self::Persistent => 0,
            Self::Ephemeral(session) => session.0,
            Self::Container => CONTAINER,
            Self::Ttl(ms) => TTL | ms,
        })
    }

    /// Whether this is a session whose ID, in `owner` alone, would be read as a TTL.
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
    pub(crate) const fn lifetime(&self) -> Lifetime {
        if self.has_ttl_like_session {
            Lifetime::Ephemeral(self.owner)
        } else {
            Lifetime::of(self.owner)
        }
    }

    /// Whether nothing but time keeps the znode from expiring. A container must have had a child.
    pub(crate) fn may_expire(&self) -> bool {
        self.num_children == 0
            && match self.lifetime() {
                Lifetime::Container => self.counter != 0,
                Lifetime::Ttl(_) => true,
                Lifetime::Persistent | Lifetime::Ephemeral(_) => false,
            }
    }

    /// The key of a znode in the tree's indexes: the millisecond in which its TTL ends, or else its
    /// owner.
    pub(crate) fn index_key(&self) -> u64 {
        match self.lifetime() {
            Lifetime::Ttl(ms) => self.mtime_ms.saturating_add(ms + 1).min(CONTAINER - 1),
            _ => self.owner.0,
        }
    }

    /// The Stat, as ZooKeeper shows it. `cversion` counts creates and deletes of children; only
    /// creates are stored, and the deletes follow from the number of children.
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
            ephemeral_owner: match self.lifetime() {
                Lifetime::Ephemeral(session) => session,
                // Clients see no owner: the mark of a container would be mistaken for a session
                // (ClickHouse PR 108908).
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
        let data = data.unwrap_or_default();
        Self([front.bytes(), path.as_bytes(), numbers.bytes(), data].concat())
    }

    pub(crate) fn borrow(&self) -> Record<&[u8]> {
        Record(&self.0)
    }
}

impl<'a> Record<&'a [u8]> {
    /// Reads a record from a snapshot; `None` unless `new` could have made these bytes.
    pub(crate) fn parse(bytes: &'a [u8]) -> Option<(Self, Facts, Option<&'a [u8]>)> {
        let (key, tail) = split(bytes);
        let path = str::from_utf8(key.rest).ok()?;
        let (numbers, rest) = read_numbers(tail)?;
        let (facts, data) = decode(numbers, rest);
        // A varint that is longer than necessary changes the total length.
        let front = varint::length(key.first) + varint::length(path.len() as u64);
        let lengths = numbers.iter().map(|number| varint::length(*number));
        let is_exact = numbers == encode(&facts, data)
            && front + lengths.sum::<usize>() + path.len() + rest.len() == bytes.len()
            && rest.len() == data.map_or(0, <[u8]>::len)
            && path.starts_with('/')
            && key.first == path::depth(path) as u64;
        is_exact.then_some((Self(bytes), facts, data))
    }
}

impl<B: AsRef<[u8]>> Record<B> {
    pub(crate) fn bytes(&self) -> &[u8] {
        self.0.as_ref()
    }

    /// Orders znodes by depth and then by path, so that the children of a znode are adjacent.
    pub(crate) fn key(&self) -> Key<'_> {
        split(self.bytes()).0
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
        open(split(self.bytes()).1)
    }
}

/// The key of a record, and the bytes after its path.
#[inline]
pub(super) fn split(record: &[u8]) -> (Key<'_>, &[u8]) {
    let mut reader = Reader(record);
    let mut key = || {
        let (first, len) = (reader.number()?, reader.number()?);
        Some(Key {
            first,
            rest: reader.bytes(len)?,
        })
    };
    (key().unwrap_or(Key::least(0)), reader.0)
}

/// Decodes the bytes after a record's path.
pub(super) fn open(tail: &[u8]) -> (Facts, Option<&[u8]>) {
    let (numbers, rest) = read_numbers(tail).unwrap_or_default();
    decode(numbers, rest)
}

#[inline(always)]
fn read_numbers(tail: &[u8]) -> Option<([u64; 12], &[u8])> {
    let (mut numbers, mut reader) = ([0; 12], Reader(tail));
    for number in &mut numbers {
        *number = reader.number()?;
    }
    Some((numbers, reader.0))
}

#[inline(always)]
fn decode(numbers: [u64; 12], rest: &[u8]) -> (Facts, Option<&[u8]>) {
    let [czxid, mzxid, pzxid, ctime_ms, mtime_ms, others @ ..] = numbers;
    let [version, counter, children, aversion, owner, acl, data_len] = others;
    let facts = Facts {
        czxid: Index(czxid),
        mzxid: Index(czxid.wrapping_add(mzxid)),
        pzxid: Index(czxid.wrapping_add(pzxid)),
        ctime_ms,
        mtime_ms: ctime_ms.wrapping_add(mtime_ms),
        version: version as i32,
        counter: counter as i32,
        num_children: children as u32,
        aversion: aversion as i32,
        owner: SessionId(owner),
        has_ttl_like_session: acl & TTL_LIKE_SESSION != 0 && is_ttl_like(SessionId(owner)),
        acl: acl as u32,
    };
    (facts, (data_len > 0).then_some(rest))
}

/// The key of the znode at this path.
pub(crate) fn key(path: &str) -> Key<'_> {
    Key {
        first: path::depth(path) as u64,
        rest: path.as_bytes(),
    }
}

/// A znode in the list of znodes with one owner: a session, the mark of containers, or a time to
/// live.
#[derive(Clone, Debug)]
pub(crate) struct Owned {
    /// See [`Facts::index_key`].
    number: u64,
    path: Arc<str>,
}

impl Owned {
    pub(crate) fn new(number: u64, path: &str) -> Self {
        Self {
            number,
            path: path.into(),
        }
    }

    pub(crate) const fn number(&self) -> u64 {
        self.number
    }

    pub(crate) fn path(&self) -> &str {
        &self.path
    }
}

impl Item for Owned {
    fn key(&self) -> Key<'_> {
        Key {
            first: self.number,
            rest: self.path.as_bytes(),
        }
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
#[inline]
pub(super) fn numbers_of(facts: &Facts, data: Option<&[u8]>) -> Numbers {
    let mut numbers = Numbers::new();
    for number in encode(facts, data) {
        numbers.put(number);
    }
    numbers
}

#[inline(always)]
fn encode(facts: &Facts, data: Option<&[u8]>) -> [u64; 12] {
    [
        facts.czxid.0,
        facts.mzxid.0.wrapping_sub(facts.czxid.0),
        facts.pzxid.0.wrapping_sub(facts.czxid.0),
        facts.ctime_ms,
        facts.mtime_ms.wrapping_sub(facts.ctime_ms),
        facts.version.cast_unsigned().into(),
        facts.counter.cast_unsigned().into(),
        facts.num_children.into(),
        facts.aversion.cast_unsigned().into(),
        facts.owner.0,
        u64::from(facts.acl) | (u64::from(facts.has_ttl_like_session) * TTL_LIKE_SESSION),
        data.map_or(0, |data| data.len() as u64 + 1),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_bytes_that_new_makes_are_parsed() {
        let record = Record::new("/a/b", &Facts::default(), Some(b"xyz"));
        let bytes = record.bytes();
        assert_eq!(Record::parse(bytes).unwrap().0, record.borrow());
        assert_eq!(Record::parse(&[bytes, &[0]].concat()), None);
        for at in 0..bytes.len() {
            assert_eq!(Record::parse(&bytes[..at]), None);
            for byte in 0..=u8::MAX {
                let damaged = [&bytes[..at], &[byte], &bytes[at + 1..]].concat();
                if let Some((read, facts, data)) = Record::parse(&damaged) {
                    assert_eq!(read, Record::new(read.path(), &facts, data).borrow());
                }
            }
        }
    }
}
