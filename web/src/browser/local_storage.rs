//! What the page keeps in the browser: the address of what is shown, the last runs, the steps that
//! are done, the language.

use core::cell::RefCell;

use otterkeeper_web_model::i18n::{Lang, Words};
use otterkeeper_web_model::live::Live;
use otterkeeper_web_model::state::Model;
use web_sys::Storage;

use crate::browser::address::{LINK, fragment, head, place, with_note};
use crate::browser::history;
use crate::model_handle::ModelHandle;

const RUNS: usize = 12;
/// The names in the browser's storage.
const LANGUAGE: &str = "otterkeeper.language";
const DONE: &str = "otterkeeper.done";
const EARLIER: &str = "otterkeeper.runs";
const PANELS: &str = "otterkeeper.panels";

thread_local! {
    /// The entry that each run of this visit has in the list of earlier runs.
    static LISTED: RefCell<Vec<(u64, String)>> = const { RefCell::new(Vec::new()) };
}

/// A run that the visitor has left.
pub(crate) struct Earlier {
    pub(crate) nodes: String,
    pub(crate) seed: String,
    /// How often the visitor intervened.
    pub(crate) interventions: String,
    pub(crate) address: String,
}

fn storage() -> Option<Storage> {
    // A browser can deny access, and then the page remembers nothing.
    web_sys::window()?.local_storage().ok()?
}

fn read(name: &str) -> String {
    let found = storage().and_then(|storage| storage.get_item(name).ok()?);
    found.unwrap_or_default()
}

fn write(name: &str, text: &str) {
    // Every action comes here, and reading is much cheaper than writing.
    if let Some(storage) = storage().filter(|_| read(name) != text) {
        let _ = storage.set_item(name, text);
    }
}

/// Restores what an earlier visit has stored.
pub(crate) fn restore(model: &mut Model) {
    if let Some(lang) = [Lang::En, Lang::Ko]
        .into_iter()
        .find(|lang| lang.tag() == read(LANGUAGE))
    {
        model.words = Words::new(lang);
    }
    model.ui.more = read(PANELS) == "all";
    merge_progress(model);
}

/// Adds the stored progress, which another tab may have written since the last time.
fn merge_progress(model: &mut Model) {
    for (key, value) in read(DONE).split(',').filter_map(|one| one.split_once(':')) {
        if let Ok(value) = value.parse() {
            model.course.record(key.to_owned(), value);
        }
    }
}

/// The runs that were left, the last one first.
pub(crate) fn earlier() -> Vec<Earlier> {
    let lines = read(EARLIER);
    let runs = lines.lines().filter_map(|line| {
        let mut parts = line.splitn(4, '|').map(str::to_owned);
        Some(Earlier {
            nodes: parts.next()?,
            seed: parts.next()?,
            interventions: parts.next()?,
            address: parts.next()?,
        })
    });
    runs.collect()
}

/// Writes the address of what is shown into the address bar, and all else into the browser's
/// storage. Another lesson, step or run is a new entry of the browser's history, so that its Back
/// button leads to the one before.
pub(crate) fn keep(handle: &ModelHandle) {
    merge_progress(&mut handle.write());
    let model = handle.read();
    if model.ui.embedded || model.is_at_work() || model.ui.sheet.is_some() {
        return;
    }
    write(LANGUAGE, model.words.lang.tag());
    write(PANELS, if model.ui.more { "all" } else { "" });
    let done = model.course.finished.iter();
    let done: Vec<String> = done
        .map(|(name, steps)| format!("{name}:{steps}"))
        .collect();
    write(DONE, &done.join(","));
    let stays = |live: &Live| live.stays_at(place(&model));
    if model.live.as_ref().is_some_and(stays) && model.is_real() {
        return;
    }
    let now = fragment();
    // The page of a server begins with its cluster, without an address.
    if model.shows_live() && matches!(&*now, "" | "#/") {
        return;
    }
    let note = model.origin.note.as_deref().unwrap_or_default();
    let place = with_note(&place(&model), note);
    // A link that was opened stays in the address bar until the visitor does something to its run.
    let is_run = now.starts_with("#/run?");
    if is_run && model.origin.opened_with == Some(model.run.interventions().len()) {
        return;
    }
    // The first run needs no address, and a run that is too long has none.
    let is_there = now.is_empty() || is_run && !model.origin.has_returned;
    if place == now || LINK < place.len() || place.is_empty() && is_there {
        return;
    }
    let place = if place.is_empty() {
        "#/".to_owned()
    } else {
        place
    };
    let held = handle.clone();
    history::write(&place, head(&place) != head(&now), move || keep(&held));
    if place.starts_with("#/run?") {
        remember(&model, &place);
    }
}

fn remember(model: &Model, place: &str) {
    let (run, lines) = (&model.run, read(EARLIER));
    let count = run.interventions().len();
    let line = format!("{}|{}|{count}|{place}", run.nodes, run.seed);
    // Two runs can have the same seed, so only this run's own entry is replaced.
    let own = LISTED.with_borrow_mut(|listed| {
        let position = listed.iter().position(|(id, _)| *id == model.origin.id);
        listed.push((model.origin.id, line.clone()));
        Some(listed.remove(position?).1)
    });
    let others = lines
        .lines()
        .filter(|other| *other != line && Some(*other) != own.as_deref());
    let all: Vec<&str> = core::iter::once(&*line).chain(others).take(RUNS).collect();
    write(EARLIER, &all.join("\n"));
}
