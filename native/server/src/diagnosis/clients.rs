//! A client that dominates a busy member. Shown only to administrators.

use indicatif::DecimalBytes;
use otterkeeper_api::cluster::Cluster;
use otterkeeper_api::doctor::Level;
use otterkeeper_api::top::{BusyClient, Order, Rates, Top};

use super::Finding;
use crate::os::quoting::inline;

/// A member counts as busy at or above either of these rates.
const BUSY: Rates = Rates {
    requests_per_second: 2_000.0,
    bytes_per_second: 10_000_000.0,
};
/// The share of that rate from which a client dominates.
const DOMINANT_SHARE: f64 = 0.75;

/// Whether any member is busy enough for a client to dominate it.
pub fn is_busy(cluster: &Cluster) -> bool {
    let mut loads = cluster.reports().map(|(_, report)| report.load);
    loads.any(|load| load.share(BUSY, Order::Either) >= 1.0)
}

pub fn findings(top: &Top) -> Vec<Finding> {
    let findings = top.clients.iter().filter_map(|client| {
        let member = top
            .members
            .iter()
            .find(|member| member.id == client.member)?;
        // A member's only client harms no other.
        let others = member
            .connections
            .saturating_sub(client.session.is_some().into());
        let (order, unit) = [(Order::Requests, "requests"), (Order::Bytes, "bytes")]
            .into_iter()
            .find(|(order, _)| {
                others > 0
                    && member.load.share(BUSY, *order) >= 1.0
                    && client.load.share(member.load, *order) >= DOMINANT_SHARE
            })?;
        let who = match client.session {
            Some(session) => format!("session {:#x} from {}", session.0, client.address),
            None => format!("HTTP and short connections from {}", client.address),
        };
        let logins = identities(client).map_or(String::new(), |names| format!(" ({names})"));
        let text = format!(
            "{:.0} % of the {unit} at member {} come from {who}{logins}, at {:.0} requests and {} \
             per second: see its paths with `otterkeeper cluster top`, and limit it with \
             requests-per-second and SIGHUP",
            100.0 * client.load.share(member.load, order),
            member.id,
            client.load.requests_per_second,
            bytes(client.load)
        );
        Some((Level::Warning, text))
    });
    findings.collect()
}

pub fn bytes(load: Rates) -> DecimalBytes {
    DecimalBytes(load.bytes_per_second as u64)
}

/// A client's logins, if it has any.
pub fn identities(client: &BusyClient) -> Option<String> {
    (!client.identities.is_empty()).then(|| inline(&client.identities.join(", ")))
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    /// The finding for a client and its member, with these requests and bytes per second.
    fn finding(client: (u64, u64), member: (u64, u64), connections: u64) -> Option<String> {
        let load = |(requests, bytes)| json!({ "requests_per_second": requests, "bytes_per_second": bytes });
        let top = json!({
            "clients": [{
                "session": "7", "address": "a:1", "identities": ["sasl:ann"], "member": 2,
                "load": load(client),
            }],
            "members": [{ "id": 2, "connections": connections, "load": load(member) }],
        });
        findings(&from_value(top).unwrap())
            .pop()
            .map(|(_, text)| text)
    }

    #[test]
    fn a_client_is_named_only_if_it_dominates_a_busy_and_shared_member() {
        let text = finding((9_000, 1), (10_000, 1), 2).unwrap();
        let expected = "90 % of the requests at member 2 come from session 0x7 from a:1 (sasl:ann)";
        assert!(text.starts_with(expected), "{text}");
        let text = finding((20, 20_000_000), (100, 20_000_000), 2).unwrap();
        assert!(text.starts_with("100 % of the bytes"), "{text}");
        assert_eq!(finding((9_000, 1), (10_000, 1), 1), None);
        assert_eq!(finding((5_000, 1), (10_000, 1), 2), None);
        assert_eq!(finding((900, 1), (1_000, 1), 2), None);
    }
}
