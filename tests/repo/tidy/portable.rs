//! Shell commands must work with the BSD tools of macOS, where the tests run them too.

use super::repository::Repository;
use super::rule::{Complaint, Trial, assert_holds, complaint};

/// Files whose commands run only on Linux, and this one with its examples.
const EXEMPT: [&str; 7] = [
    "deploy/helm/",
    "docs/from-zookeeper.md",
    "tests/kubernetes/",
    "tests/released/",
    "tests/repo/tidy/portable.rs",
    "tests/zookeeper/deployments/",
    "tests/zookeeper/java/",
];

/// Programs that have no long options on macOS, and the short ones that are missing or differ.
/// There, `sed -i` takes the next word as a suffix, whereas `-i.old` works everywhere.
const PROGRAMS: [(&str, &str); 10] = [
    ("chmod", ""),
    ("chown", ""),
    ("cp", "tTu"),
    ("date", "d"),
    ("ln", "rtT"),
    ("mkdir", ""),
    ("mv", "tTu"),
    ("rm", ""),
    ("sed", "iz"),
    ("stat", "c"),
];

fn gnu_options(repository: &Repository) -> Vec<Complaint> {
    let mut found = Vec::new();
    for (path, text) in &repository.files {
        if EXEMPT.iter().any(|prefix| path.starts_with(prefix)) {
            continue;
        }
        for (line, text) in (1..).zip(text.lines()) {
            if let Some(command) = gnu_option(text) {
                let why = format!("`{command}` fails on macOS");
                found.push(complaint(path, line, &why));
            }
        }
    }
    found
}

/// The first program in a line that has such an option, with that option.
fn gnu_option(line: &str) -> Option<String> {
    let words = Vec::from_iter(line.split([' ', '"', '`', '(']));
    words.iter().enumerate().find_map(|(at, word)| {
        let (program, letters) = PROGRAMS.iter().find(|(program, _)| program == word)?;
        // Our own command line has a `stat` too.
        if at > 0 && words[at - 1] == "otterkeeper" {
            return None;
        }
        let is_gnu = |option: &&&str| match option.strip_prefix("--") {
            Some(name) => !name.is_empty(),
            None => !option.contains('.') && option.contains(|letter| letters.contains(letter)),
        };
        let mut options = words[at + 1..]
            .iter()
            .take_while(|word| word.starts_with('-'));
        Some(format!("{program} {}", options.find(is_gnu)?))
    })
}

#[test]
fn commands_work_on_macos() {
    assert_holds(gnu_options);
}

#[test]
fn options_of_gnu_are_caught() {
    let trial = Trial {
        rule: gnu_options,
        beside: &[],
    };
    for (line, option) in [
        ("sed -i s/a/b/ file", "sed -i"),
        ("true && sed -E -ni 1p file", "sed -ni"),
        ("size=$(stat -c %s file)", "stat -c"),
        ("shell(\"chown -R --reference=a b\")", "chown --reference"),
    ] {
        trial.catches("docs/members.md", line, 1, option);
        trial.accepts("deploy/helm/a.sh", line);
    }
    for line in [
        "sed -i.old s/a/b/ file",
        "rm -r -- a",
        "otterkeeper stat --json /",
    ] {
        trial.accepts("docs/members.md", line);
    }
}
