//! The Rust programs of the last release's manual compile and run against today's libraries.
//!
//! `OTTERKEEPER_OLD_MANUAL` names a checkout of that release, and `OTTERKEEPER_LIBRARIES` a file
//! with Cargo's JSON messages about the build of these tests, whose libraries the programs reuse.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

use otterkeeper_tests::process::{
    Cluster, Process, readdress, temp_folder, wait_for_success, wait_until,
};
use otterkeeper_tests::workspace::root;
use serde_json::Value;
use tempfile::TempDir;

use super::run;
use crate::repo::documentation::markdown::Page;
use crate::repo::documentation::texts;

/// The only breaks of these programs, each with an upgrade step in the changelog: the file in the
/// release, its text, and what the step makes of that text.
const UPGRADE_STEPS: &[(&str, &str, &str)] = &[
    ("native/client/src/lib.rs", ".next()", ".next_event()"),
    ("native/client/src/observers.rs", ".next()", ".next_event()"),
    (
        "native/client/examples/load.rs",
        "reader.next()",
        "reader.next_event()",
    ),
    (
        "native/client/examples/shards.rs",
        "group.next()",
        "group.next_event()",
    ),
    (
        "docs/members.md",
        "otterkeeper.toml.cluster\n# On every machine\nsystemctl start otterkeeper",
        "otterkeeper.toml.cluster\n# On every machine\nsystemctl start otterkeeper\n\
     # Anywhere\notterkeeper cluster init",
    ),
];

const DEPENDENCIES: [&str; 5] = [
    "futures_util",
    "getrandom",
    "otterkeeper_client",
    "otterkeeper_core",
    "tokio",
];

fn checkout() -> PathBuf {
    let folder = env::var_os("OTTERKEEPER_OLD_MANUAL");
    folder.expect("OTTERKEEPER_OLD_MANUAL is set").into()
}

/// Applies the upgrade steps to the text of a file in the checkout.
pub(crate) fn upgraded(file: &Path, mut text: String) -> String {
    for (_, from, to) in UPGRADE_STEPS.iter().filter(|step| file.ends_with(step.0)) {
        text = text.replace(from, to);
    }
    text
}

fn source(name: &str) -> String {
    let file = checkout().join(name);
    upgraded(
        &file,
        fs::read_to_string(&file).expect("the release has it"),
    )
}

/// Calls rustc directly, because Cargo would compile all dependencies again for another package.
struct Compiler {
    libraries: Vec<String>,
    folder: TempDir,
}

impl Compiler {
    fn new() -> Self {
        let file = env::var_os("OTTERKEEPER_LIBRARIES").expect("OTTERKEEPER_LIBRARIES is set");
        let messages = fs::read_to_string(file).expect("Cargo's messages were saved");
        let mut libraries = BTreeSet::new();
        for message in messages.lines().flat_map(serde_json::from_str::<Value>) {
            let name = message["target"]["name"].as_str().unwrap_or_default();
            // Other libraries bring older versions of this one.
            let is_older =
                name == "getrandom" && !message["package_id"].to_string().contains("@0.4.");
            let is_dependency =
                DEPENDENCIES.contains(&name) && !is_older && message["executable"].is_null();
            let files = message["filenames"].as_array().into_iter().flatten();
            for file in files.filter_map(Value::as_str) {
                let folder = Path::new(file).with_file_name("");
                libraries.insert(format!("-Ldependency={}", folder.display()));
                if is_dependency {
                    libraries.insert(format!("--extern={name}={file}"));
                }
            }
        }
        Self {
            libraries: libraries.into_iter().collect(),
            folder: temp_folder(),
        }
    }

    /// Returns a command that runs the result.
    #[track_caller]
    fn compile(&self, name: &str, source: &str, flags: &[&str]) -> Command {
        let program = self.folder.path().join(name);
        let file = program.with_extension("rs");
        fs::write(&file, source).expect("there is room");
        run(Command::new(env::var_os("RUSTC").unwrap_or("rustc".into()))
            .current_dir(root())
            .args(["--edition=2024", "--cap-lints=allow", "-o"])
            .args([&program, &file])
            .args(&self.libraries)
            .args(flags));
        Command::new(program)
    }

    #[track_caller]
    fn example(&self, package: &str, name: &str) -> Command {
        self.compile(name, &source(&format!("{package}/examples/{name}.rs")), &[])
    }
}

/// Runs a program to its end, and returns what it has printed.
#[track_caller]
fn output(command: &mut Command) -> String {
    let mut program = Process::logged("the program", command.stdin(Stdio::null()));
    assert!(program.ends().success(), "{command:?}");
    program.log()
}

#[test]
#[ignore = "needs the last release: cargo xtask test programs"]
fn the_embedding_example_runs() {
    let compiler = Compiler::new();
    output(&mut compiler.example("core", "three_nodes"));
}

#[test]
#[ignore = "needs the last release: cargo xtask test programs"]
fn an_exported_test_runs() {
    // A run is only sure to reach its digest on the core that recorded it.
    let exported = source("tests/sim/export/exported.rs");
    let lines = exported.lines().filter(|line| !line.starts_with("digest "));
    let (compiler, exported) = (Compiler::new(), Vec::from_iter(lines).join("\n"));
    let printed = output(&mut compiler.compile("exported", &exported, &["--test"]));
    assert!(printed.contains("1 passed"), "{printed}");
}

#[test]
#[ignore = "needs the last release: cargo xtask test programs"]
fn the_examples_of_the_client_run() {
    const PACKAGE: &str = "native/client";
    let names = ["getting_started", "load", "lock", "shards", "watch"];
    let examples = texts(&checkout().join(PACKAGE).join("examples"));
    assert_eq!(examples.len(), names.len());
    let compiler = Compiler::new();
    let [mut guide, mut load, mut lock, mut shards, mut watch] =
        names.map(|name| compiler.example(PACKAGE, name));
    let cluster = Cluster::start(1);
    let server = &*cluster.member(0).http;

    let mut guide = Process::logged("the guide", guide.env("OTTERKEEPER_SERVER", server));
    output(load.args([server, "/load", "queue", "1", "1", "5"]));
    assert!(output(lock.arg(server)).ends_with("done\n"));
    let watch = Process::logged("watch", watch.arg(server));
    let shows = |line| wait_until(line, || watch.log(), |log| log.contains(line));
    shows("version 0: first");
    wait_for_success(&["set", "/example", "news", "--server", server]);
    shows("version 1: news");
    let shards = Process::logged("shards", shards.arg(server));
    let works = |log: &String| log.contains("begins on 64 shards");
    wait_until("it owns all shards", || shards.log(), works);
    assert!(guide.ends().success() && guide.log().contains("step 10 with"));
}

#[test]
#[ignore = "needs the last release: cargo xtask test programs"]
fn the_programs_on_the_pages_run() {
    let (compiler, cluster) = (Compiler::new(), Cluster::start(1));
    let server = &cluster.member(0).http;
    let addresses = [8080, 8081, 8082].map(|port| (format!("127.0.0.1:{port}"), server.clone()));
    let mut count = 0;
    for (file, _) in texts(&checkout().join("docs")) {
        // The blocks that are not run repeat an example, or a part of the client's documentation.
        let blocks = Page::read(&file).into_iter().flat_map(|page| page.blocks());
        for block in blocks.filter(|block| block.language.starts_with("rust")) {
            if block.not_run.is_none() {
                let source = readdress(&upgraded(&file, block.text), &addresses);
                output(&mut compiler.compile("page", &source, &[]));
                count += 1;
            }
        }
    }
    assert!(count > 0);
}

/// These examples are functions that nothing calls, so rustdoc does not run them either.
#[test]
#[ignore = "needs the last release: cargo xtask test programs"]
fn the_documentation_of_the_client_compiles() {
    let mut modules = Vec::new();
    for (file, text) in texts(&checkout().join("native/client/src")) {
        let text = upgraded(&file, text);
        let comments = text.lines().map(str::trim_start);
        let comments =
            comments.filter_map(|line| line.strip_prefix("///").or(line.strip_prefix("//!")));
        let shown = comments.map(|line| line.strip_prefix(" # ").unwrap_or(line));
        let documentation = Vec::from_iter(shown).join("\n");
        for example in documentation.split("```").skip(1).step_by(2) {
            let (_attributes, code) = example.split_once('\n').expect("it has code");
            let (place, number) = (file.display(), modules.len());
            modules.push(format!("// {place}\nmod example_{number} {{\n{code}}}\n"));
        }
    }
    assert!(modules.len() > 10, "{} examples", modules.len());
    let flags = ["--crate-type=lib", "--emit=metadata"];
    Compiler::new().compile("documentation", &modules.concat(), &flags);
}
