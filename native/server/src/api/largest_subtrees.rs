//! Finds where the tree's memory goes, without visiting all of it.

use std::collections::BinaryHeap;

use otterkeeper_api::status::Subtree;
use otterkeeper_node::service::tree::Tree;

/// The search runs on the node's thread, so it weighs only so many znodes.
const WEIGHED: usize = 2_000;
const LISTED: usize = 5;

/// The deepest subtrees that explain most of the `counted` bytes, largest first.
pub(super) fn find(tree: &Tree, counted: u64) -> Vec<Subtree> {
    // The tree knows the data below each znode. Paths and metadata count as their average.
    let per_znode = counted.saturating_sub(tree.usage("/").bytes as u64) / tree.count().max(1);
    let weigh = |path: String| {
        let usage = tree.usage(&path);
        let znodes = usage.count as u64;
        (usage.bytes as u64 + znodes * per_znode, znodes, path)
    };
    let (mut ahead, mut found, mut left) =
        (BinaryHeap::from([weigh("/".into())]), Vec::new(), WEIGHED);
    while let Some((bytes, znodes, path)) = ahead.pop() {
        let children = tree.children(&path).take(left / 2);
        let mut large = Vec::from_iter(children.map(|it| weigh(it.to_path())));
        left -= large.len();
        large.retain(|(bytes, ..)| *bytes > counted / 20);
        if large.iter().map(|(bytes, ..)| bytes).sum::<u64>() < bytes / 2 {
            found.push(Subtree {
                path,
                znodes,
                bytes,
            });
        }
        ahead.extend(large);
    }
    found.truncate(LISTED);
    found
}
