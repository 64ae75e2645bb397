//! Functions are short, unless they are one flat match or list.

use super::lexer::{Token, closing, tokens};
use super::repository::Repository;
use super::rule::{Complaint, Trial, assert_holds, complaint};

/// No function has more lines than this, the one with its name and the last brace included.
const LONG_FUNCTION: usize = 80;
/// An arm of a flat match, or an item of a flat list, has no more lines than this.
const LONG_ARM: usize = 20;

/// Other long functions: path, name and reason.
const LONG_ALL_THE_SAME: &[(&str, &str, &str)] = &[
    (
        "tests/zookeeper/java/against/reconfig.rs",
        "changes",
        "one conversation, request by request",
    ),
    (
        "core/node/src/wire/json/tests.rs",
        "requests",
        "a list of examples",
    ),
    (
        "core/node/src/wire/json/tests.rs",
        "answers_and_events",
        "a list of examples",
    ),
];

fn long_functions(repository: &Repository) -> Vec<Complaint> {
    let mut found = Vec::new();
    for source in &repository.sources {
        let code = source.code();
        let tokens = tokens(&code);
        for function in (0..tokens.len()).filter_map(|at| function(&tokens[at..])) {
            let (name, length) = (function[1].text, length(function));
            let is_known = LONG_ALL_THE_SAME
                .iter()
                .any(|known| (known.0, known.1) == (&source.path, name));
            if LONG_FUNCTION < length && !is_known && !is_flat(function, &code) {
                let text = format!("`{name}` has {length} lines");
                found.push(complaint(&source.path, function[0].line, &text));
            }
        }
    }
    found
}

/// The function with a body that `tokens` begin with, from `fn` to the last brace.
fn function<'a>(tokens: &'a [Token<'a>]) -> Option<&'a [Token<'a>]> {
    if tokens[0].text != "fn" || tokens.get(1)?.text == "(" {
        return None;
    }
    let mut at = 1;
    loop {
        match tokens.get(at)?.text {
            ";" => return None,
            "{" => return Some(&tokens[..=closing(tokens, at)]),
            "(" | "[" => at = closing(tokens, at),
            _ => at += 1,
        }
    }
}

/// How many lines `tokens` span.
fn length(tokens: &[Token]) -> usize {
    tokens[tokens.len() - 1].line - tokens[0].line + 1
}

/// Whether a function is short apart from one match or one list, whose arms or items are short. It relies on
/// rustfmt, which indents all arms alike.
fn is_flat(function: &[Token], code: &str) -> bool {
    let lines: Vec<&str> = code.lines().collect();
    let indent = |line: &str| line.len() - line.trim_start().len();
    let opens = |at: &usize| {
        let Token { text, line, .. } = function[*at];
        let is_match = |token: &Token| token.line == line && token.text == "match";
        (text == "[" || text == "{" && function.iter().any(is_match))
            && line < function[at + 1].line
    };
    (0..function.len()).filter(opens).any(|open| {
        let (from, to) = (function[open].line, function[closing(function, open)].line);
        let inside = &lines[from..to - 1];
        let written = inside.iter().filter(|line| !line.trim().is_empty());
        let item = written.map(|line| indent(line)).min();
        let items = inside.split(|line| Some(indent(line)) == item);
        let longest = items.map(<[&str]>::len).max().unwrap_or(0);
        length(function) - (to - from) <= LONG_FUNCTION && longest <= LONG_ARM
    })
}

const TRIAL: Trial = Trial {
    rule: long_functions,
    beside: &[],
};

#[test]
fn functions_are_short_or_flat() {
    assert_holds(long_functions);
}

#[test]
fn a_long_function_is_caught_however_it_is_declared() {
    let body = |lines: usize| format!("{{\n{}}}\n", "    step();\n".repeat(lines - 2));
    let long = body(LONG_FUNCTION + 1);
    for head in [
        "fn changes()",
        "pub(in crate::a) async fn changes(bytes: [u8; 4]) -> [u8; 4]",
        "unsafe extern \"C\" fn changes()",
        "#[inline] fn changes(call: fn())",
    ] {
        TRIAL.catches(
            "src/a.rs",
            &format!("{head} {long}"),
            1,
            "`changes` has 81 lines",
        );
        TRIAL.accepts(
            "src/a.rs",
            &format!("fn declared();\n{head} {}", body(LONG_FUNCTION)),
        );
    }
    let in_tests = format!("#[cfg(test)]\nmod more {{\nfn f() {long}}}");
    TRIAL.catches("src/a.rs", &in_tests, 3, "`f` has");
    let (path, name, _) = LONG_ALL_THE_SAME[0];
    TRIAL.accepts(path, &format!("fn {name}() {long}"));
    TRIAL.catches(path, &format!("fn other() {long}"), 1, "`other` has");
}

#[test]
fn a_match_or_list_excuses_only_short_items_in_an_otherwise_short_function() {
    for (open, close) in [("match x {", "}"), ("[", "]")] {
        let function = |other: usize, item: usize| {
            let other = "    step();\n".repeat(other);
            let item = format!(
                "        {{\n{}        }},\n",
                "            step();\n".repeat(item)
            );
            format!(
                "fn f() {{\n{other}    {open}\n{}    {close}\n}}\n",
                item.repeat(10)
            )
        };
        TRIAL.accepts("src/a.rs", &function(0, LONG_ARM));
        TRIAL.catches("src/a.rs", &function(0, LONG_ARM + 1), 1, "`f` has");
        TRIAL.catches("src/a.rs", &function(LONG_FUNCTION, 1), 1, "`f` has");
    }
}
