//! The authentication that a server requires of its peers, clients and administrators.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

/// Who can claim to be another server.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum PeerTrust {
    /// Only those with the members' secret or certificate.
    Authenticated,
    /// Whoever reaches the port, which is intended: it is on loopback, it is as open as the
    /// ZooKeeper port that it replaces, or the operator allows it.
    #[default]
    Open,
    /// Any machine on the network, although the operator has not asked for that.
    Exposed,
}

/// The authentication that a server requires of its clients and administrators.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct Demands {
    /// The schemes of which a client must prove one. Empty if it needs no login.
    pub login_schemes: Vec<String>,
    pub tls: bool,
    pub client_certificate: bool,
    /// Whether administrators need a token or a certificate.
    pub admin_credentials: bool,
    /// Whether administration has a port of its own.
    pub admin_port: bool,
}

impl Demands {
    /// The settings in which `other` is less strict.
    pub(super) fn lacking_in(&self, other: &Self) -> Vec<&'static str> {
        let (ours, theirs) = (&self.login_schemes, &other.login_schemes);
        let is_as_strict = !theirs.is_empty() && theirs.iter().all(|scheme| ours.contains(scheme));
        [
            ("--enforce-auth", !ours.is_empty() && !is_as_strict),
            ("--tls-cert without --allow-plain", self.tls && !other.tls),
            (
                "--tls-client-auth",
                self.client_certificate && !other.client_certificate,
            ),
            (
                "--admin-token or --admin-cert",
                self.admin_credentials && !other.admin_credentials,
            ),
            (
                "--admin-listen",
                self.admin_port && !other.admin_port && !other.admin_credentials,
            ),
        ]
        .into_iter()
        .filter_map(|(setting, is_lacking)| is_lacking.then_some(setting))
        .collect()
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::*;

    fn with_logins(schemes: &[&str]) -> Demands {
        Demands {
            login_schemes: schemes.iter().map(|scheme| (*scheme).into()).collect(),
            ..Demands::default()
        }
    }

    #[test]
    fn a_login_is_weaker_if_it_accepts_another_scheme() {
        let own = with_logins(&["sasl", "x509"]);
        for (schemes, is_weaker) in [
            (&[][..], true),
            (&["sasl", "ip"], true),
            (&["x509", "sasl"], false),
            (&["sasl"], false),
        ] {
            let lacking = own.lacking_in(&with_logins(schemes));
            assert_eq!(lacking == ["--enforce-auth"], is_weaker, "{schemes:?}");
        }
    }

    #[test]
    fn each_missing_demand_is_named_and_further_ones_do_no_harm() {
        let all = Demands {
            login_schemes: vec!["digest".into()],
            tls: true,
            client_certificate: true,
            admin_credentials: true,
            admin_port: true,
        };
        assert_eq!(all.lacking_in(&Demands::default()).len(), 5);
        assert!(Demands::default().lacking_in(&all).is_empty());
        let token_only = Demands {
            admin_port: false,
            ..all.clone()
        };
        assert!(all.lacking_in(&token_only).is_empty());
    }
}
