//! Finds the recipes that a watch event concerns, so that no recipe pays for another one's traffic,
//! and counts the recipes that share each persistent watch.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use crate::request::{Request, WatchMode, covering_paths};

/// A wildcard that matches all paths.
const ANY: &str = "";

/// The IDs of a client's recipes, by their [watched paths](super::Recipe::watched_paths).
#[derive(Default, Debug)]
pub struct Routes {
    ids: BTreeMap<String, BTreeSet<u64>>,
    paths: BTreeMap<u64, Vec<String>>,
    /// The persistent watch of each recipe that has one, and the number of each watch's users.
    watches: BTreeMap<u64, (String, WatchMode)>,
    users: BTreeMap<(String, WatchMode), usize>,
}

impl Routes {
    /// Adds a recipe. With `None`, it gets every event.
    pub fn add(&mut self, id: u64, paths: Option<Vec<String>>) {
        let paths = paths.unwrap_or_else(|| vec![ANY.into()]);
        for path in &paths {
            self.ids.entry(path.clone()).or_default().insert(id);
        }
        self.paths.insert(id, paths);
    }

    /// Notes a request of a recipe, which may add its persistent watch.
    pub fn note(&mut self, id: u64, request: &Request) {
        if let Request::AddWatch { path, mode, .. } = request
            && self.watches.insert(id, (path.clone(), *mode)).is_none()
        {
            *self.users.entry((path.clone(), *mode)).or_default() += 1;
        }
    }

    /// The path of a recipe's persistent watch.
    #[must_use]
    pub fn watch_of(&self, id: u64) -> Option<&str> {
        self.watches.get(&id).map(|(path, _)| path.as_str())
    }

    /// Removes a recipe, if it was added. Returns its persistent watch if it was the last user, for
    /// [`Client::release_watch`](crate::client::Client::release_watch).
    pub fn remove(&mut self, id: u64) -> Option<(String, WatchMode)> {
        for path in self.paths.remove(&id).unwrap_or_default() {
            if let Some(ids) = self.ids.get_mut(&path) {
                ids.remove(&id);
                if ids.is_empty() {
                    self.ids.remove(&path);
                }
            }
        }
        let watch = self.watches.remove(&id)?;
        let users = self.users.get_mut(&watch)?;
        *users -= 1;
        if *users > 0 {
            return None;
        }
        self.users.remove(&watch);
        Some(watch)
    }

    /// The recipes that get an event about this znode, in the order of their IDs.
    #[must_use]
    pub fn receivers(&self, path: &str) -> Vec<u64> {
        let paths = covering_paths(path).chain([ANY]);
        let found = paths.filter_map(|path| self.ids.get(path));
        let mut ids: Vec<u64> = found.flatten().copied().collect();
        ids.sort_unstable();
        ids.dedup();
        ids
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_reaches_the_recipes_at_its_path_and_above() {
        let mut routes = Routes::default();
        routes.add(1, Some(vec!["/q".into()]));
        routes.add(2, Some(vec!["/q/entries".into(), "/q/taken".into()]));
        routes.add(3, Some(Vec::new()));
        routes.add(4, None);
        assert_eq!(routes.receivers("/q"), [1, 4]);
        assert_eq!(routes.receivers("/q/taken/a"), [1, 2, 4]);
        assert_eq!(routes.receivers("/queue"), [4]);
        (1..=4).for_each(|id| assert_eq!(routes.remove(id), None));
        assert!(routes.ids.is_empty() && routes.paths.is_empty());
    }

    #[test]
    fn a_watch_is_released_by_its_last_user() {
        let mut routes = Routes::default();
        let (path, mode, since) = ("/q".into(), WatchMode::Recursive, None);
        let request = Request::AddWatch { path, mode, since };
        for id in [1, 1, 2] {
            routes.note(id, &request);
        }
        assert_eq!(routes.remove(1), None);
        assert_eq!(routes.remove(2), Some(("/q".into(), mode)));
        assert!(routes.users.is_empty());
    }
}
