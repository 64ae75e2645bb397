//! Converts between the types of the HTTP API and the JSON that the browser receives and sends.

use otterkeeper_api::ErrorReply;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_wasm_bindgen::from_value;
use wasm_bindgen::JsValue;

/// A reply, or why there is none: the key of a text, or the server's own words.
pub(crate) type Reply<T> = Result<T, String>;

pub(crate) fn read<T: DeserializeOwned>(reply: JsValue) -> Reply<T> {
    match refusal(&reply) {
        Some(why) => Err(why),
        None => from_value(reply).map_err(|error| error.to_string()),
    }
}

/// Why the server has refused a request, if it has.
pub(crate) fn refusal(reply: &JsValue) -> Option<String> {
    let ErrorReply { message, .. } = from_value(reply.clone()).ok()?;
    Some(match message.starts_with("only administrators may") {
        true => "live-admins-only".to_owned(),
        false => message,
    })
}

/// The body of a request.
pub(crate) fn body(request: &impl Serialize) -> String {
    serde_json::to_string(request).unwrap_or_default()
}
