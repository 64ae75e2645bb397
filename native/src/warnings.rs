//! What a server wants its operator to know. The status lists it, and `doctor` prints it.

use otterkeeper_api::status::Warning;

use crate::peer::Peers;
use crate::security::Security;

/// Everything that this server warns of at the moment.
pub(crate) fn current(peers: &Peers) -> Vec<Warning> {
    of_settings(peers.gate().security())
}

/// The warnings that follow from the settings alone. They are also logged at start.
pub(crate) fn of_settings(security: &Security) -> Vec<Warning> {
    let unprotected = security.unprotected.iter();
    let mut warnings: Vec<Warning> = unprotected
        .map(|what| Warning::new(&format!("unprotected_{}", what.name()), what.sentence()))
        .collect();
    if security.allows_plain_clients {
        let message =
            "--allow-plain lets clients connect without TLS: remove it once they all use TLS";
        warnings.push(Warning::new(Warning::ALLOW_PLAIN, message));
    }
    if security.allows_plain_members {
        let message = "--allow-plain lets any program pose as a member, without TLS or the secret: remove it once all members have them";
        warnings.push(Warning::new(Warning::ALLOW_PLAIN, message));
    }
    warnings
}
