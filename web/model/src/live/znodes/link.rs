//! The address of a znode in the page: `#/znodes/a/b`.

use super::value::hex_byte;

/// The address of the browser itself.
pub const BROWSER: &str = "#/znodes";

/// Escapes all that a browser might rewrite, or that a chat might take for the end of a link.
pub fn address(path: &str) -> String {
    let mut address = BROWSER.to_owned();
    for byte in path.bytes() {
        match byte.is_ascii_alphanumeric() || b"/-_.~:=@".contains(&byte) {
            true => address.push(byte.into()),
            false => address += &format!("%{byte:02X}"),
        }
    }
    address
}

/// The path that an address names, valid or not; `None` if the address is not the browser's.
pub(super) fn path(address: &str) -> Option<String> {
    let escaped = address.strip_prefix(BROWSER)?;
    if !escaped.is_empty() && !escaped.starts_with('/') {
        return None;
    }
    let mut parts = escaped
        .trim_matches('/')
        .as_bytes()
        .split(|byte| *byte == b'%');
    let mut bytes = [b"/", parts.next()?].concat();
    for part in parts {
        // A percent sign that was typed by hand may stand for itself.
        let (byte, rest) = hex_byte(part).map_or((b'%', part), |byte| (byte, &part[2..]));
        bytes.push(byte);
        bytes.extend(rest);
    }
    Some(String::from_utf8_lossy(&bytes).into_owned())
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
