//! Transitions of Raft with their reasons, for people, the page and the checkers. No behaviour
//! depends on a note. Apart from those of roles and of clocks, notes are made only if
//! `NodeConfig::notes` is on.

use serde::{Deserialize, Serialize};

use crate::base::id::{Index, LogId, NodeId, Term};
use crate::base::time::Span;

/// A transition.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Note {
    /// The role changed.
    Role {
        /// The new role.
        role: Role,
        /// The term of the new role.
        term: Term,
        /// The reason.
        why: RoleReason,
    },
    /// A vote or pre-vote was granted or refused.
    Voted {
        /// The candidate.
        candidate: NodeId,
        /// The term of the election.
        term: Term,
        /// Whether it was a pre-vote.
        pre: bool,
        /// The reason of a refusal; `None` if the vote was granted.
        refused: Option<VoteRefusal>,
    },
    /// Uncommitted entries were dropped because the leader has others.
    Truncated {
        /// The first dropped entry.
        from: Index,
        /// The last dropped entry.
        to: Index,
        /// The leader.
        leader: NodeId,
    },
    /// The commit index rose.
    Committed {
        /// The new commit index.
        index: Index,
    },
    /// An append did not match the log of this follower.
    Refused {
        /// The leader.
        leader: NodeId,
        /// The entry before the append, which this follower does not have.
        prev: LogId,
        /// The entry that the follower named instead.
        hint: LogId,
    },
    /// Another configuration is in force.
    Configured {
        /// The index of the configuration.
        index: Index,
        /// Whether two sets of voters decide.
        joint: bool,
    },
    /// A leader has changed its replication state for a peer.
    Stream {
        /// The peer.
        peer: NodeId,
        /// The new state.
        state: PeerState,
        /// The reason.
        why: StreamReason,
    },
    /// A leader probes further back after a peer has rejected an append.
    Rewound {
        /// The peer.
        peer: NodeId,
        /// The next entry that the peer will be sent.
        next: Index,
    },
    /// The timestamps of the log are ahead of the leader's clock by more than
    /// `NodeConfig::stamp_ahead_limit`.
    ClockBehind {
        /// The difference.
        by: Span,
    },
    /// The leader has answered a read index request.
    ReadConfirmed {
        /// The number of the request.
        number: u64,
        /// The index that must be applied before the reads are answered.
        index: Index,
    },
    /// A leader stepped down with open read index requests. They go to the next leader.
    ReadsLost {
        /// The number of requests.
        count: u64,
    },
    /// A leadership transfer has reached another stage.
    Transfer {
        /// The member that is to lead.
        to: NodeId,
        /// The new stage.
        stage: TransferStage,
    },
}

/// How a leader sends entries to a peer.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum PeerState {
    /// One append at a time, to find the last entry that both logs share.
    Probe,
    /// A stream of appends that does not wait for answers.
    Replicate,
    /// The peer pulls a snapshot.
    Snapshot,
}

/// Why a leader has changed its replication state for a peer.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum StreamReason {
    /// The peer has acknowledged an append, so its log matches the leader's there.
    Agreed,
    /// The link to the peer broke or refused a message.
    Lost,
    /// The entries that the peer needs have been compacted. The snapshot covers them.
    Compacted,
}

/// The stages of a leadership transfer.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum TransferStage {
    /// The leader refuses proposals and brings the target up to date.
    Begun,
    /// The leader has asked the target to campaign.
    Requested,
    /// The transfer is over.
    Ended(TransferEnd),
}

/// How a leadership transfer ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum TransferEnd {
    /// The target leads.
    Done,
    /// No other member became the leader within the longest election timeout.
    TimedOut,
    /// An operator has cancelled the transfer.
    Cancelled,
    /// This member leads instead of the target.
    Overtaken(NodeId),
}

/// The role of a node in its term.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Role {
    /// Stores the entries of a leader, or waits for one.
    Follower,
    /// Asks for pre-votes, without raising its term.
    PreCandidate,
    /// Asks for votes.
    Candidate,
    /// Accepts proposals and replicates them.
    Leader,
}

/// Why a role changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum RoleReason {
    /// No leader was heard for an election timeout.
    ElectionTimeout,
    /// An operator or a leader that transfers its leadership asked for an election.
    Asked,
    /// A quorum has granted its pre-votes.
    PreVoteWon,
    /// A quorum has granted its votes.
    Won,
    /// So many voters refused that no quorum is possible.
    Lost,
    /// A message carried a higher term.
    HigherTerm,
    /// The leader of this term was heard.
    LeaderFound,
    /// This node voted for another candidate.
    Voted,
    /// No quorum has answered the leader for an election timeout.
    NoQuorum,
    /// The leader's disk has not reported a write for `NodeConfig::disk_stall_limit`.
    DiskStalled,
    /// The leader is no voter in the committed configuration.
    Removed,
    /// The leader has transferred its leadership to the candidate of the new term.
    LeadershipTransferred,
}

/// Why a vote or pre-vote was refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum VoteRefusal {
    /// The request's term is old.
    OldTerm {
        /// The voter's term.
        own: Term,
    },
    /// This term's vote went to another candidate.
    VotedFor {
        /// The other candidate.
        other: NodeId,
    },
    /// The candidate's log is behind the voter's.
    LogBehind {
        /// The voter's last entry.
        own: LogId,
        /// The candidate's last entry.
        theirs: LogId,
    },
    /// A leader was heard within the shortest election timeout.
    LeaderAlive {
        /// The leader.
        leader: NodeId,
    },
    /// The voter has promised a leader with a lease to vote for no other candidate yet.
    Promised {
        /// The leader; `None` if the promise may date from before the voter's last start.
        to: Option<NodeId>,
    },
}
