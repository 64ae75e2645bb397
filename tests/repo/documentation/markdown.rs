//! The headings, links, tables and code of a page of the documentation.

use core::ops::Range;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use pulldown_cmark::{CodeBlockKind, Event, Options, Parser, Tag, TagEnd};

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
    pub(crate) language: String,
    pub(crate) text: String,
    /// Why the block is not run, from a comment `<!-- not run: REASON -->` before it. Readers do
    /// not see it.
    pub(crate) not_run: Option<String>,
}

/// Blocks are equal wherever they are on their pages.
impl PartialEq for Block {
    fn eq(&self, other: &Self) -> bool {
        (&self.language, &self.text, &self.not_run)
            == (&other.language, &other.text, &other.not_run)
    }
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

    /// The elements of the page, each with its position in the text.
    fn events(&self) -> impl Iterator<Item = (Event<'_>, Range<usize>)> {
        Parser::new_ext(&self.text, Options::ENABLE_TABLES).into_offset_iter()
    }

    /// Each heading's anchor and position.
    fn headings(&self) -> impl Iterator<Item = (String, Range<usize>)> {
        self.events()
            .filter(|(event, _)| matches!(event, Event::Start(Tag::Heading { .. })))
            .map(|(_, place)| (anchor(&self.text[place.clone()]), place))
    }

    /// The headings as they are linked to: in lower case, with hyphens between words. An
    /// `<a id>` keeps links to a former heading working.
    pub(super) fn anchors(&self) -> BTreeSet<String> {
        let former = self.text.split("<a id=\"").skip(1);
        let former = former.filter_map(|rest| Some(rest.split_once('"')?.0.to_owned()));
        self.headings()
            .map(|(anchor, _)| anchor)
            .chain(former)
            .collect()
    }

    /// The part below a heading, up to the next one.
    pub(super) fn section(&self, wanted: &str) -> Self {
        let mut headings = self.headings().skip_while(|(anchor, _)| anchor != wanted);
        let Some((_, heading)) = headings.next() else {
            panic!("{} has no section {wanted}", self.name());
        };
        let end = headings
            .next()
            .map_or(self.text.len(), |(_, next)| next.start);
        Self {
            path: self.path.clone(),
            text: self.text[heading.end..end].to_owned(),
        }
    }

    /// The targets of all links and pictures.
    pub(super) fn links(&self) -> Vec<String> {
        let targets = self.events().filter_map(|(event, _)| match event {
            Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
                Some(dest_url.into_string())
            }
            _ => None,
        });
        targets.collect()
    }

    /// The cells of the rows of all tables, without their heads.
    pub(super) fn rows(&self) -> impl Iterator<Item = Vec<String>> {
        let mut cells = Vec::new();
        self.events().filter_map(move |(event, place)| {
            match event {
                Event::Start(Tag::TableRow) => cells.clear(),
                Event::Start(Tag::TableCell) => cells.push(self.text[place].trim().to_owned()),
                Event::End(TagEnd::TableRow) => return Some(cells.clone()),
                _ => {}
            }
            None
        })
    }

    /// The inline code spans.
    pub(super) fn inline_code(&self) -> Vec<String> {
        let code = self.events().filter_map(|(event, _)| match event {
            Event::Code(code) => Some(code.into_string()),
            _ => None,
        });
        code.collect()
    }

    /// The fenced blocks, except those that are indented within a list.
    pub(crate) fn blocks(&self) -> Vec<Block> {
        let (mut blocks, mut section) = (Vec::new(), String::new());
        for (event, place) in self.events() {
            let (before, source) = (&self.text[..place.start], &self.text[place]);
            match event {
                Event::Start(Tag::Heading { .. }) => section = anchor(source),
                Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(language)))
                    if before.ends_with('\n') =>
                {
                    let lines: Vec<&str> = source.lines().collect();
                    let comment = before
                        .lines()
                        .last()
                        .and_then(|line| line.strip_prefix("<!-- not run: ")?.strip_suffix(" -->"));
                    blocks.push(Block {
                        line: before.lines().count() + 2,
                        section: section.clone(),
                        language: language.into_string(),
                        text: lines[1..lines.len() - 1].join("\n"),
                        not_run: comment.map(str::to_owned),
                    });
                }
                _ => {}
            }
        }
        blocks
    }
}

fn anchor(heading: &str) -> String {
    let kept = heading
        .trim_start_matches('#')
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
