//! The facts that a driver reports about its machine and its peers.

use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use crate::base::id::{Index, NodeId};
use crate::base::time::Span;

/// The space on the disk that holds a member's data, in bytes.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct DiskSpace {
    /// What the file system has left.
    pub free: u64,
    /// Files that the log has finished with, and will overwrite.
    pub reusable: u64,
    /// What must stay free, in addition to the space for the next snapshot.
    pub reserve: u64,
    /// The size of the current snapshot's file.
    pub snapshot_file: u64,
}

/// What is wrong with a member's files. The default is nothing.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Damage {
    /// The log or the snapshot is damaged, which only a new snapshot can repair.
    pub data: bool,
    /// Another file that a start needs is damaged.
    pub metadata: bool,
    /// The data directory is gone.
    pub directory: bool,
}

/// What a peer last said about itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PeerReport {
    /// The peer.
    pub id: NodeId,
    /// The microseconds by which its clock is ahead of this member's; `None` unless it is
    /// connected.
    pub clock_ahead: Option<i64>,
    /// Its [`NodeInput::MemoryShare`](crate::node::NodeInput::MemoryShare).
    pub memory_share: Option<u64>,
    /// Whether its disk is nearly full.
    #[doc(alias = "is_disk_nearly_full")]
    pub lacks_room: bool,
    /// Whether its state does not match its digest.
    pub is_corrupt: bool,
    /// The index of this member's snapshot that it has rejected as corrupt.
    pub rejected: Option<Index>,
}

impl PeerReport {
    /// The report of a peer that has not reported yet.
    #[must_use]
    pub const fn new(id: NodeId) -> Self {
        Self {
            id,
            clock_ahead: None,
            memory_share: None,
            lacks_room: false,
            is_corrupt: false,
            rejected: None,
        }
    }
}

/// What a member with a leader priority tells its leader once a second. The default rules it out.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Candidacy {
    /// Its leader priority.
    pub priority: u32,
    /// Whether it serves clients, knows of no defect of its own, and is not stopping.
    pub is_ready: bool,
    /// The other members that it is connected to.
    pub reaches: Vec<NodeId>,
    /// How long its recent log writes took; `None` if it has had none.
    pub sync_time: Option<Span>,
}
