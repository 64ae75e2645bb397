//! The shapes of messages. One table serves moving messages, those that wait at a node, and the
//! legend.

use otterkeeper_sim::raft::message::Message as Raft;
use otterkeeper_sim::sim::PacketBody;
use otterkeeper_sim::wire::message::PeerMessage;

use crate::layout::geometry::{Point, at};

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Shape {
    /// The CSS classes in addition to `msg`.
    pub class: &'static str,
    pub path: &'static str,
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
pub fn of(body: &PacketBody) -> Shape {
    let shape = |class, path| Shape { class, path };
    match body {
        PacketBody::Peer(message) => match &**message {
            PeerMessage::Raft(message) => of_raft(message),
            PeerMessage::Forward { .. } => shape("client", SQUARE),
            _ => shape("client small", DOT),
        },
        PacketBody::PeerLost | PacketBody::End { .. } => shape("broken", BROKEN),
        PacketBody::Open { .. } | PacketBody::Request { .. } => shape("client", DIAMOND),
        PacketBody::Reply { reply, .. } => match crate::command::result_of(reply) {
            Ok(_) => shape("client reply", DIAMOND),
            Err(_) => shape("client reply no", DIAMOND),
        },
        PacketBody::Watch { .. } => shape("bell", BELL),
    }
}

/// The shape of a message between members.
pub fn of_raft(message: &Raft) -> Shape {
    let shape = |class, path| Shape { class, path };
    match message {
        Raft::PreVote { .. } => shape("vote pre", TRIANGLE),
        Raft::PreVoteReply { granted: true, .. } => shape("vote pre reply", TRIANGLE),
        Raft::PreVoteReply { granted: false, .. } => shape("vote pre reply no", TRIANGLE),
        Raft::Vote { .. } => shape("vote", TRIANGLE),
        Raft::VoteReply { granted: true, .. } => shape("vote reply", TRIANGLE),
        Raft::VoteReply { granted: false, .. } => shape("vote reply no", TRIANGLE),
        Raft::Append { .. } => shape("append", SQUARE),
        Raft::Appended { .. } => shape("append reply", SQUARE),
        Raft::Rejected { .. } => shape("append reply no", SQUARE),
        Raft::Heartbeat { .. } => shape("beat", DOT),
        Raft::HeartbeatReply { .. } => shape("beat reply", DOT),
        Raft::SnapshotOffer { .. } | Raft::SnapshotPart { .. } => shape("append", STACK),
        Raft::SnapshotPull { .. } => shape("append reply", STACK),
        Raft::ReadIndex { .. } => shape("beat", DOT),
        Raft::ReadIndexReply { .. } => shape("beat reply", DOT),
        Raft::TimeoutNow { .. } => shape("vote", TRIANGLE),
    }
}

/// The CSS class that gives an element the colour of a term. The colours repeat.
pub fn term_class(term: u64) -> String {
    format!("t{}", term % 8)
}

/// The outline of a label of this size around the origin.
pub(crate) fn rounded(size: Point) -> String {
    let radius = size.y / 2.0;
    let half = (size.x / 2.0 - radius).max(0.0);
    let arc = format!("a{radius:.1} {radius:.1} 0 0 1 0");
    format!(
        "M{}H{half:.1}{arc} {height:.1}H-{half:.1}{arc} -{height:.1}Z",
        at(-half, -radius).pair(),
        height = size.y,
    )
}

/// The outline of a speech bubble whose tail points at the speaker.
pub(crate) fn spoken(size: Point, speaker: Point) -> String {
    let radius = size.y / 2.0;
    let half = (size.x / 2.0 - radius).max(0.0);
    let root = at(speaker.x.clamp(-half, half), 0.0);
    let step = root.towards(speaker, 6.0);
    let (x, y) = (root.y - step.y, step.x - root.x);
    let tip = root.towards(speaker, radius + 11.0);
    let corners = [root.plus(-x, -y), tip, root.plus(x, y)].map(Point::pair);
    format!("{}M{}Z", rounded(size), corners.join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_label_that_is_higher_than_wide_has_a_valid_outline() {
        assert!(!spoken(at(20.0, 20.4), at(30.0, 30.0)).contains("--"));
    }
}
