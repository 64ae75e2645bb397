//! What a package must not depend on, directly or through other members. The compiler then forbids
//! the imports.

use super::repository::Repository;
use super::rule::{Complaint, Trial, assert_holds, manifest};

/// A package, and those that it must not need with any feature. Its tests may.
const FORBIDDEN: &[(&str, &[&str])] = &[
    ("otterkeeper-server", &["otterkeeper-sim"]),
    ("otterkeeper-client", &["otterkeeper-node"]),
    ("otterkeeper-web-model", &["yew", "web-sys"]),
    ("otterkeeper", &["otterkeeper-web", "otterkeeper-web-model"]),
    ("otterkeeper-web", &["otterkeeper", "otterkeeper-server"]),
];

fn dependencies(repository: &Repository) -> Vec<Complaint> {
    let workspace = &repository.workspace;
    let mut found = Vec::new();
    for (name, forbidden) in FORBIDDEN {
        let members = workspace.with_dependencies(name);
        for other in *forbidden {
            // A renamed package must not escape the rule.
            let is_gone = other.starts_with("otterkeeper") && workspace.package(other).is_none();
            assert!(!is_gone, "no package {other}");
            for member in &members {
                if member.dependencies.iter().any(|needed| needed == other) {
                    let folder = &member.folder;
                    found.push(format!("{folder}/Cargo.toml: {name} must not need {other}"));
                }
            }
        }
    }
    found
}

#[test]
fn packages_need_only_what_they_may() {
    assert_holds(dependencies);
}

const TRIAL: Trial = Trial {
    rule: dependencies,
    beside: &[],
};

#[test]
fn a_forbidden_dependency_is_caught_however_it_is_declared() {
    for (name, forbidden) in FORBIDDEN {
        for other in *forbidden {
            for section in [
                format!("[dependencies]\n{other}.workspace = true"),
                format!("[dependencies.{other}]\noptional = true"),
                format!("[dependencies]\nalias = {{ package = \"{other}\" }}"),
                format!("[build-dependencies]\n{other} = \"1\""),
                format!("[target.'cfg(unix)'.dependencies]\n{other} = \"1\""),
            ] {
                let (path, text) = manifest(name, &section);
                let expected = format!("{path}: {name} must not need {other}");
                assert_eq!(TRIAL.run(&path, &text), [expected], "{text}");
            }
            let (path, text) = manifest(name, &format!("[dev-dependencies]\n{other} = \"1\""));
            TRIAL.accepts(&path, &text);
        }
    }
}

#[test]
fn a_dependency_through_another_member_is_caught() {
    let facade = manifest("otterkeeper-core", "[dependencies.otterkeeper-sim]");
    let server = manifest("otterkeeper-server", "[dependencies.otterkeeper-core]");
    let trial = Trial {
        beside: &[(&facade.0, &facade.1)],
        ..TRIAL
    };
    assert_eq!(
        trial.run(&server.0, &server.1),
        ["core/Cargo.toml: otterkeeper-server must not need otterkeeper-sim"]
    );
}
