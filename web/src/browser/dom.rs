//! Elements of the document, and what their events carry.

use wasm_bindgen::closure::Closure;
use wasm_bindgen::{JsCast, JsValue};
use web_sys::{
    Document, Element, Event, EventTarget, HtmlInputElement, HtmlSelectElement, KeyboardEvent,
};

/// How long the page takes to draw what an action has opened, in ms.
const DRAWN_MS: u32 = 30;

/// Parses a number with the browser's parser. Rust's own would add 10 kB of tables.
pub(crate) fn number(text: &str) -> Option<f64> {
    #[cfg(target_family = "wasm")]
    let number = Some(js_sys::parse_float(text)).filter(|number| number.is_finite());
    #[cfg(not(target_family = "wasm"))]
    let number = text.parse().ok();
    number
}

pub(crate) fn document() -> Option<Document> {
    web_sys::window()?.document()
}

pub(crate) fn focused() -> Option<Element> {
    document()?.active_element()
}

pub(crate) fn element(id: &str) -> Option<Element> {
    document()?.get_element_by_id(id)
}

/// Adds a listener that lives as long as the page.
pub(crate) fn listen(target: &EventTarget, event: &str, listener: Box<dyn Fn(Event)>) {
    let listener = Closure::wrap(listener).into_js_value();
    let _ = target.add_event_listener_with_callback(event, listener.unchecked_ref());
}

/// The target of an event, if it is an element of this type.
pub(crate) fn target<T: JsCast>(event: &Event) -> Option<T> {
    event.target()?.dyn_into().ok()
}

/// The closest element around the target of an event that matches a selector.
pub(crate) fn closest(event: &Event, selector: &str) -> Option<Element> {
    target::<Element>(event)?.closest(selector).ok()?
}

/// The number in an attribute of the closest element that has it.
pub(crate) fn closest_number(event: &Event, attribute: &str) -> Option<u64> {
    let element = closest(event, &format!("[{attribute}]"))?;
    element.get_attribute(attribute)?.parse().ok()
}

/// Stops a key event from reaching the page's shortcuts and the browser, which would give it
/// another meaning.
pub(crate) fn consume(event: &Event) {
    event.stop_propagation();
    event.prevent_default();
}

/// The text of the field that an event comes from.
pub(crate) fn input(event: &Event) -> Option<String> {
    target(event).and_then(text)
}

/// The text of the field with an id.
pub(crate) fn value(id: &str) -> String {
    element(id).and_then(text).unwrap_or_default()
}

fn text(field: Element) -> Option<String> {
    js_sys::Reflect::get(&field, &"value".into())
        .ok()?
        .as_string()
}

/// Whether the box with an id is checked.
pub(crate) fn is_checked(id: &str) -> bool {
    let field = element(id).and_then(|field| field.dyn_into::<HtmlInputElement>().ok());
    field.is_some_and(|field| field.checked())
}

/// Returns the text of the input field that an event comes from, and clears the field.
pub(crate) fn take_input(event: &Event) -> Option<String> {
    let input = target::<HtmlInputElement>(event)?;
    let text = input.value();
    input.set_value("");
    Some(text)
}

/// Returns the text of the input field with this ID, and clears the field.
pub(crate) fn take_value(id: &str) -> String {
    let text = value(id);
    if let Some(input) = element(id).and_then(|element| element.dyn_into::<HtmlInputElement>().ok())
    {
        input.set_value("");
    }
    text
}

/// The index and the value of the selected option in the list that an event comes from.
pub(crate) fn choice(event: &Event) -> Option<(usize, String)> {
    let select = target::<HtmlSelectElement>(event)?;
    Some((
        usize::try_from(select.selected_index()).ok()?,
        select.value(),
    ))
}

/// Calls a method that the page's bindings leave out.
pub(crate) fn call(object: &JsValue, method: &str, argument: &JsValue) {
    let method = js_sys::Reflect::get(object, &method.into()).ok();
    if let Some(method) = method.and_then(|one| one.dyn_into::<js_sys::Function>().ok()) {
        // It fails only for an element that has left the page.
        let _ = method.call1(object, argument);
    }
}

pub(crate) fn focus(id: &str) {
    if let Some(element) = element(id) {
        // Elements of an SVG can have the focus, but are not an `HtmlElement`.
        call(&element, "focus", &JsValue::UNDEFINED);
    }
}

/// Focuses an element that the page has yet to draw.
pub(crate) fn focus_later(id: impl Into<String>) {
    let id = id.into();
    gloo_timers::callback::Timeout::new(DRAWN_MS, move || focus(&id)).forget();
}

/// Moves through the items of a menu, which a selector finds, with
/// the keys that would otherwise select another node, or seek.
pub(crate) fn move_focus(event: &KeyboardEvent, items: &str) -> Option<()> {
    let items = document()?.query_selector_all(items).ok()?;
    let last = items.length().checked_sub(1)?;
    let focused = focused().map(Into::into);
    let place = (0..=last).find(|place| items.item(*place) == focused);
    let next = match &*event.key() {
        "ArrowDown" => place
            .filter(|place| *place < last)
            .map_or(0, |place| place + 1),
        "ArrowUp" => place.and_then(|place| place.checked_sub(1)).unwrap_or(last),
        "Home" => 0,
        "End" => last,
        _ => return None,
    };
    consume(event);
    call(&items.item(next)?.into(), "focus", &JsValue::UNDEFINED);
    Some(())
}
