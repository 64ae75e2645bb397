//! The field `crc32c` of the file `identity`. It covers the other fields as compact JSON with
//! sorted keys. Releases up to 0.1.3 ignore it, and drop it when they rewrite the file.

use serde::Serialize;
use serde_json::Value;

const FIELD: &str = "crc32c";

pub(super) fn sealed(contents: &impl Serialize) -> serde_json::Result<String> {
    let mut json = serde_json::to_value(contents)?;
    json[FIELD] = checksum(json.clone()).into();
    Ok(json.to_string())
}

/// Whether a file matches its checksum; `None` if it has none.
pub(super) fn matches(bytes: &[u8]) -> Option<bool> {
    let mut json: Value = serde_json::from_slice(bytes).ok()?;
    let stored = json.as_object_mut()?.remove(FIELD)?;
    Some(stored == checksum(json))
}

fn checksum(mut json: Value) -> String {
    json.sort_all_objects();
    format!("{:08x}", crc32c::crc32c(json.to_string().as_bytes()))
}
