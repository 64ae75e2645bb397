//! Three members of etcd under the same load, if etcd is installed. Its clients speak gRPC, so the load comes from the
//! package `etcd-load`.

use core::time::Duration;
use std::process::Command;
use std::thread;

use anyhow::{Context, Result};
use otterkeeper_rig::member::{Member, zk_addresses};
use serde_json::Value;

use super::ensemble::{launch, members};
use super::{Args, Cell};
use crate::step::Step;

/// How often the first request is tried, and the pause between two attempts.
const ATTEMPTS: u32 = 50;
const PAUSE: Duration = Duration::from_millis(200);

/// Three processes, which end with this value.
pub(super) struct Etcd {
    members: Vec<Member>,
}

/// Builds the load generator.
pub(super) fn build() -> Result<()> {
    let build = ["build", "--release", "-p", "etcd-load"];
    Step::cargo("build the load generator for etcd", &build).run()?;
    Ok(())
}

impl Etcd {
    /// Starts all members with empty data, and waits until they serve.
    pub(super) fn start() -> Result<Self> {
        let folder = super::folder().join("etcd");
        let mut etcd = Self {
            members: members(&folder)?,
        };
        let url = |address: &str| format!("http://{address}");
        let named = |it: &Member| format!("{}={}", it.id, url(&it.http));
        let cluster: Vec<String> = etcd.members.iter().map(named).collect();
        for own in &mut etcd.members {
            let mut command = Command::new("etcd");
            command
                .args(["--name", &own.id.to_string(), "--data-dir"])
                .arg(&own.data);
            for (flag, value) in [
                ("--listen-client-urls", url(&own.zk)),
                ("--advertise-client-urls", url(&own.zk)),
                ("--listen-peer-urls", url(&own.http)),
                ("--initial-advertise-peer-urls", url(&own.http)),
                ("--initial-cluster", cluster.join(",")),
            ] {
                command.args([flag, &value]);
            }
            launch(own, command)?;
        }
        let mut last = None;
        for _ in 0..ATTEMPTS {
            match etcd.load([0, 3, 1, 1, 1]) {
                Ok(_) => return Ok(etcd),
                Err(error) => last = Some(error),
            }
            thread::sleep(PAUSE);
        }
        let error = last.context("no request was sent to etcd")?;
        Err(error.context(format!("etcd is not serving; see {}", folder.display())))
    }

    pub(super) fn measure(&self, cell: &Cell, args: &Args) -> Result<Value> {
        self.load([
            cell.reads_percent,
            cell.connections,
            cell.window,
            args.seconds,
            args.value_bytes,
        ])
    }

    fn load(&self, numbers: [u32; 5]) -> Result<Value> {
        const NAMES: [&str; 5] = [
            "--reads",
            "--connections",
            "--window",
            "--seconds",
            "--value-bytes",
        ];
        let mut command = Command::new(crate::target("release/etcd-load"));
        command.args(["--servers", &zk_addresses(&self.members).join(",")]);
        for (name, number) in NAMES.iter().zip(numbers) {
            command.args([name, &*number.to_string()]);
        }
        super::last_line(command)
    }
}
