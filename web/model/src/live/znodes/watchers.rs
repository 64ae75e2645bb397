//! Who watches a znode. The servers list the watches on a path and below it, so the page asks for
//! the root first, and goes down towards the znode only while the list is too long for one answer.

use otterkeeper_api::clients::Watch;
use otterkeeper_sim::service::path;

use crate::live::ApiError;

#[derive(Default)]
pub struct Watchers {
    /// The znode that they were requested for.
    pub path: String,
    /// In the order of their paths.
    watches: Vec<Watch>,
    /// Whether these are the watches of the whole tree.
    pub is_whole: bool,
    /// Whether some of the znode's watchers may be missing.
    pub is_partial: bool,
    /// Why the server did not list them.
    pub refusal: Option<ApiError>,
}

impl Watchers {
    pub fn of(path: &str) -> Self {
        let path = path.to_owned();
        Self {
            path,
            ..Self::default()
        }
    }

    /// Takes the watches on `level` and below it, without those of the page's `own` session.
    pub fn take(&mut self, level: &str, watches: Vec<Watch>, more: bool, own: u64) {
        self.is_whole = level == "/" && !more;
        self.is_partial |= more && watches.last().is_some_and(|last| last.path == level);
        let is_kept = |one: &Watch| one.session.0 != own && (!more || one.path == level);
        self.watches.extend(watches.into_iter().filter(is_kept));
    }

    /// The watches on a znode, and the recursive ones above it.
    pub fn covering(&self, path: &str) -> Vec<&Watch> {
        let covers = |one: &&Watch| {
            one.path == path
                || one.kind == "persistent_recursive" && path.starts_with(&*path::prefix(&one.path))
        };
        self.watches.iter().filter(covers).collect()
    }

    /// How many watches are set on a znode itself, if the whole tree is known.
    pub fn count(&self, path: &str) -> Option<usize> {
        let start = self.watches.partition_point(|one| *one.path < *path);
        let end = self.watches.partition_point(|one| *one.path <= *path);
        self.is_whole.then(|| end - start)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn watch(path: &str, kind: &str, session: u64) -> Watch {
        Watch {
            path: path.to_owned(),
            kind: kind.to_owned(),
            session: otterkeeper_api::Decimal(session),
            ..Watch::default()
        }
    }

    #[test]
    fn recursive_watches_above_count_and_none_counts_twice() {
        let recursive = "persistent_recursive";
        let mut watchers = Watchers::of("/ab");
        let first = [("/", recursive, 1), ("/", "data", 2), ("/ab", "data", 3)];
        let rest = [("/ab", "data", 3), ("/ab", "data", 9)];
        let list = |all: &[_]| {
            all.iter()
                .map(|&(at, kind, id)| watch(at, kind, id))
                .collect()
        };
        watchers.take("/", list(&first), true, 9);
        watchers.take("/ab", list(&rest), false, 9);
        let sessions = watchers
            .covering("/ab")
            .into_iter()
            .map(|one| one.session.0);
        assert_eq!(sessions.collect::<Vec<_>>(), [1, 3]);
        assert_eq!((watchers.count("/ab"), watchers.is_partial), (None, false));
        let mut watchers = Watchers::of("/ab");
        watchers.take("/", list(&[("/a", recursive, 1)]), false, 9);
        assert!(watchers.covering("/ab").is_empty());
        assert_eq!(watchers.count("/a"), Some(1));
    }
}
