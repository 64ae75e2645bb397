//! Runs what the documentation tells its readers to type.
//!
//! - Shell blocks run line by line in a scratch folder, against a cluster of the page's own.
//!   Addresses on the page stand for those of the cluster. Programs of the reader, such as
//!   `./backup.sh`, are there and succeed. A command whose comment ends in "until Ctrl-C" must
//!   still run when it is interrupted.
//! - Blocks after `<!-- not run: REASON -->` and commands within a sentence are only parsed, by the
//!   program itself.
//! - Python blocks run with kazoo and websockets, JavaScript blocks in Node, if it has WebSockets.

use std::env;
use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::LazyLock;

use otterkeeper_tests::process::{
    Cluster, binary, build, otterkeeper, readdress, skip, temp_folder,
};
use otterkeeper_tests::workspace::{Workspace, root};
use tempfile::TempDir;

use super::markdown::Block;
use super::{is_unchanged, pages};

/// Ends the comment before a block of a runbook, which has a test of its own.
const RUNBOOK: &str = ".rs follows it";
/// Seconds after which a block counts as hung. Simulations are slow beside other tests.
const LIMIT: &str = "300";
/// Seconds after which commands are interrupted that run until Ctrl-C.
const WAIT_TIMEOUT: &str = "2";
/// The words in a comment after such a command.
const UNTIL_STOPPED: &str = "until Ctrl-C";
/// What a program of the reader does: it reads what it is given, and succeeds.
const READERS_PROGRAM: &str = "#!/bin/sh\ncat > /dev/null\n";

/// Ends Node a second after a block has printed `world`, which leaves time for errors that must not
/// come.
const EXIT_AFTER_WORLD: &str = r#"{
    const write = process.stdout.write.bind(process.stdout);
    process.stdout.write = (text, ...rest) => {
        if (text.includes("world")) setTimeout(() => process.exit(), 1000);
        return write(text, ...rest);
    };
}"#;

/// Replaces a program and records how it was called: the variables of this project, the name, and
/// the arguments, separated by the character 31, one call a line.
const RECORDER: &str = r#"#!/bin/bash
printf '%s\x1f' "${!OTTERKEEPER_*}" "${0##*/}" "$@" >> "$CALLS"
echo >> "$CALLS"
"#;

#[test]
#[ignore = "needs Python, Node and curl: cargo xtask test"]
fn blocks_run() {
    let mut wrong = Vec::new();
    let mut count = 0;
    for page in pages() {
        let runs = |block: &Block| block.not_run.is_none() && program(block).is_some();
        let blocks: Vec<Block> = page.blocks().into_iter().filter(runs).collect();
        count += blocks.len();
        if blocks.is_empty() || is_unchanged(&page, runs) {
            continue;
        }
        let reader = Reader::new();
        for block in blocks {
            if let Err(why) = reader.run(&block) {
                wrong.push(format!(
                    "{}:{}\n{}\n{why}",
                    page.name(),
                    block.line,
                    block.text
                ));
            }
        }
    }
    assert!(wrong.is_empty(), "\n{}", wrong.join("\n\n"));
    assert!(10 < count, "{count} blocks");
}

#[test]
fn other_commands_are_understood() {
    let folder = temp_folder();
    let mut wrong = Vec::new();
    let mut count = 0;
    for page in pages() {
        let blocks = page.blocks().into_iter();
        let blocks = blocks
            .filter(|block| {
                block
                    .not_run
                    .as_ref()
                    .is_some_and(|why| !why.ends_with(RUNBOOK))
            })
            .filter(|block| !matches!(&*block.language, "js" | "python" | "rust"))
            .map(|block| block.text);
        let is_command = |code: &String| {
            ["otterkeeper ", "cargo "]
                .iter()
                .any(|name| code.starts_with(name))
        };
        for text in blocks.chain(page.inline_code().into_iter().filter(is_command)) {
            for call in calls(folder.path(), &text) {
                count += 1;
                if let Err(why) = understood(&call) {
                    wrong.push(format!("{}: {text}\n{why}", page.name()));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "\n{}", wrong.join("\n\n"));
    assert!(30 < count, "{count} commands");
}

/// A frozen server looks like a silent network: the connection stays open, and nothing arrives.
#[test]
#[ignore = "needs Python, Node and curl: cargo xtask test"]
fn the_websocket_samples_give_up_on_a_silent_server() {
    const PYTHON: &str = "
async def main():
    import os, signal
    client = Client()
    await client.open('ws://127.0.0.1:8080/ws', 6000)
    assert client.is_safe() and client.deadline <= time.time() + 4
    os.kill(PID, signal.SIGSTOP)
    try:
        while True:
            await client.ask('ping')
    except Exception as error:
        assert 'CONNECTION_LOSS' in error.args and not client.is_safe()
asyncio.run(main())";
    const JAVASCRIPT: &str = "ws.onopen = async () => {
        await ask('connect', { timeout_ms: 6000 });
        if (!isSafe()) process.exit(1);
        process.kill(PID, 'SIGSTOP');
        const pending = ask('ping').then(() => ask('ping'));
        // No timer runs meanwhile, as in a hidden tab.
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 4100);
        if (isSafe()) process.exit(2);
        await pending.catch(() => console.log('world'));
    };";
    let page = pages()
        .into_iter()
        .find(|page| page.name().ends_with("websocket.md"))
        .expect("it exists");
    if is_unchanged(&page, |block| program(block).is_some()) {
        return skip("today's manual has the same samples");
    }
    for (language, main, probe) in [
        ("python", "async def main", PYTHON),
        ("js", "ws.onopen", JAVASCRIPT),
    ] {
        let sample = page
            .blocks()
            .into_iter()
            .find(|block| block.language == language);
        let (mut sample, reader) = (sample.expect("there is a sample"), Reader::new());
        sample
            .text
            .truncate(sample.text.find(main).expect("it has a main part"));
        sample.text += &probe.replace("PID", &reader.cluster.process(0).to_string());
        assert_eq!(reader.run(&sample), Ok(()), "{language}");
    }
}

/// What runs a block, if something does.
fn program(block: &Block) -> Option<&'static str> {
    match block.language.as_str() {
        "sh" => Some("bash"),
        "python" => Some("python"),
        "js" => Some("node"),
        _ => None,
    }
}

/// A reader of one page, with a cluster and a folder.
struct Reader {
    cluster: Cluster,
    folder: TempDir,
}

impl Reader {
    fn new() -> Self {
        let folder = temp_folder();
        symlink(binary(), folder.path().join("otterkeeper")).expect("a fresh folder");
        let cluster = Cluster::start(3);
        for number in 0..cluster.count() {
            // A member that has just started may not have applied the first entries yet.
            let synced = otterkeeper(&["sync", "--server", &cluster.member(number).http]);
            assert!(
                synced.status.success(),
                "member {} does not serve",
                number + 1
            );
        }
        Self { cluster, folder }
    }

    fn run(&self, block: &Block) -> Result<(), String> {
        let text = self.at_home(&block.text);
        match program(block) {
            Some("bash") => {
                for word in text
                    .split_whitespace()
                    .filter(|word| word.starts_with("./"))
                {
                    write_program(&self.folder.path().join(word), READERS_PROGRAM);
                }
                self.succeed("bash", &["-euc", &interrupted(&text)])
                    .map(drop)
            }
            Some("python") => {
                let python = env::var("OTTERKEEPER_PYTHON").expect("OTTERKEEPER_PYTHON has kazoo");
                self.succeed(&python, &["-c", &text]).map(drop)
            }
            _ => self.browse(&text),
        }
    }

    /// Runs what is made for a browser's console. Each block reads a znode with the data `world`.
    fn browse(&self, text: &str) -> Result<(), String> {
        let sockets = ["--experimental-websocket", "-e"];
        if self
            .succeed(
                "node",
                &[sockets[0], sockets[1], "new WebSocket('ws://127.0.0.1:1')"],
            )
            .is_err()
        {
            println!("* this Node has no WebSocket, so that no JavaScript block runs");
            return Ok(());
        }
        let http = &self.cluster.member(0).http;
        let text = format!("const location = {{ host: \"{http}\" }};\n{EXIT_AFTER_WORLD}\n{text}");
        let output = self.succeed("node", &[sockets[0], sockets[1], &text])?;
        if output.contains("world") && !output.contains("\"error\":") {
            Ok(())
        } else {
            Err(output)
        }
    }

    /// The text with the addresses of this reader's cluster.
    fn at_home(&self, text: &str) -> String {
        let pairs = (0..self.cluster.count()).flat_map(|number| {
            let member = self.cluster.member(number);
            [(8080, &member.http), (2181, &member.zk)]
                .map(|(port, own)| (format!("127.0.0.1:{}", port + number), own.clone()))
        });
        readdress(text, &pairs.collect::<Vec<_>>())
    }

    fn succeed(&self, program: &str, arguments: &[&str]) -> Result<String, String> {
        let path = env::var("PATH").unwrap_or_default();
        let output = Command::new("timeout")
            .args([LIMIT, program])
            .args(arguments)
            .current_dir(self.folder.path())
            .env("PATH", format!("{}:{path}", self.folder.path().display()))
            .env("OTTERKEEPER_SERVER", self.cluster.servers())
            .stdin(Stdio::null())
            .output()
            .map_err(|error| format!("{program}: {error}"))?;
        let printed = String::from_utf8_lossy(&output.stdout).into_owned();
        let complained = String::from_utf8_lossy(&output.stderr);
        if output.status.success() {
            Ok(printed)
        } else {
            Err(format!("{}\n{printed}{complained}", output.status))
        }
    }
}

/// Sends Ctrl-C after a while to commands that run until then. `timeout` exits with 124 if they
/// were still running.
fn interrupted(text: &str) -> String {
    let lines = text.lines().map(|line| match line.split_once(" # ") {
        Some((command, comment)) if comment.ends_with(UNTIL_STOPPED) => {
            format!("timeout --signal=INT {WAIT_TIMEOUT} {command} || test $? = 124\n")
        }
        _ => format!("{line}\n"),
    });
    lines.collect()
}

fn write_program(path: &Path, text: &str) {
    fs::write(path, text).expect("there is room");
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).expect("it is ours");
}

/// How a shell would call this project's programs and cargo, without running them.
fn calls(folder: &Path, text: &str) -> Vec<Vec<String>> {
    let list = folder.join("calls");
    fs::write(&list, "").expect("there is room");
    for program in ["otterkeeper", "cargo"] {
        write_program(&folder.join(program), RECORDER);
    }
    // These would change the reader's own folders.
    let script = format!("cd() {{ :; }}; mkdir() {{ :; }}; npm() {{ :; }}; CHECKOUT=.\n{text}");
    // A block without them may never end, so only its syntax is checked.
    let has_calls = text.contains("otterkeeper") || text.contains("cargo");
    let shell = Command::new("/bin/bash")
        .args([if has_calls { "-euc" } else { "-nc" }, &script])
        .current_dir(root())
        .env_clear()
        .env("PATH", folder)
        .env("CALLS", &list)
        .status();
    assert!(shell.is_ok_and(|status| status.success()), "{text}");
    let list = fs::read_to_string(list).expect("it was just written");
    let call = |line: &str| line.split('\x1f').map(str::to_owned).collect::<Vec<_>>();
    list.lines()
        .map(|line| call(line.trim_end_matches('\x1f')))
        .collect()
}

/// Whether the program accepts these arguments.
fn understood(call: &[String]) -> Result<(), String> {
    let [variables, program, arguments @ ..] = call else {
        return Err("nothing was called".into());
    };
    for variable in variables.split(' ').filter(|name| !name.is_empty()) {
        let is_read = |(_, text): &(PathBuf, String)| text.contains(&format!("\"{variable}\""));
        if !["tests", "xtask", "native"]
            .iter()
            .any(|folder| super::texts(&root().join(folder)).iter().any(is_read))
        {
            return Err(format!("nothing reads {variable}"));
        }
    }
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    match program.as_str() {
        "otterkeeper" => takes(Command::new(binary()), &arguments),
        _ => cargo(&arguments),
    }
}

/// Asks a program for help after these arguments: it complains of those that it does not know. What
/// follows `--` is another program's.
fn takes(mut program: Command, arguments: &[&str]) -> Result<(), String> {
    let own = arguments.iter().take_while(|argument| **argument != "--");
    let output = program
        .args(own)
        .arg("--help")
        .output()
        .map_err(|error| error.to_string())?;
    if output.status.success() {
        Ok(())
    } else {
        Err(String::from_utf8_lossy(&output.stderr).into_owned())
    }
}

static XTASK: LazyLock<PathBuf> = LazyLock::new(|| tool("xtask"));
static VERSUS: LazyLock<PathBuf> = LazyLock::new(|| tool("versus"));

/// The program of a package. `cargo xtask test` has built it, and names it in a variable.
fn tool(package: &str) -> PathBuf {
    env::var_os(package.to_uppercase()).map_or_else(|| build(package), PathBuf::from)
}

/// Whether packages, features, examples, test modules and fuzz targets of a call of cargo exist.
fn cargo(arguments: &[&str]) -> Result<(), String> {
    let exists = |path: String| {
        if root().join(&path).exists() {
            Ok(())
        } else {
            Err(format!("there is no {path}"))
        }
    };
    match arguments {
        ["xtask", "versus", rest @ ..] => takes(Command::new(&*VERSUS), rest),
        ["xtask", rest @ ..] => takes(Command::new(&*XTASK), rest),
        ["install", "--git", _, package, rest @ ..] => {
            cargo(&[&["build", "-p", package], rest].concat())
        }
        ["install" | "add", _, "--path", path] => exists(format!("{path}/Cargo.toml")),
        // These concern the reader's own package.
        ["init" | "run"] | ["add", "tokio", ..] => takes(Command::new("cargo"), arguments),
        ["fuzz", "run", target, ..] => exists(format!("tests/fuzz/targets/{target}.rs")),
        [command @ ("bench" | "build" | "run" | "test"), rest @ ..] => {
            let after = |flag: &str| {
                let place = rest.iter().position(|argument| *argument == flag)?;
                rest.get(place + 1).copied()
            };
            let package = after("-p").unwrap_or("otterkeeper");
            let workspace = Workspace::read();
            let member = workspace.package(package);
            let member = member.ok_or(format!("there is no package {package}"))?;
            if let Some(feature) = after("--features")
                && !member.features.iter().any(|known| known == feature)
            {
                return Err(format!("{package} has no feature {feature}"));
            }
            match (*command, after("--example")) {
                (_, Some(example)) => exists(format!("{}/examples/{example}.rs", member.folder)),
                ("test", None) => {
                    let module = rest
                        .iter()
                        .skip_while(|argument| **argument != package)
                        .nth(1);
                    match module {
                        None => Ok(()),
                        Some(module) if rest.contains(&"--lib") => {
                            exists(format!("{}/src/{module}.rs", member.folder))
                        }
                        Some(module) => test_module(module),
                    }
                }
                ("run", None) => {
                    let own: Vec<&str> = rest
                        .iter()
                        .skip_while(|argument| **argument != "--")
                        .skip(1)
                        .copied()
                        .collect();
                    takes(Command::new(binary()), &own)
                }
                _ => Ok(()),
            }
        }
        _ => Err("no test knows this command of cargo".into()),
    }
}

/// Whether one of the folders of tests has this module.
fn test_module(name: &str) -> Result<(), String> {
    let folders = fs::read_dir(root().join("tests")).map_err(|error| error.to_string())?;
    let mut files = folders
        .flatten()
        .map(|folder| folder.path().join(name).with_extension("rs"));
    let file = files.find(|file| file.exists());
    file.map(drop).ok_or(format!("no tests are in {name}.rs"))
}
