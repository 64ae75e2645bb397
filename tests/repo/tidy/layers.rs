//! The modules of the core import only what [`ROOMS`] allows them.

use super::imports::{Imports, is_below};
use super::repository::Repository;
use super::rule::{Complaint, Trial, assert_holds, complaint};

/// Which module of the core may import which, from the lowest layer up: a room, and what it may
/// name besides itself. A path stands for everything below it, and what is not listed is forbidden.
/// Where rooms nest, the longest one counts.
#[rustfmt::skip] // One line a room.
const ROOMS: &[(&str, &str)] = &[
    // Basic utilities.
    ("base", ""),
    // The types that all layers share.
    ("request", "base"),
    ("members", "base"),
    ("config", "base members request"),
    // A client without sockets, and the recipes on it.
    ("client::config", "base"),
    ("client", "base request service::path wire"),
    ("recipe", "base request service::path wire client"),
    // Consensus. It knows no znode.
    ("raft::halt", "base"),
    ("raft", "base members config"),
    // The service. It knows no term.
    ("service", "base config request internal::reply_bytes"),
    ("service::stored", "base request"),
    ("service::command", "base request members service::stored"),
    ("service::machine", "base config request members service"),
    // The encodings of all of these.
    ("wire::message", "base raft::message raft::storage"),
    ("wire", "base config request members raft::message raft::storage service"),
    // One member of a cluster, the only place where Raft and the service meet.
    ("node", "base config request members raft service wire internal::RequestKind internal::RequestKinds"),
    // Flow control around a node. It sees the node through the view.
    ("flow", "base config request raft::message service wire::message node"),
    // A disk for a node, in memory.
    ("store", "base raft::message node"),
    // Which cluster a server belongs to. It sees its node through the view.
    ("lifecycle", "base config members raft::halt node"),
    // What only our own crates need.
    ("internal", "base config request client recipe node wire::snapshot"),
    ("internal::test_cluster", "base config members request raft::message wire node store"),
    // Records of what a node did, as values and as bytes.
    ("trace", "base config node wire"),
    ("trace::wire", "base config request members raft::message node wire trace"),
    ("flight", "base node members raft::message raft::note wire::message"),
    ("flight::wire", "base flight wire"),
    ("flight::collection", "base flight wire"),
    // Whole clusters in virtual time. They see a node through step, read and view, and what goes
    // over the wire.
    ("sim", "base config request members raft::halt raft::message raft::note raft::view service::command wire flow node store client recipe trace internal"),
    ("sim::swarm::lifecycle", "base config request members service wire flow node lifecycle internal sim"),
    ("sim::swarm::exhaustion", "base config request node lifecycle internal sim"),
    ("scenario", "base config request members raft::message raft::note raft::view service::command wire node client recipe trace sim"),
    // What a page shows of any cluster, and how a simulated or a recorded one gives it.
    ("cluster_view", "base request raft::message raft::note raft::view service::tree node recipe sim"),
    ("playback", "base node members flight raft::message raft::note wire::message"),
    ("playback::replayed", "base flight raft::message service::machine wire"),
    ("playback::recording", "base cluster_view flight playback raft::message raft::note sim wire"),
];

/// The crates of the core. Each re-exports the modules of the one before it, so one table covers
/// them all.
const CRATES: [&str; 4] = [
    "crate",
    "otterkeeper_protocol",
    "otterkeeper_node",
    "otterkeeper_sim",
];

fn layers(repository: &Repository) -> Vec<Complaint> {
    let mut found = Vec::new();
    // The root is above all layers. What it defines or re-exports is in no room, so no module may
    // import that.
    let modules = repository.below("core").into_iter();
    // The facade only re-exports.
    let modules = modules.filter(|source| source.folder != "core/src");
    for source in modules.filter(|source| !source.module.is_empty()) {
        let rooms = ROOMS
            .iter()
            .filter(|(room, _)| is_below(&source.module, room));
        let Some((room, allowed)) = rooms.max_by_key(|(room, _)| room.len()) else {
            let text = format!(
                "`{}` has no entry in ROOMS of tests/repo/tidy/layers.rs",
                source.module
            );
            found.push(complaint(&source.path, 1, &text));
            continue;
        };
        for (line, path) in Imports::of(source).paths {
            let (first, inner) = path.split_once("::").unwrap_or((&path, &path));
            let is_allowed = allowed
                .split_whitespace()
                .chain([*room])
                .any(|prefix| is_below(inner, prefix));
            if CRATES.contains(&first) && !is_allowed {
                let text = format!("`{room}` may not import `{inner}`; it may: {allowed}");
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
            "core/node/src/lib.rs",
            "pub mod service;\npub use service::tree;",
        ),
        ("core/node/src/raft.rs", "#[cfg(test)]\nmod tests;"),
        ("core/node/src/service.rs", ""),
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
        ("use otterkeeper_protocol::recipe;", 1, "`recipe`"),
        ("use crate::*;", 1, "`*`"),
        ("use crate as root;", 1, "`crate`"),
    ] {
        TRIAL.catches("core/node/src/raft.rs", violation, line, path);
    }
    TRIAL.accepts("core/node/src/raft.rs", "use crate::{base::Id, raft::log};");
}

#[test]
fn the_innermost_room_counts() {
    let import = "use crate::config::Config;";
    TRIAL.accepts("core/node/src/raft/log.rs", import);
    TRIAL.catches(
        "core/node/src/raft/halt.rs",
        import,
        1,
        "`raft::halt` may not",
    );
}

#[test]
fn a_module_without_a_room_is_caught() {
    assert_eq!(
        TRIAL.run("core/node/src/rafters.rs", ""),
        [
            "core/node/src/rafters.rs:1: `rafters` has no entry in ROOMS of tests/repo/tidy/layers.rs"
        ]
    );
}

#[test]
fn only_unit_tests_may_import_anything() {
    let import = "use crate::sim;";
    TRIAL.accepts(
        "core/node/src/raft.rs",
        &format!("#[cfg(test)]\nmod tests {{ {import} }}"),
    );
    TRIAL.accepts("core/node/src/raft/tests.rs", import);
    // No `#[cfg(test)]` declares this one.
    TRIAL.catches("core/node/src/service/tests.rs", import, 1, "`sim`");
}
