//! The files that the rules read: those of this repository, or a few that a test makes up.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::process::Command;

use otterkeeper_tests::workspace::{Workspace, root};

use super::lexer;

pub(super) struct Repository {
    /// The text of every file, by its path from the root. A binary file has none.
    pub(super) files: BTreeMap<String, String>,
    pub(super) sources: Vec<Source>,
    pub(super) workspace: Workspace,
}

/// A Rust file.
pub(super) struct Source {
    pub(super) path: String,
    /// The folder of the crate's root, such as `xtask/src`.
    pub(super) folder: String,
    /// The path within the crate, such as `raft::log`; empty for the root.
    pub(super) module: String,
    pub(super) text: String,
    /// Whether its parent declares it as `#[cfg(test)] mod tests;`.
    is_unit_tests: bool,
}

impl Repository {
    pub(super) fn read() -> Self {
        let mut files = BTreeMap::new();
        read_folder(root(), "", &strays(), &mut files);
        Self::new(files)
    }

    pub(super) fn new(files: BTreeMap<String, String>) -> Self {
        let paths = files.keys().filter(|path| path.ends_with(".rs"));
        let sources = paths.map(|path| Source::new(path, &files)).collect();
        let has_manifest = files.contains_key("Cargo.toml");
        let workspace = has_manifest.then(|| Workspace::parse(|path| files[path].clone()));
        Self {
            files,
            sources,
            workspace: workspace.unwrap_or_default(),
        }
    }

    /// The sources in `src` of every package in or below a folder. There must be some, so that a
    /// rule notices when its folder moves.
    pub(super) fn below(&self, folder: &str) -> Vec<&Source> {
        let folders = self
            .workspace
            .packages
            .iter()
            .map(|package| Path::new(&package.folder));
        let folders = folders.filter(|own| own.starts_with(folder));
        let roots: Vec<_> = folders.map(|own| own.join("src")).collect();
        let is_below = |source: &&Source| {
            roots
                .iter()
                .any(|root| Path::new(&source.path).starts_with(root))
        };
        let found: Vec<_> = self.sources.iter().filter(is_below).collect();
        assert!(!found.is_empty(), "no sources in {folder}");
        found
    }
}

impl Source {
    fn new(path: &str, files: &BTreeMap<String, String>) -> Self {
        let file_of = |module: &str| {
            let names = [format!("{module}.rs"), format!("{module}/mod.rs")];
            names.iter().find_map(|name| files.get(name))
        };
        let stem = path.trim_end_matches(".rs").trim_end_matches("/mod");
        let mut folder = parent(stem);
        while file_of(folder).is_some() {
            folder = parent(folder);
        }
        let module = match stem[folder.len()..].trim_start_matches('/') {
            "lib" | "main" => String::new(),
            module => module.replace('/', "::"),
        };
        let declares_tests = |text: &String| {
            let code = lexer::code(text);
            let tokens = lexer::tokens(&code);
            let mut modules = lexer::test_modules(&tokens).into_iter();
            modules.any(|name| tokens[name].text == "tests")
        };
        let above = stem.strip_suffix("/tests").and_then(file_of);
        Self {
            path: path.to_owned(),
            folder: folder.to_owned(),
            module,
            text: files[path].clone(),
            is_unit_tests: above.is_some_and(declares_tests),
        }
    }

    /// The text without comments and the contents of literals, with every line in place.
    pub(super) fn code(&self) -> String {
        lexer::code(&self.text)
    }

    /// The code without unit tests, which may import and use what the code under test may not.
    pub(super) fn product(&self) -> String {
        if self.is_unit_tests {
            String::new()
        } else {
            lexer::without_test_modules(&self.code())
        }
    }
}

fn parent(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(folder, _)| folder)
}

/// Untracked files at the top of a clone, such as a log or an editor's settings. Without git,
/// nothing is excused.
fn strays() -> BTreeSet<String> {
    let mut git = Command::new("git");
    git.args([
        "--git-dir=.git",
        "ls-files",
        "-z",
        "--others",
        "--directory",
    ]);
    let listed = git.current_dir(root()).output();
    let listed = listed.map(|output| output.stdout).unwrap_or_default();
    let listed = String::from_utf8_lossy(&listed);
    let names = listed.split('\0').map(|name| name.trim_end_matches('/'));
    names
        .filter(|name| !name.contains('/'))
        .map(str::to_owned)
        .collect()
}

/// Reads all below `folder`, except `strays` and the names in each folder's `.gitignore`.
fn read_folder(
    folder: &Path,
    prefix: &str,
    strays: &BTreeSet<String>,
    files: &mut BTreeMap<String, String>,
) {
    let ignored = fs::read_to_string(folder.join(".gitignore")).unwrap_or_default();
    let entries = fs::read_dir(folder).unwrap_or_else(|error| panic!("{prefix}: {error}"));
    for entry in entries.map(|entry| entry.expect("a readable folder")) {
        let name = entry.file_name().to_string_lossy().into_owned();
        let path = format!("{prefix}{name}");
        let is_ignored = ignored.lines().any(|line| line.trim_matches('/') == name);
        if is_ignored || name == ".git" || strays.contains(&path) {
            continue;
        }
        // A link would lead out of the repository, or to a file that is read anyway.
        assert!(!entry.path().is_symlink(), "{path} is a symbolic link");
        if entry.path().is_dir() {
            read_folder(&entry.path(), &format!("{path}/"), strays, files);
        } else {
            let bytes = fs::read(entry.path()).unwrap_or_else(|error| panic!("{path}: {error}"));
            let is_binary = bytes.contains(&0) && !path.ends_with(".rs");
            let text = String::from_utf8_lossy(if is_binary { &[] } else { &bytes });
            files.insert(path, text.into_owned());
        }
    }
}

#[test]
fn files_of_every_folder_and_kind_are_read() {
    let files = Repository::read().files;
    for path in [
        ".ci/run",
        "SECURITY.md",
        "deploy/Dockerfile",
        "tests/browser/page.mjs",
        "xtask/pack/main.rs",
    ] {
        assert!(
            files.get(path).is_some_and(|text| !text.is_empty()),
            "{path}"
        );
    }
    assert!(!files.keys().any(|path| path.starts_with("target/")));
}
