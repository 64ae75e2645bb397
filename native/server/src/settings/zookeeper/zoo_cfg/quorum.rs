//! What the servers of a running ensemble require of each other, and therefore of a mirror.

use std::path::Path;

use anyhow::{Context, anyhow, bail};

use super::draft::Surroundings;
use super::steps::tls::{take_store, verifies_member_hosts};
use super::{jvm, launchers, sources};
use crate::security::{Secret, StoreFile};

/// The `ssl.quorum.*` settings of an ensemble with `sslQuorum`.
pub(crate) struct QuorumTls {
    pub(crate) key_store: StoreFile,
    pub(crate) trust_store: StoreFile,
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
                "{}: {} makes the leader require SASL from its observers, which the mirror does \
                 not support: turn it off with a rolling restart, or replace ZooKeeper in place \
                 with `otterkeeper serve --zoo-cfg`",
                entry.origin,
                entry.key
            );
        }
        let Some(cause) = draft.take_on("sslQuorum") else {
            return Ok(None);
        };
        let flags = launchers::flags(&mut draft, path)?;
        jvm::add_properties(&mut draft, &flags);
        let mut store = |name: &str| {
            let key = format!("ssl.quorum.{name}");
            let store = take_store(&mut draft, &cause, &key, "");
            let store = store
                .with_context(|| format!("{}: sslQuorum needs {key}.location", cause.origin))?;
            let password = store.password.as_deref().map(Secret::read).transpose();
            anyhow::Ok(StoreFile {
                path: store.location.into(),
                password: password.map_err(|why| anyhow!("the password of {key} {why}"))?,
            })
        };
        let (key_store, trust_store) = (store("keyStore")?, store("trustStore")?);
        Ok(Some(Self {
            key_store,
            trust_store,
            verifies_host: verifies_member_hosts(&mut draft),
        }))
    }
}
