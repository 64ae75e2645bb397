//! The reasons for which a member stops for good.

use alloc::string::String;
use core::fmt;

use crate::base::id::{Index, LogId, NodeId, Term};

/// The remedy for a member whose data is lost, old or damaged, worded as the end of a sentence.
pub const REPLACE_MEMBER: &str = "move its data directory aside, start it again, and run `otterkeeper cluster replace` with its ID";

/// What to do about a member whose log has diverged from that of its cluster.
const RESCUE_WRITES: &str = "keep this data directory, because it holds writes that the others lack; `otterkeeper recover --export FILE` saves them";

/// Why this replica must stop. Printed, a reason is one sentence, with the remedy if there is one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Halt {
    /// Two members lead in one term, which Raft's votes exclude (Raft, section 5.2).
    TwoLeaders {
        /// The other leader, from which a message came.
        other: NodeId,
        /// This node.
        own: NodeId,
        /// The term of both.
        term: Term,
    },
    /// A leader has sent an entry that differs from the one committed here.
    CommittedDiffers {
        /// The leader.
        leader: NodeId,
        /// The leader's entry.
        entry: LogId,
    },
    /// A received snapshot does not match the log of this node, which leads.
    SnapshotDiffers {
        /// The last entry that the snapshot covers.
        last: LogId,
    },
    /// Entries that this node acknowledged are gone from its disk.
    AcknowledgedLost {
        /// The last entry that this node has certainly acknowledged.
        commit: Index,
        /// The last entry of the log.
        last: Index,
    },
    /// A committed entry is not in memory.
    EntryMissing {
        /// The index of the entry.
        index: Index,
    },
    /// A committed entry is of a newer version.
    Unreadable {
        /// The index of the entry.
        index: Index,
        /// The part that could not be read.
        why: String,
    },
    /// A majority's state differs from this replica's.
    StateDiffers {
        /// The index of both states.
        index: Index,
    },
    /// No majority has the same state.
    NoMajorityAgrees {
        /// The index of the states.
        index: Index,
    },
    /// The members in this node's state include no voter.
    NobodyVotes,
    /// The state on disk cannot result from any valid execution.
    Disk(String),
    /// An invariant of the implementation is broken.
    Bug(String),
}

impl fmt::Display for Halt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::TwoLeaders { other, own, term } => {
                write!(
                    f,
                    "members {other} and {own} are both leaders in term {term}"
                )
            }
            Self::CommittedDiffers { leader, entry } => write!(
                f,
                "leader {leader} has entry {} of term {} where this node has committed a different entry: {RESCUE_WRITES}",
                entry.index, entry.term
            ),
            Self::SnapshotDiffers { last } => write!(
                f,
                "the leader's log contradicts the snapshot up to entry {} of term {}: {RESCUE_WRITES}",
                last.index, last.term
            ),
            Self::AcknowledgedLost { commit, last } => write!(
                f,
                "entries up to {commit} were acknowledged by this node, but its log ends at {last}, as in an old copy of a data directory: {REPLACE_MEMBER}"
            ),
            Self::EntryMissing { index } => {
                write!(
                    f,
                    "the committed entry {index} is missing from the log in memory"
                )
            }
            Self::Unreadable { index, why } => write!(
                f,
                "entry {index} cannot be read by this version ({why}): upgrade this node"
            ),
            Self::StateDiffers { index } => write!(
                f,
                "this replica's state at {index} differs from the majority's: keep a copy of its data for investigation, then {REPLACE_MEMBER}"
            ),
            Self::NoMajorityAgrees { index } => write!(
                f,
                "no majority of the replicas has the same state at {index}: keep the data of all of them, and import an export into a new cluster"
            ),
            Self::NobodyVotes => write!(
                f,
                "this node's state lists no voting member, which should be impossible: {REPLACE_MEMBER}"
            ),
            Self::Disk(why) | Self::Bug(why) => f.write_str(why),
        }
    }
}
