//! Files that commands read or write as a whole. The name `-` means standard input or output.

use std::fs;
use std::io::{self, IsTerminal, Read, Write};
use std::path::Path;

use crate::cli::console::print::doneln;
use anyhow::{Context, bail};
use otterkeeper_server::os::atomic_file::AtomicFile;

pub(crate) fn is_standard(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// Reads a file or a pipe. Returns its name for messages, and its bytes.
pub(crate) fn read(path: &Path) -> anyhow::Result<(String, Vec<u8>)> {
    let (name, mut input) = open(path)?;
    let mut bytes = Vec::new();
    input
        .read_to_end(&mut bytes)
        .with_context(|| format!("cannot read {name}"))?;
    Ok((name, bytes))
}

/// Like [`read`], for input that may not fit into memory.
pub(crate) fn open(path: &Path) -> anyhow::Result<(String, Box<dyn Read + Send>)> {
    if !is_standard(path) {
        let name = path.display().to_string();
        let file = fs::File::open(path).with_context(|| format!("cannot read {name}"))?;
        return Ok((name, Box::new(file)));
    }
    if io::stdin().is_terminal() {
        bail!("standard input is a terminal: pipe the file in, or specify its path");
    }
    Ok(("standard input".to_owned(), Box::new(io::stdin())))
}

/// Where binary output goes: a new private file, or standard output.
pub(crate) struct Output {
    name: String,
    file: Option<AtomicFile>,
}

impl Output {
    /// Fails before any work is done if the file exists, or standard output is a terminal.
    pub(crate) fn open(path: &Path) -> anyhow::Result<Self> {
        if is_standard(path) {
            refuse_terminal()?;
            let name = "standard output".to_owned();
            return Ok(Self { name, file: None });
        }
        let name = path.display().to_string();
        let file = AtomicFile::create(path).with_context(|| format!("cannot write to {name}"))?;
        let file = Some(file);
        Ok(Self { name, file })
    }

    pub(crate) fn write(&mut self, bytes: &[u8]) -> anyhow::Result<()> {
        let written = match &mut self.file {
            Some(new) => new.file.write_all(bytes),
            None => io::stdout().write_all(bytes),
        };
        written.with_context(|| format!("cannot write to {}", self.name))
    }

    /// Completes the output, and prints a summary for people, which stays out of a pipe.
    pub(crate) fn finish(self, summary: &str) -> anyhow::Result<()> {
        let unusable = || format!("cannot write to {}", self.name);
        if let Some(new) = self.file {
            new.keep().with_context(unusable)?;
            doneln!("{summary}");
        } else {
            io::stdout().flush().with_context(unusable)?;
            writeln!(io::stderr(), "{summary}")?;
        }
        Ok(())
    }
}

pub(crate) fn refuse_terminal() -> anyhow::Result<()> {
    if io::stdout().is_terminal() {
        bail!(
            "standard output is a terminal, and the output is binary; redirect it or specify a file"
        );
    }
    Ok(())
}
