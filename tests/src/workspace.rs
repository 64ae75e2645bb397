//! The packages of the workspace as its manifests describe them, so that no test keeps a list of
//! its own.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use toml::{Table, Value};

/// The folder of the workspace.
#[must_use]
pub fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .parent()
        .expect("the tests are in the workspace")
}

/// All members of a workspace.
#[derive(Default)]
pub struct Workspace {
    /// In the order of the root manifest.
    pub packages: Vec<Package>,
}

/// One member of a workspace.
pub struct Package {
    /// The name, such as `otterkeeper-api`.
    pub name: String,
    /// The path from the root, such as `native/api`.
    pub folder: String,
    /// The names of its features.
    pub features: Vec<String>,
    /// The packages that it needs with any feature and on any target, apart from those for its
    /// tests.
    pub dependencies: Vec<String>,
}

impl Workspace {
    /// This workspace.
    #[must_use]
    pub fn read() -> Self {
        Self::parse(|path| fs::read_to_string(root().join(path)).expect("a manifest"))
    }

    /// The workspace whose manifests `read` returns, by their paths from the root.
    pub fn parse(read: impl Fn(&str) -> String) -> Self {
        let manifest = |path: &str| Value::Table(read(path).parse().expect("a manifest is TOML"));
        let top = manifest("Cargo.toml");
        let members = top["workspace"]["members"].as_array().expect("a list");
        let packages = members.iter().map(|folder| {
            let folder = folder.as_str().expect("a path");
            let own = manifest(&format!("{folder}/Cargo.toml"));
            Package::new(folder, &own, &top["workspace"])
        });
        Self {
            packages: packages.collect(),
        }
    }

    /// The member of this name.
    #[must_use]
    pub fn package(&self, name: &str) -> Option<&Package> {
        self.packages.iter().find(|package| package.name == name)
    }

    /// A member, and the members that it depends on, directly or not.
    #[must_use]
    #[track_caller]
    pub fn with_dependencies(&self, name: &str) -> Vec<&Package> {
        assert!(self.package(name).is_some(), "no package {name}");
        let (mut found, mut seen, mut left) = (Vec::new(), BTreeSet::new(), vec![name]);
        while let Some(name) = left.pop() {
            if let Some(package) = self.package(name).filter(|_| seen.insert(name)) {
                left.extend(package.dependencies.iter().map(String::as_str));
                found.push(package);
            }
        }
        found
    }
}

impl Package {
    fn new(folder: &str, manifest: &Value, workspace: &Value) -> Self {
        let targets = entries(manifest, "target").map(|(_, target)| target);
        let dependencies = targets.chain([manifest]).flat_map(|section| {
            entries(section, "dependencies").chain(entries(section, "build-dependencies"))
        });
        // A dependency may be renamed, in the member or in the workspace.
        let real_name = |(key, own): (&String, &Value)| {
            let shared = workspace.get("dependencies").and_then(|all| all.get(key));
            let renamed = own.get("package").or_else(|| shared?.get("package"));
            renamed.and_then(Value::as_str).unwrap_or(key).to_owned()
        };
        let name = manifest["package"]["name"].as_str().expect("a name");
        Self {
            name: name.to_owned(),
            folder: folder.to_owned(),
            features: entries(manifest, "features")
                .map(|(name, _)| name.clone())
                .collect(),
            dependencies: dependencies.map(real_name).collect(),
        }
    }
}

/// The entries of the table under `key`, if there is one.
fn entries<'a>(
    parent: &'a Value,
    key: &str,
) -> impl Iterator<Item = (&'a String, &'a Value)> + use<'a> {
    let table = parent.get(key).and_then(Value::as_table);
    table.into_iter().flat_map(Table::iter)
}
