//! The shapes of messages. One table serves moving messages, those that wait at a node, and the legend.

use otterkeeper_sim::raft::message::Message as Raft;
use otterkeeper_sim::sim::Cargo;
use otterkeeper_sim::wire::message::Message;

/// The shape of a message.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Shape {
    /// The CSS classes beside `msg`.
    pub class: &'static str,
    pub path: &'static str,
    /// The text on the shape: a count, a tick or a cross.
    pub mark: String,
}

pub const DOT: &str = "M0-5A5 5 0 0 1 0 5 5 5 0 0 1 0-5Z";
pub const SQUARE: &str = "M-4.5-9h9a4.5 4.5 0 0 1 4.5 4.5v9a4.5 4.5 0 0 1-4.5 4.5h-9a4.5 4.5 0 0 1-4.5-4.5v-9A4.5 4.5 0 0 1-4.5-9Z";
pub const TRIANGLE: &str = "M0-10.5 9.8 6.5H-9.8Z";
pub const DIAMOND: &str = "M0-9.5 9.5 0 0 9.5-9.5 0Z";
pub const STACK: &str = "M-9 1 0 5.5 9 1 9 5 0 9.5-9 5ZM-9-4.5 0 0 9-4.5 0-9Z";
pub const BELL: &str =
    "M-8 5.5C-4.5 2.500-4.500-8.500 0-8.500S4.500 2.500 8 5.500ZM-2.500 7h5L0 9.500Z";
pub(crate) const BROKEN: &str = "M-5-5 5 5M5-5-5 5";

/// The shape of a message by what it carries.
pub fn of(cargo: &Cargo) -> Shape {
    let shape = |class, path| Shape {
        class,
        path,
        mark: String::new(),
    };
    match cargo {
        Cargo::Peer(message) => match &**message {
            Message::Raft(message) => of_raft(message),
            message if message.is_signal() => shape("client small", DOT),
            Message::Forward { commands, .. } => Shape {
                mark: commands.len().to_string(),
                ..shape("client", SQUARE)
            },
            Message::Digest { .. } | Message::Touch { .. } => shape("client small", DOT),
        },
        Cargo::PeerLost | Cargo::End { .. } => shape("broken", BROKEN),
        Cargo::Open { .. } | Cargo::Request { .. } => shape("client", DIAMOND),
        Cargo::Reply { reply, .. } => match reply.result {
            Ok(_) => shape("client reply", DIAMOND),
            Err(_) => shape("client reply no", DIAMOND),
        },
        Cargo::Watch { .. } => shape("bell", BELL),
    }
}

/// The shape of a message between members.
pub fn of_raft(message: &Raft) -> Shape {
    let shape = |class, path, mark: &str| Shape {
        class,
        path,
        mark: mark.to_owned(),
    };
    match message {
        Raft::PreVote { .. } => shape("vote pre", TRIANGLE, ""),
        Raft::PreVoteReply { granted: true, .. } => shape("vote pre reply", TRIANGLE, "\u{2713}"),
        Raft::PreVoteReply { granted: false, .. } => {
            shape("vote pre reply no", TRIANGLE, "\u{00d7}")
        }
        Raft::Vote { .. } => shape("vote", TRIANGLE, ""),
        Raft::VoteReply { granted: true, .. } => shape("vote reply", TRIANGLE, "\u{2713}"),
        Raft::VoteReply { granted: false, .. } => shape("vote reply no", TRIANGLE, "\u{00d7}"),
        Raft::Append { entries, .. } => shape("append", SQUARE, &entries.len().to_string()),
        Raft::Appended { .. } => shape("append reply", SQUARE, "\u{2713}"),
        Raft::Rejected { .. } => shape("append reply no", SQUARE, "\u{00d7}"),
        Raft::Heartbeat { .. } => shape("beat", DOT, ""),
        Raft::HeartbeatReply { .. } => shape("beat reply", DOT, ""),
        Raft::SnapshotOffer { .. } | Raft::SnapshotPart { .. } => shape("append", STACK, ""),
        Raft::SnapshotPull { .. } => shape("append reply", STACK, ""),
        Raft::ReadIndex { .. } => shape("beat", DOT, "?"),
        Raft::ReadIndexReply { .. } => shape("beat reply", DOT, "\u{2713}"),
        Raft::TimeoutNow { .. } => shape("vote", TRIANGLE, "!"),
    }
}
