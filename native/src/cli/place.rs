//! Which member and which data directory a command means. The server's own settings can say it, so that nobody has to guess.

use std::path::PathBuf;

use anyhow::Context;
use clap::error::ErrorKind;
use otterkeeper_core::base::id::NodeId;
use otterkeeper_core::node::Inheritance;

use crate::config::{Settings, ZooCfg};
use crate::{new_cluster, platform};

/// The files with a server's settings.
#[derive(clap::Args, Clone)]
pub(super) struct SettingsFiles {
    /// TOML file with the server's settings. Flags and environment variables take precedence.
    #[arg(long, env = "OTTERKEEPER_CONFIG", value_name = "FILE")]
    config: Option<PathBuf>,
    /// File with which a ZooKeeper server is started. Its settings count where no other ones are given. Without the file,
    /// the variables of ZooKeeper's container image count.
    #[arg(long, env = "OTTERKEEPER_ZOO_CFG", value_name = "FILE")]
    zoo_cfg: Option<PathBuf>,
}

impl SettingsFiles {
    /// The settings of the files below those of `flags`, and notes on what has no effect among ZooKeeper's.
    pub(super) fn below(&self, flags: Settings) -> anyhow::Result<(Settings, Vec<String>)> {
        let settings = flags.over_file(self.config.as_ref())?;
        let Some(file) = &self.zoo_cfg else {
            return Ok((settings, Vec::new()));
        };
        let cfg = ZooCfg::read(file, |name| std::env::var(name).ok())?;
        Ok((settings.over_zoo_cfg(&cfg), cfg.notes))
    }

    pub(super) fn read(&self) -> anyhow::Result<Settings> {
        Ok(self.below(Settings::default())?.0)
    }
}

/// Options of the commands that write the data directory of a new cluster.
#[derive(clap::Args)]
pub(super) struct PlaceArgs {
    /// Number of the member.
    #[arg(long, env = "OTTERKEEPER_ID", value_name = "N", value_parser = clap::value_parser!(u64).range(1..=255))]
    id: Option<u64>,
    /// Data directory to write, which must hold no member's data.
    #[arg(long, env = "OTTERKEEPER_DATA", value_name = "DIR")]
    data: Option<PathBuf>,
    #[command(flatten)]
    files: SettingsFiles,
}

/// A member's number and data directory.
pub(super) struct Place {
    id: NodeId,
    pub(super) data: PathBuf,
}

impl PlaceArgs {
    pub(super) fn place(&self) -> anyhow::Result<Place> {
        let settings = self.files.read()?;
        let listed = settings.given("id").and_then(|id| id.parse().ok());
        let id = self.id.or(listed.filter(|id| (1..=255).contains(id)));
        let data = self
            .data
            .clone()
            .or(settings.given("data").map(PathBuf::from));
        match (id, data) {
            (Some(id), Some(data)) => Ok(Place {
                id: NodeId(id),
                data,
            }),
            _ => misused("give the server's --config, or --id and --data"),
        }
    }
}

impl Place {
    /// Writes a new cluster of this one member.
    pub(super) fn found(&self, inheritance: Inheritance) -> anyhow::Result<()> {
        let owner = || format!("cannot continue as the owner of {}", self.data.display());
        platform::become_owner_of(&self.data).with_context(owner)?;
        new_cluster::write(&self.data, self.id, inheritance)
    }
}

/// Ends the program as for a missing flag.
pub(super) fn misused(why: &str) -> ! {
    clap::Error::raw(ErrorKind::MissingRequiredArgument, format!("{why}\n")).exit()
}
