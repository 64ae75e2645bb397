//! Copies of the key stores and secrets that the settings name. The originals may belong to
//! ZooKeeper's user, and vanish with its package.

use std::fs;
use std::path::{Path, PathBuf, absolute};

use anyhow::Context;

use super::{Service, access};
use crate::os::unreadable;
use crate::settings::setting::Value;
use crate::settings::{SETTINGS, Settings};

/// The system's file, which its administrator keeps up to date.
const KRB5_CONF: &str = "/etc/krb5.conf";

pub(super) struct FileCopy {
    original: PathBuf,
    pub(super) path: PathBuf,
    pub(super) bytes: Vec<u8>,
}

impl FileCopy {
    pub(super) fn advice(&self) -> String {
        format!(
            "from now on, renew {} instead of {}",
            self.path.display(),
            self.original.display()
        )
    }
}

/// Points the settings to copies beside the settings file, which the caller must write.
pub(super) fn redirect(
    settings: &mut Settings,
    service: &Service,
) -> anyhow::Result<Vec<FileCopy>> {
    let mut copies = Vec::<FileCopy>::new();
    for setting in SETTINGS {
        let prefix = match setting.placeholder {
            "@FILE" => "@",
            _ if setting.is_secret() => "@",
            // The server writes these two.
            "FILE" if !["audit-log", "import-once"].contains(&setting.name) => "",
            _ => continue,
        };
        let values = settings.0.get_mut(setting.name).into_iter().flatten();
        for (number, value) in (1..).zip(values) {
            let Some(original) = value.strip_prefix(prefix).map(absolute).transpose()? else {
                continue;
            };
            if original == Path::new(KRB5_CONF) || is_own(&original, service) {
                continue;
            }
            let known = copies.iter().position(|copy| copy.original == original);
            if known.is_none() {
                let mut path = service.settings.with_added_extension(setting.name);
                // A list can also have literal secrets, whose file has the plain name.
                if matches!(setting.value, Value::List(_)) {
                    path.add_extension(number.to_string());
                }
                copies.push(FileCopy {
                    bytes: fs::read(&original).with_context(|| unreadable(&original))?,
                    original,
                    path,
                });
            }
            let copy = &copies[known.unwrap_or(copies.len() - 1)];
            *value = format!("{prefix}{}", copy.path.display());
        }
    }
    Ok(copies)
}

/// Whether the file is beside the settings already, and the service can read it.
fn is_own(file: &Path, service: &Service) -> bool {
    file.parent() == service.settings.parent()
        && !file.is_symlink()
        && access::permits(&service.user, file, access::READ)
}
