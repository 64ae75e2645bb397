//! The limits of the replies that a session keeps for repeated writes. Servers evict by them, and
//! clients stay within them.

use serde::{Deserialize, Serialize};

use super::Op;

/// How many replies a session keeps. Only the feature level decides that, because all members must
/// keep the same replies.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ReplyCache {
    /// Their number.
    pub replies: u32,
    /// Their estimated total size.
    pub bytes: u64,
}

impl ReplyCache {
    /// What every cluster keeps. A client relies on no more until its server announces more.
    pub const SMALL: Self = Self {
        replies: 32,
        bytes: 64 << 10,
    };
    /// What a cluster keeps from feature level 6.
    pub const LARGE: Self = Self {
        replies: 1_000,
        bytes: 192 << 10,
    };

    /// Whether it has room for this many replies of this total size.
    #[must_use]
    pub const fn holds(self, replies: usize, bytes: u64) -> bool {
        replies <= self.replies as usize && bytes <= self.bytes
    }
}

/// The longest suffix of a sequential znode: ten digits, and a sign once the counter has wrapped.
const SEQUENCE_BYTES: usize = 11;

/// The size of a reply. Each result is given as the length of its path, and whether it has a stat.
pub fn reply_bytes(results: impl Iterator<Item = (usize, bool)>) -> u64 {
    const REPLY: u64 = 64;
    const RESULT: u64 = 16;
    const STAT: u64 = 80;
    let sizes = results.map(|(path, has_stat)| RESULT + path as u64 + STAT * u64::from(has_stat));
    REPLY + sizes.sum::<u64>()
}

/// An upper bound on the size of the reply to these operations.
pub(crate) fn most_reply_bytes(ops: &[Op]) -> u64 {
    reply_bytes(ops.iter().map(|op| match op {
        Op::Create { path, stat, .. } | Op::CreateIfNotExists { path, stat, .. } => {
            (path.len() + SEQUENCE_BYTES, *stat)
        }
        Op::SetData { .. } | Op::SetAcl { .. } => (0, true),
        Op::Delete { .. }
        | Op::Check { .. }
        | Op::Require { .. }
        | Op::RaiseCounter { .. }
        | Op::CheckNotExists { .. }
        | Op::RemoveRecursive { .. }
        | Op::Invalid => (0, false),
    }))
}
