//! All that a recursive delete would remove, counted before the visitor confirms it.

use otterkeeper_sim::request::{Condition, Error, Op, ReadKind, Request, Response};

use super::ask::{Ask, Purpose, join, read};

/// The most znodes that the page deletes together, as in zkCli.
const DELETED: usize = 1_000;

pub struct Deletion {
    /// All that was found, parents before their children.
    pub paths: Vec<String>,
    /// The znodes that have not listed their children yet.
    waiting: Vec<String>,
    /// Conditions that fail if a listed znode has been replaced since.
    identities: Vec<Op>,
    /// Whether some children could not be listed.
    pub is_unsure: bool,
}

impl Deletion {
    pub(super) fn start(path: &str) -> (Self, Ask) {
        let deletion = Self {
            paths: vec![path.to_owned()],
            waiting: vec![path.to_owned()],
            identities: Vec::new(),
            is_unsure: false,
        };
        (deletion, children_of(path))
    }

    pub const fn is_ready(&self) -> bool {
        self.waiting.is_empty() && !self.is_too_much()
    }

    pub const fn is_too_much(&self) -> bool {
        DELETED < self.paths.len()
    }

    pub(super) fn answered(&mut self, path: &str, result: Result<Response, Error>) -> Vec<Ask> {
        // An answer may belong to a count that was cancelled.
        let Some(place) = self.waiting.iter().position(|one| one == path) else {
            return Vec::new();
        };
        self.waiting.swap_remove(place);
        let Ok(Response::Children { names, stat }) = result else {
            self.is_unsure = true;
            return Vec::new();
        };
        self.identities
            .push(Op::require(path, Condition::Czxid(stat.czxid)));
        let found: Vec<String> = names.iter().map(|name| join(path, name)).collect();
        self.paths.extend_from_slice(&found);
        if self.is_too_much() {
            return Vec::new();
        }
        self.waiting.extend_from_slice(&found);
        found.iter().map(|path| children_of(path)).collect()
    }

    /// Deletes the counted znodes atomically.
    pub(super) fn request(&self) -> Option<Request> {
        let paths = self.paths.iter().rev().cloned();
        let deletes = paths.map(|path| Op::Delete { path, version: -1 });
        let ops = self.identities.iter().cloned().chain(deletes);
        self.is_ready().then(|| Request::Multi(ops.collect()))
    }
}

fn children_of(path: &str) -> Ask {
    let purpose = Purpose::Deletion(path.to_owned());
    (purpose, read(ReadKind::Children, path))
}

#[cfg(test)]
mod tests {
    use otterkeeper_sim::request::Stat;

    use super::*;

    fn children(names: &[&str]) -> Result<Response, Error> {
        let names = names.iter().map(|name| (*name).to_owned()).collect();
        let stat = Stat::default();
        Ok(Response::Children { names, stat })
    }

    #[test]
    fn a_subtree_is_deleted_from_its_leaves_up_once_it_is_counted() {
        let (mut deletion, _) = Deletion::start("/a");
        assert_eq!(deletion.answered("/other", children(&["x"])), []);
        assert_eq!(deletion.answered("/a", children(&["b", "c"])).len(), 2);
        deletion.answered("/a/b", children(&[]));
        assert_eq!((deletion.request(), deletion.is_unsure), (None, false));
        deletion.answered("/a/c", Err(Error::NoAuth));
        let Some(Request::Multi(ops)) = deletion.request() else {
            panic!("nothing is deleted");
        };
        let listed =
            ["/a", "/a/b"].map(|path| Op::require(path, Condition::Czxid(Stat::default().czxid)));
        let deletes = ["/a/c", "/a/b", "/a"].map(|path| Op::delete(path, -1));
        assert_eq!(ops, [&listed[..], &deletes].concat());
        assert!(deletion.is_unsure);
    }

    #[test]
    fn too_many_are_not_deleted() {
        let (mut deletion, _) = Deletion::start("/a");
        assert_eq!(deletion.answered("/a", children(&["x"; DELETED])), []);
        assert_eq!(deletion.request(), None);
    }
}
