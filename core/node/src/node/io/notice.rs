//! The successor of [`Input`], which takes no new variants.

use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::Input;
use crate::base::id::{ConnId, NodeId};
use crate::config::Flaw;
use crate::request::Extended;
use crate::wire::message::Message;

/// The sender of notices. No member has this number, so no peer can forge one.
pub(in crate::node) const DRIVER: NodeId = NodeId(0);

/// Something that the driver tells its node. It converts into an [`Input`], so traces record it like any other.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Notice {
    /// The feature level that all founding members support, in case this node becomes the first leader. Without this
    /// notice a new cluster starts at level 1.
    FoundingLevel(u32),
    /// An operator asks the leader to raise the feature level. It ends with `Output::Done`.
    RaiseLevel {
        /// A number of the driver that comes back in `Output::Done`.
        tag: u64,
        /// The new level.
        level: u32,
    },
    /// The members whose clocks are known to be wrong, each with the microseconds by which it is ahead of the majority.
    WrongClocks(Vec<(NodeId, i64)>),
    /// The client on this connection speaks ZooKeeper's protocol. The last zxid of such a client does not cover the events
    /// that it has received, so its persistent watches replay nothing.
    ZooKeeperClient(ConnId),
    /// Checks that the leader hears this member, even if it has no sessions to renew. `View::outage` shows the result.
    ProbeLeader,
    /// Plants a flaw. It has no effect without the feature `planted`.
    Plant(Flaw),
    /// The driver builds the replies to reads of about this many bytes or more itself: see
    /// [`Node::take_deferred`](crate::node::Node::take_deferred).
    DeferRepliesFrom(u32),
    /// A request of more than `SHORT_REQUEST_BYTES` is arriving. The node warns its peers, so the driver must let it send
    /// before passing the request on.
    LongRequest,
    /// Whether this cluster was made from existing data, and may still turn out to be one of several. It then serves no
    /// clients, but its members can change.
    Provisional(bool),
    /// As `Input::Client`, for a request with extensions.
    ExtendedRequest {
        /// The client's connection.
        conn: ConnId,
        /// A number of the driver that comes back with the reply.
        tag: u64,
        /// The request.
        extended: Extended,
    },
}

impl From<Notice> for Input {
    fn from(notice: Notice) -> Self {
        Self::Peer {
            from: DRIVER,
            message: Message::sealing(&notice),
        }
    }
}

impl Input {
    /// Whether this input was made from a [`Notice`].
    #[must_use]
    pub const fn is_notice(&self) -> bool {
        matches!(self, Self::Peer { from: DRIVER, .. })
    }
}
