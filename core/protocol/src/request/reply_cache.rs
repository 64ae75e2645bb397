//! The limits of the replies that a session keeps for repeated writes. Servers evict by them, and
//! clients stay within them. They are constants, because all replicas must keep the same replies.

use super::Op;

/// How many replies a session keeps.
pub const KEPT_REPLIES: usize = 32;
/// Their total size, as [`reply_bytes`] counts it.
pub const KEPT_REPLY_BYTES: u64 = 64 << 10;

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
        Op::Create { path, .. } | Op::CreateIfNotExists { path, .. } => {
            (path.len() + SEQUENCE_BYTES, true)
        }
        Op::SetData { .. } | Op::SetAcl { .. } => (0, true),
        Op::Delete { .. }
        | Op::Check { .. }
        | Op::CheckNotExists { .. }
        | Op::RemoveRecursive { .. }
        | Op::Invalid => (0, false),
    }))
}
