//! Escapes untrusted text in our output. It must not control a terminal, start a line of its own,
//! or run as a command.

use core::fmt::{Display, Write};

/// Escapes control characters and line separators as JSON does, so that JSON keeps its meaning.
/// `keeps` gets each of them with the character after it.
pub fn escape(text: &str, keeps: impl Fn(char, Option<char>) -> bool) -> String {
    let mut escaped = String::with_capacity(text.len());
    let mut letters = text.chars().peekable();
    while let Some(letter) = letters.next() {
        let is_special = letter.is_control() || matches!(letter, '\u{2028}' | '\u{2029}');
        if is_special && !keeps(letter, letters.peek().copied()) {
            // Writing to a String cannot fail.
            let _ = write!(escaped, "\\u{:04x}", u32::from(letter));
        } else {
            escaped.push(letter);
        }
    }
    escaped
}

/// The text as a part of one line.
#[must_use]
pub fn inline(text: &str) -> String {
    escape(text, |_, _| false)
}

/// Like [`inline`], but it escapes only what some reader treats as the end of a line.
#[must_use]
pub fn without_line_ends(text: &str) -> String {
    escape(
        text,
        |letter, _| !matches!(letter, '\n'..='\r' | '\x1c'..='\x1e' | '\u{85}' | '\u{2028}' | '\u{2029}'),
    )
}

/// Quotes a name as one word of a suggested shell command.
pub fn shell_word(name: impl Display) -> String {
    // The only error is a NUL, which no argument can hold.
    let name = name.to_string().replace('\0', "");
    shlex::try_quote(&name).unwrap_or_default().into_owned()
}
