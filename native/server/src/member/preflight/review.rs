//! `serve --check`: checks a start, and compares it with the ZooKeeper that it would replace.

use std::env::set_current_dir;
use std::path::{Path, PathBuf, absolute};

use anyhow::{bail, ensure};
use nix::unistd::geteuid;
use otterkeeper_node::lifecycle::Intent;

use super::old_unit::{OldServer, OldUnits};
use super::preview::{Preview, client_port, describe};
use super::running::RunningMember;
use super::{check, same_server};
use crate::member::Launch;
use crate::member::start::Start;
use crate::migration::follower::Follower;
use crate::migration::live_process;
use crate::migration::probe::Served;
use crate::os::address::port_of;
use crate::os::quoting::{inline, shell_word};
use crate::os::{Owner, is_same_file};
use crate::settings::control::StatusPort;
use crate::settings::zookeeper::losses::{self, Loss};
use crate::settings::{Running, Service, Settings, Setup, Surroundings, ZooCfg};
use crate::storage::identity::Identity;

const INVISIBLE: &str = "no ZooKeeper process is visible. Run this beside it, as its user";

/// The options of the check.
#[derive(clap::Args, Clone)]
pub struct Review {
    /// With --check: save the running server's settings to a new file for --config.
    #[arg(long, requires = "check", value_name = "FILE")]
    save: Option<PathBuf>,
    /// With --check: pass although this setting falls short of the running server's.
    #[arg(
        long,
        requires = "check",
        value_name = "SETTING",
        value_delimiter = ','
    )]
    accept_loss: Vec<String>,
    /// With --check: pass although the running server's process cannot be read, or its argument or
    /// JAAS file has changed since it started.
    #[arg(long, requires = "check")]
    accept_unverified: bool,
    /// With --check: pass although a systemd unit requires ZooKeeper's.
    #[arg(long, requires = "check")]
    accept_dependents: bool,
    /// With --check: also print minor differences, and the keys that have no effect.
    #[arg(long, requires = "check")]
    verbose: bool,
}

impl Review {
    #[must_use]
    pub const fn saves(&self) -> bool {
        self.save.is_some()
    }

    /// Whether it saves the settings of the packaged service.
    pub fn is_for_service(&self) -> anyhow::Result<bool> {
        Ok(self.service()?.is_some())
    }

    fn service(&self) -> anyhow::Result<Option<Service>> {
        self.save.as_deref().map_or(Ok(None), Service::of)
    }

    /// Returns the member's flags overridden by the operator's, and changes to the member's working
    /// directory.
    pub fn continue_member(
        &mut self,
        member: &RunningMember,
        given: Settings,
        flags: Settings,
    ) -> anyhow::Result<Settings> {
        let settings = given.over_member(flags, &member.process, &self.accept_loss)?;
        self.save = self.save.take().map(absolute).transpose()?;
        // If that directory is gone, no relative path may lead into the operator's.
        set_current_dir(&member.process.directory).or_else(|_| set_current_dir("/"))?;
        Ok(settings)
    }

    /// Returns the verdict as comments, followed by the settings as TOML. With a `member`, the
    /// other arguments are those of its process.
    pub fn run(
        &self,
        given: &Settings,
        zoo_cfg: Option<&Path>,
        around: &Surroundings,
        follower: Option<Follower>,
        member: Option<&RunningMember>,
    ) -> anyhow::Result<String> {
        let intent = follower.as_ref().map_or(Intent::Serve, Follower::intent);
        ensure!(
            self.save.is_none() || intent == Intent::Serve,
            "a mirror has no --save"
        );
        let found = match zoo_cfg {
            _ if intent != Intent::Serve || member.is_some() => Ok(None),
            Some(path) => live_process::find(zoo_cfg, StatusPort::read(path, around)?),
            None if given.given("zookeeper-data-dir").is_some() => {
                live_process::find(None, StatusPort::of(given))
            }
            None => Ok(None),
        };
        let running = found.as_ref().ok().and_then(Option::as_ref);
        // Only a saved file can bring the flags of the process to the start.
        let cfg = match (zoo_cfg, running) {
            (Some(path), Some(it)) if self.save.is_some() => ZooCfg::observed(path, around, it)?,
            (Some(path), _) => ZooCfg::read(path, around)?,
            (None, _) => ZooCfg::default(),
        };
        let mut settings = given.clone().over_zoo_cfg(&cfg);
        if self.save.is_some() && given.given("listen").is_none() {
            settings.fix_http_port()?;
        }
        if let Some(RunningMember { process, .. }) = member {
            settings.keep_kerberos_config(process);
            let commands = settings.given("commands-listen").and_then(port_of);
            if commands.is_some_and(|port| !process.listens_on(port)) {
                settings.close_admin_server(&cfg);
            }
        }
        let service = self.service()?;
        if let Some(service) = &service {
            service.adopt(&mut settings, given)?;
        }
        // Otherwise, nobody could administer the service.
        let has_new_token = self.saves() && settings.generate_admin_token()?;
        let launch = Launch::new(settings, cfg, follower)?;
        let mut settings = launch.settings;
        let (server, mut predecessor) = (&launch.server, launch.server.predecessor.clone());
        let warnings = check::files(server)?;
        let start = Start::check(server, &intent)?;
        let is_swap = intent == Intent::Serve && start.is_swap();
        let is_move = self.saves() && start.has_cluster;
        let mut preview = Preview::default();
        if intent == Intent::Serve {
            let port = client_port(server, &start);
            if is_swap {
                same_server::check(server, port.as_ref(), running, around.ignored)?;
                self.accept_doubts(&found)?;
            }
            preview = Preview::new(server, start, port.as_ref(), running)?;
        }

        let mut lines = Vec::new();
        match &found {
            _ if !is_swap => {}
            Ok(Some(running)) => {
                let accepted = self.accept(losses::find(running, around, &settings, server)?)?;
                lines.extend(evidence(running, zoo_cfg, preview.confirmed));
                lines.extend(accepted);
            }
            Ok(None) => lines.extend(unverified(INVISIBLE, preview.confirmed)),
            Err(why) => lines.extend(unverified(why, preview.confirmed)),
        }
        if is_move || member.is_some() {
            lines.push(self.origin_of_flags(server, member)?);
        }
        let old_server = if is_swap {
            Some(OldServer::ZooKeeper(
                running.map(|zookeeper| zookeeper.process.pid),
            ))
        } else {
            let is_moved = is_move && service.is_some() && predecessor.data_dir.is_some();
            is_moved.then_some(OldServer::Member(member.map(RunningMember::pid)))
        };
        let root = service.as_ref().map(|service| &*service.root);
        let units = old_server.map(|old| OldUnits::check(old, root, self.accept_dependents));
        let units = units.transpose()?.unwrap_or_default();
        let mut notes = launch.notes;
        if let Some(path) = &self.save {
            predecessor.least_zxid = predecessor.least_zxid.max(preview.zxid);
            let evidence = Vec::from_iter(lines.iter().map(|line| inline(line)));
            if let Some(service) = &service {
                let old_unit = units.to_block.as_deref();
                lines.extend(service.save(&mut settings, &predecessor, &evidence, old_unit)?);
            } else {
                // The server will run as ZooKeeper's user, who could not read a file of root.
                let owner = running.map(|running| running.process.owner);
                let owner = owner.or(member.map(|member| member.process.owner));
                let owner = owner.or_else(|| Owner::of(predecessor.data_dir.as_ref()?));
                let owner = owner.filter(|_| geteuid().is_root());
                settings
                    .clone()
                    .save(&predecessor, &evidence, path, owner)?;
                lines.push(format!(
                    "saved: start with `otterkeeper serve --config {}`",
                    shell_word(path.display())
                ));
            }
            let path = path.display();
            if has_new_token {
                notes.push(format!(
                    "administrators must pass --admin-token @{path}.admin-token"
                ));
            }
        }
        lines.extend(units.lines);
        lines.extend([preview.plan, warnings, notes, preview.differences].concat());
        if self.verbose {
            lines.extend([preview.details, launch.unused_keys].concat());
        }
        let comments = lines.iter().map(|line| format!("# {}\n", inline(line)));
        Ok(comments.chain([settings.to_toml()]).collect())
    }

    /// Says whether the saved settings of a member include its flags and variables.
    fn origin_of_flags(
        &self,
        server: &Setup,
        member: Option<&RunningMember>,
    ) -> anyhow::Result<String> {
        if let Some(member) = member {
            let (pid, data) = (member.pid(), member.data().display());
            ensure!(
                member.uses(&server.data),
                "the running member (process {pid}) keeps its data in {data}, but the plan uses \
                 {}: wait until it has joined its cluster, and undo any edit that it has not read",
                server.data.display()
            );
            return Ok(format!(
                "the flags and variables are those of the running member (process {pid})"
            ));
        }
        let is_running = Identity::of_stopped(&server.data).is_err();
        ensure!(
            !is_running || self.accept_unverified || !cfg!(target_os = "linux"),
            "this member is running, but its process cannot be read, and its flags may demand a \
             login. Run the check beside it, as its user or as root. To go ahead anyway, pass \
             --accept-unverified"
        );
        Ok("warning: the member's own flags and variables are unknown, because its process is not \
            visible. Unless you have passed them all again, it loses their logins and secrets: \
            run this while the member is running"
            .into())
    }

    /// Fails if a process was found whose settings are uncertain, unless the operator accepts that.
    fn accept_doubts(&self, found: &Result<Option<Running>, String>) -> anyhow::Result<()> {
        let doubts = match found {
            Ok(Some(running)) => &running.doubts[..],
            Ok(None) => &[],
            Err(why) => core::slice::from_ref(why),
        };
        ensure!(
            doubts.is_empty() || self.accept_unverified,
            "the running ZooKeeper may have other settings than the plan, such as a demand for a \
             login:\n  {}\nRun the check as its user, and restart ZooKeeper if its files have \
             changed. To go ahead anyway, pass --accept-unverified",
            doubts.join("\n  ")
        );
        Ok(())
    }

    /// Fails unless the operator has accepted every loss.
    fn accept(&self, losses: Vec<Loss>) -> anyhow::Result<Vec<String>> {
        let (accepted, refused): (Vec<_>, Vec<_>) = losses.into_iter().partition(|loss| {
            self.accept_loss
                .iter()
                .any(|accepted| accepted == loss.setting)
        });
        let line = |loss: &Loss| format!("--{}: {}", loss.setting, loss.text);
        if refused.is_empty() {
            return Ok(accepted
                .iter()
                .map(|loss| format!("accepted loss of {}", line(loss)))
                .collect());
        }
        bail!(
            "the plan falls short of the running ZooKeeper:\n  {}\n\
             To keep what it has, check its --zoo-cfg with --save FILE and without overriding \
             these settings, then start with --config FILE. To do without, pass --accept-loss {}",
            Vec::from_iter(refused.iter().map(line)).join("\n  "),
            Vec::from_iter(refused.iter().map(|loss| loss.setting)).join(",")
        )
    }
}

fn evidence(running: &Running, zoo_cfg: Option<&Path>, confirmed: Option<Served>) -> Vec<String> {
    let mut process = format!("process {}", running.process.pid);
    if let Some([major, minor, patch]) = running.version {
        process += &format!(", version {major}.{minor}.{patch}");
    }
    if zoo_cfg.is_some_and(|file| !is_same_file(file, &running.file)) {
        process += &format!(", started with {}", running.name);
    }
    if running.process.predates(&running.file) {
        process += "; not verified: the keys that it read before its file was last edited";
    }
    let mut lines = vec![match confirmed.map(describe) {
        Some(state) if running.doubts.is_empty() => {
            format!("the running ZooKeeper agrees: {state} ({process})")
        }
        Some(state) => format!("the files match the running ZooKeeper's {state} ({process})"),
        None => format!(
            "ZooKeeper's flags, ports, members and directories were compared ({process}), but it \
             does not answer `srvr`, so its files may be incomplete"
        ),
    }];
    lines.extend(
        running
            .doubts
            .iter()
            .map(|doubt| format!("not verified: {doubt}")),
    );
    lines
}

fn unverified(why: &str, confirmed: Option<Served>) -> [String; 2] {
    [
        format!(
            "not verified: ZooKeeper's members, directories, flags, ports and four-letter words, \
             because {why}"
        ),
        match confirmed {
            Some(it) => format!("the files match the running ZooKeeper's {}", describe(it)),
            None => "ZooKeeper does not answer `srvr`, so these may not be its files".into(),
        },
    ]
}
