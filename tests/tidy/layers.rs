//! The modules of the core import only what [`ROOMS`] allows them.

use super::ROOMS;
use super::imports::{Imports, is_below};
use super::repository::Repository;
use super::rule::{Complaint, Trial, assert_holds, complaint};

fn layers(repository: &Repository) -> Vec<Complaint> {
    let mut found = Vec::new();
    // The root is above all layers. What it defines or re-exports is in no room, so no module may import that.
    let modules = repository.below("core/src").into_iter();
    for source in modules.filter(|source| !source.module.is_empty()) {
        let rooms = ROOMS
            .iter()
            .filter(|(room, _)| is_below(&source.module, room));
        let Some((room, allowed)) = rooms.max_by_key(|(room, _)| room.len()) else {
            let text = format!("`{}` has no entry in ROOMS of tests/tidy.rs", source.module);
            found.push(complaint(&source.path, 1, &text));
            continue;
        };
        for (line, path) in Imports::of(source).paths {
            let inner = path.strip_prefix("crate::").unwrap_or(&path);
            let is_allowed = allowed
                .iter()
                .chain([room])
                .any(|prefix| is_below(inner, prefix));
            if is_below(&path, "crate") && !is_allowed {
                let text = format!(
                    "`{room}` may not import `{inner}`; it may: {}",
                    allowed.join(" ")
                );
                found.push(complaint(&source.path, line, &text));
            }
        }
    }
    found
}

const TRIAL: Trial = Trial {
    rule: layers,
    beside: &[
        (
            "core/src/lib.rs",
            "pub mod service;\npub use service::tree;",
        ),
        ("core/src/raft.rs", "#[cfg(test)]\nmod tests;"),
        ("core/src/service.rs", ""),
    ],
};

#[test]
fn the_core_keeps_its_layers() {
    assert_holds(layers);
}

#[test]
fn an_import_from_a_forbidden_layer_is_caught() {
    for (violation, line, path) in [
        ("use crate::service::Tree;", 1, "`service::Tree`"),
        ("use crate::{\n    base::*,\n    sim,\n};", 3, "`sim`"),
        ("fn f() { super::node::step() }", 1, "`node::step`"),
        ("use crate::tree::Tree;", 1, "`tree::Tree`"),
        ("use crate::*;", 1, "`*`"),
        ("use crate as root;", 1, "`crate`"),
    ] {
        TRIAL.catches("core/src/raft.rs", violation, line, path);
    }
    TRIAL.accepts("core/src/raft.rs", "use crate::{base::Id, raft::log};");
}

#[test]
fn the_innermost_room_counts() {
    let import = "use crate::config::Config;";
    TRIAL.accepts("core/src/raft/log.rs", import);
    TRIAL.catches("core/src/raft/halt.rs", import, 1, "`raft::halt` may not");
}

#[test]
fn a_module_without_a_room_is_caught() {
    assert_eq!(
        TRIAL.run("core/src/rafters.rs", ""),
        ["core/src/rafters.rs:1: `rafters` has no entry in ROOMS of tests/tidy.rs"]
    );
}

#[test]
fn only_unit_tests_may_import_anything() {
    let import = "use crate::sim;";
    TRIAL.accepts(
        "core/src/raft.rs",
        &format!("#[cfg(test)]\nmod tests {{ {import} }}"),
    );
    TRIAL.accepts("core/src/raft/tests.rs", import);
    // No `#[cfg(test)]` declares this one.
    TRIAL.catches("core/src/service/tests.rs", import, 1, "`sim`");
}
