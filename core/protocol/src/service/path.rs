//! ZooKeeper's rules for the paths of znodes.

use alloc::borrow::Cow;
use alloc::string::String;
use core::fmt;

/// The parent of the system's own znodes.
pub const ZOOKEEPER: &str = "/zookeeper";
/// The parent of quotas.
pub const QUOTA: &str = "/zookeeper/quota";
/// The znode that shows the members of the cluster. Only the cluster writes it.
pub const CONFIG: &str = "/zookeeper/config";
/// The znode that exists while the cluster mirrors a ZooKeeper. It holds the zxid of the last
/// change that came from there.
pub const MIRROR: &str = "/zookeeper/mirror";

/// The rule that a path breaks. Its text is about the path: "it ends with /".
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum InvalidPath {
    /// The path does not start with a slash.
    Relative,
    /// The path ends with a slash, and is not the root.
    EndsWithSlash,
    /// Two slashes follow each other.
    EmptyElement,
    /// An element is "." or "..".
    Dots(String),
    /// A character is one that ZooKeeper forbids.
    Character {
        /// The character.
        character: char,
        /// Its position in the path, starting at 1.
        place: usize,
    },
}

impl fmt::Display for InvalidPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Relative => f.write_str("it does not start with /"),
            Self::EndsWithSlash => f.write_str("it ends with /"),
            Self::EmptyElement => f.write_str("it has an empty element: two slashes in a row"),
            Self::Dots(element) => write!(f, "it must not contain the element {element}"),
            Self::Character { character, place } => write!(
                f,
                "ZooKeeper does not allow the character at position {place}, '{}' (U+{:04X})",
                character.escape_debug(),
                u32::from(*character)
            ),
        }
    }
}

impl core::error::Error for InvalidPath {}

/// Checks that a znode can have this path. The path begins with a slash and does not end with one,
/// except for the root. No element is empty, "." or "..", and no character is one that ZooKeeper
/// forbids.
///
/// # Errors
/// The first broken rule.
#[inline]
pub fn check(path: &str) -> Result<(), InvalidPath> {
    if is_plain(path) {
        return Ok(());
    }
    let elements = path.strip_prefix('/').ok_or(InvalidPath::Relative)?;
    if elements.is_empty() {
        return Ok(());
    }
    if elements.ends_with('/') {
        return Err(InvalidPath::EndsWithSlash);
    }
    for element in elements.split('/') {
        match element {
            "" => return Err(InvalidPath::EmptyElement),
            "." | ".." => return Err(InvalidPath::Dots(element.into())),
            _ => {}
        }
    }
    match path.chars().position(is_forbidden) {
        None => Ok(()),
        Some(at) => Err(InvalidPath::Character {
            character: path.chars().nth(at).unwrap_or_default(),
            place: at + 1,
        }),
    }
}

/// A fast check for typical valid paths: printable ASCII, and no element starts with a dot.
#[inline]
fn is_plain(path: &str) -> bool {
    // No early exit, so that the loops can be vectorised.
    let bytes = path.as_bytes();
    let printable = |all, byte: &u8| all & matches!(byte, b' '..=b'~');
    let apart = |all, pair: &[u8]| all & !(pair[0] == b'/' && matches!(pair[1], b'/' | b'.'));
    let ends_well = 1 < bytes.len() && bytes[0] == b'/' && bytes[bytes.len() - 1] != b'/';
    ends_well && bytes.iter().fold(true, printable) && bytes.windows(2).fold(true, apart)
}

/// Whether a znode can have this path: [`check`] says why not.
#[must_use]
#[inline]
pub fn is_valid(path: &str) -> bool {
    check(path).is_ok()
}

/// Whether a delete may look the path up: it has a slash and no NUL.
#[must_use]
#[inline]
pub fn is_plausible(path: &str) -> bool {
    path.contains('/') && !path.contains('\0')
}

/// Whether the path is one of the system's znodes, which always exist.
#[must_use]
#[inline]
pub fn is_system(path: &str) -> bool {
    matches!(path, "/" | ZOOKEEPER | QUOTA | CONFIG)
}

/// The number of elements; 0 for the root.
#[must_use]
#[inline]
pub fn depth(path: &str) -> usize {
    if path == "/" {
        0
    } else {
        // Sums of single bytes vectorise far better than those of words.
        let count = |chunk: &[u8]| chunk.iter().map(|byte| u8::from(*byte == b'/')).sum::<u8>();
        path.as_bytes()
            .chunks(128)
            .map(count)
            .map(usize::from)
            .sum()
    }
}

/// The path of the parent: the part before the last slash, or the root.
#[must_use]
#[inline]
pub fn parent(path: &str) -> &str {
    match path.rsplit_once('/') {
        None | Some(("", _)) => "/",
        Some((parent, _)) => parent,
    }
}

/// The last element: the part after the last slash.
#[must_use]
#[inline]
pub fn name(path: &str) -> &str {
    path.rsplit_once('/').map_or(path, |(_, name)| name)
}

/// The prefix that the paths of all children share.
#[must_use]
pub fn prefix(path: &str) -> Cow<'_, str> {
    if path == "/" {
        Cow::Borrowed(path)
    } else {
        Cow::Owned(String::from(path) + "/")
    }
}

/// ZooKeeper checks UTF-16 units and forbids surrogates, and with them every character beyond the
/// basic plane.
fn is_forbidden(char: char) -> bool {
    matches!(
        char,
        '\0'..='\x1F' | '\x7F'..='\u{9F}' | '\u{E000}'..='\u{F8FF}' | '\u{FFF0}'..=char::MAX
    )
}

#[cfg(test)]
mod tests {
    use alloc::borrow::ToOwned;
    use alloc::string::ToString;

    use super::*;

    #[test]
    fn valid_paths() {
        let check = |expected: bool, paths: &[&str]| {
            for path in paths {
                assert_eq!(is_valid(path), expected, "{path:?}");
            }
        };
        check(
            true,
            &[
                "/",
                "/a",
                "/a/b",
                "/a.b",
                "/...",
                "/ a",
                "/\u{D7FF}",
                "/\u{F900}",
                "/\u{FFEF}",
            ],
        );
        check(
            false,
            &[
                "", "a", "a/b", "//", "/a/", "/a//b", "/.", "/..", "/a/./b", "/a/..",
            ],
        );
        check(
            false,
            &[
                "/\0",
                "/\x01",
                "/\x1F",
                "/\x7F",
                "/\u{9F}",
                "/\u{E000}",
                "/\u{FFF0}",
            ],
        );
        check(false, &["/\u{1F9A6}"]);
    }

    #[test]
    fn an_invalid_path_has_a_reason() {
        for (path, why) in [
            ("", "it does not start with /"),
            ("a/", "it does not start with /"),
            ("/a/", "it ends with /"),
            ("//", "it ends with /"),
            ("//a", "it has an empty element: two slashes in a row"),
            ("/a/../b", "it must not contain the element .."),
            (
                "/report-\u{1F600}",
                "ZooKeeper does not allow the character at position 9, '\u{1F600}' (U+1F600)",
            ),
            (
                "/\u{20BB7}\u{91CE}\u{5BB6}",
                "ZooKeeper does not allow the character at position 2, '\u{20BB7}' (U+20BB7)",
            ),
            (
                "/a/b\n",
                "ZooKeeper does not allow the character at position 5, '\\n' (U+000A)",
            ),
        ] {
            let checked = check(path).map_err(|error| error.to_string());
            assert_eq!(checked, Err(why.to_owned()), "{path:?}");
        }
    }

    #[test]
    fn parts_of_paths() {
        let check = |path: &str, expected: (usize, &str, &str, &str)| {
            assert_eq!(
                (depth(path), parent(path), name(path), &*prefix(path)),
                expected,
                "{path:?}"
            );
        };
        check("/", (0, "/", "", "/"));
        check("/a", (1, "/", "a", "/a/"));
        check("/a/b", (2, "/a", "b", "/a/b/"));
        check("/a/", (2, "/a", "", "/a//"));
    }
}
