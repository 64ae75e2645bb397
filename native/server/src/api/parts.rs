//! The limit on the operations or paths of one request. Each takes a few bytes to send, and a few
//! hundred to answer.

use otterkeeper_node::request::{Change, Request};

/// Within `request-bytes`, only parts with very short paths can exceed this.
fn limit(request_bytes: usize) -> usize {
    request_bytes.max(1 << 20) / 8
}

/// How many operations or paths a request has.
pub(super) fn count(request: &Request) -> usize {
    match request {
        Request::Multi(ops) => ops.len(),
        Request::Once(once) if let Change::All(ops) = &once.change => ops.len(),
        Request::MultiRead(reads) => reads.len(),
        Request::SetWatches(had) => {
            let one_shot = had.data.len() + had.exist.len() + had.child.len();
            one_shot + had.persistent.len() + had.recursive.len()
        }
        _ => 1,
    }
}

/// Why a request with this many parts is refused, if it is.
pub(super) fn complaint(count: usize, request_bytes: usize) -> Option<String> {
    let limit = limit(request_bytes);
    (count > limit).then(|| {
        format!("the request has {count} operations or paths, and the limit is {limit}: split it")
    })
}
