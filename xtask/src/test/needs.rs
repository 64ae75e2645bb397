//! What each suite needs from the system. All of it is checked before anything is compiled.

use anyhow::{Result, ensure};

use super::Options;
use crate::install::system::{
    self, BUBBLEWRAP, CHROMIUM, CURL, FAKETIME, GIT, JAVA, JETTY, KERBEROS, KOREAN_FONT, NODE,
    OPENSSL, PROMETHEUS, PYTHON, SHELLCHECK, TIMEOUT,
};
use crate::toolchain::{self, Toolchain};

/// Installs what is missing, or fails with a list of all of it.
pub(super) fn check(options: &Options) -> Result<()> {
    let goes_beyond_main = options.has_rest() || options.has_long();
    let has_page = options.has_main() || goes_beyond_main;
    let has_lints = options.quick || options.has_rest();
    let has_zookeeper = options.has_long() || options.against_zookeeper || options.swap;
    let needs_linux = options.has_rest() || has_zookeeper || options.kubernetes;
    ensure!(
        cfg!(target_os = "linux") || !needs_linux,
        "this suite needs Linux; `cargo xtask test` and `cargo xtask test --quick` run here"
    );
    let table = [
        (true, &[GIT, PYTHON, OPENSSL][..]),
        (has_page || has_lints, &[NODE]),
        (has_page, &[CHROMIUM, KOREAN_FONT, CURL, TIMEOUT]),
        (has_lints, &[SHELLCHECK]),
        (options.has_rest() || has_zookeeper, &[KERBEROS]),
        (goes_beyond_main, &[PROMETHEUS, FAKETIME]),
        (has_zookeeper || options.kubernetes, &[JAVA]),
        (
            goes_beyond_main || options.swap || options.kubernetes,
            &[BUBBLEWRAP],
        ),
        (options.swap, &[JETTY]),
    ];
    let wanted = table.into_iter().filter(|(is_wanted, _)| *is_wanted);
    let needs = Vec::from_iter(wanted.flat_map(|(_, needs)| needs).copied());

    let mut results = vec![
        system::require(&needs),
        system::require_component("rustfmt", "fmt"),
    ];
    if has_lints {
        results.push(system::require_component("clippy", "clippy"));
    }
    if has_page {
        results.push(Toolchain::find(toolchain::PAGE).map(drop));
    }
    let errors = results.into_iter().filter_map(Result::err);
    let errors = Vec::from_iter(errors.map(|error| format!("{error:#}")));
    ensure!(errors.is_empty(), errors.join("\n"));
    Ok(())
}
