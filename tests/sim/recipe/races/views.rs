//! Caches, directories, and watchers of groups, leaders and settings: whenever one has no request
//! in flight, its events add up to what the tree contains.

use core::fmt::Debug;
use std::collections::BTreeMap;

use otterkeeper_core::recipe::cache::{Cache, CacheEvent, TreeChange};
use otterkeeper_core::recipe::election::LeaderWatcher;
use otterkeeper_core::recipe::group::{GroupEvent, GroupMember, GroupWatcher};
use otterkeeper_core::recipe::service::{Directory, DirectoryEvent};
use otterkeeper_core::recipe::settings::{Reader, SettingsEvent};
use otterkeeper_core::recipe::{Recipe, RecipeStatus};
use otterkeeper_core::request::Request;
use otterkeeper_core::service::path;

use super::client::{AnyClient, Client, Command};
use super::explorer::{Scenario, Step, explore};
use super::operator::create;
use super::server::REQUEST_BYTES;
use super::tree::Tree;

const PATH: &str = "/view";

/// The data of znodes, by name or by path.
type Contents = BTreeMap<String, String>;

/// A recipe that follows the tree.
trait View: Recipe<Event: Clone + Debug> + Clone + Debug {
    const CHILD: &str = "extra";
    const PATHS: &[&str] = &[PATH];
    /// Whether each event shows one state of the tree.
    const IS_ATOMIC: bool = false;

    fn apply(&self, event: &Self::Event, contents: &mut Contents);

    fn expected(tree: &Tree) -> Contents;
}

#[derive(Clone, Debug)]
struct Follower<R: View> {
    client: Client<R>,
    reported: Option<Contents>,
}

impl<R: View> Scenario for Follower<R> {
    const CHILD: &str = R::CHILD;
    const PATHS: &[&str] = R::PATHS;

    fn clients(&mut self) -> Vec<&mut dyn AnyClient> {
        vec![&mut self.client]
    }

    fn check(&mut self, step: &Step) {
        for event in &self.client.events {
            let contents = self.reported.get_or_insert_default();
            self.client.recipe().apply(event, contents);
            if R::IS_ATOMIC {
                assert_eq!(*contents, R::expected(step.after));
            }
        }
    }

    fn check_end(&self, step: &Step) {
        if self.client.is_closed {
            return;
        }
        assert_eq!(self.client.status(), RecipeStatus::Waiting);
        assert_eq!(self.reported, Some(R::expected(step.after)));
    }
}

fn follow<R: View>(
    view: R,
    start: Command<R>,
    setup: &[Request],
    edits: usize,
    expected: &[&'static str],
) {
    let follower = Follower {
        client: Client::new(view, start),
        reported: None,
    };
    explore(follower, setup, edits, expected);
}

fn string(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into()
}

fn contents_of<'a>(members: impl IntoIterator<Item = &'a GroupMember>) -> Contents {
    let pair = |member: &GroupMember| (member.name.clone(), string(&member.data));
    members.into_iter().map(pair).collect()
}

impl View for Cache {
    const PATHS: &[&str] = &[PATH, "/view/a", "/view/a/b"];

    fn apply(&self, event: &CacheEvent, contents: &mut Contents) {
        match event {
            CacheEvent::Loaded => {
                let znodes = self.znodes().iter();
                contents.extend(znodes.map(|(path, znode)| (path.clone(), string(&znode.data))));
            }
            CacheEvent::Change(TreeChange::Added(path, znode)) => {
                assert!(path == PATH || contents.contains_key(path::parent(path)));
                assert_eq!(contents.insert(path.clone(), string(&znode.data)), None);
            }
            CacheEvent::Change(TreeChange::Changed(path, znode)) => {
                assert!(contents.insert(path.clone(), string(&znode.data)).is_some());
            }
            CacheEvent::Change(TreeChange::Removed(path, znode)) => {
                assert_eq!(contents.remove(path), Some(string(&znode.data)));
                assert!(contents.keys().all(|other| path::parent(other) != path));
            }
            CacheEvent::Failed(error) => panic!("{error}"),
        }
    }

    fn expected(tree: &Tree) -> Contents {
        let znodes = tree.znodes();
        znodes
            .map(|znode| (znode.path.clone(), znode.data.clone()))
            .collect()
    }
}

impl View for Directory {
    const CHILD: &str = "new__party__";

    fn apply(&self, event: &DirectoryEvent, contents: &mut Contents) {
        match event {
            DirectoryEvent::All(members) => *contents = contents_of(members),
            DirectoryEvent::Came(member) | DirectoryEvent::Changed(member) => {
                let old = contents.insert(member.name.clone(), string(&member.data));
                assert_eq!(old.is_none(), matches!(event, DirectoryEvent::Came(_)));
            }
            DirectoryEvent::Went(member) => assert!(contents.remove(&member.name).is_some()),
            DirectoryEvent::Failed(error) => panic!("{error}"),
        }
    }

    fn expected(tree: &Tree) -> Contents {
        let mut members = tree.values(PATH);
        members.retain(|name, _| name.ends_with("__party__"));
        members
    }
}

impl View for GroupWatcher {
    const CHILD: &str = Directory::CHILD;

    fn apply(&self, event: &GroupEvent, contents: &mut Contents) {
        match event {
            GroupEvent::Present(members) => *contents = contents_of(members),
            GroupEvent::Failed(error) => panic!("{error}"),
        }
    }

    fn expected(tree: &Tree) -> Contents {
        Directory::expected(tree)
    }
}

impl View for LeaderWatcher {
    const CHILD: &str = "_c_a-lock-";

    fn apply(&self, event: &Self::Event, contents: &mut Contents) {
        *contents = contents_of(event.as_ref().unwrap());
    }

    fn expected(tree: &Tree) -> Contents {
        let candidates = tree.values(PATH).into_iter();
        let leader = candidates.min_by_key(|(name, _)| name[name.len() - 10..].to_owned());
        leader.into_iter().collect()
    }
}

impl View for Reader {
    const IS_ATOMIC: bool = true;

    fn apply(&self, event: &SettingsEvent, contents: &mut Contents) {
        let SettingsEvent::Now(settings) = event else {
            panic!("{event:?}");
        };
        let values = settings.values.iter();
        *contents = Contents::from_iter(values.map(|(key, value)| (key.clone(), string(value))));
    }

    fn expected(tree: &Tree) -> Contents {
        tree.values(PATH)
    }
}

fn tree_of(children: &[&str]) -> Vec<Request> {
    let children = children.iter();
    let children = children.map(|child| create(&format!("{PATH}/{child}"), child));
    [create(PATH, "")].into_iter().chain(children).collect()
}

#[test]
fn a_cache_converges() {
    let (setup, expected) = (tree_of(&["a", "a/b"]), ["Added", "Changed", "Removed"]);
    follow(Cache::new(PATH), Cache::follow, &setup, 2, &expected);
    follow(Cache::new(PATH), Cache::follow, &[], 3, &expected);
}

#[test]
fn a_directory_and_a_group_converge() {
    let setup = tree_of(&["a__party__", "other"]);
    let expected = ["Came", "Changed", "Went"];
    follow(Directory::new(PATH), Directory::look, &setup, 2, &expected);
    let watcher = GroupWatcher::new(PATH);
    follow(watcher, GroupWatcher::call, &[], 3, &["name: \"new"]);
}

#[test]
fn a_watcher_finds_the_leader() {
    let watcher = LeaderWatcher::new(PATH, true);
    for (setup, edits) in [(tree_of(&["_c_c-lock-", "_c_b-lock-"]), 2), (vec![], 4)] {
        let expected = ["Ok(None)", "name: \"_c_a"];
        follow(
            watcher.clone(),
            LeaderWatcher::start,
            &setup,
            edits,
            &expected,
        );
    }
}

#[test]
fn a_reader_sees_only_whole_states_of_settings() {
    let small = tree_of(&["b", "c"]);
    let mut beyond_a_page = tree_of(&["c"]);
    beyond_a_page.push(create("/view/b", &"0".repeat(REQUEST_BYTES - 128)));
    beyond_a_page.push(create("/view/a", &"0".repeat(128)));
    for (setup, request) in [(small, "List"), (beyond_a_page, "MultiRead")] {
        follow(Reader::new(PATH), Reader::read, &setup, 2, &[request]);
    }
}
