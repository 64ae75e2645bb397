//! The authentication that a server requires of its peers, clients and administrators.

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

/// Who can claim to be another server.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum PeerTrust {
    /// Only those with the members' secret or certificate.
    Authenticated,
    /// The port is on loopback, and the server has its user's local token. Whether it demands that
    /// of peers depends on its cluster.
    Local,
    /// Whoever reaches the port, which is as open as the ZooKeeper port that it replaces, or as the
    /// operator allows.
    #[default]
    Open,
    /// Any machine on the network, although the operator has not asked for that.
    Exposed,
}

/// How a server's settings protect the cluster. Each entry is a setting's name and a value.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct Demands {
    /// A server that lacks one of these is weaker.
    pub restrictions: BTreeSet<(String, String)>,
    /// A server that has any further one is weaker.
    pub permissions: BTreeSet<(String, String)>,
    // A leader of 0.2.0 judges a new server by the remaining fields.
    pub login_schemes: Vec<String>,
    pub tls: bool,
    pub client_certificate: bool,
    pub admin_credentials: bool,
    pub admin_port: bool,
}

impl Demands {
    /// The settings in which `other` is less strict.
    #[must_use]
    pub fn lacking_in(&self, other: &Self) -> Vec<String> {
        let lacking = self.restrictions.difference(&other.restrictions);
        let all = lacking.chain(other.permissions.difference(&self.permissions));
        let settings = BTreeSet::from_iter(all.map(|(setting, _)| setting.clone()));
        settings.into_iter().collect()
    }
}
