//! Which member and which data directory a command means. The server's own settings can specify
//! them, so that nobody has to guess.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use clap::builder::Resettable;
use clap::error::ErrorKind;
use clap::{Args, FromArgMatches};
use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::lifecycle::{Intent, Uid};
use otterkeeper_node::node::Inheritance;
use otterkeeper_node::service::tree::Tree;
use otterkeeper_server::os;
use otterkeeper_server::settings::{Settings, Surroundings, ZooCfg, memory_warning};
use otterkeeper_server::storage::new_cluster;

/// The files with a server's settings.
#[derive(clap::Args, Clone)]
pub(crate) struct SettingsFiles {
    /// TOML file with the server's settings. Flags and environment variables take precedence.
    #[arg(long, env = "OTTERKEEPER_CONFIG", value_name = "FILE")]
    config: Option<PathBuf>,
    /// ZooKeeper configuration file (zoo.cfg). All other settings take precedence over it. If the
    /// file does not exist, the environment variables of ZooKeeper's container image are used.
    #[arg(long, env = "OTTERKEEPER_ZOO_CFG", value_name = "FILE")]
    zoo_cfg: Option<PathBuf>,
    /// Key in --zoo-cfg to ignore, such as an unsupported one. Can be repeated.
    #[arg(
        long,
        env = "OTTERKEEPER_ZOO_CFG_IGNORE",
        value_name = "KEY",
        value_delimiter = ','
    )]
    zoo_cfg_ignore: Vec<String>,
}

impl SettingsFiles {
    /// The settings from the files, overridden by `flags`, and the rest of what `zoo.cfg` contains.
    pub(crate) fn below(&self, flags: Settings) -> anyhow::Result<(Settings, ZooCfg)> {
        self.merge(flags, ZooCfg::read)
    }

    /// The settings of the files and variables, for a command that serves no clients.
    pub(crate) fn read(&self) -> anyhow::Result<Settings> {
        Ok(self.merge(from_variables()?, ZooCfg::place)?.0)
    }

    /// The data directory of a server with these flags, if they and the files name one.
    pub(crate) fn data(&self, flags: &Settings) -> Option<PathBuf> {
        let merged = || Some(self.merge(flags.clone(), ZooCfg::place).ok()?.0);
        let data = |settings: &Settings| settings.given("data").map(PathBuf::from);
        data(flags).or_else(|| data(&merged()?))
    }

    /// The values of `--config` and `--zoo-cfg`.
    pub(crate) fn paths(&self) -> [Option<&Path>; 2] {
        [self.config.as_deref(), self.zoo_cfg.as_deref()]
    }

    fn merge(
        &self,
        flags: Settings,
        translate: fn(&Path, &Surroundings) -> anyhow::Result<ZooCfg>,
    ) -> anyhow::Result<(Settings, ZooCfg)> {
        self.with_sources(flags, |given, zoo_cfg, around| {
            let cfg = zoo_cfg.map(|file| translate(file, around)).transpose()?;
            let cfg = cfg.unwrap_or_default();
            Ok((given.clone().over_zoo_cfg(&cfg), cfg))
        })
    }

    /// Calls `read` with the operator's own settings, and with what is needed to read ZooKeeper's.
    pub(crate) fn with_sources<T>(
        &self,
        flags: Settings,
        read: impl FnOnce(&Settings, Option<&Path>, &Surroundings) -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        let text = |text: OsString| text.to_string_lossy().into_owned();
        let variables = std::env::vars_os().map(|(name, value)| (text(name), text(value)));
        self.with_variables(flags, variables.collect(), read)
    }

    /// The same in the environment of another process.
    pub(crate) fn with_variables<T>(
        &self,
        flags: Settings,
        variables: BTreeMap<String, String>,
        read: impl FnOnce(&Settings, Option<&Path>, &Surroundings) -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        let settings = flags.over_file(self.config.as_ref())?;
        ensure!(
            !settings.is_pinned() || self.zoo_cfg.is_none(),
            "the settings in --config are pinned, and replace ZooKeeper's: unset --zoo-cfg"
        );
        let around = Surroundings {
            variables,
            ignored: &self.zoo_cfg_ignore,
            given: &|name| settings.given(name).map(str::to_owned),
        };
        read(&settings, self.zoo_cfg.as_deref(), &around)
    }
}

/// The variables that these commands have no flag for. As for `serve`, they take precedence over
/// the files.
fn from_variables() -> anyhow::Result<Settings> {
    let names = ["memory-bytes", "session-max-ms", "peer"];
    let parser = Settings::augment_args(clap::Command::new("serve")).mut_args(|arg| {
        if names.contains(&arg.get_id().as_str()) {
            arg
        } else {
            arg.env(Resettable::Reset)
        }
    });
    Ok(Settings::from_arg_matches(
        &parser.try_get_matches_from(["serve"])?,
    )?)
}

/// Options of the commands that write the data directory of a new cluster.
#[derive(clap::Args)]
pub(crate) struct PlaceArgs {
    /// Member ID.
    #[arg(long, env = "OTTERKEEPER_ID", value_name = "N", value_parser = clap::value_parser!(u64).range(..=NodeId::MAX_SERVER_ID))]
    id: Option<u64>,
    /// Data directory to write. It must not already contain a member's data.
    #[arg(long, env = "OTTERKEEPER_DATA", value_name = "DIR")]
    data: Option<PathBuf>,
    #[command(flatten)]
    files: SettingsFiles,
}

/// A member's ID and data directory.
pub(crate) struct MemberDirectory {
    pub(crate) id: NodeId,
    pub(crate) data: PathBuf,
}

impl PlaceArgs {
    pub(crate) fn zoo_cfg(&self) -> anyhow::Result<ZooCfg> {
        Ok(self.settings()?.1)
    }

    /// The server's limit, or the default if its settings are unusable.
    pub(crate) fn request_bytes(&self) -> u32 {
        self.settings().unwrap_or_default().0.request_bytes()
    }

    /// A warning if a tree exceeds the memory budget of the server that these settings describe.
    pub(crate) fn memory_warning(&self, tree: &Tree) -> Option<String> {
        memory_warning(&self.settings().unwrap_or_default().0, tree)
    }

    pub(crate) fn settings(&self) -> anyhow::Result<(Settings, ZooCfg)> {
        let mut flags = toml::Table::new();
        flags.extend(self.id.map(|id| ("id".into(), id.cast_signed().into())));
        let data = self.data.as_ref().map(|data| data.display().to_string());
        flags.extend(data.map(|data| ("data".into(), data.into())));
        let flags = Settings::try_from(flags).map_err(anyhow::Error::msg)?;
        self.files
            .merge(flags.over(from_variables()?), ZooCfg::place)
    }

    pub(crate) fn place(&self) -> anyhow::Result<MemberDirectory> {
        let (settings, _) = self.settings()?;
        let listed = settings.given("id").and_then(|id| id.parse().ok());
        let id = self.id.or(listed.filter(|id| *id <= NodeId::MAX_SERVER_ID));
        let data = self
            .data
            .clone()
            .or(settings.given("data").map(PathBuf::from));
        match (id, data) {
            (Some(id), Some(data)) => Ok(MemberDirectory {
                id: NodeId::of_server(id),
                data,
            }),
            _ => misused("specify either the server's --config, or --id and --data"),
        }
    }
}

impl MemberDirectory {
    /// Writes a new cluster of this one member.
    pub(crate) fn found(&self, intent: Intent, inheritance: Inheritance) -> anyhow::Result<Uid> {
        let owner = || {
            format!(
                "cannot switch to the user that owns {}",
                self.data.display()
            )
        };
        os::become_owner_of(&self.data).with_context(owner)?;
        new_cluster::write(&self.data, self.id, intent, inheritance)
    }
}

/// Exits with a usage error, as for a missing flag.
pub(crate) fn misused(why: &str) -> ! {
    clap::Error::raw(ErrorKind::MissingRequiredArgument, format!("{why}\n")).exit()
}
