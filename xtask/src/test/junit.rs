//! Reads the JUnit reports that nextest and Node's test runner write.

use core::time::Duration;
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use roxmltree::{Document, Node};

use super::report::{Case, Verdict};

/// A Rust test that cannot run on this machine prints a line that starts with this, and returns.
const SKIPPED: &str = "skipped: ";

/// Reads a report and removes it, so that no later run can be mistaken for this one.
pub(super) fn take(file: &Path) -> Result<Vec<Case>> {
    let unreadable = || format!("cannot read {}", file.display());
    let text = fs::read_to_string(file).with_context(unreadable)?;
    fs::remove_file(file)?;
    parse(&text).with_context(unreadable)
}

fn parse(text: &str) -> Result<Vec<Case>> {
    // Node copies terminal escape sequences into the report, although XML forbids them.
    let text = text.replace(|c: char| c.is_ascii_control() && c != '\n', "");
    let document = Document::parse(&text)?;
    let tests = document
        .descendants()
        .filter(|node| node.has_tag_name("testcase"));
    let cases: Vec<Case> = tests.map(case).collect();
    let mut names = BTreeSet::new();
    for case in &cases {
        ensure!(
            names.insert(&case.name),
            "two tests are named {}",
            case.name
        );
    }
    Ok(cases)
}

fn case(test: Node) -> Case {
    let attribute = |name| test.attribute(name).unwrap_or_default();
    let has = |tag| test.children().any(|child| child.has_tag_name(tag));
    let text_of = |tags: &[&str]| -> String {
        let children = test
            .children()
            .filter(|child| tags.contains(&child.tag_name().name()));
        children
            .filter_map(|child| child.text())
            .flat_map(|text| [text, "\n"])
            .collect()
    };
    // nextest repeats a part of the output as the failure; Node has nothing else.
    let mut output = text_of(&["system-out", "system-err"]);
    if output.trim().is_empty() {
        output = text_of(&["failure", "error"]);
    }
    let verdict = if has("failure") || has("error") {
        Verdict::Failed
    } else if has("skipped") || output.lines().any(|line| line.starts_with(SKIPPED)) {
        Verdict::Skipped
    } else {
        Verdict::Passed
    };
    Case {
        name: format!("{} {}", attribute("classname"), attribute("name")),
        verdict,
        took: Duration::from_secs_f64(attribute("time").parse().unwrap_or(0.0)),
        output,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_test_has_a_verdict() {
        let report = "<testsuites><testsuite name='page'>
            <testcase classname='a' name='passes' time='1.5'><system-out>* 3 writes</system-out></testcase>
            <testcase classname='a' name='fails'><failure>\x1b[2m1 !== 2</failure></testcase>
            <testcase classname='a' name='crashes'><error/></testcase>
            <testcase classname='a' name='is left out'><skipped/></testcase>
            <testcase classname='a' name='cannot run'><system-out>\nskipped: no mount</system-out></testcase>
            </testsuite></testsuites>";
        let cases = parse(report).unwrap();
        let verdicts: Vec<_> = cases
            .iter()
            .map(|case| (&*case.name, case.verdict))
            .collect();
        let expected = [
            ("a passes", Verdict::Passed),
            ("a fails", Verdict::Failed),
            ("a crashes", Verdict::Failed),
            ("a is left out", Verdict::Skipped),
            ("a cannot run", Verdict::Skipped),
        ];
        assert_eq!(verdicts, expected);
        assert_eq!(cases[0].took, Duration::from_millis(1_500));
        assert!(cases[1].output.contains("1 !== 2"));
    }

    #[test]
    fn a_cut_off_report_and_a_repeated_name_are_errors() {
        assert!(parse("<testsuites><testcase name='a'/>").is_err());
        assert!(
            parse("<testsuites><testcase name='a'/><testcase name='a'/></testsuites>").is_err()
        );
    }
}
