//! The kinds of messages, as the keys of their names.

use otterkeeper_sim::raft::message::Message as Raft;
use otterkeeper_sim::sim::PacketBody;
use otterkeeper_sim::wire::message::PeerMessage;

pub(crate) const KINDS: [&str; 24] = [
    "kind-pre-vote",
    "kind-pre-vote-reply",
    "kind-vote",
    "kind-vote-reply",
    "kind-append",
    "kind-appended",
    "kind-rejected",
    "kind-heartbeat",
    "kind-heartbeat-reply",
    "kind-snapshot-offer",
    "kind-snapshot-pull",
    "kind-snapshot-part",
    "kind-timeout-now",
    "kind-read-index",
    "kind-read-index-reply",
    "kind-forward",
    "kind-digest",
    "kind-touch",
    "kind-peer-lost",
    "kind-open",
    "kind-request",
    "kind-reply",
    "kind-watch",
    "kind-end",
];

pub(crate) fn kind_key(body: &PacketBody) -> &'static str {
    match body {
        PacketBody::Peer(message) => match &**message {
            PeerMessage::Raft(message) => match message {
                Raft::PreVote { .. } => "kind-pre-vote",
                Raft::PreVoteReply { .. } => "kind-pre-vote-reply",
                Raft::Vote { .. } => "kind-vote",
                Raft::VoteReply { .. } => "kind-vote-reply",
                Raft::Append { .. } => "kind-append",
                Raft::Appended { .. } => "kind-appended",
                Raft::Rejected { .. } => "kind-rejected",
                Raft::Heartbeat { .. } => "kind-heartbeat",
                Raft::HeartbeatReply { .. } => "kind-heartbeat-reply",
                Raft::SnapshotOffer { .. } => "kind-snapshot-offer",
                Raft::SnapshotPull { .. } => "kind-snapshot-pull",
                Raft::SnapshotPart { .. } => "kind-snapshot-part",
                Raft::TimeoutNow { .. } => "kind-timeout-now",
                Raft::ReadIndex { .. } => "kind-read-index",
                Raft::ReadIndexReply { .. } => "kind-read-index-reply",
            },
            PeerMessage::Forward { .. } => "kind-forward",
            PeerMessage::Digest { .. } => "kind-digest",
            // In the simulator, nearly all other messages between members keep sessions alive.
            _ => "kind-touch",
        },
        PacketBody::PeerLost => "kind-peer-lost",
        PacketBody::Open { .. } => "kind-open",
        PacketBody::Request { .. } => "kind-request",
        PacketBody::Reply { .. } => "kind-reply",
        PacketBody::Watch { .. } => "kind-watch",
        PacketBody::End { .. } => "kind-end",
    }
}
