//! The paths that a request names, and how many bytes of data or names it moves for each.

use otterkeeper_node::request::{NodeRequest, Op, Read, ReadKind, Request};
use otterkeeper_node::service::tree::Tree;

/// How many parts of a transaction or a multi-read are counted.
const MOST_PARTS: usize = 16;
/// How many names show the usual length of those in a list.
const SAMPLED_NAMES: usize = 8;
/// The overhead of each name in a list.
const NAME_OVERHEAD: usize = 4;

pub(in crate::driver) fn visit_paths(
    request: &NodeRequest,
    tree: &Tree,
    visit: &mut impl FnMut(&str, usize),
) {
    match request {
        NodeRequest::Standard(request)
        | NodeRequest::Resume { request, .. }
        | NodeRequest::Sessionless { request, .. } => {
            visit_standard(request, tree, visit);
        }
        NodeRequest::Read(queries) => {
            for query in queries.parts().iter().take(MOST_PARTS) {
                let read = query.unfiltered();
                visit(&read.path, read_bytes(&read, tree));
            }
        }
    }
}

fn visit_standard(request: &Request, tree: &Tree, visit: &mut impl FnMut(&str, usize)) {
    let mut visit_ops = |ops: &[Op]| {
        for op in ops.iter().take(MOST_PARTS) {
            visit(op.path(), op.data_len());
        }
    };
    match request {
        Request::Write(op) => visit_ops(core::slice::from_ref(op)),
        Request::Multi(ops) => visit_ops(ops),
        Request::Once(once) => visit_ops(once.change.ops()),
        Request::Read(read) | Request::Latest(read) => visit(&read.path, read_bytes(read, tree)),
        Request::MultiRead(reads) => {
            for read in reads.iter().take(MOST_PARTS) {
                visit(&read.path, read_bytes(read, tree));
            }
        }
        Request::List(list) => visit(
            &list.path,
            list_bytes(&list.path, list.limit as usize, tree),
        ),
        Request::Sync { path }
        | Request::AddWatch { path, .. }
        | Request::CheckWatches { path, .. }
        | Request::RemoveWatches { path, .. } => visit(path, 0),
        _ => {}
    }
}

pub(in crate::driver) fn read_bytes(read: &Read, tree: &Tree) -> usize {
    match read.kind {
        ReadKind::Data => {
            let data = tree.get(&read.path).and_then(|znode| znode.data());
            data.map_or(0, <[u8]>::len)
        }
        ReadKind::Children => list_bytes(&read.path, usize::MAX, tree),
        _ => 0,
    }
}

fn list_bytes(path: &str, limit: usize, tree: &Tree) -> usize {
    let Some(parent) = tree.get(path) else {
        return 0;
    };
    let count = usize::try_from(parent.stat().num_children).unwrap_or(0);
    let prefix = path.trim_end_matches('/').len() + 1;
    let sampled = tree.children(path).take(SAMPLED_NAMES);
    let names: usize = sampled
        .map(|child| child.to_path().len().saturating_sub(prefix))
        .sum();
    count.min(limit) * (NAME_OVERHEAD + names / count.clamp(1, SAMPLED_NAMES))
}
