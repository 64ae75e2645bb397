//! Keeps other clients' text from controlling the user's terminal. Output to a pipe or a file stays
//! exact.

use std::borrow::Cow;
use std::io::{self, IsTerminal, Write};

use otterkeeper_server::os::quoting::escape;

use super::print::errln;

/// Standard output. On a terminal, control characters other than line ends and tabs are escaped.
pub(crate) struct Stdout {
    /// On a terminal, the start of a line, which may end within a character.
    pending: Option<Vec<u8>>,
}

pub(crate) fn stdout() -> Stdout {
    Stdout {
        pending: io::stdout().is_terminal().then(Vec::new),
    }
}

impl Write for Stdout {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let Some(pending) = &mut self.pending else {
            return io::stdout().write(bytes);
        };
        let line_end = bytes.iter().rposition(|byte| *byte == b'\n');
        let taken = line_end.map_or(bytes.len(), |at| at + 1);
        pending.extend_from_slice(&bytes[..taken]);
        if line_end.is_some() {
            self.flush()?;
        }
        Ok(taken)
    }

    fn flush(&mut self) -> io::Result<()> {
        let mut out = io::stdout().lock();
        if let Some(pending) = self.pending.as_mut().map(core::mem::take) {
            out.write_all(escape_lines(&String::from_utf8_lossy(&pending)).as_bytes())?;
        }
        out.flush()
    }
}

/// Text for standard error.
pub(crate) fn for_stderr(text: &str) -> Cow<'_, str> {
    if io::stderr().is_terminal() {
        escape_lines(text).into()
    } else {
        text.into()
    }
}

/// A carriage return is kept only before a line feed: elsewhere it would overwrite the line.
fn escape_lines(text: &str) -> String {
    escape(text, |letter, next| {
        matches!(
            (letter, next),
            ('\n' | '\t' | '\u{2028}' | '\u{2029}', _) | ('\r', Some('\n'))
        )
    })
}

/// Whether to use colours on standard error.
pub(crate) fn colours() -> bool {
    io::stderr().is_terminal() && std::env::var_os("NO_COLOR").is_none_or(|no| no.is_empty())
}

/// Prints an error on standard error, with a red prefix on a terminal.
pub(crate) fn print_error(text: &str) {
    let (red, plain) = if colours() {
        ("\x1b[31m", "\x1b[0m")
    } else {
        ("", "")
    };
    let text = for_stderr(text);
    errln!("{red}otterkeeper:{plain} {text}");
}

#[cfg(test)]
mod tests {
    use super::escape_lines;

    #[test]
    fn only_line_ends_and_tabs_reach_a_terminal() {
        let text = "a\tb\r\n\u{6c34}\n";
        assert_eq!(escape_lines(text), text);
        assert_eq!(
            escape_lines("\x1b[2J\u{9b}2J\rx\x07\x7f"),
            r"\u001b[2J\u009b2J\u000dx\u0007\u007f"
        );
    }
}
