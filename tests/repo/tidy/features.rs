//! Rules for Cargo's features. They ask Cargo, which knows what features enable each other.

use std::collections::BTreeSet;
use std::process::Command;

use otterkeeper_tests::workspace::root;

const ADVICE: &str = "another build gives these more features; add those to xtask/features";

/// The packages of a build with these arguments, each as `NAME VERSION FEATURES`.
fn packages(arguments: &[&str]) -> BTreeSet<String> {
    let tree = Command::new(env!("CARGO"))
        .args(["tree", "--prefix=none", "--format={p} {f}"])
        .args(arguments)
        .current_dir(root())
        .output()
        .expect("cargo runs");
    let errors = String::from_utf8_lossy(&tree.stderr);
    assert!(tree.status.success(), "cargo tree: {errors}");
    let text = String::from_utf8_lossy(&tree.stdout);
    let package = |line: &str| line.trim_end_matches(" (*)").to_owned();
    text.lines().map(package).collect()
}

fn is_ours(package: &str) -> bool {
    package.starts_with("otterkeeper")
}

/// Whether a build with these arguments enables the feature `planted` of any of our packages.
fn can_plant_bugs(arguments: &[&str]) -> bool {
    let mut ours = packages(&[&["--edges=no-dev"], arguments].concat());
    ours.retain(|package| is_ours(package));
    assert!(!ours.is_empty(), "{arguments:?} builds none of ours");
    ours.iter()
        .any(|line| line.split([' ', ',']).any(|feature| feature == "planted"))
}

/// The dependencies of the draft server that the tests would compile again.
fn compiled_again(arguments: &[&str]) -> Vec<String> {
    let draft = ["--edges=no-dev", "-p=otterkeeper", "--features=draft"];
    let server = packages(&[&draft, arguments].concat());
    let tests = packages(&["--workspace"]);
    let again = server
        .difference(&tests)
        .filter(|feature| !is_ours(feature));
    again.cloned().collect()
}

/// See docs/design-rules.md#planted-bugs.
#[test]
fn the_server_is_built_without_planted_bugs() {
    assert!(!can_plant_bugs(&["-p=otterkeeper", "--all-features"]));
    assert!(!can_plant_bugs(&[]), "a plain `cargo build` has them");
}

#[test]
fn a_package_with_planted_bugs_is_caught() {
    assert!(can_plant_bugs(&["-p=otterkeeper-core", "--all-features"]));
}

#[test]
fn the_tests_reuse_the_dependencies_of_the_draft_server() {
    let again = compiled_again(&["-p=shared-features"]);
    assert!(again.is_empty(), "{ADVICE}: {again:#?}");
}

#[test]
fn the_other_unit_tests_reuse_the_build_of_the_main_suite() {
    let mut main = packages(&[
        "--workspace",
        "--exclude=otterkeeper-sim",
        "--exclude=otterkeeper-web",
        "--exclude=otterkeeper-web-model",
    ]);
    let all = packages(&["--workspace"]);
    main.retain(|package| !all.contains(package));
    assert!(main.is_empty(), "{ADVICE}: {main:#?}");
}

#[test]
fn a_dependency_with_other_features_is_caught() {
    assert!(!compiled_again(&[]).is_empty());
}
