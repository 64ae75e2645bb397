//! What each package must not name: simulation and encodings stay in their modules, and the core is
//! deterministic.

use super::imports::{Imports, is_below};
use super::lexer::tokens;
use super::repository::Repository;
use super::rule::{Complaint, Trial, assert_holds, complaint};

/// Paths that the packages in a folder must not name.
struct Boundary {
    folder: &'static str,
    paths: &'static [&'static str],
    /// The names of the modules that may, with their submodules.
    except: &'static [&'static str],
    why: &'static str,
}

const BYTES: &str = "bytes are made and read in the core's `wire` modules";

const BOUNDARIES: &[Boundary] = &[
    Boundary {
        folder: "native",
        paths: &[
            "otterkeeper_sim",
            "otterkeeper_core::sim",
            "otterkeeper_core::scenario",
        ],
        except: &["sim", "replay"],
        why: "only the commands `sim` and `replay` simulate",
    },
    Boundary {
        folder: "native",
        paths: &["postcard"],
        except: &[],
        why: BYTES,
    },
    // A link is the page's own form of a run; nothing but the page reads it.
    Boundary {
        folder: "web",
        paths: &["postcard"],
        except: &["shared_run"],
        why: BYTES,
    },
    Boundary {
        folder: "core",
        paths: &["postcard", "serde_json", "base64"],
        except: &["wire"],
        why: BYTES,
    },
];

/// What would make the core depend on its host or on chance.
const FORBIDDEN_IN_CORE: &[(&str, &str)] = &[
    (
        "HashMap",
        "its order differs from run to run; use BTreeMap or the wrapper in map.rs",
    ),
    ("HashSet", "its order differs from run to run; use BTreeSet"),
    ("Instant", "time comes in by argument"),
    ("SystemTime", "time comes in by argument"),
    ("f32", "floats differ between targets; count in integers"),
    ("f64", "floats differ between targets; count in integers"),
    ("rand", "randomness comes from rng.rs"),
    ("std", "the core is no_std; use core or alloc"),
];

fn boundaries(repository: &Repository) -> Vec<Complaint> {
    let mut found = Vec::new();
    for boundary in BOUNDARIES {
        for source in repository.below(boundary.folder) {
            let mut modules = source.module.split("::");
            if modules.any(|name| boundary.except.contains(&name)) {
                continue;
            }
            for (line, path) in Imports::of(source).paths {
                if boundary
                    .paths
                    .iter()
                    .any(|forbidden| reaches(&path, forbidden))
                {
                    let text = format!("`{path}` is forbidden here: {}", boundary.why);
                    found.push(complaint(&source.path, line, &text));
                }
            }
        }
    }
    found
}

/// Whether `path` leads through `forbidden`, or is a glob that imports it.
fn reaches(path: &str, forbidden: &str) -> bool {
    let glob = path.strip_suffix("::*");
    format!("::{path}::").contains(&format!("::{forbidden}::"))
        || glob.is_some_and(|module| is_below(forbidden, module))
}

fn determinism(repository: &Repository) -> Vec<Complaint> {
    let mut found = Vec::new();
    for source in repository.below("core") {
        // proptest takes its probabilities as floats.
        let is_test = source.module.contains("::tests::");
        for token in tokens(&source.product()) {
            let name = if is_float(token.text) && !is_test {
                "f64"
            } else {
                token.text
            };
            if let Some((_, why)) = FORBIDDEN_IN_CORE.iter().find(|(word, _)| *word == name) {
                let text = format!("`{}` in the core: {why}", token.text);
                found.push(complaint(&source.path, token.line, &text));
            }
        }
    }
    found
}

/// Whether a token is a literal such as `0.5`, `1e9` or `2f32`.
fn is_float(token: &str) -> bool {
    let suffix = token.trim_start_matches(|c: char| c.is_ascii_digit() || c == '_');
    token.starts_with(|c: char| c.is_ascii_digit()) && suffix.starts_with(['.', 'e', 'E', 'f'])
}

#[test]
fn simulation_and_encodings_stay_in_their_modules() {
    assert_holds(boundaries);
}

#[test]
fn the_core_is_deterministic() {
    assert_holds(determinism);
}

const CROSSING: Trial = Trial {
    rule: boundaries,
    beside: &[
        ("core/src/lib.rs", ""),
        ("native/src/cli.rs", ""),
        ("web/src/main.rs", ""),
    ],
};

#[test]
fn every_crossed_boundary_is_caught() {
    for boundary in BOUNDARIES {
        for path in boundary.paths {
            let import = format!("use {path}::Item;");
            let file = |module: &str| format!("{}/src/{module}.rs", boundary.folder);
            CROSSING.catches(&file("planted"), &import, 1, boundary.why);
            for except in boundary.except {
                CROSSING.accepts(&file(except), &import);
                CROSSING.catches(&file(&format!("{except}_too")), &import, 1, boundary.why);
            }
        }
    }
}

#[test]
fn a_crossed_boundary_is_caught_however_it_is_spelled() {
    for (violation, line) in [
        (
            "use otterkeeper_core::{\n    node::Node,\n    sim::Sim,\n};",
            3,
        ),
        ("use {std::fs, ::otterkeeper_core::sim};", 1),
        (
            "use otterkeeper_core as engine;\nfn f() { engine::sim::run() }",
            2,
        ),
        ("use otterkeeper_core::*;", 1),
    ] {
        CROSSING.catches("native/server/src/driver.rs", violation, line, "simulate");
    }
    CROSSING.accepts(
        "native/server/src/driver.rs",
        "use otterkeeper_core::simple;",
    );
}

#[test]
fn every_source_of_nondeterminism_is_caught() {
    let trial = Trial {
        rule: determinism,
        beside: &[],
    };
    for (word, why) in FORBIDDEN_IN_CORE {
        trial.catches("core/src/lib.rs", &format!("type T = {word};"), 1, why);
    }
    for float in ["0.5", "1e9", "2f32", "2_f64", "0..1.5"] {
        trial.catches(
            "core/node/src/raft.rs",
            &format!("fn f() {{ {float} }}"),
            1,
            "floats",
        );
    }
    trial.accepts(
        "core/node/src/raft.rs",
        "fn operand() { (0x1f64, 1..2, pair.0.1, 1.max(2), 3usize) }",
    );
}
