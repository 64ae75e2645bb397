//! The znodes that the workload uses, and the marks of its writes. A mark names the client and the
//! number of the call, in the znode's data or in its name.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::base::id::Index;
use crate::base::map::Key;
use crate::request::{Read, ReadKind};
use crate::sim::ClientId;

/// Znodes of the workload that are set but never deleted.
pub(crate) const REGISTERS: u64 = 8;
/// Znodes of the workload that are repeatedly created and deleted.
pub(crate) const TOGGLES: u64 = 4;
/// Znodes of the workload that access control lists guard. Each is created once and never deleted.
pub(crate) const GUARDED: u64 = 2;
/// Parent of the workload's container and TTL znodes.
pub(crate) const EXPIRABLES: &str = "/m";
/// Users that the workload's clients authenticate as.
pub(crate) const USERS: u64 = 2;
/// Parent of the workload's sequential znodes.
pub(crate) const QUEUE: &str = "/q";

/// The mark of a write: its client, and the number of the call.
pub(super) type Mark = (ClientId, u64);

/// A mark as a key. The client's number takes the upper 32 bits, because no client makes that many
/// calls.
pub(super) const fn of_mark((client, tag): Mark) -> Key<'static> {
    of_number((client.0 as u64) << 32 | tag)
}

/// A zxid as a key. The latest comes first, because lookups want the latest fact up to some zxid.
pub(super) const fn of_zxid(zxid: Index) -> Key<'static> {
    of_number(u64::MAX - zxid.0)
}

pub(super) const fn of_number(first: u64) -> Key<'static> {
    Key { first, rest: &[] }
}

/// A znode that the workload uses.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Target {
    Register(u64),
    Toggle(u64),
    Guarded(u64),
}

impl Target {
    /// Whether the znode is never deleted.
    pub(super) const fn stays(self) -> bool {
        matches!(self, Self::Register(_) | Self::Guarded(_))
    }
}

/// The target that a path names.
pub(super) fn place(path: &str) -> Option<Target> {
    let number = |text: &str| text.parse::<u64>().ok();
    if let Some(rest) = path.strip_prefix("/k") {
        return number(rest)
            .filter(|n| *n < REGISTERS)
            .map(Target::Register);
    }
    if let Some(rest) = path.strip_prefix("/a") {
        return number(rest).filter(|n| *n < GUARDED).map(Target::Guarded);
    }
    path.strip_prefix("/t")
        .and_then(number)
        .filter(|n| *n < TOGGLES)
        .map(Target::Toggle)
}

/// The part of a path below the queue.
pub(crate) fn below_queue(path: &str) -> Option<&str> {
    path.strip_prefix(QUEUE)?.strip_prefix('/')
}

/// Reads that show everything that the workload made.
pub(crate) fn audit_reads() -> Vec<Read> {
    let registers = (0..REGISTERS).map(|n| Read::new(ReadKind::Data, format!("/k{n}")));
    let toggles = (0..TOGGLES).map(|n| Read::new(ReadKind::Data, format!("/t{n}")));
    let guarded = (0..GUARDED).map(|n| Read::new(ReadKind::Data, format!("/a{n}")));
    let lists = (0..GUARDED).map(|n| Read::new(ReadKind::Acl, format!("/a{n}")));
    let queue = Read::new(ReadKind::Children, QUEUE);
    let all = registers.chain(toggles).chain(guarded).chain(lists);
    all.chain([queue]).collect()
}

/// The text of a mark.
pub(crate) fn mark_text(client: ClientId, tag: u64) -> String {
    format!("{}.{tag}", client.0)
}

/// Whether every client may read the znode.
pub(crate) fn is_open_to_all(path: &str) -> bool {
    !matches!(place(path), Some(Target::Guarded(_)))
}

/// The name of a user.
pub(crate) fn user_name(user: u64) -> String {
    format!("otter{user}")
}

/// The mark of an expirable znode, and whether the path names a child of that znode.
pub(super) fn below_expirables(path: &str) -> Option<(Mark, bool)> {
    let name = path.strip_prefix(EXPIRABLES)?.strip_prefix('/')?;
    match name.split_once('/') {
        None => Some((parse_mark(name)?, false)),
        Some((name, _)) => Some((parse_mark(name)?, true)),
    }
}

pub(super) fn parse_mark(text: &str) -> Option<Mark> {
    let (client, tag) = text.split_once('.')?;
    Some((ClientId(client.parse().ok()?), tag.parse().ok()?))
}

/// Reads the name `MARK-NUMBER` of a sequential znode.
pub(super) fn parse_item(name: &str) -> Option<(Mark, u64)> {
    let (mark, number) = name.rsplit_once('-')?;
    Some((parse_mark(mark)?, number.parse().ok()?))
}

/// Whether the workload makes this znode.
pub(crate) fn is_of_workload(path: &str) -> bool {
    let top = path.get(1..).and_then(|rest| rest.split('/').next());
    let kind = top.map(|top| top.trim_end_matches(|letter: char| letter.is_ascii_digit()));
    kind.is_some_and(|kind| ["k", "t", "a", &QUEUE[1..], &EXPIRABLES[1..]].contains(&kind))
}
