//! A file that `export` wrote, as `import` and `diff` read it: once to check it, and again for its
//! znodes, so that it need not fit into memory. A subtree of a backup becomes such a file first.

use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Seek, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;

use otterkeeper_node::service::path;
use otterkeeper_server::os::text_file::text_of;
use otterkeeper_server::storage::export_format::writer::relative;
use otterkeeper_server::storage::export_format::{
    Checksum, End, FORMAT, FORMAT_1, Head, Kind, Line,
};
use otterkeeper_server::storage::snapshots::file::MAGIC;

use serde_json::json;

use super::backup_file;
use crate::cli::args::payload::{StandardInput, refuse_commands};
use crate::cli::console::failure::Failure;
use crate::cli::console::whole_file::is_standard;

/// A file that `export` wrote.
pub(crate) struct ExportFile {
    name: String,
    file: File,
}

/// What a checked file holds.
pub(crate) struct Contents {
    pub(crate) root: String,
    /// The znodes to create: all but the ephemeral ones.
    pub(crate) znodes: u64,
    pub(crate) ephemeral: u64,
    /// Znodes of a whole tree that are below `/zookeeper`.
    pub(crate) of_system: u64,
    pub(crate) quotas: u64,
    /// Whether the export may have left out password hashes.
    pub(crate) may_hide_hashes: bool,
    pub(crate) highest_counter: u32,
}

impl ExportFile {
    /// An export that this process has written.
    pub(crate) const fn of(name: String, file: File) -> Self {
        Self { name, file }
    }

    /// Opens the file, or standard input if its name is `-`.
    pub(crate) fn open(file: &Path, input: StandardInput) -> Result<Self, Failure> {
        let (name, file) = if is_standard(file) {
            refuse_commands(input)?;
            ("standard input".to_owned(), kept(io::stdin()))
        } else if file.is_file() {
            (file.display().to_string(), File::open(file))
        } else {
            (file.display().to_string(), File::open(file).and_then(kept))
        };
        let opened = match file {
            Ok(file) => Self { name, file },
            Err(error) => return Err(Failure::Usage(format!("cannot read {name}: {error}"))),
        };
        if opened.starts_with(backup_file::GZIP) {
            return Err(Failure::Usage(backup_file::advise_gunzip(&opened.name)));
        }
        Ok(opened)
    }

    pub(crate) fn is_backup(&self) -> bool {
        self.starts_with(MAGIC)
    }

    fn starts_with(&self, bytes: &[u8]) -> bool {
        let mut first = vec![0; bytes.len()];
        self.file.read_exact_at(&mut first, 0).is_ok() && first == bytes
    }

    /// Checks the whole export or backup, and copies its subtree at `root` into a temporary file.
    pub(crate) fn subtree(&self, root: &str, unverified: bool) -> Result<Self, Failure> {
        let file = tempfile::tempfile().map_err(unwritable)?;
        let mut out = BufWriter::new(&file);
        if self.is_backup() {
            (&self.file)
                .rewind()
                .map_err(|error| self.unreadable(&error))?;
            let frozen = backup_file::read_subtree(&self.name, &self.file, root);
            let frozen = frozen.map_err(|error| Failure::Usage(error.to_string()))?;
            frozen
                .write(|part| out.write_all(&part))
                .map_err(unwritable)?;
        } else {
            self.copy_subtree(root, unverified, &mut out)?;
        }
        out.flush().map_err(unwritable)?;
        drop(out);
        Ok(Self::of(self.name.clone(), file))
    }

    /// Writes format 1, which needs no last line.
    fn copy_subtree(
        &self,
        root: &str,
        unverified: bool,
        out: &mut impl Write,
    ) -> Result<(), Failure> {
        let whole = self.check(unverified)?.root;
        let within = |name: &str| relative(root, &below(&whole, name)).map(str::to_owned);
        let mut write = |line| writeln!(out, "{line}").map_err(unwritable);
        write(json!({ "otterkeeper_export": FORMAT_1, "root": root, "zxid": "0" }))?;
        let mut has_root = false;
        for line in self.lines()? {
            match line? {
                Line::Znode(line) if let Some(path) = within(&line.path) => {
                    has_root |= path.is_empty();
                    let mut line = line;
                    line.path = path;
                    write(json!(line))?;
                }
                Line::Quota(line) if let Some(path) = within(&line.quota) => {
                    let mut line = line;
                    line.quota = path;
                    write(json!(line))?;
                }
                _ => {}
            }
        }
        let why = || {
            format!(
                "{} has no znode {root}: it is an export of {whole}",
                self.name
            )
        };
        has_root.then_some(()).ok_or_else(|| Failure::Usage(why()))
    }

    /// Reads the whole file. With `unverified`, its end may be missing or not match the rest.
    pub(crate) fn check(&self, unverified: bool) -> Result<Contents, Failure> {
        let mut lines = self.texts()?;
        let head = match lines.next() {
            Some(line) => line?,
            None => return Err(Failure::Usage(format!("{} is empty", self.name))),
        };
        let (first, head) = (head.number, head.text);
        let mut sum = Checksum::default();
        sum.add(head.as_bytes());
        let head: Head = serde_json::from_str(&head)
            .map_err(|error| self.wrong(first, &format!("not an export file: {error}")))?;
        if !(FORMAT_1..=FORMAT).contains(&head.otterkeeper_export) {
            let why = format!(
                "the file has format {}, but this version only reads formats up to {FORMAT}: import it with a newer version",
                head.otterkeeper_export
            );
            return Err(self.wrong(first, &why));
        }
        let mut found = End::default();
        let (mut end, mut of_system, mut highest_counter) = (None, 0, 0);
        for line in lines {
            let NumberedText { number, text } = line?;
            if end.is_some() {
                return Err(self.wrong(number, "unexpected data after the end of the export"));
            }
            let parsed = Line::parse(&text).map_err(|why| self.wrong(number, &why))?;
            let at = match &parsed {
                Line::Znode(line) => {
                    found.znodes += 1;
                    found.ephemeral += u64::from(line.kind == Kind::Ephemeral);
                    of_system += u64::from(head.root == "/" && is_of_system(&line.path));
                    highest_counter = line.children_made.max(highest_counter);
                    line.data().map_err(|why| self.wrong(number, &why))?;
                    &line.path
                }
                Line::Quota(line) => {
                    found.quotas += 1;
                    &line.quota
                }
                Line::End(line) => {
                    end = Some(line.clone());
                    continue;
                }
            };
            path::check(&format!("/{at}"))
                .map_err(|why| self.wrong(number, &format!("{at:?} is not a valid path: {why}")))?;
            sum.add(text.as_bytes());
        }
        if FORMAT_1 < head.otterkeeper_export && !unverified {
            self.verify(&found, &sum, end.as_ref())?;
        }
        Ok(Contents {
            root: head.root,
            znodes: found.znodes - found.ephemeral,
            ephemeral: found.ephemeral,
            of_system,
            quotas: found.quotas,
            highest_counter,
            may_hide_hashes: end.is_none_or(|end| end.hidden_hashes > 0),
        })
    }

    fn verify(&self, found: &End, sum: &Checksum, end: Option<&End>) -> Result<(), Failure> {
        let name = &self.name;
        let why = match end {
            None => format!(
                "{name} is incomplete: it ends early, after {} znodes",
                found.znodes
            ),
            Some(end) if (end.znodes, end.quotas) != (found.znodes, found.quotas) => format!(
                "{name} is not intact: it has {} znodes and {} quotas, expected {} and {}",
                found.znodes, found.quotas, end.znodes, end.quotas
            ),
            Some(end) if end.crc32c != sum.text() => {
                format!("{name} was modified after it was exported: its checksum does not match")
            }
            Some(_) => return Ok(()),
        };
        Err(Failure::Usage(format!(
            "{why}; nothing was imported; pass --unverified to import it anyway"
        )))
    }

    /// The lines after the first, of a file that was checked.
    pub(crate) fn lines(&self) -> Result<impl Iterator<Item = Result<Line, Failure>>, Failure> {
        let parse = |line: Result<NumberedText, Failure>| {
            let NumberedText { number, text } = line?;
            Line::parse(&text).map_err(|why| self.wrong(number, &why))
        };
        Ok(self.texts()?.skip(1).map(parse))
    }

    /// All lines that are not blank, from the beginning of the file.
    fn texts(&self) -> Result<impl Iterator<Item = Result<NumberedText, Failure>>, Failure> {
        let unreadable = |error: io::Error| self.unreadable(&error);
        let mut file = &self.file;
        file.rewind().map_err(unreadable)?;
        let mut reader = BufReader::new(file);
        let mut number = 0;
        let next = move || {
            loop {
                let mut line = Vec::new();
                match reader.read_until(b'\n', &mut line) {
                    Ok(0) => return None,
                    Ok(_) => number += 1,
                    Err(error) => return Some(Err(unreadable(error))),
                }
                match text_of(&line).map(str::trim_ascii) {
                    Ok("") => {}
                    Ok(text) => {
                        let text = text.to_owned();
                        return Some(Ok(NumberedText { number, text }));
                    }
                    Err(why) => return Some(Err(self.wrong(number, why))),
                }
            }
        };
        Ok(core::iter::from_fn(next))
    }

    fn unreadable(&self, error: &io::Error) -> Failure {
        Failure::Usage(format!("cannot read {}: {error}", self.name))
    }

    fn wrong(&self, line: u64, why: &str) -> Failure {
        Failure::Usage(format!("{}, line {line}: {why}", self.name))
    }
}

pub(crate) fn unwritable(error: io::Error) -> Failure {
    Failure::Usage(format!("cannot write a temporary file: {error}"))
}

/// A path of an export below a root, or below the name of a file.
pub(crate) fn below(root: &str, name: &str) -> String {
    match name {
        "" => root.to_owned(),
        _ => format!("{}{name}", path::prefix(root)),
    }
}

/// Whether a path relative to `/` is below `/zookeeper`.
pub(crate) fn is_of_system(path: &str) -> bool {
    path.starts_with("zookeeper/")
}

/// A line without its end, and its number in the file.
struct NumberedText {
    number: u64,
    text: String,
}

/// Copies a pipe into an unlinked file, which can be read again, and disappears with this process.
fn kept(mut pipe: impl io::Read) -> io::Result<File> {
    let mut file = tempfile::tempfile()?;
    io::copy(&mut pipe, &mut file)?;
    Ok(file)
}
