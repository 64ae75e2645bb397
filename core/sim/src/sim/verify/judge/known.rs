//! A possible state of the tree at a quiet moment, by paths and data.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;

use super::hidden::fullest_top;
use crate::sim::ClientId;

/// The most znodes that are kept per state. Beyond that, the largest top-level subtree is
/// abandoned.
pub(super) const KNOWN: usize = 1_024;

/// A possible state of the tree at a quiet moment.
#[derive(Clone, PartialEq, Eq, Default)]
pub(super) struct Base {
    /// The znodes.
    pub(super) cells: Vec<Known>,
    /// The highest sequence number that each parent has assigned.
    pub(super) counters: Vec<(Arc<str>, u64)>,
    /// Calls of unknown outcome that have taken effect in this state, although they carry over into
    /// the next window.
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
    /// The largest top-level subtree, if the state has more than `KNOWN` znodes.
    pub(super) fn excess(&self) -> Option<String> {
        if self.cells.len() <= KNOWN {
            return None;
        }
        fullest_top(self.cells.iter().map(|known| &*known.path))
    }
}
