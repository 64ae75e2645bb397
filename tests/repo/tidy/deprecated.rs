//! Deprecated items are declared and used only in `compat` modules, and re-exports are listed item
//! by item.

use super::imports::{Imports, is_below};
use super::repository::Repository;
use super::rule::{Complaint, Trial, assert_holds, complaint};

fn surface(repository: &Repository) -> Vec<Complaint> {
    let mut found = Vec::new();
    for source in ["core", "native", "web"]
        .iter()
        .flat_map(|folder| repository.below(folder))
    {
        // The facade and the lists of re-exports have no code.
        let is_exempt = is_below(&source.module, "compat")
            || source.folder == "core/src"
            || source.module == "reexports";
        let code = source.product();
        let mut complain = |offset, text| {
            let line = 1 + code[..offset].matches('\n').count();
            found.push(complaint(&source.path, line, text));
        };
        let statement = |offset: usize| code[offset..].split(';').next().unwrap_or_default();
        for (offset, _) in code.match_indices("deprecated") {
            if !is_exempt && !statement(offset).contains("pub use crate::compat::") {
                complain(offset, "deprecated items belong in `compat`");
            }
        }
        for (offset, _) in code.match_indices("pub use ") {
            if statement(offset).contains('*') {
                complain(offset, "list what is exported, without a glob");
            }
            if exports_foreign_module(repository, statement(offset)) {
                complain(
                    offset,
                    "list what is exported, not a module of another crate",
                );
            }
        }
    }
    found
}

/// Whether a `pub use` names another crate of the workspace, or a public module of one.
fn exports_foreign_module(repository: &Repository, statement: &str) -> bool {
    let alone = Repository::new([("src/lib.rs".to_owned(), format!("{statement};"))].into());
    Imports::of(&alone.sources[0]).names.values().any(|path| {
        let (name, item) = path.split_once("::").unwrap_or((path, ""));
        let Some(package) = repository.workspace.package(&name.replace('_', "-")) else {
            return false;
        };
        // The file's name is not enough: a function can be named like its private module.
        let (parent, last) = item.rsplit_once("::").unwrap_or(("lib", item));
        let file = format!("{}/src/{}.rs", package.folder, parent.replace("::", "/"));
        let declares = |text: &String| {
            [";", " {"]
                .iter()
                .any(|end| text.contains(&format!("pub mod {last}{end}")))
        };
        item.is_empty() || repository.files.get(&file).is_some_and(declares)
    })
}

const TRIAL: Trial = Trial {
    rule: surface,
    beside: &[
        ("core/protocol/src/lib.rs", "pub mod request;\nmod play;"),
        ("native/src/lib.rs", ""),
        ("web/src/main.rs", ""),
    ],
};

#[test]
fn old_names_stay_in_compat() {
    assert_holds(surface);
}

#[test]
fn an_old_name_elsewhere_and_a_glob_are_caught() {
    let path = "core/node/src/node.rs";
    for text in [
        "#[deprecated]\nfn f() {}",
        "#[allow(deprecated)]\nuse a::Input;",
    ] {
        TRIAL.catches(path, text, 1, "`compat`");
        TRIAL.accepts("core/node/src/compat.rs", text);
    }
    TRIAL.accepts(path, "#[allow(deprecated)]\npub use crate::compat::Input;");
    TRIAL.catches(path, "pub use a::{b, c::*};", 1, "glob");
}

#[test]
fn a_module_of_another_crate_is_caught() {
    let path = "core/node/src/node.rs";
    for text in [
        "pub use otterkeeper_protocol::{Item, request};",
        "pub use otterkeeper as all;",
    ] {
        TRIAL.catches(path, text, 1, "another crate");
    }
    TRIAL.accepts(path, "pub use otterkeeper_protocol::{play, request::Op};");
}
