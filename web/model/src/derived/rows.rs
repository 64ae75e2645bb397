//! The rows of the znode table: a page of the tree, or the paths that fit a search. Changes are
//! found by the zxids of the znodes.

use core::cmp::Ordering;

use otterkeeper_sim::service::tree::{Tree, Znode};

/// The number of znodes on a page.
pub const SHOWN: usize = 100;
const SEQUENCE_DIGITS: usize = 10;

/// The rows of a page, the index of the first one, and how many rows there are. The tree is listed
/// depth first. With a search, only paths that match it are listed; a star is a wildcard.
pub fn page<'a>(tree: &'a Tree, sought: &str, from: usize) -> (Vec<Znode<'a>>, usize, usize) {
    let mut rows = Vec::new();
    if !sought.is_empty() {
        let found = || tree.iter().filter(|znode| fits(znode.path(), sought));
        let all = found().count();
        let from = from.min(all.saturating_sub(1) / SHOWN * SHOWN);
        rows.extend(found().skip(from).take(SHOWN));
        return (rows, from, all);
    }
    let all = tree.count() as usize;
    let from = from.min(all.saturating_sub(1) / SHOWN * SHOWN);
    rows.extend(depth_first(tree).skip(from).take(SHOWN));
    (rows, from, all)
}

/// Sequential children are in the order of their numbers, as in the line for a lock.
fn depth_first(tree: &Tree) -> impl Iterator<Item = Znode<'_>> {
    let mut ahead = Vec::from_iter(tree.get("/"));
    core::iter::from_fn(move || {
        let znode = ahead.pop()?;
        // A sort would add a kilobyte to the page, and most children arrive in order.
        let mut children: Vec<Znode<'_>> = Vec::new();
        for child in tree.children(znode.path()) {
            let number = sequence(child.name());
            let position = children.partition_point(|other| sequence(other.name()) <= number);
            children.insert(position, child);
        }
        ahead.extend(children.into_iter().rev());
        Some(znode)
    })
}

fn sequence(name: &str) -> Option<u32> {
    name.get(name.len().checked_sub(SEQUENCE_DIGITS)?..)?
        .parse()
        .ok()
}

/// Whether a path contains the texts between the stars, in their order.
fn fits(path: &str, sought: &str) -> bool {
    let mut rest = path;
    sought.split('*').all(|piece| {
        let found = rest.find(piece);
        rest = found.map_or("", |at| &rest[at + piece.len()..]);
        found.is_some()
    })
}

/// The index of a path in a depth-first list of the tree.
pub fn place(tree: &Tree, path: &str) -> usize {
    depth_first(tree)
        .take_while(|znode| znode.path() != path)
        .count()
}

/// The paths that differ between two states of a tree, with a plus for new znodes and a minus for
/// deleted ones.
pub fn changed(old: &Tree, new: &Tree) -> Vec<String> {
    let (mut olds, mut news) = (old.iter().peekable(), new.iter().peekable());
    let mut changed = Vec::new();
    loop {
        let order = match (olds.peek(), news.peek()) {
            (None, None) => return changed,
            (None, Some(_)) => Ordering::Greater,
            (Some(_), None) => Ordering::Less,
            (Some(old), Some(new)) => key(old.path()).cmp(&key(new.path())),
        };
        let was = if order == Ordering::Greater {
            None
        } else {
            olds.next()
        };
        let is = if order == Ordering::Less {
            None
        } else {
            news.next()
        };
        match (was, is) {
            (Some(was), None) => changed.push(format!("-{}", was.path())),
            (None, Some(is)) => changed.push(format!("+{}", is.path())),
            (Some(was), Some(is)) if facts(&was) != facts(&is) => {
                changed.push(is.path().to_owned())
            }
            _ => {}
        }
    }
}

/// The key by which a tree's iterator is ordered: depth, then path.
fn key(path: &str) -> (usize, &str) {
    (
        if path == "/" {
            0
        } else {
            path.matches('/').count()
        },
        path,
    )
}

/// A fingerprint that changes when the znode does, but not when its children do.
fn facts(znode: &Znode<'_>) -> (u64, u64, i32) {
    let stat = znode.stat();
    (stat.czxid.0, stat.mzxid.0, stat.aversion)
}

/// The znodes that were created, changed or lost a child after a zxid, except those that are shown.
pub fn since<'a>(tree: &'a Tree, zxid: u64, shown: &[Znode<'_>]) -> Vec<Znode<'a>> {
    let is_new = |znode: &Znode<'_>| {
        let stat = znode.stat();
        // A new child is detected by its own czxid, a deleted one only by its parent's pzxid.
        let lost = || {
            let mut children = tree.children(znode.path());
            children.all(|child| child.stat().czxid != stat.pzxid)
        };
        zxid < stat.czxid.0.max(stat.mzxid.0) || zxid < stat.pzxid.0 && lost()
    };
    let elsewhere =
        |znode: &Znode<'_>| is_new(znode) && shown.iter().all(|one| one.path() != znode.path());
    tree.iter().filter(elsewhere).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::i18n::Lang;
    use crate::state::{Client, Model};
    use otterkeeper_sim::base::id::NodeId;
    use otterkeeper_sim::base::time::Span;

    #[test]
    fn a_tree_of_thousands_is_shown_a_page_at_a_time() {
        let mut model = Model::new(3, 42, Lang::En);
        model.seek(Span::from_ms(1_500));
        model.type_in("create /all 1");
        for number in 0..3_000 {
            let inner = if number % 100 == 7 {
                "/all/in-"
            } else {
                "/all/"
            };
            let path = format!("create {inner}{number:04}");
            model.update(Client::Command(path));
            if number % 500 == 499 {
                model.seek(Span::from_ms(2_000 + number * 3));
            }
        }
        model.seek(Span::from_ms(15_000));
        let tree = model.cluster().tree(NodeId(1)).expect("it is up");
        let mut paths = Vec::new();
        loop {
            let (rows, from, all) = page(tree, "", paths.len());
            assert_eq!((from, all), (paths.len(), tree.count() as usize));
            assert!(rows.len() <= SHOWN);
            paths.extend(rows.iter().map(|znode| znode.path().to_owned()));
            if paths.len() == all {
                break;
            }
        }
        assert!(3_000 < paths.len());
        // Each znode is listed after its parent, and none is listed twice.
        let mut sorted = paths.clone();
        sorted.sort_by_key(|path| path.split('/').map(str::to_owned).collect::<Vec<_>>());
        sorted.dedup();
        assert_eq!(paths[1..], sorted[1..]);
        let (rows, from, all) = page(tree, "all*in-*07", 0);
        assert_eq!((rows.len(), from, all), (30, 0, 30));
        let (rows, from, all) = page(tree, "/all/", 5_000);
        assert_eq!((rows.len(), from, all), (100, 2_900, 3_000));
        assert_eq!(page(tree, "none of them", 0).2, 0);
    }

    #[test]
    fn stars_stand_for_anything() {
        for (sought, fit) in [
            ("a", true),
            ("/a*c", true),
            ("*", true),
            ("c*a", false),
            ("/a/b/c", true),
            ("b*", true),
        ] {
            assert_eq!(fits("/a/b/c", sought), fit, "{sought}");
        }
    }

    #[test]
    fn changes_are_told_by_the_zxids_of_znodes() {
        let mut model = Model::new(3, 42, Lang::En);
        model.seek(Span::from_ms(1_500));
        for path in ["/a", "/a/b", "/a/d"] {
            model.update(Client::Command(format!("create {path} 1")));
        }
        model.seek(Span::from_ms(2_500));
        let tree = |model: &Model| {
            let member = model.cluster().member(NodeId(1)).expect("it is up");
            let tree = model.cluster().tree(NodeId(1)).expect("it is up");
            (tree.clone(), member.applied.0)
        };
        let (old, zxid) = tree(&model);
        for line in ["set /a/d 2", "create /c 1", "delete /a/b"] {
            model.update(Client::Command(line.to_owned()));
        }
        model.seek(Span::from_ms(3_500));
        let (new, _) = tree(&model);
        assert_eq!(changed(&old, &new), ["+/c", "-/a/b", "/a/d"]);
        assert_eq!(changed(&new, &old), ["-/c", "+/a/b", "/a/d"]);
        assert!(changed(&new, &new.clone()).is_empty());
        let paths = |shown: &[Znode<'_>], zxid| -> Vec<String> {
            let found = since(&new, zxid, shown);
            found.iter().map(|znode| znode.path().to_owned()).collect()
        };
        // The deleted znode is found through its parent. The root has one child more, which is
        // found by itself.
        assert_eq!(paths(&[], zxid), ["/a", "/c", "/a/d"]);
        let (rows, ..) = page(&new, "/c", 0);
        assert_eq!(paths(&rows, zxid), ["/a", "/a/d"]);
        assert!(paths(&[], u64::MAX).is_empty());
        let (rows, ..) = page(&new, "", 0);
        for (row, znode) in rows.iter().enumerate() {
            assert_eq!(place(&new, znode.path()), row);
        }
    }
}
