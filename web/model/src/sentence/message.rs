//! Messages as sentences: their kind, their ends, and what messages between nodes say.

use otterkeeper_sim::raft::message::Message as Raft;
use otterkeeper_sim::sim::{End, Packet, PacketBody};

use super::client_name;
use crate::i18n::Words;
use crate::message::kind::kind_key;

/// An end of a message.
pub fn end(words: &Words, end: End) -> String {
    match end {
        End::Node(node) => words.with("end-node", &[("node", node.0.into())]),
        End::Client(client) => words.with("end-client", &[("client", client_name(client).into())]),
    }
}

/// The kind of a message and its ends.
pub fn flight(words: &Words, flight: &Packet) -> String {
    words.with(
        "stage-message",
        &[
            ("what", kind(words, &flight.cargo).into()),
            ("from", end(words, flight.from).into()),
            ("to", end(words, flight.to).into()),
        ],
    )
}

/// The name of a message's kind.
pub fn kind(words: &Words, cargo: &PacketBody) -> String {
    words.get(kind_key(cargo))
}

/// What a message between nodes says.
pub fn says(words: &Words, message: &Raft) -> String {
    match message {
        Raft::PreVote { term, last, .. } => words.with(
            "says-pre-vote",
            &[
                ("term", term.0.into()),
                ("index", last.index.0.into()),
                ("last", last.term.0.into()),
            ],
        ),
        Raft::PreVoteReply { granted, term, .. } => match granted {
            true => words.with("says-pre-vote-yes", &[("term", term.0.into())]),
            false => words.with("says-pre-vote-no", &[("term", term.0.into())]),
        },
        Raft::Vote { term, last, .. } => words.with(
            "says-vote",
            &[
                ("term", term.0.into()),
                ("index", last.index.0.into()),
                ("last", last.term.0.into()),
            ],
        ),
        Raft::VoteReply { granted, term, .. } => match granted {
            true => words.with("says-vote-yes", &[("term", term.0.into())]),
            false => words.with("says-vote-no", &[("term", term.0.into())]),
        },
        Raft::Append {
            prev,
            entries,
            commit,
            ..
        } if entries.is_empty() => words.with(
            "says-append-empty",
            &[("prev", prev.index.0.into()), ("commit", commit.0.into())],
        ),
        Raft::Append {
            prev,
            entries,
            commit,
            ..
        } => words.with(
            "says-append",
            &[
                ("first", (prev.index.0 + 1).into()),
                ("last", (prev.index.0 + entries.len() as u64).into()),
                ("commit", commit.0.into()),
            ],
        ),
        Raft::Appended { matched, .. } => {
            words.with("says-appended", &[("index", matched.0.into())])
        }
        Raft::Rejected { prev, hint, .. } => words.with(
            "says-rejected",
            &[("prev", prev.0.into()), ("hint", hint.index.0.into())],
        ),
        Raft::Heartbeat { commit, .. } => {
            words.with("says-heartbeat", &[("commit", commit.0.into())])
        }
        Raft::HeartbeatReply { .. } => words.get("says-heartbeat-reply"),
        Raft::SnapshotOffer { meta, .. } => words.with(
            "says-snapshot-offer",
            &[("index", meta.last.index.0.into())],
        ),
        Raft::SnapshotPull { last, .. } => {
            words.with("says-snapshot-pull", &[("index", last.index.0.into())])
        }
        Raft::SnapshotPart { last, bytes, .. } => words.with(
            "says-snapshot-part",
            &[
                ("index", last.index.0.into()),
                ("bytes", (bytes.len() as u64).into()),
            ],
        ),
        Raft::ReadIndex { .. } => words.get("says-read-index"),
        Raft::ReadIndexReply { index, .. } => {
            words.with("says-read-index-reply", &[("index", index.0.into())])
        }
        Raft::TimeoutNow { last, .. } => {
            words.with("says-timeout-now", &[("index", last.index.0.into())])
        }
    }
}
