//! A possible state of the tree at a quiet moment, by paths and data.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;

use super::hidden::fullest_top;
use crate::sim::ClientId;

/// Znodes that are kept of a state. Beyond that, the tree with the most znodes is given up.
pub(super) const KNOWN: usize = 1_024;

/// A possible state of the tree at a quiet moment.
#[derive(Clone, PartialEq, Eq, Default)]
pub(super) struct Base {
    /// The znodes.
    pub(super) cells: Vec<Known>,
    /// The highest number that each parent has given.
    pub(super) counters: Vec<(Arc<str>, u64)>,
    /// Calls of unknown outcome that have taken effect in this state, although they go on into the
    /// next window.
    pub(super) gone: Vec<(ClientId, u64)>,
}

/// A znode at a quiet moment.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Known {
    pub(super) path: Arc<str>,
    pub(super) data: Option<Bytes>,
    pub(super) version: u64,
    /// Whether the znode can be removed without a call.
    pub(super) mortal: bool,
}

impl Base {
    /// The tree with the most znodes, if all trees together have too many.
    pub(super) fn excess(&self) -> Option<String> {
        if self.cells.len() <= KNOWN {
            return None;
        }
        fullest_top(self.cells.iter().map(|known| &*known.path))
    }
}
