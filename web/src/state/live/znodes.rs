//! The znodes that the visitor has opened. Only these are asked for, a page of children at a time, so that a tree of any
//! size can be browsed. Persistent watches say what has changed in them.

use std::collections::BTreeSet;

use bytes::Bytes;
use litemap::LiteMap;
use otterkeeper_core::request::{
    Acl, ChangeRecord, CreateMode, Error, EventKind, Explained, List, Listed, Op, Read, ReadKind,
    Request, Response, Stat, Subject, WatchEvent, WatchKind, WatchMode,
};

use super::quota::{self, Part, Quota};
use super::value::Notation;

/// Children on a page.
pub(crate) const PAGE: u32 = 100;
/// The limit of children that are read again after a change.
const READ_AGAIN: u32 = 1_000;
/// The limit of znodes that the page deletes together, as in zkCli.
const DELETED: usize = 1_000;

/// What a request is for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Purpose {
    /// Children of this path, after this name.
    List(String, String),
    Data(String),
    Acl(String),
    /// The kind of this znode and its last change.
    Explain(String),
    /// A part of the quota of this subtree.
    Quota(String, Part),
    /// Children of a znode that is to be deleted.
    Doomed(String),
    /// A change that the visitor made.
    Change,
    /// The proof of a user.
    Login,
    Nothing,
}

/// A request to the server, and what it is for.
pub(crate) type Ask = (Purpose, Request);

/// The known children of a znode.
#[derive(Default)]
pub(crate) struct Children {
    pub(crate) znodes: Vec<Listed>,
    pub(crate) more: bool,
}

impl Children {
    /// How many are known up to this name.
    fn up_to(&self, name: &str) -> usize {
        self.znodes.partition_point(|one| *one.name <= *name)
    }

    /// Takes the children that follow this name. If there are more, what is known of those stays.
    fn take(&mut self, after: &str, znodes: Vec<Listed>, more: bool) {
        let last = znodes.last().filter(|_| more);
        let end = last.map_or(self.znodes.len(), |last| self.up_to(&last.name));
        if end == self.znodes.len() {
            self.more = more;
        }
        self.znodes.splice(self.up_to(after)..end, znodes);
    }
}

/// The chosen znode.
#[derive(Default)]
pub(crate) struct Chosen {
    pub(crate) path: String,
    /// `None` until the server has answered.
    pub(crate) read: Option<Result<(Bytes, Stat), Error>>,
    /// A Stat does not tell a container or a time to live, so the server is asked for the kind too.
    pub(crate) mode: Option<CreateMode>,
    /// Known if it is younger than the server's start.
    pub(crate) last: Option<ChangeRecord>,
    pub(crate) acl: Vec<Acl>,
    pub(crate) quota: Quota,
    /// The version over which the visitor has begun to type new data, and in which notation.
    pub(crate) typed_over: Option<(i32, Notation)>,
}

/// The search for all that is below a znode, before it is deleted.
#[derive(Default)]
pub(crate) struct Doomed {
    pub(crate) path: String,
    /// All that was found, parents before their children.
    pub(crate) paths: Vec<String>,
    /// How many znodes have not told their children yet.
    open: usize,
}

impl Doomed {
    pub(crate) const fn is_known(&self) -> bool {
        self.open == 0
    }

    pub(crate) const fn is_too_much(&self) -> bool {
        DELETED < self.paths.len()
    }
}

/// A row of the tree.
pub(crate) enum Row<'a> {
    Znode {
        path: String,
        depth: usize,
        znode: &'a Listed,
        open: bool,
    },
    /// More children of `parent` follow after the name `after`.
    More {
        parent: String,
        after: String,
        depth: usize,
    },
}

#[derive(Default)]
pub(crate) struct Znodes {
    /// The opened znodes.
    lists: LiteMap<String, Children>,
    /// What is searched for: a path, or its beginning.
    pub(crate) sought: String,
    pub(crate) chosen: Option<Chosen>,
    pub(crate) doomed: Option<Doomed>,
    /// The hard limits of the chosen znode that the visitor has typed and not confirmed yet: znodes and bytes.
    pub(crate) limits: Option<[Option<i64>; 2]>,
    /// Opened znodes whose children have changed.
    stale: BTreeSet<String>,
    /// Whether the chosen znode has changed.
    is_stale: bool,
    /// The opened znode whose children were read again last, and the last one of these.
    last_read: (String, String),
}

impl Znodes {
    /// The parent whose children are listed first, and how their names begin.
    fn top(&self) -> (&str, &str) {
        match self.sought.rsplit_once('/') {
            None => ("/", &self.sought),
            Some(("", name)) => ("/", name),
            Some((parent, name)) => (parent, name),
        }
    }

    fn list(&self, path: &str, after: &str, limit: u32) -> Ask {
        let (top, prefix) = self.top();
        let list = List {
            path: path.to_owned(),
            after: after.to_owned(),
            prefix: if path == top {
                prefix.to_owned()
            } else {
                String::new()
            },
            limit,
            ..List::default()
        };
        let purpose = Purpose::List(path.to_owned(), after.to_owned());
        (purpose, Request::List(list))
    }

    /// Lists the children of the root, or of the parent of what is searched for.
    pub(crate) fn begin(&mut self) -> Vec<Ask> {
        let top = self.top().0.to_owned();
        self.open(&top)
    }

    /// Searches for a path. What was opened before is closed.
    pub(crate) fn seek(&mut self, path: String) -> Vec<Ask> {
        let open: Vec<String> = self.lists.keys().cloned().collect();
        let mut asks: Vec<Ask> = open.iter().filter_map(|path| self.close(path)).collect();
        self.sought = path;
        asks.extend(self.begin());
        asks
    }

    pub(crate) fn toggle(&mut self, path: &str) -> Vec<Ask> {
        match self.lists.contains_key(path) {
            true => self.close(path).into_iter().collect(),
            false => self.open(path),
        }
    }

    fn open(&mut self, path: &str) -> Vec<Ask> {
        self.lists.insert(path.to_owned(), Children::default());
        vec![watch(path), self.list(path, "", PAGE)]
    }

    fn close(&mut self, path: &str) -> Option<Ask> {
        self.lists.remove(path);
        let chosen = self.chosen.as_ref();
        let is_watched = chosen.is_some_and(|one| one.path == path);
        (!is_watched).then(|| unwatch(path.to_owned()))
    }

    pub(crate) fn more(&self, parent: &str, after: &str) -> Ask {
        self.list(parent, after, PAGE)
    }

    /// Shows a znode's data, Stat and access control list, and watches it.
    pub(crate) fn choose(&mut self, path: &str) -> Vec<Ask> {
        (self.doomed, self.limits) = (None, None);
        let path = path.to_owned();
        let mut asks = Vec::new();
        if self.chosen.as_ref().is_none_or(|one| one.path != path) {
            let chosen = Chosen {
                path: path.clone(),
                ..Chosen::default()
            };
            // An opened znode is watched for its children, which tells of its data too.
            let is_watched = |path: &String| self.lists.contains_key(path);
            let left = self.chosen.replace(chosen);
            let left = left.filter(|one| !is_watched(&one.path));
            asks.extend(left.map(|one| unwatch(one.path)));
            if !is_watched(&path) {
                asks.push(watch(&path));
            }
        }
        asks.extend(self.read(&path));
        asks
    }

    fn read(&self, path: &str) -> Vec<Ask> {
        let read = |kind| {
            let (path, watch) = (path.to_owned(), false);
            Request::Read(Read { kind, path, watch })
        };
        let mut asks = vec![
            (Purpose::Data(path.to_owned()), read(ReadKind::Data)),
            (Purpose::Acl(path.to_owned()), read(ReadKind::Acl)),
            (
                Purpose::Explain(path.to_owned()),
                Request::Explain(Subject::Znode(path.to_owned())),
            ),
        ];
        let quota = quota::look(path).into_iter();
        asks.extend(quota.map(|(part, ask)| (Purpose::Quota(path.to_owned(), part), ask)));
        asks
    }

    /// Sets the limits that the visitor has confirmed.
    pub(crate) fn limit(&mut self) -> Vec<Ask> {
        let (Some(one), Some([count, bytes])) = (&self.chosen, self.limits.take()) else {
            return Vec::new();
        };
        let requests = one.quota.set(&one.path, count, bytes).into_iter();
        // The places of a first quota may exist already, and then only the last request counts.
        let mut asks: Vec<Ask> = requests.map(|ask| (Purpose::Nothing, ask)).collect();
        if let Some((purpose, _)) = asks.last_mut() {
            *purpose = Purpose::Change;
        }
        asks
    }

    /// Finds what would be deleted with a znode.
    pub(crate) fn doom(&mut self, path: &str) -> Vec<Ask> {
        self.doomed = Some(Doomed {
            path: path.to_owned(),
            paths: vec![path.to_owned()],
            open: 1,
        });
        vec![children_of(path)]
    }

    /// Deletes what was found: all of it or nothing.
    pub(crate) fn delete(&mut self) -> Vec<Ask> {
        let Some(doomed) = self.doomed.take() else {
            return Vec::new();
        };
        let paths = doomed.paths.into_iter().rev();
        let deletes = paths.map(|path| Op::Delete { path, version: -1 });
        vec![(Purpose::Change, Request::Multi(deletes.collect()))]
    }

    /// Takes an answer. The result is what has to be asked next.
    pub(crate) fn answered(
        &mut self,
        purpose: &Purpose,
        result: Result<Response, Error>,
    ) -> Vec<Ask> {
        match (purpose, result) {
            (Purpose::List(path, after), Ok(Response::Page { znodes, more, .. })) => {
                let (top, prefix) = self.top();
                let is_sought = |one: &Listed| path != top || one.name.starts_with(prefix);
                // The answer to an earlier search may come late.
                if znodes.iter().all(is_sought)
                    && let Some(known) = self.lists.get_mut(path)
                {
                    known.take(after, znodes, more);
                }
            }
            (Purpose::List(path, _), Err(Error::NoNode)) => {
                self.lists.remove(path);
            }
            (Purpose::Data(path), Ok(Response::Data { data, stat })) => {
                if let Some(chosen) = self.chosen.as_mut().filter(|one| one.path == *path) {
                    chosen.read = Some(Ok((data.unwrap_or_default(), stat)));
                }
            }
            (Purpose::Data(path), Err(Error::NoNode)) => {
                self.chosen.take_if(|one| one.path == *path);
            }
            (Purpose::Data(path), Err(error)) => {
                if let Some(chosen) = self.chosen.as_mut().filter(|one| one.path == *path) {
                    chosen.read = Some(Err(error));
                }
            }
            (Purpose::Acl(path), Ok(Response::Acl { acl, .. })) => {
                if let Some(chosen) = self.chosen.as_mut().filter(|one| one.path == *path) {
                    chosen.acl = acl;
                }
            }
            (
                Purpose::Explain(path),
                Ok(Response::Explained(Explained::Znode { mode, last, .. })),
            ) => {
                if let Some(chosen) = self.chosen.as_mut().filter(|one| one.path == *path) {
                    (chosen.mode, chosen.last) = (mode, last);
                }
            }
            (Purpose::Quota(path, part), result) => {
                if let Some(chosen) = self.chosen.as_mut().filter(|one| one.path == *path) {
                    chosen.quota.take(part, result);
                }
            }
            // A quota is no change of the znode, so no watch tells of it.
            (Purpose::Change | Purpose::Login, Ok(_)) => self.is_stale = true,
            (Purpose::Doomed(path), result) => return self.found(path, result),
            _ => {}
        }
        Vec::new()
    }

    fn found(&mut self, path: &str, result: Result<Response, Error>) -> Vec<Ask> {
        let Some(doomed) = &mut self.doomed else {
            return Vec::new();
        };
        doomed.open = doomed.open.saturating_sub(1);
        let Ok(Response::Children { names, .. }) = result else {
            return Vec::new();
        };
        let known = doomed.paths.len();
        doomed
            .paths
            .extend(names.iter().map(|name| join(path, name)));
        if doomed.is_too_much() {
            doomed.open = 0;
            return Vec::new();
        }
        doomed.open += names.len();
        doomed.paths[known..]
            .iter()
            .map(|path| children_of(path))
            .collect()
    }

    /// Takes note of a change. Many changes of one znode are read together.
    pub(crate) fn changed(&mut self, event: &WatchEvent) {
        match event.kind {
            EventKind::NodeChildrenChanged => {
                self.stale.insert(event.path.clone());
            }
            _ => {
                let (parent, _) = event.path.rsplit_once('/').unwrap_or_default();
                let parent = if parent.is_empty() { "/" } else { parent };
                self.stale.insert(parent.to_owned());
            }
        }
        self.is_stale |= self
            .chosen
            .as_ref()
            .is_some_and(|one| one.path == event.path);
    }

    /// Reads the next part of what is opened again. A watch on a znode tells which children it has, and nothing of their data
    /// and their own children.
    pub(crate) fn look_again(&mut self) -> Option<Ask> {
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
        let part = &rest[..rest.len().min(READ_AGAIN as usize)];
        let last = part
            .last()
            .map_or_else(String::new, |last| last.name.clone());
        let ask = self.list(&path, &after, (part.len() as u32).max(PAGE));
        self.last_read = (path, last);
        Some(ask)
    }

    /// Reads again what has changed.
    pub(crate) fn refresh(&mut self) -> Vec<Ask> {
        let stale = core::mem::take(&mut self.stale);
        let stale = stale
            .iter()
            .filter_map(|path| Some((path, self.lists.get(path)?)));
        let mut asks: Vec<Ask> = stale
            .map(|(path, known)| {
                let shown = u32::try_from(known.znodes.len()).unwrap_or(READ_AGAIN);
                self.list(path, "", shown.clamp(PAGE, READ_AGAIN))
            })
            .collect();
        if core::mem::take(&mut self.is_stale)
            && let Some(path) = self.chosen.as_ref().map(|one| one.path.clone())
        {
            asks.extend(self.read(&path));
        }
        asks
    }

    /// The rows of the tree, from the top down.
    pub(crate) fn rows(&self) -> Vec<Row<'_>> {
        let mut rows = Vec::new();
        self.add(self.top().0, 0, &mut rows);
        rows
    }

    fn add<'a>(&'a self, parent: &str, depth: usize, rows: &mut Vec<Row<'a>>) {
        let Some(children) = self.lists.get(parent) else {
            return;
        };
        for znode in &children.znodes {
            let path = join(parent, &znode.name);
            let open = self.lists.contains_key(&path);
            rows.push(Row::Znode {
                path: path.clone(),
                depth,
                znode,
                open,
            });
            self.add(&path, depth + 1, rows);
        }
        if let Some(last) = children.znodes.last().filter(|_| children.more) {
            rows.push(Row::More {
                parent: parent.to_owned(),
                after: last.name.clone(),
                depth,
            });
        }
    }
}

fn watch(path: &str) -> Ask {
    let watch = Request::AddWatch {
        path: path.to_owned(),
        mode: WatchMode::Persistent,
        since: None,
    };
    (Purpose::Nothing, watch)
}

fn unwatch(path: String) -> Ask {
    let kind = WatchKind::Persistent;
    (Purpose::Nothing, Request::RemoveWatches { path, kind })
}

fn children_of(path: &str) -> Ask {
    let read = Read {
        kind: ReadKind::Children,
        path: path.to_owned(),
        watch: false,
    };
    (Purpose::Doomed(path.to_owned()), Request::Read(read))
}

fn join(parent: &str, name: &str) -> String {
    match parent {
        "/" => format!("/{name}"),
        _ => format!("{parent}/{name}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listed(name: &str) -> Listed {
        Listed {
            name: name.to_owned(),
            stat: Stat::default(),
            data: None,
        }
    }

    fn page(names: &[&str], more: bool) -> Result<Response, Error> {
        Ok(Response::Page {
            znodes: names.iter().map(|name| listed(name)).collect(),
            stat: Stat::default(),
            more,
        })
    }

    fn shown(znodes: &Znodes) -> Vec<String> {
        let rows = znodes.rows().into_iter().map(|row| match row {
            Row::Znode { path, depth, .. } => format!("{depth}{path}"),
            Row::More { parent, after, .. } => format!("{parent} after {after}"),
        });
        rows.collect()
    }

    #[test]
    fn only_opened_znodes_are_asked_for_page_by_page() {
        let mut znodes = Znodes::default();
        let asks = znodes.begin();
        assert_eq!(asks[1].0, Purpose::List("/".into(), String::new()));
        znodes.answered(&asks[1].0, page(&["a", "b"], true));
        let asks = znodes.toggle("/a");
        znodes.answered(&asks[1].0, page(&["x"], false));
        assert_eq!(shown(&znodes), ["0/a", "1/a/x", "0/b", "/ after b"]);
        let more = znodes.more("/", "b");
        znodes.answered(&more.0, page(&["c"], false));
        znodes.toggle("/a");
        assert_eq!(shown(&znodes), ["0/a", "0/b", "0/c"]);
    }

    #[test]
    fn long_lists_are_read_again_part_by_part_and_keep_their_length() {
        let names: Vec<String> = (10_000..11_500).map(|name| name.to_string()).collect();
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let mut znodes = Znodes::default();
        let first = znodes.begin().remove(1);
        znodes.answered(&first.0, page(&names, true));
        let parts: [(usize, usize); 3] = [(0, 1_000), (1_000, 1_500), (0, 1_000)];
        for (start, end) in parts {
            let (purpose, _) = znodes.look_again().expect("the root is opened");
            let after = start.checked_sub(1).map_or("", |last| names[last]);
            assert_eq!(purpose, Purpose::List("/".into(), after.into()));
            znodes.answered(&purpose, page(&names[start..end], true));
            assert_eq!(shown(&znodes).len(), 1_501);
        }
        // One child is gone, and a lost connection closes nothing.
        znodes.answered(&first.0, page(&names[1..1_000], true));
        znodes.answered(&first.0, Err(Error::OutcomeUnknown));
        assert_eq!(shown(&znodes).len(), 1_500);
    }

    #[test]
    fn a_search_lists_the_names_that_begin_so() {
        let mut znodes = Znodes::default();
        for (sought, path, prefix) in [
            ("/app/ma", "/app", "ma"),
            ("/ap", "/", "ap"),
            ("ap", "/", "ap"),
            ("/app/", "/app", ""),
            ("", "/", ""),
        ] {
            let asks = znodes.seek(sought.to_owned());
            let Some((_, Request::List(list))) = asks.last() else {
                panic!("{asks:?}");
            };
            assert_eq!((&*list.path, &*list.prefix), (path, prefix), "{sought}");
        }
    }

    #[test]
    fn changes_are_read_once() {
        let mut znodes = Znodes::default();
        znodes.begin();
        znodes.choose("/a");
        let event = |kind, path: &str| WatchEvent {
            kind,
            path: path.to_owned(),
            zxid: otterkeeper_core::base::id::Index(9),
        };
        for _ in 0..5 {
            znodes.changed(&event(EventKind::NodeChildrenChanged, "/"));
            znodes.changed(&event(EventKind::NodeDataChanged, "/a"));
        }
        let asks = znodes.refresh();
        let lists = asks
            .iter()
            .filter(|(what, _)| matches!(what, Purpose::List(..)));
        let data = asks
            .iter()
            .filter(|(what, _)| matches!(what, Purpose::Data(_)));
        assert_eq!((lists.count(), data.count()), (1, 1), "{asks:?}");
        assert_eq!(znodes.refresh(), []);
    }

    #[test]
    fn a_subtree_is_deleted_from_its_leaves_up() {
        let mut znodes = Znodes::default();
        let children = |names: &[&str]| {
            let names = names.iter().map(|name| (*name).to_owned()).collect();
            let stat = Stat::default();
            Ok(Response::Children { names, stat })
        };
        let first = znodes.doom("/a");
        let next = znodes.answered(&first[0].0, children(&["b", "c"]));
        assert_eq!(next.len(), 2);
        assert!(!znodes.doomed.as_ref().unwrap().is_known());
        for ask in next {
            znodes.answered(&ask.0, children(&[]));
        }
        assert!(znodes.doomed.as_ref().unwrap().is_known());
        let asks = znodes.delete();
        let Request::Multi(ops) = &asks[0].1 else {
            panic!("{asks:?}");
        };
        let paths: Vec<&str> = ops.iter().map(Op::path).collect();
        assert_eq!(paths, ["/a/c", "/a/b", "/a"]);
    }
}
