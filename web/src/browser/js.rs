//! Asynchronous functions of the browser: `www/callbacks.js` implements and documents them.

use js_sys::Function;
use wasm_bindgen::prelude::*;

#[wasm_bindgen(raw_module = "./callbacks.js")]
extern "C" {
    pub(crate) fn deflate(bytes: &[u8], done: &JsValue);
    pub(crate) fn inflate(bytes: &[u8], most: u32, done: &JsValue);
    pub(crate) fn seek(core: &str, done: &JsValue);
    pub(crate) fn hear(load: &JsValue);
    pub(crate) fn follow(path: &str, token: &JsValue, heard: &JsValue) -> Function;
    pub(crate) fn save(blob: &JsValue, name: &str);
    pub(crate) fn ask(method: &str, path: &str, token: &str, body: &str, done: &JsValue);
    pub(crate) fn connect(heard: &JsValue) -> Function;
    pub(crate) fn copy(text: &str, done: &JsValue);
    #[wasm_bindgen(js_name = reserveClipboard)]
    pub(crate) fn reserve_clipboard() -> Function;
}

/// A JavaScript function for a callback that runs once.
pub(crate) fn once(done: impl FnOnce(JsValue) + 'static) -> JsValue {
    Closure::once_into_js(done)
}
