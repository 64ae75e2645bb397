//! What an operator can do to a tree between two requests of a recipe.

use otterkeeper_core::request::{CreateMode, Op, Request};
use otterkeeper_core::service::path;

use super::tree::Tree;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Action {
    Set,
    /// Deletes the znode with its subtree.
    Delete,
    /// Deletes it, and then creates it and its persistent descendants again, with other data.
    Recreate,
    AddChild,
    /// Creates a persistent znode that is missing.
    Create,
}

#[derive(Clone, Debug)]
pub(super) struct Edit {
    pub(super) action: Action,
    pub(super) path: String,
}

impl Edit {
    /// Every edit of every znode, and the creation of those among `paths` that are missing.
    pub(super) fn all(tree: &Tree, child: &str, paths: &[&str]) -> Vec<Self> {
        let mut edits = Vec::new();
        let mut add = |action, path: &str| {
            let path = path.into();
            edits.push(Self { action, path });
        };
        for znode in tree.znodes() {
            for action in [Action::Set, Action::Delete, Action::Recreate] {
                add(action, &znode.path);
            }
            if znode.is_persistent() && tree.get(&format!("{}/{child}", znode.path)).is_none() {
                add(Action::AddChild, &znode.path);
            }
        }
        for path in paths {
            let parent = path::parent(path);
            if tree.get(path).is_none() && (parent == "/" || tree.get(parent).is_some()) {
                add(Action::Create, path);
            }
        }
        edits
    }

    pub(super) fn requests(&self, tree: &Tree, child: &str, data: &str) -> Vec<Request> {
        let path = &self.path;
        let subtree = || tree.subtree(path);
        let deletions = subtree().rev().map(|znode| Op::delete(&znode.path, -1));
        let delete = Request::Multi(deletions.collect());
        match self.action {
            Action::Set => vec![set(path, data)],
            Action::Delete => vec![delete],
            Action::Recreate => {
                // Sequence numbers start again, so the children of numbered znodes are left out.
                let below = subtree().skip(1).filter(|znode| {
                    znode.is_persistent() && !znode.parent()[path.len()..].contains("-0")
                });
                let below = below.map(|znode| create(without_number(&znode.path), data));
                [delete, create(path, data)]
                    .into_iter()
                    .chain(below)
                    .collect()
            }
            Action::AddChild => vec![create(&format!("{path}/{child}"), data)],
            Action::Create => vec![create(path, data)],
        }
    }
}

/// A path or a name without its sequence number, if that follows a `-`.
pub(super) fn without_number(path: &str) -> &str {
    let prefix = path.trim_end_matches(char::is_numeric);
    if prefix.ends_with('-') { prefix } else { path }
}

/// Creates a persistent znode. A path that ends in `-` gets a sequence number.
pub(super) fn create(path: &str, data: &str) -> Request {
    let mode = if path.ends_with('-') {
        CreateMode::PersistentSequential
    } else {
        CreateMode::Persistent
    };
    Request::Write(Op::create(path, Some(data.to_owned().into()), mode))
}

pub(super) fn set(path: &str, data: &str) -> Request {
    Request::Write(Op::set_data(path, Some(data.to_owned().into()), -1))
}
