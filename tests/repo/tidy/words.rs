//! Names use the field's usual terms. These words were replaced, and must not come back.

use heck::ToSnakeCase;

use super::lexer::tokens;
use super::repository::Repository;
use super::rule::{Complaint, Trial, assert_holds, complaint};

/// Each word, and what to write instead.
const REPLACED: [(&str, &str); 21] = [
    ("ambush", "targeted fault"),
    ("crowd", "worker pool"),
    ("deed", "action"),
    ("deeds", "actions"),
    ("fate", "status or outcome"),
    ("figures", "metrics or results"),
    ("hub", "node"),
    ("life", "lifecycle or lifetime"),
    ("mend", "repair"),
    ("ordeal", "fault phase"),
    ("patience", "timeout"),
    ("said", "output"),
    ("scarcity", "exhaustion"),
    ("sentence", "message"),
    ("standing", "role or status"),
    ("told", "event or reported"),
    ("verb", "command"),
    ("verbs", "commands"),
    ("weather", "client faults"),
    ("wish", "request or command"),
    ("wishes", "requests"),
];

/// The manual shows these names: the route `/api/v1/figures`, and a field of `NodeInput::Admin`. No
/// variable may copy them.
const DOCUMENTED: [&str; 4] = ["Figures", "FiguresQuery", "figures", "wish"];

fn replaced_words(repository: &Repository) -> Vec<Complaint> {
    let mut found = Vec::new();
    let sources = repository.sources.iter();
    for source in sources.filter(|source| !source.path.starts_with("tests/released/0")) {
        for pair in tokens(&source.code()).windows(2) {
            let (name, is_variable) = (pair[1].text, ["let", "mut", "|"].contains(&pair[0].text));
            if DOCUMENTED.contains(&name) && !is_variable {
                continue;
            }
            let words = name.to_snake_case();
            // Inside a longer name, such as a test's, "told" is an ordinary verb.
            for part in words
                .split('_')
                .filter(|part| *part != "told" || *part == words)
            {
                if let Some((word, instead)) = REPLACED.iter().find(|(word, _)| *word == part) {
                    let text = format!("`{name}` has the word {word}: write {instead}");
                    found.push(complaint(&source.path, pair[1].line, &text));
                }
            }
        }
    }
    found
}

#[test]
fn no_name_has_a_replaced_word() {
    assert_holds(replaced_words);
}

#[test]
fn a_replaced_word_is_caught_in_any_part_of_a_name() {
    let trial = Trial {
        rule: replaced_words,
        beside: &[],
    };
    for (code, advice) in [
        ("fn f() { let hub = 1; }", "write node"),
        ("fn has_said() {}", "write output"),
        ("struct HostedCrowd;", "write worker pool"),
        ("const FIRST_PATIENCE: u8 = 1;", "write timeout"),
    ] {
        trial.catches("src/a.rs", code, 1, advice);
    }
    trial.accepts(
        "src/a.rs",
        "fn lifetime() { api.figures; verbose; } // said",
    );
}
