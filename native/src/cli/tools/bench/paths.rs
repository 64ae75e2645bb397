//! The paths that a load reads and writes.

use std::path::Path;

use anyhow::{Context, bail, ensure};
use otterkeeper_server::os::text_file;

/// The fewest digits in the name of a numbered znode.
const DIGITS: usize = 6;

pub(super) enum Paths {
    Numbered(Numbered),
    /// The lines of a file. They are used in order, because random access to millions of them
    /// would slow the generator as much as the server.
    Listed {
        text: String,
        count: u32,
        next: usize,
    },
}

impl Paths {
    pub(super) fn read(file: &Path) -> anyhow::Result<Self> {
        let text = text_file::read(file).map_err(anyhow::Error::from);
        text.and_then(|text| Self::parse(&text))
            .with_context(|| format!("cannot read paths from {}", file.display()))
    }

    fn parse(lines: &str) -> anyhow::Result<Self> {
        let (mut text, mut count) = (String::with_capacity(lines.len() + 1), 0);
        for (number, line) in (1..).zip(lines.lines()) {
            if line.starts_with('/') {
                ensure!(
                    !line.contains(char::is_control),
                    "line {number} contains a control character, such as a tab or a lone CR"
                );
                text.extend([line, "\n"]);
                count += 1;
            } else if !line.trim().is_empty() {
                bail!("line {number} does not start with a slash");
            }
        }
        ensure!(count > 0, "the file is empty");
        Ok(Self::Listed {
            text,
            count,
            next: 0,
        })
    }

    pub(super) const fn count(&self) -> u32 {
        match self {
            Self::Numbered(Numbered { count, .. }) | Self::Listed { count, .. } => *count,
        }
    }

    /// The path of the next request. `random` is below [`Paths::count`].
    pub(super) fn next(&mut self, random: u32) -> &[u8] {
        match self {
            Self::Numbered(numbered) => numbered.path(random),
            Self::Listed { text, next, .. } => {
                let line = text[*next..].split('\n').next().unwrap_or_default();
                *next = (*next + line.len() + 1) % text.len();
                line.as_bytes()
            }
        }
    }

    /// Makes a list start again at its first line.
    pub(super) const fn rewind(&mut self) {
        if let Self::Listed { next, .. } = self {
            *next = 0;
        }
    }

    /// A path that no other connection or run uses, to create and then delete.
    pub(super) fn temporary(&mut self, run: u32, connection: usize) -> Vec<u8> {
        match self {
            Self::Numbered(it) => format!("{}/{connection:06}", it.churn_root(run)).into(),
            Self::Listed { .. } => {
                [self.next(0), format!("-{run}-{connection}").as_bytes()].concat()
            }
        }
    }
}

/// The numbered children of a znode.
#[derive(Clone)]
pub(super) struct Numbered {
    root: String,
    pub(super) count: u32,
    /// The last path, whose digits are overwritten for the next one.
    path: Vec<u8>,
}

impl Numbered {
    pub(super) fn new(root: &str, count: u32) -> Self {
        Self {
            root: root.to_owned(),
            count,
            path: format!("{root}/{:0DIGITS$}", count - 1).into(),
        }
    }

    pub(super) fn path(&mut self, mut number: u32) -> &[u8] {
        for digit in self.path[self.root.len() + 1..].iter_mut().rev() {
            *digit = b'0' + (number % 10) as u8;
            number /= 10;
        }
        &self.path
    }

    /// The parent of temporary znodes. Each run has its own, because a run can leave some behind.
    pub(super) fn churn_root(&self, run: u32) -> String {
        format!("{}/churn-{run}", self.root)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_padded_to_one_width() {
        assert_eq!(Numbered::new("/b", 50).path(42), b"/b/000042");
        assert_eq!(Numbered::new("/b", 5_000_000).path(42), b"/b/0000042");
    }

    #[test]
    fn listed_paths_repeat_in_order() {
        let mut paths = Paths::parse("/a\r\n\r\n/b c").unwrap();
        assert_eq!(paths.count(), 2);
        for expected in ["/a", "/b c", "/a"] {
            assert_eq!(paths.next(0), expected.as_bytes());
        }
        assert_eq!(paths.temporary(7, 3), b"/b c-7-3");
    }

    #[test]
    fn a_bad_list_is_rejected() {
        let error = |text| Paths::parse(text).err().unwrap().to_string();
        assert_eq!(error("\n"), "the file is empty");
        assert_eq!(error("/a\n\nb"), "line 3 does not start with a slash");
        assert!(error("/a\r/b\r").starts_with("line 1 contains a control character"));
    }
}
