//! Creates the link to the present moment, and opens what the page's address refers to.

mod pack;
#[cfg(test)]
mod released;

use otterkeeper_web_model::boards;
use otterkeeper_web_model::export_format::Format;
use otterkeeper_web_model::shared_run::{CORE, OpenError, SharedRun};
use otterkeeper_web_model::state::{Game, Learn, Model, Notice, Sheet, Ui};
use otterkeeper_web_model::view_state::Tab;
use wasm_bindgen::JsValue;

use self::pack::{core_of, pack, unpack, value};
use crate::browser::address::{self, LINK, fragment};
use crate::browser::{export, history, js};
use crate::live;
use crate::model_handle::ModelHandle;

/// Copies a link to the present moment, and puts it into the address bar. A run that is too long
/// for a link is saved as a file.
pub(crate) fn share(handle: &ModelHandle) {
    copy_moment(handle, false);
}

/// Like `share`, but copies the HTML of an iframe that shows this moment.
pub(crate) fn share_embedded(handle: &ModelHandle) {
    copy_moment(handle, true);
}

fn copy_moment(handle: &ModelHandle, is_embedded: bool) {
    let model = handle.read();
    // In a lesson the reader is to see the lesson's texts too.
    let fragment = if model.course.learning {
        address::place(&model)
    } else {
        model.shared_run().fragment()
    };
    let fragment = address::with_note(&fragment, model.origin.note.as_deref().unwrap_or_default());
    drop(model);
    // Safari allows writing to the clipboard only during the click, and compressing takes longer.
    let (handle, copy) = (handle.clone(), js::reserve_clipboard());
    pack(fragment, move |fragment| {
        hand_out(&handle, &fragment, is_embedded, &copy)
    });
}

fn hand_out(handle: &ModelHandle, fragment: &str, is_embedded: bool, copy: &js_sys::Function) {
    let Some(window) = web_sys::window() else {
        return;
    };
    let location = window.location();
    let origin = location.origin().unwrap_or_default();
    let path = location.pathname().unwrap_or_default();
    let link = format!("{origin}{path}{fragment}");
    if LINK < link.len() {
        let _ = copy.call0(&JsValue::NULL);
        export::save(handle, Format::Trace);
        return show(handle, Notice::Filed);
    }
    // Replacing the address does not fire `hashchange`, so the run continues.
    let _ = history::write_now(fragment, false);
    let (text, copied) = if is_embedded {
        (
            address::iframe(&format!("{origin}{path}"), fragment),
            Notice::CodeCopied,
        )
    } else {
        (link, Notice::Copied)
    };
    let (handle, refused) = (handle.clone(), Notice::Link(text.clone()));
    let done =
        move |result: JsValue| show(&handle, if result.is_truthy() { copied } else { refused });
    let _ = copy.call2(&JsValue::NULL, &text.into(), &js::once(done));
}

fn show(handle: &ModelHandle, notice: Notice) {
    handle.write().ui.notice = Some(notice);
    handle.act(Ui::Refresh);
}

/// Opens what the address refers to, now or as soon as the browser has decompressed it.
pub(crate) fn open_address(handle: &ModelHandle) {
    let asked = fragment();
    handle.write().ui.embedded = address::is_embedded();
    handle.write().update(Ui::Refresh);
    handle.write().ui.sheet = sheet(&asked);
    handle.write().origin.matching_page = None;
    handle.write().origin.has_returned = false;
    let (held, place) = (handle.clone(), asked.clone());
    let unpacked = move |plain: Result<String, _>| {
        // The address can change while the browser decompresses it.
        if fragment() == place {
            history::mark_opened();
            match plain {
                Ok(plain) => open(&mut held.write(), &plain),
                Err(error) => held.write().refuse(error),
            }
            held.act(Ui::Refresh);
        }
    };
    if !unpack(&asked, unpacked) {
        history::mark_opened();
        open(&mut handle.write(), &asked);
    }
    live::visit(handle, &asked);
    if let Some(core) = core_of(&asked).filter(|core| *core != CORE) {
        let (handle, place) = (handle.clone(), asked.clone());
        let found = move |page: JsValue| {
            if fragment() == place {
                handle.write().origin.matching_page = page.as_string();
                handle.act(Ui::Refresh);
            }
        };
        js::seek(core, &js::once(found));
    }
}

/// Opens the place that a fragment names: a run, a lesson, a scene, a challenge or the sandbox.
fn open(model: &mut Model, fragment: &str) {
    model.course.plays_on = fragment.starts_with("#/embed/") && !address::wants_text(fragment);
    open_place(
        model,
        address::unembedded(fragment).trim_end_matches(address::TEXT),
    );
    model.origin.note = address::note_of(fragment);
}

fn open_place(model: &mut Model, place: &str) {
    // Real nodes have no lessons, and a lesson would take the place of their headline.
    if place == address::REAL && model.course.learning {
        model.update(Learn::Sandbox { tree: false });
    }
    // A recording has no address, so every address leaves it.
    if model.recorded.is_some() {
        model.begin();
    }
    if let Some(live) = &mut model.live {
        // A server's page begins with its cluster. All other addresses belong to the playground.
        live.shown = place == address::CLUSTER || matches!(place, "" | "#/") && model.dev.is_none();
    }
    if let Some(dev) = &mut model.dev {
        dev.shown = place == address::REAL;
    }
    if matches!(place, "" | "#/" | address::PLAYGROUND | address::TREE) && !model.shows_live() {
        match boards::scenes().next().filter(|_| place == address::TREE) {
            Some(first) => model.update(Game::Scene(first.name().into())),
            None => {
                model.return_to_first_run();
                model.update(Learn::Sandbox { tree: false });
            }
        }
        return;
    }
    match open_board(model, place) {
        Some(true) => return,
        Some(false) => return model.refuse(OpenError::Damaged),
        None => {}
    }
    if let "#/learn" | "#/rule" = place {
        let rules = place == "#/rule";
        return model.update(Learn::List { rules });
    }
    let lesson = place.strip_prefix("#/learn/");
    if let Some(lesson) = lesson.or_else(|| place.strip_prefix("#/rule/")) {
        learn(model, lesson);
    } else {
        match SharedRun::read(place) {
            None => {}
            Some(Ok(shared)) => model.open_run(shared),
            Some(Err(error)) => model.refuse(error),
        }
    }
}

/// The document that an address names.
fn sheet(place: &str) -> Option<Sheet> {
    match place.strip_prefix("#/print/") {
        Some(lesson) => Some(Sheet::Lesson(lesson.to_owned())),
        None if place == address::SERVER => Some(Sheet::Server),
        None => (place == "#/teach").then_some(Sheet::Teachers),
    }
}

/// Starts the scene or the challenge that a place names, and returns whether it exists.
fn open_board(model: &mut Model, place: &str) -> Option<bool> {
    let path = address::head(place);
    if let Some(name) = path.strip_prefix("#/tree/") {
        return Some(model.open_scene(name));
    }
    let rest = path.strip_prefix("#/challenge/")?;
    let (name, moves) = rest
        .split_once('/')
        .unwrap_or((rest, value(place, "moves").unwrap_or_default()));
    Some(model.open_challenge(name, moves))
}

/// Starts the lesson of a place like `roles`, `roles/2` or `cap/3?after=split`. Steps count from 1.
fn learn(model: &mut Model, place: &str) {
    let mut parts = place.split(['/', '?']);
    let name = parts.next().unwrap_or_default();
    let step = parts.next().and_then(|step| step.parse::<usize>().ok());
    if !model.teach(name, step.unwrap_or(1).saturating_sub(1)) {
        return model.refuse(OpenError::Lesson);
    }
    model.ui.tab = Tab::Lesson;
    let after = value(place, "after");
    if let Some(screen) = after.or_else(|| value(place, "screen")) {
        model.skip_to_screen(screen, after.is_some());
    }
}
