//! Writes the address bar within WebKit's quota of 100 changes in 30 seconds. Dragging the timeline
//! would use that up in two.

use core::cell::{Cell, RefCell};

use gloo_timers::callback::Timeout;
use wasm_bindgen::JsValue;

/// So many changes may come at once, and one more after each pause.
const BURST: f64 = 25.0;
const PAUSE_MS: u32 = 500;

thread_local! {
    /// When all changes so far would be done if each took a pause, in ms.
    static PAID_UNTIL: Cell<f64> = const { Cell::new(0.0) };
    static RETRY: RefCell<Option<Timeout>> = const { RefCell::new(None) };
}

/// Shows an address without opening it, in a new entry of the history if it `is_new`. If that has
/// to wait or fails, `retry` is called after a pause.
pub(super) fn write(address: &str, is_new: bool, retry: impl FnOnce() + 'static) {
    let (now, pause) = (js_sys::Date::now(), f64::from(PAUSE_MS));
    let debt = (PAID_UNTIL.get() - now).clamp(0.0, BURST * pause + pause);
    let history = web_sys::window().and_then(|window| window.history().ok());
    let result = history
        .filter(|_| is_new || debt < BURST * pause)
        .map(|history| {
            if is_new {
                history.push_state_with_url(&JsValue::NULL, "", Some(address))
            } else {
                history.replace_state_with_url(&JsValue::NULL, "", Some(address))
            }
        });
    PAID_UNTIL.set(now + debt + if result.is_some() { pause } else { 0.0 });
    let is_written = matches!(result, Some(Ok(())));
    RETRY.set((!is_written).then(|| Timeout::new(PAUSE_MS, retry)));
}
