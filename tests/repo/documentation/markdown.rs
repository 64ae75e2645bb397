//! As much of Markdown as the documentation uses: headings, links, tables, inline code and blocks of code.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// A page, or a section of one.
pub(crate) struct Page {
    pub(super) path: PathBuf,
    text: String,
}

/// A block of code.
pub(crate) struct Block {
    /// The number of its first line on the page.
    pub(super) line: usize,
    /// The anchor of the heading above it.
    pub(crate) section: String,
    pub(super) language: String,
    pub(crate) text: String,
    /// Why the block is not run, from a comment `<!-- not run: REASON -->` before it. Readers do not see it.
    pub(crate) not_run: Option<String>,
}

impl Page {
    pub(crate) fn read(path: &Path) -> Option<Self> {
        let is_page = path.extension().is_some_and(|extension| extension == "md");
        let text = is_page.then(|| fs::read_to_string(path).ok()).flatten()?;
        Some(Self {
            path: path.to_owned(),
            text,
        })
    }

    /// The path below the repository's folder.
    pub(super) fn name(&self) -> String {
        let below = self.path.strip_prefix(super::root()).unwrap_or(&self.path);
        below.display().to_string()
    }

    /// The lines outside of blocks of code.
    fn prose(&self) -> impl Iterator<Item = &str> {
        let mut is_code = false;
        self.text.lines().filter(move |line| {
            let is_fence = line.trim_start().starts_with("```");
            is_code ^= is_fence;
            !is_code && !is_fence
        })
    }

    /// The headings as they are linked to: in small letters, words joined by hyphens.
    pub(super) fn anchors(&self) -> BTreeSet<String> {
        let headings = self.prose().filter(|line| line.starts_with('#'));
        headings
            .map(|line| anchor(line.trim_start_matches('#')))
            .collect()
    }

    /// The part below a heading, up to the next one.
    pub(super) fn section(&self, wanted: &str) -> Self {
        let is_heading = |line: &&str| line.starts_with('#');
        let mut lines = self
            .prose()
            .skip_while(|line| !is_heading(line) || anchor(line.trim_start_matches('#')) != wanted);
        assert!(
            lines.next().is_some(),
            "{} has no section {wanted}",
            self.name()
        );
        let lines: Vec<&str> = lines.take_while(|line| !is_heading(line)).collect();
        Self {
            path: self.path.clone(),
            text: lines.join("\n"),
        }
    }

    /// The targets of all links and pictures.
    pub(super) fn links(&self) -> Vec<String> {
        let targets = self.prose().flat_map(|line| line.split("](").skip(1));
        targets
            .filter_map(|rest| Some(rest.split_once(')')?.0.to_owned()))
            .collect()
    }

    /// The cells of the rows of all tables, without their heads.
    pub(super) fn rows(&self) -> impl Iterator<Item = Vec<String>> {
        let mut below_head = false;
        self.prose().filter_map(move |line| {
            let inner = line
                .strip_prefix('|')
                .and_then(|line| line.strip_suffix('|'));
            let is_ruler = line.starts_with("|---");
            let is_row = below_head && inner.is_some() && !is_ruler;
            below_head = inner.is_some() && (below_head || is_ruler);
            let cells = inner?.split(" | ").map(|cell| cell.trim().to_owned());
            is_row.then(|| cells.collect())
        })
    }

    /// What stands between backticks.
    pub(super) fn inline_code(&self) -> Vec<String> {
        let text: String = self.prose().flat_map(|line| [line, "\n"]).collect();
        let pieces = text.split('`').skip(1).step_by(2);
        pieces.map(|code| code.replace('\n', " ")).collect()
    }

    pub(crate) fn blocks(&self) -> Vec<Block> {
        let mut blocks = Vec::new();
        let mut lines = self.text.lines().enumerate();
        let (mut not_run, mut section) = (None, String::new());
        while let Some((number, line)) = lines.next() {
            if let Some(language) = line.strip_prefix("```") {
                let code = lines
                    .by_ref()
                    .map(|(_, line)| line)
                    .take_while(|line| *line != "```");
                blocks.push(Block {
                    line: number + 2,
                    section: section.clone(),
                    language: language.to_owned(),
                    text: code.collect::<Vec<_>>().join("\n"),
                    not_run: not_run.take(),
                });
            } else if line.starts_with('#') {
                section = anchor(line.trim_start_matches('#'));
            } else {
                let comment = line.strip_prefix("<!-- not run: ");
                not_run = comment.and_then(|rest| Some(rest.strip_suffix(" -->")?.to_owned()));
            }
        }
        blocks
    }
}

fn anchor(heading: &str) -> String {
    let kept = heading
        .trim()
        .chars()
        .filter(|c| c.is_alphanumeric() || " -_".contains(*c));
    kept.map(|c| {
        if c == ' ' {
            '-'
        } else {
            c.to_ascii_lowercase()
        }
    })
    .collect()
}
