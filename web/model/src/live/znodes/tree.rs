//! The opened part of the tree. Only this is requested, a page of children at a time, so that a
//! tree of any size can be browsed.

use litemap::LiteMap;
use otterkeeper_sim::request::{Error, List, Listed, Request, Response, Stat};
use otterkeeper_sim::service::path;

use super::ask::{Ask, Purpose, join, lineage};

const PAGE: usize = 100;
/// The most children that one request reads again.
const READ_AGAIN: usize = 1_000;

/// The known children of an opened znode.
#[derive(Default)]
struct Children {
    znodes: Vec<Listed>,
    more: bool,
    /// The Stat of the parent.
    stat: Option<Stat>,
    is_denied: bool,
}

impl Children {
    /// How many are known up to this name.
    fn up_to(&self, name: &str) -> usize {
        self.znodes.partition_point(|one| *one.name <= *name)
    }

    /// Stores a page of the children after this name. If `more` follow, the known later children
    /// are kept.
    fn take(&mut self, after: &str, znodes: Vec<Listed>, more: bool) {
        let last = znodes.last().filter(|_| more);
        let end = last.map_or(self.znodes.len(), |last| self.up_to(&last.name));
        if end == self.znodes.len() {
            self.more = more;
        }
        self.znodes.splice(self.up_to(after)..end, znodes);
    }
}

pub enum Row {
    Znode(Node),
    /// More children of `parent` follow after the name `after`.
    More {
        parent: String,
        after: String,
    },
}

#[derive(Default)]
pub struct Node {
    pub path: String,
    pub stat: Option<Stat>,
    pub is_open: bool,
    /// Whether the server has refused to list its children.
    pub is_denied: bool,
}

#[derive(Default)]
pub struct Tree {
    lists: LiteMap<String, Children>,
    /// The opened znode whose children were read again last, and the last one of these.
    last_read: (String, String),
}

impl Tree {
    pub(super) fn opened(&self) -> impl Iterator<Item = &String> {
        self.lists.keys()
    }

    /// Opens all znodes above this one, and the root in any case.
    pub(super) fn reveal(&mut self, path: &str) -> Vec<Ask> {
        let mut closed = lineage(path);
        closed.retain(|one| (*one != path || path == "/") && !self.lists.contains_key(*one));
        closed.iter().filter_map(|one| self.toggle(one)).collect()
    }

    pub fn toggle(&mut self, path: &str) -> Option<Ask> {
        if self.lists.remove(path).is_some() {
            let below = path::prefix(path);
            self.lists.retain(|open, _| !open.starts_with(&*below));
            return None;
        }
        self.lists.insert(path.to_owned(), Children::default());
        Some(Self::more(path, ""))
    }

    pub fn more(parent: &str, after: &str) -> Ask {
        list(parent, after, PAGE)
    }

    pub(super) fn answered(&mut self, path: &str, after: &str, result: Result<Response, Error>) {
        let Some(known) = self.lists.get_mut(path) else {
            return;
        };
        match result {
            Ok(Response::Page { znodes, more, stat }) => {
                (known.stat, known.is_denied) = (Some(stat), false);
                known.take(after, znodes, more);
            }
            Err(Error::NoAuth) => {
                *known = Children::default();
                known.is_denied = true;
            }
            Err(Error::NoNode) => drop(self.lists.remove(path)),
            _ => {}
        }
    }

    /// Reads the children of a znode again, if it is opened.
    pub(super) fn reread(&self, path: &str) -> Option<Ask> {
        let known = self.lists.get(path)?.znodes.len();
        Some(list(path, "", (known + 1).clamp(PAGE, READ_AGAIN)))
    }

    /// Refreshes the next batch of expanded znodes, round-robin. A watch reports changes to a
    /// znode's children, but not to its grandchildren.
    pub(super) fn look_again(&mut self) -> Option<Ask> {
        let (path, after) = &self.last_read;
        let known = self.lists.get(path);
        let (path, after) = match known.filter(|known| known.up_to(after) < known.znodes.len()) {
            Some(_) => (path.clone(), after.clone()),
            None => {
                let next = self.lists.keys().find(|one| path < *one);
                (next.or(self.lists.keys().next())?.clone(), String::new())
            }
        };
        let known = self.lists.get(&path)?;
        let rest = &known.znodes[known.up_to(&after)..];
        let part = &rest[..rest.len().min(READ_AGAIN)];
        let last = part.last().map(|last| last.name.clone());
        let ask = list(&path, &after, part.len().max(PAGE));
        self.last_read = (path, last.unwrap_or_default());
        Some(ask)
    }

    /// The rows from the top down. `chosen` has one even if it is beyond the pages that were read.
    pub(super) fn rows(&self, chosen: &str) -> Vec<Row> {
        let mut rows = Vec::new();
        self.add("/".to_owned(), None, &lineage(chosen), &mut rows);
        rows
    }

    fn add(&self, path: String, stat: Option<Stat>, chosen: &[&str], rows: &mut Vec<Row>) {
        let children = self.lists.get(&path);
        rows.push(Row::Znode(Node {
            path: path.clone(),
            stat: children.and_then(|children| children.stat).or(stat),
            is_open: children.is_some(),
            is_denied: children.is_some_and(|children| children.is_denied),
        }));
        let Some(children) = children else { return };
        for znode in &children.znodes {
            self.add(join(&path, &znode.name), Some(znode.stat), chosen, rows);
        }
        let last = children.znodes.last().filter(|_| children.more);
        if let Some(last) = last {
            let (parent, after) = (path.clone(), last.name.clone());
            rows.push(Row::More { parent, after });
        }
        if let Some([_, next]) = chosen.windows(2).find(|pair| pair[0] == path)
            && (children.is_denied || last.is_some_and(|last| *last.name < *path::name(next)))
        {
            self.add((*next).to_owned(), None, chosen, rows);
        }
    }
}

fn list(path: &str, after: &str, limit: usize) -> Ask {
    let list = List {
        path: path.to_owned(),
        after: after.to_owned(),
        limit: limit as u32,
        ..List::default()
    };
    let purpose = Purpose::List(path.to_owned(), after.to_owned());
    (purpose, Request::List(list))
}

#[cfg(test)]
mod tests {
    use super::super::ask::page;
    use super::*;

    fn shown(tree: &Tree, chosen: &str) -> Vec<String> {
        let rows = tree.rows(chosen).into_iter().map(|row| match row {
            Row::Znode(node) => node.path,
            Row::More { parent, after } => format!("{parent} after {after}"),
        });
        rows.collect()
    }

    #[test]
    fn opened_znodes_are_read_page_by_page_and_the_chosen_one_always_has_a_row() {
        let mut tree = Tree::default();
        assert_eq!(
            tree.reveal("/a/x"),
            ["/", "/a"].map(|at| list(at, "", PAGE))
        );
        tree.answered("/", "", Ok(page(&["a", "b"], true)));
        tree.answered("/a", "", Ok(page(&["x"], false)));
        let rows = ["/", "/a", "/a/x", "/b", "/ after b", "/c"];
        assert_eq!(shown(&tree, "/a/x"), rows[..5]);
        assert_eq!(shown(&tree, "/c"), rows);
        tree.answered("/", "b", Ok(page(&["c"], false)));
        tree.toggle("/a");
        assert_eq!(shown(&tree, "/c"), ["/", "/a", "/b", "/c"]);
    }

    #[test]
    fn long_lists_are_read_again_part_by_part_and_keep_their_length() {
        let names: Vec<String> = (10_000..11_500).map(|name| name.to_string()).collect();
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let mut tree = Tree::default();
        tree.reveal("/");
        tree.answered("/", "", Ok(page(&names, true)));
        let parts: [(usize, usize); 3] = [(0, 1_000), (1_000, 1_500), (0, 1_000)];
        for (start, end) in parts {
            let after = start.checked_sub(1).map_or("", |last| names[last]);
            assert_eq!(tree.look_again(), Some(list("/", after, end - start)));
            tree.answered("/", after, Ok(page(&names[start..end], true)));
            assert_eq!(shown(&tree, "/").len(), 1_502);
        }
        // One child is gone, and a lost connection closes nothing.
        tree.answered("/", "", Ok(page(&names[1..1_000], true)));
        tree.answered("/", "", Err(Error::OutcomeUnknown));
        assert_eq!(shown(&tree, "/").len(), 1_501);
    }
}
