//! Programs that Debian does not have. They come from conda-forge unless they are on the `PATH`.

use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use anyhow::Result;

use crate::step::Step;

/// A program, and the package that has it.
pub type Tool = (&'static str, &'static str);

pub(crate) const ACTIONLINT: Tool = ("actionlint", "actionlint=1.7");
pub(crate) const CARGO_DENY: Tool = ("cargo-deny", "cargo-deny=0.19");
pub const ETCD: Tool = ("etcd", "etcd");
pub(crate) const HELM: Tool = ("helm", "kubernetes-helm=4.2");
pub(crate) const MDBOOK: Tool = ("mdbook", "mdbook=0.5.2");
pub(crate) const KUBERNETES: [Tool; 4] = [
    HELM,
    ETCD,
    ("kubectl", "kubernetes-client=1.34"),
    ("kube-apiserver", "kubernetes-server=1.34"),
];

/// Finds or installs a program.
pub fn program((name, package): Tool) -> Result<PathBuf> {
    let folder = crate::target("tools").join(name);
    let program = super::find(name).unwrap_or_else(|| folder.join("bin").join(name));
    if !program.is_file() {
        create(package, &folder)?;
    }
    Ok(program)
}

/// A value for `PATH` that also has these programs.
pub(crate) fn path_with(tools: &[Tool]) -> Result<OsString> {
    let mut folders = Vec::from_iter(env::split_paths(&env::var_os("PATH").unwrap_or_default()));
    for tool in tools {
        folders.push(program(*tool)?.with_file_name(""));
    }
    Ok(env::join_paths(folders)?)
}

pub(super) fn create(package: &str, folder: &Path) -> Result<()> {
    Step::new(&format!("install {package}"), "micromamba")
        .args(&["create", "-y", "-c", "conda-forge", package, "-p"])
        .args(&[folder])
        .advice(&format!("install micromamba, or put {package} on the PATH"))
        .run()
        .map(drop)
}
