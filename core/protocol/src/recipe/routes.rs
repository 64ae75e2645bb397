//! Finds the recipes that a watch event concerns, so that no recipe pays for another one's traffic.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use crate::request::WatchEvent;
use crate::service::path;

/// Stands for all paths.
const ANY: &str = "";

/// The IDs of a client's recipes, by their [watched paths](super::Recipe::watched_paths).
#[derive(Default, Debug)]
pub struct Routes {
    ids: BTreeMap<String, BTreeSet<u64>>,
    paths: BTreeMap<u64, Vec<String>>,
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

    /// Removes a recipe, if it was added.
    pub fn remove(&mut self, id: u64) {
        for path in self.paths.remove(&id).unwrap_or_default() {
            if let Some(ids) = self.ids.get_mut(&path) {
                ids.remove(&id);
                if ids.is_empty() {
                    self.ids.remove(&path);
                }
            }
        }
    }

    /// The recipes that get this event, in the order of their IDs.
    #[must_use]
    pub fn receivers(&self, event: &WatchEvent) -> Vec<u64> {
        let paths = [ANY, &event.path, path::parent(&event.path)].into_iter();
        let found = paths.filter_map(|it| self.ids.get(it));
        let mut ids: Vec<u64> = found.flatten().copied().collect();
        ids.sort_unstable();
        ids.dedup();
        ids
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::Index;
    use crate::request::EventKind;

    #[test]
    fn an_event_reaches_the_recipes_at_its_path_and_its_parent() {
        let mut routes = Routes::default();
        routes.add(1, Some(vec!["/q".into()]));
        routes.add(2, Some(vec!["/q/entries".into(), "/q/taken".into()]));
        routes.add(3, Some(Vec::new()));
        routes.add(4, None);
        let receivers = |routes: &Routes, path: &str| {
            routes.receivers(&WatchEvent {
                kind: EventKind::NodeCreated,
                path: path.into(),
                zxid: Index(1),
            })
        };
        assert_eq!(receivers(&routes, "/q/entries"), [1, 2, 4]);
        assert_eq!(receivers(&routes, "/q/taken/a"), [2, 4]);
        assert_eq!(receivers(&routes, "/queue"), [4]);
        (1..=4).for_each(|id| routes.remove(id));
        assert!(routes.ids.is_empty() && routes.paths.is_empty());
    }
}
