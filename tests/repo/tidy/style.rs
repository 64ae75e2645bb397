//! Two habits that neither rustfmt nor Clippy prevents: long comments, and closure parameters named
//! `it`.

use super::lexer::tokens;
use super::repository::Repository;
use super::rule::{Complaint, Trial, assert_holds, complaint};

const COLUMNS: usize = 100;

/// Examples and tables cannot be wrapped, so they may be wider.
fn long_comments(repository: &Repository) -> Vec<Complaint> {
    let mut found = Vec::new();
    for source in &repository.sources {
        let mut is_example = false;
        for (number, line) in (1..).zip(source.text.lines()) {
            let Some(comment) = line.trim_start().strip_prefix("//") else {
                continue;
            };
            let comment = comment.trim_start_matches(['/', '!', ' ']);
            is_example ^= comment.starts_with("```");
            if line.chars().count() > COLUMNS && !is_example && !comment.starts_with('|') {
                let text = format!("the comment is wider than {COLUMNS} columns");
                found.push(complaint(&source.path, number, &text));
            }
        }
    }
    found
}

fn unnamed_parameters(repository: &Repository) -> Vec<Complaint> {
    let mut found = Vec::new();
    for source in &repository.sources {
        for pair in tokens(&source.code()).windows(2) {
            if matches!([pair[0].text, pair[1].text], ["|", "it"] | ["it", "|"]) {
                let text = "name the parameter `it` for what it is";
                found.push(complaint(&source.path, pair[1].line, text));
            }
        }
    }
    found.dedup();
    found
}

#[test]
fn comments_fit_their_columns() {
    assert_holds(long_comments);
    let trial = Trial {
        rule: long_comments,
        beside: &[],
    };
    let long = "word ".repeat(COLUMNS / 5);
    trial.catches("src/a.rs", &format!("/// {long}"), 1, "wider");
    trial.accepts("src/a.rs", &format!("/// ```\n/// {long}\n/// ```"));
}

#[test]
fn closure_parameters_have_names() {
    assert_holds(unnamed_parameters);
    let trial = Trial {
        rule: unnamed_parameters,
        beside: &[],
    };
    trial.catches("src/a.rs", "fn f() { a.map(|it| 1); }", 1, "name the");
    trial.accepts("src/a.rs", "fn f() { a.map(|item| 1); }");
}
