//! What the driver needs of the process around it: connections to clients, a disk, a network, and a
//! probe that identifies servers.

use core::future::Future;
use core::pin::Pin;

use bytes::Bytes;
use otterkeeper_node::base::id::{Index, NodeId, ReplicaId, SaveId, WriteId};
use otterkeeper_node::members::{Configuration, Reader};
use otterkeeper_node::node::{CloseCause, CloseReason, Listing, Records, RefusalCause, SavePart};
use otterkeeper_node::request::{Reply, WatchCursor, WatchEvent};
use otterkeeper_node::wire::message::PeerMessage;

/// Turns a reply into the bytes of a protocol.
pub(crate) type Encoder = Box<dyn FnOnce(Reply) -> Vec<u8> + Send>;
/// Appends the reply to the request with this tag to a buffer, if it is a list of children.
pub(crate) type ListingEncoder = fn(&mut Vec<u8>, u64, &Listing<'_>);

/// The node's output channel to one client connection. Its methods encode into the connection's
/// out-buffer and wake the connection's task; they never block and never call the
/// [`NodeHandle`](super::NodeHandle).
pub trait ClientSink {
    /// Which text of `/zookeeper/config` the reply to the request with this tag holds.
    fn reader(&self, _tag: u64) -> Reader {
        Reader::Otterkeeper
    }
    /// Sends the reply to the request with this tag.
    fn reply(&mut self, tag: u64, reply: Reply);

    /// Sends a reply whose error has this cause. Override it if the protocol can explain that.
    fn refuse(&mut self, tag: u64, reply: Reply, _cause: RefusalCause) {
        self.reply(tag, reply);
    }
    /// Sends a reply that the connection gave to
    /// [`NodeHandle::ready_reply`](super::NodeHandle::ready_reply), now that all earlier replies
    /// have been sent.
    fn ready_reply(&mut self, _tag: u64, _reply: Bytes) {}
    /// Whether replies are sent as JSON.
    fn is_json(&self) -> bool {
        false
    }
    /// How another thread can encode a long reply to the request with this tag. Without an encoder,
    /// it comes to `reply`.
    fn encoder(&self, _tag: u64) -> Option<Encoder> {
        None
    }
    /// Sends a list of children straight from the tree. If it returns false, the list comes to
    /// `reply` instead.
    fn listing(&mut self, _tag: u64, _listing: &Listing<'_>) -> bool {
        false
    }
    /// How another thread can encode a long list in that way.
    fn listing_encoder(&self) -> Option<ListingEncoder> {
        None
    }
    /// Sends a reply that the encoder has made, from the state at this zxid.
    fn encoded_reply(&mut self, _tag: u64, _zxid: Index, _reply: Vec<u8>) {}
    /// Sends the event of a watch that fired.
    fn event(&mut self, event: WatchEvent, cursor: WatchCursor);
    /// Whether the socket has yet to accept some of what was sent.
    fn is_congested(&self) -> bool {
        false
    }
    /// Closes the connection after everything that was sent before. This is the last call: the
    /// driver has forgotten the connection.
    fn hangup(&mut self, cause: CloseCause);
    /// Closes the connection as `hangup` does, because this server stops or has too many clients.
    fn send_away(&mut self) {
        self.hangup(CloseReason::Leaderless.into());
    }
}

/// Where the node's writes and snapshot parts go. [`DiskStatus`](super::DiskStatus) reports them as
/// durable.
pub trait Storage {
    /// Queues a write. Writes arrive in ascending order of their IDs.
    fn write(&mut self, id: WriteId, records: Records);
    /// Queues a part of a snapshot. Parts arrive in ascending order of their IDs.
    fn save(&mut self, id: SaveId, part: SavePart);
    /// Marks the end of the writes and parts of one step.
    fn flush(&mut self);
}

/// Where the node's messages to other members go.
pub trait Transport {
    /// Queues a message. Returns false if the message was dropped, because the peer's queue is full
    /// or there is no link.
    fn enqueue(&mut self, to: NodeId, message: &PeerMessage) -> bool;
    /// Marks the end of the messages of one step: the links can write.
    fn transmit(&mut self);
    /// Sets the members to keep links to.
    fn set_members(&mut self, configuration: &Configuration);
}

/// Identifies servers that are to become members.
pub trait PeerProbe {
    /// Asks the server at `address` for its replica id. Resolves within seconds, to `None` if the
    /// server does not answer or cannot become member `id`.
    fn meet(&self, id: NodeId, address: String)
    -> Pin<Box<dyn Future<Output = Option<ReplicaId>>>>;
}
