use std::collections::BTreeMap;
use std::path::Path;

use serde_json::json;

use super::results::Verdict::{self, Caught, Survived, Unviable};
use super::*;

/// Two mutants of `a.rs` with the same description, and one of `b.rs`.
fn mutants() -> [Mutant; 3] {
    [("a.rs", 1), ("a.rs", 2), ("b.rs", 1)].map(|(file, line)| Mutant {
        name: format!("{file}:{line}:5: delete ! in f"),
        file: file.to_owned(),
        area: &AREAS[0],
    })
}

/// The saved results, for sources with these contents.
fn load(folder: &Path, a: &str, b: &str) -> Results {
    let sources = BTreeMap::from([("a.rs".into(), a.into()), ("b.rs".into(), b.into())]);
    Results::load(&folder.join("results.txt"), &sources).unwrap()
}

/// Saves verdicts for the first mutants.
fn save(folder: &Path, verdicts: &[Verdict]) -> Results {
    let mut results = load(folder, "a", "b");
    let names = mutants().map(|mutant| mutant.name).into_iter();
    let verdicts = names.zip(verdicts.iter().copied());
    results.add(verdicts.collect()).unwrap();
    results
}

#[test]
fn a_run_resumes_with_the_first_mutant_that_has_no_result() {
    let (folder, mutants) = (tempfile::tempdir().unwrap(), mutants());
    let next = |verdicts: &[Verdict]| {
        save(folder.path(), verdicts);
        let shard = next_shard(&mutants, &load(folder.path(), "a", "b"));
        Vec::from_iter(shard.iter().map(|mutant| &mutant.name[..6]))
    };
    assert_eq!(next(&[]), ["a.rs:1", "a.rs:2"]);
    assert_eq!(next(&[Survived]), ["a.rs:2"]);
    assert_eq!(next(&[Survived, Unviable]), ["b.rs:1"]);
    assert!(next(&[Survived, Unviable, Caught]).is_empty());
}

#[test]
fn an_edit_repeats_the_mutants_of_its_file_and_all_survivors() {
    let folder = tempfile::tempdir().unwrap();
    save(folder.path(), &[Caught, Survived, Caught]);
    let results = load(folder.path(), "a", "edited");
    let verdicts = mutants().map(|mutant| results.of(&mutant));
    assert_eq!(verdicts, [Some(Caught), None, None]);
}

#[test]
fn the_step_passes_only_if_all_are_reached_and_each_survivor_is_excused() {
    let (folder, mutants) = (tempfile::tempdir().unwrap(), mutants());
    let excuse = "a.rs: delete ! in f\n";
    let results = save(folder.path(), &[Survived, Survived]);
    let summary = Summary::new(&mutants, &results, excuse);
    assert_eq!(
        summary.in_full(),
        "silent sessions and old locks: 0 caught, 0 timed out, 0 unviable, 2 survived, \
         1 not reached\n\
         SURVIVED: a.rs:2:5: delete ! in f\n\
         harmless: a.rs:1:5: delete ! in f\n\
         not reached: b.rs:1:5: delete ! in f\n"
    );
    assert!(summary.in_brief().ends_with("not reached: 1 in b.rs\n"));
    let passes = |results: &Results, excuses| {
        let summary = Summary::new(&mutants, results, &excuse.repeat(excuses));
        summary.verdict().is_ok()
    };
    assert!(!passes(&results, 2));
    let results = save(folder.path(), &[Survived, Survived, Caught]);
    assert!(!passes(&results, 1));
    assert!(passes(&results, 2));
}

#[test]
fn the_copy_loses_leftover_mutants_and_deleted_files() {
    let [root, copy] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let (root, copy) = (root.path(), copy.path());
    fs::write(root.join("a.rs"), "sound").unwrap();
    for name in ["a.rs", "deleted.rs"] {
        fs::write(copy.join(name), "mutated").unwrap();
    }
    tool::update_copy(root, &["a.rs".into(), "deleted.rs".into()], copy).unwrap();
    assert_eq!(crate::files::files(copy).unwrap(), [copy.join("a.rs")]);
    assert_eq!(fs::read_to_string(copy.join("a.rs")).unwrap(), "sound");
}

#[test]
fn only_the_conditions_of_planted_bugs_are_left_out() {
    let source = "if !config.has_planted_bug(Flaw::Some) {\n    a < b";
    let is_left_out = |genre: &str, line: u32| {
        let mutant = json!({ "genre": genre, "span": { "start": { "line": line } } });
        tool::is_in_planted_bug(&mutant, source)
    };
    assert!(is_left_out("UnaryOperator", 1));
    assert!(!is_left_out("FnValue", 1));
    assert!(!is_left_out("BinaryOperator", 2));
}

/// Otherwise a rename would silently take code out of the step.
#[test]
fn the_areas_name_code_that_exists() {
    for area in AREAS {
        for (file, functions) in area.parts() {
            let source = fs::read_to_string(crate::root().join(&file)).expect(&file);
            for name in functions {
                assert!(source.contains(&format!("fn {name}(")), "{file}: {name}");
                assert_eq!(Area::of(&file, &format!("Type::{name}")).name, area.name);
            }
        }
    }
    let other = Area::of("core/node/src/node.rs", "Node::digest");
    assert_eq!(other.name, OTHER_CODE.name);
}
