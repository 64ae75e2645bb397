//! Deprecated items are declared and used only in `compat` modules, and no glob widens the API.

use super::imports::is_below;
use super::repository::Repository;
use super::rule::{Complaint, Trial, assert_holds, complaint};

/// The codecs of formats that deprecated types define.
const CODECS: [&str; 2] = [
    "core/node/src/trace/wire.rs",
    "core/node/src/wire/command.rs",
];

fn surface(repository: &Repository) -> Vec<Complaint> {
    let mut found = Vec::new();
    for source in ["core", "native", "web"]
        .iter()
        .flat_map(|folder| repository.below(folder))
    {
        // The facade has no code.
        let is_exempt = is_below(&source.module, "compat")
            || source.folder == "core/src"
            || CODECS.contains(&&*source.path);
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
        }
    }
    found
}

const TRIAL: Trial = Trial {
    rule: surface,
    beside: &[("native/src/lib.rs", ""), ("web/src/main.rs", "")],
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
