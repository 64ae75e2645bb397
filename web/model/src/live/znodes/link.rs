//! The address of a znode in the page: `#/znodes/a/b`.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

/// The address of the browser itself.
pub const BROWSER: &str = "#/znodes";

/// All that a browser might rewrite, or that a chat might take for the end of a link.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'/')
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'~')
    .remove(b':')
    .remove(b'=')
    .remove(b'@');

pub fn address(path: &str) -> String {
    format!("{BROWSER}{}", utf8_percent_encode(path, ESCAPED))
}

/// The path that an address names, valid or not; `None` if the address is not the browser's.
pub(super) fn path(address: &str) -> Option<String> {
    let escaped = address.strip_prefix(BROWSER)?;
    if !escaped.is_empty() && !escaped.starts_with('/') {
        return None;
    }
    let below_root = percent_decode_str(escaped.trim_matches('/'));
    Some(format!("/{}", below_root.decode_utf8_lossy()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_path_survives_its_address() {
        for odd in ["/", "/a/b", "/a b?c#d&e", "/100%", "/%41", "/\u{d55c}/\"<"] {
            assert_eq!(path(&address(odd)).as_deref(), Some(odd));
        }
        assert_eq!(address("/a b/c?"), "#/znodes/a%20b/c%3F");
    }

    #[test]
    fn addresses_that_are_typed_by_hand_are_understood() {
        assert_eq!(path("#/znodes").as_deref(), Some("/"));
        assert_eq!(path("#/znodes/5%/a/").as_deref(), Some("/5%/a"));
        assert_eq!([path("#/znodesx"), path("#/cluster")], [None, None]);
    }
}
