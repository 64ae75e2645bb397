//! Writes the address bar within WebKit's quota of 100 changes in 30 seconds. Dragging the timeline
//! would use that up in two.

use core::cell::{Cell, RefCell};

use gloo_timers::callback::Timeout;
use wasm_bindgen::JsValue;

use crate::browser::address::fragment;

/// A token bucket: this many changes may come at once, and one more after each pause.
const BURST: f64 = 25.0;
const PAUSE_MS: u32 = 500;

thread_local! {
    /// The time in ms at which the bucket is full again.
    static PAID_UNTIL: Cell<f64> = const { Cell::new(0.0) };
    static RETRY: RefCell<Option<Timeout>> = const { RefCell::new(None) };
    /// The fragment that the page last opened or wrote.
    static KNOWN: RefCell<String> = const { RefCell::new(String::new()) };
}

/// Notes that the page has opened the address in the bar.
pub(super) fn mark_opened() {
    KNOWN.set(fragment());
}

/// Shows an address without opening it, in a new entry of the history if it `is_new`. If that has
/// to wait or fails, `retry` is called after a pause.
pub(super) fn write(address: &str, is_new: bool, retry: impl FnOnce() + 'static) {
    let (now, pause) = (js_sys::Date::now(), f64::from(PAUSE_MS));
    let debt = (PAID_UNTIL.get() - now).clamp(0.0, BURST * pause + pause);
    let is_allowed = is_new || debt < BURST * pause;
    let is_done = is_allowed && write_now(address, is_new).is_ok();
    PAID_UNTIL.set(now + debt + if is_allowed { pause } else { 0.0 });
    RETRY.set((!is_done).then(|| Timeout::new(PAUSE_MS, retry)));
}

/// Like [`write()`], regardless of the quota.
pub(super) fn write_now(address: &str, is_new: bool) -> Result<(), JsValue> {
    // The visitor has navigated, and the page has yet to follow: `hashchange` can come a frame
    // later, and unpacking a link takes longer. Writing now would undo the navigation.
    if KNOWN.with_borrow(|known| *known != fragment()) {
        return Ok(());
    }
    let history = web_sys::window().ok_or(JsValue::NULL)?.history()?;
    if is_new {
        history.push_state_with_url(&JsValue::NULL, "", Some(address))?;
    } else {
        history.replace_state_with_url(&JsValue::NULL, "", Some(address))?;
    }
    KNOWN.set(fragment());
    Ok(())
}
