//! Asynchronous functions of the browser: `www/callbacks.js` runs them and calls back with the result.

use js_sys::Function;
use wasm_bindgen::prelude::*;

#[wasm_bindgen(raw_module = "./callbacks.js")]
extern "C" {
    /// Calls back with the bytes deflated, or with `undefined` where the browser cannot.
    pub(crate) fn deflate(bytes: &[u8], done: &JsValue);
    /// Calls back with what was deflated: `undefined` if it is damaged, `null` if it is more than `most`
    /// bytes.
    pub(crate) fn inflate(bytes: &[u8], most: u32, done: &JsValue);
    /// Calls back with the address of the page that has another core, if it is published beside this one.
    pub(crate) fn seek(core: &str, done: &JsValue);
    /// Calls `load` with each file that the opener or the embedding page sends.
    pub(crate) fn hear(load: &JsValue);
    /// Calls back with each state of the real cluster that the server streams, and with `undefined` while it is lost.
    /// `token` gives the admin token for each attempt.
    pub(crate) fn follow(path: &str, token: &JsValue, heard: &JsValue);
    /// Sends a request to the server, and calls back with its answer, read as JSON. The browser saves a file.
    pub(crate) fn ask(method: &str, path: &str, token: &str, body: &str, done: &JsValue);
    /// Connects to the server as a client. Calls back with the bytes of each message, and with `undefined` at the end.
    /// The function that it gives sends bytes, and without any it closes the connection.
    pub(crate) fn connect(heard: &JsValue) -> Function;
    /// Writes to the clipboard, and calls back with whether the browser allowed it.
    pub(crate) fn copy(text: &str, done: &JsValue);
    /// Begins to write to the clipboard. The function that it gives takes the arguments of `copy`
    /// later, and without any it cancels the write.
    #[wasm_bindgen(js_name = reserveClipboard)]
    pub(crate) fn reserve_clipboard() -> Function;
}

/// A JavaScript function for a callback that runs once.
pub(crate) fn once(done: impl FnOnce(JsValue) + 'static) -> JsValue {
    Closure::once_into_js(done)
}
