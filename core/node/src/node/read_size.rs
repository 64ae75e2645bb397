//! Estimates the size of a read's result before it is built.

use crate::request::{Read, ReadKind};
use crate::service::tree::Tree;

/// The cost of one name in a list, in bytes of data that take equally long to send.
pub const NAME_BYTES: usize = 64;
/// How many names are sampled to estimate the name length in a list.
const SAMPLED_NAMES: usize = 8;

/// About how many bytes the result of one read would have now.
pub(crate) fn read_bytes(read: &Read, tree: &Tree) -> usize {
    match read.kind {
        ReadKind::Data => {
            let data = tree.get(&read.path).and_then(|znode| znode.data());
            data.map_or(0, <[u8]>::len)
        }
        ReadKind::Children => {
            let count = children(&read.path, tree);
            count.saturating_mul(name_bytes(&read.path, count, tree))
        }
        ReadKind::Ephemerals => tree.ephemeral_bytes() as usize,
        ReadKind::Exists | ReadKind::Acl | ReadKind::Descendants => 0,
    }
}

/// About what each of `count` names below `path` costs. Siblings usually have similar lengths.
pub(crate) fn name_bytes(path: &str, count: usize, tree: &Tree) -> usize {
    // Short lists are the most frequent, and hardly ever large.
    if count < 2 * SAMPLED_NAMES {
        return NAME_BYTES;
    }
    let sample = tree.named_children(path, "").take(SAMPLED_NAMES);
    let bytes: usize = sample.map(|(name, _)| name.len()).sum();
    NAME_BYTES.max(bytes / SAMPLED_NAMES)
}

pub(crate) fn children(path: &str, tree: &Tree) -> usize {
    let stat = tree.get(path).map(|znode| znode.stat());
    stat.map_or(0, |stat| stat.num_children.max(0) as usize)
}
