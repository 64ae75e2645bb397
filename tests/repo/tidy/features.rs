//! The server cannot be built with planted bugs (docs/design-rules.md#planted-bugs). This rule asks Cargo, which
//! knows what features enable each other.

use std::process::Command;

use otterkeeper_tests::workspace::root;

/// Whether a build with these arguments enables the feature `planted` of any of our packages.
fn can_plant_bugs(arguments: &[&str]) -> bool {
    let tree = Command::new(env!("CARGO"))
        .args([
            "tree",
            "--edges=no-dev",
            "--prefix=none",
            "--format={p} {f}",
        ])
        .args(arguments)
        .current_dir(root())
        .output()
        .expect("cargo runs");
    let text = String::from_utf8_lossy(&tree.stdout);
    let ours: Vec<&str> = text
        .lines()
        .filter(|line| line.starts_with("otterkeeper-"))
        .collect();
    let errors = String::from_utf8_lossy(&tree.stderr);
    assert!(
        tree.status.success() && !ours.is_empty(),
        "cargo tree: {errors}"
    );
    ours.iter()
        .any(|line| line.split([' ', ',']).any(|feature| feature == "planted"))
}

#[test]
fn the_server_is_built_without_planted_bugs() {
    assert!(!can_plant_bugs(&["-p=otterkeeper", "--all-features"]));
    assert!(!can_plant_bugs(&[]), "a plain `cargo build` has them");
}

#[test]
fn a_package_with_planted_bugs_is_caught() {
    assert!(can_plant_bugs(&["-p=otterkeeper-core", "--all-features"]));
}
