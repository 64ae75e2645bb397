//! Where `zkServer.sh` finds the settings, the pid file and the log.

use std::collections::BTreeMap;
use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, ensure};
use otterkeeper_server::settings::control::{ScriptVariables, data_dir};
use otterkeeper_server::settings::{Settings, Surroundings};

/// Where Debian's package, other packages and the official image keep `zoo.cfg`.
const USUAL_FOLDERS: [&str; 3] = ["/etc/zookeeper/conf", "/etc/zookeeper", "/conf"];

pub(super) struct Layout {
    pub(super) zoo_cfg: PathBuf,
    /// `ZOOCFGDIR`.
    folder: PathBuf,
    /// The ZooKeeper installation whose `bin` holds a link to the script.
    home: Option<PathBuf>,
    /// `ZOOBINDIR`.
    bin: Option<PathBuf>,
    variables: ScriptVariables,
}

impl Layout {
    pub(super) fn find(
        folder: Option<&Path>,
        script: Option<&Path>,
        file: Option<&Path>,
    ) -> anyhow::Result<Self> {
        let bin = script.and_then(|script| std::path::absolute(script).ok());
        let bin = bin.and_then(|script| Some(script.parent()?.to_owned()));
        let prefix = bin.as_ref().map(|bin| bin.join(".."));
        let installed = prefix.as_ref().and_then(|prefix| {
            let folders = ["conf", "etc/zookeeper"].map(|name| prefix.join(name));
            folders.into_iter().find(|folder| folder.is_dir())
        });
        let home = prefix.filter(|prefix| prefix.join("conf").is_dir());
        let beside_file = file.and_then(Path::parent);
        let beside_file = beside_file.filter(|folder| !folder.as_os_str().is_empty());
        let mut usual = USUAL_FOLDERS.into_iter().map(Path::new);
        let folder = (folder.or(installed.as_deref()).or(beside_file))
            .or_else(|| usual.find(|folder| folder.join("zoo.cfg").exists()))
            .unwrap_or(Path::new(USUAL_FOLDERS[0]));
        let mut values = environment();
        values.insert("ZOOCFGDIR".into(), folder.display().to_string());
        if let Some(bin) = &bin {
            values.insert("ZOOBINDIR".into(), bin.display().to_string());
            values.insert(
                "ZOOKEEPER_PREFIX".into(),
                bin.join("..").display().to_string(),
            );
        }
        let variables = ScriptVariables::read(folder, values)?;
        let zoo_cfg = match file {
            Some(path) if beside_file.is_some() => path.to_owned(),
            Some(name) => folder.join(name),
            None => folder.join(variables.get("ZOOCFG")?.unwrap_or("zoo.cfg")),
        };
        Ok(Self {
            zoo_cfg,
            folder: folder.to_owned(),
            home,
            bin,
            variables,
        })
    }

    /// The file that `--check --save` wrote and its settings, if they replace `zoo.cfg`.
    pub(super) fn saved(&self) -> Option<(PathBuf, Settings)> {
        // The server reports a file that is not valid.
        let file = PathBuf::from(self.variables.get("OTTERKEEPER_CONFIG").ok()??);
        let settings = Settings::default().over_file(Some(&file)).ok()?;
        settings.is_pinned().then_some((file, settings))
    }

    /// The server's settings file, and the flag for it.
    pub(super) fn source(&self) -> (&'static str, PathBuf) {
        match self.saved() {
            Some((file, _)) => ("--config", file),
            None => ("--zoo-cfg", self.zoo_cfg.clone()),
        }
    }

    /// The command that runs the server. The scripts can give it settings as `OTTERKEEPER_*`
    /// variables.
    pub(super) fn server(&self) -> anyhow::Result<Command> {
        let mut command = Command::new(env::current_exe()?);
        let (flag, file) = self.source();
        command.args(["serve", flag]).arg(file);
        command.env("ZOOCFGDIR", &self.folder);
        command.envs(self.bin.iter().map(|bin| ("ZOOBINDIR", bin)));
        for name in self.variables.assigned() {
            if name.starts_with("OTTERKEEPER_") {
                command.env(name, self.variables.get(name)?.unwrap_or_default());
            }
        }
        Ok(command)
    }

    /// ZooKeeper's own pid file, because service units and watchdogs name it.
    pub(super) fn pid_file(&self) -> anyhow::Result<PathBuf> {
        Ok(match self.variables.get("ZOOPIDFILE")? {
            Some(file) => file.into(),
            None => self.data_dir()?.join("zookeeper_server.pid"),
        })
    }

    pub(super) fn log_file(&self) -> anyhow::Result<PathBuf> {
        let folder = match (self.variables.get("ZOO_LOG_DIR")?, &self.home) {
            (Some(folder), _) => folder.into(),
            (None, Some(home)) => home.join("logs"),
            (None, None) => self.data_dir()?,
        };
        Ok(folder.join("otterkeeper-server.out"))
    }

    /// Operators set this variable so that a volume that failed to mount does not start an empty
    /// server.
    pub(super) fn check_data_dir(&self) -> anyhow::Result<()> {
        if (self.variables.get("ZOO_DATADIR_AUTOCREATE_DISABLE")?).is_none() {
            return Ok(());
        }
        let data = self.data_dir()?;
        ensure!(
            data.join("version-2").is_dir() || data.join("otterkeeper").is_dir(),
            "the data directory {} is missing or empty, and ZOO_DATADIR_AUTOCREATE_DISABLE is set",
            data.display()
        );
        Ok(())
    }

    fn data_dir(&self) -> anyhow::Result<PathBuf> {
        if let Some((_, saved)) = self.saved()
            && let Some(folder) = saved.given("zookeeper-data-dir")
        {
            return Ok(folder.into());
        }
        let missing = || format!("{} has no dataDir", self.zoo_cfg.display());
        data_dir(&self.zoo_cfg, &surroundings())?.with_context(missing)
    }
}

/// The environment alone, without flags.
pub(super) fn surroundings() -> Surroundings<'static> {
    Surroundings {
        variables: environment(),
        ignored: &[],
        given: &|_| None,
    }
}

fn environment() -> BTreeMap<String, String> {
    let text = |text: OsString| text.to_string_lossy().into_owned();
    let variables = env::vars_os().map(|(name, value)| (text(name), text(value)));
    variables.collect()
}
