//! The facts that contradict an invariant. They are kept in parts, so that the page can describe
//! them in each language; `Display` gives one English sentence.

use alloc::string::String;
use core::fmt;

use crate::base::id::{Index, NodeId, Term};
use crate::raft::halt::Halt;

/// The facts that contradict an invariant.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Finding {
    /// Two members lead in one term.
    TwoLeaders {
        /// The member that was seen first.
        one: NodeId,
        /// The other member.
        other: NodeId,
        /// The term.
        term: Term,
    },
    /// A member votes for two candidates in one term.
    TwoVotes {
        /// The member.
        node: NodeId,
        /// The candidate of this vote.
        one: NodeId,
        /// The candidate of the vote before.
        other: NodeId,
        /// The term.
        term: Term,
    },
    /// A member has sent a vote that is not on its disk.
    VoteNotOnDisk {
        /// The member.
        node: NodeId,
        /// The candidate.
        candidate: NodeId,
        /// The term of the vote.
        term: Term,
        /// The term on the disk.
        disk: Term,
        /// The vote on the disk.
        voted_for: Option<NodeId>,
    },
    /// A member has sent a message in a term that is not on its disk.
    TermNotOnDisk {
        /// The member.
        node: NodeId,
        /// The receiver.
        to: NodeId,
        /// The term of the message.
        term: Term,
        /// The term on the disk.
        disk: Term,
    },
    /// A member has acknowledged entries that are not on its disk.
    EntriesNotOnDisk {
        /// The member.
        node: NodeId,
        /// The term of the acknowledgement.
        term: Term,
        /// The last index that was acknowledged.
        matched: Index,
        /// The last index that surely is on the disk. `None` if some of the entries are there.
        last: Option<Index>,
    },
    /// A member has removed entries that it had acknowledged.
    EntriesTakenBack {
        /// The member.
        node: NodeId,
        /// The term of the acknowledgement.
        term: Term,
        /// The last index that was acknowledged.
        matched: Index,
        /// The last index that is left.
        last: Index,
    },
    /// A member has shown a client a state that is not on its disk.
    ShownNotOnDisk {
        /// The member.
        node: NodeId,
        /// The zxid of the state.
        zxid: Index,
        /// The last index on the disk.
        last: Index,
    },
    /// A member commits an entry that is on too few disks.
    FewDisks {
        /// The member.
        node: NodeId,
        /// The entry's index.
        commit: Index,
        /// The number of voters whose disks have the entry.
        having: usize,
        /// The number of voters.
        voters: usize,
    },
    /// A leader has changed an entry of its own log.
    LeaderChanged {
        /// The leader.
        node: NodeId,
        /// The leader's term.
        term: Term,
        /// The entry's index.
        index: Index,
    },
    /// A leader lacks a committed entry.
    LeaderLacks {
        /// The leader.
        node: NodeId,
        /// The leader's term.
        term: Term,
        /// The entry's index.
        index: Index,
    },
    /// Two logs have an entry of the same index and term, and differ up to that entry.
    OtherLog {
        /// The member whose log was seen last.
        node: NodeId,
        /// The entry's index.
        index: Index,
        /// The entry's term.
        term: Term,
    },
    /// A log has a gap.
    EntryMissing {
        /// The member.
        node: NodeId,
        /// The last index of the log.
        last: Index,
        /// The missing index.
        index: Index,
    },
    /// A member commits another entry at an index than was committed there.
    OtherCommitted {
        /// The member.
        node: NodeId,
        /// The index.
        index: Index,
    },
    /// A member commits new entries after entries that differ from the committed ones.
    OtherBefore {
        /// The member.
        node: NodeId,
        /// The member's commit index.
        commit: Index,
    },
    /// A member commits an entry that differs from the one already committed at that index.
    CommitsMissing {
        /// The member.
        node: NodeId,
        /// The member's commit index.
        commit: Index,
    },
    /// A snapshot covers entries that no member has committed.
    SnapshotNotCommitted {
        /// The member.
        node: NodeId,
        /// The last index of the snapshot.
        last: Index,
    },
    /// Members that applied the same entries have different states.
    OtherState {
        /// The member whose state was seen last.
        node: NodeId,
        /// The applied index.
        index: Index,
    },
    /// A member's applied index goes back, or passes the commit index.
    AppliedWrong {
        /// The member.
        node: NodeId,
        /// The applied index before.
        from: Index,
        /// The new applied index.
        to: Index,
        /// The commit index.
        commit: Index,
    },
    /// A leader keeps leading although its disk does not respond.
    DiskSilent {
        /// The leader.
        node: NodeId,
        /// How long the disk has been silent, in milliseconds.
        ms: u64,
    },
    /// A member uses a configuration other than the latest in its log.
    OldMembers {
        /// The member.
        node: NodeId,
        /// The index of the configuration that the member uses.
        at: Index,
        /// The index of the latest configuration.
        newest: Index,
    },
    /// A leader changes the configuration before the change before it, or an entry of its own term,
    /// is committed.
    EarlyChange {
        /// The leader.
        node: NodeId,
        /// The index of the change.
        at: Index,
        /// The commit index.
        commit: Index,
    },
    /// A leader makes a learner a voter before it has caught up.
    EarlyVote {
        /// The leader.
        node: NodeId,
        /// The learner.
        member: NodeId,
        /// The index of the change.
        at: Index,
        /// The last index on the learner's disk.
        last: Index,
        /// The index at which the learner was added.
        joined: Index,
    },
    /// A node halted.
    Halted {
        /// The member.
        node: NodeId,
        /// Why the node halted.
        why: Halt,
    },
    /// A contradiction that the oracle found in replies to clients, as an English sentence.
    Event(String),
}

impl From<String> for Finding {
    fn from(text: String) -> Self {
        Self::Event(text)
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::TwoLeaders { one, other, term } => {
                write!(f, "nodes {one} and {other} both lead in term {term}")
            }
            Self::TwoVotes {
                node,
                one,
                other,
                term,
            } => write!(
                f,
                "node {node} votes for {one} and for {other} in term {term}"
            ),
            Self::VoteNotOnDisk {
                node,
                candidate,
                term,
                disk,
                voted_for,
            } => {
                write!(
                    f,
                    "node {node} votes for {candidate} in term {term}; its disk shows "
                )?;
                match voted_for {
                    Some(voted_for) => write!(f, "a vote for {voted_for} in term {disk}"),
                    None => write!(f, "no vote in term {disk}"),
                }
            }
            Self::TermNotOnDisk {
                node,
                to,
                term,
                disk,
            } => write!(
                f,
                "node {node} sends to {to} in term {term}; its disk shows term {disk}"
            ),
            Self::EntriesNotOnDisk {
                node,
                term,
                matched,
                last,
            } => {
                write!(
                    f,
                    "node {node} acknowledges entry {matched} in term {term}; its disk "
                )?;
                match last {
                    Some(last) => write!(f, "ends at {last}"),
                    None => f.write_str("may not show it"),
                }
            }
            Self::EntriesTakenBack {
                node,
                term,
                matched,
                last,
            } => write!(
                f,
                "node {node} acknowledged entry {matched} in term {term}, and then truncated its log to {last}"
            ),
            Self::ShownNotOnDisk { node, zxid, last } => write!(
                f,
                "node {node} shows a client the state at {zxid}; its disk ends at {last}"
            ),
            Self::FewDisks {
                node,
                commit,
                having,
                voters,
            } => write!(
                f,
                "node {node} commits entry {commit}, which is on {having} of {voters} disks"
            ),
            Self::LeaderChanged { node, term, index } => write!(
                f,
                "node {node} leads in term {term} and changed its entry {index}"
            ),
            Self::LeaderLacks { node, term, index } => write!(
                f,
                "node {node} leads in term {term} without the committed entry {index}"
            ),
            Self::OtherLog { node, index, term } => write!(
                f,
                "node {node} has a log that differs from other nodes' up to entry {index} of term {term}"
            ),
            Self::EntryMissing { node, last, index } => {
                write!(f, "node {node} shows a log to {last} without entry {index}")
            }
            Self::OtherCommitted { node, index } => write!(
                f,
                "node {node} commits an entry {index} that differs from the one committed earlier"
            ),
            Self::OtherBefore { node, commit } => write!(
                f,
                "node {node} commits entry {commit} on a log that differs from the one committed earlier"
            ),
            Self::CommitsMissing { node, commit } => {
                write!(
                    f,
                    "node {node} commits entry {commit}, which it does not have"
                )
            }
            Self::SnapshotNotCommitted { node, last } => write!(
                f,
                "node {node} has a snapshot up to {last}, which no node committed"
            ),
            Self::OtherState { node, index } => {
                write!(
                    f,
                    "node {node} has a state at {index} that differs from other nodes'"
                )
            }
            Self::AppliedWrong {
                node,
                from,
                to,
                commit,
            } => write!(
                f,
                "node {node} applied {to} after {from} with {commit} committed"
            ),
            Self::DiskSilent { node, ms } => write!(
                f,
                "node {node} leads; its disk has not answered for {ms} ms"
            ),
            Self::OldMembers { node, at, newest } => write!(
                f,
                "node {node} uses the configuration at {at}; its log has a later one at {newest}"
            ),
            Self::EarlyChange { node, at, commit } => write!(
                f,
                "node {node} changes the configuration at {at} with {commit} committed: the previous change, or an entry of its own term, is not committed yet"
            ),
            Self::EarlyVote {
                node,
                member,
                at,
                last,
                joined,
            } => write!(
                f,
                "node {node} makes {member} a voter at {at}; its disk ends at {last}, and it was added at {joined}"
            ),
            Self::Halted { node, why } => write!(f, "node {node}: {why}"),
            Self::Event(text) => f.write_str(text),
        }
    }
}
