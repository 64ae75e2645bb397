//! Lists of znodes with their Stats, page by page.

use otterkeeper_node::request::{Error, List, Listed, ReadKind, Request, Response, Stat};
use otterkeeper_node::service::path;
use serde_json::json;

use super::Session;
use crate::cli::console::failure::Failure;

/// A znode of a subtree.
pub(crate) struct Found {
    pub(crate) path: String,
    /// Levels below the root of the subtree.
    pub(crate) depth: usize,
    pub(crate) stat: Stat,
    /// Whether this client may not list the children.
    pub(crate) is_closed: bool,
}

/// The first `count` children of a znode in order, with their data if `data` is set.
pub(crate) async fn children(
    session: &Session<'_>,
    path: &str,
    data: bool,
    count: usize,
) -> Result<Vec<Listed>, Failure> {
    let mut list = List {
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
        list.after = found
            .last()
            .map_or_else(String::new, |last| last.name.clone());
    }
}

/// A znode and all below it down to a depth, parents before their children and siblings in order. What is deleted
/// meanwhile is left out.
pub(crate) async fn subtree(
    session: &Session<'_>,
    root: &str,
    depth: usize,
) -> Result<Vec<Found>, Failure> {
    let Response::Stat(stat) = session.look_up(ReadKind::Exists, root).await? else {
        return Ok(Vec::new());
    };
    let mut found = Vec::new();
    let mut ahead = vec![(root.to_owned(), 0, stat)];
    while let Some((path, level, stat)) = ahead.pop() {
        let mut is_closed = false;
        if 0 < stat.num_children && level < depth {
            let prefix = path::prefix(&path);
            match children(session, &path, false, usize::MAX).await {
                Ok(listed) => ahead.extend(
                    listed
                        .into_iter()
                        .rev()
                        .map(|child| (format!("{prefix}{}", child.name), level + 1, child.stat)),
                ),
                Err(failure) if failure.is(Error::NoNode) && path != root => continue,
                Err(failure) if failure.is(Error::NoAuth) && path != root => is_closed = true,
                Err(failure) => return Err(failure),
            }
        }
        found.push(Found {
            path,
            depth: level,
            stat,
            is_closed,
        });
    }
    Ok(found)
}

/// Prints the names of the children of a znode that need not exist, one a line.
pub(crate) async fn print_names(session: &Session<'_>, path: &str) -> Result<(), Failure> {
    let children = match children(session, path, false, usize::MAX).await {
        Err(failure) if failure.is(Error::NoNode) => Vec::new(),
        children => children?,
    };
    for child in children {
        session.print_or_json(&child.name, &json!({ "name": child.name }))?;
    }
    Ok(())
}
