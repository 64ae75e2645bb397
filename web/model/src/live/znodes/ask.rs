//! Requests of the znode browser, each tagged with its purpose.

use bytes::Bytes;
use otterkeeper_sim::request::{Read, ReadKind, Request};
use otterkeeper_sim::service::path;
use otterkeeper_sim::service::quota::lookup::Lookup;

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Purpose {
    /// Children of this path, after this name.
    List(String, String),
    /// Children of this path, for the search with this number.
    Search(u64, String),
    /// A detail of the chosen znode, which had this path.
    Detail(String, Detail),
    /// Children of a znode that is to be deleted.
    Deletion(String),
    /// New data for this znode.
    Save(String, Bytes),
    /// A change from a dialog.
    Change,
    Nothing,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Detail {
    Data,
    Acl,
    /// The znode's kind and last change, or the state of its owner.
    Explain,
    /// The ACL again. Its changes fire no watch.
    AclAgain,
    /// The children, which may be the contenders for a lock.
    Children,
    /// The next step of this search for quotas.
    Quota(Lookup),
}

/// A request to the server, and what it is for.
pub type Ask = (Purpose, Request);

pub(super) fn read(kind: ReadKind, path: &str) -> Request {
    let (path, watch) = (path.to_owned(), false);
    Request::Read(Read { kind, path, watch })
}

pub(super) fn join(parent: &str, name: &str) -> String {
    path::prefix(parent).into_owned() + name
}

/// The ancestors of a path from the root down, including the path itself.
pub fn lineage(mut path: &str) -> Vec<&str> {
    let mut paths = vec![path];
    while path != "/" {
        path = path::parent(path);
        paths.push(path);
    }
    paths.reverse();
    paths
}

/// The answer to a `List`. Names that end with a slash have children.
#[cfg(test)]
pub(super) fn page(names: &[&str], more: bool) -> otterkeeper_sim::request::Response {
    use otterkeeper_sim::request::{Listed, Response, Stat};

    let listed = |name: &&str| Listed {
        name: name.trim_end_matches('/').to_owned(),
        stat: Stat {
            num_children: name.ends_with('/').into(),
            ..Stat::default()
        },
        data: None,
    };
    Response::Page {
        znodes: names.iter().map(listed).collect(),
        stat: Stat::default(),
        more,
    }
}
