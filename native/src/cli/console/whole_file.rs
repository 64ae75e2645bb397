//! Files that commands read or write as a whole. The name `-` stands for standard input or output.

use std::fs;
use std::io::{self, IsTerminal, Read, Write};
use std::path::Path;

use anyhow::{Context, bail};
use otterkeeper_server::os::atomic_file::AtomicFile;

pub(crate) fn is_standard(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// Reads a file or a pipe. Returns its name for messages, and its bytes.
pub(crate) fn read(path: &Path) -> anyhow::Result<(String, Vec<u8>)> {
    if !is_standard(path) {
        let name = path.display().to_string();
        let bytes = fs::read(path).with_context(|| format!("cannot read {name}"))?;
        return Ok((name, bytes));
    }
    if io::stdin().is_terminal() {
        bail!("standard input is a terminal: pipe the file in, or specify its path");
    }
    let mut bytes = Vec::new();
    let read = io::stdin().read_to_end(&mut bytes);
    read.context("cannot read standard input")?;
    Ok(("standard input".to_owned(), bytes))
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

    /// Writes the bytes, and then a summary for people, which stays out of a pipe.
    pub(crate) fn finish(self, bytes: &[u8], summary: &str) -> anyhow::Result<()> {
        let unusable = || format!("cannot write to {}", self.name);
        match self.file {
            Some(mut new) => {
                let written = new.file.write_all(bytes).and_then(|()| new.keep());
                written.with_context(unusable)?;
                writeln!(io::stdout(), "{summary}")?;
            }
            None => {
                let mut out = io::stdout().lock();
                let written = out.write_all(bytes).and_then(|()| out.flush());
                written.with_context(unusable)?;
                writeln!(io::stderr(), "{summary}")?;
            }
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
