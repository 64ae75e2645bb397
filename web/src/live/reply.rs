//! Reads the JSON replies of the HTTP API, as the browser has parsed them.

use otterkeeper_api::ErrorReply;
use otterkeeper_web_model::live::{ApiError, Reply};
use serde::de::DeserializeOwned;
use serde_wasm_bindgen::from_value;
use wasm_bindgen::JsValue;

pub(super) fn read<T: DeserializeOwned>(reply: JsValue) -> Reply<T> {
    match refusal(&reply) {
        Some(why) => Err(why),
        None => from_value(reply).map_err(|error| ApiError::Other(error.to_string())),
    }
}

/// Why a request has failed, if it has.
pub(super) fn refusal(reply: &JsValue) -> Option<ApiError> {
    if reply.is_undefined() {
        return Some(ApiError::NoReply);
    }
    let reply: ErrorReply = from_value(reply.clone()).ok()?;
    Some(if reply.admins_only {
        ApiError::AdminsOnly
    } else {
        ApiError::Other(reply.message)
    })
}
