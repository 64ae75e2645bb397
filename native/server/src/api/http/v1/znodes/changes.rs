//! The watch of a long poll.

use otterkeeper_node::request::{EventKind, ReadKind, Request, WatchEvent, WatchMode};
use otterkeeper_node::service::path;
use tokio::sync::mpsc;
use tokio::task::spawn_local;

use crate::api::http::input::Caller;
use crate::api::http::refusal::Refusal;
use crate::api::http::v1::visit::Visit;
use crate::driver::NodeHandle;

/// Watches what `read` returns for `path`, until the receiver is dropped. It gets a message when
/// that may have changed, and is closed if the node hangs up.
pub(super) async fn watch(
    node: NodeHandle,
    caller: Caller,
    path: String,
    read: Request,
) -> Result<mpsc::Receiver<()>, Refusal> {
    let mode = match read {
        Request::List(_) => WatchMode::Recursive,
        _ => WatchMode::Persistent,
    };
    let mut visit = Visit::open(node, caller).await?;
    visit.follow(move |event| concerns(event, &read));
    let add = Request::AddWatch {
        path: path.clone(),
        mode,
        since: None,
    };
    let added = visit.call(add).await?.result;
    added.map_err(|error| Refusal::of(error, &path))?;
    let (sender, changes) = mpsc::channel(1);
    spawn_local(async move {
        loop {
            tokio::select! {
                () = sender.closed() => return,
                change = visit.next_change() => match change {
                    // One message covers any number of changes.
                    Some(()) => _ = sender.try_send(()),
                    None => return,
                },
            }
        }
    });
    Ok(changes)
}

fn concerns(event: &WatchEvent, read: &Request) -> bool {
    match read {
        Request::List(list) => event.path == list.path || path::parent(&event.path) == list.path,
        Request::Read(read) if read.kind == ReadKind::Data => {
            event.kind != EventKind::NodeChildrenChanged
        }
        _ => true,
    }
}
