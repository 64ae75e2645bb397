//! The load programs, one for each client library. All take `SERVERS PATH KIND CLIENTS [WORKERS
//! BACKLOG]`, answer each line of input with a number, and exit when their input ends.

use core::time::Duration;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;
use xtask::step::Step;
use xtask::{install, npm};

use crate::ensemble::Ensemble;
use crate::folder;
use crate::program::Program;

#[derive(Clone)]
pub(super) struct Library {
    command: Vec<PathBuf>,
    speaks_zookeeper: bool,
    /// Time for a just-in-time compiler to do its work.
    pub(super) warm_up: Duration,
}

fn source(name: &str) -> PathBuf {
    xtask::root().join("xtask/versus/src/recipes").join(name)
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
        Ok(Self::built(&xtask::target("release/examples/load")))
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
        let jars = install::zookeeper::install()?.join("*");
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
        let mut command = Command::new(&self.command[0]);
        command.args(&self.command[1..]).arg(servers);
        Program::start(command.args(words.split(' ')))
    }
}
