//! The settings that a running server can change, and which of the others have been changed.

use core::hash::{Hash, Hasher};
use std::fs;
use std::hash::DefaultHasher;

use tracing::Level;

use super::{Preset, SETTINGS, Setting, Settings, Setup};
use crate::driver::shown_limit;

/// The settings that make up a server's `Secrets`, which SIGHUP replaces.
pub(crate) const SECRETS: [&str; 5] = [
    "member-secret",
    "accept-member-secret",
    "admin-token",
    "accept-admin-token",
    "sasl-user",
];

/// The other values that SIGHUP applies.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Reloadable {
    pub(crate) requests_per_second: u32,
    pub(crate) connections: u32,
    pub(crate) connections_per_address: u32,
    pub(crate) leader_priority: u32,
    pub(crate) log_level: Level,
}

impl Reloadable {
    pub(crate) const fn of(setup: &Setup) -> Self {
        Self {
            requests_per_second: setup.node.requests_per_second,
            connections: setup.node.connections,
            connections_per_address: setup.limits.connections_per_address,
            leader_priority: setup.leader_priority,
            log_level: setup.log_level,
        }
    }

    /// The settings' names and values.
    pub(crate) fn listed(&self) -> [(&'static str, String); 5] {
        [
            ("requests-per-second", self.requests_per_second.to_string()),
            ("connections", shown_limit(self.connections).to_string()),
            (
                "connections-per-address",
                shown_limit(self.connections_per_address).to_string(),
            ),
            ("leader-priority", self.leader_priority.to_string()),
            ("log-level", self.log_level.as_str().to_lowercase()),
        ]
    }
}

/// The value of each setting in [`SETTINGS`], with defaults, and with digests in place of secrets.
pub(crate) struct Values(Vec<Vec<String>>);

impl Values {
    /// This reads the files that hold secrets.
    pub(crate) fn of(settings: &Settings) -> Self {
        let effective = |setting: &Setting| match (settings.0.get(setting.name), setting.default) {
            (Some(given), _) if setting.is_secret() || setting.placeholder == "@FILE" => {
                given.iter().map(|value| digest(value)).collect()
            }
            (Some(given), _) => given.clone(),
            (None, Preset::Is(default)) => vec![default.to_owned()],
            (None, Preset::Required | Preset::Off) => Vec::new(),
        };
        Self(SETTINGS.iter().map(effective).collect())
    }

    /// The names of the settings whose values differ.
    pub(crate) fn differences<'a>(
        &'a self,
        other: &'a Self,
    ) -> impl Iterator<Item = &'static str> + 'a {
        let pairs = SETTINGS.iter().zip(self.0.iter().zip(&other.0));
        let changed = pairs.filter(|(setting, (one, other))| !setting.is_same(one, other));
        changed.map(|(setting, _)| setting.name)
    }
}

fn digest(secret: &str) -> String {
    let contents = secret
        .strip_prefix('@')
        .and_then(|file| fs::read(file).ok());
    let mut hasher = DefaultHasher::new();
    (secret, contents).hash(&mut hasher);
    hasher.finish().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn values(file: &str) -> Values {
        Values::of(&toml::from_str(file).unwrap())
    }

    #[test]
    fn only_a_different_value_is_a_change() {
        let before = values("heartbeat-ms = 50\nmemory-bytes = '1GiB'\nlogin-ms = 5");
        let after = values("memory-bytes = 1073741824\nadmin-token = 'new'");
        assert_eq!(
            Vec::from_iter(before.differences(&after)),
            ["admin-token", "login-ms"]
        );
    }

    #[test]
    fn a_new_secret_in_the_same_file_is_a_change() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let with_secret = |secret| {
            fs::write(&file, secret).unwrap();
            values(&format!("member-secret = '@{}'", file.path().display()))
        };
        let [first, same, other] = ["one", "one", "two"].map(with_secret);
        assert_eq!(first.differences(&same).next(), None);
        assert_eq!(Vec::from_iter(first.differences(&other)), ["member-secret"]);
    }
}
