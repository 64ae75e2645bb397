//! What the servers of a running ensemble demand of each other, and therefore of a mirror.

use std::path::{Path, PathBuf};

use anyhow::{Context, bail};

use super::draft::{Draft, Surroundings};
use super::{jvm, sources};

/// The `ssl.quorum.*` settings of an ensemble with `sslQuorum`.
pub(crate) struct QuorumTls {
    pub(crate) key_store: PathBuf,
    pub(crate) trust_store: PathBuf,
    pub(crate) verifies_host: bool,
}

impl QuorumTls {
    /// Reads a `zoo.cfg` and Java's flags. `None` if the servers talk without TLS.
    ///
    /// # Errors
    /// If a file cannot be read, a store is not named, or the servers require SASL.
    pub(crate) fn read(path: &Path) -> anyhow::Result<Option<Self>> {
        let variables = std::env::vars_os()
            .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
        let around = Surroundings {
            variables: variables.collect(),
            ignored: &[],
            given: &|_| None,
        };
        let mut draft = sources::collect(path, &around)?;
        // A leader that only offers SASL also accepts an observer without it.
        if let Some(entry) = draft.take_on("quorum.auth.serverRequireSasl") {
            bail!(
                "{}: {} makes the leader demand SASL of its observers, which the mirror does not speak: turn it off with a \
                 rolling restart, or swap the program with `otterkeeper serve --zoo-cfg`",
                entry.origin,
                entry.key
            );
        }
        let Some(cause) = draft.take_on("sslQuorum") else {
            return Ok(None);
        };
        jvm::add_properties(&mut draft, path)?;
        let location = |draft: &mut Draft, store: &str| {
            let key = format!("ssl.quorum.{store}.location");
            let entry = draft.take(&key).filter(|entry| !entry.value.is_empty());
            let entry = entry.with_context(|| format!("{}: sslQuorum needs {key}", cause.origin));
            entry.map(|entry| PathBuf::from(entry.value))
        };
        Ok(Some(Self {
            key_store: location(&mut draft, "keyStore")?,
            trust_store: location(&mut draft, "trustStore")?,
            verifies_host: draft.take_off("ssl.quorum.hostnameVerification").is_none(),
        }))
    }
}
