//! One page of the list of sessions or of watches, as rows of a table.

use otterkeeper_api::clients::{Sessions, Watches};
use otterkeeper_api::top::Top;

/// The text of a cell without a value.
pub const UNKNOWN: &str = "\u{2013}";

pub struct Listing {
    /// The last cell of a row is the member that serves the client.
    pub rows: Vec<[String; 5]>,
    /// Where the next page begins.
    pub next: Option<String>,
    /// The members whose clients are not known.
    pub missing: Vec<u64>,
}

impl From<Sessions> for Listing {
    fn from(page: Sessions) -> Self {
        let unknown = || UNKNOWN.to_owned();
        let cell = |number: Option<u64>| number.map_or_else(unknown, |number| number.to_string());
        let rows = page.sessions.into_iter().map(|session| {
            [
                session.id.0.to_string(),
                session.address.unwrap_or_else(unknown),
                session.ephemerals.to_string(),
                cell(session.watches),
                cell(session.member),
            ]
        });
        Self {
            rows: rows.collect(),
            next: page.next,
            missing: page.missing,
        }
    }
}

impl From<Top> for Listing {
    fn from(top: Top) -> Self {
        let rounded = |rate: f64| ((rate + 0.5) as u64).to_string();
        let rows = top.clients.into_iter().map(|mut client| {
            client.identities.insert(0, client.address);
            [
                client.session.map_or(UNKNOWN.into(), |id| id.0.to_string()),
                client.identities.join(" "),
                rounded(client.load.requests_per_second),
                rounded(client.load.bytes_per_second / 1_000.0),
                client.member.to_string(),
            ]
        });
        Self {
            rows: rows.collect(),
            next: None,
            missing: top.missing,
        }
    }
}

impl From<Watches> for Listing {
    fn from(page: Watches) -> Self {
        let rows = page.watches.into_iter().map(|watch| {
            let (session, member) = (watch.session.0.to_string(), watch.member.to_string());
            [watch.path, watch.kind, session, watch.address, member]
        });
        Self {
            rows: rows.collect(),
            next: page.next,
            missing: page.missing,
        }
    }
}
