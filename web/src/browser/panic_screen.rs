//! The message that the page shows after a panic, or when its memory is full. The module cannot run
//! after that, so the text and a link to the run wait in the document, and `www/start.js` shows
//! them.

use otterkeeper_web_model::state::Model;
use wasm_bindgen::JsValue;

use crate::browser::dom::element;

/// Reports panics in the browser's console. A panic in wasm does not do that by itself.
pub(crate) fn tell_console() {
    std::panic::set_hook(Box::new(|panic| {
        web_sys::console::error_1(&JsValue::from_str(&panic.to_string()));
    }));
}

/// Brings the text and the link in the document up to date.
pub(crate) fn prepare(model: &Model) {
    // The ids of the elements are the keys of their texts.
    for name in ["broken-why", "broken-again"] {
        if let Some(element) = element(name) {
            element.set_text_content(Some(&model.words.get(name)));
        }
    }
    if let Some(again) = element("broken-again") {
        // The name of the attribute is valid, so setting it cannot fail.
        let _ = again.set_attribute("href", &model.shared_run_without_hash().fragment());
    }
}
