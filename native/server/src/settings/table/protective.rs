//! The settings that protect a cluster's data. A server that is weaker in one of them is not added.

use otterkeeper_node::lifecycle::Demands;
use otterkeeper_node::node::digest_id;

use self::Effect::{MustMatch, Permits, Restricts};
use crate::security::access_table::{Access, WORDS};
use crate::security::{ClientCertificates, PortTls};
use crate::settings::setup::Setup;

enum Effect {
    /// A new server needs every value that the leader has.
    Restricts,
    /// It must have no value that the leader lacks.
    Permits,
    MustMatch,
}

/// The values of a setting that are in effect. A default gives none.
type Values = fn(&Setup) -> Vec<String>;

#[rustfmt::skip] // One line a setting.
const PROTECTIVE: &[(&str, Effect, Values)] = &[
    ("enforce-auth",       Restricts, refused_logins),
    ("tls-cert",           Restricts, |server| when(requires_tls(server) || requires_member_tls(server))),
    ("allow-plain",        Restricts, |server| when(requires_tls(server))),
    ("allow-plain",        Permits,   |server| when(admits_strangers(server))),
    ("zk-tls",             Restricts, |server| when(requires_zookeeper_tls(server))),
    ("tls-client-auth",    Restricts, |server| when(requires_certificate(server))),
    ("member-verify-host", Restricts, |server| when(server.security.verifies_member_hosts)),
    ("admin-token",        Restricts, |server| when(server.security.has_admin_credentials())),
    ("admin-listen",       Restricts, |server| when(server.security.admin_listen.is_some())),
    ("admin-only",         Restricts, closed_parts),
    ("local-clients-only", Restricts, |server| when(server.security.local_clients_only)),
    ("four-letter-words",  Permits,   words_about_clients),
    ("open-commands",      Permits,   |server| when(server.words.opens_commands())),
    ("allowed-origins",    Permits,   |server| server.security.allowed_origins.clone()),
    ("reconfig",           Permits,   |server| when(server.node.reconfig)),
    ("admin-cert",         Permits,   |server| server.security.admin_certificates.clone()),
    ("sasl-super-user",    Permits,   |server| server.security.logins.super_users.clone()),
    ("digest-algorithm",   MustMatch, digest_algorithm),
];

fn when(is_on: bool) -> Vec<String> {
    Vec::from_iter(is_on.then(|| "on".into()))
}

const fn requires_tls(server: &Setup) -> bool {
    server.security.certificate.is_some() && !server.security.allows_plain_clients
}

const fn requires_member_tls(server: &Setup) -> bool {
    server.security.certificate.is_some() && !server.security.is_member_tls_optional()
}

fn admits_strangers(server: &Setup) -> bool {
    server.security.guards_members() && server.security.allows_plain_members
}

fn requires_zookeeper_tls(server: &Setup) -> bool {
    let own = server
        .security
        .zk_tls
        .filter(|_| server.zk_listen.is_some());
    own.map_or(requires_tls(server), |tls| tls == PortTls::Required)
}

fn requires_certificate(server: &Setup) -> bool {
    requires_tls(server) && server.security.client_certificates == ClientCertificates::Need
}

fn refused_logins(server: &Setup) -> Vec<String> {
    let accepted = &server.node.enforce_auth;
    let mut logins = Vec::from(["none", "digest", "sasl", "x509", "ip"].map(String::from));
    logins.retain(|login| !accepted.is_empty() && !accepted.contains(login));
    logins
}

fn closed_parts(server: &Setup) -> Vec<String> {
    let parts = server.security.closed.iter();
    parts.map(|part| <&str>::from(part).into()).collect()
}

fn words_about_clients(server: &Setup) -> Vec<String> {
    let words = WORDS
        .iter()
        .filter(|row| matches!(row.2, Access::Clients(_)));
    let allowed = words.filter(|row| server.words.has(row.0));
    allowed.map(|row| row.0.into()).collect()
}

/// A sample hash stands for the algorithm, whose name has several spellings.
fn digest_algorithm(server: &Setup) -> Vec<String> {
    let sample = server.security.logins.schemes.algorithm.id("");
    Vec::from_iter(Some(sample).filter(|sample| *sample != digest_id("")))
}

pub(super) fn is_protective(name: &str) -> bool {
    PROTECTIVE
        .iter()
        .any(|(protective, ..)| *protective == name)
}

impl Setup {
    pub(crate) fn demands(&self) -> Demands {
        let mut demands = Demands {
            login_schemes: self.node.enforce_auth.clone(),
            tls: requires_tls(self),
            client_certificate: requires_certificate(self),
            admin_credentials: self.security.has_admin_credentials(),
            admin_port: self.security.admin_listen.is_some(),
            ..Demands::default()
        };
        for (name, effect, values) in PROTECTIVE {
            let entries = values(self)
                .into_iter()
                .map(|value| ((*name).to_owned(), value));
            if !matches!(effect, Permits) {
                demands.restrictions.extend(entries.clone());
            }
            if !matches!(effect, Restricts) {
                demands.permissions.extend(entries);
            }
        }
        demands
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::settings::{SETTINGS, Settings};

    const TLS: &str = "tls-cert = 'a'\ntls-key = 'b'\ntls-ca = 'c'\nmember-ca = 'd'";

    fn demands(lines: &str) -> Demands {
        let settings: Settings = toml::from_str(&format!("id = 1\ndata = 'x'\n{lines}")).unwrap();
        settings.into_setup().unwrap().demands()
    }

    #[test]
    fn each_protective_setting_makes_a_server_weaker() {
        // What both servers have, and then the lines of the stricter and of the weaker one.
        let token = "admin-token = 't'";
        let cases = [
            (
                "",
                "enforce-auth = ['sasl']",
                "enforce-auth = ['sasl', 'ip']",
            ),
            ("", "enforce-auth = ['digest', 'sasl', 'x509', 'ip']", ""),
            (
                "allow-plain = ['clients']",
                "tls-cert = 'a'\ntls-key = 'b'",
                "",
            ),
            (
                &format!("{TLS}\nzk-tls = 'off'"),
                "",
                "allow-plain = ['clients']",
            ),
            ("member-secret = 's'", "", "allow-plain = ['members']"),
            (TLS, "", "zk-tls = 'off'"),
            (TLS, "tls-client-auth = 'need'", ""),
            (TLS, "member-verify-host = true", ""),
            ("", token, ""),
            ("", "admin-listen = 'a:1'", ""),
            (
                token,
                "admin-only = ['page', 'status']",
                "admin-only = ['page']",
            ),
            ("", "local-clients-only = true", ""),
            ("", "", "four-letter-words = '*'"),
            ("", "", "open-commands = true"),
            ("", "", "allowed-origins = ['https://app.example']"),
            ("", "", "reconfig = true"),
            (&format!("{TLS}\n{token}"), "", "admin-cert = ['CN=ann']"),
            ("", "", "sasl-super-user = ['ann']"),
            ("", "digest-algorithm = 'SHA-256'", ""),
        ];
        let mut named = BTreeSet::new();
        for (common, strict, weak) in cases {
            let [own, other] = [strict, weak].map(|lines| demands(&format!("{common}\n{lines}")));
            let lacking = own.lacking_in(&other);
            let [setting] = &lacking[..] else {
                panic!("{strict} {weak}: {lacking:?}");
            };
            assert!(format!("{strict} {weak}").contains(setting), "{setting}");
            let must_match = setting == "digest-algorithm";
            assert_eq!(
                other.lacking_in(&own).len(),
                usize::from(must_match),
                "{setting}"
            );
            named.insert(setting.clone());
        }
        assert_eq!(
            named,
            PROTECTIVE.iter().map(|row| row.0.to_owned()).collect()
        );
        assert!(
            named
                .iter()
                .all(|name| SETTINGS.iter().any(|setting| setting.name == name))
        );
    }
}
