//! Finds where the tree's memory goes.

use std::collections::BinaryHeap;

use otterkeeper_api::status::Subtree;
use otterkeeper_node::service::quota::Usage;
use otterkeeper_node::service::tree::Tree;

const LISTED: usize = 5;

/// The deepest subtrees that explain most of the tree's size, largest first. This passes over all
/// children of each large znode, so it must not run on the node's thread.
pub(super) fn find(tree: &Tree) -> Vec<Subtree> {
    let counted = tree.counted_bytes();
    let whole = tree.usage("/");
    // The tree knows the data below each znode. Paths and metadata count as their average.
    let per_znode = counted.saturating_sub(whole.bytes as u64) / tree.count().max(1);
    let size = |usage: Usage| usage.bytes as u64 + usage.count as u64 * per_znode;
    let entry = |(path, usage): (String, Usage)| (size(usage), usage.count as u64, path);
    let mut ahead = BinaryHeap::from([entry(("/".into(), whole))]);
    let mut found = Vec::new();
    while found.len() < LISTED
        && let Some((bytes, znodes, path)) = ahead.pop()
    {
        let large = tree.large_children(&path, |usage| size(usage) > counted / 20);
        // Children explain their parent only if the list has room for them.
        let sizes = BinaryHeap::from_iter(large.iter().map(|(_, usage)| size(*usage)));
        let largest = sizes.into_sorted_vec().into_iter().rev().take(LISTED);
        if largest.sum::<u64>() < bytes / 2 {
            found.push(Subtree {
                path,
                znodes,
                bytes,
            });
        }
        ahead.extend(large.into_iter().map(entry));
    }
    found
}
