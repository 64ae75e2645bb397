//! Whether the members of a mirror have the logins that ZooKeeper's clients rely on.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use crate::base::id::NodeId;

/// The logins in a server's settings.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct Logins {
    /// Whether clients must log in, and can.
    pub is_required: bool,
    /// Whether it has SASL users or a keytab.
    pub has_sasl: bool,
}

/// What clients would lose if these members replaced a ZooKeeper that has the `needed` logins.
pub(super) fn losses(needed: Logins, members: &BTreeMap<NodeId, Logins>) -> Vec<String> {
    let loss = |has: fn(&Logins) -> bool, cause: &str, remedy: &str| {
        let lacking = members.iter().filter(|(_, logins)| !has(logins));
        let ids = Vec::from_iter(lacking.map(|(id, _)| id.to_string()));
        let subject = match &ids[..] {
            _ if !has(&needed) => return None,
            [] => return None,
            [id] => format!("member {id} has"),
            _ => format!("members {} have", ids.join(", ")),
        };
        Some(format!(
            "{cause}, but {subject} no such login (restart with the settings that the check saves \
             beside ZooKeeper, set {remedy}, or pass --accept-login-loss)"
        ))
    };
    let losses = [
        loss(
            |logins| logins.is_required,
            "ZooKeeper demands a login",
            "--enforce-auth with its scheme, usually sasl, and the users",
        ),
        loss(
            |logins| logins.has_sasl,
            "the tree has ACLs for SASL users",
            "--sasl-user or --kerberos-keytab",
        ),
    ];
    losses.into_iter().flatten().collect()
}
