//! Lists of znodes with their Stats, and changes to whole subtrees.

use otterkeeper_client::internal::{Edit, Found, Subtree, SubtreeEvent, Walk};
use otterkeeper_node::request::{Error, List, Listed, Reply, Request, Response};
use serde_json::json;

use super::{Freshness, Session};
use crate::cli::console::failure::Failure;

/// The first `count` children of a znode in order, with their data if `data` is set.
pub(crate) async fn children(
    session: &Session<'_>,
    path: &str,
    data: bool,
    count: usize,
) -> Result<Vec<Listed>, Failure> {
    children_as(session, path, data, count, Freshness::default()).await
}

/// As `children`, with the user's choice of freshness.
pub(crate) async fn children_as(
    session: &Session<'_>,
    path: &str,
    data: bool,
    count: usize,
    freshness: Freshness,
) -> Result<Vec<Listed>, Failure> {
    let mut list = List {
        latest: session.needs_latest() && !freshness.local,
        path: path.to_owned(),
        limit: u32::try_from(count).unwrap_or(u32::MAX),
        data,
        ..List::default()
    };
    let mut found = Vec::new();
    loop {
        let page = session.call(path, Request::List(list.clone())).await?;
        let Response::Page { znodes, more, .. } = page else {
            return Ok(found);
        };
        found.extend(znodes);
        if !more || count <= found.len() {
            return Ok(found);
        }
        list.latest = false;
        list.after = found
            .last()
            .map_or_else(String::new, |last| last.name.clone());
    }
}

/// A walk of a whole subtree.
pub(crate) fn whole(session: &Session<'_>, freshness: Freshness) -> Walk {
    Walk {
        latest: session.needs_latest() && !freshness.local,
        ..Walk::ALL
    }
}

/// A znode and those below it, parents before their children and siblings in order.
pub(crate) async fn subtree(
    session: &Session<'_>,
    root: &str,
    walk: Walk,
) -> Result<Vec<Found>, Failure> {
    let mut subtree = session.client.start(Subtree::new(root));
    subtree.send(|subtree, out| subtree.walk(walk, out));
    match subtree.next_event().await {
        Some(SubtreeEvent::Found(found)) => Ok(found),
        Some(SubtreeEvent::Failed(error, path)) => Err(Failure::Refused { error, path }),
        _ => Err(session.client.closed().into()),
    }
}

/// The paths of a whole subtree, in that order. Fails if a part of it cannot be listed.
pub(crate) async fn all_paths(session: &Session<'_>, root: &str) -> Result<Vec<String>, Failure> {
    let found = subtree(session, root, whole(session, Freshness::default())).await?;
    let path_of = |Found {
                       path, is_closed, ..
                   }| {
        if is_closed {
            let error = Error::NoAuth;
            return Err(Failure::Refused { error, path });
        }
        Ok(path)
    };
    found.into_iter().map(path_of).collect()
}

/// Changes a whole subtree. `changed` gets the reply to each transaction.
pub(crate) async fn edit_subtree(
    session: &mut Session<'_>,
    root: &str,
    edit: Edit,
    mut changed: impl FnMut(&mut Session<'_>, Reply) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let mut subtree = session.client.start(Subtree::new(root));
    subtree.send(|subtree, out| subtree.edit(edit, out));
    let mut exists = false;
    let (error, path) = loop {
        match subtree.next_event().await {
            Some(SubtreeEvent::Changed(reply)) => {
                exists = true;
                changed(session, reply)?;
            }
            Some(SubtreeEvent::Done) if exists => return Ok(()),
            Some(SubtreeEvent::Done) => break (Error::NoNode, root.into()),
            Some(SubtreeEvent::Failed(error, path)) => break (error, path),
            Some(SubtreeEvent::Found(_)) | None => return Err(session.client.closed().into()),
        }
    };
    Err(Failure::Refused { error, path })
}

/// Prints the names of the children of a znode that need not exist, one per line.
pub(crate) async fn print_names(session: &Session<'_>, path: &str) -> Result<(), Failure> {
    let children = match children(session, path, false, usize::MAX).await {
        Err(failure) if failure.is(Error::NoNode) => Vec::new(),
        children => children?,
    };
    session.print_each(
        &children,
        |child| &child.name,
        |child| json!({ "name": child.name }),
    )
}
