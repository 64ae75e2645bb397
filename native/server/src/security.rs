//! The rules that protect a server: where TLS is required, and what members and administrators must
//! prove. `net` implements TLS, and enforces the rules together with `api`.

pub(crate) mod access_table;
pub mod login;

use core::fmt;
use core::net::IpAddr;
use std::fs;
use std::path::PathBuf;

use otterkeeper_node::request::Identity;
use otterkeeper_node::service::acl::SUPER;
use sha2::{Digest, Sha256};

use self::login::Logins;
use crate::os::address::host_of;
use crate::os::text_file::text_of;

/// The settings that protect a server.
#[derive(Clone, Default, Debug)]
pub struct Security {
    /// The certificate chain and the private key of this server. With them, all ports accept TLS.
    pub certificate: Option<PathBuf>,
    /// See `certificate`.
    pub key: Option<PathBuf>,
    /// The authorities whose certificates clients may show.
    pub authorities: Option<PathBuf>,
    /// Whether clients are asked for a certificate.
    pub client_certificates: ClientCertificates,
    /// Whether clients may connect without TLS anyway.
    pub allows_plain_clients: bool,
    /// Whether members may connect without TLS, secret or certificate anyway.
    pub allows_plain_members: bool,
    /// The shared secret by which members authenticate each other.
    pub member_secret: Option<Secret>,
    /// The authorities whose certificates only members have.
    pub member_authorities: Option<PathBuf>,
    /// The token that makes the sender of an HTTP request an administrator.
    pub admin_token: Option<Secret>,
    /// The subjects of the certificates that make a client an administrator.
    pub admin_certificates: Vec<String>,
    /// HOST:PORT of the only port that accepts administration.
    pub admin_listen: Option<String>,
    /// What only administrators see.
    pub closed: Vec<Part>,
    /// Whether members may connect without TLS if they prove the secret.
    pub(crate) allows_plain_members_with_secret: bool,
    /// Accepted in addition to `member_secret`, while that is being changed.
    pub(crate) other_member_secrets: Vec<Secret>,
    /// Accepted in addition to `admin_token`, while that is being changed.
    pub(crate) other_admin_tokens: Vec<Secret>,
    /// Whether other machines reach the port for members, and need neither secret nor certificate.
    pub(crate) has_open_member_port: bool,
    /// The warning about secrets in files that every user can read.
    pub(crate) readable_secrets: Option<String>,
    /// Whether the port of `zk-listen` accepts TLS, if that differs from the HTTP port.
    pub(crate) zk_tls: Option<PortTls>,
    /// The certificate chain and key for ZooKeeper's clients, if they differ from `certificate` and
    /// `key`.
    pub(crate) zk_key_store: Option<PathBuf>,
    /// Whether the HTTP port serves clients only if they are on this machine.
    pub(crate) local_clients_only: bool,
    /// The origins whose pages may use this server, as browsers write them.
    pub(crate) allowed_origins: Vec<String>,
    /// Whether `otterkeeper dev` runs this server, which lets tests expire sessions at once.
    pub(crate) is_for_tests: bool,
    /// Whether a member's certificate must name its host.
    pub(crate) verifies_member_hosts: bool,
    /// Whether that applies only to the members that this server dials.
    pub(crate) skips_incoming_hosts: bool,
    #[cfg_attr(not(feature = "tls"), allow(dead_code))]
    pub(crate) passwords: Passwords,
    pub(crate) logins: Logins,
}

/// The passwords of the files with the same names in [`Security`].
#[derive(Clone, Default, Debug)]
#[cfg_attr(not(feature = "tls"), allow(dead_code))]
pub(crate) struct Passwords {
    /// Also for `certificate`.
    pub(crate) key: Option<Secret>,
    pub(crate) zk_key_store: Option<Secret>,
    pub(crate) authorities: Option<Secret>,
    pub(crate) member_authorities: Option<Secret>,
}

/// A key store or a trust store, in any format.
#[cfg_attr(not(feature = "tls"), allow(dead_code))]
pub struct StoreFile {
    pub(crate) path: PathBuf,
    pub(crate) password: Option<Secret>,
}

/// Whether a port of a server with a certificate accepts TLS.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum PortTls {
    Off,
    Optional,
    Required,
}

/// Whether clients are asked for a certificate, in ZooKeeper's terms.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum ClientCertificates {
    /// No certificate is requested.
    None,
    /// A certificate is requested, but optional.
    #[default]
    Want,
    /// A certificate is required.
    Need,
}

/// A part of the HTTP port that can be closed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Part {
    /// `/metrics`
    Metrics,
    /// The page.
    Page,
    /// The status and the list of members.
    Status,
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

impl Security {
    /// Whether the settings say who administers. Otherwise, the members' machines do.
    pub(crate) const fn guards_administration(&self) -> bool {
        self.has_admin_credentials() || self.admin_listen.is_some()
    }

    /// Whether administrators must show a token or a certificate.
    pub(crate) const fn has_admin_credentials(&self) -> bool {
        self.admin_token.is_some() || !self.admin_certificates.is_empty()
    }

    pub(crate) fn is_admin_token(&self, given: &[u8]) -> bool {
        // Compare hashes, so that timing does not reveal how much of a token is right.
        let mut tokens = self.admin_token.iter().chain(&self.other_admin_tokens);
        tokens.any(|token| Sha256::digest(token.text()) == Sha256::digest(given.trim_ascii()))
    }

    /// Whether connections between members may do without TLS.
    pub(crate) const fn is_member_tls_optional(&self) -> bool {
        self.allows_plain_members || self.allows_plain_members_with_secret
    }

    /// Whether members authenticate each other.
    pub(crate) const fn guards_members(&self) -> bool {
        self.member_secret.is_some() || self.member_authorities.is_some()
    }

    /// The identities that a certificate with this subject gives to a client.
    pub(crate) fn identities(&self, subject: Option<&str>) -> Vec<Identity> {
        let Some(subject) = subject else {
            return Vec::new();
        };
        let mut ids = vec![identity("x509", subject)];
        if self.is_admin_certificate(subject) {
            ids.push(identity(SUPER, ""));
        }
        ids
    }

    /// Whether a certificate with this subject is an administrator's. Spaces after commas are
    /// ignored.
    pub(crate) fn is_admin_certificate(&self, subject: &str) -> bool {
        let short = |subject: &str| subject.replace(", ", ",");
        let mut known = self.admin_certificates.iter();
        known.any(|known| short(known) == short(subject))
    }

    /// Adds an error to `wrong` for each invalid or conflicting setting.
    pub(crate) fn check(&self, wrong: &mut Vec<String>) {
        if let Some(Err(why)) = self.admin_token.as_ref().map(Secret::token) {
            wrong.push(format!("--admin-token {why}"));
        }
        self.logins.check(wrong);
        let has_tls = self.certificate.is_some();
        let mut demand = |holds: bool, why: &str| {
            if !holds {
                wrong.push(why.to_owned());
            }
        };
        demand(
            self.member_secret.is_some() || self.other_member_secrets.is_empty(),
            "--accept-member-secret needs --member-secret",
        );
        demand(
            self.admin_token.is_some() || self.other_admin_tokens.is_empty(),
            "--accept-admin-token needs --admin-token",
        );
        demand(
            self.member_secret.is_some() || !self.allows_plain_members_with_secret,
            "--allow-plain members-with-secret needs --member-secret",
        );
        demand(
            has_tls == self.key.is_some(),
            "--tls-cert and --tls-key must be set together",
        );
        demand(
            has_tls || self.authorities.is_none(),
            "--tls-ca needs --tls-cert and --tls-key",
        );
        demand(
            has_tls || self.member_authorities.is_none(),
            "--member-ca needs --tls-cert and --tls-key",
        );
        demand(
            has_tls || self.zk_key_store.is_none(),
            "--zk-key-store needs --tls-cert and --tls-key",
        );
        demand(
            has_tls || self.zk_tls.is_none_or(|tls| tls == PortTls::Off),
            "--zk-tls needs --tls-cert and --tls-key, unless it is off",
        );
        demand(
            self.member_authorities.is_some() || !self.verifies_member_hosts,
            "--member-verify-host needs --member-ca",
        );
        // Members' certificates open the HTTP port, which is all that has TLS then.
        let is_for_members = self.member_authorities.is_some() && self.zk_tls == Some(PortTls::Off);
        demand(
            self.authorities.is_some()
                || is_for_members
                || self.client_certificates != ClientCertificates::Need,
            "--tls-client-auth=need requires --tls-ca; otherwise no client can connect",
        );
        demand(
            self.authorities.is_some() || self.admin_certificates.is_empty(),
            "--admin-cert needs --tls-ca",
        );
        demand(
            self.closed.is_empty() || self.guards_administration(),
            "--admin-only needs --admin-token, --admin-cert or --admin-listen",
        );
    }
}

fn identity(scheme: &str, id: impl Into<String>) -> Identity {
    Identity {
        scheme: scheme.to_owned(),
        id: id.into(),
    }
}

/// Whether only programs on the same machine reach this address.
pub(crate) fn is_loopback(address: &str) -> bool {
    let host = host_of(address);
    let ip = host.parse::<IpAddr>();
    ip.map_or(host == "localhost", |ip| ip.is_loopback())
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
    fn a_certificate_is_an_identity() {
        let security = Security {
            admin_certificates: vec!["CN=ann, O=otter".into()],
            ..Security::default()
        };
        let schemes = |subject: &str| {
            let ids = security.identities(Some(subject));
            ids.into_iter().map(|id| id.scheme).collect::<Vec<_>>()
        };
        assert_eq!(schemes("CN=ann,O=otter"), ["x509", "super"]);
        assert_eq!(schemes("CN=bob,O=otter"), ["x509"]);
        assert!(security.identities(None).is_empty());
    }
}
