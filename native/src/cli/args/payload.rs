//! Data on the command line: a string, or the contents of a file or of standard input.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use bytes::Bytes;
use otterkeeper_node::config::MAX_REQUEST_BYTES;
use otterkeeper_server::os::quoting::without_line_ends;
use serde_json::{Value, json};

use crate::cli::console::failure::Failure;
use crate::cli::console::whole_file::is_standard;

/// No server accepts a longer request, whatever its settings are.
const LIMIT: u64 = MAX_REQUEST_BYTES as u64;

/// Where data comes from if it is not given as a text, and how it is encoded.
#[derive(clap::Args, Default)]
pub(crate) struct Source {
    /// Read the data from this file, byte for byte. Use `-` for standard input.
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
    /// Decode the data from base64.
    #[arg(short = 'b', long)]
    base64: bool,
    #[arg(skip)]
    contents: Option<Bytes>,
}

/// What standard input holds.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum StandardInput {
    /// Data, if an argument asks for it.
    Data,
    /// The commands of a shell or of a multi.
    Commands,
}

impl Source {
    /// Reads the file, if one is named. This may block for as long as a pipe's writer takes.
    pub(crate) fn read(&mut self, input: StandardInput) -> Result<(), Failure> {
        if let Some(file) = &self.file {
            self.contents = Some(contents(file, input)?);
        }
        Ok(())
    }

    /// The data that has been read. `text` is the data argument, if the command line has one.
    pub(crate) fn data(self, text: Option<String>) -> Result<Option<Bytes>, Failure> {
        match self.contents.or_else(|| text.map(Bytes::from)) {
            Some(data) if self.base64 => {
                let bytes = BASE64.decode(data.trim_ascii());
                let refuse =
                    |error| Failure::Usage(format!("the data is not valid base64: {error}"));
                Ok(Some(bytes.map_err(refuse)?.into()))
            }
            data => Ok(data),
        }
    }
}

/// Data in the format of the WebSocket.
pub(crate) fn in_json(data: &[u8]) -> Value {
    match core::str::from_utf8(data) {
        Ok(text) => json!({ "text": text }),
        Err(_) => json!({ "base64": BASE64.encode(data) }),
    }
}

/// Fails if standard input holds commands instead of data.
pub(crate) fn refuse_commands(input: StandardInput) -> Result<(), Failure> {
    match input {
        StandardInput::Data => Ok(()),
        StandardInput::Commands => Err(Failure::Usage(
            "cannot read data from standard input, which is in use for commands; specify a file"
                .into(),
        )),
    }
}

/// The contents of a file, or of standard input if its name is `-`.
pub(crate) fn contents(file: &Path, input: StandardInput) -> Result<Bytes, Failure> {
    let is_input = is_standard(file);
    if is_input {
        refuse_commands(input)?;
    }
    let name = if is_input {
        "standard input".to_owned()
    } else {
        file.display().to_string()
    };
    let mut bytes = Vec::new();
    let read = if is_input {
        io::stdin().take(LIMIT + 1).read_to_end(&mut bytes)
    } else {
        File::open(file).and_then(|file| file.take(LIMIT + 1).read_to_end(&mut bytes))
    };
    read.map_err(|error| Failure::Usage(format!("cannot read {name}: {error}")))?;
    if bytes.len() as u64 <= LIMIT {
        Ok(bytes.into())
    } else {
        Err(Failure::Usage(format!(
            "{name} is larger than {LIMIT} bytes, more than any server accepts for one znode"
        )))
    }
}

/// Whether a terminal shows the data as it is.
pub(crate) fn is_text(data: &[u8]) -> bool {
    let is_shown = |letter: char| !letter.is_control() || matches!(letter, '\n' | '\r' | '\t');
    core::str::from_utf8(data).is_ok_and(|text| text.chars().all(is_shown))
}

/// Data as a part of one line.
pub(crate) fn shown(data: &[u8]) -> String {
    match core::str::from_utf8(data) {
        Ok(text) if is_text(data) => without_line_ends(text),
        _ => format!("({} bytes of binary data)", data.len()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escape_codes_are_no_text() {
        assert!(is_text(
            "otters,\tzwei Meerotter\r\n\u{6c34}\u{736d}\n".as_bytes()
        ));
        for data in [&b"\x1b[31mred"[..], b"\0", b"\xff", b"\x07"] {
            assert!(!is_text(data), "{data:?}");
            assert!(shown(data).ends_with("bytes of binary data)"));
        }
    }
}
