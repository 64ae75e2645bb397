//! The rules that protect a server: where TLS is required, and what members and administrators must
//! prove. `net` implements TLS, and enforces the rules together with `api`.

pub(crate) mod access_table;
pub mod local_token;
pub mod login;
mod secrets;

use core::net::IpAddr;
use std::path::PathBuf;

use otterkeeper_node::request::Identity;
use otterkeeper_node::service::acl::SUPER;
use sha2::{Digest, Sha256};

use self::login::Logins;
pub use self::secrets::Secret;
pub(crate) use self::secrets::{Secrets, SharedSecrets, Users};
use crate::os::address::host_of;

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
    pub(crate) secrets: SharedSecrets,
    /// The token that this user's servers share, if this one listens on loopback.
    pub(crate) local_token: Option<Secret>,
    /// Whether the start could not get that token. A check, which creates none, expects it.
    pub(crate) lacks_local_token: bool,
    /// Whether `local_token` makes an administrator.
    pub(crate) accepts_local_token: bool,
    /// The authorities whose certificates only members have.
    pub member_authorities: Option<PathBuf>,
    /// The subjects of the certificates that make a client an administrator.
    pub admin_certificates: Vec<String>,
    /// HOST:PORT of the only port that accepts administration.
    pub admin_listen: Option<String>,
    /// What only administrators see.
    pub closed: Vec<Part>,
    /// Whether members may connect without TLS if they prove the secret.
    pub(crate) allows_plain_members_with_secret: bool,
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
#[derive(Clone, Copy, PartialEq, Eq, Debug, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum Part {
    /// `/metrics`
    Metrics,
    /// The page.
    Page,
    /// The status and the list of members.
    Status,
}

impl Security {
    /// Whether the settings have a token or a certificate for administrators.
    pub(crate) fn has_admin_credentials(&self) -> bool {
        self.secrets.read().admin_token.is_some() || !self.admin_certificates.is_empty()
    }

    /// Whether the settings name administrators, or a port for them.
    pub(crate) fn guards_administration(&self) -> bool {
        self.has_admin_credentials() || self.admin_listen.is_some()
    }

    /// What to set, if neither a token nor a certificate makes an administrator.
    pub(crate) fn lack_of_administrator(&self) -> Option<&'static str> {
        (!self.has_admin_credentials() && !self.accepts_local_token).then_some(
            "this server has no administrator: generate a token with `openssl rand -hex 32`, and \
             restart each server with it in --admin-token",
        )
    }

    pub(crate) fn is_admin_token(&self, given: &[u8]) -> bool {
        let secrets = self.secrets.read();
        let local = self.local_token.iter().filter(|_| self.accepts_local_token);
        let mut tokens = local
            .chain(&secrets.admin_token)
            .chain(&secrets.other_admin_tokens);
        // Compare hashes, so that timing does not reveal how much of a token is right.
        tokens.any(|token| Sha256::digest(token.text()) == Sha256::digest(given.trim_ascii()))
    }

    /// Whether connections between members may do without TLS.
    pub(crate) const fn is_member_tls_optional(&self) -> bool {
        self.allows_plain_members || self.allows_plain_members_with_secret
    }

    /// Whether members authenticate each other.
    pub(crate) fn guards_members(&self) -> bool {
        self.secrets.read().member_secret.is_some() || self.member_authorities.is_some()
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
        let secrets = self.secrets.read().clone();
        if let Some(Err(why)) = secrets.admin_token.as_ref().map(Secret::token) {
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
            secrets.member_secret.is_some() || secrets.other_member_secrets.is_empty(),
            "--accept-member-secret needs --member-secret",
        );
        demand(
            secrets.admin_token.is_some() || secrets.other_admin_tokens.is_empty(),
            "--accept-admin-token needs --admin-token",
        );
        demand(
            secrets.member_secret.is_some() || !self.allows_plain_members_with_secret,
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
