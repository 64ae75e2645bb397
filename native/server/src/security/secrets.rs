//! A server's secrets, which a reload can replace.

use core::fmt;
use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use crate::os::text_file::text_of;

/// Names and passwords for DIGEST-MD5.
pub(crate) type Users = BTreeMap<String, String>;

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(crate) struct Secrets {
    /// The shared secret by which members authenticate each other.
    pub(crate) member_secret: Option<Secret>,
    /// Accepted in addition to `member_secret`, while that is being changed.
    pub(crate) other_member_secrets: Vec<Secret>,
    /// The token that makes the sender of a request an administrator.
    pub(crate) admin_token: Option<Secret>,
    /// Accepted in addition to `admin_token`, while that is being changed.
    pub(crate) other_admin_tokens: Vec<Secret>,
    pub(crate) users: Users,
    /// The result of `find_mistake`, which may wait for the disk.
    pub(crate) mistake: Option<String>,
}

impl Secrets {
    /// Names a secret that anyone could guess, because it is not the value that was meant.
    pub(crate) fn find_mistake(&self) -> Option<String> {
        let members = self.member_secret.iter().chain(&self.other_member_secrets);
        let tokens = self.admin_token.iter().chain(&self.other_admin_tokens);
        let mut all = (members.map(|secret| ("member-secret", secret.text())))
            .chain(tokens.map(|token| ("admin-token", token.text())))
            .chain(
                self.users
                    .values()
                    .map(|password| ("sasl-user", &**password)),
            );
        all.find_map(|(setting, value)| {
            let why = if is_variable(value) {
                "a variable that nothing has expanded: give the value itself, or @FILE"
            } else if is_path(value) {
                "the path of a file: to use the file's content, write @FILE"
            } else {
                return None;
            };
            Some(format!("the secret in --{setting} is {why}"))
        })
    }
}

/// Recognises the syntax of shells, systemd, Kubernetes and templates.
fn is_variable(text: &str) -> bool {
    let is_name = |name: &str| {
        let is_allowed = |byte: u8| matches!(byte, b'A'..=b'Z' | b'0'..=b'9' | b'_');
        name.starts_with(|first: char| first.is_ascii_uppercase()) && name.bytes().all(is_allowed)
    };
    let encloses = |(open, close)| {
        let rest = text.split_once(open);
        rest.is_some_and(|(_, rest): (_, &str)| rest.contains(close))
    };
    text.strip_prefix('$').is_some_and(is_name)
        || [("${", "}"), ("$(", ")"), ("{{", "}}")]
            .into_iter()
            .any(encloses)
}

/// A slash alone proves nothing, because Base64 has slashes too.
fn is_path(text: &str) -> bool {
    let path = Path::new(text);
    let folder = path
        .parent()
        .filter(|folder| folder.components().count() > 1);
    path.is_file()
        || path.is_absolute() && folder.is_some_and(Path::is_dir)
        || fs::metadata(path)
            .is_err_and(|error| path.is_absolute() && error.kind() == ErrorKind::PermissionDenied)
}

/// The current secrets. Clones share them, so that a reload reaches every port.
#[derive(Clone, Default, Debug)]
pub(crate) struct SharedSecrets(Arc<RwLock<Secrets>>);

impl SharedSecrets {
    pub(crate) fn new(secrets: Secrets) -> Self {
        Self(Arc::new(RwLock::new(secrets)))
    }

    pub(crate) fn read(&self) -> RwLockReadGuard<'_, Secrets> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn write(&self) -> RwLockWriteGuard<'_, Secrets> {
        self.0.write().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A string that is never shown.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(String);

impl Secret {
    /// Reads a secret: the value itself, or `@FILE` for a file that holds it.
    ///
    /// # Errors
    /// If the file cannot be read, or the secret is empty.
    pub fn read(text: &str) -> Result<Self, String> {
        let bytes;
        let text = match text.strip_prefix('@') {
            Some(file) => {
                bytes = fs::read(file).map_err(|error| format!("@{file}: {error}"))?;
                text_of(&bytes).map_err(|why| format!("@{file}: {why}"))?
            }
            None => text,
        };
        match text.trim_start_matches('\u{FEFF}').trim() {
            "" => Err("is empty".into()),
            value => Ok(Self(value.to_owned())),
        }
    }

    /// The value, without a byte-order mark and surrounding whitespace. It must not reach a log or
    /// an error.
    pub(crate) fn text(&self) -> &str {
        &self.0
    }

    /// The value as a bearer token.
    ///
    /// # Errors
    /// If an HTTP header cannot carry it.
    pub fn token(&self) -> Result<&str, &'static str> {
        let is_allowed = |byte: u8| byte.is_ascii_graphic() || matches!(byte, b' ' | b'\t');
        if self.text().bytes().all(is_allowed) {
            Ok(self.text())
        } else {
            Err(
                "must be one line of ASCII, because it is sent in an HTTP header: generate one \
             with `openssl rand -hex 32`",
            )
        }
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("(secret)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_read_and_never_shown() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("secret");
        fs::write(&file, "otter raft\r\n").unwrap();
        let secret = Secret::read(&format!("@{}", file.display())).unwrap();
        fs::write(&file, "\n").unwrap();
        let empty = Secret::read(&format!("@{}", file.display()));
        assert_eq!(secret.text(), "otter raft");
        assert_eq!(format!("{secret:?}"), "(secret)");
        assert_eq!(empty, Err("is empty".into()));
        assert!(Secret::read("@/none").unwrap_err().starts_with("@/none: "));
    }

    #[test]
    fn secret_files_are_read_as_editors_save_them() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("secret");
        let read = |bytes: &[u8]| {
            fs::write(&file, bytes).unwrap();
            Secret::read(&format!("@{}", file.display()))
        };
        for saved in ["\u{FEFF}a b\r\n", "a b \t\n  \n", "\n a b\u{A0}"] {
            assert_eq!(read(saved.as_bytes()).unwrap().token(), Ok("a b"));
        }
        assert_eq!(read("\u{FEFF} \n".as_bytes()), Err("is empty".into()));
        assert!(read(b"\xFF\xFEa\0").unwrap_err().contains("UTF-16"));
        for unfit in ["p\u{E4}ss", "two\nlines"] {
            assert!(read(unfit.as_bytes()).unwrap().token().is_err());
        }
    }

    #[test]
    fn paths_and_variables_are_mistakes_and_random_secrets_are_not() {
        let mistake = |text: &str| {
            let secrets = Secrets {
                admin_token: Secret::read(text).ok(),
                ..Secrets::default()
            };
            secrets.find_mistake().unwrap_or_default()
        };
        let file = tempfile::NamedTempFile::new().unwrap();
        let path = file.path().to_str().unwrap();
        for path in [path, &format!("{path}-misspelt")] {
            assert!(mistake(path).contains("write @FILE") && !mistake(path).contains(path));
        }
        for variable in ["${TOKEN}", "$TOKEN", "$(cat token)", "a{{ vault.token }}"] {
            assert!(mistake(variable).contains("variable"), "{variable}");
        }
        for sound in [
            "/k3J+x/9Qa==",
            "/k3Jx9Qa",
            "$2b$12$kelp",
            "$kelp9X",
            "a${b",
            "0fa4",
        ] {
            assert_eq!(mistake(sound), "", "{sound}");
        }
    }
}
