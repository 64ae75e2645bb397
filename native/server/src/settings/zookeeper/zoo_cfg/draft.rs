//! A translation in progress: the keys that are left, and the settings, notes and refusals so far.

use core::fmt::Display;
use std::collections::BTreeMap;

use crate::settings::Predecessor;

/// The inputs other than ZooKeeper's files.
pub struct Surroundings<'a> {
    /// The variables of the environment.
    pub variables: BTreeMap<String, String>,
    /// The keys that the operator has chosen to do without.
    pub ignored: &'a [String],
    /// The first value of a setting that a flag, a variable or the TOML file gives.
    pub given: &'a dyn Fn(&str) -> Option<String>,
}

/// A key of ZooKeeper with its value. Messages name the key and its origin, but not the value,
/// which may be a secret.
#[derive(Clone)]
pub(super) struct Entry {
    pub(super) key: String,
    pub(super) value: String,
    /// The file and line, or the variable.
    pub(super) origin: String,
}

impl Entry {
    pub(super) fn new(key: &str, value: &str, origin: &str) -> Self {
        Self {
            key: key.to_owned(),
            value: value.to_owned(),
            origin: origin.to_owned(),
        }
    }

    /// The value as a boolean, if it is one.
    pub(super) fn truth(&self) -> Option<bool> {
        match &*self.value.to_lowercase() {
            "true" | "yes" | "1" => Some(true),
            "false" | "no" | "0" => Some(false),
            _ => None,
        }
    }
}

pub(super) struct Draft<'a> {
    pub(super) around: &'a Surroundings<'a>,
    entries: BTreeMap<String, Entry>,
    pub(super) settings: BTreeMap<&'static str, Vec<String>>,
    pub(super) notes: Vec<String>,
    pub(super) unused_keys: Vec<String>,
    pub(super) wrong: Vec<String>,
    pub(super) predecessor: Predecessor,
}

impl<'a> Draft<'a> {
    pub(super) fn new(around: &'a Surroundings<'a>) -> Self {
        Self {
            around,
            entries: BTreeMap::new(),
            settings: BTreeMap::new(),
            notes: Vec::new(),
            unused_keys: Vec::new(),
            wrong: Vec::new(),
            predecessor: Predecessor::default(),
        }
    }

    /// A variable of the environment, unless it is empty.
    pub(super) fn variable(&self, name: &str) -> Option<&'a str> {
        let value = self.around.variables.get(name)?;
        (!value.is_empty()).then_some(value.as_str())
    }

    pub(super) fn is_ignored(&self, key: &str) -> bool {
        self.around.ignored.iter().any(|ignored| ignored == key)
    }

    /// Adds an entry, replacing an earlier one with the same key.
    pub(super) fn add(&mut self, entry: Entry) {
        if self.is_ignored(&entry.key) {
            let Entry { key, origin, .. } = entry;
            let note = format!("{origin}: {key} is ignored because of --zoo-cfg-ignore");
            return self.unused_keys.push(note);
        }
        self.entries.insert(entry.key.clone(), entry);
    }

    pub(super) fn has(&self, key: &str) -> bool {
        self.entries.contains_key(key)
    }

    pub(super) fn take(&mut self, key: &str) -> Option<Entry> {
        self.entries.remove(key)
    }

    pub(super) fn take_all(&mut self, is_meant: impl Fn(&str) -> bool) -> Vec<Entry> {
        let taken = self.entries.extract_if(.., |key, _| is_meant(key));
        taken.map(|(_, entry)| entry).collect()
    }

    /// Removes a key, and parses it as a boolean.
    fn take_truth(&mut self, key: &str) -> Option<(bool, Entry)> {
        let entry = self.take(key)?;
        // Java reads `yes` as false. Only the images' scripts understand it.
        let is_java = entry.value.to_lowercase().parse::<bool>().is_ok();
        let is_lenient = self.predecessor.is_inherited
            || entry.origin.starts_with("ZOO_") && !entry.origin.starts_with("ZOO_CFG_");
        if entry.truth().is_none() || !is_java && !is_lenient {
            self.refuse(&entry, "must be true or false");
        }
        Some((entry.truth()?, entry))
    }

    /// Removes a boolean key that is off by default, and returns its entry if it is on.
    pub(super) fn take_on(&mut self, key: &str) -> Option<Entry> {
        let (is_on, entry) = self.take_truth(key)?;
        is_on.then_some(entry)
    }

    /// Removes a boolean key that is on by default, and returns its entry if it is off.
    pub(super) fn take_off(&mut self, key: &str) -> Option<Entry> {
        let (is_on, entry) = self.take_truth(key)?;
        (!is_on).then_some(entry)
    }

    /// Removes a key, and parses it as a decimal or hexadecimal number.
    pub(super) fn take_number(&mut self, key: &str) -> Option<(i64, Entry)> {
        let entry = self.take(key)?;
        let text = entry.value.to_lowercase();
        let number = match text.strip_prefix("0x").or(text.strip_prefix('#')) {
            Some(digits) => i64::from_str_radix(digits, 16),
            None => text.parse(),
        };
        if number.is_err() {
            self.refuse(&entry, "must be a number");
        }
        Some((number.ok()?, entry))
    }

    /// Removes the keys of a feature that is turned off.
    pub(super) fn drop_unused(&mut self, why: &str, is_meant: impl Fn(&str) -> bool) {
        for entry in self.take_all(is_meant) {
            self.unused(&entry, why);
        }
    }

    /// The value that the operator has given a setting, which takes precedence over ZooKeeper's.
    pub(super) fn given(&self, setting: &str) -> Option<String> {
        (self.around.given)(setting)
    }

    pub(super) fn is_given(&self, setting: &str) -> bool {
        self.given(setting).is_some()
    }

    /// The first value that a setting will have, other than by default.
    pub(super) fn value(&self, setting: &str) -> Option<String> {
        let translated = || self.settings.get(setting)?.first().cloned();
        self.given(setting).or_else(translated)
    }

    /// Whether a setting will have a value, other than by default.
    pub(super) fn is_set(&self, setting: &str) -> bool {
        self.value(setting).is_some()
    }

    pub(super) fn set(&mut self, setting: &'static str, value: impl Display) {
        self.settings.insert(setting, vec![value.to_string()]);
    }

    /// Adds an item to a list.
    pub(super) fn push(&mut self, setting: &'static str, item: impl Display) {
        let items = self.settings.entry(setting).or_default();
        items.push(item.to_string());
    }

    /// `text` continues a sentence that begins with the key.
    pub(super) fn note(&mut self, entry: &Entry, text: impl Display) {
        let note = format!("{}: {} {text}", entry.origin, entry.key);
        self.notes.push(note);
    }

    pub(super) fn unused(&mut self, entry: &Entry, why: &str) {
        let note = format!("{}: {} has no effect: {why}", entry.origin, entry.key);
        self.unused_keys.push(note);
    }

    /// Records a difference that the swap will make.
    pub(super) fn differs(&mut self, text: impl Display) {
        self.predecessor.differences.push(text.to_string());
    }

    /// Refuses what 0.1.2 accepted, except in a member that it set up.
    pub(super) fn refuse_unless_inherited(&mut self, entry: &Entry, text: impl Display) {
        if self.predecessor.is_inherited {
            self.note(entry, text);
        } else {
            self.refuse(entry, text);
        }
    }

    /// `text` continues a sentence that begins with the key.
    pub(super) fn refuse(&mut self, entry: &Entry, text: impl Display) {
        let refusal = format!("{}: {} {text}", entry.origin, entry.key);
        self.wrong.push(refusal);
    }
}
