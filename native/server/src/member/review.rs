//! `serve --check`: judges a start, and compares it with the ZooKeeper that it would replace.

use std::path::{Path, PathBuf};

use anyhow::{bail, ensure};
use nix::unistd::geteuid;
use otterkeeper_node::lifecycle::Intent;

use super::preview::{Preview, describe};
use super::start::Start;
use super::{Launch, check};
use crate::migration::follower::Follower;
use crate::migration::live_process;
use crate::migration::probe::Served;
use crate::os::Owner;
use crate::settings::control::StatusPort;
use crate::settings::losses::{self, Loss};
use crate::settings::{Running, Settings, Surroundings, ZooCfg};

const VERDICT_LINES: usize = 15;

/// The options of the check.
#[derive(clap::Args, Clone)]
pub struct Review {
    /// With --check: save the settings of the running ZooKeeper to a new file for --config.
    #[arg(long, requires = "check", value_name = "FILE")]
    save: Option<PathBuf>,
    /// With --check: pass although this setting falls short of the running ZooKeeper's.
    #[arg(
        long,
        requires = "check",
        value_name = "SETTING",
        value_delimiter = ','
    )]
    accept_loss: Vec<String>,
    /// With --check: also print minor differences, and the keys that have no effect.
    #[arg(long, requires = "check")]
    verbose: bool,
}

impl Review {
    /// Returns the verdict as comments, followed by the settings as TOML.
    pub fn run(
        &self,
        given: &Settings,
        zoo_cfg: Option<&Path>,
        around: &Surroundings,
        follower: Option<Follower>,
    ) -> anyhow::Result<String> {
        let intent = follower.as_ref().map_or(Intent::Serve, Follower::intent);
        ensure!(
            self.save.is_none() || intent == Intent::Serve,
            "a mirror has no --save"
        );
        let running = match zoo_cfg {
            _ if intent != Intent::Serve => None,
            Some(path) => Some(live_process::find(zoo_cfg, StatusPort::read(path, around)?)),
            None => given
                .given("zookeeper-data-dir")
                .map(|_| live_process::find(None, StatusPort::of(given))),
        };
        // Only a saved file can bring the flags of the process to the start.
        let cfg = match (zoo_cfg, &running) {
            (Some(path), Some(Ok(it))) if self.save.is_some() => {
                ZooCfg::observed(path, around, it)?
            }
            (Some(path), _) => ZooCfg::read(path, around)?,
            (None, _) => ZooCfg::default(),
        };
        let settings = given.clone().over_zoo_cfg(&cfg);
        let launch = Launch::new(settings.clone(), cfg, follower)?;
        let (server, mut predecessor) = (&launch.server, launch.server.predecessor.clone());
        let warnings = check::files(server)?;
        let start = Start::check(server, &intent)?;
        let mut preview = Preview::default();
        if intent == Intent::Serve {
            preview = Preview::new(server, start)?;
        }

        let mut lines = Vec::new();
        match running.filter(|_| preview.is_swap) {
            Some(Ok(running)) => {
                let accepted = self.accept(losses::find(&running, around, &settings, server)?)?;
                lines.push(evidence(&running, preview.confirmed));
                lines.extend(accepted);
            }
            Some(Err(why)) => lines.extend(unverified(&why, preview.confirmed)),
            None => {}
        }
        if let Some(path) = &self.save {
            predecessor.least_zxid = predecessor.least_zxid.max(preview.zxid);
            // The server will run as ZooKeeper's user, who could not read a private file of root.
            let owner = predecessor.data_dir.as_deref().and_then(Owner::of);
            let owner = owner.filter(|_| geteuid().is_root());
            settings.clone().save(&predecessor, &lines, path, owner)?;
            lines.push(format!(
                "saved: start with `otterkeeper serve --config {}`",
                path.display()
            ));
        }
        lines.extend([preview.plan, warnings, launch.notes, preview.differences].concat());
        if self.verbose {
            lines.extend([preview.details, launch.unused_keys].concat());
        } else if lines.len() > VERDICT_LINES {
            let more = lines.split_off(VERDICT_LINES - 1).len();
            lines.push(format!(
                "{more} more points affect this deployment: see --verbose"
            ));
        }
        let comments = lines.iter().map(|line| format!("# {line}\n"));
        Ok(comments.chain([settings.to_toml()]).collect())
    }

    /// Fails unless the operator has accepted every loss.
    fn accept(&self, losses: Vec<Loss>) -> anyhow::Result<Vec<String>> {
        let (accepted, refused): (Vec<_>, Vec<_>) = losses
            .into_iter()
            .partition(|loss| self.accept_loss.iter().any(|it| it == loss.setting));
        let line = |loss: &Loss| format!("--{}: {}", loss.setting, loss.text);
        if refused.is_empty() {
            return Ok(accepted
                .iter()
                .map(|it| format!("accepted loss of {}", line(it)))
                .collect());
        }
        bail!(
            "the plan falls short of the running ZooKeeper:\n  {}\n\
             To keep what it has, check its --zoo-cfg with --save FILE and without overriding \
             these settings, then start with --config FILE. To do without, pass --accept-loss {}",
            Vec::from_iter(refused.iter().map(line)).join("\n  "),
            Vec::from_iter(refused.iter().map(|it| it.setting)).join(",")
        )
    }
}

fn evidence(running: &Running, confirmed: Option<Served>) -> String {
    let mut process = format!("process {}", running.process.pid);
    if let Some([major, minor, patch]) = running.version {
        process += &format!(", version {major}.{minor}.{patch}");
    }
    if running.is_file_newer() {
        process += "; not verified: the keys that it read before its file was last edited";
    }
    match confirmed {
        Some(it) => format!("the running ZooKeeper agrees: {} ({process})", describe(it)),
        None => format!(
            "ZooKeeper's flags and ports were compared ({process}), but it does not answer \
             `srvr`, so these may not be its files"
        ),
    }
}

fn unverified(why: &str, confirmed: Option<Served>) -> [String; 2] {
    [
        format!(
            "not verified: ZooKeeper's flags, version, ports and four-letter words, because \
             {why}. Run this beside it, as its user"
        ),
        match confirmed {
            Some(it) => format!("the files match the running ZooKeeper's {}", describe(it)),
            None => "ZooKeeper does not answer `srvr`, so these may not be its files".into(),
        },
    ]
}
