//! What no file may contain: deprecated items, and the names of one machine.

use super::lexer::tokens;
use super::repository::Repository;
use super::rule::{Complaint, Trial, assert_holds, complaint};

/// Hosts of package registries and paths of one machine, in halves so that this file does not name
/// them.
const LOCAL_NAMES: [&str; 8] = [
    concat!("crates", ".io"),
    concat!("rust-lang", ".org"),
    concat!("pypi", ".org"),
    concat!("npmjs", ".org"),
    concat!("debian", ".org"),
    concat!("/wo", "rk/"),
    concat!("/ro", "ot/"),
    concat!("/ho", "me/"),
];

fn deprecated_items(repository: &Repository) -> Vec<Complaint> {
    let mut found = Vec::new();
    for source in &repository.sources {
        for pair in tokens(&source.code()).windows(2) {
            if pair[0].text == "[" && pair[1].text == "deprecated" {
                let text = "delete it instead, and name its replacement in the changelog";
                found.push(complaint(&source.path, pair[1].line, text));
            }
        }
    }
    found
}

fn local_names(repository: &Repository) -> Vec<Complaint> {
    let mut found = Vec::new();
    // Cargo writes the default registry into its lock files.
    for (path, text) in repository
        .files
        .iter()
        .filter(|(path, _)| !path.ends_with("Cargo.lock"))
    {
        for (line, text) in (1..).zip(text.lines()) {
            for name in LOCAL_NAMES.iter().filter(|name| names(text, name)) {
                found.push(complaint(path, line, &format!("names `{name}`")));
            }
        }
    }
    found
}

/// Whether `line` contains `name`. The folder `root` of a built package is no home folder.
fn names(line: &str, name: &str) -> bool {
    line.match_indices(name)
        .any(|(at, _)| !line[..at].ends_with("target/dist"))
}

#[test]
fn nothing_is_deprecated() {
    assert_holds(deprecated_items);
    let trial = Trial {
        rule: deprecated_items,
        beside: &[],
    };
    trial.catches("src/a.rs", "#[deprecated]\nfn f() {}", 1, "delete it");
}

#[test]
fn no_file_names_a_machine_or_a_registry() {
    assert_holds(local_names);
}

#[test]
fn a_machine_or_a_registry_is_caught_in_any_file() {
    let trial = Trial {
        rule: local_names,
        beside: &[],
    };
    for name in LOCAL_NAMES {
        for path in ["src/a.rs", "deploy/Dockerfile", ".config/nextest.toml"] {
            trial.catches(path, &format!("// {name}"), 1, name);
        }
        trial.accepts("Cargo.lock", name);
    }
    trial.accepts(
        "deploy/Dockerfile",
        concat!("COPY target/dist/ro", "ot/usr /usr"),
    );
}
