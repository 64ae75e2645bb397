//! Finds the secrets that every user of the machine can read.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::{SETTINGS, Settings};

/// The settings that name a file with a private key, and those with the file's password.
const KEYS: [(&str, Option<&str>); 3] = [
    ("tls-key", Some("tls-key-password")),
    ("zk-key-store", Some("zk-key-store-password")),
    ("kerberos-keytab", None),
];
const OTHERS_READ: u32 = 0o004;
const OTHERS_SEARCH: u32 = 0o001;

impl Settings {
    /// A warning that names these files, if there are any.
    pub(super) fn readable_secrets(&self) -> Option<String> {
        let secrets = SETTINGS
            .iter()
            .filter(|setting| setting.is_secret() || setting.placeholder == "@FILE");
        let values = secrets.filter_map(|setting| self.0.get(setting.name));
        let secrets = values.flatten().filter_map(|value| value.strip_prefix('@'));
        let keys = KEYS.into_iter().filter_map(|(key, password)| {
            let is_encrypted = password.is_some_and(|name| self.given(name).is_some());
            self.given(key).filter(|_| !is_encrypted)
        });
        let mut files = BTreeSet::from_iter(secrets.chain(keys));
        files.retain(|file| is_public(Path::new(file)));
        (!files.is_empty()).then(|| {
            format!(
                "every user of this machine can read the secret in {}: remove that permission \
                 with `chmod o-r`, and restart",
                Vec::from_iter(files).join(" and ")
            )
        })
    }
}

fn is_public(file: &Path) -> bool {
    let Ok(file) = file.canonicalize() else {
        return false;
    };
    let allows = |path: &Path, right| path.metadata().is_ok_and(|found| found.mode() & right != 0);
    // Kubernetes mounts a Secret, for one pod only, in a folder whose name starts with two dots.
    let is_in_pod = file
        .iter()
        .any(|name| name.as_encoded_bytes().starts_with(b".."));
    let mut folders = file.ancestors().skip(1);
    !is_in_pod && allows(&file, OTHERS_READ) && folders.all(|folder| allows(folder, OTHERS_SEARCH))
}
