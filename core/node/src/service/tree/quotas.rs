//! Methods of [`Tree`] that find quotas. The znodes below `/zookeeper/quota` repeat the path of
//! each subtree that has one.

use alloc::format;
use core::iter;

use super::{Tree, Znode};
use crate::service::path;
use crate::service::quota::{self, Limits, Usage};

impl Tree {
    /// Whether any subtree has a quota.
    #[must_use]
    pub const fn has_quotas(&self) -> bool {
        self.quotas != 0
    }

    /// All quotas: the subtree, its limits and its usage.
    pub fn quotas(&self) -> impl Iterator<Item = (&str, Limits, Usage)> {
        let all = self.has_quotas().then(|| self.below(path::QUOTA));
        all.into_iter().flatten().filter_map(|znode| {
            let subtree = quota::of_limits(znode.path())?;
            let stats = self.get(&quota::stats_path(subtree))?;
            let used = Usage::parse(stats.data().unwrap_or_default());
            let limits = Limits::parse(znode.data().unwrap_or_default());
            Some((subtree, limits, used))
        })
    }

    /// The innermost subtree with a quota that contains `path`, and the znode with its limits.
    pub(crate) fn nearest_quota<'a>(&self, path: &'a str) -> Option<(&'a str, Znode<'_>)> {
        let deepest = self.has_quotas().then(|| self.quota_prefix(path));
        let up = |subtree: &&'a str| (*subtree != "/").then(|| path::parent(subtree));
        iter::successors(deepest, up)
            .find_map(|subtree| Some((subtree, self.get(&quota::limits_path(subtree))?)))
    }

    /// The longest prefix of `path` that `/zookeeper/quota` repeats. It is searched from the top,
    /// so that quotas elsewhere cost one lookup, however deep they are.
    pub(crate) fn quota_prefix<'a>(&self, path: &'a str) -> &'a str {
        let repeated = format!("{}{path}", path::QUOTA);
        let ends = path.match_indices('/').skip(1).map(|(end, _)| end);
        let found = ends
            .chain([path.len()])
            .take(self.extremes.quota_depth)
            .take_while(|end| self.get(&repeated[..path::QUOTA.len() + end]).is_some());
        match found.last() {
            Some(end @ 1..) if path.starts_with('/') => &path[..end],
            _ => "/",
        }
    }

    /// All znodes below the one at `path`. The znodes of one depth are adjacent, so each depth is
    /// one range.
    fn below<'a>(&'a self, path: &'a str) -> impl Iterator<Item = Znode<'a>> {
        let top = path::depth(path) as u64;
        let level = move |depth| {
            let mut level = self.level(path, depth, "").peekable();
            level.peek().is_some().then_some(level)
        };
        (top + 1..).map_while(level).flatten()
    }
}
