//! The latest changes of the tree, as one node applied them. With them a client that reconnects
//! catches up on the changes that its persistent watches missed. The history has a limit in bytes,
//! and drops the oldest changes.
//!
//! Changes are packed: each records its difference from the change before, which is mostly a
//! neighbour's. This takes a tenth of the memory of structs with a path each.

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::mem;

use crate::base::id::Index;
use crate::base::prefix;
use crate::base::varint::{self, Reader};
use crate::request::{Acl, EventKind};
use crate::service::command::Change;

/// The number of changes in one piece. Clones share whole pieces, and the history drops whole
/// pieces.
const PIECE: usize = 256;
/// Estimated bytes of a piece, of a list, and of an entry of a list, without their strings.
const OVERHEAD: u64 = 96;

/// The latest changes, oldest first. A clone copies one pointer for each piece.
#[derive(Clone)]
pub(crate) struct History {
    limit: u64,
    bytes: u64,
    /// The history holds all changes after this index.
    start: Index,
    pieces: VecDeque<Arc<Piece>>,
    /// The path of the last change.
    path: String,
}

/// Some packed changes. Each holds the distance to the previous zxid, the kind, the number of its
/// access control list in `lists` (0 for none), the length of the prefix that it shares with the
/// previous path, the length of the rest, and the rest. A deletion ends with the number of its
/// parent's list.
///
/// Numbers are LEB128. The first change is relative to zxid 0 and an empty path.
#[derive(Clone, Default)]
struct Piece {
    count: usize,
    last: Index,
    packed: Vec<u8>,
    lists: Vec<Arc<[Acl]>>,
    /// The estimated bytes of `lists`.
    list_bytes: u64,
}

impl History {
    /// An empty history, which begins after `start`.
    pub(crate) const fn new(start: Index, limit: u64) -> Self {
        Self {
            limit,
            bytes: 0,
            start,
            pieces: VecDeque::new(),
            path: String::new(),
        }
    }

    /// Continues at `to` after an installed snapshot. The changes in between are unknown, so the
    /// history begins anew.
    pub(crate) fn jump(&mut self, to: Index) {
        *self = Self::new(to, self.limit);
    }

    /// Adds a change. Returns an empty string whose buffer the next change can reuse.
    pub(crate) fn push(&mut self, zxid: Index, change: Change) -> String {
        if self.pieces.back().is_none_or(|piece| piece.count == PIECE) {
            let mut next = Piece::default();
            if let Some(full) = self.pieces.back_mut() {
                // The full piece keeps an exact-size copy, and the next piece reuses the grown
                // buffer.
                let full = &mut Arc::make_mut(full).packed;
                let exact = full.clone();
                next.packed = mem::replace(full, exact);
                next.packed.clear();
            }
            self.pieces.push_back(Arc::new(next));
            self.path.clear();
            self.bytes += OVERHEAD;
        }
        if let Some(piece) = self.pieces.back_mut() {
            let piece = Arc::make_mut(piece);
            let before = piece.content_bytes();
            piece.push(zxid, &change, &self.path);
            self.bytes += piece.content_bytes() - before;
        }
        while self.limit < self.bytes
            && let Some(oldest) = self.pieces.pop_front()
        {
            self.bytes -= OVERHEAD + oldest.content_bytes();
            self.start = oldest.last;
        }
        let mut spare = mem::replace(&mut self.path, change.path);
        spare.clear();
        spare
    }

    /// The changes after `zxid`; `None` if the history begins later.
    pub(crate) fn since(&self, zxid: Index) -> Option<Past> {
        let from = self.pieces.partition_point(|piece| piece.last <= zxid);
        (self.start <= zxid).then(|| Past {
            after: zxid,
            pieces: self.pieces.range(from..).cloned().collect(),
        })
    }
}

/// A stretch of the history, which later changes do not affect.
#[derive(Clone)]
pub(crate) struct Past {
    after: Index,
    pieces: VecDeque<Arc<Piece>>,
}

impl Past {
    /// Calls `show` with the next few changes and their zxids.
    pub(crate) fn show_next(&mut self, mut show: impl FnMut(Index, &Change)) {
        if let Some(piece) = self.pieces.pop_front() {
            piece.since(self.after, &mut show);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.pieces.is_empty()
    }
}

impl Piece {
    fn content_bytes(&self) -> u64 {
        self.packed.len() as u64 + self.list_bytes
    }

    fn push(&mut self, zxid: Index, change: &Change, before: &str) {
        let path = &*change.path;
        let mut shared = prefix::shared(before.as_bytes(), path.as_bytes());
        while !path.is_char_boundary(shared) {
            shared -= 1;
        }
        let list = change.acl.as_ref().map_or(0, |list| self.number(list));
        let rest = (path.len() - shared) as u64;
        let distance = zxid.0 - self.last.0;
        for number in [distance, change.kind as u64, list, shared as u64, rest] {
            varint::put(number, &mut self.packed);
        }
        self.packed.extend_from_slice(&path.as_bytes()[shared..]);
        if change.kind == EventKind::NodeDeleted {
            let parent = change.parent_acl.as_ref();
            let list = parent.map_or(0, |list| self.number(list));
            varint::put(list, &mut self.packed);
        }
        self.last = zxid;
        self.count += 1;
    }

    /// The number of a list in the piece. Neighbouring znodes often share a list.
    fn number(&mut self, list: &Arc<[Acl]>) -> u64 {
        // The lists of a child and of its parent alternate.
        let mut recent = (0..self.lists.len()).rev().take(2);
        if let Some(known) = recent.find(|at| Arc::ptr_eq(&self.lists[*at], list)) {
            return known as u64 + 1;
        }
        if self.lists.last() != Some(list) {
            let text = |acl: &Acl| OVERHEAD + (acl.scheme.len() + acl.id.len()) as u64;
            self.list_bytes += OVERHEAD + list.iter().map(text).sum::<u64>();
            self.lists.push(Arc::clone(list));
        }
        self.lists.len() as u64
    }

    fn since(&self, after: Index, show: &mut impl FnMut(Index, &Change)) {
        let mut packed = Reader(&self.packed);
        let mut zxid = Index(0);
        let mut change = Change {
            kind: EventKind::NodeCreated,
            path: String::new(),
            acl: None,
            parent_acl: None,
            is_renewal: false,
        };
        let list = |number: u64| self.lists.get((number as usize).checked_sub(1)?).cloned();
        for _ in 0..self.count {
            let mut number = || packed.number().unwrap_or_default();
            zxid.0 += number();
            change.kind = match number() {
                1 => EventKind::NodeCreated,
                2 => EventKind::NodeDeleted,
                3 => EventKind::NodeDataChanged,
                _ => EventKind::NodeChildrenChanged,
            };
            change.acl = list(number());
            change.path.truncate(number() as usize);
            let more = number();
            let text = packed.bytes(more).unwrap_or_default();
            change.path += core::str::from_utf8(text).unwrap_or_default();
            change.parent_acl = match change.kind {
                EventKind::NodeDeleted => packed.number().and_then(list),
                _ => None,
            };
            if after < zxid {
                show(zxid, &change);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::format;
    use alloc::vec;

    use super::*;
    use crate::service::acl;

    fn zxids(history: &History, since: u64) -> Option<Vec<u64>> {
        let mut zxids = Vec::new();
        let mut past = history.since(Index(since))?;
        while !past.is_empty() {
            past.show_next(|zxid, _| zxids.push(zxid.0));
        }
        Some(zxids)
    }

    fn change(kind: EventKind, path: &str) -> Change {
        Change {
            kind,
            path: String::from(path),
            acl: None,
            parent_acl: None,
            is_renewal: false,
        }
    }

    #[test]
    fn the_oldest_changes_are_dropped() {
        // Each of the seven numbered paths differs from the previous one in one or two characters.
        let limit = 1_000 * 7;
        let mut history = History::new(Index(100), limit);
        assert_eq!(zxids(&history, 100), Some(Vec::new()));
        assert_eq!(zxids(&history, 99), None);
        for zxid in 101..=5_000_u64 {
            let change = change(EventKind::NodeCreated, &format!("/{zxid:07}"));
            history.push(Index(zxid), change);
            assert!(history.bytes <= limit);
        }
        let start = history.start.0;
        assert!((3_900..4_300).contains(&start), "{start}");
        assert_eq!(zxids(&history, start - 1), None);
        assert_eq!(zxids(&history, start), Some((start + 1..=5_000).collect()));
        assert_eq!(zxids(&history, 4_999), Some([5_000].into()));
        assert_eq!(zxids(&history, 5_000), Some(Vec::new()));
        let clone = history.clone();
        history.jump(Index(6_000));
        assert_eq!(zxids(&history, 5_999), None);
        assert_eq!(zxids(&clone, 4_999), Some([5_000].into()));
    }

    #[test]
    fn access_control_lists_count_towards_the_limit() {
        let list = acl::parse("sasl:otter:r,sasl:raft:r").map(Arc::from);
        let bytes = |acl| {
            let mut history = History::new(Index(0), 1 << 20);
            let change = change(EventKind::NodeCreated, "/a");
            history.push(Index(1), Change { acl, ..change });
            history.bytes
        };
        let text = "saslotter".len() + "saslraft".len();
        assert_eq!(bytes(list) - bytes(None), 3 * OVERHEAD + text as u64);
    }

    #[test]
    fn one_transaction_stays_together() {
        let mut history = History::new(Index(0), 1 << 20);
        for at in 0..600 {
            history.push(Index(1 + at / 300), change(EventKind::NodeDeleted, "/a"));
        }
        assert_eq!(zxids(&history, 1).map(|all| all.len()), Some(300));
        assert_eq!(zxids(&history, 0).map(|all| all.len()), Some(600));
    }

    #[test]
    fn changes_come_back_as_they_were() {
        use EventKind::{NodeChildrenChanged, NodeCreated, NodeDataChanged, NodeDeleted};

        let list = |id: &str| -> Arc<[Acl]> {
            let acl = Acl {
                perms: 31,
                scheme: "digest".into(),
                id: id.into(),
            };
            vec![acl].into()
        };
        let long = format!("/{}", "x".repeat(70_000));
        // The second and the third letter begin with the same byte in UTF-8.
        let paths = [
            "/",
            "/\u{e4}/b",
            "/\u{e5}/b",
            "/\u{e5}",
            "",
            &long,
            "/a/b/c",
            "/a/b",
        ];
        let kinds = [
            NodeCreated,
            NodeDeleted,
            NodeDataChanged,
            NodeChildrenChanged,
        ];
        let lists = [
            None,
            Some(list("a")),
            Some(list("a")),
            Some(list("b")),
            None,
        ];
        let mut history = History::new(Index(7), 1 << 30);
        let mut expected = Vec::new();
        for at in 0..2_000_usize {
            let kind = kinds[at / 3 % kinds.len()];
            let parent_acl = lists[at / 11 % lists.len()].clone();
            let change = Change {
                kind,
                parent_acl: parent_acl.filter(|_| kind == NodeDeleted),
                is_renewal: false,
                path: paths[at % paths.len()].into(),
                acl: lists[at / 7 % lists.len()].clone(),
            };
            let zxid = Index(10 + (at as u64 / 5) * 1_000_000_007);
            history.push(zxid, change.clone());
            expected.push((zxid, change));
        }
        let mut shown = Vec::new();
        let mut past = history.since(Index(7)).unwrap();
        while !past.is_empty() {
            past.show_next(|zxid, change| shown.push((zxid, change.clone())));
        }
        assert!(shown == expected);
    }

    /// A million creates in folders, as `cargo xtask versus --memory` makes them.
    #[test]
    fn neighbouring_znodes_take_little_memory() {
        let mut history = History::new(Index(0), 1 << 30);
        for at in 0..10_000_u64 {
            let folder = format!("/many/{:05}", at / 500);
            let path = format!("{folder}/{at:06}");
            history.push(Index(1 + at / 500), change(EventKind::NodeCreated, &path));
            history.push(
                Index(1 + at / 500),
                change(EventKind::NodeChildrenChanged, &folder),
            );
        }
        let each = history.bytes / 10_000;
        assert!(each <= 20, "{each} bytes for each");
    }
}
