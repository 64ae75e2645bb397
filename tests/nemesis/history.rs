//! What happened when, for a picture of the whole run.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use serde_json::{Value, json};

/// What a bar of the picture means.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Colour {
    Read,
    /// A write that took effect.
    Done,
    /// A write that was refused.
    Refused,
    /// A request without a reply.
    Unknown,
    Fault,
}

/// The bars of the picture, by lane. Clones share them.
#[derive(Clone)]
pub(super) struct History {
    begun: Instant,
    lanes: Arc<Mutex<BTreeMap<String, Vec<Value>>>>,
}

impl History {
    pub(super) fn begin() -> Self {
        Self {
            begun: Instant::now(),
            lanes: Arc::default(),
        }
    }

    /// Microseconds since the beginning.
    pub(super) fn now(&self) -> u64 {
        u64::try_from(self.begun.elapsed().as_micros()).expect("a run is short")
    }

    pub(super) fn draw(&self, lane: &str, (from, to): (u64, u64), colour: Colour, text: &str) {
        let mut lanes = self.lanes.lock().expect("no thread panics with it");
        let bars = lanes.entry(lane.to_owned()).or_default();
        bars.push(json!([from, to, colour as u8, text]));
    }

    /// Writes the picture as a page that needs no other file.
    pub(super) fn write(&self, file: &Path, title: &str) {
        let lanes = self.lanes.lock().expect("no thread panics with it");
        let data = json!({ "title": title, "lanes": *lanes }).to_string();
        // Escape `<`, so that the data cannot close the page's script element.
        let data = data.replace('<', "\\u003c");
        let page = include_str!("picture.html").replace("\"DATA\"", &data);
        let folder = file.parent().expect("a file lies in a folder");
        fs::create_dir_all(folder).expect("there is room");
        fs::write(file, page).expect("there is room");
    }
}
