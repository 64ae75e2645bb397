//! A znode's bytes as text for an editor, and back, without loss. A browser's text field turns
//! every carriage return into a line feed, so none may reach it.

use core::str;

/// The most bytes of a value that the page shows.
pub(crate) const SHOWN: usize = 64 << 10;
/// Bytes on a line of hexadecimal digits.
pub const HEX_LINE: usize = 16;
/// The Unicode control picture for a carriage return.
const CR_SIGN: &str = "\u{240d}";

/// How bytes are written in the editor.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Notation {
    /// Text without carriage returns.
    Lf,
    /// Text in which every line break stands for CR LF.
    CrLf,
    /// Text with mixed line endings, in which a sign stands for each carriage return.
    Mixed,
    Hex,
}

impl Notation {
    /// The most readable notation that loses none of these bytes.
    pub fn of(bytes: &[u8]) -> Self {
        let is_hidden = |char: char| char.is_control() && !matches!(char, '\t' | '\n' | '\r');
        let text = str::from_utf8(bytes).ok();
        let Some(text) = text.filter(|text| !text.contains(is_hidden)) else {
            return Self::Hex;
        };
        match ["\r", "\n", "\r\n"].map(|end| text.matches(end).count()) {
            [0, ..] => Self::Lf,
            [cr, lf, both] if cr == both && lf == both => Self::CrLf,
            _ if text.contains(CR_SIGN) => Self::Hex,
            _ => Self::Mixed,
        }
    }

    /// Writes bytes for which [`Self::of`] gave this notation. `Hex` takes any.
    pub fn write(self, bytes: &[u8]) -> String {
        let text = || String::from_utf8_lossy(bytes);
        match self {
            Self::Lf => text().into_owned(),
            Self::CrLf => text().replace('\r', ""),
            Self::Mixed => text().replace('\r', CR_SIGN),
            Self::Hex => {
                let lines = bytes.chunks(HEX_LINE).map(|line| {
                    let pairs = line.iter().map(|byte| format!("{byte:02x}"));
                    pairs.collect::<Vec<_>>().join(" ")
                });
                lines.collect::<Vec<_>>().join("\n")
            }
        }
    }

    /// The bytes that a text stands for; `None` if hexadecimal digits do not come in pairs.
    pub fn read(self, text: &str) -> Option<Vec<u8>> {
        match self {
            Self::Lf => Some(text.into()),
            Self::CrLf => Some(text.replace('\n', "\r\n").into()),
            Self::Mixed => Some(text.replace(CR_SIGN, "\r").into()),
            Self::Hex => {
                let words = text.split_ascii_whitespace();
                let pairs = words.flat_map(|word| word.as_bytes().chunks(2));
                pairs.map(hex_byte).collect()
            }
        }
    }

    /// The beginning of a value that the page shows. Text is cut between characters.
    pub fn shown(self, bytes: &[u8]) -> &[u8] {
        let is_inside = |end: usize| bytes.get(end).is_some_and(|byte| byte & 0xc0 == 0x80);
        let mut end = bytes.len().min(SHOWN);
        while self != Self::Hex && is_inside(end) {
            end -= 1;
        }
        &bytes[..end]
    }
}

/// The byte that two hexadecimal digits stand for.
fn hex_byte(pair: &[u8]) -> Option<u8> {
    let digit = |place: usize| char::from(*pair.get(place)?).to_digit(16);
    u8::try_from(digit(0)? * 16 + digit(1)?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_short_value_survives_a_text_field() {
        let parts = ["", "a", "\r", "\n", "\0", "\u{feff}", "\u{85}", CR_SIGN];
        let mut parts = parts.map(str::as_bytes).to_vec();
        parts.push(b"\xff");
        for number in 0..parts.len().pow(4) {
            let part = |place| parts[number / parts.len().pow(place) % parts.len()];
            let bytes = [0, 1, 2, 3].map(part).concat();
            for notation in [Notation::of(&bytes), Notation::Hex] {
                let text = notation.write(&bytes);
                assert!(!text.contains(['\r', '\0']), "{bytes:?}");
                assert_eq!(notation.read(&text).as_ref(), Some(&bytes));
            }
        }
    }

    #[test]
    fn text_is_shown_as_it_is_and_other_bytes_as_digits() {
        let json = r#"{"b":9007199254740993,"a":1.10}"#;
        for (bytes, text) in [
            (json.as_bytes(), json),
            (b"a=1\r\nb=2\r\n", "a=1\nb=2\n"),
            (b"a\r\nb\nc\r", "a\u{240d}\nb\nc\u{240d}"),
            (b"\0\0\0\x05", "00 00 00 05"),
        ] {
            assert_eq!(Notation::of(bytes).write(bytes), text);
        }
    }

    #[test]
    fn digits_must_come_in_pairs() {
        assert_eq!(Notation::Hex.read(" 0Aff\n01"), Some(vec![10, 255, 1]));
        for wrong in ["0", "0 a", "0g", "+1", "\u{e9}"] {
            assert_eq!(Notation::Hex.read(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn long_text_is_cut_between_characters() {
        let text = "\u{d55c}".repeat(SHOWN);
        let bytes = text.as_bytes();
        assert_eq!(Notation::of(bytes).shown(bytes).len(), SHOWN / 3 * 3);
        assert_eq!(Notation::Hex.shown(bytes).len(), SHOWN);
    }
}
