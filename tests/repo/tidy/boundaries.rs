//! What each package must not name: simulation and encodings stay in their modules, and the core is
//! deterministic.

use super::imports::{Imports, is_below};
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
    // Clippy forbids floats there.
    Boundary {
        folder: "core",
        paths: &["std", "rand"],
        except: &[],
        why: "the core has no clock, entropy, I/O or hash map; use `core` and `alloc`",
    },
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

#[test]
fn no_boundary_is_crossed() {
    assert_holds(boundaries);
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
