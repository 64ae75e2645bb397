//! Keyboard shortcuts. They do not act while a text field has the focus.

use core::cell::RefCell;
use std::rc::Rc;

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_web_model::state::{Action, Client, Intervene, Lanes, Learn, Model, Travel, Ui};
use otterkeeper_web_model::view_state::{Selection, Tab};
use wasm_bindgen::{JsCast, JsValue};
use web_sys::{Element, Event, KeyboardEvent};

use crate::browser::dom::{self, focus, focus_later};
use crate::browser::share;
use crate::model_handle::ModelHandle;
use crate::view::lesson::MAIN_BUTTON;

/// The button that was clicked last, unless a key was pressed since.
type Clicked = Rc<RefCell<Option<Element>>>;

pub(crate) fn listen(handle: &ModelHandle) {
    let Some(document) = dom::document() else {
        return;
    };
    let handle = handle.clone();
    let clicked = Clicked::default();
    let note = Rc::clone(&clicked);
    let pointer = move |event: Event| *note.borrow_mut() = dom::closest(&event, "button, a");
    let keys = move |event: Event| pressed(&handle, event.unchecked_ref(), clicked.take());
    dom::listen(&document, "pointerdown", Box::new(pointer));
    dom::listen(&document, "keydown", Box::new(keys));
}

fn pressed(handle: &ModelHandle, event: &KeyboardEvent, clicked: Option<Element>) {
    let target = dom::target::<Element>(event);
    let name = target.as_ref().map(Element::tag_name);
    let name = name.unwrap_or_default().to_ascii_lowercase();
    let key = event.key();
    // A click leaves the focus on the button, and the next press of Space is not meant for it.
    let is_left_over = clicked.is_some() && clicked == target;
    if let Some(button) = target.as_ref().filter(|_| is_left_over && key == " ") {
        blur(button);
    }
    if let ("input" | "select" | "textarea", Some(field)) = (name.as_str(), target) {
        if key == "Escape" {
            blur(&field);
        }
        if types(&field, &key) {
            return;
        }
    }
    // The keys act on the playground.
    if event.meta_key() || event.alt_key() || !has_stage(&handle.read()) {
        return;
    }
    // These are the keys that a presenter's remote sends.
    if let Some(button) =
        dom::element(MAIN_BUTTON).filter(|_| key.starts_with("Page") && !event.ctrl_key())
    {
        event.prevent_default();
        if key == "PageUp" {
            return handle.act(Learn::Back);
        }
        return dom::call(&button, "click", &JsValue::UNDEFINED);
    }
    let on_button = matches!(name.as_str(), "button" | "a");
    let action = match (event.ctrl_key(), key.as_str()) {
        (true, "z") => Some(Travel::Undo.into()),
        (true, "y") => Some(Travel::Redo.into()),
        (true, _) => None,
        (false, " ") if on_button && !is_left_over => None,
        (false, _) => meant(handle, event),
    };
    let Some(action) = action else { return };
    event.prevent_default();
    let moved = matches!(action, Action::Ui(Ui::Select(Some(Selection::Node(_)))));
    handle.act(action);
    if moved && let Some(id) = handle.read().focus.target() {
        focus(&format!("node-{id}"));
    }
}

fn has_stage(model: &Model) -> bool {
    let shows_text = model.course.shows_list() && !model.is_real() || model.ui.sheet.is_some();
    !model.shows_live() && !shows_text
}

fn blur(field: &Element) {
    dom::call(field, "blur", &JsValue::UNDEFINED);
}

/// Whether a form field uses a key itself. Sliders and check boxes use few.
fn types(field: &Element, key: &str) -> bool {
    let kind = field.get_attribute("type");
    let text = !matches!(kind.as_deref(), Some("range" | "checkbox"));
    text || matches!(key, " " | "Home" | "End") || key.starts_with("Arrow")
}

/// The action that a key stands for.
fn meant(handle: &ModelHandle, event: &KeyboardEvent) -> Option<Action> {
    let key = event.key();
    let model = handle.read();
    // Shortcuts of a single character can be turned off for speech input (WCAG 2.1.4).
    if model.ui.shortcuts_off && key.chars().count() == 1 {
        return None;
    }
    if let Some(travel) = travel(&model, &key, event.shift_key()) {
        return Some(travel.into());
    }
    let action = match key.as_str() {
        "?" => Ui::Help(!model.ui.help),
        "/" => {
            focus_later("command");
            Ui::Tab(Tab::Clients)
        }
        "Escape" => escape(&model)?,
        "ArrowLeft" | "ArrowUp" if on_messages(&model) => Ui::SelectMessage { forward: false },
        "ArrowRight" | "ArrowDown" if on_messages(&model) => Ui::SelectMessage { forward: true },
        "ArrowLeft" | "ArrowUp" | "ArrowRight" | "ArrowDown" => neighbour(&model, &key),
        "1" | "2" | "3" | "4" | "5" | "6" | "7" | "8" | "9" => {
            let id: u8 = key.parse().ok()?;
            if !model.cluster().members().contains(&NodeId(id.into())) {
                return None;
            }
            Ui::Select(Some(Selection::Node(NodeId(u64::from(id)))))
        }
        _ => {
            // While Hangul is being typed, the physical key decides.
            let letter = match key.len() {
                1 => key,
                _ => event.code().trim_start_matches("Key").to_owned(),
            };
            drop(model);
            return by_letter(handle, &letter.to_ascii_lowercase(), event.shift_key());
        }
    };
    Some(action.into())
}

/// Keys that move through time.
fn travel(model: &Model, key: &str, shift: bool) -> Option<Travel> {
    Some(match key {
        " " => Travel::TogglePlay,
        "." if shift => Travel::Turn { forward: true },
        ">" => Travel::Turn { forward: true },
        "<" => Travel::Turn { forward: false },
        "." => Travel::StepForward,
        "," => Travel::StepBack,
        "[" => Travel::Pace(model.playback.pace - 1),
        "]" => Travel::Pace(model.playback.pace + 1),
        "Home" => Travel::Start,
        "End" => Travel::Newest,
        _ => return None,
    })
}

/// Escape closes a menu, dialog or notice, or else clears the selection.
fn escape(model: &Model) -> Option<Ui> {
    let node = model.focus.menu.map(|id| format!("node-{id}"));
    let card = model.focus.client_menu.map(|id| format!("card-{}", id.0));
    Some(match model {
        _ if model.ui.export_menu => Ui::ExportMenu(false),
        _ if model.ui.help => Ui::Help(false),
        _ if let Some(anchor) = node.or(card) => {
            focus_later(anchor);
            Ui::Menu(None)
        }
        _ if model.stage.scissors => Ui::ToggleScissors,
        _ if model.ui.notice.is_some() => Ui::CloseNotice,
        _ => Ui::Select(None),
    })
}

fn by_letter(handle: &ModelHandle, letter: &str, shift: bool) -> Option<Action> {
    let open = |tab: Tab, field: &str| {
        focus_later(field);
        Ui::Tab(tab).into()
    };
    Some(match letter {
        "u" => Travel::RunUntil.into(),
        "b" => Travel::ToggleBookmark.into(),
        "g" => open(Tab::Runs, "goto"),
        "f" => open(Tab::Runs, "branch-name"),
        "c" if shift => open(Tab::Network, "matrix"),
        "c" => Ui::ToggleScissors.into(),
        "j" => Ui::SelectMessage { forward: !shift }.into(),
        "m" => Ui::ToggleHeartbeats.into(),
        "v" => Lanes::Toggle.into(),
        "r" => Client::Write(None).into(),
        "k" => Intervene::KillOrRestart.into(),
        "p" => Intervene::PauseOrResume.into(),
        "i" => Intervene::IsolateOrRejoin.into(),
        "h" => Intervene::HealAll.into(),
        "t" => Intervene::Campaign.into(),
        "x" => Intervene::DropMessage.into(),
        "d" => Intervene::DelayMessage.into(),
        "w" => Intervene::DuplicateMessage.into(),
        "n" => Intervene::DeliverMessage.into(),
        "s" => {
            share::share(handle);
            return None;
        }
        _ => return None,
    })
}

/// Whether arrow keys go from message to message: a message is selected, or their group has the
/// focus.
fn on_messages(model: &Model) -> bool {
    let focused = dom::focused().is_some_and(|element| element.id() == "messages");
    focused || matches!(model.focus.selection, Some(Selection::Message(_)))
}

/// Selects the closest node in the direction of an arrow key.
fn neighbour(model: &Model, key: &str) -> Ui {
    let layout = model.layout();
    let Some(from) = model.focus.target() else {
        return Ui::Select(Some(Selection::Node(NodeId(1))));
    };
    let here = layout.node(from);
    let distance = |id: u64| {
        let there = layout.node(NodeId(id));
        let (dx, dy) = (there.x - here.x, there.y - here.y);
        let (along, aside) = match key {
            "ArrowLeft" => (-dx, dy),
            "ArrowRight" => (dx, dy),
            "ArrowUp" => (-dy, dx),
            _ => (dy, dx),
        };
        (along > 1.0).then_some(along + 2.0 * aside.abs())
    };
    let ahead = layout
        .nodes
        .iter()
        .filter_map(|(id, _)| Some((distance(id.0)?, id.0)));
    let closest = ahead.min_by(|a, b| a.0.total_cmp(&b.0));
    Ui::Select(Some(Selection::Node(
        closest.map_or(from, |(_, id)| NodeId(id)),
    )))
}
