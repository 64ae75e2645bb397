//! The load programs, one for each client library. All take `SERVERS PATH KIND CLIENTS [WORKERS
//! BACKLOG]`, answer each line of input with a figure, and exit when their input ends.

use core::time::Duration;
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::{fs, thread};

use anyhow::{Context, Result, ensure};

use crate::step::Step;
use crate::versus::ensemble::Ensemble;
use crate::versus::{folder, zookeeper};
use crate::{install, npm};

const ANSWER_LIMIT: Duration = Duration::from_secs(120);

#[derive(Clone)]
pub(super) struct Library {
    command: Vec<PathBuf>,
    speaks_zookeeper: bool,
    /// Time for a just-in-time compiler to do its work.
    pub(super) warm_up: Duration,
}

fn source(name: &str) -> PathBuf {
    crate::root().join("xtask/src/versus/recipes").join(name)
}

impl Library {
    pub(super) fn built(program: &Path) -> Self {
        Self {
            command: vec![program.into()],
            speaks_zookeeper: false,
            warm_up: Duration::from_secs(1),
        }
    }

    pub(super) fn rust() -> Result<Self> {
        Step::cargo(
            "build the Rust load",
            &["build", "--release", "--example=load"],
        )
        .args(&["-p=otterkeeper-client", "--no-default-features"])
        .run()?;
        Ok(Self::built(&crate::target("release/examples/load")))
    }

    pub(super) fn javascript() -> Result<Self> {
        let app = folder().join("javascript");
        fs::create_dir_all(&app)?;
        fs::write(app.join("package.json"), "{}")?;
        fs::copy(source("load.mjs"), app.join("load.mjs"))?;
        Step::new("install the npm package", "npm")
            .args(&["install", "--no-audit", "--no-fund", "--no-package-lock"])
            .args(&[npm::pack()?])
            .directory(&app)
            .run()?;
        Ok(Self {
            command: vec![install::supported_node()?, app.join("load.mjs")],
            speaks_zookeeper: false,
            warm_up: Duration::from_secs(2),
        })
    }

    pub(super) fn curator() -> Result<Self> {
        let jars = zookeeper()?.join("*");
        Ok(Self {
            command: vec!["java".into(), "-cp".into(), jars, source("Load.java")],
            speaks_zookeeper: true,
            warm_up: Duration::from_secs(10),
        })
    }

    pub(super) fn start(&self, ensemble: &Ensemble, words: &str) -> Result<Program> {
        let servers = if self.speaks_zookeeper {
            ensemble.servers()
        } else {
            [0, 1, 2].map(|at| ensemble.http(at).to_string()).join(",")
        };
        let mut child = Command::new(&self.command[0])
            .args(&self.command[1..])
            .arg(servers)
            .args(words.split(' '))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let output = BufReader::new(child.stdout.take().context("the load has no output")?);
        let (sender, lines) = channel();
        thread::spawn(move || {
            output
                .lines()
                .map_while(Result::ok)
                .try_for_each(|it| sender.send(it))
        });
        Ok(Program { child, lines })
    }
}

/// A running load, which is killed when it is dropped.
pub(super) struct Program {
    child: Child,
    lines: Receiver<String>,
}

impl Program {
    pub(super) fn ask(&mut self) -> Result<f64> {
        writeln!(self.child.stdin.as_ref().context("the load has no input")?)?;
        let line = self
            .lines
            .recv_timeout(ANSWER_LIMIT)
            .context("the load did not answer")?;
        line.parse().context(line)
    }

    /// The kernel's count, over all of the program's connections.
    pub(super) fn received_bytes(&self) -> Result<f64> {
        let sockets = Command::new("ss").arg("-tinpO").output();
        let sockets = String::from_utf8(sockets.context("install iproute2 for `ss`")?.stdout)?;
        let owner = format!("pid={},", self.child.id());
        let bytes = sockets
            .lines()
            .filter(|line| line.contains(&owner))
            .flat_map(str::split_whitespace)
            .filter_map(|word| word.strip_prefix("bytes_received:")?.parse::<f64>().ok())
            .sum();
        ensure!(bytes > 0.0, "`ss` shows no connection of the load");
        Ok(bytes)
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
