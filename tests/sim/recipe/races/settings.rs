//! An update of settings is applied whole and once, or not at all. One for a certain version
//! discards no change that its caller has not seen, and none overwrites other data that it has
//! seen in the root.

use std::collections::{BTreeMap, BTreeSet};

use otterkeeper_core::recipe::RecipeStatus;
use otterkeeper_core::recipe::settings::{Update, Writer, Written};
use otterkeeper_core::request::Request;

use super::client::{AnyClient, Client, any};
use super::explorer::{Scenario, Step, explore};
use super::operator::{create, set};
use super::server::REQUEST_BYTES;

const PATH: &str = "/settings";

#[derive(Clone, Debug)]
struct Writers {
    clients: Vec<Client<Writer>>,
    /// Each client's update, until it is reported.
    updates: Vec<Option<Update>>,
    /// The keys that the operator has edited since the version was last raised.
    edited: BTreeSet<String>,
    /// Whether the root had other data when each client last read it.
    has_seen_other_data: Vec<bool>,
}

impl Writers {
    fn new(updates: &[Update]) -> Self {
        let clients = (1..).zip(updates).map(|(client, update)| {
            let writer = Writer::new(PATH, client << 8);
            Client::new(writer, |writer, out| writer.update(update.clone(), out))
        });
        Self {
            clients: clients.collect(),
            updates: updates.iter().cloned().map(Some).collect(),
            edited: BTreeSet::new(),
            has_seen_other_data: vec![false; updates.len()],
        }
    }

    fn check_request(&mut self, sender: usize, step: &Step) {
        let has_version = self.updates[sender]
            .as_ref()
            .is_some_and(|update| update.version.is_some());
        let mut expected = step.before.values(PATH);
        let version = step.after.get(PATH).map_or(0, |root| root.stat.version);
        for written in &self.clients[sender].events {
            let update = self.updates[sender].take().expect("one event per update");
            match written {
                Written::Done { .. } => {
                    assert_eq!(*written, Written::Done { version });
                    assert!(step.has_changed(PATH));
                    if let Some(wanted) = update.version {
                        assert_eq!(wanted + 1, version);
                        assert!(self.edited.is_empty(), "{:?} is overlooked", self.edited);
                    }
                    apply(&update, &mut expected, step);
                }
                Written::Outdated { .. } => {
                    assert_eq!(*written, Written::Outdated { version });
                    assert!(update.version.is_some_and(|wanted| wanted != version));
                }
                _ => {
                    let has_slash = update.values.keys().any(|key| key.contains('/'));
                    assert!(step.is_edited || has_slash, "{written:?} has no cause");
                }
            }
        }
        assert_eq!(step.after.values(PATH), expected);
        // An update for any version cannot notice an edit of the root after it has read that.
        if let Some(root) = step.before.get(PATH)
            && ![0, 32].contains(&root.data.len())
            && (has_version || self.has_seen_other_data[sender])
        {
            assert!(!step.has_changed(PATH), "other data is overwritten");
        }
        if matches!(step.request(), Some(Request::Latest(_))) {
            let length = step.after.get(PATH).map_or(0, |root| root.data.len());
            self.has_seen_other_data[sender] = ![0, 32].contains(&length);
        }
    }
}

fn apply(update: &Update, values: &mut BTreeMap<String, String>, step: &Step) {
    for (key, value) in &update.values {
        if let Some(value) = value {
            values.insert(key.clone(), String::from_utf8_lossy(value).into());
        } else if !step.is_newer_than_request(&format!("{PATH}/{key}"))
            || step.after.get(&format!("{PATH}/{key}")).is_none()
        {
            // A key that is added while the update is in flight may count as added after it.
            values.remove(key);
        }
    }
}

impl Scenario for Writers {
    const FAULTY_CLIENTS: usize = 0;
    const PATHS: &[&str] = &[PATH, "/settings/b", "/settings/c"];

    fn clients(&mut self) -> Vec<&mut dyn AnyClient> {
        any(&mut self.clients)
    }

    fn check(&mut self, step: &Step) {
        if let Some(sender) = step.sender {
            self.check_request(sender, step);
        }
        if step.has_changed(PATH) {
            self.edited.clear();
        } else {
            let keys = step.before.children(PATH).chain(step.after.children(PATH));
            let paths = keys.map(|key| key.path.clone());
            let edited = paths.filter(|path| step.has_changed(path));
            self.edited.extend(edited);
        }
    }

    fn check_end(&self, _step: &Step) {
        for (client, update) in self.clients.iter().zip(&self.updates) {
            assert_eq!((client.status(), update), (RecipeStatus::Idle, &None));
        }
    }
}

/// Sets `a`, deletes `b` and adds `c`.
fn update(version: Option<i32>, value: &'static str) -> Update {
    let values = [("a", Some(value)), ("b", None), ("c", Some(value))];
    let values = values.map(|(key, value)| (key.into(), value.map(Into::into)));
    let values = values.into();
    Update { version, values }
}

/// Settings at version 1. The updates do not name the keys `other` and `z`.
fn settings(other: &str) -> Vec<Request> {
    vec![
        create(PATH, ""),
        create("/settings/a", "0"),
        create("/settings/b", "0"),
        create("/settings/other", other),
        create("/settings/z", "0"),
        set(PATH, &"0".repeat(32)),
    ]
}

#[test]
fn of_two_updates_for_one_version_at_most_one_is_applied() {
    let writers = Writers::new(&[update(Some(1), "x"), update(Some(1), "y")]);
    explore(writers, &settings("0"), 1, &["Outdated", "BadArguments"]);
}

#[test]
fn an_update_for_a_version_overlooks_no_edit() {
    let writers = Writers::new(&[update(Some(1), "x")]);
    explore(writers, &settings("0"), 2, &["Outdated", "BadVersion"]);
}

#[test]
fn updates_create_missing_settings() {
    let writers = Writers::new(&[update(Some(0), "x"), update(None, "y")]);
    explore(writers, &[], 1, &["Outdated", "NodeExists"]);
}

#[test]
fn settings_beyond_a_page_are_updated_like_others() {
    let writers = Writers::new(&[update(Some(1), "x"), update(None, "y")]);
    let setup = settings(&"0".repeat(REQUEST_BYTES - 128));
    explore(writers, &setup, 1, &["Outdated", "MultiRead"]);
}

#[test]
fn a_key_with_a_slash_is_refused() {
    let mut update = update(None, "x");
    update.values.insert("d/e".into(), Some("x".into()));
    let expected = ["Failed(BadArguments)"];
    explore(Writers::new(&[update]), &settings("0"), 0, &expected);
}
