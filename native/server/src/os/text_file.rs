//! Reads text files as editors save them: possibly with a byte-order mark and Windows line endings.

use std::fs;
use std::io;
use std::path::Path;

/// Reads a whole file.
///
/// # Errors
/// Also if the file is not UTF-8 text.
pub fn read(file: &Path) -> io::Result<String> {
    decode(&fs::read(file)?)
}

/// As `text_of`, with the error of a reader.
///
/// # Errors
/// If the bytes are not UTF-8 text.
pub fn decode(bytes: &[u8]) -> io::Result<String> {
    let invalid = |why| io::Error::new(io::ErrorKind::InvalidData, why);
    text_of(bytes).map(str::to_owned).map_err(invalid)
}

/// The text in these bytes, without the byte-order mark. The line ends stay as they are.
///
/// # Errors
/// What the bytes are instead, and how to save them.
pub fn text_of(bytes: &[u8]) -> Result<&str, &'static str> {
    if bytes.starts_with(&[0xFF, 0xFE]) || bytes.starts_with(&[0xFE, 0xFF]) {
        return Err("the file is encoded as UTF-16: save it as UTF-8");
    }
    let bytes = bytes.strip_prefix(b"\xEF\xBB\xBF").unwrap_or(bytes);
    core::str::from_utf8(bytes)
        .map_err(|_| "the file is binary or uses an older encoding: save it as UTF-8")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encodings_are_named() {
        assert_eq!(text_of(b"\xEF\xBB\xBFa\r\n"), Ok("a\r\n"));
        assert_eq!(
            text_of("\u{C218}\u{B2EC}".as_bytes()),
            Ok("\u{C218}\u{B2EC}")
        );
        for bytes in [&b"\xFF\xFEa\0"[..], b"\xFE\xFF\0a"] {
            assert!(text_of(bytes).is_err_and(|why| why.contains("UTF-16")));
        }
        // "Otter" in the code page of Korean Windows.
        assert!(text_of(b"\xBC\xF6\xB4\xDE").is_err_and(|why| why.contains("older encoding")));
    }
}
