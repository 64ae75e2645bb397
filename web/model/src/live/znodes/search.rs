//! The search for any part of a path. The servers have no index for it, so the page walks the tree,
//! breadth first and within limits, and says when it has not seen everything.

use core::ops::Range;
use std::collections::VecDeque;

use otterkeeper_sim::request::{Error, List, Request, Response, Stat};
use otterkeeper_sim::service::path;

use super::ask::{Ask, Purpose, join, lineage};
use super::tree::{Node, Row};

/// A search stops after so many matches, znodes or requests.
const MATCHES: usize = 200;
const ZNODES: u64 = 200_000;
const REQUESTS: usize = 5_000;
/// The maximum number of requests in flight.
const WINDOW: usize = 8;
const PAGE: u32 = 1_000;

#[derive(Default)]
pub struct Search {
    pub query: String,
    /// Distinguishes replies to this search from late replies to earlier ones.
    number: u64,
    waiting: VecDeque<List>,
    sent: usize,
    answered: usize,
    /// The matches, in the order of the tree.
    found: Vec<(String, Stat)>,
    /// How many znodes were looked at.
    pub seen: u64,
    /// Whether a limit or a lost connection has left znodes out.
    pub is_cut: bool,
    /// How many znodes refused to list their children.
    pub denied: u64,
}

impl Search {
    pub fn start(&mut self, query: String) -> Vec<Ask> {
        *self = Self {
            query,
            number: self.number + 1,
            ..Self::default()
        };
        // A prefix of an absolute path is looked up directly, which works in a tree of any size.
        if let Some((parent, prefix)) = self.query.rsplit_once('/') {
            let parent = if parent.is_empty() { "/" } else { parent };
            if path::is_valid(parent) && (parent != "/" || !prefix.is_empty()) {
                self.waiting.push_back(list(parent, "", prefix));
            }
        }
        if !self.query.is_empty() {
            self.waiting.push_back(list("/", "", ""));
        }
        self.next()
    }

    pub const fn is_running(&self) -> bool {
        self.answered < self.sent
    }

    pub const fn matches(&self) -> usize {
        self.found.len()
    }

    /// The part of a znode's name that the query covers. A match within the parent's path is the
    /// parent's alone.
    pub fn hit(&self, path: &str) -> Option<Range<usize>> {
        let query = self.query.to_ascii_lowercase();
        let start = path.to_ascii_lowercase().rfind(&query)?;
        let name = path.len() - path::name(path).len();
        let end = (start + query.len()).checked_sub(name)?;
        (!query.is_empty()).then(|| start.saturating_sub(name)..end)
    }

    pub(super) fn answered(
        &mut self,
        number: u64,
        parent: &str,
        result: Result<Response, Error>,
    ) -> Vec<Ask> {
        if number != self.number {
            return Vec::new();
        }
        self.answered += 1;
        match result {
            Ok(Response::Page { znodes, more, .. }) => {
                for znode in &znodes {
                    self.look_at(join(parent, &znode.name), znode.stat);
                }
                let last = znodes.last().filter(|_| more);
                self.waiting
                    .extend(last.map(|last| list(parent, &last.name, "")));
            }
            Err(Error::NoNode) => {}
            Err(Error::NoAuth) => self.denied += 1,
            _ => self.is_cut = true,
        }
        self.next()
    }

    fn look_at(&mut self, path: String, stat: Stat) {
        self.seen += 1;
        if 0 < stat.num_children {
            self.waiting.push_back(list(&path, "", ""));
        }
        let order = |(known, _): &(String, Stat)| known.split('/').cmp(path.split('/'));
        if self.hit(&path).is_some()
            && let Err(place) = self.found.binary_search_by(order)
        {
            if self.found.len() < MATCHES {
                self.found.insert(place, (path, stat))
            } else {
                self.is_cut = true
            }
        }
    }

    fn next(&mut self) -> Vec<Ask> {
        if MATCHES <= self.found.len() || ZNODES <= self.seen || REQUESTS <= self.sent {
            self.is_cut |= !self.waiting.is_empty();
            self.waiting.clear();
        }
        let count = self.waiting.len().min(WINDOW + self.answered - self.sent);
        self.sent += count;
        let ask = |list: List| {
            let purpose = Purpose::Search(self.number, list.path.clone());
            (purpose, Request::List(list))
        };
        self.waiting.drain(..count).map(ask).collect()
    }

    /// The matches, each below its ancestors.
    pub(super) fn rows(&self) -> Vec<Row> {
        let (mut rows, mut before) = (Vec::new(), Vec::new());
        for (path, stat) in &self.found {
            let paths = lineage(path);
            let new = paths.iter().filter(|one| !before.contains(*one));
            rows.extend(new.map(|one| {
                Row::Znode(Node {
                    path: (*one).to_owned(),
                    stat: (one == path).then_some(*stat),
                    ..Node::default()
                })
            }));
            before = paths;
        }
        rows
    }
}

fn list(path: &str, after: &str, prefix: &str) -> List {
    List {
        path: path.to_owned(),
        after: after.to_owned(),
        prefix: prefix.to_owned(),
        limit: PAGE,
        ..List::default()
    }
}

#[cfg(test)]
mod tests {
    use super::super::ask::page;
    use super::*;

    /// Searches a tree to the end.
    fn search(query: &str, tree: impl Fn(&List) -> Result<Response, Error>) -> Search {
        let mut search = Search::default();
        let mut asks = VecDeque::from(search.start(query.to_owned()));
        while let Some((_, Request::List(list))) = asks.pop_front() {
            assert!(asks.len() < WINDOW);
            asks.extend(search.answered(1, &list.path, tree(&list)));
        }
        assert!(!search.is_running());
        search
    }

    fn shown(search: &Search) -> String {
        let rows = search.rows().into_iter().filter_map(|row| match row {
            Row::Znode(node) => Some(node.path),
            Row::More { .. } => None,
        });
        rows.collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn any_part_of_a_path_is_found() {
        let tree = |list: &List| match (&*list.path, &*list.after) {
            ("/", "") => Ok(page(&["app/", "app-config"], true)),
            ("/", _) => Ok(page(&["secret/"], false)),
            ("/app", _) => Ok(page(&["Config/", "x"], false)),
            ("/app/Config", _) => Ok(page(&["y"], false)),
            _ => Err(Error::NoAuth),
        };
        for (query, rows) in [
            ("config", "/ /app /app/Config /app-config"),
            ("pp/c", "/ /app /app/Config"),
            ("/app/", "/ /app /app/Config /app/x"),
            ("none", ""),
        ] {
            let done = search(query, tree);
            assert_eq!((&*shown(&done), done.denied, done.is_cut), (rows, 1, false));
        }
        assert_eq!(search("pp/c", tree).hit("/app/Config"), Some(0..1));
    }

    #[test]
    fn an_endless_tree_stops_the_walk_but_a_whole_path_is_found() {
        let done = search("/far/away", |list| match &*list.prefix {
            "away" => Ok(page(&["away"], false)),
            _ => Ok(page(&["a/", "b/"], false)),
        });
        assert_eq!((&*shown(&done), done.is_cut), ("/ /far /far/away", true));
    }

    #[test]
    fn answers_to_an_earlier_search_are_dropped() {
        let mut search = Search::default();
        search.start("a".to_owned());
        search.start("ab".to_owned());
        search.answered(1, "/", Ok(page(&["ab"], false)));
        assert!(search.is_running() && search.matches() == 0);
    }
}
