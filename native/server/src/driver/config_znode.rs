//! Rewrites `/zookeeper/config` in replies: each kind of client gets its own format of the data,
//! and a Stat with the matching length.

use core::cell::RefCell;

use bytes::Bytes;
use otterkeeper_node::base::id::Index;
use otterkeeper_node::members::{Reader, shown as text_for};
use otterkeeper_node::node::{Listing, Node};
use otterkeeper_node::request::{Reply, Response, Stat};
use otterkeeper_node::service::path;

/// The znode's data as it is stored.
pub(super) fn stored(node: &RefCell<Node>) -> Option<Bytes> {
    let node = node.borrow();
    let znode = node.view().machine().tree().get(path::CONFIG)?;
    znode.read().0
}

/// The reply as this reader gets it. `stored` is called only for a Stat that comes without data.
pub(super) fn shown(mut reply: Reply, reader: Reader, stored: impl Fn() -> Option<Bytes>) -> Reply {
    if let Ok(response) = &mut reply.result {
        rewrite(response, reader, &stored);
    }
    reply
}

/// Whether [`shown`] would leave this list as it is.
pub(super) fn spares(listing: &Listing<'_>) -> bool {
    !is_config(&listing.stat)
}

fn rewrite(response: &mut Response, reader: Reader, stored: &impl Fn() -> Option<Bytes>) {
    match response {
        Response::Data { data, stat } if is_config(stat) => rewrite_data(data, stat, reader),
        Response::Stat(stat) | Response::Acl { stat, .. } | Response::Children { stat, .. }
            if is_config(stat) =>
        {
            rewrite_data(&mut stored(), stat, reader);
        }
        Response::Page { znodes, .. } => {
            for znode in znodes.iter_mut().filter(|znode| is_config(&znode.stat)) {
                rewrite_data(&mut znode.data, &mut znode.stat, reader);
            }
        }
        Response::Multi(results) => {
            for response in results.iter_mut().flatten() {
                rewrite(response, reader, stored);
            }
        }
        _ => {}
    }
}

fn rewrite_data(data: &mut Option<Bytes>, stat: &mut Stat, reader: Reader) {
    if let Some(data) = data {
        let text = text_for(&String::from_utf8_lossy(data), reader);
        stat.data_length = i32::try_from(text.len()).unwrap_or(i32::MAX);
        *data = text.into();
    }
}

/// Whether this is the Stat of `/zookeeper/config` with the members in it. System znodes have no
/// creation zxid, and only the cluster itself writes version -1.
fn is_config(stat: &Stat) -> bool {
    stat.czxid == Index(0) && stat.version == -1
}
