//! Comments cite only what a reader can open.

use super::repository::Repository;
use super::rule::{Complaint, Trial, assert_holds, complaint};

fn citations(repository: &Repository) -> Vec<Complaint> {
    let exists = |name: &str| {
        let ending = format!("/{}", name.trim_start_matches("../"));
        repository
            .files
            .keys()
            .any(|path| format!("/{path}").ends_with(&ending))
    };
    let mut found = Vec::new();
    for source in &repository.sources {
        for comment in source.comments() {
            let mut complain =
                |text: String| found.push(complaint(&source.path, comment.line, &text));
            let text = comment.text.replace('\n', " ");
            let own = without_quotations(&text);
            for rule in own.split_whitespace().filter(|word| is_numbered_rule(word)) {
                complain(format!("cites rule {rule} of no document"));
            }
            if cites_a_bare_section(&own) {
                complain("cites a section of no document".to_owned());
            }
            for name in file_names(&text).filter(|name| !exists(name)) {
                complain(format!("cites {name}, which is not here"));
            }
        }
    }
    found
}

/// The names of Markdown and Rust files in `text`, apart from URLs and patterns.
fn file_names(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && !"-_./*".contains(c));
    let names = words.map(|word| word.trim_end_matches('.'));
    names.filter(|name| {
        let stem = name.strip_suffix(".md").or(name.strip_suffix(".rs"));
        stem.is_some_and(|stem| !stem.is_empty() && !stem.starts_with("//") && !stem.contains('*'))
    })
}

/// Whether `text` cites a section without its document. After `(Raft dissertation, section 4)`, `(section 9)` has one.
fn cites_a_bare_section(text: &str) -> bool {
    let first = text.split_once("(section ");
    text.contains("protocol section")
        || text.contains("reference section")
        || first.is_some_and(|(before, _)| !before.contains(", section "))
}

/// Whether a word is `R14` or the like, with or without marks around it.
fn is_numbered_rule(word: &str) -> bool {
    let word = word.trim_matches(|c: char| !c.is_ascii_alphanumeric());
    word.strip_prefix('R').is_some_and(|number| {
        let digits = number.trim_end_matches('a');
        !digits.is_empty() && digits.len() < 3 && digits.bytes().all(|digit| digit.is_ascii_digit())
    })
}

/// `text` without what stands between backticks or quotation marks. A mark without a partner hides nothing.
fn without_quotations(text: &str) -> String {
    let (mut own, mut rest) = (String::new(), text);
    while let Some(at) = rest.find(['`', '"']) {
        own.push_str(&rest[..at]);
        let (mark, after) = rest[at..].split_at(1);
        rest = after.split_once(mark).map_or(after, |(_, rest)| rest);
    }
    own + rest
}

const TRIAL: Trial = Trial {
    rule: citations,
    beside: &[("manual/guide.md", "")],
};

#[test]
fn comments_cite_what_a_reader_can_open() {
    assert_holds(citations);
}

#[test]
fn every_kind_of_dead_citation_is_caught() {
    for (citation, words) in [
        ("As R14, demands.", "rule R14"),
        ("A lone \" hides nothing (R21a).", "rule (R21a)"),
        ("See protocol section 4.", "a section"),
        ("See the reference\n// section on watches.", "a section"),
        ("Watches (section 3).", "a section"),
        ("See notes.md.", "notes.md"),
        ("See `other/guide.md`.", "other/guide.md"),
        ("See `gone.rs`.", "gone.rs"),
    ] {
        TRIAL.catches("src/a.rs", &format!("fn f() {{}} // {citation}"), 1, words);
    }
    let fine = "// `R14`, \"protocol section\", guide.md, manual/guide.md#top, a.rs, src/*.rs, https://example.com/b.md";
    TRIAL.accepts("src/a.rs", fine);
    TRIAL.accepts(
        "src/a.rs",
        "// Votes (Raft paper, section 5), reads (section 8).",
    );
}

#[test]
fn every_kind_of_comment_is_read() {
    for comment in ["// R1", "/// R1", "//! R1", "/* R1 */", "mod a { // R1\n}"] {
        TRIAL.catches("src/a.rs", &format!("\n{comment}"), 2, "rule R1");
    }
    TRIAL.accepts("src/a.rs", "const TEXT: &str = \"\n// R1\";");
}
