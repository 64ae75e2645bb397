//! What `zkServer.sh` itself reads from ZooKeeper's files. Nothing is refused here, so that a
//! server can still be stopped after a bad edit.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::draft::{Draft, Surroundings};
use super::launchers::SCRIPTS;
use super::shell::{Shell, UNKNOWN};
use super::steps::members;
use super::{latin1, sources};
use crate::os::address::is_any;
use crate::settings::Settings;

/// The variables of the shell after `zookeeper-env.sh` and `java.env`.
pub struct ScriptVariables(Shell);

impl ScriptVariables {
    /// Follows the scripts in `folder`, starting from these variables.
    pub fn read(folder: &Path, values: BTreeMap<String, String>) -> anyhow::Result<Self> {
        let mut shell = Shell::new(values);
        for name in SCRIPTS {
            let path = folder.join(name);
            if let Some(script) = latin1::read_if_present(&path)? {
                // The server reports errors in the script. Here, the PID file of a running server
                // must still be found.
                let (file, before) = (path.display().to_string(), shell.clone());
                if shell.follow(&script, &file).is_err() {
                    shell = before;
                    let _ = shell.follow_leniently(&script, &file);
                }
            }
        }
        Ok(Self(shell))
    }

    /// A variable, unless it is empty.
    ///
    /// # Errors
    /// If only running the script would yield its value.
    pub fn get(&self, name: &str) -> anyhow::Result<Option<&str>> {
        let value = self.0.values.get(name).map_or("", String::as_str);
        if value.contains(UNKNOWN) {
            let origin = self.0.origins.get(name).map_or("", String::as_str);
            anyhow::bail!("{origin}: {name} is computed by the shell: use a literal value");
        }
        Ok(Some(value).filter(|value| !value.is_empty()))
    }

    /// The names of the variables that the scripts assign.
    pub fn assigned(&self) -> impl Iterator<Item = &str> {
        self.0.origins.keys().map(String::as_str)
    }
}

/// The port at which `zkServer.sh status` asks.
pub struct StatusPort {
    pub host: String,
    pub port: u16,
    pub is_secure: bool,
}

impl StatusPort {
    /// The plain client port, or else the secure one.
    pub fn read(path: &Path, around: &Surroundings) -> anyhow::Result<Option<Self>> {
        let mut draft = sources::collect(path, around)?;
        if let Some(plain) = Self::take(&mut draft, "clientPort", false) {
            return Ok(Some(plain));
        }
        let ensemble = members::identify(&mut draft)?;
        let listed = ensemble.own_line().and_then(|(line, _)| {
            let (host, port) = (line.client_host.clone(), line.client_port?);
            Some(Self::new(host, port, false))
        });
        Ok(listed.or_else(|| Self::take(&mut draft, "secureClientPort", true)))
    }

    /// The same for a server that starts from saved settings.
    pub fn of(settings: &Settings) -> Option<Self> {
        let (host, port) = settings.given("zk-listen")?.rsplit_once(':')?;
        let is_secure = settings.given("tls-cert").is_some()
            && settings
                .given("zk-tls")
                .is_none_or(|mode| mode == "required");
        Some(Self::new(Some(host.into()), port.parse().ok()?, is_secure))
    }

    /// HOST:PORT.
    pub fn address(&self) -> String {
        let Self { host, port, .. } = self;
        if host.contains(':') {
            format!("[{host}]:{port}")
        } else {
            format!("{host}:{port}")
        }
    }

    fn take(draft: &mut Draft, key: &str, is_secure: bool) -> Option<Self> {
        let port = u16::try_from(draft.take_number(key)?.0).ok()?;
        let host = draft.take(&format!("{key}Address"));
        Some(Self::new(host.map(|entry| entry.value), port, is_secure))
    }

    fn new(host: Option<String>, port: u16, is_secure: bool) -> Self {
        let host = host.filter(|host| !host.is_empty() && !is_any(host));
        let host = host.as_deref().unwrap_or("localhost");
        Self {
            host: host.trim_matches(['[', ']']).to_owned(),
            port,
            is_secure,
        }
    }
}

/// ZooKeeper's `dataDir`.
pub fn data_dir(path: &Path, around: &Surroundings) -> anyhow::Result<Option<PathBuf>> {
    let entry = sources::collect(path, around)?.take("dataDir");
    let value = entry.map(|entry| entry.value);
    Ok(value.filter(|value| !value.is_empty()).map(PathBuf::from))
}
