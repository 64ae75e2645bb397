//! The messages between members, and the entries of the log, as types. `wire` turns them into
//! bytes. The command in an entry is opaque to Raft.

use alloc::vec::Vec;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::base::id::{Index, LogId, NodeId, Term};
use crate::base::time::Time;
use crate::base::varint;
use crate::config::MAX_COUNTER;
use crate::members::{Configuration, Member};

/// One entry of the log. Its encoding belongs to the formats of the log and of messages between
/// members (`wire::format`), so it changes only together with a new version of both.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Entry {
    /// The entry's index, and the term of the leader that made it.
    pub id: LogId,
    /// The timestamp: the leader's wall clock when it made the entry, but at least the previous
    /// timestamp. Clients see this time in `Stat`, so that it is the same on every replica.
    // See docs/design-rules.md#clocks.
    pub stamp: Time,
    /// The content of the entry.
    pub payload: Payload,
}

impl Entry {
    /// The entry's bytes on the wire and on disk, without the frame around it.
    // See docs/design-rules.md#limits.
    #[must_use]
    pub fn encoded_bytes(&self) -> u64 {
        let payload = match &self.payload {
            Payload::Noop => 0,
            Payload::Command(bytes) => with_length(bytes.len()),
            Payload::Membership(configuration) => bytes_of(configuration),
        };
        log_id(self.id) + number(self.stamp.0) + 1 + payload
    }
}

fn bytes_of(configuration: &Configuration) -> u64 {
    let members = configuration.members();
    let of = |member: &Member| {
        let id = number(member.id.0) + long_number(member.replica.0);
        id + with_length(member.address.len()) + with_length(member.clients.len()) + 1
    };
    number(members.len() as u64) + members.iter().map(of).sum::<u64>()
}

/// Bytes of an encoded number.
const fn number(number: u64) -> u64 {
    varint::length(number) as u64
}

const fn log_id(id: LogId) -> u64 {
    number(id.term.0) + number(id.index.0)
}

/// The same for a number of more than 64 bits.
const fn long_number(number: u128) -> u64 {
    let bits = 128 - (number | 1).leading_zeros();
    bits.div_ceil(7) as u64
}

const fn with_length(length: usize) -> u64 {
    number(length as u64) + length as u64
}

/// The content of an entry.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Payload {
    /// Nothing. Each leader begins its term with such an entry, so that earlier ones can be
    /// committed.
    Noop,
    /// A command of the service, encoded once where it entered the cluster.
    Command(Bytes),
    /// A configuration. It is in force as soon as it is in the log.
    Membership(Configuration),
}

/// The current term of a node and its vote in it. They are one record on disk, so that neither is
/// there without the other.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Vote {
    /// The current term.
    pub term: Term,
    /// The candidate that got this node's vote in this term.
    pub voted_for: Option<NodeId>,
}

/// The identity of a snapshot, which replaces all entries up to and including `last`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SnapshotMeta {
    /// The last entry that the snapshot covers.
    pub last: LogId,
    /// The timestamp of the last entry.
    pub stamp: Time,
    /// The configuration in force at the last entry.
    pub configuration: Configuration,
}

/// A message between members. `term` is the sender's current term, except in `PreVote` and a
/// granting `PreVoteReply`: there it is the term that the election would have.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Message {
    /// Asks whether the receiver would vote for the sender. It changes nothing at the receiver
    /// (Raft dissertation, section 9.6).
    PreVote {
        /// The term in which the candidate would campaign.
        term: Term,
        /// The candidate's last entry.
        last: LogId,
        /// The number of this pre-vote. Answers name it, so that late ones do not count.
        round: u64,
    },
    /// Answer to `PreVote`.
    PreVoteReply {
        /// The term of the request if granted; the voter's own term if refused.
        term: Term,
        /// Whether the voter would vote for the candidate.
        granted: bool,
        /// The number of the pre-vote.
        round: u64,
    },
    /// Requests a vote.
    Vote {
        /// The candidate's term.
        term: Term,
        /// The candidate's last entry.
        last: LogId,
        /// Whether the leader has asked for this election to transfer its leadership. The receiver
        /// then votes even though it still hears that leader.
        transfer: bool,
    },
    /// Answer to `Vote`.
    VoteReply {
        /// The voter's term.
        term: Term,
        /// Whether the voter has voted for the candidate.
        granted: bool,
    },
    /// Sends entries that follow `prev`.
    Append {
        /// The leader's term.
        term: Term,
        /// The entry before the first of `entries`.
        prev: LogId,
        /// Contiguous entries from `prev.index + 1` on; may be empty.
        entries: Vec<Entry>,
        /// The leader's commit index.
        commit: Index,
    },
    /// Answer to `Append`: the entries up to `matched` are durable here and equal the leader's.
    Appended {
        /// The follower's term.
        term: Term,
        /// The last index of the append: `prev.index` plus the number of entries.
        matched: Index,
    },
    /// Answer to `Append`: the follower does not have the entry `prev`.
    Rejected {
        /// The follower's term.
        term: Term,
        /// `prev.index` of the append; 0 if the term of the append was old.
        prev: Index,
        /// The follower's last entry at or below `prev` whose term is at most that of `prev`.
        hint: LogId,
    },
    /// A leader's heartbeat. It is never queued after data.
    Heartbeat {
        /// The leader's term.
        term: Term,
        /// The leader's commit index, but no more than the follower has acknowledged.
        commit: Index,
        /// The number of the heartbeat round.
        round: u64,
    },
    /// Answer to `Heartbeat`.
    HeartbeatReply {
        /// The follower's term.
        term: Term,
        /// The number of the heartbeat round.
        round: u64,
        /// Whether the follower promises to vote for no other candidate within the shortest
        /// election timeout. Leases depend on this promise.
        promised: bool,
    },
    /// Offers a snapshot, because the entries that the follower needs have been compacted.
    SnapshotOffer {
        /// The leader's term.
        term: Term,
        /// The snapshot.
        meta: SnapshotMeta,
    },
    /// Requests the part of a snapshot that follows `cursor`.
    SnapshotPull {
        /// The follower's term.
        term: Term,
        /// The last entry that the snapshot covers.
        last: LogId,
        /// The end of the previous part; empty for the first part.
        cursor: Bytes,
    },
    /// Sends a part of a snapshot.
    SnapshotPart {
        /// The leader's term.
        term: Term,
        /// The last entry that the snapshot covers.
        last: LogId,
        /// The end of the previous part, as it was requested.
        cursor: Bytes,
        /// The end of this part; `None` for the last part.
        next: Option<Bytes>,
        /// The content of the part.
        bytes: Bytes,
    },
    /// Asks the receiver to campaign at once, because the leader transfers its leadership.
    TimeoutNow {
        /// The leader's term.
        term: Term,
        /// The leader's last entry. A receiver without it does not campaign.
        last: LogId,
    },
    /// Requests the index that a linearizable read must see.
    ReadIndex {
        /// The follower's term.
        term: Term,
        /// The number of the request. A follower never uses it twice.
        number: u64,
    },
    /// Answer to `ReadIndex`. The index is committed, and a quorum has followed this leader after
    /// the request.
    ReadIndexReply {
        /// The leader's term.
        term: Term,
        /// The number of the request. The answer holds for earlier requests too.
        number: u64,
        /// The index that a linearizable read must see.
        index: Index,
    },
}

impl Message {
    /// The message's bytes on the wire, without the frame around it.
    // See docs/design-rules.md#limits.
    #[must_use]
    pub fn encoded_bytes(&self) -> u64 {
        let rest = match self {
            Self::PreVote { last, round, .. } => log_id(*last) + number(*round),
            Self::PreVoteReply { round, .. } | Self::HeartbeatReply { round, .. } => {
                1 + number(*round)
            }
            Self::Vote { last, .. } => log_id(*last) + 1,
            Self::VoteReply { .. } => 1,
            Self::Append {
                prev,
                entries,
                commit,
                ..
            } => {
                let bytes = entries.iter().map(Entry::encoded_bytes).sum::<u64>();
                log_id(*prev) + number(entries.len() as u64) + bytes + number(commit.0)
            }
            Self::Appended { matched, .. } => number(matched.0),
            Self::Rejected { prev, hint, .. } => number(prev.0) + log_id(*hint),
            Self::Heartbeat { commit, round, .. } => number(commit.0) + number(*round),
            Self::SnapshotOffer { meta, .. } => {
                log_id(meta.last) + number(meta.stamp.0) + bytes_of(&meta.configuration)
            }
            Self::SnapshotPull { last, cursor, .. } => log_id(*last) + with_length(cursor.len()),
            Self::SnapshotPart {
                last,
                cursor,
                next,
                bytes,
                ..
            } => {
                let next = next.as_ref().map_or(0, |next| with_length(next.len()));
                let ends = with_length(cursor.len()) + 1 + next;
                log_id(*last) + ends + with_length(bytes.len())
            }
            Self::TimeoutNow { last, .. } => log_id(*last),
            Self::ReadIndex {
                number: request, ..
            } => number(*request),
            Self::ReadIndexReply {
                number: request,
                index,
                ..
            } => number(*request) + number(index.0),
        };
        1 + number(self.term().0) + rest
    }

    /// The term in the message.
    #[must_use]
    pub const fn term(&self) -> Term {
        match self {
            Self::PreVote { term, .. }
            | Self::PreVoteReply { term, .. }
            | Self::Vote { term, .. }
            | Self::VoteReply { term, .. }
            | Self::Append { term, .. }
            | Self::Appended { term, .. }
            | Self::Rejected { term, .. }
            | Self::Heartbeat { term, .. }
            | Self::HeartbeatReply { term, .. }
            | Self::SnapshotOffer { term, .. }
            | Self::SnapshotPull { term, .. }
            | Self::SnapshotPart { term, .. }
            | Self::TimeoutNow { term, .. }
            | Self::ReadIndex { term, .. }
            | Self::ReadIndexReply { term, .. } => *term,
        }
    }

    /// Whether a correct member can have sent this message, judged by the message alone: its
    /// numbers are far from overflow, its entries are contiguous and of no later term than the
    /// sender's, and its configurations have voters.
    #[must_use]
    pub fn is_sound(&self) -> bool {
        let numbers = match self {
            Self::PreVote { last, round, .. } => is_sound_id(*last) && *round < MAX_COUNTER,
            Self::Append {
                term,
                prev,
                entries,
                commit,
            } => {
                let mut before = *prev;
                let joins = entries.iter().all(|entry| {
                    let joins = before.index.0 < MAX_COUNTER
                        && entry.id.index == before.index.next()
                        && before.term <= entry.id.term
                        && entry.stamp.0 < MAX_COUNTER
                        && entry.payload.is_sound();
                    before = entry.id;
                    joins
                });
                is_sound_id(*prev)
                    && joins
                    && is_sound_id(before)
                    && before.term <= *term
                    && commit.0 < MAX_COUNTER
            }
            Self::Appended { matched, .. } => matched.0 < MAX_COUNTER,
            Self::Rejected { prev, hint, .. } => prev.0 < MAX_COUNTER && is_sound_id(*hint),
            Self::Heartbeat { commit, round, .. } => commit.0 < MAX_COUNTER && *round < MAX_COUNTER,
            Self::SnapshotOffer { term, meta } => {
                is_sound_id(meta.last)
                    && meta.last.term <= *term
                    && meta.stamp.0 < MAX_COUNTER
                    && meta.configuration.is_sound()
            }
            Self::ReadIndexReply { index, number, .. } => {
                index.0 < MAX_COUNTER && *number < MAX_COUNTER
            }
            Self::PreVoteReply { round: number, .. }
            | Self::HeartbeatReply { round: number, .. }
            | Self::ReadIndex { number, .. } => *number < MAX_COUNTER,
            Self::Vote { last, .. }
            | Self::SnapshotPull { last, .. }
            | Self::SnapshotPart { last, .. }
            | Self::TimeoutNow { last, .. } => is_sound_id(*last),
            Self::VoteReply { .. } => true,
        };
        self.term().0 < MAX_COUNTER && numbers
    }
}

const fn is_sound_id(id: LogId) -> bool {
    id.term.0 < MAX_COUNTER && id.index.0 < MAX_COUNTER
}

impl Payload {
    fn is_sound(&self) -> bool {
        match self {
            Self::Noop | Self::Command(_) => true,
            Self::Membership(configuration) => configuration.is_sound(),
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::*;

    fn append(term: u64, prev: (u64, u64), entries: &[(u64, u64)], payload: &Payload) -> Message {
        let id = |(term, index)| LogId {
            term: Term(term),
            index: Index(index),
        };
        let entry = |at: &(u64, u64)| Entry {
            id: id(*at),
            stamp: Time(0),
            payload: payload.clone(),
        };
        Message::Append {
            term: Term(term),
            prev: id(prev),
            entries: entries.iter().map(entry).collect(),
            commit: Index(0),
        }
    }

    #[test]
    fn unsound_messages_are_recognised() {
        let noop = Payload::Noop;
        assert!(append(3, (1, 4), &[(2, 5), (3, 6)], &noop).is_sound());
        for (why, message) in [
            ("a gap", append(3, (1, 4), &[(2, 5), (3, 7)], &noop)),
            ("terms fall", append(3, (2, 4), &[(1, 5)], &noop)),
            ("a future term", append(3, (1, 4), &[(4, 5)], &noop)),
            ("after a future term", append(3, (4, 4), &[], &noop)),
            ("a term at the edge", append(u64::MAX, (1, 4), &[], &noop)),
            (
                "an index at the edge",
                append(3, (1, u64::MAX), &[(1, 0)], &noop),
            ),
            (
                "members without a voter",
                append(
                    3,
                    (1, 4),
                    &[(1, 5)],
                    &Payload::Membership(Configuration::default()),
                ),
            ),
        ] {
            assert!(!message.is_sound(), "{why}");
        }
        let members = Configuration::of_voters(vec![NodeId(1)]);
        assert!(append(3, (1, 4), &[(1, 5)], &Payload::Membership(members)).is_sound());
    }
}
