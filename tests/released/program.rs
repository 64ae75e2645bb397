//! The program of each release compiles and runs against the packaged crates, as it would against a registry.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use otterkeeper_tests::process::{Cluster, Process, temp_folder};
use otterkeeper_tests::workspace::{Workspace, root};

use super::{path, run};

/// Each program's folder and the name of its binary.
const PROGRAMS: [(&str, &str); 6] = [
    ("0.1.0-program", "otterkeeper-released-program"),
    ("0.1.1-program", "otterkeeper-released-program-0-1-1"),
    ("0.1.2-program", "otterkeeper-released-program-0-1-2"),
    ("0.1.3-program", "otterkeeper-released-program-0-1-3"),
    ("0.1.4-program", "otterkeeper-released-program-0-1-4"),
    ("0.1.5-program", "otterkeeper-released-program-0-1-5"),
];

/// Copies a folder unless the last copy is the same. Cargo goes by file times, so it then rebuilds exactly what changed.
fn refresh(from: &Path, to: &Path) {
    // The excluded files change with every commit or dependency, and do not affect the build.
    let mut diff = Command::new("diff");
    diff.args(["-rq", "-x", ".cargo_vcs_info.json", "-x", "Cargo.lock"]);
    if !diff
        .args([from, to])
        .output()
        .expect("diff starts")
        .status
        .success()
    {
        let _ = fs::remove_dir_all(to);
        run(Command::new("cp").arg("-r").args([from, to]));
    }
}

/// Packages the crates, and unpacks them into `folder`.
fn package(names: &[&str], folder: &Path) {
    let stage = temp_folder();
    run(Command::new(env!("CARGO"))
        .args(["package", "--no-verify", "--allow-dirty", "--offline"])
        .args(names.iter().flat_map(|name| ["-p", name]))
        .arg("--target-dir")
        .arg(stage.path())
        .current_dir(root()));
    for name in names {
        let versioned = format!("{name}-{}", env!("CARGO_PKG_VERSION"));
        let archive = format!("package/{versioned}.crate");
        run(Command::new("tar")
            .args(["-xzf", &archive])
            .current_dir(&stage));
        refresh(&stage.path().join(versioned), &folder.join(name));
    }
}

/// Copies a program into `workspace`, with dependencies on the first release's version in place of paths.
fn add_program(name: &str, workspace: &Path) {
    let stage = temp_folder();
    run(Command::new("cp")
        .arg("-r")
        .arg(path(name).join("src"))
        .arg(stage.path()));
    let manifest = fs::read_to_string(path(name).join("Cargo.toml")).expect("it was kept");
    let mut manifest = manifest.replace("[workspace]", "");
    // The paths are those of the release's checkout.
    while let Some((_, rest)) = manifest.split_once("path = \"../../../") {
        let (folder, _) = rest.split_once('"').expect("the string ends");
        let path = format!("path = \"../../../{folder}\"");
        manifest = manifest.replace(&path, "version = \"0.1.0\"");
    }
    fs::write(stage.path().join("Cargo.toml"), manifest).expect("it can be written");
    refresh(stage.path(), &workspace.join(name));
}

/// The programs name everything that was public, so compiling them is most of the test. They are members of one workspace to
/// share one build of the packages.
#[test]
#[ignore = "compiles the packaged crates for minutes: cargo xtask test full"]
fn programs_compile_and_run() {
    let checkout = Workspace::read();
    let packages = ["otterkeeper", "otterkeeper-core"].map(|it| checkout.with_dependencies(it));
    let names: BTreeSet<&str> = packages.iter().flatten().map(|it| &*it.name).collect();
    let names = Vec::from_iter(names);
    let scratch = Path::new(env!("CARGO_TARGET_TMPDIR")).join("released");
    let workspace = scratch.join("programs");
    fs::create_dir_all(&workspace).expect("it can be written");
    package(&names, &scratch);
    let members = PROGRAMS.map(|(name, _)| name);
    members
        .iter()
        .for_each(|name| add_program(name, &workspace));
    let patches = names
        .iter()
        .map(|name| format!("{name} = {{ path = \"../{name}\" }}\n"));
    // With the checkout's profiles and build folder, most dependencies are compiled already.
    let own = fs::read_to_string(root().join("Cargo.toml")).expect("it is readable");
    let profiles = &own[own.find("\n[profile.").expect("it ends with profiles")..];
    let target = scratch.ancestors().nth(2).expect("target/tmp/released");
    let manifest = format!(
        "[workspace]\nresolver = \"3\"\nmembers = {members:?}\n\
         {profiles}\
         [patch.crates-io]\n{}",
        String::from_iter(patches)
    );
    fs::write(workspace.join("Cargo.toml"), manifest).expect("it can be written");
    // Offline, only the dependency versions of the checkout are sure to be there.
    fs::copy(root().join("Cargo.lock"), workspace.join("Cargo.lock")).expect("it can be written");
    run(Command::new(env!("CARGO"))
        .args([
            "build",
            "--quiet",
            "--offline",
            "--profile=fresh",
            "--target-dir",
        ])
        .arg(target)
        .current_dir(&workspace));

    let cluster = Cluster::start(1);
    for (_, binary) in PROGRAMS {
        for arguments in [&[][..], &[&cluster.member(0).http]] {
            let mut command = Command::new(target.join("fresh").join(binary));
            // The test has no time limit, but `ends` has one.
            let mut program = Process::logged(binary, command.args(arguments));
            assert!(program.ends().success(), "{command:?}");
        }
    }
}
