//! Awkward names and values go through every command that prints them. Bytes stay bytes, each item
//! of a list stays one line, and a suggested command names the znode that it is about.

use std::process::{Command, Output};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use otterkeeper_core::base::words::quoted;
use otterkeeper_tests::process::{binary, temp_folder};
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use serde_json::Value;

use super::commands::Line;

const NAME_PARTS: [&str; 20] = [
    "a",
    " ",
    "\u{3000}",
    "\u{a0}",
    "'",
    "\"",
    "\\",
    ";touch x",
    "$(touch x)",
    "`",
    "&",
    "<b>",
    "*",
    "=",
    ":",
    "#",
    "%41",
    "?",
    "\u{c218}",
    "!",
];
const VALUE_PARTS: [&[u8]; 12] = [
    b"a",
    b"\n",
    b"\r\n",
    b"\r",
    b"\t",
    b"\nlimit=0",
    b"+ ",
    b"-- 1 members",
    b"\\",
    b"\xe2\x80\xa8",
    b"\xef\xbb\xbf",
    b" ",
];
const BINARY_PARTS: [&[u8]; 5] = [b"", b"", b"\xfc", b"\0", b"\x1b[2J"];

fn name() -> impl Strategy<Value = String> {
    let parts = prop::collection::vec(prop::sample::select(&NAME_PARTS[..]), 1..6);
    parts.prop_map(|parts| parts.concat())
}

fn value() -> impl Strategy<Value = Vec<u8>> {
    let parts = prop::collection::vec(prop::sample::select(&VALUE_PARTS[..]), 1..6);
    (parts, prop::sample::select(&BINARY_PARTS[..]))
        .prop_map(|(parts, binary)| [&parts.concat(), binary].concat())
}

/// Splits the output at every character that any reader might treat as a line break.
fn lines(output: &[u8]) -> Vec<&str> {
    let text = str::from_utf8(output).expect("a list is text");
    Vec::from_iter(text.split_terminator(['\n', '\r', '\u{85}', '\u{2028}', '\u{2029}']))
}

fn data_of(json: &Value) -> Vec<u8> {
    match json["text"].as_str() {
        Some(text) => text.into(),
        None => BASE64_STANDARD
            .decode(json["base64"].as_str().unwrap())
            .unwrap(),
    }
}

fn check(line: &Line, root: &str, name: &str, value: &[u8]) {
    let folder = temp_folder();
    let attempt = |words: &[&str]| -> Output {
        let mut command = Command::new(binary());
        command.env("OTTERKEEPER_SERVER", line.server());
        command.args(words).current_dir(&folder).output().unwrap()
    };
    let run = |words: &[&str]| {
        let output = attempt(words);
        assert!(output.status.success(), "{words:?}: {output:?}");
        output.stdout
    };
    let json = |words: &[&str]| -> Value {
        serde_json::from_slice(&run(&[words, &["--json"]].concat())).unwrap()
    };
    std::fs::write(folder.path().join("value"), value).unwrap();
    let [parent, queue, party] = ["a", "queue", "party"].map(|kind| format!("{root}/{kind}"));
    let (path, contender) = (
        format!("{parent}/{name}"),
        format!("{party}/a__lock__0000000000"),
    );
    run(&["create", "-p", "--file=value", &path]);
    run(&["create", "-p", "--file=value", &contender]);
    run(&["create", "--file=value", &format!("{party}/a__party__")]);
    run(&["queue", "put", "--file=value", &queue]);

    assert_eq!(run(&["get", "--raw", &path]), value);
    let with_line_end = [value, b"\n"].concat();
    assert_eq!(run(&["queue", "peek", &queue]), with_line_end);
    assert_eq!(run(&["settings", "get", &parent, name]), value);
    assert_eq!(
        data_of(&json(&["settings", "get", &parent])["values"][name]),
        value
    );
    for words in [
        ["queue", "list", &queue],
        ["group", "list", &party],
        ["service", "list", &party],
    ] {
        assert_eq!(data_of(&json(&words)["data"]), value, "{words:?}");
    }

    assert_eq!(lines(&run(&["ls", &parent])), [name]);
    assert_eq!(lines(&run(&["ls", "-R", &parent])), [&parent, &path]);
    for (words, count) in [
        (&["ls", "-l", &parent][..], 1),
        (&["tree", &parent], 3),
        (&["queue", "list", "--long", &queue], 2),
        (&["group", "list", &party], 1),
        (&["service", "list", &party], 1),
        (&["leader", &party], 1),
        (&["settings", "get", &parent], 2),
        (&["settings", "watch", "-n1", &parent, "--", "cat"], 2),
    ] {
        let output = run(words);
        assert_eq!(
            lines(&output).len(),
            count,
            "{words:?}: {:?}",
            lines(&output)
        );
    }
    assert!(!run(&["service", "list", &party]).starts_with(b"+ "));
    let settings = run(&["settings", "get", &parent]);
    let (key, _) = lines(&settings)[1].split_once('=').unwrap();
    assert_eq!(key.replace(r"\u003d", "="), name);

    let child = quoted(&format!("{path}/{name}"));
    run(&[
        "multi",
        &format!("create {child} {}", quoted(&format!("{name}\n{name}"))),
    ]);
    let (_, output, _) = line.feed(&["shell"], format!("get {child}\n").as_bytes());
    assert_eq!(output, format!("{name}\n{name}\n"));

    let refusal = String::from_utf8(attempt(&["delete", &path]).stderr).unwrap();
    let (_, suggested) = refusal.split_once("or use `deleteall ").unwrap();
    let (word, _) = suggested.rsplit_once("` to delete").unwrap();
    let mut shell = Command::new("bash");
    shell
        .args(["-c", &format!("printf %s {word}")])
        .current_dir(&folder);
    assert_eq!(shell.output().unwrap().stdout, path.as_bytes());
    let (.., refusal) = line.feed(&["shell"], format!("delete {}\n", quoted(&path)).as_bytes());
    assert!(
        refusal.contains(&format!("`deleteall {}`", quoted(&path))),
        "{refusal}"
    );
    assert_eq!(run(&["queue", "take", &queue]), with_line_end);
}

#[test]
fn bytes_stay_bytes_and_names_stay_names() {
    let (line, cases) = (Line::new(), core::cell::Cell::new(0));
    let mut runner = TestRunner::new(Config {
        cases: 16,
        max_shrink_iters: 10,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..Config::default()
    });
    let outcome = runner.run(&(name(), value()), |(name, value)| {
        cases.update(|count| count + 1);
        check(&line, &format!("/case{}", cases.get()), &name, &value);
        Ok(())
    });
    outcome.unwrap();
}
