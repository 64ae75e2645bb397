//! Query parameters that need no value.

use serde::de::Error;
use serde::{Deserialize, Deserializer};

/// Reads a parameter that its name alone sets, as in `?children`.
///
/// # Errors
/// If it has a value other than `true` or `false`.
pub fn flag<'de, D: Deserializer<'de>>(from: D) -> Result<bool, D::Error> {
    match &*String::deserialize(from)? {
        "" | "true" => Ok(true),
        "false" => Ok(false),
        other => Err(D::Error::custom(format!(
            "{other:?} is neither true nor false"
        ))),
    }
}
