//! Messages as sentences: their kind, their ends, and what messages between nodes say.

use otterkeeper_sim::base::id::{LogId, Term};
use otterkeeper_sim::raft::message::Message as Raft;
use otterkeeper_sim::sim::{End, Packet, PacketBody};

use crate::i18n::Words;
use crate::message::kind::kind_key;

pub fn end(words: &Words, end: End) -> String {
    match end {
        End::Node(node) => words.with("end-node", &args![node]),
        End::Client(client) => words.with("end-client", &args![client]),
    }
}

/// The kind of a message and its ends.
pub fn flight(words: &Words, flight: &Packet) -> String {
    let [from, to] = [flight.from, flight.to].map(|side| end(words, side));
    let what = kind(words, &flight.body);
    words.with("stage-message", &args![what, from, to])
}

pub fn kind(words: &Words, body: &PacketBody) -> String {
    words.get(kind_key(body))
}

/// What a message between nodes says.
pub fn says(words: &Words, message: &Raft) -> String {
    let asks = |key, term: &Term, last: &LogId| {
        words.with(key, &args![term, index = last.index, last = last.term])
    };
    match message {
        Raft::PreVote { term, last, .. } => asks("says-pre-vote", term, last),
        Raft::PreVoteReply { granted, term, .. } => {
            if *granted {
                words.with("says-pre-vote-yes", &args![term])
            } else {
                words.with("says-pre-vote-no", &args![term])
            }
        }
        Raft::Vote { term, last, .. } => asks("says-vote", term, last),
        Raft::VoteReply { granted, term, .. } => {
            if *granted {
                words.with("says-vote-yes", &args![term])
            } else {
                words.with("says-vote-no", &args![term])
            }
        }
        Raft::Append {
            prev,
            entries,
            commit,
            ..
        } => {
            let (prev, count) = (prev.index.0, entries.len() as u64);
            let numbers = args![prev, first = prev + 1, last = prev + count, commit];
            if count == 0 {
                words.with("says-append-empty", &numbers)
            } else {
                words.with("says-append", &numbers)
            }
        }
        Raft::Appended { matched, .. } => words.with("says-appended", &args![index = matched.0]),
        Raft::Rejected { prev, hint, .. } => {
            words.with("says-rejected", &args![prev = prev.0, hint = hint.index.0])
        }
        Raft::Heartbeat { commit, .. } => words.with("says-heartbeat", &args![commit]),
        Raft::HeartbeatReply { .. } => words.get("says-heartbeat-reply"),
        Raft::SnapshotOffer { meta, .. } => {
            words.with("says-snapshot-offer", &args![index = meta.last.index.0])
        }
        Raft::SnapshotPull { last, .. } => {
            words.with("says-snapshot-pull", &args![index = last.index.0])
        }
        Raft::SnapshotPart { last, bytes, .. } => words.with(
            "says-snapshot-part",
            &args![index = last.index.0, bytes = bytes.len() as u64],
        ),
        Raft::ReadIndex { .. } => words.get("says-read-index"),
        Raft::ReadIndexReply { index, .. } => words.with("says-read-index-reply", &args![index]),
        Raft::TimeoutNow { last, .. } => {
            words.with("says-timeout-now", &args![index = last.index.0])
        }
    }
}
