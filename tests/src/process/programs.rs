//! The programs that tests run. `OTTERKEEPER_BIN` names the server's binary; without it, one is
//! built from this tree, with no planted bugs. `OTTERKEEPER_PYTHON` names a Python that has kazoo.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::OnceLock;

use serde_json::Value;

use super::{serve, wait_until};

/// The server's binary.
pub fn binary() -> &'static Path {
    static BINARY: OnceLock<PathBuf> = OnceLock::new();
    let named = || std::env::var_os("OTTERKEEPER_BIN").map(PathBuf::from);
    BINARY.get_or_init(|| named().unwrap_or_else(|| build("otterkeeper")))
}

/// Builds a package's binary of the same name, and returns its path.
#[must_use]
pub fn build(package: &str) -> PathBuf {
    let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let args = ["build", "--quiet", "--package", package, "--bin", package];
    let built = Command::new(cargo)
        .args(args)
        .arg("--message-format=json-render-diagnostics")
        .stderr(Stdio::inherit())
        .output()
        .expect("cargo starts");
    assert!(built.status.success(), "{package} does not build");
    // The layout of Cargo's folders depends on its version and settings.
    executable(&String::from_utf8_lossy(&built.stdout), package)
        .unwrap_or_else(|| panic!("Cargo reported no executable for {package}"))
}

/// The path of the binary `name` in Cargo's JSON messages.
fn executable(messages: &str, name: &str) -> Option<PathBuf> {
    messages
        .lines()
        .filter_map(|line| serde_json::from_str::<Value>(line).ok())
        .filter(|message| message["target"]["name"] == name)
        .find_map(|message| message["executable"].as_str().map(PathBuf::from))
}

/// The command that starts a server from ZooKeeper's settings.
#[must_use]
pub fn serve_zoo_cfg(file: &Path) -> Command {
    let mut command = serve(binary());
    command.arg("--zoo-cfg").arg(file);
    command
}

/// Runs the command line to its end.
#[must_use]
pub fn otterkeeper(args: &[&str]) -> Output {
    let output = Command::new(binary())
        .args(args)
        .env_remove("OTTERKEEPER_SERVER")
        .output();
    output.expect("the command line starts")
}

/// Runs a command that reads these bytes from standard input: exit code, standard output and
/// standard error.
pub fn feed(server: &str, args: &[&str], bytes: &[u8]) -> (Option<i32>, String, String) {
    let child = Command::new(binary())
        .args(args)
        .args(["--server", server])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn();
    let mut child = child.expect("the shell starts");
    let mut stdin = child.stdin.take().expect("it is piped");
    // A command that refuses the beginning does not read the rest.
    let _ = stdin.write_all(bytes);
    drop(stdin);
    let output = child.wait_with_output().expect("it ends");
    let text = |bytes| String::from_utf8(bytes).expect("text");
    (
        output.status.code(),
        text(output.stdout),
        text(output.stderr),
    )
}

/// Runs the command line until it succeeds.
#[track_caller]
pub fn wait_for_success(args: &[&str]) -> Output {
    let what = format!("`otterkeeper {}` succeeds", args.join(" "));
    wait_until(&what, || otterkeeper(args), |run| run.status.success())
}

/// A command that runs a Python script of this package.
#[must_use]
pub fn python(script: &str) -> Command {
    python_of("OTTERKEEPER_PYTHON", script)
}

/// Like [`python`], with the interpreter that this variable names.
#[must_use]
pub fn python_of(variable: &str, script: &str) -> Command {
    let python = std::env::var_os(variable).unwrap_or_else(|| panic!("{variable} is not set"));
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join(script);
    let mut command = Command::new(python);
    // -B keeps bytecode out of the source tree.
    command.arg("-B").arg(script);
    command.env("PYTHONPATH", concat!(env!("CARGO_MANIFEST_DIR"), "/python"));
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_binary_is_found_after_the_library_of_the_same_name() {
        let messages = r#"{"target":{"name":"a"},"executable":null}
            {"target":{"name":"a"},"executable":"/anywhere/a"}
            {"reason":"build-finished","success":true}"#;
        assert_eq!(executable(messages, "a"), Some("/anywhere/a".into()));
        assert_eq!(executable(messages, "b"), None);
    }
}
