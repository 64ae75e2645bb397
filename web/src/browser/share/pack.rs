//! Short links for long runs: their interventions are deflated, and stored in `z=` instead of `i=`.
//! The browser deflates asynchronously, so short links skip it.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use js_sys::Uint8Array;
use otterkeeper_web_model::shared_run::{LINK, OpenError};

use crate::browser::js;

/// Interventions of fewer characters are not deflated.
const WORTH: usize = 200;
/// The maximum number of inflated bytes. Encoded, they are as long as the longest link.
const MOST: u32 = (LINK / 2) as u32;

/// Calls back with a shorter fragment if there is one, or else with this one.
pub(crate) fn pack(fragment: String, done: impl FnOnce(String) + 'static) {
    let long = value(&fragment, "i").filter(|packed| WORTH < packed.len());
    let Some(bytes) = long.and_then(|text| URL_SAFE_NO_PAD.decode(text).ok()) else {
        return done(fragment);
    };
    let packed = move |bytes: wasm_bindgen::JsValue| {
        let shorter = (!bytes.is_undefined())
            .then(|| swapped(&fragment, "i", "z", &Uint8Array::new(&bytes).to_vec()))
            .filter(|packed| packed.len() < fragment.len());
        done(shorter.unwrap_or(fragment));
    };
    js::deflate(&bytes, &js::once(packed));
}

/// Calls back with the plain fragment, or with the reason why it is refused. False, and no
/// call, if the fragment is plain already.
pub(crate) fn unpack(
    fragment: &str,
    done: impl FnOnce(Result<String, OpenError>) + 'static,
) -> bool {
    let Some(packed) = value(fragment, "z") else {
        return false;
    };
    if LINK < fragment.len() {
        done(Err(OpenError::TooLong));
        return true;
    }
    let Ok(bytes) = URL_SAFE_NO_PAD.decode(packed) else {
        done(Err(OpenError::Damaged));
        return true;
    };
    let fragment = fragment.to_owned();
    let unpacked = move |bytes: wasm_bindgen::JsValue| {
        done(if bytes.is_undefined() {
            Err(OpenError::Damaged)
        } else if bytes.is_null() {
            Err(OpenError::TooLong)
        } else {
            Ok(swapped(
                &fragment,
                "z",
                "i",
                &Uint8Array::new(&bytes).to_vec(),
            ))
        });
    };
    js::inflate(&bytes, MOST, &js::once(unpacked));
    true
}

/// The name of the core that made a link.
pub(crate) fn core_of(fragment: &str) -> Option<&str> {
    value(fragment, "core")
}

/// The value of a name in a fragment.
pub(super) fn value<'a>(fragment: &'a str, name: &str) -> Option<&'a str> {
    let (_, query) = fragment.split_once('?')?;
    let mut pairs = query.split('&').filter_map(|pair| pair.split_once('='));
    pairs.find(|(key, _)| *key == name).map(|(_, value)| value)
}

/// A fragment with other bytes, under another name.
pub(super) fn swapped(fragment: &str, from: &str, to: &str, bytes: &[u8]) -> String {
    let old = format!("&{from}={}&", value(fragment, from).unwrap_or_default());
    let new = format!("&{to}={}&", URL_SAFE_NO_PAD.encode(bytes));
    // The value can be the last one, without a separator after it.
    let whole = format!("{fragment}&");
    let mut whole = whole.replacen(&old, &new, 1);
    whole.pop();
    whole
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_change_their_name_and_nothing_else_changes() {
        let link = "#/run?v=1&i=AQID&t=5&b=i=AQID";
        assert_eq!(value(link, "i"), Some("AQID"));
        assert_eq!(value("#/learn/roles/1", "z"), None);
        let packed = swapped(link, "i", "z", &[9]);
        assert_eq!(packed, "#/run?v=1&z=CQ&t=5&b=i=AQID");
        assert_eq!(swapped(&packed, "z", "i", &[1, 2, 3]), link);
        // The value is cut off.
        assert_eq!(swapped("#/run?v=1&z=C", "z", "i", &[1]), "#/run?v=1&i=AQ");
    }
}
